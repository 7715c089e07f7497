package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// inlineTable replaces the call of an SQL function in FROM by its query, so that conditions and limits reach the tables. It returns
// scan if that is not possible. It follows PostgreSQL's inline_set_returning_function.
func (b *binder) inlineTable(scan *plan.FuncScan) (plan.Node, error) {
	call, isCall := scan.Funcs[0].Call.(*expr.Call)
	if !isCall || len(scan.Funcs) > 1 || scan.Ordinality != plan.NoCol || slices.ContainsFunc(call.Args, expr.Immovable.In) {
		return scan, nil
	}
	f, ok := call.Fn.Routine.(*catalog.Function)
	if !ok || !f.ReturnsSet || f.Strict || f.Volatility == 'v' || b.mayCollate(call.Args) || !b.bindsAsSession() {
		return scan, nil
	}
	q, cols := b.bodyToInline(f), scan.Funcs[0].Cols
	argTypes := make([]*types.T, len(call.Args))
	for i, a := range call.Args {
		argTypes[i] = a.Type()
	}
	pc := RoutineContext(b.pc, f, argTypes)
	if q == nil || !b.fitsColumns(*pc, q, cols) {
		return scan, nil
	}

	defer b.expand(f.ID)()
	outer := *b
	pc.Routine.inlined = call.Args
	// Without a level, the body cannot name the columns of the statement, and its aggregates treat the arguments as constants.
	// Inside of a view, too, a function has the privileges and the search path of the session.
	b.pc, b.cat, b.params, b.role, b.level, b.ctes = pc, pc.Catalog, &expr.ParamTypes{Types: argTypes}, 0, nil, nil
	b.viewDepth++
	bq, err := b.query(q, queryOptions{})
	b.viewDepth--
	b.pc, b.cat, b.params, b.role, b.level, b.ctes = outer.pc, outer.cat, outer.params, outer.role, outer.level, outer.ctes
	if err != nil {
		return nil, err
	}
	items, _ := b.resultItems(bq, b.md, cols)
	return &plan.Project{Input: bq.node, Items: items}, nil
}

// bindsAsSession reports whether a function's body would get the same names and policies here as in a call. This is not so in stored
// bodies, rules, policies and other expressions of the schema. The body is bound like a view, which ignores the implicit casts of users.
func (b *binder) bindsAsSession() bool {
	return b.pc.Purpose == Execute && b.pc.ImplicitCasts && b.scope == nil && b.guarding == nil && !b.trusted && !b.cat.HasCasts()
}

// fitsColumns binds the body of a function on trial. It reports whether the body is a plain query that can fill cols. Otherwise the
// call reports the error, if there is one. A collation must not leave a function, so the body must have none.
func (b *binder) fitsColumns(pc Context, q *ast.Select, cols []plan.ColID) bool {
	pc.NoInlining, pc.Partitions = true, new(plan.PartitionChoice)
	trial := newBinder(b.ctx, &pc)
	defer trial.postponeDomains()()
	trial.viewDepth++
	bq, err := trial.query(q, queryOptions{})
	if err != nil || trial.locks || trial.collated || trial.callsMayWrite || slices.ContainsFunc(trial.md.CTEs, func(c *plan.CTE) bool { return c.Modifies }) {
		return false
	}
	_, ok := b.resultItems(bq, trial.md, cols)
	return ok
}

// resultItems converts the columns of a function's body to cols. md describes the former.
func (b *binder) resultItems(body *boundQuery, md *plan.Metadata, cols []plan.ColID) (items []plan.Item, ok bool) {
	if len(body.cols) != len(cols) {
		return nil, false
	}
	for i, id := range cols {
		from, to := md.Ref(body.cols[i].id), b.md.Columns[id].T
		if len(cols) == 1 && from.Type().Family == types.FamRecord {
			return nil, false // it may be the whole result
		}
		e, ok, err := expr.Coerce(b.s, from, to, types.CastAssignment)
		if !ok || err != nil || to.CollationOf() != from.Type().CollationOf() {
			return nil, false
		}
		items = append(items, plan.Item{ID: id, Expr: e})
	}
	return items, true
}
