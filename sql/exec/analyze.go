package exec

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// Sampling says how Analyze collects statistics.
type Sampling struct {
	// Target is the statistics target of columns without one of their own.
	Target int
	Seed   uint64
	// Now is in microseconds since 2000-01-01 UTC.
	Now int64
	// Expressions binds indexed expressions. If it is nil, they get no statistics.
	Expressions ExpressionHost
	// Pace is called regularly if it is not nil. It may block to slow down the scan.
	Pace func() error
}

// Analyze reads a table and returns its statistics, for ANALYZE. It counts all rows and keeps a sample of them.
func Analyze(ctx context.Context, c *Context, t *catalog.Table, how Sampling) (*stats.Table, error) {
	col := stats.NewCollector(t, how.Target, how.Seed)
	col.CountLexemes()
	scan := &plan.PTableScan{Table: t, Alias: t.Name, Index: &t.Primary, Covering: true, Ords: col.Columns()}
	for _, ord := range scan.Ords {
		scan.Cols = append(scan.Cols, plan.PhysCol{ID: plan.NoCol, T: t.Columns[ord].Type, Name: t.Columns[ord].Name})
	}
	sink := &collect{c: col, pace: how.Pace, sampler: newExpressionSampler(ctx, c, t, col.Columns(), how)}
	if _, err := Run(ctx, &plan.Physical{Root: scan, Nodes: 1}, c, sink); err != nil {
		return nil, err
	}
	collected := col.Finish(how.Now)
	if sink.sampler != nil {
		sink.sampler.c.FinishInto(collected, sink.sampler.failed)
	}
	return collected, c.Eval.Canceled() // a cancellation may have looked like a failure of an expression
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
		s.row = b.ReadRow(s.row[:0], b.RowAt(k))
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
