package testcluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/clusterversion"
)

// TestLargeObjectsOfPreviousVersion creates one object before the upgrade is finalised, and one after. Only the second has chunks.
// Both must behave the same.
func TestLargeObjectsOfPreviousVersion(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		u := startUpgrading(t, 1)
		exec(t, connect(t, u.Cluster, 1), "SELECT lo_from_bytea(1, repeat('0123456789', 30000)::bytea)")
		require.NoError(t, u.install(1, clusterversion.Latest))
		require.NoError(t, u.Node(1).FinalizeUpgrade(t.Context()))
		s := connect(t, u.Cluster, 1)
		exec(t, s, "SELECT lo_from_bytea(2, lo_get(1))")
		var results [2][][]string
		for i, id := range []string{"1", "2"} {
			for _, text := range []string{
				"BEGIN",
				"SELECT lo_open(" + id + ", 262144), lo_open(" + id + ", 131072)",
				"SELECT lo_lseek(1, 262000, 0), lowrite(1, repeat('x', 5000)::bytea), lo_truncate(1, 265000), lo_lseek(1, 600000, 0), lowrite(1, 'end')",
				"SELECT md5(loread(0, 10000)), md5(loread(0, 1000000)), lo_tell(0)",
				"COMMIT",
				"SELECT md5(lo_get(" + id + "))",
				"SELECT pageno, md5(data) FROM pg_largeobject WHERE loid = " + id,
				"SELECT lo_unlink(" + id + ")",
				"SELECT lo_get(lo_create(" + id + "))",
			} {
				results[i] = append(results[i], exec(t, s, text)...)
			}
		}
		require.Equal(t, results[0], results[1])
	})
}

// TestOpenLargeObjectIsStable reads an object at READ COMMITTED while another transaction deletes it.
func TestOpenLargeObjectIsStable(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := Start(t, Options{})
		reader, writer := connect(t, c, 1), connect(t, c, 2)
		exec(t, writer, "SELECT lo_from_bytea(1, repeat('x', 600000)::bytea)")
		exec(t, reader, "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT loread(lo_open(1, 262144), 100)")
		exec(t, writer, "SELECT lo_unlink(1)")
		require.Equal(t, [][]string{{"t"}}, exec(t, reader, "SELECT loread(0, 1000000) = repeat('x', 599900)::bytea"))
	})
}

// TestDeletedLargeObjectStaysPrivate lets a role take over the ID of a deleted object, which its snapshot still has.
func TestDeletedLargeObjectStaysPrivate(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := Start(t, Options{Nodes: 1})
		owner, thief, accomplice := connect(t, c, 1), connect(t, c, 1), connect(t, c, 1)
		exec(t, owner, "CREATE ROLE thief; CREATE TABLE t (); GRANT SELECT ON t TO thief")
		exec(t, thief, "SET ROLE thief")
		exec(t, accomplice, "SET ROLE thief")
		for _, attack := range [][2]string{
			{"SELECT lo_create(1)", "SELECT loread(lo_open(1, 393216), 10)"},
			{"SELECT lo_create(1)", "GRANT SELECT ON LARGE OBJECT 1 TO PUBLIC; SELECT lo_get(1)"},
			{"SELECT 1", "SELECT lo_get(lo_create(1))"},
		} {
			exec(t, owner, "SELECT lo_unlink(oid) FROM pg_largeobject_metadata; SELECT lo_from_bytea(1, 'secret')")
			exec(t, thief, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t")
			exec(t, owner, "SELECT lo_unlink(1)")
			exec(t, accomplice, attack[0])
			_, err := thief.Exec(t.Context(), attack[1])
			require.Equal(t, "40001", SQLState(err), attack[1])
			exec(t, thief, "ROLLBACK")
		}
	})
}
