package server

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/priority"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/observe"
)

// This file carries priorities between nodes. Package priority has the design.

// priorityTransport marks the batches that may pause on their leaseholder.
type priorityTransport struct {
	dist.Transport
	upper *upper
}

// Send implements dist.Transport.
func (t priorityTransport) Send(ctx context.Context, node keys.NodeID, b *kv.Batch) error {
	b.Low = false
	if turn, _ := ctx.Value(priority.TurnKey{}).(*priority.Turn); turn.Low() && b.Txn != nil && onlyReadsRows(b) {
		_, locks := t.upper.gateway.Load().db.Lookup(b.Txn.ID)
		b.Low = turn.MayPause(locks)
	}
	return t.Transport.Send(ctx, node, b)
}

// onlyReadsRows excludes the batches for which other sessions may wait, such as commits and reads of the catalog.
func onlyReadsRows(b *kv.Batch) bool {
	for i := range b.Ops {
		if o := &b.Ops[i]; o.Kind != kv.OpGet && o.Kind != kv.OpScan || o.Lock != kv.LockNone || catalog.IsSystemKey(o.Key) {
			return false
		}
	}
	return true
}

// priorityBackend executes the batches of other nodes by their priority.
type priorityBackend struct {
	rpc.Backend
	scheduler *priority.Scheduler
}

// Send implements kv.Sender.
func (s priorityBackend) Send(ctx context.Context, b *kv.Batch) error {
	if b.Low {
		return s.scheduler.RunLow(ctx, func() error { return s.Backend.Send(ctx, b) })
	}
	s.scheduler.NoteNormal()
	return s.Backend.Send(ctx, b)
}

func (p *process) newScheduler() *priority.Scheduler {
	return priority.NewScheduler(priority.Config{
		Processors: p.cfg.Processors.Count, Awaited: (&heirs{proc: p}).has,
		Times: func() (ran, waited time.Duration) { return cpuTimes(&p.cfg.Process) },
	})
}

// heirs finds the sessions that inherit the normal priority. It asks the nodes for their waits, as long as low statements ask it.
type heirs struct {
	proc *process
	pids atomic.Pointer[[]uint32]
	// looking is set while a goroutine owns seen, which has the waiters at the previous look.
	looking atomic.Bool
	seen    map[kv.TxnID]bool
}

const heirsInterval = 100 * time.Millisecond

// has implements priority.Config.Awaited.
func (h *heirs) has(pid uint32) bool {
	if h.looking.CompareAndSwap(false, true) {
		h.proc.spawn(func(ctx context.Context) {
			defer h.looking.Store(false)
			h.pids.Store(new(h.look(ctx, h.proc.upper.gateway.Load())))
			_ = kv.Sleep(ctx, heirsInterval)
		})
	}
	pids := h.pids.Load()
	return pids != nil && slices.Contains(*pids, pid)
}

// look ignores waits that are new. Most of them are short, and each would cost a call.
func (h *heirs) look(ctx context.Context, g *gateway) (pids []uint32) {
	before, waiters := h.seen, map[observe.TxnRef][]observe.TxnRef{}
	h.seen = map[kv.TxnID]bool{}
	for _, w := range fromAll(ctx, g.cluster, g.cluster.waits(), callWaits, none{}) {
		h.seen[w.Waiter.ID] = true
		if before[w.Waiter.ID] {
			for _, b := range w.Blockers {
				waiters[b.TxnRef] = append(waiters[b.TxnRef], w.Waiter)
			}
		}
	}
	infos := map[observe.TxnRef]observe.TxnInfo{}
	info := func(t observe.TxnRef) observe.TxnInfo {
		if _, ok := infos[t]; !ok {
			infos[t] = g.txnInfo(ctx, t.Gateway, t.ID)
		}
		return infos[t]
	}
	// Work without a session passes on nothing, because a low role can start it.
	normal := func(t observe.TxnRef) bool {
		return info(t).PID != 0 && !info(t).Low || slices.Contains(pids, info(t).PID)
	}
	for found := -1; found < len(pids); {
		found = len(pids)
		for holder, list := range waiters {
			if info(holder).Low && !normal(holder) && slices.ContainsFunc(list, normal) {
				pids = append(pids, info(holder).PID)
			}
		}
	}
	return pids
}
