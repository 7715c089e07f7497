package sysfunc

import (
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/deparse"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Definitions implements system.Definer. It converts expressions and queries of the catalog to SQL with package deparse. Names
// are qualified if the session's search path does not find them.
type Definitions struct{ host Host }

var _ system.Definer = Definitions{}

func (d Definitions) printer(coll *catalog.Collection, pretty bool) *deparse.Printer {
	pc := d.host.PlanContext(coll)
	pc.Auth.Skip |= bind.AllChecks // reading a definition does not use the objects in it
	pc.SystemViews = false
	return &deparse.Printer{Plan: pc, Names: objectNames{d.host, coll}, Pretty: pretty}
}

// Expr implements system.Definer.
func (d Definitions) Expr(ctx context.Context, coll *catalog.Collection, t *catalog.Table, text string, to *types.T, pretty bool) string {
	return readable(d.printer(coll, pretty).Expr(ctx, t, text, to))
}

// readable returns the text of a definition, or nothing if its tree is damaged. The catalogs stay readable for the repair.
func readable(text string, err error) string {
	if err != nil {
		return ""
	}
	return text
}

// Collation implements system.Definer.
func (d Definitions) Collation(ctx context.Context, coll *catalog.Collection, t *catalog.Table, text string) types.OID {
	id, _ := bind.StoredCollation(ctx, d.host.PlanContext(coll), t, text) // the catalogs stay readable if the tree is damaged
	return id
}

// ViewQuery implements system.Definer.
func (d Definitions) ViewQuery(ctx context.Context, coll *catalog.Collection, v *catalog.View, pretty bool) string {
	return readable(d.printer(coll, pretty).View(ctx, v))
}

// TriggerCondition implements system.Definer.
func (d Definitions) TriggerCondition(ctx context.Context, coll *catalog.Collection, t *catalog.Table, g *catalog.Trigger, pretty bool) string {
	return readable(d.printer(coll, pretty).TriggerCondition(ctx, t, g))
}

// Rule implements system.Definer.
func (d Definitions) Rule(ctx context.Context, coll *catalog.Collection, rel catalog.Relation, name string, r *catalog.Rule, pretty bool) string {
	return readable(d.printer(coll, pretty).Rule(ctx, rel, name, r))
}

// UpdatableEvents implements system.Definer.
func (d Definitions) UpdatableEvents(ctx context.Context, coll *catalog.Collection, rel catalog.Relation, triggers bool, cols []catalog.AttNum) catalog.TriggerType {
	return bind.UpdatableEvents(ctx, d.printer(coll, false).Plan, rel, triggers, cols)
}

// ColumnName implements system.Definer.
func (d Definitions) ColumnName(t *catalog.Table, text string) string {
	e, err := d.host.PlanContext(d.host.Catalog()).Trees().Tree(d.host.Context(), t, text)
	if err != nil {
		return "expr"
	}
	if name := ast.OutputName(e); name != "?column?" {
		return name
	}
	return "expr"
}

// exprOf implements pg_get_expr. It determines the type of the expression from the column to which the text belongs.
func (d Definitions) exprOf(ctx context.Context, coll *catalog.Collection, text string, relation catalog.ID, pretty bool) (types.Datum, error) {
	t := coll.Table(relation)
	if bound, ok := system.PartitionBound(coll, t, d.host.Settings()); ok && (text == "DEFAULT" || strings.HasPrefix(text, "FOR VALUES ")) {
		return textDatum(bound), nil
	}
	if t == nil && usesRow(text) {
		t = domainRow(coll, text)
		switch {
		case t != nil:
		case relation == 0:
			return null, sqlstate.New(sqlstate.InvalidParameterValue, "expression contains variables")
		default:
			return null, nil
		}
	}
	var to *types.T
	if t != nil {
		i := slices.IndexFunc(t.Columns, func(c catalog.Column) bool {
			return c.Default != nil && c.Default.SQL == text || c.Generated != nil && c.Generated.SQL == text
		})
		if i >= 0 {
			to = t.Columns[i].Type
		}
	}
	return textDatum(d.Expr(ctx, coll, t, text, to, pretty)), nil
}

// usesRow reports whether a stored expression refers to the row of its table, or to the value of its domain.
func usesRow(stored string) (uses bool) {
	if !ast.IsTree(stored) {
		return false
	}
	_, err := ast.DecodeWith(stored, func(n any) any {
		_, is := n.(*ast.RowColumn)
		uses = uses || is
		return n
	})
	return uses && err == nil
}

// domainRow returns the row for a domain that has a stored expression as a constraint, or nil if there is no such domain.
func domainRow(coll *catalog.Collection, stored string) *catalog.Table {
	for t := range catalog.Referring[*catalog.Type](coll, coll.Path.Database) {
		if t.Domain != nil &&
			slices.ContainsFunc(t.Domain.Checks, func(k catalog.Check) bool { return k.Expr.SQL == stored }) {
			return t.ValueRow()
		}
	}
	return nil
}

// objectNames returns the names of objects. They are qualified unless the search path of the Collection finds the object.
type objectNames struct {
	host Host
	coll *catalog.Collection
}

// TypeName implements deparse.Names.
func (n objectNames) TypeName(t *types.T, typmod int32) string {
	elem, brackets := t, ""
	for elem.IsArray() && !elem.IsDomain() && elem.OID != types.OIDInt2Vector && elem.OID != types.OIDOidVector {
		elem, brackets = elem.Elem, brackets+"[]"
	}
	if types.OfExtension(elem) != "" {
		return Names{n.host}.extensionTypeName(n.coll, elem, typmod) + brackets
	}
	if types.ByOID(elem.OID) == nil {
		if visible, err := n.coll.Visible(n.host.Context(), catalog.ID(elem.OID)); err == nil && visible {
			return quote.Ident(elem.Name) + brackets
		}
		if now := n.coll.TypeByOID(elem.OID); now != nil {
			elem = now.WithTypmod(elem.Typmod) // a type inside a row type may lack its schema
		}
	}
	return types.FormatType(elem, typmod, true) + brackets
}

// RelationName implements deparse.Names.
func (n objectNames) RelationName(rel catalog.Relation) string {
	h := rel.Head()
	return n.coll.QualifiedName(n.host.Context(), h)
}

// OperatorName implements deparse.Names.
func (n objectNames) OperatorName(op, extension string, left, right *types.T) string {
	if extension == "" {
		if bind.Captures(n.host.Context(), n.host.PlanContext(n.coll), op, left, right) {
			return "OPERATOR(pg_catalog." + op + ")"
		}
		return op
	}
	return system.OperatorName(n.host.Context(), n.coll, op, extension)
}

// UserOperatorName implements deparse.Names.
func (n objectNames) UserOperatorName(id catalog.ID) string {
	o := n.coll.OperatorByID(id)
	if o == nil {
		return "?"
	}
	if operatorVisible(n.host, n.coll, o) {
		return o.Name
	}
	return "OPERATOR(" + quote.Ident(n.coll.SchemaName(o.Schema)) + "." + o.Name + ")"
}

// CollationName implements deparse.Names.
func (n objectNames) CollationName(name ast.ObjectName) string {
	if c, err := n.coll.LookupCollation(n.host.Context(), bind.ObjectName(name)); err == nil && c != nil {
		return system.CollationName(n.host.Context(), n.coll, c.ID)
	}
	return quote.Ident(name.Name)
}

// FunctionName implements deparse.Names.
func (n objectNames) FunctionName(call *ast.FuncCall, c *expr.Call) string {
	name, hidden := call.Name, false
	if c != nil {
		if f, ok := c.Fn.Routine.(*catalog.Function); ok {
			hidden = hiddenByBuiltin(n.host.Context(), n.host, n.coll, f, len(call.Args))
		} else if c.Fn.Extension == "" {
			hidden = hiddenByUser(n.host.Context(), n.coll, c.Fn)
		}
	}
	if name.Schema == "" || !hidden && (name.Schema == catalog.PgCatalogName || slices.Contains(n.coll.Path.Schemas, name.Schema)) {
		return quote.Ident(name.Name)
	}
	return quote.Ident(name.Schema) + "." + quote.Ident(name.Name)
}
