package storeliveness

import (
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file tells a starved store from a dead one. A store may always keep a promise for longer than it was asked to. So none of
// this affects safety.

const (
	// lateMemory is how long a late heartbeat is remembered, at least.
	lateMemory = 30 * time.Second
	// lateFactor is the ratio between the delay that a store tolerates and the longest one that it has seen recently.
	lateFactor = 8
)

// peak is the greatest duration of the last one or two periods of lateMemory. Times are results of hlc.Clock.Elapsed.
type peak struct {
	began         int64
	present, last time.Duration
}

func (p *peak) note(now int64, d time.Duration) {
	p.get(now)
	p.present = max(p.present, d)
}

func (p *peak) get(now int64) time.Duration {
	switch age := time.Duration(now-p.began) * time.Microsecond; {
	case age >= 2*lateMemory:
		*p = peak{began: now}
	case age >= lateMemory:
		*p = peak{began: p.began + lateMemory.Microseconds(), last: p.present}
	}
	return max(p.present, p.last)
}

// lateness returns by how much an event at the time now is late, if it is due every Config.Interval and last happened at before.
// It ignores a delay that patience could not have covered. Such a pause would only slow down the next fail-over.
func (m *Manager) lateness(before, now int64) time.Duration {
	gap := time.Duration(now-before) * time.Microsecond
	if before == 0 || m.cfg.Interval == 0 || gap > 2*(m.cfg.Duration+m.cfg.Interval) {
		return 0
	}
	return max(0, gap-m.cfg.Interval)
}

// noteArrivalLocked records a heartbeat. A silence that has ended the support does not count as a delay, because a partition of the
// network has the same effect. If the sender was starved, its report says so.
func (m *Manager) noteArrivalLocked(p *peerState, msg *Message) {
	now := m.cfg.Clock.Elapsed()
	if !p.disconnected && !p.given.withdrawing {
		p.late.note(now, m.lateness(p.arrived, now))
	}
	p.arrived, p.disconnected, p.asks = now, false, msg.Until != 0 && now >= p.refusedUntil
	if msg.Report != nil {
		p.pause = msg.Report.Pause
	}
}

// patienceLocked returns for how long this store keeps an expired promise, because heartbeats have recently been late. A
// short partition also makes them late, so the limit keeps the failover in the next partition below 2.5 seconds.
func (m *Manager) patienceLocked(p *peerState) time.Duration {
	if p.disconnected || !p.asks {
		return 0
	}
	late := max(p.late.get(m.cfg.Clock.Elapsed()), p.pause)
	return min(max(0, lateFactor*late-m.cfg.Duration), m.cfg.Duration)
}

// Lateness returns the longest recent delay of heartbeats from the most punctual store that this one supports. If the heartbeats of
// all stores are late, this process is probably starved.
func (m *Manager) Lateness() (least time.Duration) {
	now, found := m.cfg.Clock.Elapsed(), false
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.mu.peers {
		if late := p.late.get(now); p.arrived != 0 && !p.disconnected && !p.given.withdrawing && (!found || late < least) {
			least, found = late, true
		}
	}
	return least
}

// extend keeps the promise for d longer, but for no more than limit since the last grant.
func (p *promise) extend(d, limit time.Duration) {
	d = min(d, limit-p.excused)
	if d > 0 && p.epoch != 0 && !p.withdrawing {
		p.excused += d
		p.until = p.until.Add(d)
	}
}

// Excuse extends promises after this process has not run for some time, because heartbeats of other stores may be waiting to be
// read. Without a heartbeat, a promise is extended by at most twice Config.Duration. So a silent store is also noticed on a busy
// machine.
func (m *Manager) Excuse(pause time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.mu.peers {
		if !p.disconnected {
			p.given.extend(pause, 2*m.cfg.Duration)
		}
	}
}

// followSkipsLocked extends the promises by the time that a test has skipped, in which no store could send a heartbeat. Otherwise,
// each skip would cause elections in all ranges. To keep a promise longer is always safe. The support that this store has received
// does expire, until the next heartbeat is answered. The caller must read its time first. Otherwise, it could see a
// skip that the promises do not include yet.
func (m *Manager) followSkipsLocked() {
	d := m.cfg.Clock.Time().Skipped() - m.mu.skipped
	if d == 0 {
		return
	}
	m.mu.skipped += d
	limit := m.cfg.Clock.Peek().Add(m.cfg.Duration)
	for _, p := range m.mu.peers {
		if p.disconnected {
			continue // its process has died
		}
		for _, ts := range []*hlc.Timestamp{&p.given.until, &p.lastHeard, &p.lastEcho, &p.first} {
			if *ts != 0 {
				*ts = max(*ts, min(ts.Add(d), limit))
			}
		}
	}
}

// Disconnected says that the connection with the heartbeats of a store has ended, as it does when the process dies. Until the next
// heartbeat, the promise to this store is not extended.
func (m *Manager) Disconnected(store keys.StoreID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.mu.peers[store]; p != nil {
		p.disconnected = true
	}
}
