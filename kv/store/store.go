package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/placement"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/raftgroup/health"
)

// Store manages all replicas of one engine. It is safe for concurrent use.
type Store struct {
	cfg     Config
	id      storage.Identity
	opened  hlc.Timestamp
	host    Host
	table   table
	locks   rangeLocks
	metrics Metrics

	cluster    atomic.Pointer[Cluster]
	draining   atomic.Bool
	gossip     gossip
	loads      loads
	readLeases ReadLeases
	// scarce lists the stores that cannot accept new data, because their disks are nearly full or they are down. It is nil if no disk is
	// nearly full.
	scarce atomic.Pointer[scarceSpace]
	gc     collector
	// reserved lists the spans into which splits, merges and Raft snapshots are writing at present. The store refuses Raft snapshots that
	// overlap them.
	reserved reservations

	queues queues

	checks checksums
	// merges is a semaphore that permits one merge at a time.
	merges chan struct{}
	// absorbing is the start key of the right range in the merge that this store is running, or nil. No replica or lease of that range may
	// be rebalanced meanwhile.
	absorbing atomic.Pointer[keys.Key]
	// followed holds the placement policies as they were when the store last checked whether its ranges conform to them (followPolicies).
	// If it is nil, all ranges must be checked again.
	followed atomic.Pointer[placement.Policies]
	lanes    lanes

	ctx    context.Context // canceled when Close begins
	cancel context.CancelFunc
	wg     sync.WaitGroup // waits for the goroutines of Start and background
	closed atomic.Bool
	start  sync.Once
	stop   sync.Once
}

var _ kv.Sender = (*Store)(nil)

// Open opens the store: it recovers the Raft log, and opens all replicas in the engine. If a replica is the only one of its range, this
// store is the leaseholder when Open returns. The store receives no messages from others until Store.Start is called.
func Open(cfg Config) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	id, ok, err := cfg.Engine.Identity()
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, ErrNoIdentity
	}
	s := &Store{cfg: cfg, id: id, opened: cfg.Clock.Now(), merges: make(chan struct{}, 1)}
	s.loads.groups.store = s
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.followed.Store(cfg.Policies())
	s.loads.init(id.Store)
	s.readLeases = ReadLeases{
		replicas: &s.table, metrics: &s.metrics, loads: &s.loads, cfg: &s.cfg, store: id.Store, cluster: &s.cluster,
		health: func() *health.Monitor { return s.host.Liveness().Health() },
	}
	readers := max(1, runtime.GOMAXPROCS(0)/8) // for the work that reads whole ranges
	s.queues.directory = newQueue("directory", 1, s.processDirectory)
	s.queues.split = newQueue("split", 1, s.processSplit)
	s.queues.replicate = newQueue("replicate", 3, s.processReplicate)
	s.queues.gc = newQueue("gc", readers, s.processGC)
	s.queues.tidy = newQueue("tidy", readers, s.queues.processTidy)
	s.queues.compact = newQueue("compact", 1, s.gc.processCompact)
	s.queues.merge = newQueue("merge", 1, s.processMerge)
	s.queues.consistency = newQueue("consistency", readers, s.processConsistency)
	s.queues.remove = newQueue("remove", 1, s.processRemove)
	s.gc = collector{
		cfg: &s.cfg, metrics: &s.metrics, scarce: &s.scarce, sender: func() kv.Sender { return s.cluster.Load().Sender }, emptied: s.queues.merge.add,
	}
	if err := s.emptyTempDir(); err != nil {
		return nil, err
	}

	rc := cfg.Raft
	rc.Store, rc.Clock = id.Store, cfg.Clock
	rc.DurableApplied = func(ids []keys.RangeID, applied []raftgroup.Index) error {
		return replica.DurableApplied(cfg.Engine, ids, applied)
	}
	rc.FlushState, rc.StateStalled = cfg.Engine.Flush, cfg.Engine.Stalled
	rc.OnUnknownGroup = s.onUnknownGroup
	rc.ReserveSnapshot = s.reserveSnapshot
	rc.OnReplicaGone = s.onReplicaGone
	addPayload(&rc, s.gossipPayload, s.onGossip)
	failed := rc.Events.GroupFailed
	rc.Events.GroupFailed = func(g keys.RangeID, id keys.ReplicaID, err error) {
		s.onGroupFailed(g, id, err)
		if failed != nil {
			failed(g, id, err)
		}
	}
	if s.host, err = cfg.NewHost(rc); err != nil {
		return nil, err
	}
	if err := s.openReplicas(); err != nil {
		return nil, errors.Join(fmt.Errorf("open store %s: %w", id.Store, err), s.Close())
	}
	return s, nil
}

// openReplicas opens all replicas in the engine. If a plan to recover from a lost quorum was stored before the restart, it also carries out
// that plan.
func (s *Store) openReplicas() error {
	last, err := s.LastRecovery()
	if err == nil && last.Step == RecoveryStaged {
		err = s.commitSourceLogs(&last.Plan)
	}
	if err != nil {
		return err
	}
	var summaries []replica.Summary
	err = replica.List(s.cfg.Engine, func(sum replica.Summary) error {
		summaries = append(summaries, sum)
		return nil
	})
	if err != nil {
		return err
	}
	// Open the ranges from right to left. A replica replays its Raft log when it is opened, and the replay of a merge needs the right range
	// to be open already.
	slices.SortFunc(summaries, func(a, b replica.Summary) int { return bytes.Compare(b.Desc.Start, a.Desc.Start) })
	for _, sum := range summaries {
		// Skip a replica that is already open. Opening another replica replays its Raft log, and a replayed split can open this one.
		if s.table.get(sum.Desc.RangeID) != nil {
			continue
		}
		if err := s.openFound(sum); err != nil {
			return err
		}
	}
	if err := s.removeOrphanedLogs(); err != nil {
		return err
	}
	if last.Step == RecoveryStaged {
		return s.applyRecovery(&last.Plan)
	}
	return nil
}

// openFound opens a replica that the store has found in the engine.
func (s *Store) openFound(sum replica.Summary) error {
	rd, ok := sum.Desc.Replica(s.id.Store)
	id := sum.Desc.RangeID
	unlock := s.locks.lock(id)
	defer unlock()
	if s.table.get(id) != nil {
		return nil
	}
	if !ok {
		// The replica has applied its own removal from the range, but the process ended before its data was deleted. Delete the data now,
		// and leave a tombstone, so that a late Raft message cannot create the replica again. We no longer know the replica's id, because
		// the descriptor does not list it. So the tombstone forbids all replica ids that the range has assigned so far. A future replica is
		// not affected, because it gets a new id.
		return s.destroyUnopened(id, sum.Desc.NextReplicaID)
	}
	_, err := s.openLocked(id, rd.Replica, nil)
	return err
}

// openLocked creates and opens a replica. The caller has locked the range.
func (s *Store) openLocked(id keys.RangeID, replicaID keys.ReplicaID, seed func(*replica.Replica, *handle)) (*handle, error) {
	rc := s.cfg.Replica
	rc.RangeID, rc.ReplicaID = id, replicaID
	rc.Node, rc.Store = s.id.Node, s.id.Store
	rc.Engine, rc.Clock = s.cfg.Engine, s.cfg.Clock
	rc.TempDir = s.tempDir()
	rc.NewParticipant = s.cfg.NewParticipant
	h := newHandle()
	rc.Hooks = s.hooks(h)
	rc.Admit = s.admit
	r, err := replica.New(rc)
	if err != nil {
		return nil, err
	}
	h.r = r
	if seed != nil {
		seed(r, h)
	}
	s.table.put(id, h)
	if r.Initialized() {
		s.metrics.Ranges.Add(1)
	} else {
		s.metrics.Uninitialized.Add(1)
	}
	g, err := s.host.Open(raftgroup.OpenOptions{
		Group: id, Replica: replicaID, Machine: machine{r, h}, Members: r.Members(),
	})
	if err != nil {
		s.forget(id, h)
		return nil, fmt.Errorf("open replica %d of %s: %w", replicaID, id, err)
	}
	h.g.Store(&groupBox{g})
	r.Attach(g)
	if h.leased.Load() && s.cluster.Load() != nil {
		s.leaseGained(id) // the queues may have checked the range before its group was set
	}
	if f := s.cfg.Events.ReplicaOpened; f != nil {
		f(id, replicaID, r.Initialized())
	}
	return h, nil
}

// forget removes a replica from the store's table, unless another replica has replaced it there. It also updates the store's counts of
// ranges and leases.
func (s *Store) forget(id keys.RangeID, h *handle) {
	h.leave()
	if s.table.get(id) != h {
		return
	}
	s.table.put(id, nil)
	if h.r.Initialized() {
		s.metrics.Ranges.Add(-1)
	} else {
		s.metrics.Uninitialized.Add(-1)
	}
	if h.leased.CompareAndSwap(true, false) {
		s.metrics.Leases.Add(-1)
	}
}

// Start starts the timers, the transport and the background work. It is called once.
func (s *Store) Start(c Cluster) error {
	if c.Sender == nil {
		return errors.New("store: Cluster.Sender is not set")
	}
	err := errors.New("store: started twice")
	s.start.Do(func() {
		s.cluster.Store(&c)
		s.cfg.Registry.SetStoreAlive(s.host.Liveness().StoreAlive)
		if err = s.host.Start(); err != nil {
			return
		}
		s.wg.Go(func() { s.runQueues(s.ctx, c.Sender) })
		s.wg.Go(func() { s.pulse(s.ctx) })
		s.wg.Go(func() { s.scan(s.ctx) })
		if s.cfg.Disk != nil {
			s.wg.Go(func() { s.watchSpace(s.ctx) })
		}
		s.table.each(func(id keys.RangeID, h *handle) bool {
			if h.leased.Load() {
				s.leaseGained(id)
			}
			return true
		})
	})
	return err
}

// runQueues starts the workers of the background queues. After a recovery from a lost quorum, it first waits until the allocator of range
// ids has been raised. Otherwise a split could get an id that is already in use.
func (s *Store) runQueues(ctx context.Context, sender kv.Sender) {
	if !s.awaitRecovery(ctx, sender) {
		return
	}
	for _, q := range s.allQueues() {
		for range q.workers {
			s.wg.Go(func() { q.run(ctx, s) })
		}
	}
}

func (s *Store) allQueues() []*queue {
	return []*queue{s.queues.directory, s.queues.split, s.queues.replicate, s.queues.gc, s.queues.tidy,
		s.queues.compact, s.queues.merge, s.queues.consistency, s.queues.remove}
}

// background runs fn on a goroutine that Close waits for. If the store is closing, it does nothing and returns false.
func (s *Store) background(fn func(ctx context.Context)) bool {
	if s.ctx.Err() != nil {
		return false
	}
	s.wg.Go(func() { fn(s.ctx) })
	return true
}

// Close stops the background work and all Raft groups, and waits for them. It does not close the engine. It does not transfer
// leases either: call Drain before.
func (s *Store) Close() error {
	var err error
	s.stop.Do(func() {
		s.closed.Store(true)
		s.cancel()
		s.table.each(func(_ keys.RangeID, h *handle) bool {
			h.leave()
			if h.r != nil {
				h.r.Shut()
			}
			return true
		})
		err = s.host.Close()
		s.wg.Wait()
	})
	return err
}

// Identity returns the identity of the store.
func (s *Store) Identity() storage.Identity { return s.id }

// Metrics returns the counters. They are updated continuously.
func (s *Store) Metrics() *Metrics { return &s.metrics }

// Host returns the store's Raft host, for its metrics.
func (s *Store) Host() Host { return s.host }

// Replica returns the replica of a range on this store, or nil if there is none.
func (s *Store) Replica(id keys.RangeID) *replica.Replica {
	if h := s.table.get(id); h != nil {
		return h.r
	}
	return nil
}

// FirstRange returns the descriptor of range 1. If this store has no replica of it, FirstRange returns the last descriptor that
// other stores have sent, or nil.
func (s *Store) FirstRange() *kv.RangeDescriptor {
	if r := s.Replica(keys.MetaRangeID); r != nil && r.Desc() != nil {
		return r.Desc()
	}
	return s.gossip.heard.Load()
}

// sizeCheckWrites is the number of write batches after which the store checks whether a range has grown large enough to split. A write of a
// value with more than bigWrite bytes causes a check at once.
const (
	sizeCheckWrites = 64
	bigWrite        = 64 << 10
)

// Send executes a batch in the range b.RangeID, or in b.Ranges. See kv.Sender. A panic ends the process.
func (s *Store) Send(ctx context.Context, b *kv.Batch) error {
	defer invariant.ExitOnPanic()
	if len(b.Ranges) > 0 {
		if b.OnePhaseCommit() != nil {
			return s.commitJointly(ctx, b)
		}
		return kv.SendParts(ctx, s, b)
	}
	h := s.table.get(b.RangeID)
	if h == nil && len(b.Ops) > 0 && b.Ops[0].Kind == kv.OpRecall {
		return replica.RecallFromNobody(s.cfg.Clock, b)
	} else if h == nil {
		return &kv.RangeNotFoundError{RangeID: b.RangeID, Store: s.id.Store}
	}
	err := h.r.Send(ctx, b)
	if err != nil {
		return s.enrich(h, b, err)
	}
	s.count(h, b.Ops)
	return nil
}

// count adds a batch that a range has executed to the store's read or write metrics. After enough writes, it also checks whether the range
// has grown large enough to split.
func (s *Store) count(h *handle, ops []kv.Op) {
	if !ops[len(ops)-1].Kind.IsWrite() { // writes are at the end of a batch
		s.metrics.Reads.Add(1)
		return
	}
	s.metrics.Writes.Add(1)
	if n := h.writes.Add(1); n >= sizeCheckWrites || len(ops) >= sizeCheckWrites || len(ops[0].Value) >= bigWrite {
		h.writes.Store(0)
		s.checkSize(h.r.RangeID(), h)
	}
}

// commitJointly executes a one-phase commit that spans several ranges of this store (replica.CommitJointly).
func (s *Store) commitJointly(ctx context.Context, b *kv.Batch) error {
	handles, replicas := make([]*handle, len(b.Ranges)), make([]*replica.Replica, len(b.Ranges))
	for i, p := range b.Ranges {
		if handles[i] = s.table.get(p.RangeID); handles[i] == nil {
			return &kv.RangeNotFoundError{RangeID: p.RangeID, Store: s.id.Store}
		}
		replicas[i] = handles[i].r
	}
	if err := replica.CommitJointly(ctx, b, replicas); err != nil {
		return s.enrich(handles[0], b, err)
	}
	ops := b.Ops
	for i, p := range b.Ranges {
		s.count(handles[i], ops[:p.Ops])
		ops = ops[p.Ops:]
	}
	return nil
}

func (s *Store) checkSize(id keys.RangeID, h *handle) {
	if id != keys.MetaRangeID && splittable(h.r) > s.cfg.RangeMaxBytes {
		s.queues.split.add(id)
	}
}

// enrich adds the descriptors of this store's other ranges to a RangeMismatchError, if they contain keys of the batch. The sender can then
// correct its cache without reading the range directory. After a split, for example, this store also knows the new right range. Other
// errors are returned unchanged.
func (s *Store) enrich(h *handle, b *kv.Batch, err error) error {
	m, ok := errors.AsType[*kv.RangeMismatchError](err)
	if !ok {
		return err
	}
	full := &kv.RangeMismatchError{RangeID: m.RangeID, Descs: m.Descs}
	for i := range b.Ops {
		for _, key := range []keys.Key{b.Ops[i].Key, b.Ops[i].EndKey} {
			if key == nil || len(full.Descs) > 8 || knows(full.Descs, key) {
				continue
			}
			if d := s.findByKey(key); d != nil {
				full.Descs = append(full.Descs, d)
			}
		}
	}
	return full
}

func knows(descs []*kv.RangeDescriptor, key keys.Key) bool {
	return slices.ContainsFunc(descs, func(d *kv.RangeDescriptor) bool { return d.Contains(key) })
}

// findByKey returns the descriptor of this store's replica that contains key, or nil. It searches all replicas, so use it only on error
// paths.
func (s *Store) findByKey(key keys.Key) *kv.RangeDescriptor {
	var found *kv.RangeDescriptor
	s.table.each(func(_ keys.RangeID, h *handle) bool {
		if d := h.r.Desc(); d != nil && d.Contains(key) {
			found = d
			return false
		}
		return true
	})
	return found
}

// Drain transfers all leases to other stores. Until Undrain or Close is called, leases that the store gets later are transferred
// too. Drain returns when no lease is left or ctx ends.
func (s *Store) Drain(ctx context.Context) error {
	s.draining.Store(true)
	for {
		left := 0
		s.table.each(func(id keys.RangeID, h *handle) bool {
			if d := h.r.Desc(); h.leased.Load() && d != nil && len(d.Replicas) > 1 {
				left++
				s.queues.replicate.addUrgent(id)
			}
			return true
		})
		if left == 0 {
			return nil
		}
		t := time.NewTimer(50 * time.Millisecond)
		select {
		case <-ctx.Done():
			t.Stop()
			return fmt.Errorf("drain: %d leases left: %w", left, ctx.Err())
		case <-s.ctx.Done():
			t.Stop()
			return ErrClosed
		case <-t.C:
		}
	}
}

// Undrain ends the effect of Drain.
func (s *Store) Undrain() { s.draining.Store(false) }

// ClusterChanged is called when nodes or their states have changed (liveness.Config.Changed). It queues each range whose lease is on this
// store for a check of its placement. It also wakes the range's Raft group, so that the leader soon sends a restarted store the entries
// that it has missed.
func (s *Store) ClusterChanged() {
	if s.cluster.Load() == nil {
		return
	}
	members := map[keys.StoreID]health.Member{}
	for _, n := range s.cfg.Registry.Snapshot() {
		if n.Store != s.id.Store {
			s.host.Liveness().WatchStore(n.Store, n.Gateway)
		}
		if n.State != liveness.Decommissioned {
			members[n.Store] = health.Member{Diskless: n.Gateway, Region: n.Locality.Region()}
		}
	}
	s.host.Liveness().Health().SetMembers(members)
	s.table.each(func(id keys.RangeID, h *handle) bool {
		if h.leased.Load() {
			s.queues.replicate.add(id)
			if d, g := h.r.Desc(), h.g.Load(); g != nil && d != nil && len(d.Replicas) > 1 {
				g.Wake()
			}
		}
		return true
	})
}

// pulse is the store's periodic loop, which runs once in each Config.PulseInterval. It updates the load figures, and queues the ranges that
// should move or split because of load. It also detects changes that trigger no event, such as stores that stop answering or come back.
func (s *Store) pulse(ctx context.Context) {
	// Give each store a different offset within the interval of the periodic loop, based on its id. So the stores do not all start their
	// moves and splits at the same moment.
	const turns = 5
	delay := time.Duration(s.id.Store%turns) * s.cfg.PulseInterval / turns
	var last []placement.Store
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(tick.Until(s.cfg.PulseInterval) + delay):
		}
		s.reviewLoad()
		s.loads.groups.maybeCompareSamples()
		engine := s.cfg.Engine.Metrics()
		s.cfg.Engine.FlushForReaders(engine)
		s.gossip.refresh(s, engine)
		s.followPolicies()
		now := placement.StoresOf(s.cfg.Registry.DataNodes(), s.cfg.Placement)
		switch {
		case !sameHealth(last, now):
			s.ClusterChanged()
		case becameEligible(last, now):
			s.table.each(func(id keys.RangeID, h *handle) bool {
				if h.leased.Load() {
					s.queues.replicate.add(id)
				}
				return true
			})
		}
		last = now
	}
}

// becameEligible reports whether the cooldown of any store has ended between two listings of the stores, so that rebalancing may now give
// it leases and replicas. Both lists must have the same stores.
func becameEligible(before, now []placement.Store) bool {
	for i := range now {
		if before[i].CoolingDown && !now[i].CoolingDown {
			return true
		}
	}
	return false
}

func sameHealth(a, b []placement.Store) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].Store != b[i].Store || a[i].Alive != b[i].Alive || a[i].Dead != b[i].Dead || a[i].State != b[i].State {
			return false
		}
	}
	return true
}

// scan is the store's background scanner. It adds all ranges to the maintenance queues, a few at a time. One round over all ranges takes
// Config.ScanInterval.
func (s *Store) scan(ctx context.Context) {
	step := max(s.cfg.ScanInterval/600, 10*time.Millisecond)
	var round []keys.RangeID
	for at, shortScan := 0, time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.After(step):
		}
		if time.Since(shortScan) >= shortScanInterval {
			shortScan = time.Now()
			for _, id := range s.gc.shortLived(&s.table) {
				s.queues.gc.add(id)
			}
		}
		if at >= len(round) {
			round, at = round[:0], 0
			s.table.each(func(id keys.RangeID, h *handle) bool {
				round = append(round, id)
				return true
			})
			continue
		}
		n := max(1, (len(round)*int(step)+int(s.cfg.ScanInterval)-1)/int(s.cfg.ScanInterval))
		for ; n > 0 && at < len(round); n-- {
			if h := s.table.get(round[at]); h != nil {
				s.enqueue(round[at], h)
			}
			at++
		}
	}
}

// queues has a queue for each kind of background work.
type queues struct{ directory, split, replicate, gc, tidy, compact, merge, consistency, remove *queue }

// enqueue adds a range to the queues that may have work for it.
func (s *Store) enqueue(id keys.RangeID, h *handle) {
	if !h.r.Initialized() {
		return
	}
	if !h.leased.Load() {
		// A replica that knows no leader may have been removed from its range without being told. Let the remove queue check this. It costs
		// only one read of the range directory in each round of the scan.
		if g := h.g.Load(); g != nil && g.Lease().Leader.Replica == 0 {
			s.queues.remove.add(id)
		}
		return
	}
	s.checkSize(id, h)
	s.queues.replicate.add(id)
	if d := h.r.Desc(); d.Generation != h.published.Load() {
		s.queues.directory.add(id)
	}
	s.queues.gc.add(id)
	s.queues.tidy.add(id)
	if h.emptied.Load() || h.r.Frozen() || s.mayMergeIdle(h) {
		s.queues.merge.add(id)
	}
	if s.cfg.ConsistencyInterval > 0 {
		s.queues.consistency.add(id)
	}
}

// leaseGained adds a range to the queues after this store has become its leaseholder.
func (s *Store) leaseGained(id keys.RangeID) {
	s.queues.directory.addUrgent(id)
	s.queues.replicate.add(id)
	if h := s.table.get(id); h != nil {
		s.checkSize(id, h)
		if h.r.Frozen() {
			s.queues.merge.addUrgent(id)
		}
	}
}

func (s *Store) tempDir() string {
	return s.cfg.Raft.FS.PathJoin(s.cfg.Raft.Dir, "tmp")
}

func (s *Store) emptyTempDir() error {
	fs, dir := s.cfg.Raft.FS, s.tempDir()
	if err := fs.RemoveAll(dir); err != nil {
		return fmt.Errorf("empty %s: %w", dir, err)
	}
	return fs.MkdirAll(dir, 0o755)
}
