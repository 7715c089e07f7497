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
	// Recovering means that the store was abnormally slow recently. It gets no leases yet.
	Recovering
	// Sick means that most stores find the store much slower than the others. It must give up its leases.
	Sick
)

func (s State) String() string { return [...]string{"well", "recovering", "sick"}[s] }

// Verdict describes whether the peers of a store judge it to be abnormally slow. The zero value describes a healthy store.
type Verdict struct {
	State State
	// The field For is how long the store has been in its current health state. If the store is recovering, the field Left is the time
	// until it counts as healthy again.
	For, Left time.Duration
	// These fields describe the last measuring period in which the store was slow. Delay is how much longer than usual a write would wait
	// for the store. It includes DiskDelay, the duration of the store's log syncs. Pause is the longest recent time for which the store's
	// process did not run.
	Delay, DiskDelay, Pause time.Duration
}

// Report is the part of a heartbeat that describes the health of the sender and of its peers.
type Report struct {
	// DiskDelay is the mean duration of the syncs of the sender's Raft log since its last heartbeat. If a running sync has taken longer, it
	// is that duration. It is zero if there was no sync.
	DiskDelay time.Duration
	// Pause is the longest time for which the sender's process has recently not run, measured by how late it sent its heartbeats.
	Pause time.Duration
	// Backlog is how long the sender has delayed its answers to heartbeats merely because it was busy. Other stores subtract it from the
	// round trips that they measure, so that a busy store does not count as faulty.
	Backlog time.Duration
	// Suspects lists the stores that the sender finds abnormally slow. Doubted lists further stores against which it has weaker evidence.
	// A doubt counts as a vote only if another store suspects the same store.
	Suspects, Doubted []keys.StoreID
	// Shortest is the shortest round trip that the sender has ever measured to the receiver, or zero. A receiver that has restarted has
	// lost its own measurements, and uses this value as the normal round trip. Without it, the receiver could not tell whether a round trip
	// of 300 ms means that the sender is slow or far away.
	Shortest time.Duration
}

// Member describes a store of the cluster.
type Member struct {
	// Diskless is true for the store of a gateway node, which holds no data. Stores decide by vote which of them are abnormally slow. A
	// diskless store can be declared slow, but does not vote.
	Diskless bool
	// Region is the region of the store's locality, or empty if it is unknown.
	Region string
}

const (
	// period is the length of one measuring period, over which the Monitor averages the delays of each store. It spans three heartbeats.
	period = 550 * time.Millisecond
	// A store counts as slow only if its delay is at least slowFactor times that of a majority of the stores.
	slowFactor = 4
	// silenceMax is how long a store's opinion about the health of other stores still counts after its last heartbeat.
	//
	// amnesty is how long a store must be silent before the Monitor forgets that the store was slow. It is long because a silent store may
	// just be slow: a congested link can stall a connection for ten seconds.
	silenceMax = 5 * time.Second
	amnesty    = 20 * time.Second
	// probationMin is the minimum time for which a store gets no leases after it has been abnormally slow (the state Recovering). It
	// exceeds one minute, so that a fault that recurs every minute cannot move leases back and forth. If the store becomes slow again
	// within probationMax, its time without leases doubles, up to probationMax.
	probationMin = 90 * time.Second
	probationMax = 15 * time.Minute
)

// Monitor runs on one store, and judges which stores of the cluster are abnormally slow. It is safe for concurrent use. It does no I/O and
// has no clock of its own. Callers pass a reading of a monotonic clock in the parameter now.
type Monitor struct {
	self keys.StoreID

	mu sync.Mutex
	// peers holds the measurements and the state of each store of the cluster, including this store.
	peers map[keys.StoreID]*peer
	// The field now is the time of the last call of Monitor.Advance. The field began is the start of the current measuring period.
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

// Shortest returns the shortest known round trip to a store, or zero. The caller sends it to that store in Report.Shortest.
func (m *Monitor) Shortest(to keys.StoreID) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[to]; p != nil {
		return p.shortest
	}
	return 0
}

// Advance re-evaluates which stores are abnormally slow, and returns the stores whose health state has changed. Call it before each
// heartbeat, with this store's health report for that heartbeat. Advance fills in Report.Suspects and Report.Doubted.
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
		case p.doubted():
			own.Doubted = append(own.Doubted, id)
		}
	}
	self.report = *own
	accused := map[keys.StoreID]bool{}
	for _, p := range m.peers {
		for _, id := range p.report.Suspects {
			accused[id] = accused[id] || m.countsAgainstLocked(p, id)
		}
	}
	for _, id := range ids {
		if m.peers[id].setSick(now, accused[id] && m.votedSickLocked(id)) {
			changed = append(changed, id)
		}
	}
	return changed
}

// endPeriodLocked ends the current measuring period. It compares the delays of all stores, records which of them were slow, and resets the
// measurements.
func (m *Monitor) endPeriodLocked(self *peer) {
	// Compute the normal round trip for each region: the shortest one that was measured to any store there. A store's own past would be a
	// worse baseline, because a store that has been slow from the start would look normal.
	nearest := map[string]time.Duration{}
	for _, p := range m.peers {
		if least, ok := nearest[p.Region]; p.Region != "" && p.shortest > 0 && (!ok || p.shortest < least) {
			nearest[p.Region] = p.shortest
		}
	}
	delays := map[*peer]delay{self: {disk: self.present.diskDelay}}
	for _, p := range m.peers {
		p.noteSyncs()
		if p.present.answers > 0 {
			delays[p] = p.delay(cmp.Or(nearest[p.Region], p.shortest), p.Region != self.Region)
		}
	}
	for p, d := range delays {
		if p != self {
			p.notePeriod(d, d.large() && m.outdoneLocked(p, delays))
		}
	}
	for _, p := range m.peers {
		// Count the measuring periods since a peer has last answered in time. A late answer does not end the count: a congested link
		// delivers one now and then, and this store would withdraw its vote each time. If no peer at all has answered, do not blame the
		// peers, because this store is probably the one that is cut off.
		inTime := p.present.answers > 0 && p.history&1 == 0
		if p.unanswered++; p == self || inTime || len(delays) < 2 {
			p.unanswered = 0
		}
		copy(p.fastest[1:], p.fastest[:])
		p.fastest[0], p.previous, p.present = p.present.fastest, p.present, measures{}
		if m.now-p.reported >= amnesty {
			p.history, p.attacks, p.suspected = 0, 0, false
		}
	}
}

// outdoneLocked reports whether a majority of the stores is at least slowFactor times as fast as the suspected store, judged by their
// delays. A store that has not answered in this measuring period does not count as faster.
func (m *Monitor) outdoneLocked(suspect *peer, delays map[*peer]delay) bool {
	d, stores, faster := delays[suspect], 0, 0
	for _, p := range m.peers {
		other, answered := delays[p]
		// Find out how long the other store's syncs take, to compare its disk with that of the suspected store. Use the longer value of the
		// last two measuring periods, because two stores may sync the same write in different periods. Zero means unknown: the other store
		// has not synced in either period.
		other.disk = max(p.present.diskDelay, p.previous.diskDelay)
		// The other store has not synced recently, perhaps because all clients are waiting for the suspected store's slow disk. So compare
		// with the other store's last sync instead. That sync must date from the time in which the suspected store has been slow, because
		// an older sync ran under a different load. It may be one measuring period older, because two stores may sync the same write in
		// different periods.
		if other.disk == 0 && p.idlePeriods <= suspect.slowSyncPeriods {
			other.disk = p.lastSync
		}
		if !p.votes(m.now) || d.late < lateMin && other.disk == 0 {
			continue
		}
		if stores++; answered && slowFactor*other.total() <= d.total() {
			faster++
		}
	}
	return faster > stores/2
}

// votedSickLocked reports whether a majority finds the store id abnormally slow (sick). This is a majority either of all stores, or of the
// stores in the same region. The caller has checked that at least one store suspects it, so doubts count as votes too.
func (m *Monitor) votedSickLocked(id keys.StoreID) bool {
	accused := m.peers[id]
	var all, local tally
	for _, p := range m.peers {
		against := slices.Contains(p.report.Suspects, id) || slices.Contains(p.report.Doubted, id)
		if p.votes(m.now) || against && m.countsAgainstLocked(p, id) {
			if all.add(against); p.Region == accused.Region {
				local.add(against)
			}
		}
	}
	return all.majority() || accused.Region != "" && local.majority()
}

// countsAgainstLocked reports whether the last report of a voter is recent enough to count against the store id. A vote against this store
// itself lasts longer, because this store's own congested link is the likely reason why the voter has fallen silent.
func (m *Monitor) countsAgainstLocked(voter *peer, id keys.StoreID) bool {
	return voter.votes(m.now) || id == m.self && m.now-voter.reported < amnesty
}

// tally counts votes.
type tally struct{ judges, against int }

func (t *tally) add(against bool) {
	if t.judges++; against {
		t.against++
	}
}

// majority reports whether most of the voting stores find a store slow. It requires at least two such votes, because a single accuser may
// itself be the slow store.
func (t tally) majority() bool { return t.against >= 2 && t.against > t.judges/2 }

// Verdict returns the current judgement of whether a store is abnormally slow.
func (m *Monitor) Verdict(id keys.StoreID) Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.verdictLocked(id)
}

// AnswersWithin reports whether a store is healthy and nearby. Healthy means that it is neither sick nor recovering, and was slow in at
// most one of the last eight measuring periods. Nearby means that it has answered a heartbeat with a round trip of at most d in the last
// few seconds.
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

// Verdicts returns the health of each store that is abnormally slow (sick), or is recovering from this. If this store itself is among them,
// its entry includes only the delay of its disk, because a store cannot measure its own network delay.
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

// SlowLinks returns the pairs of stores that find each other slow although neither is sick, in ascending order. This points to a slow
// network link between the two.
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
