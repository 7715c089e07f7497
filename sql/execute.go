package sql

import (
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// running is the execution of a plan. It can be suspended between two Execute messages.
type running struct {
	cursor *exec.Cursor
	mem    *exec.Monitor
	// batch is the last batch that was read. pos is the position of its first row that has not been sent yet.
	batch *types.Batch
	pos   int
	rows  int64
	// settled means that all rows have been read. See settlePortals.
	settled bool
}

func (r *running) close() {
	r.cursor.Close()
	r.mem.Close()
}

// executePortal runs a portal for at most rowsMax rows and sends the result to the client. 0 means no limit.
func (s *Session) executePortal(p *portal, rowsMax int64, x execution) error {
	s.srv.metrics.Statements.Add(1)
	if p.done {
		if p.columns == nil {
			return errCannotRun(p)
		}
		return s.finishStatement(Tag{Name: p.tag.Name, HasCount: p.tag.HasCount}, x) // there are no more rows
	}
	if p.run == nil && p.held == nil {
		p.took = 0
	}
	s.endedInside = false
	start, counter := time.Now(), s.counterOf(p)
	s.nameTrace(p.stmt.AST, x.alone || x.extended, counter)
	kind := s.kindOf(p)
	err := s.advancePortal(p, rowsMax, x)
	p.took += time.Since(start)
	if err != nil || p.done {
		s.srv.metrics.latencies[kind].Observe(p.took)
	}
	if err == nil && p.done {
		s.count(counter, p.compiled, p.tag, p.took)
	}
	return err
}

// advancePortal runs a portal that has not finished.
func (s *Session) advancePortal(p *portal, rowsMax int64, x execution) (err error) {
	defer guard.Mismatch(&err)
	if err := s.checkDatabase(); err != nil {
		return err
	}
	if p.run != nil {
		return s.continuePortal(p, rowsMax, x)
	}
	if p.held != nil {
		return s.sendHeld(p, rowsMax, x)
	}
	if (len(s.portals) > 0 || p != &s.unnamedPortal) && !leavesRows(p.stmt.AST) {
		s.settlePortals(p)
	}
	s.advisoryGrants = s.advisoryGrants[:0]
	if p.compiled == nil {
		return s.executeUtility(p, rowsMax, x)
	}
	mayCommit := p.compiled.call && !s.txn.inBlock() // a savepoint would prevent this
	undoes := !s.isFirst() && !s.isPoint(p, rowsMax) && mayWrite(p.compiled.plan) && !mayCommit
	for attempt := 0; ; attempt++ {
		before := s.beforeStatement(undoes)
		err := s.startPortal(p, rowsMax, x)
		if err == nil {
			before.finished()
			return nil
		}
		p.release()
		p.done = false
		if before.startOver(err, attempt) {
			continue
		}
		if !s.mayRetry(err, attempt, x) || !before.rewind() {
			return err
		}
		if err := s.prepareRetry(err, attempt); err != nil {
			return err
		}
		if err := s.recompile(p); err != nil {
			return err
		}
	}
}

// leavesRows reports whether suspended queries can continue after a statement. This is so if the statement neither writes nor
// moves the snapshot.
func leavesRows(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Fetch, *ast.CloseCursor, *ast.Set, *ast.Reset, *ast.Show:
		return true
	}
	return false
}

// startPortal starts the execution of a plan. It opens the transaction if necessary.
func (s *Session) startPortal(p *portal, rowsMax int64, x execution) error {
	if err := s.enterPortal(p); err != nil {
		return err
	}
	if s.isPoint(p, rowsMax) {
		return s.runPoint(p, x)
	}
	if p.compiled.call {
		defer s.allowTransactionEnd()()
		if call := p.compiled.plan.ProcedureCall(); call != nil && s.mayEndTransaction {
			return s.callOutside(p, call, x)
		}
	}
	var shown exec.Sink
	if step := p.compiled.plan.Shown; step != nil && p.columns == nil && !x.extended {
		// As in PostgreSQL, only the simple protocol can send rows that the statement does not describe.
		if err := s.client.BeginRows(resultColumns(step.Result), nil); err != nil {
			return err
		}
		shown = &clientSink{c: s.client, rows: true}
	}
	if err := s.openPortal(p, shown); err != nil {
		return err
	}
	if p.columns != nil {
		if err := s.client.BeginRows(p.columns, p.formats); err != nil {
			return err
		}
	}
	return s.runPortal(p, rowsMax, x)
}

// enterPortal prepares the transaction for the plan of a portal.
func (s *Session) enterPortal(p *portal) error {
	if q := asOfQuery(p.stmt.AST); q != nil {
		if err := s.openAsOf(p, q); err != nil {
			return err
		}
	}
	_, err := s.enterQuery(p.stmt.AST, func(again bool) (*compiled, error) {
		if again {
			err := s.recompile(p)
			return p.compiled, err
		}
		c, err := s.planFor(p.ps, p.stmt.AST, p.compiled, p.params)
		if err == nil {
			p.compiled = c
		}
		return c, err
	})
	return err
}

// enterQuery prepares the transaction for the execution of a plan, and returns this plan. Portals and all statements that contain a
// query start here. It checks that the transaction may write if the plan does, takes the snapshot, and registers the transaction
// as a user of the plan's tables.
//
// compile returns the plan of st. enterQuery calls it again if it has waited for a schema change.
func (s *Session) enterQuery(st ast.Statement, compile func(again bool) (*compiled, error)) (*compiled, error) {
	if err := s.srv.refused(); err != nil {
		return nil, err
	}
	for attempt := 0; ; attempt++ {
		c, err := compile(attempt > 0)
		if err != nil {
			return nil, err
		}
		if err := s.mayWritePlan(c.plan, st); err != nil {
			return nil, err
		}
		s.ensureTxn()
		s.txn.queried = true
		ownSnapshot := len(s.active) == 0 || s.ownSnapshots // otherwise a running statement still needs the present one
		if ownSnapshot {
			s.takeSnapshot(c)
		}
		if ok, err := s.txn.coll.UseAs(&s.ctx, c.plan.Uses, c.plan.Tables); ok || err != nil {
			return c, err
		}
		// UseAs has waited for a schema change. The snapshot is too old for the data that the change has written.
		if !ownSnapshot || attempt == retriesMax {
			return nil, errTableChanging()
		}
	}
}

// openPortal opens the cursor of a portal. The caller must have called enterPortal. shown is exec.Context.Shown.
func (s *Session) openPortal(p *portal, shown exec.Sink) error {
	mem := exec.NewMonitor(s.memory, 0)
	c := s.execContext(p.params, mem)
	c.Shown = shown
	s.observe(c, p.compiled, p.text)
	cursor, err := exec.Open(&s.ctx, p.compiled.plan, c)
	if err != nil {
		mem.Close()
		return err
	}
	p.run = &running{cursor: cursor, mem: mem}
	return nil
}

// continuePortal continues a suspended portal.
func (s *Session) continuePortal(p *portal, rowsMax int64, x execution) error {
	if err := s.client.BeginRows(p.columns, p.formats); err != nil {
		return err
	}
	return s.runPortal(p, rowsMax, x)
}

// runPortal sends rows until the limit or the end is reached.
func (s *Session) runPortal(p *portal, rowsMax int64, x execution) error {
	r := p.run
	s.ownSnapshots, s.outerSnapshots = !p.compiled.plan.ReadsTables(), true
	defer func() { s.ownSnapshots, s.outerSnapshots = false, false }()
	sent := int64(0)
	for {
		if r.batch == nil {
			r.cursor.Wants(max(rowsMax-sent, 0))
			b, err := r.cursor.Next()
			if err != nil {
				return err
			}
			if b == nil {
				break
			}
			r.batch, r.pos = b, 0
		}
		n := r.batch.Len()
		limit := n
		if rowsMax > 0 && int64(limit-r.pos) > rowsMax-sent {
			limit = r.pos + int(rowsMax-sent)
		}
		if p.columns != nil {
			if err := s.client.Batch(r.batch, r.pos, limit); err != nil {
				return err
			}
		}
		sent += int64(limit - r.pos)
		r.pos = limit
		if r.pos == n {
			r.batch = nil
		}
		if rowsMax > 0 && sent >= rowsMax {
			r.rows += sent
			return s.suspend(p, x)
		}
		if isLongResult(p.compiled.plan, sent) {
			if err := s.BeforeOutput(); err != nil {
				return err
			}
		}
	}
	affected := r.cursor.Affected()
	if r.rows > 0 { // as in PostgreSQL, the tag of a resumed portal counts only the rows of the last Execute
		affected = sent
	}
	tag := planTag(p.compiled.plan, sent, affected)
	if p.compiled.call {
		tag = Tag{Name: "CALL"}
	}
	r.close()
	p.run = nil
	p.done, p.tag = true, tag
	return s.finishStatement(tag, x)
}

// isLongResult reports whether the result of a query will probably exceed the connection's buffer, after it has returned some rows.
// Calling BeforeOutput early is then cheaper, because it refreshes all earlier reads and invalidates the reads of running jobs.
func isLongResult(p *plan.Physical, returned int64) bool {
	const estimatedRowsMin, returnedRowsMin = 5000, 128 // the rows so far show that the estimate is not far too high
	return returned >= returnedRowsMin && p.Kind == plan.KindSelect && p.ReadOnly && p.Root.Phys().Rows >= estimatedRowsMin
}

// planTag returns the command tag of a plan.
func planTag(p *plan.Physical, sent, affected int64) Tag {
	switch p.Kind {
	case plan.KindInsert:
		return Tag{Name: "INSERT 0", Count: affected, HasCount: true}
	case plan.KindUpdate:
		return Tag{Name: "UPDATE", Count: affected, HasCount: true}
	case plan.KindDelete:
		return Tag{Name: "DELETE", Count: affected, HasCount: true}
	case plan.KindMerge:
		return Tag{Name: "MERGE", Count: affected, HasCount: true}
	}
	return Tag{Name: "SELECT", Count: sent, HasCount: true}
}

// checkWritable returns an error if the statement writes and the transaction is read-only.
func (s *Session) checkWritable(st ast.Statement) error {
	if _, isDo := st.(*ast.Do); s.readOnly() && !isDo { // the statements in a DO block are checked when they run
		return readOnlyError(ast.CommandName(st))
	}
	return nil
}

// mayWritePlan is like checkWritable, but for a statement with a plan. A read-only transaction may write temporary tables, unless
// it reads the past.
func (s *Session) mayWritePlan(p *plan.Physical, st ast.Statement) error {
	if p.ReadOnly || !s.readOnly() {
		return nil
	}
	if !s.readsPast() && p.WritesOnlyTemporary() {
		return nil
	}
	return s.checkWritable(st)
}

// recompile renews the plan of a portal.
func (s *Session) recompile(p *portal) error {
	if s.fresh(p.compiled) && !superseded(p.compiled.plan) {
		return nil
	}
	var c *compiled
	var err error
	if p.ps != nil {
		if err = s.refresh(p.ps); err == nil {
			c = p.ps.compiled
		}
	} else {
		c, err = s.compileStatement(p.stmt, nil)
	}
	if err != nil {
		return err
	}
	if err := s.convertParameters(p, c.params); err != nil {
		return err
	}
	p.compiled = c
	if p.columns != nil && !sameColumns(p.columns, c.columns) && p.ps != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type")
	}
	p.columns = c.columns
	return nil
}

func superseded(p *plan.Physical) bool {
	for _, t := range p.Tables {
		if t.Superseded() {
			return true
		}
	}
	return false
}

// retriesMax is the maximum number of times that the server retries a statement. The first few retries are immediate. Later ones
// wait.
const retriesMax = 50

// mayRetry reports whether the server may run a statement again. The error must be a conflict, and the client must not have
// received anything from the transaction.
func (s *Session) mayRetry(err error, attempt int, x execution) bool {
	if attempt >= retriesMax || s.txn.asOf != 0 || s.endedInside || !s.isConflict(err) {
		return false
	}
	switch s.txn.block {
	case blockNone:
		return x.alone
	case blockImplicit, blockOpen:
		return s.isFirst() && s.txn.kv != nil && !s.txn.coll.HasChanges()
	}
	return false
}

// isFirst reports whether no statement has run in the transaction yet. The first statement can be repeated together with the
// transaction.
func (s *Session) isFirst() bool {
	return s.txn.statements == 0 && len(s.txn.savepoints) == 0 && !s.txn.readAhead
}

// BeforeOutput is called before rows of an unfinished statement are sent to the client. Afterwards the statement cannot start
// over. Therefore none of its later reads may be uncertain.
func (s *Session) BeforeOutput() error {
	if s.readsNoTables() {
		return nil
	}
	return s.txn.kv.Settle(&s.ctx)
}

// OutputIsCostly reports whether BeforeOutput would have to ask other nodes.
func (s *Session) OutputIsCostly() bool { return !s.readsNoTables() && !s.txn.kv.Settled() }

// readsNoTables reports whether the statement itself reads no tables. Functions that it calls may, but each with its own snapshots.
func (s *Session) readsNoTables() bool {
	t := s.txn.kv
	return t == nil || s.ownSnapshots && t.Isolation() == kv.ReadCommitted
}

// prepareRetry resets the transaction for another attempt.
func (s *Session) prepareRetry(cause error, attempt int) error {
	s.countRetry(cause)
	t := s.txn.kv
	if t == nil {
		return nil
	}
	s.auditEnd(false)
	s.txn.coll.Release()
	s.txn.deferred.Reset()
	s.notices.RollbackTo(notify.Mark{})
	s.closeFiles(func(*largeObjectFile) bool { return true })
	if err := t.Restart(&s.ctx, cause); err != nil {
		return err
	}
	s.txn.coll.Reset(catalogTxn{t})
	s.setPath(s.txn.coll)
	if attempt >= 3 {
		return kv.Sleep(&s.ctx, min(time.Millisecond<<min(attempt-3, 6), 50*time.Millisecond))
	}
	return nil
}

// executeUtility runs a statement without a plan.
func (s *Session) executeUtility(p *portal, rowsMax int64, x execution) error {
	if s.needsTxn(p.stmt.AST) {
		if err := s.srv.refused(); err != nil {
			return err
		}
		if err := s.checkWritable(p.stmt.AST); err != nil {
			return err
		}
	}
	if _, isDo := p.stmt.AST.(*ast.Do); isDo {
		defer s.allowTransactionEnd()()
	}
	s.txn.queried = s.txn.queried || takesSnapshot(p.stmt.AST)
	query := runsQuery(p.stmt.AST)
	undoes := query && !s.isFirst()
	for attempt := 0; ; attempt++ {
		before := s.beforeStatement(undoes)
		err := s.startUtility(p, rowsMax, x)
		if err == nil {
			before.finished()
			return nil
		}
		p.done, p.held = false, nil
		if query && before.startOver(err, attempt) {
			continue
		}
		_, isDo := p.stmt.AST.(*ast.Do)
		if !query && !isDo && !schemachange.Handles(p.stmt.AST) || !s.mayRetry(err, attempt, x) || !before.rewind() {
			return err
		}
		if err := s.prepareRetry(err, attempt); err != nil {
			return err
		}
	}
}

// startUtility makes one attempt to run a statement without a plan, and sends its result.
func (s *Session) startUtility(p *portal, rowsMax int64, x execution) (err error) {
	if rowsMax > 0 && p.columns != nil {
		if p.tag, err = s.holdRows(p); err != nil {
			return err
		}
		return s.sendHeld(p, rowsMax, x)
	}
	if p.tag, err = s.utility(p); err != nil {
		return err
	}
	p.done = true
	if endsTransaction(p.stmt.AST) {
		return s.client.Complete(p.tag)
	}
	return s.finishStatement(p.tag, x)
}

// runsQuery reports whether the server may retry a statement without a plan, because the statement runs a query.
func runsQuery(st ast.Statement) bool {
	switch st := st.(type) {
	case *ast.Execute, *ast.DeclareCursor, *ast.Explain:
		return true
	case *ast.Copy:
		return !st.From
	}
	return false
}

// endsTransaction reports whether a statement has committed or started a transaction itself.
func endsTransaction(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Begin, *ast.Commit, *ast.Rollback, *ast.Savepoint, *ast.ReleaseSavepoint, *ast.RollbackTo,
		*ast.PrepareTransaction, *ast.CommitPrepared, *ast.RollbackPrepared:
		return true
	}
	return false
}

// needsTxn reports whether a utility statement needs a transaction because it writes.
func (s *Session) needsTxn(st ast.Statement) bool {
	if c, ok := st.(*ast.Copy); ok {
		return c.From
	}
	if _, ok := st.(*ast.Do); ok {
		return true
	}
	return schemachange.Handles(st)
}

// utility calls the function that executes a statement without a plan.
func (s *Session) utility(p *portal) (Tag, error) {
	tag := Tag{Name: p.stmt.AST.Tag()}
	if err := s.mayRun(p.stmt.AST); err != nil {
		return tag, err
	}
	switch st := p.stmt.AST.(type) {
	case *ast.Begin:
		return tag, s.begin(st)
	case *ast.Commit:
		return s.commitStatement(st.Chain)
	case *ast.Rollback:
		return s.rollbackStatement(st.Chain)
	case *ast.Savepoint:
		return tag, s.savepoint(st.Name)
	case *ast.ReleaseSavepoint:
		return tag, s.releaseSavepoint(st.Name)
	case *ast.RollbackTo:
		return tag, s.rollbackTo(st.Name)
	case *ast.PrepareTransaction:
		return s.prepareTransaction(st)
	case *ast.CommitPrepared:
		return tag, s.finishPrepared(st.ID, true)
	case *ast.RollbackPrepared:
		return tag, s.finishPrepared(st.ID, false)
	case *ast.SetTransaction:
		return tag, s.setTransaction(st)
	case *ast.Set:
		return tag, s.set(st)
	case *ast.Reset:
		return tag, s.reset(st)
	case *ast.Show:
		columns, rows, err := s.show(st)
		if err != nil {
			return tag, err
		}
		return tag, s.sendRows(p, columns, rows)
	case *ast.Discard:
		return tag, s.discard(st.What)
	case *ast.Prepare:
		return tag, s.prepareStatement(st, p.stmt.Text)
	case *ast.Execute:
		return s.executeStatement(p, st)
	case *ast.Deallocate:
		return tag, s.deallocate(st.Name)
	case *ast.Explain:
		rows, err := s.explain(p, st)
		if err != nil {
			return tag, err
		}
		return tag, s.sendRows(p, explainColumns(st), rows)
	case *ast.Copy:
		return s.copy(p, st)
	case *ast.DeclareCursor:
		return tag, s.declareCursor(p, st)
	case *ast.Fetch:
		return s.fetch(p, st)
	case *ast.CloseCursor:
		return tag, s.closeCursor(p, st)
	case *ast.Backup, *ast.Restore, *ast.ShowBackups, *ast.CreateSchedule, *ast.DropSchedule:
		return tag, s.backupStatement(p)
	case *ast.Vacuum:
		return tag, s.vacuum(st)
	case *ast.Checkpoint:
		if !s.collection().HasRightsOf(s.userID, catalog.RoleCheckpoint) {
			return tag, sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser or have privileges of pg_checkpoint to do CHECKPOINT")
		}
		return tag, nil
	case *ast.Listen, *ast.Notify, *ast.Unlisten:
		return tag, s.notifyStatement(st)
	case *ast.CreateChangefeed:
		return tag, s.createChangefeed(p, st)
	case *ast.ControlJob:
		return tag, s.controlJob(st)
	case *ast.Lock:
		return tag, s.lockTables(st)
	case *ast.SetConstraints:
		return tag, s.setConstraints(st)
	case *ast.Do:
		return s.do(st)
	case *ast.Load:
		return tag, s.load(st)
	}
	if schemachange.Handles(p.stmt.AST) {
		s.ensureTxn()
		return s.executeSchemaChange(p.stmt.AST, p.arguments())
	}
	return tag, sqlstate.Unsupported("%s", p.stmt.AST.Tag())
}

// sendRows sends the rows of a utility statement.
func (s *Session) sendRows(p *portal, columns []Column, rows []types.Row) error {
	if err := s.client.BeginRows(columns, p.formats); err != nil {
		return err
	}
	for _, r := range rows {
		if err := s.client.Row(r); err != nil {
			return err
		}
	}
	return nil
}

// prepareCommit runs the checks that are only possible at the end of a transaction.
func (s *Session) prepareCommit() error {
	if err := s.srv.refused(); err != nil {
		return err
	}
	if s.txn.deferred.Pending() {
		if err := s.checkDeferred((*exec.Deferred).Check); err != nil {
			return err
		}
	}
	if err := s.checkFence(); err != nil {
		return err
	}
	if _, err := s.leased(); err != nil {
		return err
	}
	if s.txn.coll.HasChanges() {
		if err := s.srv.cfg.Schema.BeforeCommit(&s.ctx, s.txn.coll); err != nil {
			return err
		}
	}
	return nil
}

// leased waits until the node has a catalog lease. It returns an error if the lease was interrupted during the transaction.
// deadline is the last timestamp at which the transaction may commit, or 0 if there is no limit.
func (s *Session) leased() (deadline hlc.Timestamp, err error) {
	if s.txn.apart {
		return 0, nil // an error would make the session run the schema change a second time
	}
	if deadline, err = s.srv.cfg.Catalog.Await(&s.ctx); err != nil {
		return 0, err
	}
	return deadline, s.txn.coll.Check()
}

// endLeased commits or prepares a transaction while the node has a catalog lease. After the lease ends, other nodes may change
// the tables. If this process was suspended before this point, it must not write with outdated versions of the tables.
func (s *Session) endLeased(t *txn.Txn, end func() error) error {
	for attempt := 0; ; attempt++ {
		deadline, err := s.leased()
		if err != nil {
			return err
		}
		t.SetWindow(0, deadline)
		if err = end(); !kv.IsLate(err) || !t.Open() || attempt == retriesMax {
			return err
		}
		// The commit came too late for the deadline, for example because a range was unavailable. Try again with the renewed
		// lease.
	}
}

// afterCommit publishes committed schema changes and completes them.
func (s *Session) afterCommit(coll *catalog.Collection, wrote bool) error {
	defer coll.Release()
	if wrote || s.txn.apart {
		defer s.noteWrite()
	}
	if coll.HasChanges() {
		if err := s.srv.cfg.Schema.AfterCommit(&s.ctx, coll); err != nil {
			return err
		}
		s.adoptTemporary(coll)
		s.reviewSlots(coll)
	}
	if wrote && len(s.tempEmptied) > 0 {
		return s.srv.cfg.Schema.EmptyTemp(&s.ctx, s.tempSchema, s.tempEmptied)
	}
	return nil
}

// utilityColumns returns the result columns of a statement without a plan, or nil if it returns no rows.
func (s *Session) utilityColumns(st ast.Statement) ([]Column, error) {
	switch st := st.(type) {
	case *ast.Show:
		return s.showColumns(st)
	case *ast.Explain:
		return explainColumns(st), nil
	case *ast.Backup:
		return backupColumns, nil
	case *ast.ShowBackups:
		return showBackupsColumns, nil
	case *ast.CreateChangefeed:
		return changefeedColumns(), nil
	case *ast.Execute:
		ps, err := s.executed(st)
		if err != nil || ps.stmt == nil {
			return nil, nil // the execution reports the error
		}
		if ps.compiled == nil {
			return s.utilityColumns(ps.stmt.AST)
		}
		_ = s.refresh(ps) // the execution reports the error
		return ps.compiled.columns, nil
	case *ast.Fetch:
		if p := s.portals[st.Cursor]; p != nil && !st.Move {
			return p.columns, nil
		}
	}
	return nil, nil
}
