package bind

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// To speed up a large change, some migrations for PostgreSQL pause the indexes of a table. They clear pg_index.indisready, change
// the rows, set the flag again and run REINDEX. Spanlite always maintains indexes, which gives the same end result. So a superuser
// may run such an UPDATE, but it changes and reports no rows, as with a rule DO INSTEAD NOTHING.

// asIndexPause returns stmt if it sets only pg_index.indisready, and nil otherwise. rel is the target of stmt.
func asIndexPause(rel catalog.Relation, stmt ast.Statement) *ast.Update {
	s, ok := stmt.(*ast.Update)
	if h := rel.Head(); !ok || h.Schema != catalog.SchemaPgCatalog || h.Name != "pg_index" {
		return nil
	}
	if s.With != nil || s.Returning != nil || len(s.Set) != 1 || s.Set[0].Multi || s.Set[0].Columns[0].Name != "indisready" {
		return nil
	}
	return s
}

// checkIndexPause checks the privilege and the expressions of such an UPDATE. It returns the types of the parameters.
func checkIndexPause(ctx context.Context, pc *Context, rel catalog.Relation, s *ast.Update) ([]*types.T, error) {
	probe := &ast.SelectCore{Pos: ast.NoPos, From: append([]ast.TableExpr{s.Table}, s.From...), Where: s.Where,
		Targets: []*ast.Target{{Pos: ast.NoPos, Expr: &ast.Not{Pos: ast.NoPos, X: s.Set[0].Value}}}} // NOT requires a boolean
	l, err := Statement(ctx, pc, &ast.Select{Pos: ast.NoPos, Body: probe})
	if err != nil {
		return nil, err
	}
	b := newBinder(ctx, pc)
	b.access(rel, catalog.PrivUpdate)
	return l.Params, b.checkAccesses()
}
