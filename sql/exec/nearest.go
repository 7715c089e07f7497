package exec

import (
	"context"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// nearestOp runs a top-N sort by distance whose input reads indexes of vectors, points or trigrams (plan.PSort.Nearest).
//
// It works in rounds. In each, the scans of these indexes return only the candidates within some radius. Conditions and joins may
// remove some of them, and others may have changed. So a round succeeds only if N sorted rows are within the radius. Otherwise the
// next round has more candidates. The last possible round reads whole tables, so an iterative search never returns too few rows.
type nearestOp struct {
	run.Eager
	r *execution
	n *plan.PSort
	// Each round has new operators, because some keep their input from run to run.
	sort *sortOp
	// oversampling is the number of candidates for each needed row. radius is the smallest radius of this round's searches.
	oversampling int
	radius       float64
	// failedRounds counts the earlier rounds.
	failedRounds int
	// found has the result of each search of this round, because a join can open a scan many times.
	found map[*plan.Near]*vectorindex.Result
}

// The limits of the factor by which the number of candidates grows from round to round.
const (
	growthMin = 2
	growthMax = 16
)

// Open runs all rounds, so that they see the same rows even if the statement writes later.
func (o *nearestOp) Open() error {
	outer := o.r.nearest
	o.r.nearest = o
	defer func() { o.r.nearest = outer }()
	for o.oversampling, o.failedRounds = 1, 0; ; o.failedRounds++ {
		within, err := o.round()
		if err != nil || within >= o.sort.limit || math.IsInf(o.radius, 1) {
			return err
		}
		o.oversampling *= min(max(3*o.sort.limit/(within+1), growthMin), growthMax)
	}
}

// round sorts the input, and returns the number of rows within the radius.
func (o *nearestOp) round() (within int, err error) {
	o.Close()
	in, err := o.r.build(o.n.Input)
	if err != nil {
		return 0, err
	}
	o.sort, o.radius, o.found = newSort(&o.r.State, in, o.n), math.Inf(1), map[*plan.Near]*vectorindex.Result{}
	if err := o.sort.Open(); err != nil {
		return 0, err
	}
	if err := o.sort.sortOnce(); err != nil || math.IsInf(o.radius, 1) {
		return 0, err
	}
	defer o.sort.rewind()
	for {
		b, err := o.sort.Next()
		if b == nil || err != nil {
			return within, err
		}
		for i := range b.Len() {
			if d := b.Cols[o.n.Keys[0].Ord].Get(b.RowAt(i)); !d.IsNull() && d.Float() <= o.radius {
				within++
			}
		}
	}
}

func (o *nearestOp) Next() (*types.Batch, error) { return o.sort.Next() }

func (o *nearestOp) Close() {
	if o.sort != nil {
		o.sort.Close()
		o.sort, o.found = nil, nil
	}
}

// invertedRadii has the radius for an inverted index in each round. Such an index cannot count its way to the nearest rows. But a small radius
// is cheap, because a row must then have most keys of the query.
var invertedRadii = [...]float64{0.4, 0.7, 0.85}

// invertedRadius returns the radius for an inverted index in this round.
func (o *nearestOp) invertedRadius() float64 {
	if o.failedRounds >= len(invertedRadii) || o.sort.limit <= 0 {
		return math.Inf(1)
	}
	o.radius = min(o.radius, invertedRadii[o.failedRounds])
	return invertedRadii[o.failedRounds]
}

// search returns the candidates of a scan in this round, or nil if the scan must read its whole table.
func (o *nearestOp) search(n *plan.PTableScan) (*vectorindex.Result, error) {
	r, near := o.r, n.Bounds.Near
	if found, ok := o.found[near]; ok || o.sort.limit <= 0 {
		return found, nil
	}
	value, err := near.Distance.Args[near.Query].Eval(r.Eval, nil)
	if err != nil {
		return nil, err
	}
	if !n.Index.Vector() {
		found, err := r.nearestPoints(n, value, o.sort.limit*o.oversampling)
		if o.found[near] = found; found != nil {
			o.radius = min(o.radius, found.Radius)
		}
		return found, err
	}
	ix := vectorindex.Of(n.Table, n.Index)
	effort := ix.Class.Effort(func(name string) string {
		value, _ := r.Eval.Session.Setting(name)
		return value
	})
	mem := r.Mem.Pool().NewAccount()
	defer mem.Close()
	q := vectorindex.Query{Value: value, Rows: o.sort.limit * o.oversampling, Width: effort.Width, Meter: r.Eval.Settings.Meter, Memory: mem}
	if !effort.Iterative {
		q.Rows = max(o.sort.limit, effort.Width)
	} else if q.Rows > effort.RowsMax {
		return nil, nil
	}
	found, err := r.Vectors.Search(r.Ctx, r.readSpans, ix, q)
	o.found[near] = found
	if found != nil && effort.Iterative {
		o.radius = min(o.radius, found.Radius)
	}
	return found, err
}

// readSpans implements vectorindex.Reader.
func (r *execution) readSpans(ctx context.Context, spans []keys.Span, fn func(key, value []byte) error) error {
	page := run.EmptyPage()
	defer run.PagePool.Put(page)
	spans, counts := slices.Clone(spans), make([]int, len(spans))
	for len(spans) > 0 {
		page.Reset()
		done, resume, err := r.AtSnapshot().ScanMany(ctx, spans, txn.ScanOptions{MaxBytes: run.PageBytesMax}, page, counts[:len(spans)])
		if err != nil {
			return err
		}
		spans = spans[done:]
		if resume != nil {
			spans[0].Start = slices.Clone(resume)
		}
		for key, value, _, next, ok := page.Next(0); ok; key, value, _, next, ok = page.Next(next) {
			if err := fn(key, value); err != nil {
				return err
			}
		}
		if err := r.Canceled(); err != nil {
			return err
		}
	}
	return nil
}
