package sql

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// Session is the server side of one client connection. Its state is grouped by concern. Each group is declared next to the code
// that uses it.
//
// Only one goroutine at a time may use a Session. However, any goroutine may call Cancel and Terminate, and Server reads the data
// for pg_stat_activity (activity.go).
type Session struct {
	srv  *Server
	id   uint64
	args SessionArgs
	vars *settings.Set
	// ctx is the context of the running statement.
	ctx  statementContext
	txn  txnState
	eval evaluation

	connection    // signal.go
	identity      // frame.go
	statements    // portal.go
	ownObjects    // temporary.go
	resources     // memory.go
	planCaches    // compile.go
	advisoryState // advisory.go
	activity      activity
	handling      message // statementlog.go
	tracing       tracing
	trail         auditTrail
	notices       *notify.Session
	routines      *routine.Runner
	slots         *replication.Session

	// reloads is the value of Server.reloads for which the settings are up to date.
	reloads uint64
	// databaseSeen is the last generation of the catalog that is known to have the session's database.
	databaseSeen uint64
	// lastWrite is a timestamp after the session's last commit with writes. See noteWrite.
	lastWrite hlc.Timestamp
	// usage contains the statistics of the database, which all its sessions update.
	usage *stats.DatabaseActivity
	// view is txn.coll, or nil outside of a transaction. Other goroutines may read it, for example to find out which session blocks
	// their transaction.
	view atomic.Pointer[catalog.Collection]
	// number is the last result of pg_current_xact_id in the transaction, or 0. Other goroutines may read it.
	number atomic.Int64
}

// NewSession opens a session. It ends when ctx is cancelled. Errors have severity FATAL.
func (srv *Server) NewSession(ctx context.Context, args SessionArgs, client Client) (*Session, error) {
	s := &Session{srv: srv, args: args, vars: settings.New()}
	s.client, s.temp = client, srv.cfg.Temp.SessionShare()
	s.prepared, s.portals = map[string]*preparedStatement{}, map[string]*portal{}
	s.routines = routine.NewRunner((*routineHost)(s))
	s.ctx.parent = ctx
	s.eval.ec.Ctx = &s.ctx
	s.vars.AssignInternal("max_connections", strconv.Itoa(srv.cfg.MaxConnections))
	for name, value := range srv.cfg.Settings {
		s.vars.AssignInternal(name, value)
	}
	if err := s.login(ctx); err != nil {
		return nil, fatalError(err)
	}
	s.vars.AssignInternal("session_authorization", s.loginRole().Value())
	if err := s.checkReplicationLogin(); err != nil {
		return nil, fatalError(err)
	}
	s.slots = replication.NewSession(replication.Config{
		Host: (*replicationHost)(s), Slots: srv.slots, Catalog: srv.cfg.Catalog, Database: s.database, PID: args.PID,
	})
	s.openMemory()
	if err := s.initialSettings(); err != nil {
		s.closeMemory()
		return nil, fatalError(err)
	}
	s.notices = srv.notify.NewSession((*notifyHost)(s), s.database, args.PID)
	s.usage = srv.cfg.Stats.Database(s.database)
	s.usage.Sessions.Add(1)
	s.vars.AssignInternal("is_superuser", onOff(s.isSuperuser()))
	s.vars.OnReport = client.ParameterStatus
	s.initEvaluation()
	s.initExecution()
	s.useRole()
	client.SetConversion(&s.vars.Conversion)
	s.activity.started, s.activity.state, s.activity.application = time.Now(), "idle", s.vars.ApplicationName
	if err := s.join(); err != nil {
		s.closeMemory()
		return nil, fatalError(err)
	}
	s.logConnection()
	return s, nil
}

// Close ends the session and rolls back its transaction.
func (s *Session) Close() {
	if s.closed {
		return
	}
	s.closed = true
	s.usage.SessionTime.Add(time.Since(s.activity.started).Microseconds())
	s.eachPortal(s.closePortal)
	s.ctx.begin(closeTimeout, errSessionClosed)
	s.abortTransaction()
	if err := s.dropTemporary(); err != nil {
		s.srv.cfg.Logger.Info("the temporary tables of a closed session cannot be dropped now; a job drops them later", "error", err)
	}
	s.slots.Close(&s.ctx)
	s.notices.UnlistenAll()
	s.unlockAllAdvisory()
	s.ctx.finish()
	s.closeMemory()
	s.logDisconnection()
	s.srv.removeSession(s)
}

// closeTimeout limits the rollback when a session ends. Locks that remain are released when the heartbeats of the transaction
// stop.
const closeTimeout = 5 * time.Second

// Cancel cancels the running statement, if there is one. It is safe for concurrent use.
func (s *Session) Cancel() { s.ctx.cancel(errCancelRequest) }

// Terminate ends the session on request of an administrator. It is safe for concurrent use.
func (s *Session) Terminate() { s.terminate(errSessionClosed) }

// Interrupted returns the error with which the running statement must end, or nil. It is called while a statement waits for the
// client.
func (s *Session) Interrupted() error { return s.ctx.cause() }

// ParameterStatuses returns the settings that the server reports to the client at startup.
func (s *Session) ParameterStatuses() []Setting {
	var all []Setting
	s.vars.Reported(func(name, value string) { all = append(all, Setting{name, value}) })
	return all
}

// ClientCheckInterval returns the interval at which the connection is checked while a statement runs. 0 means never.
func (s *Session) ClientCheckInterval() time.Duration { return s.vars.ClientCheckInterval }

// KeepAlive returns the keep-alive settings for the client's socket.
func (s *Session) KeepAlive() settings.KeepAlive { return s.vars.KeepAlive }

// IdleTimeout returns how long the session may currently be idle. 0 means no limit.
func (s *Session) IdleTimeout() time.Duration {
	if s.txn.block == blockNone {
		return s.vars.IdleSessionTimeout
	}
	idle := s.vars.IdleInTransactionTimeout
	if left, ok := s.txnTimeLeft(); ok && (idle == 0 || left < idle) {
		return left
	}
	return idle
}

// IdleTimeoutError returns the error for a session that was idle for too long.
func (s *Session) IdleTimeoutError() error {
	if left, ok := s.txnTimeLeft(); ok && s.txn.block != blockNone && left <= time.Millisecond {
		return errTxnTime
	}
	e := &sqlstate.Error{Severity: "FATAL", Code: sqlstate.IdleSessionTimeout, Message: "terminating connection due to idle-session timeout"}
	if s.txn.block != blockNone {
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
	s.beginActivity(text)
	defer s.endActivity()
	if s.traceMessage("QUERY", text) {
		defer s.endTrace()
	}
	s.closePortal(&s.unnamedPortal)
	s.unnamedStatement = nil
	s.pipeline.reset()
	if s.args.Replication {
		if done, err := s.replicationCommand(text); done {
			return err
		}
	}
	s.beginMessage(stepQuery, text)
	defer s.endMessage()
	if done, err := s.queryShared(text); done {
		return err
	}
	s.beginStatement()
	defer s.ctx.finish()
	statements, err := s.parse(text)
	if err != nil {
		return s.failed(err, text)
	}
	if len(statements) == 0 {
		if err := s.conclude(execution{last: true}, s.client.Empty); err != nil {
			return s.failed(err, text)
		}
		return nil
	}
	s.logQuery(statements)
	begun := true // parsing is part of the first statement
	a := attempt{first: -1}
	for i := 0; i < len(statements); i++ {
		a.enter(s, i)
		if !begun {
			s.beginStatement()
		}
		begun = false
		err := s.runSimple(&statements[i], len(statements) == 1, i == len(statements)-1)
		switch {
		case err == nil:
			a.leave(statements[i].AST)
		case s.startOver(&a, statements[:i+1], err):
			i = a.first - 1
		default:
			return s.failed(err, text)
		}
	}
	return nil
}

// parse parses a text and stops if the statement is cancelled or times out.
func (s *Session) parse(text string) ([]parser.Statement, error) {
	if err := s.reserveSyntax(text); err != nil {
		return nil, err
	}
	var statements []parser.Statement
	var err error
	if s.fastPaths() {
		statements, err = s.srv.syntax.parse(s.user, text, s.eval.ec.Canceled)
	} else {
		statements, err = parseQuery(text, s.eval.ec.Canceled)
	}
	for i := range statements {
		for _, name := range statements[i].Truncated {
			s.notice(sqlstate.New(sqlstate.NameTooLong, "identifier \"%s\" will be truncated to \"%s\"", name, parser.CutName(name)))
		}
	}
	return statements, err
}

// runSimple runs one statement of a simple query, after beginStatement. alone means that the message has no other statement, and
// last that no statement follows.
func (s *Session) runSimple(st *parser.Statement, alone, last bool) error {
	defer s.ctx.finish()
	s.nameTrace(st.AST, alone, nil) // planning can fail
	if err := s.checkTxnState(st.AST); err != nil {
		return err
	}
	if !alone {
		s.enterImplicit(st.AST)
		s.txn.oneMessage = true
	}
	p := &s.unnamedPortal
	if err := s.bindDirect(p, st); err != nil {
		return err
	}
	defer s.closePortal(p)
	return s.executePortal(p, 0, execution{alone: alone, last: last})
}

// beginStatement starts the clock and the timeouts of a statement.
func (s *Session) beginStatement() {
	timeout, cause := s.vars.StatementTimeout, error(errStatementTime)
	if left, ok := s.txnTimeLeft(); ok && (timeout == 0 || left < timeout) {
		timeout, cause = left, errTxnTime
	}
	s.ctx.begin(timeout, cause)
	now := time.Now()
	s.eval.startStatement(now)
	s.beginObserved(now)
	s.useRole()
	s.temp.SetLimit(s.vars.TempLimitBytes)
	if s.txn.coll != nil {
		s.txn.coll.BeginStatement()
	}
}

// failed converts an error to its final form. It also changes the state of the transaction: an implicit transaction ends, and a
// transaction block is marked as failed.
func (s *Session) failed(err error, text string) error {
	// Do not report a timeout if the commit may have succeeded, because the client would assume that the commit has failed.
	unknown := kv.IsAmbiguous(err)
	if cause := s.ctx.cause(); cause != nil && !unknown && isContextError(err) {
		err = cause
	}
	e := s.explainConflict(err, sqlstate.From(err))
	if e.ByteOffset > 0 && e.Position == 0 {
		copied := *e
		copied.Position = characterPosition(text, e.ByteOffset-1)
		e = &copied
	}
	s.handling.failed = true
	s.logError(e, text)
	guard.Log(s.srv.cfg.Logger, e, "a statement, which fails")
	s.auditRefusal(e, cmp.Or(text, s.activity.query))
	s.statementFailed(e)
	if e.Code == sqlstate.DeadlockDetected {
		s.usage.Deadlocks.Add(1)
	}
	s.srv.metrics.errored(e.Code)
	s.tracing.statement.Code = e.Code
	return e
}

// Reject records an error of the connection, such as an invalid message. Like an error of a statement, it makes the open
// transaction fail.
func (s *Session) Reject(err error) {
	if s.txn.block == blockImplicit || s.txn.block == blockOpen {
		s.beginStatement()
		defer s.ctx.finish()
		_ = s.failed(err, "")
	}
}

// isContextError reports whether err was caused by the end of a context.
func isContextError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) ||
		sqlstate.CodeOf(err) == sqlstate.QueryCanceled
}

// characterPosition converts a byte offset to PostgreSQL's position, which counts characters from 1.
func characterPosition(text string, offset int) int {
	return utf8.RuneCountInString(text[:min(offset, len(text))]) + 1
}

// fatalError returns err with severity FATAL.
func fatalError(err error) error {
	e := *sqlstate.From(err)
	e.Severity = "FATAL"
	return &e
}

func onOff(b bool) string {
	if b {
		return "on"
	}
	return "off"
}
