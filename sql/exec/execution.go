package exec

import (
	"context"
	"log/slog"
	"reflect"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
)

// Env is the part of the context that all executions of a session share. No exported field may be nil, or change after the first
// call of NewContext.
type Env struct {
	run.Env
	write.Session
	// Remote encodes and runs the programs for pushdown.
	Remote *scan.RemoteScans

	checked bool
}

// Context holds what an execution depends on besides the plan. Env.NewContext is its only constructor, so every way to run a plan
// has the same checks and limits. The caller may set the optional fields before the execution starts.
type Context struct {
	run.Context
	write.Options
	// Show begins the result of a step with plan.PhysStep.Shown, and returns the sink for its rows. If Show is nil, they are discarded.
	Show func(step *plan.Physical) (Sink, error)
	// Observer is told about the execution of its plan. It may be nil.
	Observer *Observer

	remote *scan.RemoteScans
}

// NewContext returns the context for one execution. It panics if a required field of e or st is nil, because a missing check or
// limit must not go unnoticed.
func (e *Env) NewContext(st run.Statement) Context {
	if !e.checked {
		e.check()
	}
	return Context{Context: e.Env.NewContext(st), Session: &e.Session, remote: e.Remote}
}

// check finds the fields by reflection, so that it also covers those that are added later.
func (e *Env) check() {
	e.checked = true
	v := reflect.ValueOf(e).Elem()
	for _, f := range reflect.VisibleFields(v.Type()) {
		invariant.Check(!f.IsExported() || f.Anonymous || !v.FieldByIndex(f.Index).IsZero(), "exec.Env.%s is nil", f.Name)
	}
}

// Writes returns the state for checks and triggers that run after their statements, such as those of write.Deferred.
func (c *Context) Writes(ctx context.Context) *write.State {
	r := &execution{}
	r.start(ctx, c, &plan.Physical{})
	return &r.writes
}

// execution is one run of a plan, with the state of each package of operators.
type execution struct {
	run.State
	c      *Context
	scans  scan.State
	writes write.State
	ctes   map[*plan.PCTE]*cteState
	subs   []*subState
	// nearest is the innermost sort by distance that is reading its input, or nil.
	nearest *nearestOp
	// affected is the number of rows that the statement itself has changed.
	affected int64
}

// start prepares r for an execution. An earlier one must have had the same plan.
func (r *execution) start(ctx context.Context, c *Context, p *plan.Physical) {
	r.c, r.Context, r.Ctx, r.Eval, r.Plan = c, &c.Context, ctx, c.Eval, p
	r.Eval.Ctx = ctx
	r.scans.Start(&r.State, c.remote, r)
	r.writes.Start(&r.State, &c.Options)
}

// Sorted implements search.Sorter.
func (r *execution) Sorted(in run.Operator, n *plan.PSort) run.Operator {
	return newSort(&r.State, in, n)
}

// Candidates implements scan.Engine.
func (r *execution) Candidates(n *plan.PTableScan) (*vectorindex.Result, error) {
	return r.nearest.search(n)
}

// Radius implements scan.Engine.
func (r *execution) Radius() float64 { return r.nearest.invertedRadius() }

// NewRemoteScans returns the runner for the programs of scans. It accounts for its memory in the given pool.
func NewRemoteScans(registry *expr.Registry, pool *memory.Pool, log *slog.Logger) *scan.RemoteScans {
	return scan.NewRemoteScans(registry, pool, log, func(r *run.State, n *plan.PAggregate) scan.Grouper { return newAgg(r, nil, n) })
}

func (r *execution) closeSubqueries() {
	for _, s := range r.subs {
		if s != nil {
			s.close()
		}
	}
}

func (r *execution) close() {
	r.Eval.ForgetArrays()
	r.closeSubqueries()
	for _, s := range r.ctes {
		s.close()
	}
	r.Release()
}
