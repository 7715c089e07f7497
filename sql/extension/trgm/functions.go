package trgm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/search/trigram"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

func wordSimilarity(a, in string, m trigram.Meter) (float32, error) {
	return trigram.WordSimilarity(a, in, false, m)
}

func strictWordSimilarity(a, in string, m trigram.Meter) (float32, error) {
	return trigram.WordSimilarity(a, in, true, m)
}

// threshold returns the value of one of the settings. As in PostgreSQL, it is more precise than a similarity. So a similarity of 7/10,
// which is rounded down, does not reach the threshold 0.7.
func threshold(ec *expr.EvalContext, v settings.Variable) float64 {
	value := v.Boot
	if ec.Session != nil {
		value, _ = ec.Session.Setting(v.Name)
	}
	f, _ := strconv.ParseFloat(value, 64)
	return f
}

func float4Datum(f float32) types.Datum { return types.NewFloat(float64(f)) }

// functions returns the functions of the extension pg_trgm.
func functions() []*expr.Function {
	similarity := func(name string, m measure) *expr.Function {
		return expr.Func2(name, types.Float4, types.Text, types.Text, m.similarity)
	}
	showLimit := expr.FuncN("show_limit", types.Float4, nil, func(ec *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return float4Datum(float32(threshold(ec, similarityThreshold))), nil
	})
	setLimit := expr.Func1("set_limit", types.Float4, types.Float4, func(ec *expr.EvalContext, a types.Datum) (types.Datum, error) {
		if ec.Session == nil {
			return types.Null, sqlstate.Unsupported("a call of set_limit here")
		}
		_, err := ec.Session.SetSetting(similarityThreshold.Name, strconv.FormatFloat(a.Float(), 'g', -1, 32), false)
		return a, err
	})
	showLimit.Volatility, setLimit.Volatility = expr.Stable, expr.Volatile
	all := []*expr.Function{
		similarity("similarity", trigram.Similarity),
		similarity("word_similarity", wordSimilarity),
		similarity("strict_word_similarity", strictWordSimilarity),
		expr.Func1("show_trgm", types.TextArray, types.Text, showTrigrams),
		showLimit, setLimit,
	}
	return append(all, extension.OperatorFunctions(operators())...)
}

// showTrigrams returns the trigrams of a text. A trigram is shown as a number if it contains characters other than printable
// ASCII.
func showTrigrams(ec *expr.EvalContext, a types.Datum) (types.Datum, error) {
	list, err := trigram.OfLong(a.Str(), ec)
	if err != nil {
		return types.Null, err
	}
	slices.SortFunc(list, func(a, b string) int { // PostgreSQL compares the bytes as signed numbers
		for i := range a {
			if c := cmp.Compare(a[i]^0x80, b[i]^0x80); c != 0 {
				return c
			}
		}
		return 0
	})
	out := make([]types.Datum, len(list))
	for i, t := range list {
		if slices.ContainsFunc([]byte(t), func(c byte) bool { return c < ' ' || c > '~' }) {
			t = fmt.Sprintf("0x%06x", t)
		}
		out[i] = types.NewString(t)
	}
	return types.NewArrayDatum(types.NewArray(types.Text, out)), nil
}

// measure is one of the three kinds of similarity.
type measure func(a, b string, m trigram.Meter) (float32, error)

// binaryFunc is the implementation of an operator.
type binaryFunc = func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error)

func (m measure) similarity(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
	similarity, err := m(a.Str(), b.Str(), ec)
	return float4Datum(similarity), err
}

func (m measure) distance(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
	similarity, err := m(a.Str(), b.Str(), ec)
	return float4Datum(1 - similarity), err
}

// atLeast returns a function that reports whether the similarity reaches the value of a setting.
func (m measure) atLeast(setting settings.Variable) binaryFunc {
	return func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
		similarity, err := m(a.Str(), b.Str(), ec)
		return types.NewBool(float64(similarity) >= threshold(ec, setting)), err
	}
}

func (m measure) commuted() measure {
	return func(a, b string, meter trigram.Meter) (float32, error) { return m(b, a, meter) }
}

// operators returns the operators of pg_trgm. The commuted forms, such as %>, take the text first and the word second.
func operators() []*expr.Operator {
	similar := func(operator, commutator, function string, m measure, setting settings.Variable) *expr.Operator {
		f := expr.Func2(function, types.Bool, types.Text, types.Text, m.atLeast(setting))
		f.Volatility = expr.Stable
		o := expr.OperatorFor(operator, commutator, f)
		o.SearchArg = withThreshold(setting)
		return o
	}
	distance := func(operator, commutator, function string, m measure) *expr.Operator {
		return expr.OperatorFor(operator, commutator, expr.Func2(function, types.Float4, types.Text, types.Text, m.distance))
	}
	word, strict := measure(wordSimilarity), measure(strictWordSimilarity)
	return []*expr.Operator{
		similar("%", "%", "similarity_op", trigram.Similarity, similarityThreshold),
		similar("<%", "%>", "word_similarity_op", word, wordThreshold),
		similar("%>", "<%", "word_similarity_commutator_op", word.commuted(), wordThreshold),
		similar("<<%", "%>>", "strict_word_similarity_op", strict, strictWordThreshold),
		similar("%>>", "<<%", "strict_word_similarity_commutator_op", strict.commuted(), strictWordThreshold),
		distance("<->", "<->", "similarity_dist", trigram.Similarity),
		distance("<<->", "<->>", "word_similarity_dist_op", word),
		distance("<->>", "<<->", "word_similarity_dist_commutator_op", word.commuted()),
		distance("<<<->", "<->>>", "strict_word_similarity_dist_op", strict),
		distance("<->>>", "<<<->", "strict_word_similarity_dist_commutator_op", strict.commuted()),
	}
}
