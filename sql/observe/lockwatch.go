package observe

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog"
)

// WaitInfo is a transaction that waits for a lock.
type WaitInfo struct {
	// Node is the node on which the lock is: the leaseholder of its range.
	Node     keys.NodeID     `json:"node"`
	Key      keys.Key        `json:"key"`
	Strength kv.LockStrength `json:"strength"`
	Since    time.Time       `json:"since"`
	Waiter   TxnRef          `json:"waiter"`
	// Blockers are the transactions for which the transaction waits. Holders come first.
	Blockers []BlockerRef `json:"blockers"`
}

// TxnRef identifies a transaction and its gateway.
type TxnRef struct {
	ID      kv.TxnID    `json:"id"`
	Gateway keys.NodeID `json:"gateway"`
	// PID is the process ID of the session, or 0 if it is unknown.
	PID uint32 `json:"pid"`
}

// BlockerRef is a transaction that blocks another one.
type BlockerRef struct {
	TxnRef
	Strength kv.LockStrength `json:"strength"`
	// Waiting means that the blocker does not hold the lock either, but is ahead of the waiter in the queue.
	Waiting bool `json:"waiting"`
}

// This file implements log_lock_waits. A statement waits on the node that has the lock, but only its gateway knows its settings
// and its text. So the gateway watches its statements. If some have run for deadlock_timeout, it asks all nodes for their waits,
// as pg_locks does. This covers all kinds of locks, and adds nothing to requests or to lock tables.

const (
	// lockWatchTick is the interval at which the watch looks for statements that are due.
	lockWatchTick = 50 * time.Millisecond
	// lockWatchAgain is the interval at which the watch checks whether a logged wait has ended.
	lockWatchAgain = 250 * time.Millisecond
	// lockWatchRest is the pause after each round of questions, as a multiple of the time that the round took. It limits the cost of
	// long queues, and of nodes that do not answer.
	lockWatchRest = 4
	// loggedBlockersMax limits the process IDs in a line.
	loggedBlockersMax = 20
)

// lockWatch watches the running statements of a node that have log_lock_waits. Its goroutine ends when there are none.
type lockWatch struct {
	cluster Cluster
	ctx     context.Context
	stop    context.CancelFunc
	wg      sync.WaitGroup

	mu         sync.Mutex
	statements map[*watchedStatement]struct{}
	running    bool
}

// watchedStatement is a running statement with log_lock_waits.
type watchedStatement struct {
	recorder          *Recorder
	text, application string
	start             time.Time
	threshold         time.Duration
	// secret means that the constants of text are secret, although it does not look so.
	secret atomic.Bool
	// due is the time of the next check. Only the goroutine of the watch uses it.
	due time.Time

	// mu also keeps the lines of the statement in order.
	mu    sync.Mutex
	ended bool
	// key is the lock for which the statement waits, or nil. since is the start of the wait.
	key   keys.Key
	since time.Time
	// logged describes the lock after the wait has been logged. missed is the time of the first check that has not found the wait.
	logged *loggedLock
	missed time.Time
}

// loggedLock describes a lock. what has PostgreSQL's form, with OIDs instead of names. table is the name of its relation, or "".
type loggedLock struct{ what, table string }

func newLockWatch(cluster Cluster) *lockWatch {
	w := &lockWatch{cluster: cluster, statements: map[*watchedStatement]struct{}{}}
	w.ctx, w.stop = context.WithCancel(context.Background())
	return w
}

func (w *lockWatch) close() {
	w.mu.Lock()
	w.stop()
	w.mu.Unlock()
	w.wg.Wait()
}

// watchLocks watches the statement that begins now, until unwatchLocks is called.
func (r *Recorder) watchLocks(now time.Time) {
	if r.state.Args.Maintenance {
		return
	}
	threshold := r.state.Vars.Log.LockWaitTime
	st := &watchedStatement{recorder: r, text: r.handling.text, application: r.state.Vars.ApplicationName, start: now, threshold: threshold, due: now.Add(threshold)}
	st.secret.Store(r.handling.secret)
	r.handling.watched = st
	w := r.node.lockWatch
	w.mu.Lock()
	defer w.mu.Unlock()
	w.statements[st] = struct{}{}
	if !w.running && w.ctx.Err() == nil {
		w.running = true
		w.wg.Go(w.run)
	}
}

// unwatchLocks is called when a statement has ended. If it has succeeded, it has acquired its lock.
func (r *Recorder) unwatchLocks() {
	st := r.handling.watched
	if st == nil {
		return
	}
	r.handling.watched = nil
	w := r.node.lockWatch
	w.mu.Lock()
	delete(w.statements, st)
	w.mu.Unlock()
	st.mu.Lock()
	defer st.mu.Unlock()
	st.ended = true
	if !r.handling.failed || !st.missed.IsZero() {
		st.acquiredLocked(time.Now())
	}
}

func (w *lockWatch) run() {
	for rest := lockWatchTick; kv.Sleep(w.ctx, rest) == nil; {
		w.mu.Lock()
		all := slices.Collect(maps.Keys(w.statements))
		w.running = len(all) > 0
		w.mu.Unlock()
		if len(all) == 0 {
			return
		}
		begin := time.Now()
		if slices.ContainsFunc(all, func(st *watchedStatement) bool { return !begin.Before(st.due) }) {
			w.check(all)
		}
		rest = max(lockWatchTick, lockWatchRest*time.Since(begin))
	}
}

// check asks the cluster which of the statements wait, and logs what has changed.
func (w *lockWatch) check(statements []*watchedStatement) {
	list, err := w.cluster.Waits(w.ctx)
	if err != nil || w.ctx.Err() != nil {
		return
	}
	waits := map[uint32][]*WaitInfo{}
	for i := range list {
		waits[list[i].Waiter.PID] = append(waits[list[i].Waiter.PID], &list[i])
	}
	blockers := map[kv.TxnID]*TxnInfo{}
	for _, st := range statements {
		wait := st.update(waits[st.recorder.state.Args.PID], time.Now())
		if wait == nil {
			continue
		}
		first := &wait.Blockers[0]
		if _, known := blockers[first.ID]; !known {
			blockers[first.ID] = w.cluster.Describe(w.ctx, first.Gateway, first.ID)
		}
		st.logWait(wait, blockers[first.ID])
	}
}

// update records the present waits of a statement, and follows one of them. It returns this wait when it is time to log it.
func (st *watchedStatement) update(waits []*WaitInfo, now time.Time) *WaitInfo {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.ended {
		return nil
	}
	at := slices.IndexFunc(waits, func(w *WaitInfo) bool { return bytes.Equal(w.Key, st.key) })
	if at < 0 && st.key != nil && st.missed.IsZero() && len(waits) == 0 {
		// The node of the lock may not have answered, or the request may be moving to another leaseholder.
		st.missed, st.due = now, now.Add(lockWatchAgain)
		return nil
	}
	if at < 0 {
		st.acquiredLocked(now)
		if len(waits) == 0 {
			st.due = now.Add(max(st.threshold, lockWatchAgain))
			return nil
		}
		// Since comes from the clock of another node.
		at, st.key = 0, waits[0].Key
		st.since = now.Add(-max(0, min(now.Sub(waits[0].Since), now.Sub(st.start))))
	}
	st.missed, st.due = time.Time{}, now.Add(lockWatchAgain)
	if st.logged != nil {
		return nil
	}
	if long := st.since.Add(st.threshold); now.Before(long) {
		st.due = long
		return nil
	}
	return waits[at]
}

// acquiredLocked ends the wait of a statement. It logs this if it has logged the wait.
func (st *watchedStatement) acquiredLocked(now time.Time) {
	if st.logged != nil {
		st.logLocked("acquired", cmp.Or(st.missed, now))
	}
	st.key, st.logged, st.missed = nil, nil, time.Time{}
}

// logWait logs that a statement still waits. blocker is the first transaction in its way, or nil if it is unknown.
func (st *watchedStatement) logWait(w *WaitInfo, blocker *TxnInfo) {
	attrs := []slog.Attr{slog.String("detail", queueText(w))}
	if b := blocker; b != nil {
		attrs = append(attrs, slog.Group("blocker", "pid", b.PID, "node", b.Node, "user", b.User, "application", b.Application,
			"state", b.State, "statement", hideStrings(b.Query)))
	}
	lock := st.recorder.describeLock(w)
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.ended {
		st.logged = &lock
		st.logLocked("still waiting for", time.Now(), attrs...)
	}
}

func (st *watchedStatement) logLocked(verb string, at time.Time, attrs ...slog.Attr) {
	if st.logged.table != "" {
		attrs = append(attrs, slog.String("table", st.logged.table))
	}
	text := st.text
	if st.secret.Load() || HasSecrets(text) {
		text = hideStrings(text)
	}
	msg := fmt.Sprintf("process %d %s %s after %s ms", st.recorder.state.Args.PID, verb, st.logged.what, Milliseconds(at.Sub(st.since)))
	st.recorder.logAs(st.application, msg, append(attrs, loggedText("statement", text)))
}

// queueText lists the holders of a lock, and its queue up to the waiter, in PostgreSQL's words. A transaction without a known
// session has the process ID 0.
func queueText(w *WaitInfo) string {
	var holders, queue []string
	for _, b := range w.Blockers[:min(len(w.Blockers), loggedBlockersMax)] {
		if pid := strconv.Itoa(int(b.PID)); b.Waiting {
			queue = append(queue, pid)
		} else {
			holders = append(holders, pid)
		}
	}
	queue = append(queue, strconv.Itoa(int(w.Waiter.PID)))
	who := "Process"
	if len(holders) != 1 {
		who = "Processes"
	}
	return fmt.Sprintf("%s holding the lock: %s. Wait queue: %s.", who, strings.Join(holders, ", "), strings.Join(queue, ", "))
}

// describeLock describes the lock for which the session waits. It leaves out the key of a row, which is data. It is safe for
// concurrent use.
func (r *Recorder) describeLock(w *WaitInfo) (l loggedLock) {
	if text := advisory.Describe(w.Key); text != "" {
		return loggedLock{what: advisory.ModeName(w.Strength == kv.LockKeyShare) + " on " + text}
	}
	id, whole := LockedRelation(w.Key)
	l.table = catalog.NameOf(r.state.Node.Catalog.Snapshot().ByID(id))
	relation := fmt.Sprintf("relation %d of database %d", id, r.state.Database)
	if !whole {
		l.what = LockMode(w.Strength) + " on a row of " + relation
		return l
	}
	mode := "a lock" // only the session's own transaction records the mode for which it waits
	if c := r.state.TxnCatalog.Load(); c != nil {
		for _, k := range c.Locks.TableLocks() {
			if k.Table == id && !k.Granted {
				mode = k.Mode
			}
		}
	}
	l.what = mode + " on " + relation
	return l
}

// LockedRelation returns the relation to which the key of a lock belongs. A wait for the key of a table or for its descriptor is
// a wait for the whole relation. A new replication slot waits in this way for its database.
func LockedRelation(key keys.Key) (id catalog.ID, whole bool) {
	if d, ok := catalog.DescriptorOfKey(key); ok {
		return d, true
	}
	table, rest, ok := keys.DecodeTable(key)
	return catalog.ID(table), ok && len(rest) == 0
}

// LockMode returns PostgreSQL's name for a row lock of the given strength. Without a strength, a request waits only for the end of
// the writer of a key.
func LockMode(s kv.LockStrength) string {
	switch s {
	case kv.LockNone:
		return "ShareLock"
	case kv.LockKeyShare:
		return "AccessShareLock"
	case kv.LockShare:
		return "RowShareLock"
	case kv.LockNoKeyUpdate:
		return "ExclusiveLock"
	}
	return "AccessExclusiveLock"
}
