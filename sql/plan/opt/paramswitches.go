package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A switch is a test of parameters that decides the form of a condition or a sort key, as in $1 IS NULL OR customer = $1. The generic
// plan asks for its result. A plan for the answer has a constant instead, and still has the parameters elsewhere.

// switchResults has the result of a switch for each answer but 0, which means that its evaluation has failed.
var switchResults = [...]struct {
	value types.Datum
	text  string
}{1: {types.True, "true"}, 2: {types.False, "false"}, 3: {types.Null, "null"}}

// decided returns the result of a boolean expression if it is a switch with an answer. Otherwise it returns e.
func (s *asker) decided(e expr.Expr) expr.Expr {
	if !ofParams(e) || expr.Has(e, expr.CallsStable) {
		return e
	}
	a := s.ask(plan.Question{
		Key: expr.Key(e), Switch: true,
		Ask: func(ec *expr.EvalContext) plan.Answer {
			defer ec.Tentatively()()
			switch d, err := e.Eval(ec, nil); {
			case err != nil:
				return 0
			case d.IsNull():
				return 3
			case d.Bool():
				return 1
			}
			return 2
		},
		Describe: func(a plan.Answer) string {
			if test, ok := e.(*expr.IsNull); ok && plan.Is[*expr.Param](stripRelabel(test.Arg)) {
				if test.Not == switchResults[a].value.Bool() {
					return paramNames(e) + " is not null"
				}
				return paramNames(e) + " is null"
			}
			if plan.Is[*expr.Param](e) {
				return paramNames(e) + " is " + switchResults[a].text
			}
			return "a test of " + paramNames(e) + " is " + switchResults[a].text
		},
	})
	if a == 0 {
		return e
	}
	return expr.NewConst(types.Bool, switchResults[a].value)
}

// switched returns a folded expression without the parts that its switches turn off.
func (nz *normalizer) switched(e expr.Expr) expr.Expr {
	if !nz.hasParams {
		return e
	}
	if out := nz.replaceSwitches(e); out != e {
		return nz.fold(out)
	}
	return e
}

// replaceSwitches replaces the largest switches within e. It returns e itself if none has an answer.
func (nz *normalizer) replaceSwitches(e expr.Expr) expr.Expr {
	return expr.Transform(e, func(e expr.Expr) expr.Expr {
		switch x := e.(type) {
		case *expr.BoolOp:
			if x.Op == expr.Not || ofParams(e) {
				break
			}
			if args := plan.MapAll(x.Args, nz.params.decided); !slices.Equal(args, x.Args) {
				return &expr.BoolOp{Op: x.Op, Args: args}
			}
		case *expr.Case:
			if !ofParams(e) {
				return nz.switchCase(x)
			}
		case *expr.Coalesce:
			if !ofParams(e) {
				return nz.switchCoalesce(x)
			}
		}
		return e
	})
}

func (nz *normalizer) switchCase(e *expr.Case) expr.Expr {
	c := *e
	c.Whens = slices.Clone(e.Whens)
	for i, w := range e.Whens {
		test := w.Cond
		if e.Operand != nil {
			if !ofParams(e.Operand) || plan.Contains(test, plan.Is[*expr.Case]) {
				return e
			}
			test = expr.Transform(test, func(x expr.Expr) expr.Expr {
				if plan.Is[*expr.CaseOperand](x) {
					return e.Operand
				}
				return x
			})
		}
		if result := nz.params.decided(test); result != test {
			c.Whens[i].Cond = result
		}
	}
	if slices.Equal(c.Whens, e.Whens) {
		return e
	}
	if lists.All(c.Whens, func(w expr.When) bool { return plan.Is[*expr.Const](w.Cond) }) {
		c.Operand = nil
	}
	return &c
}

func (nz *normalizer) switchCoalesce(e *expr.Coalesce) expr.Expr {
	if e.T.Family == types.FamRecord { // IS NULL would test the fields
		return e
	}
	var kept []expr.Expr
	for _, arg := range e.Args {
		null, known := nz.params.decided(&expr.IsNull{Arg: arg}).(*expr.Const)
		if known && null.Value.Bool() {
			continue
		}
		if kept = append(kept, arg); known {
			break
		}
	}
	if len(kept) == len(e.Args) {
		return e
	}
	return &expr.Coalesce{Args: kept, T: e.T}
}

// switchKeys applies switched to the sort keys that a normalized node computes.
func (nz *normalizer) switchKeys(n plan.Node, keys []plan.SortKey) plan.Node {
	p, ok := n.(*plan.Project)
	if !ok || !nz.hasParams {
		return n
	}
	c := *p
	c.Items = slices.Clone(p.Items)
	for i, it := range c.Items {
		if slices.ContainsFunc(keys, func(k plan.SortKey) bool { return k.ID == it.ID }) {
			c.Items[i].Expr = nz.switched(it.Expr)
		}
	}
	return &c
}
