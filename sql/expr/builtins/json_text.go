package builtins

import (
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// Values of type json keep their text. So the functions below return parts of this text, instead of decoding and printing it
// again. They expect valid JSON.

// rawMember is a member of a JSON object. It has the decoded key and the text of the value.
type rawMember struct {
	key   string
	value string
}

// checkEscapes returns an error for \u0000 and for halves of surrogate pairs. The type json accepts them, but no text can contain
// them. Functions that need the content of strings check the whole value, as PostgreSQL does.
func checkEscapes(ec *ctx, s string) error {
	if !strings.Contains(s, `\u`) {
		return nil
	}
	_, err := types.ParseLongJSONB(s, ec.Meter)
	return err
}

func jsonSpace(s string, i int) int {
	for i < len(s) && (s[i] == ' ' || s[i] == '\t' || s[i] == '\n' || s[i] == '\r') {
		i++
	}
	return i
}

// jsonSkip returns the position after the value at i.
func jsonSkip(s string, i int) int {
	i = jsonSpace(s, i)
	depth := 0
	for i < len(s) {
		switch c := s[i]; c {
		case '"':
			for i++; i < len(s) && s[i] != '"'; i++ {
				if s[i] == '\\' {
					i++
				}
			}
			i++
		case '{', '[':
			depth++
			i++
			continue
		case '}', ']':
			depth--
			i++
		case ',', ':', ' ', '\t', '\n', '\r':
			i++
			continue
		default:
			for i < len(s) && strings.IndexByte(",:]} \t\n\r", s[i]) < 0 {
				i++
			}
		}
		if depth == 0 {
			return i
		}
	}
	return len(s)
}

// jsonKind returns the first character of a value, or 0 if there is none.
func jsonKind(s string) byte {
	if i := jsonSpace(s, 0); i < len(s) {
		return s[i]
	}
	return 0
}

// rawParts reads the parts of an array or an object one by one as text. Reading all parts at once would take many times the
// memory of the text.
type rawParts struct {
	s string
	i int // start of the next part
}

func newRawParts(s string) rawParts { return rawParts{s, jsonSpace(s, 0) + 1} }

// elem returns the text of the next element of an array. At the end, ok is false.
func (p *rawParts) elem() (e string, ok bool) {
	i := jsonSpace(p.s, p.i)
	if i >= len(p.s) || p.s[i] == ']' || p.s[i] == '}' {
		return "", false
	}
	end := jsonSkip(p.s, i)
	p.i = jsonSpace(p.s, end)
	if p.i < len(p.s) && p.s[p.i] == ',' {
		p.i++
	}
	return p.s[i:end], true
}

// member returns the next member of an object. At the end, ok is false.
func (p *rawParts) member() (m rawMember, ok bool) {
	key, ok := p.elem() // afterwards p is at the colon
	if !ok {
		return rawMember{}, false
	}
	p.i++
	value, ok := p.elem()
	return rawMember{jsonUnquote(key), value}, ok
}

// rawLen returns the number of elements of an array.
func rawLen(s string) (n int) {
	p := newRawParts(s)
	for {
		if _, ok := p.elem(); !ok {
			return n
		}
		n++
	}
}

// jsonUnquote decodes a JSON string.
func jsonUnquote(s string) string {
	if strings.IndexByte(s, '\\') < 0 && len(s) >= 2 {
		return s[1 : len(s)-1]
	}
	v, err := types.ParseJSONB(s)
	if err != nil || v.Kind() != types.JSONString {
		return s
	}
	return types.NewBytes(v.Text()).Str()
}

// rawGet returns the value of the member with the key. If there are several, it returns the last one.
func rawGet(s, key string) (string, bool) {
	if jsonKind(s) != '{' {
		return "", false
	}
	out, ok := "", false
	for parts := newRawParts(s); ; {
		m, more := parts.member()
		if !more {
			return out, ok
		}
		if m.key == key {
			out, ok = m.value, true
		}
	}
}

// rawIndex returns an element of an array. A negative index counts from the end.
func rawIndex(s string, i int) (string, bool) {
	if jsonKind(s) != '[' {
		return "", false
	}
	if i < 0 {
		if i += rawLen(s); i < 0 {
			return "", false
		}
	}
	p := newRawParts(s)
	for ; i > 0; i-- {
		if _, ok := p.elem(); !ok {
			return "", false
		}
	}
	return p.elem()
}

// rawText returns the result of the operator ->>: the content of a string, NULL for null, and otherwise the text of the value.
func rawText(s string) datum {
	switch jsonKind(s) {
	case '"':
		return str(jsonUnquote(strings.TrimSpace(s)))
	case 'n':
		return null
	}
	return str(s)
}
