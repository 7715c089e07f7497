package query

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/token"
	"github.com/spanlite/spanlite/sql/types"
)

// Many drivers put the values into the text of a statement, so the plan cache never sees a text twice. Parsing and planning then take
// several times as long as a short query runs. This file treats the literals of such a text as parameters: WHERE id = 7 and WHERE id = 8
// both use the plan of WHERE id = $1.

// Literals returns the literals of the text for which Shared has last returned a plan. They are the parameters of this plan.
func (pl *Planner) Literals() []token.Literal { return pl.normalizer.Literals }

// Shared returns the plan of a simple query in which parameters replace the literals. Queries that differ only in their literals can
// share it. The caller must pass the result to ChoosePlan. The result is nil if the statement needs a plan for its literals (see
// servesAllLiterals). It is also nil the first time that Shared sees a statement with a string that no parameter replaces.
func (pl *Planner) Shared(text string) *Plan {
	// The plans that auto_explain logs must show the literals.
	if !pl.state.FastPaths() || pl.state.Vars.AutoExplain.On() || len(text) > planTextMax || !pl.normalizer.Normalize(text) {
		return nil
	}
	pl.state.UseRole() // the statement has not begun yet
	n := &pl.normalizer
	key := pl.keyOf("", nil)
	c := pl.node.plans.getText(key, n.Key)
	if c != nil && pl.Fresh(c) {
		if !c.Shared.usable {
			return nil
		}
		pl.node.Metrics.PlanHits.Add(1)
		return c
	}
	if pl.state.Txn.Catalog != nil && pl.state.Txn.Catalog.Private() || pl.state.Txn.AsOf != 0 {
		return nil
	}
	// A string that stays in the key, such as the words of a search, may differ each time. Each such statement would be planned twice.
	if key.text = string(n.Key); c == nil && n.KeepsStrings && !pl.node.plans.recent.seenBefore(key.text) {
		return nil
	}
	statements, err := parser.Parse(string(n.Text()))
	if err != nil || len(statements) != 1 {
		return nil
	}
	shared := &sharedStatement{Stmt: statements[0]}
	for i := range n.Literals {
		t := expr.QuotedLiteral
		switch n.Literals[i].Kind {
		case token.LiteralInt4:
			t = types.Int4
		case token.LiteralInt8:
			t = types.Int8
		case token.LiteralNumeric:
			t = types.NumericT
		}
		shared.Declared = append(shared.Declared, t)
	}
	pl.recorder.BeginObserved(pl.state.BeginStatement())
	defer pl.state.Ctx.Finish()
	c, err = pl.bindOrSketch(shared.Stmt.AST, routine.Arguments{Types: shared.Declared}, false, 2) // a point statement has one table
	if err != nil || !c.mayShare() {
		return nil
	}
	c.Shared = shared
	if len(c.Params) == len(n.Literals) && (c.point != nil || n.OnlyEqualities && servesAllLiterals(c.Plan, shared.Stmt.AST)) {
		shared.usable, shared.constants = true, constantsOf(c.Plan)
	}
	if len(c.Plan.Fit.Questions) > 0 {
		c.bytes = key.size() // the cache of variants counts this size for each of them
	}
	pl.node.plans.put(key, c, pl.state.Node.Catalog.Snapshot())
	if !shared.usable {
		return nil
	}
	return c
}

// servesAllLiterals reports whether the plans that ChoosePlan would keep for a prepared statement are good for any literals. The
// literals must be operands of equalities. The bounds of a range can decide where a scan ends, and only a plan with constants uses that.
func servesAllLiterals(p *plan.Physical, st ast.Statement) bool {
	q, ok := st.(*ast.Select)
	switch {
	case !ok || q.Into != nil || p.Writes() || p.Ruled:
		return false // a write can check a literal even if it changes no row
	case p.Fit.Guessed || p.Fit.Sketch:
		return false // the client expects the best plan each time, and that depends on values such as those that a partial index covers
	}
	return p.Failure == nil && !p.MayCallUserCode() // the planner would call an immutable function of literals only once
}

// constantsOf returns the expressions of a shared plan that would be constants in a plan with literals, and that may fail.
func constantsOf(p *plan.Physical) (constants []expr.Expr) {
	var visit func(plan.PhysNode)
	visit = func(n plan.PhysNode) {
		plan.EachPhysExpr(n, func(e expr.Expr) {
			expr.Walk(e, func(e expr.Expr) bool {
				traits := expr.TraitsOf(e)
				if traits.Any(expr.PerExecution&^expr.ReadsParams | expr.ReadsCaseOperand | expr.CallsSession | expr.ChecksDomain | expr.NotScalar) {
					return true
				}
				if traits.Any(expr.ReadsParams) && traits.Any(expr.MayFail) {
					constants = append(constants, e)
				}
				return false
			})
		})
		plan.EachSubquery(n, func(q *expr.Subquery) { visit(q.Plan.(*plan.Subplan).Phys) })
		for _, input := range n.Kids() {
			visit(input)
		}
	}
	visit(p.Root)
	for _, with := range p.CTEs {
		visit(with.Plan)
	}
	return constants
}

// SharedParams appends the parameters for a result of Shared to dst. If ok is false, the statement must be planned with its literals.
//
// That is the case for each error, whose position must refer to the client's text. A plan with literals also fails for 1/0 if no row
// needs this value. And 'now' has no value before the transaction is open.
//
// SharedParams returns an error only if the constraint of a domain has called a user-defined function, which may have written.
func (pl *Planner) SharedParams(c *Plan, dst []types.Datum) (params []types.Datum, ok bool, err error) {
	calls, readClock := pl.state.Txn.Calls, false
	for i := 0; i < len(pl.normalizer.Literals) && err == nil && !readClock; i++ {
		var d types.Datum
		d, readClock, err = types.ParseLiteral(c.Params[i], pl.normalizer.Literals[i].Text, &pl.state.Vars.Conversion)
		dst = append(dst, d)
	}
	if err == nil && !readClock && len(c.Shared.constants) > 0 {
		err = evalAll(pl.state.Eval, c.Shared.constants, dst)
	}
	if err != nil && pl.state.Txn.Calls != calls {
		return dst, false, err
	}
	return dst, err == nil && !readClock, nil
}

// evalAll evaluates expressions of parameters, and returns the first error.
func evalAll(ec *expr.EvalContext, list []expr.Expr, params []types.Datum) (err error) {
	defer guard.Values(&err)
	defer func(outer []types.Datum) { ec.Params = outer }(ec.Params)
	ec.Params = params
	for i := 0; i < len(list) && err == nil; i++ {
		_, err = list[i].Eval(ec, nil)
	}
	return err
}
