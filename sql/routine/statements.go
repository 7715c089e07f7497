package routine

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

func (x *interpreter) statements(list []plpgsql.Stmt) (flow, error) {
	for _, st := range list {
		if err := x.canceled(); err != nil {
			return flow{}, err
		}
		x.line, x.doing = st.Line(), ""
		end, err := x.statement(st)
		if err != nil || end.kind != proceeds {
			return end, err
		}
	}
	return flow{}, nil
}

// canceled returns an error if the client's statement was cancelled. It checks only on every 64th call, because a check takes
// longer than an assignment.
func (x *interpreter) canceled() error {
	x.steps++
	if x.steps%64 != 0 {
		return nil
	}
	return x.ec.Canceled()
}

func (x *interpreter) statement(st plpgsql.Stmt) (flow, error) {
	switch st := st.(type) {
	case *plpgsql.Nested:
		return x.block(st.Block)
	case *plpgsql.Assign:
		x.doing = "assignment"
		return flow{}, x.assignment(st)
	case *plpgsql.If:
		x.doing = "IF"
		for i, cond := range st.Conds {
			if ok, err := x.condition(cond); err != nil {
				return flow{}, err
			} else if ok {
				return x.statements(st.Branches[i])
			}
		}
		if len(st.Branches) > len(st.Conds) {
			return x.statements(st.Branches[len(st.Conds)])
		}
		return flow{}, nil
	case *plpgsql.Case:
		x.doing = "CASE"
		return x.caseOf(st)
	case *plpgsql.Loop:
		x.doing = "WHILE"
		return x.loop(st.Label, func() (bool, error) {
			if st.Cond == nil {
				return true, nil
			}
			return x.condition(st.Cond)
		}, st.Body)
	case *plpgsql.ForRange:
		x.doing = "FOR with integer loop variable"
		return x.forRange(st)
	case *plpgsql.ForRows:
		x.doing = "FOR over SELECT rows"
		return x.forRows(st)
	case *plpgsql.ForEach:
		x.doing = "FOREACH over array"
		return x.forEach(st)
	case *plpgsql.Exit:
		x.doing = "EXIT"
		if st.When != nil {
			if ok, err := x.condition(st.When); err != nil || !ok {
				return flow{}, err
			}
		}
		if st.Continue {
			return flow{continues, st.Label}, nil
		}
		return flow{exits, st.Label}, nil
	case *plpgsql.Return:
		x.doing = "RETURN"
		return x.returnValue(st)
	case *plpgsql.ReturnQuery:
		x.doing = "RETURN QUERY"
		return flow{}, x.returnQuery(&st.Query)
	case *plpgsql.Raise:
		x.doing = "RAISE"
		return flow{}, x.raise(st)
	case *plpgsql.Assert:
		x.doing = "ASSERT"
		return flow{}, x.assert(st)
	case *plpgsql.Perform:
		x.doing = "PERFORM"
		n, err := x.perform(&plpgsql.Rows{Static: st.Query})
		if err == nil {
			x.setCounts(n)
		}
		return flow{}, err
	case *plpgsql.Execute:
		x.doing = "SQL statement"
		if st.Statement.Dynamic != nil {
			x.doing = "EXECUTE"
		}
		return flow{}, x.execute(st)
	case *plpgsql.GetDiagnostics:
		x.doing = "GET DIAGNOSTICS"
		return flow{}, x.diagnostics(st)
	}
	return x.cursorStatement(st)
}

// condition evaluates a condition. NULL counts as false.
func (x *interpreter) condition(q *plpgsql.SQL) (bool, error) {
	d, t, err := x.evaluate(q)
	if err != nil {
		return false, err
	}
	if d, err = x.convert(d, t, types.Bool); err != nil {
		return false, err
	}
	return d.Bool(), nil
}

// loop runs the body while next returns true.
func (x *interpreter) loop(label string, next func() (bool, error), body []plpgsql.Stmt) (flow, error) {
	for {
		if err := x.canceled(); err != nil {
			return flow{}, err
		}
		ok, err := next()
		if err != nil || !ok {
			return flow{}, err
		}
		end, err := x.statements(body)
		if err != nil {
			return end, err
		}
		if here := end.label == "" || end.label == label; end.kind == returns || end.kind != proceeds && !here {
			return end, nil
		}
		if end.kind == exits {
			return flow{}, nil
		}
	}
}

// forLoop is like loop, and then sets FOUND to whether the body has run.
func (x *interpreter) forLoop(label string, next func() (bool, error), body []plpgsql.Stmt) (flow, error) {
	ran := false
	end, err := x.loop(label, func() (bool, error) {
		more, err := next()
		ran = ran || more
		return more, err
	}, body)
	if err == nil {
		x.found.value = types.NewBool(ran)
	}
	return end, err
}

func (x *interpreter) caseOf(st *plpgsql.Case) (flow, error) {
	if st.Operand != nil {
		d, t, err := x.evaluate(st.Operand)
		if err != nil {
			return flow{}, err
		}
		outer := len(x.vars)
		x.vars = append(x.vars, binding{plpgsql.CaseOperand, "", &variable{declared: plpgsql.CaseOperand, t: t, value: d}})
		defer func() { x.vars = x.vars[:outer] }()
	}
	for i, cond := range st.Conds {
		if ok, err := x.condition(cond); err != nil {
			return flow{}, err
		} else if ok {
			return x.statements(st.Branches[i])
		}
	}
	if !st.HasElse {
		return flow{}, sqlstate.New(sqlstate.CaseNotFound, "case not found").WithHint("CASE statement is missing ELSE part.")
	}
	return x.statements(st.Else)
}

func (x *interpreter) forRange(st *plpgsql.ForRange) (flow, error) {
	var bounds [3]int64
	for i, q := range []*plpgsql.SQL{st.From, st.To, st.Step} {
		if q == nil {
			bounds[i] = 1
			continue
		}
		d, t, err := x.evaluate(q)
		if err != nil {
			return flow{}, err
		}
		if d.IsNull() {
			return flow{}, sqlstate.New(sqlstate.NullValueNotAllowed, "%s of FOR loop cannot be null", [3]string{"lower bound", "upper bound", "BY value"}[i])
		}
		if d, err = x.convert(d, t, types.Int4); err != nil {
			return flow{}, err
		}
		bounds[i] = d.Int()
	}
	if bounds[2] <= 0 {
		return flow{}, sqlstate.New(sqlstate.InvalidParameterValue, "BY value of FOR loop must be greater than zero")
	}
	v := &variable{declared: st.Variable, t: types.Int4}
	outer := len(x.vars)
	x.vars = append(x.vars, binding{st.Variable, st.Label, v})
	defer func() { x.vars = x.vars[:outer] }()
	at, step, to := bounds[0], bounds[2], bounds[1]
	return x.forLoop(st.Label, func() (bool, error) {
		if !st.Reverse && at > to || st.Reverse && at < to {
			return false, nil
		}
		v.value = types.NewInt(at)
		if st.Reverse {
			at -= step
		} else {
			at += step
		}
		return true, nil
	}, st.Body)
}

func (x *interpreter) forRows(st *plpgsql.ForRows) (flow, error) {
	x.shareArrays()
	first, later := loopRowsFirst, loopRows
	if x.from.mayCommit { // PostgreSQL reads no row early where the loop could commit
		first, later = 1, 1
	}
	rows, err := x.open(&st.Query, func(rows *source) error {
		if rows.withoutResult != nil {
			return errNoResult(rows.withoutResult)
		}
		return rows.readAndSuspend(first, x.volatile())
	})
	if err != nil {
		return flow{}, err
	}
	rows.ofLoop, x.suspended = true, append(x.suspended, rows)
	defer x.endSuspended(rows)
	return x.forLoop(st.Label, func() (bool, error) {
		if len(rows.ahead) == 0 {
			if err := rows.readAhead(later); err != nil {
				return false, err
			}
		}
		row, err := rows.next()
		if err != nil || row == nil {
			return false, err
		}
		return true, x.assignRow(st.Targets, row, rows.columns)
	}, st.Body)
}

func (x *interpreter) forEach(st *plpgsql.ForEach) (flow, error) {
	d, t, err := x.evaluate(st.Array)
	if err != nil {
		return flow{}, err
	}
	if d.IsNull() {
		return flow{}, sqlstate.New(sqlstate.NullValueNotAllowed, "FOREACH expression must not be null")
	}
	if !t.IsArray() {
		return flow{}, sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH expression must yield an array, not type %s", t.Plain())
	}
	a := d.Array()
	if st.Slice > len(a.Dims) {
		return flow{}, sqlstate.New(sqlstate.ArraySubscriptError, "slice dimension (%d) is out of the valid range 0..%d", st.Slice, len(a.Dims))
	}
	v, err := x.variable(st.Targets[0].Variable)
	if err != nil {
		return flow{}, err
	}
	if target := v.t; len(st.Targets) == 1 && len(st.Targets[0].Path) == 0 && target != nil {
		switch {
		case st.Slice > 0 && !target.IsArray():
			return flow{}, sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH ... SLICE loop variable must be of an array type")
		case st.Slice == 0 && target.IsArray():
			return flow{}, sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH loop variable must not be of an array type")
		}
	}
	elems, of := a.Elems, t.Elem
	if st.Slice > 0 {
		elems, of = slicesOf(a, st.Slice), t
	}
	return x.forLoop(st.Label, func() (bool, error) {
		if len(elems) == 0 {
			return false, nil
		}
		value := elems[0]
		elems = elems[1:]
		return true, x.assignElement(st.Targets, value, of)
	}, st.Body)
}

// assignElement assigns an element of an array to one variable, or its fields to several.
func (x *interpreter) assignElement(targets []plpgsql.Target, d types.Datum, t *types.T) error {
	switch {
	case len(targets) == 1:
		return x.assign(&targets[0], d, t)
	case d.IsNull():
		return x.assignRow(targets, nil, nil)
	case d.Family() != types.FamRecord:
		return sqlstate.New(sqlstate.DatatypeMismatch, "cannot assign non-composite value to a row variable")
	}
	return x.assignRow(targets, d.Record().Fields, d.Record().Columns())
}

// slicesOf splits an array into slices with n dimensions.
func slicesOf(a *types.Array, n int) []types.Datum {
	dims := a.Dims[len(a.Dims)-n:]
	size := 1
	for _, d := range dims {
		size *= int(d.Len)
	}
	var out []types.Datum
	for rest := a.Elems; len(rest) > 0; rest = rest[size:] {
		out = append(out, types.NewArrayDatum(&types.Array{Elem: a.Elem, Dims: dims, Elems: rest[:size]}))
	}
	return out
}

// returnValue executes RETURN and RETURN NEXT.
func (x *interpreter) returnValue(st *plpgsql.Return) (flow, error) {
	if st.Value == nil {
		if !st.Next {
			return flow{kind: returns}, nil
		}
		d, err := x.output()
		if err != nil {
			return flow{}, err
		}
		return flow{}, x.rows(d)
	}
	v := x.sole(st.Value)
	if x.isTrigger() && v != nil && v.t == x.result { // NEW or OLD; Runner.Fire recognizes the record
		x.returned, v.returned = operand{value: v.value}, true
		return flow{kind: returns}, nil
	}
	d, t, err := x.evaluate(st.Value)
	if err != nil {
		return flow{}, err
	}
	if !st.Next {
		if x.returned = (operand{d, t}); v != nil {
			v.returned = true
		}
		return flow{kind: returns}, nil
	}
	if v != nil && v.t == nil {
		return flow{}, unassigned(v)
	}
	if d, err = x.asResult(d, t); err != nil {
		return flow{}, err
	}
	return flow{}, x.rows(d)
}

// asResult converts a value to the result type.
func (x *interpreter) asResult(d types.Datum, t *types.T) (types.Datum, error) {
	if err := x.checkRow(d); err != nil {
		return types.Null, err
	}
	return x.convert(d, t, x.result)
}

// sole returns the variable that is the whole expression, or nil.
func (x *interpreter) sole(q *plpgsql.SQL) *variable {
	st, _ := q.AST.(*ast.Select)
	if st == nil {
		return nil
	}
	ref, ok := st.SoleExpr().(*ast.ColumnRef)
	if !ok || len(ref.Parts) != 1 {
		return nil
	}
	v, _ := x.variable(ref.Parts[0])
	return v
}

// checkRow returns an error if a row does not have the composite type that the function returns. Rows are not converted, unlike
// other values.
func (x *interpreter) checkRow(d types.Datum) error {
	want := x.result.Basic()
	if named := want.OID == types.OIDRecord && len(want.Fields) > 0; want.Kind != 'c' && !named || d.IsNull() {
		return nil
	}
	if d.Family() != types.FamRecord {
		return sqlstate.New(sqlstate.DatatypeMismatch, "cannot return non-composite value from function returning composite type")
	}
	e := sqlstate.New(sqlstate.DatatypeMismatch, "returned record type does not match expected record type")
	have := d.Record().Types
	for i := range min(len(have), len(want.Fields)) {
		if f := want.Fields[i]; have[i].OID != f.Type.OID {
			return e.WithDetail("Returned type %s does not match expected type %s in column %q (position %d).", have[i].Plain(), f.Type.Plain(), f.Name, i+1)
		}
	}
	if len(have) != len(want.Fields) {
		return e.WithDetail("Number of returned columns (%d) does not match expected column count (%d).", len(have), len(want.Fields))
	}
	return nil
}

// returnQuery executes RETURN QUERY.
func (x *interpreter) returnQuery(q *plpgsql.Rows) error {
	rows, err := x.open(q, func(rows *source) error {
		if rows.withoutResult != nil {
			return sqlstate.New(sqlstate.SyntaxError, "%s query does not return tuples", rows.withoutResult.Tag())
		}
		return rows.detach()
	})
	if err != nil {
		return err
	}
	defer rows.close()
	want := []types.Field{{Type: x.result}}
	if x.result.Family == types.FamRecord && (len(x.result.Fields) > 0 || x.result.Basic().Kind == 'c') {
		want = x.result.Fields
	} else if x.result.Family == types.FamRecord {
		want = rows.columns
	}
	if len(want) != len(rows.columns) {
		return sqlstate.New(sqlstate.DatatypeMismatch, "structure of query does not match function result type").
			WithDetail("Number of returned columns (%d) does not match expected column count (%d).", len(rows.columns), len(want))
	}
	for i, c := range rows.columns {
		if t := want[i].Type; c.Type.OID != types.OIDUnknown && (c.Type.OID != t.OID || t.Typmod >= 0 && !t.IsDomain() && c.Type.Typmod != t.Typmod) {
			return sqlstate.New(sqlstate.DatatypeMismatch, "structure of query does not match function result type").
				WithDetail("Returned type %s does not match expected type %s in column %q (position %d).", c.Type, t, want[i].Name, i+1)
		}
	}
	var shape types.Record
	for _, f := range want {
		shape.Append(f.Name, f.Type, types.Null)
	}
	n := int64(0)
	for {
		row, err := rows.next()
		if err != nil {
			return err
		}
		if row == nil {
			x.setCounts(n)
			return nil
		}
		n++
		var d types.Datum
		if x.result.Family == types.FamRecord {
			d = types.NewRecordDatum(&types.Record{Names: shape.Names, Types: shape.Types, Fields: row[:len(want)]})
		} else {
			d = row[0]
		}
		if err := x.rows(d); err != nil {
			return err
		}
	}
}

// setCounts sets FOUND and ROW_COUNT after a statement.
func (x *interpreter) setCounts(n int64) { x.rowCount, x.found.value = n, types.NewBool(n > 0) }

// noteCount is like setCounts for a statement of SQL. As in PostgreSQL, EXECUTE and utility statements do not change FOUND. CALL and DO do
// not change ROW_COUNT either.
func (x *interpreter) noteCount(q *plpgsql.Rows, n int64) {
	if q.Static == nil {
		x.rowCount = n
		return
	}
	switch st := q.Static.AST; st.(type) {
	case *ast.Call, *ast.Do:
	default:
		if x.rowCount = n; bind.Handles(st) {
			x.setCounts(n)
		}
	}
}

// execute runs a statement of SQL, and puts its first row INTO variables.
func (x *interpreter) execute(st *plpgsql.Execute) error {
	if st.Into == nil {
		if q := st.Statement.Static; q != nil && returnsRows(q.AST) {
			err := sqlstate.New(sqlstate.SyntaxError, "query has no destination for result data")
			if _, ok := q.AST.(*ast.Select); ok {
				err = err.WithHint("If you want to discard the results of a SELECT, use PERFORM instead.")
			}
			return err
		}
		n, err := x.perform(&st.Statement)
		if err == nil {
			x.noteCount(&st.Statement, n)
		}
		return err
	}
	if done, err := x.selectExpression(st); done || err != nil {
		return err
	}
	var first types.Row
	var n int64
	rows, err := x.open(&st.Statement, func(rows *source) (err error) {
		first, n, err = x.readFirst(st, rows)
		return err
	})
	if err != nil {
		return err
	}
	defer rows.close()
	if rows.withoutResult != nil {
		return sqlstate.New(sqlstate.SyntaxError, "INTO used with a command that cannot return data")
	}
	if first == nil && st.Into.Strict {
		return sqlstate.New(sqlstate.NoDataFound, "query returned no rows")
	}
	x.noteCount(&st.Statement, n)
	return x.assignRow(st.Into.Targets, first, rows.columns)
}

// readFirst returns the row for INTO, and ROW_COUNT. It computes as many rows as PostgreSQL does, because they can lock rows or call
// functions: all for EXECUTE, two if a second row must be reported, and otherwise one. A statement that writes always runs to its end.
func (x *interpreter) readFirst(st *plpgsql.Execute, rows *source) (first types.Row, n int64, err error) {
	dynamic, check := st.Statement.Dynamic != nil, plpgsql.Check("")
	if !dynamic && !st.Into.Strict {
		check = plpgsql.CheckNamed(x.ec.Session, "too_many_rows")
	}
	single := st.Into.Strict || !dynamic && rows.writes() && rows.cursor.Plan().Kind != plan.KindSelect
	wanted := int64(1)
	switch {
	case rows.writes() || dynamic && !single:
		wanted = 0
	case single || check != "":
		wanted = 2
	}
	rows.wantsForEffects(wanted)
	for wanted == 0 || n < wanted {
		row, err := rows.next()
		if err != nil {
			return nil, 0, err
		}
		if row == nil {
			break
		}
		if n++; n == 1 {
			first = row
		} else if n == 2 && (single || check != "") {
			tooMany := sqlstate.New(sqlstate.TooManyRows, "query returned more than one row")
			if !dynamic {
				tooMany.Hint = "Make sure the query returns a single row, or use LIMIT 1."
			}
			if single {
				return nil, 0, tooMany
			}
			if err := check.Report(tooMany, x.host.Notice); err != nil {
				return nil, 0, err
			}
		}
	}
	if !dynamic && check == "" {
		n = min(n, 1)
	}
	return first, n, nil
}

// selectExpression runs SELECT expression INTO like an assignment, without the operators of a query. It returns false for other statements.
func (x *interpreter) selectExpression(st *plpgsql.Execute) (done bool, err error) {
	q := st.Statement.Static
	if q == nil || !selectsWithoutFrom(q.AST) {
		return false, nil
	}
	p, params, err := x.compile(q, false)
	if err != nil {
		return false, err
	}
	e := simpleExpression(p.Physical())
	if e == nil {
		return false, nil
	}
	d, err := x.evaluateSimple(p, e, params)
	if err != nil {
		return false, err
	}
	x.setCounts(1)
	return true, x.assignRow(st.Into.Targets, types.Row{d}, fieldsOf(p.Physical()))
}

func selectsWithoutFrom(st ast.Statement) bool {
	q, _ := st.(*ast.Select)
	if q == nil {
		return false
	}
	core, _ := q.Body.(*ast.SelectCore)
	return core != nil && core.From == nil && len(core.Targets) == 1
}

// assignRow assigns the columns of a row to variables, or the whole row to a record. A nil row means NULL in all columns.
func (x *interpreter) assignRow(targets []plpgsql.Target, row types.Row, columns []types.Field) error {
	sources := len(row)
	if row == nil {
		row = make(types.Row, len(columns))
	}
	if len(targets) == 1 && len(targets[0].Path) == 0 {
		v, err := x.variable(targets[0].Variable)
		if err != nil {
			return err
		}
		if v.dynamic || v.t != nil && v.t.Family == types.FamRecord {
			if !v.dynamic {
				if err := x.checkFieldCount(sources, len(x.assignedType(v).Fields)); err != nil {
					return err
				}
			}
			t := types.NewRecord(columns)
			rec := &types.Record{Fields: row, Types: make([]*types.T, 0, len(columns)), Names: make([]string, 0, len(columns))}
			for _, c := range columns {
				rec.Types, rec.Names = append(rec.Types, c.Type), append(rec.Names, c.Name)
			}
			return x.set(v, types.NewRecordDatum(rec), t)
		}
	}
	if err := x.checkFieldCount(sources, len(targets)); err != nil {
		return err
	}
	for i := range targets {
		d, t := types.Null, types.Text
		if i < sources {
			d, t = row[i], columns[i].Type
		}
		if err := x.assign(&targets[i], d, t); err != nil {
			return err
		}
	}
	return nil
}

// checkFieldCount implements the check strict_multi_assignment. sources is 0 if there is no row.
func (x *interpreter) checkFieldCount(sources, targets int) error {
	if sources == 0 || sources == targets {
		return nil
	}
	check := plpgsql.CheckNamed(x.ec.Session, "strict_multi_assignment")
	return check.Report(sqlstate.New(sqlstate.DatatypeMismatch, "number of source and target fields in assignment does not match").
		WithDetail("strict_multi_assignment check of %s is active.", check).
		WithHint("Make sure the query returns the exact list of columns."), x.host.Notice)
}

// text evaluates an expression as text.
func (x *interpreter) text(q *plpgsql.SQL) (text string, null bool, err error) {
	d, t, err := x.evaluate(q)
	if err != nil || d.IsNull() {
		return "", true, err
	}
	text, err = types.LongTextOf(t, d, x.ec.Settings)
	return text, false, err
}

func (x *interpreter) raise(st *plpgsql.Raise) error {
	const success = "00000"
	if st.Level == "" {
		if x.handled == nil {
			return sqlstate.New(sqlstate.StackedDiagnosticsAccessed, "RAISE without parameters cannot be used outside an exception handler")
		}
		return x.handled
	}
	e := &sqlstate.Error{Code: sqlstate.Code(cmp.Or(st.Condition, success)), Routine: "exec_stmt_raise"}
	condition, hasMessage := st.Message, st.HasFormat // the name of the condition is the default message
	if st.HasFormat {
		message, err := x.format(st.Format, st.Args)
		if err != nil {
			return err
		}
		e.Message = message
	}
	for i, o := range st.Options {
		text, null, err := x.text(o.Value)
		if err != nil {
			return err
		}
		if o.Name == "errcode" && st.Condition != "" || o.Name == "message" && st.HasFormat ||
			slices.ContainsFunc(st.Options[:i], func(p plpgsql.RaiseOption) bool { return p.Name == o.Name }) {
			return sqlstate.New(sqlstate.SyntaxError, "RAISE option already specified: %s", strings.ToUpper(o.Name))
		}
		if null {
			return sqlstate.New(sqlstate.NullValueNotAllowed, "RAISE statement option cannot be null")
		}
		switch o.Name {
		case "errcode":
			condition, e.Code = text, sqlstate.Code(text)
			if !plpgsql.IsStateCode(text) {
				codes := sqlstate.Conditions(text)
				if codes == nil {
					return sqlstate.New(sqlstate.UndefinedObject, "unrecognized exception condition \"%s\"", text)
				}
				e.Code = codes[0]
			}
		default:
			field := map[string]*string{"message": &e.Message, "detail": &e.Detail, "hint": &e.Hint, "column": &e.Column, "constraint": &e.Constraint,
				"datatype": &e.DataType, "table": &e.Table, "schema": &e.Schema}[o.Name]
			*field, hasMessage = text, hasMessage || o.Name == "message"
		}
	}
	if e.Code == success && st.Level == "exception" {
		e.Code = sqlstate.RaiseException
	}
	if !hasMessage {
		e.Message = cmp.Or(condition, string(e.Code))
	}
	if st.Level == "exception" {
		return e
	}
	if e.Code == success && st.Level == "warning" {
		e.Code = sqlstate.Warning
	}
	e.Severity = strings.ToUpper(st.Level)
	withContext, _ := errors.AsType[*sqlstate.Error](x.withContext(e))
	withContext.Position = 0
	x.host.Notice(withContext)
	return nil
}

// format replaces each % of a RAISE by an argument.
func (x *interpreter) format(format string, args []*plpgsql.SQL) (string, error) {
	var b strings.Builder
	for i := 0; i < len(format); i++ {
		switch {
		case format[i] != '%':
			b.WriteByte(format[i])
		case i+1 < len(format) && format[i+1] == '%':
			b.WriteByte('%')
			i++
		default:
			text, null, err := x.text(args[0])
			if err != nil {
				return "", err
			}
			if null {
				text = "<NULL>"
			}
			if err := x.ec.Room(2 * int64(b.Len()+len(text))); err != nil { // growing the buffer copies it
				return "", err
			}
			b.WriteString(text)
			args = args[1:]
		}
	}
	return b.String(), nil
}

func (x *interpreter) assert(st *plpgsql.Assert) error {
	if v, ok := x.ec.Session.Setting("plpgsql.check_asserts"); ok {
		if checks, err := types.ParseText(types.Bool, v, x.ec.Settings); err == nil && !checks.Bool() {
			return nil
		}
	}
	ok, err := x.condition(st.Cond)
	if err != nil || ok {
		return err
	}
	message := "assertion failed"
	if st.Message != nil {
		text, null, err := x.text(st.Message)
		if err != nil {
			return err
		}
		if !null {
			message = text
		}
	}
	return sqlstate.New(sqlstate.AssertFailure, "%s", message)
}

func (x *interpreter) diagnostics(st *plpgsql.GetDiagnostics) error {
	if st.Stacked && x.handled == nil {
		return sqlstate.New(sqlstate.StackedDiagnosticsAccessed, "GET STACKED DIAGNOSTICS cannot be used outside an exception handler")
	}
	for i := range st.Items {
		d, t := types.Null, types.Text
		e := x.handled
		text := ""
		switch st.Items[i].Item {
		case "row_count":
			d, t = types.NewInt(x.rowCount), types.Int8
		case "pg_routine_oid":
			if d, t = types.NewOID(0), types.Oid; x.function != nil {
				d = types.NewOID(types.OID(x.function.ID))
			}
		case "pg_context":
			text = x.position() + x.callers()
		case "returned_sqlstate":
			text = string(e.Code)
		case "column_name":
			text = e.Column
		case "constraint_name":
			text = e.Constraint
		case "pg_datatype_name":
			text = e.DataType
		case "message_text":
			text = e.Message
		case "table_name":
			text = e.Table
		case "schema_name":
			text = e.Schema
		case "pg_exception_detail":
			text = e.Detail
		case "pg_exception_hint":
			text = e.Hint
		case "pg_exception_context":
			text = e.Where + x.callers()
		}
		if t == types.Text {
			d = types.NewString(text)
		}
		if err := x.assign(&st.Items[i].Target, d, t); err != nil {
			return err
		}
	}
	return nil
}
