package bind

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// cteScope is a list of the visible WITH queries, the innermost first.
type cteScope struct {
	parent *cteScope
	name   string
	cte    *plan.CTE
	names  []string // column names
	// working says that the recursive term of the query is being bound. A reference then reads the working table.
	working bool
	// level is the query that the WITH clause belongs to. added is the number of columns that SEARCH and CYCLE add at the end.
	// The star * includes them only in that level.
	level *level
	added int
	// noReturn says that this is a data-modifying query without RETURNING.
	noReturn bool
	// loops is binder.loops at the WITH clause.
	loops int
}

// enterLoop notes that the following query runs for each row of some FROM items, until leave is called.
func (b *binder) enterLoop(over []*nsItem) (leave func()) {
	b.loops += len(over)
	return func() { b.loops -= len(over) }
}

func (b *binder) findCTE(name string) *cteScope {
	for c := b.ctes; c != nil; c = c.parent {
		if c.name == name {
			return c
		}
	}
	return nil
}

// with binds a WITH clause and makes its queries visible in the current level.
func (b *binder) with(w *ast.With) error {
	byName := map[string]*ast.CTE{}
	for _, c := range w.CTEs {
		if byName[c.Name] != nil {
			return errorf(sqlstate.DuplicateAlias, c.Pos, "WITH query name %q specified more than once", c.Name)
		}
		byName[c.Name] = c
	}
	order, recursive := w.CTEs, map[*ast.CTE]bool(nil)
	if w.Recursive {
		var err error
		if order, recursive, err = sortRecursive(b.pc.Eval, w, byName); err != nil {
			return err
		}
	}
	later, earlier := b.later, len(b.accesses)
	defer func() {
		b.later = later
		for _, a := range b.accesses[earlier:] {
			a.Nested = true
		}
	}()
	if err := b.pc.Eval.Step(len(later)); err != nil {
		return err
	}
	names := slices.Clone(later)
	for _, c := range slices.Backward(order) {
		names = append(names, c.Name)
	}
	for i, c := range order {
		b.later = names[:len(names)-i]
		var err error
		switch {
		case recursive[c]:
			err = b.recursiveCTE(c)
		case c.Search != nil || c.Cycle != nil:
			err = errorf(sqlstate.SyntaxError, c.Pos, "WITH query is not recursive")
		default:
			err = b.plainCTE(c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *binder) addCTE(cte *plan.CTE) {
	cte.ID = len(b.md.CTEs)
	b.md.CTEs = append(b.md.CTEs, cte)
}

func (b *binder) plainCTE(c *ast.CTE) error {
	cte := &plan.CTE{Name: c.Name, Materialize: uint8(c.Materialize)}
	sc := &cteScope{parent: b.ctes, loops: b.loops, name: c.Name, cte: cte}
	var cols []outCol
	switch s := c.Statement.(type) {
	case *ast.Select:
		bq, err := b.query(s, queryOptions{})
		if err != nil {
			return err
		}
		cte.Plan, cols = bq.node, bq.cols
	default:
		if b.level.parent != nil {
			return errorf(sqlstate.FeatureNotSupported, c.Pos, "WITH clause containing a data-modifying statement must be at the top level")
		}
		bq, err := b.dml(s)
		if err != nil {
			return err
		}
		cte.Plan, cols, cte.Modifies = bq.node, bq.cols, true
		sc.noReturn = bq.cols == nil
	}
	return b.defineCTE(c, sc, cols)
}

func (b *binder) defineCTE(c *ast.CTE, sc *cteScope, cols []outCol) error {
	if len(c.Columns) > len(cols) {
		return errorf(sqlstate.InvalidColumnReference, c.Pos, "WITH query %q has %d columns available but %d columns specified", c.Name, len(cols), len(c.Columns))
	}
	sc.nameColumns(c, cols)
	b.addCTE(sc.cte)
	b.ctes = sc
	return nil
}

// nameColumns gives the WITH query c its columns.
func (sc *cteScope) nameColumns(c *ast.CTE, cols []outCol) {
	for i, oc := range cols {
		name := oc.name
		if i < len(c.Columns) {
			name = c.Columns[i].Text
		}
		sc.names, sc.cte.Cols = append(sc.names, name), append(sc.cte.Cols, oc.id)
	}
}

// cteRef binds a reference to a WITH query in FROM.
func (b *binder) cteRef(sc *cteScope, te *ast.TableRef) (plan.Node, []*nsItem, error) {
	if sc.noReturn {
		return nil, nil, errorf(sqlstate.FeatureNotSupported, te.Pos, "WITH query %q does not have a RETURNING clause", sc.name)
	}
	it := &nsItem{name: cmp.Or(te.Alias.Name, sc.name), table: sc.name, relVisible: true, colsVisible: true, kind: "WITH query"}
	var ids []plan.ColID
	for i, id := range sc.cte.Cols {
		src := b.md.Columns[id]
		col := plan.Column{Name: sc.names[i], T: src.T, Collated: src.Collated}
		if !sc.working && sc.cte.Rec == nil {
			col = src.ShownAs(sc.names[i])
		}
		nid := b.newColumn(col)
		ids = append(ids, nid)
		it.cols = append(it.cols, nsCol{name: sc.names[i], id: nid, hidden: b.level != sc.level && i >= len(sc.names)-sc.added})
	}
	if err := b.aliasColumns(it, te.Alias); err != nil {
		return nil, nil, err
	}
	if sc.working {
		return &plan.WorkTable{CTE: sc.cte, Cols: ids, Alias: it.name}, []*nsItem{it}, nil
	}
	sc.cte.Refs++
	sc.cte.Repeated = sc.cte.Repeated || b.loops > sc.loops
	return &plan.CTEScan{CTE: sc.cte, Cols: ids, Alias: it.name}, []*nsItem{it}, nil
}

// recursiveCTE binds a query of WITH RECURSIVE that reads itself. checkRecursion has checked its form.
func (b *binder) recursiveCTE(c *ast.CTE) (err error) {
	sel := c.Statement.(*ast.Select)
	op := sel.Body.(*ast.SetOp)
	level := b.level
	_, pop := b.push()
	defer func() {
		if err != nil {
			pop()
		}
	}()
	cte := &plan.CTE{Name: c.Name, Materialize: uint8(c.Materialize)}
	if sel.With != nil {
		if err := b.with(sel.With); err != nil {
			return err
		}
	}
	base, err := b.body(op.Left, queryOptions{})
	if err != nil {
		return err
	}
	sc := &cteScope{parent: b.ctes, loops: b.loops, name: c.Name, cte: cte, working: true}
	sc.nameColumns(c, base.cols)
	// The columns of a recursive query get new ColIDs.
	own := &plan.Project{Input: base.node}
	for i, oc := range base.cols {
		src := b.md.Columns[oc.id]
		id := b.newColumn(plan.Column{Name: sc.names[i], T: src.T.Shapeless(), Collated: src.Collated}) // the other term may have other records
		own.Items = append(own.Items, plan.Item{ID: id, Expr: b.md.Ref(oc.id)})
		cte.Cols[i] = id
	}
	names := sc.names
	way, err := newTraversal(c, op, names)
	if err != nil {
		return err
	}
	first, err := way.extend(b, base, names, false)
	if err != nil {
		return err
	}
	for _, it := range first {
		own.Items, cte.Cols = append(own.Items, it), append(cte.Cols, it.ID)
	}
	sc.names, sc.added = append(names[:len(names):len(names)], way.names()...), len(first)
	cte.Plan = own
	b.ctes = sc
	term, direct := way.continued(op.Right)
	b.loops++
	rec, err := b.operand(term)
	b.loops--
	if err != nil {
		return err
	}
	pop()
	if aggregates(rec.node) {
		return errorf(sqlstate.InvalidRecursion, columnPos(op.Right, 0), "aggregate functions are not allowed in a recursive query's recursive term")
	}
	if !direct {
		return sqlstate.New(sqlstate.FeatureNotSupported,
			"with a SEARCH or CYCLE clause, the recursive reference to WITH query \"%s\" must be at the top level of its right-hand SELECT", c.Name)
	}
	if len(rec.cols) != len(cte.Cols) {
		return errorf(sqlstate.SyntaxError, columnPos(op.Right, 0), "each UNION query must have the same number of columns")
	}
	next, err := way.extend(b, rec, names, true)
	if err != nil {
		return err
	}
	p := &plan.Project{Input: rec.node}
	for i, oc := range rec.cols[:len(names)] {
		want, have := b.md.Columns[cte.Cols[i]].T, b.md.Columns[oc.id].T
		x := expr.Expr(b.md.Ref(oc.id))
		item := plan.Item{Expr: x}
		if !have.Identical(want) {
			if lit := unknownSource(rec.node, oc.id); lit != nil {
				x = lit
			}
			overall, err := expr.CommonTypeOf("UNION", want, x.Type())
			if err != nil {
				return at(err, columnPos(op.Right, i))
			}
			ok := false
			if overall.Identical(want) {
				if item.Expr, ok, err = expr.Coerce(b.s, x, want, types.CastImplicit); err != nil {
					return at(err, columnPos(op.Right, i))
				}
			}
			if !ok {
				return errorf(sqlstate.DatatypeMismatch, columnPos(op.Left, i),
					"recursive query %q column %d has type %s in non-recursive term but type %s overall", c.Name, i+1, want, overall).
					WithHint("Cast the output of the non-recursive term to the correct type.")
			}
		}
		item.ID = b.newColumn(plan.Column{Name: sc.names[i], T: want})
		p.Items = append(p.Items, item)
		cte.RecCols = append(cte.RecCols, item.ID)
	}
	for _, it := range next {
		p.Items, cte.RecCols = append(p.Items, it), append(cte.RecCols, it.ID)
	}
	for i, id := range cte.Cols {
		if t := b.md.Columns[id].T; c.Cycle != nil && sc.names[i] == c.Cycle.Mark && !t.Equatable() {
			return errorf(sqlstate.UndefinedFunction, ast.NoPos, "could not identify an equality operator for type %s", t.Plain())
		}
	}
	if !op.All {
		for _, id := range cte.Cols {
			if !b.md.Columns[id].T.Hashable() {
				return errorf(sqlstate.FeatureNotSupported, ast.NoPos, "could not implement recursive UNION").WithDetail("All column datatypes must be hashable.")
			}
		}
	}
	cte.Rec, cte.UnionAll = p, op.All
	done := &cteScope{parent: b.ctes, loops: b.loops, name: c.Name, cte: cte, names: sc.names, level: level, added: sc.added}
	b.addCTE(cte)
	b.ctes = done
	return nil
}

// aggregates reports whether a query has aggregate functions or GROUP BY at its own level.
func aggregates(n plan.Node) bool {
	for {
		switch x := n.(type) {
		case *plan.Aggregate:
			return true
		case *plan.Project:
			n = x.Input
		case *plan.Filter:
			n = x.Input
		default:
			return false
		}
	}
}
