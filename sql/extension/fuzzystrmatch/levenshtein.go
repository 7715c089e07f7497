package fuzzystrmatch

import (
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// levenshteinCharsMax is PostgreSQL's limit for the length of both texts.
const levenshteinCharsMax = 255

// levenshtein returns the lowest cost of changing one text into another. Three optional arguments are the costs of an insertion, a
// deletion and a substitution.
func levenshtein(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
	return costDatum(editCost(ec, a))
}

func costDatum(cost int64, err error) (types.Datum, error) {
	if err == nil && cost != int64(int32(cost)) {
		err = sqlstate.New(sqlstate.NumericOutOfRange, "levenshtein distance out of range")
	}
	return types.NewInt(cost), err
}

func editCost(ec *expr.EvalContext, a []types.Datum) (int64, error) {
	insert, remove, substitute := int64(1), int64(1), int64(1)
	if len(a) > 2 {
		insert, remove, substitute = a[2].Int(), a[3].Int(), a[4].Int()
	}
	m, n := utf8.RuneCountInString(a[0].Str()), utf8.RuneCountInString(a[1].Str())
	switch {
	case m == 0 || n == 0:
		return int64(m)*remove + int64(n)*insert, ec.Step(m + n)
	case max(m, n) > levenshteinCharsMax:
		return 0, errArgument("levenshtein argument exceeds maximum length of %d characters", levenshteinCharsMax)
	}
	from := []rune(a[0].Str())
	// costs[i] is the cost of changing from[:i] into the current prefix of the other text.
	costs := make([]int64, m+1)
	for i := range costs {
		costs[i] = int64(i) * remove
	}
	for _, to := range a[1].Str() {
		diagonal := costs[0]
		costs[0] += insert
		for i, r := range from {
			if r != to {
				diagonal += substitute
			}
			diagonal, costs[i+1] = costs[i+1], min(diagonal, costs[i+1]+insert, costs[i]+remove)
		}
	}
	return costs[m], ec.Step(m * n)
}

// levenshteinLessEqual is like levenshtein, but its last argument is a bound. A higher cost may be reported as the bound plus 1.
func levenshteinLessEqual(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
	bound := a[len(a)-1].Int()
	cost, err := editCost(ec, a[:len(a)-1])
	if bound >= 0 && cost > bound && a[0].Str() != "" && a[1].Str() != "" {
		cost = bound + 1
	}
	return costDatum(cost, err)
}
