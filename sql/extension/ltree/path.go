package ltree

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"unicode"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// These are PostgreSQL's limits.
const (
	levelsMax     = 65535
	labelCharsMax = 1000
	// operandBytesMax limits a word of an ltxtquery.
	operandBytesMax = 255
)

// path is a value of type ltree: labels with dots between them. The empty path is the root and has no label.
//
// A dot sorts before all characters of labels. So the order of the bytes is the order of the type, and the descendants of a path follow
// it without a gap. A hyphen would sort before the dot, so paths and the words of queries store it as a slash.
type path string

// storeHyphens converts the text of labels to their stored form.
func storeHyphens(text string) string { return strings.ReplaceAll(text, "-", "/") }

// appendText appends the text of a stored path or pattern.
func appendText(dst, value []byte) []byte {
	start := len(dst)
	dst = append(dst, value...)
	for i := start; i < len(dst); i++ {
		if dst[i] == '/' {
			dst[i] = '-'
		}
	}
	return dst
}

func isLabelChar(c rune) bool {
	return unicode.IsDigit(c) || unicode.IsLetter(c) || c == '_' || c == '-' || unicode.In(c, unicode.Nl, unicode.Other_Alphabetic)
}

func parsePath(text string, m *types.Meter) ([]byte, error) {
	if n := path(text).levels(); n > levelsMax {
		return nil, errTooMany("ltree labels", n)
	}
	s := scanner{typeName: "ltree", rest: text, meter: m}
	for more := text != ""; more; more = s.accept('.') {
		label, err := s.label()
		if err != nil {
			return nil, err
		}
		if label.chars == 0 || !s.atEndOr(".") {
			return nil, s.errUnexpected()
		}
		if err := label.checkLength(); err != nil {
			return nil, err
		}
	}
	return []byte(storeHyphens(text)), nil
}

func errTooMany(what string, n int) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "number of %s (%d) exceeds the maximum allowed (%d)", what, n, levelsMax)
}

func (p path) levels() int {
	if p == "" {
		return 0
	}
	return strings.Count(string(p), ".") + 1
}

func (p path) labels() iter.Seq[string] { return fields(string(p), '.') }

// fields iterates over the parts of s between separators. It omits empty parts.
func fields(s string, separator byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := s; rest != ""; {
			var field string
			field, rest, _ = strings.Cut(rest, string(separator))
			if field != "" && !yield(field) {
				return
			}
		}
	}
}

// cut returns the first label and the path after it.
func (p path) cut() (string, path) {
	label, rest, _ := strings.Cut(string(p), ".")
	return label, path(rest)
}

// skip returns p without its first n labels.
func (p path) skip(n int) path {
	for ; n > 0 && p != ""; n-- {
		_, p = p.cut()
	}
	return p
}

// first returns the first n labels of p.
func (p path) first(n int) path {
	return path(strings.TrimSuffix(string(p[:len(p)-len(p.skip(n))]), "."))
}

// isAncestorOf reports whether q is p or one of its descendants.
func (p path) isAncestorOf(q path) bool {
	rest, ok := strings.CutPrefix(string(q), string(p))
	return ok && (p == "" || rest == "" || rest[0] == '.')
}

// slice returns the labels from start up to end, which is excluded and may be beyond the last label.
func (p path) slice(start, end int) (path, error) {
	if start < 0 || start >= p.levels() || start > end {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "invalid positions")
	}
	return p.skip(start).first(end - start), nil
}

// subpath returns length labels from offset. A negative offset counts from the end. A negative length leaves out labels at the end.
func (p path) subpath(offset, length int) (path, error) {
	n := p.levels()
	for range 2 { // PostgreSQL wraps around twice
		if offset < 0 {
			offset += n
		}
	}
	if length < 0 {
		return p.slice(offset, n+length)
	}
	return p.slice(offset, int(int32(offset+length))) // an overflow is an error, as in PostgreSQL
}

func (p path) concat(q path, m *types.Meter) (path, error) {
	if n := p.levels() + q.levels(); n > levelsMax {
		return "", errTooMany("ltree levels", n)
	}
	if p == "" || q == "" {
		return p + q, nil
	}
	if err := m.Room(int64(len(p) + 1 + len(q))); err != nil {
		return "", err
	}
	return p + "." + q, nil
}

// index returns the first position of q in p that is at least offset, or -1. A negative offset counts from the end.
func (p path) index(q path, offset int, m *types.Meter) (int, error) {
	if offset < 0 {
		offset = max(p.levels()+offset, 0)
	}
	for rest := p.skip(offset); q != "" && len(rest) >= len(q); rest = rest.skip(1) {
		if q.isAncestorOf(rest) {
			return offset, nil
		}
		if err := m.Step(1 + len(q)/bytesPerStep); err != nil {
			return 0, err
		}
		offset++
	}
	return -1, nil
}

// bytesPerStep is the number of bytes whose comparison counts as one step of a types.Meter.
const bytesPerStep = 16

// commonLevels returns the number of leading labels that two paths have in common.
func (p path) commonLevels(q path) (n int) {
	for ; p != "" && q != ""; n++ {
		var a, b string
		a, p = p.cut()
		b, q = q.cut()
		if a != b {
			break
		}
	}
	return n
}

// compare returns the result of ltree_cmp.
func (p path) compare(q path) int {
	n := p.commonLevels(q)
	p, q = p.skip(n), q.skip(n)
	a, _ := p.cut()
	b, _ := q.cut()
	difference := p.levels() - q.levels()
	if common := min(len(a), len(b)); common > 0 {
		difference = cmp.Or(strings.Compare(a[:common], b[:common]), len(a)-len(b))
	}
	return difference
}

// lowestCommonAncestor returns the longest path that is a proper ancestor of all paths. ok is false if there is none.
func lowestCommonAncestor(paths []types.Datum, m *types.Meter) (_ path, ok bool, _ error) {
	if len(paths) == 0 || slices.ContainsFunc(paths, func(d types.Datum) bool { return pathOf(d) == "" }) {
		return "", false, nil
	}
	ancestor := pathOf(paths[0])
	for _, d := range paths {
		p := pathOf(d)
		if err := m.Step(len(p)); err != nil {
			return "", false, err
		}
		ancestor = p.first(min(ancestor.commonLevels(p), p.levels()-1))
	}
	return ancestor, true, nil
}

func pathOf(d types.Datum) path { return path(d.Str()) }

func (p path) datum() types.Datum { return types.NewString(string(p)) }
