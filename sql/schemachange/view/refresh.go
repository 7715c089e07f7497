package view

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A materialized view is a table with a query. Only REFRESH writes it. REFRESH gives the indexes new IDs, as TRUNCATE does, and
// inserts the result of the query. REFRESH CONCURRENTLY deletes and inserts the rows that differ, and leaves the descriptor alone.
// The binder treats the view as its query in these statements (bind.Context.Refresh), and as a table in all others.

// Refresh executes REFRESH MATERIALIZED VIEW.
func Refresh(x *change.Txn, stmt *ast.RefreshMaterializedView) error {
	rel, err := x.Catalog.ResolveRelation(x.Ctx, bind.ObjectName(stmt.Name))
	if err != nil {
		return change.WithoutPosition(err)
	}
	old, ok := rel.(*catalog.Table)
	if !ok || !old.Materialized() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%q is not a materialized view", rel.Head().Name)
	}
	if err := x.Require(old, catalog.PrivMaintain); err != nil {
		return err
	}
	if stmt.Concurrently {
		return refreshConcurrently(x, stmt, old.ID)
	}
	t, err := x.MutableTable(old.ID)
	if err != nil {
		return err
	}
	if err := x.Renumber(t); err != nil {
		return err
	}
	t.Reloads++
	x.Session.Emptied(t.ID)
	return populate(x, t, stmt.NoData)
}

// populate stores the descriptor of an empty materialized view. It then inserts the result of the query, unless noData is set.
func populate(x *change.Txn, t *catalog.Table, noData bool) error {
	t.Freeze(x.Catalog.Txn())
	if noData {
		t.Contents = catalog.Unpopulated
		return x.Catalog.Put(x.Ctx, t)
	}
	t.Contents = catalog.Filling
	if err := x.Catalog.Put(x.Ctx, t); err != nil {
		return err
	}
	name := ast.ObjectName{Schema: x.Catalog.SchemaName(t.Schema), Name: t.Name}
	all := &ast.SelectCore{Targets: []*ast.Target{{Expr: &ast.Star{}}}, From: []ast.TableExpr{&ast.TableRef{Name: name}}}
	if err := x.Session.Fill(x.Ctx, t, &ast.Insert{Table: &ast.TableRef{Name: name}, Source: &ast.Select{Body: all}}, nil); err != nil {
		return err
	}
	t, err := x.MutableTable(t.ID)
	if err != nil {
		return err
	}
	t.Contents = catalog.Populated
	return x.Catalog.Put(x.Ctx, t)
}

// applyDifference is the statement of REFRESH CONCURRENTLY. {view} stands for the view's query, and ONLY {view} for its rows. If
// the query has a duplicate row, the statement returns it and writes nothing.
//
// The INSERT counts the deleted rows, so that their keys are free before it writes.
const applyDifference = `WITH fresh AS MATERIALIZED (SELECT * FROM {view}),
duplicate AS MATERIALIZED (
	SELECT ROW(n.*)::pg_catalog.text FROM fresh n WHERE ROW(n.*) IS NOT NULL
	GROUP BY 1, {key} HAVING pg_catalog.count(*) OPERATOR(pg_catalog.>) 1 LIMIT 1),
deleted AS (
	DELETE FROM {view} o WHERE NOT EXISTS (SELECT FROM duplicate) AND NOT EXISTS (SELECT FROM fresh n WHERE {same}) RETURNING 1),
inserted AS (
	INSERT INTO {view} SELECT * FROM fresh n
	WHERE (SELECT pg_catalog.count(*) FROM deleted) OPERATOR(pg_catalog.>=) 0
	AND NOT EXISTS (SELECT FROM duplicate) AND NOT EXISTS (SELECT FROM ONLY {view} o WHERE {same}))
SELECT * FROM duplicate`

// sameRow is the condition under which the stored row o stays for the new row n. Each type has a text, so the first comparison
// always permits a hash join. The second one is exact. Rows with NULL in the key can occur several times, so they never stay.
const sameRow = `ROW(o.*)::pg_catalog.text OPERATOR(pg_catalog.=) ROW(n.*)::pg_catalog.text
	AND ROW(o.*)::pg_catalog.record OPERATOR(pg_catalog.*=) ROW(n.*)::pg_catalog.record AND ROW({key}) IS NOT NULL`

// refreshConcurrently executes REFRESH MATERIALIZED VIEW CONCURRENTLY. Its lock admits readers.
func refreshConcurrently(x *change.Txn, stmt *ast.RefreshMaterializedView, id catalog.ID) error {
	if err := x.Node.LockTable(x.Ctx, x.Catalog, id, change.ExclusiveLock, false); err != nil {
		return err
	}
	if err := x.CatchUp(x.Node.Config.DB.Now()); err != nil { // the previous holder of the lock has changed the rows
		return err
	}
	t := x.Catalog.Table(id)
	name := quote.Ident(x.Catalog.SchemaName(t.Schema)) + "." + quote.Ident(t.Name)
	unique := slices.IndexFunc(t.Indexes, func(ix catalog.Index) bool {
		return ix.Unique && ix.State.Readable() && ix.Predicate == nil &&
			!slices.ContainsFunc(ix.Columns, func(c catalog.IndexColumn) bool { return c.Num == 0 })
	})
	switch {
	case t.Contents != catalog.Populated:
		return sqlstate.New(sqlstate.FeatureNotSupported, "CONCURRENTLY cannot be used when the materialized view is not populated")
	case stmt.NoData:
		return sqlstate.New(sqlstate.SyntaxError, "CONCURRENTLY and WITH NO DATA options cannot be used together")
	case unique < 0:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot refresh materialized view \"%s\" concurrently", name).
			WithHint("Create a unique index with no WHERE clause on one or more columns of the materialized view.")
	}
	key := lists.Map(t.Indexes[unique].Columns, func(c catalog.IndexColumn) string { return "n." + quote.Always(t.Column(c.Num).Name) })
	names := strings.NewReplacer("{view}", name, "{key}", strings.Join(key, ", "))
	parsed, err := x.Node.Config.Parser.ParseStatements(names.Replace(strings.ReplaceAll(applyDifference, "{same}", sameRow)))
	if err != nil {
		return err
	}
	var duplicate types.Row
	if err := x.Session.Fill(x.Ctx, t, parsed[0], &duplicate); err != nil || duplicate == nil {
		return change.WithoutPosition(err)
	}
	return sqlstate.New(sqlstate.CardinalityViolation, "new data for materialized view %q contains duplicate rows without any null columns", t.Name).
		WithDetail("Row: %s", duplicate[0].Str())
}
