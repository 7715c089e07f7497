package raftgroup

import (
	"slices"
	"sync"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/raftgroup/logstore"
)

// This file holds back Raft messages until the log is durable (I1). Such messages are acknowledgements, votes, and a follower's promise not
// to vote (lease.go).
//
// If the goroutine that processes a group waited for each sync, the group could do nothing else meanwhile. So this goroutine only appends
// to the log's memory. It queues these messages, each with the log position that must be durable first. After the sync, the messages are
// sent in order. Raft calls this asynchronous storage writes.

// deferredSend is a set of messages to send once the log is durable up to pos.
type deferredSend struct {
	pos logstore.Pos
	// msgs are sent to their replicas. A message that is addressed to this replica itself is passed to the local Raft node instead.
	msgs []*raftpb.Message
	// callback, if not nil, runs after the messages are sent, on the goroutine that processes the group.
	callback func()
}

// afterSync sends msgs and calls callback once all entries that the group has appended so far are durable. The callback may be nil.
// afterSync does not block: if the entries are not durable yet, it queues this work for Group.deliver. Only the goroutine that is
// processing the group may call it.
func (g *Group) afterSync(msgs []*raftpb.Message, callback func()) {
	l := deferredSend{g.appended, msgs, callback}
	if len(g.deferred) == 0 && l.pos <= g.h.log.Durable() {
		g.sendDeferred(&l)
		return
	}
	g.deferred = append(g.deferred, l)
}

// deliver sends the messages that have waited for a sync of the log (afterSync), and runs their callbacks. It stops at the first message
// whose log position is not durable yet.
func (g *Group) deliver() {
	if len(g.deferred) == 0 {
		return
	}
	durable := g.h.log.Durable()
	n := 0
	for ; n < len(g.deferred) && g.deferred[n].pos <= durable; n++ {
		g.sendDeferred(&g.deferred[n])
	}
	g.deferred = slices.Delete(g.deferred, 0, n)
}

func (g *Group) sendDeferred(l *deferredSend) {
	for _, m := range l.msgs {
		if m.GetTo() == uint64(g.replica) {
			// Ignore the error. It only means that the message is outdated.
			_ = g.rn.Step(m)
		} else {
			g.send(m)
		}
	}
	if l.callback != nil {
		l.callback()
	}
}

// gathering implements group commit for the worker goroutines, so that they do not all block on the disk. While one worker syncs the log, a
// second worker waits to start the next sync. Any further worker only adds its Raft groups to the list for that next sync, and goes on with
// other work.
type gathering struct {
	sync.Mutex
	// busy is true while a worker waits for the running sync to end. This worker then starts the next sync, for all groups in the list.
	busy   bool
	groups []*Group
}

// syncFor syncs the log on behalf of Raft groups whose messages must wait for durable entries. It then schedules these groups again, so
// that they send the messages. If another worker is already waiting to start the next sync, syncFor hands the groups to that worker and
// returns at once. The caller passes the groups for which Group.takeTurn has returned sync == true.
func (h *Host) syncFor(groups []*Group) {
	h.gather.Lock()
	h.gather.groups = append(h.gather.groups, groups...)
	if h.gather.busy {
		h.gather.Unlock()
		return
	}
	h.gather.busy = true
	h.gather.Unlock()
	h.log.AwaitSync()
	h.gather.Lock()
	groups = h.gather.groups
	h.gather.groups, h.gather.busy = nil, false
	h.gather.Unlock()
	err := h.log.Sync(h.log.Appended())
	queue := h.ready.add // the first group needs no wake-up, because the calling worker takes it next
	for _, g := range groups {
		if g.synced(err, queue) {
			queue = h.ready.push
		}
	}
}

// gatherMost is the maximum number of groups with unsynced entries that a worker collects before it syncs the log. More groups would share
// the sync better, but the first group would wait longer.
const gatherMost = 16

// work is the main loop of a worker.
func (h *Host) work() {
	var unsynced []*Group
	for {
		var g *Group
		if len(unsynced) < gatherMost {
			g = h.ready.tryPop()
		}
		if g == nil && len(unsynced) > 0 {
			h.syncFor(unsynced)
			clear(unsynced)
			unsynced = unsynced[:0]
			continue
		}
		if g == nil {
			g = h.ready.pop()
			if g == nil {
				return
			}
		}
		if _, sync := g.takeTurn(nil); sync {
			unsynced = append(unsynced, g)
		}
	}
}

// RunPending processes groups until none has work. Use it only with Config.Manual. Like a worker, it first processes all ready groups, and
// then syncs the log once for all of them.
func (h *Host) RunPending() {
	for {
		var unsynced []*Group
		for g := h.ready.tryPop(); g != nil; g = h.ready.tryPop() {
			if _, sync := g.takeTurn(nil); sync {
				unsynced = append(unsynced, g)
			}
		}
		if len(unsynced) == 0 {
			return
		}
		h.syncFor(unsynced)
	}
}
