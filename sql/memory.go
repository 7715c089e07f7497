package sql

import (
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/types"
)

// A session accounts for all its memory with its share of the node's pool (exec.Pool):
//
//	statements                 one exec.Monitor for each execution
//	large results of functions Pool.Made, until the garbage collector frees them
//	messages, syntax trees     ReserveMessage and parse
//	state between statements   retained

// roleShares are the shares of roles in the node's memory for queries. Roles without sessions have none.
type roleShares struct {
	mu     sync.Mutex
	shares map[catalog.ID]*roleShare
}

type roleShare struct {
	pool     *exec.Pool
	sessions int
}

// resources are the session's shares of the node's memory and temporary disk space.
type resources struct {
	memory *exec.Pool
	temp   *exec.TempSpace
	// retained accounts for the state that the session keeps between statements.
	retained retained
	// reserveWrites is holdInTxn as a function value, which transactions need.
	reserveWrites func(n int64) error
	// message accounts for the client's message, and syntax for the syntax trees of its statements.
	message, syntax *exec.Monitor
}

// openMemory creates the session's share of the pool.
func (s *Session) openMemory() {
	r := &s.srv.roleShares
	r.mu.Lock()
	defer r.mu.Unlock()
	share := r.shares[s.loginUserID]
	if share == nil {
		if r.shares == nil {
			r.shares = map[catalog.ID]*roleShare{}
		}
		share = &roleShare{pool: s.srv.cfg.Memory.RoleShare()}
		r.shares[s.loginUserID] = share
	}
	share.sessions++
	s.memory = share.pool.SessionShare()
	s.retained.mem = exec.NewMonitor(s.memory, 0)
	s.message, s.syntax = exec.NewMonitor(s.memory, 0), exec.NewMonitor(s.memory, 0)
	s.vars.Grow = s.retained.grow
	s.reserveWrites = s.holdInTxn
	m := &types.Meter{Interrupted: s.eval.ec.Canceled, Temporary: s.growTemporary}
	if s.memory != nil {
		m.Memory = s.memory
	}
	s.vars.Conversion.Meter = m
}

// holdInTxn accounts for n bytes until the end of the transaction. A negative n releases them earlier.
func (s *Session) holdInTxn(n int64) error {
	if n == 0 {
		return nil
	}
	if err := s.retained.grow(n); err != nil {
		return err
	}
	s.txn.heldBytes += n
	return nil
}

// syntaxMin is the minimum length in bytes of a message whose syntax trees are accounted for.
const syntaxMin = 64 << 10

// tokenBytes is the estimated memory of a token in a syntax tree, including the memory that the parser needs.
const tokenBytes = 100

// reserveSyntax reserves memory for the syntax trees of a text. The next call or the end of the statement releases it.
func (s *Session) reserveSyntax(text string) error {
	s.syntax.Close()
	if len(text) < syntaxMin {
		return nil
	}
	return s.syntax.Grow(tokenBytes * int64(countTokens(text)))
}

// countTokens estimates the number of tokens in a text. Each name, number, quoted string and other character counts as one.
func countTokens(text string) (n int) {
	word := false
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\'':
			if end := strings.IndexByte(text[i+1:], '\''); end >= 0 {
				i += end + 1
			}
			n++
			word = false
		case c == '_' || c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' || c >= 0x80:
			if !word {
				n++
			}
			word = true
		case c > ' ':
			n++
			word = false
		default:
			word = false
		}
	}
	return n
}

// ReserveMessage accounts for a message of n bytes before it is read. The memory includes the read buffer and the copy of the
// message from which statements are made. Call it with 0 to release the memory.
func (s *Session) ReserveMessage(n int) error {
	s.message.Close()
	return s.message.Grow(2 * int64(n))
}

// closeMemory releases all memory of the session.
func (s *Session) closeMemory() {
	s.vars.Grow = nil
	s.retained.mem.Close()
	s.message.Close()
	s.syntax.Close()
	s.memory.Forget()
	r := &s.srv.roleShares
	r.mu.Lock()
	defer r.mu.Unlock()
	if share := r.shares[s.loginUserID]; share != nil {
		if share.sessions--; share.sessions == 0 {
			delete(r.shares, s.loginUserID)
		}
	}
}

// retained accounts for the memory that a session keeps between statements: settings, prepared statements, portals, savepoints
// and notifications. The first retainedFreeBytes are free, so that idle sessions need nothing from the pool.
type retained struct {
	mem   *exec.Monitor
	bytes int64
}

const (
	retainedFreeBytes = 64 << 10
	// Estimated sizes of prepared statements, portals, savepoints, notifications and advisory locks, without their texts.
	preparedBytes     = 4 << 10
	portalBytes       = 1 << 10
	savepointBytes    = 400
	notificationBytes = 200
	advisoryBytes     = 500 // on this node and at the leaseholder
	// planFactor is the estimated ratio of the size of a plan to the size of its text.
	planFactor = 20
)

func preparedSize(text string) int64 { return preparedBytes + planFactor*int64(len(text)) }

// grow accounts for n more bytes. If the pool is exhausted, it returns 53200 and accounts for nothing. A negative n releases
// memory.
func (r *retained) grow(n int64) error {
	before, after := max(r.bytes-retainedFreeBytes, 0), max(r.bytes+n-retainedFreeBytes, 0)
	if after > before {
		if err := r.mem.Grow(after - before); err != nil {
			return err
		}
	} else {
		r.mem.Shrink(before - after)
	}
	r.bytes += n
	return nil
}
