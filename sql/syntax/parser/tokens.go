package parser

import "strings"

// Token is a token of a language that embeds SQL and has the same lexical rules, such as PL/pgSQL.
type Token struct {
	Kind TokenKind
	// Text is a word in lower case, or the contents of a string or quoted name. For other tokens it is the source text.
	Text string
	// Pos and End are byte offsets.
	Pos, End int
}

// TokenKind is the kind of a Token.
type TokenKind uint8

// Kinds of tokens.
const (
	TokenEnd    TokenKind = iota // end of the text
	TokenWord                    // a keyword or an unquoted name
	TokenName                    // a quoted name
	TokenString                  // a string in any notation
	TokenOther                   // numbers, parameters, operators and punctuation
)

// Tokens splits a text into tokens. The last one is TokenEnd.
func Tokens(text string) ([]Token, error) {
	s := scanner{src: text}
	var out []Token
	for {
		t := s.next()
		k := Token{Kind: TokenOther, Text: t.text, Pos: int(t.pos), End: int(t.end)}
		switch t.kind {
		case tError:
			return nil, s.err
		case tEOF:
			k.Kind = TokenEnd
			return append(out, k), nil
		case tIdent:
			k.Kind, k.Text = TokenWord, strings.ToLower(text[t.pos:t.end])
		case tQuoted:
			k.Kind = TokenName
		case tString:
			k.Kind = TokenString
		default:
			k.Text = text[t.pos:t.end]
		}
		out = append(out, k)
	}
}

// Backslash returns the offset of the first backslash that is a token of a text, or -1. What follows it need not be SQL.
func Backslash(text string) int {
	if !strings.Contains(text, `\`) {
		return -1
	}
	for s := (scanner{src: text}); ; {
		switch t := s.next(); {
		case t.kind == tError || t.kind == tEOF:
			return -1
		case text[t.pos] == '\\':
			return int(t.pos)
		}
	}
}

const (
	// tokenBytes is the estimated memory of a token in a syntax tree, including the memory that the parser needs.
	tokenBytes = 100
	// longTextMin is the minimum length in bytes of a text whose syntax trees are accounted for.
	longTextMin = 64 << 10
)

// NameTextBytesMax limits a text that names a type or another object. No memory is reserved for its parts.
const NameTextBytesMax = 64 << 10

// TreeBytes returns the estimated memory of the syntax trees of a text. It uses the scanner, because a text could hide its tokens
// from any simpler way to count them. A string is one token, so the body of a routine needs its own estimate when it is parsed.
func TreeBytes(text string) (n int64) {
	for s := (scanner{src: text}); ; n += tokenBytes {
		if t := s.next(); t.kind == tError || t.kind == tEOF {
			return n
		}
	}
}

// LongTreeBytes is like TreeBytes, but returns 0 for a text that is too short to be accounted for.
func LongTreeBytes(text string) int64 {
	if len(text) < longTextMin {
		return 0
	}
	return TreeBytes(text)
}
