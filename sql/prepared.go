package sql

import (
	"cmp"
	"time"

	"github.com/spanlite/spanlite/sql/ast"
	"github.com/spanlite/spanlite/sql/parser"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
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
	statements, err := s.parse(text)
	if err != nil {
		return err
	}
	if len(statements) > 1 {
		return sqlstate.New(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement")
	}
	if _, exists := s.prepared[name]; exists {
		return sqlstate.New(sqlstate.DuplicatePreparedStatement, "prepared statement \"%s\" already exists", name)
	}
	ps := &preparedStatement{name: name, text: text, at: time.Now()}
	if name == "" {
		s.unnamedStatement = ps // a new object, because portals may still refer to the old one
	}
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
	if ps.stmt != nil && plan.Handles(ps.stmt.AST) {
		if err := s.compile(ps); err != nil {
			return err
		}
		ps.described = ps.compiled.columns
	}
	if name != "" {
		return s.keepPrepared(ps)
	}
	return nil
}

// keepPrepared stores a statement under its name.
func (s *Session) keepPrepared(ps *preparedStatement) error {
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
	if ps.stmt == nil {
		return StatementDescription{}, nil
	}
	if err := s.checkTxnState(ps.stmt.AST); err != nil {
		return StatementDescription{}, s.failed(err, ps.text)
	}
	var d StatementDescription
	if ps.compiled != nil {
		if err := s.refresh(ps); err != nil {
			return d, s.failed(err, ps.text)
		}
		for _, t := range ps.compiled.params {
			d.Params = append(d.Params, uint32(t.OID))
		}
		d.Columns = ps.compiled.columns
		ps.described = d.Columns
		return d, nil
	}
	for _, t := range ps.declared {
		if t != nil {
			d.Params = append(d.Params, uint32(t.OID))
		}
	}
	d.Columns, err = s.utilityColumns(ps.stmt.AST)
	if err != nil {
		return d, s.failed(err, ps.text)
	}
	return d, nil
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
		s.unnamedStatement = nil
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
	if _, exists := s.prepared[st.Name]; exists {
		return sqlstate.New(sqlstate.DuplicatePreparedStatement, "prepared statement \"%s\" already exists", st.Name)
	}
	ps := &preparedStatement{
		name: st.Name, text: st.Text, source: source, fromSQL: true, at: time.Now(),
		stmt: &parser.Statement{AST: st.Query, Text: st.Text},
	}
	for _, tn := range st.Types {
		t, err := s.resolveType(tn)
		if err != nil {
			return err
		}
		ps.declared = append(ps.declared, t)
	}
	if plan.Handles(st.Query) {
		if err := s.compile(ps); err != nil {
			return err
		}
		ps.described = ps.compiled.columns
	}
	return s.keepPrepared(ps)
}
