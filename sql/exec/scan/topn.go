package scan

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A sort with a limit needs only the best rows of each page of the scan below it. So leaseholders and idle processors drop the others.
// They keep the order of the scan, and prefer the earlier of two equal rows, as the sort does. The answer is therefore the same.

// pushedTopNMax is the largest limit that is pushed down. Twice as many rows fit into a batch.
const pushedTopNMax = types.BatchSize / 2

func encodeTopN(w *expr.Encoder, t run.TopN) {
	w.Int(t.Limit)
	w.Int(len(t.Keys))
	for _, k := range t.Keys {
		w.Int(k.Ord)
		w.Bool(k.Desc)
		w.Bool(k.NullsFirst)
	}
}

// bestRows collects the rows of a page that may be within a run.TopN.
type bestRows struct {
	run.TopN
	// rows has the columns for which wanted is true, in the order of the scan. spare has the same types.
	wanted      []bool
	rows, spare *types.Batch
	// worst is the last row within the limit, or -1 if the rows have not been sorted yet.
	worst int
	// dropped counts the rows that have been left out.
	dropped int
}

var errTopN = errors.New("exec: malformed limit in the program of a remote scan")

// decodeBestRows reads what encodeTopN has written. ts are the types of the scan's columns.
func decodeBestRows(d *expr.Decoder, ts []*types.T, wanted []bool) (*bestRows, error) {
	t := run.TopN{Limit: d.Int(), Keys: make([]plan.POrder, d.Count())}
	for i := range t.Keys {
		k := plan.POrder{Ord: d.Int(), Desc: d.Bool(), NullsFirst: d.Bool()}
		if k.Ord < 0 || k.Ord >= len(wanted) || !wanted[k.Ord] {
			return nil, errTopN
		}
		t.Keys[i] = k
	}
	if t.Limit <= 0 || t.Limit > pushedTopNMax {
		return nil, errTopN
	}
	return &bestRows{TopN: t, wanted: wanted, rows: run.NewBatch(ts), spare: run.NewBatch(ts), worst: -1}, nil
}

func (t *bestRows) reset() {
	t.rows.Reset()
	t.worst, t.dropped = -1, 0
}

// add adds the rows of b that are better than the worst one within the limit.
func (t *bestRows) add(b *types.Batch) {
	for k := range b.Len() {
		i := b.RowAt(k)
		if t.worst >= 0 && run.CompareRows(b.Cols, i, t.rows.Cols, t.worst, t.Keys) >= 0 {
			t.dropped++
			continue
		}
		if t.appendRow(t.rows, b, i); t.rows.N >= max(2*t.Limit, 32) {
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
	if t.rows.N <= t.Limit {
		return
	}
	order := run.Ordinals(t.rows.N)
	slices.SortFunc(order, func(i, j int) int { return cmp.Or(run.CompareRows(t.rows.Cols, i, t.rows.Cols, j, t.Keys), i-j) })
	order, worst := order[:t.Limit], order[t.Limit-1]
	slices.Sort(order)
	t.spare.Reset()
	for _, i := range order {
		t.appendRow(t.spare, t.rows, i)
	}
	t.dropped += t.rows.N - t.Limit
	t.rows, t.spare, t.worst = t.spare, t.rows, slices.Index(order, worst)
}

// size returns the memory of the rows in bytes.
func (t *bestRows) size() (bytes int64) {
	for _, v := range t.rows.Cols {
		bytes += v.Size()
	}
	return bytes
}
