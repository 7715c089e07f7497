package bind

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// userAggregate finishes the call of a user-defined aggregate or window function. It checks the privilege to execute it, records the
// dependency, and resolves the aggregate's functions for the argument types.
func (b *binder) userAggregate(e *ast.FuncCall, c *expr.Call) error {
	if c.Fn.Extension != "" {
		return b.useExtension(e, c)
	}
	f, ok := c.Fn.Routine.(*catalog.Function)
	if !ok || f.Aggregate == nil && !f.Window {
		return nil
	}
	b.use(f.ID)
	if err := b.mayExecute(f); err != nil {
		return err
	}
	b.resolveCall(e, f.ID, b.cat.SchemaName(f.Schema))
	a := f.Aggregate
	switch {
	case a == nil:
		return nil
	case e.Over != nil && a.FinalModify != 'r':
		return sqlstate.New(sqlstate.FeatureNotSupported, "aggregate function %s does not support use as a window function", signatureOf(catalog.Name{Name: f.Name}, f))
	case a.Builtin != 0:
		c.Fn = b.pc.Registry.FunctionByOID(types.OID(a.Builtin))
		if c.Fn == nil {
			return storedtree.ErrNoObject(ast.OID(a.Builtin))
		}
		return nil
	}
	fn := *c.Fn
	plain, err := b.aggregateState(f, &a.AggregateState, 0, c)
	if err != nil {
		return err
	}
	c.Fn, fn.Agg, fn.Calls = &fn, plain.States, expr.TraitsOf(plain.Step, plain.Final)&(expr.MayWrite|expr.ReadsSnapshot|expr.SetsSequence)
	if e.Over != nil && a.Moving != nil && a.Moving.FinalModify == 'r' {
		moving, err := b.aggregateState(f, a.Moving, a.Inverse, c)
		if err != nil {
			return err
		}
		fn.MovingAgg = moving.States
	}
	return nil
}

// useMovingState makes a window aggregate use its functions for moving frames. As in PostgreSQL, the start of the frame must move, and
// the arguments must be neither volatile nor subqueries.
func useMovingState(item *plan.WindowItem) {
	c := item.Call.Call
	if c.Fn.MovingAgg == nil || ast.BoundKind(item.Frame.Start) == ast.UnboundedPreceding {
		return
	}
	repeatable := true
	item.Call.EachExpr(func(arg expr.Expr) {
		repeatable = repeatable && !expr.Has(arg, expr.Immovable)
	})
	if repeatable {
		c.Fn.Agg = c.Fn.MovingAgg // userAggregate has copied Fn
	}
}

// aggregateState resolves the functions of one state of the aggregate f for a call. inverse is 0 unless it is the moving state.
func (b *binder) aggregateState(f *catalog.Function, s *catalog.AggregateState, inverse catalog.ID, c *expr.Call) (*expr.UserAggregate, error) {
	args := lists.Map(c.Args, expr.Expr.Type)
	if len(args) != len(c.Fn.Args) {
		return nil, sqlstate.Unsupported("a call of aggregate %s with a variable number of arguments of any type", f.Name)
	}
	state, err := expr.ActualType(s.Type, f.InputTypes(), args)
	if err != nil {
		return nil, err
	}
	of := &expr.UserAggregate{Initial: expr.NewConst(state, types.Null)}
	params := expr.ParamsOf(append([]*types.T{state}, args...))
	if of.Step, of.Strict, err = b.callByID(f, s.Step, params); err != nil {
		return nil, err
	}
	if inverse != 0 {
		if of.Inverse, _, err = b.callByID(f, inverse, params); err != nil {
			return nil, err
		}
	}
	if s.Final != 0 {
		params = slices.Clone(params[:1])
		for _, t := range args {
			if s.FinalExtra {
				params = append(params, expr.NewConst(t, types.Null))
			}
		}
		if of.Final, _, err = b.callByID(f, s.Final, params); err != nil {
			return nil, err
		}
	}
	if s.HasInitial {
		of.Initial, err = expr.NewCast(b.s, expr.NewConst(types.Unknown, types.NewString(s.Initial)), state)
	}
	return of, err
}

// BindCall returns a call of the function of an operator class, with parameters of the given types. As in PostgreSQL, it needs no
// privilege.
func BindCall(ctx context.Context, pc *Context, id catalog.ID, args []*types.T) (expr.Expr, error) {
	call, _, err := newBinder(ctx, pc).callByID(nil, id, expr.ParamsOf(args))
	return call, err
}

// callByID returns the call of a function, or its inlined body, and whether the function is strict. If the function is part of an
// aggregate, the aggregate's owner must have the privilege to execute the function.
func (b *binder) callByID(of *catalog.Function, id catalog.ID, args []expr.Expr) (expr.Expr, bool, error) {
	fn := b.pc.Registry.FunctionByOID(types.OID(id))
	f, err := b.cat.FunctionByID(id)
	if err != nil {
		return nil, false, err
	}
	if f != nil {
		if !b.pc.Auth.Skips(MayExecute) && of != nil {
			if err := b.pc.Auth.MayExecute(f, of.OwnerID()); err != nil {
				return nil, false, err
			}
		}
		if fn, err = b.userFunction(f); err != nil {
			return nil, false, err
		}
	}
	if fn == nil {
		return nil, false, sqlstate.New(sqlstate.UndefinedFunction, "function with OID %d does not exist", id)
	}
	if fn.Kind != expr.ScalarFunction || len(fn.Args) != len(args) {
		return nil, false, sqlstate.New(sqlstate.InvalidFunctionDefinition, "function %s cannot be called with these arguments", fn.Name)
	}
	if altered, err := b.alteredFunction(fn); err != nil {
		return nil, false, err
	} else if altered != nil && !b.pc.Auth.Skips(MayExecute) && of != nil {
		if err := b.pc.Auth.MayExecute(altered, of.OwnerID()); err != nil {
			return nil, false, err
		}
	}
	c, err := expr.CallOf(b.s, fn, args)
	if err != nil || f == nil {
		return c, !fn.NotStrict, err
	}
	// The arguments stand for the state and the inputs, so anyCollated cannot tell their collations.
	collatable := slices.ContainsFunc(args, func(a expr.Expr) bool { return a.Type().CollationOf() != 0 })
	if !collatable || !b.md.HasCollations { // otherwise the body gets the collation from the call
		return b.inlineOrCall(f, c), f.Strict, nil
	}
	b.callsMayWrite = b.callsMayWrite || callMayWrite(b.cat, f)
	return c, f.Strict, nil
}

// FindFunction resolves a function name for the given argument types, which may be polymorphic. It also returns the result type.
func FindFunction(ctx context.Context, pc *Context, name ast.ObjectName, args []*types.T) (*expr.Function, *types.T, error) {
	b := newBinder(ctx, pc)
	var opt expr.CallOptions
	var err error
	if opt.Users, opt.UsersOnly, err = b.userFunctions(&ast.FuncCall{Name: name}); err != nil {
		return nil, nil, err
	}
	fn, err := pc.Registry.Find(name.Name, args, opt)
	if err != nil {
		if len(opt.Users) == 0 && b.pc.inPostgres(name.Name) &&
			len(pc.Registry.Functions(name.Name)) == 0 {
			err = sqlstate.Unsupported("function %s", name.Name)
		}
		err = b.callError(&ast.FuncCall{Name: name}, err)
		if e, ok := err.(*sqlstate.Error); ok {
			e.Hint = ""
		}
		return nil, nil, err
	}
	if slices.ContainsFunc(args, (*types.T).IsPolymorphic) {
		return fn, fn.Ret, nil // the call determines the result type
	}
	result, err := expr.ActualType(fn.Ret, fn.Args, args)
	return fn, result, err
}
