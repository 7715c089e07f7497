package vector

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// A scanner reads the text form of a value. White space may surround each token.
type scanner struct {
	kind
	text  string
	rest  string
	meter *types.Meter
}

func (k kind) scan(text string, m *types.Meter) scanner { return scanner{k, text, text, m} }

func (s *scanner) errSyntax() *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", s.name, s.text)
}

func (s *scanner) skipSpace() {
	for s.rest != "" && (s.rest[0] == ' ' || '\t' <= s.rest[0] && s.rest[0] <= '\r') {
		s.rest = s.rest[1:]
	}
}

func (s *scanner) atEnd() bool {
	s.skipSpace()
	return s.rest == ""
}

// accept consumes c and returns true if it is next.
func (s *scanner) accept(c byte) bool {
	if s.atEnd() || s.rest[0] != c {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

// list calls item for each item of a list that is separated by commas and enclosed in a pair of brackets.
func (s *scanner) list(opening, closing byte, item func() error) error {
	if !s.accept(opening) {
		return s.errSyntax().WithDetail("Vector contents must start with \"%c\".", opening)
	}
	if s.accept(closing) {
		return nil
	}
	for {
		before := len(s.rest)
		if err := item(); err != nil {
			return err
		}
		if err := s.meter.Step(before - len(s.rest)); err != nil {
			return err
		}
		if s.accept(closing) {
			return nil
		}
		if !s.accept(',') {
			return s.errSyntax()
		}
	}
}

// take consumes and returns n bytes.
func (s *scanner) take(n int) string {
	token := s.rest[:n]
	s.rest = s.rest[n:]
	return token
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isNumberByte(c byte) bool {
	return isDigit(c) || c == '.' || c == '-' || c == '+' || 'a' <= c|0x20 && c|0x20 <= 'z'
}

// element returns a finite number and its text.
func (s *scanner) element() (x float32, token string, err error) {
	s.skipSpace()
	n := 0
	for n < len(s.rest) && isNumberByte(s.rest[n]) {
		n++
	}
	token = s.take(n)
	f, err := strconv.ParseFloat(token, 32)
	if err != nil && strings.ContainsAny(token, "xX") && !strings.ContainsAny(token, "pP") {
		f, err = strconv.ParseFloat(token+"p0", 32) // Go requires an exponent in hexadecimal numbers, C does not
	}
	switch {
	case err == nil:
		return float32(f), token, s.checkElement(float32(f))
	case errors.Is(err, strconv.ErrRange):
		return 0, "", s.errRange(token)
	}
	return 0, "", s.errSyntax()
}

// integer returns a decimal integer, or the nearest one that has 32 bits.
func (s *scanner) integer() (int, error) {
	n := 0
	if !s.atEnd() && (s.rest[0] == '-' || s.rest[0] == '+') {
		n++
	}
	for n < len(s.rest) && isDigit(s.rest[n]) {
		n++
	}
	i, err := strconv.ParseInt(s.take(n), 10, 32)
	if errors.Is(err, strconv.ErrSyntax) {
		return 0, s.errSyntax()
	}
	return int(i), nil
}
