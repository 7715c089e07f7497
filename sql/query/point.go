package query

import (
	"cmp"
	"time"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/types"
)

// This file executes point statements, which access one row by primary key (exec.Point). They have the same context as other
// statements, but no operators and no cursor. The session keeps the state that an execution needs for each plan, and reuses it.

// pointPath contains the state of a session for point statements. They are never suspended or nested, so they can share one
// context and one memory account.
type pointPath struct {
	ctx    exec.Context
	mem    *memory.Account
	states map[*Plan]*exec.PointState
}

// state returns the state for executing a plan.
func (pp *pointPath) state(c *Plan) *exec.PointState {
	st := pp.states[c]
	if st == nil {
		if pp.states == nil || len(pp.states) >= pointStatesMax {
			pp.states = make(map[*Plan]*exec.PointState)
		}
		st = new(exec.PointState)
		pp.states[c] = st
	}
	return st
}

// pointStatesMax is the maximum number of plans for which a session keeps state. When it is exceeded, all state is discarded.
// Most applications have few statements. If an application generates new ones all the time, no policy helps.
const pointStatesMax = 128

// IsPoint reports whether RunPoint can execute a plan. The figures of auto_explain.log_analyze require operators.
func (ex *Executor) IsPoint(c *Plan) bool {
	return c.point != nil && !(ex.state.Vars.AutoExplain.Analyze && ex.recorder.Explains())
}

// EndsWithWrite reports whether a point statement never has to start over once it has written.
func (c *Plan) EndsWithWrite() bool { return !c.point.ReadsAfterWrite() }

// RunPoint is like Run for a point statement. last is exec.Context.Last.
func (ex *Executor) RunPoint(c *Plan, params []types.Datum, text string, sink exec.Sink, last bool) (int64, error) {
	pp := &ex.point
	if pp.mem == nil {
		pp.mem = ex.state.Memory.NewAccount()
	}
	pp.ctx = ex.newContext(ex.state.Txn.KV, ex.state.EvalContext(params), pp.mem)
	pp.ctx.Last = last
	var start time.Time
	if ex.recorder.Explains() {
		start = time.Now()
	}
	n, err := c.point.Run(ex.state.Ctx, pp.state(c), &pp.ctx, sink)
	pp.mem.Close()
	if err != nil {
		delete(pp.states, c) // the state may be inconsistent
	} else if !start.IsZero() {
		ex.recorder.LogPlan(c.Plan, cmp.Or(c.source, text), false, time.Since(start), nil)
	}
	return n, err
}
