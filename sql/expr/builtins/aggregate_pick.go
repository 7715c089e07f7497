package builtins

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// pickingAggregates returns any_value, and min and max of records. The latter lack the property Extreme: a search in an index would
// skip the records that contain a NULL.
func pickingAggregates() []*expr.Function {
	f := []*expr.Function{
		agg("any_value", anyelement, args(anyelement), newFirst),
		fn2("any_value_transfn", anyelement, anyelement, anyelement, func(_ *ctx, a, _ datum) (datum, error) { return a, nil }),
	}
	for name, sign := range map[string]int{"min": -1, "max": 1} {
		a := agg(name, record, args(record), func(c *expr.Call) expr.AggState {
			return newStatesOf(recordExtreme{t: c.Args[0].Type(), sign: sign})
		})
		a.UsesCollation = expr.OrdersRecords
		f = append(f, a)
	}
	return f
}

// newFirst returns the state of an aggregate that keeps the first value that is not NULL.
func newFirst(c *expr.Call) expr.AggState { return &extremeState{t: c.Args[0].Type(), first: true} }

// recordExtreme implements min and max of records. sign is -1 for min and 1 for max.
type recordExtreme struct {
	noPartial
	t    *types.T
	sign int
	best datum
}

func (s *recordExtreme) add(_ *ctx, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	if !s.best.IsNull() {
		if t := uncomparable(s.t, a[0]); t != nil {
			return errNoComparison(t)
		}
		if err := sameColumns(s.t, s.best.Record(), a[0].Record()); err != nil || types.Compare(a[0], s.best)*s.sign < 0 {
			return err
		}
	}
	s.best = a[0].Clone()
	return nil
}

func (s *recordExtreme) result(*ctx) (datum, error) { return s.best, nil }
func (s *recordExtreme) size() int64                { return 16 + s.best.Size() }

// sameColumns returns an error if two values of type t have different columns. Only anonymous records can.
func sameColumns(t *types.T, a, b *types.Record) error {
	for i := range min(len(a.Fields), len(b.Fields)) {
		if x, y := a.FieldType(t, i), b.FieldType(t, i); !x.Same(y) {
			return errf(sqlstate.DatatypeMismatch, "cannot compare dissimilar column types %s and %s at record column %d", x.Plain(), y.Plain(), i+1)
		}
	}
	if len(a.Fields) != len(b.Fields) {
		return errf(sqlstate.DatatypeMismatch, "cannot compare record types with different numbers of columns")
	}
	return nil
}
