// Package raftgroup runs many Raft groups on one store. It knows bytes and members, not keys. Each group has a
// StateMachine, which knows what an entry means.
//
// # The pieces
//
//	proposers ──┐                     ┌── transport (frames from other stores)
//	            v                     v
//	       ┌──────── Group mailbox (proposals, messages, wake-ups) ───────┐
//	       │  one goroutine at a time takes a turn:                       │
//	       │  what became durable -> messages -> ONE MsgProp -> Ready     │
//	       │  -> append to the store's log, send, apply, wake             │
//	       └───────────────────────────────────────────────────────────────┘
//	       between turns: sync, shared with every other group; acknowledgements and
//	       votes wait for it, nothing else does
//	 Host: all groups of a store, a few workers, the ticker of groups that are awake,
//	       log truncation, snapshots; owns logstore.Log, storeliveness.Manager and health.Monitor
//
// A goroutine that has work for a group puts it into the mailbox. If no other goroutine is processing the group, a
// proposer takes the turn itself, and all others leave it to a worker. So a group with one replica commits on the
// proposer's goroutine. If the group is busy, the goroutine that has the turn also does the new work (flat
// combining; Hendler et al., "Flat Combining and the Synchronization-Parallelism Tradeoff", 2010).
//
// A goroutine that proposes to several groups takes all their turns before it syncs the log (Company).
//
// # Time
//
// Config.TickInterval drives only the groups that are awake. A leader ticks until its followers have the whole log
// and have promised their support. A fortified follower does not tick at all, because it may not campaign while its
// store supports the leader's store. So an idle group costs nothing. A proposal, a message, or the end of a store's
// support wakes it. A group with one replica never ticks (lease.go, Group.tick).
//
// # Leases
//
// Stores promise each other support until a timestamp (package storeliveness). A follower records durably that it is
// fortified to the leader of a term. While its store supports the leader's store, it neither votes nor campaigns.
// The lease of the leader ends at the largest timestamp up to which a quorum of its voters has promised support.
// DESIGN.md has the proof.
//
// The leader is always the leaseholder. So leases need no log entries, a replica never forwards proposals, and there
// is only one role to transfer.
//
// # Rules for the caller
//
//   - To serve a request at a timestamp, first move the clock to it or above. Then load Lease. Serve the request
//     only if the lease is Held and the timestamp is below Until. The order matters: a leader that transfers its
//     leadership withdraws the Lease first, and sets the timestamps of its messages afterwards.
//   - A Proposal is bound to the term in which it was evaluated. It is appended at most once, and never proposed
//     again.
//   - A new leader's Lease begins at Start. All keys may have been read at or below Start, under the previous leader
//     (I8).
//
// Comments refer to the invariants in ARCHITECTURE.md by number, such as I8.
package raftgroup
