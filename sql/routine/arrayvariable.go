package routine

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// Arrays are immutable, so a loop that fills one would copy it for each element. A variable therefore keeps the memory of an array that
// it has built. It may always append there, because no other array includes the spare capacity. It may replace an element only while nobody
// else has the array.

// shareArrays is called when the values of the variables go to code that may keep them.
func (x *interpreter) shareArrays() {
	for i := range x.vars {
		x.vars[i].shared = true
	}
}

// plainArray returns the value of v if it is an array with elements, and needs no check as a whole.
func (v *variable) plainArray() *types.Array {
	if v.value.Family() != types.FamArray || v.constant || v.outdated || v.t.IsDomain() || v.t.Elem == nil || len(v.value.Array().Dims) == 0 {
		return nil
	}
	return v.value.Array()
}

// subscript is an evaluated subscript. lower has a type only for a slice.
type subscript struct{ lower, upper expr.Const }

func (s subscript) isSlice() bool { return s.lower.T != nil }

// indexOf returns subscripts as expressions.
func indexOf(list []subscript) []expr.SubscriptIndex {
	index := make([]expr.SubscriptIndex, len(list))
	for i, s := range list {
		if index[i].Upper = &s.upper; s.isSlice() {
			index[i].Lower, index[i].Slice = &s.lower, true
		}
	}
	return index
}

// positionIn returns the position that subscripts select in an array, which may be nil. This can be the end of an array with
// one dimension. It returns false for all other subscripts.
func positionIn(a *types.Array, index []subscript) (at int64, ok bool) {
	if a == nil || len(index) != len(a.Dims) {
		return 0, false
	}
	for k, dim := range a.Dims {
		c := &index[k].upper
		if index[k].isSlice() || c.Value.IsNull() || c.T.OID != types.OIDInt2 && c.T.OID != types.OIDInt4 && c.T.OID != types.OIDInt8 {
			return 0, false
		}
		i, n := c.Value.Int()-int64(dim.Lower), int64(dim.Len)
		if i < 0 || i > n || i == n && len(a.Dims) > 1 {
			return 0, false
		}
		at = at*n + i
	}
	return at, true
}

// growthMax is the number of elements up to which the capacity of an array doubles. Spare capacity is not accounted for.
const growthMax = 1 << 16

// setElement replaces the element of a plainArray at a position, or appends one. from is the type of d.
func (x *interpreter) setElement(v *variable, at int64, d types.Datum, from *types.T) error {
	old, to := v.value.Array(), v.t.Elem
	if v.t.Typmod >= 0 {
		to = to.WithTypmod(v.t.Typmod)
	}
	d, err := x.convert(d, from, to)
	if err != nil {
		return err
	}
	a, n := *old, int64(len(old.Elems))
	if at == n {
		a.Dims = []types.ArrayDim{{Lower: old.Dims[0].Lower, Len: old.Dims[0].Len + 1}}
		if _, err := types.CheckDims(a.Dims); err != nil {
			return err
		}
	}
	size := v.size + d.Size()
	if at < n {
		size -= a.Elems[at].Size()
	}
	if err := x.account(v, size); err != nil {
		return err
	}
	if v.built != old || v.shared && at < n {
		a.Elems, v.shared = slices.Clone(a.Elems), false
	}
	if at < n {
		a.Elems[at] = d
	} else {
		if len(a.Elems) == cap(a.Elems) { // append would grow a long array by only a quarter
			a.Elems = slices.Grow(a.Elems, min(len(a.Elems), growthMax))
		}
		a.Elems = append(a.Elems, d)
	}
	v.value, v.built = types.NewArrayDatum(&a), &a
	return nil
}

// assignment executes an assignment. For a = array_append(a, e), it evaluates only e.
func (x *interpreter) assignment(st *plpgsql.Assign) error {
	if v := x.plainVariable(st.Value); v != nil {
		return x.assign(&st.Target, v.value.Clone(), v.t)
	}
	p, params, err := x.compile(st.Value, false)
	if err != nil {
		return err
	}
	if v, element := x.appended(&st.Target, p); v != nil {
		d, err := x.evaluateSimple(p, element, params)
		if err != nil {
			return err
		}
		return x.setElement(v, int64(len(v.value.Array().Elems)), d, element.Type())
	}
	d, t, found, err := x.evaluatePlan(st.Value, p, params)
	switch {
	case err != nil:
		return err
	case !found && len(st.Target.Path) > 0:
		return x.clear(&st.Target)
	}
	return x.assign(&st.Target, d, t)
}

// appended returns the variable of a target and the new element, if p appends one to this plainArray. Otherwise it returns nil.
func (x *interpreter) appended(target *plpgsql.Target, p Plan) (*variable, expr.Expr) {
	call, _ := simpleExpression(p.Physical()).(*expr.Call)
	if call == nil || call.Fn.Appends != expr.AppendsElement || len(target.Path) > 0 {
		return nil, nil
	}
	v, _ := x.variable(target.Variable)
	if first, ok := call.Args[0].(*expr.Param); !ok || x.vars[first.N-1].variable != v || v.plainArray() == nil || len(v.plainArray().Dims) > 1 {
		return nil, nil
	}
	return v, call.Args[1]
}
