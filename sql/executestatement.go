package sql

import (
	"cmp"
	"time"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// executeStatement executes EXECUTE. It runs the named statement with the given arguments.
func (s *Session) executeStatement(p *portal, st *ast.Execute) (Tag, error) {
	ps, err := s.executed(st)
	if err != nil {
		return Tag{}, err
	}
	if ps.stmt == nil {
		return Tag{Name: st.Tag()}, nil
	}
	if ps.compiled == nil {
		if s.needsTxn(ps.stmt.AST) {
			if err := s.checkWritable(ps.stmt.AST); err != nil {
				return Tag{}, err
			}
		}
		return s.utility(&portal{stmt: ps.stmt, text: ps.text, ps: p.ps, formats: p.formats})
	}
	args, err := s.arguments(ps, st)
	if err != nil {
		return Tag{}, err
	}
	inner := &portal{stmt: ps.stmt, ps: ps, compiled: ps.compiled, params: args}
	if err := s.enterPortal(inner); err != nil {
		return Tag{}, err
	}
	c := inner.compiled
	mem := exec.NewMonitor(s.memory, 0)
	defer mem.Close()
	if c.columns != nil {
		if err := s.client.BeginRows(c.columns, p.formats); err != nil {
			return Tag{}, err
		}
	}
	ps.executions++
	counter := s.counterOf(&portal{stmt: ps.stmt, compiled: ps.compiled})
	sink, start := &clientSink{c: s.client, rows: c.columns != nil}, time.Now()
	n, err := exec.Run(&s.ctx, c.plan, s.observe(s.execContext(args, mem), c, cmp.Or(ps.source, ps.text)), sink)
	if err != nil {
		return Tag{}, err
	}
	tag := planTag(c.plan, n, n)
	s.count(counter, c, tag, time.Since(start))
	return tag, nil
}

// executeDepthMax limits chains of EXECUTE statements. They can be endless, because a Parse message can prepare an EXECUTE of
// itself.
const executeDepthMax = 100

// executed returns the prepared statement that EXECUTE runs. Its stmt is nil if its text is empty.
func (s *Session) executed(st *ast.Execute) (*preparedStatement, error) {
	for range executeDepthMax {
		ps := s.prepared[st.Name]
		if ps == nil {
			return nil, sqlstate.New(sqlstate.InvalidSQLStatementName, "prepared statement \"%s\" does not exist", st.Name)
		}
		if ps.stmt == nil {
			return ps, nil
		}
		s.handling.executes(ps)
		next, ok := ps.stmt.AST.(*ast.Execute)
		if !ok {
			return ps, nil
		}
		st = next
	}
	return nil, sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded")
}

// arguments returns the arguments of EXECUTE. It recompiles the prepared statement if necessary.
func (s *Session) arguments(ps *preparedStatement, st *ast.Execute) ([]types.Datum, error) {
	if err := s.refresh(ps); err != nil {
		return nil, err
	}
	if len(st.Args) != len(ps.compiled.params) {
		return nil, sqlstate.New(sqlstate.SyntaxError, "wrong number of parameters for prepared statement \"%s\"", st.Name).
			WithDetail("Expected %d parameters but got %d.", len(ps.compiled.params), len(st.Args))
	}
	return s.evalArguments(st.Args, ps.compiled.params)
}

// executedQuery returns the query that EXECUTE would run, and its arguments. CREATE TABLE AS uses it like any other query.
func (s *Session) executedQuery(st *ast.Execute) (*ast.Select, routine.Arguments, error) {
	ps, err := s.executed(st)
	if err != nil {
		return nil, routine.Arguments{}, err
	}
	var q *ast.Select
	if ps.stmt != nil {
		q, _ = ps.stmt.AST.(*ast.Select)
	}
	if q == nil {
		return nil, routine.Arguments{}, sqlstate.New(sqlstate.WrongObjectType, "prepared statement is not a SELECT")
	}
	values, err := s.arguments(ps, st)
	return q, routine.Arguments{Values: values, Types: ps.compiled.params}, err
}

// evalArguments evaluates the arguments of EXECUTE and converts them to the given types.
func (s *Session) evalArguments(args []ast.Expr, ts []*types.T) ([]types.Datum, error) {
	if len(args) == 0 {
		return nil, nil
	}
	q := &ast.SelectCore{Pos: ast.NoPos}
	for i, a := range args {
		q.Targets = append(q.Targets, &ast.Target{Pos: ast.NoPos, Expr: &ast.Cast{Pos: ast.NoPos, X: a, Type: typeNameOf(ts[i])}})
	}
	s.ensureTxn()
	s.setPath(s.txn.coll)
	c, err := s.bindAndOptimize(&ast.Select{Pos: ast.NoPos, Body: q}, nil)
	if err != nil {
		return nil, err
	}
	mem := exec.NewMonitor(s.memory, 0)
	defer mem.Close()
	sink := &oneRow{}
	if _, err := exec.Run(&s.ctx, c.plan, s.execContext(nil, mem), sink); err != nil {
		return nil, err
	}
	return sink.row, nil
}

// typeNameOf returns the name of a type as syntax.
func typeNameOf(t *types.T) *ast.TypeName {
	n := &ast.TypeName{Pos: ast.NoPos, Name: ast.ObjectName{Pos: ast.NoPos, Schema: t.Schema, Name: t.Name}}
	if t.Elem != nil && t.Family == types.FamArray {
		n.Name.Schema, n.Name.Name = t.Elem.Schema, t.Elem.Name
		n.ArrayBounds = []int32{-1}
	}
	return n
}

// oneRow is a sink that keeps the only row of a result.
type oneRow struct{ row types.Row }

// Rows implements exec.Sink.
func (o *oneRow) Rows(b *types.Batch) error {
	for col := range b.Cols {
		o.row = append(o.row, b.Cols[col].Get(b.RowAt(0)).Clone())
	}
	return nil
}

// clientSink is a sink that sends rows to the client.
type clientSink struct {
	c    Client
	rows bool
}

// Rows implements exec.Sink.
func (k *clientSink) Rows(b *types.Batch) error {
	if !k.rows {
		return nil
	}
	return k.c.Batch(b, 0, b.Len())
}
