package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// dateComparisons rewrites the comparison of a date with a constant timestamp as a comparison of two dates. For example, the
// binder compares day < date '2000-01-01' + interval '1 year' as timestamps, but indexes and statistics on day contain dates.
func (nz *normalizer) dateComparisons(e expr.Expr) expr.Expr {
	if !nz.applies(rule.DateComparisons) {
		return e
	}
	switch e := e.(type) {
	case *expr.BoolOp:
		var args []expr.Expr
		for i, a := range e.Args {
			if r := nz.dateComparisons(a); r != a {
				if args == nil {
					args = append(args, e.Args...)
				}
				args[i] = r
			}
		}
		if args != nil {
			return &expr.BoolOp{Op: e.Op, Args: args}
		}
	case *expr.Call:
		if e.Op == nil || e.Op.Compare < expr.CmpLT {
			return e
		}
		day, at, op := e.Args[0], e.Args[1], e.Op.Compare
		if _, ok := day.(*expr.Const); ok {
			day, at, op = at, day, op.Commuted()
		}
		c, isCast := day.(*expr.Cast)
		k, isConst := at.(*expr.Const)
		if !isCast || !isConst || k.Value.IsNull() || c.T.OID != types.OIDTimestamp || c.Arg.Type().OID != types.OIDDate {
			return e
		}
		date := types.TimestampToDate(k.Value.Int())
		if midnight, err := types.DateToTimestamp(date); err != nil || midnight != k.Value.Int() {
			// The constant is later than midnight. So day < constant is also true for the date of the constant itself.
			switch op {
			case expr.CmpLT:
				op = expr.CmpLE
			case expr.CmpGE:
				op = expr.CmpGT
			}
		}
		if r, err := nz.cfg.Registry.Operator(nz.cfg.Eval.Settings, op.String(), c.Arg, expr.NewConst(types.Date, types.NewInt(date))); err == nil {
			return r
		}
	}
	return e
}

// localTimes returns the range of a date or a timestamp without time zone that follows from a comparison such as created > now(). The
// binder has converted the column to the type of the other side, which hides it from its index.
func (im *indexMatcher) localTimes(converted expr.Expr, op expr.CompareOp, other expr.Expr) (out impliedRange) {
	if out.of = localTimeOf(converted); out.of == nil || !im.applies(rule.DateComparisons) {
		return out
	}
	end := func(f *expr.Function) expr.Expr {
		return &expr.Call{Fn: f, T: out.of.Type().Basic(), Args: []expr.Expr{other}}
	}
	if op != expr.CmpLT && op != expr.CmpLE {
		out.lower = end(earliestLocal)
	}
	if op != expr.CmpGT && op != expr.CmpGE {
		out.upper = end(latestLocal)
	}
	return out
}

// localTimeOf returns the operand of a cast from date to timestamp, or from one of these to timestamptz. Otherwise it returns nil.
func localTimeOf(e expr.Expr) expr.Expr {
	c, ok := e.(*expr.Cast)
	if !ok || c.T.Typmod != -1 {
		return nil
	}
	from, to := c.Arg.Type().Basic().OID, c.T.OID
	if from == types.OIDDate && to == types.OIDTimestamp || (from == types.OIDDate || from == types.OIDTimestamp) && to == types.OIDTimestampTZ {
		return c.Arg
	}
	return nil
}

var earliestLocal, latestLocal = localBound("earliest_local", slices.Min), localBound("latest_local", slices.Max)

// localBound returns a function that converts a timestamp to the local time or date, depending on the type of its call. Where the offset
// of a time zone changes, local times have another order than their instants. So pick chooses among the offsets of the adjacent days.
func localBound(name string, pick func([]int64) int64) *expr.Function {
	convert := func(ec *expr.EvalContext, c *expr.Call, args []types.Datum) (types.Datum, error) {
		ts := args[0].Int()
		if c.Args[0].Type().Basic().OID == types.OIDTimestampTZ && !types.IsInfinite(ts) {
			var offsets [5]int64
			for i := range offsets {
				at := ts + int64(i-len(offsets)/2)*types.MicrosPerDay
				offsets[i] = types.ToLocal(at, ec.Settings.Location) - at
			}
			ts += pick(offsets[:])
		}
		if c.T.OID == types.OIDDate {
			ts = types.TimestampToDate(ts)
		}
		return types.NewInt(ts), nil
	}
	return &expr.Function{Name: name, Volatility: expr.Stable, FnN: convert}
}
