package expr

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// AssignStep selects a part of a value: a field or, if Field is empty, an element or slice by subscripts.
type AssignStep struct {
	Field string
	Index []SubscriptIndex
}

// NewPartAssign returns the expression for UPDATE ... SET column.field[index] = value. Its result is a copy of container in which
// value replaces the part that steps selects. If the value has the wrong type, the error names the column.
func NewPartAssign(s *types.Settings, container, value Expr, steps []AssignStep, column string) (Expr, error) {
	step, rest := steps[0], steps[1:]
	if step.Field == "" {
		if len(rest) > 0 {
			element, err := NewSubscript(s, Undomained(container), step.Index)
			if err != nil {
				return nil, err
			}
			if value, err = NewPartAssign(s, element, value, rest, column); err != nil {
				return nil, err
			}
		}
		return newSubscriptAssign(s, container, value, step.Index, column)
	}
	t := container.Type()
	if t.Basic().Kind != 'c' {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "cannot assign to field \"%s\" of column \"%s\" because its type %s is not a composite type",
			step.Field, column, t.Plain())
	}
	row := Undomained(container)
	at := slices.IndexFunc(t.Fields, func(f types.Field) bool { return f.Name == step.Field })
	if at < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "cannot assign to field \"%s\" of column \"%s\" because there is no such column in data type %s",
			step.Field, column, t.Plain())
	}
	field := t.Fields[at]
	if len(rest) > 0 {
		var err error
		if value, err = NewPartAssign(s, &FieldSelect{Arg: row, Index: at, T: field.Type, Name: field.Name}, value, rest, column); err != nil {
			return nil, err
		}
	}
	v, ok, err := Coerce(s, value, field.Type, types.CastAssignment)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "subfield \"%s\" is of type %s but expression is of type %s",
			step.Field, field.Type.Plain(), value.Type().Plain()).WithHint("You will need to rewrite or cast the expression.")
	}
	fn := &Function{Name: "field_assign", Ret: row.Type(), NotStrict: true, FnN: fieldAssign(at).eval}
	return &Call{Fn: fn, Args: []Expr{row, v}, T: row.Type()}, nil
}

// fieldAssign is the index of a field. Its method eval implements a function that replaces this field of a row.
type fieldAssign int

func (at fieldAssign) eval(_ *EvalContext, c *Call, args []types.Datum) (types.Datum, error) {
	fields := make([]types.Datum, len(c.T.Fields))
	if !args[0].IsNull() {
		copy(fields, args[0].Record().Fields)
	}
	fields[at] = args[1]
	return c.T.Row(fields), nil
}

// NewRowCast converts a row of a table to the row type of one of its ancestors, whose columns have the same names.
func NewRowCast(row Expr, to *types.T) Expr {
	from := make([]int, len(to.Fields))
	for i, f := range to.Fields {
		from[i] = slices.IndexFunc(row.Type().Fields, func(g types.Field) bool { return g.Name == f.Name })
	}
	fn := &Function{Name: "row_cast", Ret: to, Args: []*types.T{row.Type()}, FnN: func(_ *EvalContext, _ *Call, args []types.Datum) (types.Datum, error) {
		fields, r := make([]types.Datum, len(from)), args[0].Record()
		for i, at := range from {
			if at >= 0 && at < len(r.Fields) {
				fields[i] = r.Fields[at]
			}
		}
		return to.Row(fields), nil
	}}
	return &Call{Fn: fn, Args: []Expr{row}, T: to}
}

// newSubscriptAssign is like NewPartAssign, but for a part that is selected by subscripts.
//
// It returns a call of a function without a name. The arguments are the container, the value, and the lower and upper bound of
// each subscript. An omitted bound is a NULL literal.
func newSubscriptAssign(s *types.Settings, container, value Expr, index []SubscriptIndex, column string) (Expr, error) {
	container = Undomained(container)
	place, err := NewSubscript(s, container, index)
	if err != nil {
		return nil, err
	}
	sub := place.(*Subscript)
	v, ok, err := Coerce(s, value, sub.T, types.CastAssignment)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "subscripted assignment to %q requires type %s but expression is of type %s",
			column, sub.T.Plain(), value.Type().Plain()).WithHint("You will need to rewrite or cast the expression.")
	}
	args := []Expr{container, v}
	for _, ix := range sub.Index {
		for _, b := range []Expr{ix.Lower, ix.Upper} {
			if b == nil {
				b = &Const{T: types.Int4}
			}
			args = append(args, b)
		}
	}
	fn := &Function{Name: "subscript_assign", Ret: container.Type(), NotStrict: true}
	if container.Type().OID == types.OIDJSONB {
		fn.FnN = assignJSON
	} else if container.Type().Subscript() != nil {
		fn.FnN = assignExtension
	} else if part, _ := container.Type().Parts(); part != nil {
		fn.FnN = assignPart
	} else {
		a := &arrayAssign{index: sub.Index}
		fn.FnN = a.eval
	}
	return &Call{Fn: fn, Args: args, T: container.Type()}, nil
}

var errNullSubscript = sqlstate.New(sqlstate.NullValueNotAllowed, "array subscript in assignment must not be null")

// arrayAssign replaces an element or a slice of an array.
type arrayAssign struct{ index []SubscriptIndex }

func (a *arrayAssign) eval(ec *EvalContext, c *Call, args []types.Datum) (types.Datum, error) {
	array := &types.Array{Elem: c.T.Elem}
	if !args[0].IsNull() {
		array = args[0].Array()
	}
	bounds := make([]types.Bounds, len(a.index))
	for i, ix := range a.index {
		b, lower, upper := &bounds[i], args[2+2*i], args[3+2*i]
		if ix.Lower != nil && lower.IsNull() || ix.Upper != nil && upper.IsNull() {
			return types.Null, errNullSubscript
		}
		b.HasLower = ix.Lower != nil
		if b.HasLower {
			b.Lower = int32(lower.Int())
		}
		b.HasUpper = ix.Upper != nil
		if b.HasUpper {
			b.Upper = int32(upper.Int())
		}
		if ix.Slice && !ix.Open { // if another subscript is a slice, [n] means [1:n]
			b.Lower, b.HasLower = 1, true
		}
	}
	if a.index[0].Slice {
		if args[1].IsNull() {
			return args[0], nil
		}
		out, err := array.SetSlice(ec.Meter, bounds, args[1].Array())
		return types.NewArrayDatum(out), err
	}
	index := make([]int32, len(bounds))
	for i, b := range bounds {
		index[i] = b.Upper
	}
	out, err := array.SetElem(ec.Meter, index, args[1])
	return types.NewArrayDatum(out), err
}

// assignPart replaces a part of a value of a fixed length, which cannot contain NULL.
func assignPart(_ *EvalContext, c *Call, args []types.Datum) (types.Datum, error) {
	switch {
	case args[3].IsNull():
		return types.Null, errNullSubscript
	case args[0].IsNull() || args[1].IsNull():
		return args[0], nil
	case len(args) > 4:
		return types.Null, sqlstate.New(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
	}
	return c.T.WithPart(args[0], int(args[3].Int()), args[1])
}

// assignJSON replaces a member or an element of a jsonb value. It creates missing objects and arrays on the path.
func assignJSON(ec *EvalContext, _ *Call, args []types.Datum) (types.Datum, error) {
	value := types.JSONScalar(types.JSONNull)
	if !args[1].IsNull() {
		value = args[1].JSON()
	}
	var path []types.Datum
	for i := 3; i < len(args); i += 2 {
		if args[i].IsNull() {
			return types.Null, sqlstate.New(sqlstate.NullValueNotAllowed, "jsonb subscript in assignment must not be null")
		}
		path = append(path, args[i])
	}
	var container types.JSONValue
	if !args[0].IsNull() {
		container = args[0].JSON()
	}
	out, err := setJSON(ec, container, path, 1, value)
	if err != nil {
		return types.Null, err
	}
	return types.NewJSONB(out)
}

// maxJSONGap limits the number of NULLs inserted before a new array element.
const maxJSONGap = 1 << 24

// setJSON replaces the part of v at the path. v is nil if there is no value yet. depth counts from 1.
func setJSON(ec *EvalContext, v types.JSONValue, path []types.Datum, depth int, value types.JSONValue) (types.JSONValue, error) {
	if len(path) == 0 {
		return value, nil
	}
	step := path[0]
	isIndex := step.Family() == types.FamInt
	if v == nil {
		if isIndex {
			v = types.JSONFromArray(nil)
		} else {
			v = types.JSONFromMembers(nil)
		}
	}
	switch v.Kind() {
	case types.JSONObject:
		var key string
		if isIndex {
			key = strconv.Itoa(int(step.Int()))
		} else {
			key = step.Str()
		}
		members, err := v.Members(ec.Meter)
		if err != nil {
			return nil, err
		}
		var old types.JSONValue
		at := len(members)
		for i, m := range members {
			if m.Key == key {
				old, at = m.Value, i
			}
		}
		n, err := setJSON(ec, old, path[1:], depth+1, value)
		if err != nil {
			return nil, err
		}
		if at < len(members) {
			members[at].Value = n
		} else {
			members = append(members, types.JSONMember{Key: key, Value: n})
		}
		return types.JSONFromMembers(members), nil
	case types.JSONArray:
		if !isIndex {
			d, err := types.ParseText(types.Int4, step.Str(), nil)
			if err != nil {
				return nil, sqlstate.New(sqlstate.InvalidTextRepresentation, "path element at position %d is not an integer: \"%s\"", depth, step.Str())
			}
			step = d
		}
		elems, err := v.Elems(ec.Meter)
		if err != nil {
			return nil, err
		}
		i := step.Int()
		if i < 0 {
			if -i > int64(len(elems)) {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "path element at position %d is out of range: %d", depth, i)
			}
			i += int64(len(elems))
		}
		if i-int64(len(elems)) > maxJSONGap {
			return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "number of jsonb array elements exceeds the maximum allowed (%d)", maxJSONGap)
		}
		var old types.JSONValue
		if i < int64(len(elems)) {
			old = elems[i]
		}
		n, err := setJSON(ec, old, path[1:], depth+1, value)
		if err != nil {
			return nil, err
		}
		if i >= int64(len(elems)) {
			if err := ec.Step(int(i)); err != nil {
				return nil, err
			}
			const perElement = 48 // size of an element and of its encoding
			if err := ec.Room(i * perElement); err != nil {
				return nil, err
			}
			elems = slices.Grow(elems, int(i)+1-len(elems))
		}
		for int64(len(elems)) <= i {
			elems = append(elems, types.JSONScalar(types.JSONNull))
		}
		elems[i] = n
		return types.JSONFromArray(elems), nil
	}
	return nil, sqlstate.New(sqlstate.InvalidParameterValue, "cannot replace existing key").
		WithDetail("The path assumes key is a composite object, but it is a scalar value.")
}
