package collation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file applies the collations to expressions.

// top reports conflicts between the COLLATE clauses of an expression. Then it does the work of expr.
func (c *collations) top(e expr.Expr) expr.Expr {
	if e == nil {
		return nil
	}
	c.of(e)
	return c.expr(e)
}

// expr removes COLLATE clauses from an expression, and replaces comparisons that do not order by bytes.
func (c *collations) expr(e expr.Expr) expr.Expr {
	if c.err != nil || e == nil {
		return e
	}
	switch x := e.(type) {
	case *expr.Cast:
		if x.Collation != 0 || x.Column != nil {
			return c.expr(expr.ToKnown(c.Settings, x.Arg))
		}
	case *expr.Subquery:
		return c.subquery(x)
	}
	children := e.Children()
	if len(children) == 0 {
		return e
	}
	var s collation
	uses := e.OwnTraits().Any(expr.UsesCollation)
	if uses {
		s = c.inputs(e)
	} else if x, ok := e.(*expr.Case); ok {
		defer c.enter(x)()
	}
	out := make([]expr.Expr, len(children))
	changed := false
	for i, x := range children {
		out[i] = c.expr(x)
		changed = changed || out[i] != x
	}
	if changed {
		e = e.WithChildren(out)
	}
	switch x := e.(type) {
	case *expr.Call:
		return c.call(x, s)
	case *expr.MinMax:
		if recordIn(x.T) != nil {
			c.requireBytes(s, x.T, ordering)
		} else if x.T.CollationOf() != 0 {
			c.determined(s, "string comparison")
			if c.needsKey(s, x.T, ordering) {
				return c.decoded(x.WithChildren(plan.MapAll(x.Args, func(a expr.Expr) expr.Expr { return c.reversibleKey(a, s) })), x.T)
			}
		}
	case *expr.ScalarArray:
		if id := c.ofCall(x.Op.Fn, s); id != 0 {
			call := *x
			call.Collation = id
			e = &call
		} else if v, ok := c.variant(s); ok && x.Op.In(v) != x.Op {
			call := *x
			call.Op = x.Op.In(v)
			e = &call
		}
		if x.Left.Type().CollationOf() != 0 {
			c.determined(s, "string comparison")
			c.patterns(x.Op.Fn, s)
		}
		if op, use := x.Op.Compare, comparisonOf(x.Op.Compare); op != expr.CmpNone && c.needsKey(s, x.Left.Type(), use) {
			return c.built(c.Registry.NewScalarArray(c.Settings, op.String(), c.key(x.Left, s, use), c.key(x.Right, s, use), x.All))
		}
	case *expr.InList:
		if c.needsKey(s, x.Arg.Type(), equality) {
			return c.inList(x, s)
		}
	case *expr.IsDistinct:
		if x.Eq.Args[0].Type().CollationOf() != 0 {
			c.determined(s, "string comparison")
		}
		out := *x
		out.Eq = c.equalityCall(x.Eq, s)
		return &out
	case *expr.NullIf:
		params := expr.ParamsOf([]*types.T{x.Eq.Args[0].Type(), x.Eq.Args[1].Type()})
		eq := c.equalityCall(x.Eq.WithChildren(params).(*expr.Call), s)
		if eq.Args[0] != params[0] || eq.Fn == compareUndetermined { // it compares keys, but the result is the argument itself
			return &expr.NullIf{Eq: x.Eq, Test: eq}
		}
		return &expr.NullIf{Eq: eq.WithChildren(x.Eq.Args).(*expr.Call)}
	default:
		for i := 0; uses && i < len(out); i++ {
			c.requireBytes(s, out[i].Type(), ordering)
		}
	}
	return e
}

// variant returns the variant of functions that has the letters of a collation. ok is false if the functions themselves have them.
func (c *collations) variant(s collation) (v expr.Variant, ok bool) {
	l := c.Catalog.CollationByID(catalog.ID(s.id))
	v, ok = expr.AlphabetVariants[l.Alphabet()]
	return v, ok && s.strength != conflictingCollations
}

// ofCall returns expr.Call.Collation for a call of f whose arguments have the collation s.
func (c *collations) ofCall(f *expr.Function, s collation) types.OID {
	if f.Routine == nil || s.strength == conflictingCollations || s.id <= types.CollationDefault {
		return 0
	}
	return s.id
}

func (c *collations) call(x *expr.Call, s collation) expr.Expr {
	if id := c.ofCall(x.Fn, s); id != 0 {
		call := *x
		call.Collation = id
		x = &call
	}
	if len(x.Args) == 0 || x.Args[0].Type().CollationOf() == 0 && recordIn(x.Args[0].Type()) == nil && !isJSONB(x.Args[0].Type()) {
		return x
	}
	op := x.Fn.Compares
	if x.Op != nil {
		op = cmp.Or(x.Op.Compare, op)
	}
	if op == expr.CmpNone {
		return c.applied(x, s)
	}
	t := x.Args[0].Type()
	if t.CollationOf() != 0 && s.undetermined() {
		return &expr.Call{Fn: compareUndetermined, Args: x.Args, T: x.T}
	}
	use := comparisonOf(op)
	if !c.needsKey(s, t, use) {
		return x
	}
	return c.built(c.Registry.Operator(c.Settings, op.String(), c.key(x.Args[0], s, use), c.key(x.Args[1], s, use)))
}

// compareUndetermined replaces a comparison of texts without a collation. As in PostgreSQL, it fails only when it gets two values.
var compareUndetermined = &expr.Function{Name: "spanlite_compare_undetermined", Args: []*types.T{types.Text, types.Text}, Ret: types.Bool,
	Fn2: func(*expr.EvalContext, types.Datum, types.Datum) (types.Datum, error) {
		return types.Null, errUndetermined("string comparison")
	}}

// applied applies a collation to a call that is not a comparison.
func (c *collations) applied(x *expr.Call, s collation) expr.Expr {
	use := x.Fn.UsesCollation
	if (use == expr.MatchesLike || use == expr.SearchesText) && x.Fn.InLocale != "" && c.nondeterministic(s) {
		return c.function(x.Fn.InLocale, append(slices.Clip(x.Args), c.localeOf(s))...)
	}
	if k, ok := x.Args[min(1, len(x.Args)-1)].(*expr.Const); !ok || !k.Value.IsNull() || x.Op != nil { // NULL separates characters
		c.patterns(x.Fn, s)
	}
	switch {
	case use == expr.ConvertsCase:
		c.determined(s, fmt.Sprintf("%s() function", x.Fn.Name))
	case use == expr.MatchesElements, use == expr.OrdersElements: // only the first two arguments are compared
		if use := comparison(use == expr.OrdersElements); c.needsKey(s, x.Args[0].Type(), use) {
			return x.WithChildren(append([]expr.Expr{c.key(x.Args[0], s, use), c.key(x.Args[1], s, use)}, x.Args[2:]...))
		}
	case (use == expr.SortsElements || use == expr.EditsElements) && recordIn(x.T) != nil:
		c.requireBytes(s, x.T, use == expr.SortsElements)
	case use == expr.SortsElements && x.T.CollationOf() != 0:
		c.determined(s, "string comparison")
	case use == expr.NamesCollation && s.id != 0 && s.strength != conflictingCollations:
		return expr.NewConst(types.Text, types.NewString(quote.Ident(c.name(s.id))))
	}
	if v, ok := c.variant(s); ok && x.Fn.In(v) != x.Fn {
		return x.In(v)
	}
	l := c.Catalog.CollationByID(catalog.ID(s.id))
	casing, cased := l.Casing()
	if c.err == nil && use == expr.ConvertsCase && cased {
		return c.function(x.Fn.InLocale, x.Args[0], expr.NewConst(types.Text, types.NewString(casing)))
	}
	if c.err != nil || !c.order(s.id).ICU {
		return x
	}
	locale := c.localeOf(s)
	switch {
	case use == expr.SortsElements, use == expr.EditsElements && c.nondeterministic(s):
		return c.function(x.Fn.InLocale, append(slices.Clip(x.Args), locale)...)
	case (use == expr.MatchesILike || use == expr.MatchesNotILike) && x.Args[0].Type().Family == types.FamString &&
		cased && (s.id != types.CollationDefault || l.HasOwnCases()):
		// ILIKE converts to lower case by the rules of the language. Indexes serve only the plain operator.
		like := map[expr.CollationUse]string{expr.MatchesILike: "~~", expr.MatchesNotILike: "!~~"}[use]
		return c.built(c.Registry.Operator(c.Settings, like, c.function("spanlite_lower", x.Args[0], locale), c.function("spanlite_lower", x.Args[1], locale)))
	}
	return x
}

// equalityCall returns an equality comparison that IS DISTINCT FROM or NULLIF contains.
func (c *collations) equalityCall(eq *expr.Call, s collation) *expr.Call {
	if out, ok := c.call(eq, s).(*expr.Call); ok {
		return out
	}
	return eq
}

// patterns reports an error if an operator or function searches texts in a way that the collation does not permit.
func (c *collations) patterns(f *expr.Function, s collation) {
	what := ""
	switch f.UsesCollation {
	case expr.MatchesLike:
		c.determined(s, "LIKE")
		what = "LIKE"
	case expr.MatchesILike, expr.MatchesNotILike:
		c.determined(s, "ILIKE")
		what = "ILIKE"
	case expr.MatchesRegexp:
		c.determined(s, "regular expression")
		what = "regular expressions"
	case expr.SearchesRegexp:
		what = "regular expressions"
	case expr.SearchesText:
		what = "substring searches"
	}
	if what != "" && c.nondeterministic(s) {
		c.fail(sqlstate.New(sqlstate.FeatureNotSupported, "nondeterministic collations are not supported for %s", what), ast.NoPos)
	}
}

// inList compares a key with the keys of the constants in an IN list.
func (c *collations) inList(x *expr.InList, s collation) expr.Expr {
	keys := make([]types.Datum, len(x.List))
	for i, d := range x.List {
		var err error
		if keys[i], err = c.key(expr.NewConst(x.ElemT, d), s, equality).Eval(c.Eval, nil); err != nil {
			return c.built(x, err)
		}
	}
	return expr.NewInList(c.key(x.Arg, s, equality), keys, x.HasNull, x.Not)
}

// built returns e, or notes the error.
func (c *collations) built(e expr.Expr, err error) expr.Expr {
	if err != nil && c.err == nil {
		c.err = err
	}
	return e
}

func (c *collations) function(name string, args ...expr.Expr) expr.Expr {
	x, err := c.Registry.Call(c.Settings, name, args, expr.CallOptions{})
	if err != nil {
		x = args[0]
	}
	return c.built(x, err)
}

func (c *collations) subquery(x *expr.Subquery) expr.Expr {
	sp := x.Plan.(*plan.Subplan)
	changed := c.subplans[sp]
	if changed == nil {
		changed = new(plan.Subplan)
		*changed = *sp
		c.subplans[sp] = changed
		changed.Root = c.node(sp.Root)
	}
	out := *x
	out.Plan, out.Test = changed, c.expr(x.Test)
	return &out
}
