package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// rowBounds returns the bounds that follow from a comparison of rows. The binder replaces (a, b) > (1, 2) by
// a > 1 OR a = 1 AND b > 2, and applications write such conditions themselves to continue a list after its last row. The result
// is a >= 1, with b >= 2 in sarg.more. comparison returns the search argument for a comparison, with its value in sarg.value.
func (im *indexMatcher) rowBounds(rel *plan.Relation, or *expr.BoolOp, comparison func(expr.Expr) (sarg, bool)) (out []sarg) {
	for _, dir := range [...][2]expr.CompareOp{{expr.CmpGT, expr.CmpGE}, {expr.CmpLT, expr.CmpLE}} {
		var row []sarg
		sides := sidesOf(or)
		for len(sides) > 0 {
			s, tied, ok := im.leadingBound(rel, sides, dir[0], dir[1], comparison)
			if !ok {
				break
			}
			row, sides = append(row, s), tied
		}
		if len(row) > 0 {
			row[0].more, row[0].strict = row[1:], len(sides) == 0
			out = append(out, row[0])
		}
	}
	return out
}

// sidesOf returns the conjuncts of each side of an OR.
func sidesOf(or expr.Expr) (sides [][]expr.Expr) {
	for _, side := range disjuncts(or) {
		sides = append(sides, expr.Conjuncts(side))
	}
	return sides
}

// leadingBound finds a bound such as a >= 1 that each side of an OR implies. beyond is > or <, and from is >= or <=. Rows with a = 1
// must satisfy one of the sides in tied. A side without conjuncts is always true.
func (im *indexMatcher) leadingBound(
	rel *plan.Relation, sides [][]expr.Expr, beyond, from expr.CompareOp, comparison func(expr.Expr) (sarg, bool),
) (bound sarg, tied [][]expr.Expr, ok bool) {
candidates:
	for _, c := range sides[0] {
		if bound, ok = comparison(c); !ok {
			continue
		}
		value, ranges := expr.Key(bound.value), false
		tied = nil
		for _, side := range sides {
			var s sarg
			at := slices.IndexFunc(side, func(c expr.Expr) bool {
				s, ok = comparison(c)
				if ok && s.op == expr.CmpEQ && im.equalsKey(rel, &s, &bound) {
					return true
				}
				return ok && s.ord == bound.ord && (s.op == beyond || s.op == from || s.op == expr.CmpEQ) && expr.Key(s.value) == value
			})
			if at < 0 {
				continue candidates
			}
			ranges = ranges || s.op != expr.CmpEQ
			switch rest := slices.Delete(slices.Clone(side), at, at+1); {
			case s.op == beyond:
			case len(rest) == 1:
				tied = append(tied, sidesOf(rest[0])...)
			default:
				tied = append(tied, rest)
			}
		}
		if ranges {
			bound.op, bound.exact = from, false
			return bound, tied, true
		}
	}
	return sarg{}, nil, false
}

// extendEnd makes a row of the end of a range on column col of an index. It does so if s compares rows from the same value, and
// as far as the index has the same columns in one direction.
func (im *indexMatcher) extendEnd(end *plan.RangeEnd, rel *plan.Relation, x *catalog.Index, col int, s *sarg) {
	if len(s.more) == 0 || !end.Inclusive || end.More != nil || expr.Key(end.Expr) != expr.Key(boundOf(&x.Columns[col], s.value)) {
		return
	}
	for i, next := range s.more {
		at := col + 1 + i
		if at == len(x.Columns) || x.Columns[at].Desc != x.Columns[col].Desc {
			return
		}
		if ord, ok := im.orderOrd(rel, x, at); !ok || ord != next.ord {
			return
		}
		value := boundOf(&x.Columns[at], next.value)
		if value == nil {
			return
		}
		end.More = append(end.More, value)
	}
	end.Inclusive = !s.strict
}
