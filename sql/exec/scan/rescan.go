package scan

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// Rescans keeps a correlated query without a suitable index from taking quadratic time. An example is
//
//	SELECT * FROM a WHERE a.flag OR EXISTS (SELECT FROM b WHERE b.k = a.k)
//
// The optimizer cannot turn this subquery into a join, so the scan of b runs for each row of a. A scan or a filter counts its runs
// and the rows that it examines. Once these have cost more than a hash table, it stores its input and hashes it by b.k. Later runs
// test the same conditions, but only on the rows with the hash of a.k. They return the same rows in the same order.
//
// The decision needs no estimates, and a query with few outer rows pays nothing. If the input exceeds work_mem, it is scanned as
// before.
type Rescans struct {
	// Examined is the number of rows that the runs have read. The next attempt to store the input needs more than retryAt.
	runs, Examined, retryAt int64
	Stored                  *storedInput
	// MayFail is set for a filter until a run has read its whole input. The input could fail at a row that no run needs.
	MayFail bool
	// Active is set if Stored returns the rows of the current run.
	Active bool
}

// The input is stored after at least rescanRuns runs that have examined rescanRows rows together.
const (
	rescanRuns = 4
	rescanRows = 4 * types.BatchSize
)

// storedInput is the input of a scan or a filter, hashed by keys.
type storedInput struct {
	r     *State
	conds []expr.Expr
	// The conditions include keys[i] = outer[i]. keys depend only on the row, and outer does not depend on the row.
	keys, outer []expr.Expr
	// table has the rows in reverse, so that each chain is in the order of the input. Entry i is row len-1-i of the store.
	table *run.HashTable
	hash  uint64
	chain uint32
	// fill is the size of the next batch. It starts small, because EXISTS needs only one row.
	fill int
	rows []uint32
	cols []int
	out  *types.Batch
}

// Open begins a run of a scan or a filter. Unless it sets Active, the caller must read the input.
func (s *Rescans) Open(r *State, n plan.PhysNode) error {
	s.runs++
	if s.Stored == nil && !s.MayFail && s.runs > rescanRuns && s.Examined >= max(rescanRows, s.retryAt) {
		if err := s.store(r, n); err != nil {
			return err
		}
	}
	s.Active = s.Stored != nil && s.Stored.open()
	return nil
}

// Close releases the stored input, and forgets the runs.
func (s *Rescans) Close() {
	if s.Stored != nil {
		s.Stored.table.Store.Reset()
	}
	*s = Rescans{}
}

// store tries to store the input of n. It stores at most as many rows as the runs have examined.
func (s *Rescans) store(r *State, n plan.PhysNode) error {
	s.retryAt = math.MaxInt64
	input, conds := unfiltered(n)
	x := &storedInput{r: r, conds: conds}
	x.findKeys()
	forbidden := expr.Unrepeatable | expr.ReadsOuterRow | expr.RerunsSubquery | x.unstable()
	if len(x.keys) == 0 || r.Plan.CallsMayWrite || plan.PhysTraits(input).Any(forbidden) {
		return nil
	}
	ts := n.Phys().Types()
	store := r.NewStore(ts)
	var hashes, batchHashes []uint64
	keys := make([]*types.Vec, len(x.keys))
	complete := true
	stats := r.Stats
	r.Stats = nil // EXPLAIN ANALYZE shows only the runs
	err := r.engine.EachBatch(input, func(b *types.Batch) (bool, error) {
		// An error here only ends the attempt. If the query needs the failing row, a later run reports the error.
		defer r.Eval.Tentatively()()
		owned, err := run.EvalAll(r.Eval, x.keys, b, keys)
		complete = err == nil
		if !complete {
			return false, nil
		}
		run.DropNullKeys(b, keys)
		batchHashes = run.HashVecs(keys, b, batchHashes)
		run.ReturnAll(r.Eval, keys, owned)
		for _, i := range expr.Selected(b.Sel, b.N) {
			hashes = append(hashes, batchHashes[i])
		}
		complete = store.Add(b) == nil && store.Grow(8*int64(b.Len())) == nil && store.Held <= r.WorkMemBytes()
		if complete && int64(store.Len()) > s.Examined {
			complete, s.retryAt = false, 4*s.Examined
		}
		return complete, nil
	})
	r.Stats = stats
	x.table = run.NewHashTable(store, nil)
	for _, h := range slices.Backward(hashes) {
		complete = complete && x.table.Link(h) == nil
	}
	if !complete || err != nil {
		store.Reset()
		return err
	}
	x.out, x.cols = run.NewBatch(ts), run.Ordinals(len(ts))
	s.Stored = x
	return nil
}

// unfiltered returns the input and the conditions of a scan or a filter. The input of a scan keeps comparisons with constants,
// which save memory and cannot fail.
func unfiltered(n plan.PhysNode) (input plan.PhysNode, conds []expr.Expr) {
	scan, ok := n.(*plan.PTableScan)
	if !ok {
		f := n.(*plan.PFilter)
		return f.Input, f.Conds
	}
	all := *scan
	all.Unread, all.Opaque, all.Limit = nil, nil, 0
	all.Filter = slices.DeleteFunc(slices.Clone(scan.Filter), func(e expr.Expr) bool {
		c, ok := e.(*expr.Call)
		if !ok || c.Op == nil || c.Op.Compare == expr.CmpNone || !plainValues(c.Args[0].Type()) {
			return true
		}
		_, column := c.Args[0].(*expr.ColumnRef)
		_, constant := c.Args[1].(*expr.Const)
		return !column || !constant
	})
	return &all, scan.Filter
}

// plainValues reports whether comparisons of a type's values never fail.
func plainValues(t *types.T) bool { return t.Family != types.FamRecord && t.Family != types.FamArray }

// unstable returns expr.CallsStable if the result of a stable function can change, because the statement may call set_config.
func (x *storedInput) unstable() expr.Traits {
	return expr.CallsStable.If(x.r.Plan.Traits.Any(expr.CallsVolatile | expr.MayRunUserCode))
}

// findKeys looks for equalities between the row and outer rows.
func (x *storedInput) findKeys() {
	decisive := keyTraits | x.unstable()
	for _, e := range x.conds {
		c, ok := e.(*expr.Call)
		if !ok || c.Op == nil || c.Op.Compare != expr.CmpEQ || c.Args[0].Type().Family != c.Args[1].Type().Family || !plainValues(c.Args[0].Type()) {
			continue
		}
		for i, key := range c.Args {
			if other := c.Args[1-i]; expr.TraitsOf(key)&decisive == expr.ReadsRow && expr.TraitsOf(other)&decisive == expr.ReadsOuterRow {
				x.keys, x.outer = append(x.keys, key), append(x.outer, other)
			}
		}
	}
}

// keyTraits decide whether an expression can be a key. It must read only one side, and permit an evaluation in advance. For example, a
// user-defined function could reveal a row that an earlier condition hides.
const keyTraits = expr.ReadsRow | expr.ReadsOuterRow | expr.Immovable | expr.MayRunUserCode

// open begins a run for the current outer rows. It returns false if their keys cannot be computed. The conditions then report the
// error, if a row gets that far.
func (x *storedInput) open() bool {
	defer x.r.Eval.Tentatively()()
	h, null, err := run.HashKeys(x.r.Eval, x.outer, nil)
	x.hash, x.chain, x.fill = h, x.table.First(h), 4
	if null {
		x.chain = run.NoRow
	}
	return err == nil
}

// Next returns the next rows that satisfy the conditions, or nil at the end. The batch may be empty.
func (x *storedInput) Next() (*types.Batch, error) {
	t := x.table
	for x.rows = x.rows[:0]; x.chain != run.NoRow && len(x.rows) < x.fill; x.chain = t.Next[x.chain-1] {
		if t.Hashes[x.chain-1] == x.hash {
			x.rows = append(x.rows, uint32(t.Store.Len())-x.chain)
		}
	}
	if len(x.rows) == 0 {
		return nil, nil
	}
	x.fill = min(4*x.fill, types.BatchSize)
	t.Store.Gather(x.out.Cols, x.cols, x.rows)
	x.out.N, x.out.Sel = len(x.rows), nil
	return x.out, run.FilterBatch(x.r.Eval, x.conds, x.out)
}
