package builtins

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/jsonpath"
)

// This file has JSON_EXISTS, JSON_VALUE, JSON_QUERY and JSON_TABLE.

// jsonArgs are the arguments of such a call, or a part of them.
type jsonArgs struct {
	exprs  []expr.Expr
	values []datum
}

func (a jsonArgs) cut(n int) (head, rest jsonArgs) {
	return jsonArgs{a.exprs[:n], a.values[:n]}, jsonArgs{a.exprs[n:], a.values[n:]}
}

// splitJSONArgs returns the names and values of the variables, and the arguments of the queries.
func splitJSONArgs(c *expr.Call, a []datum) (variables, queries jsonArgs) {
	return jsonArgs{c.Args[2:], a[2:]}.cut(2 * int(a[1].Int()))
}

// jsonQuery evaluates an expr.JSONQuery.
type jsonQuery struct {
	ec        *ctx
	variables jsonArgs
	jsonArgs
	path *jsonpath.Path // nil if the path is NULL
}

func newJSONQuery(ec *ctx, variables, own jsonArgs) (q jsonQuery, err error) {
	q = jsonQuery{ec: ec, variables: variables, jsonArgs: own}
	if path := own.values[expr.JSONArgPath]; !path.IsNull() {
		q.path, err = compilePath(path.Str(), ec.Meter)
	}
	return q, err
}

func (q *jsonQuery) flags() expr.JSONFlags     { return expr.JSONFlags(q.values[expr.JSONArgFlags].Int()) }
func (q *jsonQuery) has(f expr.JSONFlags) bool { return q.flags()&f != 0 }
func (q *jsonQuery) column() string            { return q.values[expr.JSONArgColumn].Str() }
func (q *jsonQuery) resultType() *types.T      { return q.exprs[expr.JSONArgType].Type() }

// raises reports whether the behavior at the given argument is ERROR.
func (q *jsonQuery) raises(arg int) bool { return q.values[arg].Str() == "ERROR" }

func (q *jsonQuery) newRun(doc types.JSONValue) *pathRun {
	root := pathItem{json: doc}
	return &pathRun{ec: q.ec, passed: q.variable, lax: !q.path.Strict, tz: true, root: root, current: root,
		documents: int64(1 + len(q.variables.values)/2)}
}

// variable returns the first variable of PASSING that has the name.
func (q *jsonQuery) variable(name string) (pathItem, error) {
	for i := 0; i < len(q.variables.values); i += 2 {
		if q.variables.values[i].Str() == name {
			item, err := pathItemOf(q.ec, q.variables.exprs[i+1].Type(), q.variables.values[i+1])
			item.document = int64(1 + i/2)
			return item, err
		}
	}
	return pathItem{}, errNoVariable(name)
}

// pathDaysMax is the number of days around the year 2000 that a pathTime can represent.
const pathDaysMax = 106_000_000

func pathItemOf(ec *ctx, t *types.T, d datum) (item pathItem, err error) {
	switch t = types.ByOID(t.OID); {
	case d.IsNull():
		return pathItem{json: types.JSONScalar(types.JSONNull)}, nil
	case t == date && max(d.Int(), -d.Int()) > pathDaysMax, (t == timestamp || t == timestamptz) && types.IsInfinite(d.Int()):
		return item, sqlstate.Unsupported("the value %s as a variable of a JSON path", types.TextOf(t, d, ec.Settings))
	case t == date || t == time_ || t == timetz || t == timestamp || t == timestamptz:
		return pathItem{time: pathTimeOf(t, d)}, nil
	case t == nil || t.Category == types.CatString:
		return pathItem{json: types.JSONFromString(d.Str())}, nil
	}
	if item.json, err = toJSONB(ec, t, d); err == nil && t.IsNumber() && !item.is(types.JSONNumber) {
		return item, sqlstate.Unsupported("the value %s as a variable of a JSON path", types.TextOf(t, d, ec.Settings))
	}
	return item, err
}

// queryJSON implements JSON_EXISTS, JSON_VALUE and JSON_QUERY.
func queryJSON(ec *ctx, c *expr.Call, a []datum) (datum, error) {
	variables, own := splitJSONArgs(c, a)
	q, err := newJSONQuery(ec, variables, own)
	if err != nil {
		return null, err
	}
	if a[0].IsNull() || q.path == nil {
		return q.orOnError(null, softIfBad(ec.Settings.CheckDomain(q.resultType(), null)))
	}
	return q.eval(a[0].JSON())
}

func softIfBad(err error) error {
	if types.InvalidInput(err) != nil {
		return softError{err}
	}
	return err
}

// eval returns the result for a document, and applies ON EMPTY and ON ERROR.
func (q *jsonQuery) eval(doc types.JSONValue) (datum, error) {
	run := q.newRun(doc)
	if q.has(expr.JSONTestsExistence) {
		found, err := run.exists(q.path.Root, run.root)
		if err != nil {
			return q.orOnError(null, err)
		}
		return q.orOnError(q.fromBool(found))
	}
	items, err := run.all(q.path)
	switch {
	case err != nil:
		return q.orOnError(null, err)
	case len(items) > 0 && q.has(expr.JSONGetsScalar):
		return q.orOnError(q.scalar(items))
	case len(items) > 0:
		return q.orOnError(q.wrapped(items))
	case !q.raises(expr.JSONArgOnEmpty):
		return q.behavior(expr.JSONArgOnEmpty, "ON EMPTY")
	case q.column() != "":
		return null, errf(sqlstate.NoJSONItem, "no SQL/JSON item found for specified path of column \"%s\"", q.column())
	}
	return null, errf(sqlstate.NoJSONItem, "no SQL/JSON item found for specified path")
}

// orOnError applies ON ERROR if err is a softError. Otherwise it returns its arguments.
func (q *jsonQuery) orOnError(d datum, err error) (datum, error) {
	e, isSoft := err.(softError)
	switch {
	case !isSoft:
		return d, err
	case q.raises(expr.JSONArgOnError):
		return null, e.error
	}
	return q.behavior(expr.JSONArgOnError, "ON ERROR")
}

// behavior returns the value of ON EMPTY or ON ERROR, whose keywords are at the given argument.
func (q *jsonQuery) behavior(arg int, clause string) (d datum, err error) {
	x, d, t := q.exprs[arg+1], q.values[arg+1], q.resultType()
	if deferred, ok := x.(*expr.Deferred); ok {
		d, err = deferred.Arg.Eval(q.ec, nil)
	}
	switch from := x.Type(); {
	case err != nil:
	case d.IsNull():
		err = softIfBad(q.ec.Settings.CheckDomain(t, null))
	case from.OID == t.OID:
	case from.OID == t.Basic().OID:
		err = softIfBad(q.ec.Settings.CheckDomain(t, d))
	case from.OID == types.OIDBool:
		d, err = q.fromBool(d.Bool())
	case from.OID == types.OIDJSONB:
		d, err = q.convert(d.JSON())
	}
	if e, isSoft := err.(softError); isSoft {
		if q.raises(expr.JSONArgOnError) {
			return null, e.error
		}
		return null, errf(sqlstate.DatatypeMismatch, "could not coerce %s expression (%s) to the RETURNING type", clause, q.values[arg].Str()).
			WithDetail("%s", sqlstate.From(e.error).Message)
	}
	return d, err
}

// subject returns the beginning of a message about the path.
func (q *jsonQuery) subject(function string) string {
	if q.column() != "" {
		return "JSON path expression for column \"" + q.column() + "\""
	}
	return "JSON path expression in " + function
}

// scalar returns the result of JSON_VALUE for at least one item.
func (q *jsonQuery) scalar(items []pathItem) (datum, error) {
	item, t := items[0], q.resultType()
	var s string
	switch {
	case len(items) > 1:
		return null, soft(sqlstate.MoreThanOneJSONItem, "%s must return single scalar item", q.subject("JSON_VALUE"))
	case item.is(types.JSONArray, types.JSONObject):
		return null, soft(sqlstate.JSONScalarRequired, "%s must return single scalar item", q.subject("JSON_VALUE"))
	case item.is(types.JSONNull):
		return null, softIfBad(q.ec.Settings.CheckDomain(t, null))
	case t.OID == types.OIDJSON || t.OID == types.OIDJSONB:
		s = string(item.value(q.ec).AppendText(nil))
	case t.HasConstraints():
		return q.convert(item.value(q.ec))
	case item.time != nil:
		s = types.TextOf(item.time.t, item.time.datum(), q.ec.Settings)
	case item.is(types.JSONTrue, types.JSONFalse):
		s = types.TextOf(boolean, types.NewBool(item.is(types.JSONTrue)), q.ec.Settings)
	default:
		s = string(item.json.Text())
	}
	d, err := types.ParseText(t, s, q.ec.Settings)
	return d, softIfBad(err)
}

// wrapped returns the result of JSON_QUERY for at least one item.
func (q *jsonQuery) wrapped(items []pathItem) (datum, error) {
	switch {
	case q.has(expr.JSONWrapAlways) || q.has(expr.JSONWrapSeveral) && len(items) > 1:
		array, err := wrapItems(q.ec, jsonOf(q.ec, items))
		if err != nil {
			return null, err
		}
		return q.convert(array.JSON())
	case len(items) > 1:
		return null, softError{errf(sqlstate.MoreThanOneJSONItem, "%s must return single item when no wrapper is requested", q.subject("JSON_QUERY")).
			WithHint("Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.")}
	}
	return q.convert(items[0].value(q.ec))
}

// fromBool converts a boolean to the type of the result.
func (q *jsonQuery) fromBool(b bool) (datum, error) {
	switch t := q.resultType(); {
	case t.OID == types.OIDBool:
		return types.NewBool(b), nil
	case t.Basic().OID == types.OIDInt4:
		d := types.NewInt(0)
		if b {
			d = types.NewInt(1)
		}
		return d, softIfBad(q.ec.Settings.CheckDomain(t, d))
	}
	return q.convert(types.JSONFromBool(b))
}

// convert converts JSON to the type of the result.
func (q *jsonQuery) convert(v types.JSONValue) (d datum, err error) {
	t, omit := q.resultType(), q.has(expr.JSONOmitQuotes)
	switch base := t.Basic(); {
	case omit && v.Kind() == types.JSONString:
		d, err = types.ParseText(t, string(v.Text()), q.ec.Settings)
		return d, softIfBad(err)
	case base.OID == types.OIDJSONB:
		d = newJSONB(v)
	case !omit && base.IsArray():
		d, err = populateArray(q.ec, base, "", jsonSource{JSONValue: v})
	case !omit && base.Family == types.FamRecord && v.Kind() != types.JSONObject:
		err = errArgument("cannot call populate_composite on %s", nonObjectName(v))
	case !omit && base.Family == types.FamRecord:
		d, err = populate(q.ec, base, null, jsonSource{JSONValue: v})
	default:
		var s string
		if s, err = types.LongTextOf(jsonb, newJSONB(v), q.ec.Settings); err == nil {
			d, err = types.ParseText(base, s, q.ec.Settings)
		}
	}
	if err == nil {
		err = q.ec.Settings.CheckDomain(t, d)
	}
	return d, softIfBad(err)
}

// jsonRows makes the rows for a path of JSON_TABLE. Each item has the rows of all nested paths, one path after the other, or a
// single row if these have none.
type jsonRows struct {
	jsonQuery
	columns []jsonQuery
	row     types.Row // the part of the table's row that has the columns
	nested  []*jsonRows

	items []pathItem
	taken int             // the number of items that have been begun
	item  types.JSONValue // the current item, or nil if its rows are complete
	child int             // the nested path that makes rows for the item
	found bool            // a nested path has made a row for the item
}

// start evaluates the path for a document.
func (s *jsonRows) start(doc types.JSONValue) (err error) {
	s.taken, s.item = 0, nil
	s.items, err = s.newRun(doc).all(s.path)
	if e, isSoft := err.(softError); isSoft {
		if s.items, err = nil, nil; s.raises(expr.JSONArgOnError) {
			return e.error
		}
	}
	if err != nil {
		return err
	}
	size := int64(0)
	for _, item := range s.items {
		size += int64(len(item.json)) // methods make items that are no part of the document
	}
	return types.KeepSlice(s.ec.Meter, s.items, size)
}

// next sets the columns for the next row. At the end, it sets them to NULL and returns false.
func (s *jsonRows) next() (bool, error) {
	for {
		if s.item == nil {
			if s.taken == len(s.items) {
				clear(s.row)
				return false, nil
			}
			if err := s.beginItem(); err != nil {
				return false, err
			}
		}
		for s.child < len(s.nested) {
			if ok, err := s.nested[s.child].next(); ok || err != nil {
				s.found = true
				return ok, err
			}
			if err := s.beginChild(s.child + 1); err != nil {
				return false, err
			}
		}
		if s.item = nil; !s.found {
			return true, nil
		}
	}
}

func (s *jsonRows) beginItem() (err error) {
	s.item, s.found = s.items[s.taken].value(s.ec), false
	s.taken++
	for i := range s.columns {
		if c := &s.columns[i]; c.has(expr.JSONNumbersRows) {
			s.row[i] = types.NewInt(int64(s.taken))
		} else if s.row[i], err = c.eval(s.item); err != nil {
			return err
		} else if err = s.ec.Meter.Keep(s.row[i], newJSONB(s.item)); err != nil {
			return err
		}
	}
	return s.beginChild(0)
}

func (s *jsonRows) beginChild(i int) error {
	if s.child = i; i < len(s.nested) {
		return s.nested[i].start(s.item)
	}
	return nil
}

// jsonTableIter returns the rows of JSON_TABLE.
type jsonTableIter struct {
	top *jsonRows
	row types.Row
}

func (it *jsonTableIter) Next() (types.Row, bool, error) {
	ok, err := it.top.next()
	return it.row, ok, err
}

// jsonTable implements JSON_TABLE.
func jsonTable(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
	if a[0].IsNull() {
		return &expr.RowSet{}, nil
	}
	row := make(types.Row, len(c.T.Fields))
	variables, rest := splitJSONArgs(c, slices.Clone(a))
	var open []*jsonRows // the current path and those around it
	for used := 0; len(rest.values) > 0; {
		var own jsonArgs
		own, rest = rest.cut(expr.JSONQueryArgs)
		q, err := newJSONQuery(ec, variables, own)
		if err != nil {
			return nil, err
		}
		if !q.has(expr.JSONMakesRows) {
			s := open[len(open)-1]
			used++
			s.columns = append(s.columns, q)
			s.row = row[used-len(s.columns) : used]
			continue
		}
		s, depth := &jsonRows{jsonQuery: q}, q.flags()/expr.JSONNested
		if open = append(open[:depth], s); depth > 0 {
			open[depth-1].nested = append(open[depth-1].nested, s)
		}
	}
	return &jsonTableIter{top: open[0], row: row}, open[0].start(a[0].JSON())
}
