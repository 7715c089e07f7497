package raftgroup

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/raftgroup/logstore"
)

// Group is one open replica of a Raft group. All methods are safe for concurrent use.
//
// A group has no goroutine of its own. Any goroutine can process the group, but only one at a time. We say that this goroutine "has the
// turn" (turn.go), and it sets the flag box.busy meanwhile. Only this goroutine may use the Raft node (Group.rn) and the fields after it.
type Group struct {
	h       *Host
	id      GroupID
	replica ReplicaID
	machine StateMachine
	log     *logstore.Group

	// box is the mailbox. Other goroutines leave proposals, messages and calls here for the goroutine that processes the group.
	box struct {
		sync.Mutex
		busy      bool
		proposals []*Proposal
		messages  []inbound
		bytes     int // total size of messages
		calls     []boxCall
		tick      bool
		// queued is true while the group waits in the run queue (Host.ready) for a worker goroutine. A queued group is already reserved for
		// that worker: box.busy is set, so no other goroutine starts to process the group.
		queued bool
		// These fields track the shutdown of the group. The field closed is the error with which a stopped or failed group refuses new work;
		// it is nil while the group runs. The flags stopping and stopped say that Group.stop has begun and that it has finished.
		closed            error
		stopping, stopped bool
		// The flag syncing is true while a goroutine syncs the log for the group. The flag synced is true from the end of a sync until the
		// group has processed this event. If the sync has failed, syncErr is its error.
		syncing, synced bool
		syncErr         error
		// idle is the condition variable on which Group.stop and Group.awaitIdle wait until no goroutine is processing the group. It is
		// also signalled when the group has stopped.
		idle        *sync.Cond
		idleWaiters int
	}
	lease atomic.Pointer[leaseState]
	// inflight limits the bytes of the group's proposals that are not applied yet. The channel named gone is closed when the group stops or
	// fails.
	inflight budget
	gone     chan struct{}
	// awakeIndex is the group's position in Host.awake, the set of groups that get timer ticks. It is negative if the group is not in the
	// set. Guarded by the lock of that set.
	awakeIndex int

	// Only the goroutine that is currently processing the group (see box.busy) may use the following fields.
	rn *raft.RawNode
	// The field appended is the position in the store's shared log after the group's last write. The field deferred holds the messages that
	// must wait until the log is durable, in order of position.
	appended logstore.Pos
	deferred []deferredSend
	members  []Member
	// The field pending lists the proposals whose entries are in the local log, ordered by index. The field displaced lists the proposals
	// whose entries a later leader has overwritten in the local log. Such an entry may survive on another replica and still commit. So its
	// outcome is known only when an entry with its index is applied.
	pending   []pendingProposal
	displaced []pendingProposal
	taken     []*Proposal // reused by takeTurn
	messages  []inbound
	entries   []Entry // reused by apply
	changing  bool    // a membership change is in the log but not applied
	// fortify tracks the promises not to vote or campaign on which the lease rests (lease.go). It holds both the promise that this replica
	// has given as a follower, and those that it has received as the leader.
	fortify   fortification
	notices   notices
	idleTicks int
	failed    error
	// incoming is the Raft snapshot that is being installed.
	incoming *receivedSnapshot
	// outgoing records the latest attempt to send a Raft snapshot to each follower. An entry is removed when its snapshot has arrived.
	outgoing map[ReplicaID]*outgoingSnapshot

	// The embedded struct leadership tracks this replica's role and lease. Only the goroutine that is currently processing the group may
	// use it.
	leadership
}

// leadership is what a replica knows about the leader of its group.
type leadership struct {
	lead  uint64 // last raft.SoftState.Lead
	state raft.StateType
	term  uint64
	// ownTermApplied is true if an entry of the current term has been applied (I8).
	ownTermApplied bool
	leaseStart     uint64 // hlc.Timestamp
	// transferTerm is the Raft term in which this leader has begun to transfer its leadership. The leader never holds a lease again in this
	// term, even if the transfer seems to have failed, because the target may still win its election. ticksInTransfer counts the ticks
	// since the transfer began.
	transferTerm    uint64
	ticksInTransfer int
}

// inbound is a message from another replica.
type inbound struct {
	from Member
	to   ReplicaID
	kind messageKind
	raft *raftpb.Message
	fort fortifyMessage
	snap *receivedSnapshot
	size int
}

// ID returns the group's id.
func (g *Group) ID() GroupID { return g.id }

// ReplicaID returns this replica's id.
func (g *Group) ReplicaID() ReplicaID { return g.replica }

// newGroup creates a group from its log and its state machine. The new group is reserved for the caller (box.busy), so no other goroutine
// processes it yet. The caller must then call runTurn, which processes the group and releases it.
func newGroup(h *Host, o OpenOptions) (*Group, error) {
	g := &Group{h: h, id: o.Group, replica: o.Replica, machine: o.Machine, log: h.log.Group(o.Group), awakeIndex: notAwake, gone: make(chan struct{})}
	g.inflight.limit = int64(h.cfg.MaxInflightBytes)
	g.box.idle = sync.NewCond(&g.box.Mutex)
	g.box.busy = true
	g.members = slices.Clone(o.Members)
	applied, appliedTerm := o.Machine.AppliedIndex()
	st := g.log.State()
	// Check whether the stored Raft log fits the state machine. In three cases it does not, and the log restarts empty at the applied
	// index:
	//   - The log ends before the applied index. This happens if the process crashed between the ingestion of a Raft snapshot and the write
	//     to the log. It also happens for a replica that was created by a split or at bootstrap.
	//   - The log has a different entry at the applied index. That entry was never committed, and a Raft snapshot has replaced it.
	//   - The log belongs to an earlier replica, because the process crashed while that replica was being removed.
	earlier := st.Replica != 0 && st.Replica < g.replica
	switch logged, err := g.log.Term(uint64(applied)); {
	case st.Replica > g.replica:
		return nil, fmt.Errorf("%s: %w: the log knows replica %d", g.id, ErrReplicaRemoved, st.Replica)
	case errors.Is(err, logstore.ErrTruncated) && !earlier:
		return nil, fmt.Errorf("raftgroup: %s: state at %d is behind the log, which begins at %d", g.id, applied, st.TruncatedIndex+1)
	case err != nil || logged != uint64(appliedTerm) || earlier:
		st.Replica = g.replica
		st.TruncatedIndex, st.TruncatedTerm = uint64(applied), uint64(appliedTerm)
		st.Hard.Commit = uint64(applied)
		st.Hard.Term = max(st.Hard.Term, uint64(appliedTerm))
		if err := h.log.Sync(g.log.Reset(st)); err != nil {
			return nil, err
		}
	case st.Replica == g.replica:
		// The new commit index need not be synced. After a crash, the next start derives it from the applied index again.
		g.log.SetCommit(max(st.Hard.Commit, uint64(applied)))
	default:
		st.Replica = g.replica
		st.Hard.Commit = max(st.Hard.Commit, uint64(applied))
		if err := h.log.Sync(g.log.SetState(st)); err != nil {
			return nil, err
		}
	}
	rn, err := raft.NewRawNode(&raft.Config{
		ID:               uint64(g.replica),
		ElectionTick:     h.cfg.ElectionTicks,
		HeartbeatTick:    h.cfg.HeartbeatTicks,
		Storage:          groupStorage{g},
		Applied:          uint64(applied),
		MaxSizePerMsg:    1 << 20,
		MaxInflightMsgs:  256,
		MaxInflightBytes: 16 << 20,
		PreVote:          true,
		// The goroutine that processes the group does not wait for syncs of the log. See durable.go.
		AsyncStorageWrites: true,
		Logger:             quietLogger{},
		// A command is evaluated by the leaseholder, and is valid only in that leader's term. So Raft must not forward proposals to the
		// present leader, which would append the command in a later term.
		DisableProposalForwarding: true,
	})
	if err != nil {
		return nil, fmt.Errorf("raftgroup: %s: %w", g.id, err)
	}
	g.rn = rn
	g.fortify.restore(g.log.State().Fortified)
	g.releaseSuperseded()
	g.publish()
	return g, nil
}

// member looks up a member of the group by its replica id. The result is the zero Member if the group has no such member.
func (g *Group) member(id uint64) Member {
	for _, m := range g.members {
		if uint64(m.Replica) == id {
			return m
		}
	}
	return Member{}
}

// Campaign asks the replica to campaign now. This is only a hint: voters that have promised their current leader not to vote (fortified
// voters) will not elect it.
func (g *Group) Campaign() {
	g.call(func() {
		if g.state != raft.StateLeader && g.mayCampaign() {
			_ = g.rn.Campaign()
		}
	})
}

// Wake restarts the timer of an idle group, so that it can elect a leader. Call it when a request finds neither a lease nor a leader.
func (g *Group) Wake() { g.h.awake.add(g) }
