package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// sortRecursive returns the queries of a WITH RECURSIVE clause in an order in which each query follows those that it reads. The
// map has the queries that read themselves. Like PostgreSQL, sortRecursive looks only at the syntax.
func sortRecursive(ec *expr.EvalContext, w *ast.With, byName map[string]*ast.CTE) ([]*ast.CTE, map[*ast.CTE]bool, error) {
	recursive := map[*ast.CTE]bool{}
	reads := map[*ast.CTE]map[*ast.CTE]bool{}
	for _, c := range w.CTEs {
		reads[c] = map[*ast.CTE]bool{}
		refs := references{found: func(ref *ast.TableRef, _ string) {
			switch to := byName[ref.Name.Name]; to {
			case nil:
			case c:
				recursive[c] = true
			default:
				reads[c][to] = true
			}
		}}
		refs.walk(c.Statement)
	}
	order := slices.Clone(w.CTEs)
	for i := range order {
		if err := ec.Step(len(order) - i); err != nil {
			return nil, nil, err
		}
		j := i + slices.IndexFunc(order[i:], func(c *ast.CTE) bool { return len(reads[c]) == 0 })
		if j < i {
			return nil, nil, errorf(sqlstate.FeatureNotSupported, order[i].Pos, "mutual recursion between WITH items is not implemented")
		}
		order[i], order[j] = order[j], order[i]
		for _, c := range order[i+1:] {
			delete(reads[c], order[i])
		}
	}
	for _, c := range order {
		if recursive[c] {
			if err := checkRecursion(c); err != nil {
				return nil, nil, err
			}
		}
	}
	return order, recursive, nil
}

// checkRecursion returns an error if a recursive query does not have the form that can be evaluated: a UNION whose right side
// reads the query once.
func checkRecursion(c *ast.CTE) error {
	refuse := func(pos ast.Pos, format string) error { return errorf(sqlstate.InvalidRecursion, pos, format, c.Name) }
	q, ok := c.Statement.(*ast.Select)
	if !ok {
		return refuse(c.Pos, "recursive query %q must not contain data-modifying statements")
	}
	op, ok := q.Body.(*ast.SetOp)
	if !ok || op.Kind != ast.Union {
		return refuse(c.Pos, "recursive query %q does not have the form non-recursive-term UNION [ALL] recursive-term")
	}
	err := refuseStatementClauses(q)
	refs := references{}
	seen := false
	refs.found = func(ref *ast.TableRef, within string) {
		switch {
		case err != nil || ref.Name.Name != c.Name:
		case within != "":
			err = refuse(ref.Pos, "recursive reference to query %q must not appear within "+within)
		case seen:
			err = refuse(ref.Pos, "recursive reference to query %q must not appear more than once")
		}
		seen = seen || ref.Name.Name == c.Name
	}
	if q.With != nil {
		refs.within("a subquery", q.With.CTEs)
	}
	if err != nil {
		return err
	}
	clause, what := ast.Pos(0), ""
	switch {
	case len(q.OrderBy) > 0:
		clause, what = location(q.OrderBy[0].Expr), "ORDER BY"
	case q.Offset != nil:
		clause, what = location(q.Offset), "OFFSET"
	case q.Limit != nil:
		clause, what = location(q.Limit), "LIMIT"
	}
	if what != "" {
		return errorf(sqlstate.FeatureNotSupported, clause, "%s in a recursive query is not implemented", what)
	}
	refs.within("its non-recursive term", op.Left)
	refs.walk(op.Right)
	return err
}

// references finds the names in a statement that can refer to WITH queries outside of it.
type references struct {
	// found is called for each such name. within is the part of the statement that must not contain a recursive reference, or
	// empty.
	found  func(ref *ast.TableRef, within string)
	part   string
	hidden []string // WITH queries inside the statement
}

func (r *references) walk(tree any) { ast.Walk(tree, r.visit) }

// within walks a tree that belongs to the given part of the statement.
func (r *references) within(part string, tree any) {
	outer := r.part
	r.part = part
	r.walk(tree)
	r.part = outer
}

// below is like within, but if the tree is already inside another part, it keeps that part.
func (r *references) below(part string, tree any) {
	if r.part != "" {
		part = r.part
	}
	r.within(part, tree)
}

func (r *references) visit(node any) bool {
	switch n := node.(type) {
	case *ast.TableRef:
		if n.Name.Schema == "" && !slices.Contains(r.hidden, n.Name.Name) {
			r.found(n, r.part)
		}
	case *ast.Select:
		return r.with(n.With, *n)
	case *ast.Insert:
		return r.with(n.With, *n)
	case *ast.Update:
		return r.with(n.With, *n)
	case *ast.Delete:
		return r.with(n.With, *n)
	case *ast.Merge:
		return r.with(n.With, *n)
	case *ast.With:
		return false // see with
	case *ast.Subquery:
		r.within("a subquery", n.Query)
		return false
	case *ast.Exists:
		r.within("a subquery", n.Query)
		return false
	case *ast.ArrayQuery:
		r.within("a subquery", n.Query)
		return false
	case *ast.In:
		r.within("a subquery", n.Query)
		n = &ast.In{X: n.X, List: n.List}
		r.walk(*n)
		return false
	case *ast.Quantified:
		r.within("a subquery", n.Query)
		r.walk([]ast.Expr{n.X, n.Array})
		return false
	case *ast.SetOp:
		left, right := "", ""
		switch {
		case n.Kind == ast.Except && n.All:
			left, right = "EXCEPT", "EXCEPT"
		case n.Kind == ast.Except:
			right = "EXCEPT"
		case n.Kind == ast.Intersect && n.All:
			left, right = "INTERSECT", "INTERSECT"
		}
		r.below(left, n.Left)
		r.below(right, n.Right)
		return false
	case *ast.Join:
		left, right := "", ""
		if n.Kind == ast.RightJoin || n.Kind == ast.FullJoin {
			left = "an outer join"
		}
		if n.Kind == ast.LeftJoin || n.Kind == ast.FullJoin {
			right = "an outer join"
		}
		r.below(left, n.Left)
		r.below(right, n.Right)
		r.walk(n.On)
		return false
	}
	return true
}

// with walks a statement with its WITH clause. It returns false, because nothing remains to visit.
func (r *references) with(w *ast.With, statement any) bool {
	outer := r.hidden
	if w != nil {
		if w.Recursive {
			for _, c := range w.CTEs {
				r.hidden = append(r.hidden, c.Name)
			}
		}
		for _, c := range w.CTEs {
			r.walk(c.Statement)
			r.hidden = append(r.hidden, c.Name)
		}
	}
	r.walk(statement)
	r.hidden = outer
	return false
}
