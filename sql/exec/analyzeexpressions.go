package exec

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/priority"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// ExpressionHost binds the indexed expressions of a table for Analyze.
type ExpressionHost interface {
	// Bind binds expressions from descriptors over a row of t. label describes them in error messages.
	Bind(t *catalog.Table, label string, exprs ...string) ([]expr.Expr, error)
	// EvalContext returns a context that Analyze may modify. It must have no session, so that the table's owner cannot run code with
	// the rights of another role. User-defined functions then fail unless they are inlined.
	EvalContext() *expr.EvalContext
}

const (
	// valueTimeMax limits the time for one value of an expression.
	valueTimeMax = 2 * time.Second
	// thinInterval is the time that the expressions of a table may take before their sample is halved again.
	thinInterval = 2 * time.Second
	// expressionsTimeMax limits the time for all expressions of a table. If they need more, none of them gets statistics.
	expressionsTimeMax = 10 * time.Second
)

// expressionSampler computes indexed expressions for their statistics. An expression that fails or exceeds a limit gets no statistics.
// This is not an error, because the columns and other tables still need theirs.
type expressionSampler struct {
	c      *stats.ExpressionCollector
	ctx    context.Context
	ec     *expr.EvalContext
	exprs  []expr.Expr
	failed []bool
	// ords are the ordinals of the scanned columns. row has their values at these ordinals.
	ords        []int
	row, values types.Row
	// spent is the time that the expressions have taken. The sample is halved when it reaches thinAt.
	spent, thinAt time.Duration
}

// newExpressionSampler returns nil if no expression needs statistics.
func newExpressionSampler(ctx context.Context, c *Context, t *catalog.Table, ords []int, how Sampling) *expressionSampler {
	col := stats.NewExpressionCollector(t, how.Target, how.Seed)
	n := len(col.Keys)
	if how.Expressions == nil || n == 0 {
		return nil
	}
	ec := how.Expressions.EvalContext()
	ec.Turn, ec.Meter.Interrupted = cmp.Or(c.Eval.Turn.Helper(), new(priority.Turn)), ec.Canceled
	s := &expressionSampler{c: col, ctx: ctx, ec: ec, exprs: make([]expr.Expr, n), failed: make([]bool, n),
		ords: ords, row: make(types.Row, len(t.Columns)), values: make(types.Row, n), thinAt: thinInterval}
	for i, key := range col.Keys {
		s.attempt(i, func() error {
			bound, err := how.Expressions.Bind(t, "index expressions", key.Expr.SQL)
			if err == nil {
				s.exprs[i], err = expr.NewAssignment(ec.Settings, bound[0], key.Type, "index")
			}
			return err
		})
	}
	return s
}

// attempt calls fn within the time limits, unless the i-th expression has already failed.
func (s *expressionSampler) attempt(i int, fn func() error) {
	if s.failed[i] || s.spent > expressionsTimeMax {
		s.failed[i] = true
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, valueTimeMax)
	defer cancel()
	began := time.Now()
	s.ec.Ctx = ctx
	s.failed[i] = s.ec.Canceled() != nil || fn() != nil
	took := time.Since(began)
	s.spent += took
	if s.failed[i] {
		s.thinAt += took // the other expressions keep their sample
	}
}

// add adds a row of the scan.
func (s *expressionSampler) add(scanned types.Row) {
	if !slices.Contains(s.failed, false) {
		return
	}
	s.c.AddComputed(func() types.Row {
		for i, ord := range s.ords {
			s.row[ord] = scanned[i]
		}
		for i, e := range s.exprs {
			s.attempt(i, func() (err error) {
				s.values[i], err = e.Eval(s.ec, s.row)
				return err
			})
			if s.failed[i] {
				s.values[i] = types.Null
			}
		}
		return s.values
	})
	if s.spent >= s.thinAt {
		s.c.Thin()
		s.thinAt = s.spent + thinInterval
	}
}
