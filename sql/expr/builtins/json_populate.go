package builtins

import (
	"strconv"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has json_populate_record, json_to_record and similar functions, which convert JSON to records and arrays.

// jsonSource is a value to convert. If it comes from the type json, text is its text, which fields of the types json and text keep.
type jsonSource struct {
	types.JSONValue
	text string
}

func sourceOf(ec *ctx, d datum) (jsonSource, error) {
	v, err := asJSONB(ec, d)
	if err != nil || d.Family() == types.FamJSONB {
		return jsonSource{JSONValue: v}, err
	}
	return jsonSource{v, d.Str()}, nil
}

// members returns a function that finds a member of an object by its key.
func (v jsonSource) members() func(key string) (jsonSource, bool) {
	texts := map[string]string{}
	if v.text != "" {
		for parts := newRawParts(v.text); ; {
			m, ok := parts.member()
			if !ok {
				break
			}
			texts[m.key] = m.value
		}
	}
	return func(key string) (jsonSource, bool) {
		m, ok := v.Get(key)
		return jsonSource{m, texts[key]}, ok
	}
}

// eachElem calls fn for the elements of an array.
func (v jsonSource) eachElem(fn func(i int, e jsonSource) error) error {
	parts := newRawParts(v.text)
	for i := range v.Len() {
		text, _ := parts.elem()
		if err := fn(i, jsonSource{v.Elem(i), text}); err != nil {
			return err
		}
	}
	return nil
}

// populate converts a JSON object to a record of type t. Fields without a member keep the value of base.
func populate(ec *ctx, t *types.T, base datum, v jsonSource) (datum, error) {
	if v.Kind() != types.JSONObject {
		return null, errArgument("cannot call populate_composite on %s", nonObjectName(v.JSONValue))
	}
	fields := make([]datum, len(t.Fields))
	member := v.members()
	for i, f := range t.Fields {
		d := null
		if !base.IsNull() && i < len(base.Record().Fields) {
			d = base.Record().Fields[i]
		}
		var err error
		if m, ok := member(f.Name); ok {
			d, err = populateField(ec, f.Type, f.Name, d, m)
		} else if base.IsNull() {
			err = ec.Settings.CheckDomain(f.Type, null)
		}
		if err != nil {
			return null, err
		}
		fields[i] = d
	}
	return t.Row(fields), nil
}

// populateField converts the member named key to type t. If t is a row type, fields without a member keep the value of base.
func populateField(ec *ctx, t *types.T, key string, base datum, v jsonSource) (datum, error) {
	var d datum
	var err error
	switch {
	case v.Kind() == types.JSONNull:
		return null, ec.Settings.CheckDomain(t, null)
	case t.OID == types.OIDJSONB:
		return newJSONB(v.JSONValue), nil
	case t.Family == types.FamRecord && v.Kind() != types.JSONString:
		if d, err = populate(ec, t, base, v); err == nil {
			err = ec.MeterOrNil().KeepGrown(d, 0) // even {} gets all attributes, and there can be any number of such objects
		}
	case t.IsArray() && v.Kind() != types.JSONString:
		d, err = populateArray(ec, t, key, v)
	default:
		return types.ParseText(t, textOfMember(t, v), ec.Settings) // this checks the constraints of a domain
	}
	if err != nil {
		return null, err
	}
	return d, ec.Settings.CheckDomain(t, d)
}

// textOfMember returns the input for the conversion of v to type t.
func textOfMember(t *types.T, v jsonSource) string {
	if v.Kind() == types.JSONString && t.OID != types.OIDJSON {
		return string(v.Text())
	}
	if v.text != "" {
		return v.text
	}
	return string(v.AppendText(nil))
}

// arrayPopulator converts a JSON array to an array. The nesting of the first scalar determines the number of dimensions.
type arrayPopulator struct {
	ec  *ctx
	key string // name of the JSON array, for hints
	out *types.Array
	// ndims is the number of dimensions, or 0 if it is not known yet.
	ndims int
	// index has the subscripts of the current element.
	index []int
}

func populateArray(ec *ctx, t *types.T, key string, v jsonSource) (datum, error) {
	p := &arrayPopulator{ec: ec, key: key, out: &types.Array{Elem: t.Elem}}
	if err := p.add(v, 0); err != nil {
		return null, err
	}
	if len(p.out.Elems) == 0 {
		p.out.Dims = nil
	}
	if _, err := types.CheckDims(p.out.Dims); err != nil {
		return null, err
	}
	return types.NewArrayDatum(p.out), nil
}

// add adds the elements of v. depth is the number of arrays around v.
func (p *arrayPopulator) add(v jsonSource, depth int) error {
	if v.Kind() != types.JSONArray {
		return p.errNoArray()
	}
	n := int32(v.Len())
	if len(p.out.Dims) == depth {
		p.out.Dims = append(p.out.Dims, types.ArrayDim{Len: n, Lower: 1})
	} else if p.out.Dims[depth].Len != n {
		return errf(sqlstate.InvalidTextRepresentation, "malformed JSON array").
			WithDetail("Multidimensional arrays must have sub-arrays with matching dimensions.")
	}
	if p.ndims == 0 && (n == 0 || v.Elem(0).Kind() != types.JSONArray) {
		p.ndims = depth + 1
	}
	return v.eachElem(func(i int, e jsonSource) error {
		if p.ndims == 0 || depth+1 < p.ndims {
			p.index = append(p.index, i)
			if err := p.add(e, depth+1); err != nil {
				return err
			}
			p.index = p.index[:depth]
			return nil
		}
		d, err := populateField(p.ec, p.out.Elem, "", null, e)
		if err != nil {
			return err
		}
		p.out.Elems = append(p.out.Elems, d)
		if n := len(p.out.Elems); n == cap(p.out.Elems) {
			return p.ec.Room(3 * int64(n) * null.Size()) // the old and the new array
		}
		return nil
	})
}

func (p *arrayPopulator) errNoArray() error {
	err := errf(sqlstate.InvalidTextRepresentation, "expected JSON array")
	place := ""
	for _, i := range p.index {
		place += "[" + strconv.Itoa(i) + "]"
	}
	switch {
	case place != "" && p.key != "":
		return err.WithHint("See the array element %s of key \"%s\".", place, p.key)
	case place != "":
		return err.WithHint("See the array element %s.", place)
	case p.key != "":
		return err.WithHint("See the value of key \"%s\".", p.key)
	}
	return err
}

// populateSet returns the rows of json_to_record, json_populate_record and the variants that return a set.
func populateSet(fn string, t *types.T, base, d datum, ec *ctx, many bool) (expr.SetIter, error) {
	untyped := len(t.Fields) == 0 // each row must then describe its fields
	t, err := populatedType(fn, t, base)
	if err != nil {
		return nil, err
	}
	if d.IsNull() {
		if many {
			return &expr.RowSet{}, nil
		}
		if base.IsNull() {
			return &expr.RowSet{Rows: []types.Row{make(types.Row, len(t.Fields))}}, nil
		}
		return &expr.RowSet{Rows: []types.Row{base.Record().Fields}}, nil
	}
	v, err := sourceOf(ec, d)
	if err != nil {
		return nil, err
	}
	var rows []types.Row
	add := func(_ int, e jsonSource) error {
		if many && e.Kind() != types.JSONObject {
			return errArgument("argument of %s must be an array of objects", fn)
		}
		r, err := populate(ec, t, base, e)
		if err == nil {
			err = ec.Settings.CheckDomain(t, r)
		}
		if err != nil {
			return err
		}
		row := types.Row{r}
		if !untyped {
			row = r.Record().Fields
		}
		rows = append(rows, row)
		return ec.Room(int64(len(rows) * len(t.Fields) * 24))
	}
	if !many {
		err = add(0, v)
	} else if v.Kind() != types.JSONArray {
		err = errArgument("cannot call %s on a non-array", fn)
	} else if err = ec.Step(v.Len() * types.JSONPartSteps); err == nil {
		err = v.eachElem(add)
	}
	return &expr.RowSet{Rows: rows, Values: untyped}, err
}

// populateIsValid implements jsonb_populate_record_valid.
func populateIsValid(ec *ctx, c *expr.Call, a []datum) (datum, error) {
	t, err := populatedType(c.Fn.Name, c.Args[0].Type(), a[0])
	if err != nil || a[1].IsNull() {
		return types.True, err
	}
	d, err := populate(ec, t, a[0], jsonSource{JSONValue: a[1].JSON()})
	if err == nil {
		err = ec.Settings.CheckDomain(t, d)
	}
	if types.InvalidInput(err) != nil {
		return types.False, nil
	}
	return types.True, err
}

// populatedType returns the type of the rows that the function fn makes. t is the type that the query expects, and base the row with the
// default values. An anonymous record has its own type, which may not be known before the execution.
func populatedType(fn string, t *types.T, base datum) (*types.T, error) {
	switch {
	case t.Family != types.FamRecord:
		return nil, errf(sqlstate.DatatypeMismatch, "first argument of %s must be a row type", fn)
	case t.OID != types.OIDRecord || base.IsNull() && len(t.Fields) > 0:
		return t, nil
	case base.IsNull():
		return nil, errf(sqlstate.FeatureNotSupported, "could not determine row type for result of %s", fn).
			WithHint("Provide a non-null record argument, or call the function in the FROM clause using a column definition list.")
	}
	var fields []types.Field
	var have, want []*types.T
	for i := range base.Record().Fields {
		ft, name := fieldOf(nil, base.Record(), i)
		fields, have = append(fields, types.Field{Name: name, Type: ft}), append(have, ft)
	}
	if len(t.Fields) == 0 {
		return types.NewRecord(fields), nil
	}
	for _, f := range t.Fields {
		want = append(want, f.Type)
	}
	return t, types.CheckRowTypes(have, want)
}

func nonObjectName(v types.JSONValue) string {
	if v.Kind() == types.JSONArray {
		return "an array"
	}
	return "a scalar"
}
