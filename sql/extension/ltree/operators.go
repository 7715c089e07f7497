package ltree

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// predicate is a condition on two values.
type predicate func(ec *expr.EvalContext, a, b types.Datum) (bool, error)

func isAncestor(ec *expr.EvalContext, a, b types.Datum) (bool, error) {
	return pathOf(a).isAncestorOf(pathOf(b)), ec.Step(len(a.Str()) / bytesPerStep)
}

func isDescendant(ec *expr.EvalContext, a, b types.Datum) (bool, error) { return isAncestor(ec, b, a) }

func matches(ec *expr.EvalContext, p, q types.Datum) (bool, error) {
	if err := ec.Step(len(p.Str())); err != nil {
		return false, err
	}
	return pathOf(p).matches(pattern(q.Str()), ec.Meter)
}

func satisfies(ec *expr.EvalContext, p, q types.Datum) (bool, error) {
	return pathOf(p).satisfies(q.Bytes(), ec.Meter)
}

func (holds predicate) swapped() predicate {
	return func(ec *expr.EvalContext, a, b types.Datum) (bool, error) { return holds(ec, b, a) }
}

// first returns the first element a of an array for which holds(a, b) is true, or NULL.
func (holds predicate) first(ec *expr.EvalContext, array, b types.Datum) (types.Datum, error) {
	elems, err := elements(ec, array)
	if err != nil {
		return types.Null, err
	}
	for _, a := range elems {
		if ok, err := holds(ec, a, b); ok || err != nil {
			return a, err
		}
	}
	return types.Null, nil
}

// anyLeft returns a predicate whose left operand is an array. It is true if holds is true for some element.
func (holds predicate) anyLeft() predicate {
	return func(ec *expr.EvalContext, array, b types.Datum) (bool, error) {
		a, err := holds.first(ec, array, b)
		return !a.IsNull(), err
	}
}

// anyRight is like anyLeft for the right operand.
func (holds predicate) anyRight() predicate { return holds.swapped().anyLeft().swapped() }

func (holds predicate) eval(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
	ok, err := holds(ec, a, b)
	return types.NewBool(ok), err
}

// elements returns the elements of an array, which must have one dimension and no NULL.
func elements(ec *expr.EvalContext, array types.Datum) ([]types.Datum, error) {
	a := array.Array()
	switch {
	case len(a.Dims) > 1:
		return nil, sqlstate.New(sqlstate.ArraySubscriptError, "array must be one-dimensional")
	case slices.ContainsFunc(a.Elems, types.Datum.IsNull):
		return nil, sqlstate.New(sqlstate.NullValueNotAllowed, "array must not contain nulls")
	}
	return a.Elems, ec.Step(len(a.Elems))
}

func operators() []*expr.Operator {
	paths, patterns := types.ArrayOf(pathType), types.ArrayOf(patternType)
	var ops []*expr.Operator
	for _, c := range []struct {
		left, right            *types.T
		holds                  predicate
		name, function         string
		commuted, commutedFunc string
	}{
		{pathType, pathType, isAncestor, "@>", "ltree_isparent", "<@", "ltree_risparent"},
		{pathType, patternType, matches, "~", "ltq_regex", "~", "ltq_rregex"},
		{pathType, patterns, predicate(matches).anyRight(), "?", "lt_q_regex", "?", "lt_q_rregex"},
		{pathType, textQueryType, satisfies, "@", "ltxtq_exec", "@", "ltxtq_rexec"},
		{paths, pathType, predicate(isAncestor).anyLeft(), "@>", "_ltree_isparent", "<@", "_ltree_r_isparent"},
		{paths, pathType, predicate(isDescendant).anyLeft(), "<@", "_ltree_risparent", "@>", "_ltree_r_risparent"},
		{paths, patternType, predicate(matches).anyLeft(), "~", "_ltq_regex", "~", "_ltq_rregex"},
		{paths, patterns, predicate(matches).anyLeft().anyRight(), "?", "_lt_q_regex", "?", "_lt_q_rregex"},
		{paths, textQueryType, predicate(satisfies).anyLeft(), "@", "_ltxtq_exec", "@", "_ltxtq_rexec"},
	} {
		f := expr.Func2(c.function, types.Bool, c.left, c.right, c.holds.eval)
		g := expr.Func2(c.commutedFunc, types.Bool, c.right, c.left, c.holds.swapped().eval)
		for _, prefix := range []string{"", "^"} { // the operators with ^ use no index
			ops = append(ops, expr.OperatorFor(prefix+c.name, prefix+c.commuted, f), expr.OperatorFor(prefix+c.commuted, prefix+c.name, g))
		}
	}
	return append(ops,
		expr.OperatorFor("?@>", "", expr.Func2("_ltree_extract_isparent", pathType, paths, pathType, predicate(isAncestor).first)),
		expr.OperatorFor("?<@", "", expr.Func2("_ltree_extract_risparent", pathType, paths, pathType, predicate(isDescendant).first)),
		expr.OperatorFor("?~", "", expr.Func2("_ltq_extract_regex", pathType, paths, patternType, predicate(matches).first)),
		expr.OperatorFor("?@", "", expr.Func2("_ltxtq_extract_exec", pathType, paths, textQueryType, predicate(satisfies).first)),
		expr.OperatorFor("||", "", expr.Func2("ltree_addltree", pathType, pathType, pathType, concat)),
		expr.OperatorFor("||", "", expr.Func2("ltree_addtext", pathType, pathType, types.Text, appendLabels)),
		expr.OperatorFor("||", "", expr.Func2("ltree_textadd", pathType, types.Text, pathType, prependLabels)))
}

func concat(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
	p, err := pathOf(a).concat(pathOf(b), ec.Meter)
	return p.datum(), err
}

func appendLabels(ec *expr.EvalContext, p, text types.Datum) (types.Datum, error) {
	q, err := textToPath(ec, text)
	if err != nil {
		return types.Null, err
	}
	return concat(ec, p, q)
}

func prependLabels(ec *expr.EvalContext, text, q types.Datum) (types.Datum, error) {
	p, err := textToPath(ec, text)
	if err != nil {
		return types.Null, err
	}
	return concat(ec, p, q)
}
