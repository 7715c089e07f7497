package parser

import (
	"math"
	"strings"
)

// WithoutStrings replaces the string constants of a text by mask, and its comments by spaces. It also replaces quoted names that
// look like a URL or a connection string. The text after a lexical error is removed.
func WithoutStrings(sql, mask string) string { return redact(sql, mask, false, math.MaxInt) }

// WithoutConstants is like WithoutStrings, but replaces all constants by question marks. It cuts the result after about bytesMax
// bytes.
func WithoutConstants(sql string, bytesMax int) string { return redact(sql, "?", true, bytesMax) }

func redact(sql, mask string, numbers bool, bytesMax int) string {
	var out strings.Builder
	var end int32 // of the previous token
	s := scanner{src: sql}
	for t := s.next(); t.kind != tEOF; t = s.next() {
		if t.kind == tError {
			return out.String() + " ..."
		}
		text := sql[t.pos:t.end]
		isString := t.kind == tString || t.kind == tNational || t.kind == tHex || t.kind == tQuoted && strings.ContainsAny(text, ":=")
		if isString || numbers && (t.kind == tInteger || t.kind == tFloat || t.kind == tBits) {
			text = mask
		}
		if out.Len()+len(text) > bytesMax {
			return out.String() + " ..."
		}
		if end > 0 && t.pos > end {
			out.WriteByte(' ')
		}
		out.WriteString(text)
		end = t.end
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
