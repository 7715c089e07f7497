package builtins

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/collate"
)

// casingPart is the number of bytes that are converted to another case without a check for cancellation.
const casingPart = 64 << 10

// collationFunctions returns the functions that convert a text to a collation key and back. Keys are compared by bytes, so the
// binder can order texts by any collation. For arrays, they convert the elements. Other functions convert texts to upper and lower
// case by the rules of a language.
func collationFunctions() []*expr.Function {
	f := nondeterministicSearchFunctions()
	addKey := func(name string, use expr.CollationUse, key func(*ctx, datum, datum) (datum, error)) {
		ofArray := func(ec *ctx, a, locale datum) (datum, error) {
			return mapTexts(ec, a, func(d datum) (datum, error) { return key(ec, d, locale) })
		}
		f = append(f, collated(use, "", fn2(name, text, text, text, key)), collated(use, "", fn2(name, textArray, textArray, text, ofArray)))
	}
	addKey("spanlite_collation_key", expr.MakesKey, collationKey(collate.AppendKey))
	addKey("spanlite_collation_weights", expr.IgnoresCollation, collationKey(collate.AppendWeights))
	for name, casing := range map[string]func(locale string) func(string) string{
		"spanlite_lower": lowerIn, "spanlite_upper": upperIn, "spanlite_initcap": initcapIn, "spanlite_casefold": foldIn,
	} {
		f = append(f, fn2(name, text, text, text, func(ec *ctx, a, locale datum) (datum, error) {
			if err := checkRoom(ec, 3*int64(len(a.Bytes()))); err != nil {
				return null, err
			}
			// Convert long texts in parts, between which the query can be cancelled. A part ends with a word.
			convert, rest := casing(locale.Str()), a.Str()
			var out []byte
			for len(rest) > casingPart {
				end := strings.LastIndexByte(rest[:casingPart], ' ') + 1
				if end == 0 {
					break
				}
				out, rest = append(out, convert(rest[:end])...), rest[end:]
				if err := ec.Canceled(); err != nil {
					return null, err
				}
			}
			return types.NewBytes(append(out, convert(rest)...)), nil
		}))
	}
	recordKeys := fn1("spanlite_collation_keys", anyelement, anyelement, func(*ctx, datum) (datum, error) {
		return null, sqlstate.Unsupported("this call of spanlite_collation_keys")
	})
	recordKeys.UsesCollation = expr.MakesIndexKey
	return append(f,
		nullable(fnN("spanlite_array_remove", anycompatiblearr, args(anycompatiblearr, anycompatible, text), func(ec *ctx, a []datum) (datum, error) {
			m := nondeterministicMatcher{ec: ec, value: a[1], locale: a[2].Str()}
			d, err := removeElements(a[0], m.matches)
			return d, cmp.Or(m.err, err)
		})),
		nullable(fnN("spanlite_array_replace", anycompatiblearr, args(anycompatiblearr, anycompatible, anycompatible, text), func(ec *ctx, a []datum) (datum, error) {
			m := nondeterministicMatcher{ec: ec, value: a[1], locale: a[3].Str()}
			d := replaceElements(a[0], m.matches, a[2])
			return d, m.err
		})),
		agg("spanlite_first", anyelement, args(anyelement), newFirst),
		recordKeys,
		fn1("spanlite_collated_text", text, text, func(_ *ctx, key datum) (datum, error) { return collatedText(key) }),
		fn1("spanlite_collated_text", textArray, textArray, func(ec *ctx, keys datum) (datum, error) {
			return mapTexts(ec, keys, collatedText)
		}))
}

func collationKey(appendKey func(dst []byte, locale, text string) []byte) func(ec *ctx, a, locale datum) (datum, error) {
	return func(ec *ctx, a, locale datum) (datum, error) {
		if err := checkRoom(ec, 16*int64(len(a.Bytes()))); err != nil {
			return null, err
		}
		return types.NewBytes(appendKey(nil, locale.Str(), a.Str())), nil
	}
}

func collatedText(key datum) (datum, error) {
	s := collate.Text(key.Bytes())
	if s == nil {
		return null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid collation key")
	}
	return types.NewBytes(s), nil
}

// mapTexts applies f to the elements of an array that are not NULL.
func mapTexts(ec *ctx, texts datum, f func(datum) (datum, error)) (_ datum, err error) {
	out := *texts.Array()
	out.Elems = slices.Clone(out.Elems)
	for i := 0; i < len(out.Elems) && err == nil; i++ {
		if err = ec.Canceled(); err == nil && !out.Elems[i].IsNull() {
			out.Elems[i], err = f(out.Elems[i])
		}
	}
	return types.NewArrayDatum(&out), err
}

// nondeterministicMatcher finds the texts that a nondeterministic collation does not distinguish from a value.
type nondeterministicMatcher struct {
	ec     *ctx
	value  datum
	locale string
	// want has the weights of value, once they are known.
	want []byte
	// err is the first error. No text matches after it.
	err error
}

func (m *nondeterministicMatcher) matches(d datum) bool {
	if d.IsNull() || m.value.IsNull() || d.Family() != types.FamString && d.Family() != types.FamBpchar {
		return types.CompareNulls(d, m.value) == 0
	}
	if m.want == nil {
		m.want = m.weights(m.value)
	}
	return bytes.Equal(m.weights(d), m.want) && m.err == nil
}

func (m *nondeterministicMatcher) weights(d datum) []byte {
	const weightSteps = 16 // the cost of a call for a short text
	s := d.Str()
	if d.Family() == types.FamBpchar {
		s = strings.TrimRight(s, " ")
	}
	m.err = cmp.Or(m.err, m.ec.Step(weightSteps+len(s)), checkRoom(m.ec, 16*int64(len(s))))
	if m.err != nil {
		return nil
	}
	return collate.AppendWeights([]byte{}, m.locale, s)
}
