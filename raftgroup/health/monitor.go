package health

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
)

// State is the health of a store.
type State uint8

// The states.
const (
	Well State = iota
	// Recovering means that the store was sick recently. It gets no leases yet.
	Recovering
	// Sick means that most stores find the store much slower than the others. It must give up its leases.
	Sick
)

func (s State) String() string { return [...]string{"well", "recovering", "sick"}[s] }

// Verdict is the judgement of a store by its peers. The zero value describes a store that is well.
type Verdict struct {
	State State
	// For is how long the store has been in this state. Left is the remaining time of the state Recovering.
	For, Left time.Duration
	// Delay is how much later than usual the store's answers arrive. It includes DiskDelay, the duration of its syncs. Pause is the
	// longest recent time for which its process has not run. All three are from the last period in which the store was slow.
	Delay, DiskDelay, Pause time.Duration
}

// Report is the part of a heartbeat that describes the health of the sender and of its peers.
type Report struct {
	// DiskDelay is the duration of the syncs of the sender's log since its last heartbeat. It is zero if there was none.
	DiskDelay time.Duration
	// Pause is the longest recent delay of its own heartbeats, because its process did not run.
	Pause time.Duration
	// Backlog is the delay of its answers that its own load explains.
	Backlog time.Duration
	// Suspects has the stores that it finds slow. Unanswering has the other stores that have not answered it for some time.
	Suspects, Unanswering []keys.StoreID
	// Shortest is the shortest round trip to the receiver that the sender remembers, or zero. A judge that has restarted would otherwise
	// take a sick store for a distant one.
	Shortest time.Duration
}

// Member describes a store of the cluster.
type Member struct {
	// Diskless is true for the store of a gateway node. It can be sick, but it has no vote.
	Diskless bool
	// Region is empty if it is unknown.
	Region string
}

const (
	// period is the time over which delays are averaged. It spans three heartbeats.
	period = 550 * time.Millisecond
	// slowFactor is the least ratio between the delay of a slow store and those of a majority.
	slowFactor = 4
	// A store that has sent no heartbeats for silenceMax is no judge. After amnesty, it counts as dead and is no longer suspected. The
	// second time is longer, because a congested link can stall a connection for ten seconds.
	silenceMax = 5 * time.Second
	amnesty    = 20 * time.Second
	// The first recovery takes probationMin, so it outlasts a fault that returns each minute. A store that falls sick again within
	// probationMax needs twice as long as before.
	probationMin = 90 * time.Second
	probationMax = 15 * time.Minute
)

// Monitor judges the stores of a cluster for one of them. It is safe for concurrent use. It does no I/O and has no clock: each
// parameter now is a reading of a monotonic clock.
type Monitor struct {
	self keys.StoreID

	mu sync.Mutex
	// peers includes this store.
	peers map[keys.StoreID]*peer
	// now is the time of the last Advance, and began is the start of the present period.
	now, began time.Duration
}

// NewMonitor returns the Monitor of a store. It knows no stores before SetMembers.
func NewMonitor(self keys.StoreID) *Monitor {
	return &Monitor{self: self, peers: map[keys.StoreID]*peer{}}
}

// SetMembers sets the stores of the cluster, including this one. The monitor ignores all others.
func (m *Monitor) SetMembers(members map[keys.StoreID]Member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	peers := make(map[keys.StoreID]*peer, len(members))
	for id, member := range members {
		if peers[id] = m.peers[id]; peers[id] == nil || peers[id].Member != member {
			peers[id] = &peer{Member: member}
		}
	}
	m.peers = peers
}

// NoteAnswer records the round trip of a heartbeat that a store has answered.
func (m *Monitor) NoteAnswer(from keys.StoreID, roundTrip time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[from]; p != nil {
		p.noteAnswer(roundTrip)
	}
}

// NoteReport records the report in a store's heartbeat.
func (m *Monitor) NoteReport(now time.Duration, from keys.StoreID, r Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[from]; p != nil {
		p.noteReport(now, r)
	}
}

// Shortest returns Report.Shortest for a heartbeat to a store.
func (m *Monitor) Shortest(to keys.StoreID) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[to]; p != nil {
		return p.shortest
	}
	return 0
}

// Advance updates the verdicts. It must be called before each heartbeat, with the report for it, and sets its lists. It returns the
// stores whose state has changed.
func (m *Monitor) Advance(now time.Duration, own *Report) (changed []keys.StoreID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := m.peers[m.self]
	if self == nil {
		return nil
	}
	m.now = now
	self.noteReport(now, *own)
	if now-m.began >= period {
		m.endPeriodLocked(self)
		m.began = now
	}
	ids := slices.Sorted(maps.Keys(m.peers))
	for _, id := range ids {
		switch p := m.peers[id]; {
		case self.Diskless:
		case p.suspected:
			own.Suspects = append(own.Suspects, id)
		case p.unanswered >= suspectPeriods:
			own.Unanswering = append(own.Unanswering, id)
		}
	}
	self.report = *own
	accused := map[keys.StoreID]bool{}
	for _, p := range m.peers {
		for _, id := range p.report.Suspects {
			accused[id] = accused[id] || p.votes(now)
		}
	}
	for _, id := range ids {
		if m.peers[id].setSick(now, accused[id] && m.votedSickLocked(id)) {
			changed = append(changed, id)
		}
	}
	return changed
}

// endPeriodLocked compares the delays of the present period.
func (m *Monitor) endPeriodLocked(self *peer) {
	// Stores of one region are equally far away. So a store that was slow from the start is compared with the past of its neighbours.
	nearest := map[string]time.Duration{}
	for _, p := range m.peers {
		if least, ok := nearest[p.Region]; p.Region != "" && p.shortest > 0 && (!ok || p.shortest < least) {
			nearest[p.Region] = p.shortest
		}
	}
	delays := map[*peer]delay{self: {disk: self.present.diskDelay}}
	for _, p := range m.peers {
		if p.present.answers > 0 {
			delays[p] = p.delay(cmp.Or(nearest[p.Region], p.shortest), p.Region != self.Region)
		}
	}
	for p, d := range delays {
		if p != self {
			p.notePeriod(d, d.large() && m.outdoneLocked(d, delays))
		}
	}
	for _, p := range m.peers {
		// A judge that hears no answers at all may be cut off itself.
		if p.unanswered++; p == self || p.present.answers > 0 || len(delays) < 2 {
			p.unanswered = 0
		}
		copy(p.fastest[1:], p.fastest[:])
		p.fastest[0], p.previous, p.present = p.present.fastest, p.present, measures{}
		if m.now-p.reported >= amnesty {
			p.history, p.attacks, p.suspected = 0, 0, false
		}
	}
}

// outdoneLocked reports whether most stores have a much shorter delay than d. A store that has not answered is not one of them.
func (m *Monitor) outdoneLocked(d delay, delays map[*peer]delay) bool {
	stores, faster := 0, 0
	for _, p := range m.peers {
		other, answered := delays[p]
		// The syncs for one write may fall into two periods. An idle disk says nothing about how fast it would be.
		other.disk = max(p.present.diskDelay, p.previous.diskDelay)
		if !p.votes(m.now) || d.late < lateMin && other.disk == 0 {
			continue
		}
		if stores++; answered && slowFactor*other.total() <= d.total() {
			faster++
		}
	}
	return faster > stores/2
}

// votedSickLocked reports whether most stores vote against a store that one of them suspects, or most stores of its region do. A judge
// that gets no answers from the store votes against it too. Otherwise the store would escape the verdict when its link gets even worse.
func (m *Monitor) votedSickLocked(id keys.StoreID) bool {
	accused := m.peers[id]
	var all, local tally
	for _, p := range m.peers {
		if p.votes(m.now) {
			against := slices.Contains(p.report.Suspects, id) || slices.Contains(p.report.Unanswering, id)
			if all.add(against); p.Region == accused.Region {
				local.add(against)
			}
		}
	}
	return all.majority() || accused.Region != "" && local.majority()
}

// tally counts votes.
type tally struct{ judges, against int }

func (t *tally) add(against bool) {
	if t.judges++; against {
		t.against++
	}
}

// majority needs two votes, because a single judge may be the slow one.
func (t tally) majority() bool { return t.against >= 2 && t.against > t.judges/2 }

// Verdict returns the verdict on a store.
func (m *Monitor) Verdict(id keys.StoreID) Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.verdictLocked(id)
}

// AnswersWithin reports whether a store is well, has been slow at most once in the last seconds, and has answered a heartbeat within d in this time.
func (m *Monitor) AnswersWithin(id keys.StoreID, d time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	if p == nil || p.state != Well || bits.OnesCount8(p.history) > 1 {
		return false
	}
	within := func(roundTrip time.Duration) bool { return roundTrip != 0 && roundTrip <= d }
	return within(p.present.fastest) || slices.ContainsFunc(p.fastest[:], within)
}

// Sick reports whether a store is in the state Sick.
func (m *Monitor) Sick(id keys.StoreID) bool { return m.Verdict(id).State == Sick }

func (m *Monitor) verdictLocked(id keys.StoreID) Verdict {
	p := m.peers[id]
	if p == nil || p.state == Well {
		return Verdict{}
	}
	v := Verdict{State: p.state, For: m.now - p.since, Delay: p.slowest.total(), DiskDelay: p.slowest.disk, Pause: p.pause}
	if id == m.self { // a store does not measure its own answers
		v.Delay, v.DiskDelay, v.Pause = p.previous.diskDelay, p.previous.diskDelay, max(p.present.pause, p.previous.pause)
	}
	if p.state == Recovering {
		v.Left = p.probation - v.For
	}
	return v
}

// Verdicts returns the verdicts on the stores that are not well. The verdict on this store lacks the delay of the network.
func (m *Monitor) Verdicts() map[keys.StoreID]Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	verdicts := map[keys.StoreID]Verdict{}
	for id, p := range m.peers {
		if p.state != Well {
			verdicts[id] = m.verdictLocked(id)
		}
	}
	return verdicts
}

// SlowLinks returns the pairs of stores that suspect each other although neither is sick, in ascending order.
func (m *Monitor) SlowLinks() (links [][2]keys.StoreID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range slices.Sorted(maps.Keys(m.peers)) {
		for _, b := range m.peers[a].report.Suspects {
			if a < b && m.slowLinkLocked(a, b) {
				links = append(links, [2]keys.StoreID{a, b})
			}
		}
	}
	return links
}

// HasSlowLink reports whether another store is at one end of a link in SlowLinks.
func (m *Monitor) HasSlowLink(store keys.StoreID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[store]
	return p != nil && slices.ContainsFunc(p.report.Suspects, func(other keys.StoreID) bool { return m.slowLinkLocked(store, other) })
}

func (m *Monitor) slowLinkLocked(a, b keys.StoreID) bool {
	suspects := func(a, b keys.StoreID) bool {
		p := m.peers[a]
		return p != nil && p.heard(m.now) && p.state != Sick && slices.Contains(p.report.Suspects, b)
	}
	return suspects(a, b) && suspects(b, a)
}
