package raftgroup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/raftgroup/health"
	"github.com/spanlite/spanlite/raftgroup/internal/storeliveness"
	"github.com/spanlite/spanlite/raftgroup/logstore"
	"github.com/spanlite/spanlite/raftgroup/transport"
)

// Host owns all Raft groups of one store: their log, workers, timers, and the liveness of stores. All methods are safe for
// concurrent use.
//
// NewHost recovers the log. The caller then opens its groups. Start starts the timers and the transport. Close stops everything.
// Groups may be opened, stopped and removed at any time in between.
type Host struct {
	cfg      Config
	log      *logstore.Log
	liveness *storeliveness.Manager // nil for a store without transport
	health   *health.Monitor

	mu struct {
		sync.RWMutex
		groups map[GroupID]*Group
		// disowned lists the Raft groups whose leader was on this store, and has stopped with an error. Their followers do not elect a new
		// leader by themselves, because this store is still alive. Host.letGoOfDisowned tells them to.
		disowned map[GroupID]disowned
		closed   bool
	}
	ready  readyQueue
	awake  awakeSet
	gather gathering
	// inflight limits the bytes of proposals in flight, for all groups together.
	inflight budget
	// inbox is the total size of the received messages that wait to be processed by any group, in bytes.
	inbox atomic.Int64
	// The meter syncs measures the durations of the log's syncs since this store's last heartbeat. The meter lateBeats measures how late
	// the heartbeat timer has fired. The next heartbeat reports both, so that other stores can judge whether this store is slow.
	syncs, lateBeats meter
	throttle         throttle

	sends, receives chan struct{}
	nextSnapshot    atomic.Uint64
	// creating is a semaphore that permits only one call of Config.OnUnknownGroup at a time. That callback creates a replica, and waits for
	// the disk. The channel is full while a call runs.
	creating chan struct{}

	closing chan struct{}
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	fatal   sync.Once
	// truncating is true while the periodic truncation runs.
	truncating atomic.Bool
}

// livenessBlob is the key under which the log stores the state of storeliveness.Manager (logstore.Log.SetBlob).
const livenessBlob = 1

// OpenOptions describes the replica to open.
type OpenOptions struct {
	Group   GroupID
	Replica ReplicaID
	// Machine is the replica's state. Raft resumes at its AppliedIndex, which is (0, 0) for an uninitialised replica.
	Machine StateMachine
	// Members is the configuration at the applied index, as the machine has stored it. It is empty for an uninitialised replica.
	Members []Member
}

// NewHost opens the log and recovers the state of each group. An incomplete record at the end of the newest segment is cut off.
// All other damage is reported as a *logstore.CorruptionError with the file and the offset.
func NewHost(cfg Config) (*Host, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	h := &Host{cfg: cfg, health: health.NewMonitor(cfg.Store), closing: make(chan struct{}), creating: make(chan struct{}, 1)}
	h.mu.groups = map[GroupID]*Group{}
	h.mu.disowned = map[GroupID]disowned{}
	h.inflight.limit = int64(cfg.MaxStoreInflightBytes)
	h.throttle.rateMax, h.throttle.steps = cfg.SnapshotRate, firstSteps
	if !cfg.Manual {
		h.awake.ticker, h.awake.interval, h.awake.ticking = time.NewTicker(cfg.TickInterval), cfg.TickInterval, true
	}
	h.ready.cond = sync.NewCond(&h.ready.mu)
	h.sends = make(chan struct{}, cfg.SnapshotSends)
	h.receives = make(chan struct{}, cfg.SnapshotReceives)
	h.ctx, h.cancel = context.WithCancel(context.Background())
	if err := cfg.FS.RemoveAll(cfg.SnapshotDir); err != nil {
		return nil, err
	}
	if err := cfg.FS.MkdirAll(cfg.SnapshotDir, 0o755); err != nil {
		return nil, err
	}
	log, err := logstore.Open(logstore.Options{
		FS: cfg.FS, Dir: cfg.Dir, SegmentSize: cfg.SegmentSize, CacheBytes: cfg.CacheBytes,
		Fatal: h.onFatal, SlowSync: cfg.Events.SlowSync, Synced: h.noteSync,
	})
	if err != nil {
		return nil, err
	}
	h.log = log
	if cfg.Transport != nil {
		h.liveness, err = storeliveness.New(storeliveness.Config{
			Store: cfg.Store, Clock: cfg.Clock, Duration: cfg.SupportDuration, Interval: cfg.SupportInterval,
			Send:      func(to StoreID, m *storeliveness.Message) { _ = cfg.Transport.Send(to, transport.Liveness, m) },
			Persist:   func(state []byte) error { return log.Sync(log.SetBlob(livenessBlob, state)) },
			Withdrawn: h.supportWithdrawn,
			Lost:      h.supportLost, Gained: h.supportGained,
			Impaired: h.Impaired, Report: h.completeReport, Health: h.health,
			Payload: cfg.LivenessPayload, OnPayload: cfg.OnLivenessPayload,
			Fatal: h.onFatal,
		}, log.Blobs()[livenessBlob])
		if err != nil {
			return nil, errors.Join(err, log.Close())
		}
	}
	return h, nil
}

// Impaired reports whether this store is currently unfit to lead ranges. It is unfit if a sync of the log or the storage engine has hung
// for longer than Config.StallTime, or if the node's clock is unreliable (hlc.Clock.Impaired).
func (h *Host) Impaired() bool {
	stalled := h.log.Syncing()
	if h.cfg.StateStalled != nil {
		stalled = max(stalled, h.cfg.StateStalled())
	}
	return stalled > h.cfg.StallTime && stalled > starvedFactor*h.liveness.Lateness() || h.cfg.Clock.Impaired()
}

// starvedFactor keeps a lack of processor time from being mistaken for a stalled disk. On an overloaded machine, a sync seems slow because
// its goroutine waits for a processor. The store estimates this wait from how late it handles the heartbeats of its peers. A sync counts as
// stalled only if it has taken more than starvedFactor times this estimate.
const starvedFactor = 4

func (h *Host) noteSync(took time.Duration, entries int) {
	h.cfg.Metrics.noteSync(took, entries)
	h.syncs.note(took)
	h.throttle.syncs.note(took)
}

func (h *Host) onFatal(err error) {
	h.fatal.Do(func() {
		if f := h.cfg.Events.Fatal; f != nil {
			f(err)
		}
	})
}

// Start starts the transport and the timers.
func (h *Host) Start() error {
	if t := h.cfg.Transport; t != nil {
		if err := t.Start(transport.Handler{Frame: h.receiveFrame, Stream: h.serveStream, Disconnected: h.disconnected}); err != nil {
			return err
		}
	}
	if h.cfg.Manual {
		return nil
	}
	for range h.cfg.Workers {
		h.wg.Go(h.work)
	}
	h.wg.Go(h.keepTime)
	if h.liveness != nil {
		h.wg.Go(h.keepAlive)
		h.wg.Go(h.withdrawExpiredSupport)
	}
	return nil
}

// keepTime runs the timers of the groups, and the periodic work of the store.
func (h *Host) keepTime() {
	defer h.awake.ticker.Stop()
	beat := tick.After(h.cfg.SupportInterval)
	appended := h.log.Appended()
	var truncation truncationPace
	for {
		select {
		case due := <-h.awake.ticker.C:
			h.throttle.timers.note(time.Since(due))
			h.tickAwake()
			continue
		case <-beat:
			beat = tick.After(h.cfg.SupportInterval)
		case <-h.closing:
			return
		}
		h.letGoOfDisowned()
		h.relieveSickStores()
		before := appended
		appended = h.log.Appended()
		m := h.cfg.Metrics
		m.CatchUpBytesPerSecond.Store(h.throttle.adjust(int64(float64(appended-before) / h.cfg.SupportInterval.Seconds())))
		m.InflightBytes.Store(h.inflight.used.Load())
		m.MailboxBytes.Store(h.inbox.Load())
		h.truncateAsNeeded(&truncation)
	}
}

// keepAlive sends the heartbeats of the store. It has its own goroutine, so that no other work delays them.
//
// In a cluster, the interval is a little shorter than Config.SupportInterval, so that it is not a multiple of 100 ms. The reason is that
// the round trips of heartbeats must reveal slow peers. A CPU quota may stop a peer for the last 60 ms of every 100 ms. Heartbeats that are
// exactly 200 ms apart could always miss this pause, and the peer would look fast.
func (h *Host) keepAlive() {
	for {
		interval := h.cfg.SupportInterval
		if !h.cfg.Clock.Alone() {
			interval -= interval / 16
		}
		wait := tick.Until(interval)
		due, next := time.Now().Add(wait), time.After(wait)
		h.liveness.Beat()
		select {
		case <-next:
			h.lateBeats.note(time.Since(due))
		case <-h.closing:
			return
		}
	}
}

// starvedAfter is a threshold for late timers. If a timer fires this late, the store concludes that its process was not running. It then
// waits longer before it declares other stores dead, because their heartbeats may be waiting unread in its sockets.
const starvedAfter = 20 * time.Millisecond

// withdrawExpiredSupport runs the loop that declares other stores dead when their heartbeats have expired. It has its own goroutine,
// because each such decision must be written to disk.
func (h *Host) withdrawExpiredSupport() {
	for {
		wait := min(h.liveness.Expire(), tick.Until(h.cfg.SupportDuration/2))
		due := time.Now().Add(wait)
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
			if late := time.Since(due); late > starvedAfter {
				h.liveness.Excuse(late)
			}
		case <-h.closing:
			timer.Stop()
			return
		}
	}
}

// Tick advances all timers by one tick. Use it only with Config.Manual.
func (h *Host) Tick() {
	h.tickAwake()
	if h.liveness != nil {
		h.liveness.Tick()
		h.letGoOfDisowned()
	}
}

// disowned describes a replica that failed while it was the leader. Host.letGoOfDisowned uses it to tell the followers to elect a new
// leader.
type disowned struct {
	term    uint64
	self    ReplicaID
	members []Member
	// leaseEnd is the latest end that the leader's lease may have reported.
	leaseEnd hlc.Timestamp
}

// disown records that a leader's replica has failed on a store that keeps running. Its followers have promised not to elect a new leader as
// long as this store is alive, so they would wait for ever. letGoOfDisowned later releases them from this promise. The goroutine that
// processes the group calls disown after it has published the loss of the lease.
func (h *Host) disown(g *Group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.disowned[g.id] = disowned{g.term, g.replica, slices.Clone(g.members), h.cfg.Clock.Now().Add(h.cfg.SupportDuration)}
}

// letGoOfDisowned tells the followers of each failed leader on this store that they may elect a new leader. Each call sends the message
// again, because messages can be lost.
//
// It sends nothing until the failed leader's lease has expired. That leader kept row locks in memory, and has promised their transactions
// that the locks hold until the end of its lease. A new leader would not know these locks, so it must not start earlier.
func (h *Host) letGoOfDisowned() {
	if h.cfg.Transport == nil {
		return
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	for id, d := range h.mu.disowned {
		if h.cfg.Clock.Now() <= d.leaseEnd {
			continue
		}
		for _, m := range d.members {
			if m.Replica == d.self || m.Store == 0 {
				continue
			}
			out := outbound{group: id, from: Member{Replica: d.self, Store: h.cfg.Store}, to: m.Replica, kind: kindFortify,
				fort: fortifyMessage{term: d.term, letGo: true}}
			_ = h.cfg.Transport.Send(m.Store, transport.Raft, &out)
		}
	}
}

// tickAwake gives a tick to each group whose timer runs. Ticks do not pile up: a group that waits for a worker gets only one, however long
// it waits. So on an overloaded store, the election timeouts grow with the delay of the messages, and elections still finish.
func (h *Host) tickAwake() {
	awake := h.awake.tick()
	for _, g := range awake {
		g.enqueue(func() { g.box.tick = true })
	}
	m := h.cfg.Metrics
	m.Ticks.Add(int64(len(awake)))
	m.GroupsAwake.Store(int64(len(awake)))
}

// CommitLogs durably marks all entries in the logs of the groups as committed. The groups must not be open. This breaks the guarantees of
// Raft. Use it only to recover the surviving replicas of groups that have lost their quorum.
func (h *Host) CommitLogs(ids []GroupID) error {
	for _, id := range ids {
		if lg, ok := h.log.Lookup(id); ok {
			st := lg.State()
			st.Hard.Commit = lg.Last()
			lg.SetState(st)
		}
	}
	return h.log.Sync(h.log.Appended())
}

// Open starts a replica. If the replica's log ends before the state machine's applied index, Open replaces it with an empty log that begins
// at that index. This happens after a crash between the ingestion of a Raft snapshot and the write to the log. It also happens for a
// replica that was created by a split or at bootstrap.
//
// A replica that is the only voter campaigns at once. It is the leader when Open returns, unless the log has entries that are not applied
// yet.
//
// Open returns ErrGroupOpen, ErrStopped, or an error that says why the log does not fit the state machine.
func (h *Host) Open(o OpenOptions) (*Group, error) {
	h.mu.RLock()
	_, open := h.mu.groups[o.Group]
	closed := h.mu.closed
	h.mu.RUnlock()
	switch {
	case closed:
		return nil, ErrStopped
	case open:
		return nil, fmt.Errorf("%s: %w", o.Group, ErrGroupOpen)
	}
	g, err := newGroup(h, o)
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	if h.mu.closed {
		h.mu.Unlock()
		return nil, ErrStopped
	}
	if _, open := h.mu.groups[o.Group]; open {
		h.mu.Unlock()
		return nil, fmt.Errorf("%s: %w", o.Group, ErrGroupOpen)
	}
	h.mu.groups[o.Group] = g
	delete(h.mu.disowned, o.Group)
	h.mu.Unlock()
	if g.alone() && g.selfVoter() {
		_ = g.rn.Campaign()
	} else {
		g.membersChanged()
	}
	g.step(nil, false, nil)
	g.runTurn(nil)
	g.awaitIdle()
	if err := g.failure(); err != nil {
		return nil, err
	}
	return g, nil
}

// Prepare durably records a new replica in the store's log. The replica gets an empty Raft log at (InitialIndex, InitialTerm). Call Prepare
// before the replica's state is written. A range split calls it for the new right-hand range, and bootstrap calls it for the first replica
// of a range.
//
// Another store may have applied the range split earlier. Its Raft messages may then have created an empty (uninitialised) replica of the
// new range on this store, and this replica may already have voted. Prepare keeps the replica's term and vote, so that the replica never
// votes twice in one term. The group must not be open: stop an uninitialised replica first.
//
// Prepare changes nothing if the replica's log is already at or after the initial position, as when a split is replayed. If the log has a
// higher replica id for the group, Prepare returns ErrReplicaRemoved.
func (h *Host) Prepare(group GroupID, replica ReplicaID) error {
	lg := h.log.Group(group)
	st := lg.State()
	switch {
	case st.Replica > replica:
		return ErrReplicaRemoved
	case st.Replica == replica && st.TruncatedIndex >= uint64(InitialIndex):
		return nil
	}
	st.Replica = replica
	st.Hard.Term = max(st.Hard.Term, uint64(InitialTerm))
	st.Hard.Commit = uint64(InitialIndex)
	st.TruncatedIndex, st.TruncatedTerm = uint64(InitialIndex), uint64(InitialTerm)
	return h.log.Sync(lg.Reset(st))
}

// RecordCommit appends a group's commit index to the store's log, so that a restarted replica applies its entries up to this index without
// waiting for a leader. It does not sync. But all groups share one sequential log, so the commit index is durable as soon as any later
// write to the log is. RecordCommit must be called while the group applies entries.
func (h *Host) RecordCommit(group GroupID) {
	lg := h.log.Group(group)
	lg.SetState(lg.State())
}

// Logged returns the replica id that the log records for each group, whether the group is open or not.
func (h *Host) Logged() map[GroupID]ReplicaID {
	replicas := make(map[GroupID]ReplicaID)
	for _, lg := range h.log.Groups() {
		replicas[lg.ID()] = lg.State().Replica
	}
	return replicas
}

// Group returns an open group.
func (h *Host) Group(id GroupID) (*Group, bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	g, ok := h.mu.groups[id]
	return g, ok
}

// Groups returns the open groups in any order.
func (h *Host) Groups() []*Group {
	h.mu.RLock()
	defer h.mu.RUnlock()
	out := make([]*Group, 0, len(h.mu.groups))
	for _, g := range h.mu.groups {
		out = append(out, g)
	}
	return out
}

// forget removes g from the maps and sets of the Host.
func (h *Host) forget(g *Group) {
	h.mu.Lock()
	if h.mu.groups[g.id] == g {
		delete(h.mu.groups, g.id)
	}
	h.mu.Unlock()
	h.awake.retire(g)
}

// Remove stops the group if it is open, and removes it durably from the log. The caller must first have made the replica's tombstone
// durable in the state engine (I5).
func (h *Host) Remove(id GroupID) error {
	if g, ok := h.Group(id); ok {
		g.Stop()
	}
	h.mu.Lock()
	delete(h.mu.disowned, id)
	h.mu.Unlock()
	if lg, ok := h.log.Lookup(id); ok {
		return h.log.Sync(lg.Remove())
	}
	return nil
}

// wake starts the group's timer.
func (h *Host) wake(g *Group) {
	g.idleTicks = 0
	h.awake.add(g)
}

// sleep stops the group's timer, because nothing in the group depends on time.
func (h *Host) sleep(g *Group) { h.awake.remove(g) }

// supportWithdrawn is called when this store stops considering another store alive. It starts the failover in each group whose leader is on
// that store, or is unknown.
func (h *Host) supportWithdrawn(store StoreID, epoch uint64) {
	h.cfg.Metrics.SupportWithdrawn.Add(1)
	if f := h.cfg.Events.SupportWithdrawn; f != nil {
		f(store, epoch)
	}
	for _, g := range h.Groups() {
		g.call(func() {
			if g.member(g.lead).Store == store || g.lead == 0 {
				g.supportWithdrawn()
			}
		})
	}
}

func (h *Host) supportLost(store StoreID) {
	h.cfg.Metrics.SupportLost.Add(1)
	if f := h.cfg.Events.SupportLost; f != nil {
		f(store)
	}
}

// supportGained is called when another store begins to acknowledge this store's heartbeats, for example after a network partition. Raft
// groups stop their timers while they can only wait for an unreachable member. So supportGained restarts the timers of the groups with a
// member on that store. Their replicas can then campaign, or, as leaders, renew their leases with that member.
func (h *Host) supportGained(store StoreID) {
	if f := h.cfg.Events.SupportGained; f != nil {
		f(store)
	}
	for _, g := range h.Groups() {
		g.call(func() {
			if slices.ContainsFunc(g.members, func(m Member) bool { return m.Store == store }) {
				h.wake(g)
			}
		})
	}
}

// disconnected implements transport.Handler.Disconnected.
func (h *Host) disconnected(from StoreID, class transport.Class) {
	if class == transport.Liveness {
		h.liveness.Disconnected(from)
	}
}

// receiveFrame passes a batch of messages from another store to their Raft groups. If many groups receive small appends, it deliberately
// wakes fewer workers than there are groups. Each worker then processes several groups, and syncs the log once for all of them.
func (h *Host) receiveFrame(f *transport.Frame) {
	waiting := 0
	share := func(g *Group) {
		h.ready.add(g)
		waiting++
	}
	for b, ok := f.Next(); ok; b, ok = f.Next() {
		h.receiveMessage(f.From, f.Class, b, share)
	}
	for ; waiting > 0; waiting -= appendsPerWorker {
		h.ready.cond.Signal()
	}
}

// When a batch of messages brings small Raft appends for many groups, Host.receiveFrame wakes one worker for every appendsPerWorker groups.
// The groups of one worker then share a sync of the log. An append is small if it has at most smallAppendBytes.
const appendsPerWorker, smallAppendBytes = 8, 16 << 10

// receiveMessage decodes one message from another store. It passes a store heartbeat to the liveness manager, and any other message to its
// Raft group. It may keep a reference to b.
//
// Normally each message wakes a worker goroutine to process its Raft group. For a small Raft append, receiveMessage wakes no worker, and
// passes the group to the given callback instead. The caller can then give several such groups to one worker, which syncs the log once for
// all of them.
func (h *Host) receiveMessage(from StoreID, class transport.Class, b []byte, queue func(*Group)) {
	if class == transport.Liveness {
		var m storeliveness.Message
		if m.Decode(b) == nil && h.liveness != nil {
			h.liveness.Receive(from, &m)
		}
		return
	}
	group, in, err := decodeMessage(b)
	if err != nil {
		return
	}
	g, err := h.groupFor(group, in.to, in.from)
	if err != nil {
		if errors.Is(err, ErrReplicaRemoved) && in.kind != kindGone {
			h.sendGone(group, in.to, in.from)
		}
		return
	}
	if len(in.raft.GetEntries()) == 0 || in.size > smallAppendBytes {
		queue = h.ready.push
	}
	g.enqueueWith(queue, func() {
		if g.box.bytes+in.size > h.cfg.MaxInflightBytes || h.inbox.Load() > int64(h.cfg.MaxStoreInflightBytes) {
			h.cfg.Metrics.MessagesDropped.Add(1)
			return // Raft retransmits
		}
		g.box.bytes += in.size
		h.inbox.Add(int64(in.size))
		h.cfg.Metrics.MessagesReceived.Add(1)
		g.box.messages = append(g.box.messages, in)
	})
}

// groupFor returns the replica to which a message is addressed. If there is none, Config.OnUnknownGroup may create it.
func (h *Host) groupFor(group GroupID, to ReplicaID, from Member) (*Group, error) {
	g, ok := h.Group(group)
	switch {
	case ok && g.replica == to:
		return g, nil
	case ok && g.replica > to:
		return nil, ErrReplicaRemoved
	case h.cfg.OnUnknownGroup == nil:
		return nil, ErrStopped
	}
	h.creating <- struct{}{}
	defer func() { <-h.creating }()
	if g, ok := h.Group(group); ok && g.replica == to {
		return g, nil
	}
	if err := h.cfg.OnUnknownGroup(group, to, from); err != nil {
		return nil, err
	}
	if g, ok := h.Group(group); ok && g.replica == to {
		return g, nil
	}
	return nil, ErrStopped
}

// sendGone sends a replica the hint that it may have been removed from its group. The receiver then checks its range descriptor
// (Config.OnReplicaGone). Correctness does not depend on this message.
func (h *Host) sendGone(group GroupID, as ReplicaID, to Member) {
	if h.cfg.Transport == nil {
		return
	}
	out := outbound{group: group, from: Member{Replica: as, Store: h.cfg.Store}, to: to.Replica, kind: kindGone}
	_ = h.cfg.Transport.Send(to.Store, transport.Raft, &out)
}

// background runs f on a goroutine that Close waits for. It returns false if the Host is closing.
func (h *Host) background(f func(ctx context.Context)) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.mu.closed {
		return false
	}
	h.wg.Add(1)
	go func() {
		defer h.wg.Done()
		f(h.ctx)
	}()
	return true
}

// acquire takes a slot of the semaphore sem. It returns false if ctx ends first.
func (h *Host) acquire(ctx context.Context, sem chan struct{}) bool {
	select {
	case sem <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	case <-h.closing:
		return false
	}
}

// WatchStore makes this store exchange heartbeats with another store, even if they have no Raft group in common. This is needed to send
// data to that store with the heartbeats (Config.LivenessPayload). The parameter diskless is true if the other store belongs to a gateway
// node, which holds no replicas.
func (h *Host) WatchStore(id StoreID, diskless bool) {
	if h.liveness != nil && id != h.cfg.Store {
		h.liveness.Watch(id, diskless)
	}
}

// ForgetStore discards what this store knows about the heartbeats of another store. That store must belong to a gateway node, which holds
// no replicas (storeliveness.Manager.Forget).
func (h *Host) ForgetStore(id StoreID) {
	if h.liveness != nil {
		h.liveness.Forget(id)
	}
}

// StoreAlive reports whether another store is reachable and fit to lead ranges. It is reachable if it has recently acknowledged a heartbeat
// of this store. It is fit unless its own heartbeats report a hanging disk or a faulty clock. StoreAlive returns true for this store
// itself.
func (h *Host) StoreAlive(id StoreID) bool {
	return id == h.cfg.Store || h.liveness != nil && h.liveness.Alive(id)
}

// Beat sends heartbeats to the other stores now, instead of at the next interval. Their answers extend this store's leases.
func (h *Host) Beat() {
	if h.liveness != nil {
		h.liveness.Beat()
	}
}

// Notify sends the data of Config.LivenessPayload to a store now, instead of with the next heartbeat.
func (h *Host) Notify(to StoreID) {
	if h.liveness != nil && h.cfg.LivenessPayload != nil {
		_ = h.cfg.Transport.Send(to, transport.Liveness, &storeliveness.Message{Kind: storeliveness.Notice, Payload: h.cfg.LivenessPayload(to)})
	}
}

// Support is another store's promise to consider this store alive until some timestamp (package storeliveness).
type Support = storeliveness.Peer

// SupportBy returns a live view of another store's promise to consider this store alive. It returns nil if id is this store, or if the Host
// has no transport.
func (h *Host) SupportBy(id StoreID) *Support {
	if h.liveness == nil || id == h.cfg.Store {
		return nil
	}
	return h.liveness.Peer(id)
}

// Withdrew reports whether this store has declared another store dead in the given epoch. The epoch is a number in that store's heartbeats,
// like an incarnation number. A true result is permanent: the store can count as alive again only with a higher epoch.
func (h *Host) Withdrew(id StoreID, epoch uint64) bool {
	return h.liveness != nil && h.liveness.Withdrew(id, epoch)
}

// StoreSilent reports whether this store once received heartbeats from another store, and has since declared it dead. For a store that
// never sent a heartbeat, both StoreSilent and StoreAlive return false.
func (h *Host) StoreSilent(id StoreID) bool { return h.liveness != nil && h.liveness.Silent(id) }

// StoreImpaired reports whether another store's last heartbeat said that it is unfit to lead ranges (see Host.Impaired).
func (h *Host) StoreImpaired(id StoreID) bool { return h.liveness != nil && h.liveness.Impaired(id) }

// LogBytes returns the size of the log in bytes.
func (h *Host) LogBytes() int64 { return h.log.Size() }

// Close stops all groups, the transport and the log, and waits for all goroutines. Waiting proposals end as ambiguous.
func (h *Host) Close() error {
	h.mu.Lock()
	if h.mu.closed {
		h.mu.Unlock()
		return nil
	}
	h.mu.closed = true
	groups := h.mu.groups
	h.mu.groups = map[GroupID]*Group{}
	h.mu.Unlock()
	close(h.closing)
	h.cancel()
	var err error
	if h.cfg.Transport != nil {
		err = h.cfg.Transport.Close()
	}
	if h.cfg.Manual {
		h.RunPending()
	}
	for _, g := range groups {
		h.awake.retire(g)
		g.stop()
	}
	h.ready.close()
	h.wg.Wait()
	return errors.Join(err, h.log.Close())
}
