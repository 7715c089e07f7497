// Package normalform converts texts to the normal forms of Unicode, as PostgreSQL does.
//
// The package golang.org/x/text/unicode/norm has a buffer for 30 combining marks. It divides a longer run with the character U+034F, and
// orders and composes each part on its own. So it converts "a", 30 acute accents and a dot below to a text that begins with "á". The
// normal form begins with "ạ", and has no U+034F.
//
// String uses the library until U+034F appears in the result. It converts the rest of the text itself, with the library's tables and the
// algorithm of Unicode Standard Annex #15.
package normalform

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// pieceBytes is about the number of bytes that are converted between two checks for cancellation and memory.
const pieceBytes = 16 << 10

// String returns a normal form of s, which can be eleven times as long. The time is linear in the length. For a long text, String
// regularly calls check with the size of the result so far, and stops at an error.
func String(form norm.Form, s string, check func(bytes int64) error) (string, error) {
	var out strings.Builder
	for {
		n := pieceLen(s)
		piece := form.String(s[:n])
		switch {
		case n == 0 && s != "", strings.Contains(piece, norm.GraphemeJoiner):
			err := convert(&out, form, s, check)
			return out.String(), err
		case n == len(s) && out.Len() == 0:
			return piece, nil
		}
		out.WriteString(piece)
		if err := check(int64(out.Len())); err != nil || n == len(s) {
			return out.String(), err
		}
		s = s[n:]
	}
}

// pieceLen returns the length of a prefix that can be converted on its own. It returns 0 if a run of marks is too long for a piece.
func pieceLen(s string) int {
	if len(s) <= pieceBytes {
		return len(s)
	}
	for n := pieceBytes; n > 0; n-- {
		r, _ := utf8.DecodeRuneInString(s[n:])
		if utf8.RuneStart(s[n]) && norm.NFC.PropertiesString(norm.NFKD.String(string(r))).BoundaryBefore() {
			return n
		}
	}
	return 0
}

// convert writes a normal form of s to out. It has no limit on the number of marks.
func convert(out *strings.Builder, form norm.Form, s string, check func(bytes int64) error) error {
	c := cluster{composes: form == norm.NFC || form == norm.NFKC}
	decomposed := norm.NFD
	if form == norm.NFKC || form == norm.NFKD {
		decomposed = norm.NFKD
	}
	size, checked := out.Len(), 0
	for i, r := range s {
		for parts := decomposed.String(string(r)); parts != ""; {
			p := norm.NFC.PropertiesString(parts)
			c.add(out, parts[:p.Size()], p)
			parts, size = parts[p.Size():], size+p.Size()
		}
		if i-checked >= pieceBytes {
			if err := check(int64(size)); err != nil {
				return err
			}
			checked = i
		}
	}
	c.composeMarks()
	c.flush(out)
	return nil
}

// cluster is a starter, which is a character of the combining class 0, with the marks that follow it.
type cluster struct {
	composes bool
	starter  string // empty at the beginning of a text
	// marks has the marks of each combining class in the order of the text. These buckets sort a run in linear time.
	marks [256][]byte
	// classes lists the buckets that are not empty.
	classes []uint8
}

// add adds a character of the decomposed text. If the character begins a new cluster, add writes the previous cluster to out.
func (c *cluster) add(out *strings.Builder, char string, p norm.Properties) {
	if class := p.CCC(); class != 0 {
		if len(c.marks[class]) == 0 {
			c.classes = append(c.classes, class)
		}
		c.marks[class] = append(c.marks[class], char...)
		return
	}
	// Two starters can compose if no mark remains between them, as the letters of a Hangul syllable do.
	if c.composeMarks(); len(c.classes) > 0 || p.BoundaryBefore() || !c.compose(char) {
		c.flush(out)
		c.starter = char
	}
}

// composeMarks orders the classes, and moves marks into the starter. A mark that remains blocks the later marks of its class.
func (c *cluster) composeMarks() {
	slices.Sort(c.classes)
	for _, class := range c.classes {
		for len(c.marks[class]) > 0 {
			r, n := utf8.DecodeRune(c.marks[class])
			if !c.compose(string(r)) {
				break
			}
			c.marks[class] = c.marks[class][n:]
		}
	}
	c.classes = slices.DeleteFunc(c.classes, func(class uint8) bool { return len(c.marks[class]) == 0 })
}

// compose replaces the starter by its composition with a character. It returns false if there is no such composition.
func (c *cluster) compose(char string) bool {
	if !c.composes || c.starter == "" {
		return false
	}
	both := norm.NFC.String(c.starter + char)
	if utf8.RuneCountInString(both) > 1 {
		return false
	}
	c.starter = both
	return true
}

// flush writes the cluster to out, and removes its marks.
func (c *cluster) flush(out *strings.Builder) {
	out.WriteString(c.starter)
	for _, class := range c.classes {
		out.Write(c.marks[class])
		c.marks[class] = c.marks[class][:0]
	}
	c.classes = c.classes[:0]
}
