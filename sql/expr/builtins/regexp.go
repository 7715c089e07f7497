package builtins

import (
	"errors"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types/regex"
)

// reFlags has the options of a call: those of the regular expression, and whether to find all matches.
type reFlags struct {
	regex.Flags
	global bool // flag g, for functions that support it
}

// parseFlags reads the flags of a call. fn is the name of the function, for the error if it does not allow the flag g.
func parseFlags(s string, allowGlobal bool, fn string) (reFlags, error) {
	var f reFlags
	for _, c := range s {
		if c == 'g' {
			if !allowGlobal {
				return f, errArgument("%s does not support the \"global\" option", fn)
			}
			f.global = true
			continue
		}
		if !f.Set(c) {
			return f, errArgument("invalid regular expression option: \"%c\"", c)
		}
	}
	return f, nil
}

// reCacheMax and reCacheBytesMax limit the cache of compiled expressions.
const (
	reCacheMax      = 1000
	reCacheBytesMax = 32 << 20
)

type reKey struct {
	pattern string
	flags   regex.Flags
}

// compiled caches compiled expressions for all sessions.
var compiled = struct {
	mu      sync.Mutex
	entries map[reKey]*regex.Regexp
	bytes   int
}{entries: map[reKey]*regex.Regexp{}}

// compile returns a compiled regular expression, from the cache if possible. A full cache is emptied.
func compile(ec *ctx, pattern string, f regex.Flags) (*regex.Regexp, error) {
	key := reKey{pattern, f}
	compiled.mu.Lock()
	re := compiled.entries[key]
	compiled.mu.Unlock()
	if re != nil {
		return re, nil
	}
	if err := ec.Step(len(pattern)); err != nil {
		return nil, err
	}
	key.pattern = strings.Clone(pattern)
	re, err := regex.Compile(key.pattern, f, ec.CanceledOrNoRoom)
	if e, ok := errors.AsType[regex.SyntaxError](err); ok {
		return nil, errf(sqlstate.InvalidRegularExpression, "invalid regular expression: %s", e)
	} else if err != nil {
		return nil, err
	}
	compiled.mu.Lock()
	compiled.bytes += re.Size()
	if len(compiled.entries) >= reCacheMax || compiled.bytes > reCacheBytesMax {
		clear(compiled.entries)
		compiled.bytes = re.Size()
	}
	compiled.entries[key] = re
	compiled.mu.Unlock()
	return re, nil
}

// similarPattern converts an SQL regular expression (SIMILAR TO) to an advanced regular expression. In the SUBSTRING form, two
// separators (escape character and double quote) split the pattern into three parts. The function then returns the text that
// matches the middle part.
func similarPattern(ec *ctx, p, esc string, substringForm bool) (string, error) {
	if charLen(esc) > 1 {
		return "", sqlstate.New(sqlstate.InvalidEscapeSequence, "invalid escape string").WithHint("Escape string must be empty or one character.")
	}
	e, _ := utf8.DecodeRuneInString(esc)
	hasEsc := esc != ""
	var b strings.Builder
	b.WriteString("^(?:")
	after, inBracket := false, false
	separators := 0
	for _, r := range p {
		if err := ec.Step(1); err != nil {
			return "", err
		}
		switch {
		case after:
			if r == '"' && !inBracket && substringForm {
				switch separators {
				case 0:
					b.WriteString("){1,1}?(")
				case 1:
					b.WriteString("){1,1}(?:")
				default:
					return "", errf(sqlstate.InvalidUseOfEscape, "SQL regular expression may not contain more than two escape-double-quote separators")
				}
				separators++
			} else {
				b.WriteByte('\\')
				b.WriteRune(r)
			}
			after = false
		case hasEsc && r == e:
			after = true
		case inBracket:
			if r == '\\' {
				b.WriteByte('\\')
			}
			b.WriteRune(r)
			inBracket = r != ']'
		case r == '[':
			b.WriteRune(r)
			inBracket = true
		case r == '%':
			b.WriteString(".*")
		case r == '_':
			b.WriteByte('.')
		case r == '(':
			b.WriteString("(?:")
		case r == '\\' || r == '.' || r == '^' || r == '$':
			b.WriteByte('\\')
			b.WriteRune(r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteString(")$")
	return b.String(), nil
}
