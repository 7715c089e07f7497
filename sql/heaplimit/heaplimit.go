// Package heaplimit keeps statements from filling the heap of the process.
//
// Sessions account for most of their memory (memory.Pool), but not for every allocation. So the process also reports the real size of its
// heap to [Observe]. The response grows with that size:
//
//	above 7/8 of the limit     caches are emptied, and requests of 4 MiB or more fail
//	each further 1/32          the statement with the largest account is cancelled
//	above the limit            all requests fail
//	above 17/16 of the limit   all sessions end, and only superusers can log in until the heap is below the limit
//
// The Go runtime cannot tell which session holds the memory. But the memory without an account usually consists of copies of values that
// have one. The last step handles the other cases. It replaces the kernel's OOM killer, which would also stop the replicas of the node.
//
// The state is global, because all nodes of a process share one heap. All functions are safe for concurrent use.
package heaplimit

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// heap is the state of the process.
var heap regulator

type regulator struct {
	// refused is the size from which requests fail. It is 0 while the heap has room.
	refused atomic.Int64
	// limit is the last one that was observed, or 0.
	limit atomic.Uint64
	// overflowed is the result of Overflowed.
	overflowed atomic.Bool

	mu sync.Mutex
	// floor is the smallest size of the heap since the last overflow.
	floor uint64
	// dropped is the smallest size of the heap since the caches were last dropped. It is 0 while the heap has room.
	dropped uint64
	holders map[*Holder]struct{}
}

// Observe reports the live size of the heap and its limit, in bytes. The process calls it after each garbage collection.
func Observe(live, limit uint64) { heap.observe(live, limit) }

func (r *regulator) observe(live, limit uint64) {
	r.limit.Store(limit)
	switch {
	case live > limit:
		r.refused.Store(1)
	case live > limit/8*7:
		r.refused.Store(4 << 20)
	default:
		r.refused.Store(0)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// The heap can stay large without sessions, for example if the limit is too low. Those of superusers then end only if it grows further.
	r.floor = min(r.floor, live)
	overflows := live > max(limit, r.floor)+limit/16
	if overflows {
		r.floor = live
	}
	r.overflowed.Store(live > limit+limit/16 || live > limit && r.overflowed.Load())
	// Filling the caches again takes memory, too. So they are dropped again only after the heap has grown.
	near := r.refused.Load() != 0
	r.dropped = min(r.dropped, live)
	drops := near && live > r.dropped+limit/32
	cancels := drops && (r.dropped != 0 || live > limit) // the first drop may be enough
	if drops {
		r.dropped = live
	} else if !near {
		r.dropped = 0
	}
	for h := range r.holders {
		if drops {
			h.DropCaches()
		}
		if overflows {
			h.EndSessions()
		} else if cancels {
			h.CancelLargest()
		}
	}
}

// Holder frees the memory of a node. Observe calls its functions under a mutex, so that none runs after it was removed. They must not
// call Observe or Register, or wait for a session.
type Holder struct {
	// DropCaches drops what the node can compute or read again.
	DropCaches func()
	// CancelLargest cancels the running statement whose session has the most memory.
	CancelLargest func()
	EndSessions   func()
}

// Register makes Observe use a holder, until remove is called.
func Register(h Holder) (remove func()) { return heap.register(h) }

func (r *regulator) register(h Holder) (remove func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.holders == nil {
		r.holders = map[*Holder]struct{}{}
	}
	r.holders[&h] = struct{}{}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.holders, &h)
	}
}

// Overflowed reports whether the sessions were ended, and the heap has been above its limit ever since. It becomes true before they end.
func Overflowed() bool { return heap.overflowed.Load() }

// Limit returns the limit of the heap in bytes. It is math.MaxInt64 in a process that does not watch its heap.
func Limit() uint64 { return cmp.Or(heap.limit.Load(), math.MaxInt64) }

// Near reports whether the heap is near its limit, so that requests may fail. It costs one atomic load.
func Near() bool { return heap.refused.Load() != 0 }

// Request returns Err if the caller must not allocate n bytes. It is for large allocations (types.LargeBytes).
func Request(n int64) error {
	if heap.refuses(n) {
		return Err()
	}
	return nil
}

func (r *regulator) refuses(n int64) bool {
	from := r.refused.Load()
	return from != 0 && n >= from
}

// Refusal is the value with which types.AppendText panics if memory is short. Package guard turns it into an error of the statement.
type Refusal struct{}

// Err returns a new error with the SQLSTATE 53200.
func Err() *sqlstate.Error {
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").WithDetail("The heap of the node is close to its limit.")
}
