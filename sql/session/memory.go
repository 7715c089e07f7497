package session

import (
	"sync"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
)

// A session accounts for all its memory with its share of the node's pool (exec.Pool):
//
//	statements                 one exec.Monitor for each execution
//	large results of functions Pool.Made, until the garbage collector frees them
//	messages, syntax trees     ReserveMessage and ReserveSyntax
//	state between statements   Retain

// roleShares are the shares of roles in the node's memory for queries. Roles without sessions have none.
type roleShares struct {
	mu     sync.Mutex
	shares map[catalog.ID]*roleShare
}

type roleShare struct {
	pool     *exec.Pool
	sessions int
}

// join returns the share of a role for one more session.
func (r *roleShares) join(role catalog.ID, node *exec.Pool) *exec.Pool {
	r.mu.Lock()
	defer r.mu.Unlock()
	share := r.shares[role]
	if share == nil {
		if r.shares == nil {
			r.shares = map[catalog.ID]*roleShare{}
		}
		share = &roleShare{pool: node.RoleShare()}
		r.shares[role] = share
	}
	share.sessions++
	return share.pool
}

// leave undoes join.
func (r *roleShares) leave(role catalog.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	share := r.shares[role]
	share.sessions--
	if share.sessions == 0 {
		delete(r.shares, role)
	}
}

// Memory is a session's share of the node's memory.
type Memory struct {
	Pool *exec.Pool
	// message accounts for the client's message, and syntax for the syntax trees of its statements.
	message, syntax *exec.Monitor
	// retained accounts for the part of retainedBytes above retainedFreeBytes. So idle sessions need nothing from the pool.
	retained      *exec.Monitor
	retainedBytes int64
}

func (m *Memory) open(role *exec.Pool) {
	m.Pool = role.SessionShare()
	m.message, m.syntax, m.retained = m.NewMonitor(), m.NewMonitor(), m.NewMonitor()
}

func (m *Memory) close() {
	m.retained.Close()
	m.message.Close()
	m.syntax.Close()
	m.Pool.Forget()
}

// NewMonitor returns the account for one execution. The caller must close it.
func (m *Memory) NewMonitor() *exec.Monitor { return exec.NewMonitor(m.Pool, 0) }

// Retain accounts for n more bytes that the session keeps between statements: settings, prepared statements, portals, savepoints,
// locks and notifications. If the pool is exhausted, it returns 53200 and accounts for nothing. A negative n releases memory.
func (m *Memory) Retain(n int64) error {
	before, after := max(m.retainedBytes-retainedFreeBytes, 0), max(m.retainedBytes+n-retainedFreeBytes, 0)
	if after > before {
		if err := m.retained.Grow(after - before); err != nil {
			return err
		}
	} else {
		m.retained.Shrink(before - after)
	}
	m.retainedBytes += n
	return nil
}

// ReserveMessage accounts for a message of n bytes before it is read. The memory includes the read buffer and the copy of the
// message from which statements are made. Call it with 0 to release the memory.
func (m *Memory) ReserveMessage(n int) error {
	m.message.Close()
	return m.message.Grow(2 * int64(n))
}

// ReserveSyntax reserves n bytes for the syntax trees of a text, instead of those of the previous one.
func (m *Memory) ReserveSyntax(n int64) error {
	m.syntax.Close()
	if n == 0 {
		return nil
	}
	return m.syntax.Grow(n)
}

const (
	retainedFreeBytes = 64 << 10
	// Estimated sizes of prepared statements, portals, savepoints and notifications, without their texts.
	preparedBytes     = 4 << 10
	PortalBytes       = 1 << 10
	SavepointBytes    = 400
	NotificationBytes = 200
	// planFactor is the estimated ratio of the size of a plan to the size of its text.
	planFactor = 20
)

// PreparedSize returns the estimated memory of a prepared statement or a plan with the given text.
func PreparedSize(text string) int64 { return preparedBytes + planFactor*int64(len(text)) }
