package sql

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// statements contains the session's prepared statements and portals.
type statements struct {
	prepared map[string]*preparedStatement
	portals  map[string]*portal
	// Most clients use only the unnamed statement and portal. These are reused and are not in the maps.
	unnamedStatement *preparedStatement
	unnamedPortal    portal
	pipeline         pipeline
	// counter has the statistics of the latest statement. It may be nil.
	counter *statementCounter
	// endedInside means that the running procedure or DO block has ended a transaction.
	endedInside bool
	// active are the plans that are being executed: the statement's plan, those of the functions that it calls, and those of
	// loops in these functions.
	active []*plan.Physical
}

// portal is a statement with its parameters. Its execution may have started.
type portal struct {
	// heldBytes is the memory of the portal in Session.retained.
	heldBytes int64
	name      string
	open      bool
	stmt      *parser.Statement
	text      string
	// ps is set if the portal was bound from a prepared statement.
	ps       *preparedStatement
	compiled *compiled
	params   []types.Datum
	formats  []int16
	// columns are the result columns, or nil if there is no result.
	columns []Column

	// run is the execution, or nil before the first Execute.
	run *running
	// done means that the portal has finished. tag is its command tag.
	done bool
	tag  Tag
	// took is the execution time so far.
	took time.Duration
	// held has the rows of a statement without a plan that the client has not fetched yet, or is nil.
	held *heldRows
	// failed means that the portal cannot run any more, also after ROLLBACK TO SAVEPOINT.
	failed bool
	// cursor is set for cursors. They stay open until the end of the transaction, or longer with WITH HOLD.
	cursor *cursor
	// savepoints is the number of open savepoints when the portal was created. Rolling back to one of them closes the portal.
	savepoints int
	// scope has the names of the parameters if a routine runs the statement.
	scope *bind.RoutineScope
}

// arguments returns what a query inside the portal's statement can refer to.
func (p *portal) arguments() routine.Arguments {
	args := routine.Arguments{Values: p.params, Scope: p.scope}
	if p.ps != nil {
		args.Types = p.ps.declared
	}
	return args
}

// Bind handles the Bind message. It creates a portal from a prepared statement and parameters. It does not keep its arguments.
func (s *Session) Bind(portalName, statement []byte, paramFormats []int16, params [][]byte, resultFormats []int16) error {
	s.beginMessage(stepBind, "")
	defer s.endMessage()
	s.beginStatement()
	defer s.ctx.finish()
	ps, err := s.statement(statement)
	if err != nil {
		return s.failed(err, "")
	}
	if err := s.bind(ps, portalName, paramFormats, params, resultFormats); err != nil {
		return s.failed(err, ps.text)
	}
	return nil
}

func (s *Session) bind(ps *preparedStatement, portalName []byte, paramFormats []int16, params [][]byte, resultFormats []int16) error {
	if err := s.checkBind(ps, paramFormats, params); err != nil {
		return err
	}
	var p *portal
	if len(portalName) == 0 {
		p = &s.unnamedPortal
		s.closePortal(p)
	} else {
		if _, exists := s.portals[string(portalName)]; exists {
			return sqlstate.New(sqlstate.DuplicateCursor, "cursor \"%s\" already exists", portalName)
		}
		if err := sqlstate.CheckUTF8(portalName); err != nil {
			return err
		}
		p = &portal{name: string(portalName)}
	}
	return s.bindPortal(p, ps, paramFormats, params, resultFormats)
}

// bindPortal opens p with a statement and its parameters.
func (s *Session) bindPortal(p *portal, ps *preparedStatement, paramFormats []int16, params [][]byte, resultFormats []int16) error {
	p.params, p.formats = p.params[:0], append(p.formats[:0], resultFormats...)
	p.text, p.stmt, p.ps = ps.text, ps.stmt, ps
	s.handling.uses(p)
	p.compiled, p.columns, p.done = nil, nil, false
	ps.executions++
	if ps.compiled != nil {
		if err := s.refresh(ps); err != nil {
			return err
		}
		p.compiled, p.columns = ps.compiled, ps.compiled.columns
	} else if ps.stmt != nil {
		var err error
		if p.columns, err = s.utilityColumns(ps.stmt.AST); err != nil {
			return err
		}
	}
	// As in PostgreSQL, formats are ignored if the statement has no result or its columns are unknown.
	if n := len(resultFormats); n > 1 && p.columns != nil && n != len(p.columns) {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message has %d result formats but query has %d columns", n, len(p.columns))
	}
	if err := s.bindParameters(p, paramFormats, params); err != nil {
		return err
	}
	p.open = true
	p.savepoints = len(s.txn.savepoints)
	if p.name != "" {
		s.portals[p.name] = p
	}
	return nil
}

// checkBind returns an error if a Bind message does not fit its statement, or if the transaction has failed.
func (s *Session) checkBind(ps *preparedStatement, formats []int16, params [][]byte) error {
	if n := len(formats); n > 1 && n != len(params) {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message has %d parameter formats but %d parameters", n, len(params))
	}
	if want := len(ps.params()); len(params) != want {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message supplies %d parameters, but prepared statement \"%s\" requires %d", len(params), ps.name, want)
	}
	if ps.stmt == nil {
		return s.checkTxnState(nil)
	}
	return s.checkTxnState(ps.stmt.AST)
}

// bindParameters decodes the parameters of a portal and accounts for their memory.
func (s *Session) bindParameters(p *portal, formats []int16, params [][]byte) error {
	var size int64
	for _, raw := range params {
		size += int64(len(raw))
	}
	if p.name != "" {
		size += portalBytes
	} else if size < types.LargeBytes {
		size = 0
	}
	if err := s.retained.grow(size); err != nil {
		return err
	}
	if p.compiled != nil && slices.ContainsFunc(p.compiled.params, mayCheck) {
		s.enterImplicit(p.stmt.AST) // the constraints may call functions, which need a transaction
		s.ensureTxn()
	}
	for i, raw := range params {
		d, err := s.parameter(p, i, raw, formats)
		if err != nil {
			_ = s.retained.grow(-size)
			return err
		}
		p.params = append(p.params, d)
	}
	p.heldBytes = size
	return nil
}

// mayCheck reports whether the conversion of a text to type t can evaluate constraints of domains.
func mayCheck(t *types.T) bool { return t.ContainsFunc((*types.T).HasConstraints) }

// parameterType returns the type of the parameter with index i.
func (p *portal) parameterType(i int) *types.T {
	if p.compiled != nil {
		return p.compiled.params[i]
	}
	if i < len(p.ps.declared) && p.ps.declared[i] != nil {
		return p.ps.declared[i]
	}
	return types.Text
}

// parameter decodes a parameter. The returned Datum does not refer to raw.
func (s *Session) parameter(p *portal, i int, raw []byte, formats []int16) (types.Datum, error) {
	t := p.parameterType(i)
	if raw == nil {
		return types.Null, s.vars.Conversion.CheckDomain(t, types.Null)
	}
	format := int16(0)
	switch {
	case len(formats) == 1:
		format = formats[0]
	case i < len(formats):
		format = formats[i]
	}
	var d types.Datum
	var err error
	if format == 0 {
		if err := sqlstate.CheckUTF8(raw); err != nil {
			return types.Null, err
		}
		d, err = types.ParseText(t, string(raw), &s.vars.Conversion)
	} else {
		d, err = types.ParseBinary(t, raw, &s.vars.Conversion)
	}
	if err != nil {
		if errors.Is(err, types.ErrTrailing) {
			return types.Null, sqlstate.New(sqlstate.InvalidBinaryRepr, "incorrect binary data format in bind parameter %d", i+1)
		}
		return types.Null, err
	}
	return d.Clone(), nil
}

// bindDirect creates a portal for a statement of a simple query.
func (s *Session) bindDirect(p *portal, st *parser.Statement) error {
	p.params, p.formats = p.params[:0], p.formats[:0]
	p.text, p.stmt, p.ps = st.Text, st, nil
	p.compiled, p.columns, p.done = nil, nil, false
	if bind.Handles(st.AST) {
		if st.Params > 0 {
			return noParameter(st)
		}
		c, err := s.compileStatement(st, nil)
		if err != nil {
			return err
		}
		p.compiled, p.columns = c, c.columns
	}
	p.open = true
	return nil
}

// noParameter returns the error for a simple query with parameters such as $1.
func noParameter(st *parser.Statement) error {
	number := st.Text[int(st.ParamPos)+1-st.Offset:]
	if end := strings.IndexFunc(number, func(r rune) bool { return r < '0' || r > '9' }); end >= 0 {
		number = number[:end]
	}
	return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%s", number).At(int(st.ParamPos))
}

// findPortal returns the open portal with a name. It does not keep name.
func (s *Session) findPortal(name []byte) (*portal, error) {
	if len(name) == 0 {
		if s.unnamedPortal.open {
			return &s.unnamedPortal, nil
		}
	} else if p := s.portals[string(name)]; p != nil {
		return p, nil
	}
	return nil, sqlstate.New(sqlstate.InvalidCursorName, "portal \"%s\" does not exist", name)
}

// DescribePortal handles Describe for a portal. It returns the result columns and their formats. The columns are nil if there is
// no result.
func (s *Session) DescribePortal(name []byte) ([]Column, []int16, error) {
	p, err := s.findPortal(name)
	if err == nil && p.columns != nil {
		err = s.checkTxnState(nil)
	}
	if err != nil {
		return nil, nil, s.failed(err, "")
	}
	return p.columns, p.formats, nil
}

// ClosePortal handles Close for a portal.
func (s *Session) ClosePortal(name []byte) {
	if p, err := s.findPortal(name); err == nil {
		s.closePortal(p)
	}
}

// closePortal ends a portal and its execution. It does nothing if the portal is already closed.
func (s *Session) closePortal(p *portal) {
	if !p.open {
		return
	}
	p.open = false
	if p.heldBytes > 0 {
		_ = s.retained.grow(-p.heldBytes)
		p.heldBytes = 0
	}
	p.release()
	p.failed = false
	if p.name != "" {
		delete(s.portals, p.name)
	}
}

// release ends the execution of a portal and frees its rows.
func (p *portal) release() {
	if p.run != nil {
		p.run.close()
	}
	if p.cursor != nil {
		p.cursor.close()
	}
	p.run, p.cursor, p.held = nil, nil, nil
}

// fail ends the execution of a portal. The portal keeps its name until it is closed.
func (p *portal) fail() {
	p.release()
	p.failed = p.open
}

// outlivesTransaction reports whether the portal is a cursor WITH HOLD whose transaction has committed.
func (p *portal) outlivesTransaction() bool { return p.cursor != nil && p.cursor.kept }

// eachPortal calls f for all open portals. f may close them.
func (s *Session) eachPortal(f func(*portal)) {
	if s.unnamedPortal.open {
		f(&s.unnamedPortal)
	}
	for _, p := range s.portals {
		f(p)
	}
}

func errCannotRun(p *portal) error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "portal \"%s\" cannot be run", p.name)
}

// closeCursors closes all portals at the end of a transaction, except held cursors.
func (s *Session) closeCursors() {
	s.eachPortal(func(p *portal) {
		if p.cursor == nil || !p.cursor.held {
			s.closePortal(p)
		}
	})
}

// Execute handles the Execute message. It runs a portal for at most rowsMax rows. 0 means no limit.
func (s *Session) Execute(name []byte, rowsMax int64) error {
	p, err := s.findPortal(name)
	if err != nil {
		return s.failed(err, "")
	}
	s.beginActivity(p.text)
	defer s.endActivity()
	s.beginMessage(stepExecute, p.text)
	defer s.endMessage()
	s.handling.uses(p)
	if s.traceMessage("EXECUTE", p.text) {
		defer s.endTrace()
	}
	s.beginStatement()
	defer s.ctx.finish()
	s.logPortal(p)
	if err := s.execute(p, rowsMax); err != nil {
		return s.failed(err, p.text)
	}
	return nil
}

func (s *Session) execute(p *portal, rowsMax int64) error {
	var st ast.Statement // nil for a cursor
	if p.stmt != nil {
		st = p.stmt.AST
	} else if p.columns == nil {
		return s.client.Empty()
	}
	if p.failed {
		return cmp.Or(s.checkTxnState(nil), errCannotRun(p))
	}
	if err := s.checkTxnState(st); err != nil {
		return err
	}
	var err error
	switch {
	case p.cursor != nil:
		s.pipeline.reset()
		s.enterImplicit(st)
		err = s.executeCursor(p, rowsMax)
	case s.txn.block == blockNone && s.isAlone(st):
		err = s.executePortal(p, rowsMax, execution{alone: true, extended: true})
	default:
		s.pipeline.enter(s, p, rowsMax)
		s.enterImplicit(st)
		if err = s.executePortal(p, rowsMax, execution{extended: true}); err != nil {
			err = s.repeatPipeline(err, false)
		}
		if err == nil {
			s.pipeline.leave(s, st)
		}
	}
	if err != nil && !p.done {
		p.fail()
	}
	return err
}
