// Package textsearch has the values of PostgreSQL's full-text search: documents (tsvector) and queries (tsquery).
//
//	vector.go    Vector, a document: sorted lexemes with their positions
//	query.go     Query, a tree of lexemes and operators
//	parse.go     the parser of queries, which the functions to_tsquery and websearch_to_tsquery also use
//	matcher.go   Matcher, which compares a query with encoded documents
//	match.go     whether a document matches a query
//	rank.go      how well a document matches a query
//	rewrite.go   Rewriter, which replaces parts of a query
//	functions.go changes of documents
//	encoding.go  the form in which both are stored and compared, and the one that clients send and receive
//	file.go      File, a text file that configures a dictionary
//	excerpt.go   the parts of a document that an index stores
//	scan.go      the words in the text form of both
//
// The package knows no languages. Package language makes lexemes from texts.
//
// # Limits
//
// A lexeme has at most WordBytesMax bytes, and a Vector at most vectorBytesMax. A position is between 1 and PositionMax, and each
// lexeme has at most positionsMax of them. Larger positions become PositionMax.
package textsearch

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// WordBytesMax is the maximum length of a lexeme.
	WordBytesMax = 1<<11 - 2
	// PositionMax is the largest position that a Vector distinguishes.
	PositionMax = 1<<14 - 1

	positionsMax = 256
	// positionsBuffered is the number of unsorted positions after which sortPositions removes those beyond positionsMax.
	positionsBuffered = 16 * positionsMax
	vectorBytesMax    = 1<<20 - 1
)

// Weight ranks the part of a document in which a lexeme occurs, such as its title.
type Weight uint8

// The weights in ascending order. D is the default, and is not printed.
const (
	D Weight = iota
	C
	B
	A
)

// ParseWeight returns the weight with the given name, which is a letter in upper or lower case.
func ParseWeight(name byte) (w Weight, ok bool) {
	switch name {
	case 'a', 'A':
		return A, true
	case 'b', 'B':
		return B, true
	case 'c', 'C':
		return C, true
	case 'd', 'D':
		return D, true
	}
	return D, false
}

func (w Weight) String() string { return "DCBA"[w : w+1] }

// Position is the number of a word in the document, with a weight in the two upper bits.
type Position uint16

// NewPosition returns the n-th position, n > 0. Positions beyond PositionMax are equal.
func NewPosition(n int, w Weight) Position {
	return Position(min(n, PositionMax)) | Position(w)<<14
}

// Number returns the position without its weight.
func (p Position) Number() int { return int(p & PositionMax) }

// Weight returns the weight of the position.
func (p Position) Weight() Weight { return Weight(p >> 14) }

// Lexeme is a normalised word of a document.
type Lexeme struct {
	Word string
	// Positions are in ascending order without duplicates. They are absent if the document has been stripped.
	Positions []Position
}

// Vector is a document: its lexemes in the order of their bytes, without duplicates. The zero Vector is empty.
type Vector []Lexeme

// NewVector sorts the lexemes of a document and joins the positions of equal ones. It changes the argument.
func NewVector(lexemes []Lexeme) (Vector, error) {
	for _, l := range lexemes {
		if len(l.Word) > WordBytesMax {
			return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "word is too long (%d bytes, max %d bytes)", len(l.Word), WordBytesMax)
		}
	}
	slices.SortStableFunc(lexemes, func(a, b Lexeme) int { return cmp.Compare(a.Word, b.Word) })
	v := lexemes[:0]
	for _, l := range lexemes {
		if n := len(v); n > 0 && v[n-1].Word == l.Word {
			v[n-1].Positions = append(v[n-1].Positions, l.Positions...)
			if len(v[n-1].Positions) > positionsBuffered {
				v[n-1].Positions = sortPositions(v[n-1].Positions)
			}
		} else {
			v = append(v, l)
		}
	}
	for i := range v {
		v[i].Positions = sortPositions(v[i].Positions)
	}
	return v, Vector(v).check()
}

// sortPositions sorts positions in place. Of several equal ones, it keeps the highest weight.
func sortPositions(ps []Position) []Position {
	slices.SortStableFunc(ps, func(a, b Position) int { return a.Number() - b.Number() })
	out := ps[:0]
	for _, p := range ps {
		n := len(out)
		switch {
		case n == 0 || out[n-1].Number() != p.Number():
			if n == positionsMax {
				return out
			}
			out = append(out, p)
		case out[n-1].Weight() < p.Weight():
			out[n-1] = p
		}
	}
	return out
}

// size returns the number of bytes of lexemes and positions in PostgreSQL's format.
func (v Vector) size() int {
	size := 0
	for _, l := range v {
		size += len(l.Word)
		if len(l.Positions) > 0 {
			size += size&1 + 2 + 2*len(l.Positions)
		}
	}
	return size
}

func (v Vector) check() error {
	if size := v.size(); size > vectorBytesMax {
		return errTooLong(size)
	}
	return nil
}

func errTooLong(size int) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "string is too long for tsvector (%d bytes, max %d bytes)", size, vectorBytesMax)
}

// Find returns the index of the first lexeme that is not less than word, and whether it is equal.
func (v Vector) Find(word string) (i int, found bool) {
	return sort.Find(len(v), func(i int) int { return strings.Compare(word, v[i].Word) })
}

// AppendText appends the text form, such as 'cat':3A 'dog':1,2.
func (v Vector) AppendText(dst []byte) []byte {
	for i, l := range v {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = appendQuoted(dst, l.Word)
		for j, p := range l.Positions {
			if j == 0 {
				dst = append(dst, ':')
			} else {
				dst = append(dst, ',')
			}
			dst = strconv.AppendInt(dst, int64(p.Number()), 10)
			if p.Weight() != D {
				dst = append(dst, p.Weight().String()...)
			}
		}
	}
	return dst
}

func (v Vector) String() string { return string(v.AppendText(nil)) }

func appendQuoted(dst []byte, word string) []byte {
	dst = append(dst, '\'')
	for i := range len(word) {
		if c := word[i]; c == '\'' || c == '\\' {
			dst = append(dst, c)
		}
		dst = append(dst, word[i])
	}
	return append(dst, '\'')
}

// ParseVector reads the text form of a Vector. Its words are taken as they are.
func ParseVector(text string) (Vector, error) {
	s := scanner{text: text, typeName: "tsvector"}
	var lexemes []Lexeme
	size := 0
	for {
		word, ok, err := s.word()
		if err != nil {
			return nil, err
		}
		if !ok {
			return NewVector(lexemes)
		}
		if size > vectorBytesMax {
			return nil, errTooLong(size)
		}
		size += len(word)
		l := Lexeme{Word: word}
		if s.peek() == ':' {
			if l.Positions, err = s.positions(); err != nil {
				return nil, err
			}
		}
		lexemes = append(lexemes, l)
	}
}
