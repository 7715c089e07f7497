package bind

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/collation"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// CollationLookup finds collations.
type CollationLookup interface {
	// LookupCollation returns the collation with the name. It returns nil if the collation does not exist.
	LookupCollation(ctx context.Context, name catalog.Name) (*catalog.Collation, error)
	collation.Catalog
}

// Collation returns the collation of a COLLATE clause for a column or value of type t. It returns 0 if n is zero, or if t has the
// collation anyway.
func Collation(ctx context.Context, cat CollationLookup, n ast.ObjectName, t *types.T) (catalog.ID, error) {
	if n.IsZero() {
		return 0, nil
	}
	c, err := collationOf(ctx, cat, n, 0, t)
	if err != nil || types.OID(c.ID) == t.CollationOf() {
		return 0, err
	}
	return c.ID, nil
}

// collationOf returns the collation for a value of type t. A stored expression also has its OID, and so needs no privilege on its schema.
func collationOf(ctx context.Context, cat CollationLookup, n ast.ObjectName, oid ast.OID, t *types.T) (*catalog.Collation, error) {
	if t.CollationOf() == 0 && t.OID != types.OIDUnknown {
		return nil, errorf(sqlstate.DatatypeMismatch, n.Pos, "collations are not supported by type %s", t.Plain())
	}
	if oid != 0 {
		if c := cat.CollationByID(catalog.ID(oid)); c != nil {
			return c, nil
		}
	}
	return LookupCollation(ctx, cat, n)
}

// LookupCollation returns the collation with the name. The error is 42704 if the collation does not exist.
func LookupCollation(ctx context.Context, cat CollationLookup, n ast.ObjectName) (*catalog.Collation, error) {
	name := ObjectName(n)
	c, err := cat.LookupCollation(ctx, name)
	if err == nil && c == nil {
		err = errorf(sqlstate.UndefinedObject, n.Pos, "collation %q for encoding \"UTF8\" does not exist", name.String())
	}
	return c, err
}

// collate applies the COLLATE clause e to the value x.
func (b *binder) collate(e *ast.Collate, x expr.Expr) (expr.Expr, error) {
	name := e.Collation
	name.Pos = e.Pos
	c, err := collationOf(b.ctx, b.cat, name, e.OID, x.Type())
	if err != nil {
		return nil, at(err, e.Pos)
	}
	b.use(c.ID)
	if b.storing() && c.ID >= catalog.FirstUserID {
		e.OID, e.Collation.Schema = ast.OID(c.ID), b.cat.SchemaName(c.Schema)
	}
	b.md.HasCollations = true
	out := expr.NewCollate(x, types.OID(c.ID))
	out.Pos = int32(e.Pos) + 1
	return out, nil
}

// hasCollations reports whether the statement may have to compare texts by anything but their bytes.
func (b *binder) hasCollations() bool {
	return b.md.HasCollations || b.md.HasNames || collation.HasLocale(b.cat.Callables)
}

// noteName records in md if a value of type t has the collation of the type name.
func noteName(md *plan.Metadata, t *types.T) {
	md.HasNames = md.HasNames || t.CollationOf() == types.CollationC
}

func (b *binder) collations() collation.Config {
	return collation.Config{Catalog: b.cat.Callables, Registry: b.pc.Registry, Eval: b.pc.Eval, Settings: b.s, Meta: b.md, Positions: b.positions}
}

// withIndexKey replaces the call that stands for the key of a record. The index cannot store the rules, because the type may get more
// fields.
func (b *binder) withIndexKey(x expr.Expr, err error) (expr.Expr, error) {
	if c, ok := x.(*expr.Call); ok && err == nil && !b.storing() && c.Fn.UsesCollation == expr.MakesIndexKey && c.T.CollationOf() == 0 {
		return collation.IndexKey(b.cat.Callables, c.Args[0]), nil
	}
	return x, err
}

// anyCollated reports whether one of the expressions is or contains a text, and has a part that has a collation other than the default. The answer for an
// expression does not depend on the rest of the statement, so equal expressions stay equal.
func anyCollated(md *plan.Metadata, exprs ...expr.Expr) (found bool) {
	if !md.HasCollations {
		return false
	}
	for _, e := range exprs {
		if t := e.Type(); t.CollationOf() == 0 && t.Family != types.FamRecord && t.Family != types.FamArray {
			continue
		}
		expr.Walk(e, func(e expr.Expr) bool {
			switch e := e.(type) {
			case *expr.Cast:
				found = found || e.Collation != 0 || e.Column != nil && md.Columns[e.Column.Ordinal].Collated
			case *expr.ColumnRef:
				found = found || md.Columns[e.Ordinal].Collated
			case *expr.Subquery:
				found = found || slices.ContainsFunc(e.Plan.(*plan.Subplan).Cols, func(id plan.ColID) bool { return md.Columns[id].Collated })
			}
			found = found || collation.In(e.Type())
			return !found
		})
	}
	return found
}
