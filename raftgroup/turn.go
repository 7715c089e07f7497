package raftgroup

import (
	"context"
	"runtime"

	"github.com/spanlite/spanlite/raftgroup/logstore"
)

// This file decides which goroutine processes a group. A group has no goroutine of its own, because a store has thousands of groups.
// Any goroutine can process it, but only one at a time. That goroutine has the turn, and owns the group's Raft state. Other
// goroutines do not wait for the turn: they leave their work in the mailbox, and the owner of the turn does it.
//
// No goroutine keeps the turn while it syncs the log. See durable.go for work that must wait for a sync.

// boxCall is a function to run on the goroutine that processes the group. If the group stops or fails first, onDrop runs instead, unless it
// is nil.
type boxCall struct {
	run, onDrop func()
}

// runTurn does all queued work of the Raft group (its mailbox), such as messages and proposals. If this work leaves messages that must wait
// for a sync of the log, runTurn also syncs and then sends them, unless another goroutine is already syncing for the group.
//
// The caller must have set box.busy, which gives it the exclusive right to process the group. If the caller is a proposer, it passes its
// own proposal; other callers pass nil.
func (g *Group) runTurn(mine *Proposal) {
	for {
		pos, sync := g.takeTurn(mine)
		if !sync {
			return
		}
		if mine != nil && mine.Company {
			runtime.Gosched()
		}
		if !g.synced(g.h.log.Sync(pos), nil) {
			return
		}
	}
}

// takeTurn processes the work in the group's mailbox until it is empty. The caller must have set box.busy, which gives it the exclusive
// right to process the group. If the caller has its own proposal (mine), takeTurn stops once this proposal is done. It then hands the group
// to another proposer or to a worker. So no proposer works for others without limit.
//
// If the result sync is true, the group has messages that wait for a sync, and no other goroutine is syncing for it. The caller must then
// sync the log up to pos, and call Group.synced.
func (g *Group) takeTurn(mine *Proposal) (pos logstore.Pos, sync bool) {
	for {
		g.box.Lock()
		g.box.queued = false
		work := g.hasWork()
		sync = len(g.deferred) > 0 && !g.box.syncing && g.failed == nil
		switch {
		case !work && !sync, !work && (mine == nil || !mine.done.Load()):
			g.box.busy = false
			if sync {
				g.box.syncing, pos = true, g.appended
			}
			if g.box.closed != nil || g.box.idleWaiters > 0 {
				g.box.idle.Broadcast()
			}
			g.box.Unlock()
			return pos, sync
		case mine == nil || !mine.done.Load():
		default:
			if next := g.successor(); next != nil {
				next.lead = true
				g.box.Unlock()
				next.signal()
				return 0, false
			}
			g.box.queued = true
			g.h.ready.push(g)
			g.box.Unlock()
			return 0, false
		}
		g.taken, g.box.proposals = g.box.proposals, g.taken[:0]
		g.messages, g.box.messages = g.box.messages, g.messages[:0]
		g.h.inbox.Add(-int64(g.box.bytes))
		g.box.bytes = 0
		calls, tick, err := g.box.calls, g.box.tick, g.box.syncErr
		g.box.calls, g.box.tick, g.box.synced = nil, false, false
		g.box.Unlock()
		if mine != nil {
			g.notices.company = mine.starter
		}
		g.step(calls, tick, err)
		g.notices.company = nil
	}
}

// passOn hands the processing of the group from the caller to a worker goroutine.
func (g *Group) passOn() {
	g.box.Lock()
	defer g.box.Unlock()
	g.box.queued = true
	g.h.ready.push(g)
}

// successor chooses the goroutine that takes over the processing of the Raft group from the caller. It picks one that is waiting for its
// own proposal anyway, and returns that proposal, or nil. The first choice is the oldest proposal that is still queued. The second is the
// newest proposal whose entry waits for a sync. The caller must hold the lock of the group's mailbox.
func (g *Group) successor() *Proposal {
	if len(g.box.proposals) > 0 && !g.box.proposals[0].away {
		return g.box.proposals[0]
	}
	if n := len(g.pending); n > 0 && len(g.deferred) > 0 {
		if p := g.pending[n-1].p; !p.abandoned && !p.away {
			return p
		}
	}
	return nil
}

// synced tells the Raft group that a sync of the log has ended with the error err, so that the messages that waited for the sync can be
// sent.
//
// Some goroutine must now send the messages that were waiting for the sync. If a goroutine is already processing the group, it will send
// them, and synced returns false. Otherwise synced marks the group as busy, passes it to the given callback to be scheduled for a worker,
// and returns true. If the callback is nil, the caller must process the group itself.
func (g *Group) synced(err error, queue func(*Group)) bool {
	g.box.Lock()
	defer g.box.Unlock()
	g.box.syncing, g.box.synced = false, true
	if err != nil {
		g.box.syncErr = err
	}
	if g.box.busy {
		if g.box.idleWaiters > 0 {
			g.box.idle.Broadcast()
		}
		return false
	}
	g.box.busy = true
	if queue != nil {
		g.box.queued = true
		queue(g)
	}
	return true
}

// awaitIdle waits until no goroutine is processing the group, and none is syncing the log for it.
func (g *Group) awaitIdle() {
	g.box.Lock()
	defer g.box.Unlock()
	g.box.idleWaiters++
	for g.box.busy && !g.box.stopped || g.box.syncing {
		g.box.idle.Wait()
	}
	g.box.idleWaiters--
}

// hasWork reports whether the mailbox has work. Called with box locked.
func (g *Group) hasWork() bool {
	return len(g.box.proposals) > 0 || len(g.box.messages) > 0 || len(g.box.calls) > 0 || g.box.tick || g.box.synced
}

// enqueue adds work to the group's mailbox: it calls the given function while the mailbox is locked. If no goroutine is processing the
// group, it schedules the group for a worker. It returns false if the group has stopped or failed.
func (g *Group) enqueue(put func()) bool { return g.enqueueWith(g.h.ready.push, put) }

// enqueueWith is like enqueue, but calls queue to schedule the group for a worker.
func (g *Group) enqueueWith(queue func(*Group), put func()) bool {
	g.box.Lock()
	defer g.box.Unlock()
	if g.box.closed != nil {
		return false
	}
	put()
	if !g.box.busy {
		g.box.busy, g.box.queued = true, true
		queue(g)
	}
	return true
}

// call schedules f to run on the goroutine that processes the group, so that f can use the Raft state. It does not wait for f. It returns
// false if the group has stopped or failed; then f never runs.
func (g *Group) call(f func()) bool { return g.callOr(f, nil) }

// callOr schedules f to run on the goroutine that processes the group. If the group stops or fails before f has run, onDrop runs instead.
// Use callOr rather than Group.call if somebody waits for f.
func (g *Group) callOr(f, onDrop func()) bool {
	return g.enqueue(func() { g.box.calls = append(g.box.calls, boxCall{f, onDrop}) })
}

// callAndWait runs f on the goroutine that processes the group, and returns its result, or ErrStopped. If ctx ends first, f may still run.
func (g *Group) callAndWait(ctx context.Context, f func() error) error {
	result := make(chan error, 1)
	if !g.callOr(func() { result <- f() }, func() { result <- ErrStopped }) {
		return ErrStopped
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// drop discards the queued work of a group that has stopped or failed. For each queued function call, it runs the call's fallback (onDrop).
// For each queued Raft snapshot, it reports err to the goroutine that has received the snapshot.
func drop(calls []boxCall, messages []inbound, err error) {
	for _, c := range calls {
		if c.onDrop != nil {
			c.onDrop()
		}
	}
	for i := range messages {
		if r := messages[i].snap; r != nil {
			r.done <- err
		}
	}
}

// step processes one batch of work from the group's mailbox. It first sends the messages that waited for a sync of the log. Then it handles
// received messages, calls, a tick and proposals, and finally Raft's Ready.
func (g *Group) step(calls []boxCall, tick bool, syncErr error) {
	defer func() {
		clear(g.taken)
		clear(g.messages)
	}()
	if syncErr != nil && g.failed == nil {
		g.fail(syncErr)
	}
	if g.failed == nil {
		g.deliver()
	}
	for i := range g.messages {
		if g.failed != nil {
			drop(nil, g.messages[i:], g.failed)
			break
		}
		g.receive(&g.messages[i])
	}
	for i, c := range calls {
		if g.failed != nil {
			drop(calls[i:], nil, g.failed)
			break
		}
		c.run()
	}
	if g.failed != nil {
		for _, p := range g.taken {
			p.finish(0, g.failed)
		}
		return
	}
	if tick {
		g.tick()
	}
	err := g.propose()
	if err == nil {
		err = g.processReady()
	}
	if err != nil {
		g.fail(err)
	}
}
