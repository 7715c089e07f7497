package exec_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync/atomic"

	"github.com/spanlite/spanlite/internal/suite/asttest"
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/opt"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/search/postings"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// memTxn is a transaction over a sorted slice of keys. It replaces the store for the executor and has no concurrency. A failed
// statement is undone by restoring a copy.
type memTxn struct {
	// traffic counts the bytes of the values that were written, or read by key.
	traffic int
	keys    [][]byte
	values  [][]byte
	reads   int
}

func (m *memTxn) find(key []byte) (int, bool) {
	i := sort.Search(len(m.keys), func(i int) bool { return bytes.Compare(m.keys[i], key) >= 0 })
	return i, i < len(m.keys) && bytes.Equal(m.keys[i], key)
}

// txn returns m as the executor's transaction.
func (m *memTxn) txn() run.Txn {
	return run.Txn{View: txn.View{From: m}, Snapshots: m, Writer: m, Locker: m}
}

// at returns the rows that a snapshot sees.
func (m *memTxn) at(s txn.Snapshot) *memTxn {
	if s.Writes != nil {
		return s.Writes.(memMark).past
	}
	return m
}

func (m *memTxn) ReadKeys(_ context.Context, at txn.Snapshot, reads []txn.Read, _ txn.KeyOptions) error {
	m.reads += len(reads)
	m = m.at(at)
	for i := range reads {
		r := &reads[i]
		pos, found := m.find(r.Key)
		if r.Found, r.Value, r.TS, r.Locked = found, nil, 1, !found || !r.Lock.IfAbsent; found {
			r.Value = m.values[pos]
			m.traffic += len(r.Value)
		}
	}
	return nil
}

// ReadSpans returns plain rows, as a leaseholder may.
func (m *memTxn) ReadSpans(ctx context.Context, at txn.Snapshot, pages []txn.Page, opt txn.SpanOptions) (n int, err error) {
	m = m.at(at)
	for more := true; more && n < len(pages) && err == nil; n++ {
		p := &pages[n]
		before, each := p.Rows.Count, p.ScanOptions
		if each.MaxBytes = cmp.Or(p.MaxBytes, opt.MaxBytes); each.MaxRows > 0 {
			each.MaxRows += int64(before)
		}
		if p.Keys != nil {
			p.Resume = m.scanKeys(p)
		} else {
			p.Resume, err = m.Scan(ctx, p.Start, p.End, each, p.Rows)
		}
		p.Count = p.Rows.Count - before
		more = !opt.InOrder || p.Done()
	}
	return n, err
}

func (m *memTxn) scanKeys(p *txn.Page) (resume []byte) {
	m.reads++
	start := len(p.Rows.Buf)
	for _, key := range p.Keys {
		if int64(len(p.Rows.Buf)-start) >= p.MaxBytes {
			return key
		}
		if i, ok := m.find(key); ok {
			p.Rows.Append(key, m.values[i], 1)
		}
	}
	return nil
}

func (m *memTxn) Scan(_ context.Context, start, end []byte, opt txn.ScanOptions, dst *kv.Rows) ([]byte, error) {
	m.reads++
	lo, _ := m.find(start)
	hi, _ := m.find(end)
	full := func() bool {
		return opt.MaxRows > 0 && int64(dst.Count) >= opt.MaxRows || opt.MaxBytes > 0 && int64(len(dst.Buf)) >= opt.MaxBytes
	}
	if opt.Reverse {
		for i := hi - 1; i >= lo; i-- {
			if full() {
				return m.keys[i+1], nil
			}
			dst.Append(m.keys[i], m.values[i], 1)
		}
		return nil, nil
	}
	for i := lo; i < hi; i++ {
		if full() {
			return m.keys[i], nil
		}
		dst.Append(m.keys[i], m.values[i], 1)
	}
	return nil, nil
}

// Write fails if the executor is wrong about the key of a blind write.
func (m *memTxn) Write(ctx context.Context, w txn.Write) error {
	m.traffic += len(w.Value)
	switch _, exists := m.find(w.Key); {
	case w.Blind && exists != w.Delete:
		return fmt.Errorf("blind write of key %x, which exists: %t", w.Key, exists)
	case w.Claimant != nil && exists:
		return w.Claimant.Duplicate(ctx, w.Key, w.Value)
	case w.Delete:
		return m.Delete(ctx, w.Key)
	}
	return m.Put(ctx, w.Key, w.Value)
}

var memMeta = kv.TxnMeta{Isolation: kv.ReadCommitted, ReadTS: 1}

func (*memTxn) StepStatement() bool                                { return false }
func (*memTxn) Settle(context.Context, txn.Purpose) error          { return nil }
func (*memTxn) Frozen() txn.Snapshot                               { return txn.Snapshot{} }
func (*memTxn) Resume(txn.Snapshot) txn.Depth                      { return 0 }
func (*memTxn) LeaveCall(txn.Depth)                                {}
func (*memTxn) VerifyKeys(context.Context) error                   { return nil }
func (*memTxn) VerifyClaims(context.Context) error                 { return nil }
func (*memTxn) LockKey(context.Context, []byte, txn.Locking) error { return nil }
func (*memTxn) UnlockSince(context.Context, uint32) error          { return nil }
func (*memTxn) UnlockReads(context.Context, []txn.Read) error      { return nil }
func (*memTxn) Writes() int                                        { return 0 }
func (*memTxn) OwnWrites(context.Context, []byte, uint32) (kv.OwnWrites, error) {
	return kv.OwnWrites{}, nil
}
func (*memTxn) FindRow(_ context.Context, key keys.Key, _ txn.Mark, _ txn.Locking) (keys.Key, error) {
	return key, nil
}
func (*memTxn) AwaitRowWriter(context.Context, []byte, func() ([]byte, error)) error { return nil }
func (*memTxn) XID() uint32                                                          { return 3 }
func (*memTxn) Local(_, _ []byte, _ bool) bool                                       { return false }
func (*memTxn) Fork(_ txn.Snapshot, _, _ []byte) txn.Fork                            { return nil }
func (*memTxn) MayHaveWritten(keys.Span, uint32) bool                                { return true }
func (*memTxn) Meta() *kv.TxnMeta                                                    { return &memMeta }
func (*memTxn) Newest() txn.Snapshot                                                 { return txn.Snapshot{} }

// forkingTxn lets tasks read a memTxn. If flaky is set, some forks are refused, and the results of others are void.
type forkingTxn struct {
	*memTxn
	flaky               bool
	forks, joins, ended int
}

func (f *forkingTxn) Local(_, _ []byte, _ bool) bool { return true }

func (f *forkingTxn) Fork(at txn.Snapshot, _, _ []byte) txn.Fork {
	if f.forks++; f.flaky && f.forks%11 == 0 {
		f.ended++
		return nil
	}
	return memFork{&memTxn{keys: f.at(at).keys, values: f.at(at).values}, f}
}

type memFork struct {
	txn.Reader
	of *forkingTxn
}

func (f memFork) Join() bool {
	f.of.joins++
	f.of.ended++
	return !f.of.flaky || f.of.joins%7 != 0
}

func (f memFork) Discard() { f.of.ended++ }

func (m *memTxn) Put(_ context.Context, key, value []byte) error {
	i, ok := m.find(key)
	if ok {
		m.values[i] = bytes.Clone(value)
		return nil
	}
	m.keys = slices.Insert(m.keys, i, bytes.Clone(key))
	m.values = slices.Insert(m.values, i, bytes.Clone(value))
	return nil
}

func (m *memTxn) Delete(_ context.Context, key []byte) error {
	if i, ok := m.find(key); ok {
		m.keys = slices.Delete(m.keys, i, i+1)
		m.values = slices.Delete(m.values, i, i+1)
	}
	return nil
}

func (m *memTxn) Mark() txn.Mark { return memMark{m.clone()} }

type memMark struct{ past *memTxn }

func (memMark) Changed(context.Context, []byte) (bool, error) { return false, nil }
func (memMark) Precedes(uint32) bool                          { return false }
func (m memMark) Share() txn.Mark                             { return m }
func (memMark) Close()                                        {}

func (m *memTxn) clone() *memTxn {
	return &memTxn{keys: slices.Clone(m.keys), values: slices.Clone(m.values)}
}

// testDB is a test database. It supports a small subset of DDL itself and uses the packages under test for everything else.
type testDB struct {
	tables map[string]*catalog.Table
	views  map[string]*catalog.View
	byID   map[catalog.ID]*catalog.Table
	nextID catalog.ID
	rowIDs int64
	kv     *memTxn
	stats  map[catalog.ID]*stats.Table
	mem    *memory.Account
	work   int64
	temp   *run.TempSpace
	// scattered and scans, if set, distribute scans over ranges. See TestPushedDown.
	scattered *scatteredTxn
	scans     *scan.RemoteScans
	// workers, if set, forces parallel scans with small pages.
	workers  int
	forking  forkingTxn
	deferred write.Deferred
}

func newTestDB() *testDB {
	return &testDB{tables: map[string]*catalog.Table{}, views: map[string]*catalog.View{}, byID: map[catalog.ID]*catalog.Table{},
		nextID: 20000, kv: &memTxn{}, stats: map[catalog.ID]*stats.Table{}}
}

func (db *testDB) ResolveRelation(_ context.Context, n catalog.Name) (catalog.Relation, error) {
	if t := db.tables[n.Name]; t != nil {
		return t, nil
	}
	if v := db.views[n.Name]; v != nil {
		return v, nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", n.String()).At(n.Offset)
}

func (db *testDB) LookupType(context.Context, catalog.Name) (*types.T, error) { return nil, nil }
func (db *testDB) Table(id catalog.ID) *catalog.Table                         { return db.byID[id] }

type testParser struct{}

func (testParser) ParseExpr(sql string) (ast.Expr, error) { return parser.ParseExpr(sql) }
func (p testParser) ParseBody(sql string, _ *types.Settings) ([]ast.Statement, error) {
	return p.ParseStatements(sql)
}

func (testParser) ParseStatements(sql string) ([]ast.Statement, error) {
	st, err := parser.ParseOne(sql)
	return []ast.Statement{st.AST}, err
}

func (db *testDB) id() catalog.ID {
	db.nextID++
	return db.nextID
}

func (db *testDB) createTable(s *ast.CreateTable) error {
	t := &catalog.Table{}
	t.ID, t.Name, t.Schema = db.id(), s.Name.Name, catalog.SchemaPublic
	index := func(name string, cols []string, unique bool, kind byte) catalog.Index {
		x := catalog.Index{ID: uint32(db.id()), OID: db.id(), Name: name, Unique: unique, Constraint: kind}
		for _, c := range cols {
			col, _, _ := t.ColumnByName(c)
			x.Columns = append(x.Columns, catalog.IndexColumn{Num: col.Num, Type: col.Type})
		}
		return x
	}
	primary := func(cols []string, name string) {
		if name == "" {
			name = t.Name + "_pkey"
		}
		t.Primary = index(name, cols, true, 'p')
		t.Primary.ID = 1
		for _, c := range cols {
			col, _, _ := t.ColumnByName(c)
			col.NotNull = true
		}
	}
	names := func(ns []ast.Name) (out []string) {
		for _, n := range ns {
			out = append(out, n.Text)
		}
		return out
	}
	var later []func() error
	foreign := func(cols []string, name string, ref *ast.References, d ast.Deferral) error {
		if name == "" {
			name = t.Name + "_" + strings.Join(cols, "_") + "_fkey"
		}
		to := db.tables[ref.Table.Name]
		if ref.Table.Name == t.Name {
			to = t
		}
		fk := catalog.ForeignKey{Name: name, OID: db.id(), RefTable: to.ID, OnDelete: action(ref.OnDelete), OnUpdate: action(ref.OnUpdate),
			Deferrable: d.Deferrable || d.Deferred, Deferred: d.Deferred}
		for _, c := range cols {
			col, _, _ := t.ColumnByName(c)
			fk.Columns = append(fk.Columns, col.Num)
		}
		rc := names(ref.Columns)
		for x := range to.AllIndexes {
			var nums []catalog.AttNum
			for _, c := range x.Columns {
				nums = append(nums, c.Num)
			}
			match := rc == nil
			if rc != nil && len(rc) == len(nums) {
				match = true
				for i, c := range rc {
					col, _, _ := to.ColumnByName(c)
					match = match && nums[i] == col.Num
				}
			}
			if match && x.Unique {
				fk.RefColumns, fk.RefIndex = nums, x.OID
				break
			}
		}
		t.ForeignKeys = append(t.ForeignKeys, fk)
		to.Inbound = append(to.Inbound, catalog.InboundKey{Table: t.ID, Constraint: fk.OID})
		return nil
	}
	constraint := func(kind ast.ConstraintKind, name string, cols []string, e ast.Expr, ref *ast.References, d ast.Deferral) {
		switch kind {
		case ast.ConstraintPrimaryKey:
			primary(cols, name)
		case ast.ConstraintUnique:
			if name == "" {
				name = t.Name + "_" + strings.Join(cols, "_") + "_key"
			}
			t.Indexes = append(t.Indexes, index(name, cols, true, 'u'))
		case ast.ConstraintCheck:
			if name == "" {
				name = t.Name + "_" + "check"
				if ref, ok := e.(*ast.Binary); ok {
					if c, ok := ref.L.(*ast.ColumnRef); ok {
						name = t.Name + "_" + c.Parts[0] + "_check"
					}
				}
			}
			t.Checks = append(t.Checks, catalog.Check{Name: name, Expr: catalog.Expr{SQL: asttest.Format(e)}})
		case ast.ConstraintForeignKey:
			later = append(later, func() error { return foreign(cols, name, ref, d) })
		}
	}
	for _, el := range s.Elements {
		cd, ok := el.(*ast.ColumnDef)
		if !ok {
			continue
		}
		ct, err := bind.ResolveType(context.Background(), db, cd.Type)
		if err != nil {
			return err
		}
		t.Columns = append(t.Columns, catalog.Column{Num: catalog.AttNum(len(t.Columns) + 1), Name: cd.Name, Type: ct})
	}
	i := 0
	for _, el := range s.Elements {
		switch el := el.(type) {
		case *ast.ColumnDef:
			c := &t.Columns[i]
			i++
			for _, k := range el.Constraints {
				switch k.Kind {
				case ast.ConstraintNotNull:
					c.NotNull = true
				case ast.ConstraintDefault:
					c.Default = &catalog.Expr{SQL: asttest.Format(k.Expr)}
				case ast.ConstraintGenerated:
					c.Generated = &catalog.Expr{SQL: asttest.Format(k.Expr)}
				default:
					constraint(k.Kind, k.Name, []string{c.Name}, k.Expr, k.References, k.Deferral)
				}
			}
		case *ast.TableConstraint:
			constraint(el.Kind, el.Name, names(el.Columns), el.Expr, el.References, el.Deferral)
		}
	}
	if t.Primary.ID == 0 {
		t.Columns = append(t.Columns, catalog.Column{Num: catalog.RowIDNum, Name: catalog.RowIDName, Type: types.Int8, NotNull: true, Hidden: true})
		primary([]string{catalog.RowIDName}, t.Name+"_rowid")
		t.Primary.Hidden = true
	}
	db.tables[t.Name], db.byID[t.ID] = t, t
	for _, f := range later {
		if err := f(); err != nil {
			return err
		}
	}
	return nil
}

func action(a ast.RefAction) catalog.FKAction {
	return [...]catalog.FKAction{catalog.FKNoAction, catalog.FKRestrict, catalog.FKCascade, catalog.FKSetNull, catalog.FKSetDefault}[a]
}

func (db *testDB) createIndex(s *ast.CreateIndex) error {
	t := db.tables[s.Table.Name]
	x := catalog.Index{ID: uint32(db.id()), OID: db.id(), Name: s.Name, Unique: s.Unique}
	for _, e := range s.Elems {
		c, _, _ := t.ColumnByName(e.Column)
		if c == nil {
			return fmt.Errorf("no column %q", e.Column)
		}
		desc := e.Direction == ast.SortDesc
		x.Columns = append(x.Columns, catalog.IndexColumn{Num: c.Num, Type: c.Type, Desc: desc,
			NullsFirst: e.Nulls == ast.NullsFirst || e.Nulls == ast.NullsDefault && desc})
	}
	for _, e := range s.Include {
		c, _, _ := t.ColumnByName(e.Column)
		x.Include = append(x.Include, c.Num)
	}
	if s.Where != nil {
		x.Predicate = &catalog.Expr{SQL: asttest.Format(s.Where)}
	}
	t.Indexes = append(t.Indexes, x)
	return nil
}

func (db *testDB) eval(ctx context.Context) *expr.EvalContext {
	return expr.NewEvalContext(ctx, types.DefaultSettings())
}

func (db *testDB) bind(ctx context.Context, ec *expr.EvalContext, stmt ast.Statement) (*plan.Logical, error) {
	return bind.Statement(ctx, &bind.Context{Catalog: bind.Catalog{Relations: db, SearchPath: db, Callables: db}, Registry: builtins.Registry(), Parser: testParser{}, Eval: ec, Auth: bind.Authorizer{Skip: bind.AllChecks}}, stmt)
}

func (db *testDB) plan(ctx context.Context, ec *expr.EvalContext, stmt ast.Statement) (*plan.Physical, error) {
	l, err := db.bind(ctx, ec, stmt)
	if err != nil {
		return nil, err
	}
	return opt.Optimize(&opt.Config{Eval: ec, Registry: builtins.Registry(), Stats: func(id catalog.ID) *stats.Table { return db.stats[id] }}, l)
}

// rowsText collects a result as text.
type rowsText struct {
	cols []plan.ResultColumn
	s    *types.Settings
	rows []string
}

func (r *rowsText) Rows(b *types.Batch) error {
	for k := range b.Len() {
		i := b.RowAt(k)
		var line []string
		for c, v := range b.Cols {
			d := v.Get(i)
			if d.IsNull() {
				line = append(line, "NULL")
				continue
			}
			line = append(line, types.TextOf(r.cols[c].T, d, r.s))
		}
		r.rows = append(r.rows, strings.Join(line, "|"))
	}
	return nil
}

// exec runs a statement and prints what a client would see.
func (db *testDB) exec(sql string, params ...types.Datum) (out string) {
	out, err := db.run(sql, params)
	if err != nil {
		return errorText(err)
	}
	return out
}

func errorText(err error) string {
	if e, ok := err.(*sqlstate.Error); ok {
		s := fmt.Sprintf("ERROR %s: %s", e.Code, e.Message)
		if e.Detail != "" {
			s += "\nDETAIL: " + e.Detail
		}
		return s + "\n"
	}
	return "ERROR: " + err.Error() + "\n"
}

func (db *testDB) run(sql string, params []types.Datum) (_ string, err error) {
	s, err := parser.ParseOne(sql)
	if err != nil {
		return "", err
	}
	ctx := context.Background()
	switch st := s.AST.(type) {
	case *ast.CreateTable:
		return "CREATE TABLE\n", db.createTable(st)
	case *ast.CreateIndex:
		return "CREATE INDEX\n", db.createIndex(st)
	}
	ec := db.eval(ctx)
	ec.Params = params
	p, err := db.plan(ctx, ec, s.AST)
	if err != nil {
		return "", err
	}
	saved := db.kv.clone()
	defer func() {
		if err != nil {
			db.kv = saved
		}
	}()
	sink := &rowsText{cols: p.Result, s: ec.Settings}
	c := db.context(ec)
	n, err := exec.Run(ctx, p, c, sink)
	if err != nil {
		return "", err
	}
	out := strings.Join(sink.rows, "\n")
	if len(sink.rows) > 0 {
		out += "\n"
	}
	switch p.Kind {
	case plan.KindInsert:
		out += fmt.Sprintf("INSERT 0 %d\n", n)
	case plan.KindUpdate:
		out += fmt.Sprintf("UPDATE %d\n", n)
	case plan.KindDelete:
		out += fmt.Sprintf("DELETE %d\n", n)
	}
	return out, nil
}

func (db *testDB) context(ec *expr.EvalContext) *exec.Context {
	t := db.kv.txn()
	page := int64(0)
	if db.scattered != nil {
		db.scattered.memTxn = db.kv
		t.From, t.Snapshots, page = db.scattered, db.scattered, 100
	} else if db.workers > 0 {
		db.forking.memTxn = db.kv
		t.Snapshots, page = &db.forking, 100
	}
	env := &exec.Env{
		Session: write.Session{Host: testHost{db: db}, Triggers: testHost{}, Deferred: &db.deferred, Journal: new(journal.Writer)},
		Env: run.Env{
			Active: new([]*plan.Physical), Changes: new(stats.Changes), Temp: cmp.Or(db.temp, run.NewTempSpace("", 1<<40, 1<<20)),
			PushdownFallbacks: new(atomic.Int64), Vectors: new(vectorindex.Store), Postings: new(postings.Cache), Sequences: testHost{},
		},
		Remote: cmp.Or(db.scans, new(scan.RemoteScans)),
	}
	return new(env.NewContext(run.Statement{
		Txn: t, Eval: ec, Mem: cmp.Or(db.mem, memory.NewPool(1<<32).NewAccount()), WorkMem: db.work, Portions: run.Portions{ScanPageBytes: page},
		FastPaths: run.FastPaths{PushDown: db.scans != nil, Batches: true, BlindWrites: true, Workers: db.workers, ForceParallel: true},
	}))
}

// testHost implements write.Host for a database without roles. The embedded interfaces stand for what the tests do not use.
type testHost struct {
	write.Host
	write.Triggers
	db *testDB
}

func (testHost) MaySelect(*catalog.Table, catalog.AttNum) bool                        { return true }
func (testHost) UseLate(*plan.TableWrite, bool) (bool, error)                         { return true, nil }
func (testHost) UseForCheck(t *catalog.Table) (*catalog.Table, error)                 { return t, nil }
func (testHost) HidesRows(*catalog.Table) bool                                        { return false }
func (testHost) Firing(int, int)                                                      {}
func (testHost) SchemaName(catalog.ID) string                                         { return "public" }
func (testHost) AsOwner(_ *expr.EvalContext, _ *catalog.Table, fn func() error) error { return fn() }

func (testHost) IndexColumn(_ *catalog.Table, x *catalog.Index, n int) string {
	return x.Columns[n-1].Expr.SQL
}

func (h testHost) RowID(context.Context, *catalog.Table) (int64, error) {
	h.db.rowIDs++
	return h.db.rowIDs, nil
}

func (*testDB) TypeByOID(oid types.OID) *types.T { return types.ByOID(oid) }

func (*testDB) FunctionByID(catalog.ID) (*catalog.Function, error) { return nil, nil }

func (*testDB) LookupCollation(context.Context, catalog.Name) (*catalog.Collation, error) {
	return nil, nil
}

func (*testDB) CollationByID(catalog.ID) *catalog.Collation { return nil }

func (*testDB) Operators(context.Context, string, string) ([]*catalog.Operator, error) {
	return nil, nil
}

func (*testDB) OverloadSchemas(context.Context, string) ([]*catalog.Schema, error) { return nil, nil }

func (*testDB) OperatorByID(catalog.ID) *catalog.Operator { return nil }

func (*testDB) HasCasts() bool { return false }

func (*testDB) HasAlteredFunctions() bool { return false }

func (*testDB) CastBetween(catalog.ID, catalog.ID) *catalog.Cast { return nil }

func (*testDB) OtherTemp(*catalog.Table) bool { return false }

func (*testDB) IsOrInherits(id, ancestor catalog.ID) bool { return id == ancestor }

func (*testDB) ReadsDetaching(catalog.ID) bool { return false }

func (*testDB) IdentityFaults(*catalog.Table) catalog.IdentityFaults { return catalog.IdentityFaults{} }

func (*testDB) LookupExtension(context.Context, string) (*catalog.Extension, error) { return nil, nil }

func (*testDB) ExtensionIn(context.Context, string, string) (*catalog.Extension, error) {
	return nil, nil
}

func (*testDB) Functions(context.Context, string, string) ([]*catalog.Function, error) {
	return nil, nil
}

func (*testDB) SchemaName(catalog.ID) string { return "public" }

func (*testDB) ByID(catalog.ID) catalog.Descriptor { return nil }

func (*testDB) Owner(catalog.ID) catalog.Descriptor { return nil }

func (db *testDB) Schema(context.Context, string) (*catalog.Schema, error) { return nil, nil }

func (testHost) SequenceRow(context.Context, *catalog.Sequence) (types.Row, error) {
	return nil, errors.ErrUnsupported
}

func (*testDB) SearchSchemas(context.Context, bool) ([]*catalog.Schema, error) { return nil, nil }
