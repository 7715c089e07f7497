package routine

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// sqlBody is a body in SQL. A statement is planned just before it runs, because an earlier one may create its tables.
type sqlBody struct {
	asts []ast.Statement
	// statements has a nil for each statement that has not run yet, or has no plan, such as TRUNCATE.
	statements []*sqlStatement
	// source has the same statements with their texts, if one of them has no plan.
	source []parser.Statement
	// args and result are the types of the call that the plans are for.
	args   []*types.T
	result *types.T
}

// sqlStatement is a planned statement of a body. It is immutable, so a recursive call can replace it while it runs.
type sqlStatement struct {
	plan Plan
	// casts convert the columns from their types to those of the result. It is nil unless the statement computes the result.
	casts    []bind.ResultCast
	from, to []*types.T
	// whole means that the statement has a single column, which is the record to return.
	whole bool
}

// rowReceiver gets the result of a function in SQL.
type rowReceiver struct {
	// begin is called before the first row, and again if the statement starts over.
	begin func()
	row   func(types.Datum) error
	// first says that only the first row counts.
	first bool
}

// runSQL runs a body in SQL.
func (r *Runner) runSQL(ec *expr.EvalContext, c *expr.Call, f *catalog.Function, args []types.Datum, to rowReceiver) error {
	if f.Procedure { // CALL has an argument for each OUT parameter
		args = inputsOf(f, args)
	}
	return r.inSQL(f, func() error {
		b, last, err := r.runToLast(ec, c, f, args)
		if last == nil || err != nil {
			return err
		}
		return r.runQuery(ec, f.Volatility == 'v', last, args, func(rows *source) error {
			to.begin()
			return rows.each(to.first, func(row types.Row) (err error) {
				if row, err = r.resultRow(rows.cursor.Eval(), b, row); err != nil {
					return err
				}
				return to.row(b.value(c.T, row))
			})
		})
	})
}

// inSQL calls body in the frame of a function in SQL.
func (r *Runner) inSQL(f *catalog.Function, body func() error) error {
	return r.host.Enter(f, nil, func() error {
		err := body()
		if e, ok := err.(*sqlstate.Error); ok && e.Where == "" {
			at := *e
			at.Where, at.ByteOffset = "SQL function \""+f.Name+"\"", 0
			return &at
		}
		return err
	})
}

// runToLast runs the statements of a body, except for the one that computes the result. It returns that statement with its usable
// plan, or nil if the function returns nothing.
func (r *Runner) runToLast(ec *expr.EvalContext, c *expr.Call, f *catalog.Function, args []types.Datum) (*sqlStatement, Plan, error) {
	b, err := r.bodyOf(f, c)
	if err != nil {
		return nil, nil, err
	}
	for i, st := range b.asts {
		if !bind.Handles(st) {
			if err := r.runUtility(f, c, &b.source[i], args); err != nil {
				return nil, nil, err
			}
			continue
		}
		s, p, err := r.use(f, b, i, args, 0)
		for attempt := 1; p == nil && err == nil; attempt++ { // an object has changed since the statement was planned
			if attempt == replansMax {
				return nil, nil, catalog.ErrBeingChanged()
			}
			clear(r.cached.bodies)
			if err := r.checkArguments(f, c); err != nil {
				return nil, nil, err
			}
			if b, err = r.bodyOf(f, c); err != nil {
				return nil, nil, err
			}
			s, p, err = r.use(f, b, i, args, attempt)
		}
		if err != nil {
			return nil, nil, err
		}
		if s.casts != nil {
			return s, p, nil
		}
		if err := r.runQuery(ec, f.Volatility == 'v', p, args, (*source).drain); err != nil {
			return nil, nil, err
		}
	}
	return nil, nil, nil
}

// use plans a statement if necessary, chooses its plan for the arguments, and calls Host.Use. The plan is nil if it is outdated.
func (r *Runner) use(f *catalog.Function, b *sqlBody, i int, args []types.Datum, attempt int) (s *sqlStatement, p Plan, err error) {
	if s = b.statements[i]; s == nil || !r.host.Fresh(s.plan) {
		if s, err = r.planStatement(f, b, i); err != nil {
			return nil, nil, err
		}
		b.statements[i] = s
	}
	p = s.plan
	if physical := p.Physical(); !physical.ReadOnly {
		if f.Volatility != 'v' {
			return nil, nil, notVolatile(b.asts[i])
		}
		if err := r.host.CheckWritable(physical, b.asts[i]); err != nil {
			return nil, nil, err
		}
	}
	// The casts of the statement fit the result of another plan only while the catalog is the same.
	if p.Physical().MayGainFromParams() && r.host.Fresh(p) {
		if p, err = r.host.Choose(p, args, b.asts[i], Binder{types: b.args, f: f}); err != nil {
			return nil, nil, err
		}
	}
	if ok, err := r.host.Use(p, attempt); !ok || err != nil {
		return nil, nil, err
	}
	return s, p, nil
}

// runUtility runs a statement without a plan. Its rows are ignored.
func (r *Runner) runUtility(f *catalog.Function, c *expr.Call, s *parser.Statement, args []types.Datum) error {
	st := s.AST
	if f.Volatility != 'v' {
		return notVolatile(st)
	}
	switch st.(type) {
	case *ast.Begin, *ast.Commit, *ast.Rollback, *ast.Savepoint, *ast.ReleaseSavepoint, *ast.RollbackTo, *ast.PrepareTransaction,
		*ast.CommitPrepared, *ast.RollbackPrepared:
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not allowed in an SQL function", st.Tag())
	case *ast.Copy:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot COPY to/from client in an SQL function")
	case *ast.DeclareCursor, *ast.Prepare:
		s = &parser.Statement{AST: st, Text: f.Body} // PostgreSQL's views show the whole body as their source
	}
	defer r.host.EvalContext().Suspend()()
	defer r.host.EnterBlock()()
	own := Arguments{Scope: bind.ScopeOf(f)}
	own.Types = parameterTypes(f, c)
	for _, a := range args {
		own.Values = append(own.Values, a.Clone()) // a cursor keeps them after the call
	}
	if columns, _, err := r.host.Show(s, own); columns != nil || err != nil {
		return err
	}
	_, err := r.host.Utility(s, own)
	return err
}

// notVolatile returns the error for a statement that writes, or may write, if the function is declared STABLE or IMMUTABLE.
func notVolatile(st ast.Statement) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not allowed in a non-volatile function", ast.CommandName(st))
}

// inputsOf returns the arguments of a CALL without those for OUT parameters.
func inputsOf(f *catalog.Function, args []types.Datum) []types.Datum {
	if len(args) == len(f.Inputs()) {
		return args
	}
	var out []types.Datum
	for i, p := range f.Params {
		if p.Input() && i < len(args) {
			out = append(out, args[i])
		}
	}
	return out
}

// runQuery is like query for a statement that ends when read returns.
func (r *Runner) runQuery(ec *expr.EvalContext, volatile bool, p Plan, params []types.Datum, read func(*source) error) error {
	rows, err := r.query(ec, volatile, p, Arguments{Values: params}, read)
	if err == nil {
		rows.close()
	}
	return err
}

// resultRow converts a row of the last statement to the types of the function's result. It reuses the memory of in.
func (r *Runner) resultRow(ec *expr.EvalContext, b *sqlStatement, in types.Row) (types.Row, error) {
	out := in[:len(b.casts)]
	for c, cast := range b.casts {
		d := in[c]
		var err error
		switch {
		case cast.UserDefined:
			var p Plan
			if p, err = r.castPlan(b.from[c], b.to[c]); err == nil {
				d, err = r.runCast(ec, p, d)
			}
		case cast.Fn != nil && (!d.IsNull() || b.to[c].IsDomain()):
			d, err = cast.Fn(ec.Settings, d, b.from[c], b.to[c], false)
		}
		if err != nil {
			return nil, err
		}
		out[c] = d
	}
	return out, nil
}

// bodyOf returns the body of a function for a call.
func (r *Runner) bodyOf(f *catalog.Function, c *expr.Call) (b *sqlBody, err error) {
	key, argTypes := r.keyOf(f, c), parameterTypes(f, c)
	if b := r.cached.bodies[key]; b != nil && b.result.SameShape(c.T) && slices.EqualFunc(b.args, argTypes, (*types.T).SameShape) &&
		!slices.ContainsFunc(b.statements, func(s *sqlStatement) bool { return s != nil && !r.host.Fresh(s.plan) }) {
		return b, nil
	}
	b = &sqlBody{args: argTypes, result: c.T}
	if b.asts, err = r.host.PlanContext().Trees().Body(r.host.EvalContext().Ctx, f); err != nil {
		return nil, err
	}
	if n := len(b.asts); c.T.OID != types.OIDVoid && (n == 0 || !bind.Handles(b.asts[n-1])) {
		return nil, bind.ErrNoResult(c.T)
	}
	if slices.ContainsFunc(b.asts, func(st ast.Statement) bool { return !bind.Handles(st) }) {
		if b.source, err = r.parseSQL(f.Body); err != nil {
			return nil, err
		}
	}
	b.statements = make([]*sqlStatement, len(b.asts))
	remember(&r.cached.bodies, key, b)
	return b, nil
}

// planStatement plans the i-th statement of a body.
func (r *Runner) planStatement(f *catalog.Function, b *sqlBody, i int) (s *sqlStatement, err error) {
	pc := bind.RoutineContext(r.host.PlanContext(), f, b.args)
	s = &sqlStatement{}
	if s.plan, err = r.host.Plan(pc, b.asts[i], f.Body); err != nil {
		return nil, err
	}
	if i < len(b.asts)-1 || b.result.OID == types.OIDVoid {
		return s, nil
	}
	result := s.plan.Physical().Result
	if s.casts, s.whole, err = bind.RoutineCasts(pc.Catalog, f, b.result, result); err != nil {
		return nil, err
	}
	for i, col := range result {
		to := col.T
		switch {
		case b.result.Family != types.FamRecord, b.result.IsDomain():
			to = b.result
		case !s.whole && i < len(b.result.Fields):
			to = b.result.Fields[i].Type
		}
		s.from, s.to = append(s.from, col.T), append(s.to, to)
	}
	return s, nil
}
