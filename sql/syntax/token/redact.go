package token

import (
	"math"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// WithoutStrings replaces the string constants of a text by mask, and its comments by spaces. It also replaces quoted names that
// look like a URL or a connection string. The text after a lexical error is removed. In the body of DO or of a function, it
// replaces only the inner strings, so that the code remains readable.
func WithoutStrings(sql, mask string) string {
	return redaction{mask: mask, entersBodies: true, bytesMax: math.MaxInt}.apply(sql)
}

// WithoutConstants is like WithoutStrings, but replaces all constants by question marks. It cuts the result after about bytesMax
// bytes.
func WithoutConstants(sql string, bytesMax int) string {
	return redaction{mask: "?", numbers: true, bytesMax: bytesMax}.apply(sql)
}

// Canonical returns a valid statement without comments, in a form in which a search finds it. Names and strings have no escapes.
// Reserved keywords and those of the command tag are in upper case, and other unquoted words in lower case.
//
// The content of each string and quoted name is replaced by the result of replace. previous is the preceding token in lower case.
func Canonical(sql, tag string, replace func(previous, content string, isName bool) string) string {
	tagWords := strings.Fields(strings.ToLower(tag))
	var out strings.Builder
	var prev Token
	s := Scanner{Src: sql}
	for t := s.Next(); t.Kind != EOF && t.Kind != Error; prev, t = t, s.Next() {
		if prev.End > 0 && t.Pos > prev.End {
			out.WriteByte(' ')
		}
		previous := strings.ToLower(sql[prev.Pos:prev.End])
		switch {
		case t.Kind == String, t.Kind == National:
			out.WriteString(quote.Literal(replace(previous, t.Text, false)))
		case t.Kind == Quoted:
			out.WriteString(quote.Ident(replace(previous, t.Text, true)))
		case t.Kind != Ident:
			out.WriteString(sql[t.Pos:t.End])
		case !IsName(&t, ColumnName) || slices.Contains(tagWords, t.Text):
			out.WriteString(strings.ToUpper(t.Text))
		default:
			out.WriteString(t.Text)
		}
	}
	return out.String()
}

type redaction struct {
	mask                  string
	numbers, entersBodies bool
	bytesMax              int
}

func (r redaction) apply(sql string) string {
	var out strings.Builder
	var prev Token
	inDo := false // the statement begins with DO
	s := Scanner{Src: sql}
	for t := s.Next(); t.Kind != EOF; t = s.Next() {
		if t.Kind == Error {
			return out.String() + " ..."
		}
		text := sql[t.Pos:t.End]
		isString := t.Kind == String || t.Kind == National || t.Kind == Hex || t.Kind == Quoted && strings.ContainsAny(text, ":=")
		if prev.End == 0 || prev.Kind == ';' {
			inDo = t.Kind == Ident && t.Text == "do"
		}
		switch {
		case r.entersBodies && t.Kind == String && (inDo || prev.Keyword == AS):
			text = "$$ " + redaction{mask: r.mask, bytesMax: r.bytesMax}.apply(t.Text) + " $$"
		case isString || r.numbers && (t.Kind == Integer || t.Kind == Float || t.Kind == Bits):
			text = r.mask
		}
		if out.Len()+len(text) > r.bytesMax {
			return out.String() + " ..."
		}
		if prev.End > 0 && t.Pos > prev.End {
			out.WriteByte(' ')
		}
		out.WriteString(text)
		prev = t
	}
	return out.String()
}

// CommentTag returns the value of a tag in a comment of the form /*key='value',...*/ at the end or the beginning of a text. This
// is the format of sqlcommenter. The value is not decoded. It is "" if there is no such tag.
func CommentTag(sql, key string) string {
	const space = " \t\r\n"
	if body, ok := strings.CutSuffix(strings.TrimRight(sql, space+";"), "*/"); ok {
		if start := strings.LastIndex(body, "/*"); start >= 0 {
			if value := tagValue(body[start+len("/*"):], key); value != "" {
				return value
			}
		}
	}
	if body, ok := strings.CutPrefix(strings.TrimLeft(sql, space), "/*"); ok {
		body, _, _ = strings.Cut(body, "*/")
		return tagValue(body, key)
	}
	return ""
}

func tagValue(comment, key string) string {
	for tag := range strings.SplitSeq(comment, ",") {
		if k, value, _ := strings.Cut(strings.TrimSpace(tag), "="); k == key {
			return strings.Trim(value, "'")
		}
	}
	return ""
}
