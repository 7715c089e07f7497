package bind

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func errNoSample(pos ast.Pos) error {
	return errorf(sqlstate.FeatureNotSupported, pos, "TABLESAMPLE clause can only be applied to tables and materialized views")
}

// sample applies TABLESAMPLE to the rows of a table.
func (b *binder) sample(rows plan.Node, r *plan.Relation, s *ast.TableSample) (plan.Node, error) {
	method, pos := s.Method.Name, s.Method.Pos
	known := method == "bernoulli" || method == "system"
	if method == "system_rows" {
		e, err := b.cat.LookupExtension(b.ctx, "tsm_system_rows")
		if err != nil {
			return nil, err
		}
		known = e != nil
	}
	switch {
	case !known:
		return nil, errorf(sqlstate.UndefinedObject, pos, "tablesample method %s does not exist", method)
	case len(s.Args) != 1:
		return nil, errorf(sqlstate.InvalidSampleArgument, pos, "tablesample method %s requires 1 argument, not %d", method, len(s.Args))
	case method == "system_rows" && s.Repeatable != nil:
		return nil, errorf(sqlstate.FeatureNotSupported, pos, "tablesample method %s does not support REPEATABLE", method)
	}
	var args []expr.Expr
	for _, e := range []ast.Expr{s.Args[0], s.Repeatable} {
		if e == nil {
			continue
		}
		x, err := b.exprIn(inSample, e)
		if err != nil {
			return nil, err
		}
		args = append(args, x)
	}
	if method == "system_rows" {
		count, err := expr.ToInt8(b.s, args[0], "TABLESAMPLE")
		if err != nil {
			return nil, at(err, s.Args[0].Position())
		}
		return randomRows(b, rows, r, count)
	}
	// A hash of the ctid and the seed selects the rows. SYSTEM selects blocks of consecutive keys if the primary key is one integer.
	function, key := "spanlite_sampled_block", r.IntegerKey()
	if method != "system" || key == plan.NoCol {
		function, key = "spanlite_sampled", b.hidden(r, plan.CtidOrd)
	}
	test, err := b.pc.Registry.Call(b.s, function, append([]expr.Expr{b.md.Ref(key)}, args...), expr.CallOptions{})
	return &plan.Filter{Input: rows, Conds: []expr.Expr{test}}, err
}

// randomRows returns the first rows of a table in a random order.
func randomRows(b *binder, rows plan.Node, r *plan.Relation, count expr.Expr) (plan.Node, error) {
	count, err := b.pc.Registry.Call(b.s, "spanlite_sample_size", []expr.Expr{count}, expr.CallOptions{})
	if err != nil {
		return nil, err
	}
	random, err := b.pc.Registry.Call(b.s, "random", nil, expr.CallOptions{})
	if err != nil {
		return nil, err
	}
	for _, c := range catalog.SystemColumns { // the query may use them; the optimizer removes the others
		b.hidden(r, int(c.Num))
	}
	order := b.newColumn(plan.Column{Name: "random", T: random.Type()})
	p := &plan.Project{Input: rows, Items: []plan.Item{{ID: order, Expr: random}}}
	for _, id := range rows.Columns(nil) {
		b.md.PassOn(p, id)
	}
	return &plan.Limit{Input: &plan.Sort{Input: p, Keys: []plan.SortKey{{ID: order}}}, Count: count}, nil
}
