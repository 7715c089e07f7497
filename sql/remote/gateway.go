package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Gateway sends the statements of one client session, or parts of their plans, to the nodes that have their data. Only the session's
// goroutine may use it.
type Gateway struct {
	Session
	node *Node
	// tried is true once the running statement has sent work to another node. If the statement is then retried, it runs on this node.
	tried bool
	// replicaChoice selects the replica to which this session sends its reading statements (readers.go).
	replicaChoice uint32
	// watched is set while a statement runs on this node under observation. The gateway records which tables the statement uses, and
	// whether it needs the client's session, to decide where later executions run (profile.go).
	watched struct {
		// profile is nil at other times.
		profile *profile
		watcher
		call        bool
		fingerprint uint64
		// needs is the value of the counter session.Effects.NeededGateway before the statement. The counter rises whenever a statement uses
		// state that only the client's session has, such as a cursor. So if it is higher afterwards, this statement cannot run on another
		// node.
		needs int
		base  txn.DelegateBase
	}
	// tasks is scratch memory.
	tasks [1]task
}

// Statement is one execution of a statement.
type Statement struct {
	// Text is the SQL text of the statement, or of an EXPLAIN of it. Declared lists the parameter types that the client has specified, as
	// passed to query.Planner.Compile.
	Text     string
	Declared []*types.T
	// Generic is the statement's plan for any parameter values. Chosen is the plan that was picked for the values of this execution, and
	// may be the same plan. For a DO statement, both are the placeholder plan that DoPlan returns.
	Generic, Chosen *query.Plan
	Params          []types.Datum
	// Ends is true if the statement is the whole transaction, and its commit needs nothing else from the client's session. Another node may
	// then commit the transaction.
	Ends bool
	// HasCursors says that the session has open cursors. Functions could use them, and at SERIALIZABLE they share the snapshot.
	HasCursors bool
	// Explained is true if the statement runs inside an EXPLAIN. If the field Analysis is not nil, it receives the run-time measurements
	// for EXPLAIN ANALYZE.
	Explained bool
	Analysis  *Analysis
}

// Analysis has the measurements of other nodes for EXPLAIN ANALYZE.
type Analysis struct {
	Stats  []run.NodeStats
	Trace  kv.Trace
	RunsOn map[int]string
}

// Outcome says how much of a statement other nodes have run.
type Outcome struct {
	// Done is true if another node has run the whole statement. Count is then the row count for the command tag, as in "UPDATE 3".
	Done    bool
	Count   int64
	Batches []*types.Batch
	// Committed says that the transaction has ended, too.
	Committed bool
	// Rest is the plan that the gateway must still run if other nodes have run parts of the statement, or nil. In this plan, the received
	// rows replace those parts.
	Rest *plan.Physical
}

// Enabled reports whether Run may do anything. It is cheap.
func (g *Gateway) Enabled() bool {
	s := g.State
	return (s.Vars.Planner.AlwaysRemote || !s.Vars.Planner.NoRemote && g.node.cfg.Exchange != nil && !s.Node.Catalog.Alone()) &&
		!g.tried && !s.Vars.Limits.Untrusted && !s.Args.Subscriber && !s.Args.Maintenance
}

// watch lets the profile of a statement learn from its execution on this node.
func (g *Gateway) watch(st *Statement, fingerprint uint64) {
	s, w := g.State, &g.watched
	w.profile, w.call, w.fingerprint = g.node.profiles.ensure(keyOf(st)), footprintOf(st.Chosen).isCall(), fingerprint
	w.needs, w.base = s.Effects.NeededGateway, txn.DelegateBase(s.Txn.KV.Meta().Seq)
	g.Executor.Watch = w.note
}

// Watches reports whether the gateway is observing the running statement, to decide on which node its later executions should run. If so,
// the session must call Gateway.Finished after the statement.
func (g *Gateway) Watches() bool { return g.watched.profile != nil }

// Finished checks whether a statement that has just run on the gateway could run on another node next time. Two things rule this out. The
// statement may have written or locked too many rows. Or it may call functions while the session has open cursors (hasCursors), which these
// functions could use.
//
// The session calls Finished only if Gateway.Watches returns true. It does so after the statement has succeeded, and before its commit.
func (g *Gateway) Finished(hasCursors bool) {
	s := g.State
	if hasCursors && g.watched.call || s.Txn.KV != nil && g.watched.base.ExceededBy(s.Txn.KV) {
		_ = s.RequireGateway()
	}
}

// EndStatement is called after the last attempt of each statement.
func (g *Gateway) EndStatement() {
	g.tried = false
	w := &g.watched
	if w.profile == nil {
		return
	}
	if g.State.Effects.NeededGateway != w.needs {
		w.profile.stay.Store(stayUnsuitable)
	}
	if w.call && len(w.watcher) > 0 {
		w.profile.learn(w.reach(w.fingerprint))
	}
	clear(w.watcher)
	w.profile, w.watcher, g.Executor.Watch = nil, w.watcher[:0], nil
}

// route is the decision where a statement runs.
type route struct {
	// tasks lists the work to send to other nodes. It is empty if the whole statement runs on this node. The slice is valid until the next
	// statement is routed.
	tasks []task
	// writing includes the known writes of a call.
	writing
	// spread is true if the statement goes to a follower instead of the leaseholder, to spread the read load (readers.go).
	spread bool
}

// routeOf decides on which nodes a statement would best run. It does not check whether a request can carry the state of the session to
// another node; maySend does that.
func (g *Gateway) routeOf(st *Statement, snapshot *catalog.Snapshot) (r route) {
	s, p := g.State, st.Chosen.Plan
	if len(p.Tables) == 0 && !p.MayCallUserCode() {
		return r
	}
	placer := placer{Network: g.node.cfg.Network, self: s.Node.ID, catalog: snapshot, always: s.Vars.Planner.AlwaysRemote, seed: s.Vars.Planner.Seed}
	spreads, single := placer.Readers != nil && !placer.always && !s.Txn.HasLocks(), !placer.always && g.needsOneRequest(st)
	if single && !spreads {
		return r
	}
	f := footprintOf(st.Chosen)
	if !f.movable {
		return r
	}
	reads := !session.MayWrite(p)
	if f.isCall() {
		known := g.node.profiles.find(keyOf(st)).reachIn(snapshot.Fingerprint(s.Database))
		if known == nil {
			if placer.always && f.small {
				r.tasks = append(g.tasks[:0], task{site: site{s.Node.ID, 1}, subtree: p.Root})
			}
			return r
		}
		learned := *f
		learned.accesses, learned.writing = known.accesses, known.writing
		f, reads = &learned, !known.locks
	}
	if r.writing = f.writing; f.defersKeys && !g.commits(st) {
		return r
	}
	if reads && !placer.always && placer.Readers == nil && g.readsLocally(f.accesses) {
		return r
	}
	if spreads && reads && f.small && !g.node.profiles.find(keyOf(st)).avoidsFollowers() {
		if node := placer.follower(f.accesses, g.replicaChoice); node != 0 {
			r.tasks, r.spread = append(g.tasks[:0], task{node: node, subtree: p.Root}), true
			return r
		}
	}
	if !single {
		r.tasks = placer.place(g.tasks[:0], p, f)
	}
	return r
}

// commits reports whether a statement is its whole transaction.
func (g *Gateway) commits(st *Statement) bool {
	return st.Ends || st.Explained && g.State.Txn.Block == session.BlockNone
}

// readsLocally reports whether the replicas on this node can serve all reads of a statement. Each must be the leaseholder, or a follower
// that the leaseholder permits to serve current reads (a read lease).
//
// It checks every table, even after one has turned out not to be local. The check has a side effect: the local follower counts it as demand
// for the table, and requests a read lease once there is enough demand.
func (g *Gateway) readsLocally(accesses []access) bool {
	t := g.State.Txn.KV
	local := t != nil
	for i, a := range accesses {
		if t != nil && (local || a.table != accesses[i-1].table) {
			local = t.Local(a.span.Start, a.span.End, true) && local
		}
	}
	return local
}

// needsOneRequest reports whether the statement needs only one round trip if it runs on this node, because it reads one key and does not
// commit. Sending the statement to another node would then be no faster.
func (g *Gateway) needsOneRequest(st *Statement) bool {
	c := st.Chosen
	return g.Executor.IsPoint(c) && c.EndsWithWrite() && !(c.Plan.Writes() && g.commits(st)) && c.Plan.Kind != plan.KindInsert
}

// mayWrite is session.MayWrite for all statements that can travel.
func mayWrite(c *query.Plan) bool { return c.Call || session.MayWrite(c.Plan) }

// maySend reports whether the statement can run on another node. That requires a request to carry all session state on which the statement
// may depend. For example, temporary tables and uncommitted schema changes cannot travel.
func (g *Gateway) maySend(st *Statement) bool {
	s, p := g.State, st.Chosen.Plan
	if mayWrite(st.Chosen) && !(s.Txn.Deferred.MayLend() && s.Journal.MayLend()) {
		return false
	}
	if temp := s.Catalog().Path.TempSchema; temp != 0 {
		for d := range catalog.Referring[catalog.Descriptor](s.Catalog(), temp) {
			if d.Head().Schema == temp {
				return false
			}
		}
	}
	return txn.MayDelegate(s.Txn.KV) && !s.Txn.Catalog.Private() && (footprintOf(st.Chosen).do || g.Planner.IsReproducible(st.Generic)) &&
		!s.Eval.Seed.IsSet() && !s.Vars.Planner.ForceRetries && !(st.HasCursors && (p.MayCallUserCode() || s.Txn.KV.Isolation() == kv.Serializable)) && len(s.Active) == 0
}

// Describe returns explain.Options.RunsOn for a statement.
func (g *Gateway) Describe(st *Statement) map[int]string {
	tasks := g.routeOf(st, g.State.Node.Catalog.Snapshot()).tasks
	if len(tasks) > 0 && !g.maySend(st) {
		tasks = nil
	}
	return describe(tasks)
}

func describe(tasks []task) map[int]string {
	names := map[int]string{}
	for _, t := range tasks {
		id := t.subtree.Phys().ID
		names[id] = strings.TrimPrefix(names[id]+", "+t.node.String(), ", ")
	}
	return names
}

// Run sends a statement, or parts of its plan, to the nodes that have its tables. If it returns the zero Outcome, the caller must run the
// whole plan itself. The caller must already have taken the statement's snapshot, with query.Executor.Enter.
func (g *Gateway) Run(st *Statement) (Outcome, error) {
	s := g.State
	snapshot := s.Node.Catalog.Snapshot()
	route := g.routeOf(st, snapshot)
	call := st.Chosen.Plan.MayCallUserCode() && footprintOf(st.Chosen).isCall()
	if len(route.tasks) == 0 && !call || g.Watches() || !g.maySend(st) {
		return Outcome{}, nil
	}
	if g.node.profiles.find(keyOf(st)).stays() || len(route.tasks) == 0 {
		g.watch(st, snapshot.Fingerprint(s.Database))
		return Outcome{}, nil
	}
	var req request
	if !g.describeStatement(&req, st) {
		return Outcome{}, nil
	}
	g.tried = true
	if route.tasks[0].returns == statementResult {
		return g.runStatement(st, &req, &route)
	}
	req.fingerprint = snapshot.Fingerprint(s.Database)
	rest, err := g.runParts(st, &req, route.tasks)
	return Outcome{Rest: rest}, err
}

// note updates the metrics after another node has answered a request. If the answer shows that sending the statement was a mistake, its
// next executions stay on this node. The parameter used is false if the gateway cannot use the answer, and must repeat the work.
func (g *Gateway) note(st *Statement, t *task, r *reply, used bool) {
	if used {
		g.node.cfg.Metrics.RemoteRuns.Add(1)
		st.Analysis.add(st.Chosen.Plan, t, r)
		g.State.Txn.Changes.Add(&r.changes)
	} else {
		g.node.cfg.Metrics.RemoteFallbacks.Add(1)
	}
	switch {
	case r.status == unsuitable || r.bytes() > payloadBytesMax:
		g.node.profiles.ensure(keyOf(st)).stay.Store(stayUnsuitable)
	case r.moved && !g.State.Vars.Planner.AlwaysRemote:
		g.node.profiles.ensure(keyOf(st)).stay.Store(stayMoved)
	}
}

// noteWrites remembers which tables the SQL functions of a statement have written on another node. The plan does not show these tables. The
// gateway needs to know them before it can let the other node also commit the transaction. If that node's answer is lost, the gateway must
// ask the ranges of these tables for the outcome (txn.CommitPermit).
func (g *Gateway) noteWrites(st *Statement, fingerprint uint64, w writing) {
	p := g.node.profiles.find(keyOf(st))
	if known := p.reachIn(fingerprint); known != nil {
		wider := *known
		wider.add(w)
		if !wider.equal(&known.writing) {
			p.learn(wider)
		}
	}
}

// describeStatement fills the fields of req that are the same for all nodes that get a part of the statement, except the catalog's
// fingerprint. It returns false if the text, the settings and the parameters are too large for a request.
func (g *Gateway) describeStatement(req *request, st *Statement) bool {
	s, ec := g.State, g.State.Eval
	*req = request{
		login: login{s.Database, s.LoginUserID}, pid: s.Args.PID, settings: s.Vars.Encoded(),
		modes: modesOf(s), clock: clock{ec.TxnTime, ec.StmtTime, ec.UUIDTime}, urgent: !ec.Turn.MayPause(s.Txn.HasLocks()),
		text: st.Text, signature: footprintOf(st.Chosen).signature, analyze: st.Analysis != nil, declared: make([]declaredType, len(st.Declared)),
		hasTempSchema: s.Catalog().Path.TempSchema != 0, unnamedCursors: *g.UnnamedCursors,
	}
	if len(st.Params) != len(st.Chosen.Params) || run.RowSize(st.Params)+int64(len(req.settings)+len(req.text)) > payloadBytesMax {
		return false
	}
	if span, ok := kv.CurrentTraceSpan(s.Ctx).(observe.StatementSpan); ok {
		req.trace = span.Parent()
	}
	for i, t := range st.Declared {
		if t != nil {
			req.declared[i] = declaredType{t.OID, t.Typmod, t == expr.QuotedLiteral}
		}
	}
	params := run.NewBatch(st.Chosen.Params)
	params.AppendRow(st.Params)
	req.params = appendBatch(nil, params)
	return true
}

// exchange sends a request and returns its answer. It is safe for concurrent use.
func (g *Gateway) exchange(to keys.NodeID, req *request, grace time.Duration) (r reply) {
	c := kv.Coder{Buf: append(make([]byte, 0, 256+len(req.settings)+len(req.text)+len(req.params)), version)}
	req.code(&c)
	var answer []byte
	var err error
	if s := g.State; to == s.Node.ID {
		answer = g.node.Serve(s.Ctx, to, c.Buf, nil)
	} else {
		answer, err = g.node.cfg.Exchange(s.Ctx, to, c.Buf, grace)
	}
	if e, ok := errors.AsType[sendError](err); ok && e.Unsent() || err == nil && len(answer) == 0 {
		return reply{status: declined}
	}
	d := kv.NewDecoder(answer)
	if r.code(d); err != nil || d.Done() != nil {
		return reply{status: unknown}
	}
	return r
}

// sendError is an error of Network.Exchange.
type sendError interface {
	error
	Unsent() bool
}

// runStatement lets a remote executor run the whole statement.
func (g *Gateway) runStatement(st *Statement, req *request, route *route) (out Outcome, err error) {
	s, t, p, at := g.State, g.State.Txn.KV, st.Chosen.Plan, &route.tasks[0]
	role, f := txn.SoleReader, footprintOf(st.Chosen)
	if mayWrite(st.Chosen) {
		role, req.deferred, req.journal = txn.SoleWriter, g.Executor.Writes().Lend(), s.Journal.Lend()
	}
	snapshot := s.Node.Catalog.Snapshot() // after journal.Writer.Lend
	req.fingerprint, req.anyReplica, req.mayEnd = snapshot.Fingerprint(s.Database), route.spread, st.Chosen.Call && !s.Txn.InBlock()
	// Let the other node commit only if the statement cannot fail on the gateway afterwards. Otherwise the client would get an error for a
	// statement that has committed. Such a failure is possible if result rows must be converted to the client's encoding, which may lack
	// one of their characters. And only the gateway can check a fence, or verify the advisory locks that the siblings of t hold.
	if st.Ends && role == txn.SoleWriter && route.written.Start != nil && !t.Used() && !s.Vars.Fence.Set && len(t.Meta().Siblings) == 0 &&
		(f.result == nil || !s.Vars.Conversion.ClientEncoding.Converts()) {
		req.permit = txn.NewCommitPermit(t, route.written)
	}
	if req.permit.At == 0 {
		req.uses = s.Txn.Catalog.Locks.AppendUses(nil)
	}
	if req.analyze {
		req.digest = digestOf(p)
	}
	if p.MayCallUserCode() || p.Traits.Any(expr.ReadsSequence) {
		req.draws = g.Executor.LastDraws()
	}
	req.txn.Export(t, at.node, role)
	var grace time.Duration
	// After a cancellation, wait briefly for the answer. It has the sequence values that the statement has drawn, and the reads that the
	// commit must verify.
	if role == txn.SoleWriter || p.Traits.Any(expr.CallsVolatile) || req.txn.ReadsOutliveError() {
		grace = outcomeGrace
	}
	// Do not send an outdated plan. The other node would use definitions that are newer than the snapshot.
	r := reply{status: declined}
	if !g.Planner.IsOutdated(st.Chosen) {
		r = g.exchange(at.node, req, grace)
	}
	defer func() {
		ended := out.Done || err != nil
		if g.note(st, at, &r, ended); ended {
			g.Executor.NoteDraws(r.draws)
			*g.UnnamedCursors += r.cursorsOpened
		}
		if route.spread && (r.moved || !ended) {
			g.replicaChoice++
		}
		if route.spread {
			g.node.profiles.ensure(keyOf(st)).noteFollower(r.forwarded)
		}
		if r.locks {
			g.noteWrites(st, req.fingerprint, r.writing)
		}
	}()
	switch {
	case r.status == committed:
		req.permit.Committed(t, r.commitTS)
	case r.status == unknown && req.permit.At != 0:
		if err := g.revoke(&req.permit, &r); err != nil {
			return Outcome{}, err
		}
	}
	batches, err := g.batchesOf(&r, f.result)
	if r.status == committed && err != nil {
		return Outcome{}, &kv.AmbiguousError{Cause: err}
	}
	if r.status == committed || r.status == finished && err == nil && g.join(&r, role, at.node, snapshot) {
		s.Eval.UUIDTime = r.uuidTime
		r.tell(s)
		for _, n := range r.notifications {
			if err := g.Notify(n[0], n[1]); err != nil {
				return Outcome{}, err
			}
		}
		return Outcome{Done: true, Count: r.count, Batches: batches, Committed: r.status == committed}, nil
	}
	if r.status == undone {
		r.txn.Join(t, at.node) // it has no writes, so this cannot fail
	} else if role == txn.SoleWriter {
		var unknownLocks []keys.Span
		for i := 0; r.status == unknown && i < len(p.Tables); i++ {
			unknownLocks = append(unknownLocks, p.Tables[i].Span())
		}
		if r.status == unknown && f.isCall() && route.written.Start != nil {
			unknownLocks = append(unknownLocks, route.written)
		}
		r.txn.Discard(s.Ctx, t, unknownLocks)
	}
	if role == txn.SoleWriter {
		s.Journal.Resume(req.journal)
	}
	if err = g.errorOf(&r); err != nil && r.status != undone && req.txn.ReadsOutliveError() {
		t.Rollback(s.Ctx) // the commit could not verify what the statement has read, so ROLLBACK TO must fail
	}
	return Outcome{}, err
}

// join merges the writes, reads and locks that another node has made for a statement into the session's transaction. If it returns false,
// the caller must discard that node's answer.
func (g *Gateway) join(r *reply, role txn.Role, from keys.NodeID, snapshot *catalog.Snapshot) (joined bool) {
	s, writes := g.State, g.Executor.Writes()
	before := s.Txn.Catalog.Locks.MarkUses()
	defer func() {
		// The gateway runs the statement again, and may wait for a table lock. If it kept the uses of tables that the statement needs only
		// later, it could deadlock with the holder of that lock.
		if !joined {
			s.Txn.Catalog.Locks.RollbackUses(before)
		}
	}()
	if !s.Txn.Catalog.Locks.AdoptUses(s.Ctx, snapshot, r.uses, r.usedUntil) {
		return false
	}
	if role != txn.SoleWriter {
		return r.txn.Join(s.Txn.KV, from)
	}
	events, ok := readEvents(r.events, snapshot, s.Eval.Settings)
	if !ok {
		return false
	}
	deferred, ok := writes.Rebuild(events, snapshot)
	if !ok || !r.txn.Join(s.Txn.KV, from) {
		return false
	}
	writes.Resume(r.deferred, deferred)
	s.Journal.Resume(r.journal)
	return true
}

// errorOf returns the error for the client after a remote executor has not finished a statement. It returns nil if the gateway should run
// the statement itself instead.
func (g *Gateway) errorOf(r *reply) error {
	err := g.State.Eval.Canceled()
	if r.failure != nil {
		err = cmp.Or(kv.Codec{}.ReadError(r.failure))
	} else if len(r.violation) > 0 {
		err = &r.violation[0]
	}
	if err != nil {
		r.tell(g.State)
	}
	return err
}

// tell logs the warnings of an answer, and sends its notices.
func (r *reply) tell(s *session.State) {
	for i := 0; i < len(r.warnings) && s.OnWarning != nil; i++ {
		s.OnWarning(&r.warnings[i])
	}
	for i := range r.notices {
		s.Client.Notice(&r.notices[i])
	}
}

// outcomeGrace is how long a cancelled statement still waits to learn what another node has done with it, for example whether it has
// committed. The time is enough for a round trip to another region.
const outcomeGrace = 400 * time.Millisecond

// revoke handles a lost answer from a node that was permitted to commit the statement. It asks the ranges for the outcome. If the statement
// has committed, revoke fills r with the result, which was stored with the commit. Otherwise it returns an error: either one that makes the
// session restart the transaction, or one that reports an unknown outcome.
func (g *Gateway) revoke(permit *txn.CommitPermit, r *reply) error {
	s, t := g.State, g.State.Txn.KV
	var ctx context.Context = s.Ctx
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), outcomeGrace)
		defer cancel()
	}
	memo, ok, err := permit.Revoke(ctx, t)
	if err != nil {
		g.Executor.ForgetSequences() // the statement may have committed, so currval must not return the number of an earlier row
		return err
	}
	if !ok {
		t.Rollback(s.Ctx)
		return cmp.Or(s.Eval.Canceled(), error(&kv.TxnAbortedError{ID: t.ID(), Reason: "the node that ran its statement has not committed it"}))
	}
	*r = reply{status: committed}
	c := kv.NewDecoder(memo)
	if r.result.code(c); c.Done() != nil {
		return &kv.AmbiguousError{Cause: c.Done()}
	}
	return nil
}

func (g *Gateway) batchesOf(r *reply, ts []*types.T) ([]*types.Batch, error) {
	if r.status != committed {
		if err := g.State.Eval.Room(r.bytes()); err != nil {
			return nil, err
		}
	}
	batches := make([]*types.Batch, len(r.chunks))
	for i, chunk := range r.chunks {
		var err error
		if batches[i], err = readBatch(chunk, ts, g.State.Eval.Settings); err != nil {
			return nil, err
		}
	}
	return batches, nil
}

// runParts runs parts of a plan on their nodes, all at the same time. It returns a copy of the plan in which the received rows replace
// these parts. It returns nil if a part has failed, and the gateway must then run the whole plan itself.
func (g *Gateway) runParts(st *Statement, shared *request, tasks []task) (*plan.Physical, error) {
	s, t, p := g.State, g.State.Txn.KV, st.Chosen.Plan
	if err := t.Settle(s.Ctx, txn.ForTimestamp); err != nil {
		return nil, err
	}
	shared.digest = digestOf(p)
	here, replies := site{node: s.Node.ID}, make([]reply, len(tasks))
	var wg sync.WaitGroup
	for i, task := range tasks {
		if req := *shared; task.site != here {
			req.part = task.part
			req.txn.Export(t, task.node, txn.SharedReader)
			wg.Go(func() { replies[i] = g.exchange(task.node, &req, 0) })
		}
	}
	wg.Wait()
	received, ok := map[int]*exec.Received{}, true
	for i := range tasks {
		ok = ok && g.receive(received, &tasks[i], &replies[i])
	}
	for i := range tasks {
		if tasks[i].site != here {
			g.note(st, &tasks[i], &replies[i], ok)
		}
	}
	if !ok {
		return nil, s.Eval.Canceled()
	}
	if st.Analysis != nil {
		st.Analysis.RunsOn = describe(tasks)
	}
	return withRoot(p, rewrite(p.Root, func(n plan.PhysNode) plan.PhysNode {
		if r := received[n.Phys().ID]; r != nil {
			return r
		}
		return n
	})), nil
}

// receive stores the rows that another node has returned for a part of the plan. The map received is keyed by the ID of a plan node, and
// holds the operator that replays these rows in place of that plan node. receive returns false if the answer cannot be used.
func (g *Gateway) receive(received map[int]*exec.Received, t *task, r *reply) bool {
	here := t.site == site{node: g.State.Node.ID}
	if !here && (r.status != finished || !r.txn.Join(g.State.Txn.KV, t.node)) {
		return false
	}
	if merge, ok := t.subtree.(*plan.PAppend); ok {
		batches, err := g.batchesOf(r, merge.Types())
		if !here {
			receiveMerged(received, t, batches)
		}
		return err == nil
	}
	replaced := t.subtree
	if t.returns != nodeRows {
		replaced = replaced.Kids()[0]
	}
	base := replaced.Phys()
	n := cmp.Or(received[base.ID], &exec.Received{PhysBase: *base})
	received[base.ID] = n
	var err error
	switch {
	case here:
		n.Rest = without(replaced, t.omitted)
	case t.returns == partialGroups:
		n.Groups, err = append(n.Groups, r.chunks...), g.State.Eval.Room(r.bytes())
	default:
		var batches []*types.Batch
		batches, err = g.batchesOf(r, base.Types())
		n.Batches = append(n.Batches, batches...)
	}
	return err == nil
}

// add adds the measurements in an answer. a may be nil.
func (a *Analysis) add(p *plan.Physical, t *task, r *reply) {
	if a == nil {
		return
	}
	var m measurements
	_ = json.Unmarshal(r.measured, &m) // the plan then appears as never executed
	if a.Stats == nil {
		a.Stats, a.RunsOn = make([]run.NodeStats, p.Nodes), describe([]task{*t})
	}
	if t.returns == firstRows && t.root < len(m.Stats) {
		m.Stats[t.root] = run.NodeStats{} // the remote executor has had another limit
	}
	AddStats(a.Stats, m.Stats)
	if m.Counts.Bytes += r.bytes(); len(r.chunks) > 0 {
		m.Counts.Rows += r.count
	}
	a.Trace.Add(m.Counts, m.Ranges, m.Nodes)
}

// AddStats adds the statistics of another execution of the same plan to sum.
func AddStats(sum, more []run.NodeStats) {
	for i := range min(len(sum), len(more)) {
		if s, m := &sum[i], &more[i]; s.Loops == 0 {
			*s = *m
		} else {
			s.Loops, s.Rows, s.Removed, s.Unjoined = s.Loops+m.Loops, s.Rows+m.Rows, s.Removed+m.Removed, s.Unjoined+m.Unjoined
			s.Startup, s.Total = s.Startup+m.Startup, s.Total+m.Total
		}
	}
}
