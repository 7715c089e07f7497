package participant

import (
	"context"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn/locktable"
)

// This file restores lost locks. A leaseholder that dies loses the locks in its memory, but the gateways of the transactions know
// them. So the next leaseholder asks the gateways (Config.FindLocks), and grants no locks until they have answered. Otherwise,
// waiting requests would get a lock before its holder commits, and the holder would have to fail.
//
// A missing answer does not affect correctness, because commits verify their locks anyway (locks.go).

// lockSearch represents a new leaseholder's request to the gateways for the locks that were lost with the previous leaseholder. Locking
// reads wait until it is over.
type lockSearch struct {
	over chan struct{}
	once sync.Once
}

func (s *lockSearch) end() { s.once.Do(func() { close(s.over) }) }

// findLocks asks the gateways which locks their transactions had in this range, and adds the answers to the lock table. It is called when a
// lease begins without the locks of the previous leaseholder. It does not wait for the answers.
//
// A gateway also reports locks that it has lost long ago, and that others have held since. So findLocks accepts a lock only if its guarantee
// has ended after forgotten. No leaseholder has lost or taken away a lock between that time and the end of the previous lease.
func (p *Participant) findLocks(forgotten hlc.Timestamp) {
	d := p.r.Desc()
	if p.cfg.FindLocks == nil || len(d.Replicas) < 2 || invariant.Mutated(invariant.ForgetLocks) {
		return
	}
	s := &lockSearch{over: make(chan struct{})}
	p.search.Store(s)
	p.cfg.FindLocks(keys.Span{Start: d.Start, End: d.End}, func(found []locktable.Lock) {
		if p.search.Load() == s {
			p.importLocks(slices.DeleteFunc(found, func(l locktable.Lock) bool {
				return l.Since <= forgotten && !invariant.Mutated(invariant.ReviveLocks) || p.checkAlive(&l.Txn) != nil
			}))
			p.search.CompareAndSwap(s, nil)
		}
		s.end()
	})
}

// dropSearch abandons the search for the previous leaseholder's locks, because this lease has ended too. It wakes the requests that wait
// for the search.
func (p *Participant) dropSearch() {
	if s := p.search.Swap(nil); s != nil {
		s.end()
	}
}

// wait blocks until the gateways have reported the locks that were lost with the previous leaseholder, or until the search or ctx has
// ended.
func (s *lockSearch) wait(ctx context.Context) error {
	select {
	case <-s.over:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// locksRows reports whether a batch has a locking read.
func locksRows(b *kv.Batch) bool {
	for i := range b.Ops {
		if o := &b.Ops[i]; o.Lock != kv.LockNone && (o.Kind == kv.OpGet || o.Kind == kv.OpScan) {
			return true
		}
	}
	return false
}
