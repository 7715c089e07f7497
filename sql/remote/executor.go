package remote

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// agent is a remote executor: a session without a client, which runs statements for the sessions of other nodes. It runs one request at a
// time.
type agent struct {
	Session
	cfg *Config
	login
	// pid is the process ID of the client's session that has sent the last request.
	pid uint32
	// interrupt cancels the running statement.
	interrupt func()
	work
}

// work is the state of a remote executor during a request.
type work struct {
	req   *request
	reply reply
	// columns lists the types of the result columns that the gateway expects. The field size is the size of the answer so far, in bytes.
	columns []*types.T
	size    int64
	// executing is true while the statement itself runs, and false while this node sets it up or commits it. An error in the setup or the
	// commit would not have happened on the gateway. So the client does not get such an error, and the gateway runs the statement again
	// instead (isFinal).
	executing bool
	watcher   watcher
}

// errDeclined is the reason to decline if no other error says why.
var errDeclined = errors.New("remote: the agent cannot finish this request")

// abandonTimeout limits the cleanup after a failed request. The cleanup releases the statement's locks, and gives the values that it has
// drawn with nextval back to their sequences.
const abandonTimeout = 200 * time.Millisecond

// newRemoteExecutor creates a session without a client, which runs statements for other nodes with the given database and role. It returns
// nil if the role can no longer log in.
func (n *Node) newRemoteExecutor(snapshot *catalog.Snapshot, l login) *agent {
	role, database := snapshot.ByID(l.role), snapshot.ByID(l.database)
	if role == nil || database == nil {
		return nil
	}
	a := &agent{cfg: &n.cfg, login: l}
	a.interrupt = func() {
		if a.State != nil {
			a.State.Ctx.Cancel(errDeclined)
		}
	}
	// If this node cannot reach a leaseholder, hand the statement back to the gateway instead of pausing and retrying. This node may be cut
	// off, and the gateway then finds the new leaseholder sooner.
	ctx := context.WithValue(context.Background(), kv.BeforePauseKey{}, a.interrupt)
	var err error
	if a.Session, err = n.cfg.NewRemoteExecutor(ctx, session.Args{User: role.Head().Name, Database: database.Head().Name, RemoteExecutor: true}); err != nil {
		return nil
	}
	if l != (login{a.State.Database, a.State.LoginUserID}) { // a name has just changed its meaning
		a.State.Close()
		return nil
	}
	a.State.SetTurnOwner(func() (uint32, bool) { return a.req.pid, a.req.urgent || a.State.Txn.HasLocks() })
	a.State.OnWarning = func(e *sqlstate.Error) { a.keep(&a.reply.warnings, e) }
	a.State.Client.Messages = noticeKeeper{a.State.Client.Messages, a}
	return a
}

// noticeKeeper collects the NOTICE messages of a statement that runs for another node, so that they can travel back with the answer. This
// node has no client to send them to.
//
// The alternative would be to give up at the first NOTICE, and let the gateway run the statement again. But if the statement has already
// waited for a lock, a second run would have a later snapshot, and could see other rows than in PostgreSQL.
type noticeKeeper struct {
	session.Messages
	owner *agent
}

func (k noticeKeeper) Notice(e *sqlstate.Error) { k.owner.keep(&k.owner.reply.notices, e) }

func (k noticeKeeper) Mark() session.OutputMark {
	return session.OutputMark{Bytes: len(k.owner.reply.notices)}
}

// Rewind removes the notices of a query that starts over.
func (k noticeKeeper) Rewind(m session.OutputMark) bool {
	r := &k.owner.reply
	r.notices = r.notices[:min(m.Bytes, len(r.notices))]
	return true
}

// keep adds a notice or a warning to the answer for the gateway. Only the answer for a whole statement can carry such messages. If the
// request is for a part of a plan, this node gives up, and the gateway runs the statement itself.
func (a *agent) keep(list *[]sqlstate.Error, e *sqlstate.Error) {
	if a.req.part.returns != statementResult {
		_ = a.State.RequireGateway()
	} else if a.grow(int64(len(e.Message)+len(e.Detail)+len(e.Hint)+len(e.Where))+messageOverhead) == nil {
		*list = append(*list, *e)
	}
}

// messageOverhead is the memory of a notice besides its texts.
const messageOverhead = 256

// bytesMax returns the limit for the size of the answer.
func (a *agent) bytesMax() int64 {
	if a.req.part.returns == statementResult {
		return answerBytesMax
	}
	return payloadBytesMax
}

// grow counts n more bytes of the answer. If the answer becomes too large, grow returns the error that makes the gateway run the statement
// itself.
func (a *agent) grow(n int64) error {
	if a.size += n; a.size > a.bytesMax() || a.State.Eval.Room(a.size) != nil {
		return a.State.RequireGateway()
	}
	return nil
}

// isRenamed reports whether the role or the database no longer has the name with which the remote executor has logged in.
func (a *agent) isRenamed(snapshot *catalog.Snapshot) bool {
	role, database := snapshot.ByID(a.role), snapshot.ByID(a.database)
	return role == nil || database == nil || role.Head().Name != a.State.Args.User || database.Head().Name != a.State.Args.Database
}

// serve runs a request, and appends the answer to dst.
func (a *agent) serve(ctx context.Context, req *request, dst []byte) (_ []byte, reusable bool) {
	s := a.State
	a.pid, a.work = req.pid, work{req: req, reply: reply{status: declined}}
	if s.Vars.Adopt(req.settings) != nil {
		return dst, false
	}
	s.BeginUntimed() // the gateway has the timeouts
	stop := context.AfterFunc(ctx, a.interrupt)
	t := a.begin()
	err := guard.Run(a.runTraced)
	panicked := guard.Log(s.Node.Logger, err, "a statement of another node, which runs it itself")
	if err != nil {
		a.fail(t, err, ctx.Err() != nil)
	}
	c := kv.Coder{Buf: dst}
	a.reply.code(&c)
	a.end(t)
	return c.Buf, stop() && !panicked && s.Ended() == nil
}

// begin prepares this session to run a statement for another node. It adopts the role and the transaction of the client's session, and that
// session's values for now() and similar functions.
func (a *agent) begin() *txn.Txn {
	s, ec, req := a.State, a.State.Eval, a.req
	s.UseRole()
	s.Txn.IsolationName, s.Txn.ReadOnly, s.Txn.Deferrable = req.modes.isolation, req.modes.readOnly, req.modes.deferrable
	ec.TxnTime, ec.Settings.Now, ec.StmtTime, ec.UUIDTime = req.clock.txn, req.clock.txn, req.clock.statement, req.clock.uuid
	ec.BackendPID = int32(req.pid)
	t := s.ContinueTxn(&req.txn, req.uses)
	s.MayEndTransaction, s.Temp.OnGateway, *a.UnnamedCursors = req.mayEnd, req.hasTempSchema, req.unnamedCursors
	s.Journal.Resume(req.journal)
	a.Executor.Writes().Resume(req.deferred, write.Deferred{})
	a.Executor.NoteDraws(req.draws)
	return t
}

// end removes all that the request has left in the session.
func (a *agent) end(t *txn.Txn) {
	s := a.State
	a.Executor.ForgetSequences()
	s.Txn.Catalog.Release()
	t.Close()
	s.Vars.EndTxn(false)
	s.Txn.Changes.Reset()
	s.ResetTxn()
	*s.Eval.Seed, s.Eval.Params, a.Executor.Watch, s.MayEndTransaction, a.work = expr.Seed{}, nil, nil, false, work{}
	s.Memory.Syntax.Close()
	s.Memory.Forget()
	s.Ctx.Finish()
}

// fail builds the answer after an error. It decides whether the client gets the error, or whether the gateway runs the statement again. If
// cancelled is true, the gateway has cancelled the request.
func (a *agent) fail(t *txn.Txn, err error, cancelled bool) {
	s, r := a.State, &a.reply
	a.CloseCursors()
	a.TakeNotifications()
	*r = reply{status: r.status, notices: r.notices, warnings: r.warnings}
	_, deadlock := errors.AsType[*kv.DeadlockError](err)
	_, aborted := errors.AsType[*kv.TxnAbortedError](err)
	lock, waited := errors.AsType[*kv.LockNotAvailableError](err)
	_, left := errors.AsType[*kv.LeftPartitionError](err)
	ctx, cancel := context.WithTimeout(context.Background(), abandonTimeout)
	defer cancel()
	switch {
	case r.status == unknown:
	case s.Ctx.Cause() == session.ErrNeedsGateway || errors.Is(err, exec.ErrManyGroups) || s.Eval.Seed.IsSet():
		// setseed must last even if the statement fails, but the answer cannot carry the seed. So the gateway runs the statement itself.
		r.status = unsuitable
	case deadlock || aborted || left || waited && lock.TimedOut:
		r.failure = kv.Codec{}.AppendError(nil, err)
	case a.isFinal(err):
		r.violation = []sqlstate.Error{*sqlstate.From(err)}
	}
	ends := r.status == unknown || r.failure != nil || r.violation != nil || cancelled
	// Even an error or a timeout tells the client something about the rows, so the transaction must record the reads.
	if ends && r.status != unknown && a.req.part.returns == statementResult && a.req.txn.ReadsOutliveError() && r.txn.Undo(ctx, t) == nil {
		r.status = undone
	}
	a.Executor.ReleaseReserved(ctx)
	if ends {
		r.draws, r.cursorsOpened = a.Executor.Draws(), *a.UnnamedCursors-a.req.unnamedCursors
	} else {
		a.Executor.UndoDraws(ctx)
	}
	txn.Abandon(ctx, t)
}

// isFinal reports whether an error on this node must go to the client. If not, the gateway runs the statement again.
//
// Errors of the statement itself, such as a violated constraint, go to the client. A second run would do the work twice. If the statement
// has waited for locks, the second run would also have a later snapshot, and could succeed where PostgreSQL fails. The gateway does run the
// statement again after a conflict with another transaction, or after a problem of this node.
func (a *agent) isFinal(err error) bool {
	e, ok := err.(*sqlstate.Error)
	if !ok || a.State.Ctx.Cause() != nil || a.req.part.returns != statementResult {
		return false
	}
	if e.Code.DependsOnRows() || e.Routine == "exec_stmt_raise" { // RAISE may use any code
		return true
	}
	repeats := e.Code == sqlstate.LockNotAvailable || e.Cause == nil && !e.Code.DependsOnCluster()
	return a.executing && e.ByteOffset == 0 && repeats && e.Severity != "FATAL" &&
		!errors.Is(err, write.ErrPartitionChanged) && a.State.Node.Refused() == nil
}

// runTraced calls run, within a trace span if the client traces the statement.
func (a *agent) runTraced() (err error) {
	if a.req.trace.Sampled && a.cfg.Tracer != nil {
		s := a.State
		if span := a.cfg.Tracer.Statement(a.req.trace, s.Args.User); span != nil {
			s.Ctx.SetSpan(span)
			defer func() {
				s.Ctx.SetSpan(nil)
				span.Describe(observe.TracedStatement{Operation: "agent", Database: s.Args.Database, PID: a.pid})
				span.End(err)
			}()
		}
	}
	return a.run()
}

// run runs the request, and fills the answer.
func (a *agent) run() error {
	s, t := a.State, a.State.Txn.KV
	st, c, params, err := a.compile()
	if err != nil {
		return err
	}
	modes, tables := c.Plan.UsesAtStart(true)
	// The gateway already uses these tables, so a conflicting lock waits for the gateway, and a wait for that lock would be a deadlock.
	// A remote executor passes such a lock if request.uses lists the table. Otherwise it declines.
	if !s.Txn.Catalog.Locks.AdmitsAll(modes, tables) {
		return errDeclined
	}
	if ok, err := s.Txn.Catalog.UseAs(s.Ctx, modes, tables); !ok || err != nil {
		return cmp.Or(err, errDeclined)
	}
	if s.Node.Catalog.Snapshot().Fingerprint(s.Database) != a.req.fingerprint {
		return errDeclined
	}
	f := footprintOf(c)
	if a.executing = true; f.isCall() {
		a.Executor.Watch = a.watcher.note
	}
	if f.do {
		err = a.Do(st.(*ast.Do))
	} else {
		err = a.execute(c, params)
	}
	if s.MayEndTransaction = false; err == nil && a.req.permit.At != 0 && s.Txn.Deferred.Pending() {
		err = a.Executor.CheckDeferred((*write.Deferred).Check)
	}
	if err != nil {
		return err
	}
	a.executing = false
	if err := a.checkEffects(); err != nil {
		return err
	}
	r := &a.reply
	r.draws, r.uuidTime, r.changes = a.Executor.Draws(), s.Eval.UUIDTime, s.Txn.Changes
	r.cursorsOpened = *a.UnnamedCursors - a.req.unnamedCursors
	r.forwarded = a.req.anyReplica && txn.LeftNode(t)
	err = a.conclude()
	if f.isCall() { // its queries have had snapshots of their own, which LeftNode does not know
		reach := a.watcher.reach(0)
		r.writing, r.moved = reach.writing, !a.isAtData(reach.accesses)
	} else {
		r.moved = txn.LeftNode(t) && a.req.part.returns == statementResult && !a.isAtData(f.accesses)
	}
	return err
}

// isAtData reports whether this node really has the data for a statement with these table accesses. The gateway has chosen this node from
// its cache of range locations, which may be stale. So isAtData makes the same choice again, with this node's own cache.
func (a *agent) isAtData(accesses []access) bool {
	p := placer{Network: a.cfg.Network, self: a.State.Node.ID}
	if a.req.anyReplica {
		return slices.Contains(p.replicasOf(accesses), p.self)
	}
	s, _ := p.siteOf(accesses...)
	if s.node != p.self && p.gains(totalBytes(accesses), 0) {
		s, _ = p.heaviest(accesses)
	}
	return s.node == p.self
}

// checkEffects returns an error if the statement has had a side effect that the answer cannot carry back to the gateway.
func (a *agent) checkEffects() error {
	s := a.State
	a.reply.notifications = a.TakeNotifications()
	if n := len(a.reply.notifications); n > 0 && (a.grow(s.Txn.HeldBytes) != nil || a.req.part.returns != statementResult) {
		return s.RequireGateway()
	}
	if a.CloseCursors() || s.Eval.Seed.IsSet() || modesOf(s) != a.req.modes || s.Vars.HasLastingChanges() || !bytes.Equal(s.Vars.Encoded(), a.req.settings) {
		return s.RequireGateway()
	}
	if s.Txn.Deferred.Pending() {
		events, described := s.Txn.Deferred.Events()
		encoded, size, ok := encodeEvents(events)
		if a.reply.events = encoded; !described || !ok || a.grow(size) != nil {
			return s.RequireGateway()
		}
	}
	return cmp.Or(s.Ctx.Cause(), s.Node.Refused())
}

// conclude ends a successful statement. It commits the transaction if the gateway has permitted this, and if the result is small enough to
// be stored with the commit. Otherwise it puts the transaction's new writes, locks and reads into the answer, and the gateway continues the
// transaction.
func (a *agent) conclude() error {
	s, t, r := a.State, a.State.Txn.KV, &a.reply
	s.Txn.Catalog.CommitAfterDefinitions()
	if permit := &a.req.permit; permit.At != 0 && a.size <= txn.MemoMax && len(r.notifications)+len(r.notices)+len(r.warnings) == 0 && s.Node.Catalog.Check() == nil {
		deadline, err := s.AwaitLeaseForCommit()
		if err != nil {
			return err
		}
		if err := s.Journal.Flush(s.Ctx); err != nil {
			return err
		}
		t.SetWindow(0, deadline)
		var memo kv.Coder
		r.result.code(&memo)
		r.status = unknown
		if err = permit.Commit(s.Ctx, t, memo.Buf); err == nil {
			r.status, r.commitTS = committed, t.CommitTimestamp()
		}
		if !errors.Is(err, txn.ErrNotCommitted) {
			return err
		}
		r.status = declined
	}
	if err := t.VerifyClaims(s.Ctx); err != nil {
		return err
	}
	r.uses, r.usedUntil = s.Txn.Catalog.Locks.AppendUses(nil), s.Node.Clock.Now()
	// A table lock does not wait for a node without a catalog lease. So the lease must be valid now, and must have had no gap.
	if err := cmp.Or(s.Node.Catalog.Check(), s.Txn.Catalog.Check()); err != nil {
		return err
	}
	r.status = finished
	r.deferred, r.journal = a.Executor.Writes().Lend(), s.Journal.Return(a.req.journal)
	r.txn.Finish(t)
	return nil
}

// compile returns the statement, the plan and the parameters of the request.
func (a *agent) compile() (ast.Statement, *query.Plan, []types.Datum, error) {
	s, req := a.State, a.req
	statements, err := a.Planner.Parse(req.text)
	if err != nil || len(statements) != 1 {
		return nil, nil, nil, s.RequireGateway()
	}
	a.reply.notices, a.reply.warnings = nil, nil // the gateway has sent those of the parser
	st := statements[0]
	if _, ok := st.AST.(*ast.Do); ok {
		return st.AST, DoPlan(s.Database, req.text), nil, nil
	}
	if explain, ok := st.AST.(*ast.Explain); ok {
		st.AST = explain.Statement
	}
	declared := make([]*types.T, len(req.declared))
	for i, d := range req.declared {
		if d.quoted {
			declared[i] = expr.QuotedLiteral
		} else if d.oid != 0 {
			if declared[i] = s.Catalog().TypeByOID(d.oid); declared[i] != nil && d.typmod != declared[i].Typmod {
				declared[i] = declared[i].WithTypmod(d.typmod)
			}
		}
	}
	generic, err := a.Planner.Compile(&st, declared)
	if err != nil || footprintOf(generic).signature != req.signature {
		return nil, nil, nil, s.RequireGateway()
	}
	batch, err := readBatch(req.params, generic.Params, s.Eval.Settings)
	if err != nil {
		return nil, nil, nil, s.RequireGateway()
	}
	params := batch.ReadRow(nil, 0)
	c, err := a.choose(st.AST, generic, params)
	return st.AST, c, params, err
}

// choose returns the plan to run with the given parameter values.
//
// If the request is for a part of a plan, this node must use exactly the same plan as the gateway, so the request carries a hash of that
// plan. This method then tries each plan that the gateway may have used, until the hash matches: the planner's usual choice, a new plan for
// these parameter values, and the generic plan.
func (a *agent) choose(st ast.Statement, generic *query.Plan, params []types.Datum) (c *query.Plan, err error) {
	replan := func(answers plan.Answers) (*query.Plan, error) { return a.Planner.Refit(st, generic, params, answers) }
	fits := func(c *query.Plan) bool {
		return footprintOf(c).movable && (a.req.digest == nil || bytes.Equal(digestOf(c.Plan), a.req.digest))
	}
	if len(params) > 0 {
		if c, _, err = a.Planner.ChoosePlan(generic, params, replan); err != nil || fits(c) {
			return c, err
		}
		if c, err = replan(nil); err != nil || fits(c) {
			return c, err
		}
	}
	if !fits(generic) {
		return nil, a.State.RequireGateway()
	}
	return generic, nil
}

// execute runs a plan or its part.
func (a *agent) execute(c *query.Plan, params []types.Datum) (err error) {
	s, req, p := a.State, a.req, c.Plan
	last := req.permit.At != 0
	a.columns = footprintOf(c).result
	if c.Call && s.MayEndTransaction && p.ProcedureCall() != nil {
		return a.call(p.ProcedureCall(), params)
	}
	if req.digest == nil && a.Executor.IsPoint(c) {
		a.reply.count, err = a.Executor.RunPoint(c, params, req.text, a, last)
		return err
	}
	if req.part.returns != statementResult {
		var root plan.PhysNode
		eachNode(p.Root, func(n plan.PhysNode) {
			if n.Phys().ID == req.part.root {
				root = without(n, req.part.omitted)
			}
		})
		if req.part.returns == firstRows {
			if root, err = firstRowsOf(s.EvalContext(params), root.(*plan.PLimit)); err != nil {
				return err
			}
		}
		p, a.columns = withRoot(p, root), root.Phys().Types()
	}
	mem := s.Memory.NewAccount()
	defer mem.Close()
	x := a.Executor.Observed(a.Executor.Context(params, mem), c, req.text)
	if x.Last = last; req.analyze {
		trace := new(kv.Trace)
		s.Txn.KV.SetTrace(trace)
		x.Analyze, x.Observer = true, &exec.Observer{Plan: p, Done: func(_ time.Duration, stats []run.NodeStats) {
			m := measurements{Stats: stats, Counts: trace.Counts()}
			m.Ranges, m.Nodes = trace.Visits()
			a.reply.measured, _ = json.Marshal(m)
		}}
	}
	if req.part.returns == partialGroups {
		a.reply.count, err = exec.PartialGroups(s.Ctx, p, x, a.addChunk)
	} else if c.Call && c.Columns == nil {
		_, err = exec.Run(s.Ctx, p, x, nil)
	} else {
		a.reply.count, err = exec.Run(s.Ctx, p, x, a)
	}
	return err
}

// call runs a CALL without an execution, as the gateway would. Otherwise a COMMIT in the procedure would fail, instead of handing the
// statement back to the gateway.
func (a *agent) call(call *plan.PFunc, params []types.Datum) error {
	result, err := a.Executor.CallProcedure(a.State.EvalContext(params), call)
	if err != nil || a.columns == nil {
		return err
	}
	b := run.NewBatch(a.columns)
	b.AppendRow(call.Outputs(result))
	a.reply.count = 1
	return a.Rows(b)
}

// Rows implements exec.Sink.
func (a *agent) Rows(b *types.Batch) error {
	if !slices.EqualFunc(b.Cols, a.columns, func(v *types.Vec, t *types.T) bool { return v.T.Family == t.Family }) {
		return a.State.RequireGateway()
	}
	var size int64
	for k := range b.Len() {
		size += run.RowBytes(b.Cols, b.RowAt(k))
	}
	if size > a.bytesMax() { // the rows may share one large value
		return a.State.RequireGateway()
	}
	return a.addChunk(appendBatch(make([]byte, 0, size+int64(8*b.Len()*len(b.Cols))), b))
}

func (a *agent) addChunk(chunk []byte) error {
	a.reply.chunks = append(a.reply.chunks, chunk)
	return a.grow(int64(len(chunk)))
}
