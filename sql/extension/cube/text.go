package cube

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// parse reads one of these forms, where x is a list of numbers with commas between them:
//
//	x    (x)    (x),(x)    [(x),(x)]
func parse(text string, m *types.Meter) ([]byte, error) {
	if err := m.Step(len(text)); err != nil {
		return nil, err
	}
	p := &parser{rest: text}
	p.advance()
	first, second := p.corners()
	if p.expect(""); p.err != nil {
		return nil, p.err
	}
	if second != nil && len(first) != len(second) {
		return nil, errSyntax().WithDetail("Different point dimensions in (%.2000s) and (%.2000s).", strings.Join(first, ","), strings.Join(second, ","))
	}
	a, err := parseNumbers(first)
	if err != nil || second == nil {
		return Point(a...), err
	}
	b, err := parseNumbers(second)
	return fromCorners(a, b), err
}

// parser keeps its first error. After it, no token matches.
type parser struct {
	token    string // empty at the end
	isNumber bool
	rest     string
	err      error
}

func (p *parser) advance() {
	s := strings.TrimLeft(p.rest, " \t\n\r\f")
	n := scanNumber(s)
	p.isNumber = n > 0
	if !p.isNumber {
		n = min(1, len(s))
	}
	p.token, p.rest = s[:n], s[n:]
}

func (p *parser) accept(token string) bool {
	if p.err != nil || p.token != token {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(token string) {
	if !p.accept(token) {
		p.unexpected()
	}
}

func (p *parser) unexpected() {
	switch {
	case p.err != nil:
	case p.token == "":
		p.err = errSyntax().WithDetail("syntax error at end of input")
	default:
		p.err = errSyntax().WithDetail("syntax error at or near \"%.2000s\"", strings.ToValidUTF8(p.token, "?"))
	}
}

// corners returns the numbers of the corners. second is nil if the text has only one.
func (p *parser) corners() (first, second []string) {
	if p.isNumber {
		return p.list(), nil
	}
	brackets := p.accept("[")
	first = p.corner()
	if brackets || p.token == "," {
		p.expect(",")
		second = p.corner()
	}
	if brackets {
		p.expect("]")
	}
	return first, second
}

func (p *parser) corner() []string {
	p.expect("(")
	if p.accept(")") {
		return []string{}
	}
	numbers := p.list()
	p.expect(")")
	return numbers
}

func (p *parser) list() (numbers []string) {
	for more := p.err == nil; more; more = p.accept(",") {
		switch {
		case !p.isNumber:
			p.unexpected()
		case len(numbers) == dimensionsMax:
			p.err = withLimitDetail(errSyntax())
		default:
			numbers = append(numbers, p.token)
			p.advance()
		}
	}
	return numbers
}

// scanNumber returns the length of the floating-point literal at the start of s, or 0 if there is none.
func scanNumber(s string) int {
	start := skipSign(s, 0)
	for _, word := range [...]string{"infinity", "inf", "nan"} {
		if end := start + len(word); end <= len(s) && strings.EqualFold(s[start:end], word) && (word != "nan" || start == 0) {
			return end
		}
	}
	end := skipDigits(s, start)
	if end < len(s) && s[end] == '.' {
		end = skipDigits(s, end+1)
	}
	if digits := s[start:end]; digits == "" || digits == "." {
		return 0
	}
	if end < len(s) && (s[end] == 'e' || s[end] == 'E') {
		if exponent := skipSign(s, end+1); skipDigits(s, exponent) > exponent {
			return skipDigits(s, exponent)
		}
	}
	return end
}

func skipSign(s string, i int) int {
	if i < len(s) && (s[i] == '+' || s[i] == '-') {
		return i + 1
	}
	return i
}

func skipDigits(s string, i int) int {
	for i < len(s) && '0' <= s[i] && s[i] <= '9' {
		i++
	}
	return i
}

func parseNumbers(texts []string) ([]float64, error) {
	numbers := make([]float64, len(texts))
	for i, text := range texts {
		d, err := types.ParseText(types.Float8, text, nil)
		if err != nil {
			return nil, err
		}
		numbers[i] = d.Float()
	}
	return numbers, nil
}

func errSyntax() *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for cube")
}

func errTooLarge(message string) error {
	return withLimitDetail(sqlstate.New(sqlstate.ProgramLimitExceeded, "%s", message))
}

func withLimitDetail(e *sqlstate.Error) error {
	return e.WithDetail("A cube cannot have more than %d dimensions.", dimensionsMax)
}

func format(dst, value []byte) []byte {
	c := Cube(value)
	corner := func(start int) {
		dst = append(dst, '(')
		for i := range c.Dimensions() {
			if i > 0 {
				dst = append(dst, ", "...)
			}
			dst = types.AppendFloat(dst, c.coordinate(start+i), 64, 1)
		}
		dst = append(dst, ')')
	}
	corner(0)
	if !c.IsPoint() {
		dst = append(dst, ',')
		corner(c.Dimensions())
	}
	return dst
}

// receive checks the binary form, which is also the stored form.
func receive(buf []byte, _ *types.Meter) ([]byte, error) {
	c, want := Cube(buf), headerBytes
	if len(c) >= headerBytes {
		if c.Dimensions() > dimensionsMax {
			return nil, errTooLarge("cube dimension is too large")
		}
		want += 8 * c.Dimensions()
		if !c.IsPoint() {
			want += 8 * c.Dimensions()
		}
	}
	if err := types.CheckSize(c, want); err != nil {
		return nil, err
	}
	if c.IsPoint() {
		return c, nil
	}
	return build(c.Dimensions(), c.corners), nil // the corners may be equal
}
