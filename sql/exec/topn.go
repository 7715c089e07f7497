package exec

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A sort with a limit needs only the best rows of each page of the scan below it. So leaseholders and idle processors drop the others.
// They keep the order of the scan, and prefer the earlier of two equal rows, as the sort does. The answer is therefore the same.

// topN says which rows a sort needs. keys refer to the columns of the scan.
type topN struct {
	limit int
	keys  []plan.POrder
}

// pushedTopNMax is the largest limit that is pushed down. Twice as many rows fit into a batch.
const pushedTopNMax = types.BatchSize / 2

// offerTopN passes the limit and the keys of a sort to the scan below it, if that is possible. The scan must be open.
func (s *sortOp) offerTopN() {
	if s.limit <= 0 || s.limit > pushedTopNMax || s.n.Prefix > 0 || s.n.Nearest || !s.r.c.PushDown {
		return
	}
	in, keys := untimed(s.in), s.n.Keys
	if project, ok := in.(*projectOp); ok {
		if slices.ContainsFunc(project.exprs, func(e expr.Expr) bool { return !plan.Is[*expr.ColumnRef](e) }) {
			return // evaluating e could fail, and dropping the row would hide this error
		}
		in, keys = untimed(project.in), slices.Clone(keys)
		for i := range keys {
			keys[i].Ord = project.exprs[keys[i].Ord].(*expr.ColumnRef).Ordinal
		}
	}
	if scan, ok := in.(*scanOp); ok && !scan.rescans.active && scan.planned == scan.actual && !scan.searches() && pushable(scan.actual, true) {
		scan.push.top, scan.push.enabled = topN{s.limit, keys}, true
	}
}

// untimed returns an operator without the wrapper of EXPLAIN ANALYZE.
func untimed(op operator) operator {
	if timed, ok := op.(*timedOp); ok {
		return timed.op
	}
	return op
}

func (t *topN) encode(w *expr.Encoder) {
	w.Int(t.limit)
	w.Int(len(t.keys))
	for _, k := range t.keys {
		w.Int(k.Ord)
		w.Bool(k.Desc)
		w.Bool(k.NullsFirst)
	}
}

// bestRows collects the rows of a page that may be within a topN.
type bestRows struct {
	topN
	// rows has the columns for which wanted is true, in the order of the scan. spare has the same types.
	wanted      []bool
	rows, spare *types.Batch
	// worst is the last row within the limit, or -1 if the rows have not been sorted yet.
	worst int
	// dropped counts the rows that have been left out.
	dropped int
}

var errTopN = errors.New("exec: malformed limit in the program of a remote scan")

// decodeBestRows reads what topN.encode has written. ts are the types of the scan's columns.
func decodeBestRows(d *expr.Decoder, ts []*types.T, wanted []bool) (*bestRows, error) {
	t := topN{limit: d.Int(), keys: make([]plan.POrder, d.Count())}
	for i := range t.keys {
		k := plan.POrder{Ord: d.Int(), Desc: d.Bool(), NullsFirst: d.Bool()}
		if k.Ord < 0 || k.Ord >= len(wanted) || !wanted[k.Ord] {
			return nil, errTopN
		}
		t.keys[i] = k
	}
	if t.limit <= 0 || t.limit > pushedTopNMax {
		return nil, errTopN
	}
	return &bestRows{topN: t, wanted: wanted, rows: newBatch(ts), spare: newBatch(ts), worst: -1}, nil
}

func (t *bestRows) reset() {
	t.rows.Reset()
	t.worst, t.dropped = -1, 0
}

// add adds the rows of b that are better than the worst one within the limit.
func (t *bestRows) add(b *types.Batch) {
	for k := range b.Len() {
		i := b.RowAt(k)
		if t.worst >= 0 && compareRows(b.Cols, i, t.rows.Cols, t.worst, t.keys) >= 0 {
			t.dropped++
			continue
		}
		if t.appendRow(t.rows, b, i); t.rows.N >= max(2*t.limit, 32) {
			t.trim()
		}
	}
}

func (t *bestRows) appendRow(to, from *types.Batch, i int) {
	for c, v := range to.Cols {
		if t.wanted[c] {
			v.AppendRow(from.Cols[c], i)
		}
	}
	to.N++
}

// trim drops the rows beyond the limit.
func (t *bestRows) trim() {
	if t.rows.N <= t.limit {
		return
	}
	order := ordinals(t.rows.N)
	slices.SortFunc(order, func(i, j int) int { return cmp.Or(compareRows(t.rows.Cols, i, t.rows.Cols, j, t.keys), i-j) })
	order, worst := order[:t.limit], order[t.limit-1]
	slices.Sort(order)
	t.spare.Reset()
	for _, i := range order {
		t.appendRow(t.spare, t.rows, i)
	}
	t.dropped += t.rows.N - t.limit
	t.rows, t.spare, t.worst = t.spare, t.rows, slices.Index(order, worst)
}

// size returns the memory of the rows in bytes.
func (t *bestRows) size() (bytes int64) {
	for _, v := range t.rows.Cols {
		bytes += v.Size()
	}
	return bytes
}
