package builtins

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/regex"
)

func matchFn(flags regex.Flags, not bool) func(*ctx, datum, datum) (datum, error) {
	return func(ec *ctx, a, b datum) (datum, error) {
		re, err := compile(ec, b.Str(), flags)
		if err != nil {
			return null, err
		}
		found, err := re.Match(a.Str(), ec.CanceledOrNoRoom)
		return types.NewBool(found != not), err
	}
}

// matchKernel returns the batch kernel of the operator ~ and its variants. It compiles a constant pattern once for each batch.
func matchKernel(flags regex.Flags, not bool) expr.BatchFn {
	return func(ec *ctx, a []*types.Vec, sel []uint16, n int, out *types.Vec) error {
		var re *regex.Regexp
		if a[1].Const {
			var err error
			if re, err = compile(ec, string(a[1].Bytes[0]), flags); err != nil {
				return err
			}
		}
		interrupt := ec.CanceledOrNoRoom
		for _, row := range expr.Selected(sel, n) {
			i := int(row)
			if out.HasNulls && out.Nulls.Get(i) {
				continue
			}
			var err error
			if !a[1].Const {
				if re, err = compile(ec, a[1].Get(i).Str(), flags); err != nil {
					return err
				}
			}
			found, err := re.Match(a[0].Get(i).Str(), interrupt)
			out.Ints[i] = b2i(found != not)
			if err != nil {
				return err
			}
		}
		return nil
	}
}

func regexpOperators() []*expr.Operator {
	var ops []*expr.Operator
	negator := map[string]string{"~": "!~", "!~": "~", "~*": "!~*", "!~*": "~*"}
	for _, t := range args(text, bpchar, name) {
		for opName, m := range map[string]struct{ fold, not bool }{"~": {false, false}, "!~": {false, true}, "~*": {true, false}, "!~*": {true, true}} {
			define := func(flags regex.Flags) *expr.Operator {
				o := op2(opName, t, text, boolean, matchFn(flags, m.not))
				o.Fn.Batch = matchKernel(flags, m.not)
				return o
			}
			o := define(regex.Flags{Fold: m.fold})
			for alphabet, v := range expr.AlphabetVariants {
				o.Fn.With(v, define(regex.Flags{Fold: m.fold, Alphabet: alphabet}).Fn)
			}
			o.Negator, o.Fn.UsesCollation = negator[opName], expr.MatchesRegexp
			ops = append(ops, o)
		}
	}
	return ops
}

// regexps defines the functions with regular expressions for one alphabet.
type regexps struct{ alphabet regex.Alphabet }

// reArgs reads the pattern and the optional flags of a call.
func (r regexps) reArgs(ec *ctx, fn string, a []datum, patternAt, flagsAt int, allowGlobal bool) (*regex.Regexp, reFlags, error) {
	flags := ""
	if flagsAt < len(a) {
		flags = a[flagsAt].Str()
	}
	f, err := parseFlags(flags, allowGlobal, fn)
	if err != nil {
		return nil, f, err
	}
	f.Alphabet = r.alphabet
	re, err := compile(ec, a[patternAt].Str(), f.Flags)
	return re, f, err
}

// submatches returns the groups of a match as an array of text. If the expression has no groups, the array has the whole match.
func submatches(s string, m []int) datum {
	first := 1
	if len(m) == 2 {
		first = 0
	}
	var elems []datum
	for g := first; g < len(m)/2; g++ {
		if m[2*g] < 0 {
			elems = append(elems, null)
		} else {
			elems = append(elems, str(s[m[2*g]:m[2*g+1]]))
		}
	}
	return types.NewArrayDatum(types.NewArray(text, elems))
}

// expandReplacement appends the replacement of a match. \1 to \9 stand for groups, and \& stands for the whole match.
func expandReplacement(ec *ctx, dst []byte, repl, s string, m []int) ([]byte, error) {
	for i := 0; i < len(repl); i++ {
		c := repl[i]
		if c != '\\' || i+1 == len(repl) {
			dst = longbytes.AppendByte(dst, c)
			continue
		}
		i++
		g := -1
		switch e := repl[i]; {
		case e == '&':
			g = 0
		case e >= '1' && e <= '9':
			g = int(e - '0')
		case e == '\\':
			dst = append(dst, '\\')
			continue
		default:
			dst = append(dst, '\\', e)
			continue
		}
		if 2*g+1 < len(m) && m[2*g] >= 0 {
			dst = longbytes.AppendString(dst, s[m[2*g]:m[2*g+1]])
			if err := checkSize(ec, int64(len(dst))); err != nil {
				return nil, err
			}
		}
	}
	return dst, checkSize(ec, int64(len(dst)))
}

// matchSteps is the fixed cost of a search, in steps of types.Meter.
const matchSteps = 100

// eachMatch calls fn for each match at or after byte position start, until fn returns false. After an empty match, the search
// continues one character later.
func eachMatch(ec *ctx, re *regex.Regexp, s string, start int, fn func(m []int) bool) error {
	for start <= len(s) {
		m, err := re.Find(s, start, ec.CanceledOrNoRoom)
		if err != nil || m == nil || !fn(m) {
			return err
		}
		if err := ec.Step(matchSteps + m[1] - start); err != nil {
			return err
		}
		if start = m[1]; m[0] == m[1] {
			_, n := utf8.DecodeRuneInString(s[start:])
			start += max(n, 1)
		}
	}
	return nil
}

// regexpReplace replaces the n-th match at or after byte position start. If n is 0, it replaces all matches.
func regexpReplace(ec *ctx, re *regex.Regexp, s, repl string, start int, n int) (datum, error) {
	out := make([]byte, 0, len(s)+len(repl))
	last, i := 0, 0
	var tooLarge error
	err := eachMatch(ec, re, s, start, func(m []int) bool {
		if i++; n > 0 && i != n {
			return true
		}
		out = longbytes.AppendString(out, s[last:m[0]])
		out, tooLarge = expandReplacement(ec, out, repl, s, m)
		last = m[1]
		return n == 0 && tooLarge == nil
	})
	return types.NewBytes(longbytes.AppendString(out, s[last:])), cmp.Or(err, tooLarge)
}

// splitRegexp splits s at matches. It ignores an empty match at the start, at the end, or directly after another match.
func splitRegexp(ec *ctx, re *regex.Regexp, s string) ([]datum, error) {
	var out []datum
	var tooLarge error
	last, end := 0, 0
	err := eachMatch(ec, re, s, 0, func(m []int) bool {
		if m[0] < len(s) && m[1] > end {
			out = append(out, str(s[last:m[0]]))
			last = m[1]
		}
		end = m[1]
		tooLarge = roomForElements(ec, len(out))
		return tooLarge == nil
	})
	return append(out, str(s[last:])), cmp.Or(err, tooLarge)
}

// startAt returns the byte position in the text a[0] for the optional argument a[i], which counts characters from 1.
func startAt(a []datum, i int) (int, error) {
	start, err := atLeast(a, i, "start", 1)
	return charAt(a[0].Str(), start-1), err
}

// atLeast returns the optional integer argument a[i], which must not be less than least. Without the argument, it returns least.
func atLeast(a []datum, i int, name string, least int) (int, error) {
	if i >= len(a) {
		return least, nil
	}
	if a[i].Int() < int64(least) {
		return 0, errParameter(name, a[i])
	}
	return int(a[i].Int()), nil
}

func errParameter(name string, d datum) error {
	return errArgument("invalid value for parameter \"%s\": %d", name, d.Int())
}

func regexpFunctions() []*expr.Function {
	f := regexps{}.functions()
	for alphabet, v := range expr.AlphabetVariants {
		for i, variant := range (regexps{alphabet}).functions() {
			f[i].With(v, variant)
		}
	}
	return f
}

func (r regexps) functions() []*expr.Function {
	match := func(ec *ctx, a []datum) (datum, error) {
		re, _, err := r.reArgs(ec, "regexp_match()", a, 1, 2, false)
		if err != nil {
			return null, hintMatches(err)
		}
		m, err := re.Find(a[0].Str(), 0, ec.CanceledOrNoRoom)
		if m == nil {
			return null, err
		}
		return submatches(longbytes.CloneString(a[0].Str()), m), nil
	}
	matches := func(ec *ctx, _ *expr.Call, a []datum) (expr.SetIter, error) {
		re, f, err := r.reArgs(ec, "regexp_matches()", a, 1, 2, true)
		if err != nil {
			return nil, err
		}
		s := longbytes.CloneString(a[0].Str())
		var out []datum
		var tooLarge error
		held := 0
		err = eachMatch(ec, re, s, 0, func(m []int) bool {
			out = append(out, submatches(s, m))
			held += 4 + len(m)/2 // size of the array and its elements
			tooLarge = roomForElements(ec, held)
			return f.global && tooLarge == nil
		})
		return newSliceIter(out), cmp.Or(err, tooLarge)
	}
	replace := func(ec *ctx, a []datum) (datum, error) {
		re, f, err := r.reArgs(ec, "regexp_replace()", a, 1, 3, true)
		if e, ok := err.(*sqlstate.Error); ok && len(a) == 4 && len(a[3].Str()) > 0 && '0' <= a[3].Str()[0] && a[3].Str()[0] <= '9' {
			return null, e.WithHint("If you meant to use regexp_replace() with a start parameter, cast the fourth argument to integer explicitly.")
		}
		if err != nil {
			return null, err
		}
		n := 1
		if f.global {
			n = 0
		}
		return regexpReplace(ec, re, a[0].Str(), a[2].Str(), 0, n)
	}
	replaceAt := func(ec *ctx, a []datum) (datum, error) {
		re, f, err := r.reArgs(ec, "regexp_replace()", a, 1, 5, true)
		if err != nil {
			return null, err
		}
		start, err := startAt(a, 3)
		if err != nil {
			return null, err
		}
		n := 1
		if f.global {
			n = 0
		}
		if len(a) > 4 {
			if n, err = atLeast(a, 4, "n", 0); err != nil {
				return null, err
			}
		}
		return regexpReplace(ec, re, a[0].Str(), a[2].Str(), start, n)
	}
	splitArray := func(ec *ctx, a []datum) (datum, error) {
		re, _, err := r.reArgs(ec, "regexp_split_to_array()", a, 1, 2, false)
		if err != nil {
			return null, err
		}
		parts, err := splitRegexp(ec, re, longbytes.CloneString(a[0].Str()))
		return types.NewArrayDatum(types.NewArray(text, parts)), err
	}
	splitTable := func(ec *ctx, _ *expr.Call, a []datum) (expr.SetIter, error) {
		re, _, err := r.reArgs(ec, "regexp_split_to_table()", a, 1, 2, false)
		if err != nil {
			return nil, err
		}
		parts, err := splitRegexp(ec, re, longbytes.CloneString(a[0].Str()))
		return newSliceIter(parts), err
	}
	likeRe := func(ec *ctx, a []datum) (datum, error) {
		re, _, err := r.reArgs(ec, "regexp_like()", a, 1, 2, false)
		if err != nil {
			return null, err
		}
		found, err := re.Match(a[0].Str(), ec.CanceledOrNoRoom)
		return types.NewBool(found), err
	}
	count := func(ec *ctx, a []datum) (datum, error) {
		re, _, err := r.reArgs(ec, "regexp_count()", a, 1, 3, false)
		if err != nil {
			return null, err
		}
		start, err := startAt(a, 2)
		if err != nil {
			return null, err
		}
		n := int64(0)
		err = eachMatch(ec, re, a[0].Str(), start, func([]int) bool { n++; return true })
		return types.NewInt(n), err
	}
	substrPattern := func(ec *ctx, a, b datum) (datum, error) {
		re, err := compile(ec, b.Str(), regex.Flags{Alphabet: r.alphabet})
		if err != nil {
			return null, err
		}
		m, err := re.Find(a.Str(), 0, ec.CanceledOrNoRoom)
		if m == nil {
			return null, err
		}
		g := 0
		if len(m) > 2 {
			g = 1
		}
		if m[2*g] < 0 {
			return null, nil
		}
		return str(a.Str()[m[2*g]:m[2*g+1]]), nil
	}
	textT := args(text, text)
	f := []*expr.Function{
		fnN("regexp_match", textArray, textT, match), fnN("regexp_match", textArray, args(text, text, text), match),
		setFn("regexp_matches", textArray, textT, matches), setFn("regexp_matches", textArray, args(text, text, text), matches),
		fnN("regexp_replace", text, args(text, text, text), replace), fnN("regexp_replace", text, args(text, text, text, text), replace),
		fnN("regexp_replace", text, args(text, text, text, int4), replaceAt),
		fnN("regexp_replace", text, args(text, text, text, int4, int4), replaceAt),
		fnN("regexp_replace", text, args(text, text, text, int4, int4, text), replaceAt),
		fnN("regexp_split_to_array", textArray, textT, splitArray), fnN("regexp_split_to_array", textArray, args(text, text, text), splitArray),
		setFn("regexp_split_to_table", text, textT, splitTable), setFn("regexp_split_to_table", text, args(text, text, text), splitTable),
		fnN("regexp_like", boolean, textT, likeRe), fnN("regexp_like", boolean, args(text, text, text), likeRe),
		fnN("regexp_count", int4, textT, count), fnN("regexp_count", int4, args(text, text, int4), count),
		fnN("regexp_count", int4, args(text, text, int4, text), count),
		fn2("substring", text, text, text, substrPattern),
		fnN("substring", text, args(text, text, text), func(ec *ctx, a []datum) (datum, error) {
			p, err := similarPattern(ec, a[1].Str(), a[2].Str(), true)
			if err != nil {
				return null, err
			}
			return substrPattern(ec, a[0], str(p))
		}),
		fn2("similar_to_escape", text, text, text, func(ec *ctx, a, b datum) (datum, error) {
			p, err := similarPattern(ec, a.Str(), b.Str(), false)
			return str(p), err
		}),
		fn1("similar_to_escape", text, text, func(ec *ctx, a datum) (datum, error) {
			p, err := similarPattern(ec, a.Str(), `\`, false)
			return str(p), err
		}),
	}
	for n := 2; n <= 7; n++ {
		as := args(text, text, int4, int4, int4, text, int4)[:n]
		f = append(f, fnN("regexp_instr", int4, as, r.regexpInstr))
	}
	for n := 2; n <= 6; n++ {
		as := args(text, text, int4, int4, text, int4)[:n]
		f = append(f, fnN("regexp_substr", text, as, r.regexpSubstr))
	}
	for _, fn := range f {
		if names, ok := regexpParams[fn.Name]; ok {
			fn.UsesCollation = expr.SearchesRegexp
			fn.ArgNames = strings.Fields("string pattern " + names)[:len(fn.Args)]
			if last := len(fn.Args) - 1; fn.ArgNames[last] == "start" && fn.Args[last] == text { // regexp_replace without a start
				fn.ArgNames[last] = "flags"
			}
		}
	}
	return f
}

// regexpParams has the names of the parameters that follow the text and the pattern.
var regexpParams = map[string]string{
	"regexp_match": "flags", "regexp_matches": "flags", "regexp_like": "flags", "regexp_split_to_array": "flags", "regexp_split_to_table": "flags",
	"regexp_count": "start flags", "regexp_replace": "replacement start N flags", "regexp_substr": "start N flags subexpr",
	"regexp_instr": "start N endoption flags subexpr",
}

func hintMatches(err error) error {
	if e, ok := err.(*sqlstate.Error); ok && strings.Contains(e.Message, `"global"`) {
		return e.WithHint("Use the regexp_matches function instead.")
	}
	return err
}

// findGroup returns the byte positions of a group in the n-th match at or after byte position start. Group 0 is the whole match. The
// result is nil if there is no such group.
func findGroup(ec *ctx, re *regex.Regexp, s string, start, n, group int) (bounds []int, err error) {
	err = eachMatch(ec, re, s, start, func(m []int) bool {
		n--
		if n == 0 && 2*group+1 < len(m) && m[2*group] >= 0 {
			bounds = m[2*group:]
		}
		return n > 0
	})
	return bounds, err
}

// regexpInstr implements regexp_instr(string, pattern, start, N, endoption, flags, subexpr).
func (r regexps) regexpInstr(ec *ctx, a []datum) (datum, error) {
	re, _, err := r.reArgs(ec, "regexp_instr()", a, 1, 5, false)
	start, startErr := startAt(a, 2)
	n, nErr := atLeast(a, 3, "n", 1)
	end, endErr := atLeast(a, 4, "endoption", 0)
	if end > 1 {
		endErr = errParameter("endoption", a[4])
	}
	group, groupErr := atLeast(a, 6, "subexpr", 0)
	if err := cmp.Or(err, startErr, nErr, endErr, groupErr); err != nil {
		return null, err
	}
	bounds, err := findGroup(ec, re, a[0].Str(), start, n, group)
	if bounds == nil {
		return types.NewInt(0), err
	}
	return types.NewInt(int64(charLen(a[0].Str()[:bounds[end]])) + 1), nil
}

// regexpSubstr implements regexp_substr(string, pattern, start, N, flags, subexpr).
func (r regexps) regexpSubstr(ec *ctx, a []datum) (datum, error) {
	re, _, err := r.reArgs(ec, "regexp_substr()", a, 1, 4, false)
	start, startErr := startAt(a, 2)
	n, nErr := atLeast(a, 3, "n", 1)
	group, groupErr := atLeast(a, 5, "subexpr", 0)
	if err := cmp.Or(err, startErr, nErr, groupErr); err != nil {
		return null, err
	}
	bounds, err := findGroup(ec, re, a[0].Str(), start, n, group)
	if bounds == nil {
		return null, err
	}
	return str(a[0].Str()[bounds[0]:bounds[1]]), nil
}
