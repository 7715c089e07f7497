package token

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file implements standard_conforming_strings = off. Such a text is translated before anything else sees it. So the parser, the
// caches of plans and the code that hides secrets know only one meaning of a text.

// Conform returns a text that was written for standard_conforming_strings = off, with E before each string that has a backslash. It
// calls warn for each such string, unless warn is nil. The positions of errors and warnings refer to the original text.
func Conform(text string, warn func(*sqlstate.Error)) (string, error) {
	if !strings.Contains(text, `\`) && !strings.Contains(text, `&'`) {
		return text, nil
	}
	var b strings.Builder
	copied := 0
	for s := (Scanner{Src: text, backslashes: true}); ; {
		t := s.Next()
		at, source := int(t.Pos), text[t.Pos:t.End]
		switch {
		case t.Kind == Error:
			return "", s.Err
		case t.Kind == EOF:
			return b.String() + text[copied:], nil
		case t.Kind != National && (t.Kind != String || source[0] != '\''), !strings.Contains(source, `\`):
			continue
		}
		b.WriteString(text[copied:at])
		if t.Kind == National {
			b.WriteString(" nchar ")
			at++
		} else if at > 0 && (isIdentPart(text[at-1]) || text[at-1] == '.') {
			b.WriteByte(' ')
		}
		b.WriteByte('E')
		copied = at
		if warn != nil {
			warn(escapeWarning(source[strings.IndexByte(source, '\\')+1]).At(at))
		}
	}
}

// RefuseEscapedQuotes returns an error if a string in the text writes a quote as \'. backslashes means that plain strings have escapes.
func RefuseEscapedQuotes(text string, backslashes bool) error {
	for s := (Scanner{Src: text, backslashes: backslashes}); ; {
		t := s.Next()
		if t.Kind == Error || t.Kind == EOF {
			return nil // the parser reports errors
		}
		source := text[t.Pos:t.End]
		escapes := t.Kind == String && (source[0]|' ' == 'e' || backslashes && source[0] == '\'') || t.Kind == National && backslashes
		if escapes && strings.Contains(strings.ReplaceAll(source, `\\`, ""), `\'`) {
			return sqlstate.New(sqlstate.NonstandardEscape, `unsafe use of \' in a string literal`).At(int(t.Pos)).
				WithHint(`Use '' to write quotes in strings. \' is insecure in client-only encodings.`)
		}
	}
}

func errUnsafeUnicode() *sqlstate.Error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "unsafe use of string constant with Unicode escapes").
		WithDetail(`String constants with Unicode escapes cannot be used when "standard_conforming_strings" is off.`)
}

// escapeWarning returns the warning of escape_string_warning for the character after the first backslash of a string.
func escapeWarning(escaped byte) *sqlstate.Error {
	what, hint := "escape", `Use the escape string syntax for escapes, e.g., E'\r\n'.`
	switch escaped {
	case '\'':
		what, hint = `\'`, `Use '' to write quotes in strings, or use the escape string syntax (E'...').`
	case '\\':
		what, hint = `\\`, `Use the escape string syntax for backslashes, e.g., E'\\'.`
	}
	e := sqlstate.New(sqlstate.NonstandardEscape, "nonstandard use of %s in a string literal", what).WithHint("%s", hint)
	e.Severity = "WARNING"
	return e
}

// DoubleBackslashes returns a text that has the meaning of sql if standard_conforming_strings is off.
func DoubleBackslashes(sql string) string {
	var b strings.Builder
	copied := 0
	for s := (Scanner{Src: sql}); ; {
		t := s.Next()
		if t.Kind == EOF || t.Kind == Error {
			return b.String() + sql[copied:]
		}
		if t.Kind == String && sql[t.Pos] == '\'' {
			b.WriteString(sql[copied:t.Pos])
			b.WriteString(strings.ReplaceAll(sql[t.Pos:t.End], `\`, `\\`))
			copied = int(t.End)
		}
	}
}

// Backslash returns the offset of the first backslash that is a token of a text, or -1. What follows it need not be SQL.
func Backslash(text string) int {
	if !strings.Contains(text, `\`) {
		return -1
	}
	for s := (Scanner{Src: text}); ; {
		switch t := s.Next(); {
		case t.Kind == Error || t.Kind == EOF:
			return -1
		case text[t.Pos] == '\\':
			return int(t.Pos)
		}
	}
}
