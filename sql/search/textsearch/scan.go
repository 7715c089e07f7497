package textsearch

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// scanner reads the words in the text form of a Vector or Query.
type scanner struct {
	text     string
	at       int
	typeName string
	// delimiters are the characters that end a word besides white space and colons.
	delimiters string
	// plain says that quotes and backslashes are ordinary characters.
	plain bool
}

// peek returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	if s.at < len(s.text) {
		return s.text[s.at]
	}
	return 0
}

func (s *scanner) skipSpace() {
	for isSpace(s.peek()) {
		s.at++
	}
}

func isSpace(c byte) bool { return c == ' ' || '\t' <= c && c <= '\r' }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func (s *scanner) errSyntax() error {
	return sqlstate.New(sqlstate.SyntaxError, `syntax error in %s: "%s"`, s.typeName, s.text)
}

// word reads a word, which can be quoted. ok is false at the end of the text.
func (s *scanner) word() (word string, ok bool, err error) {
	s.skipSpace()
	c := s.peek()
	switch {
	case c == 0:
		return "", false, nil
	case strings.IndexByte(s.delimiters, c) >= 0:
		return "", false, s.errSyntax()
	case c == '\'' && !s.plain:
		s.at++
		word, err = s.quoted()
		return word, true, err
	}
	var b []byte
	for start := s.at; ; s.at++ {
		c := s.peek()
		if c == 0 || isSpace(c) || s.at > start && c == ':' || strings.IndexByte(s.delimiters, c) >= 0 {
			return string(b), true, nil
		}
		if c == '\\' && !s.plain {
			if c, err = s.escaped(); err != nil {
				return "", false, err
			}
		}
		b = append(b, c)
	}
}

// quoted reads the rest of a word in single quotes.
func (s *scanner) quoted() (string, error) {
	var b []byte
	for ; ; s.at++ {
		c := s.peek()
		switch c {
		case 0:
			return "", s.errSyntax()
		case '\'':
			s.at++
			if s.peek() != '\'' {
				if len(b) == 0 {
					return "", s.errSyntax()
				}
				return string(b), nil
			}
		case '\\':
			var err error
			if c, err = s.escaped(); err != nil {
				return "", err
			}
		}
		b = append(b, c)
	}
}

// escaped moves from a backslash to the character after it.
func (s *scanner) escaped() (byte, error) {
	s.at++
	if s.at == len(s.text) {
		return 0, sqlstate.New(sqlstate.SyntaxError, `there is no escaped character: "%s"`, s.text)
	}
	return s.text[s.at], nil
}

// positions reads a colon and positions, such as :1,3A.
func (s *scanner) positions() ([]Position, error) {
	var ps []Position
	for {
		s.at++ // the colon or a comma
		start := s.at
		for isDigit(s.peek()) {
			s.at++
		}
		if s.at == start {
			return nil, s.errSyntax()
		}
		n, err := strconv.Atoi(s.text[start:s.at])
		if err != nil {
			n = PositionMax
		}
		if n == 0 {
			return nil, sqlstate.New(sqlstate.SyntaxError, `wrong position info in tsvector: "%s"`, s.text)
		}
		weight := D
		for ; s.peek() != ','; s.at++ {
			c := s.peek()
			if c == 0 || isSpace(c) {
				return append(ps, NewPosition(n, weight)), nil
			}
			if c == '*' {
				c = 'A'
			}
			w, ok := ParseWeight(c)
			if ok && weight != D || !ok && !isDigit(c) {
				return nil, s.errSyntax()
			}
			if ok {
				weight = w
			}
		}
		if ps = append(ps, NewPosition(n, weight)); len(ps) > positionsBuffered {
			ps = sortPositions(ps)
		}
	}
}
