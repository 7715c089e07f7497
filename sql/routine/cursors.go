package routine

import (
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// PL/pgSQL uses cursors of the session. A cursor variable contains the cursor's name. A function can therefore return a cursor to
// the client, which continues with FETCH.

// boundCursor is the query of a cursor variable, with the variables that are visible to it.
type boundCursor struct {
	*plpgsql.Cursor
	scope []binding
}

// openCursor executes OPEN. If the variable contains no name, it gets the name of the cursor. loop is true for a FOR loop.
func (x *interpreter) openCursor(v *variable, scroll *bool, q *plpgsql.Rows, args []plpgsql.Argument, loop bool) (Cursor, error) {
	if !v.value.IsNull() && x.host.Cursor(v.value.Str()) != nil {
		return nil, sqlstate.New(sqlstate.DuplicateCursor, "cursor \"%s\" already in use", v.value.Str())
	}
	if v.bound != nil {
		scope, err := x.cursorScope(v.bound, args)
		if err != nil {
			return nil, err
		}
		outer := x.vars
		x.vars = scope
		defer func() { x.vars = outer }()
		scroll, q = v.bound.Scroll, &plpgsql.Rows{Static: v.bound.Query}
	}
	p, st, params, err := x.planCursor(q)
	defer params.Close()
	if err != nil {
		return nil, err
	}
	if p.Physical().Result == nil {
		return nil, errNoResult(st.AST)
	}
	rows, err := x.start(p, st.AST, params, func(rows *source) error { return rows.cursor.Suspend() })
	if err != nil {
		return nil, err
	}
	query, isSelect := st.AST.(*ast.Select)
	locks := isSelect && len(query.Locking) > 0
	c, err := x.host.OpenCursor(&NewCursor{
		Name: x.cursorName(v), Text: st.Text, Plan: p, Rows: rows.cursor, Mem: rows.mem,
		Locks: locks, NoScroll: scroll != nil && !*scroll || scroll == nil && locks, Loop: loop,
	})
	if err != nil || !v.value.IsNull() {
		return c, err
	}
	return c, x.set(v, types.NewString(c.Name()), types.Text)
}

func errNoResult(st ast.Statement) error {
	return sqlstate.New(sqlstate.InvalidCursorDefinition, "cannot open %s query as cursor", st.Tag())
}

// cursorName returns the name in a cursor variable, or an unused name if the variable is NULL or empty.
func (r *Runner) cursorName(v *variable) string {
	for v.value.IsNull() || v.value.Str() == "" {
		r.UnnamedCursors++
		if name := fmt.Sprintf("<unnamed portal %d>", r.UnnamedCursors); r.host.Cursor(name) == nil {
			return name
		}
	}
	return v.value.Str()
}

// cursorScope returns the variables that are visible to the query of a bound cursor: those at its declaration, and its
// parameters.
func (x *interpreter) cursorScope(b *boundCursor, args []plpgsql.Argument) ([]binding, error) {
	scope := slices.Clip(b.scope)
	for i, p := range b.Params {
		param, err := x.declare(&p)
		if err != nil {
			return nil, err
		}
		d, t, err := x.evaluate(args[i].Value)
		if err != nil {
			return nil, err
		}
		if err := x.set(param, d, t); err != nil {
			return nil, err
		}
		scope = append(scope, binding{p.Name, "", param})
	}
	return scope, nil
}

// planCursor plans the query of a cursor. The caller must close the arguments, also after an error.
func (x *interpreter) planCursor(q *plpgsql.Rows) (Plan, *parser.Statement, Arguments, error) {
	if q.Static != nil {
		if !bind.Handles(q.Static.AST) {
			return nil, nil, Arguments{}, errNoResult(q.Static.AST)
		}
		p, params, err := x.compile(q.Static, true)
		return p, &q.Static.Statement, Arguments{Values: params}, err
	}
	statements, args, err := x.dynamic(q)
	if err != nil {
		return nil, nil, args, err
	}
	if len(statements) != 1 {
		return nil, nil, args, sqlstate.New(sqlstate.InvalidCursorDefinition, "cannot open multi-query plan as cursor")
	}
	if !bind.Handles(statements[0].AST) {
		return nil, nil, args, errNoResult(statements[0].AST)
	}
	p, err := x.plan(&statements[0], args, true)
	return p, &statements[0], args, err
}

// cursorStatement runs the statements about cursors and transactions.
func (x *interpreter) cursorStatement(st plpgsql.Stmt) (flow, error) {
	switch st := st.(type) {
	case *plpgsql.Open:
		x.doing = "OPEN"
		v, err := x.cursorVariable(st.Variable)
		if err == nil {
			_, err = x.openCursor(v, st.Scroll, &st.Query, st.Args, false)
		}
		return flow{}, err
	case *plpgsql.Fetch:
		x.doing = "FETCH"
		if st.Move.Move {
			x.doing = "MOVE"
		}
		return flow{}, x.fetch(st)
	case *plpgsql.Close:
		x.doing = "CLOSE"
		c, err := x.cursorOf(st.Variable)
		if err == nil {
			err = c.Close()
		}
		return flow{}, err
	case *plpgsql.ForCursor:
		x.doing = "FOR over cursor"
		return x.forCursor(st)
	case *plpgsql.EndTransaction:
		x.doing = "ROLLBACK"
		if st.Commit {
			x.doing = "COMMIT"
		}
		return flow{}, x.endTransaction(st)
	}
	return flow{}, sqlstate.Unsupported("a statement of PL/pgSQL")
}

// cursorVariable returns a variable that a statement uses as a cursor.
func (x *interpreter) cursorVariable(name string) (*variable, error) {
	v, err := x.variable(name)
	if err == nil && (v.t == nil || v.t.OID != types.Refcursor.OID) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "variable \"%s\" must be of type cursor or refcursor", name)
	}
	return v, err
}

// cursorOf returns the cursor whose name is the value of a variable.
func (x *interpreter) cursorOf(name string) (Cursor, error) {
	v, err := x.cursorVariable(name)
	if err != nil {
		return nil, err
	}
	if v.value.IsNull() {
		return nil, sqlstate.New(sqlstate.NullValueNotAllowed, "cursor variable \"%s\" is null", name)
	}
	if c := x.host.Cursor(v.value.Str()); c != nil {
		return c, nil
	}
	return nil, ErrNoCursor(v.value.Str())
}

// ErrNoCursor is the error for an unknown cursor.
func ErrNoCursor(name string) error {
	return sqlstate.New(sqlstate.InvalidCursorName, "cursor \"%s\" does not exist", name)
}

// fetch executes FETCH and MOVE.
func (x *interpreter) fetch(st *plpgsql.Fetch) error {
	c, err := x.cursorOf(st.Variable)
	if err != nil {
		return err
	}
	move := st.Move
	if st.Count != nil {
		d, t, err := x.evaluate(st.Count)
		if err != nil {
			return err
		}
		if d.IsNull() {
			return sqlstate.New(sqlstate.NullValueNotAllowed, "relative or absolute cursor position is null")
		}
		if d, err = x.convert(d, t, types.Int4); err != nil {
			return err
		}
		move.Count = d.Int()
	}
	n := int64(0)
	var last types.Row
	columns := c.Columns()
	if err := c.Move(&move, func(r types.Row) error {
		n++
		last = r[:len(columns)]
		return nil
	}); err != nil {
		return err
	}
	x.setCounts(n)
	if move.Move {
		return nil
	}
	return x.assignRow(st.Into, last, columns)
}

// forCursor runs a loop over the rows of a bound cursor. The cursor is open only during the loop.
func (x *interpreter) forCursor(st *plpgsql.ForCursor) (flow, error) {
	v, err := x.cursorVariable(st.Variable)
	if err != nil {
		return flow{}, err
	}
	unnamed := v.value.IsNull()
	c, err := x.openCursor(v, nil, nil, st.Args, true)
	if err != nil {
		return flow{}, err
	}
	defer func() {
		c.EndLoop()
		if unnamed {
			v.value = types.Null
		}
	}()
	outer := len(x.vars)
	x.vars = append(x.vars, binding{st.Row, st.Label, &variable{declared: st.Row, dynamic: true}})
	defer func() { x.vars = x.vars[:outer] }()
	row, columns := []plpgsql.Target{{Variable: st.Row}}, c.Columns()
	return x.forLoop(st.Label, func() (bool, error) {
		more := false
		err := c.Move(&ast.Fetch{Count: 1}, func(r types.Row) error {
			more = true
			return x.assignRow(row, r[:len(columns)], columns)
		})
		return more, err
	}, st.Body)
}
