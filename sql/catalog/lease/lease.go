// Package lease keeps a node's catalog snapshot up to date. It also lets schema changes wait until every node has a new version.
// It implements catalog.Source.
//
// # Updates
//
// A transaction that changes the catalog writes rows of system tables. After the commit, its node applies the changes to its own
// snapshot (Publish) and increments a counter (Announce). Every node reads this counter about once a second. If it has changed, the node
// reads the rows that have changed since its snapshot (Refresh).
//
// One goroutine follows the counter, and another one renews the lease. So a large change cannot make a lease expire. This is safe
// because the lease's row says how recent the snapshot is, and schema changes wait for a node that is behind.
//
// The node of a change does not acknowledge it before all nodes with a lease have it (change.Node.AfterCommit). Until then, other
// nodes can already see the rows of its transaction. So a node looks an unknown name up in the key space (catalog.Collection), and a
// query that lists objects, such as one of pg_class, first refreshes the catalog up to its snapshot (catalog.Shown).
//
// # Changes with rows
//
// A transaction may revoke a privilege and write a secret, or replace a view and move its rows. Its rows are visible from its commit on, but
// the nodes get its definitions a moment later. A statement that began in between would read the new rows with the old definitions.
//
// So such a transaction first tells all nodes to Expect it, and then commits above all snapshots that they have taken so far
// (change.Node.ExpectCommit). While a node expects a commit, each new statement refreshes the catalog up to its own snapshot, and is planned
// again if necessary (query.Planner.FitsSnapshot). The commit has a deadline, so a failed one needs no further message. A node that gets
// its lease meanwhile copies the expectations of the others (Config.Acquired).
//
// # The two-version rule
//
// Each node of a cluster holds a catalog lease. This is a row with two timestamps: the one up to which the node's snapshot is
// complete, and the one at which the lease expires.
//
// Between two steps of a schema change, AwaitAdopted waits until the snapshots of all nodes with a valid lease include the
// change. The snapshots therefore have at most two adjacent versions of a descriptor at any time (Rae et al., "Online, Asynchronous
// Schema Change in F1", VLDB 2013).
//
// A node whose lease has expired must renew it before it begins a statement or commits a transaction (Await). A
// transaction must not commit either if the node was without a lease at any time since it began (Epoch,
// catalog.Collection.Check).
//
// A single node needs no lease. It waits only for its own transactions (catalog.Table.AwaitUsers).
//
// # The sole user
//
// Before a schema change locks a table, it reads the leases, the prepared transactions and the recent changes of the catalog. Test
// suites lock thousands of tables on a single node, whose process knows the answers (Sole):
//
//   - There are no leases. Another node ends Config.Alone before it can read or write anything.
//   - There are no prepared transactions. Open has found none, and a session calls EndSole before it prepares one.
//   - All changes commit in this process. The snapshot has them if each commit that has begun has been published (Committing). After
//     a commit that fails or overlaps another, RefreshIfBehind reads the changes once. RefreshTo reads them while a commit is expected.
//
// A process that has lost this knowledge does not regain it. It works like any node of a cluster. So does a session with
// spanlite.fast_paths = off (catalog.Caller).
//
// # The end of a lease
//
// A schema change cannot wait forever for a node that does not answer. That node may be dead, or it may be suspended and later
// continue in the middle of a commit. Two rules make it safe to proceed without it.
//
// First, every commit has a deadline: the end U of the node's lease (Await). Leaseholders reject the commit if its timestamp is
// later (kv.EndTxn.Deadline). Another node treats the lease as expired only when its own clock is past U. It then reads the data
// that it relies on:
//
//   - A schema change first moves its snapshot to the present (catchUp in package schemachange).
//   - A node that releases the schema lock of a dead owner first reads the versions of all objects (Refresh).
//
// Leaseholders remember the timestamps of reads (kv/tscache), and a new leaseholder assumes that every key has been read. A late
// commit that conflicts with such a read gets a later timestamp, which is past its deadline, so it fails. A late commit without a
// conflict is ordered before the change.
//
// Second, a lease ends soon after its node dies. It depends not only on time, but also on support that other stores give to the
// node's store (raftgroup/internal/storeliveness). Support lasts little more than a second. The row contains the supporting stores, called
// witnesses, their epochs, and the required number of them (Witnesses). U is never later than the time until which this number of
// witnesses has promised support at these epochs.
//
// A statement that only reads has no commit, so the holder must notice the end itself. Its clock may be behind that of the node which
// ends the lease and then acknowledges a REVOKE. So the holder stops as soon as any node's clock may have reached U (Config.Latest).
//
// If too many witnesses have withdrawn their support, the required number can never be reached again, because epochs are never
// reused. A node that detects this, and whose clock is past U, replaces the row by an expired one, provided that the row has not
// changed since it was read. The holder, too, changes the row only if it still has the value that the holder wrote last. If
// support was interrupted and nobody has replaced the row, the holder continues with new support. Otherwise it must acquire a new
// lease.
//
// # Concurrency
//
// Source is safe for concurrent use. Snapshot and Generation are atomic loads.
package lease

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Config configures a Source.
type Config struct {
	DB catalog.DB
	// Node is the ID of this node.
	Node keys.NodeID
	// Alone reports whether this node is the only one of the cluster.
	Alone func() bool
	// Latest is hlc.Clock.Latest for the clock of DB.
	Latest  func(now hlc.Timestamp) hlc.Timestamp
	Virtual catalog.VirtualSchemas
	// PollInterval is the interval at which the node checks for changes by other nodes. The default is 1 s.
	PollInterval time.Duration
	// Duration is the duration of a lease. Nodes can work without the system range for this time. A schema change may have to
	// wait this long for a node that has crashed, if its lease has no witnesses. The default is 7 s.
	Duration time.Duration
	// Acquired is called after the node has acquired a lease, but before the node uses the lease. It is not called for renewals.
	// It reads state that other nodes have agreed on in the meantime, such as the schema locks of running schema changes. On a
	// single node, Open calls it once. Acquired may be nil.
	Acquired func(context.Context, *Source) error
	// Witnesses lets leases end when their nodes die. It may be nil. Leases then end only when they expire.
	Witnesses Witnesses
	// Site is the first result of Source.Site.
	Site   Site
	Logger *slog.Logger
}

// Source provides the committed catalog of a node.
type Source struct {
	cfg        Config
	snapshot   atomic.Pointer[catalog.Snapshot]
	generation atomic.Uint64
	// adopted is the AsOf of the snapshot. It changes last, after generation and the superseded tables.
	adopted     atomic.Uint64
	uncommitted catalog.Uncommitted
	// term is the node's lease.
	term atomic.Pointer[term]
	// awaited means that the lease has no witnesses yet, but will have some soon (Guarantee.Awaited).
	awaited atomic.Bool
	// epoch is the number of leases that the node has acquired.
	epoch atomic.Uint64
	// sole is the last result of Sole.
	sole     atomic.Bool
	commits  commits
	expected expected
	// moving is locked while the snapshot and the site change together.
	site   atomic.Pointer[Site]
	moving sync.RWMutex
	// switched is closed and replaced whenever Site.ReadOnly has changed.
	switched atomic.Pointer[chan struct{}]

	// turn is a lock that protects the snapshot against concurrent changes. Sending to the channel acquires the lock. It is not a
	// mutex, because the holder may wait for the system range for a long time, and other goroutines must be able to stop waiting
	// when their context ends.
	turn   chan struct{}
	fullAt time.Time // protected by turn
	// renewal is a lock like turn. It protects the row of the lease. written is the last known value of the row. tried is a later
	// value, if it is unknown whether its write succeeded.
	renewal        chan struct{}
	written, tried []byte // protected by renewal
	// counter is the value of counterKey when the snapshot was read.
	counter atomic.Int64

	// renewed is closed and replaced whenever the lease has been extended.
	renewed atomic.Pointer[chan struct{}]
	// Sending to renewNow starts a renewal immediately.
	renewNow chan struct{}

	cancel context.CancelFunc
	wg     sync.WaitGroup
}

var _ catalog.Source = (*Source)(nil)

// counterKey is incremented after every committed change of the catalog, unless the node is alone.
var counterKey = keys.System("catalog/generation")

// fullInterval is the interval at which the catalog is read even if the counter has not changed. A node may have died between its
// commit and the increment.
const fullInterval = 30 * time.Second

// Open reads the catalog and starts to keep it up to date. In a new cluster it first creates the catalog.
func Open(ctx context.Context, cfg Config) (*Source, error) {
	cfg.PollInterval = cmp.Or(cfg.PollInterval, time.Second)
	cfg.Duration = cmp.Or(cfg.Duration, 7*time.Second)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Source{
		cfg: cfg, turn: make(chan struct{}, 1), renewal: make(chan struct{}, 1),
		renewNow: make(chan struct{}, 1),
	}
	s.term.Store(&term{})
	s.renewed.Store(new(make(chan struct{})))
	s.switched.Store(new(make(chan struct{})))
	s.site.Store(&cfg.Site)
	if !cfg.Site.ReadOnly {
		if err := cfg.DB.Run(ctx, catalog.Bootstrap); err != nil {
			return nil, fmt.Errorf("create the catalog: %w", err)
		}
	}
	err := s.readAt(ctx, cfg.Site.At, func(ctx context.Context, t catalog.Txn) error {
		snap, err := catalog.LoadSnapshot(ctx, t)
		if err == nil {
			snap.Date(cmp.Or(cfg.Site.At, cfg.DB.Now()))
			s.snapshot.Store(snap)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	s.logUnreadable(nil)
	s.generation.Store(1)
	// A renewal has a short timeout. It can expire if the other nodes are restarting too, and this must not fail the start.
	for err = s.renew(ctx); errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil; {
		err = s.renew(ctx)
	}
	if err != nil {
		return nil, err
	}
	if cfg.Alone() && cfg.Acquired != nil {
		// A single node has no lease, but must know the tables that prepared transactions block.
		if err := cfg.Acquired(ctx, s); err != nil {
			return nil, err
		}
	}
	if s.term.Load().expires == hlc.Max {
		prepared, err := catalog.PreparedTransactions(ctx, cfg.DB)
		s.sole.Store(err == nil && len(prepared) == 0)
	}
	ctx, s.cancel = context.WithCancel(context.Background())
	s.wg.Go(func() { s.keepLease(ctx) })
	s.wg.Go(func() { s.followChanges(ctx) })
	return s, nil
}

// Close stops the background work and shortens the lease, so that schema changes of other nodes need not wait until it expires.
// Call it after all sessions have ended, because no transaction can start to commit on this node afterwards. The lease still
// lasts for margin, so that started commits can finish.
func (s *Source) Close() {
	s.cancel()
	s.wg.Wait()
	expires, end := s.term.Swap(&term{}).expires, s.cfg.DB.Now().Add(margin)
	if expires == hlc.Max || expires <= end {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	if _, err := s.write(ctx, &row{asOf: s.snapshot.Load().AsOf, expires: end}); err != nil {
		s.cfg.Logger.Info("the catalog lease cannot be released; schema changes on other nodes wait some seconds until it expires", "error", err)
	}
}

// releaseTimeout limits the time that Close spends on shortening the lease.
const releaseTimeout = time.Second

// Snapshot implements catalog.Source.
func (s *Source) Snapshot() *catalog.Snapshot { return s.snapshot.Load() }

// Generation implements catalog.Source.
func (s *Source) Generation() uint64 { return s.generation.Load() }

// Alone reports whether this node is the only one of the cluster.
func (s *Source) Alone() bool { return s.cfg.Alone() }

// Node returns the node's id.
func (s *Source) Node() keys.NodeID { return s.cfg.Node }

// Virtual implements catalog.Source.
func (s *Source) Virtual() catalog.VirtualSchemas { return s.cfg.Virtual }

// Uncommitted lets the transactions of the node share the limit for the size of the catalog.
func (s *Source) Uncommitted() *catalog.Uncommitted { return &s.uncommitted }

// Refresh implements catalog.Source.
func (s *Source) Refresh(ctx context.Context) error { return s.RefreshWith(ctx, nil) }

// RefreshWith is like Refresh. It saves a round trip if known has all new descriptors.
func (s *Source) RefreshWith(ctx context.Context, known map[catalog.ID]catalog.Row) error {
	if err := s.take(ctx); err != nil {
		return err
	}
	defer s.release()
	return s.refreshLocked(ctx, known)
}

// take acquires turn.
func (s *Source) take(ctx context.Context) error {
	select {
	case s.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("refresh the catalog: %w", context.Cause(ctx))
	}
}

func (s *Source) release() { <-s.turn }

// refreshLocked updates the snapshot. The caller holds turn.
func (s *Source) refreshLocked(ctx context.Context, known map[catalog.ID]catalog.Row) error {
	if !s.cfg.Alone() {
		s.EndSole() // the other node may have left again before the next call of Sole
	}
	if site := s.site.Load(); site.At == 0 { // the catalog of a standby moves only with its rows
		return s.moveLocked(ctx, site, known)
	}
	return nil
}

// moveLocked moves the snapshot to site.At, or to the present, and sets the site. The caller holds turn.
func (s *Source) moveLocked(ctx context.Context, site *Site, known map[catalog.ID]catalog.Row) error {
	var next *catalog.Snapshot
	var superseded []*catalog.Table
	err := s.readAt(ctx, site.At, func(ctx context.Context, t catalog.Txn) (err error) {
		next, superseded, err = catalog.UpdateSnapshot(ctx, t, s.snapshot.Load(), known)
		return err
	})
	if err != nil {
		return fmt.Errorf("refresh the catalog: %w", err)
	}
	s.fullAt = time.Now()
	s.moving.Lock()
	defer s.moving.Unlock()
	defer s.site.Store(site)
	if site.At != 0 {
		s.site.Store(site) // for adopt; Site waits for the lock
		next.DateReplaced(site.At)
	}
	s.adopt(next, superseded)
	return nil
}

// adopt replaces the current snapshot, and marks the given table versions as superseded. The generation changes only if the
// contents of the snapshots differ. The caller holds turn.
func (s *Source) adopt(next *catalog.Snapshot, superseded []*catalog.Table) {
	old := s.snapshot.Load()
	next.Date(cmp.Or(s.site.Load().At, s.cfg.DB.Now()))
	s.snapshot.Store(next)
	s.logUnreadable(old)
	for _, t := range superseded {
		t.Supersede()
	}
	if next.Changed(old) {
		s.generation.Add(1)
	}
	s.adopted.Store(uint64(next.AsOf))
	s.expected.remove(func(_ kv.TxnID, deadline hlc.Timestamp) bool { return deadline <= next.AsOf })
}

// logUnreadable logs the objects that have become unreadable since the snapshot old.
func (s *Source) logUnreadable(old *catalog.Snapshot) {
	for _, u := range s.snapshot.Load().Unreadable() {
		if old != nil {
			if was, ok := old.ByID(u.ID).(*catalog.Unreadable); ok && was.Version == u.Version {
				continue
			}
		}
		s.cfg.Logger.Error("an object of the catalog cannot be read, so statements that use it fail; if a newer release has changed it, upgrade this node", "kind", u.Kind, "subject", u.Name, "id", u.ID, "error", u.Cause)
	}
}

// Publish applies the changes of a transaction that has committed on this node. The caller has called Committing before the commit,
// and calls Announce next.
func (s *Source) Publish(ctx context.Context, changes []catalog.Change) error {
	if len(changes) == 0 {
		s.commits.notePublished()
		return nil
	}
	// Ignore the deadline, because the session must see its own change.
	if err := s.take(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	next, superseded, err := catalog.ApplyChanges(s.snapshot.Load(), changes)
	if err == nil {
		s.adopt(next, superseded)
		s.commits.notePublished()
	}
	s.release()
	if err == nil {
		return nil
	}
	var private []catalog.Change // Refresh cannot find these
	for _, ch := range changes {
		if ch.Private {
			private = append(private, ch)
		}
	}
	return errors.Join(s.PublishPrivate(private), s.Refresh(ctx))
}

// PublishPrivate is like Publish for changes that are all private. It needs neither Committing nor Announce.
func (s *Source) PublishPrivate(changes []catalog.Change) error {
	if len(changes) == 0 {
		return nil
	}
	s.turn <- struct{}{}
	defer s.release()
	next, superseded, err := catalog.ApplyChanges(s.snapshot.Load(), changes)
	if err == nil {
		s.adopt(next, superseded)
	}
	return err
}

// Announce informs the other nodes that the catalog has changed. This node must already know the changes.
func (s *Source) Announce(ctx context.Context) error {
	if s.cfg.Alone() {
		return nil // a node that joins later reads the whole catalog
	}
	n, _, err := s.cfg.DB.Increment(ctx, counterKey, 1, 0, false)
	if err != nil {
		return err
	}
	s.counter.CompareAndSwap(n-1, n)
	return nil
}

// margin is the safety margin at the end of a lease. The holder stops this much earlier, so that started commits can finish.
// Other nodes wait this much longer, because their clocks may be ahead.
const margin = time.Second

// Check returns an error if the node's lease has expired, or may have. Its snapshot may then be older than the two permitted versions, and
// other nodes no longer wait for its transactions. No transaction may commit in this state. On a single node, Check is one atomic
// load.
func (s *Source) Check() error { return s.check(s.term.Load().until()) }

func (s *Source) check(until hlc.Timestamp) error {
	if until == hlc.Max || s.cfg.Latest(s.cfg.DB.Now()) < until {
		return nil
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "the catalog lease of the node may have expired").
		WithHint("The node serves again when it reaches the system range and knows the cluster's time.")
}

// Await waits until the node has a valid lease. It returns the last timestamp at which a transaction may commit under it, or 0 if
// there is no limit. If the node still has no lease after awaitMax, Await returns the error of Check. Without this wait, clients
// would get errors when a node has died and the system range is unavailable for a moment.
func (s *Source) Await(ctx context.Context) (deadline hlc.Timestamp, err error) {
	var timeout <-chan time.Time
	for {
		renewed := *s.renewed.Load()
		until := s.term.Load().until()
		if until == hlc.Max {
			return 0, nil
		}
		if err = s.check(until); err == nil {
			return until, nil
		}
		if timeout == nil {
			timer := time.NewTimer(awaitMax)
			defer timer.Stop()
			timeout = timer.C
		}
		var recheck <-chan time.Time
		if s.cfg.DB.Now() < until { // nothing signals that the clock has become more certain, or that the support was extended
			recheck = time.After(clockPoll)
		} else {
			s.renewSoon()
		}
		select {
		case <-recheck:
		case <-renewed:
		case <-timeout:
			return 0, err
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// awaitMax is the maximum time that Await waits. Requests wait equally long for an unavailable range.
const awaitMax = 10 * time.Second

// clockPoll is how often Await checks a lease whose end is within the clock uncertainty.
const clockPoll = 5 * time.Millisecond

// Epoch returns the number of leases that the node has acquired. If it changes during a transaction, the transaction's tables may
// have changed in between.
func (s *Source) Epoch() uint64 { return s.epoch.Load() }

// keepLease renews the lease until ctx ends.
func (s *Source) keepLease(ctx context.Context) {
	s.repeat(ctx, s.renewNow, s.renew,
		"the catalog lease cannot be renewed; statements on this node will wait or fail until it reaches the catalog's range",
		"the catalog lease is renewed, so this node runs statements again")
}

// renewSoon wakes keepLease.
func (s *Source) renewSoon() {
	select {
	case s.renewNow <- struct{}{}:
	default:
	}
}

// followChanges updates the snapshot until ctx ends.
func (s *Source) followChanges(ctx context.Context) {
	s.repeat(ctx, nil, func(ctx context.Context) error {
		if s.cfg.Alone() {
			return nil
		}
		before := s.snapshot.Load().AsOf
		err := s.follow(ctx, fullInterval)
		if s.snapshot.Load().AsOf != before {
			s.renewSoon() // AwaitAdopted waits for the row
		}
		if s.Check() != nil {
			return nil // keepLease reports this, and reads the catalog when it acquires a lease
		}
		return err
	}, "changes of the catalog cannot be read; schema changes on other nodes wait for this node", "changes of the catalog are read again")
}

// repeat runs step periodically, and after each value from now. It logs the message failed after a failure, and
// recovered after the next success.
//
// A timeout frees a step that waits for a dead node. But reading a large catalog from far away may take longer than any fixed
// time. So the timeout doubles whenever it expires.
func (s *Source) repeat(ctx context.Context, now <-chan struct{}, step func(context.Context) error, failed, recovered string) {
	timer := time.NewTimer(s.cfg.PollInterval)
	defer timer.Stop()
	var failing time.Time // time of the first of several failures
	for timeout := s.cfg.Duration / 3; ; {
		select {
		case <-timer.C:
		case <-now:
		case <-ctx.Done():
			return
		}
		bounded, cancel := context.WithTimeout(ctx, timeout)
		err := step(bounded)
		if err == nil {
			timeout = s.cfg.Duration / 3
		} else if bounded.Err() != nil {
			timeout = min(2*timeout, stepTimeoutMax)
		}
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && failing.IsZero():
			failing = time.Now()
			s.cfg.Logger.Warn(failed, "error", err)
		case err == nil && !failing.IsZero():
			s.cfg.Logger.Info(recovered, "after", time.Since(failing))
			failing = time.Time{}
		}
		pause := s.cfg.PollInterval
		if err != nil || s.awaited.Load() {
			pause /= 5
		}
		timer.Reset(tick.Until(pause))
	}
}

// stepTimeoutMax is the longest timeout of repeat.
const stepTimeoutMax = 5 * time.Minute

// Sync updates the snapshot so that it includes every change that any node has acknowledged before the call. If there is none,
// this costs one read of a counter. On a single node it is free.
func (s *Source) Sync(ctx context.Context) error {
	if s.cfg.Alone() {
		return nil
	}
	return s.follow(ctx, math.MaxInt64)
}

// follow refreshes the snapshot if the counter has changed or if the last full refresh is older than age.
func (s *Source) follow(ctx context.Context, age time.Duration) error {
	counter, err := s.ReadCounter(ctx, counterKey)
	if err != nil {
		return err
	}
	if err := s.take(ctx); err != nil {
		return err
	}
	defer s.release()
	if counter != s.counter.Load() || time.Since(s.fullAt) > age {
		if err := s.refreshLocked(ctx, nil); err != nil {
			return err
		}
		s.counter.Store(counter)
	}
	return nil
}

// ReadCounter returns the value of a counter that catalog.DB.Increment changes. Nodes use such counters to signal changes.
func (s *Source) ReadCounter(ctx context.Context, key []byte) (int64, error) {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpGet, Key: key}}}
	if err := s.cfg.DB.Send(ctx, &b); err != nil {
		return 0, err
	}
	var n int64
	for _, c := range b.Ops[0].Value { // the value is decimal text
		n = n*10 + int64(c-'0')
	}
	return n, nil
}

// swap writes the row of a node's lease if the current value equals old. If old is nil, there must be no row. If the current
// value differs, the error is a *kv.ConditionFailedError.
func (s *Source) swap(ctx context.Context, node keys.NodeID, old, value []byte) error {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpCompareAndPut, Key: leaseKey(node), Expected: old, Value: value}}}
	return s.cfg.DB.Send(ctx, &b)
}

// write writes the row of this node's lease. ended is true if another node has ended the lease: the row did not have the value
// that this node wrote last. The caller holds renewal.
func (s *Source) write(ctx context.Context, r *row) (ended bool, err error) {
	value := r.encode()
	for {
		err := s.swap(ctx, s.cfg.Node, s.written, value)
		changed, ok := errors.AsType[*kv.ConditionFailedError](err)
		switch {
		case err == nil:
			s.written, s.tried = value, nil
			return ended, nil
		case !ok:
			s.tried = value
			return ended, err
		}
		ended = ended || s.tried == nil || !bytes.Equal(changed.Actual, s.tried)
		s.written, s.tried = bytes.Clone(changed.Actual), nil
	}
}

// becomeAlone lets the only node of a cluster use the catalog without a lease. It first deletes the lease's row. If the row
// remained and expired, a node that joins later would assume that this node no longer uses the catalog.
func (s *Source) becomeAlone(ctx context.Context) error {
	if s.term.Load().expires == hlc.Max {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Duration/3)
	defer cancel()
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpGet, Key: leaseKey(s.cfg.Node)}}}
	err := s.cfg.DB.Send(ctx, &b)
	if err == nil && b.Ops[0].Found {
		b = kv.Batch{Ops: []kv.Op{{Kind: kv.OpDelete, Key: leaseKey(s.cfg.Node)}}}
		err = s.cfg.DB.Send(ctx, &b)
	}
	if err != nil {
		return fmt.Errorf("remove the catalog lease: %w", err)
	}
	s.written, s.tried = nil, nil
	s.extend(&term{expires: hlc.Max})
	return nil
}

// renew extends the lease, or acquires a new one.
func (s *Source) renew(ctx context.Context) error {
	select {
	case s.renewal <- struct{}{}:
		defer func() { <-s.renewal }()
	case <-ctx.Done():
		return fmt.Errorf("renew the catalog lease: %w", context.Cause(ctx))
	}
	if s.cfg.Alone() {
		return s.becomeAlone(ctx)
	}
	s.EndSole()
	// A renewal that takes longer is useless, because the lease expires meanwhile.
	writing, cancel := context.WithTimeout(ctx, s.cfg.Duration/3)
	defer cancel()
	old := s.term.Load()
	next := &term{expires: s.cfg.DB.Now().Add(s.cfg.Duration)}
	r := row{asOf: s.snapshot.Load().AsOf, expires: next.expires}
	if s.cfg.Witnesses != nil {
		g := s.cfg.Witnesses.Guarantee()
		if g.Awaited {
			// A node that can send but not receive has no support either. Its write would replace a row that the witnesses can end
			// by one that only expires, and schema changes would wait for that. So first make sure that answers arrive.
			if _, err := s.ReadCounter(writing, counterKey); err != nil {
				return fmt.Errorf("renew the catalog lease: %w", err)
			}
			// Without witnesses, nothing can end the lease early. So make it short, and renew it soon.
			next.expires = s.cfg.DB.Now().Add(s.cfg.Duration / 3)
			r.expires = next.expires
		}
		s.awaited.Store(g.Awaited)
		if g.Quorum > 0 {
			if s.lasts(old, g, &r) {
				s.extend(old) // wakes the callers of Await, because the support may have been interrupted
				return nil
			}
			// The witnesses end the lease if the node dies. So it can be longer, and an idle node rarely writes.
			next.expires = next.expires.Add(s.cfg.Duration / 3)
			r.expires = next.expires
			r.quorum, r.witnesses = g.Quorum, g.Witnesses
			next.promises = []Guarantee{g}
			// During the write, other nodes may see either row. Respect the limits of both.
			s.term.Store(old.with(g))
		}
	}
	ended, err := s.write(writing, &r)
	// A successful write has just advanced this clock, so it lags by at most hlc.MaxWidth. Other nodes wait for margin, which is longer.
	interrupted := old.expires != hlc.Max && (ended || s.cfg.DB.Now() >= old.expires)
	if interrupted { // even after an error, because the next renewal will find the row as this node expects it
		s.term.Store(&term{})
	}
	if err != nil {
		return fmt.Errorf("renew the catalog lease: %w", err)
	}
	if interrupted {
		// While this node had no lease, schema changes of other nodes may not have waited for it. From now on they wait, so read
		// all changes up to now.
		if err := s.Refresh(ctx); err != nil {
			return err
		}
		if s.cfg.Acquired != nil {
			if err := s.cfg.Acquired(ctx, s); err != nil {
				return fmt.Errorf("acquire a catalog lease: %w", err)
			}
		}
		s.epoch.Add(1)
	}
	s.extend(next)
	return nil
}

// lasts reports whether the lease t needs no renewal: it lasts as long as the row r would, it depends on the support g, and its row
// has the same snapshot. The caller holds renewal.
func (s *Source) lasts(t *term, g Guarantee, r *row) bool {
	written, ok := decodeRow(s.written)
	return ok && s.tried == nil && written.asOf == r.asOf && t.expires != hlc.Max && t.expires > r.expires &&
		len(t.promises) == 1 && t.with(g) == t
}

// extend sets the node's lease and wakes the goroutines that wait for it.
func (s *Source) extend(t *term) {
	s.term.Store(t)
	close(*s.renewed.Swap(new(make(chan struct{}))))
}

func leaseKey(n keys.NodeID) keys.Key { return catalog.SystemKey(catalog.SysLeases, uint64(n)) }

// AwaitAdopted waits until the snapshots of all nodes with a valid lease are complete up to ts. The caller ensures this for this
// node's own snapshot.
func (s *Source) AwaitAdopted(ctx context.Context, ts hlc.Timestamp) error {
	if s.cfg.Alone() {
		return nil
	}
	ticker := time.NewTicker(s.cfg.PollInterval / 4)
	defer ticker.Stop()
	for {
		holders, err := s.Holders(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(holders, func(h Holder) bool { return h.Node != s.cfg.Node && h.AsOf < ts }) {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Holder is a node with a valid lease.
type Holder struct {
	Node keys.NodeID
	// AsOf is the timestamp up to which the node's snapshot is complete.
	AsOf hlc.Timestamp
	// until is the timestamp above which the node cannot commit with this lease.
	until hlc.Timestamp
}

// Holders returns the nodes with a valid lease. If this node was alone until now, it first acquires one.
func (s *Source) Holders(ctx context.Context) ([]Holder, error) {
	if s.Sole(ctx) {
		return nil, nil
	}
	if !s.cfg.Alone() && s.term.Load().expires == hlc.Max {
		if err := s.renew(ctx); err != nil {
			return nil, err
		}
	}
	var out []Holder
	err := s.eachLease(ctx, func(h Holder, ended bool) {
		if !ended {
			out = append(out, h)
		}
	})
	return out, err
}

// OthersLeasedAfter returns the other nodes whose leases permit commits above ts, even if the leases have ended since.
func (s *Source) OthersLeasedAfter(ctx context.Context, ts hlc.Timestamp) (nodes []keys.NodeID, err error) {
	err = s.eachLease(ctx, func(h Holder, _ bool) {
		if h.Node != s.cfg.Node && h.until > ts {
			nodes = append(nodes, h.Node)
		}
	})
	return nodes, err
}

// Ended reports whether a node had a lease that has expired. Such a node must acquire a new lease before it commits anything. The
// result is false for a node that never had a lease, because it may consider itself alone.
func (s *Source) Ended(ctx context.Context, node keys.NodeID) (is bool, err error) {
	err = s.eachLease(ctx, func(h Holder, ended bool) { is = is || h.Node == node && ended })
	return is, err
}

// Prune deletes the leases of the nodes for which gone returns true, if they have expired more than age ago. OthersLeasedAfter needs
// them until then.
func (s *Source) Prune(ctx context.Context, age time.Duration, gone func(keys.NodeID) bool) error {
	var b kv.Batch
	err := s.eachLease(ctx, func(h Holder, _ bool) {
		if h.until.Add(age) < s.cfg.DB.Now() && gone(h.Node) {
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpDelete, Key: leaseKey(h.Node)})
		}
	})
	if err != nil || len(b.Ops) == 0 {
		return err
	}
	return s.cfg.DB.Send(ctx, &b)
}

// eachLease calls f for the lease of every node.
func (s *Source) eachLease(ctx context.Context, f func(h Holder, ended bool)) error {
	span := catalog.SystemSpan(catalog.SysLeases)
	var rows kv.Rows
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpScan, Key: span.Start, EndKey: span.End, Rows: &rows}}}
	if err := s.cfg.DB.Send(ctx, &b); err != nil {
		return fmt.Errorf("read the catalog leases: %w", err)
	}
	for key, value := range rows.Pairs {
		r, ok := decodeRow(value)
		if !ok || len(key) < 8 {
			continue
		}
		node := keys.NodeID(binary.BigEndian.Uint64(key[len(key)-8:]))
		f(Holder{Node: node, AsOf: r.asOf, until: r.expires.Add(margin)}, s.hasEnded(ctx, node, value, &r))
	}
	return nil
}
