package sql

import (
	"cmp"
	"reflect"
	"strings"

	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/utility"
)

// This file has the table of the statements without a plan. The session asks for their properties, not for their types.

// utilityStatement describes a kind of statement without a plan.
type utilityStatement struct {
	traits trait
	// kind is its class in the metrics.
	kind observe.Kind
	// run executes the statement of a portal. A tag without a name stands for the usual one of the statement.
	run func(*Session, *portal) (session.Tag, error)
	// columns returns the result columns. It is nil if the statement never returns rows.
	columns func(*Session, ast.Statement) ([]session.Column, error)
}

// trait is a property of a statement without a plan.
type trait uint16

const (
	// controlsTxn: the statement starts no implicit transaction.
	controlsTxn trait = 1 << iota
	// endsTxn: it is COMMIT or ROLLBACK.
	endsTxn
	// endsFailure: a failed transaction accepts it.
	endsFailure
	// needsNoCommit: it has started or ended a transaction or a savepoint, so no implicit commit follows.
	needsNoCommit
	// noSnapshot: PostgreSQL takes no snapshot for it, so the modes of the transaction can still change afterwards.
	noSnapshot
	// writes: a read-only transaction refuses it.
	writes
	// runsQuery: the server may repeat it like a query. repeatable permits this only together with its transaction.
	runsQuery
	repeatable
	// outlivesRollback: it has effects that a rollback does not undo, or reads data from the client. Its transaction is not repeated.
	outlivesRollback
	// changesSession: its effects on the session would outlive a security-restricted operation, which refuses it.
	changesSession
	// inRoutines: functions and procedures may run it.
	inRoutines
	// sessionOnly: it uses only the state of the session, so root may run it without a catalog lease.
	sessionOnly

	transactional = needsNoCommit | noSnapshot
)

// utilities has the statements by their types, except for COPY FROM and schema changes.
var (
	utilities              map[reflect.Type]*utilityStatement
	copyFrom, schemaChange *utilityStatement
)

// init fills the table, because its functions refer to it.
func init() {
	type tag = session.Tag
	utilities = map[reflect.Type]*utilityStatement{}

	define(controlsTxn|transactional|sessionOnly, func(s *Session, _ *portal, st *ast.Begin) error { return s.block.begin(st) })
	defineTagged(controlsTxn|endsTxn|endsFailure|transactional, func(s *Session, _ *portal, st *ast.Commit) (tag, error) {
		return s.block.commitStatement(st.Chain)
	}).kind = observe.KindCommit
	defineTagged(controlsTxn|endsTxn|endsFailure|transactional, func(s *Session, _ *portal, st *ast.Rollback) (tag, error) {
		return s.block.rollbackStatement(st.Chain)
	})
	define(transactional|sessionOnly, func(s *Session, _ *portal, st *ast.Savepoint) error { return s.block.savepoint(st.Name) })
	define(transactional|sessionOnly, func(s *Session, _ *portal, st *ast.ReleaseSavepoint) error { return s.block.releaseSavepoint(st.Name) })
	define(endsFailure|transactional, func(s *Session, _ *portal, st *ast.RollbackTo) error { return s.block.rollbackTo(st.Name) })
	defineTagged(endsFailure|transactional|outlivesRollback, func(s *Session, _ *portal, st *ast.PrepareTransaction) (tag, error) {
		return s.block.prepareTransaction(st)
	}).kind = observe.KindCommit
	define(controlsTxn|transactional|outlivesRollback, func(s *Session, _ *portal, st *ast.CommitPrepared) error {
		return s.block.finishPrepared(st.ID, true)
	}).kind = observe.KindCommit
	define(controlsTxn|transactional|outlivesRollback, func(s *Session, _ *portal, st *ast.RollbackPrepared) error {
		return s.block.finishPrepared(st.ID, false)
	})
	define(noSnapshot|inRoutines|sessionOnly, func(s *Session, _ *portal, st *ast.SetTransaction) error { return s.block.setTransaction(st) })
	define(noSnapshot|inRoutines, func(s *Session, _ *portal, st *ast.SetConstraints) error { return s.utilities.SetConstraints(st) })
	define(noSnapshot|repeatable|inRoutines, func(s *Session, _ *portal, st *ast.Lock) error { return s.utilities.LockTables(st) })

	define(noSnapshot|inRoutines|sessionOnly, func(s *Session, _ *portal, st *ast.Set) error { return s.variables.Set(st) })
	define(noSnapshot|inRoutines|sessionOnly, func(s *Session, _ *portal, st *ast.Reset) error { return s.variables.Reset(st) })
	define(noSnapshot|sessionOnly, func(s *Session, p *portal, st *ast.Show) error {
		columns, rows, err := s.variables.Show(st)
		if err != nil {
			return err
		}
		return s.state.Client.SendRows(columns, p.formats, rows)
	}).columns = func(s *Session, st ast.Statement) ([]session.Column, error) {
		return s.variables.ShowColumns(st.(*ast.Show))
	}
	define(outlivesRollback|changesSession, func(s *Session, _ *portal, st *ast.Discard) error { return s.discard(st.What) })
	define(inRoutines, func(s *Session, _ *portal, st *ast.Load) error { return s.utilities.Load(st) })

	define(outlivesRollback|changesSession|inRoutines, func(s *Session, p *portal, st *ast.Prepare) error {
		return s.prepared.prepareStatement(st, p.stmt.Text)
	})
	define(outlivesRollback|changesSession|inRoutines, func(s *Session, _ *portal, st *ast.Deallocate) error {
		return s.prepared.deallocate(st.Name)
	})
	defineTagged(runsQuery, (*Session).executeStatement).columns = (*Session).executeColumns
	define(runsQuery, func(s *Session, p *portal, st *ast.Explain) error {
		rows, err := s.explain(p, st)
		if err != nil {
			return err
		}
		return s.state.Client.SendRows(explainColumns(st), p.formats, rows)
	}).columns = func(_ *Session, st ast.Statement) ([]session.Column, error) {
		return explainColumns(st.(*ast.Explain)), nil
	}
	define(repeatable|inRoutines, func(s *Session, _ *portal, st *ast.Do) error { return s.do(st) }).kind = observe.KindCall

	copyTo := defineTagged(runsQuery|outlivesRollback, func(s *Session, p *portal, st *ast.Copy) (tag, error) {
		if p.ps == nil {
			return s.utilities.Copy(st, 0)
		}
		return s.utilities.Copy(st, p.ps.exemptTable)
	})
	copyTo.kind = observe.KindCopy
	copyFrom = &utilityStatement{traits: writes | outlivesRollback, kind: observe.KindCopy, run: copyTo.run}

	define(runsQuery|inRoutines, func(s *Session, p *portal, st *ast.DeclareCursor) error { return s.portals.declareCursor(p, st) })
	defineTagged(noSnapshot, func(s *Session, p *portal, st *ast.Fetch) (tag, error) {
		return s.portals.fetch(p, st)
	}).columns = (*Session).fetchColumns
	define(noSnapshot|changesSession|inRoutines, func(s *Session, _ *portal, st *ast.CloseCursor) error {
		return s.portals.closeCursor(st)
	})

	define(noSnapshot|changesSession|inRoutines, func(s *Session, _ *portal, st *ast.Listen) error {
		s.notifications.Listen(st.Channel)
		return nil
	})
	define(noSnapshot|changesSession|inRoutines, func(s *Session, _ *portal, st *ast.Unlisten) error {
		s.notifications.Unlisten(st.Channel)
		return nil
	})
	define(noSnapshot|inRoutines, func(s *Session, _ *portal, st *ast.Notify) error { return s.host.Notify(st.Channel, st.Payload) })

	define(inRoutines, func(s *Session, _ *portal, st *ast.Vacuum) error { return s.utilities.Vacuum(st) })
	define(noSnapshot, func(s *Session, _ *portal, _ *ast.Checkpoint) error { return s.utilities.Checkpoint() })
	define(0, backupStatement[*ast.Backup]).columns = fixedColumns(utility.BackupColumns)
	define(0, backupStatement[*ast.ShowBackups]).columns = fixedColumns(utility.ShowBackupsColumns)
	define(0, backupStatement[*ast.Restore])
	define(0, backupStatement[*ast.CreateSchedule])
	define(0, backupStatement[*ast.DropSchedule])
	define(writes, func(s *Session, p *portal, st *ast.CreateChangefeed) error {
		return s.utilities.CreateChangefeed(st, p.formats)
	}).columns = fixedColumns(utility.ChangefeedColumns)
	define(writes, func(s *Session, p *portal, _ *ast.ControlJob) error { return s.utilities.ControlJob(p.stmt) })

	schemaChange = &utilityStatement{traits: writes | repeatable | inRoutines, kind: observe.KindDDL, run: func(s *Session, p *portal) (tag, error) {
		s.state.EnsureTxn()
		if err := s.advisory.CheckFence(); err != nil { // a long schema change commits in transactions of its own
			return tag{}, err
		}
		return s.ddl.execute(p.stmt.AST, p.stmt.Text, p.arguments())
	}}
}

// defineTagged adds the statements of type T to the table.
func defineTagged[T ast.Statement](traits trait, run func(*Session, *portal, T) (session.Tag, error)) *utilityStatement {
	u := &utilityStatement{traits: traits, run: func(s *Session, p *portal) (session.Tag, error) { return run(s, p, p.stmt.AST.(T)) }}
	utilities[reflect.TypeFor[T]()] = u
	return u
}

// define is like defineTagged for a statement that always has its usual tag.
func define[T ast.Statement](traits trait, run func(*Session, *portal, T) error) *utilityStatement {
	return defineTagged(traits, func(s *Session, p *portal, st T) (session.Tag, error) { return session.Tag{}, run(s, p, st) })
}

func fixedColumns(columns []session.Column) func(*Session, ast.Statement) ([]session.Column, error) {
	return func(*Session, ast.Statement) ([]session.Column, error) { return columns, nil }
}

func backupStatement[T ast.Statement](s *Session, p *portal, _ T) error {
	return s.utilities.BackupStatement(p.stmt, p.formats)
}

// notUtility stands for statements with a plan, and for those that are not implemented.
var notUtility = &utilityStatement{run: func(_ *Session, p *portal) (session.Tag, error) {
	return session.Tag{}, sqlstate.Unsupported("%s", p.stmt.AST.Tag())
}}

// utilityOf returns the entry of a statement. st may be nil.
func utilityOf(st ast.Statement) *utilityStatement {
	if st == nil || bind.Handles(st) {
		return notUtility
	}
	if c, ok := st.(*ast.Copy); ok && c.From {
		return copyFrom
	}
	if u := utilities[reflect.TypeOf(st)]; u != nil {
		return u
	}
	if schemachange.Handles(st) {
		return schemaChange
	}
	return notUtility
}

// is reports whether a statement has a trait. A statement with a plan has none.
func is(st ast.Statement, t trait) bool { return utilityOf(st).traits&t != 0 }

// utility executes a statement without a plan.
func (s *Session) utility(p *portal) (session.Tag, error) {
	st := p.stmt.AST
	u := utilityOf(st)
	if u.traits&writes != 0 {
		if err := cmp.Or(s.state.Node.Refused(), s.state.CheckWritable(st)); err != nil {
			return session.Tag{}, err
		}
	}
	if u.traits&changesSession != 0 && s.state.Limits&session.Restricted != 0 {
		command, _, _ := strings.Cut(st.Tag(), " ")
		return session.Tag{}, sqlstate.New(sqlstate.InsufficientPrivilege, "cannot execute %s within security-restricted operation", command)
	}
	await := s.state.AwaitLease // a function may run the statement long after admit
	if u.traits&sessionOnly != 0 {
		await = s.state.AwaitLeaseUnlessRoot
	}
	if u.traits&endsFailure == 0 {
		if err := await(); err != nil {
			return session.Tag{}, err
		}
	}
	tag, err := u.run(s, p)
	tag.Name = cmp.Or(tag.Name, st.Tag())
	return tag, err
}

// utilityColumns returns the result columns of a statement without a plan, or nil if it returns no rows.
func (s *Session) utilityColumns(st ast.Statement) ([]session.Column, error) {
	if u := utilityOf(st); u.columns != nil {
		return u.columns(s, st)
	}
	return nil, nil
}

func (s *Session) executeColumns(st ast.Statement) ([]session.Column, error) {
	ps, err := s.prepared.executed(st.(*ast.Execute))
	if err != nil || ps.stmt == nil {
		return nil, nil // the execution reports the error
	}
	if ps.compiled == nil {
		return s.utilityColumns(ps.stmt.AST)
	}
	_ = s.prepared.refresh(ps) // the execution reports the error
	return ps.compiled.Columns, nil
}

func (s *Session) fetchColumns(st ast.Statement) ([]session.Column, error) {
	fetch := st.(*ast.Fetch)
	if p := s.portals.named[fetch.Cursor]; p != nil && !fetch.Move {
		return p.columns, nil
	}
	return nil, nil
}

// discard executes DISCARD.
func (s *Session) discard(what string) error {
	if what == "ALL" {
		if !s.state.Txn.RunAlone() {
			return sqlstate.New(sqlstate.ActiveSQLTransaction, "DISCARD ALL cannot run inside a transaction block")
		}
		_ = s.portals.closeIdle() // no loop is running
		if err := s.variables.DiscardAll(); err != nil {
			return err
		}
		s.prepared.dropAll()
		s.notifications.UnlistenAll()
		s.advisory.UnlockAll()
	}
	if what == "ALL" || what == "PLANS" {
		s.planner.DiscardPlans()
	}
	if what == "ALL" || what == "SEQUENCES" {
		s.executor.ForgetSequences()
	}
	if what == "ALL" || what == "TEMP" {
		return s.ddl.discardTemporary()
	}
	return nil
}

// do executes DO. Its block is treated as a function without a name, arguments and result.
func (s *Session) do(st *ast.Do) error {
	if err := cmp.Or(s.state.Node.Refused(), s.state.Catalog().CheckLanguage(s.state.UserID, st.Language)); err != nil {
		return err
	}
	if st.Language != "plpgsql" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "language %q does not support inline code execution", st.Language)
	}
	source, err := routine.Source(st.Code, &s.state.Vars.Conversion)
	if err != nil {
		return sqlstate.Shifted(err, int(st.CodePos))
	}
	code, err := plpgsql.Parse(source, "", nil, plpgsql.ReturnsVoid)
	if err != nil {
		return sqlstate.Shifted(err, int(st.CodePos))
	}
	s.state.EnsureTxn()
	return s.routines.Do(s.state.EvalContext(nil), code)
}
