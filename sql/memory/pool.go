package memory

import (
	"sync"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/heaplimit"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Pool is memory that several accounts share: that of a node, or the share of a role or a session. It is safe for concurrent use.
type Pool struct {
	quota  Quota // in bytes
	values values

	mu sync.Mutex
	// roles has the shares of the roles that have sessions. Guarded by mu.
	roles map[uint32]*Pool
	// sessions counts the sessions of a role. Guarded by mu of the node's pool.
	sessions int
}

const (
	// SmallShareBytes is the size up to which a share may always grow if the node has the memory. A part of the node's pool is reserved
	// for such shares, so that small statements succeed.
	SmallShareBytes = 1 << 20
	// rolePart and sessionPart are the values of Quota.part for the shares of roles and sessions.
	rolePart    = 0.75
	sessionPart = 0.5
)

// NewPool returns a pool of limitBytes, which must be positive.
func NewPool(limitBytes int64) *Pool {
	invariant.Check(limitBytes > 0, "a pool of memory lacks its limit")
	return &Pool{quota: Quota{limit: limitBytes, smallMax: SmallShareBytes}, roles: map[uint32]*Pool{}}
}

// RoleShare returns the share of a role in the node's pool.
func (p *Pool) RoleShare() *Pool { return p.share(rolePart) }

// SessionShare returns the share of a session in the share of its role.
func (p *Pool) SessionShare() *Pool { return p.share(sessionPart) }

// Join returns the share of a new session of a role in the node's pool. The session calls leave after it has closed its accounts.
func (p *Pool) Join(role uint32) (session *Pool, leave func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.roles[role] == nil {
		p.roles[role] = p.RoleShare()
	}
	share := p.roles[role]
	share.sessions++
	session = share.SessionShare()
	return session, func() {
		session.Forget()
		p.mu.Lock()
		defer p.mu.Unlock()
		if share.sessions--; share.sessions == 0 {
			delete(p.roles, role)
		}
	}
}

// Limit bounds the share of a session, and that of its role, by percentages of the node's pool. The session keeps what it has.
func (p *Pool) Limit(sessionPercent, rolePercent int64) {
	q := &p.quota
	if all := q.Limit(); q.most.Load() != all/100*sessionPercent || q.parentMost.Load() != all/100*rolePercent {
		q.most.Store(all / 100 * sessionPercent)
		q.parentMost.Store(all / 100 * rolePercent)
	}
}

func (p *Pool) share(part float64) *Pool {
	return &Pool{quota: Quota{parent: &p.quota, part: part}}
}

// Used returns the number of bytes taken by all accounts and values.
func (p *Pool) Used() int64 { return p.quota.used.Load() }

// grow takes n bytes. If there is not enough memory, it stops counting values that have been garbage-collected and tries again.
func (p *Pool) grow(n int64) error {
	if n >= types.LargeBytes { // the heap may be full although the pool is not
		if err := heaplimit.Request(n); err != nil {
			return err
		}
	}
	limit, ok := p.quota.Take(n)
	if !ok && p.collect(n) {
		limit, ok = p.quota.Take(n)
	}
	if !ok {
		return outOfMemory(n, limit)
	}
	return nil
}

func outOfMemory(n, limit int64) error {
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").
		WithDetail("Failed on request of size %d: the limit is %d bytes.", n, max(limit, 0)).
		WithHint("A session may use at most half of the query memory that other sessions leave free, within spanlite.memory_share and spanlite.role_memory_share. The server option --max-sql-memory sets the total.")
}
