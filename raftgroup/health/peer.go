package health

import (
	"cmp"
	"math/bits"
	"time"
)

const (
	// A delay is large if the answers are lateMin late, or if a sync takes syncMin. Healthy machines reach lower values now and then.
	lateMin = 20 * time.Millisecond
	syncMin = 100 * time.Millisecond
	// A round trip to another region is never late below remoteRoundTrip, because routes between regions change. Each round trip is late
	// above roundTripMax, because no distance on earth explains it.
	remoteRoundTrip = 150 * time.Millisecond
	roundTripMax    = 400 * time.Millisecond
	// suspectPeriods is the number of slow periods, among the last eight, from which a store is suspected.
	suspectPeriods = 3
	// An attack is a delay of at least attackMin after a period that was not slow. A store is also suspected after suspectPeriods of
	// them in 32 periods. This finds a process that stops for half a second every few seconds.
	attackMin = 100 * time.Millisecond
	// sickMin is the shortest time in the state Sick. It lets the leases leave even if one vote wavers, as it does when packets are lost.
	sickMin = 3 * time.Second
)

// peer is a Monitor's knowledge of one store.
type peer struct {
	Member
	// report is the last one, which has arrived at the time reported. It is zero before the first one.
	report   Report
	reported time.Duration
	// shortest is the shortest round trip so far. It stands for the store's distance.
	shortest          time.Duration
	present, previous measures
	// fastest has measures.fastest of the last periods.
	fastest [8]time.Duration

	// history has a bit for each of the last periods with an answer, which is set if the store was slow. Silence alone is no
	// evidence: it is the matter of package storeliveness. unanswered is the number of periods since the last answer.
	history    uint8
	unanswered int
	// attacks is like history, but has only the periods in which an attack has begun.
	attacks uint32
	// suspected stays set until history is zero.
	suspected bool
	// slowest and pause are from the last slow period.
	slowest delay
	pause   time.Duration

	// state has begun at the time since. probation is the duration of the present or last recovery.
	state            State
	since, probation time.Duration
}

// measures has the observations of one period.
type measures struct {
	answers    int
	roundTrips time.Duration // their sum
	fastest    time.Duration // their minimum, or zero
	// These are the maxima of the reports.
	diskDelay, pause, backlog time.Duration
}

// delay is the time that a write has to wait for a store without good reason.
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

// delay returns the delay in the present period, which must have an answer. usual is the round trip that the store's distance explains.
// It uses the mean and not the median, because lost packets and pauses delay only some of the answers.
func (p *peer) delay(usual time.Duration, remote bool) delay {
	expected := min(2*usual, roundTripMax)
	if remote {
		expected = max(expected, remoteRoundTrip)
	}
	return delay{late: max(0, p.present.roundTrips/time.Duration(p.present.answers)-expected), disk: p.present.diskDelay}
}

// notePeriod adds the present period to the history. slow is the result of the comparison with the other stores.
func (p *peer) notePeriod(d delay, slow bool) {
	// The report of a backlog may arrive before the answers that it delays.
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

// setSick applies the result of a vote. It reports whether the state has changed.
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
