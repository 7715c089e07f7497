package sql

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// executePortal runs a portal for at most rowsMax rows and sends the result to the client. 0 means no limit.
func (s *Session) executePortal(p *portal, rowsMax int64, x execution) error {
	s.srv.observer.Metrics.Statements.Add(1)
	if p.done {
		if p.columns == nil {
			return errCannotRun(p)
		}
		return s.finishStatement(session.Tag{Name: p.tag.Name, HasCount: p.tag.HasCount}, x) // there are no more rows
	}
	if p.run == nil && p.held == nil {
		p.took = 0
	}
	s.state.EndedInside = false
	start, counter := time.Now(), p.counter(s.recorder)
	s.recorder.NameTrace(p.stmt.AST, x.alone || x.extended, counter)
	kind := s.kindOf(p)
	err := s.advancePortal(p, rowsMax, x)
	p.took += time.Since(start)
	if err != nil || p.done {
		s.srv.observer.Metrics.Finished(kind, p.took)
	}
	if err == nil && p.done {
		p.compiled.Count(s.recorder, counter, p.tag, p.took)
	}
	return err
}

// advancePortal runs a portal that has not finished.
func (s *Session) advancePortal(p *portal, rowsMax int64, x execution) (err error) {
	defer guard.Values(&err)
	if err := s.state.CheckDatabase(); err != nil {
		return err
	}
	if !is(p.stmt.AST, endsTxn) {
		s.portals.startBound(p)
	}
	s.state.Txn.Reading = false
	if p.run != nil { // the portal is suspended
		if err := s.state.Client.BeginRows(p.columns, p.formats); err != nil {
			return err
		}
		return s.runPortal(p, rowsMax, x)
	}
	if p.held != nil {
		return s.sendHeld(p, rowsMax, x)
	}
	if s.state.Txn.AsOfClause != nil && mayReadRows(p) {
		return errAfterPastQuery()
	}
	s.advisory.BeginStatement()
	policy := s.retryPolicy(p, rowsMax, x)
	if policy.undoes && p.compiled != nil && p.compiled.Plan.EarlyUses != nil {
		s.state.EnsureTxn() // for the savepoint with which the statement can start over
	}
	// After the change of a partition, a statement registers all partitions at once. Further changes then cannot starve it.
	repeats, changed := s.retrier.canRepeat(policy), false
	defer s.remote.EndStatement()
	return s.retrier.statement(policy, func(restarted bool) (err error) {
		if restarted {
			if err := s.block.checkDomainsAgain(p); err != nil {
				return err
			}
		}
		if p.compiled == nil {
			err = s.startUtility(p, rowsMax, x)
			if err != nil {
				p.done, p.held = false, nil
			}
			return err
		}
		if restarted || changed {
			err = s.portals.recompile(p)
		}
		if err == nil {
			err = s.startPortal(p, rowsMax, x, repeats && !changed)
		}
		if err != nil {
			changed = changed || errors.Is(err, write.ErrPartitionChanged)
			p.release()
			p.done = false
		}
		return err
	})
}

// errAfterPastQuery is the error of a query that would read the past, because an earlier one has opened the implicit transaction there.
func errAfterPastQuery() error {
	return sqlstate.Unsupported("a further query in the batch of a query with AS OF SYSTEM TIME").
		WithHint("BEGIN AS OF SYSTEM TIME makes all of a transaction read the past.")
}

// mayReadRows reports whether the statement of a portal is a query or runs one.
func mayReadRows(p *portal) bool {
	_, isBlock := p.stmt.AST.(*ast.Do)
	return p.compiled != nil || isBlock || is(p.stmt.AST, runsQuery)
}

// retryPolicy returns how the statement of a portal may be repeated.
func (s *Session) retryPolicy(p *portal, rowsMax int64, x execution) retryPolicy {
	later := !s.state.IsFirst()
	if p.compiled == nil {
		query := is(p.stmt.AST, runsQuery)
		return retryPolicy{
			newSnapshot: query, undoes: query && later, newTxn: query || is(p.stmt.AST, repeatable), alone: x.alone,
			unlocks: x.alone && utilityOf(p.stmt.AST) == schemaChange,
		}
	}
	mayCommit := p.compiled.Call && !s.state.Txn.InBlock() // a savepoint would prevent this
	undoes := later && session.MayWrite(p.compiled.Plan) && !mayCommit && !(s.isPoint(p, rowsMax) && p.compiled.EndsWithWrite())
	return retryPolicy{newSnapshot: true, undoes: undoes, newTxn: true, alone: x.alone}
}

// isPoint reports whether a portal can be executed as a point statement. With a row limit of 1, the portal would be suspended,
// which requires a cursor.
func (s *Session) isPoint(p *portal, rowsMax int64) bool {
	return rowsMax != 1 && s.executor.IsPoint(p.compiled)
}

// runPoint executes a point statement completely.
func (s *Session) runPoint(p *portal, x execution) error {
	sink, err := s.beginRows(p.columns, p.formats)
	if err != nil {
		return err
	}
	n, err := s.executor.RunPoint(p.compiled, p.params, p.text, sink, x.endsTransaction(&s.state.Txn))
	if err != nil {
		return err
	}
	p.done, p.tag = true, query.PlanTag(p.compiled.Plan, n, n)
	return s.finishStatement(p.tag, x)
}

// beginRows announces a result, and returns the sink for its rows. The sink is nil if the columns are.
func (s *Session) beginRows(columns []session.Column, formats []int16) (exec.Sink, error) {
	if columns == nil {
		return nil, nil
	}
	return &s.state.Client, s.state.Client.BeginRows(columns, formats)
}

// startPortal starts the execution of a plan. It opens the transaction if necessary. late is as in query.Executor.EnterLate.
func (s *Session) startPortal(p *portal, rowsMax int64, x execution, late bool) error {
	if err := s.portals.enter(p, late); err != nil {
		return err
	}
	rest, done, err := s.runRemotely(p, rowsMax, x)
	if done || err != nil {
		return err
	}
	if s.isPoint(p, rowsMax) {
		return s.runPoint(p, x)
	}
	if p.compiled.Call {
		defer s.allowTransactionEnd()()
		if call := p.compiled.Plan.ProcedureCall(); call != nil && s.state.MayEndTransaction {
			return s.callOutside(p, call, x)
		}
	}
	opt := query.OpenOptions{Last: x.endsTransaction(&s.state.Txn), Rest: rest}
	if showsSteps(p.compiled, x.extended) {
		opt.Show = s.showStep
	}
	if err := s.portals.open(p, opt); err != nil {
		return err
	}
	if _, err := s.beginRows(p.columns, p.formats); err != nil {
		return err
	}
	return s.runPortal(p, rowsMax, x)
}

// showsSteps reports whether the client receives a result for each SELECT that rules add to a statement. As in PostgreSQL, only the
// simple protocol can send rows that the statement does not describe.
func showsSteps(c *query.Plan, extended bool) bool {
	return c.Plan.Ruled && c.Columns == nil && !extended
}

// showStep implements exec.Context.Show.
func (s *Session) showStep(step *plan.Physical) (exec.Sink, error) {
	return s.beginRows(query.ResultColumns(step.Result), nil)
}

// runPortal sends rows until the limit or the end is reached.
func (s *Session) runPortal(p *portal, rowsMax int64, x execution) error {
	r := p.run
	sent := int64(0)
	for {
		r.cursor.Wants(max(rowsMax-sent, 0))
		b, err := r.cursor.Next()
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		n := b.Len()
		if rowsMax > 0 && int64(n) > rowsMax-sent {
			n = int(rowsMax - sent)
			r.cursor.Unread(b.From(n))
		}
		if p.columns != nil {
			if err := s.state.Client.Batch(b, 0, n); err != nil {
				return err
			}
		}
		sent += int64(n)
		if rowsMax > 0 && sent >= rowsMax {
			r.rows += sent
			return s.suspend(p, x)
		}
		if isLongResult(p.compiled.Plan, sent) {
			if err := s.BeforeOutput(); err != nil {
				return err
			}
		}
	}
	affected := r.cursor.Affected()
	if r.rows > 0 { // as in PostgreSQL, the tag of a resumed portal counts only the rows of the last Execute
		affected = sent
	}
	tag := query.PlanTag(p.compiled.Plan, sent, affected)
	if p.compiled.Call {
		tag = session.Tag{Name: "CALL"}
	}
	r.cursor.Recycle()
	r.mem.Close()
	p.run = nil
	p.done, p.tag = true, tag
	return s.finishStatement(tag, x)
}

// isLongResult reports whether the result of a query will probably exceed the connection's buffer, after it has returned some rows.
// Calling BeforeOutput early is then cheaper, because it refreshes all earlier reads and invalidates the reads of running tasks.
func isLongResult(p *plan.Physical, returned int64) bool {
	const estimatedRowsMin, returnedRowsMin = 5000, 128 // the rows so far show that the estimate is not far too high
	return returned >= returnedRowsMin && p.Kind == plan.KindSelect && p.ReadOnly && p.Root.Phys().Rows >= estimatedRowsMin
}

// BeforeOutput is called before rows of an unfinished statement are sent to the client. Afterwards the statement cannot start
// over. Therefore none of its later reads may be uncertain. An INSERT must also know that its keys are new.
func (s *Session) BeforeOutput() error {
	if t := s.state.Txn.KV; t.HasClaims() {
		if err := t.VerifyClaims(s.state.Ctx); err != nil {
			s.state.Client.DiscardRows(false)
			return err
		}
	}
	if !s.mayStillRead() {
		return nil
	}
	return s.state.Txn.KV.Settle(s.state.Ctx, txn.ForOutput)
}

// OutputIsCostly reports whether BeforeOutput would have to wait.
func (s *Session) OutputIsCostly() bool {
	return s.state.Txn.KV.HasClaims() || s.mayStillRead() && !s.state.Txn.KV.Settled()
}

// mayStillRead reports whether the statement may read at a snapshot that it has already taken. The later queries of its functions do
// not count at READ COMMITTED, because each takes a new one and can start over alone.
func (s *Session) mayStillRead() bool {
	t := &s.state.Txn
	return t.KV != nil && (t.KV.Isolation() != kv.ReadCommitted || t.Reading || slices.ContainsFunc(s.state.Active, (*plan.Physical).ReadsTables))
}

// startUtility makes one attempt to run a statement without a plan, and sends its result.
func (s *Session) startUtility(p *portal, rowsMax int64, x execution) (err error) {
	if !is(p.stmt.AST, noSnapshot) {
		s.state.Txn.Queried = true
	}
	if _, isDo := p.stmt.AST.(*ast.Do); isDo {
		if _, done, err := s.runRemotely(p, rowsMax, x); done || err != nil {
			return err
		}
		defer s.allowTransactionEnd()()
	}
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
	if is(p.stmt.AST, needsNoCommit) {
		return s.state.Client.Complete(p.tag)
	}
	return s.finishStatement(p.tag, x)
}

// executeCursor serves an Execute message for a cursor. It returns the next rows after the cursor's position.
func (s *Session) executeCursor(p *portal, rowsMax int64) error {
	if err := s.state.Client.BeginRows(p.columns, p.formats); err != nil {
		return err
	}
	if rowsMax == 0 {
		rowsMax = ast.FetchAll
	}
	s.portals.startBound(p)
	s.state.Txn.Reading = false
	if err := p.cursor.checkPlan(); err != nil {
		return err
	}
	defer p.cursor.enter()()
	sent := int64(0)
	err := p.cursor.forward(rowsMax, func(r types.Row) error {
		sent++
		return s.state.Client.Row(r[:len(p.columns)])
	})
	switch {
	case err != nil:
		return err
	case sent == rowsMax:
		return s.conclude(execution{extended: true}, s.state.Client.Suspended)
	}
	return s.finishStatement(session.Tag{Name: "SELECT", Count: sent, HasCount: true}, execution{extended: true})
}

// allowTransactionEnd determines whether a CALL or DO of the client may end transactions. This applies until end is called.
func (s *Session) allowTransactionEnd() (end func()) {
	s.state.MayEndTransaction = !s.state.Txn.InBlock()
	return func() { s.state.MayEndTransaction = false }
}

// callOutside runs the CALL of a client outside of a transaction block.
func (s *Session) callOutside(p *portal, call *plan.PFunc, x execution) error {
	result, err := s.executor.CallProcedure(s.state.EvalContext(p.params), call)
	if err != nil {
		return err
	}
	if p.columns != nil {
		if err := s.state.Client.SendRows(p.columns, p.formats, []types.Row{call.Outputs(result)}); err != nil {
			return err
		}
	}
	p.done, p.tag = true, session.Tag{Name: "CALL"}
	return s.finishStatement(p.tag, x)
}

// executeStatement executes EXECUTE. It runs the named statement with the given arguments.
func (s *Session) executeStatement(p *portal, st *ast.Execute) (session.Tag, error) {
	ps, err := s.prepared.executed(st)
	if err != nil {
		return session.Tag{}, err
	}
	if ps.stmt == nil {
		return session.Tag{Name: st.Tag()}, nil
	}
	if ps.compiled == nil {
		return s.utility(&portal{stmt: ps.stmt, text: ps.text, ps: p.ps, formats: p.formats})
	}
	inner, run := &portal{stmt: ps.stmt, ps: ps}, s.runAnywhere
	args, err := s.prepared.arguments(ps, st, true)
	if err != nil {
		return session.Tag{}, err
	}
	defer args.Close()
	inner.params, inner.compiled = args.Values, ps.compiled
	if err := s.portals.enter(inner, false); err != nil {
		return session.Tag{}, err
	}
	c := inner.compiled
	opt := query.RunOptions{At: args.At}
	if showsSteps(c, p.ps != nil) {
		opt.Show = s.showStep
	}
	if opt.At.Writes != nil || opt.Show != nil {
		run = func(p *portal, text string, sink exec.Sink) (int64, error) {
			return s.executor.Run(c, p.params, text, sink, opt)
		}
	}
	sink, err := s.beginRows(c.Columns, p.formats)
	if err != nil {
		return session.Tag{}, err
	}
	ps.executions++
	counter, start := ps.compiled.Counter(s.recorder, ps.stmt.Text), time.Now()
	n, err := run(inner, cmp.Or(ps.source, ps.text), sink)
	if err != nil {
		return session.Tag{}, err
	}
	tag := query.PlanTag(c.Plan, n, n)
	c.Count(s.recorder, counter, tag, time.Since(start))
	return tag, nil
}
