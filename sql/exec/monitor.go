package exec

import (
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/heaplimit"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Monitor accounts for the memory of one query against a Pool.
//
// The operators of a query call Grow before they allocate and Shrink when they release. Close returns the rest. Grow takes memory
// from the pool in blocks, so the shared counter is updated rarely. Only one goroutine at a time may use a Monitor. A Pool is
// safe for concurrent use.
//
// A Monitor counts estimates of the memory that grows with the data: hash tables, sort buffers, stored rows and write sets. It
// does not count fixed buffers such as one batch per operator. Large results of functions are counted in the session's Pool (see
// Pool.Made).
type Monitor struct {
	pool *Pool
	used int64
	got  int64 // bytes taken from the pool
	// limit is the limit of this query in bytes. 0 means that only the pool limits it.
	limit int64
	peak  int64
}

// Pool is memory that several users share. The node has a pool, each role has a share of it, and each session has a share of its
// role's.
//
//	node ── role ── session ── Monitor, Monitor, ...
//
// A part of the pool is reserved for shares below smallShareBytes, so that small statements succeed as long as there is any
// memory.
type Pool struct {
	quota  quota // in bytes
	values values
}

const (
	// firstBlockBytes is the size of the first block that a Monitor takes from its Pool. Later blocks grow with its use, up to
	// poolBlockBytes.
	firstBlockBytes = 16 << 10
	poolBlockBytes  = 256 << 10
	// smallShareBytes is the size up to which a share may always grow if the node has the memory.
	smallShareBytes = 4 * poolBlockBytes
	// rolePart and sessionPart are the values of quota.part for the shares of roles and sessions.
	rolePart    = 0.75
	sessionPart = 0.5
)

// NewPool returns a pool of limitBytes, which must be positive.
func NewPool(limitBytes int64) *Pool {
	invariant.Check(limitBytes > 0, "a pool of memory lacks its limit")
	return &Pool{quota: quota{limit: limitBytes, smallMax: smallShareBytes}}
}

// RoleShare returns the share of a role in the node's pool.
func (p *Pool) RoleShare() *Pool { return p.share(rolePart) }

// SessionShare returns the share of a session in the share of its role.
func (p *Pool) SessionShare() *Pool { return p.share(sessionPart) }

func (p *Pool) share(part float64) *Pool {
	return &Pool{quota: quota{parent: &p.quota, part: part}}
}

// Used returns the number of bytes taken by all monitors.
func (p *Pool) Used() int64 { return p.quota.used.Load() }

// grow takes n bytes. If there is not enough memory, it stops counting values that have been garbage-collected and tries again.
func (p *Pool) grow(n int64) error {
	if n >= types.LargeBytes { // the heap may be full although the pool is not
		if err := heaplimit.Request(n); err != nil {
			return err
		}
	}
	limit, ok := p.quota.take(n)
	if !ok && p.collect(n) {
		limit, ok = p.quota.take(n)
	}
	if !ok {
		return outOfMemory(n, limit)
	}
	return nil
}

// NewMonitor returns a monitor of a pool. limitBytes is the monitor's own limit, 0 for none.
func NewMonitor(p *Pool, limitBytes int64) *Monitor {
	invariant.Check(p != nil, "a memory account lacks its pool")
	return &Monitor{pool: p, limit: limitBytes}
}

// Grow accounts for n more bytes. If a limit is reached, it returns an error (53200) and accounts for nothing.
func (m *Monitor) Grow(n int64) error {
	used := m.used + n
	if m.limit > 0 && used > m.limit {
		return outOfMemory(n, m.limit)
	}
	if used > m.got {
		// The first block is small, because each nested statement has its own Monitor.
		block := min(max(m.got, firstBlockBytes), poolBlockBytes)
		need := (used - m.got + block - 1) / block * block
		if err := m.pool.grow(need); err != nil {
			return err
		}
		m.got += need
	}
	m.used = used
	m.peak = max(m.peak, used)
	return nil
}

// room returns approximately how many more bytes Grow accepts.
func (m *Monitor) room() int64 {
	room, _ := m.pool.quota.room(false)
	if m.limit > 0 {
		room = min(room, m.limit-m.used)
	}
	return room
}

func outOfMemory(n, limit int64) error {
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").
		WithDetail("Failed on request of size %d: the limit is %d bytes.", n, max(limit, 0)).
		WithHint("A session may use at most half of the query memory that other sessions leave free. The server option --max-sql-memory sets the total.")
}

// monitorSpareBytes is the unused memory that a Monitor keeps when it returns memory to the pool.
const monitorSpareBytes = 16 * poolBlockBytes

// Shrink releases n bytes.
func (m *Monitor) Shrink(n int64) {
	m.used -= n
	if spare := m.got - max(m.used, 0); spare > 2*monitorSpareBytes {
		back := (spare - monitorSpareBytes) / poolBlockBytes * poolBlockBytes
		m.pool.quota.give(back)
		m.got -= back
	}
}

// Used returns the number of bytes accounted for at present.
func (m *Monitor) Used() int64 { return m.used }

// Peak returns the maximum of Used so far.
func (m *Monitor) Peak() int64 { return m.peak }

// Close returns all memory to the pool. The monitor may be used again.
func (m *Monitor) Close() {
	m.pool.quota.give(m.got)
	m.used, m.got, m.peak = 0, 0, 0
}
