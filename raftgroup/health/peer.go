package health

import (
	"cmp"
	"math/bits"
	"time"
)

const (
	// A store can count as slow only if its answers are at least lateMin late, or if its log syncs take at least syncMin. Healthy machines
	// have shorter delays now and then.
	lateMin = 20 * time.Millisecond
	syncMin = 100 * time.Millisecond
	// A distant store answers late without being faulty. These constants say how long a round trip may be and still be explained by
	// distance. For a store in another region, a round trip of up to remoteRoundTrip is always normal, because routes between regions can
	// change. A round trip above roundTripMax is never normal, because no network path is that long.
	remoteRoundTrip = 150 * time.Millisecond
	roundTripMax    = 400 * time.Millisecond
	// This store suspects a peer of being abnormally slow if the peer was slow in at least suspectPeriods of the last eight measuring
	// periods.
	suspectPeriods = 3
	// A process that freezes for half a second every few seconds is fast in most measuring periods, but still hurts clients. So a store is
	// also suspected of being slow if it has frozen suspectPeriods times within 32 periods. A freeze (an "attack") is a delay of at least
	// attackMin that follows a period in which the store was fast.
	attackMin = 100 * time.Millisecond
	// sickMin is the minimum time for which a store keeps the verdict "abnormally slow" (the state Sick). This gives its leases time to
	// move away, even if one store's vote changes back and forth, as it does when packets are lost.
	sickMin = 3 * time.Second
)

// peer is a Monitor's knowledge of one store.
type peer struct {
	Member
	// report is the health report in the store's latest heartbeat. The field reported is the time at which that heartbeat arrived. Both are
	// zero before the first heartbeat.
	report   Report
	reported time.Duration
	// shortest is the shortest round trip to the store so far. It estimates how much of a round trip is due to the distance.
	shortest          time.Duration
	present, previous measures
	// fastest holds the shortest round trip to the store in each of the last eight measuring periods, newest first. It is zero for a period
	// without answers.
	fastest [8]time.Duration
	// lastSync is the duration of the store's log syncs in the most recent measuring period in which it synced. A period lasts about half a
	// second. idlePeriods counts the periods since then. slowSyncPeriods is the number of consecutive periods, up to now, in which the
	// syncs have taken at least syncMin.
	lastSync                     time.Duration
	idlePeriods, slowSyncPeriods int

	// history has one bit for each of the last eight measuring periods in which the store answered. The bit is set if the store was slow.
	// Periods without an answer do not count, because package storeliveness deals with silent stores. The field unanswered is the number of
	// periods since the last one in which the store answered and was not slow.
	history    uint8
	unanswered int
	// attacks records the store's recent brief freezes, with one bit for each of the last 32 measuring periods in which the store answered.
	// A period's bit is set if the store answered at least attackMin late in that period, but was fast in the previous one.
	attacks uint32
	// suspected is true if this store votes that the peer is abnormally slow. A majority of such votes makes the peer give up its leases.
	// To avoid flapping, the flag stays set until the peer has been fast for eight measuring periods in a row (peer.history).
	suspected bool
	// slowest is the store's delay in the last measuring period in which it was slow. The field pause is the longest time for which the
	// store's process was paused, as the store reported it then.
	slowest delay
	pause   time.Duration

	// These fields hold the store's state of health, and the time at which it entered this state. The field probation is how long the store
	// gets no leases after it was last abnormally slow. During that time, its state is Recovering.
	state            State
	since, probation time.Duration
}

// measures holds the observations of one store during one measuring period.
type measures struct {
	answers    int
	roundTrips time.Duration // their sum
	fastest    time.Duration // their minimum, or zero
	// These are the largest values that the store has reported in its heartbeats during the period (see Report).
	diskDelay, pause, backlog time.Duration
}

// delay is the extra time that a write would have to wait for a store. It has two parts. delay.late is the time by which the round trip
// exceeds what the store's distance explains. delay.disk is the duration of the store's log syncs.
type delay struct{ late, disk time.Duration }

func (d delay) total() time.Duration { return d.late + d.disk }
func (d delay) large() bool          { return d.late >= lateMin || d.disk >= syncMin }

func (p *peer) heard(now time.Duration) bool { return p.reported != 0 && now-p.reported < silenceMax }
func (p *peer) votes(now time.Duration) bool { return !p.Diskless && p.heard(now) }

func (p *peer) noteAnswer(roundTrip time.Duration) {
	roundTrip = max(roundTrip, 1)
	p.shortest = min(cmp.Or(p.shortest, roundTrip), roundTrip)
	p.present.fastest = min(cmp.Or(p.present.fastest, roundTrip), roundTrip)
	p.present.answers++
	p.present.roundTrips += roundTrip
}

func (p *peer) noteReport(now time.Duration, r Report) {
	p.report, p.reported = r, now
	if r.Shortest > 0 {
		p.shortest = min(cmp.Or(p.shortest, r.Shortest), r.Shortest)
	}
	p.present.diskDelay = max(p.present.diskDelay, r.DiskDelay)
	p.present.pause = max(p.present.pause, r.Pause)
	p.present.backlog = max(p.present.backlog, r.Backlog)
}

// noteSyncs records how the store's disk has behaved in the measuring period that has just ended.
func (p *peer) noteSyncs() {
	if p.idlePeriods++; p.present.diskDelay > 0 {
		p.lastSync, p.idlePeriods = p.present.diskDelay, 0
	}
	if p.slowSyncPeriods++; p.present.diskDelay < syncMin {
		p.slowSyncPeriods = 0
	}
}

// delay returns the store's extra delay in the current measuring period, in which it must have answered at least once. The parameter usual
// is the round trip that the store's distance explains. delay uses the mean round trip and not the median, because lost packets and pauses
// delay only some of the answers.
func (p *peer) delay(usual time.Duration, remote bool) delay {
	expected := min(2*usual, roundTripMax)
	if remote {
		expected = max(expected, remoteRoundTrip)
	}
	return delay{late: max(0, p.present.roundTrips/time.Duration(p.present.answers)-expected), disk: p.present.diskDelay}
}

// notePeriod records whether a peer was slow in the measuring period that has just ended. It also updates this store's vote on whether the
// peer is abnormally slow. The arguments are the peer's delay, and whether this delay was large compared with the other stores. Even a
// large delay does not count if the peer's own load explains it.
func (p *peer) notePeriod(d delay, slow bool) {
	// Subtract the delay that the store itself explains by being busy (Report.Backlog). Take the larger value of this measuring period and
	// the previous one, because the store's report can arrive one period before its delayed answers do.
	unexplained := delay{late: d.late - max(p.present.backlog, p.previous.backlog), disk: d.disk}
	if p.history, p.attacks = p.history<<1, p.attacks<<1; slow && unexplained.large() {
		if p.history&2 == 0 && unexplained.late >= attackMin {
			p.attacks |= 1
		}
		p.history |= 1
		p.slowest, p.pause = d, max(p.present.pause, p.previous.pause)
	}
	p.suspected = max(bits.OnesCount8(p.history), bits.OnesCount32(p.attacks)) >= suspectPeriods || p.suspected && p.history != 0
}

// doubted reports whether this store joins the vote against the peer once another store suspects it. There are two reasons:
//
//   - The peer has not answered in time for some periods. Otherwise a slow store would count as healthy again when its link gets so bad
//     that no answers arrive.
//   - The peer lacks only one slow period to be suspected. Each observer loses different packets, so the verdict would
//     otherwise wait for the observer that happens to see the fewest delays.
func (p *peer) doubted() bool {
	return p.unanswered >= suspectPeriods || bits.OnesCount8(p.history) >= suspectPeriods-1
}

// setSick moves the store between the states Well, Sick and Recovering. The parameter sick is true if a majority currently votes that the
// store is sick. setSick reports whether the state has changed.
func (p *peer) setSick(now time.Duration, sick bool) (changed bool) {
	before := p.state
	switch {
	case sick && p.state != Sick:
		if p.state == Well && now-p.since > probationMax {
			p.probation = 0
		}
		p.state, p.probation = Sick, min(max(2*p.probation, probationMin), probationMax)
	case !sick && p.state == Sick && now-p.since >= sickMin:
		p.state = Recovering
	case p.state == Recovering && now-p.since >= p.probation:
		p.state = Well
	}
	if p.state != before {
		p.since = now
	}
	return p.state != before
}
