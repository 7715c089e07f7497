package token

import (
	"hash/fnv"
	"strconv"
	"strings"
)

// Fingerprint returns the text and ID of a query for pg_stat_statements. The text has parameters instead of constants. They are
// numbered after the query's own parameters. Queries have the same ID if they only differ in constants, white space, comments and
// the case of keywords. Constants in types, such as numeric(10,2), and positions in ORDER BY and GROUP BY are not replaced.
func Fingerprint(sql string) (id int64, text string) {
	params := 0
	for s := (Scanner{Src: sql}); ; {
		t := s.Next()
		if t.Kind == EOF || t.Kind == Error {
			break
		}
		if t.Kind == Param {
			n, _ := strconv.Atoi(strings.TrimPrefix(sql[t.Pos:t.End], "$")) // the parser has checked the number
			params = max(params, n)
		}
	}
	h := fnv.New64a()
	var out strings.Builder
	copied := 0
	var prev, prev2 Token
	typeDepth, depth := 0, 0 // typeDepth is the depth of the parenthesis with a type's modifiers
	var positions []int      // depths at which ORDER BY or GROUP BY lists are open
	s := Scanner{Src: sql}
	for t := s.Next(); t.Kind != EOF && t.Kind != Error; {
		next := s.Next()
		constant, start := false, t.Pos
		switch t.Kind {
		case '(':
			depth++
			if prev.Kind == Ident && prev.Keyword != MATERIALIZED && (prev2.Kind == Cast || prev2.Keyword == AS || prev.Keyword == VARYING) && typeDepth == 0 {
				typeDepth = depth
			}
		case ')':
			if depth == typeDepth {
				typeDepth = 0
			}
			depth--
			for n := len(positions); n > 0 && positions[n-1] > depth; n-- {
				positions = positions[:n-1]
			}
		case Integer, Float, String, National, Bits, Hex:
			constant = typeDepth == 0 || t.Kind != Integer
			if n := len(positions); n > 0 && positions[n-1] == depth && t.Kind == Integer &&
				(prev.Keyword == BY || prev.Kind == ',') && endsPosition(&next) {
				constant = false
			}
			if constant && t.Kind != String && prev.Kind == Op && prev.Text == "-" && isSign(&prev2) {
				start = prev.Pos
			}
		case Ident:
			switch t.Keyword {
			case NULL, TRUE, FALSE:
				constant = prev.Keyword != IS && prev.Keyword != NOT
			case BY:
				positions = append(positions, depth)
			case LIMIT, OFFSET, FETCH, HAVING, WINDOW, FOR, UNION, INTERSECT, EXCEPT:
				if n := len(positions); n > 0 && positions[n-1] == depth {
					positions = positions[:n-1]
				}
			}
		}
		switch {
		case constant:
			params++
			out.WriteString(sql[copied:start])
			out.WriteByte('$')
			out.WriteString(strconv.Itoa(params))
			copied = int(t.End)
			if start == t.Pos { // otherwise the sign before the number has already added this to the hash
				h.Write([]byte{'$', 0})
			}
		case t.Kind == Op && t.Text == "-" && isSign(&prev) && (next.Kind == Integer || next.Kind == Float):
			h.Write([]byte{'$', 0})
		case t.Kind == ';':
		default:
			h.Write([]byte{byte(t.Kind)})
			h.Write([]byte(t.Text))
			h.Write([]byte{0})
		}
		prev2, prev, t = prev, t, next
	}
	out.WriteString(sql[copied:])
	return int64(h.Sum64()), strings.TrimRight(strings.TrimSpace(out.String()), "; \t\r\n")
}

// endsPosition reports whether an item of ORDER BY or GROUP BY ends before t.
func endsPosition(t *Token) bool {
	return t.Ends() || t.Kind == ',' || t.Kind == ')' || t.Kind == Ident
}
