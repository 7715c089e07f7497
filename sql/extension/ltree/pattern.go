package ltree

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// pattern is a value of type lquery in its canonical text: items with dots between them.
type pattern string

// item is a part of a pattern. It matches a sequence of labels.
type item struct {
	// words are the alternatives for each label, with | between them. They are empty for *, which matches any label.
	words   string
	negated bool
	quantifier
}

// quantifier has the limits for the number of labels that an item matches.
type quantifier struct{ low, high int }

var (
	exactlyOne = quantifier{1, 1}
	anyNumber  = quantifier{0, levelsMax}
)

func parsePattern(text string, m *types.Meter) ([]byte, error) {
	if n := strings.Count(text, ".") + 1; n > levelsMax {
		return nil, errTooMany("lquery items", n)
	}
	p := patternParser{typeName: "lquery", rest: text, meter: m, out: make([]byte, 0, len(text))}
	for {
		if err := p.item(); err != nil {
			return nil, err
		}
		if p.rest == "" {
			return p.out, nil
		}
		if !p.accept('.') {
			return nil, p.errUnexpected()
		}
		p.out = append(p.out, '.')
	}
}

// patternParser writes the canonical text of a pattern to out.
type patternParser struct {
	scanner
	out []byte
}

func (p *patternParser) item() error {
	star := p.accept('*')
	if star {
		p.out = append(p.out, '*')
	} else if err := p.alternatives(); err != nil {
		return err
	}
	if !p.accept('{') {
		return nil
	}
	q, err := p.quantifier()
	if !star || q != anyNumber {
		p.out = append(p.out, q.String()...)
	}
	return err
}

func (p *patternParser) alternatives() error {
	negated := p.accept('!')
	if negated {
		p.out = append(p.out, '!')
	}
	for afterNot := negated; ; afterNot = false {
		start := p.scanner
		label, text, err := p.word()
		switch {
		case err != nil:
			return err
		case label.chars == 0 && !afterNot:
			return start.errUnexpected()
		case !p.atEndOr(".|{"):
			return p.errUnexpected()
		case label.chars == 0:
			return p.errAt(label.end).WithDetail("Empty labels are not allowed.")
		}
		p.out = append(p.out, text...)
		if err := label.checkLength(); err != nil || !p.accept('|') {
			return err
		}
		p.out = append(p.out, '|')
	}
}

// quantifier reads the rest of {n}, {n,}, {,m}, {n,m} or {,}.
func (p *patternParser) quantifier() (q quantifier, err error) {
	start := p.position()
	if q.low, err = p.limit("Low", 0); err != nil {
		return q, err
	}
	q.high = q.low
	if p.accept(',') {
		at := p.position()
		if q.high, err = p.limit("High", levelsMax); err != nil {
			return q, err
		}
		if q.low > q.high {
			return q, sqlstate.New(sqlstate.SyntaxError, "lquery syntax error").
				WithDetail("Low limit (%d) is greater than high limit (%d), at character %d.", q.low, q.high, at)
		}
	}
	if p.position() == start || !p.accept('}') {
		return q, p.errUnexpected()
	}
	return q, nil
}

// limit reads a number of labels. It returns missing if there are no digits.
func (p *patternParser) limit(which string, missing int) (int, error) {
	at := p.position()
	digits, err := p.while(func(c rune) bool { return c >= '0' && c <= '9' })
	if digits.chars == 0 || err != nil {
		return missing, err
	}
	n, err := strconv.ParseInt(digits.text, 10, 32)
	if err != nil {
		n = math.MaxInt32
	}
	if n > levelsMax {
		return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "lquery syntax error").
			WithDetail("%s limit (%d) exceeds the maximum allowed (%d), at character %d.", which, n, levelsMax, at)
	}
	return int(n), nil
}

// String returns the canonical text.
func (q quantifier) String() string {
	switch {
	case q.low == q.high:
		return fmt.Sprintf("{%d}", q.low)
	case q == anyNumber:
		return "{,}"
	case q.low == 0:
		return fmt.Sprintf("{,%d}", q.high)
	case q.high == levelsMax:
		return fmt.Sprintf("{%d,}", q.low)
	}
	return fmt.Sprintf("{%d,%d}", q.low, q.high)
}

func (q pattern) items() iter.Seq[item] {
	return func(yield func(item) bool) {
		for text := range fields(string(q), '.') {
			if !yield(itemOf(text)) {
				return
			}
		}
	}
}

// itemOf returns the item for a canonical text.
func itemOf(text string) item {
	it := item{quantifier: exactlyOne}
	text, limits, repeated := strings.Cut(text, "{")
	it.words, it.negated = strings.CutPrefix(text, "!")
	if text == "*" {
		it = item{quantifier: anyNumber}
	}
	if repeated {
		low, high, isRange := strings.Cut(strings.TrimSuffix(limits, "}"), ",")
		it.low, _ = strconv.Atoi(cmp.Or(low, "0"))
		it.high = it.low
		if isRange && high == "" {
			it.high = levelsMax
		} else if isRange {
			it.high, _ = strconv.Atoi(high)
		}
	}
	return it
}

// accepts reports whether a label can be one of those that the item matches.
func (it item) accepts(label string, m *types.Meter) (bool, error) {
	for text := range fields(it.words, '|') {
		if ok, err := wordOf(text).matches(label, m); ok || err != nil {
			return !it.negated, err
		}
	}
	return it.negated || it.words == "", nil
}

// matches reports whether the whole path matches a pattern.
//
// Like the simulation of an NFA, it keeps all positions at which the previous items can end. It never backtracks. So its time is at most
// proportional to the product of the two lengths.
func (p path) matches(q pattern, m *types.Meter) (bool, error) {
	const usualLevels = 16 // such paths need no allocation
	labels := make([]string, 0, usualLevels)
	for label := range p.labels() {
		labels = append(labels, label)
	}
	starts, ends := make([]int, 1, usualLevels), make([]int, 0, usualLevels)
	for it := range q.items() {
		var err error
		if ends, err = it.appendEnds(ends[:0], starts, labels, m); len(ends) == 0 || err != nil {
			return false, err
		}
		starts, ends = ends, starts
	}
	return starts[len(starts)-1] == len(labels), nil
}

// appendEnds appends the positions at which the item can end if it begins at one of starts. Both lists are in ascending order.
func (it item) appendEnds(ends, starts []int, labels []string, m *types.Meter) ([]int, error) {
	accepted := 0 // the item accepts the labels from start up to here
	next := 0     // the positions before this one are done
	for _, start := range starts {
		for accepted = max(accepted, start); accepted < min(start+it.high, len(labels)); accepted++ {
			if ok, err := it.accepts(labels[accepted], m); err != nil {
				return nil, err
			} else if !ok {
				break
			}
		}
		for next = max(next, start+it.low); next <= accepted; next++ {
			ends = append(ends, next)
		}
	}
	return ends, m.Step(len(starts) + len(ends))
}
