package exec_test

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/txn"
)

// TestSortBound checks that the bound of a sort changes neither rows, nor the order of ties, nor errors.
func TestSortBound(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table t (id int primary key, a int, f float8)")
	db.must(t, `insert into t select i, nullif(i * 7919 % 10007, 17), case when i % 9000 = 0 then 'NaN' else sin(i) end
		from generate_series(1, 20000) i`)
	scans := exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default())
	for _, c := range []struct {
		query   string
		bounded bool
	}{
		{"select *, abs(f - 0.5) from t order by abs(f - 0.5) limit 10", true},
		{"select * from t order by f * 2 desc limit 5 offset 1", true},
		{"select * from t order by a / 100 limit 30", true},
		{"select * from t order by a / 100 nulls first, id desc limit 30", true},
		{"select * from t order by -id limit 3", true}, // each bound is soon outdated
		{"select * from t order by a + 0 * (1 / (id - 19000)) limit 3", true},
		{"select *, 1 / (id - 19000) from t order by a + 1 limit 3", false},
		{"select * from t order by a + floor(random()), id limit 3", false},
		{"select * from t order by nullif(id, id) desc limit 3", false},
	} {
		db.scattered, db.scans, db.workers = nil, nil, 0
		want := db.exec(c.query)
		db.scans, db.workers = scans, 3
		require.Equal(t, want, db.exec(c.query), c.query)
		db.scattered, db.workers = &scatteredTxn{r: rand.New(rand.NewPCG(1, 2)), codec: scans.Codec()}, 0
		require.Equal(t, want, db.exec(c.query), c.query)
		require.Equal(t, c.bounded, db.scattered.pushed > 0, c.query)
	}
}

// failingTxn is a scatteredTxn whose leaseholders cannot run programs.
type failingTxn struct {
	*scatteredTxn
	failures int
}

func (f *failingTxn) Local(_, _ []byte, _ bool) bool { return false }

func (f *failingTxn) ReadSpans(ctx context.Context, at txn.Snapshot, pages []txn.Page, opt txn.SpanOptions) (int, error) {
	if pages[0].Filter != nil {
		f.failures++
		return 0, &kv.RemoteError{}
	}
	return f.scatteredTxn.ReadSpans(ctx, at, pages, opt)
}

// TestSortBoundAfterFailedProgram checks that new bounds do not make a scan try its program again.
func TestSortBoundAfterFailedProgram(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table t (id int primary key, a int)")
	db.must(t, "insert into t select i, i from generate_series(1, 20000) i")
	db.scans, db.scattered = exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default()), &scatteredTxn{}
	s, err := parser.ParseOne("select * from t order by -a limit 3")
	require.NoError(t, err)
	ec := db.eval(t.Context())
	p, err := db.plan(t.Context(), ec, s.AST)
	require.NoError(t, err)
	c, failing := db.context(ec), &failingTxn{scatteredTxn: db.scattered}
	c.Txn.From, c.Txn.Snapshots = failing, failing
	sink := &rowsText{cols: p.Result, s: ec.Settings}
	_, err = exec.Run(t.Context(), p, c, sink)
	require.NoError(t, err)
	require.Len(t, sink.rows, 3)
	require.Equal(t, 1, failing.failures)
	require.EqualValues(t, 1, c.PushdownFallbacks.Load())
}
