package participant

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/txn/locktable"
)

// TestSplitAwaitsLockSearch asks for a split just before a lease begins. The right range must get the locks that the gateways then report.
func TestSplitAwaitsLockSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		left := c.ranges[0]
		_, err := left.ChangeReplicas(bg, []replica.ReplicaChange{{Type: raftgroup.AddLearner, Node: 2, Store: 2}}, 0)
		require.NoError(t, err)
		var report func([]locktable.Lock)
		left.p.cfg.FindLocks = func(_ keys.Span, found func([]locktable.Lock)) { report = found }
		l := left.group.Lease()
		left.group.setLease(raftgroup.Lease{Term: l.Term + 1, Leader: l.Leader, Until: hlc.Max})
		done := make(chan error)
		go func() {
			_, _, err := left.Split(bg, key("m"), 9, 0)
			done <- err
		}()
		synctest.Wait()
		left.newLease(c)
		synctest.Wait()
		report([]locktable.Lock{{Key: key("x"), Txn: *c.begin(kv.ReadCommitted), Strength: kv.LockUpdate, Since: hlc.Max}})
		require.NoError(t, <-done)
		require.Equal(t, 1, c.rangeOf(key("x")).p.LockCount())
	})
}
