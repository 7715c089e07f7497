package schemachange

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Defaults, constraints, partition keys and index expressions are stored as trees without names (see bind.Analyze), so a rename
// does not affect them.

// analyze returns an expression in its stored form, and the user-defined functions and types that it depends on. t is the table
// whose columns the expression can use, or nil. If to is not nil, the expression's value will be converted to this type.
func (x *statement) analyze(t *catalog.Table, e ast.Expr, to *types.T) (stored string, uses []catalog.ID, err error) {
	pc := x.s.PlanContext()
	if t != nil {
		t = bare(t)
		pc = x.planContext(t)
	}
	pc.ImplicitCasts, pc.MayExecute = true, nil
	return bind.Analyze(x.ctx, pc, t, e, to)
}

// tree returns the tree of a stored expression. t is the table whose columns the expression can use, or nil.
func (x *statement) tree(t *catalog.Table, e *catalog.Expr) (ast.Expr, error) {
	return bind.Tree(x.ctx, x.s.PlanContext(), t, e.SQL)
}

// text returns a stored expression as SQL, for messages.
func (x *statement) text(t *catalog.Table, e *catalog.Expr) string {
	text, err := bind.StoredText(x.ctx, x.s.PlanContext(), t, e.SQL)
	if err != nil {
		return "?"
	}
	return text
}

// namedIn adds the objects that a stored tree names as constants, such as the sequence of nextval('name') or the configuration of
// to_tsvector('name', body). A constant can be any number, so it may also identify another kind of object, or one in another
// database. Those are not included.
func (x *statement) namedIn(deps []catalog.Dependency, stored string) []catalog.Dependency {
	tree, _ := ast.Decode(stored)
	ast.EachNode(tree, func(n any) {
		k, ok := n.(*ast.Const)
		if !ok || k.Object == 0 {
			return
		}
		d := x.coll.Object(x.ctx, catalog.ID(k.Object))
		switch types.OID(k.Type) {
		case types.OIDRegclass:
			_, ok = d.(catalog.Relation)
		case types.OIDRegconfig:
			_, ok = d.(*catalog.TextSearchConfig)
		case types.OIDRegdictionary:
			_, ok = d.(*catalog.TextSearchDict)
		case types.OIDRegproc, types.OIDRegprocedure:
			_, ok = d.(*catalog.Function)
		case types.OIDRegoper, types.OIDRegoperator:
			_, ok = d.(*catalog.Operator)
		case types.OIDRegtype:
			if ok = x.coll.TypeByOID(types.OID(k.Object)) != nil; d == nil {
				d = x.coll.Owner(catalog.ID(k.Object))
			}
		default:
			return
		}
		switch e := x.coll.ExtensionOf(x.ctx, catalog.ID(k.Object)); {
		case ok && e != nil && d == nil: // a type of the extension, or an array of it
			t := types.ByOID(types.OID(k.Object))
			deps = dependOn(deps, catalog.ID(cmp.Or(t.Elem, t).OID))
		case ok && e != nil: // like a call of the function
			deps = dependOn(deps, e.ID)
		case ok && d != nil:
			deps = dependOn(deps, d.Head().ID)
		}
	})
	return deps
}
