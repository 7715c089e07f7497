package replica

import (
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
)

// Uncertain returns the end of the request's uncertainty interval. Values in this interval above the transaction's snapshot may
// have been written before the snapshot was taken.
//
// The interval is at most as long as clocks can differ. It can end earlier, at the time that this node's clock showed when it
// received the transaction's first request (kv.Observations). If this is the first request, that is the present time. But the
// interval must include values that may have been written without this node's clock (WrittenBefore).
func (r *Replica) Uncertain(req *Request) hlc.Timestamp {
	if invariant.Mutated(invariant.IgnoreUncertainty) {
		return 0
	}
	b := req.Batch
	if b.Observed == 0 {
		b.Observed = r.cfg.Clock.Peek()
	}
	return min(b.Txn.UncertaintyLimit, max(b.Observed, r.writtenBefore.Load()))
}

// WrittenBefore records that the range may have values up to ts that were written when this node's clock was lower. Such values
// come from an earlier lease, from a merged range, or from an intent that was written at a lower timestamp.
func (r *Replica) WrittenBefore(ts hlc.Timestamp) { r.writtenBefore.Raise(ts) }
