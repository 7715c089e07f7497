package opt

import (
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// patternSargs returns the search arguments for a condition that matches a column with a pattern. cond is the index of the
// condition.
func (im *indexMatcher) patternSargs(match *expr.Call, ord, cond int, t *types.T) []sarg {
	if !im.applies(rule.PatternBounds) {
		return nil
	}
	if match.Fn.TestsPrefix {
		im.est.askPrefix(match.Args[1], func(p string) bool { return p != "" })
		if p, ok := constText(match.Args[1]); ok && t.Family == types.FamString {
			return prefixSargs(ord, cond, []byte(p))
		}
	}
	if match.Op == nil {
		return nil
	}
	switch match.Op.Strategy() {
	case "~~":
		im.est.askPrefix(match.Args[1], func(p string) bool { return p != "" && p[0] != '%' && p[0] != '_' })
		return likeSargs(ord, cond, t, match.Args[1])
	case "~":
		im.est.askPrefix(match.Args[1], func(p string) bool { return strings.HasPrefix(p, "^") })
		if name, ok := exactPattern(match.Args[1]); ok && t.Family == types.FamString {
			return []sarg{{ord: ord, op: expr.CmpEQ, values: []expr.Expr{name}, cond: cond}}
		}
		if p, ok := constText(match.Args[1]); ok && t.Family == types.FamString {
			return prefixSargs(ord, cond, regexpPrefix(p))
		}
	}
	return nil
}

// constText returns the value of a constant text that is not NULL.
func constText(e expr.Expr) (string, bool) {
	c, ok := e.(*expr.Const)
	if !ok || c.Value.IsNull() || c.T.Family != types.FamString {
		return "", false
	}
	return c.Value.Str(), true
}

// regexpPrefix returns a prefix of all texts that a regular expression such as ^abc.* matches. It may be empty.
func regexpPrefix(pattern string) (prefix []byte) {
	rest, anchored := strings.CutPrefix(pattern, "^")
	if !anchored || strings.Contains(rest, "|") || strings.Contains(rest, "(?#") { // a comment can hide a quantifier
		return nil
	}
	const special = `\.[](){}*+?|^$`
	for rest != "" {
		if len(rest) > 1 && rest[0] == '\\' && strings.IndexByte(special+"-/@_ ", rest[1]) >= 0 {
			rest = rest[1:]
		} else if strings.IndexByte(special, rest[0]) >= 0 {
			break
		}
		_, size := utf8.DecodeRuneInString(rest)
		if size < len(rest) && strings.IndexByte("*?{", rest[size]) >= 0 {
			break // the character is optional
		}
		prefix, rest = append(prefix, rest[:size]...), rest[size:]
	}
	return prefix
}

// likeSargs returns the bounds of column LIKE 'prefix%'.
func likeSargs(ord, cond int, t *types.T, pattern expr.Expr) []sarg {
	p, ok := constText(pattern)
	if !ok || t.Family != types.FamString {
		return nil
	}
	prefix := make([]byte, 0, len(p))
	exact := true
scan:
	for i := 0; i < len(p); i++ {
		switch p[i] {
		case '%', '_':
			exact = false
			break scan
		case '\\':
			i++
			if i == len(p) {
				return nil
			}
		}
		prefix = append(prefix, p[i])
	}
	if exact && len(prefix) > 0 {
		return []sarg{{ord: ord, op: expr.CmpEQ, values: []expr.Expr{expr.NewConst(types.Text, types.NewBytes(prefix))}, cond: cond}}
	}
	return prefixSargs(ord, cond, prefix)
}

// prefixSargs returns the bounds of the texts that begin with a prefix.
func prefixSargs(ord, cond int, prefix []byte) []sarg {
	if len(prefix) == 0 {
		return nil
	}
	out := []sarg{{ord: ord, op: expr.CmpGE, value: expr.NewConst(types.Text, types.NewBytes(prefix)), cond: cond}}
	end := append([]byte(nil), prefix...)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) > 0 {
		end[len(end)-1]++
		out = append(out, sarg{ord: ord, op: expr.CmpLT, value: expr.NewConst(types.Text, types.NewBytes(end)), cond: cond})
	}
	return out
}

// exactPattern returns the only text that a regular expression such as ^(name)$ matches. psql uses such patterns to find objects
// by name.
func exactPattern(pattern expr.Expr) (expr.Expr, bool) {
	c, ok := pattern.(*expr.Const)
	if !ok || c.Value.IsNull() {
		return nil, false
	}
	p := c.Value.Str()
	body, opened := strings.CutPrefix(p, "^")
	body, closed := strings.CutSuffix(body, "$")
	if strings.HasPrefix(body, "(") && strings.HasSuffix(body, ")") {
		body = body[1 : len(body)-1]
	}
	if !opened || !closed || body == "" || strings.ContainsAny(body, `\.[](){}*+?|^$`) {
		return nil, false
	}
	return expr.NewConst(types.Text, types.NewString(body)), true
}
