// Package ddltest runs DDL on a catalog in memory, without a session, a node or a query executor.
package ddltest

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/deparse"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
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

// singleNode is a cluster that has no other nodes, and refuses placement policies.
type singleNode struct{}

func (singleNode) SchemaLock(context.Context, change.SchemaLockRequest) (func(context.Context), error) {
	return func(context.Context) {}, nil
}
func (singleNode) Drain(context.Context, catalog.Users, catalog.Waiter) error { return nil }
func (singleNode) Expect(context.Context, kv.TxnID, hlc.Timestamp) error      { return nil }
func (singleNode) TakeUp(context.Context, kv.TxnID, map[catalog.ID]catalog.Row, bool) error {
	return nil
}
func (singleNode) Keep(kv.TxnMeta, []catalog.PreparedTable) {}
func (singleNode) Decided(context.Context, kv.TxnID)        {}
func (singleNode) CheckPlacement(context.Context, change.Placement, change.Placement) error {
	return sqlstate.Unsupported("a placement policy")
}

// Node is the DDL executor of a node, with one session.
type Node struct {
	t        *testing.T
	DB       *catalogtest.Store
	Source   *lease.Source
	Executor *schemachange.Executor
	// Txn is the open transaction, and Coll its catalog.
	Txn     *catalogtest.Txn
	Coll    *catalog.Collection
	Notices []string
	Eval    *expr.EvalContext
	// IsAlone lets statements commit in steps.
	IsAlone bool
	user    catalog.ID
}

// New returns a Node with an empty catalog and an open transaction.
func New(t *testing.T) *Node {
	n := &Node{t: t, DB: catalogtest.New(1000), user: catalog.RoleRoot}
	var err error
	n.Source, err = lease.Open(context.Background(), lease.Config{DB: n.DB, Node: 1, Alone: func() bool { return true }, Virtual: noVirtual{}})
	require.NoError(t, err)
	t.Cleanup(n.Source.Close)
	n.Start(job.Start{})
	s := types.DefaultSettings()
	n.Eval = expr.NewEvalContext(context.Background(), s)
	s.Names = names{n}
	n.Begin()
	return n
}

// Start replaces the executor, as a new process would.
func (n *Node) Start(start job.Start) {
	n.Executor = schemachange.New(change.Config{
		DB: n.DB, Source: n.Source, Registry: builtins.Registry(), Parser: query.CatalogParser(), Postgres: query.PostgresNames{},
		CheckProcedure: query.CheckProcedure, Dictionaries: lexicon.NewLibrary(n.DB, ""), Start: start,
		Peers: singleNode{}, Placer: singleNode{}, Logger: slog.New(slog.DiscardHandler), JobMemory: memory.NewPool(1 << 30),
	})
	n.t.Cleanup(n.Executor.Close)
}

// Session returns n as the session of a statement.
func (n *Node) Session() *change.Session {
	asWritten := func(t *catalog.Table, stored string) string {
		return n.NewTxn().StoredText(t, &catalog.Expr{SQL: stored})
	}
	return &change.Session{Environment: n, Client: n, Databases: n, Emptied: func(catalog.ID) {}, Definition: asWritten,
		Memory: n.Executor.Config.JobMemory}
}

// NewTxn returns the open transaction as one statement uses it.
func (n *Node) NewTxn() *change.Txn { return n.Executor.NewTxn(n.t.Context(), n.Session(), n.Coll) }

// Begin begins a transaction.
func (n *Node) Begin() {
	n.Txn = n.DB.Begin()
	n.Coll = catalog.NewCollection(n.Source, n.DB, n.Txn)
	n.Coll.Path = catalog.SearchPath{Database: catalog.DatabaseDefault, Schemas: []string{"$user", "public"}, User: "root"}
}

// Commit commits the transaction and begins another.
func (n *Node) Commit() {
	require.NoError(n.t, n.Executor.BeforeCommit(context.Background(), n.Coll))
	n.Txn.Commit()
	require.Nil(n.t, n.Executor.AfterCommit(context.Background(), n.Coll))
	n.Coll.Release()
	n.Begin()
}

// Rollback discards the transaction and begins another.
func (n *Node) Rollback() { n.Coll.Release(); n.Begin() }

// The following methods implement the interfaces of change.Session.

func (n *Node) Catalog() *catalog.Collection                  { return n.Coll }
func (n *Node) Maintain(_ catalog.ID, fn func() error) error  { return fn() }
func (n *Node) With(_ []catalog.Param, fn func() error) error { return fn() }
func (n *Node) Jobs() *job.Runner                             { return nil }
func (n *Node) Restricted() bool                              { return false }
func (n *Node) Within(schema *catalog.Schema, fn func() error) error {
	path := n.Coll.Path
	defer func() { n.Coll.Path = path }()
	n.Coll.Path.Schemas = append([]string{schema.Name}, path.Schemas...)
	return fn()
}
func (n *Node) Notice(e *sqlstate.Error) { n.Notices = append(n.Notices, e.Severity+": "+e.Message) }
func (n *Node) PlanContext() *bind.Context {
	return &bind.Context{Catalog: bind.CatalogOf(n.Coll), Registry: n.Executor.Config.Registry, Parser: query.CatalogParser(), Eval: n.Eval,
		Auth: bind.Authorizer{Skip: bind.AllChecks}}
}
func (n *Node) TempFile() (backfill.TempFile, error)                             { return nil, errors.ErrUnsupported }
func (n *Node) EvalContext() *expr.EvalContext                                   { return n.Eval }
func (n *Node) UserID() catalog.ID                                               { return n.user }
func (n *Node) SessionUserID() catalog.ID                                        { return n.user }
func (n *Node) BeforeSeparateCommit() (hlc.Timestamp, error)                     { return 0, nil }
func (n *Node) Alone() bool                                                      { return n.IsAlone }
func (n *Node) RunAlone() bool                                                   { return true }
func (n *Node) Fire(*catalog.Table, *catalog.Trigger, catalog.TriggerType) error { return nil }
func (n *Node) FireEvent(*catalog.Function, *catalog.Event) error                { return nil }
func (n *Node) Setting(*ast.AlterSetting) (name, value string, err error) {
	return "", "", sqlstate.Unsupported("settings")
}
func (n *Node) Parameters() ([]*types.T, *bind.RoutineScope) { return nil, nil }
func (n *Node) Fill(context.Context, *catalog.Table, ast.Statement, *types.Row) error {
	return sqlstate.Unsupported("queries in this test")
}

func (n *Node) ActiveSlots(context.Context, catalog.ID) (int, error) { return 0, nil }

func (n *Node) Vacate(context.Context, *catalog.Header, bool) error { return nil }

// Text returns a stored expression as SQL.
func (n *Node) Text(t *catalog.Table, e *catalog.Expr) string {
	text, err := deparse.Message(context.Background(), n.PlanContext(), t, e.SQL)
	require.NoError(n.t, err)
	return text
}

type names struct{ n *Node }

func (q names) LookupReg(_ *types.T, text string) (types.OID, error) {
	name := catalog.Name{Name: text, Offset: -1}
	if schema, rel, ok := strings.Cut(text, "."); ok {
		name.Schema, name.Name = schema, rel
	}
	id, err := q.n.Coll.LookupOID(context.Background(), name)
	if err == nil && id == 0 {
		err = sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", text)
	}
	return types.OID(id), err
}
func (q names) RegName(_ *types.T, oid types.OID) (string, bool) {
	d := q.n.Coll.ByID(catalog.ID(oid))
	if d == nil {
		return "", false
	}
	return q.n.Coll.FullName(d.Head()), true
}
func (q names) LookupType(oid types.OID) *types.T { return q.n.Coll.TypeByOID(oid) }

// Try runs a statement in the open transaction.
func (n *Node) Try(sql string) error {
	st, err := parser.ParseOne(sql)
	require.NoError(n.t, err, sql)
	require.True(n.t, schemachange.Handles(st.AST), sql)
	return n.Executor.Execute(context.Background(), n.Session(), st.AST)
}

// Exec runs each statement in its own transaction.
func (n *Node) Exec(sqls ...string) {
	n.t.Helper()
	for _, sql := range sqls {
		require.NoError(n.t, n.Try(sql), sql)
		n.Commit()
	}
}

// Fails runs a statement and returns its error.
func (n *Node) Fails(sql string) *sqlstate.Error {
	n.t.Helper()
	err := n.Try(sql)
	n.Rollback()
	require.Error(n.t, err, sql)
	e, ok := err.(*sqlstate.Error)
	require.True(n.t, ok, "%s: %v", sql, err)
	return e
}

// Table returns a table that must exist.
func (n *Node) Table(name string) *catalog.Table {
	n.t.Helper()
	t, err := n.Coll.ResolveTable(context.Background(), catalog.Name{Name: name, Offset: -1})
	require.NoError(n.t, err)
	return t
}

// Login returns the state of a session that sees the committed catalog of n. It has no client, and cannot begin a transaction.
func (n *Node) Login(user string) (*session.State, *session.Variables) {
	node := &session.Node{
		ID: 1, Catalog: n.Source, Memory: memory.NewPool(1 << 30), Temp: run.NewTempSpace(n.t.TempDir(), 1<<20, 10), Logger: slog.New(slog.DiscardHandler),
	}
	s, err := session.New(n.t.Context(), node, session.Args{User: user, Database: "defaultdb"}, session.Client{})
	require.NoError(n.t, err)
	n.t.Cleanup(s.Close)
	return s, session.NewVariables(s, func(string, settings.Role) {})
}
