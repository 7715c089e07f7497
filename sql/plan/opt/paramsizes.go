package opt

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A generic plan assumes an average value, a narrow range, a short list and a small limit. For each such assumption, it asks by
// how many orders of magnitude the parameters differ. A plan for an answer assumes the middle of this order. It never sees the values, so
// it is the same whichever execution has caused it.
//
// The functions of a question outlive the optimizer, and must not refer to it.

const (
	// sizeFactor is the ratio between the sizes of two successive answers.
	sizeFactor = 8
	// sizeMin is the size below which differences do not matter.
	sizeMin = 16
	// unknownLength is the assumed length of an array, and unknownLimit the assumed value of a LIMIT.
	unknownLength, unknownLimit = 10, 10
)

// askable are the traits of expressions that a question may evaluate before the execution.
const askable = expr.ReadsParams | expr.CallsStable | expr.AsksSession | expr.MayFail | expr.UsesCollation | expr.SeesImage

// ofParams reports whether expressions depend on parameters, and a question may evaluate them. An expression may be nil.
func ofParams(es ...expr.Expr) bool {
	return !slices.ContainsFunc(es, (expr.AllTraits&^askable).In) && slices.ContainsFunc(es, expr.ReadsParams.In)
}

// paramNames lists the first parameters of expressions.
func paramNames(es ...expr.Expr) string {
	var names []string
	for _, e := range es {
		expr.Walk(e, func(e expr.Expr) bool {
			if p, ok := e.(*expr.Param); ok && len(names) < 4 && !slices.Contains(names, fmt.Sprint("$", p.N)) {
				names = append(names, fmt.Sprint("$", p.N))
			}
			return true
		})
	}
	return strings.Join(names, " and ")
}

// asker has what the optimizer knows about the values of parameters, and what it would like to know.
type asker struct {
	eval      *expr.EvalContext
	answers   plan.Answers
	questions []plan.Question
}

// ask returns the answer to a question. If there is none, it adds the question to the plan and returns 0. Switches come first, because
// the other questions depend on them.
func (s *asker) ask(q plan.Question) plan.Answer {
	a, answered := s.answers[q.Key]
	if answered || q.Switch && s.answers != nil {
		return a
	}
	if len(s.questions) > 0 && s.questions[0].Switch != q.Switch {
		if !q.Switch {
			return 0
		}
		s.questions = nil
	}
	if len(s.questions) < plan.QuestionsMax && !slices.ContainsFunc(s.questions, func(o plan.Question) bool { return o.Key == q.Key }) {
		s.questions = append(s.questions, q)
	}
	return 0
}

// size returns a number that depends on the parameters in some expressions. measure computes it. unit names it for users.
func (s *asker) size(unit string, of []expr.Expr, assumed float64, measure func(*expr.EvalContext) float64) float64 {
	key, base := []string{unit}, max(assumed, sizeMin)
	for _, e := range of {
		if key = append(key, ","); e != nil {
			key = append(key, expr.Key(e))
		}
	}
	middle := func(a plan.Answer) float64 {
		return base * math.Pow(sizeFactor, float64(a)+math.Copysign(0.5, float64(a)))
	}
	a := s.ask(plan.Question{
		Key: strings.Join(key, ""),
		Ask: func(ec *expr.EvalContext) plan.Answer {
			return plan.Answer(math.Log(max(measure(ec), sizeMin)/base) / math.Log(sizeFactor))
		},
		Describe: func(a plan.Answer) string {
			amount := "more"
			if a < 0 {
				amount = "fewer"
			}
			return fmt.Sprintf("%s: at least %.0f times %s %s", paramNames(of...), math.Pow(sizeFactor, math.Abs(float64(a))), amount, unit)
		},
	})
	if a == 0 {
		return assumed
	}
	return middle(a)
}

// valueOf evaluates an expression for an estimate. It returns NULL for an error, which the execution reports if it matters.
func valueOf(ec *expr.EvalContext, e expr.Expr) types.Datum {
	defer ec.Tentatively()()
	d, err := e.Eval(ec, nil)
	if err != nil {
		return types.Null
	}
	return d
}

// elementsOf is like valueOf for an array, which may be nil.
func elementsOf(ec *expr.EvalContext, array expr.Expr) []types.Datum {
	if array == nil {
		return nil
	}
	if d := valueOf(ec, array); !d.IsNull() {
		return d.Array().Elems
	}
	return nil
}

// arrayLength estimates the number of elements of an array.
func (s *asker) arrayLength(array expr.Expr) float64 {
	length := func(ec *expr.EvalContext) float64 { return float64(max(len(elementsOf(ec, array)), 1)) }
	switch a, listed := array.(*expr.ArrayExpr); {
	case listed:
		return float64(len(a.Elems))
	case plan.Is[*expr.Const](array):
		return length(s.eval)
	case ofParams(array):
		return s.size("elements", []expr.Expr{array}, unknownLength, length)
	}
	return unknownLength
}

// rowCount estimates the value of a LIMIT or an OFFSET, which may be nil. ifNull is the meaning of NULL.
func (s *asker) rowCount(e expr.Expr, assumed, ifNull float64) float64 {
	if v, ok := constInt(e); ok {
		return v
	}
	if !ofParams(e) {
		return assumed
	}
	return s.size("rows for LIMIT or OFFSET", []expr.Expr{e}, assumed, func(ec *expr.EvalContext) float64 {
		if d := valueOf(ec, e); d.Family() == types.FamInt {
			return min(float64(d.Int()), noLimit)
		}
		return ifNull
	})
}

// noLimit is a number of rows that stands for all.
const noLimit = 1e9

// rowsBy returns the unit for the rows that a condition on a column selects.
func (est *estimator) rowsBy(id plan.ColID) string {
	c := &est.md.Columns[id]
	return "rows by " + c.Rel.Alias + "." + c.Name
}

// skew returns how much more common some values, or the elements of an array, are in a column than its average value. It returns 1 if
// all values are constants.
func (est *estimator) skew(id plan.ColID, values []expr.Expr, array expr.Expr) float64 {
	st, rows := est.column(id)
	if st == nil || len(st.Common) == 0 {
		return 1
	}
	average := rows * st.EqualUnknown()
	if base := max(average, sizeMin); average <= 0 || rows*st.Common[0].Freq < sizeFactor*base && max(rows*st.EqualRarest(), sizeMin)*sizeFactor > base {
		return 1
	}
	mean := func(ec *expr.EvalContext) (sum float64) {
		elements := elementsOf(ec, array)
		for _, d := range elements {
			sum += st.Equal(d)
		}
		for _, e := range values {
			sum += st.Equal(valueOf(ec, e))
		}
		return rows * sum / float64(max(len(elements)+len(values), 1))
	}
	switch all := append(plan.MapAll(values, stripRelabel), array); {
	case plan.Is[*expr.Const](array):
		return mean(est.cfg.Eval) / average
	case !ofParams(all...):
	case !est.mayAsk(id):
		est.guessed = true
	default:
		return min(est.params.size(est.rowsBy(id), all, average, mean), rows*st.Common[0].Freq) / average
	}
	return 1
}

// mayAsk reports whether questions can name a column.
func (est *estimator) mayAsk(id plan.ColID) bool { return est.md.Columns[id].Rel != nil }

// rangeShare estimates the fraction of rows between two ends, one of which may be nil. It returns false unless they depend on parameters
// and the column has statistics.
func (est *estimator) rangeShare(id plan.ColID, lower, upper expr.Expr) (float64, bool) {
	if !est.hasParams || !ofParams(lower, upper) || !est.mayAsk(id) {
		return 0, false
	}
	st, rows := est.column(id)
	if st == nil {
		return 0, false
	}
	assumed := selRange
	if lower != nil && upper != nil {
		assumed = selNarrow
	}
	return min(1, est.params.size(est.rowsBy(id)+" in a range", []expr.Expr{stripRelabel(lower), stripRelabel(upper)}, assumed*rows, func(ec *expr.EvalContext) float64 {
		share := 1 - st.NullFrac
		if upper != nil {
			share = st.Below(valueOf(ec, upper), true)
		}
		if lower != nil {
			share -= st.Below(valueOf(ec, lower), false)
		}
		return share * rows
	})/rows), true
}

// askPrefix separates the patterns with a prefix from the others. Only the former gain from plans with constants.
func (est *estimator) askPrefix(pattern expr.Expr, hasPrefix func(string) bool) {
	if !ofParams(pattern) {
		return
	}
	est.guessed = true
	est.params.ask(plan.Question{
		Key: "prefix," + expr.Key(pattern),
		Ask: func(ec *expr.EvalContext) plan.Answer {
			if d := valueOf(ec, pattern); d.Family() == types.FamString && hasPrefix(d.Str()) {
				return 0
			}
			return 1
		},
		Describe: func(plan.Answer) string { return "the pattern of " + paramNames(pattern) + " has no prefix" },
	})
}
