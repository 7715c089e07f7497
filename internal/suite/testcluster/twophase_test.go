package testcluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/txn"
)

// TestPreparedBeyondHistory checks that a prepared SERIALIZABLE transaction blocks no more readers once it is older than the GC TTL.
func TestPreparedBeyondHistory(t *testing.T) {
	for name, test := range map[string]struct{ prepared, other string }{
		"catalog": {"SELECT count(*) FROM t; CREATE TABLE first ()", "CREATE TABLE second ()"},
		"rows":    {"SELECT v FROM t WHERE k = 1; UPDATE t SET v = 1 WHERE k = 2", "TABLE t"},
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.Start(t, withGCTTL(1, 20*time.Second))
				s := connect(t, c, 1)
				exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 1")
				exec(t, s, "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0); SET statement_timeout = '30s'")
				exec(t, s, "UPDATE t SET v = 2") // so that the range has garbage
				exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; "+test.prepared+"; PREPARE TRANSACTION 'p'")
				time.Sleep(time.Minute)
				for _, d := range c.Node(1).Store().Descriptors() {
					_, _, err := c.Node(1).Store().AdminGC(t.Context(), d.RangeID)
					require.NoError(t, err)
				}
				exec(t, s, test.other)
				time.Sleep(time.Minute) // the node must keep its catalog lease
				exec(t, s, "SELECT count(*) FROM pg_class")
				exec(t, s, "COMMIT PREPARED 'p'")
			})
		})
	}
}

// TestTimeoutOfCommitPrepared lets the statement time out at each step. It must not report a failure after it has committed.
func TestTimeoutOfCommitPrepared(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		s, hasty := connect(t, c, 1), connect(t, c, 2)
		exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 100")
		exec(t, s, "CREATE TABLE t (k int PRIMARY KEY)")
		replicated(t, c, 1)
		c.Net.SetDelay(time.Millisecond, 0)
		gid := "'p'" // a successful commit must free it
		for timeout := 1; timeout <= 40; timeout++ {
			exec(t, s, fmt.Sprintf("BEGIN; INSERT INTO t VALUES (%d); PREPARE TRANSACTION %s", timeout, gid))
			exec(t, hasty, fmt.Sprint("SET statement_timeout = ", timeout))
			_, err := hasty.Exec(t.Context(), "COMMIT PREPARED "+gid)
			exec(t, hasty, "SET statement_timeout = 0")
			if err == nil {
				continue
			}
			if SQLState(err) != "40003" {
				require.Empty(t, exec(t, s, fmt.Sprint("SELECT FROM t WHERE k = ", timeout)), "committed despite %v", err)
			}
			_, _ = s.Exec(t.Context(), "COMMIT PREPARED "+gid) // fails if the first one has committed
			gid = fmt.Sprintf("'p%d'", timeout)
		}
		require.Equal(t, [][]string{{"40"}}, exec(t, s, "SELECT count(*) FROM t"))
	})
}

// TestIdentifierOfPausedPrepare pauses PREPARE TRANSACTION after it has reserved its identifier, until another transaction has taken this
// identifier. The first transaction must then fail, because nobody could ever decide it.
func TestIdentifierOfPausedPrepare(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		ctx, c := t.Context(), cluster.Start(t, cluster.Options{Nodes: 1})
		s := connect(t, c, 1)
		exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 1")
		store, _ := c.Node(1).Catalog()
		db := txn.NewDB(txn.Config{Sender: store, Clock: c.Node(1).Clock(), Node: 2, HeartbeatInterval: time.Hour})
		defer db.Close()
		paused := db.Begin(txn.Options{Isolation: kv.ReadCommitted})
		defer paused.Close()
		require.NoError(t, paused.Delete(ctx, catalog.PreparedMarker("p", paused.ID())))
		err := paused.Prepare(ctx, nil, func(ctx context.Context, id kv.TxnID, anchor keys.Key) error {
			row := catalog.Prepared{GID: "p", ID: id, Anchor: anchor, At: time.Now()}
			require.NoError(t, store.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: catalog.PreparedKey("p"), Value: row.Encode()}}}))
			time.Sleep(61 * time.Second)
			exec(t, s, "BEGIN; PREPARE TRANSACTION 'p'")
			return nil
		})
		require.ErrorAs(t, err, new(*kv.TxnAbortedError))
	})
}
