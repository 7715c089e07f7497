package participant

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// TestKeptLock checks that a durable lock stays with its key through new leases, a split and a merge. It must block only
// conflicting transactions, and end with its own transaction.
func TestKeptLock(t *testing.T) {
	for _, status := range []kv.TxnStatus{kv.TxnCommitted, kv.TxnAborted} {
		c := newCluster(t)
		c.put("a", "1", "z", "2")
		holder := c.begin(kv.ReadCommitted)
		holder.Anchor = key("a")
		_, l, err := c.lock(bg, holder, "z", kv.LockShare)
		require.NoError(t, err)
		keep := kv.Batch{Txn: holder, Ops: []kv.Op{
			{Kind: kv.OpKeepLock, Key: l.Key, Lock: l.Strength, Seq: l.Seq, RefreshFrom: l.ReadTS, Until: l.Until}}}
		require.NoError(t, c.Send(bg, &keep))

		free := func(want bool) {
			t.Helper()
			other := c.begin(kv.ReadCommitted)
			_, _, err := c.lockWait(bg, other, "z", kv.LockKeyShare, kv.WaitError)
			require.NoError(t, err)
			_, _, err = c.lockWait(bg, other, "z", kv.LockUpdate, kv.WaitError)
			if want {
				require.NoError(t, err)
			} else {
				require.ErrorAs(t, err, new(*kv.LockNotAvailableError))
			}
			unlock := kv.Batch{Txn: other, Ops: []kv.Op{{Kind: kv.OpUnlock, Key: key("z")}}}
			require.NoError(t, c.Send(bg, &unlock))
		}
		free(false)
		left := c.ranges[0]
		left.newLease(c)
		free(false)
		_, _, err = left.Split(bg, key("m"), 9, 1)
		require.NoError(t, err)
		free(false)
		right := c.ranges[1]
		right.newLease(c)
		free(false)
		frozen, err := right.Freeze(bg)
		require.NoError(t, err)
		_, err = left.Merge(bg, left.Lease().Term, right.Desc(), frozen)
		require.NoError(t, err)
		c.ranges = c.ranges[:1]
		free(false)
		left.newLease(c)
		free(false)

		end := kv.Batch{Ops: []kv.Op{{Kind: kv.OpResolveIntent, Key: key("b"), EndKey: keys.KeyMax, PushTxn: holder, TxnStatus: status}}}
		require.NoError(t, c.Send(bg, &end))
		free(true)
		left.newLease(c)
		free(true)
		require.Equal(t, "2", c.mustGet("z"))
	}
}
