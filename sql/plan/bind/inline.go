package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/collation"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// inliner replaces a call of an SQL function by the function's body.
type inliner struct {
	b    *binder
	f    *catalog.Function
	call *expr.Call
}

// inlineArgMax is the maximum size of an argument that an inlined body may evaluate more than once.
// tableArgMax limits each argument of a function in FROM. Without limits, nested calls would grow exponentially.
const inlineArgMax, tableArgMax = 8, 64

// sizeOf returns the size of an argument.
func sizeOf(arg expr.Expr) (size int) {
	expr.Walk(arg, func(e expr.Expr) bool {
		if _, isQuery := e.(*expr.Subquery); isQuery {
			size += inlineArgMax
		}
		size++
		return true
	})
	return size
}

// body returns the body of a function if it is a single query that may become a part of the statement, else nil.
func (x inliner) body() *ast.Select {
	b, f := x.b, x.f
	if f.Language != catalog.LanguageSQL || f.Procedure || f.SecurityDefiner || len(f.Settings) > 0 || f.Result.OID == types.OIDVoid ||
		b.pc.NoInlining || b.storing() || slices.Contains(b.expanding, f.ID) || *b.expansions >= maxInlinings {
		return nil
	}
	if b.referencing {
		return nil // the names in the body must be looked up as the owner of the table
	}
	if convertsToVolatileDomain(b.cat, f) {
		return nil // the inlined body would hide that the call may write (callMayWrite)
	}
	if st, err := b.pc.Trees().Body(b.ctx, f); err == nil && len(st) == 1 {
		if q, ok := st[0].(*ast.Select); ok && q.Into == nil && q.AsOf == nil {
			return q
		}
	}
	return nil
}

// mayBeGrouped reports whether the call is in GROUP BY, or in a clause that is checked against it.
func (x inliner) mayBeGrouped() bool {
	if x.b.pc.Purpose == Define { // its select list has the expressions of a table
		return false
	}
	for l := x.b.level; l != nil; l = l.parent {
		if l.clause.permits&aggregateCalls != 0 || l.clause.name == inGroupBy.name {
			return true
		}
	}
	return false
}

// expression returns the body of a function as an expression if the body is a simple SELECT expression, else nil. It follows
// PostgreSQL's inline_function: inlining must not change how often an argument is evaluated, or the volatility of the expression.
func (x inliner) expression() expr.Expr {
	b, f, c := x.b, x.f, x.call
	if f.ReturnsSet || len(f.Outputs()) > 0 || f.Result.Family == types.FamRecord {
		return nil
	}
	// A call gives its parameters and its result the combined collation of the arguments. An inlined body would keep each argument's own
	// collation, and pass on its own. So neither the arguments nor the body may have one.
	if collation.In(c.T) || anyCollated(b.md, c.Args...) {
		return nil
	}
	q := x.body()
	if q == nil || q.SoleExpr() == nil {
		return nil
	}
	pc := *b.pc
	pc.ParamTypes, pc.ParamValues, pc.Routine = nil, nil, ScopeOf(f)
	pc.Procedure, pc.ImplicitCasts = nil, f.Standard == 0
	pc.useCatalogOfBody(f)
	for _, a := range c.Args {
		pc.ParamTypes = append(pc.ParamTypes, a.Type())
	}
	in := newBinder(b.ctx, &pc)
	in.expanding, in.expansions = slices.Clone(b.expanding), b.expansions
	defer in.expand(f.ID)()
	defer b.s.EnterBody()()
	_, pop := in.push()
	defer pop()
	in.level.clause = inDefault
	body, err := in.expr(q.SoleExpr())
	if err != nil {
		return nil
	}
	if body.Type().OID == types.OIDUnknown {
		body = expr.ToKnown(b.s, body)
	}
	body, ok, err := expr.Coerce(b.s, body, c.T, types.CastAssignment)
	if !ok || err != nil || in.md.HasCollations || expr.Has(body, beyond[c.Fn.Volatility]) {
		return nil
	}
	uses := make([]int, len(c.Args))
	expr.Walk(body, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.Param:
			if e.N > len(uses) {
				ok = false
				return false
			}
			uses[e.N-1]++
		case *expr.Subquery, *expr.ColumnRef:
			ok = false
		case *expr.Call:
			ok = ok && !(f.Strict && e.Fn.NotStrict)
		case *expr.Cast:
			ok = ok && !(f.Strict && e.T.IsDomain()) // its constraints may refuse NULL
		case *expr.Const:
		default:
			ok = ok && !f.Strict
		}
		return ok
	})
	for i, a := range c.Args {
		switch {
		case uses[i] == 1:
		case uses[i] == 0 && len(plan.UsedBy(a)) > 0 && x.mayBeGrouped(): // the check of GROUP BY must see these columns
			ok = false
		case f.Strict && uses[i] == 0, expr.Has(a, expr.Immovable), uses[i] > 1 && sizeOf(a) > inlineArgMax:
			ok = false
		}
	}
	if !ok {
		return nil
	}
	b.callsMayWrite, b.md.HasNames = b.callsMayWrite || in.callsMayWrite, b.md.HasNames || in.md.HasNames
	return expr.Transform(body, func(e expr.Expr) expr.Expr {
		if p, isParam := e.(*expr.Param); isParam {
			return c.Args[p.N-1]
		}
		return e
	})
}

// inlineTable replaces the call of an SQL function in FROM by its query, so that conditions and limits reach the tables. It returns
// scan if that is not possible. It follows PostgreSQL's inline_set_returning_function.
func (b *binder) inlineTable(scan *plan.FuncScan) (plan.Node, error) {
	call, isCall := scan.Funcs[0].Call.(*expr.Call)
	if !isCall || len(scan.Funcs) > 1 || scan.Ordinality != plan.NoCol {
		return scan, nil
	}
	f, ok := call.Fn.Routine.(*catalog.Function)
	x := inliner{b, f, call}
	if !ok || !f.ReturnsSet || f.Strict || f.Volatility == 'v' || anyCollated(b.md, call.Args...) || !x.bindsAsSession() {
		return scan, nil
	}
	q, cols := x.body(), scan.Funcs[0].Cols
	args, argTypes := slices.Clone(call.Args), make([]*types.T, len(call.Args))
	for i, a := range args {
		_, isRow := a.(*expr.RowExpr) // the body would compare it field by field
		if isRow || expr.Has(a, expr.Immovable) || sizeOf(a) > tableArgMax {
			return scan, nil
		}
		if argTypes[i] = parameterType(a.Type()); argTypes[i] != a.Type() {
			args[i] = &expr.Cast{Arg: a, T: argTypes[i], Implicit: true}
		}
	}
	defer b.s.EnterBody()()
	pc := RoutineContext(b.pc, f, argTypes)
	if q == nil || !x.isPlainQuery(*pc, q, cols) {
		return scan, nil
	}

	defer b.expand(f.ID)()
	outer := *b
	pc.Routine.inlined = args
	// Without a level, the body cannot name the columns of the statement, and its aggregates treat the arguments as constants.
	// Inside of a view, too, a function has the privileges and the search path of the session.
	b.pc, b.cat, b.params, b.role, b.level, b.ctes = pc, pc.Catalog, &expr.ParamTypes{Types: argTypes}, 0, nil, nil
	b.viewDepth = x.viewDepth()
	bq, err := b.query(q, queryOptions{})
	b.viewDepth = outer.viewDepth
	b.pc, b.cat, b.params, b.role, b.level, b.ctes = outer.pc, outer.cat, outer.params, outer.role, outer.level, outer.ctes
	if err != nil {
		return nil, err
	}
	items, _ := x.resultItems(bq, b.md, cols)
	return &plan.Project{Input: bq.node, Items: items}, nil
}

// viewDepth returns binder.viewDepth for the body. A stored body ignores the implicit casts of users, as a view does.
func (x inliner) viewDepth() int {
	if x.f.Standard != 0 {
		return 1
	}
	return 0
}

// bindsAsSession reports whether a function's body would get the same names and policies here as in a call. This is not so in stored
// bodies, rules, policies and other expressions of the schema.
func (x inliner) bindsAsSession() bool {
	b := x.b
	return b.pc.Purpose == Execute && b.pc.ImplicitCasts && b.scope == nil && b.guarding == nil && !b.trusted
}

// isPlainQuery binds the body of a function on trial. It reports whether the body is a plain query that can fill cols. Otherwise the
// call reports the error, if there is one. A collation must not leave a function, so the body must have none.
func (x inliner) isPlainQuery(pc Context, q *ast.Select, cols []plan.ColID) bool {
	hasSets := false // grouping sets tell expressions apart that the arguments could make equal
	ast.EachNode(q, func(n any) {
		_, isSet := n.(*ast.GroupingSet)
		hasSets = hasSets || isSet
	})
	if hasSets {
		return false
	}
	pc.NoInlining, pc.Partitions = true, new(plan.PartitionChoice)
	trial := newBinder(x.b.ctx, &pc)
	defer trial.postponeDomains()()
	trial.viewDepth = x.viewDepth()
	bq, err := trial.query(q, queryOptions{})
	if err != nil || trial.locks || trial.md.HasCollations || trial.callsMayWrite || slices.ContainsFunc(trial.md.CTEs, func(c *plan.CTE) bool { return c.Modifies }) {
		return false
	}
	_, ok := x.resultItems(bq, trial.md, cols)
	return ok
}

// resultItems converts the columns of a function's body to cols. md describes the former.
func (x inliner) resultItems(body *boundQuery, md *plan.Metadata, cols []plan.ColID) (items []plan.Item, ok bool) {
	if len(body.cols) != len(cols) {
		return nil, false
	}
	for i, id := range cols {
		from, to := md.Ref(body.cols[i].id), x.b.md.Columns[id].T
		if len(cols) == 1 && from.Type().Family == types.FamRecord {
			return nil, false // it may be the whole result
		}
		e, ok, err := expr.Coerce(x.b.s, from, to, types.CastAssignment)
		if !ok || err != nil || to.CollationOf() != from.Type().CollationOf() {
			return nil, false
		}
		items = append(items, plan.Item{ID: id, Expr: e})
	}
	return items, true
}
