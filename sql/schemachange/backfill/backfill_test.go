package backfill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The tests use a host without a session or a catalog. Its tables have two columns: the primary key k, and v.

const (
	columnK catalog.AttNum = 1
	columnV catalog.AttNum = 2
)

// host implements BuildHost and OnlineHost for one table.
type host struct {
	db  *catalogtest.Store
	txn *catalogtest.Txn
	ec  *expr.EvalContext
	t   *catalog.Table
	ix  *catalog.Index
	// others are the tables that Table finds in addition to t.
	others []*catalog.Table
	// direct selects writes outside of the transaction. guarded contains the spans that were passed to Guard.
	direct  bool
	guarded []keys.Span
	// beforeCommit is called before a portion of an online backfill commits. If it returns an error, the transaction runs again.
	beforeCommit func() error
	// files are the results of TempFile. Each holds at most tempBytes.
	files     []*memoryFile
	tempBytes int
}

func newHost(t *testing.T, rows ...types.Row) *host {
	h := &host{db: catalogtest.New(1000), ec: expr.NewEvalContext(t.Context(), types.DefaultSettings()), t: newTable(100, "t"), direct: true}
	h.ix = &h.t.Indexes[0]
	h.insert(t, h.t, rows...)
	return h
}

func newTable(id catalog.ID, name string) *catalog.Table {
	return &catalog.Table{
		ID: id, Name: name,
		Columns: []catalog.Column{
			{Num: columnK, Name: "k", Type: types.Int8, NotNull: true},
			{Num: columnV, Name: "v", Type: types.Int8},
		},
		Primary: catalog.Index{ID: uint32(id) + 1, OID: id + 1, Name: name + "_pkey", Unique: true, Constraint: 'p',
			Columns: []catalog.IndexColumn{{Num: columnK, Type: types.Int8}}},
		Indexes: []catalog.Index{{ID: uint32(id) + 2, OID: id + 2, Name: name + "_v", Columns: []catalog.IndexColumn{{Num: columnV, Type: types.Int8}}}},
	}
}

// insert writes rows without index entries, and starts a new transaction.
func (h *host) insert(t *testing.T, table *catalog.Table, rows ...types.Row) {
	t.Helper()
	txn, codec := h.db.Begin(), rowenc.Of(table)
	for _, row := range rows {
		key, err := codec.AppendRowKey(nil, row)
		require.NoError(t, err)
		require.NoError(t, txn.Put(t.Context(), key, codec.AppendRow(nil, row)))
	}
	txn.Commit()
	h.txn = h.db.Begin()
}

func (h *host) Txn() catalog.Txn { return h.txn }
func (h *host) Table(id catalog.ID) *catalog.Table {
	for _, t := range append(h.others, h.t) {
		if t.ID == id {
			return t
		}
	}
	return nil
}
func (h *host) SchemaName(catalog.ID) string                     { return "public" }
func (h *host) EvalContext() *expr.EvalContext                   { return h.ec }
func (h *host) Exclusion(*catalog.Index) (expr.Exclusion, error) { return nil, nil }
func (h *host) Text(_ *catalog.Table, e *catalog.Expr) string    { return e.SQL }
func (h *host) Bind(*catalog.Table, string, ...string) ([]expr.Expr, error) {
	return nil, errors.New("the tables have no expressions")
}
func (h *host) Maintain(_ catalog.ID, fn func() error) error { return fn() }
func (h *host) Direct() *Direct {
	if !h.direct {
		return nil
	}
	return &Direct{DB: h.db, Guard: h.Guard, CatchUp: h.CatchUp}
}
func (h *host) Guard(_ context.Context, spans []keys.Span) error {
	h.guarded = append(h.guarded, spans...)
	return nil
}
func (h *host) TempFile() (TempFile, error) {
	h.files = append(h.files, &memoryFile{room: h.tempBytes})
	return h.files[len(h.files)-1], nil
}
func (h *host) Vectors() *vectorindex.Store                          { return nil }
func (h *host) CatchUp(hlc.Timestamp) error                          { return h.txn.Advance(context.Background()) }
func (h *host) RowID(context.Context, *catalog.Table) (int64, error) { return int64(h.db.Now()), nil }

func (h *host) Version() (*catalog.Table, *catalog.Index, error) { return h.t, h.ix, nil }
func (h *host) Host(context.Context, *catalog.Table) Host        { return h }
func (h *host) Run(ctx context.Context, t *catalog.Table, fn func(context.Context, catalog.Txn) error) (bool, error) {
	for {
		if t != h.t {
			return false, nil
		}
		txn := h.db.Begin()
		if err := fn(ctx, txn); err != nil {
			return true, err
		}
		if h.beforeCommit == nil || h.beforeCommit() == nil {
			txn.Commit()
			return true, nil
		}
	}
}
func (h *host) Save(context.Context) error { return nil }

func row(k, v int64) types.Row { return types.Row{types.NewInt(k), types.NewInt(v)} }

func manyRows(n int64) []types.Row {
	rows := make([]types.Row, n)
	for i := range rows {
		rows[i] = row(int64(i), n-int64(i))
	}
	return rows
}

func (h *host) entries() int { return h.db.Entries(h.t.IndexSpan(h.ix)) }

// TestBuild builds an index outside of the transaction and in it.
func TestBuild(t *testing.T) {
	for _, direct := range []bool{true, false} {
		t.Run(fmt.Sprintf("direct=%v", direct), func(t *testing.T) {
			h := newHost(t, manyRows(20)...)
			h.direct = direct
			require.NoError(t, Build(t.Context(), h, h.t, h.ix))
			if direct {
				require.Equal(t, 20, h.entries())
				require.Equal(t, []keys.Span{h.t.IndexSpan(h.ix)}, h.guarded)
				require.GreaterOrEqual(t, h.txn.ReadTimestamp(), h.t.ValidFrom)
				return
			}
			require.Zero(t, h.entries())
			require.Empty(t, h.guarded)
			h.txn.Commit()
			require.Equal(t, 20, h.entries())
		})
	}
}

// TestDuplicates checks that a unique index is refused if two rows have the same key.
func TestDuplicates(t *testing.T) {
	h := newHost(t, row(1, 7), row(2, 5), row(3, 7))
	h.ix.Unique = true
	duplicate := func(err error) {
		t.Helper()
		e, ok := errors.AsType[*sqlstate.Error](err)
		require.True(t, ok, "%v", err)
		require.Equal(t, sqlstate.UniqueViolation, e.Code)
		require.Equal(t, "Key (v)=(7) is duplicated.", e.Detail)
	}
	duplicate(Build(t.Context(), h, h.t, h.ix))
	duplicate(Online(t.Context(), h, &job.Job{}))
}

// TestVerify checks that duplicates are found if there are too many keys to keep in memory.
func TestVerify(t *testing.T) {
	h := newHost(t)
	ctx, span := t.Context(), h.t.IndexSpan(h.ix)
	const marker = "\x02" // of a key column with a value
	u := uniqueKeys{overflow: true}
	for _, k := range []string{"a", "b"} {
		require.True(t, u.add([]byte(k)))
		require.NoError(t, h.txn.Put(ctx, append(slices.Clone(span.Start), marker+k...), nil))
	}
	require.NoError(t, u.verify(ctx, h, h.t, h.ix))
	require.True(t, u.add([]byte("a")))
	require.Equal(t, sqlstate.UniqueViolation, sqlstate.CodeOf(u.verify(ctx, h, h.t, h.ix)))
}

// TestRewrite gives the rows another primary key.
func TestRewrite(t *testing.T) {
	h := newHost(t, row(1, 30), row(2, 20), row(3, 10))
	now := newTable(100, "t")
	now.Primary.ID, now.Indexes[0].ID = 201, 202
	now.Primary.Columns[0].Num = columnV
	r := Rewrite{Old: h.t, New: now, Conditions: &Conditions{NotNull: []catalog.AttNum{columnV}}}
	require.NoError(t, r.Run(t.Context(), h))
	var got []types.Row
	require.NoError(t, Scan(t.Context(), h.txn, now, AllColumns, func(row types.Row) error {
		got = append(got, append(types.Row{}, row...))
		return nil
	}))
	require.Equal(t, []types.Row{row(3, 10), row(2, 20), row(1, 30)}, got)
	require.Equal(t, 3, h.db.Entries(now.IndexSpan(&now.Indexes[0])))

	h.insert(t, h.t, types.Row{types.NewInt(4), types.Null})
	require.Equal(t, sqlstate.NotNullViolation, sqlstate.CodeOf(r.Run(t.Context(), h)))
}

// TestForeignKey validates a foreign key to another table.
func TestForeignKey(t *testing.T) {
	h := newHost(t, row(1, 5), row(2, 6), types.Row{types.NewInt(3), types.Null})
	ref := newTable(300, "ref")
	h.others = []*catalog.Table{ref}
	fk := &catalog.ForeignKey{Name: "f", RefTable: ref.ID, RefIndex: ref.Primary.OID, Columns: []catalog.AttNum{columnV}, RefColumns: []catalog.AttNum{columnK}}
	h.insert(t, ref, row(5, 0))
	err := ValidateForeignKey(t.Context(), h, h.t, fk)
	e, ok := errors.AsType[*sqlstate.Error](err)
	require.True(t, ok, "%v", err)
	require.Equal(t, `Key (v)=(6) is not present in table "ref".`, e.Detail)
	h.insert(t, ref, row(6, 0))
	require.NoError(t, ValidateForeignKey(t.Context(), h, h.t, fk))
}

// TestOnline fills an index in several portions. Conflicts make the portions smaller, and a new version of the table continues at the
// same row unless the index has a new ID.
func TestOnline(t *testing.T) {
	const n = 3 * portionRows
	for _, renumber := range []bool{false, true} {
		t.Run(fmt.Sprintf("renumber=%v", renumber), func(t *testing.T) {
			h := newHost(t, manyRows(n)...)
			var j job.Job
			runs := 0
			h.beforeCommit = func() error {
				switch runs++; runs {
				case 1:
					return &kv.RetryError{}
				case 3:
					next := newTable(h.t.ID, h.t.Name)
					if renumber {
						next.Indexes[0].ID += 100
					}
					h.t, h.ix = next, &next.Indexes[0]
				}
				return nil
			}
			require.NoError(t, Online(t.Context(), h, &j))
			require.Equal(t, n, h.entries())
			require.EqualValues(t, n, j.Rows)
		})
	}
}
