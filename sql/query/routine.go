package query

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// RoutinePlanner implements routine.Planner.
type RoutinePlanner struct{ *Executor }

// Catalog implements routine.Planner.
func (h RoutinePlanner) Catalog() *catalog.Collection { return h.state.Catalog() }

// PlanContext implements routine.Planner.
func (h RoutinePlanner) PlanContext() *bind.Context {
	coll := h.state.Catalog()
	pc := h.planner.Context(coll, nil)
	if h.state.Stable {
		replaceTables(pc, h.withoutNewIndexes(coll))
	}
	return pc
}

// withoutNewIndexes returns a function that hides the indexes which are newer than the snapshot of a stable function. The snapshot
// lacks their entries, whether this transaction or another one has created them.
func (h RoutinePlanner) withoutNewIndexes(coll *catalog.Collection) func(*catalog.Table) *catalog.Table {
	mark := h.env.InnermostMark()
	definedLater := mark != nil && coll.HasChanges() && mark.Precedes(h.state.Txn.LastDefinition)
	seen := map[*catalog.Table]*catalog.Table{nil: nil}
	return func(t *catalog.Table) *catalog.Table {
		if _, ok := seen[t]; !ok {
			if seen[t] = h.atSnapshot(t); definedLater {
				original, _ := coll.Original(t.ID).(*catalog.Table)
				seen[t] = t.WithIndexesOf(h.atSnapshot(original))
			}
		}
		return seen[t]
	}
}

// atSnapshot returns a table without the indexes that other transactions have created since the active snapshot.
func (h RoutinePlanner) atSnapshot(t *catalog.Table) *catalog.Table {
	return t.WithIndexesAt(h.state.Txn.KV.ReadTimestamp())
}

// hidesIndexes reports whether a table of a plan has an index that the running function must not use.
func (h RoutinePlanner) hidesIndexes(c *Plan) bool {
	return h.state.Stable && slices.ContainsFunc(c.Plan.Tables, func(t *catalog.Table) bool {
		present := h.state.Catalog().Table(t.ID)
		return h.atSnapshot(present) != present
	})
}

// Plan implements routine.Planner.
func (h RoutinePlanner) Plan(pc *bind.Context, st ast.Statement, text string) (routine.Plan, error) {
	c, err := h.planner.Optimize(h.state.Catalog(), pc, st)
	if err != nil {
		return nil, err
	}
	if !ast.IsTree(text) {
		c.source = text
	}
	c.private = c.private || h.hidesIndexes(c)
	return c, nil
}

// Fresh implements routine.Planner. The result of a user-defined function stays in the plan of a routine only until the client's
// statement ends or a setting changes. PostgreSQL keeps some of these plans for longer, but plans others at each execution.
func (h RoutinePlanner) Fresh(p routine.Plan) bool {
	c := p.(*Plan)
	return h.planner.Fresh(c) && (c.mayShare() || c.folded == h.planner.now())
}

// Choose implements routine.Planner.
func (h RoutinePlanner) Choose(p routine.Plan, values []types.Datum, st ast.Statement, binder routine.Binder) (routine.Plan, error) {
	generic := p.(*Plan)
	c, _, err := h.planner.ChoosePlan(generic, values, func(answers plan.Answers) (*Plan, error) {
		pc := binder.Context(h.PlanContext())
		pc.Literals = generic.literals
		if pc.Answers = answers; answers == nil {
			for _, v := range values {
				pc.ParamValues = append(pc.ParamValues, v.Clone())
			}
		}
		c, err := h.planner.Optimize(h.state.Catalog(), pc, st)
		if err == nil {
			c.source, c.private = generic.source, c.private || h.hidesIndexes(c)
		}
		return c, err
	})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// PlanKey implements routine.Planner.
func (h RoutinePlanner) PlanKey() string { return h.planner.pathKey() }

// Use implements routine.Planner.
func (h RoutinePlanner) Use(p routine.Plan, attempt int) (ok bool, err error) {
	if h.state.Stable && slices.ContainsFunc(p.Physical().Tables, func(t *catalog.Table) bool { return h.atSnapshot(t) != t }) {
		return false, nil // the plan was made for a later snapshot
	}
	// The plan must not be older than the snapshot of the query. Only here can it still be replaced, so take that snapshot now.
	t := &h.state.Txn
	ownSnapshot := !h.state.Stable && t.SnapshotMoves()
	ok, err = h.lockAndTakeSnapshot(p.(*Plan), false, attempt, func() error {
		if ownSnapshot {
			t.KV.StepStatement()
		}
		return nil
	})
	if t.Attempt.SnapshotTakenFor = nil; ok && ownSnapshot {
		t.Attempt.SnapshotTakenFor = p.Physical()
	}
	return ok, err
}

// CheckWritable implements routine.Planner.
func (h RoutinePlanner) CheckWritable(p *plan.Physical, st ast.Statement) error {
	return h.state.CheckWritablePlan(p, st)
}

// ExecContext implements routine.Planner.
func (h RoutinePlanner) ExecContext(ec *expr.EvalContext, p routine.Plan, args routine.Arguments, mem *memory.Account) (*exec.Context, func()) {
	if (h.state.Args.RemoteExecutor || h.Watch != nil) && (NeedsGateway(p.Physical()) || p.(*Plan).private) {
		_ = h.state.RequireGateway()
	}
	if h.Watch != nil && len(p.Physical().Tables) > 0 {
		h.Watch(p.(*Plan))
	}
	x := h.Observed(h.nestedContext(ec, args.Values, mem), p.(*Plan), "")
	return x, h.resume(args.At, p.(*Plan), x)
}

// UpdateNested implements routine.Planner.
func (h RoutinePlanner) UpdateNested(ec *expr.EvalContext) { h.state.UpdateNested(ec) }
