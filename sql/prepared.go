package sql

import (
	"cmp"
	"slices"
	"time"

	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// preparedStatement is a statement that a client has prepared with Parse or PREPARE.
type preparedStatement struct {
	name string
	text string
	// stmt is nil for an empty text.
	stmt *parser.Statement
	// declared are the parameter types that the client has specified. Unspecified ones are nil.
	declared []*types.T
	// compiled is the plan, or nil for statements without a plan. It is renewed after changes of the catalog.
	compiled *compiled
	// described are the result columns that the client knows. A renewed plan must have the same columns, because drivers remember
	// them. Otherwise the error is 0A000.
	described []Column
	fromSQL   bool
	at        time.Time
	// source is the text of the PREPARE statement.
	source     string
	executions int64
	// custom is the number of executions with a plan for their parameters only.
	custom int64
	// replicated means that the statement applies a change of a subscription.
	replicated bool
	// secret is the result of hasSecrets for text, if inspected is set.
	secret, inspected bool
}

// params returns the types of the parameters. A type is nil if it is neither declared nor inferred.
func (ps *preparedStatement) params() []*types.T {
	if ps.compiled != nil {
		return ps.compiled.params
	}
	return ps.declared
}

// StatementDescription is the answer to Describe for a statement.
type StatementDescription struct {
	Params []uint32
	// Columns is nil if the statement returns no rows.
	Columns []Column
}

// Parse handles the Parse message. It prepares text under a name. "" is the unnamed statement. paramTypes are the declared
// parameter types, where 0 means undeclared.
func (s *Session) Parse(name, text string, paramTypes []uint32) error {
	s.beginMessage(stepParse, text)
	defer s.endMessage()
	s.handling.name = name
	if s.traceMessage("PARSE", text) {
		defer s.endTrace()
	}
	s.beginStatement()
	defer s.ctx.finish()
	if err := s.prepareText(name, text, paramTypes); err != nil {
		return s.failed(err, text)
	}
	return nil
}

func (s *Session) prepareText(name, text string, paramTypes []uint32) error {
	if err := cmp.Or(sqlstate.CheckUTF8String(name), sqlstate.CheckUTF8String(text)); err != nil {
		return err
	}
	if name == "" {
		s.unnamedStatement = nil // also if the new one has an error
	}
	statements, err := s.parse(text)
	if err != nil {
		return err
	}
	if len(statements) > 1 {
		return sqlstate.New(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement")
	}
	ps := &preparedStatement{name: name, text: text, at: time.Now()}
	if len(statements) == 1 {
		ps.stmt = &statements[0]
		// In a failed transaction, Parse accepts only statements that end the transaction.
		if err := s.checkTxnState(ps.stmt.AST); err != nil {
			return err
		}
	}
	for _, oid := range paramTypes {
		var t *types.T
		if oid != 0 {
			if t = s.eval.names.TypeByOID(types.OID(oid)); t == nil {
				return sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", oid)
			}
		}
		ps.declared = append(ps.declared, t)
	}
	if ps.stmt != nil && bind.Handles(ps.stmt.AST) {
		if err := s.compile(ps); err != nil {
			return err
		}
		ps.described = ps.compiled.columns
	} else if ps.stmt != nil && ps.stmt.Params > 0 {
		if err := s.inferParameters(ps); err != nil {
			return err
		}
	}
	if name == "" {
		s.unnamedStatement = ps
		return nil
	}
	return s.keepPrepared(ps)
}

// inferParameters completes the types of the parameters of a statement without a plan, from the query that it contains.
func (s *Session) inferParameters(ps *preparedStatement) error {
	q := innerQuery(ps.stmt.AST)
	if q == nil {
		return nil
	}
	c, err := s.bindAndOptimize(q, ps.declared)
	if err == nil {
		ps.declared = c.params
	}
	return err
}

// innerQuery returns the statement with a plan that st contains and that can use the parameters of st, or nil.
func innerQuery(st ast.Statement) ast.Statement {
	switch st := st.(type) {
	case *ast.Explain:
		return innerQuery(st.Statement)
	case *ast.CreateTableAs:
		return innerQuery(st.Query)
	case *ast.DeclareCursor:
		return st.Query
	}
	if bind.Handles(st) {
		return st
	}
	return nil
}

// renewParameterTypes declares the parameters of a statement before it gets another plan. They keep the types of the first plan,
// because the client knows these. But the definition of such a type may have changed since.
func (s *Session) renewParameterTypes(ps *preparedStatement) error {
	if ps.compiled == nil || ps == &s.shared { // the client of a shared plan has sent literals
		return nil
	}
	declared := slices.Clone(ps.compiled.params)
	for i, t := range declared {
		if types.ByOID(t.OID) != nil {
			continue
		}
		now := s.collection().TypeByOID(t.OID)
		if now == nil {
			return sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", t.OID)
		}
		declared[i] = now
	}
	ps.declared = declared
	return nil
}

// convertParameters gives the parameters of a portal the types of its next plan. These differ from the present ones if a schema change
// has come between Bind and Execute.
func (s *Session) convertParameters(p *portal, to []*types.T) error {
	for i, d := range p.params {
		from := p.compiled.params[i]
		if d.IsNull() || from.SameShape(to[i]) {
			continue
		}
		text := types.TextOf(from, d, &s.vars.Conversion)
		if p.ps == &s.shared {
			text = s.normalizer.Literals[i].Text
		}
		var err error
		if p.params[i], err = types.ParseText(to[i], text, &s.vars.Conversion); err != nil {
			return err
		}
	}
	return nil
}

// keepPrepared stores a statement under its name.
func (s *Session) keepPrepared(ps *preparedStatement) error {
	if _, exists := s.prepared[ps.name]; exists {
		return sqlstate.New(sqlstate.DuplicatePreparedStatement, "prepared statement \"%s\" already exists", ps.name)
	}
	if err := s.retained.grow(preparedSize(ps.text)); err != nil {
		return err
	}
	s.prepared[ps.name] = ps
	return nil
}

// dropPrepared removes the statement with a name, if there is one.
func (s *Session) dropPrepared(name string) {
	if ps := s.prepared[name]; ps != nil {
		_ = s.retained.grow(-preparedSize(ps.text))
		delete(s.prepared, name)
	}
}

// dropAllPrepared removes all named statements.
func (s *Session) dropAllPrepared() {
	for name := range s.prepared {
		s.dropPrepared(name)
	}
}

// statement returns the prepared statement with a name. It does not keep name.
func (s *Session) statement(name []byte) (*preparedStatement, error) {
	if len(name) == 0 {
		if s.unnamedStatement == nil {
			return nil, sqlstate.New(sqlstate.InvalidSQLStatementName, "unnamed prepared statement does not exist")
		}
		return s.unnamedStatement, nil
	}
	if ps := s.prepared[string(name)]; ps != nil {
		return ps, nil
	}
	return nil, sqlstate.New(sqlstate.InvalidSQLStatementName, "prepared statement \"%s\" does not exist", name)
}

// DescribeStatement handles Describe for a statement.
func (s *Session) DescribeStatement(name []byte) (StatementDescription, error) {
	s.beginStatement()
	defer s.ctx.finish()
	ps, err := s.statement(name)
	if err != nil {
		return StatementDescription{}, s.failed(err, "")
	}
	d, err := s.describePrepared(ps)
	if err != nil {
		return d, s.failed(err, ps.text)
	}
	return d, nil
}

func (s *Session) describePrepared(ps *preparedStatement) (d StatementDescription, err error) {
	switch {
	case ps.compiled != nil:
		if s.txn.block != blockFailed {
			err = s.refresh(ps)
		}
		d.Columns = ps.compiled.columns
		ps.described = d.Columns
	case ps.stmt != nil:
		d.Columns, err = s.utilityColumns(ps.stmt.AST)
	}
	if err == nil && d.Columns != nil {
		err = s.checkTxnState(nil) // as in PostgreSQL, a failed transaction can describe only statements without a result
	}
	for _, t := range ps.params() {
		if t != nil {
			d.Params = append(d.Params, uint32(t.OID))
		}
	}
	return d, err
}

// CloseStatement handles Close for a statement. Portals created from it stay open.
func (s *Session) CloseStatement(name []byte) {
	if len(name) == 0 {
		s.unnamedStatement = nil
		return
	}
	s.dropPrepared(string(name))
}

// deallocate executes DEALLOCATE.
func (s *Session) deallocate(name string) error {
	if name == "" {
		s.dropAllPrepared()
		return nil
	}
	if _, ok := s.prepared[name]; !ok {
		return sqlstate.New(sqlstate.InvalidSQLStatementName, "prepared statement \"%s\" does not exist", name)
	}
	s.dropPrepared(name)
	return nil
}

// prepareStatement executes PREPARE. source is the text of the statement.
func (s *Session) prepareStatement(st *ast.Prepare, source string) error {
	ps := &preparedStatement{
		name: st.Name, text: st.Text, source: source, fromSQL: true, at: time.Now(),
		stmt: &parser.Statement{AST: st.Query, Text: st.Text},
	}
	for _, tn := range st.Types {
		t, err := s.resolveType(tn)
		if err != nil {
			return err
		}
		ps.declared = append(ps.declared, t.WithTypmod(-1)) // as in PostgreSQL, parameters have no modifiers
	}
	if bind.Handles(st.Query) {
		if err := s.compile(ps); err != nil {
			return err
		}
		ps.described = ps.compiled.columns
	}
	return s.keepPrepared(ps)
}
