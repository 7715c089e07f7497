package shell

import (
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// split divides a text at the semicolons that end statements. complete is false if the last statement lacks its end.
//
// As in psql, a semicolon ends nothing within parentheses, or between BEGIN and END in CREATE FUNCTION and CREATE PROCEDURE.
func split(text string) (statements []string, complete bool) {
	tokens, err := parser.Tokens(text)
	if err != nil {
		// Let the server report any error that further lines cannot mend.
		return []string{text}, !isUnterminated(err)
	}
	first, parentheses, blocks := 0, 0, 0
	for i, t := range tokens {
		switch {
		case t.Kind == parser.TokenOther && t.Text == "(":
			parentheses++
		case t.Kind == parser.TokenOther && t.Text == ")":
			parentheses = max(parentheses-1, 0)
		case parentheses > 0:
		case isWord(t, "begin") && definesRoutine(tokens[first:]), isWord(t, "case") && blocks > 0:
			blocks++
		case isWord(t, "end"):
			blocks = max(blocks-1, 0)
		case t.Kind == parser.TokenOther && t.Text == ";" && blocks == 0:
			if i > first {
				statements = append(statements, text[tokens[first].Pos:t.End])
			}
			first = i + 1
		}
	}
	if tokens[first].Kind == parser.TokenEnd {
		return statements, true
	}
	return append(statements, text[tokens[first].Pos:]), false
}

// cutCommand divides a text at the first backslash outside of strings, quoted names and comments. command is empty if there is none.
func cutCommand(text string) (before, command string) {
	if at := token.Backslash(text); at >= 0 {
		return text[:at], text[at:]
	}
	return text, ""
}

func isWord(t parser.Token, words ...string) bool {
	return t.Kind == parser.TokenWord && slices.Contains(words, t.Text)
}

// definesRoutine reports whether a statement begins with CREATE [OR REPLACE] FUNCTION or PROCEDURE.
func definesRoutine(tokens []parser.Token) bool {
	return isWord(tokens[0], "create") &&
		(isWord(tokens[1], "function", "procedure") || len(tokens) > 3 && isWord(tokens[1], "or") && isWord(tokens[3], "function", "procedure"))
}

// isInsideToken reports whether a text ends within a string, a quoted name or a comment.
func isInsideToken(text string) bool {
	_, err := parser.Tokens(text)
	return isUnterminated(err)
}

func isUnterminated(err error) bool {
	e, ok := errors.AsType[*sqlstate.Error](err)
	return ok && strings.HasPrefix(e.Message, "unterminated")
}

// oneLine returns a text with the same meaning and without line feeds. It reports false if a string or a name has a line feed.
func oneLine(text string) (string, bool) {
	if text = strings.TrimSpace(text); !strings.Contains(text, "\n") {
		return text, true
	}
	tokens, err := parser.Tokens(text)
	var line strings.Builder
	for i, t := range tokens {
		if i > 0 && t.Pos > tokens[i-1].End {
			line.WriteByte(' ')
		}
		line.WriteString(text[t.Pos:t.End])
	}
	return strings.TrimSpace(line.String()), err == nil && !strings.Contains(line.String(), "\n")
}
