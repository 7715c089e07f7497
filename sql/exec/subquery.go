package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// subState is the state of a subquery of an expression.
type subState struct {
	// op runs a correlated query. opened is set if it must be closed.
	op     run.Operator
	opened bool
	// store holds the rows of a subquery that does not depend on outer rows.
	store *run.RowStore
	// index finds the rows of store for an IN or a similar comparison. It is nil until a comparison has keys.
	index *subIndex
	// The copies of an uncorrelated subquery share the state, but each has its own test. left are the keys on the left side of test.
	test expr.Expr
	left []expr.Expr
	// array is the value of ARRAY(query), once it has been built from store.
	array types.Datum
	// busy is set while op is running.
	busy bool
}

func (s *subState) close() {
	if s.opened {
		s.op.Close()
		s.opened = false
	}
	s.store.Reset()
	s.array = types.Null
}

// RunSubquery implements expr.SubqueryRunner. It runs an uncorrelated query only once and stores the result.
func (r *execution) RunSubquery(ec *expr.EvalContext, sq *expr.Subquery, outer types.Row, row func(types.Row) (bool, error)) error {
	s := r.subState(sq)
	if sq.Correlated {
		return r.runCorrelated(ec, s, sq.Plan.(*plan.Subplan).Phys, outer, row)
	}
	if err := r.fillSubquery(ec, sq, s, outer); err != nil {
		return err
	}
	var buf types.Row
	for i := range s.store.Len() {
		buf = s.store.Row(buf[:0], i)
		more, err := row(buf)
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// ArrayOf implements expr.SubqueryRunner.
func (r *execution) ArrayOf(sq *expr.Subquery) *types.Datum { return &r.subState(sq).array }

func (r *execution) subState(sq *expr.Subquery) *subState {
	s := r.subs[sq.ID]
	if s == nil {
		s = &subState{}
		r.subs[sq.ID] = s
	}
	return s
}

// fillSubquery runs an uncorrelated query, unless it has already run.
func (r *execution) fillSubquery(ec *expr.EvalContext, sq *expr.Subquery, s *subState, outer types.Row) error {
	if s.store == nil {
		n := sq.Plan.(*plan.Subplan).Phys
		store := run.NewPagedStore(&r.State, n.Phys().Types())
		limit := -1
		switch sq.Kind {
		case expr.SubExists:
			limit = 1
		case expr.SubScalar, expr.SubRow:
			limit = 2
		}
		saved := ec.Outer
		ec.Outer = append(ec.Outer[:len(ec.Outer):len(ec.Outer)], outer)
		err := r.EachBatch(n, func(b *types.Batch) (bool, error) {
			err := store.Add(b)
			return limit < 0 || store.Len() < limit, err
		})
		ec.Outer = saved
		if err != nil {
			return err
		}
		s.store = store
	}
	return nil
}

// EachBatch runs a plan and calls fn for each batch until fn returns false.
func (r *execution) EachBatch(n plan.PhysNode, fn func(*types.Batch) (bool, error)) error {
	op, err := r.build(n)
	if err != nil {
		return err
	}
	defer op.Close()
	if err := op.Open(); err != nil {
		return err
	}
	for {
		b, err := op.Next()
		if b == nil || err != nil {
			return err
		}
		more, err := fn(b)
		if err != nil || !more {
			return err
		}
		if err := r.Canceled(); err != nil {
			return err
		}
	}
}

// runCorrelated runs a query for one outer row. It reuses the operators for the next outer row. If the query is already running,
// because the expression is recursive, it builds new ones.
func (r *execution) runCorrelated(ec *expr.EvalContext, s *subState, n plan.PhysNode, outer types.Row, row func(types.Row) (bool, error)) error {
	op := s.op
	if s.busy || op == nil {
		var err error
		if op, err = r.build(n); err != nil {
			return err
		}
		if s.busy {
			defer op.Close()
		} else {
			s.op = op
		}
	}
	wasBusy := s.busy
	s.busy, s.opened = true, true
	ec.Outer = append(ec.Outer, outer)
	depth := len(ec.Outer)
	defer func() {
		ec.Outer = ec.Outer[:depth-1]
		s.busy = wasBusy
	}()
	if err := op.Open(); err != nil {
		return err
	}
	var buf types.Row
	for {
		b, err := op.Next()
		if b == nil || err != nil {
			return err
		}
		for k, cnt := 0, b.Len(); k < cnt; k++ {
			buf = b.ReadRow(buf[:0], b.RowAt(k))
			more, err := row(buf)
			if err != nil || !more {
				return err
			}
		}
		if err := r.Canceled(); err != nil {
			return err
		}
	}
}
