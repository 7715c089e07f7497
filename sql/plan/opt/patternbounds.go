package opt

import (
	"strings"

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
	switch match.Op.Strategy() {
	case "~~":
		return likeSargs(ord, cond, t, match.Args[1])
	case "~":
		if name, ok := exactPattern(match.Args[1]); ok && t.Family == types.FamString {
			return []sarg{{ord: ord, op: expr.CmpEQ, values: []expr.Expr{name}, cond: cond}}
		}
	}
	return nil
}

// likeSargs returns the bounds of column LIKE 'prefix%'.
func likeSargs(ord, cond int, t *types.T, pattern expr.Expr) []sarg {
	c, ok := pattern.(*expr.Const)
	if !ok || c.Value.IsNull() || t.Family != types.FamString {
		return nil
	}
	p := c.Value.Str()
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
	if len(prefix) == 0 {
		return nil
	}
	lo := expr.NewConst(types.Text, types.NewBytes(prefix))
	if exact {
		return []sarg{{ord: ord, op: expr.CmpEQ, values: []expr.Expr{lo}, cond: cond}}
	}
	out := []sarg{{ord: ord, op: expr.CmpGE, value: lo, cond: cond}}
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
