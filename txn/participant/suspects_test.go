package participant

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// TestSuspects checks that requests which never wait get a row once the transaction in their way is dead, and not earlier.
func TestSuspects(t *testing.T) {
	get := kv.Op{Kind: kv.OpGet, Key: key("k1")}
	scan := kv.Op{Kind: kv.OpScan, Key: key("k"), EndKey: key("l")}
	for name, test := range map[string]struct {
		op     kv.Op
		wait   kv.WaitPolicy
		intent bool
	}{
		"get nowait":        {get, kv.WaitError, false},
		"get skips lock":    {get, kv.WaitSkipLocked, false},
		"get skips intent":  {get, kv.WaitSkipLocked, true},
		"scan nowait":       {scan, kv.WaitError, false},
		"scan skips lock":   {scan, kv.WaitSkipLocked, false},
		"scan skips intent": {scan, kv.WaitSkipLocked, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.put("k1", "a")
			var dead atomic.Bool
			var questions atomic.Int32
			c.ranges[0].p.cfg.Coordinator = func(*kv.TxnMeta, keys.Key) CoordinatorState {
				questions.Add(1)
				return endedIf(dead.Load())
			}
			holder := c.begin(kv.ReadCommitted)
			if test.intent {
				require.NoError(t, c.write(holder, "k1", "b"))
			} else {
				_, _, err := c.lock(bg, holder, "k1", kv.LockUpdate)
				require.NoError(t, err)
			}
			gets := func() bool {
				op, worker := test.op, c.begin(kv.ReadCommitted)
				op.Lock, op.Seq, op.Rows = kv.LockUpdate, 1, new(kv.Rows)
				b := kv.Batch{Txn: worker, Wait: test.wait, Ops: []kv.Op{op}}
				err := c.Send(bg, &b)
				c.ranges[0].p.locks.ReleaseTxn(worker.ID)
				return err == nil && (b.Ops[0].Found || op.Rows.Count > 0)
			}
			c.advance(2 * time.Second)
			for range 10 {
				require.False(t, gets())
			}
			require.LessOrEqual(t, questions.Load(), int32(1))
			dead.Store(true)
			c.advance(time.Minute)
			if !gets() { // the first request may only start the check
				require.True(t, gets())
			}
		})
	}
}
