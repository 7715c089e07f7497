package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/grammar"
)

// asSchemaChange returns the schema change that an update of a system catalog stands for. It returns other statements unchanged.
// bind.asIndexPause handles the only other update of a system catalog that Spanlite accepts.
func asSchemaChange(st ast.Statement) ast.Statement {
	u, ok := st.(*ast.Update)
	if !ok || u.Table.Name.Name != "pg_constraint" || u.Table.Name.Schema != "" && u.Table.Name.Schema != "pg_catalog" {
		return st
	}
	if u.With != nil || u.From != nil || u.Returning != nil || len(u.Set) != 1 || u.Set[0].Multi {
		return st
	}
	column := u.Set[0].Columns[0]
	if value, ok := u.Set[0].Value.(*ast.Bool); !ok || value.Value || column.Name != "convalidated" || column.Indirection != nil {
		return st
	}
	all := &ast.FuncCall{Pos: ast.NoPos, Name: grammar.SystemFunc(ast.NoPos, "array_agg"),
		Args: []ast.Expr{&ast.ColumnRef{Pos: ast.NoPos, Parts: []string{"oid"}}}, Over: &ast.Window{Pos: ast.NoPos}}
	query := &ast.SelectCore{Targets: []*ast.Target{{Pos: ast.NoPos, Expr: all}}, From: []ast.TableExpr{u.Table}, Where: u.Where}
	return &ast.InvalidateConstraints{Pos: u.Pos, Table: u.Table.Name, Query: &ast.Select{Body: query}}
}
