package schemachange_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
)

// TestRequestsOfSingleNode counts the scans and increments of statements that change only a descriptor.
func TestRequestsOfSingleNode(t *testing.T) {
	n := newNode(t)
	n.Exec("CREATE TABLE t (k int PRIMARY KEY)")
	n.Executor.Close() // ends the sweeps, which scan
	requests := func() (count int) {
		n.DB.Refuse(func(kind kv.OpKind) error {
			if kind != kv.OpGet {
				count++
			}
			return nil
		})
		defer n.DB.Refuse(nil)
		n.Exec("ALTER TABLE t ADD v int", "ALTER TABLE t DISABLE TRIGGER ALL", "ALTER TABLE t DROP v")
		return count
	}
	require.Zero(t, requests())
	n.Source.EndSole()
	require.NotZero(t, requests())
}

// TestSwitchWithoutTriggers checks that DISABLE TRIGGER ALL locks each table, and changes only those with triggers.
func TestSwitchWithoutTriggers(t *testing.T) {
	n := newNode(t)
	n.Exec("CREATE TABLE plain (k int PRIMARY KEY)", "CREATE TABLE deferring (k int PRIMARY KEY DEFERRABLE)",
		"CREATE TABLE parent (k int PRIMARY KEY)", "CREATE TABLE child (k int REFERENCES parent)")
	for _, name := range []string{"plain", "deferring", "parent", "child"} {
		require.NoError(t, n.Try("ALTER TABLE "+name+" DISABLE TRIGGER ALL"))
		require.True(t, n.Coll.Locks.Excludes(n.Table(name).ID, catalog.UseWrite), name)
		require.Equal(t, name != "plain", n.Coll.HasChanges(), name)
		n.Commit()
	}
}

// TestEstimatesSurviveChanges counts the new tables that a plan for a system relation survives.
func TestEstimatesSurviveChanges(t *testing.T) {
	n := newNode(t)
	n.Exec("CREATE TABLE a (k int)", "CREATE TABLE b (k int)")
	reads, stop := catalog.RecordReads(n.Coll)
	objects := catalog.CountObjects(n.Coll)
	stop()
	for i := range objects {
		require.True(t, reads.ValidIn(n.Source.Snapshot()), i)
		n.Exec(fmt.Sprintf("CREATE TABLE t%d (k int)", i))
	}
	require.False(t, reads.ValidIn(n.Source.Snapshot()))
}
