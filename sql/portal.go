package sql

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// portals are the portals and cursors of a session.
type portals struct {
	state    *session.State
	planner  *query.Planner
	executor *query.Executor
	past     *query.Past
	prepared *preparedStatements

	named map[string]*portal
	// unstarted has the named portals that startBound has not seen yet. With it, a statement need not visit all open portals.
	unstarted map[*portal]struct{}
	// now advances whenever a cursor is opened or moved.
	now cursorTime
	// cursors is the number of open cursors.
	cursors int
	// Most clients use only the unnamed portal. It is reused, and is not in the map.
	unnamed portal
}

// portal is a statement with its parameters. Its execution may have started.
type portal struct {
	// heldBytes is the memory of the portal in the retained memory.
	heldBytes int64
	name      string
	open      bool
	stmt      *parser.Statement
	text      string
	// ps is set if the portal was bound from a prepared statement.
	ps       *preparedStatement
	compiled *query.Plan
	params   []types.Datum
	formats  []int16
	// columns are the result columns, or nil if there is no result.
	columns []session.Column

	// startErr is the error with which startBound has failed. Execute returns it.
	startErr error
	// run is the execution, or nil if it has not started.
	run *running
	// executing is set while an Execute message runs the portal, or start opens it. Its own functions must not fetch or close it.
	executing bool
	// done means that the portal has finished. tag is its command tag.
	done bool
	tag  session.Tag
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
	s.beginMessage(observe.StepBind, "")
	defer s.recorder.EndMessage()
	s.beginStatement()
	defer s.state.Ctx.Finish()
	defer s.retrier.noteCalls(s.state.Txn.Calls)
	ps, err := s.prepared.find(statement)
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
		p = &s.portals.unnamed
		s.portals.close(p)
	} else {
		if _, exists := s.portals.named[string(portalName)]; exists {
			return errDuplicateCursor(string(portalName))
		}
		if err := sqlstate.CheckUTF8(portalName); err != nil {
			return err
		}
		p = &portal{name: string(portalName)}
	}
	err := s.bindPortal(p, ps, paramFormats, params, resultFormats)
	if err != nil && s.state.Txn.Block == session.BlockOpen {
		s.portals.keepUnbound(p, err)
	}
	return err
}

// keepUnbound opens a portal whose Bind has failed in a transaction block. As in PostgreSQL, the portal exists until the rollback.
// PostgreSQL gives it its statement only after the parameters and the plan, and its columns after the check of privileges.
func (ps *portals) keepUnbound(p *portal, err error) {
	switch sqlstate.CodeOf(err) {
	case sqlstate.ProtocolViolation:
	case sqlstate.InsufficientPrivilege:
		p.columns = nil
	default:
		p.stmt, p.columns = nil, nil
	}
	p.compiled = nil
	_ = ps.add(p) // the client gets the error of the Bind
}

// add opens a portal. If its name is taken, add frees the portal's resources and returns an error. This can happen even after a check of the
// name, because planning and parameters can call functions that open cursors. A replaced portal would outlive its transaction.
func (ps *portals) add(p *portal) error {
	if ps.named[p.name] != nil {
		ps.free(p)
		return errDuplicateCursor(p.name)
	}
	p.open, p.savepoints = true, len(ps.state.Txn.Savepoints)
	if p.name != "" {
		ps.named[p.name] = p
	}
	return nil
}

func errDuplicateCursor(name string) error {
	return sqlstate.New(sqlstate.DuplicateCursor, "cursor \"%s\" already exists", name)
}

// bindPortal opens p with a statement and its parameters.
func (s *Session) bindPortal(p *portal, ps *preparedStatement, paramFormats []int16, params [][]byte, resultFormats []int16) error {
	p.params, p.formats = p.params[:0], append(p.formats[:0], resultFormats...)
	p.text, p.stmt, p.ps = ps.text, ps.stmt, ps
	p.record(s.recorder)
	p.compiled, p.columns, p.done = nil, nil, false
	ps.executions++
	var denied error
	if ps.compiled != nil {
		// As in PostgreSQL, a write checks its privileges at Execute, and a query at Bind.
		if err := s.prepared.refresh(ps); sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege && ps.compiled.Plan.Kind != plan.KindSelect {
			denied = err
		} else if err != nil {
			return err
		}
		p.compiled, p.columns = ps.compiled, ps.compiled.Columns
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
	if denied != nil {
		p.compiled, p.startErr = nil, denied
	}
	if p.compiled != nil && p.compiled.Plan.Fit.Sketch { // an open portal must know its tables
		c, err := s.prepared.planFor(ps, ps.stmt.AST, p.compiled, p.params)
		if err != nil {
			return err
		}
		p.compiled = c
	}
	if err := s.portals.add(p); err != nil {
		return err
	}
	if p.name != "" && denied == nil {
		s.portals.unstarted[p] = struct{}{}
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
		return admit(s.state, nil)
	}
	return admit(s.state, ps.stmt.AST)
}

// bindParameters decodes the parameters of a portal and accounts for their memory.
func (s *Session) bindParameters(p *portal, formats []int16, params [][]byte) error {
	var size int64
	for _, raw := range params {
		size += int64(len(raw))
	}
	if p.name != "" {
		size += session.PortalBytes
	} else if size < types.LargeBytes {
		size = 0
	}
	if err := s.state.Memory.Retained.Grow(size); err != nil {
		return err
	}
	if p.checksDomains() {
		s.block.beginForDomains(p)
	}
	for i, raw := range params {
		d, err := s.parameter(p, i, raw, formats)
		if err != nil {
			s.state.Memory.Retained.Shrink(size)
			return err
		}
		p.params = append(p.params, d)
	}
	p.heldBytes = size
	return nil
}

// checksDomains reports whether the conversion of the portal's parameters can evaluate constraints of domains.
func (p *portal) checksDomains() bool {
	var params []*types.T
	if p.compiled != nil {
		params = p.compiled.Params
	} else if p.ps != nil {
		params = p.ps.declared
	}
	return slices.ContainsFunc(params, func(t *types.T) bool { return t != nil && t.ContainsFunc((*types.T).HasConstraints) })
}

// beginForDomains opens the transaction, because the constraints of domains may call functions.
func (b *block) beginForDomains(p *portal) {
	b.enterImplicit(p.stmt.AST)
	b.state.EnsureTxn()
}

// checkDomainsAgain checks the parameters of a portal in a restarted transaction, which lacks what the checks at Bind have read and written.
func (b *block) checkDomainsAgain(p *portal) error {
	if p.checksDomains() && b.state.Txn.KV == nil {
		b.beginForDomains(p)
	}
	before := b.state.Client.Mark()
	for i, d := range p.params {
		if err := b.state.Vars.Conversion.CheckDomainsIn(p.ParameterType(i), d); err != nil {
			return err
		}
	}
	b.state.Client.Rewind(before) // the answers to Bind already have the notices of the checks
	return nil
}

// ParameterType returns the type of the parameter with index i.
func (p *portal) ParameterType(i int) *types.T {
	if p.compiled != nil {
		return p.compiled.Params[i]
	}
	if i < len(p.ps.declared) && p.ps.declared[i] != nil {
		return p.ps.declared[i]
	}
	return types.Text
}

// parameter decodes a parameter. The returned Datum does not refer to raw.
func (s *Session) parameter(p *portal, i int, raw []byte, formats []int16) (_ types.Datum, err error) {
	defer guard.Values(&err)
	t := p.ParameterType(i)
	if raw == nil {
		return types.Null, s.state.Vars.Conversion.CheckDomain(t, types.Null)
	}
	format := int16(0)
	switch {
	case len(formats) == 1:
		format = formats[0]
	case i < len(formats):
		format = formats[i]
	}
	var d types.Datum
	if format == 0 {
		if raw, err = s.state.Vars.Conversion.ClientEncoding.Decode(raw); err == nil {
			err = sqlstate.CheckUTF8(raw)
		}
		if err != nil {
			return types.Null, err
		}
		var readClock bool
		if d, readClock, err = types.ParseLiteral(t, string(raw), &s.state.Vars.Conversion); readClock && s.state.Txn.KV == nil {
			// 'now' and 'today' mean the start of the transaction, which is not open yet.
			s.block.enterImplicit(p.stmt.AST)
			s.state.EnsureTxn()
			d, err = types.ParseText(t, string(raw), &s.state.Vars.Conversion)
		}
	} else {
		d, err = types.ParseClientBinary(t, raw, &s.state.Vars.Conversion)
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
		c, err := s.planner.Compile(st, nil)
		if err != nil {
			return err
		}
		p.compiled, p.columns = c, c.Columns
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

// find returns the open portal with a name. It does not keep name.
func (ps *portals) find(name []byte) (*portal, error) {
	if len(name) == 0 {
		if ps.unnamed.open {
			return &ps.unnamed, nil
		}
	} else if p := ps.named[string(name)]; p != nil {
		return p, nil
	}
	return nil, sqlstate.New(sqlstate.InvalidCursorName, "portal \"%s\" does not exist", name)
}

// DescribePortal handles Describe for a portal. It returns the result columns and their formats. The columns are nil if there is
// no result.
func (s *Session) DescribePortal(name []byte) ([]session.Column, []int16, error) {
	p, err := s.portals.find(name)
	if err == nil && p.columns != nil {
		err = checkTxnState(s.state, nil)
	}
	if err != nil {
		return nil, nil, s.failed(err, "")
	}
	return p.columns, p.formats, nil
}

// ClosePortal handles Close for a portal.
func (s *Session) ClosePortal(name []byte) {
	if p, err := s.portals.find(name); err == nil {
		if p.name != "" {
			s.retrier.pipeline.reset()
		}
		s.portals.close(p)
	}
}

// close ends a portal and its execution. It does nothing if the portal is already closed.
func (ps *portals) close(p *portal) {
	if !p.open {
		return
	}
	p.open = false
	ps.free(p)
	p.failed, p.startErr = false, nil
	if p.name != "" {
		delete(ps.named, p.name)
		delete(ps.unstarted, p)
	}
}

// free releases the parameters and the execution of a portal.
func (ps *portals) free(p *portal) {
	if p.heldBytes > 0 {
		ps.state.Memory.Retained.Shrink(p.heldBytes)
		p.heldBytes = 0
	}
	p.release()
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

// each calls f for all open portals. f may close them.
func (ps *portals) each(f func(*portal)) {
	if ps.unnamed.open {
		f(&ps.unnamed)
	}
	for _, p := range ps.named {
		f(p)
	}
}

func errCannotRun(p *portal) error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "portal \"%s\" cannot be run", p.name)
}

// closeCursors closes all portals at the end of a transaction, except held cursors.
func (ps *portals) closeCursors() {
	ps.each(func(p *portal) {
		if p.cursor == nil || !p.cursor.held {
			ps.close(p)
		}
	})
}

// Execute handles the Execute message. It runs a portal for at most rowsMax rows. 0 means no limit.
func (s *Session) Execute(name []byte, rowsMax int64) error {
	p, err := s.portals.find(name)
	if err != nil {
		return s.failed(err, "")
	}
	s.state.Ctx.BeginMessage()
	defer s.state.Ctx.EndMessage()
	s.recorder.BeginActivity(p.text)
	defer s.endActivity()
	s.beginMessage(observe.StepExecute, p.text)
	defer s.recorder.EndMessage()
	p.record(s.recorder)
	if s.recorder.TraceMessage("EXECUTE", p.text) {
		defer s.recorder.EndTrace()
	}
	s.beginStatement()
	defer s.state.Ctx.Finish()
	s.logPortal(p)
	p.executing = true
	err = s.execute(p, rowsMax)
	p.executing = false
	if err != nil || p.run == nil && p.held == nil { // the time of a suspended portal continues
		s.state.DropTimeout()
	}
	if err != nil {
		return s.failed(err, p.text)
	}
	return nil
}

func (s *Session) execute(p *portal, rowsMax int64) error {
	var st ast.Statement // nil for a cursor
	if p.stmt != nil {
		st = p.stmt.AST
	} else if p.columns == nil {
		return s.state.Client.Empty()
	}
	if p.failed {
		return cmp.Or(checkTxnState(s.state, nil), errCannotRun(p))
	}
	if err := admit(s.state, st); err != nil {
		return err
	}
	var err error
	switch {
	case p.startErr != nil:
		err = p.startErr
	case p.cursor != nil:
		s.retrier.pipeline.reset()
		s.block.enterImplicit(st)
		err = s.executeCursor(p, rowsMax)
	case s.state.Txn.Block == session.BlockNone && s.isAlone(st):
		err = s.executePortal(p, rowsMax, execution{alone: true, extended: true})
	default:
		s.retrier.pipeline.enter(s.retrier, p, rowsMax)
		s.block.enterImplicit(st)
		if err = s.executePortal(p, rowsMax, execution{extended: true}); err != nil {
			err = s.repeatPipeline(err, false)
		}
		if err == nil {
			s.retrier.pipeline.leave(s.state, st)
		}
	}
	if err != nil && !p.done {
		p.fail()
	}
	return err
}

// kindOf returns the kind of a portal's statement for the metrics. EXECUTE has the kind of the prepared statement.
func (s *Session) kindOf(p *portal) observe.Kind {
	c := p.compiled
	if st, ok := p.stmt.AST.(*ast.Execute); ok && s.prepared.named[st.Name] != nil {
		c = s.prepared.named[st.Name].compiled
	}
	switch {
	case c == nil:
		return utilityOf(p.stmt.AST).kind
	case c.Call:
		return observe.KindCall
	}
	switch c.Plan.Kind {
	case plan.KindInsert:
		return observe.KindInsert
	case plan.KindUpdate:
		return observe.KindUpdate
	case plan.KindDelete:
		return observe.KindDelete
	case plan.KindMerge:
		return observe.KindMerge
	}
	return observe.KindSelect
}

// openAsOf opens the transaction for a query with AS OF SYSTEM TIME, and sets the portal's plan.
func (ps *portals) openAsOf(p *portal, q *ast.Select) error {
	if err := ps.past.Begin(q); err != nil {
		return err
	}
	var declared []*types.T
	if p.ps != nil {
		declared = p.ps.declared
	}
	c, err := ps.planner.BindAndOptimize(q, declared)
	if err != nil {
		return err
	}
	if p.columns != nil && !query.SameColumns(p.columns, c.Columns) && p.ps != nil {
		return errStalePlan()
	}
	p.compiled, p.columns = c, c.Columns
	return nil
}

// tablesInUse returns the tables and sequences that the session's running statements, loops and cursors use. A schema change must
// not modify them, because the plans of these statements depend on the current definitions. inRoutines are the suspended queries
// of routines.
func (ps *portals) tablesInUse(inRoutines []*plan.Physical) map[catalog.ID]string {
	used := map[catalog.ID]string{}
	add := func(p *plan.Physical) {
		for _, r := range p.Relations {
			t, ok := r.(*catalog.Table)
			if i := slices.Index(p.Tables, t); ok && t.Partitioned() && (i < 0 || p.Uses[i] < catalog.UseWrite) {
				continue // only its partitions are read
			}
			if ok || r.DescKind() == catalog.KindSequence {
				used[r.Head().ID] = r.Head().Name
			}
		}
	}
	for _, p := range slices.Concat(ps.state.Active, inRoutines) {
		add(p)
	}
	for _, id := range ps.state.Firing {
		if t := ps.state.Txn.Catalog.Table(id); t != nil {
			used[id] = t.Name
		}
	}
	ps.each(func(p *portal) {
		switch {
		case p.cursor != nil && p.cursor.run != nil && !p.cursor.kept:
			add(p.cursor.run.Plan())
		case p.run != nil:
			add(p.run.cursor.Plan())
		}
	})
	return used
}

// running is the execution of a plan. It can be suspended between two Execute messages.
type running struct {
	cursor *exec.Cursor
	mem    *memory.Account
	// rows is the number of rows that earlier Execute messages have sent.
	rows int64
}

func (r *running) close() {
	r.cursor.Close()
	r.mem.Close()
}

// enter prepares the transaction for the plan of a portal. late is as in query.Executor.EnterLate.
func (ps *portals) enter(p *portal, late bool) error {
	if q := query.AsOfQuery(p.stmt.AST); q != nil {
		if err := ps.openAsOf(p, q); err != nil {
			return err
		}
	}
	bound := p.compiled
	_, err := ps.executor.EnterLate(p.stmt.AST, late, func(again bool) (*query.Plan, error) {
		// As in PostgreSQL, a query has the privileges of its Bind, and a write or a call those of its Execute.
		if again || bound.Role() != ps.state.UserID && (bound.Call || bound.Plan.Writes()) {
			if err := ps.recompile(p); err != nil {
				return nil, err
			}
		}
		c, err := ps.prepared.planFor(p.ps, p.stmt.AST, p.compiled, p.params)
		if err == nil {
			p.compiled = c
		}
		return c, err
	})
	return err
}

// startBound starts each bound query that has not been executed, except that of running. The query takes its snapshot, but computes no row.
//
// PostgreSQL takes the snapshot at Bind. Almost always, Execute follows at once, and can then use the fast paths and start over. So a
// query starts here only if something else comes in between: another statement, or a pause of the client.
func (ps *portals) startBound(running *portal) {
	t := &ps.state.Txn
	if t.Block == session.BlockNone || t.Block == session.BlockFailed {
		return // no portal outlives the statement
	}
	ps.eachUnstarted(func(p *portal) {
		delete(ps.unstarted, p)
		t.WorkBeforeExecute = t.WorkBeforeExecute || p != running && p.checksDomains()
		if p != running && p.awaitsSnapshot() {
			t.WorkBeforeExecute = true
			p.startErr = ps.start(p)
		}
	})
}

// eachUnstarted calls f for the open portals that may await their snapshot.
func (ps *portals) eachUnstarted(f func(*portal)) {
	if ps.unnamed.open {
		f(&ps.unnamed)
	}
	for p := range ps.unstarted {
		f(p)
	}
}

// awaitsSnapshot reports whether the portal has a query that needs the snapshot of its Bind, and has not started. As in PostgreSQL, a
// statement that writes takes its snapshot at Execute.
func (p *portal) awaitsSnapshot() bool {
	c := p.compiled
	if c == nil || p.run != nil || p.cursor != nil || p.done || p.failed || p.startErr != nil {
		return false
	}
	reads := c.Plan.UsesSnapshot() || c.Plan.ReadsDefinitions || c.Plan.Traits.Any(expr.CallsSession) // such as pg_get_viewdef
	return reads && !c.Call && !c.Plan.Writes() && query.AsOfQuery(p.stmt.AST) == nil
}

// start opens the execution of a portal, and suspends it before its first row.
func (ps *portals) start(p *portal) (err error) {
	defer guard.Values(&err)
	if ps.state.Txn.AsOfClause != nil {
		return errAfterPastQuery()
	}
	p.executing = true // planning and Suspend can call functions
	defer func() { p.executing = false }()
	if err := ps.enter(p, false); err != nil {
		return err
	}
	if err := ps.open(p, query.OpenOptions{}); err != nil {
		return err
	}
	return p.run.cursor.Suspend()
}

// open opens the cursor of a portal. The caller must have called enter.
func (ps *portals) open(p *portal, opt query.OpenOptions) error {
	cursor, mem, err := ps.executor.Open(p.compiled, p.params, p.text, opt)
	if err == nil {
		p.run = &running{cursor: cursor, mem: mem}
	}
	return err
}

// closeIdle closes the named portals that are not running. It fails only within a loop over a cursor.
func (ps *portals) closeIdle() (err error) {
	for _, p := range ps.named {
		if !p.active() {
			err = cmp.Or(err, ps.drop(p))
		}
	}
	return err
}

// active reports whether the present statement is the portal's own, or one of a function that it calls.
func (p *portal) active() bool { return p.executing || p.cursor != nil && p.cursor.active }

// record tells a recorder that the message binds or executes the portal.
func (p *portal) record(r *observe.Recorder) {
	name := p.name
	if p.ps != nil {
		name = p.ps.name
	}
	r.Uses(name, p.text, p)
}

// counter returns the statistics of the portal's statement, which begins now. It returns nil if the statement is not counted.
func (p *portal) counter(r *observe.Recorder) *observe.Counter {
	switch {
	case p.compiled == nil:
		return r.BeginUtility(p.stmt)
	case p.compiled.Shared != nil:
		return p.compiled.Counter(r, p.text)
	}
	return p.compiled.Counter(r, p.stmt.Text)
}

// Parameters implements observe.Portal.
func (p *portal) Parameters() []types.Datum { return p.params }

// recompile renews the plan of a portal.
func (ps *portals) recompile(p *portal) error {
	if ps.planner.Fresh(p.compiled) && !query.Superseded(p.compiled.Plan) {
		return nil
	}
	var c *query.Plan
	var err error
	if p.ps != nil {
		if err = ps.prepared.refresh(p.ps); err == nil {
			c = p.ps.compiled
		}
	} else {
		c, err = ps.planner.Compile(p.stmt, nil)
	}
	if err != nil {
		return err
	}
	if err := ps.convertParameters(p, c.Params); err != nil {
		return err
	}
	p.compiled = c
	if p.columns != nil && !query.SameColumns(p.columns, c.Columns) && p.ps != nil && !p.ps.shared { // the client of a simple query has no column types yet
		return errStalePlan()
	}
	p.columns = c.Columns
	return nil
}

// convertParameters gives the parameters of a portal the types of its next plan. These differ from the present ones if a schema change
// has come between Bind and Execute.
func (ps *portals) convertParameters(p *portal, to []*types.T) error {
	for i, d := range p.params {
		from := p.compiled.Params[i]
		if d.IsNull() || from.SameShape(to[i]) {
			continue
		}
		text := types.TextOf(from, d, &ps.state.Vars.Conversion)
		if p.ps.shared {
			text = ps.planner.Literals()[i].Text
		}
		var err error
		if p.params[i], err = types.ParseText(to[i], text, &ps.state.Vars.Conversion); err != nil {
			return err
		}
	}
	return nil
}

// currentRow returns the current row of a cursor, for WHERE CURRENT OF. args are the cursor and the table. It returns the row's
// key and the table or partition that contains the row. If the table or the row does not exist, both are nil.
func (ps *portals) currentRow(args []types.Datum) (key keys.Key, t *catalog.Table, err error) {
	coll := ps.state.Catalog()
	t = coll.Table(catalog.ID(args[1].OID()))
	if t == nil {
		return nil, nil, nil
	}
	if key, err = ps.currentOf(args[0].Str(), t); key == nil || err != nil {
		return nil, nil, err
	}
	id, _, _ := keys.DecodeTable(key)
	if part := coll.Table(catalog.ID(id)); part != nil {
		t = part
	}
	return key, t, nil
}
