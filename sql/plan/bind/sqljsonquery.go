package bind

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// jsonQueryCall binds JSON_EXISTS, JSON_VALUE, JSON_QUERY and JSON_TABLE.
func (b *binder) jsonQueryCall(e *ast.FuncCall) (expr.Expr, error) {
	j := e.JSON
	if j.Op == ast.JSONTable {
		return b.jsonTable(e)
	}
	if err := checkJSONQuery(j, j.Op, "", e.Pos); err != nil {
		return nil, err
	}
	args, variables, err := b.jsonInput(e)
	if err != nil {
		return nil, err
	}
	t, err := b.jsonReturning(j, false)
	if err != nil {
		return nil, err
	}
	if t == nil {
		t = map[ast.JSONOp]*types.T{ast.JSONExists: types.Bool, ast.JSONValue: types.Text, ast.JSONQuery: types.JSONB}[j.Op]
	}
	q, err := b.jsonQuery(j, j.Op, e.Args[1], t)
	if err != nil {
		return nil, err
	}
	volatility := expr.Stable
	if path, ok := q.Path.(*expr.Const); ok {
		mutable := false
		if !path.Value.IsNull() {
			if mutable, err = types.JSONPathIsMutable(path.Value.Str(), variables, b.s.MeterOrNil()); err != nil {
				return nil, err
			}
		}
		if !mutable && !t.ContainsFunc((*types.T).IsReg) { // as in PostgreSQL, even if the input of the type depends on settings
			volatility = expr.Immutable
		}
	}
	return b.pc.Registry.Syntax(j.Op.Name(), volatility, t, append(args, q.Args()...)...), nil
}

// jsonInput returns the arguments for the document and the PASSING clause, and the types of the variables.
func (b *binder) jsonInput(e *ast.FuncCall) (args []expr.Expr, variables map[string]*types.T, err error) {
	j := e.JSON
	doc, err := b.jsonOperand(e, 0)
	if err != nil {
		return nil, nil, err
	}
	if f, pos := j.ArgFormat(0), location(e.Args[0]); f.Given {
		doc, err = b.decodeAndCast(doc, f, types.JSONB, pos)
	} else if doc, err = expr.NewCast(b.s, doc, types.JSONB); err != nil {
		err = at(err, pos)
	}
	if err != nil {
		return nil, nil, err
	}
	args, variables = []expr.Expr{doc, expr.NewConst(types.Int4, types.NewInt(int64(len(j.Passing))))}, map[string]*types.T{}
	for i, name := range j.Passing {
		x, err := b.jsonArg(e, 2+i)
		if err != nil {
			return nil, nil, err
		}
		switch t := x.Type(); t.OID {
		case types.OIDBool, types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDFloat4, types.OIDFloat8, types.OIDNumeric,
			types.OIDDate, types.OIDTime, types.OIDTimeTZ, types.OIDTimestamp, types.OIDTimestampTZ, types.OIDJSON, types.OIDJSONB:
		default:
			if t.Category != types.CatString {
				if x, err = b.pc.Registry.Call(b.s, "to_jsonb", []expr.Expr{x}, expr.CallOptions{}); err != nil {
					return nil, nil, at(err, location(e.Args[2+i]))
				}
			}
		}
		variables[name.Text] = cmp.Or(variables[name.Text], x.Type())
		args = append(args, expr.NewConst(types.Text, types.NewString(name.Text)), x)
	}
	return args, variables, nil
}

// jsonBehaviors has the behaviors that a function allows, and the words for them and for its columns in messages.
var jsonBehaviors = map[ast.JSONOp]struct {
	allowed       []ast.JSONBehaviorKind
	list, columns string
}{
	ast.JSONExists: {[]ast.JSONBehaviorKind{ast.BehaviorError, ast.BehaviorTrue, ast.BehaviorFalse, ast.BehaviorUnknown},
		"ERROR, TRUE, FALSE, or UNKNOWN", "EXISTS columns"},
	ast.JSONValue: {[]ast.JSONBehaviorKind{ast.BehaviorError, ast.BehaviorNull, ast.BehaviorDefault},
		"ERROR, NULL, or DEFAULT expression", "scalar columns"},
	ast.JSONQuery: {[]ast.JSONBehaviorKind{ast.BehaviorError, ast.BehaviorNull, ast.BehaviorEmptyArray, ast.BehaviorEmptyObject, ast.BehaviorDefault},
		"ERROR, NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression", "formatted columns"},
}

// checkJSONQuery returns an error if the clauses do not fit the function op. column is empty outside of JSON_TABLE.
func checkJSONQuery(j *ast.JSONClauses, op ast.JSONOp, column string, pos ast.Pos) error {
	if j.Format.Given && op != ast.JSONQuery {
		return errorf(sqlstate.SyntaxError, j.Format.Pos, "cannot specify FORMAT JSON in RETURNING clause of %s()", op)
	}
	if j.Quotes == ast.OmitQuotes && (j.Wrapper == ast.ConditionalWrapper || j.Wrapper == ast.UnconditionalWrapper) {
		return errorf(sqlstate.SyntaxError, pos, "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used")
	}
	rule := jsonBehaviors[op]
	for i, on := range []*ast.JSONBehavior{j.OnEmpty, j.OnError} {
		if on == nil || slices.Contains(rule.allowed, on.Kind) {
			continue
		}
		clause := []string{"ON EMPTY", "ON ERROR"}[i]
		err, place := errorf(sqlstate.SyntaxError, on.Pos, "invalid %s behavior", clause), op.String()+"()"
		if column != "" {
			err, place = errorf(sqlstate.SyntaxError, on.Pos, "invalid %s behavior for column \"%s\"", clause, column), rule.columns
		}
		return err.WithDetail("Only %s is allowed in %s for %s.", rule.list, clause, place)
	}
	return nil
}

// jsonQuery binds the path and the clauses of the function op, whose result has the type t.
func (b *binder) jsonQuery(j *ast.JSONClauses, op ast.JSONOp, path ast.Expr, t *types.T) (*expr.JSONQuery, error) {
	x, err := b.expr(path)
	if err != nil {
		return nil, err
	}
	q, ok := &expr.JSONQuery{T: t}, false
	if q.Path, ok, err = expr.Coerce(b.s, x, types.JSONPath, types.CastExplicit); err != nil {
		return nil, at(err, location(path))
	} else if !ok {
		return nil, errorf(sqlstate.DatatypeMismatch, location(path), "JSON path expression must be of type jsonpath, not of type %s", x.Type().Plain())
	}
	switch {
	case op == ast.JSONTable:
		q.Flags = expr.JSONMakesRows
	case op == ast.JSONExists:
		q.Flags = expr.JSONTestsExistence
	case op == ast.JSONValue:
		q.Flags = expr.JSONGetsScalar | expr.JSONOmitQuotes
	case j.Quotes == ast.OmitQuotes:
		q.Flags = expr.JSONOmitQuotes
	case j.Wrapper == ast.UnconditionalWrapper:
		q.Flags = expr.JSONWrapAlways
	case j.Wrapper == ast.ConditionalWrapper:
		q.Flags = expr.JSONWrapSeveral
	}
	if q.OnEmpty, err = b.jsonBehavior(j.OnEmpty, op, t); err != nil {
		return nil, err
	}
	q.OnError, err = b.jsonBehavior(j.OnError, op, t)
	return q, err
}

// jsonBehavior binds ON EMPTY or ON ERROR. on is nil if there is no such clause.
func (b *binder) jsonBehavior(on *ast.JSONBehavior, op ast.JSONOp, t *types.T) (out expr.JSONBehavior, err error) {
	kind := op.DefaultBehavior()
	if on != nil {
		kind = on.Kind
	}
	out.Keywords = string(kind)
	switch kind {
	case ast.BehaviorTrue, ast.BehaviorFalse:
		out.Value = expr.NewConst(types.Bool, types.NewBool(kind == ast.BehaviorTrue))
	case ast.BehaviorEmptyArray:
		out.Value = expr.NewConst(types.JSONB, types.NewBytesOf(types.FamJSONB, types.JSONFromArray(nil)))
	case ast.BehaviorEmptyObject:
		out.Value = expr.NewConst(types.JSONB, types.NewBytesOf(types.FamJSONB, types.JSONFromMembers(nil)))
	case ast.BehaviorDefault:
		out.Value, err = b.jsonDefault(on, t)
	}
	return out, err
}

// jsonDefault binds the expression after DEFAULT. It returns nil for NULL.
func (b *binder) jsonDefault(on *ast.JSONBehavior, t *types.T) (expr.Expr, error) {
	x, err := b.expr(on.Default)
	if err != nil {
		return nil, err
	}
	pos := location(on.Default)
	if err := b.checkJSONDefault(on.Default, x, pos); err != nil {
		return nil, err
	}
	switch from := x.Type(); {
	case isNullLiteral(x):
		return nil, nil
	case from.OID == types.OIDJSONB || from.OID == types.OIDBool:
		return x, nil
	}
	context := types.CastExplicit
	if t.Category == types.CatString || t.Category == types.CatBitString {
		context = types.CastAssignment // a value that is too long is an error
	}
	y, ok, err := expr.Coerce(b.s, x, t, context)
	if err == nil && !ok {
		return nil, errorf(sqlstate.CannotCoerce, pos, "cannot cast behavior expression of type %s to %s", x.Type().Plain(), t.Plain()).
			WithHint("You will need to explicitly cast the expression to type %s.", t.Plain())
	}
	if c, ok := y.(*expr.Cast); ok && t.IsDomain() && c.Arg.Type().OID == t.Basic().OID {
		y = c.Arg // the function checks the domain when it needs the value
	}
	return y, at(err, pos)
}

// checkJSONDefault returns an error unless e is a constant, a call or an operator without columns. x is its bound form.
func (b *binder) checkJSONDefault(e ast.Expr, x expr.Expr, pos ast.Pos) error {
	for {
		if c, ok := e.(*ast.Collate); ok {
			e = c.X
		} else if c, ok := e.(*ast.Cast); ok && (ast.Is[*ast.Subquery](c.X) || ast.Is[*ast.Cast](c.X)) {
			e = c.X
		} else {
			break
		}
	}
	var columns, sets bool
	plan.FreeOf(x, func(id plan.ColID) {
		isSet := slices.ContainsFunc(slices.Concat(b.level.sets...), func(f plan.FuncItem) bool { return f.Cols[0] == id })
		columns, sets = columns || !isSet && b.owner[id] == b.level, sets || isSet
	})
	valid := false
	switch e := e.(type) {
	case *ast.Null, *ast.Bool, *ast.Number, *ast.String, *ast.BitString, *ast.Const, *ast.Unary, *ast.Binary, *ast.Match, *ast.Cast:
		valid = true
	case *ast.FuncCall:
		_, ofRows := x.(*expr.ColumnRef)
		valid = e.JSON == nil && e.Over == nil && (!ofRows || sets)
	}
	switch {
	case !valid:
		return errorf(sqlstate.DatatypeMismatch, pos, "can only specify a constant, non-aggregate function, or operator expression for DEFAULT")
	case columns:
		return errorf(sqlstate.DatatypeMismatch, pos, "DEFAULT expression must not contain column references")
	case sets:
		return errorf(sqlstate.DatatypeMismatch, pos, "DEFAULT expression must not return a set")
	}
	return nil
}

// JSONColumnOp returns the function that computes a column of JSON_TABLE with the type t.
func JSONColumnOp(j *ast.JSONClauses, t *types.T) ast.JSONOp {
	if t = t.Basic(); j.Op == ast.JSONValue && (isJSONType(t) || t.IsArray() || t.Family == types.FamRecord || j.Wrapper != "" || j.Quotes != "") {
		return ast.JSONQuery
	}
	return j.Op
}

// jsonTable returns the set-returning call for JSON_TABLE. The fields of its type are the columns.
func (b *binder) jsonTable(e *ast.FuncCall) (expr.Expr, error) {
	j := e.JSON
	if on := j.OnError; on != nil && on.Kind != ast.BehaviorError && on.Kind != ast.BehaviorEmptyArray {
		return nil, errorf(sqlstate.SyntaxError, on.Pos, "invalid ON ERROR behavior").
			WithDetail("Only EMPTY [ ARRAY ] or ERROR is allowed in the top-level ON ERROR clause.")
	}
	if err := checkJSONNames(j, map[string]bool{cmp.Or(j.PathName.Text, "json_table_path_0"): true}); err != nil {
		return nil, err
	}
	args, _, err := b.jsonInput(e)
	if err != nil {
		return nil, err
	}
	t := jsonTableBuilder{b: b, top: j, args: args}
	if err := t.addPath(e.Args[1], j.Columns, 0); err != nil {
		return nil, err
	}
	if len(t.fields) > targetsMax {
		return nil, errorf(sqlstate.TooManyColumns, e.Pos, "functions in FROM can return at most %d columns", targetsMax)
	}
	return b.pc.Registry.Syntax(j.Op.Name(), expr.Stable, types.NewRecord(t.fields), t.args...), nil
}

// checkJSONNames returns an error if a column or nested path has a name that is in use. It adds the names to used.
func checkJSONNames(j *ast.JSONClauses, used map[string]bool) error {
	for _, c := range j.Columns {
		name := c.Clauses.PathName
		if c.Name != "" {
			name = ast.Name{Pos: c.Pos, Text: c.Name}
		}
		if used[name.Text] {
			return errorf(sqlstate.DuplicateAlias, name.Pos, "duplicate JSON_TABLE column or path name: %s", name.Text)
		}
		used[name.Text] = name.Text != ""
		if err := checkJSONNames(c.Clauses, used); err != nil {
			return err
		}
	}
	return nil
}

// jsonTableBuilder collects the arguments and the columns of JSON_TABLE.
type jsonTableBuilder struct {
	b      *binder
	top    *ast.JSONClauses
	args   []expr.Expr
	fields []types.Field
}

// addPath adds a path with its own columns, and then the nested paths.
func (t *jsonTableBuilder) addPath(path ast.Expr, columns []*ast.JSONColumn, depth expr.JSONFlags) error {
	q, err := t.b.jsonQuery(t.top, ast.JSONTable, path, types.JSONB)
	if err != nil {
		return err
	}
	q.Flags += depth * expr.JSONNested
	t.args = append(t.args, q.Args()...)
	numbered := false
	for _, c := range columns {
		switch c.Clauses.Op {
		case ast.JSONTable:
			continue
		case ast.JSONOrdinality:
			if numbered {
				return errorf(sqlstate.SyntaxError, c.Pos, "only one FOR ORDINALITY column is allowed")
			}
			numbered, q = true, &expr.JSONQuery{Flags: expr.JSONNumbersRows, Path: &expr.Const{T: types.JSONPath}, T: types.Int4}
		default:
			if q, err = t.column(c); err != nil {
				return err
			}
		}
		q.Column = c.Name
		t.args, t.fields = append(t.args, q.Args()...), append(t.fields, types.Field{Name: c.Name, Type: q.T})
	}
	for _, c := range columns {
		if c.Clauses.Op == ast.JSONTable {
			if err := t.addPath(c.Path, c.Clauses.Columns, depth+1); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *jsonTableBuilder) column(c *ast.JSONColumn) (*expr.JSONQuery, error) {
	typ, err := t.b.jsonReturning(c.Clauses, false)
	if err != nil {
		return nil, err
	}
	op := JSONColumnOp(c.Clauses, typ)
	if err := checkJSONQuery(c.Clauses, op, c.Name, c.Pos); err != nil {
		return nil, err
	}
	return t.b.jsonQuery(c.Clauses, op, c.Path, typ)
}
