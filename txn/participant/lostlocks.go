package participant

import (
	"cmp"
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
// A gateway that does not answer loses its locks, and its commits notice this (locks.go).
//
// A gateway also reports locks that it has lost long ago. Suppose that T locks k, is cut off and loses k to U, and that the leaseholder dies after U
// has committed. Its successor must not give k back to T. So each replica knows when a lock was last lost in the range: at the start of a term, in a
// merge, or when the leaseholder has logged a loss (replica.PreviousLease). A lock that was guaranteed beyond this time has lasted. After each such
// event, the leaseholder also logs the locks that remain (announceLocks). These have lasted too, because a later loss would have voided the list.

// lockSearch represents a new leaseholder's request to the gateways for the locks that were lost with the previous leaseholder. Requests
// that depend on the locks wait until it is over (usesLocks).
type lockSearch struct {
	over chan struct{}
	once sync.Once
}

func (s *lockSearch) end() { s.once.Do(func() { close(s.over) }) }

// findLocks asks the gateways which locks their transactions had in this range, and adds the answers to the lock table. It is called when a
// lease begins without the locks of the previous leaseholder. It does not wait for the answers, but returns lockSearch.over, or nil.
func (p *Participant) findLocks(previous replica.PreviousLease) <-chan struct{} {
	d := p.r.Desc()
	if p.cfg.FindLocks == nil || len(d.Replicas) < 2 || invariant.Mutated(invariant.ForgetLocks) {
		return nil
	}
	s := &lockSearch{over: make(chan struct{})}
	p.search.Store(s)
	p.cfg.FindLocks(keys.Span{Start: d.Start, End: d.End}, func(found []locktable.Lock) {
		if p.search.Load() == s {
			lasted := lastedUntilEnd(previous)
			found = slices.DeleteFunc(found, func(l locktable.Lock) bool {
				return !lasted(&l) || !p.r.ContainsKey(l.Key) || p.checkAlive(&l.Txn) != nil
			})
			p.importLocks(joinUpgrades(found))
			p.search.CompareAndSwap(s, nil)
			p.announceLocks()
		}
		s.end()
	})
	return s.over
}

// holding identifies the lock of one transaction on one key.
type holding struct {
	txn kv.TxnID
	key string
}

// joinUpgrades returns one lock for each holding. A gateway reports two if a transaction has locked a key again with a greater strength.
func joinUpgrades(reports []locktable.Lock) (locks []locktable.Lock) {
	index := make(map[holding]int, len(reports))
	for _, l := range reports {
		h := holding{l.Txn.ID, string(l.Key)}
		i, seen := index[h]
		if !seen {
			index[h], locks = len(locks), append(locks, l)
			continue
		}
		first := &locks[i]
		first.Strength, first.Since = max(first.Strength, l.Strength), min(first.Since, l.Since)
		for s, seq := range l.Seqs {
			first.Seqs[s] = cmp.Or(first.Seqs[s], seq)
		}
	}
	return locks
}

// lastedUntilEnd returns a function that reports whether a lock of a gateway has lasted until the end of the previous lease. In the reports of
// gateways, Lock.Since is the end of the lock's guarantee.
func lastedUntilEnd(previous replica.PreviousLease) func(*locktable.Lock) bool {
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

// announceLocks tells the other replicas which locks this leaseholder has, so that they survive the next failover. It does not wait.
// If the announcement fails, that failover only costs their holders a restart.
func (p *Participant) announceLocks() {
	if p.cfg.Spawn != nil && p.locks.Len() > 0 && len(p.r.Desc().Replicas) > 1 {
		list := func() []byte { return encodeLocks(p.locks.Export(everything), new(locktable.Memory)) }
		p.cfg.Spawn(func(ctx context.Context) { _ = p.r.AnnounceHeldLocks(ctx, list) })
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

// usesLocks reports whether a batch must wait for a search. It must if it takes, verifies or releases locks, or writes a row.
// A release waits because the gateway may have reported the lock already. The end of the search would then bring the lock back.
func usesLocks(b *kv.Batch) bool {
	for i := range b.Ops {
		switch o := &b.Ops[i]; {
		case o.Lock != kv.LockNone, o.Kind == kv.OpVerifyLock, o.Kind == kv.OpUnlock, o.Kind.RowUse() == kv.WritesRow,
			o.Kind == kv.OpEndTxn && len(o.End.Locks) > 0:
			return true
		}
	}
	return false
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
