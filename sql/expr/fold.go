package expr

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Fold replaces constant parts of e by their values. It also drops operands and CASE branches that constants make irrelevant. If
// evaluating a part fails, the part stays and failed is set; ConstantError returns the error. A part also stays if its value is
// much larger than its text, as in repeat('x', 100000000), because plans are cached.
//
// Fold returns an error only after a cancellation, or if a part that stays has exceeded the stack depth. The caller must then not evaluate the part again:
// a function that calls itself would repeat the attempt on each level, which takes exponential time.
func Fold(ec *EvalContext, e Expr) (folded Expr, failed bool, err error) {
	defer ec.Tentatively()()
	large := false
	var tooDeep map[Expr]error
	folded = Transform(e, func(e Expr) Expr {
		switch e := e.(type) {
		case *BoolOp:
			return foldBool(e)
		case *Case:
			if s := foldCase(ec, e); s != nil {
				return s
			}
		case *Coalesce:
			return foldCoalesce(e)
		case *FieldSelect:
			if row, ok := e.Arg.(*RowExpr); ok && e.T.CollationOf() == 0 { // a selected text can have another collation than its expression
				return row.Fields[e.Index]
			}
		}
		if !foldable(e) {
			return e
		}
		d, err := e.Eval(ec, nil)
		if err != nil {
			failed = true
			if sqlstate.CodeOf(err) == sqlstate.StatementTooComplex {
				if tooDeep == nil {
					tooDeep = map[Expr]error{}
				}
				tooDeep[e] = err
			}
			return e
		}
		c := &Const{T: e.Type()}
		if size := d.Size(); size > foldedBytes {
			// The value may be part of an operation with a small result, as in length(repeat('x', 100000000)).
			c.Value, c.madeBy, large = d, e, true
		} else {
			c.Value = d.Clone()
		}
		return c
	})
	if tooDeep != nil {
		Walk(folded, func(e Expr) bool {
			err = cmp.Or(err, tooDeep[e])
			return err == nil
		})
	}
	if failed && err == nil {
		err = ec.Canceled()
	}
	if large {
		folded = unfoldLarge(folded)
	}
	return folded, failed, err
}

const (
	// foldedBytes is the size up to which a plan always keeps a value.
	foldedBytes = 1 << 10
	// foldedFactor is the maximum ratio of the size of a value in a plan to that of its literals. Array elements take about
	// twelve times the memory of their text.
	foldedFactor = 20
)

// unfoldLarge restores the operations whose values are too large for a plan.
func unfoldLarge(e Expr) Expr {
	return Transform(e, func(e Expr) Expr {
		c, ok := e.(*Const)
		if !ok || c.madeBy == nil || c.Value.Size() <= foldedFactor*literalBytes(c.madeBy) {
			return e
		}
		switch e := unfoldLarge(c.madeBy).(type) {
		case *Call:
			n := *e
			n.large = true
			return &n
		case *Cast:
			n := *e
			n.large = true
			return &n
		default:
			return e
		}
	})
}

// literalBytes returns the total size of the literals in an expression.
func literalBytes(e Expr) (n int64) {
	Walk(e, func(e Expr) bool {
		if c, ok := e.(*Const); ok {
			if c.madeBy != nil {
				n += literalBytes(c.madeBy)
			} else {
				n += c.Value.Size()
			}
		}
		return true
	})
	return n
}

// foldable reports whether e is an immutable operation on constants, so that it can be evaluated once.
func foldable(e Expr) bool {
	switch e := e.(type) {
	case *Const, *BoolOp, *RowExpr, *Deferred: // their users look at their form
		return false
	case *Call:
		if e.large {
			return false
		}
	case *Cast:
		if e.large {
			return false
		}
	}
	return !e.OwnTraits().Any(PerExecution|ReadsCaseOperand|NotScalar) && !slices.ContainsFunc(e.Children(), func(c Expr) bool {
		_, ok := c.(*Const)
		return !ok
	})
}

// ConstantError returns the error of an operation on constants that always fails, such as 1/0. Otherwise it returns nil.
func ConstantError(ec *EvalContext, e Expr) error {
	if !foldable(e) {
		return nil
	}
	defer ec.Tentatively()()
	_, err := e.Eval(ec, nil)
	if code := sqlstate.CodeOf(err); code == sqlstate.InternalError || code == sqlstate.NoActiveSQLTransaction || code.Transient() {
		return nil // may succeed at execution, with a callback, more memory or more time
	}
	return err
}

// foldCase drops branches whose condition is never true, and branches after one whose condition is always true. It returns nil if
// nothing changes.
func foldCase(ec *EvalContext, e *Case) Expr {
	if e.Operand != nil {
		if _, ok := e.Operand.(*Const); !ok {
			return nil
		}
	}
	kept, otherwise, decided := make([]When, 0, len(e.Whens)), e.Else, false
	for _, w := range e.Whens {
		chosen, constant := w.Cond.(*Const)
		if !constant && e.Operand != nil && !Has(w.Cond, PerExecution) {
			test := &Case{Operand: e.Operand, Whens: []When{{Cond: w.Cond, Result: &Const{T: types.Bool, Value: types.NewBool(true)}}}, T: types.Bool}
			if d, err := test.Eval(ec, nil); err == nil {
				chosen, constant = &Const{T: types.Bool, Value: d}, true
			}
		}
		if !constant {
			kept = append(kept, w)
			continue
		}
		decided = true
		if chosen.Value.Bool() {
			otherwise = w.Result
			break
		}
	}
	switch {
	case !decided:
		return nil
	case len(kept) > 0:
		return &Case{Operand: e.Operand, Whens: kept, Else: otherwise, T: e.T}
	case otherwise == nil:
		return &Const{T: e.T}
	}
	return otherwise
}

// foldCoalesce drops NULLs and all arguments after a constant.
func foldCoalesce(e *Coalesce) Expr {
	kept := e.Args[:0:0]
	for _, a := range e.Args {
		c, constant := a.(*Const)
		if constant && c.Value.IsNull() {
			continue
		}
		if kept = append(kept, a); constant {
			break
		}
	}
	switch len(kept) {
	case 0:
		return &Const{T: e.T}
	case 1:
		return kept[0]
	case len(e.Args):
		return e
	}
	return &Coalesce{Args: kept, T: e.T}
}

// foldBool drops constant operands that do not affect the result. If a constant operand determines the result, it returns that.
func foldBool(e *BoolOp) Expr {
	if e.Op == Not {
		if c, ok := e.Args[0].(*Const); ok {
			if c.Value.IsNull() {
				return &Const{T: types.Bool}
			}
			return &Const{T: types.Bool, Value: types.NewBool(!c.Value.Bool())}
		}
		return e
	}
	decides := e.Op == Or
	kept := e.Args[:0:0]
	for _, a := range e.Args {
		if c, ok := a.(*Const); ok && !c.Value.IsNull() {
			if c.Value.Bool() == decides {
				return &Const{T: types.Bool, Value: types.NewBool(decides)}
			}
			continue
		}
		kept = append(kept, a)
	}
	switch len(kept) {
	case 0:
		return &Const{T: types.Bool, Value: types.NewBool(!decides)}
	case 1:
		return kept[0]
	case len(e.Args):
		return e
	}
	return &BoolOp{Op: e.Op, Args: kept}
}
