package expr

import "github.com/spanlite/spanlite/sql/types"

// This file has the constructors for built-in functions and operators, and for those of extensions. A new function is immutable and
// strict. The caller may then set Volatility and NotStrict.

// Func1 defines a function with one argument.
func Func1(name string, ret, a *types.T, f func(*EvalContext, types.Datum) (types.Datum, error)) *Function {
	return &Function{Name: name, Ret: ret, Args: []*types.T{a}, Fn1: f}
}

// Func2 defines a function with two arguments.
func Func2(name string, ret, a, b *types.T, f func(*EvalContext, types.Datum, types.Datum) (types.Datum, error)) *Function {
	return &Function{Name: name, Ret: ret, Args: []*types.T{a, b}, Fn2: f}
}

// FuncN defines a function with any number of arguments.
func FuncN(name string, ret *types.T, args []*types.T, f func(*EvalContext, []types.Datum) (types.Datum, error)) *Function {
	return FuncCall(name, ret, args, func(ec *EvalContext, _ *Call, a []types.Datum) (types.Datum, error) { return f(ec, a) })
}

// FuncCall defines a function that needs the resolved types of its call.
func FuncCall(name string, ret *types.T, args []*types.T, f func(*EvalContext, *Call, []types.Datum) (types.Datum, error)) *Function {
	return &Function{Name: name, Ret: ret, Args: args, FnN: f}
}

// SetFunc defines a function that returns a set.
func SetFunc(name string, ret *types.T, args []*types.T, f func(*EvalContext, *Call, []types.Datum) (SetIter, error)) *Function {
	return &Function{Name: name, Kind: SetFunction, Ret: ret, Args: args, Set: f}
}

// Nondeterministic marks f as a volatile function without side effects, such as random, and returns it.
func Nondeterministic(f *Function) *Function {
	f.Volatility, f.NoSideEffects = Volatile, true
	return f
}

// Infix defines an operator with two operands.
func Infix(name string, left, right, ret *types.T, f func(*EvalContext, types.Datum, types.Datum) (types.Datum, error)) *Operator {
	return &Operator{Name: name, Left: left, Right: right, Fn: Func2(name, ret, left, right, f)}
}

// Prefix defines an operator with one operand.
func Prefix(name string, right, ret *types.T, f func(*EvalContext, types.Datum) (types.Datum, error)) *Operator {
	return &Operator{Name: name, Right: right, Fn: Func1(name, ret, right, f)}
}

// OperatorFor defines an operator that calls a function with one or two arguments. commutator may be empty.
func OperatorFor(name, commutator string, f *Function) *Operator {
	o := &Operator{Name: name, Right: f.Args[len(f.Args)-1], Fn: f, Commutator: commutator}
	if len(f.Args) == 2 {
		o.Left = f.Args[0]
	}
	return o
}
