package exec

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// asOwner calls fn as the owner of a table.
func (r *run) asOwner(t *catalog.Table, fn func() error) error {
	defer func(outer catalog.ID) { r.owner = outer }(r.owner)
	r.owner = t.OwnerID()
	return r.c.Host.AsOwner(r.ec, t.OwnerID(), fn)
}

// Sink receives the rows of a statement.
type Sink interface {
	// Rows is called with each batch. The batch is valid only during the call.
	Rows(b *types.Batch) error
}

// run is the state of one execution.
type run struct {
	ctx  context.Context
	c    *Context
	ec   *expr.EvalContext
	plan *plan.Physical
	ctes map[*plan.PCTE]*cteState
	subs []*subState
	// stats holds the statistics of each node if Analyze is set.
	stats []NodeStats
	// owner is the role of the running action of a foreign key, or 0.
	owner catalog.ID
	// late means that the execution runs deferred checks, which cannot be deferred again.
	late bool
	// affected is the number of rows that the statement itself changed.
	affected int64
	// writes collects the effects of the statement's DML nodes.
	writes writeSet
	// mark hides the writes of the statement from its reads, or is nil. The query of a stable function has its caller's.
	// Other queries have Context.AtBind.
	mark txn.Mark
	// unrecorded is set while a scan below SKIP LOCKED reads a page (readsUnrecorded).
	unrecorded bool
	// cache has the reads of rehearsals. It is nil before the first one.
	cache *readCache
	// schemes caches the partitioning schemes of the partitioned tables that the statement writes.
	schemes map[*catalog.Table]*partitioning.Scheme
	// reading is the page that another goroutine is reading, or nil. batches is the number of batches that the cursor has
	// returned.
	reading *pageAhead
	batches int
	// nearest is the innermost sort by distance that is reading its input, or nil.
	nearest *nearestOp
	// crew is nil before the first task.
	crew *crew
	// listCopyBytes is the memory that is accounted for the copies of all posting lists (entrycache.go).
	listCopyBytes int64
	chunks        chunkCache
}

// Cursor is an execution in progress.
type Cursor struct {
	rows *storeReader // rows that have been read in advance by readAll or Materialize
	// params and subqueries belong to this execution. They are put into the session's EvalContext during each call of Next,
	// because other executions use that context in between.
	params     []types.Datum
	subqueries expr.SubqueryRunner
	// materialized is set if rows holds all remaining rows. held is set if the remaining rows have been read but are still to be
	// locked.
	materialized, held bool
	run                run
	root               operator
	opened             bool
	done               bool
	err                error
	// returned is the step of the plan whose rows are the result of the statement. first is the batch that has already been read
	// from it.
	returned *Cursor
	first    *types.Batch
	// observer is Context.Observer if it observes this plan. took is then the time that the execution has needed so far.
	observer *Observer
	took     time.Duration
	// largeValues is the result of Meter.LargeValues at the start.
	largeValues int
}

// Observer learns how long the execution of a plan has taken.
type Observer struct {
	Plan *plan.Physical
	// Done is called when an execution without errors is closed. stats is nil unless Context.Analyze is set.
	Done func(took time.Duration, stats []NodeStats)
}

// operator is a plan node in execution. Open may be called several times, to run the node again for other outer rows. Close is
// called once, at the end.
type operator interface {
	Open() error
	// Next returns the next batch, which is never empty. It returns nil at the end.
	Next() (*types.Batch, error)
	Close()
}

// Open prepares an execution. It reads nothing: reading starts with the first call of Next.
func Open(ctx context.Context, p *plan.Physical, c *Context) (*Cursor, error) {
	if p.Failure != nil {
		return &Cursor{}, p.Failure
	}
	if c.AtBind != nil && c.AtBind.Spilled() && !p.ReadOnly { // changedSinceBind would miss rows
		return &Cursor{}, sqlstate.Unsupported("a large write between Bind and Execute of a query that locks rows").
			WithHint("Bind the query after the write.")
	}
	cur := spareCursor(&run{c: c, plan: p})
	if cur == nil {
		cur = &Cursor{}
	}
	cur.largeValues = c.Eval.Meter.LargeValues()
	cur.run.ctx, cur.run.c, cur.run.ec, cur.run.plan = ctx, c, c.Eval, p
	cur.run.ec.Ctx = ctx
	if o := c.Observer; o != nil && o.Plan == p {
		cur.observer = o
	}
	var err error
	if !p.Ruled {
		err = cur.prepare()
	}
	cur.params, cur.subqueries = c.Eval.Params, c.Eval.Subqueries
	return cur, err
}

// Eval returns the context in which the plan's expressions are evaluated.
func (c *Cursor) Eval() *expr.EvalContext { return c.run.ec }

// Plan returns the executed plan.
func (c *Cursor) Plan() *plan.Physical { return c.run.plan }

// Activate adds the plan to Context.Active until the caller calls the returned function. Next does this by itself for the
// duration of each call.
func (c *Cursor) Activate() (end func()) {
	active := c.run.c.Active
	*active = append(*active, c.run.plan)
	return func() { *active = (*active)[:len(*active)-1] }
}

// prepare builds the operators, unless the cursor is recycled.
func (c *Cursor) prepare() (err error) {
	r := &c.run
	p := r.plan
	if p.Subqueries > 0 {
		r.subs = sized(r.subs, p.Subqueries)
		r.ec.Subqueries = r
	}
	if len(p.CTEs) > 0 {
		r.ctes = make(map[*plan.PCTE]*cteState, len(p.CTEs))
		r.ec.Subqueries = r
	}
	if r.c.Analyze {
		r.stats = make([]NodeStats, p.Nodes)
	}
	r.writes, r.affected = writeSet{}, 0
	r.writes.init(r)
	if c.root == nil {
		c.root, err = r.build(p.Root)
	}
	return err
}

// Wants announces that the caller will take the next n rows, or all rows if n is 0. Without this call the caller may stop after
// any row, so a query that locks its rows locks them one at a time.
func (c *Cursor) Wants(n int64) {
	switch {
	case c.root == nil:
	case n > 0:
		demand{rows: n}.tell(c.root)
	default:
		readsAll(c.root)
	}
}

// Next returns the next batch of rows, or nil at the end. The batch is valid until the next call.
func (c *Cursor) Next() (*types.Batch, error) {
	if c.err != nil || c.done {
		return nil, c.err
	}
	return c.within(c.next)
}

// within calls fn while the session's EvalContext contains the parameters and subqueries of this execution.
func (c *Cursor) within(fn func() (*types.Batch, error)) (b *types.Batch, err error) {
	if c.observer != nil {
		start := time.Now()
		defer func() { c.took += time.Since(start) }()
	}
	ec := c.run.ec
	params, subqueries := ec.Params, ec.Subqueries
	ec.Params, ec.Subqueries = c.params, c.subqueries
	active := c.run.c.Active
	*active = append(*active, c.run.plan)
	outer := c.run.c.mark
	c.run.mark = c.run.c.AtBind
	if c.run.c.Stable {
		c.run.mark = outer
	}
	c.run.c.mark = c.run.mark
	defer func() {
		c.run.c.mark, c.run.mark = outer, nil
		*active = (*active)[:len(*active)-1]
		c.run.batches++
		c.run.awaitPage()
		ec.Params, ec.Subqueries = params, subqueries
		if err != nil {
			c.err = err
		}
	}()
	defer guard.Values(&err)
	defer recoverAbort(&err)
	return fn()
}

func (c *Cursor) next() (*types.Batch, error) {
	if !c.opened {
		c.opened = true
		start := c.begin
		if c.run.plan.Ruled {
			start = c.steps
		}
		if err := start(); err != nil {
			return nil, err
		}
	}
	if c.run.plan.Ruled {
		if b := c.first; b != nil {
			c.first = nil
			return b, nil
		}
		c.done = true
		if c.returned != nil {
			b, err := c.returned.Next()
			c.done = b == nil
			return b, err
		}
		return nil, nil
	}
	if c.rows != nil {
		b := c.rows.Next()
		if b != nil || !c.held {
			c.done = b == nil
			return b, nil
		}
		c.rows.s.reset()
		c.rows = nil
	}
	if err := c.run.ec.Canceled(); err != nil {
		return nil, err
	}
	b, err := c.root.Next()
	if b == nil && err == nil {
		c.done = true
	}
	return b, err
}

// steps runs the statements into which rewrite rules have turned the original statement.
func (c *Cursor) steps() error {
	c.run.c.Last = false // each step verifies its own keys
	for _, step := range c.run.plan.Steps {
		cur, err := Open(c.run.ctx, step.Physical, c.run.c)
		if err != nil {
			return err
		}
		cur.Wants(0)
		b, err := cur.Next()
		for ; b != nil && err == nil && !step.Returns(); b, err = cur.Next() {
			if sink := c.run.c.Shown; sink != nil && step.Physical == c.run.plan.Shown {
				if err = sink.Rows(b); err != nil {
					break
				}
			}
		}
		if step.Tagged {
			c.run.affected += cur.Affected()
		}
		if !step.Returns() || err != nil {
			cur.Close()
		} else {
			c.returned, c.first = cur, b
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// begin runs all writes of a statement.
func (c *Cursor) begin() error {
	if err := c.write(); err != nil {
		return err
	}
	return c.run.writes.finish()
}

// write opens the operators and runs those that write.
func (c *Cursor) write() error {
	r := &c.run
	if r.writes.hide {
		defer r.hideWrites()()
	}
	if err := r.modifyingCTEs(true); err != nil {
		return err
	}
	if err := c.root.Open(); err != nil {
		return err
	}
	if r.plan.Kind != plan.KindSelect {
		// A statement that writes does so completely, no matter how many of its rows are read.
		d := c.root.(dmlOperator)
		if err := d.execute(); err != nil {
			return err
		}
		r.affected = d.count()
	} else if r.writes.hide {
		if err := c.readAll(); err != nil {
			return err
		}
	}
	return r.modifyingCTEs(false)
}

// readAll reads all rows of a SELECT while the writes of its WITH queries are hidden.
func (c *Cursor) readAll() error {
	store := newPagedStore(&c.run, c.run.plan.Root.Phys().Types())
	c.rows = &storeReader{s: store}
	return store.addAll(c.root)
}

// Affected returns the number of rows changed by INSERT, UPDATE or DELETE. It is valid after the first call of Next.
func (c *Cursor) Affected() int64 { return c.run.affected }

// Stats returns the statistics of the nodes, indexed by PhysBase.ID, if Analyze was set.
func (c *Cursor) Stats() []NodeStats { return c.run.stats }

// Close ends the execution and frees its memory.
func (c *Cursor) Close() {
	if c.returned != nil {
		c.returned.Close()
	}
	if c.root != nil {
		c.release()
	} else if c.rows != nil {
		c.rows.s.reset()
	}
	if o := c.observer; o != nil && c.opened && c.err == nil {
		c.observer = nil
		o.Done(c.took, c.run.stats)
	}
}

// release closes the operators and frees their resources.
func (c *Cursor) release() {
	c.root.Close()
	if c.rows != nil {
		c.rows.s.reset()
		c.rows = nil
	}
	c.run.close()
}

func (r *run) closeSubqueries() {
	for _, s := range r.subs {
		if s != nil {
			s.close()
		}
	}
}

func (r *run) close() {
	r.ec.ForgetArrays()
	r.closeSubqueries()
	if r.cache != nil {
		r.cache.release(r.c.Mem)
	}
	for _, s := range r.ctes {
		s.close()
	}
	if r.crew != nil {
		r.crew.helpers.Wait()
	}
}

// Run executes a plan and passes its rows to sink, which may be nil. It returns the number of rows that were returned, or changed
// by a statement that writes.
func Run(ctx context.Context, p *plan.Physical, c *Context, sink Sink) (int64, error) {
	cur, err := Open(ctx, p, c)
	if err != nil {
		return 0, err
	}
	defer cur.Recycle()
	rows, err := cur.drain(sink)
	if err == nil && p.Kind != plan.KindSelect {
		return cur.Affected(), nil
	}
	return rows, err
}

// drain passes all rows to sink, which may be nil, and returns their number.
func (c *Cursor) drain(sink Sink) (rows int64, err error) {
	c.Wants(0)
	for {
		b, err := c.Next()
		if err != nil {
			return 0, err
		}
		if b == nil {
			return rows, nil
		}
		rows += int64(b.Len())
		if sink != nil {
			if err := sink.Rows(b); err != nil {
				return 0, err
			}
		}
	}
}

// canceled returns an error (57014) if the statement has been cancelled.
func (r *run) canceled() error { return r.ec.Canceled() }

func internalError(format string, args ...any) error {
	return sqlstate.New(sqlstate.InternalError, format, args...)
}
