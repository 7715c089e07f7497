package builtins

import (
	"errors"
	"strings"
	"sync"
	"unsafe"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/jsonpath"
)

// pathItem is a value during the evaluation of a path. It is JSON, or a time that datetime() has converted from a string.
type pathItem struct {
	json types.JSONValue
	time *pathTime
	// object and document identify an object for keyvalue(). object is its offset in the document.
	object, document int64
}

// truth is the result of a condition.
type truth uint8

const (
	isFalse truth = iota
	isTrue
	isUnknown
)

func truthOf(b bool) truth {
	if b {
		return isTrue
	}
	return isFalse
}

// pathRun evaluates one path. Errors in the data, such as a missing member in strict mode or arithmetic on a string, have the
// type softError. In a condition they result in unknown, and silent calls ignore them.
type pathRun struct {
	ec   *ctx
	vars types.JSONValue // nil if there are none
	// passed returns a variable of a PASSING clause. If it is set, it replaces vars.
	passed  func(name string) (pathItem, error)
	lax     bool
	tz      bool // conversions may use the session's time zone
	root    pathItem
	current pathItem
	// forgiving is set below **, where strict mode allows missing members as well.
	forgiving bool
	arrayLen  int   // length of the array of the innermost subscript, for the keyword "last"
	documents int64 // number of the next document that keyvalue() creates
}

type softError struct{ error }

func (e softError) Unwrap() error { return e.error }

func soft(code sqlstate.Code, format string, args ...any) error {
	return softError{errf(code, format, args...)}
}

// structural returns an error about the structure of the data. In lax mode it returns nil.
func (r *pathRun) structural(code sqlstate.Code, format string, args ...any) error {
	if r.lax || r.forgiving {
		return nil
	}
	return soft(code, format, args...)
}

// yield receives one item of a result. If it returns an error, the evaluation ends.
type yield func(pathItem) error

// step applies a step and all steps after it to an item. If unwrap is set, as in lax mode, steps that do not apply to an array
// are applied to its elements.
func (r *pathRun) step(n *jsonpath.Node, v pathItem, unwrap bool, out yield) error {
	if err := r.ec.Canceled(); err != nil {
		return err
	}
	next := func(v pathItem) error {
		if n.Next == nil {
			return out(v)
		}
		return r.step(n.Next, v, r.lax, out)
	}
	// made is next for the result of a computation. A path can hold any number of these.
	made := func(item pathItem) error {
		if len(item.json) > 0 && (len(v.json) == 0 || &item.json[0] != &v.json[0]) {
			if err := r.ec.Meter.KeepGrown(types.NewBytes(item.json), 0); err != nil {
				return err
			}
		}
		return next(item)
	}
	isArray := v.time == nil && v.json.Kind() == types.JSONArray
	if unwrap && isArray && n.Op.Unwraps() {
		return v.each(func(e pathItem) error { return r.step(n, e, false, out) })
	}
	switch n.Op {
	case jsonpath.Root:
		return next(r.root)
	case jsonpath.Current:
		return next(r.current)
	case jsonpath.Null, jsonpath.True, jsonpath.False, jsonpath.Number, jsonpath.String, jsonpath.Variable, jsonpath.Last:
		item, err := r.literal(n)
		if err != nil {
			return err
		}
		if n.Op == jsonpath.Variable {
			return next(item)
		}
		return made(item)
	case jsonpath.Add, jsonpath.Sub, jsonpath.Mul, jsonpath.Div, jsonpath.Mod:
		item, err := r.binary(n, v)
		if err != nil {
			return err
		}
		return made(item)
	case jsonpath.Plus, jsonpath.Minus:
		items, err := r.operand(n.Args[0], v, true)
		if err != nil {
			return err
		}
		for _, i := range items {
			if i.time != nil || i.json.Kind() != types.JSONNumber {
				return soft(sqlstate.JSONNumberNotFound, "operand of unary jsonpath operator %s is not a numeric value", n.Op)
			}
			if n.Op == jsonpath.Minus {
				err = made(pathItem{json: types.JSONFromNumeric(i.json.Numeric().Neg())})
			} else {
				err = next(i)
			}
			if err != nil {
				return err
			}
		}
		return nil
	case jsonpath.Key:
		if v.time != nil || v.json.Kind() != types.JSONObject {
			return r.structural(sqlstate.JSONMemberNotFound, "jsonpath member accessor can only be applied to an object")
		}
		m, ok := v.json.Get(n.Text)
		if !ok {
			return r.structural(sqlstate.JSONMemberNotFound, "JSON object does not contain key \"%s\"", n.Text)
		}
		return next(v.inner(m))
	case jsonpath.AnyKey:
		if v.time != nil || v.json.Kind() != types.JSONObject {
			return r.structural(sqlstate.JSONObjectNotFound, "jsonpath wildcard member accessor can only be applied to an object")
		}
		return v.each(next)
	case jsonpath.AnyArray:
		if isArray {
			return v.each(next)
		}
		if r.lax {
			return next(v)
		}
		return r.structural(sqlstate.JSONArrayNotFound, "jsonpath wildcard array accessor can only be applied to an array")
	case jsonpath.Index:
		return r.index(n, v, next)
	case jsonpath.Any:
		return r.levels(n, v, 0, next)
	case jsonpath.Filter:
		t, err := r.nested(n.Args[0], v)
		if err != nil || t != isTrue {
			return err
		}
		return next(v)
	}
	if n.Op.IsCondition() {
		t, err := r.condition(n, v)
		if err != nil {
			return err
		}
		result := types.JSONScalar(types.JSONNull)
		if t != isUnknown {
			result = types.JSONFromBool(t == isTrue)
		}
		return next(pathItem{json: result})
	}
	return r.method(n, v, made)
}

// inner returns an item for a part of the item's value.
func (v pathItem) inner(part types.JSONValue) pathItem {
	offset := int64(0)
	if len(part) > 0 {
		offset = v.object + int64(cap(v.json)-cap(part))
	}
	return pathItem{json: part, object: offset, document: v.document}
}

// each passes the elements of an array or the values of an object to out.
func (v pathItem) each(out yield) error {
	for i := range v.json.Len() {
		var part types.JSONValue
		if v.json.Kind() == types.JSONArray {
			part = v.json.Elem(i)
		} else {
			_, part = v.json.Member(i)
		}
		if err := out(v.inner(part)); err != nil {
			return err
		}
	}
	return nil
}

func (r *pathRun) literal(n *jsonpath.Node) (pathItem, error) {
	switch n.Op {
	case jsonpath.True, jsonpath.False:
		return pathItem{json: types.JSONFromBool(n.Op == jsonpath.True)}, nil
	case jsonpath.Number:
		return pathItem{json: append(types.JSONValue{byte(types.JSONNumber)}, n.Text...)}, nil
	case jsonpath.String:
		return pathItem{json: types.JSONFromString(n.Text)}, nil
	case jsonpath.Last:
		return pathItem{json: types.JSONFromNumeric(types.NumericFromInt(int64(r.arrayLen - 1)))}, nil
	case jsonpath.Variable:
		if r.passed != nil {
			return r.passed(n.Text)
		}
		if r.vars != nil {
			if v, ok := r.vars.Get(n.Text); ok {
				return pathItem{json: v, document: 1}, nil
			}
		}
		return pathItem{}, errNoVariable(n.Text)
	}
	return pathItem{json: types.JSONScalar(types.JSONNull)}, nil
}

func errNoVariable(name string) error {
	return errf(sqlstate.UndefinedObject, "could not find jsonpath variable \"%s\"", name)
}

// operand evaluates an operand. If unwrap is set, lax mode replaces an array by its elements.
func (r *pathRun) operand(n *jsonpath.Node, v pathItem, unwrap bool) ([]pathItem, error) {
	var items []pathItem
	add := func(i pathItem) error { return r.collect(&items, i) }
	err := r.step(n, v, r.lax, func(i pathItem) error {
		if unwrap && r.lax && i.time == nil && i.json.Kind() == types.JSONArray {
			return i.each(add)
		}
		return add(i)
	})
	if err != nil {
		return items, err
	}
	return items, types.KeepSlice(r.ec.Meter, items, 0)
}

// collect appends an item to a list, if there is enough memory.
func (r *pathRun) collect(list *[]pathItem, i pathItem) error {
	if *list = append(*list, i); len(*list)%1024 == 0 {
		return r.ec.Room(int64(len(*list)) * int64(unsafe.Sizeof(i)))
	}
	return nil
}

func (r *pathRun) binary(n *jsonpath.Node, v pathItem) (pathItem, error) {
	var args [2]types.Numeric
	var items [2][]pathItem
	for i := range args {
		var err error
		if items[i], err = r.operand(n.Args[i], v, true); err != nil {
			return pathItem{}, err
		}
	}
	for i, side := range []string{"left", "right"} {
		if len(items[i]) != 1 || items[i][0].time != nil || items[i][0].json.Kind() != types.JSONNumber {
			return pathItem{}, soft(sqlstate.SingletonJSONItemRequired, "%s operand of jsonpath operator %s is not a single numeric value", side, n.Op)
		}
		args[i] = items[i][0].json.Numeric()
	}
	f := map[jsonpath.Op]func(types.Numeric, types.Numeric) (types.Numeric, error){
		jsonpath.Add: types.Numeric.Add, jsonpath.Sub: types.Numeric.Sub, jsonpath.Mul: types.Numeric.Mul, jsonpath.Div: types.Numeric.Div, jsonpath.Mod: types.Numeric.Mod,
	}[n.Op]
	result, err := f(args[0], args[1])
	if err != nil {
		return pathItem{}, softError{err}
	}
	return pathItem{json: types.JSONFromNumeric(result)}, nil
}

func (r *pathRun) index(n *jsonpath.Node, v pathItem, next yield) error {
	isArray := v.time == nil && v.json.Kind() == types.JSONArray
	if !isArray && !r.lax {
		return r.structural(sqlstate.JSONArrayNotFound, "jsonpath array accessor can only be applied to an array")
	}
	size := 1
	if isArray {
		size = v.json.Len()
	}
	outer := r.arrayLen
	defer func() { r.arrayLen = outer }()
	for _, s := range n.Subscripts {
		r.arrayLen = size
		from, err := r.subscript(s.From, v)
		if err != nil {
			return err
		}
		to := from
		if s.To != nil {
			if to, err = r.subscript(s.To, v); err != nil {
				return err
			}
		}
		if from < 0 || from > to || to >= size {
			if err := r.structural(sqlstate.InvalidJSONSubscript, "jsonpath array subscript is out of bounds"); err != nil {
				return err
			}
		}
		for i := max(from, 0); i <= min(to, size-1); i++ {
			e := v
			if isArray {
				e = v.inner(v.json.Elem(i))
			}
			if err := next(e); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *pathRun) subscript(n *jsonpath.Node, v pathItem) (int, error) {
	items, err := r.operand(n, v, false)
	if err != nil {
		return 0, err
	}
	if len(items) != 1 || items[0].time != nil || items[0].json.Kind() != types.JSONNumber {
		return 0, soft(sqlstate.InvalidJSONSubscript, "jsonpath array subscript is not a single numeric value")
	}
	i, ok := items[0].json.Numeric().Trunc(0).Int64()
	if !ok || int64(int32(i)) != i {
		return 0, soft(sqlstate.InvalidJSONSubscript, "jsonpath array subscript is out of integer range")
	}
	return int(i), nil
}

// levels implements **. It visits the item and the values nested in it, from the first to the last level.
func (r *pathRun) levels(n *jsonpath.Node, v pathItem, level uint32, next yield) error {
	scalar := v.time != nil || v.json.IsScalar()
	leaves := n.First == jsonpath.LastLevel && n.Last == jsonpath.LastLevel
	if level >= n.First || leaves && scalar && level > 0 {
		outer := r.forgiving
		r.forgiving = true
		err := next(v)
		r.forgiving = outer
		if err != nil {
			return err
		}
	}
	if scalar || level >= n.Last {
		return nil
	}
	return v.each(func(e pathItem) error { return r.levels(n, e, level+1, next) })
}

// nested evaluates a condition in which @ refers to the item.
func (r *pathRun) nested(n *jsonpath.Node, v pathItem) (truth, error) {
	outer := r.current
	r.current = v
	t, err := r.condition(n, v)
	r.current = outer
	return t, err
}

// unknownIfSoft converts an error in the data to unknown.
func unknownIfSoft(err error) (truth, error) {
	if _, ok := err.(softError); ok {
		return isUnknown, nil
	}
	return isUnknown, err
}

func (r *pathRun) condition(n *jsonpath.Node, v pathItem) (truth, error) {
	switch n.Op {
	case jsonpath.And, jsonpath.Or:
		decisive := truthOf(n.Op == jsonpath.Or)
		a, err := r.condition(n.Args[0], v)
		if err != nil || a == decisive {
			return a, err
		}
		b, err := r.condition(n.Args[1], v)
		if err != nil || b == decisive || a != isUnknown {
			return b, err
		}
		return a, nil
	case jsonpath.Not:
		t, err := r.condition(n.Args[0], v)
		if t == isUnknown {
			return t, err
		}
		return truthOf(t == isFalse), err
	case jsonpath.IsUnknown:
		t, err := r.condition(n.Args[0], v)
		return truthOf(t == isUnknown), err
	case jsonpath.Exists:
		found, err := r.exists(n.Args[0], v)
		if err != nil {
			return unknownIfSoft(err)
		}
		return truthOf(found), nil
	}
	left, err := r.operand(n.Args[0], v, true)
	if err != nil {
		return unknownIfSoft(err)
	}
	right := []pathItem{{}}
	if len(n.Args) > 1 {
		if right, err = r.operand(n.Args[1], v, n.Op != jsonpath.StartsWith); err != nil {
			return unknownIfSoft(err)
		}
	}
	// The comparison is true if it holds for any pair. Strict mode checks all pairs, because any error makes the result unknown.
	result := isFalse
	for _, a := range left {
		for _, b := range right {
			if err := r.ec.Step(1 + min(len(a.json), len(b.json))/256); err != nil {
				return isUnknown, err
			}
			t, err := r.holds(n, a, b)
			switch {
			case err != nil:
				return isUnknown, err
			case t == isTrue && r.lax || t == isUnknown && !r.lax:
				return t, nil
			case t != isFalse:
				result = t
			}
		}
	}
	return result, nil
}

// errEnough ends an evaluation after its first result.
var errEnough = errors.New("enough")

// exists reports whether a path has a result. Strict mode evaluates the whole path, because an error after the first result still
// counts.
func (r *pathRun) exists(n *jsonpath.Node, v pathItem) (bool, error) {
	found := false
	err := r.step(n, v, r.lax, func(pathItem) error {
		found = true
		if r.lax {
			return errEnough
		}
		return nil
	})
	if err == errEnough {
		err = nil
	}
	return found, err
}

func (r *pathRun) holds(n *jsonpath.Node, a, b pathItem) (truth, error) {
	isString := func(i pathItem) bool { return i.time == nil && i.json.Kind() == types.JSONString }
	switch n.Op {
	case jsonpath.StartsWith:
		if !isString(a) || !isString(b) {
			return isUnknown, nil
		}
		return truthOf(strings.HasPrefix(string(a.json.Text()), string(b.json.Text()))), nil
	case jsonpath.LikeRegex:
		if !isString(a) {
			return isUnknown, nil
		}
		flags := jsonpath.LikeFlags(n.Flags)
		flags.Alphabet = r.ec.Database.Alphabet
		re, err := compile(r.ec, n.Text, flags)
		if err != nil {
			return isUnknown, err
		}
		found, err := re.Match(string(a.json.Text()), r.ec.CanceledOrNoRoom)
		return truthOf(found), err
	}
	var order int
	switch {
	case a.time != nil && b.time != nil:
		o, ok, err := r.compareTimes(a.time, b.time)
		if err != nil || !ok {
			return isUnknown, err
		}
		order = o
	case a.time != nil || b.time != nil:
		other := a
		if a.time != nil {
			other = b
		}
		if other.json.Kind() == types.JSONNull {
			return truthOf(n.Op == jsonpath.NotEqual), nil
		}
		return isUnknown, nil
	default:
		ak, bk := a.json.Kind(), b.json.Kind()
		isBool := func(k types.JSONKind) bool { return k == types.JSONTrue || k == types.JSONFalse }
		switch {
		case ak != bk && !(isBool(ak) && isBool(bk)):
			if ak == types.JSONNull || bk == types.JSONNull {
				return truthOf(n.Op == jsonpath.NotEqual), nil
			}
			return isUnknown, nil
		case !a.json.IsScalar():
			return isUnknown, nil
		case ak == types.JSONNumber:
			order = a.json.Numeric().Cmp(b.json.Numeric())
		case ak == types.JSONString:
			order = strings.Compare(string(a.json.Text()), string(b.json.Text()))
		default:
			order = int(ak) - int(bk)
		}
	}
	switch n.Op {
	case jsonpath.Equal:
		return truthOf(order == 0), nil
	case jsonpath.NotEqual:
		return truthOf(order != 0), nil
	case jsonpath.Less:
		return truthOf(order < 0), nil
	case jsonpath.Greater:
		return truthOf(order > 0), nil
	case jsonpath.LessOrEqual:
		return truthOf(order <= 0), nil
	}
	return truthOf(order >= 0), nil
}

func (r *pathRun) method(n *jsonpath.Node, v pathItem, next yield) error {
	kind := v.json.Kind()
	number := v.time == nil && kind == types.JSONNumber
	give := func(x types.Numeric) error { return next(pathItem{json: types.JSONFromNumeric(x)}) }
	switch n.Op {
	case jsonpath.Type:
		name := jsonbTypeName(v.json)
		if v.time != nil {
			name = types.FormatType(v.time.t, -1, false)
		}
		return next(pathItem{json: types.JSONFromString(name)})
	case jsonpath.Size:
		if v.time == nil && kind == types.JSONArray {
			return give(types.NumericFromInt(int64(v.json.Len())))
		}
		if !r.lax {
			return r.structural(sqlstate.JSONArrayNotFound, "jsonpath item method .%s() can only be applied to an array", n.Op)
		}
		return give(types.NumericFromInt(1))
	case jsonpath.Abs, jsonpath.Floor, jsonpath.Ceiling:
		if !number {
			return soft(sqlstate.NonNumericJSONItem, "jsonpath item method .%s() can only be applied to a numeric value", n.Op)
		}
		f := map[jsonpath.Op]func(types.Numeric) types.Numeric{jsonpath.Abs: types.Numeric.Abs, jsonpath.Floor: types.Numeric.Floor, jsonpath.Ceiling: types.Numeric.Ceil}[n.Op]
		return give(f(v.json.Numeric()))
	case jsonpath.Double, jsonpath.Bigint, jsonpath.Integer, jsonpath.Decimal, jsonpath.ToNumber:
		x, err := r.toNumber(n, v)
		if err != nil {
			return err
		}
		return give(x)
	case jsonpath.Boolean, jsonpath.ToString:
		convert := r.toBoolean
		if n.Op == jsonpath.ToString {
			convert = r.toString
		}
		result, err := convert(v)
		if err != nil {
			return err
		}
		return next(pathItem{json: result})
	case jsonpath.Datetime, jsonpath.Date, jsonpath.Time, jsonpath.TimeTZ, jsonpath.Timestamp, jsonpath.TimestampTZ:
		if v.time != nil || kind != types.JSONString {
			return soft(sqlstate.InvalidJSONDatetime, "jsonpath item method .%s() can only be applied to a string", n.Op)
		}
		t, err := r.toTime(n, string(v.json.Text()))
		if err != nil {
			return err
		}
		return next(pathItem{time: t})
	}
	// keyvalue
	if v.time != nil || kind != types.JSONObject {
		return soft(sqlstate.JSONObjectNotFound, "jsonpath item method .%s() can only be applied to an object", n.Op)
	}
	id := types.JSONFromNumeric(types.NumericFromInt(v.document*10_000_000_000 + v.object))
	for i := range v.json.Len() {
		key, value := v.json.Member(i)
		made := types.JSONFromMembers([]types.JSONMember{{Key: "key", Value: types.JSONFromString(string(key))}, {Key: "value", Value: value}, {Key: "id", Value: id}})
		r.documents++
		if err := next(pathItem{json: made, document: r.documents - 1}); err != nil {
			return err
		}
	}
	return nil
}

// compiledPaths caches compiled paths by text for all sessions, because statements use the same few paths again and again.
var compiledPaths = struct {
	mu      sync.Mutex
	entries map[string]*jsonpath.Path
}{entries: map[string]*jsonpath.Path{}}

// pathsMax is the maximum number of cached paths. A full cache is emptied. Paths whose text is longer than pathBytesMax are not
// cached.
const (
	pathsMax     = 1000
	pathBytesMax = 1 << 10
)

// compilePath returns the parsed form of a path, from the cache if possible.
func compilePath(text string, m *types.Meter) (*jsonpath.Path, error) {
	if len(text) > pathBytesMax {
		return types.ParseJSONPath(text, m)
	}
	compiledPaths.mu.Lock()
	p := compiledPaths.entries[text]
	compiledPaths.mu.Unlock()
	if p != nil {
		return p, nil
	}
	text = strings.Clone(text)
	p, err := types.ParseJSONPath(text, m)
	if err != nil {
		return nil, err
	}
	compiledPaths.mu.Lock()
	if len(compiledPaths.entries) >= pathsMax {
		clear(compiledPaths.entries)
	}
	compiledPaths.entries[text] = p
	compiledPaths.mu.Unlock()
	return p, nil
}
