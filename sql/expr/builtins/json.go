package builtins

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

func newJSONB(v types.JSONValue) datum { return types.NewBytesOf(types.FamJSONB, v) }

// jsonbText returns the result of the operator ->>.
func jsonbText(v types.JSONValue) datum {
	switch v.Kind() {
	case types.JSONNull:
		return null
	case types.JSONString:
		return types.NewBytes(v.Text())
	}
	return types.NewBytes(v.AppendText(nil))
}

// jsonbResult returns the result of the operator ->, or of ->> if asText is set. It is NULL unless ok is set.
func jsonbResult(v types.JSONValue, ok, asText bool) (datum, error) {
	switch {
	case !ok:
		return null, nil
	case asText:
		return jsonbText(v), nil
	}
	return newJSONB(v), nil
}

// rawResult is like jsonbResult for the text of a json value.
func rawResult(s string, ok, asText bool) (datum, error) {
	switch {
	case !ok:
		return null, nil
	case asText:
		return rawText(s), nil
	}
	return str(s), nil
}

// pathOf returns the steps of a text[] path. If a step is NULL, ok is false.
func pathOf(d datum) ([]string, bool) {
	elems := d.Array().Elems
	out := make([]string, len(elems))
	for i, e := range elems {
		if e.IsNull() {
			return nil, false
		}
		out[i] = e.Str()
	}
	return out, true
}

func jsonbField(asText bool) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		v, ok := a.JSON().Get(b.Str())
		return jsonbResult(v, ok, asText)
	}
}

func jsonbElement(asText bool) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		v, i := a.JSON(), b.Int()
		if v.IsScalar() { // PostgreSQL treats a scalar as an array with one element
			return jsonbResult(v, i == 0 || i == -1, asText)
		}
		v, ok := v.Index(int(i))
		return jsonbResult(v, ok, asText)
	}
}

func jsonbPath(asText bool) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		path, ok := pathOf(b)
		if !ok {
			return null, nil
		}
		v := a.JSON()
		for _, step := range path {
			if v, ok = v.PathStep(step); !ok {
				return null, nil
			}
		}
		return jsonbResult(v, true, asText)
	}
}

func jsonField(asText bool) func(*ctx, datum, datum) (datum, error) {
	return func(ec *ctx, a, b datum) (datum, error) {
		if err := checkEscapes(ec, a.Str()); err != nil {
			return null, err
		}
		s, ok := rawGet(longbytes.CloneString(a.Str()), b.Str())
		return rawResult(s, ok, asText)
	}
}

func jsonElement(asText bool) func(*ctx, datum, datum) (datum, error) {
	return func(ec *ctx, a, b datum) (datum, error) {
		if err := checkEscapes(ec, a.Str()); err != nil {
			return null, err
		}
		s, ok := rawIndex(longbytes.CloneString(a.Str()), int(b.Int()))
		return rawResult(s, ok, asText)
	}
}

func jsonPath(asText bool) func(*ctx, datum, datum) (datum, error) {
	return func(ec *ctx, a, b datum) (datum, error) {
		path, ok := pathOf(b)
		if !ok {
			return null, nil
		}
		if err := checkEscapes(ec, a.Str()); err != nil {
			return null, err
		}
		s := strings.Trim(longbytes.CloneString(a.Str()), " \t\r\n")
		for _, step := range path {
			if jsonKind(s) == '[' {
				i, err := strconv.Atoi(step)
				if err != nil {
					return null, nil //nolint:nilerr // a step that is no number finds nothing
				}
				s, ok = rawIndex(s, i)
			} else {
				s, ok = rawGet(s, step)
			}
			if !ok {
				return null, nil
			}
		}
		return rawResult(s, true, asText)
	}
}

// jsonbConcat implements the operator || for jsonb.
func jsonbConcat(ec *ctx, a, b datum) (datum, error) {
	v, w := a.JSON(), b.JSON()
	if v.Kind() == types.JSONObject && w.Kind() == types.JSONObject {
		first, err := v.Members(ec.Meter)
		if err != nil {
			return null, err
		}
		second, err := w.Members(ec.Meter)
		if err != nil {
			return null, err
		}
		return types.NewJSONB(types.JSONFromMembers(append(first, second...)))
	}
	var elems []types.JSONValue
	for _, x := range []types.JSONValue{v, w} {
		if x.Kind() != types.JSONArray {
			elems = append(elems, x)
			continue
		}
		e, err := x.Elems(ec.Meter)
		if err != nil {
			return null, err
		}
		elems = append(elems, e...)
	}
	return types.NewJSONB(types.JSONFromArray(elems))
}

// jsonbDeleteKeys implements jsonb - text[].
func jsonbDeleteKeys(ec *ctx, a, b datum) (datum, error) {
	keys := map[string]bool{}
	for _, k := range b.Array().Elems {
		if err := ec.Step(types.JSONPartSteps); err != nil {
			return null, err
		}
		if !k.IsNull() {
			keys[k.Str()] = true
		}
	}
	return jsonbDelete(ec, a.JSON(), func(key []byte) bool { return keys[string(key)] })
}

// jsonbDeleteKey implements jsonb - text.
func jsonbDeleteKey(ec *ctx, a, b datum) (datum, error) {
	return jsonbDelete(ec, a.JSON(), func(key []byte) bool { return string(key) == b.Str() })
}

// jsonbDelete removes the members of an object whose keys satisfy drop. From an array it removes the strings that satisfy drop.
func jsonbDelete(ec *ctx, v types.JSONValue, drop func(key []byte) bool) (datum, error) {
	switch v.Kind() {
	case types.JSONObject:
		members, err := v.Members(ec.Meter)
		if err != nil {
			return null, err
		}
		members = slices.DeleteFunc(members, func(m types.JSONMember) bool { return drop([]byte(m.Key)) })
		return newJSONB(types.JSONFromMembers(members)), nil
	case types.JSONArray:
		elems, err := v.Elems(ec.Meter)
		if err != nil {
			return null, err
		}
		elems = slices.DeleteFunc(elems, func(e types.JSONValue) bool { return e.Kind() == types.JSONString && drop(e.Text()) })
		return newJSONB(types.JSONFromArray(elems)), nil
	}
	return null, errArgument("cannot delete from scalar")
}

func jsonbDeleteIndex(ec *ctx, a, b datum) (datum, error) {
	v := a.JSON()
	switch v.Kind() {
	case types.JSONObject:
		return null, errArgument("cannot delete from object using integer index")
	case types.JSONArray:
	default:
		return null, errArgument("cannot delete from scalar")
	}
	i, n := b.Int(), int64(v.Len())
	if i < 0 {
		i += n
	}
	if i < 0 || i >= n {
		return a, nil
	}
	elems, err := v.Elems(ec.Meter)
	if err != nil {
		return null, err
	}
	return newJSONB(types.JSONFromArray(slices.Delete(elems, int(i), int(i)+1))), nil
}

// jsonbEdit says how jsonbSetPath changes the value at the end of the path.
type jsonbEdit uint8

const (
	editSet jsonbEdit = iota
	editSetExisting
	editInsertBefore
	editInsertAfter
	editDelete
)

// jsonbSetPath returns a copy of v that is changed at the path.
func jsonbSetPath(ec *ctx, v types.JSONValue, path []string, depth int, repl types.JSONValue, edit jsonbEdit) (types.JSONValue, error) {
	step := path[depth]
	last := depth == len(path)-1
	switch v.Kind() {
	case types.JSONObject:
		members, err := v.Members(ec.Meter)
		if err != nil {
			return nil, err
		}
		for i := range members {
			if members[i].Key != step {
				continue
			}
			switch {
			case !last:
				n, err := jsonbSetPath(ec, members[i].Value, path, depth+1, repl, edit)
				if err != nil {
					return nil, err
				}
				members[i].Value = n
			case edit == editDelete:
				members = slices.Delete(members, i, i+1)
			case edit == editInsertBefore || edit == editInsertAfter:
				return nil, errArgument("cannot replace existing key").WithHint("Try using the function jsonb_set to replace key value.")
			default:
				members[i].Value = repl
			}
			return types.JSONFromMembers(members), nil
		}
		if last && edit != editSetExisting && edit != editDelete {
			return types.JSONFromMembers(append(members, types.JSONMember{Key: step, Value: repl})), nil
		}
		return v, nil
	case types.JSONArray:
		i, err := strconv.Atoi(step)
		if err != nil {
			return nil, errf(sqlstate.InvalidTextRepresentation, "path element at position %d is not an integer: \"%s\"", depth+1, step)
		}
		elems, err := v.Elems(ec.Meter)
		if err != nil {
			return nil, err
		}
		n := len(elems)
		if i < 0 {
			i += n
		}
		if i < 0 || i >= n {
			if !last || edit == editSetExisting || edit == editDelete {
				return v, nil
			}
			if i < 0 {
				return types.JSONFromArray(append([]types.JSONValue{repl}, elems...)), nil
			}
			return types.JSONFromArray(append(elems, repl)), nil
		}
		switch {
		case !last:
			e, err := jsonbSetPath(ec, elems[i], path, depth+1, repl, edit)
			if err != nil {
				return nil, err
			}
			elems[i] = e
		case edit == editDelete:
			elems = slices.Delete(elems, i, i+1)
		case edit == editInsertBefore:
			elems = slices.Insert(elems, i, repl)
		case edit == editInsertAfter:
			elems = slices.Insert(elems, i+1, repl)
		default:
			elems[i] = repl
		}
		return types.JSONFromArray(elems), nil
	}
	return v, nil
}

// jsonbEditAt implements jsonb_set, jsonb_insert and the operator #-.
func jsonbEditAt(ec *ctx, a, path datum, repl types.JSONValue, edit jsonbEdit) (datum, error) {
	v := a.JSON()
	switch {
	case v.IsScalar() && edit == editDelete:
		return null, errArgument("cannot delete path in scalar")
	case v.IsScalar():
		return null, errArgument("cannot set path in scalar")
	}
	steps := path.Array().Elems
	if len(path.Array().Dims) > 1 {
		return null, errf(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
	}
	if len(steps) == 0 || v.Len() == 0 && (edit == editDelete || edit == editSetExisting) {
		return a, nil
	}
	p := make([]string, len(steps))
	for i, s := range steps {
		if s.IsNull() {
			return null, errf(sqlstate.NullValueNotAllowed, "path element at position %d is null", i+1)
		}
		p[i] = s.Str()
	}
	out, err := jsonbSetPath(ec, v, p, 0, repl, edit)
	if err != nil {
		return null, err
	}
	return types.NewJSONB(out)
}

// stripNulls returns v without the object members whose value is null. Arrays keep their nulls unless inArrays is set.
func stripNulls(ec *ctx, v types.JSONValue, inArrays bool) (types.JSONValue, error) {
	switch v.Kind() {
	case types.JSONObject:
		members, err := v.Members(ec.Meter)
		if err != nil {
			return nil, err
		}
		kept := members[:0]
		for _, m := range members {
			if m.Value.Kind() == types.JSONNull {
				continue
			}
			if m.Value, err = stripNulls(ec, m.Value, inArrays); err != nil {
				return nil, err
			}
			kept = append(kept, m)
		}
		return types.JSONFromMembers(kept), ec.Step(len(v)) // each level copies all levels below it
	case types.JSONArray:
		elems, err := v.Elems(ec.Meter)
		if err != nil {
			return nil, err
		}
		if inArrays {
			elems = slices.DeleteFunc(elems, func(e types.JSONValue) bool { return e.Kind() == types.JSONNull })
		}
		for i := range elems {
			if elems[i], err = stripNulls(ec, elems[i], inArrays); err != nil {
				return nil, err
			}
		}
		return types.JSONFromArray(elems), ec.Step(len(v))
	}
	return v, nil
}

// stripNullsText is like stripNulls, but appends the result for the JSON text s.
func stripNullsText(ec *ctx, dst []byte, s string, inArrays bool) ([]byte, error) {
	kind := jsonKind(s)
	switch kind {
	case '{', '[':
	case '"':
		return types.AppendJSONString(dst, rawText(s).Str()), nil
	default:
		return longbytes.AppendString(dst, strings.TrimSpace(s)), nil
	}
	dst = append(dst, kind)
	for parts, first := newRawParts(s), true; ; {
		var m rawMember
		var ok bool
		if kind == '{' {
			m, ok = parts.member()
		} else {
			m.value, ok = parts.elem()
		}
		if !ok {
			return append(dst, kind+2), nil // the closing bracket
		}
		if err := ec.Step(types.JSONPartSteps + len(m.value)); err != nil {
			return nil, err
		}
		if (kind == '{' || inArrays) && jsonKind(m.value) == 'n' {
			continue
		}
		if !first {
			dst = append(dst, ',')
		}
		first = false
		if kind == '{' {
			dst = append(types.AppendJSONString(dst, m.key), ':')
		}
		var err error
		if dst, err = stripNullsText(ec, dst, m.value, inArrays); err != nil {
			return nil, err
		}
	}
}

func jsonStripNulls(ec *ctx, a []datum) (datum, error) {
	if err := checkEscapes(ec, a[0].Str()); err != nil {
		return null, err
	}
	b, err := stripNullsText(ec, nil, longbytes.CloneString(a[0].Str()), a[1].Bool())
	return types.NewBytes(b), err
}

func jsonbStripNulls(ec *ctx, a []datum) (datum, error) {
	v, err := stripNulls(ec, a[0].JSON(), a[1].Bool())
	return newJSONB(v), err
}

func jsonTypeName(c byte) string {
	switch c {
	case '{':
		return "object"
	case '[':
		return "array"
	case '"':
		return "string"
	case 't', 'f':
		return "boolean"
	case 'n':
		return "null"
	}
	return "number"
}

func jsonbTypeName(v types.JSONValue) string {
	return [...]string{"null", "boolean", "boolean", "number", "string", "array", "object"}[v.Kind()]
}

// buildObject implements json_build_object, jsonb_build_object and JSON_OBJECT. The arguments from first on are keys and values in turn.
func buildObject(ec *ctx, c *expr.Call, a []datum, first int, style jsonStyle) (datum, error) {
	var vals []datum
	var ts []*types.T
	if c.Variadic && a[len(a)-1].IsNull() {
		return null, nil
	}
	if err := c.EachArg(a, first, func(t *types.T, d datum) error {
		vals, ts = append(vals, d), append(ts, t)
		return nil
	}); err != nil {
		return null, err
	}
	fn := "json_build_object()"
	if style.binary {
		fn = "jsonb_build_object()"
	}
	if len(vals)%2 != 0 {
		return null, errArgument("argument list must have even number of elements").
			WithHint("The arguments of %s must consist of alternating keys and values.", fn)
	}
	o := objectBuilder{jsonStyle: style}
	for i := 0; i < len(vals); i += 2 {
		switch {
		case !vals[i].IsNull():
		case style.binary:
			return null, errArgument("argument %d: key must not be null", i+1)
		case style.absent && !style.unique && vals[i+1].IsNull():
			continue
		default:
			return null, errNullKey()
		}
		if err := o.addMember(ec, ts[i], vals[i], ts[i+1], vals[i+1]); err != nil {
			return null, err
		}
	}
	if style.binary {
		return types.NewJSONB(types.JSONFromMembers(o.members))
	}
	return types.NewBytes(longbytes.Concat([]byte{'{'}, o.buf, []byte{'}'})), nil
}

// buildArray implements json_build_array, jsonb_build_array and JSON_ARRAY. The arguments from first on are the elements.
func buildArray(ec *ctx, c *expr.Call, a []datum, first int, style jsonStyle) (datum, error) {
	if c.Variadic && a[len(a)-1].IsNull() {
		return null, nil
	}
	var elems []types.JSONValue
	buf := []byte{'['}
	err := c.EachArg(a, first, func(t *types.T, d datum) (err error) {
		if style.absent && d.IsNull() {
			return nil
		}
		if style.binary {
			v, err := toJSONB(ec, t, d)
			elems = append(elems, v)
			return err
		}
		if len(buf) > 1 {
			buf = append(buf, ", "...)
		}
		buf, err = appendJSON(ec, buf, t, d, false)
		return err
	})
	switch {
	case err != nil:
		return null, err
	case style.binary:
		return types.NewJSONB(types.JSONFromArray(elems))
	}
	return types.NewBytes(append(buf, ']')), nil
}

// objectOfText implements json_object. It takes one text[] of keys and values, or a text[] of keys and another of values.
func objectOfText(a []datum, binary bool) (datum, error) {
	var keys, vals []datum
	if len(a) == 1 {
		arr := a[0].Array()
		switch {
		case len(arr.Dims) > 2:
			return null, errf(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
		case len(arr.Dims) == 2 && arr.Dims[1].Len != 2:
			return null, errf(sqlstate.ArraySubscriptError, "array must have two columns")
		case len(arr.Elems)%2 != 0:
			return null, errf(sqlstate.ArraySubscriptError, "array must have even number of elements")
		}
		for i := 0; i < len(arr.Elems); i += 2 {
			keys, vals = append(keys, arr.Elems[i]), append(vals, arr.Elems[i+1])
		}
	} else {
		if len(a[0].Array().Dims) > 1 || len(a[1].Array().Dims) > 1 {
			return null, errf(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
		}
		keys, vals = a[0].Array().Elems, a[1].Array().Elems
		if len(keys) != len(vals) {
			return null, errf(sqlstate.ArraySubscriptError, "mismatched array dimensions")
		}
	}
	var members []types.JSONMember
	buf := []byte{'{'}
	for i, k := range keys {
		if k.IsNull() {
			return null, errNullKey()
		}
		v := types.JSONScalar(types.JSONNull)
		if !vals[i].IsNull() {
			v = types.JSONFromString(vals[i].Str())
		}
		if binary {
			members = append(members, types.JSONMember{Key: k.Str(), Value: v})
			continue
		}
		if i > 0 {
			buf = append(buf, ", "...)
		}
		buf = append(types.AppendJSONString(buf, k.Str()), " : "...)
		buf = v.AppendText(buf)
	}
	if binary {
		return newJSONB(types.JSONFromMembers(members)), nil
	}
	return types.NewBytes(append(buf, '}')), nil
}

// asJSONB converts a json or jsonb argument to a JSONValue.
func asJSONB(ec *ctx, d datum) (types.JSONValue, error) {
	if d.Family() == types.FamJSONB {
		return d.JSON(), nil
	}
	return types.ParseLongJSONB(d.Str(), ec.Meter)
}

// jsonEach implements json_each and its variants. binary selects jsonb, and asText returns the values as the operator ->> does.
func jsonEach(binary, asText bool) func(*ctx, *expr.Call, []datum) (expr.SetIter, error) {
	return func(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
		if binary {
			v := a[0].JSON()
			if v.Kind() != types.JSONObject {
				return nil, errArgument("cannot call %s on a non-object", c.Fn.Name)
			}
			i, n := 0, v.Len()
			return newLazyIter(2, func(row types.Row) bool {
				if i == n {
					return false
				}
				key, value := v.Member(i)
				row[0] = str(string(key))
				row[1], _ = jsonbResult(value, true, asText)
				i++
				return true
			}), nil
		}
		s := longbytes.CloneString(a[0].Str())
		if err := checkEscapes(ec, s); err != nil {
			return nil, err
		}
		switch jsonKind(s) {
		case '{':
		case '[':
			return nil, errArgument("cannot deconstruct an array as an object")
		default:
			return nil, errArgument("cannot deconstruct a scalar")
		}
		parts := newRawParts(s)
		return newLazyIter(2, func(row types.Row) bool {
			m, ok := parts.member()
			row[0] = str(m.key)
			row[1], _ = rawResult(m.value, ok, asText)
			return ok
		}), nil
	}
}

// jsonElements implements json_array_elements and its variants, like jsonEach.
func jsonElements(binary, asText bool) func(*ctx, *expr.Call, []datum) (expr.SetIter, error) {
	return func(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
		if binary {
			v := a[0].JSON()
			switch v.Kind() {
			case types.JSONArray:
			case types.JSONObject:
				return nil, errArgument("cannot extract elements from an object")
			default:
				return nil, errArgument("cannot extract elements from a scalar")
			}
			i, n := 0, v.Len()
			return newLazyIter(1, func(row types.Row) bool {
				if i == n {
					return false
				}
				row[0], _ = jsonbResult(v.Elem(i), true, asText)
				i++
				return true
			}), nil
		}
		s := longbytes.CloneString(a[0].Str())
		if asText {
			if err := checkEscapes(ec, s); err != nil {
				return nil, err
			}
		}
		switch jsonKind(s) {
		case '[':
		case '{':
			return nil, errArgument("cannot call %s on a non-array", c.Fn.Name)
		default:
			return nil, errArgument("cannot call %s on a scalar", c.Fn.Name)
		}
		parts := newRawParts(s)
		return newLazyIter(1, func(row types.Row) bool {
			e, ok := parts.elem()
			row[0], _ = rawResult(e, ok, asText)
			return ok
		}), nil
	}
}

// jsonKeys implements json_object_keys, or jsonb_object_keys if binary is set.
func jsonKeys(binary bool) func(*ctx, *expr.Call, []datum) (expr.SetIter, error) {
	return func(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
		kind := byte('"')
		if binary {
			v := a[0].JSON()
			switch v.Kind() {
			case types.JSONObject:
				i, n := 0, v.Len()
				return newLazyIter(1, func(row types.Row) bool {
					if i == n {
						return false
					}
					key, _ := v.Member(i)
					row[0] = str(string(key))
					i++
					return true
				}), nil
			case types.JSONArray:
				kind = '['
			}
		} else {
			s := longbytes.CloneString(a[0].Str())
			if err := checkEscapes(ec, s); err != nil {
				return nil, err
			}
			if kind = jsonKind(s); kind == '{' {
				parts := newRawParts(s)
				return newLazyIter(1, func(row types.Row) bool {
					m, ok := parts.member()
					row[0] = str(m.key)
					return ok
				}), nil
			}
		}
		if kind == '[' {
			return nil, errArgument("cannot call %s on an array", c.Fn.Name)
		}
		return nil, errArgument("cannot call %s on a scalar", c.Fn.Name)
	}
}

// existsKey implements the operator ?. It finds a key of an object, a string in an array, or the string that v is.
func existsKey(v types.JSONValue, key string) bool {
	switch v.Kind() {
	case types.JSONObject:
		_, ok := v.Get(key)
		return ok
	case types.JSONArray:
		for i := range v.Len() {
			if e := v.Elem(i); e.Kind() == types.JSONString && string(e.Text()) == key {
				return true
			}
		}
		return false
	case types.JSONString:
		return string(v.Text()) == key
	}
	return false
}

// existsKeys implements the operator ?& if all is set, and otherwise ?|. It skips NULL keys.
func existsKeys(all bool) func(*ctx, datum, datum) (datum, error) {
	return func(ec *ctx, a, b datum) (datum, error) {
		for _, e := range b.Array().Elems {
			if err := ec.Step(max(a.JSON().Len(), 1)); err != nil {
				return null, err
			}
			if !e.IsNull() && existsKey(a.JSON(), e.Str()) != all {
				return types.NewBool(!all), nil
			}
		}
		return types.NewBool(all), nil
	}
}

func jsonArrayLength(_ *ctx, a datum) (datum, error) {
	s := longbytes.CloneString(a.Str())
	switch jsonKind(s) {
	case '[':
		return types.NewInt(int64(rawLen(s))), nil
	case '{':
		return null, errArgument("cannot get array length of a non-array")
	}
	return null, errArgument("cannot get array length of a scalar")
}

func jsonbArrayLength(_ *ctx, a datum) (datum, error) {
	switch v := a.JSON(); v.Kind() {
	case types.JSONArray:
		return types.NewInt(int64(v.Len())), nil
	case types.JSONObject:
		return null, errArgument("cannot get array length of a non-array")
	}
	return null, errArgument("cannot get array length of a scalar")
}

// asValue gives the name value to the only column of a function.
func asValue(f *expr.Function) *expr.Function {
	f.RetFields = []types.Field{{Name: "value", Type: f.Ret}}
	return f
}

// populating completes the definition of json_populate_record and similar functions. The variants for json have a third argument
// without effect, for compatibility with old releases of PostgreSQL.
func populating(binary bool, f *expr.Function) *expr.Function {
	if !binary {
		f.Args = append(f.Args, boolean)
		f = defaults(named(f, "base", "from_json", "use_json_as_text"), types.False)
	}
	return stable(nullable(f))
}

func jsonFunctions() []*expr.Function {
	pretty := func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
		b, err := appendJSON(ec, nil, c.Args[0].Type(), a[0], len(a) > 1 && a[1].Bool())
		return types.NewBytes(b), err
	}
	keyValue := func(v *types.T) []types.Field {
		return []types.Field{{Name: "key", Type: text}, {Name: "value", Type: v}}
	}
	set := func(ec *ctx, a []datum, value types.JSONValue) (datum, error) {
		if a[3].Bool() {
			return jsonbEditAt(ec, a[0], a[1], value, editSet)
		}
		return jsonbEditAt(ec, a[0], a[1], value, editSetExisting)
	}
	lax := func(ec *ctx, a []datum) (datum, error) {
		if a[0].IsNull() || a[1].IsNull() || a[3].IsNull() {
			return null, nil
		}
		if !a[2].IsNull() {
			return set(ec, a, a[2].JSON())
		}
		switch a[4].Str() {
		case "raise_exception":
			return null, errf(sqlstate.NullValueNotAllowed, "JSON value must not be null").
				WithDetail("Exception was raised because null_value_treatment is \"raise_exception\".").
				WithHint("To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.")
		case "use_json_null":
			return set(ec, a, types.JSONScalar(types.JSONNull))
		case "delete_key":
			return jsonbEditAt(ec, a[0], a[1], nil, editDelete)
		case "return_target":
			return a[0], nil
		}
		return null, errArgument("null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"")
	}
	f := []*expr.Function{
		stable(fnC("to_json", json, args(anyelement), pretty)),
		stable(fnC("array_to_json", json, args(anyarray), pretty)), stable(fnC("array_to_json", json, args(anyarray, boolean), pretty)),
		stable(fnC("row_to_json", json, args(record), pretty)), stable(fnC("row_to_json", json, args(record, boolean), pretty)),
		stable(fnC("to_jsonb", jsonb, args(anyelement), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			v, err := toJSONB(ec, c.Args[0].Type(), a[0])
			if err != nil {
				return null, err
			}
			return types.NewJSONB(v)
		})),
		fn1("json_array_length", int4, json, jsonArrayLength), fn1("jsonb_array_length", int4, jsonb, jsonbArrayLength),
		fn1("json_typeof", text, json, func(_ *ctx, a datum) (datum, error) { return str(jsonTypeName(jsonKind(a.Str()))), nil }),
		fn1("jsonb_typeof", text, jsonb, func(_ *ctx, a datum) (datum, error) { return str(jsonbTypeName(a.JSON())), nil }),
		fn1("jsonb_pretty", text, jsonb, func(ec *ctx, a datum) (datum, error) {
			b, err := a.JSON().AppendPretty(nil, ec.Meter)
			return types.NewBytes(b), err
		}),
		defaults(named(fnN("json_strip_nulls", json, args(json, boolean), jsonStripNulls), "target", "strip_in_arrays"), types.False),
		defaults(named(fnN("jsonb_strip_nulls", jsonb, args(jsonb, boolean), jsonbStripNulls), "target", "strip_in_arrays"), types.False),
		checksDomains(stable(nullable(fnC("jsonb_populate_record_valid", boolean, args(anyelement, jsonb), populateIsValid)))),
		variadic(fn2("json_extract_path", json, json, textArray, jsonPath(false))),
		variadic(fn2("json_extract_path_text", text, json, textArray, jsonPath(true))),
		variadic(fn2("jsonb_extract_path", jsonb, jsonb, textArray, jsonbPath(false))),
		variadic(fn2("jsonb_extract_path_text", text, jsonb, textArray, jsonbPath(true))),
		variadic(fn2("jsonb_delete", jsonb, jsonb, textArray, jsonbDeleteKeys)),
		defaults(named(fnN("jsonb_set", jsonb, args(jsonb, textArray, jsonb, boolean), func(ec *ctx, a []datum) (datum, error) {
			return set(ec, a, a[2].JSON())
		}), "jsonb_in", "path", "replacement", "create_if_missing"), types.True),
		nullable(defaults(named(fnN("jsonb_set_lax", jsonb, args(jsonb, textArray, jsonb, boolean, text), lax),
			"jsonb_in", "path", "replacement", "create_if_missing", "null_value_treatment"), types.True, str("use_json_null"))),
		defaults(named(fnN("jsonb_insert", jsonb, args(jsonb, textArray, jsonb, boolean), func(ec *ctx, a []datum) (datum, error) {
			edit := editInsertBefore
			if a[3].Bool() {
				edit = editInsertAfter
			}
			return jsonbEditAt(ec, a[0], a[1], a[2].JSON(), edit)
		}), "jsonb_in", "path", "replacement", "insert_after"), types.False),
	}
	for _, b := range []struct {
		prefix string
		t      *types.T
		binary bool
	}{{"json", json, false}, {"jsonb", jsonb, true}} {
		style := jsonStyle{binary: b.binary}
		object := func(ec *ctx, c *expr.Call, a []datum) (datum, error) { return buildObject(ec, c, a, 0, style) }
		array := func(ec *ctx, c *expr.Call, a []datum) (datum, error) { return buildArray(ec, c, a, 0, style) }
		f = append(f,
			stable(nullable(variadic(fnC(b.prefix+"_build_object", b.t, args(any_), object)))),
			stable(nullable(fnC(b.prefix+"_build_object", b.t, nil, object))),
			stable(nullable(variadic(fnC(b.prefix+"_build_array", b.t, args(any_), array)))),
			stable(nullable(fnC(b.prefix+"_build_array", b.t, nil, array))),
			fnN(b.prefix+"_object", b.t, args(textArray), func(_ *ctx, a []datum) (datum, error) { return objectOfText(a, b.binary) }),
			fnN(b.prefix+"_object", b.t, args(textArray, textArray), func(_ *ctx, a []datum) (datum, error) { return objectOfText(a, b.binary) }),
			setRecords(b.prefix+"_each", keyValue(b.t), args(b.t), jsonEach(b.binary, false)),
			setRecords(b.prefix+"_each_text", keyValue(text), args(b.t), jsonEach(b.binary, true)),
			asValue(setFn(b.prefix+"_array_elements", b.t, args(b.t), jsonElements(b.binary, false))),
			asValue(setFn(b.prefix+"_array_elements_text", text, args(b.t), jsonElements(b.binary, true))),
			setFn(b.prefix+"_object_keys", text, args(b.t), jsonKeys(b.binary)),
			populating(b.binary, setFn(b.prefix+"_populate_recordset", anyelement, args(anyelement, b.t), func(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
				return populateSet(c.Fn.Name, c.T, a[0], a[1], ec, true)
			})),
			populating(b.binary, fnC(b.prefix+"_populate_record", anyelement, args(anyelement, b.t), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
				t, err := populatedType(c.Fn.Name, c.T, a[0])
				if err != nil || a[1].IsNull() {
					return a[0], err
				}
				v, err := sourceOf(ec, a[1])
				if err != nil {
					return null, err
				}
				d, err := populate(ec, t, a[0], v)
				if err != nil {
					return null, err
				}
				return d, ec.Settings.CheckDomain(c.T, d)
			})),
			stable(setFn(b.prefix+"_to_record", record, args(b.t), func(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
				return populateSet(c.Fn.Name, c.T, null, a[0], ec, false)
			})),
			stable(setFn(b.prefix+"_to_recordset", record, args(b.t), func(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
				return populateSet(c.Fn.Name, c.T, null, a[0], ec, true)
			})),
		)
	}
	return f
}

func jsonbContains(ec *ctx, a, b datum) (datum, error) {
	found, err := a.JSON().Contains(ec.Meter, b.JSON())
	return types.NewBool(found), err
}

func jsonOperators() []*expr.Operator {
	return []*expr.Operator{
		op2("->", jsonb, text, jsonb, jsonbField(false)), op2("->>", jsonb, text, text, jsonbField(true)),
		op2("->", jsonb, int4, jsonb, jsonbElement(false)), op2("->>", jsonb, int4, text, jsonbElement(true)),
		op2("#>", jsonb, textArray, jsonb, jsonbPath(false)), op2("#>>", jsonb, textArray, text, jsonbPath(true)),
		op2("->", json, text, json, jsonField(false)), op2("->>", json, text, text, jsonField(true)),
		op2("->", json, int4, json, jsonElement(false)), op2("->>", json, int4, text, jsonElement(true)),
		op2("#>", json, textArray, json, jsonPath(false)), op2("#>>", json, textArray, text, jsonPath(true)),
		commutes("<@", op2("@>", jsonb, jsonb, boolean, jsonbContains)),
		commutes("@>", op2("<@", jsonb, jsonb, boolean, func(ec *ctx, a, b datum) (datum, error) { return jsonbContains(ec, b, a) })),
		op2("?", jsonb, text, boolean, func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(existsKey(a.JSON(), b.Str())), nil }),
		op2("?|", jsonb, textArray, boolean, existsKeys(false)), op2("?&", jsonb, textArray, boolean, existsKeys(true)),
		op2("||", jsonb, jsonb, jsonb, jsonbConcat),
		op2("-", jsonb, text, jsonb, jsonbDeleteKey),
		op2("-", jsonb, int4, jsonb, jsonbDeleteIndex),
		op2("-", jsonb, textArray, jsonb, jsonbDeleteKeys),
		op2("#-", jsonb, textArray, jsonb, func(ec *ctx, a, b datum) (datum, error) {
			return jsonbEditAt(ec, a, b, nil, editDelete)
		}),
	}
}
