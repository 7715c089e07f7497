package routine

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
)

// ErrAtomic is the error for COMMIT or ROLLBACK in code that is a part of another statement.
func ErrAtomic() error {
	return sqlstate.New(sqlstate.InvalidTransactionTermination, "invalid transaction termination")
}

// ErrLoopWrites is the error for COMMIT or ROLLBACK in a loop over a statement that changes data.
func ErrLoopWrites() error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot perform transaction commands inside a cursor loop that is not read-only")
}

// mayEnd returns an error if the running code may not execute COMMIT or ROLLBACK.
func (r *Runner) mayEnd(commit bool) error {
	if r.stack.executing > 0 {
		return ErrAtomic()
	}
	return r.host.MayEnd(commit)
}

// endTransaction executes COMMIT and ROLLBACK. The next transaction begins at once.
//
// The running loops first read their remaining rows. The suspended query of a set function must run only in the frame of this function,
// which has its role and its settings. So it is left to the query that has called the function.
func (x *interpreter) endTransaction(st *plpgsql.EndTransaction) error {
	if err := x.mayEnd(st.Commit); err != nil {
		return err
	}
	for _, rows := range slices.Clone(x.suspended) { // a set function leaves the list when it ends
		if !rows.ofLoop {
			continue
		}
		if rows.writes() {
			return ErrLoopWrites()
		}
		if err := rows.detach(); err != nil {
			return err
		}
		x.forgetSuspended(rows) // the loop no longer uses its tables
	}
	x.simple = expr.EvalContext{}
	return x.host.End(st.Commit, st.Chain)
}

// call runs a CALL, and assigns the results of OUT parameters to the variables that were passed for them.
func (x *interpreter) call(q *plpgsql.SQL) error {
	p, params, err := x.compile(q, false)
	if err != nil {
		return err
	}
	call := p.Physical().ProcedureCall()
	if call == nil {
		_, err := x.finish(p, q.AST, Arguments{Values: params})
		return err
	}
	outputs, err := x.outputTargets(q, call)
	if err != nil {
		return err
	}
	// Stable functions in the arguments need a snapshot. The procedure must not start over with them, because it may commit.
	if p.Physical().ReadsTables() {
		if err := x.asQuery(x.volatile(), p, func() error { return nil }); err != nil {
			return err
		}
	}
	result, err := x.host.CallProcedure(x.ec.Nested(slices.Clone(params)), call)
	if err != nil || len(outputs) == 0 {
		return err
	}
	row := call.Outputs(result)
	for i := range outputs {
		if err := x.assign(&outputs[i], row[i], p.Physical().Result[i].T); err != nil {
			return err
		}
	}
	return nil
}

// outputTargets returns the variables that a CALL passes for OUT parameters.
func (x *interpreter) outputTargets(q *plpgsql.SQL, call *plan.PFunc) ([]plpgsql.Target, error) {
	var out []plpgsql.Target
	args := q.AST.(*ast.Call).Func.Args
	for i, p := range call.Call.(*expr.Call).Fn.Routine.(*catalog.Function).Params {
		if !p.Output() {
			continue
		}
		var arg ast.Expr
		if i < len(args) {
			arg = args[i]
		}
		for _, a := range args {
			if named, ok := a.(*ast.NamedArg); ok && named.Name == p.Name {
				arg = named.Value
			}
		}
		t, ok := x.targetOf(arg)
		if !ok {
			if p.Name == "" {
				return nil, sqlstate.New(sqlstate.SyntaxError, "procedure parameter %d is an output parameter but corresponding argument is not writable", i+1)
			}
			return nil, sqlstate.New(sqlstate.SyntaxError, "procedure parameter \"%s\" is an output parameter but corresponding argument is not writable", p.Name)
		}
		out = append(out, t)
	}
	return out, nil
}

// targetOf returns the variable, or the field of one, that an argument names.
func (x *interpreter) targetOf(arg ast.Expr) (t plpgsql.Target, ok bool) {
	switch arg := arg.(type) {
	case *ast.Param:
		return plpgsql.Target{Variable: "$" + strconv.Itoa(int(arg.Number))}, true
	case *ast.ColumnRef:
		t.Variable = arg.Parts[0]
		for _, field := range arg.Parts[1:] {
			t.Path = append(t.Path, plpgsql.Step{Field: field})
		}
		labelled := len(arg.Parts) > 1 && x.named(arg.Parts[:2]) != nil
		return t, labelled || x.named(arg.Parts[:1]) != nil
	}
	return t, false
}
