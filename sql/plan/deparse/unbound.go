package deparse

import (
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has what the printer needs for a tree without notes. Such a text has the names that the tree was written with, and only the
// casts that it stores.

// bind sets the notes for statements that share their nodes.
func (p *printer) bind(ctx context.Context, pc *bind.Context, statements ...ast.Statement) {
	pc = pc.ForStoring() // it adds schemas; Names omits those that the search path makes unnecessary
	pc.Auth.Skip |= bind.Privileges
	p.notes, p.unbound = pc.Notes, p.neverBinds || slices.ContainsFunc(statements, func(st ast.Statement) bool {
		_, err := bind.Statement(ctx, pc, st)
		return err != nil
	})
	if p.unbound {
		p.notes = new(storedtree.Notes)
	}
}

// asWritten calls write without notes.
func (p *printer) asWritten(write func()) {
	notes, unbound := p.notes, p.unbound
	p.notes, p.unbound = new(storedtree.Notes), true
	write()
	p.notes, p.unbound = notes, unbound
}

// namedType returns the type with a name.
func (p *printer) namedType(n *ast.TypeName) *types.T {
	t, err := bind.ResolveType(p.Plan.Eval.Ctx, p.Plan.Catalog, n)
	if err != nil {
		p.fail("type %s", n.Name.Name)
		return types.Unknown
	}
	return t
}

// writtenName prints a column reference or a star.
func (p *printer) writtenName(e ast.Expr) {
	var parts []string
	switch e := e.(type) {
	case *ast.ColumnRef:
		parts = e.Parts
	case *ast.Star:
		parts = e.Parts
	}
	var out []string
	for _, part := range parts {
		if part == ast.OwnFunction && p.function != nil {
			part = p.function.Name
		}
		out = append(out, quote.Ident(part))
	}
	if ast.Is[*ast.Star](e) {
		out = append(out, "*")
	}
	p.w(strings.Join(out, "."))
}

// Message returns a stored expression over a row of t as it was written, on one line. It needs no session.
func Message(ctx context.Context, pc *bind.Context, t *catalog.Table, stored string) (string, error) {
	e, err := pc.Trees().Tree(ctx, t, stored)
	if err != nil {
		return "", err
	}
	p := &printer{Printer: &Printer{Plan: pc, Names: fullNames{pc.Catalog}, Pretty: true}, flat: true}
	p.asWritten(func() { p.expr(operand{e: e}, nil) })
	return string(p.buf), p.err
}

// fullNames implements Names without a search path.
type fullNames struct{ catalog bind.Catalog }

func (fullNames) TypeName(t *types.T, typmod int32) string        { return types.FormatType(t, typmod, true) }
func (fullNames) RelationName(rel catalog.Relation) string        { return quote.Ident(rel.Head().Name) }
func (fullNames) OperatorName(op, _ string, _, _ *types.T) string { return op }
func (n fullNames) UserOperatorName(id catalog.ID) string {
	if o := n.catalog.ByID(id); o != nil {
		return o.Head().Name
	}
	return "?"
}
func (fullNames) CollationName(n ast.ObjectName) string { return n.SQL() }

func (fullNames) FunctionName(call *ast.FuncCall, _ *expr.Call) string {
	return strings.TrimPrefix(call.Name.SQL(), catalog.PgCatalogName+".")
}
