package participant

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
)

// closeSpan evaluates an OpClose. It is a read of the span that returns no rows: its latch has waited for earlier writes, and the
// timestamp cache moves later ones above it. See kv/replica/DESIGN.md.
func (e *evaluation) closeSpan(o *kv.Op) error {
	o.TS = e.req.ReadTS
	// A SERIALIZABLE transaction may fail if its commit moves. So stay below those that are known to write here.
	if oldest := e.p.locks.OldestSerializable(o.Span()); oldest <= o.TS {
		o.TS = max(oldest, 1).Prev() // the snapshot is zero if the lock has come from an earlier lease
	}
	if !invariant.Mutated(invariant.ForgetClosed) {
		e.req.Cache.AddSpan(o.Key, o.EndKey, o.TS, kv.TxnID{})
	}
	applied, _ := e.p.r.AppliedIndex()
	o.Result = int64(applied)
	return nil
}
