package sql

import (
	"time"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file executes point statements, which access one row by primary key (exec.Point). They have the same context as other
// statements, but no operators and no cursor. The session keeps the state that an execution needs for each plan, and reuses it.

// pointPath contains the state of a session for point statements. They are never suspended or nested, so they can share one
// context and one memory account.
type pointPath struct {
	ctx    exec.Context
	mem    *exec.Monitor
	states map[*compiled]*exec.PointState
}

// pointStatesMax is the maximum number of plans for which a session keeps state. When it is exceeded, all state is discarded.
// Most applications have few statements. If an application generates new ones all the time, no policy helps.
const pointStatesMax = 128

// isPoint reports whether a portal can be executed as a point statement. With a row limit of 1, the portal would be suspended,
// which requires a cursor. The figures of auto_explain.log_analyze require operators.
func (s *Session) isPoint(p *portal, rowsMax int64) bool {
	return p.compiled.point != nil && rowsMax != 1 && !(s.vars.AutoExplain.Analyze && s.explains())
}

// state returns the state for executing a plan.
func (pp *pointPath) state(c *compiled) *exec.PointState {
	st := pp.states[c]
	if st == nil {
		if pp.states == nil || len(pp.states) >= pointStatesMax {
			pp.states = make(map[*compiled]*exec.PointState)
		}
		st = new(exec.PointState)
		pp.states[c] = st
	}
	return st
}

// runPoint executes a point statement completely.
func (s *Session) runPoint(p *portal, x execution) error {
	pp := &s.point
	if pp.mem == nil {
		pp.mem = exec.NewMonitor(s.memory, 0)
	}
	pp.ctx = s.newExecContext(s.txn.kv, s.evalContext(p.params), pp.mem)
	var sink exec.Sink
	if p.columns != nil {
		if err := s.client.BeginRows(p.columns, p.formats); err != nil {
			return err
		}
		sink = (*pointSink)(s)
	}
	c := p.compiled
	var start time.Time
	if s.explains() {
		start = time.Now()
	}
	n, err := c.point.Run(&s.ctx, pp.state(c), &pp.ctx, sink)
	pp.mem.Close()
	if err != nil {
		// The state may be inconsistent after an error, so discard it.
		delete(pp.states, c)
		return err
	}
	if !start.IsZero() {
		s.logPlan(c, p.text, false, time.Since(start), nil)
	}
	tag := Tag{Name: "SELECT", Count: n, HasCount: true}
	if c.plan.Kind != plan.KindSelect {
		tag = planTag(c.plan, 0, n)
	}
	p.done, p.tag = true, tag
	return s.finishStatement(tag, x)
}

// pointSink sends the row of a point statement to the client.
type pointSink Session

// Rows implements exec.Sink.
func (k *pointSink) Rows(b *types.Batch) error { return k.client.Batch(b, 0, b.Len()) }
