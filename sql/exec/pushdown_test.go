package exec_test

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/txn"
)

// scatteredTxn is a memTxn whose keys are distributed over ranges. The ranges change with every request. Some of them have a
// remote leaseholder, which receives the filter in encoded form.
type scatteredTxn struct {
	forkingTxn
	r      *rand.Rand
	codec  kv.Codec
	pushed int // number of pages processed by remote leaseholders
	seen   func(program []byte)
}

func (s *scatteredTxn) Local(_, _ []byte, _ bool) bool { return s.r.IntN(4) == 0 }

func (s *scatteredTxn) ReadSpans(ctx context.Context, at txn.Snapshot, pages []txn.Page, opt txn.SpanOptions) (n int, err error) {
	if opt.InOrder || len(pages) == 0 || pages[0].Keys != nil {
		return s.memTxn.ReadSpans(ctx, at, pages, opt)
	}
	if at.Writes != nil {
		defer func(present *memTxn) { s.memTxn = present }(s.memTxn)
		s.memTxn = s.at(at)
	}
	for ; n < len(pages) && err == nil; n++ {
		p := &pages[n]
		if p.AnyOrder {
			p.Rest, err = s.ScanAny(ctx, []keys.Span{p.Span}, p.Filter, p.MaxBytes, p.Rows)
		} else {
			p.Resume, err = s.Scan(ctx, p.Start, p.End, p.ScanOptions, p.Rows)
		}
		p.Count = p.Rows.Count
	}
	return n, err
}

func (s *scatteredTxn) ScanAny(ctx context.Context, spans []keys.Span, filter kv.RowFilter, _ int64, dst *kv.Rows) (rest []keys.Span, err error) {
	if filter == nil { // the scan has abandoned its program
		resume, err := s.memTxn.Scan(ctx, spans[0].Start, spans[0].End, txn.ScanOptions{MaxRows: 40}, dst)
		if resume != nil {
			rest = []keys.Span{{Start: resume, End: spans[0].End}}
		}
		return append(rest, spans[1:]...), err
	}
	if s.seen != nil {
		s.seen(filter.Encode(nil))
	}
	for _, sp := range spans {
		if s.r.IntN(4) == 0 {
			rest = append(rest, sp)
			continue
		}
		f := filter
		switch s.r.IntN(3) {
		case 0:
			if f, err = s.codec.DecodeFilter(filter.Encode(nil)); err != nil {
				return nil, err
			}
			s.pushed++
		case 1:
			f = filter.Clone()
			s.pushed++
		}
		lo, _ := s.find(sp.Start)
		hi, _ := s.find(sp.End)
		n := min(1+s.r.IntN(40), hi-lo)
		at, count := len(dst.Buf), dst.Count
		for range 1 + s.r.IntN(2) { // sometimes read the range twice, and discard the first result
			dst.Buf, dst.Count = dst.Buf[:at], count
			f.Begin()
			for i := lo; i < lo+n; i++ {
				if _, err := f.Next(s.keys[i], s.values[i], dst); err != nil {
					return nil, err
				}
			}
		}
		if err := f.Finish(dst); err != nil {
			return nil, err
		}
		if lo+n < hi {
			rest = append(rest, keys.Span{Start: s.keys[lo+n], End: sp.End})
		}
	}
	return rest, nil
}

func (s *scatteredTxn) Scan(ctx context.Context, start, end []byte, opt txn.ScanOptions, dst *kv.Rows) ([]byte, error) {
	f := opt.Filter
	if f == nil || s.r.IntN(3) == 0 {
		return s.memTxn.Scan(ctx, start, end, opt, dst)
	}
	f, err := s.codec.DecodeFilter(f.Encode(nil))
	if err != nil {
		return nil, err
	}
	s.pushed++
	var page kv.Rows
	resume, err := s.memTxn.Scan(ctx, start, end, opt, &page)
	if err != nil {
		return nil, err
	}
	f.Begin()
	for pos := 0; ; {
		key, value, _, next, ok := page.Next(pos)
		if !ok {
			return resume, f.Finish(dst)
		}
		pos = next
		if _, err := f.Next(key, value, dst); err != nil {
			return nil, err
		}
	}
}

// FuzzDecodeFilter decodes arbitrary scan programs, as another node might send them.
func FuzzDecodeFilter(f *testing.F) {
	db := newTestDB()
	if _, err := db.run("create table t (id int primary key, a int, b text)", nil); err != nil {
		f.Fatal(err)
	}
	_, err := db.run("insert into t select i, i % 7, 'n' || i from generate_series(1, 100) i", nil)
	require.NoError(f, err)
	codec := exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default()).Codec()
	db.scans = exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default())
	db.scattered = &scatteredTxn{r: rand.New(rand.NewPCG(1, 2)), codec: codec, seen: func(program []byte) { f.Add(program) }}
	for _, q := range []string{
		"select a, count(*), min(b) filter (where id > 3) from t where b like 'n%' or case a when 1 then true end group by a",
		"select id from t where a in (1, 2, 3) and coalesce(b, 'x') <> all (array['n1', 'n2']) and (a = 3) is not true",
	} {
		_, err := db.run(q, nil)
		require.NoError(f, err)
	}
	f.Fuzz(func(t *testing.T, program []byte) {
		filter, err := codec.DecodeFilter(program)
		if err == nil {
			filter.Begin()
			require.Equal(t, program, filter.Encode(nil))
		}
	})
}

// TestPushedDown checks that a scan returns the same rows wherever they are processed.
func TestPushedDown(t *testing.T) {
	db := newTestDB()
	for _, s := range []string{
		"create table t (id int primary key, a int, b bigint, c text, d numeric, e timestamptz, f float8, g bool, h interval)",
		"create index on t (a, c)",
		`insert into t select i, nullif(i % 7, 3), i * 300003, 'n' || i % 50, (i % 13) / 4.0, '2024-01-01Z'::timestamptz + i * interval '7 hours',
			i % 10 / 2.0, nullif(i % 4, 2) = 1, i % 5 * interval '1 day 3 hours' from generate_series(1, 3000) i`,
	} {
		out, err := db.run(s, nil)
		require.NoError(t, err, out)
	}
	scans := exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default())
	s := &scatteredTxn{r: rand.New(rand.NewPCG(1, 2)), codec: scans.Codec()}
	for _, q := range []string{
		"select count(*) from t",
		"select count(*), count(a), sum(a), sum(b), avg(b), min(c), max(c), sum(d), avg(d), min(e), max(h), sum(f), bool_or(g), stddev(a) from t where b % 3 = 0",
		"select count(*), sum(a) from t where a > 100",
		"select a, g, count(*), sum(d) filter (where c like 'n1%') from t group by a, g order by a, g",
		"select c, min(e), max(e) - min(e) from t where e > '2024-02-01' group by c having count(*) > 2 order by c",
		"select date_trunc('month', e), avg(f) from t group by 1 order by 1",
		"select id from t where (b + a) % 100 = 7 or case a when 1 then g when 2 then d > 1 else false end order by id",
		"select * from t where c in ('n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7', 'n8', 'n9', 'n10') and id % 3 = 1 order by id",
		"select id, c from t where c ~ '^n1' order by id desc limit 20",
		"select id from t where length(c) = 2 limit 0",
		"select count(distinct a), string_agg(c, ',' order by id) from t where id > 2900",
		"select id, a + 1, d from t where d = any (array[0.25, 0.5]) and coalesce(a, 0) is distinct from 3 order by id",
		"select x.id from t x join t y on y.b = x.b and y.a is not null where x.f > 3 order by 1",
		"select x.id, y.id from t x join t y on y.a = x.b / 300003 where y.id < 9 order by 1, 2",
		"select x.id, y.id from t x join t y on y.b = x.b and y.c = x.c where y.id < 90 order by 1, 2",
		"select count(*) from t x where c in (select c from t y where y.id < 4)",
		"select count(*) from t x where a not in (select a from t y where y.id < 3)",
		"select count(*), count(y.id) from t x left join t y on y.e = x.e and y.id < 40",
		"select count(*) from t x join t y on y.e = x.e and y.a = 10 / (x.id - 2000) where y.id < 40",
		"select b, count(*) from t group by b order by b",
		"select sum(10 / (a - 6)) from t",
		"select h, count(*), min(greatest(a, 3)), max(nullif(a, 6)) from t group by h order by h",
		"select a, (select count(*) from t y where y.a = x.a and y.d > x.d) from t x where x.id < 20 order by x.id",
		"select c from t where a = 5 order by c",
		// Sort keys of collations have the type text, but are not valid UTF-8.
		"select count(*), max(spanlite_collation_key(c, 'en')) > '' from t where spanlite_collation_key(c, 'en') > spanlite_collation_key('n3', 'en')",
		"select count(*) from t where spanlite_collation_key(c, 'en') = any (spanlite_collation_key('{n3,n4}'::text[], 'en'))",
	} {
		want := db.exec(q)
		for workers := range 3 {
			db.scattered, db.scans, db.workers = s, scans, workers
			got := db.exec(q)
			db.scattered, db.scans, db.workers = nil, nil, 0
			require.Equal(t, want, got, q)
		}
	}
	require.Greater(t, s.pushed, 100)
}

// TestUnreadColumnsSpill checks that operators can write the rows of a leaseholder to files, although these lack the columns that only
// the conditions use.
func TestUnreadColumnsSpill(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table t (id int primary key, a int[], r int4range, d numeric, h interval)")
	db.must(t, "insert into t select i, array[i], int4range(0, i), i, i * interval '1 s' from generate_series(1, 3000) i")
	db.scans, db.work = exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default()), 4<<10
	db.scattered = &scatteredTxn{r: rand.New(rand.NewPCG(1, 2)), codec: db.scans.Codec()}
	for _, cond := range []string{"a[1] > 0", "r @> 0", "d > 0", "h > '0 s'"} {
		rows := "(select id % 3000 as k from t where " + cond + ")"
		require.Equal(t, "3000\n", db.exec("select count(*) from "+rows+" x full join "+rows+" y using (k)"), cond)
		require.Equal(t, "2999\n", db.exec("select count(*) from t x join t y on x.id = y.id + 1 where x."+cond+" and y."+cond), cond)
	}
}

// TestJoinKeys checks that a hash join sends its keys with the scan on its left.
func TestJoinKeys(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table t (id int primary key, s text)")
	db.must(t, "insert into t select i, 'name ' || i % 100 from generate_series(1, 3000) i")
	db.scans = exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default())
	sent := false
	db.scattered = &scatteredTxn{r: rand.New(rand.NewPCG(1, 2)), codec: db.scans.Codec(), seen: func(program []byte) {
		sent = sent || bytes.Contains(program, []byte("name 42"))
	}}
	require.Equal(t, "60\n", db.exec("select count(*) from t x join t y on x.s = y.s where y.id in (7, 42)"))
	require.True(t, sent)
}

// TestFailedFilterFreesMemory checks that a leaseholder returns the memory of its groups if a row causes an error.
func TestFailedFilterFreesMemory(t *testing.T) {
	db := newOrders(t, 1000)
	pool := memory.NewPool(1 << 30)
	var program []byte
	db.scans = exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default())
	db.scattered = &scatteredTxn{r: rand.New(rand.NewPCG(1, 2)), codec: db.scans.Codec(), seen: func(p []byte) { program = p }}
	require.Contains(t, db.exec("select note, sum(1 / (id - 200)) from orders group by note"), "22012")
	filter, err := exec.NewRemoteScans(builtins.Registry(), pool, slog.Default()).Codec().DecodeFilter(program)
	require.NoError(t, err)
	filter.Begin()
	var out kv.Rows
	for i := 0; err == nil; i++ {
		_, err = filter.Next(db.kv.keys[i], db.kv.values[i], &out)
	}
	require.ErrorContains(t, err, "division by zero")
	require.Zero(t, pool.Used())
}
