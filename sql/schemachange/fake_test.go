package schemachange_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// noVirtual is a catalog without system relations.
type noVirtual struct{}

func (noVirtual) Relation(catalog.ID, string) (*catalog.Virtual, bool) { return nil, false }
func (noVirtual) RelationByID(catalog.ID) (*catalog.Virtual, bool)     { return nil, false }
func (noVirtual) All(func(*catalog.Virtual) bool)                      {}

type stored struct{}

func (stored) ParseExpr(sql string) (ast.Expr, error) { return parser.ParseExpr(sql) }
func (stored) ParseStatements(sql string) ([]ast.Statement, error) {
	st, err := parser.ParseOne(sql)
	return []ast.Statement{st.AST}, err
}

// node is a node with one session.
type node struct {
	t       *testing.T
	db      *catalogtest.Store
	src     *lease.Source
	ex      *schemachange.Executor
	coll    *catalog.Collection
	txn     *catalogtest.Txn
	notices []string
	ec      *expr.EvalContext
	reg     *expr.Registry
	alone   bool
}

func newNode(t *testing.T) *node {
	n := &node{t: t, db: catalogtest.New(1000)}
	ctx := context.Background()
	var err error
	n.src, err = lease.Open(ctx, lease.Config{DB: n.db, Node: 1, Alone: func() bool { return true }, Virtual: noVirtual{}})
	require.NoError(t, err)
	t.Cleanup(n.src.Close)
	n.reg = builtins.Registry()
	n.ex = schemachange.New(change.Config{DB: n.db, Source: n.src, Registry: n.reg})
	t.Cleanup(n.ex.Close)
	s := types.DefaultSettings()
	n.ec = expr.NewEvalContext(ctx, s)
	s.Names = names{n}
	n.begin()
	return n
}

func (n *node) begin() {
	n.txn = n.db.Begin()
	n.coll = catalog.NewCollection(n.src, n.db, n.txn)
	n.coll.Path = catalog.SearchPath{Database: catalog.DatabaseDefault, Schemas: []string{"$user", "public"}, User: "root"}
}

func (n *node) commit() {
	require.NoError(n.t, n.ex.BeforeCommit(context.Background(), n.coll))
	n.txn.Commit()
	require.NoError(n.t, n.ex.AfterCommit(context.Background(), n.coll))
	n.coll.Release()
	n.begin()
}

func (n *node) rollback() { n.coll.Release(); n.begin() }

func (n *node) Catalog() *catalog.Collection                  { return n.coll }
func (n *node) Maintain(_ catalog.ID, fn func() error) error  { return fn() }
func (n *node) With(_ []catalog.Param, fn func() error) error { return fn() }
func (n *node) Jobs() *job.Runner                             { return nil }
func (n *node) Restricted() bool                              { return false }
func (n *node) Within(schema *catalog.Schema, fn func() error) error {
	path := n.coll.Path
	defer func() { n.coll.Path = path }()
	n.coll.Path.Schemas = append([]string{schema.Name}, path.Schemas...)
	return fn()
}
func (n *node) Notice(e *sqlstate.Error) { n.notices = append(n.notices, e.Severity+": "+e.Message) }
func (n *node) PlanContext() *bind.Context {
	return &bind.Context{Catalog: bind.CatalogOf(n.coll), Registry: n.reg, Parser: stored{}, Eval: n.ec}
}
func (n *node) TempFile() (backfill.TempFile, error)                             { return nil, errors.ErrUnsupported }
func (n *node) EvalContext() *expr.EvalContext                                   { return n.ec }
func (n *node) UserID() catalog.ID                                               { return catalog.RoleRoot }
func (n *node) SessionUserID() catalog.ID                                        { return catalog.RoleRoot }
func (n *node) BeforeSeparateCommit()                                            {}
func (n *node) Alone() bool                                                      { return n.alone }
func (n *node) ClaimTransaction() bool                                           { return true }
func (n *node) Fire(*catalog.Table, *catalog.Trigger, catalog.TriggerType) error { return nil }
func (n *node) FireEvent(*catalog.Function, *catalog.Event) error                { return nil }
func (n *node) Setting(*ast.AlterSetting) (name, value string, err error) {
	return "", "", sqlstate.Unsupported("settings")
}
func (n *node) Parameters() ([]*types.T, *bind.RoutineScope) { return nil, nil }
func (n *node) Fill(context.Context, *catalog.Table, *ast.Insert) error {
	return sqlstate.Unsupported("queries in this test")
}

func (n *node) ActiveSlots(context.Context, catalog.ID) (int, error) { return 0, nil }

func (n *node) Vacate(context.Context, *catalog.Header, bool) error { return nil }

// text returns a stored expression as SQL.
func (n *node) text(t *catalog.Table, e *catalog.Expr) string {
	text, err := bind.StoredText(context.Background(), n.PlanContext(), t, e.SQL)
	require.NoError(n.t, err)
	return text
}

type names struct{ n *node }

func (q names) LookupReg(_ *types.T, text string) (types.OID, error) {
	name := catalog.Name{Name: text, Offset: -1}
	if schema, rel, ok := strings.Cut(text, "."); ok {
		name.Schema, name.Name = schema, rel
	}
	id, err := q.n.coll.LookupOID(context.Background(), name)
	if err == nil && id == 0 {
		err = sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", text)
	}
	return types.OID(id), err
}
func (q names) RegName(_ *types.T, oid types.OID) (string, bool) {
	d := q.n.coll.ByID(catalog.ID(oid))
	return q.n.coll.FullName(d.Head()), true
}
func (q names) LookupType(oid types.OID) *types.T { return q.n.coll.TypeByOID(oid) }

// try runs a statement in the open transaction.
func (n *node) try(sql string) error {
	st, err := parser.ParseOne(sql)
	require.NoError(n.t, err, sql)
	require.True(n.t, schemachange.Handles(st.AST), sql)
	return n.ex.Execute(context.Background(), &change.Session{Environment: n, Client: n, Databases: n}, st.AST)
}

// exec runs each statement in its own transaction.
func (n *node) exec(sqls ...string) {
	n.t.Helper()
	for _, sql := range sqls {
		require.NoError(n.t, n.try(sql), sql)
		n.commit()
	}
}

// fails runs a statement and returns its error.
func (n *node) fails(sql string) *sqlstate.Error {
	n.t.Helper()
	err := n.try(sql)
	n.rollback()
	require.Error(n.t, err, sql)
	e, ok := err.(*sqlstate.Error)
	require.True(n.t, ok, "%s: %v", sql, err)
	return e
}

func (n *node) table(name string) *catalog.Table {
	n.t.Helper()
	t, err := n.coll.ResolveTable(context.Background(), catalog.Name{Name: name, Offset: -1})
	require.NoError(n.t, err)
	return t
}
