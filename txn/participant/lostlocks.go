package participant

import (
	"context"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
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
// A gateway also reports locks that it has lost long ago, and that others have held since. So findLocks accepts only the locks that have
// certainly lasted until the end of the previous lease.
func (p *Participant) findLocks(previous replica.PreviousLease) {
	d := p.r.Desc()
	if p.cfg.FindLocks == nil || len(d.Replicas) < 2 || invariant.Mutated(invariant.ForgetLocks) {
		return
	}
	s := &lockSearch{over: make(chan struct{})}
	p.search.Store(s)
	p.cfg.FindLocks(keys.Span{Start: d.Start, End: d.End}, func(found []locktable.Lock) {
		if p.search.Load() == s {
			lasted := lastedUntilEnd(previous)
			p.importLocks(slices.DeleteFunc(found, func(l locktable.Lock) bool { return !lasted(&l) || p.checkAlive(&l.Txn) != nil }))
			p.search.CompareAndSwap(s, nil)
			p.announceLocks()
		}
		s.end()
	})
}

// lastedUntilEnd returns a function that reports whether a lock of a gateway has lasted until the end of the previous lease. In the reports of
// gateways, Lock.Since is the end of the lock's guarantee.
func lastedUntilEnd(previous replica.PreviousLease) func(*locktable.Lock) bool {
	type holding struct {
		txn kv.TxnID
		key string
	}
	list, _, _ := decodeLocks(previous.Held) // an absent or damaged list proves nothing
	held := make(map[holding]*locktable.Lock, len(list))
	for i := range list {
		held[holding{list[i].Txn.ID, string(list[i].Key)}] = &list[i]
	}
	return func(l *locktable.Lock) bool {
		if l.Since > previous.IntactSince || invariant.Mutated(invariant.ReviveLocks) {
			return true
		}
		// If the listed lock was taken after the end of the guarantee, the transaction has lost the first lock and taken a second one.
		h := held[holding{l.Txn.ID, string(l.Key)}]
		return h != nil && h.Strength >= l.Strength && h.Since <= l.Since
	}
}

// announceLocks tells the other replicas which locks this lease has inherited, so that they also survive the next failover. It does not wait.
// If the announcement fails, that failover only costs their holders a restart.
func (p *Participant) announceLocks() {
	if p.cfg.Spawn != nil && p.locks.Len() > 0 && len(p.r.Desc().Replicas) > 1 {
		p.cfg.Spawn(func(ctx context.Context) { _ = p.r.AnnounceHeldLocks(ctx) })
	}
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
