package participant

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

// holdCommit starts a one-phase commit of txn, and keeps it from being applied until the result is called.
func (c *cluster) holdCommit(t *testing.T, txn *kv.TxnMeta, puts ...string) (release func()) {
	proceed, done := make(chan struct{}), make(chan error)
	c.ranges[0].group.before = func() { <-proceed }
	go func() { done <- c.commit(t.Context(), txn, kv.EndTxn{ReadsComplete: true}, puts...) }()
	synctest.Wait()
	return func() {
		close(proceed)
		require.NoError(t, <-done)
		synctest.Wait()
	}
}

// startScan scans all keys in the background. The channel receives the number of rows, or -1 after an error.
func (c *cluster) startScan(t *testing.T, txn *kv.TxnMeta) chan int {
	count := make(chan int, 1)
	go func() {
		var rows kv.Rows
		b := kv.Batch{Txn: txn, Ops: []kv.Op{{Kind: kv.OpScan, Key: key("a"), EndKey: key("z"), Rows: &rows}}}
		if c.Send(t.Context(), &b) != nil {
			rows.Count = -1
		}
		count <- rows.Count
	}()
	synctest.Wait()
	return count
}

// TestScansBesideCommits checks that a scan waits only for the commits that it must see, and delays only those below it.
func TestScansBesideCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.put("a", "1")
		early, uncertain, oldWriter := c.begin(kv.ReadCommitted), c.begin(kv.ReadCommitted), c.begin(kv.ReadCommitted)
		release := c.holdCommit(t, c.begin(kv.ReadCommitted), "b", "1")
		require.Equal(t, 1, <-c.startScan(t, early))

		late := c.begin(kv.ReadCommitted)
		uncertain.UncertaintyLimit = late.ReadTS
		lateCount, uncertainCount := c.startScan(t, late), c.startScan(t, uncertain)
		c.put("c", "1")
		oldDone := make(chan error, 1)
		go func() { oldDone <- c.commit(t.Context(), oldWriter, kv.EndTxn{}, "d", "1") }()
		synctest.Wait()
		require.Zero(t, len(lateCount)+len(uncertainCount)+len(oldDone))

		release()
		require.Equal(t, 2, <-lateCount)
		require.Equal(t, -1, <-uncertainCount)
		require.NoError(t, <-oldDone)
		require.Greater(t, oldWriter.WriteTS, late.ReadTS)
	})
}

// TestSkipLockedBesideCommit checks that SKIP LOCKED does not wait for the commit of a locked row, and still locks the other rows.
func TestSkipLockedBesideCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.put("a", "new", "b", "new")
		first, second := c.begin(kv.ReadCommitted), c.begin(kv.ReadCommitted)
		_, _, err := c.lock(t.Context(), first, "a", kv.LockUpdate)
		require.NoError(t, err)
		release := c.holdCommit(t, first, "a", "done")
		b := kv.Batch{Txn: second, Wait: kv.WaitSkipLocked, Ops: []kv.Op{
			{Kind: kv.OpGet, Key: key("a"), Lock: kv.LockUpdate, Seq: 1}, {Kind: kv.OpGet, Key: key("b"), Lock: kv.LockUpdate, Seq: 2},
		}}
		require.NoError(t, c.Send(t.Context(), &b))
		require.Equal(t, []bool{false, true}, []bool{b.Ops[0].Found, b.Ops[1].Found})
		release()
		require.Equal(t, 1, c.ranges[0].p.LockCount())
		value, _, err := c.lockWait(t.Context(), second, "a", kv.LockUpdate, kv.WaitSkipLocked)
		require.NoError(t, err)
		require.Equal(t, "done", value)
	})
}
