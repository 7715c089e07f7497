package builtins

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// numberTemplate is a parsed template of to_char and to_number for numbers.
type numberTemplate struct {
	toks               []string // 9 0 . , S MI PL SG PR L RN TH V EEEE, and literal text after a quote
	fill               bool
	intSlots, decSlots int
	zeroFrom           int // first integer position that prints leading zeros, -1 if none
	decZeroTo          int // last decimal position that prints trailing zeros
	point              bool
	shift              int // number of digits after V
	sign               string
	roman, lowerRoman  bool
	beforeRoman        int // number of tokens before RN
	scientific         bool
	leadingSign        bool // S is before the first digit
}

var errSigns = sqlstate.New(sqlstate.SyntaxError, "cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" together")

var numberTemplates templateCache[*numberTemplate]

// parseNumberTemplate splits a template for numbers into tokens, and counts its positions for digits. The caller may change the fields of the
// result, but not the elements of toks.
func parseNumberTemplate(m *types.Meter, f string) (*numberTemplate, error) {
	shared, err := numberTemplates.get(m, f, splitNumberTemplate)
	if err != nil {
		return nil, err
	}
	return new(*shared), nil
}

func splitNumberTemplate(m *types.Meter, f string) (*numberTemplate, error) {
	t := &numberTemplate{zeroFrom: -1}
	afterV := false
	has := func(i int, w string) bool { return len(f)-i >= len(w) && strings.EqualFold(f[i:i+len(w)], w) }
	if err := m.Room(2 * 16 * int64(len(f))); err != nil {
		return nil, err
	}
	for i := 0; i < len(f); {
		if err := m.Step(200); err != nil {
			return nil, err
		}
		switch {
		case f[i] == '"':
			var text string
			text, i = quotedText(f, i)
			t.toks = append(t.toks, `"`+text)
			continue
		case has(i, "FM"):
			t.fill = true
			i += 2
			continue
		case has(i, "EEEE"):
			if t.fill || t.sign != "" || t.roman || afterV || slices.Contains(t.toks, ",") {
				return nil, errf(sqlstate.SyntaxError, "\"EEEE\" is incompatible with other formats").
					WithDetail("\"EEEE\" may only be used together with digit and decimal point patterns.")
			}
			t.scientific = true
			t.toks = append(t.toks, "EEEE")
			i += 4
			continue
		case has(i, "MI"), has(i, "PL"), has(i, "SG"), has(i, "PR"):
			w := strings.ToUpper(f[i : i+2])
			if t.sign == "S" {
				return nil, errSigns
			}
			t.sign = w
			t.toks = append(t.toks, w)
			i += 2
			continue
		case has(i, "RN"):
			if t.roman {
				return nil, errf(sqlstate.SyntaxError, "cannot use \"RN\" twice")
			}
			t.roman, t.lowerRoman, t.beforeRoman = true, f[i] == 'r', len(t.toks)
			i += 2
			continue
		case has(i, "TH"):
			t.toks = append(t.toks, f[i:i+2])
			i += 2
			continue
		}
		c := f[i]
		i++
		switch {
		case c == 'B' || c == 'b': // B has no effect in PostgreSQL either
		case (c == '9' || c == '0') && t.scientific:
			return nil, errf(sqlstate.SyntaxError, "\"EEEE\" must be the last pattern used")
		case c == '9' || c == '0':
			if t.point {
				t.decSlots++
				if c == '0' {
					t.decZeroTo = t.decSlots
				}
			} else {
				if c == '0' && t.zeroFrom < 0 {
					t.zeroFrom = t.intSlots
				}
				t.intSlots++
				if afterV {
					t.shift++
				}
			}
			t.toks = append(t.toks, string(c))
		case c == '.' || c == 'D' || c == 'd':
			if t.point {
				return nil, errf(sqlstate.SyntaxError, "multiple decimal points")
			}
			t.point = true
			t.toks = append(t.toks, ".")
		case c == ',' || c == 'G' || c == 'g':
			t.toks = append(t.toks, ",")
		case c == 'S' || c == 's':
			if t.sign == "S" {
				return nil, errf(sqlstate.SyntaxError, "cannot use \"S\" twice")
			}
			if t.sign != "" {
				return nil, errSigns
			}
			t.sign = "S"
			t.leadingSign = t.intSlots+t.decSlots == 0 && !t.point
			t.toks = append(t.toks, "S")
		case c == 'V' || c == 'v':
			if t.point {
				return nil, errf(sqlstate.SyntaxError, "cannot use \"V\" and decimal point together")
			}
			afterV = true
		case c == 'L' || c == 'l':
			t.toks = append(t.toks, "L")
		case c == '\\' && i < len(f) && f[i] == '"': // outside of quotes, a backslash only escapes a quote
			t.toks = append(t.toks, `""`)
			i++
		default:
			_, size := utf8.DecodeRuneInString(f[i-1:])
			t.toks = append(t.toks, `"`+f[i-1:i-1+size])
			i += size - 1
		}
	}
	if t.roman && (t.sign != "" || t.point || t.zeroFrom >= 0 || afterV) {
		return nil, errf(sqlstate.SyntaxError, "\"RN\" is incompatible with other formats").
			WithDetail("\"RN\" may only be used together with \"FM\".")
	}
	if t.leadingSign && t.intSlots == 0 {
		// If there are no digits after a leading sign, the sign moves to the end.
		t.leadingSign = false
		t.toks = append(slices.DeleteFunc(t.toks, func(tok string) bool { return tok == "S" }), "S")
	}
	return t, nil
}

// roman returns the Roman numeral for a number from 1 to 3999.
func roman(n int64) string {
	var b strings.Builder
	for _, r := range []struct {
		v int64
		s string
	}{{1000, "M"}, {900, "CM"}, {500, "D"}, {400, "CD"}, {100, "C"}, {90, "XC"}, {50, "L"}, {40, "XL"}, {10, "X"}, {9, "IX"}, {5, "V"}, {4, "IV"}, {1, "I"}} {
		for n >= r.v {
			b.WriteString(r.s)
			n -= r.v
		}
	}
	return b.String()
}

// romanWidth is the length of the longest Roman numeral below 4000.
const romanWidth = 15

// formatNumber implements to_char for integers and numeric.
func formatNumber(m *types.Meter, v types.Numeric, f string) (string, error) {
	t, err := parseNumberTemplate(m, f)
	if err != nil {
		return "", err
	}
	if t.roman {
		s := strings.Repeat("#", romanWidth)
		if n, ok := v.Int64(); ok && n >= 1 && n <= 3999 {
			s = roman(n)
			if t.lowerRoman {
				s = strings.ToLower(s)
			}
			if !t.fill {
				s = strings.Repeat(" ", romanWidth-len(s)) + s
			}
		}
		return s, nil
	}
	if t.scientific {
		return t.exponential(v)
	}
	if !v.IsFinite() {
		return t.special(v.IsNaN(), v.Sign() < 0), nil
	}
	if t.shift > 0 {
		if v, err = v.Mul(pow10Numeric(t.shift)); err != nil {
			return "", err
		}
	}
	r := v.Abs().Round(int32(t.decSlots))
	return t.place(r.String(), v.Sign() < 0 && r.Sign() != 0), nil
}

// formatFloat implements to_char for floats. digits is the number of significant decimal digits of the type.
func formatFloat(m *types.Meter, v float64, digits int, f string) (string, error) {
	t, err := parseNumberTemplate(m, f)
	if err != nil {
		return "", err
	}
	switch {
	case t.roman:
		return formatNumber(m, types.NumericFromInt(int64(max(min(math.RoundToEven(v), 4000), 0))), f)
	case math.IsNaN(v) || math.IsInf(v, 0):
		if t.scientific {
			return t.specialExponential(), nil
		}
		t.limitDecimals(digits, len(specialName(math.IsNaN(v))))
		return t.special(math.IsNaN(v), v < 0), nil
	case t.scientific:
		s := strconv.FormatFloat(v, 'e', t.decSlots, 64)
		if s[0] != '-' {
			s = " " + s
		}
		return s, nil
	}
	v *= math.Pow10(t.shift)
	t.limitDecimals(digits, len(strconv.FormatFloat(math.Abs(v), 'f', 0, 64)))
	s := strconv.FormatFloat(v, 'f', t.decSlots, 64)
	return t.place(strings.TrimPrefix(s, "-"), s[0] == '-'), nil
}

// limitDecimals removes the decimal positions beyond the precision of a float. whole is the number of characters before the decimal
// point.
func (t *numberTemplate) limitDecimals(digits, whole int) {
	t.decSlots = min(t.decSlots, max(digits-whole, 0))
	t.decZeroTo = min(t.decZeroTo, t.decSlots)
}

func specialName(isNaN bool) string {
	if isNaN {
		return "NaN"
	}
	return "Infinity"
}

// special formats NaN and the infinities. Their names take integer positions.
func (t *numberTemplate) special(isNaN, negative bool) string {
	name := specialName(isNaN)
	if t.intSlots < len(name) {
		return t.layout(strings.Repeat("#", t.intSlots), strings.Repeat("#", t.decSlots), negative, true)
	}
	if i := slices.Index(t.toks, "."); i >= 0 { // there are no decimals
		t.toks = t.toks[:i]
	}
	t.decSlots, t.decZeroTo = 0, 0
	return t.layout(name, "", negative, false)
}

// specialExponential formats NaN and the infinities with EEEE, which has no place for their names.
func (t *numberTemplate) specialExponential() string {
	return " " + strings.Repeat("#", t.intSlots) + "." + strings.Repeat("#", t.decSlots+4)
}

// place inserts the digits of a number, given without its sign, into the template. If they do not fit, it fills the template with
// #.
func (t *numberTemplate) place(text string, negative bool) string {
	intDigits, decDigits, _ := strings.Cut(text, ".")
	if intDigits == "0" && t.decSlots > 0 && t.zeroFrom < 0 {
		intDigits = ""
	}
	if len(intDigits) > t.intSlots || t.intSlots == 0 && t.decSlots > 0 {
		// Without an integer position, not even the zero before the decimal point fits.
		return t.layout(strings.Repeat("#", t.intSlots), strings.Repeat("#", t.decSlots), negative, true)
	}
	return t.layout(intDigits, decDigits, negative, false)
}

func pow10Numeric(n int) types.Numeric {
	v, _ := types.ParseNumeric("1" + strings.Repeat("0", n))
	return v
}

// layout writes digits to the positions of the template.
func (t *numberTemplate) layout(intDigits, decDigits string, negative, overflow bool) string {
	var out []byte
	lead := t.intSlots - len(intDigits) // positions before the first digit
	lastDec := t.decSlots
	if t.fill && !overflow {
		for lastDec > t.decZeroTo && lastDec > 0 && decDigits[lastDec-1] == '0' {
			lastDec--
		}
	}
	if t.fill && intDigits == "" && lastDec == 0 && t.decSlots > 0 && t.intSlots > 0 {
		// Print at least one digit for zero.
		intDigits = "0"
		lead--
	}
	slot, dec := 0, 0
	started := false // a digit, or the sign before it, has been written
	floating := t.sign == "" || t.sign == "S" && t.leadingSign || t.sign == "PR" || t.sign == "PL"
	writeSign := func() {
		if started {
			return
		}
		started = true
		if !floating {
			return
		}
		switch {
		case t.sign == "PR" && negative:
			out = append(out, '<')
		case t.sign == "S" && !negative:
			out = append(out, '+')
		case negative:
			out = append(out, '-')
		case !t.fill:
			out = append(out, ' ')
		}
	}
	signChar := func(plus byte) {
		switch {
		case negative:
			out = append(out, '-')
		case plus != 0:
			out = append(out, plus)
		case !t.fill:
			out = append(out, ' ')
		}
	}
	for _, tok := range t.toks {
		switch tok {
		case "9", "0":
			if slot < t.intSlots {
				i := slot
				slot++
				switch {
				case i >= lead:
					writeSign()
					out = append(out, intDigits[i-lead])
				case t.zeroFrom >= 0 && i >= t.zeroFrom:
					writeSign()
					out = append(out, '0')
				case !t.fill:
					out = append(out, ' ')
				}
				continue
			}
			if dec < lastDec {
				out = append(out, decDigits[dec])
			}
			dec++
		case ".":
			writeSign()
			if t.decSlots > 0 || overflow {
				out = append(out, '.')
			}
		case ",":
			switch {
			case started:
				out = append(out, ',')
			case !t.fill:
				out = append(out, ' ')
			}
		case "S":
			if !t.leadingSign {
				signChar('+')
			}
		case "MI":
			signChar(0)
		case "SG":
			signChar('+')
		case "PL":
			if negative {
				if !t.fill {
					out = append(out, ' ')
				}
			} else {
				out = append(out, '+')
			}
		case "PR":
			if negative {
				out = append(out, '>')
			} else if !t.fill {
				out = append(out, ' ')
			}
		case "L":
			if !t.fill {
				out = append(out, ' ')
			}
		case "TH", "th", "Th", "tH":
			if overflow || negative || t.point {
				continue
			}
			n, _ := strconv.ParseInt(intDigits, 10, 64)
			s := ordinalSuffix(n)
			if tok == "TH" {
				s = strings.ToUpper(s)
			}
			out = append(out, s...)
		default:
			if tok[0] == '"' {
				out = append(out, tok[1:]...)
			}
		}
	}
	return string(out)
}

func (t *numberTemplate) exponential(v types.Numeric) (string, error) {
	if !v.IsFinite() {
		return t.specialExponential(), nil
	}
	f := v.Abs().String()
	digits := strings.TrimLeft(strings.ReplaceAll(f, ".", ""), "0")
	exp := 0
	if digits != "" {
		intPart, _, _ := strings.Cut(f, ".")
		if ip := strings.TrimLeft(intPart, "0"); ip != "" {
			exp = len(ip) - 1
		} else {
			_, frac, _ := strings.Cut(f, ".")
			exp = -(len(frac) - len(strings.TrimLeft(frac, "0")) + 1)
		}
	}
	scaled, err := types.ParseNumeric("0")
	if digits != "" {
		scaled, err = types.ParseNumeric(digits[:1] + "." + digits[1:min(len(digits), t.decSlots+2)] + "0")
	}
	if err != nil {
		return "", err
	}
	scaled = scaled.Round(int32(t.decSlots)) // may result in 10.0e+04, as in PostgreSQL
	sign := " "
	if v.Sign() < 0 {
		sign = "-"
	} else if t.sign == "S" {
		sign = "+"
	} else if t.fill {
		sign = ""
	}
	return fmt.Sprintf("%s%se%+03d", sign, scaled, exp), nil
}

// parseRoman reads a Roman numeral in its standard form. before has the tokens of the template that precede it.
func parseRoman(s string, before []string) (types.Numeric, error) {
	for _, tok := range before {
		if tok[0] != '"' {
			return types.Numeric{}, sqlstate.Unsupported("input of \"RN\" after other patterns")
		}
		s = s[min(len(tok)-1, len(s)):]
	}
	if s == "" {
		return types.Numeric{}, errf(sqlstate.InvalidTextRepresentation, "invalid input syntax for type numeric: \" \"")
	}
	s = strings.TrimLeft(s, " \t\n\v\f\r")
	s = s[:min(len(s), romanWidth)]
	s = strings.ToUpper(s[:len(s)-len(strings.TrimLeft(s, "IVXLCDMivxlcdm"))])
	var n, next int64
	for _, c := range slices.Backward([]byte(s)) {
		v := [...]int64{1, 5, 10, 50, 100, 500, 1000}[strings.IndexByte("IVXLCDM", c)]
		if v < next {
			n -= v
		} else {
			n += v
		}
		next = v
	}
	if n < 1 || n > 3999 || roman(n) != s {
		return types.Numeric{}, errf(sqlstate.InvalidTextRepresentation, "invalid Roman numeral")
	}
	return types.NumericFromInt(n), nil
}

// parseNumber implements to_number.
func parseNumber(m *types.Meter, s, f string) (types.Numeric, error) {
	t, err := parseNumberTemplate(m, f)
	if err != nil {
		return types.Numeric{}, err
	}
	if t.roman {
		return parseRoman(s, t.toks[:t.beforeRoman])
	}
	if t.scientific {
		return types.Numeric{}, errf(sqlstate.FeatureNotSupported, "\"EEEE\" not supported for input")
	}
	r := numberReader{t: t, rest: s}
	for _, tok := range t.toks {
		r.read(tok)
	}
	text := strings.TrimSuffix(string(r.digits), ".")
	if text == "" {
		return types.Numeric{}, errf(sqlstate.InvalidTextRepresentation, "invalid input syntax for type numeric: \"%c\"", cmp.Or(r.sign, ' '))
	}
	if whole, _, _ := strings.Cut(text, "."); len(strings.TrimLeft(whole, "0")) > t.intSlots {
		limit := "1"
		if t.intSlots > 0 {
			limit = "10^" + strconv.Itoa(t.intSlots)
		}
		return types.Numeric{}, errf(sqlstate.NumericOutOfRange, "numeric field overflow").
			WithDetail("A field with precision %d, scale %d must round to an absolute value less than %s.", t.intSlots+r.decimals, r.decimals, limit)
	}
	v, err := types.ParseNumeric(text)
	if err != nil {
		return v, err
	}
	if t.shift > 0 {
		factor, err := types.NumericFromInt(10).Power(types.NumericFromInt(int64(-t.shift)), m)
		if err == nil {
			v, err = v.Mul(factor)
		}
		if err != nil {
			return v, err
		}
	}
	if r.sign == '-' {
		v = v.Neg()
	}
	return v, nil
}

// numberReader collects the digits and the sign of a text for to_number.
type numberReader struct {
	t        *numberTemplate
	rest     string // the unread text
	digits   []byte // including the decimal point
	point    bool   // digits has the point
	decimals int    // the number of digits after the point
	sign     byte   // '+', '-', or 0 if none has been read
}

// take consumes and returns the next byte if it is in set. Otherwise it returns 0.
func (r *numberReader) take(set string) (c byte) {
	if r.rest != "" && strings.IndexByte(set, r.rest[0]) >= 0 {
		c, r.rest = r.rest[0], r.rest[1:]
	}
	return c
}

// skip consumes the next character, unless it is in except.
func (r *numberReader) skip(except string) {
	if c, size := utf8.DecodeRuneInString(r.rest); !strings.ContainsRune(except, c) {
		r.rest = r.rest[size:]
	}
}

// read consumes the text for a token of the template. The signs for S and PR are read with the digits.
func (r *numberReader) read(tok string) {
	const ofNumber = "0123456789.,+-"
	switch {
	case tok == "9", tok == "0", tok == ".":
		r.position(tok)
	case tok == "," && !r.t.fill:
		r.take(",")
	case signsOfToken[tok] != "":
		if c := r.take(signsOfToken[tok]); c != 0 {
			r.sign = c
		} else {
			r.skip(ofNumber)
		}
	case tok == "L":
		r.skip(ofNumber)
	case strings.EqualFold(tok, "TH") && !r.t.point:
		r.skip(ofNumber)
		r.skip(ofNumber)
	case tok[0] == '"':
		for range tok[1:] {
			r.skip("")
		}
	}
}

var signsOfToken = map[string]string{"MI": "-", "PL": "+", "SG": "+-"}

// position consumes the text for a digit or the point of the template. Both accept a digit or a point, and ignore any other byte.
func (r *numberReader) position(tok string) {
	hasDigits := func() bool { return r.decimals > 0 || len(r.digits) > 0 && r.digits[0] != '.' }
	r.take(" ")
	if r.sign == 0 && tok != "." && !hasDigits() {
		if r.sign = r.take("+-"); r.sign == 0 && r.t.sign == "PR" && r.take("<") != 0 {
			r.sign = '-'
		}
	}
	if r.rest == "" {
		return
	}
	c := r.rest[0]
	r.rest = r.rest[1:]
	switch digit := c >= '0' && c <= '9'; {
	case digit && !r.point:
	case digit && r.decimals < r.t.decSlots:
		r.decimals++
	case c == '.' && r.t.point && !r.point:
		r.point = true
	default:
		if r.sign == 0 && hasDigits() && signsOfToken[r.t.sign] != "" && (c == '+' || c == '-') {
			r.sign = c
		}
		return
	}
	r.digits = append(r.digits, c)
	if r.sign == 0 && hasDigits() && r.t.sign == "S" {
		r.sign = r.take("+-")
	}
}
