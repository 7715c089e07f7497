package exec

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file sorts the arguments of an aggregate with ORDER BY, or with more DISTINCT values than fit in memory. Partitioning by group
// (aggSpill) cannot help here, because a single group may have all rows. So the rows beyond work_mem become sorted runs on disk.

// sortExprs returns the expressions of ORDER BY.
func (g *aggregator) sortExprs() (exprs []expr.Expr) {
	for _, o := range g.n.OrderBy {
		exprs = append(exprs, o.Expr)
	}
	return exprs
}

// newBuffer returns a store for aggregator.rows.
func (a *aggOp) newBuffer(g *aggregator) *run.RowStore {
	return a.r.NewStore(run.AppendTypes([]*types.T{types.Int8}, slices.Concat(g.sortExprs(), g.n.Call.Args, g.n.Keys)))
}

// order returns the order of g.rows. Duplicates are adjacent in it.
func (g *aggregator) order() []plan.POrder {
	keys := []plan.POrder{{Ord: 0}}
	for i, o := range g.n.OrderBy {
		keys = append(keys, plan.POrder{Ord: i + 1, Desc: o.Desc, NullsFirst: o.NullsFirst})
	}
	for i := len(g.rows.Types) - len(g.n.DistinctKeys()); i < len(g.rows.Types); i++ {
		keys = append(keys, plan.POrder{Ord: i})
	}
	return keys
}

// buffer adds rows to g.rows. It spills only the rows of earlier batches. In a sorted aggregation, these belong to the group that ends next.
func (a *aggOp) buffer(g *aggregator, in *types.Batch, groups []uint32) error {
	if g.rows.Len() > 0 && g.rows.Held > a.r.WorkMemBytes() {
		all, _ := g.sortRows(noGroup)
		if err := a.writeRun(g, all); err != nil {
			return err
		}
		g.rows.Reset()
	}
	ec, exprs := a.r.Eval, append(g.sortExprs(), g.n.Keys...)
	keys := make([]*types.Vec, len(exprs))
	owned, err := run.EvalAll(ec, exprs, in, keys)
	if err != nil {
		return err
	}
	defer run.ReturnAll(ec, keys, owned)
	gv := a.groupColumn(in, groups)
	defer ec.ReturnVec(gv)
	return g.rows.AddVecs(slices.Concat([]*types.Vec{gv}, keys[:len(g.n.OrderBy)], g.args, keys[len(g.n.OrderBy):]), in)
}

// sortRows is like splitGroup for g.rows, but sorts the first result.
func (g *aggregator) sortRows(except int) (sorted, rest []uint32) {
	sorted, rest = splitGroup(g.rows, except)
	keys := g.order()
	slices.SortFunc(sorted, func(x, y uint32) int {
		cx, i := g.rows.At(int(x))
		cy, j := g.rows.At(int(y))
		return cmp.Or(run.CompareRows(cx.Cols, i, cy.Cols, j, keys), int(x)-int(y))
	})
	return sorted, rest
}

// writeRun copies rows of g.rows to a new run.
func (a *aggOp) writeRun(g *aggregator, rows []uint32) error {
	file, err := newSpillRun(a.r, partBufferBytes)
	if err != nil {
		return err
	}
	g.runs = append(g.runs, file)
	if _, counted := g.state.(expr.CountedState); counted && g.counts == nil {
		g.counts = map[int]int{}
	}
	for _, row := range rows {
		c, i := g.rows.At(int(row))
		if g.counts != nil && !c.Cols[len(g.n.OrderBy)+len(g.args)].IsNull(i) {
			g.counts[int(c.Cols[0].Ints[i])]++
		}
		if err := file.write(c.Cols, i); err != nil {
			return err
		}
	}
	g.runs, err = limitRuns(a.r, g.runs, g.rows.Types, g.order())
	return cmp.Or(err, a.r.Canceled())
}

func (g *aggregator) closeRuns() {
	for _, file := range g.runs {
		file.close()
	}
	g.runs, g.counts = nil, nil
}

// finishOrdered sorts the buffered rows and aggregates them. It keeps the rows of the current group, because more may follow.
func (a *aggOp) finishOrdered(g *aggregator, current int) (err error) {
	if g.rows == nil || g.rows.Len() == 0 {
		return nil
	}
	sorted, rest := g.sortRows(current)
	add := a.adder(g)
	if len(g.runs) == 0 {
		for i := 0; i < len(sorted) && err == nil; i++ {
			err = add(g.rows.At(int(sorted[i])))
		}
	} else if err = a.writeRun(g, sorted); err == nil {
		err = a.mergeRuns(g, add)
	}
	if err == nil {
		g.rows, err = onlyRows(g.rows, rest)
	}
	return err
}

// adder returns a function that aggregates row i of b, unless it is a duplicate. The rows must arrive in g.order().
func (a *aggOp) adder(g *aggregator) func(b *types.Batch, i int) error {
	args := make([]types.Datum, len(g.args))
	add := func(b *types.Batch, i int) error {
		for k := range args {
			args[k] = b.Cols[1+len(g.n.OrderBy)+k].Get(i)
		}
		return g.state.Add(a.r.Eval, int(b.Cols[0].Ints[i]), args)
	}
	if !g.full {
		return add
	}
	last, keys := run.NewBatch(g.rows.Types), g.order()
	return func(b *types.Batch, i int) error {
		if last.N > 0 && run.CompareRows(last.Cols, 0, b.Cols, i, keys) == 0 {
			return nil
		}
		last.Reset()
		for c, v := range last.Cols {
			v.AppendCopy(b.Cols[c].Get(i))
		}
		last.N = 1
		return add(b, i)
	}
}

// mergeRuns calls add for the rows of all runs in order, and removes the runs.
func (a *aggOp) mergeRuns(g *aggregator, add func(*types.Batch, int) error) error {
	defer g.closeRuns()
	for group, n := range g.counts {
		g.state.(expr.CountedState).Expect(group, n)
	}
	m, err := newRunMerger(a.r, g.runs, g.rows.Types, g.order())
	if err != nil {
		return err
	}
	return m.eachRow(add, func() error { return cmp.Or(a.account(g), a.r.Canceled()) })
}
