package parser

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
	for s := (scanner{src: sql}); ; {
		t := s.next()
		if t.kind == tEOF || t.kind == tError {
			break
		}
		if t.kind == tParam {
			n, _ := strconv.Atoi(strings.TrimPrefix(sql[t.pos:t.end], "$")) // the parser has checked the number
			params = max(params, n)
		}
	}
	h := fnv.New64a()
	var out strings.Builder
	copied := 0
	var prev, prev2 token
	typeDepth, depth := 0, 0 // typeDepth is the depth of the parenthesis with a type's modifiers
	var positions []int      // depths at which ORDER BY or GROUP BY lists are open
	s := scanner{src: sql}
	for t := s.next(); t.kind != tEOF && t.kind != tError; {
		next := s.next()
		constant, start := false, t.pos
		switch t.kind {
		case '(':
			depth++
			if prev.kind == tIdent && prev.kw != kwMaterialized && (prev2.kind == tCast || prev2.kw == kwAs || prev.kw == kwVarying) && typeDepth == 0 {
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
		case tInteger, tFloat, tString, tNational, tBits, tHex:
			constant = typeDepth == 0 || t.kind != tInteger
			if n := len(positions); n > 0 && positions[n-1] == depth && t.kind == tInteger &&
				(prev.kw == kwBy || prev.kind == ',') && endsPosition(&next) {
				constant = false
			}
			if constant && t.kind != tString && prev.kind == tOp && prev.text == "-" && isSign(&prev2) {
				start = prev.pos
			}
		case tIdent:
			switch t.kw {
			case kwNull, kwTrue, kwFalse:
				constant = prev.kw != kwIs && prev.kw != kwNot
			case kwBy:
				positions = append(positions, depth)
			case kwLimit, kwOffset, kwFetch, kwHaving, kwWindow, kwFor, kwUnion, kwIntersect, kwExcept:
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
			copied = int(t.end)
			if start == t.pos { // otherwise the sign before the number has already added this to the hash
				h.Write([]byte{'$', 0})
			}
		case t.kind == tOp && t.text == "-" && isSign(&prev) && (next.kind == tInteger || next.kind == tFloat):
			h.Write([]byte{'$', 0})
		case t.kind == ';':
		default:
			h.Write([]byte{byte(t.kind)})
			h.Write([]byte(t.text))
			h.Write([]byte{0})
		}
		prev2, prev, t = prev, t, next
	}
	out.WriteString(sql[copied:])
	return int64(h.Sum64()), strings.TrimRight(strings.TrimSpace(out.String()), "; \t\r\n")
}

// endsPosition reports whether an item of ORDER BY or GROUP BY ends before t.
func endsPosition(t *token) bool {
	return t.ends() || t.kind == ',' || t.kind == ')' || t.kind == tIdent
}
