package bind

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Trees returns the codec for the stored trees of the catalog.
func (pc *Context) Trees() storedtree.Codec {
	return storedtree.Codec{Catalog: &pc.Catalog, Registry: pc.Registry, Parser: pc.Parser, Eval: pc.Eval}
}

// Analyze returns the stored form of an expression. The expression may refer to the columns of table, which can be nil. to is the
// type to which the context converts the expression by assignment, or nil. e is not modified. uses are the user-defined functions
// and types that the expression depends on.
func Analyze(ctx context.Context, pc *Context, table *catalog.Table, e ast.Expr, to *types.T) (stored string, uses []catalog.ID, err error) {
	in := pc.ForStoring()
	in.Auth.Skip |= Privileges
	in.Routine, in.ParamTypes, in.ParamValues = nil, nil, nil
	b := newBinder(ctx, in)
	b.level = &level{clause: inDefault, aggPos: ast.NoPos}
	if table != nil {
		r := &plan.Relation{Source: table, Table: table, Alias: table.Name}
		r.Cols = b.newRow(r)
		b.level.items = []*nsItem{b.rowItem(table, table.Name, r.Cols, r)}
	}
	e = ast.Clone(e)
	x, err := b.expr(e)
	if err != nil {
		return "", nil, err
	}
	if to == nil {
		expr.ToKnown(b.s, x)
	} else if _, err := expr.NewAssignment(b.s, x, to, ""); err != nil {
		return "", nil, err
	}
	if _, isNull := e.(*ast.Null); isNull && to != nil && to.Basic().Kind != 'p' {
		return ast.Encode(&ast.Const{Type: ast.OID(to.Basic().OID), Typmod: -1}), b.uses, nil
	}
	if e, err = in.Trees().ResolveOverRow(in.Notes, b.md, e); err != nil {
		return "", nil, err
	}
	return ast.Encode(e), b.uses, nil
}

// resolvedFunctions returns the functions that a stored call with an OID may refer to.
func (b *binder) resolvedFunctions(e *ast.FuncCall) ([]*expr.Function, error) {
	if f, err := b.cat.FunctionByID(catalog.ID(e.OID)); err != nil {
		return nil, err
	} else if f != nil {
		fn, err := b.userFunction(f)
		return []*expr.Function{fn}, err
	}
	if t := b.cat.TypeByOID(types.OID(e.OID)); t != nil && (t.IsRange() || t.IsMultirange()) {
		b.useType(t.Ranges.Range)
		return expr.RangeConstructors(t), nil
	}
	name, _, err := b.pc.Trees().ExtensionByID(b.ctx, catalog.ID(e.OID))
	if err != nil {
		return nil, err
	}
	return b.pc.Registry.Extensions[name].Functions(e.Name.Name), nil
}
