package routine

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// returnsRows reports whether a statement returns rows. Outside of a loop or a RETURN QUERY, such a statement needs an INTO.
func returnsRows(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Select, *ast.Explain, *ast.Show:
		return true
	}
	list, _ := ast.ReturningOf(st)
	return *list != nil
}

// replansMax limits how often a statement is planned again because objects of its plan have changed.
const replansMax = 50

// usable calls plan, and registers the transaction as a user of the plan's tables. If the plan is outdated, for example
// after the wait for a lock, usable calls plan again.
func (x *interpreter) usable(plan func(again bool) (Plan, error)) (Plan, error) {
	for attempt := range replansMax {
		p, err := plan(attempt > 0)
		if err != nil {
			return nil, err
		}
		// Use also waits for the catalog lease, which a call such as setval needs for its privileges.
		if q := p.Physical(); len(q.Tables)+len(q.Views) == 0 && !q.Traits.Any(expr.HasEffects) {
			return p, nil
		}
		if ok, err := x.host.Use(p, attempt); ok || err != nil {
			return p, err
		}
	}
	return nil, catalog.ErrBeingChanged()
}

// compile returns the usable plan of a statement for the current types of the variables, and the values of the variables. The values
// are valid until the next call. cursor is true for the query of a cursor.
func (x *interpreter) compile(q *plpgsql.SQL, cursor bool) (p Plan, values []types.Datum, err error) {
	x.host.NoteQuery()
	p, err = x.usable(func(again bool) (p Plan, err error) {
		if again {
			x.plans[q.Slot].Plan = nil
		}
		p, values, err = x.cachedPlan(q, cursor)
		return p, err
	})
	if err != nil || cursor || p.Physical().MayCallUserCode() {
		x.shareArrays()
	}
	return p, values, err
}

// cachedPlan is like compile, but does not register the use of the tables.
func (x *interpreter) cachedPlan(q *plpgsql.SQL, cursor bool) (Plan, []types.Datum, error) {
	slot := &x.plans[q.Slot]
	values := slices.Grow(x.values[:0], len(x.vars))[:len(x.vars)]
	x.values = values
	key := x.host.PlanKey() // the routine may have changed settings, such as the search path
	same := slot.Plan != nil && slot.key == key && len(slot.types) == len(x.vars)
	for i := range x.vars {
		v := x.vars[i].variable
		values[i] = v.value
		same = same && !v.outdated
		if !same || slot.types[i] == v.t {
			continue
		}
		// Compare the shapes of row types, because each call and each assignment to a record creates a new types.T.
		same = v.t != nil && slot.types[i] != nil && v.t.SameShape(slot.types[i])
		if same {
			slot.types[i] = v.t
		}
	}
	if same && x.host.Fresh(slot.Plan) {
		if e, ok := simpleExpression(slot.Physical()).(*expr.Param); ok && isPlain(slot.types[e.N-1]) && x.sole(q) == x.vars[e.N-1].variable {
			slot.variable = int(e.N)
		}
		p, err := x.choose(q, slot.Plan, values, cursor)
		return p, values, err
	}
	ts, values, err := x.presentVariables(q)
	if err != nil {
		return nil, nil, err
	}
	p, err := x.newPlan(&q.Statement, Arguments{Types: slices.Clone(ts), Scope: x.scope()}, cursor)
	if err != nil {
		for i := range x.vars {
			if v := x.vars[i].variable; v.t == nil && strings.Contains(strings.ToLower(q.Text), v.declared+".") {
				return nil, nil, unassigned(v)
			}
		}
		return nil, nil, err
	}
	for i, v := range x.vars {
		if v.t == nil {
			ts[i] = nil
		}
	}
	slot.Plan, slot.key, slot.types, slot.variable = p, key, ts, 0
	p, err = x.choose(q, p, values, cursor)
	return p, values, err
}

// arguments returns the variables for a static statement without a plan.
func (x *interpreter) arguments(q *plpgsql.SQL) (Arguments, error) {
	x.shareArrays()
	ts, values, err := x.presentVariables(q)
	return Arguments{Types: ts, Values: values, Scope: x.scope()}, err
}

// choose returns p, which is valid for all values of the variables, or a plan for the given values if that is probably better.
func (x *interpreter) choose(q *plpgsql.SQL, p Plan, values []types.Datum, cursor bool) (Plan, error) {
	if !p.Physical().MayGainFromParams() && !p.Physical().ReadsPast() {
		return p, nil
	}
	return x.host.Choose(p, values, q.AST, Binder{types: x.plans[q.Slot].types, x: x, cursor: cursor})
}

// plan returns a usable plan for one execution of a statement of the routine. cursor is true for the query of a cursor.
func (x *interpreter) plan(st *parser.Statement, args Arguments, cursor bool) (Plan, error) {
	return x.usable(func(bool) (Plan, error) {
		p, err := x.newPlan(st, Arguments{Types: args.Types, Scope: args.Scope}, cursor)
		if err != nil || !p.Physical().Fit.Guessed && len(p.Physical().Fit.Questions) == 0 {
			return p, err
		}
		return x.newPlan(st, Arguments{Values: args.Values, Types: slices.Clone(p.Physical().Params), Scope: args.Scope}, cursor)
	})
}

// newPlan plans a statement. The values of args, if there are any, become constants.
func (x *interpreter) newPlan(st *parser.Statement, args Arguments, cursor bool) (Plan, error) {
	pc := x.host.PlanContext()
	pc.ParamTypes, pc.Routine, pc.Cursor, pc.ImplicitCasts = args.Types, args.Scope, cursor, true
	for _, v := range args.Values {
		pc.ParamValues = append(pc.ParamValues, v.Clone())
	}
	return x.host.Plan(pc, st.AST, st.Text)
}

// isPlain reports whether t is a base type without parts. No statement can change the form of its values.
func isPlain(t *types.T) bool { return t != nil && t.Kind == 'b' && t.Elem == nil }

// plainVariable returns the variable that is the whole expression, or nil. The plan of such an expression depends neither on settings nor
// on the catalog, so it needs no check. A session without fast paths reuses no plan, and always gets nil.
func (x *interpreter) plainVariable(q *plpgsql.SQL) *variable {
	slot := &x.plans[q.Slot]
	i := slot.variable - 1
	if i < 0 || len(slot.types) != len(x.vars) || slot.types[i] != x.vars[i].t {
		return nil
	}
	x.host.NoteQuery()
	return x.vars[i].variable
}

// evaluate returns the value of an expression and its type.
func (x *interpreter) evaluate(q *plpgsql.SQL) (types.Datum, *types.T, error) {
	if v := x.plainVariable(q); v != nil {
		return v.value.Clone(), v.t, nil
	}
	p, params, err := x.compile(q, false)
	if err != nil {
		return types.Null, nil, err
	}
	d, t, _, err := x.evaluatePlan(q, p, params)
	return d, t, err
}

// evaluatePlan is like evaluate, with the results of compile. It also reports whether the query has returned a row.
func (x *interpreter) evaluatePlan(q *plpgsql.SQL, p Plan, params []types.Datum) (types.Datum, *types.T, bool, error) {
	result := p.Physical().Result
	if len(result) != 1 {
		return types.Null, nil, false, sqlstate.New(sqlstate.SyntaxError, "query returned %d columns", len(result))
	}
	t := result[0].T
	if e := simpleExpression(p.Physical()); e != nil {
		d, err := x.evaluateSimple(p, e, params)
		return d, t, true, err
	}
	d, found := types.Null, false
	rows, err := x.start(p, q.AST, Arguments{Values: params}, func(rows *source) error {
		d, found = types.Null, false // an earlier attempt may have found a row
		row, err := rows.next()
		if err != nil || row == nil {
			return err
		}
		second, err := rows.next()
		if err == nil && second != nil {
			err = sqlstate.New(sqlstate.CardinalityViolation, "query returned more than one row")
		}
		d, found = row[0], true
		return err
	})
	if err != nil {
		return types.Null, nil, false, err
	}
	rows.close()
	return d, t, found, nil
}

// evaluateSimple evaluates the simpleExpression of a plan, or a part of it.
func (x *interpreter) evaluateSimple(p Plan, e expr.Expr, params []types.Datum) (types.Datum, error) {
	if x.simple.Ctx == nil {
		x.simple = *x.ec.Nested(nil)
	}
	x.host.UpdateNested(&x.simple)
	x.simple.Params = params
	if !p.Physical().Traits.Any(expr.CallsSession | expr.ChecksDomain) {
		d, err := e.Eval(&x.simple, nil)
		return d.Clone(), err
	}
	d := types.Null
	err := x.asQuery(x.volatile(), p, func() (err error) {
		d, err = e.Eval(&x.simple, nil)
		return err
	})
	return d.Clone(), err
}

// simpleExpression returns the expression of a SELECT that reads no table. It returns nil for other plans. These include one
// whose stable functions must not see the writes of its volatile ones, because that takes the write mark of an execution.
func simpleExpression(p *plan.Physical) expr.Expr {
	if p.Subqueries > 0 || len(p.CTEs) > 0 || p.Failure != nil || p.Traits.Any(expr.MayWrite) && p.Traits.Any(expr.ReadsSnapshot) {
		return nil
	}
	switch n := p.Root.(type) {
	case *plan.PValues:
		if len(n.Rows) == 1 && len(n.Rows[0]) == 1 {
			return n.Rows[0][0]
		}
	case *plan.PProject:
		if in, ok := n.Input.(*plan.PValues); ok && len(in.Rows) == 1 && len(in.Rows[0]) == 0 && len(n.Exprs) == 1 {
			return n.Exprs[0]
		}
	}
	return nil
}

// open starts a static statement or, for EXECUTE, the statement in its text. It passes read to start.
func (x *interpreter) open(q *plpgsql.Rows, read func(*source) error) (*source, error) {
	if q.Static != nil {
		if !bind.Handles(q.Static.AST) {
			args, err := x.arguments(q.Static)
			if err != nil {
				return nil, err
			}
			r, err := x.show(&q.Static.Statement, args)
			if err != nil || r == nil {
				return nil, cmp.Or(err, error(sqlstate.New(sqlstate.SyntaxError, "%s does not return rows", q.Static.AST.Tag())))
			}
			return r, read(r)
		}
		p, params, err := x.compile(q.Static, false)
		if err != nil {
			return nil, err
		}
		return x.start(p, q.Static.AST, Arguments{Values: params}, read)
	}
	statements, args, err := x.dynamic(q)
	if err != nil {
		return nil, err
	}
	defer args.Close()
	if len(statements) == 1 && !bind.Handles(statements[0].AST) {
		if r, err := x.show(&statements[0], args); r != nil || err != nil {
			if err == nil {
				err = read(r)
			}
			return r, err
		}
	}
	if len(statements) != 1 || !bind.Handles(statements[0].AST) {
		return nil, sqlstate.New(sqlstate.SyntaxError, "EXECUTE of a statement that returns no rows")
	}
	p, err := x.plan(&statements[0], args, false)
	if err != nil {
		return nil, err
	}
	return x.start(p, statements[0].AST, args, read)
}

// show runs EXPLAIN, SHOW, FETCH or MOVE. It returns nil for other statements without a plan, and an error if the function may not run such
// statements.
func (x *interpreter) show(st *parser.Statement, args Arguments) (*source, error) {
	if !x.volatile() {
		return nil, notVolatile(st.AST)
	}
	columns, rows, err := x.host.Show(st, args)
	if columns == nil || err != nil {
		return nil, err
	}
	return &source{host: x.host, columns: columns, ahead: rows}, nil
}

// dynamic evaluates the text and the parameters of an EXECUTE. Transition tables are additional parameters. The caller must close
// the arguments.
func (x *interpreter) dynamic(q *plpgsql.Rows) (statements []parser.Statement, _ Arguments, err error) {
	text, null, err := x.text(q.Dynamic)
	if err != nil {
		return nil, Arguments{}, err
	}
	if null {
		return nil, Arguments{}, sqlstate.New(sqlstate.NullValueNotAllowed, "query string argument of EXECUTE is null")
	}
	var scope *bind.RoutineScope
	params, ts := make([]types.Datum, len(q.Using)), make([]*types.T, len(q.Using))
	for i, u := range q.Using {
		if params[i], ts[i], err = x.evaluate(u); err == nil {
			err = x.ec.Meter.KeepRow(params[i : i+1])
		}
		if err != nil {
			return nil, Arguments{}, err
		}
		ts[i] = ts[i].WithCollation(0) // USING passes only the value
	}
	for _, v := range x.vars {
		if v.table == "" {
			continue
		}
		if scope == nil {
			scope = &bind.RoutineScope{Tables: make([]string, len(ts))}
		}
		params, ts, scope.Tables = append(params, v.value), append(ts, v.t), append(scope.Tables, v.table)
	}
	if statements, err = x.parseSQL(text); err == nil && len(statements) == 1 {
		if execute, ok := statements[0].AST.(*ast.Execute); ok {
			st, args, err := x.prepared(execute)
			if err == nil {
				statements[0] = *st // the memory of the tree is accounted for as long as this slice lives
			}
			return statements, args, err
		}
	}
	return statements, Arguments{Values: params, Types: ts, Scope: scope}, err
}

// prepared returns the statement that an EXECUTE of SQL runs. The caller must close the arguments.
func (x *interpreter) prepared(st *ast.Execute) (*parser.Statement, Arguments, error) {
	if !x.volatile() {
		return nil, Arguments{}, notVolatile(st)
	}
	return x.host.Prepared(st)
}

// volatile reports whether the queries of the routine may write, and take snapshots of their own.
func (x *interpreter) volatile() bool { return x.function == nil || x.function.Volatility == 'v' }

// asQuery calls run to execute a query with the plan p. The query of a stable function has the snapshot of the function's caller.
func (r *Runner) asQuery(volatile bool, p Plan, run func() error) error {
	if !volatile {
		return run()
	}
	return r.host.Statement(p, run)
}

// start is like Runner.query for a usable plan of the routine. It first checks that the statement may write if it does.
func (x *interpreter) start(p Plan, st ast.Statement, args Arguments, read func(*source) error) (*source, error) {
	if physical := p.Physical(); !physical.ReadOnly {
		if !x.volatile() {
			return nil, notVolatile(st)
		}
		if err := x.host.CheckWritable(physical, st); err != nil {
			return nil, err
		}
	}
	args.Values = slices.Clone(args.Values) // the caller reuses them before the statement ends
	return x.query(x.ec, x.volatile(), p, args, func(rows *source) error {
		if len(rows.columns) == 0 && !returnsRows(st) {
			rows.withoutResult = st
		}
		return read(rows)
	})
}

// query starts a plan, and calls read. The query may start over until read returns, so read may be called several times. It must take
// all rows that the routine needs, or suspend the query. The caller must close the result.
func (r *Runner) query(ec *expr.EvalContext, volatile bool, p Plan, args Arguments, read func(*source) error) (rows *source, _ error) {
	discard := func() {
		if rows != nil {
			rows.close()
			rows = nil
		}
	}
	err := r.asQuery(volatile, p, func() (err error) {
		discard() // an attempt can also fail after this function has returned
		rows = &source{host: r.host, columns: fieldsOf(p.Physical()), mem: r.host.Memory().NewAccount()}
		x, leave := r.host.ExecContext(ec, p, args, rows.mem)
		defer leave()
		if rows.cursor, err = exec.Open(ec.Ctx, p.Physical(), x); err == nil {
			err = read(rows)
		}
		if err != nil {
			discard()
		}
		return err
	})
	if err != nil {
		discard()
	}
	return rows, err
}

func fieldsOf(p *plan.Physical) []types.Field {
	return lists.Map(p.Result, func(c plan.ResultColumn) types.Field {
		if own := types.OID(c.Collation); own != 0 && own != c.T.CollationOf() {
			return types.Field{Name: c.Name, Type: c.T.WithCollation(own)}
		}
		return types.Field{Name: c.Name, Type: c.T}
	})
}

// perform runs a statement to its end. It returns the number of rows that the statement has returned or written.
func (x *interpreter) perform(q *plpgsql.Rows) (int64, error) {
	if q.Static != nil {
		if !bind.Handles(q.Static.AST) {
			args, err := x.arguments(q.Static)
			if err != nil {
				return 0, err
			}
			return x.utility(&q.Static.Statement, args)
		}
		if _, call := q.Static.AST.(*ast.Call); call {
			return 0, x.call(q.Static)
		}
		p, params, err := x.compile(q.Static, false)
		if err != nil {
			return 0, err
		}
		return x.finish(p, q.Static.AST, Arguments{Values: params})
	}
	statements, args, err := x.dynamic(q)
	if err != nil {
		return 0, err
	}
	defer args.Close()
	n := int64(0)
	for i := range statements {
		if n, err = x.executeOne(&statements[i], args); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// executeOne is like perform for one statement of a dynamic text.
func (x *interpreter) executeOne(st *parser.Statement, args Arguments) (_ int64, err error) {
	x.stack.executing++
	defer func() { x.stack.executing-- }()
	if execute, ok := st.AST.(*ast.Execute); ok {
		if st, args, err = x.prepared(execute); err != nil {
			return 0, err
		}
		defer args.Close()
	}
	if !bind.Handles(st.AST) {
		return x.utility(st, args)
	}
	p, err := x.plan(st, args, false)
	if err != nil {
		return 0, err
	}
	return x.finish(p, st.AST, args)
}

func (x *interpreter) finish(p Plan, st ast.Statement, args Arguments) (n int64, err error) {
	rows, err := x.start(p, st, args, func(rows *source) error {
		rows.wants(0)
		n = 0
		for {
			b, err := rows.cursor.Next()
			if b == nil || err != nil {
				return err
			}
			n += int64(b.Len())
		}
	})
	if err != nil {
		return 0, err
	}
	defer rows.close()
	if p.Physical().Kind != plan.KindSelect {
		n = rows.cursor.Affected()
	}
	return n, nil
}

// utility runs a statement without a plan, and returns the number of its rows. The routine ignores the rows themselves.
func (x *interpreter) utility(st *parser.Statement, args Arguments) (int64, error) {
	defer x.host.EvalContext().Suspend()()
	r, err := x.show(st, args)
	switch {
	case err != nil:
		return 0, err
	case r != nil:
		return int64(len(r.ahead)), nil
	}
	return x.host.Utility(st, args)
}

// Query implements expr.Routines.
func (r *Runner) Query(ec *expr.EvalContext, name, text string, read expr.QueryReader) error {
	f := &catalog.Function{Name: name, Language: catalog.LanguagePLpgSQL, Volatility: 's'}
	err := r.host.Enter(f, nil, func() error {
		statements, err := r.parseSQL(text)
		if err != nil {
			return err
		}
		if len(statements) != 1 || !bind.Handles(statements[0].AST) {
			return sqlstate.New(sqlstate.InvalidCursorDefinition, "cannot open %s as cursor", name)
		}
		x := &interpreter{Runner: r, ec: ec, function: f}
		p, err := x.plan(&statements[0], Arguments{}, false)
		if err != nil {
			return err
		}
		rows, err := x.start(p, statements[0].AST, Arguments{}, func(rows *source) error { return read(rows.columns, rows.next) })
		if err == nil {
			rows.close()
		}
		return err
	})
	if e, ok := err.(*sqlstate.Error); ok && e.ByteOffset != 0 { // the position is not one in the statement of the client
		inner := *e
		inner.ByteOffset = 0
		return &inner
	}
	return err
}
