package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// subIndex finds the rows of an uncorrelated subquery that can decide x IN (query) or x NOT IN (query). These are the rows equal
// to x and those with NULLs. All other rows do not affect the result.
type subIndex struct {
	table *run.HashTable
	nulls []int // the rows with a NULL among their keys
}

// CompareSubquery implements expr.SubqueryRunner.
func (r *execution) CompareSubquery(ec *expr.EvalContext, sq *expr.Subquery, outer, left types.Row, row func(types.Row) (bool, error)) error {
	if sq.Correlated {
		return r.RunSubquery(ec, sq, outer, row)
	}
	s := r.subState(sq)
	if err := r.fillSubquery(ec, sq, s, outer); err != nil {
		return err
	}
	if s.test != sq.Test {
		left, right := comparedValues(sq)
		if right != nil && s.index == nil {
			var err error
			if s.index, err = r.newSubIndex(ec, sq, right, s.store); err != nil {
				return err
			}
		}
		s.test, s.left = sq.Test, left
	}
	if s.left == nil {
		return r.RunSubquery(ec, sq, outer, row)
	}
	return s.index.lookup(ec, s.left, left, row)
}

// newSubIndex hashes the rows of a subquery by keys, which are the right side of its test.
func (r *execution) newSubIndex(ec *expr.EvalContext, sq *expr.Subquery, keys []expr.Expr, store *run.RowStore) (*subIndex, error) {
	x := &subIndex{table: run.NewHashTable(store, nil)}
	row := make(types.Row, len(sq.Left))
	for i := range store.Len() {
		if i%types.BatchSize == 0 {
			if err := r.Canceled(); err != nil {
				return nil, err
			}
		}
		row = store.Row(row[:len(sq.Left)], i)
		h, null, err := run.HashKeys(ec, keys, row)
		if err != nil {
			return nil, err
		}
		if null {
			if err := store.Grow(8); err != nil {
				return nil, err
			}
			x.nulls = append(x.nulls, i)
		}
		if err := x.table.Link(h); err != nil {
			return nil, err
		}
	}
	return x, nil
}

// comparedValues splits the test of a subquery into the two sides of its equalities. Both are expressions over a row that consists of
// sq.Left and a row of the query. They are nil if the test has another form.
func comparedValues(sq *expr.Subquery) (leftKeys, rightKeys []expr.Expr) {
	// (a, b) IN (query) tests whether a = x AND b = y for any row, and NOT IN whether a <> x OR b <> y for all rows.
	tests, op, of := []expr.Expr{sq.Test}, expr.CmpEQ, expr.And
	if sq.Kind == expr.SubAll {
		op, of = expr.CmpNE, expr.Or
	}
	if b, ok := sq.Test.(*expr.BoolOp); ok && b.Op == of {
		tests = b.Args
	}
	for _, t := range tests {
		c, ok := t.(*expr.Call)
		if !ok || c.Op == nil || c.Op.Compare != op || c.Args[0].Type().Family != c.Args[1].Type().Family || expr.Has(c, expr.Immovable) {
			return nil, nil
		}
		for _, arg := range c.Args {
			left, right := false, false
			expr.Walk(arg, func(e expr.Expr) bool {
				if ref, ok := e.(*expr.ColumnRef); ok {
					left, right = left || ref.Ordinal < len(sq.Left), right || ref.Ordinal >= len(sq.Left)
				}
				return true
			})
			switch {
			case right && !left:
				rightKeys = append(rightKeys, arg)
			case !right:
				leftKeys = append(leftKeys, arg)
			default:
				return nil, nil
			}
		}
	}
	if len(leftKeys) != len(tests) || len(rightKeys) != len(tests) {
		return nil, nil
	}
	return leftKeys, rightKeys
}

// lookup calls fn for the rows that can decide the comparison with the keys of left, until fn returns false. The rows that are
// equal come first.
func (x *subIndex) lookup(ec *expr.EvalContext, keys []expr.Expr, left types.Row, fn func(types.Row) (bool, error)) error {
	h, null, err := run.HashKeys(ec, keys, left)
	if err != nil {
		return err
	}
	store := x.table.Store
	var row types.Row
	if !null {
		for r := x.table.First(h); r != run.NoRow; r = x.table.Next[r-1] {
			i := int(r - 1)
			if x.table.Hashes[i] != h {
				continue
			}
			if _, isNull := slices.BinarySearch(x.nulls, i); isNull {
				continue
			}
			row = store.Row(row[:0], i)
			if more, err := fn(row); err != nil || !more {
				return err
			}
		}
	}
	n := len(x.nulls)
	if null {
		n = store.Len()
	}
	if len(keys) == 1 {
		n = min(n, 1) // each of these rows makes the result NULL
	}
	for k := range n {
		i := k
		if !null {
			i = x.nulls[k]
		}
		row = store.Row(row[:0], i)
		if more, err := fn(row); err != nil || !more {
			return err
		}
	}
	return nil
}
