package grammar

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// This file applies PostgreSQL's rules for the clauses around a query in parentheses.

// failFunc reports an error at a position, and does not return.
type failFunc func(at ast.Pos, code sqlstate.Code, format string, args ...any)

// finishQuery removes the parentheses around the body of q, and checks that its clauses fit together. t is the tail of q, or nil.
func finishQuery(q *ast.Select, t *tail, fail failFunc) *ast.Select {
	if inner, ok := q.Body.(*ast.Select); ok {
		addClauses(inner, q, t, fail)
		q = inner
	}
	if t != nil && t.withTies {
		if q.OrderBy == nil {
			fail(t.tiesPos, sqlstate.SyntaxError, "WITH TIES cannot be specified without ORDER BY clause")
		}
		if slices.ContainsFunc(q.Locking, func(l *ast.Locking) bool { return l.Wait == ast.LockSkipLocked }) {
			fail(t.tiesPos, sqlstate.SyntaxError, "SKIP LOCKED and WITH TIES options cannot be used together")
		}
	}
	if _, ok := q.Body.(*ast.SetOp); ok && q.Locking != nil {
		fail(ast.NoPos, sqlstate.FeatureNotSupported, "%s is not allowed with UNION/INTERSECT/EXCEPT", q.Locking[0].Strength)
	}
	return q
}

// addClauses moves the clauses around a query in parentheses into this query. Parentheses make no subquery. For example,
// (SELECT id FROM t LIMIT 1) ORDER BY id FOR UPDATE sorts all of t, and locks its first row. t is the tail of outer. rwQuery has refused a second WITH.
func addClauses(q, outer *ast.Select, t *tail, fail failFunc) {
	twice := func(clause string, at ast.Pos) {
		fail(at, sqlstate.SyntaxError, "multiple %s clauses not allowed", clause)
	}
	switch {
	case q.OrderBy != nil && outer.OrderBy != nil:
		twice("ORDER BY", outer.OrderBy[0].Expr.Position())
	case q.Offset != nil && outer.Offset != nil:
		twice("OFFSET", t.offsetPos)
	case q.Limit != nil && outer.Limit != nil:
		twice("LIMIT", t.limitPos)
	case q.AsOf != nil && outer.AsOf != nil:
		twice("AS OF SYSTEM TIME", outer.AsOf.Position())
	}
	q.With, q.AsOf = cmp.Or(q.With, outer.With), cmp.Or(q.AsOf, outer.AsOf)
	q.Offset, q.Limit, q.WithTies = cmp.Or(q.Offset, outer.Offset), cmp.Or(q.Limit, outer.Limit), q.WithTies || outer.WithTies
	q.OrderBy, q.Locking = append(q.OrderBy, outer.OrderBy...), append(q.Locking, outer.Locking...)
}

// wrapsWith reports whether the query body at token i is a single query in parentheses that begins with WITH.
func wrapsWith(tokens []token.Token, i int) bool {
	for ; tokens[i].Kind == '('; i++ {
		switch tokens[min(int(tokens[i].Match)+1, len(tokens)-1)].Keyword {
		case token.UNION, token.INTERSECT, token.EXCEPT:
			return false
		}
		if tokens[i+1].Keyword == token.WITH {
			return true
		}
	}
	return false
}
