// Package fuzzystrmatch is the extension fuzzystrmatch. It finds texts that are spelled or pronounced alike.
//
// The Levenshtein distance counts the edits between two texts. Soundex, Metaphone and Double Metaphone give the same code to English
// names that sound alike. Applications store and index these codes, so they are exactly those of PostgreSQL, including its
// deviations from the published algorithms.
package fuzzystrmatch

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes fuzzystrmatch.
var Extension = &extension.Extension{
	Name: "fuzzystrmatch", Version: "1.1", Comment: "determine similarities and distance between strings",
	Functions: functions,
}

func functions() []*expr.Function {
	text, int4 := types.Text, types.Int4
	return []*expr.Function{
		expr.FuncN("levenshtein", int4, []*types.T{text, text}, levenshtein),
		expr.FuncN("levenshtein", int4, []*types.T{text, text, int4, int4, int4}, levenshtein),
		expr.FuncN("levenshtein_less_equal", int4, []*types.T{text, text, int4}, levenshteinLessEqual),
		expr.FuncN("levenshtein_less_equal", int4, []*types.T{text, text, int4, int4, int4, int4}, levenshteinLessEqual),
		expr.Func1("soundex", text, text, callSoundex),
		expr.Func1("text_soundex", text, text, callSoundex),
		expr.Func2("difference", int4, text, text, func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
			return types.NewInt(difference(a.Str(), b.Str())), ec.Step(len(a.Bytes()) + len(b.Bytes()))
		}),
		expr.Func2("metaphone", text, text, int4, callMetaphone),
		expr.Func1("dmetaphone", text, text, func(ec *expr.EvalContext, a types.Datum) (types.Datum, error) {
			primary, _, err := doubleMetaphone(a.Str(), ec.Meter)
			return types.NewString(primary), err
		}),
		expr.Func1("dmetaphone_alt", text, text, func(ec *expr.EvalContext, a types.Datum) (types.Datum, error) {
			_, alternate, err := doubleMetaphone(a.Str(), ec.Meter)
			return types.NewString(alternate), err
		}),
	}
}

func callSoundex(ec *expr.EvalContext, a types.Datum) (types.Datum, error) {
	return types.NewString(soundex(a.Str())), ec.Step(len(a.Bytes()))
}

// metaphoneBytesMax is PostgreSQL's limit for the text and the code of metaphone.
const metaphoneBytesMax = 255

func callMetaphone(ec *expr.EvalContext, a, limit types.Datum) (types.Datum, error) {
	switch {
	case a.Str() == "":
		return a, nil
	case len(a.Str()) > metaphoneBytesMax:
		return types.Null, errArgument("argument exceeds the maximum length of %d bytes", metaphoneBytesMax)
	case limit.Int() > metaphoneBytesMax:
		return types.Null, errArgument("output exceeds the maximum length of %d bytes", metaphoneBytesMax)
	case limit.Int() < 1:
		return types.Null, sqlstate.New(sqlstate.ZeroLengthString, "output cannot be empty string")
	}
	w, err := newWord(a.Str(), ec.Meter)
	if err != nil {
		return types.Null, err
	}
	return types.NewString(metaphone(w, int(limit.Int()))), nil
}

func errArgument(format string, args ...any) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, format, args...)
}
