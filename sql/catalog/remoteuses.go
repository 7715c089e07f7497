package catalog

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
)

// This file passes the uses of tables between a gateway and a remote executor, which runs one of its statements (package remote).
//
// A use counts only on the node that has registered it. The gateway registers the tables of a plan before it sends the statement. But a
// function or a trigger can use further tables, which the gateway learns only from the answer. While the answer travels, no node counts these
// uses, so another transaction can lock the table, change it and commit:
//
//	gateway                 remote executor            holder of LOCK TABLE
//	request ──────────────> uses t, and checks its rows
//	                        ends the use at time E
//	                        answers ─┐                 gets the lock at G > E, and checks the rows of t
//	releases the lock  <─────────────┼──────────────── commits
//	AdoptUses          <─────────────┘
//
// Neither check has seen the other transaction's rows, so the gateway must discard the answer. It finds this case by comparing G with E:
//
//   - If the lock came after the use, G is above E. The holder gets its lock only after a reply from the executor's node, and this reply
//     carries the clock of that node.
//   - If the lock came before the use, G is below E. The executor's node has received the release, which carries the holder's clock.
//
// The answer carries E. Each node remembers an upper bound on G for the locks that it has released (tableLocks.heldUntil).

// Use is the use of a relation, for another node.
type Use struct {
	ID      ID
	Version uint32
	Mode    UseMode
}

// AppendUses appends the uses of the transaction.
func (l *Locks) AppendUses(dst []Use) []Use {
	for _, u := range l.used {
		dst = append(dst, Use{u.t.ID, u.t.Version, u.mode})
	}
	return dst
}

// delegate is what a remote executor knows about the table locks of its transaction. Other sessions have the zero value.
type delegate struct {
	gatewayUses []Use
	giveUp      func() error
}

// Delegate prepares the locks of a remote executor. gatewayUses must stay registered on the gateway until the transaction can no longer commit
// the executor's work. If a wait for a table is part of a deadlock, the wait ends with the result of giveUp.
func (l *Locks) Delegate(gatewayUses []Use, giveUp func() error) {
	l.delegate = delegate{gatewayUses, giveUp}
}

// passesAsDelegate reports whether a remote executor may ignore a lock on a table. It may if the lock belongs to its own transaction.
// It also may if the lock conflicts with a use on the gateway, because the lock is then not granted before that use ends.
func (l *Locks) passesAsDelegate(table ID, k *TableLock) bool {
	return l.delegate.giveUp != nil && (k.Holder.ID == l.Holder().ID ||
		slices.ContainsFunc(l.delegate.gatewayUses, func(u Use) bool { return u.ID == table && u.Mode >= k.From }))
}

// releaseWait limits how long AdoptUses waits for a conflicting table lock. The release of a lock can reach the remote executor's node first, and
// the answer can then reach the gateway before the release does. If releaseWait is too short, such a statement runs twice. If it is too long, a
// statement that meets a new lock keeps its row locks in vain, because its answer is discarded anyway.
const releaseWait = 500 * time.Millisecond

// AdoptUses begins the uses that a remote executor has had until the time ended. s is the catalog that the executor has used. AdoptUses returns
// false if a table has another version now, or if a conflicting lock may have been granted since. The caller must then discard the executor's work.
//
// After a failure, some of the uses may have begun. The caller must end them (RollbackUses).
func (l *Locks) AdoptUses(ctx context.Context, s *Snapshot, uses []Use, ended hlc.Timestamp) bool {
	for _, u := range uses {
		if !l.adoptUse(ctx, s, u, ended) {
			return false
		}
	}
	return true
}

func (l *Locks) adoptUse(ctx context.Context, s *Snapshot, u Use, ended hlc.Timestamp) bool {
	t := Lockable(s.ByID(u.ID))
	if t == nil || t.Version != u.Version || u.Mode >= useModes {
		return false
	}
	if mode, used := l.use(t); used && mode >= u.Mode {
		return true
	}
	return (l.tryBegin(t, u.Mode) || l.beginAfterRelease(ctx, t, u.Mode)) && !t.rt.locks.blockedAfter(u.Mode, ended)
}

// beginAfterRelease is like tryBegin, but first waits for the conflicting locks to end. It waits up to releaseWait, or l.Timeout if that is shorter.
func (l *Locks) beginAfterRelease(ctx context.Context, t *Table, mode UseMode) bool {
	ctx, cancel := context.WithTimeout(ctx, min(releaseWait, cmp.Or(l.Timeout, releaseWait)))
	defer cancel()
	err := t.rt.locks.unlocked.await(ctx, func() bool { return t.Superseded() || t.Admits(l, mode) })
	return err == nil && l.tryBegin(t, mode)
}
