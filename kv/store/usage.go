package store

import (
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv/liveness"
)

// Processors describes the processors of a node. The load of its ranges is only an estimate, and leaves out SQL and the work of
// followers. So the measured time decides whether the node is short of processors.
type Processors struct {
	// Count is the number of processors that the node may use.
	Count int
	// Times returns how long the threads of the process have run, and how long they have waited for a processor. If it is nil or
	// returns zeros, placement.Config.BusyLoad applies.
	Times func() (ran, waited time.Duration)
	// Backlog is raftgroup.Config.Backlog.
	Backlog func() time.Duration
	// Machine is the same for nodes that share their processors, or 0.
	Machine uint64
	// Spend is called with the estimated CPU time of each batch, so that a test in virtual time can simulate processors. It may block.
	// It may be nil.
	Spend func(time.Duration)
}

// usageInterval is the time between two calls of Processors.Times, which reads a file for each thread.
const usageInterval = 3 * time.Second

// usage measures how busy the node's processors are. It is safe for concurrent use, but only one goroutine may call update.
type usage struct {
	// at, ran and waited are the last reading.
	at          time.Time
	ran, waited time.Duration

	mu  sync.Mutex
	now pressure
}

// pressure has liveness.Load.Usage, and the fields Saturated and Stuck of placement.Range.
type pressure struct {
	fraction  float64
	saturated bool
	stuck     time.Duration
}

func (u *usage) get() pressure {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.now
}

// relieved records a move or a split by load that has added no work.
func (u *usage) relieved() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.now.stuck = 0
}

// update takes a reading if one is due. load is that of the store.
func (u *usage) update(now time.Time, cfg *Config, load float64) {
	period := now.Sub(u.at)
	if period < usageInterval {
		return
	}
	first, ranBefore, waitedBefore := u.at.IsZero(), u.ran, u.waited
	if u.at = now; cfg.Processors.Times != nil {
		u.ran, u.waited = cfg.Processors.Times()
	}
	if first {
		return
	}
	ran, waited := max(u.ran-ranBefore, 0).Seconds(), max(u.waited-waitedBefore, 0).Seconds() // the times of a thread end with it
	available := period.Seconds() * float64(max(cfg.Processors.Count, 1))
	fraction := ran / available

	u.mu.Lock()
	defer u.mu.Unlock()
	p := &u.now
	if p.saturated = waited >= available/2; p.saturated {
		fraction = max(fraction, waited/(ran+waited)) // other programs may take the rest
	}
	p.fraction += min(period.Seconds()/loadWindow.Seconds(), 1) * (fraction - p.fraction)
	if p.stuck += period; !cfg.Placement.Short(liveness.Load{CPU: load, Usage: p.fraction}) {
		p.stuck = 0
	}
}
