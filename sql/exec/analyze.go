package exec

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// Sampling says how Analyze collects statistics.
type Sampling struct {
	// Target is the statistics target of columns without one of their own.
	Target int
	Seed   uint64
	// ExpectedRows is about the size of the table, or 0 if it is unknown.
	ExpectedRows float64
	// Now is in microseconds since 2000-01-01 UTC.
	Now int64
	// Expressions binds indexed expressions. If it is nil, they get no statistics.
	Expressions ExpressionHost
	// Pace is called regularly if it is not nil. It may block to slow down the scan.
	Pace func() error
}

// surplus is the factor by which Analyze reads more rows than the sample needs, because the table may have shrunk.
const surplus = 2

// Analyze reads a table and returns its statistics, for ANALYZE. It counts all rows and keeps a sample of them. If the table is large, the
// leaseholders choose rows at random and only count the others.
func Analyze(ctx context.Context, c *Context, t *catalog.Table, how Sampling) (*stats.Table, error) {
	col := stats.NewCollector(t, how.Target, how.Seed)
	col.CountLexemes()
	scan := &plan.PTableScan{Table: t, Alias: t.Name, Index: &t.Primary, Covering: true, Ordered: true, Ords: slices.Clone(col.Columns())}
	scan.Opaque = col.Opaque()
	for _, ord := range scan.Ords {
		scan.Cols = append(scan.Cols, plan.PhysCol{ID: plan.NoCol, T: t.Columns[ord].Type, Name: t.Columns[ord].Name})
	}
	wanted := int64(col.SampleRows())
	if share := float64(surplus*wanted) / how.ExpectedRows; share < 0.5 && c.PushDown {
		if err := keepAtRandom(c, scan, share, how.Seed); err != nil {
			return nil, err
		}
	}
	sink := &collect{c: col, pace: how.Pace, sampler: newExpressionSampler(ctx, c, t, col.Columns(), how)}
	counting := *c
	counting.Analyze = true
	cursor, err := Open(ctx, &plan.Physical{Root: scan, Nodes: 1}, &counting)
	if err != nil {
		return nil, err
	}
	defer cursor.Close()
	read, err := cursor.drain(sink)
	if err != nil {
		return nil, err
	}
	skipped := cursor.Stats()[0].Removed
	if skipped > 0 && read < wanted {
		how.ExpectedRows = float64(read + skipped)
		return Analyze(ctx, c, t, how)
	}
	col.Skip(skipped)
	collected := col.Finish(how.Now)
	if sink.sampler != nil {
		sink.sampler.c.Skip(skipped)
		sink.sampler.c.FinishInto(collected, sink.sampler.failed)
	}
	return collected, c.Eval.Canceled() // a cancellation may have looked like a failure of an expression
}

// keepAtRandom gives a scan the condition of TABLESAMPLE BERNOULLI, for a share of the rows.
func keepAtRandom(c *Context, scan *plan.PTableScan, share float64, seed uint64) error {
	args := []expr.Expr{
		&expr.ColumnRef{Ordinal: len(scan.Ords), T: types.Tid},
		expr.NewConst(types.Float4, types.NewFloat(float64(float32(100*share)))), expr.NewConst(types.Float8, types.NewFloat(float64(seed%(1<<32)))),
	}
	sampled, err := c.remote.Registry.Call(c.Eval.Settings, "spanlite_sampled", args, expr.CallOptions{})
	scan.Ords, scan.Cols = append(scan.Ords, plan.CtidOrd), append(scan.Cols, plan.PhysCol{ID: plan.NoCol, T: types.Tid})
	scan.Filter, scan.Unread = []expr.Expr{sampled}, append(make([]bool, len(scan.Ords)-1), true)
	return err
}

// collect is a Sink that passes rows to a statistics collector.
type collect struct {
	c       *stats.Collector
	sampler *expressionSampler // may be nil
	row     types.Row
	pace    func() error
}

// Rows implements Sink.
func (s *collect) Rows(b *types.Batch) error {
	for k := range b.Len() {
		s.row = s.row[:0]
		for _, v := range b.Cols[:len(s.c.Columns())] {
			s.row = append(s.row, v.Get(b.RowAt(k)))
		}
		s.c.Add(s.row)
		if s.sampler != nil {
			s.sampler.add(s.row)
		}
	}
	if s.pace != nil {
		return s.pace()
	}
	return nil
}
