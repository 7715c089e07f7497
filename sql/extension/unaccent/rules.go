package unaccent

import (
	_ "embed"
	"errors"
	"io/fs"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// rules replace parts of a text. The longest match wins.
type rules struct {
	replacements map[string]string
	// longest[b] is the length of the longest part that begins with the byte b.
	longest [256]int
}

//go:embed rules_gen.txt
var builtinText string

var builtinRules = sync.OnceValue(func() *rules {
	r, _ := readRules(textsearch.File{Text: builtinText}, func(int) error { return nil })
	return r
})

// newDictionary makes a dictionary from a file of rules. If there is no file unaccent.rules, it uses the built-in rules.
func newDictionary(in *language.Input) (*language.Dictionary, error) {
	values, err := in.Parameters("Unaccent", []string{"Rules"}, nil)
	if err != nil {
		return nil, err
	}
	var r *rules
	switch file, readErr := in.File("unaccent", values["rules"], ".rules"); {
	case readErr == nil:
		r, err = readRules(file, in.Step)
	case values["rules"] != name || !errors.Is(readErr, fs.ErrNotExist):
		err = readErr
	default:
		r = builtinRules()
	}
	return &language.Dictionary{Lookup: r.lookup}, err
}

// quoted matches a replacement in quotes, which may contain spaces.
var quoted = regexp.MustCompile(`^"((?:[^"]|"")*)"$`)

// readRules reads lines with a part and its replacement. A part without a replacement is deleted from texts. Other lines are ignored.
func readRules(file textsearch.File, step textsearch.Step) (*rules, error) {
	r := &rules{replacements: map[string]string{}}
	return r, file.EachLine(step, func(line string) error {
		fields := strings.Fields(line)
		if len(fields) == 0 {
			return nil
		}
		rest := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(line), fields[0]))
		if m := quoted.FindStringSubmatch(rest); m != nil {
			r.add(fields[0], strings.ReplaceAll(m[1], `""`, `"`))
		} else if len(fields) <= 2 && !strings.HasPrefix(rest, `"`) {
			r.add(fields[0], rest)
		}
		return nil
	})
}

// add adds a rule, unless the part already has one.
func (r *rules) add(part, replacement string) {
	if _, exists := r.replacements[part]; !exists {
		r.replacements[part] = replacement
		r.longest[part[0]] = max(r.longest[part[0]], len(part))
	}
}

// match returns the length of the longest part with which a text begins, or 0.
func (r *rules) match(text string) (length int, replacement string) {
	for length = min(r.longest[text[0]], len(text)); length > 0; length-- {
		if replacement, ok := r.replacements[text[:length]]; ok {
			return length, replacement
		}
	}
	return 0, ""
}

// lookup implements language.Dictionary.Lookup. A text to which no rule applies is unknown.
func (r *rules) lookup(dst []language.Lexeme, text string, step textsearch.Step) ([]language.Lexeme, language.Answer, error) {
	var out strings.Builder
	copied := 0 // out has the result for text[:copied]
	for at := 0; at < len(text); {
		if err := step(1 + r.longest[text[at]]); err != nil {
			return dst, language.Unknown, err
		}
		length, replacement := r.match(text[at:])
		if length == 0 {
			_, size := utf8.DecodeRuneInString(text[at:])
			at += size
			continue
		}
		out.WriteString(text[copied:at])
		out.WriteString(replacement)
		if out.Len() > max(language.GrowthMax*len(text), textsearch.WordBytesMax) {
			return dst, language.Unknown, sqlstate.New(sqlstate.ProgramLimitExceeded, "the rules of unaccent make the text too long")
		}
		at += length
		copied = at
	}
	if copied == 0 {
		return dst, language.Unknown, nil
	}
	out.WriteString(text[copied:])
	return append(dst, language.Lexeme{Word: out.String()}), language.Changed, nil
}
