package plan

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Handles reports whether a statement has a plan.
func Handles(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Select, *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge, *ast.Call:
		return true
	}
	return false
}

// ObjectName converts a name of the syntax tree to one of the catalog.
func ObjectName(n ast.ObjectName) catalog.Name {
	return catalog.Name{Database: n.Catalog, Schema: n.Schema, Name: n.Name, Offset: int(n.Pos)}
}

// ReadsTables reports whether the statement reads tables. An INSERT of constant rows does not.
func (p *Physical) ReadsTables() bool {
	if len(p.Relations) == 0 {
		return false
	}
	insert, ok := p.Root.(*PInsert)
	if !ok || p.Subqueries > 0 || len(p.CTEs) > 0 {
		return true
	}
	_, values := insert.Input.(*PValues)
	return !values
}

// ProcedureCall returns the procedure call in the plan of a CALL. It returns nil for other statements.
func (p *Physical) ProcedureCall() *PFunc {
	root := p.Root
	if project, ok := root.(*PProject); ok {
		root = project.Input
	}
	if f, ok := root.(*PFuncScan); ok && len(f.Funcs) == 1 {
		return &f.Funcs[0]
	}
	return nil
}

// Outputs returns the OUT parameters in the result of a procedure.
func (f *PFunc) Outputs(result types.Datum) types.Row {
	if result.Family() == types.FamRecord && !f.Whole {
		return result.Record().Fields
	}
	return types.Row{result}
}
