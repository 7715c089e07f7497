package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// transitiveConditions derives b = 1 from a = b and a = 1. It returns only the new conditions.
func (nz *normalizer) transitiveConditions(conds []expr.Expr) []expr.Expr {
	if !nz.applies(rule.TransitiveConditions) {
		return nil
	}
	have := map[string]bool{}
	for _, e := range conds {
		have[expr.Key(e)] = true
	}
	var out []expr.Expr
	for changed := true; changed; {
		changed = false
		all := append(conds[:len(conds):len(conds)], out...)
		for _, e := range all {
			a, b, ok := equality(e)
			if !ok {
				continue
			}
			for _, k := range all {
				id, ok := constraint(k)
				if !ok || id != a && id != b {
					continue
				}
				to := b
				if id == b {
					to = a
				}
				d := nz.withColumn(k, id, to)
				if key := expr.Key(d); !have[key] {
					have[key] = true
					out = append(out, d)
					changed = true
				}
			}
		}
	}
	return out
}

// withColumn returns e with the column to instead of from.
func (nz *normalizer) withColumn(e expr.Expr, from, to plan.ColID) expr.Expr {
	return plan.Substitute(e, func(id plan.ColID) expr.Expr {
		if id == from {
			return nz.md.Ref(to)
		}
		return nil
	})
}

// equality returns the columns of a condition a = b.
func equality(e expr.Expr) (a, b plan.ColID, ok bool) {
	c, isEquality := plan.Equality(e)
	if !isEquality {
		return 0, 0, false
	}
	l, lok := c.Args[0].(*expr.ColumnRef)
	r, rok := c.Args[1].(*expr.ColumnRef)
	if !lok || !rok || !l.T.Same(r.T) {
		return 0, 0, false
	}
	return plan.ColID(l.Ordinal), plan.ColID(r.Ordinal), true
}

// constraint returns the column that e compares with a value, if this value does not depend on the row.
func constraint(e expr.Expr) (plan.ColID, bool) {
	var arg expr.Expr
	switch e := e.(type) {
	case *expr.Call:
		if e.Op == nil || e.Op.Compare == expr.CmpNone || e.Op.Compare == expr.CmpNE {
			return 0, false
		}
		arg = e.Args[0]
		other := e.Args[1]
		if _, ok := arg.(*expr.ColumnRef); !ok {
			arg, other = other, arg
		}
		if !expr.IsRowIndependent(other) {
			return 0, false
		}
	case *expr.InList:
		if e.Not {
			return 0, false
		}
		arg = e.Arg
	case *expr.ScalarArray:
		if e.All || !expr.IsRowIndependent(e.Right) {
			return 0, false
		}
		arg = e.Left
	default:
		return 0, false
	}
	ref, ok := arg.(*expr.ColumnRef)
	if !ok {
		return 0, false
	}
	return plan.ColID(ref.Ordinal), true
}
