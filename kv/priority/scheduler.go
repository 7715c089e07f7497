package priority

import (
	"cmp"
	"context"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// window is the time between two measurements. One that spans more than windowMax says nothing about the present.
	window, windowMax = 100 * time.Millisecond, time.Second
	// crowd is the number of normal statements, turns and batches in a window that make a node crowded.
	crowd = 10
	// floorShare is the part of the processors that low work always gets. It gets blindShare if their use cannot be measured.
	floorShare, blindShare = 0.03, 0.25
	// chargeMax limits the charge for one turn. A longer one has mostly waited, for example for a lock or its client.
	chargeMax = 50 * time.Millisecond
	// pauseMax limits a pause, however many statements share the budget.
	pauseMax = 2 * time.Second
)

// Config connects a Scheduler with its node.
type Config struct {
	// Processors is the number of processors. Default: all that the process may use.
	Processors int
	// Times returns how long the threads of the process have run, and have waited for a processor. It returns zeros if this is unknown.
	Times func() (ran, waited time.Duration)
	// Awaited reports whether a normal session waits for a lock of the session pid. It must not block.
	Awaited func(pid uint32) bool
}

// Scheduler has the budget of a node. It is safe for concurrent use, and has no goroutine: low work does the measuring.
type Scheduler struct {
	cfg Config
	// yielders is a semaphore for statements that yield. Each step of a heartbeat or a commit waits for all goroutines in the queue of the Go
	// scheduler. The semaphore keeps this queue short, however many statements compute.
	yielders chan struct{}
	// normal counts the normal work in this window. It stops at crowd, so that a busy node only reads it.
	normal atomic.Int32
	// paused is the sum of all pauses.
	paused atomic.Int64

	mu struct {
		sync.Mutex
		// began is the start of the window, used the sum of Config.Times then, and worked the low work since.
		began        time.Time
		used, worked time.Duration
		// wasCrowded and rate are the results of the previous window.
		wasCrowded bool
		rate       float64
		// charged is the sum of all charges. The budget has covered a part of them until updated. Invariant: covered <= charged.
		charged, covered time.Duration
		updated          time.Time
	}
}

// NewScheduler returns the scheduler of a node.
func NewScheduler(cfg Config) *Scheduler {
	cores := min(runtime.GOMAXPROCS(0), runtime.NumCPU()) // the Go scheduler may have more processors than there are cores
	cfg.Processors = cmp.Or(cfg.Processors, cores)
	return &Scheduler{cfg: cfg, yielders: make(chan struct{}, cores)}
}

// Load returns the number of processors of the Go scheduler, and the number of running and runnable goroutines.
func Load() (processors, busy int) {
	samples := []metrics.Sample{
		{Name: "/sched/gomaxprocs:threads"}, {Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"},
	}
	metrics.Read(samples)
	return int(samples[0].Value.Uint64()), int(samples[1].Value.Uint64() + samples[2].Value.Uint64())
}

// yield lets other goroutines run. It needs no context, because a slot is held only until its goroutine is scheduled again. s may be nil.
func (s *Scheduler) yield() {
	if s != nil {
		s.yielders <- struct{}{}
		defer func() { <-s.yielders }()
	}
	runtime.Gosched()
}

// NoteNormal counts a piece of normal work. s may be nil.
func (s *Scheduler) NoteNormal() {
	if s != nil && s.normal.Load() < crowd {
		s.normal.Add(1)
	}
}

// Paused returns the total time for which low work has paused.
func (s *Scheduler) Paused() time.Duration { return time.Duration(s.paused.Load()) }

// updateLocked brings the budget up to date.
func (s *Scheduler) updateLocked() (crowded bool) {
	m, now := &s.mu, time.Now()
	if length := now.Sub(m.began); length >= window {
		ran, waited := s.cfg.Times()
		all := float64(s.cfg.Processors)
		others := max(ran+waited-m.used-m.worked, 0).Seconds() / length.Seconds()
		// The rate rises in steps, because waits that count as low work hide other work.
		if m.rate = max(min(all-2*others, 2*m.rate), floorShare*all); ran == 0 {
			m.rate = blindShare * all
		}
		m.wasCrowded = s.normal.Swap(0) >= crowd && length < windowMax
		m.began, m.used, m.worked = now, ran+waited, 0
	}
	m.covered = min(m.covered+scale(min(now.Sub(m.updated), pauseMax), m.rate), m.charged)
	if m.updated, crowded = now, m.wasCrowded || s.normal.Load() >= crowd; !crowded {
		m.covered = m.charged
	}
	return crowded
}

func scale(d time.Duration, factor float64) time.Duration { return time.Duration(float64(d) * factor) }

func (s *Scheduler) crowded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.updateLocked()
}

// charge counts low work that has just ended. It returns the sum of charges that the budget must cover before its owner continues.
func (s *Scheduler) charge(worked time.Duration) (ticket time.Duration) {
	m := &s.mu
	m.Lock()
	defer m.Unlock()
	worked = min(worked, chargeMax)
	m.worked += worked
	m.charged += min(worked, max(m.covered+scale(pauseMax, m.rate)-m.charged, 0))
	s.updateLocked()
	return m.charged
}

// await pauses until the budget covers a ticket, or until urgent returns true. It returns false if ctx has ended first.
func (s *Scheduler) await(ctx context.Context, ticket time.Duration, urgent func() bool) bool {
	for began := time.Now(); time.Since(began) < pauseMax; {
		s.mu.Lock()
		s.updateLocked()
		left := scale(ticket-s.mu.covered, 1/s.mu.rate)
		s.mu.Unlock()
		if left < turnMax/10 || urgent() {
			break
		}
		if !s.sleep(ctx, min(left, window)) {
			return false
		}
	}
	return true
}

func (s *Scheduler) sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		s.paused.Add(int64(d))
		return true
	case <-ctx.Done():
		return false
	}
}

// RunLow runs low work that cannot pause once it has begun.
func (s *Scheduler) RunLow(ctx context.Context, work func() error) error {
	if !s.await(ctx, s.charge(0), func() bool { return false }) {
		return ctx.Err()
	}
	defer func(began time.Time) { s.charge(time.Since(began)) }(time.Now())
	return work()
}

// Rest pauses a job after a step that has begun at the given time, for at most as long as the step took. The job must hold no locks.
// s may be nil.
func (s *Scheduler) Rest(ctx context.Context, began time.Time) {
	if s == nil {
		return
	}
	worked := min(time.Since(began), chargeMax)
	s.mu.Lock()
	s.mu.worked += worked
	crowded := s.updateLocked()
	pause := scale(worked, min(1/s.mu.rate-1, 1))
	s.mu.Unlock()
	if crowded && pause > 0 {
		s.sleep(ctx, pause)
	}
}
