package locks

import (
	"context"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/txn"
	"github.com/spanlite/spanlite/txn/locktable"
)

// Find implements participant.Config.FindLocks.
func (f *Finder) Find(span keys.Span, found func([]locktable.Lock)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waiting = append(f.waiting, lockSearch{span, found})
	if !f.running {
		f.running = true
		f.Spawn(f.searchLocks)
	}
}

// Finder finds the locks that ranges have lost with their leaseholders. When a node dies, all of its ranges ask at about the same time.
// So one request to each gateway serves all ranges that have asked since the last request.
type Finder struct {
	Peers *peer.Set
	// Local returns the locks of this gateway's transactions.
	Local func([]keys.Span) []txn.HeldLock
	// Spawn runs a function on a goroutine of the node.
	Spawn func(func(context.Context))

	// waiting has the searches that wait for the next request.
	mu      sync.Mutex
	waiting []lockSearch
	running bool
}

type lockSearch struct {
	span  keys.Span
	found func([]locktable.Lock)
}

// lockSearchTimeout limits the time for asking the gateways. During this time, the ranges that have asked grant no locks.
const lockSearchTimeout = 250 * time.Millisecond

// searchLocks sends requests as long as searches are waiting.
func (f *Finder) searchLocks(ctx context.Context) {
	for {
		f.mu.Lock()
		searches := f.waiting
		f.waiting = nil
		f.running = len(searches) > 0
		f.mu.Unlock()
		if len(searches) == 0 {
			return
		}
		spans := make([]keys.Span, len(searches))
		for i, s := range searches {
			spans[i] = s.span
		}
		held := f.heldLocks(ctx, spans)
		for _, s := range searches {
			var locks []locktable.Lock
			for _, h := range held {
				if s.span.Contains(h.Key) {
					locks = append(locks, h)
				}
			}
			s.found(locks)
		}
	}
}

// heldLocks asks all live gateways for the locks of their transactions.
func (f *Finder) heldLocks(ctx context.Context, spans []keys.Span) (held []locktable.Lock) {
	add := func(_ keys.NodeID, locks []txn.HeldLock) {
		for _, l := range locks {
			held = append(held, restored(l))
		}
	}
	add(f.Peers.Self, f.Local(spans))
	peer.Ask(ctx, f.Peers, f.Peers.Others(func(s liveness.Status) bool { return s.Supports }), lockSearchTimeout, CallHeld, spans, add)
	return held
}

// restored returns a lock for the lock table of a new leaseholder. Other transactions may have written the row since the old
// leaseholder died. The value of the field Since makes the commit check for this.
func restored(l txn.HeldLock) locktable.Lock {
	lock := locktable.Lock{
		Key: l.Key, Strength: l.Strength, Since: max(l.Until, hlc.Timestamp(1)),
		Txn: kv.TxnMeta{
			ID: l.ID, StartTS: l.StartTS, ReadTS: l.StartTS, WriteTS: l.StartTS, UncertaintyLimit: l.StartTS,
			Isolation: l.Isolation, GatewayNode: l.Gateway, Seq: l.Seq,
		},
	}
	lock.Seqs[l.Strength-1] = l.Seq
	return lock
}
