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

// plainList returns the value of v if it has one dimension, and takes elements of type t without a conversion or a check.
func (v *variable) plainList(t *types.T) *types.Array {
	if v.value.Family() != types.FamArray || v.constant || v.outdated || v.t.IsDomain() || v.t.Typmod >= 0 || v.t.Elem == nil ||
		v.t.Elem.OID != t.OID || changedShape(t, v.t.Elem) || len(v.value.Array().Dims) != 1 {
		return nil
	}
	return v.value.Array()
}

// setElement replaces the element of a plainList at a position, or appends one at its end. It returns false for other positions.
func (x *interpreter) setElement(v *variable, at int64, d types.Datum) (done bool, err error) {
	old := v.value.Array()
	a, n := *old, int64(len(old.Elems))
	a.Dims = []types.ArrayDim{{Lower: old.Dims[0].Lower, Len: int32(max(n, at+1))}}
	if _, err := types.CheckDims(a.Dims); err != nil || at < 0 || at > n {
		return false, nil
	}
	size := v.size + d.Size()
	if at < n {
		size -= a.Elems[at].Size()
	}
	if err := x.account(v, size); err != nil {
		return false, err
	}
	if v.built != old || v.shared && at < n {
		a.Elems, v.shared = slices.Clone(a.Elems), false
	}
	if at < n {
		a.Elems[at] = d
	} else {
		a.Elems = append(a.Elems, d)
	}
	v.value, v.built = types.NewArrayDatum(&a), &a
	return true, nil
}

// appendTo executes an assignment of the form a = array_append(a, e). It returns false for any other.
func (x *interpreter) appendTo(st *plpgsql.Assign) (done bool, err error) {
	if len(st.Target.Path) > 0 {
		return false, nil
	}
	v, err := x.variable(st.Target.Variable)
	if err != nil || v.value.Family() != types.FamArray {
		return false, nil
	}
	p, params, err := x.compile(st.Value, false)
	if err != nil {
		return false, err
	}
	call, _ := simpleExpression(p.Physical()).(*expr.Call)
	if call == nil || !call.Fn.Appends {
		return false, nil
	}
	list := v.plainList(call.Args[1].Type())
	if first, ok := call.Args[0].(*expr.Param); !ok || x.vars[first.N-1].variable != v || list == nil {
		return false, nil
	}
	d, err := x.evaluateSimple(p, call.Args[1], params)
	if err != nil {
		return false, err
	}
	return x.setElement(v, int64(len(list.Elems)), d)
}
