package bind

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// clause says which calls an expression may contain. Each part of a statement passes its clause down, and an expression may narrow it
// for its operands. The zero value permits only scalar functions.
type clause struct {
	// name is for error messages.
	name    string
	permits calls
	// inside has the kinds of the calls whose arguments are being bound.
	inside calls
	// conditional is "CASE" or "COALESCE" in an argument of this expression, and otherwise empty.
	conditional string
	// frame is set in the offset of a window frame.
	frame bool
}

// calls is a set of the kinds of calls that need a node of the plan.
type calls uint8

const (
	aggregateCalls calls = 1 << iota
	windowCalls
	setCalls
)

var (
	// inOther is the clause of a new level. Only the clauses that say so permit aggregates and window functions.
	inOther     = clause{name: "this part of a statement"}
	inTargets   = clause{name: "SELECT", permits: aggregateCalls | windowCalls | setCalls}
	inWhere     = clause{name: "WHERE"}
	inHaving    = clause{name: "HAVING", permits: aggregateCalls}
	inGroupBy   = clause{name: "GROUP BY", permits: setCalls}
	inOrderBy   = clause{name: "ORDER BY", permits: aggregateCalls | windowCalls | setCalls}
	inJoinOn    = clause{name: "JOIN conditions"}
	inFrom      = clause{name: "functions in FROM"}
	inSubquery  = clause{name: "FROM clause of their own query level", permits: windowCalls | setCalls}
	inValues    = clause{name: "VALUES"}
	inLimit     = clause{name: "LIMIT"}
	inOffset    = clause{name: "OFFSET"}
	inUpdate    = clause{name: "UPDATE"}
	inReturning = clause{name: "RETURNING"}
	inMergeWhen = clause{name: "MERGE WHEN conditions"}
	inFilter    = clause{name: "FILTER"}
	inWindowDef = clause{name: "window definitions", permits: aggregateCalls | setCalls}
	inSample    = clause{name: "functions in FROM"}
	inIndexKey  = clause{name: "index expressions"}
	inCheck     = clause{name: "check constraints"}
	inDefault   = clause{name: "DEFAULT expressions"}
	inPolicy    = clause{name: "policy expressions"}
	inCopyWhere = clause{name: "COPY FROM WHERE conditions"}
	inIndexPred = clause{name: "index predicates"}
)

// admitSet returns an error if a set-returning function cannot be called here.
func (c clause) admitSet(pos ast.Pos) error {
	const hint = "You might be able to move the set-returning function into a LATERAL FROM item."
	switch {
	case c.frame:
		return errorf(sqlstate.FeatureNotSupported, pos, "set-returning functions are not allowed in %s", inWindowDef.name)
	case c.name == inFrom.name:
		return errorf(sqlstate.FeatureNotSupported, pos, "set-returning functions must appear at top level of FROM")
	case c.permits&setCalls == 0:
		return errorf(sqlstate.FeatureNotSupported, pos, "set-returning functions are not allowed in %s", c.name)
	case c.conditional != "":
		return errorf(sqlstate.FeatureNotSupported, pos, "set-returning functions are not allowed in %s", c.conditional).WithHint(hint)
	case c.inside&aggregateCalls != 0:
		return errorf(sqlstate.FeatureNotSupported, pos, "aggregate function calls cannot contain set-returning function calls").WithHint(hint)
	case c.inside&windowCalls != 0:
		return errorf(sqlstate.FeatureNotSupported, pos, "window function calls cannot contain set-returning function calls").WithHint(hint)
	}
	return nil
}

// admitWindow returns an error if a window function cannot be called here.
func (c clause) admitWindow(pos ast.Pos) error {
	switch {
	case c.frame:
		return inWindowDef.admitWindow(pos)
	case c.permits&windowCalls == 0:
		return errorf(sqlstate.WindowingError, pos, "window functions are not allowed in %s", c.name)
	case c.inside&windowCalls != 0:
		return errorf(sqlstate.WindowingError, pos, "window function calls cannot be nested")
	case c.inside&aggregateCalls != 0:
		return errorf(sqlstate.GroupingError, pos, "aggregate function calls cannot contain window function calls")
	}
	return nil
}

// admitAggregate returns an error if an aggregate of the clause's own query cannot be called here.
func (c clause) admitAggregate(pos ast.Pos) error {
	switch {
	case c.inside&aggregateCalls != 0 && c.name != inFilter.name:
		return errorf(sqlstate.GroupingError, pos, "aggregate function calls cannot be nested")
	case c.permits&aggregateCalls == 0:
		return errorf(sqlstate.GroupingError, pos, "aggregate functions are not allowed in %s", c.name)
	}
	return nil
}

// enter makes c the clause of the current query, and returns the former one for leave. The enclosing calls still restrict c.
func (b *binder) enter(c clause) (outer clause) {
	outer = b.level.clause
	c.inside, c.conditional = c.inside|outer.inside, cmp.Or(c.conditional, outer.conditional)
	b.level.clause = c
	return outer
}

func (lv *level) leave(outer clause) { lv.clause = outer }

// in calls fn in a clause.
func (b *binder) in(c clause, fn func() error) error {
	defer b.level.leave(b.enter(c))
	return fn()
}

// exprIn binds an expression in a clause.
func (b *binder) exprIn(c clause, e ast.Expr) (expr.Expr, error) {
	defer b.level.leave(b.enter(c))
	return b.expr(e)
}

// conditionIn binds a condition in a clause. name is the clause in the error for a type other than boolean.
func (b *binder) conditionIn(c clause, e ast.Expr, name string) (expr.Expr, error) {
	defer b.level.leave(b.enter(c))
	return b.boolExpr(e, name)
}

// aggCallAs binds the call of an aggregate or a window function, with the restrictions of this kind on its arguments.
func (b *binder) aggCallAs(kind calls, e *ast.FuncCall) (*plan.AggCall, error) {
	c := b.level.clause
	c.inside |= kind
	defer b.level.leave(b.enter(c))
	return b.aggCall(e)
}

// withoutSets forbids set-returning functions in the conditional expression what, until the returned function is called.
func (b *binder) withoutSets(what string) func() {
	lv, outer := b.level, b.level.clause
	lv.clause.conditional = what
	return func() { lv.leave(outer) }
}
