package expr

import (
	"math"

	"github.com/spanlite/spanlite/sql/types"
)

// Casts finds the user-defined casts that a statement can use.
type Casts interface {
	// Find returns the user-defined cast between two types, or nil if there is none.
	Find(from, to types.OID) *UserCast
}

// UserCast is a user-defined cast.
type UserCast struct {
	// Context is the least explicit context that permits the cast.
	Context types.CastContext
	// Apply returns the cast of e to a type.
	Apply func(e Expr, to *types.T, context types.CastContext) (Expr, error)
}

// userCast returns the user-defined cast between two types, or nil if there is none. It takes the place of the general conversions
// from and to text, even in a context that does not permit the cast.
func userCast(s *types.Settings, from, to *types.T) *UserCast {
	if s == nil || s.Casts == nil || from.OID == types.OIDUnknown {
		return nil
	}
	from, to = from.Basic(), to.Basic()
	if types.HasCast(from.OID, to.OID) {
		return nil
	}
	return s.Casts.(Casts).Find(from.OID, to.OID)
}

// Relabel returns e as an expression of another type. SameBits must be true for the two types.
func Relabel(e Expr, to *types.T) Expr {
	if fn := reinterpretations[[2]types.OID{e.Type().Form().OID, to.Form().OID}]; fn != nil {
		return &Call{Fn: fn, Args: []Expr{e}, T: to}
	}
	return &Cast{Arg: e, T: to, Implicit: true}
}

// SameBits reports whether the bits of each value of one type are a valid value of the other one.
func SameBits(a, b *types.T) bool {
	return sameValues(a, b) || reinterpretations[[2]types.OID{a.Form().OID, b.Form().OID}] != nil
}

// reinterpretations read the bits of an integer as a float, and the reverse. The keys are the source and the target type.
var reinterpretations = map[[2]types.OID]*Function{
	{types.OIDInt4, types.OIDFloat4}: reinterpret(types.Int4, types.Float4, func(d types.Datum) types.Datum {
		return types.NewFloat(float64(math.Float32frombits(uint32(d.Int()))))
	}),
	{types.OIDFloat4, types.OIDInt4}: reinterpret(types.Float4, types.Int4, func(d types.Datum) types.Datum {
		return types.NewInt(int64(int32(math.Float32bits(float32(d.Float())))))
	}),
	{types.OIDInt8, types.OIDFloat8}: reinterpret(types.Int8, types.Float8, func(d types.Datum) types.Datum {
		return types.NewFloat(math.Float64frombits(uint64(d.Int())))
	}),
	{types.OIDFloat8, types.OIDInt8}: reinterpret(types.Float8, types.Int8, func(d types.Datum) types.Datum {
		return types.NewInt(int64(math.Float64bits(d.Float())))
	}),
}

func reinterpret(from, to *types.T, fn func(types.Datum) types.Datum) *Function {
	return &Function{Name: to.Name + "_of_bits", Args: []*types.T{from}, Ret: to,
		Fn1: func(_ *EvalContext, d types.Datum) (types.Datum, error) { return fn(d), nil }}
}
