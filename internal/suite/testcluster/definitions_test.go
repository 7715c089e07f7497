package testcluster

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestSnapshotStaysWithItsDefinitions lets a statement wait for a row, while a schema change commits that does not wait for readers. The
// statement must not continue with its old plan at a snapshot after this change.
func TestSnapshotStaysWithItsDefinitions(t *testing.T) {
	const attach = "CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20); UPDATE p SET id = 12 WHERE id = 2"
	for name, tc := range map[string]struct{ query, byHolder, byOther, want string }{
		"partition":   {query: "SELECT sum(v) FROM p", byHolder: attach, want: "[[100]]"},
		"child":       {query: "SELECT sum(v) FROM a", byHolder: "CREATE TABLE child () INHERITS (a); INSERT INTO child TABLE a; DELETE FROM ONLY a", want: "[[100]]"},
		"view":        {query: "SELECT sum(v) FROM w", byHolder: "INSERT INTO b TABLE a; DELETE FROM a; CREATE OR REPLACE VIEW w AS TABLE b", want: "[[100]]"},
		"function":    {query: "SELECT total()", byHolder: "INSERT INTO b TABLE a; DELETE FROM a; CREATE OR REPLACE FUNCTION total() RETURNS int8 STABLE RETURN (SELECT sum(v) FROM b)", want: "[[100]]"},
		"a privilege": {query: "SELECT sum(v) FROM a", byHolder: "SELECT", byOther: "REVOKE readers FROM eve; INSERT INTO a VALUES (7)", want: "permission denied"},
	} {
		for _, level := range []string{"repeatable read", "serializable"} {
			for _, node := range []int{1, 2} {
				t.Run(fmt.Sprint(name, "/", level, "/", node), func(t *testing.T) {
					Simulate(t, func(t *testing.T) {
						c, holder := startHotRow(t)
						exec(t, holder, `CREATE TABLE p (id int, v int) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
							INSERT INTO p VALUES (1, 50), (2, 50); CREATE TABLE a AS SELECT 100 AS v; CREATE TABLE b (v int); CREATE VIEW w AS TABLE a;
							CREATE FUNCTION total() RETURNS int8 STABLE RETURN (SELECT sum(v) FROM a);
							CREATE ROLE readers; CREATE ROLE eve IN ROLE readers; GRANT ALL ON hot TO eve; GRANT SELECT ON p, a, b, w TO readers`)
						eve := connect(t, c, node)
						exec(t, eve, "SET ROLE eve; SET default_transaction_isolation = '"+level+"'")
						exec(t, holder, "BEGIN; UPDATE hot SET n = n + 1")
						var wg sync.WaitGroup
						wg.Go(func() {
							rows, err := eve.Exec(t.Context(), "UPDATE hot SET n = n + 1 WHERE id = 1 RETURNING ("+tc.query+")")
							assert.Contains(t, fmt.Sprint(rows, err), tc.want)
						})
						time.Sleep(time.Second)
						if tc.byOther != "" {
							exec(t, readCommitted(t, c, 3), tc.byOther)
						}
						exec(t, holder, tc.byHolder+"; COMMIT")
						wg.Wait()
					})
				})
			}
		}
	}
}

// TestSerializableBlockMissesNoPartition attaches a partition to a table that a block has read. No later statement may move the snapshot.
func TestSerializableBlockMissesNoPartition(t *testing.T) {
	for _, text := range []string{"UPDATE hot SET n = n + 1 WHERE id = 1", "TRUNCATE near; SELECT n FROM hot"} {
		Simulate(t, func(t *testing.T) {
			c, other := startHotRow(t)
			exec(t, other, "CREATE TABLE p (id int) PARTITION BY RANGE (id)")
			s := connect(t, c, 1)
			exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM p")
			exec(t, other, "CREATE TABLE p2 AS SELECT 11 AS id; ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20); UPDATE hot SET n = 1")
			_, err := s.Exec(t.Context(), text)
			require.ErrorContains(t, err, "could not serialize", text)
		})
	}
}

// TestEarlierChangeLetsSnapshotMove changes the catalog between two statements of a block. The second is planned afterwards, so it may move
// the snapshot.
func TestEarlierChangeLetsSnapshotMove(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		s := connect(t, c, 1)
		exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM far")
		exec(t, other, "ALTER TABLE near ADD note text; UPDATE hot SET n = 1")
		exec(t, s, "UPDATE hot SET n = n + 1 WHERE id = 1 RETURNING (SELECT count(*) FROM near); COMMIT")
	})
}

// TestCursorMissesNoPartition lets a block with a cursor wait for a transaction that attaches a partition and moves a row into it.
func TestCursorMissesNoPartition(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, holder := startHotRow(t)
		exec(t, holder, `CREATE TABLE p (id int) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
			INSERT INTO p VALUES (1)`)
		s := connect(t, c, 2)
		exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; DECLARE c CURSOR FOR SELECT count(*) FROM p")
		exec(t, holder, "BEGIN; UPDATE hot SET n = 1")
		var wg sync.WaitGroup
		wg.Go(func() {
			rows, err := s.Exec(t.Context(), "UPDATE hot SET n = n + 1 WHERE id = 1; FETCH c")
			assert.Regexp(t, `^\[\[1\]\]|could not serialize`, fmt.Sprint(rows, err))
		})
		time.Sleep(time.Second)
		exec(t, holder, "CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20); UPDATE p SET id = 12; COMMIT")
		wg.Wait()
	})
}

// TestCursorMissesRowsAfterRevoke moves the snapshot of a block by a schema change of its own, while a cursor is open.
func TestCursorMissesRowsAfterRevoke(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		exec(t, other, `CREATE TABLE secret AS SELECT 1 AS v; CREATE ROLE readers; CREATE ROLE eve IN ROLE readers;
			GRANT SELECT ON secret TO readers; ALTER TABLE near OWNER TO eve`)
		eve := connect(t, c, 1)
		exec(t, eve, "SET ROLE eve")
		exec(t, eve, "BEGIN ISOLATION LEVEL SERIALIZABLE; DECLARE c CURSOR FOR SELECT sum(v) FROM secret")
		exec(t, other, "REVOKE readers FROM eve; INSERT INTO secret VALUES (7)")
		rows, err := eve.Exec(t.Context(), "TRUNCATE near; FETCH c")
		require.Regexp(t, `^\[\[1\]\]|could not serialize`, fmt.Sprint(rows, err))
	})
}

// TestUpdateFindsRowInNewChild lets an UPDATE of one table wait for a transaction that moves the row into a new child of this table.
func TestUpdateFindsRowInNewChild(t *testing.T) {
	for _, level := range []string{"repeatable read", "serializable"} {
		for _, node := range []int{1, 2} {
			Simulate(t, func(t *testing.T) {
				c, holder := startHotRow(t)
				s := connect(t, c, node)
				exec(t, s, "SET default_transaction_isolation = '"+level+"'")
				exec(t, holder, "BEGIN; UPDATE hot SET n = 100")
				var wg sync.WaitGroup
				wg.Go(func() {
					rows, err := s.Exec(t.Context(), "UPDATE hot SET n = n + 1 WHERE id = 1 RETURNING n")
					assert.Equal(t, "[[101]] <nil>", fmt.Sprint(rows, err), "%s on n%d", level, node)
				})
				time.Sleep(time.Second)
				exec(t, holder, "CREATE TABLE child () INHERITS (hot); INSERT INTO child TABLE hot; DELETE FROM ONLY hot; COMMIT")
				wg.Wait()
			})
		}
	}
}
