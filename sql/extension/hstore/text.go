package hstore

import (
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// parse reads the text form, such as `a=>1, "b c"=>NULL`. A comma may follow the last pair.
func parse(text string, m *types.Meter) ([]byte, error) {
	s, b := scanner{text: text, meter: m}, builder{meter: m}
	for s.skipSpace() {
		p, err := s.pair()
		if err == nil {
			err = b.add(p)
		}
		if err == nil && s.skipSpace() {
			err = s.expect(',')
		}
		if err != nil {
			return nil, err
		}
	}
	return b.encode()
}

type scanner struct {
	text  string
	at    int
	meter *types.Meter
}

func isSpace(c byte) bool {
	return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f' || c == '\v'
}

// skipSpace reports whether something follows the white space.
func (s *scanner) skipSpace() bool {
	for s.at < len(s.text) && isSpace(s.text[s.at]) {
		s.at++
	}
	return s.at < len(s.text)
}

// unexpected returns the error for the next character.
func (s *scanner) unexpected() error {
	if s.at >= len(s.text) {
		return sqlstate.New(sqlstate.SyntaxError, "syntax error in hstore: unexpected end of string")
	}
	c, _ := utf8.DecodeRuneInString(s.text[s.at:])
	return sqlstate.New(sqlstate.SyntaxError, "syntax error in hstore, near \"%c\" at position %d", c, s.at)
}

func (s *scanner) expect(c byte) error {
	if s.at == len(s.text) || s.text[s.at] != c {
		return s.unexpected()
	}
	s.at++
	return nil
}

// pair reads a pair. The next character is not white space.
func (s *scanner) pair() (pair, error) {
	if s.text[s.at] == '=' {
		return pair{}, s.unexpected()
	}
	key, _, err := s.word('=')
	if err != nil {
		return pair{}, err
	}
	s.skipSpace()
	for _, c := range []byte("=>") {
		if err := s.expect(c); err != nil {
			return pair{}, err
		}
	}
	if !s.skipSpace() {
		return pair{}, s.unexpected()
	}
	value, quoted, err := s.word(',')
	if !quoted && len(value) == len("null") && strings.EqualFold(value, "null") {
		return pair{key: key, null: true}, err
	}
	return pair{key: key, value: value}, err
}

// word reads a key or a value. Without quotes, it has at least one character and ends before white space or the delimiter.
func (s *scanner) word(delimiter byte) (word string, quoted bool, err error) {
	quoted = s.text[s.at] == '"'
	if quoted {
		s.at++
	}
	start, escaped := s.at, false
	for ; s.at < len(s.text); s.at++ {
		c := s.text[s.at]
		if quoted && c == '"' || !quoted && s.at > start && (c == delimiter || isSpace(c)) {
			break
		}
		if c == '\\' {
			escaped = true
			s.at++
			if s.at == len(s.text) {
				return "", false, s.unexpected()
			}
		}
		if err := s.meter.Step(1); err != nil {
			return "", false, err
		}
	}
	word = s.text[start:s.at]
	if escaped {
		word, err = unescape(word, s.meter)
	}
	if quoted && err == nil {
		err = s.expect('"')
	}
	return word, quoted, err
}

// unescape removes each backslash that is not escaped itself.
func unescape(word string, m *types.Meter) (string, error) {
	if err := m.Room(int64(len(word))); err != nil {
		return "", err
	}
	var out strings.Builder
	out.Grow(len(word))
	for i := 0; i < len(word); i++ {
		if word[i] == '\\' {
			i++
		}
		out.WriteByte(word[i])
		if err := m.Step(1); err != nil {
			return "", err
		}
	}
	return out.String(), nil
}

// format appends the text form, in which all keys and values have quotes.
func format(dst, value []byte) []byte {
	for i, p := range encoded(value).read().all {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		dst = append(appendQuoted(dst, p.key), "=>"...)
		if p.null {
			dst = append(dst, "NULL"...)
		} else {
			dst = appendQuoted(dst, p.value)
		}
	}
	return dst
}

func appendQuoted(dst []byte, s string) []byte {
	dst = append(dst, '"')
	dst = longbytes.Grow(dst, len(s)+strings.Count(s, `"`)+strings.Count(s, `\`)+1)
	for i := range len(s) {
		if s[i] == '"' || s[i] == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, s[i])
	}
	return append(dst, '"')
}
