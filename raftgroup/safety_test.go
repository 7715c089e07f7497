package raftgroup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/raftgroup/logstore"
	"github.com/spanlite/spanlite/raftgroup/transport"
)

// These tests show single steps of the protocol that random histories reach very rarely. They prepare the situation inside a
// group's turn.

// inTurn runs f in the group's turn.
func inTurn(t *testing.T, g *Group, f func()) {
	t.Helper()
	done := make(chan struct{})
	require.True(t, g.call(func() { f(); close(done) }))
	<-done
}

// recorder is a Transport that keeps all messages instead of sending them.
type recorder struct {
	mu   sync.Mutex
	sent []inbound
	// onSend, if set, is called for every message of a group.
	onSend func(in inbound)
}

func (r *recorder) Start(transport.Handler) error { return nil }
func (r *recorder) Close() error                  { return nil }
func (r *recorder) OpenStream(context.Context, StoreID) (transport.Stream, error) {
	return nil, transport.ErrUnreachable
}

func (r *recorder) Send(_ StoreID, class transport.Class, m transport.Message) error {
	if class != transport.Raft {
		return nil
	}
	_, in, err := decodeMessage(m.AppendTo(nil))
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.sent = append(r.sent, in)
	r.mu.Unlock()
	if r.onSend != nil {
		r.onSend(in)
	}
	return nil
}

func (r *recorder) has(f func(in inbound) bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, in := range r.sent {
		if f(in) {
			return true
		}
	}
	return false
}

// openRecorded opens replica 1 of a group of three. Its messages go only to the recorder.
func openRecorded(t *testing.T, r *recorder) (*Host, *Group, *listMachine) {
	fs := vfs.NewMem()
	m := newList(fs)
	cfg := soloConfig(fs, func(GroupID) *listMachine { return m })
	cfg.Transport = r
	cfg.TickInterval = time.Hour
	h, err := NewHost(cfg)
	require.NoError(t, err)
	require.NoError(t, h.Start())
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	require.NoError(t, h.Prepare(testGroup, 1))
	g, err := h.Open(OpenOptions{Group: testGroup, Replica: 1, Machine: m, Members: []Member{{1, 1, Voter}, {2, 2, Voter}, {3, 3, Voter}}})
	require.NoError(t, err)
	return h, g, m
}

// deliver processes a raft message as if another replica had sent it.
func deliver(t *testing.T, g *Group, from ReplicaID, m *raftpb.Message) {
	t.Helper()
	m.From, m.To = new(uint64(from)), new(uint64(1))
	inTurn(t, g, func() {
		g.receive(&inbound{from: Member{Replica: from, Store: StoreID(from)}, to: 1, kind: kindRaft, raft: m})
	})
	g.awaitIdle() // wait until the turn has ended and the log is synced
}

// elect makes replica 1 the leader, with the vote and the support of replica 2.
func elect(t *testing.T, h *Host, g *Group) {
	t.Helper()
	g.Campaign()
	g.awaitIdle()
	term := g.rn.BasicStatus().GetTerm()
	deliver(t, g, 2, &raftpb.Message{Type: new(raftpb.MsgPreVoteResp), Term: new(term + 1)})
	deliver(t, g, 2, &raftpb.Message{Type: new(raftpb.MsgVoteResp), Term: new(term + 1)})
	deliver(t, g, 2, &raftpb.Message{Type: new(raftpb.MsgAppResp), Term: new(term + 1), Index: new(uint64(InitialIndex) + 1)})
	grant(h, 2, h.liveness.EpochFor(2), h.cfg.Clock.Now().Add(time.Hour))
	inTurn(t, g, func() {
		g.receive(&inbound{from: Member{Replica: 2, Store: 2}, to: 1, kind: kindFortify,
			fort: fortifyMessage{response: true, ok: true, term: term + 1, epoch: h.liveness.EpochFor(2)}})
	})
	g.awaitIdle()
	require.True(t, g.Lease().Covers(h.cfg.Clock.Now()))
}

// TestLeaseEndsBeforeVote checks that a leader gives up its lease before it sends a vote for another candidate. The vote's clock
// is above every timestamp that the leader has served.
func TestLeaseEndsBeforeVote(t *testing.T) {
	var g atomic.Pointer[Group]
	r := &recorder{}
	var heldAtVote atomic.Bool
	r.onSend = func(in inbound) {
		if in.kind == kindRaft && in.raft.GetType() == raftpb.MsgVoteResp && !in.raft.GetReject() {
			heldAtVote.Store(g.Load().Lease().Held)
		}
	}
	h, group, _ := openRecorded(t, r)
	g.Store(group)
	elect(t, h, group)
	term := uint64(group.Lease().Term)
	deliver(t, group, 3, &raftpb.Message{Type: new(raftpb.MsgVote), Term: new(term + 1), LogTerm: new(term), Index: new(uint64(InitialIndex) + 1), Context: campaignTransfer})
	require.True(t, r.has(func(in inbound) bool {
		return in.raft.GetType() == raftpb.MsgVoteResp && in.to == 3 && !in.raft.GetReject()
	}))
	require.False(t, heldAtVote.Load())
}

// TestLeaderWithLeaseIgnoresCandidates checks that a candidate that cannot win does not end a leadership.
func TestLeaderWithLeaseIgnoresCandidates(t *testing.T) {
	r := &recorder{}
	h, g, _ := openRecorded(t, r)
	elect(t, h, g)
	term := uint64(g.Lease().Term)
	for _, typ := range []raftpb.MessageType{raftpb.MsgPreVote, raftpb.MsgVote} {
		deliver(t, g, 3, &raftpb.Message{Type: new(typ), Term: new(term + 1), LogTerm: new(term), Index: new(uint64(100))})
	}
	require.True(t, g.Lease().Held)
	require.Equal(t, Term(term), g.Lease().Term)
	// A replica that was removed and does not know it gets an answer.
	deliver(t, g, 9, &raftpb.Message{Type: new(raftpb.MsgPreVote), Term: new(term + 1), LogTerm: new(term), Index: new(uint64(100))})
	require.True(t, r.has(func(in inbound) bool { return in.kind == kindGone && in.to == 9 }))
}

// TestPromiseOutlivesTerm checks that a stray message can raise a follower's term without ending its promise to the leader of the
// earlier term. Only a later leader ends it.
func TestPromiseOutlivesTerm(t *testing.T) {
	r := &recorder{}
	h, g, _ := openRecorded(t, r)
	term := uint64(InitialTerm) + 1
	heartbeatFrom(h, 2, 1)
	deliver(t, g, 2, &raftpb.Message{Type: new(raftpb.MsgHeartbeat), Term: new(term)})
	inTurn(t, g, func() {
		g.receive(&inbound{from: Member{Replica: 2, Store: 2}, to: 1, kind: kindFortify, fort: fortifyMessage{term: term, epoch: 1}})
		require.True(t, g.fortified())
	})
	deliver(t, g, 3, &raftpb.Message{Type: new(raftpb.MsgPreVoteResp), Term: new(term + 1), Reject: new(true)})
	inTurn(t, g, func() {
		require.Equal(t, term+1, g.rn.BasicStatus().GetTerm())
		require.True(t, g.fortified())
	})
	deliver(t, g, 3, &raftpb.Message{Type: new(raftpb.MsgVote), Term: new(term + 1), LogTerm: new(term), Index: new(uint64(100))})
	require.False(t, r.has(func(in inbound) bool { return in.raft.GetType() == raftpb.MsgVoteResp }))
	// The other replicas have elected a new leader.
	deliver(t, g, 3, &raftpb.Message{Type: new(raftpb.MsgHeartbeat), Term: new(term + 1)})
	inTurn(t, g, func() { require.False(t, g.fortified()) })
}

// TestPromiseEndsAsLeaderLetsGo checks that followers are free to vote when the store of a failed leader says so.
func TestPromiseEndsAsLeaderLetsGo(t *testing.T) {
	h, g, _ := openRecorded(t, &recorder{})
	term := uint64(InitialTerm) + 1
	heartbeatFrom(h, 2, 1)
	deliver(t, g, 2, &raftpb.Message{Type: new(raftpb.MsgHeartbeat), Term: new(term)})
	fortify := func(from ReplicaID, m fortifyMessage) {
		inTurn(t, g, func() {
			g.receive(&inbound{from: Member{Replica: from, Store: StoreID(from)}, to: 1, kind: kindFortify, fort: m})
		})
	}
	fortify(2, fortifyMessage{term: term, epoch: 1})
	fortify(2, fortifyMessage{term: term - 1, letGo: true}) // from an earlier term
	fortify(3, fortifyMessage{term: term, letGo: true})     // not from its leader
	inTurn(t, g, func() { require.True(t, g.fortified()) })
	fortify(2, fortifyMessage{term: term, letGo: true})
	inTurn(t, g, func() { require.False(t, g.fortified()) })
}

// TestReplacedEntryMayBeCommitted is Figure 8 of the Raft paper from a proposer's point of view. The proposer's entry is replaced
// in the local log, survives on another replica, and is committed after all. Until then, the proposer must not be told that the
// entry was dropped.
func TestReplacedEntryMayBeCommitted(t *testing.T) {
	for _, survives := range []bool{true, false} {
		_, g, _ := openRecorded(t, &recorder{})
		p := &Proposal{Data: []byte("x"), Term: 7}
		p.begin(nil)
		inTurn(t, g, func() {
			g.pending = append(g.pending, pendingProposal{index: 11, term: 7, p: p})
			g.displace([]*raftpb.Entry{{Index: new(uint64(11)), Term: new(uint64(8))}})
			require.Empty(t, g.pending)
			require.False(t, p.done.Load(), "decided too early: %v", p.err)
			final := &raftpb.Entry{Index: new(uint64(11)), Term: new(uint64(9)), Data: []byte("y")}
			if survives {
				final = &raftpb.Entry{Index: new(uint64(11)), Term: new(uint64(7)), Data: []byte("x")}
			}
			require.NoError(t, g.applyRun([]*raftpb.Entry{final}, nil))
			require.True(t, p.done.Load())
			require.Empty(t, g.displaced)
		})
		if survives {
			require.NoError(t, p.err)
			require.Equal(t, Index(11), p.Index)
		} else {
			require.ErrorIs(t, p.err, ErrDropped)
		}
	}
}

// TestWaiterStaysDuringApply checks that a proposer gets its result if its context ends while the state machine applies the
// proposal. Otherwise the proposer would report an unknown outcome, and the state machine would assume that the proposer has the
// result.
func TestWaiterStaysDuringApply(t *testing.T) {
	_, g, m := openRecorded(t, &recorder{})
	p := &Proposal{Data: []byte("x"), Term: 7}
	p.begin(nil)
	m.mu.Lock()
	require.True(t, g.call(func() {
		g.pending = append(g.pending, pendingProposal{index: 11, term: 7, p: p})
		if err := g.applyRun([]*raftpb.Entry{{Index: new(uint64(11)), Term: new(uint64(7)), Data: p.Data}}, nil); err != nil {
			t.Error(err)
		}
	}))
	require.Eventually(t, func() bool {
		g.box.Lock()
		defer g.box.Unlock()
		return p.applying
	}, 10*time.Second, time.Millisecond)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	result := make(chan error, 1)
	go func() { result <- g.await(ctx, p) }()
	select {
	case err := <-result:
		t.Errorf("left with %v", err)
	case <-time.After(20 * time.Millisecond):
	}
	m.mu.Unlock()
	require.NoError(t, <-result)
}

// TestSnapshotHidesOutcome checks that a proposal that a Raft snapshot may include is ambiguous, not dropped.
func TestSnapshotHidesOutcome(t *testing.T) {
	_, g, _ := openRecorded(t, &recorder{})
	inside, behind := &Proposal{}, &Proposal{}
	inside.begin(nil)
	behind.begin(nil)
	inTurn(t, g, func() {
		g.pending = []pendingProposal{{index: 12, term: 7, p: inside}, {index: 14, term: 7, p: behind}}
		g.overtaken(12)
		var ambiguous *AmbiguousError
		require.ErrorAs(t, inside.err, &ambiguous)
		require.False(t, behind.done.Load())
	})
}

// TestOneSnapshotForEachFollower checks that Raft snapshots do not pile up, and that nothing starts a new term for a follower that
// still needs one. A follower could otherwise receive snapshots of earlier terms for ever.
func TestOneSnapshotForEachFollower(t *testing.T) {
	h, g, _ := openRecorded(t, &recorder{})
	elect(t, h, g)
	for range cap(h.sends) {
		h.sends <- struct{}{} // no snapshot can start
	}
	grant(h, 3, h.liveness.EpochFor(3), h.cfg.Clock.Now().Add(time.Hour))
	cancelled := false
	var err error
	inTurn(t, g, func() {
		to, m := Member{Replica: 3, Store: 3}, &raftpb.Message{To: new(uint64(3))}
		g.startSnapshot(to, m)
		first, cancel := g.outgoing[3], g.outgoing[3].cancel
		first.cancel = func() { cancelled = true; cancel() }
		g.startSnapshot(to, m)
		err = g.beginTransfer(3)
	})
	require.True(t, cancelled)
	require.ErrorContains(t, err, "waits for a Raft snapshot")
}

// TestDivergentTailAfterSnapshot checks a crash between the ingestion of a Raft snapshot and the write to the log. The log then
// has entries after the snapshot's index that were never committed.
func TestDivergentTailAfterSnapshot(t *testing.T) {
	fs := vfs.NewMem()
	m := &listMachine{fs: fs, index: 12, term: 8}
	m.flush()
	h, err := NewHost(soloConfig(fs, func(GroupID) *listMachine { return m }))
	require.NoError(t, err)
	defer h.Close()
	require.NoError(t, h.Prepare(testGroup, 1))
	lg := h.log.Group(testGroup)
	lg.Append(logstore.HardState{Term: 7, Commit: 10}, []*raftpb.Entry{{Index: new(uint64(11)), Term: new(uint64(7))}, {Index: new(uint64(12)), Term: new(uint64(7))}, {Index: new(uint64(13)), Term: new(uint64(7))}})
	_, err = h.Open(OpenOptions{Group: testGroup, Replica: 1, Machine: m, Members: []Member{{1, 1, Voter}, {2, 2, Voter}}})
	require.NoError(t, err)
	require.Equal(t, uint64(12), lg.Last())
	term, err := lg.Term(12)
	require.NoError(t, err)
	require.Equal(t, uint64(8), term)
	require.GreaterOrEqual(t, lg.State().Hard.Term, uint64(8))
}

// TestOlderReplicaIsRefused checks invariant I5.
func TestOlderReplicaIsRefused(t *testing.T) {
	fs := vfs.NewMem()
	m := newList(fs)
	h, err := NewHost(soloConfig(fs, func(GroupID) *listMachine { return m }))
	require.NoError(t, err)
	defer h.Close()
	require.NoError(t, h.Prepare(testGroup, 5))
	_, err = h.Open(OpenOptions{Group: testGroup, Replica: 4, Machine: m, Members: []Member{{4, 1, Voter}}})
	require.ErrorIs(t, err, ErrReplicaRemoved)
	require.ErrorIs(t, h.Prepare(testGroup, 4), ErrReplicaRemoved)
}

func TestProposalWithoutData(t *testing.T) {
	fs := vfs.NewMem()
	h, g := openSolo(t, fs, newList(fs))
	defer h.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for range 3 {
		require.NoError(t, g.Propose(ctx, &Proposal{Term: g.Lease().Term}))
		require.NoError(t, g.Propose(ctx, &Proposal{Term: g.Lease().Term, Data: []byte("a")}))
	}
}

func TestLeaderDoesNotRemoveItself(t *testing.T) {
	h, g, _ := openRecorded(t, &recorder{})
	elect(t, h, g)
	for _, typ := range []ChangeType{RemoveMember, AddLearner} {
		var invalid *InvalidChangeError
		require.ErrorAs(t, g.ChangeMembers(context.Background(), &Proposal{Term: g.Lease().Term}, []MemberChange{{Type: typ, Replica: 1}}), &invalid)
	}
}

func TestVotersAreLimited(t *testing.T) {
	h, g, _ := openRecorded(t, &recorder{})
	elect(t, h, g)
	var changes []MemberChange
	for i := range votersMax {
		changes = append(changes, MemberChange{Type: AddVoter, Replica: ReplicaID(10 + i), Store: StoreID(10 + i)})
	}
	require.ErrorContains(t, g.ChangeMembers(t.Context(), &Proposal{Term: g.Lease().Term}, changes), "too many voters")
}

// TestStopTwice checks that several goroutines can stop the same group.
func TestStopTwice(t *testing.T) {
	fs := vfs.NewMem()
	h, g := openSolo(t, fs, newList(fs))
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(g.Stop)
	}
	wg.Wait()
	require.NoError(t, h.Close())
	g.Stop()
	require.Equal(t, "stopped", g.Status().Role)
	g.Wake()
	require.False(t, h.awake.has(g))
}

// TestStopWhileWorkersAreBusy stops a group that waits for a worker. The calls come from the Apply methods of other groups, which
// occupy all workers.
func TestStopWhileWorkersAreBusy(t *testing.T) {
	fs := vfs.NewMem()
	machines := map[GroupID]*listMachine{}
	cfg := soloConfig(fs, func(id GroupID) *listMachine { return machines[id] })
	cfg.Workers = 2
	h, err := NewHost(cfg)
	require.NoError(t, err)
	require.NoError(t, h.Start())
	var groups []*Group
	for id := GroupID(1); id <= 3; id++ {
		machines[id] = newList(fs)
		require.NoError(t, h.Prepare(id, 1))
		g, err := h.Open(OpenOptions{Group: id, Replica: 1, Machine: machines[id], Members: []Member{{1, 1, Voter}}})
		require.NoError(t, err)
		groups = append(groups, g)
	}
	var ready, done sync.WaitGroup
	queued := make(chan struct{})
	for _, g := range groups[:2] {
		ready.Add(1)
		done.Add(1)
		require.True(t, g.call(func() {
			defer done.Done()
			ready.Done()
			<-queued
			groups[2].Stop()
		}))
	}
	ready.Wait()
	dropped := make(chan struct{})
	require.True(t, groups[2].callOr(func() {}, func() { close(dropped) }))
	close(queued)
	done.Wait()
	<-dropped
	require.NoError(t, h.Close())
}

// TestFailedLeaderIsReplaced checks that a new leader is elected if the leader's replica fails but its store continues. The new
// lease must start after the promised end of the old one, because row locks are guaranteed up to this time.
func TestFailedLeaderIsReplaced(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	l := c.leader()
	c.propose(l, "a")
	for _, s := range c.stores {
		c.awaitList(s, []string{"a"})
	}
	failed := make(chan Lease, 1)
	require.True(t, l.group().call(func() {
		last := l.group().Lease()
		l.group().fail(errors.New("disk"))
		failed <- last
	}))
	last := <-failed
	next := c.leader(l)
	c.propose(next, "b")
	require.Greater(t, next.group().Lease().Start, last.Until)
}

// TestTransferGivenUp checks a transfer whose caller stops waiting and whose target never campaigns. The leader must get its
// lease back.
func TestTransferGivenUp(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	l := c.leader()
	c.propose(l, "a")
	var to *testStore
	for _, s := range c.stores {
		if s != l {
			to = s
		}
	}
	// A transfer to a store that has never sent a message is refused at once.
	require.Eventually(t, func() bool { return l.group().h.StoreAlive(to.id) }, 10*time.Second, time.Millisecond)
	c.net.Isolate(to.id)
	term := l.group().Lease().Term
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	require.ErrorIs(t, l.group().TransferLeader(ctx, to.group().ReplicaID()), context.DeadlineExceeded)
	require.Eventually(t, func() bool { return l.group().Lease().Term > term }, 10*time.Second, time.Millisecond)
	next := c.leader(to)
	c.propose(next, "b")
	c.net.Heal()
	for _, s := range c.stores {
		c.awaitList(s, []string{"a", "b"})
	}
}

// TestEndLease checks that the lease of a term is over at once, and that the group then gets a new one.
func TestEndLease(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	l := c.leader()
	c.propose(l, "a")
	term := l.group().Lease().Term
	l.group().EndLease(term)
	lease := l.group().Lease()
	require.False(t, lease.Held && lease.Term == term)
	c.propose(c.leader(), "b")
}

// TestCrashOfAllStores crashes all stores at the same time. Acknowledged commands must survive and be applied once.
func TestCrashOfAllStores(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	acked := map[string]bool{}
	for round := range 3 {
		var wg sync.WaitGroup
		var mu sync.Mutex
		l := c.leader()
		for w := range 4 {
			wg.Go(func() {
				for i := range 20 {
					data := fmt.Sprintf("%d/%d/%d", round, w, i)
					ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
					err := l.group().Propose(ctx, &Proposal{Data: []byte(data), Term: l.group().Lease().Term})
					cancel()
					if err != nil {
						return
					}
					mu.Lock()
					acked[data] = true
					mu.Unlock()
				}
			})
		}
		if round%2 == 0 {
			wg.Wait()
		}
		// All stores are cloned as they are. First cut the network: a store that is already cloned must not send messages to one
		// that is not.
		for _, s := range c.stores {
			c.net.Isolate(s.id)
		}
		mu.Lock()
		crashed := make([]*vfs.MemFS, len(c.stores))
		for i, s := range c.stores {
			crashed[i] = s.fs.CrashClone(vfs.CrashCloneCfg{})
		}
		snapshot := maps.Clone(acked)
		mu.Unlock()
		wg.Wait()
		for i, s := range c.stores {
			require.NoError(t, s.host.Close())
			s.host, s.fs = nil, crashed[i]
			s.m = s.m.afterCrash()
			s.m.fs = crashed[i]
		}
		acked = snapshot
		c.net.Heal()
		for _, s := range c.stores {
			c.restart(s)
		}
	}
	c.requireAppliedOnce(acked)
}

// TestLogOfRemovedReplica opens a new replica after a crash has kept the log of its removed predecessor.
func TestLogOfRemovedReplica(t *testing.T) {
	fs := vfs.NewMem()
	m := &listMachine{fs: fs}
	h, err := NewHost(soloConfig(fs, func(GroupID) *listMachine { return m }))
	require.NoError(t, err)
	defer h.Close()
	require.NoError(t, h.Prepare(testGroup, 1))
	lg := h.log.Group(testGroup)
	lg.Append(logstore.HardState{Term: 7, Commit: 11}, []*raftpb.Entry{{Index: new(uint64(11)), Term: new(uint64(7))}})
	_, err = h.Open(OpenOptions{Group: testGroup, Replica: 4, Machine: m})
	require.NoError(t, err)
	require.Zero(t, lg.Last())
}
