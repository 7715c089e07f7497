package change

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/deparse"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Defaults, constraints, partition keys and index expressions are stored as trees without names (see bind.Analyze), so a rename
// does not affect them.

// Analyze returns an expression in its stored form, and the user-defined functions and types that it depends on. t is the table
// whose columns the expression can use, or nil. If to is not nil, the expression's value will be converted to this type.
func (x *Txn) Analyze(t *catalog.Table, e ast.Expr, to *types.T) (stored string, uses []catalog.ID, err error) {
	pc := x.Session.PlanContext()
	if t != nil {
		t = ColumnsOnly(t)
		pc = x.PlanContext(t)
	}
	pc.ImplicitCasts = true
	if stored, uses, err = bind.Analyze(x.Ctx, pc, t, e, to); err != nil {
		return "", nil, err
	}
	return stored, uses, cmp.Or(requireTypes(x, DependOnAll(nil, uses)), refuseRoles(stored))
}

// refuseRoles returns an error if a stored tree has a constant of type regrole. No dependency would keep the role from being dropped.
func refuseRoles(stored string) (err error) {
	tree, _ := ast.Decode(stored)
	ast.EachNode(tree, func(n any) {
		if k, ok := n.(*ast.Const); ok && types.OID(k.Type) == types.OIDRegrole {
			err = sqlstate.New(sqlstate.FeatureNotSupported, "constant of the type regrole cannot be used here")
		}
	})
	return err
}

// requireTypes checks the privilege USAGE on the types that a new expression or query names. The dependency would keep the owner
// from changing them.
func requireTypes(x *Txn, deps []catalog.Dependency) error {
	for _, dep := range deps {
		if t := x.Catalog.TypeByOID(types.OID(dep.ID)); t != nil {
			if err := x.RequireType(t); err != nil {
				return err
			}
		}
	}
	return nil
}

// StoredTree returns the tree of a stored expression. t is the table whose columns the expression can use, or nil.
func (x *Txn) StoredTree(t *catalog.Table, e *catalog.Expr) (ast.Expr, error) {
	return x.Session.PlanContext().Trees().Tree(x.Ctx, t, e.SQL)
}

// StoredText returns a stored expression as SQL, for messages.
func (x *Txn) StoredText(t *catalog.Table, e *catalog.Expr) string {
	text, err := deparse.Message(x.Ctx, x.Session.PlanContext(), t, e.SQL)
	if err != nil {
		return "?"
	}
	return text
}

// NamedIn adds the objects that a stored tree names as constants, such as the sequence of nextval('name') or the configuration of
// to_tsvector('name', body). A constant can be any number, so it may also identify another kind of object, or one in another
// database. Those are not included.
func (x *Txn) NamedIn(deps []catalog.Dependency, stored string) []catalog.Dependency {
	tree, _ := ast.Decode(stored)
	ast.EachNode(tree, func(n any) {
		k, ok := n.(*ast.Const)
		if !ok || k.Object == 0 {
			return
		}
		d := x.Catalog.Object(x.Ctx, catalog.ID(k.Object))
		switch types.OID(k.Type) {
		case types.OIDRegclass:
			if _, ok = d.(catalog.Relation); d != nil {
				break
			}
			switch owner := x.Catalog.Owner(catalog.ID(k.Object)).(type) {
			case *catalog.Table:
				if owner.IndexByOID(catalog.ID(k.Object)) != nil {
					deps = dependOn(deps, catalog.ID(k.Object))
				}
			case *catalog.Type:
				d, ok = owner, owner.Composite != nil && owner.Composite.RelOID == catalog.ID(k.Object)
			}
		case types.OIDRegconfig:
			_, ok = d.(*catalog.TextSearchConfig)
		case types.OIDRegdictionary:
			_, ok = d.(*catalog.TextSearchDict)
		case types.OIDRegproc, types.OIDRegprocedure:
			_, ok = d.(*catalog.Function)
		case types.OIDRegoper, types.OIDRegoperator:
			_, ok = d.(*catalog.Operator)
		case types.OIDRegtype:
			if ok = x.Catalog.TypeByOID(types.OID(k.Object)) != nil; d == nil {
				d = x.Catalog.Owner(catalog.ID(k.Object))
			}
		default:
			return
		}
		switch e := x.Catalog.ExtensionOf(x.Ctx, catalog.ID(k.Object)); {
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

// CollationIn returns the first collation of a type, or of its fields, whose rules match. It returns nil if there is none.
func (x *Txn) CollationIn(t *types.T, match func(catalog.TextOrder) bool) *catalog.Collation {
	if c := x.Catalog.CollationByID(catalog.ID(t.CollationOf())); match(c.Order()) {
		return c
	}
	for _, f := range cmp.Or(t.Basic().Elem, t).Basic().Fields {
		if c := x.CollationIn(f.Type, match); c != nil {
			return c
		}
	}
	return nil
}
