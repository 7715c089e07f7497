package parser

import (
	"strings"

	"github.com/spanlite/spanlite/sql/syntax/token"
)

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
	s := token.Scanner{Src: text}
	var out []Token
	for {
		t := s.Next()
		k := Token{Kind: TokenOther, Text: t.Text, Pos: int(t.Pos), End: int(t.End)}
		switch t.Kind {
		case token.Error:
			return nil, s.Err
		case token.EOF:
			k.Kind = TokenEnd
			return append(out, k), nil
		case token.Ident:
			k.Kind, k.Text = TokenWord, strings.ToLower(text[t.Pos:t.End])
		case token.Quoted:
			k.Kind = TokenName
		case token.String:
			k.Kind = TokenString
		default:
			k.Text = text[t.Pos:t.End]
		}
		out = append(out, k)
	}
}
