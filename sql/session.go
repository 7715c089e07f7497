package sql

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/largeobject"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/host"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/remote"
	"github.com/spanlite/spanlite/sql/replication/walsender"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/schemachange/clone"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/utility"
	"github.com/spanlite/spanlite/txn"
)

// RootUser is the superuser that every cluster has.
const RootUser = "root"

// DefaultDatabase is the database of root if the connection specifies none.
const DefaultDatabase = "defaultdb"

// The transaction states of ReadyForQuery.
const (
	TxnIdle   byte = 'I'
	TxnOpen   byte = 'T'
	TxnFailed byte = 'E'
)

// Session is the server side of one client connection. It owns the parts of a session, and takes statements through them.
//
// Only one goroutine at a time may use a Session. However, any goroutine may call Cancel and Terminate, and Server reads the data
// for pg_stat_activity.
type Session struct {
	srv *Server

	// Each part uses only those above it, except through the hosts that assemble sets.
	state         *session.State
	recorder      *observe.Recorder
	variables     *session.Variables
	access        *access.Checker
	planner       *query.Planner
	executor      *query.Executor
	past          *query.Past
	remote        *remote.Gateway
	routines      *routine.Runner
	advisory      *advisory.Locks
	files         *largeobject.Files
	notifications *notify.Session
	sender        *walsender.Sender
	prepared      *preparedStatements
	portals       *portals
	block         *block
	retrier       *retrier
	ddl           *ddl
	utilities     *utility.Runner

	// host answers system functions and system views. routineHost is the host of routines.
	host        *host.Session
	routineHost routine.Host
}

// NewSession opens a session. It ends when ctx is cancelled. Errors have severity FATAL.
func (srv *Server) NewSession(ctx context.Context, args session.Args, client session.Client) (*Session, error) {
	state, err := session.New(ctx, srv.node, args, client)
	if err != nil {
		return nil, fatalError(err)
	}
	s := srv.assemble(state)
	if err := s.start(); err != nil {
		state.Close()
		return nil, fatalError(err)
	}
	return s, nil
}

// assemble creates the parts of a session and connects them.
//
// The parts and their hosts refer to each other. So the hosts are allocated first, and are filled when all parts exist. No
// constructor may call a host.
func (srv *Server) assemble(state *session.State) *Session {
	cfg := &srv.cfg
	s := &Session{srv: srv, state: state, host: new(host.Session)}
	names := sysfunc.NamesOf(&s.host.Catalog)

	s.recorder = srv.observer.NewRecorder(state, s.host.IndexColumn)
	s.variables = session.NewVariables(state, s.recorder.AuditRole)
	s.access = access.New(state, access.Config{
		LastVersion: func(ctx context.Context, d catalog.Descriptor, at hlc.Timestamp) (catalog.Descriptor, error) {
			return clone.LastVersion(ctx, cfg.Schema.Node, d, at)
		},
		BindContext: func(coll *catalog.Collection) *bind.Context { return s.planner.Context(coll, nil) },
	})
	s.routines = routine.NewRunner(&s.routineHost)
	var triggers write.Triggers = s.routines
	if state.Args.Subscriber {
		triggers = applyTriggers{s.routines, state}
	}
	s.planner, s.executor, s.past = srv.queries.NewSession(query.Config{
		State: state, Access: s.access, Recorder: s.recorder, Views: s.host, Triggers: triggers, TypeName: names.TypeName, NewScope: s.newScope,
	})
	s.remote = srv.remote.NewGateway(s.remoteParts())
	s.advisory = advisory.New(state)
	s.files = largeobject.NewFiles(state, s.access, s.executor.InnermostMark)
	s.notifications = srv.notify.NewSession(state, state.Database, state.Args.PID)
	s.sender = walsender.New(state, s.planner, srv.slots, srv.journals)
	s.prepared = &preparedStatements{state: state, recorder: s.recorder, planner: s.planner, executor: s.executor, named: map[string]*preparedStatement{}}
	s.portals = &portals{
		state: state, planner: s.planner, executor: s.executor, past: s.past, prepared: s.prepared,
		named: map[string]*portal{}, unstarted: map[*portal]struct{}{},
	}
	s.block = &block{
		srv: srv, state: state, recorder: s.recorder, executor: s.executor, past: s.past, routines: s.routines,
		advisory: s.advisory, files: s.files, notifications: s.notifications, portals: s.portals,
	}
	s.retrier = &retrier{state: state, recorder: s.recorder, advisory: s.advisory, files: s.files, notifications: s.notifications, block: s.block}
	s.ddl = &ddl{
		srv: srv, state: state, recorder: s.recorder, variables: s.variables, planner: s.planner, executor: s.executor, past: s.past,
		routines: s.routines, prepared: s.prepared, portals: s.portals, definer: s.host.Definer(), advisory: s.advisory,
	}
	s.utilities = &utility.Runner{
		Config: srv.utilities, State: state, Recorder: s.recorder, Planner: s.planner, Executor: s.executor, Past: s.past, DDL: s.ddl.session(),
	}

	*s.host = host.Session{
		Node: srv.host, State: state, Variables: s.variables, Access: s.access, Recorder: s.recorder, Notifications: s.notifications, Portals: s.portals,
		Catalog: host.Catalog{Node: srv.host, State: state, Access: s.access, Planner: s.planner, Executor: s.executor},
	}
	s.routineHost = routine.Host{
		Session: routineSession{s}, Planner: query.RoutinePlanner{Executor: s.executor},
		Transaction: routineTransaction{s.block, s.retrier}, Cursors: routineCursors{s.portals},
	}
	ec := state.Eval
	ec.System, ec.Routines = s, s.routines
	ec.TextSearch, ec.Settings.Names = lexicon.New(cfg.Dictionaries, state.Catalog), names
	return s
}

// start gives the session its settings, and adds it to those of the node.
func (s *Session) start() error {
	if err := s.sender.CheckLogin(); err != nil {
		return err
	}
	s.state.Vars.AssignInternal("max_connections", strconv.Itoa(s.srv.cfg.MaxConnections))
	for name, value := range s.srv.cfg.Settings {
		s.state.Vars.AssignInternal(name, value)
	}
	if err := s.variables.Start(); err != nil {
		return err
	}
	if err := s.srv.admit(s); err != nil {
		return err
	}
	s.recorder.Connected()
	return nil
}

// scope implements query.Scope. It has a second copy of the state that the parts keep for a transaction. Swap exchanges the two.
type scope struct {
	s        *Session
	routines routine.Runner
	portals  map[string]*portal
	cursors  int
	advisory advisory.Grants
	files    largeobject.Files
}

func (s *Session) newScope() query.Scope {
	files := largeobject.NewFiles(s.state, s.access, s.executor.InnermostMark)
	return &scope{s: s, routines: *routine.NewRunner(&s.routineHost), portals: map[string]*portal{}, files: *files}
}

func (o *scope) Swap() {
	s := o.s
	*s.routines, o.routines = o.routines, *s.routines
	s.portals.named, o.portals = o.portals, s.portals.named
	s.portals.cursors, o.cursors = o.cursors, s.portals.cursors
	s.advisory.Txn, o.advisory = o.advisory, s.advisory.Txn
	*s.files, o.files = o.files, *s.files
}

func (o *scope) Release() {
	_ = o.s.portals.closeIdle() // no loop is running
	o.s.advisory.ReleaseTxn(0)
}

// Close ends the session and rolls back its transaction.
func (s *Session) Close() {
	if s.state.Closed {
		return
	}
	s.state.Closed = true
	s.portals.each(func(p *portal) { // a panic may have damaged an execution, and the transaction must end nevertheless
		guard.Log(s.state.Node.Logger, guard.Run(func() error { s.portals.close(p); return nil }), "the end of a portal")
	})
	s.state.Ctx.Begin(closeTimeout, session.ErrSessionClosed)
	if s.state.Txn.Block != session.BlockNone || s.state.Txn.KV != nil {
		s.block.abort()
	}
	if err := s.srv.cfg.Schema.DropTemp(s.state.Ctx, s.state.Temp.Schema); err != nil {
		s.state.Node.Logger.Info("the temporary tables of a closed session cannot be dropped now; a job drops them later", "error", err)
	}
	s.sender.Close()
	s.notifications.UnlistenAll()
	s.advisory.UnlockAll()
	s.state.Ctx.Finish()
	s.state.Close()
	s.recorder.Disconnected()
	s.srv.removeSession(s)
}

// closeTimeout limits the rollback when a session ends. Locks that remain are released when the heartbeats of the transaction
// stop.
const closeTimeout = 5 * time.Second

// Cancel cancels the running statement, if there is one. It is safe for concurrent use.
func (s *Session) Cancel() { s.state.Ctx.Cancel(session.ErrCancelRequest) }

// Terminate ends the session on request of an administrator. It is safe for concurrent use.
func (s *Session) Terminate() { s.state.Terminate(session.ErrSessionClosed) }

// SetWake sets the function that wakes the connection while it waits for its client. The connection then calls
// DeliverNotifications, CheckIdle and Ended. Any goroutine may call f. SetWake must be called before the session is used.
func (s *Session) SetWake(f func()) { s.state.SetWake(f) }

// Ended returns the error with which the session must end, or nil if it may continue.
func (s *Session) Ended() error { return s.state.Ended() }

// CheckIdle does the regular work of a session that waits for its client. Call it before each such wait, and then call Ended.
func (s *Session) CheckIdle() { s.advisory.CheckIdle() }

// Interrupted returns the error with which the running statement must end, or nil. It is called while a statement waits for the
// client.
func (s *Session) Interrupted() error { return s.state.Ctx.Cause() }

// ParameterStatuses returns the settings that the server reports to the client at startup.
func (s *Session) ParameterStatuses() []session.Setting {
	var all []session.Setting
	s.state.Vars.Reported(func(name, value string) { all = append(all, session.Setting{Name: name, Value: value}) })
	return all
}

// ClientCheckInterval returns the interval at which the connection is checked while a statement runs. 0 means never.
func (s *Session) ClientCheckInterval() time.Duration { return s.state.Vars.ClientCheckInterval }

// KeepAlive returns the keep-alive settings for the client's socket.
func (s *Session) KeepAlive() settings.KeepAlive { return s.state.Vars.KeepAlive }

// CarryTimeout is called before a message, which fails with the returned error. As in PostgreSQL, statement_timeout runs from the
// first message of the extended protocol until an Execute completes, or until a message that is not extended, such as Sync.
func (s *Session) CarryTimeout(extended bool) error { return s.state.CarryTimeout(extended) }

// IdleTimeout returns how long the session may currently be idle. 0 means no limit.
func (s *Session) IdleTimeout() time.Duration {
	if s.state.Txn.Block == session.BlockNone {
		return s.state.Vars.Timeouts.IdleSession
	}
	idle := s.state.Vars.Timeouts.IdleInTransaction
	if left, ok := s.state.TxnTimeLeft(); ok && (idle == 0 || left < idle) {
		return left
	}
	return idle
}

// Time returns the clock for IdleTimeout.
func (s *Session) Time() *tick.Clock { return s.state.Node.Clock.Time() }

// IdleTimeoutError returns the error for a session that was idle for too long.
func (s *Session) IdleTimeoutError() error {
	if left, ok := s.state.TxnTimeLeft(); ok && s.state.Txn.Block != session.BlockNone && left <= time.Millisecond {
		return session.ErrTxnTime
	}
	e := &sqlstate.Error{Severity: "FATAL", Code: sqlstate.IdleSessionTimeout, Message: "terminating connection due to idle-session timeout"}
	if s.state.Txn.Block != session.BlockNone {
		e.Code, e.Message = sqlstate.IdleInTransactionTimeout, "terminating connection due to idle-in-transaction timeout"
	}
	return e
}

// Query runs the statements of a simple query message. They form one transaction unless they contain transaction control
// statements. When Query returns, the client has been sent everything except the error and ReadyForQuery.
func (s *Session) Query(text string) error {
	if err := sqlstate.CheckUTF8String(text); err != nil {
		return s.failed(err, "")
	}
	text, err := s.conform(text)
	if err != nil {
		return err
	}
	s.state.Ctx.BeginMessage()
	defer s.state.Ctx.EndMessage()
	s.recorder.BeginActivity(text)
	defer s.endActivity()
	if s.recorder.TraceMessage("QUERY", text) {
		defer s.recorder.EndTrace()
	}
	s.portals.close(&s.portals.unnamed)
	s.prepared.unnamed = nil
	s.retrier.pipeline.reset()
	if s.state.Args.Replication {
		if done, err := s.replicationCommand(text); done {
			return err
		}
	}
	s.beginMessage(observe.StepQuery, text)
	defer s.recorder.EndMessage()
	if done, err := s.queryShared(text); done {
		return err
	}
	s.beginStatement()
	defer s.state.Ctx.Finish()
	if err := s.query(text); err != nil {
		return s.failed(err, text)
	}
	return nil
}

// conform applies standard_conforming_strings to the text of a message. An error is final.
func (s *Session) conform(text string) (string, error) {
	standard, err := s.planner.Conform(text)
	if err != nil {
		s.beginStatement()
		defer s.state.Ctx.Finish()
		return "", s.failed(err, text)
	}
	return standard, nil
}

// query parses and runs the statements of a simple query, after beginStatement. Parsing is part of the first statement. The caller finishes
// the last one, so that its timeout also limits the rollback after an error.
func (s *Session) query(text string) error {
	statements, err := s.planner.Parse(text)
	if err != nil {
		return err
	}
	if len(statements) == 0 {
		return s.conclude(execution{last: true}, s.state.Client.Empty)
	}
	s.logQuery(statements)
	// After a conflict, the loop may go back to the first statement of the transaction.
	m := message{first: -1}
	for i := 0; ; {
		s.retrier.enterStatement(&m, i)
		err := s.runSimple(&statements[i], len(statements) == 1, i == len(statements)-1)
		switch {
		case err == nil:
			m.leave(statements[i].AST)
			i++
		case s.retrier.repeatMessage(&m, statements[:i+1], err):
			i = m.first
		default:
			return err
		}
		if i == len(statements) {
			return nil
		}
		s.state.Ctx.Finish()
		s.beginStatement()
	}
}

// queryShared runs a simple query with a shared plan. If there is none, it returns false without any effect, and the caller runs
// the original text. It does the same if the statement has an error, because the error's position must refer to the client's
// text.
func (s *Session) queryShared(text string) (bool, error) {
	if s.state.Txn.Block == session.BlockFailed || s.state.Node.Catalog.Check() != nil { // admit handles both
		return false, nil
	}
	c := s.planner.Shared(text)
	if c == nil {
		return false, nil
	}
	s.beginStatement()
	defer s.state.Ctx.Finish()
	p := &s.portals.unnamed
	params, ok, err := s.planner.SharedParams(c, p.params[:0])
	if p.params = params; err != nil {
		return true, s.failed(err, text)
	} else if !ok {
		return false, nil
	}
	p.formats = p.formats[:0]
	ps := &s.prepared.shared
	ps.text, ps.stmt, ps.declared, ps.compiled, ps.shared = text, &c.Shared.Stmt, c.Shared.Declared, c, true
	p.text, p.stmt, p.ps = text, ps.stmt, ps
	p.compiled, p.columns, p.done, p.open = c, c.Columns, false, true
	defer s.portals.close(p)
	s.logPortal(p)
	if err := s.executePortal(p, 0, execution{alone: true, last: true}); err != nil {
		if e := sqlstate.From(err); e.ByteOffset > 0 {
			copied := *e
			copied.ByteOffset = 0 // the position refers to the text with parameters
			err = &copied
		}
		return true, s.failed(err, text)
	}
	return true, nil
}

// beginMessage is called before the statements of a message begin. The caller must call Recorder.EndMessage afterwards.
func (s *Session) beginMessage(step observe.Step, text string) {
	s.variables.ReloadSettings()
	s.recorder.BeginMessage(step, text)
}

// beginStatement starts a statement. The caller must call Context.Finish.
func (s *Session) beginStatement() { s.recorder.BeginObserved(s.state.BeginStatement()) }

// endActivity records the end of a message, and releases its memory.
func (s *Session) endActivity() {
	if len(s.portals.named) == 0 && s.portals.unnamed.run == nil {
		s.state.Memory.Forget()
	}
	s.state.Memory.Syntax.Close()
	s.recorder.EndActivity()
}

// ReserveMessage accounts for a message of n bytes and its copy, before it is read. Call it with 0 to release the memory.
func (s *Session) ReserveMessage(n int) error { return s.state.Memory.Message.Reset(2 * int64(n)) }

// runSimple runs one statement of a simple query, after beginStatement. alone means that the message has no other statement, and
// last that no statement follows.
func (s *Session) runSimple(st *parser.Statement, alone, last bool) error {
	s.recorder.NameTrace(st.AST, alone, nil) // planning can fail
	if err := admit(s.state, st.AST); err != nil {
		return err
	}
	if !alone {
		s.block.enterImplicit(st.AST)
		s.state.Txn.Implicit.OneMessage = true
	}
	p := &s.portals.unnamed
	if err := s.bindDirect(p, st); err != nil {
		return err
	}
	defer s.portals.close(p)
	return s.executePortal(p, 0, execution{alone: alone, last: last})
}

// failed converts an error to its final form. It also changes the state of the transaction: an implicit transaction ends, and a
// transaction block is marked as failed.
func (s *Session) failed(err error, text string) error {
	s.state.Ctx.CancelIfExpired()
	// Do not report a timeout if the commit may have succeeded, because the client would assume that the commit has failed.
	// A conflict would have been retried, or is the result of an interrupted commit. So the interruption is the real cause.
	if cause := s.state.Ctx.Cause(); cause != nil && !kv.IsAmbiguous(err) && (isContextError(err) || txn.Retryable(err)) {
		err = cause
	}
	e := s.recorder.Failed(err, text)
	s.block.statementFailed()
	return e
}

// Reject records an error of the connection, such as an invalid message. Like an error of a statement, it makes the open
// transaction fail.
func (s *Session) Reject(err error) {
	if s.state.Txn.Block == session.BlockImplicit || s.state.Txn.Block == session.BlockOpen {
		s.beginStatement()
		defer s.state.Ctx.Finish()
		_ = s.failed(err, "")
	}
}

// isContextError reports whether err was caused by the end of a context.
func isContextError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) ||
		sqlstate.CodeOf(err) == sqlstate.QueryCanceled
}

// fatalError returns err with severity FATAL.
func fatalError(err error) error {
	e := *sqlstate.From(err)
	e.Severity = "FATAL"
	return &e
}

// logQuery logs a simple query before it runs, if log_statement selects one of its statements.
func (s *Session) logQuery(statements []parser.Statement) {
	if s.state.Vars.Log.Statements == settings.NoStatements {
		return
	}
	class := settings.AllStatements
	for i := range statements {
		class = min(class, s.prepared.classOf(statements[i].AST))
	}
	s.recorder.LogStatement(class)
}

// logPortal is like logQuery, for a message that executes a portal.
func (s *Session) logPortal(p *portal) {
	if s.state.Vars.Log.Statements == settings.NoStatements {
		return
	}
	class := settings.AllStatements
	if p.stmt != nil {
		class = s.prepared.classOf(p.stmt.AST)
	}
	s.recorder.LogStatement(class)
}
