package exec

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Sink receives the rows of a statement.
type Sink interface {
	// Rows is called with each batch. The batch is valid only during the call.
	Rows(b *types.Batch) error
}

// Cursor is an execution in progress.
type Cursor struct {
	rows *run.StoreReader // rows that have been read in advance by readAll or Detach
	// params and subqueries belong to this execution. They are put into the session's EvalContext during each call of Next,
	// because other executions use that context in between.
	params     []types.Datum
	subqueries expr.SubqueryRunner
	// frozen is nil unless the execution is suspended (suspend.go).
	frozen *txn.Snapshot
	r      execution
	root   run.Operator
	opened bool
	done   bool
	err    error
	// returned is the step of the plan whose rows are the result of the statement.
	returned *Cursor
	// unread is the argument of Unread, until Next returns it.
	unread *types.Batch
	// observer is Context.Observer if it observes this plan. took is then the time that the execution has needed so far.
	observer *Observer
	took     time.Duration
	// worked is Observer.Worked, and work its argument so far.
	worked func(int64)
	work   int64
	// largeValues is the result of Meter.LargeValues at the start.
	largeValues int
}

// Observer learns what an execution has cost.
type Observer struct {
	// Worked, if not nil, is called when an execution is closed. It gets the growth of stats.Changes.Work.
	Worked func(rows int64)
	Plan   *plan.Physical
	// Done is called when an execution of Plan without errors is closed. stats is nil unless Context.Analyze is set.
	Done func(took time.Duration, stats []run.NodeStats)
}

// Open prepares an execution. It reads nothing: reading starts with the first call of Next.
func Open(ctx context.Context, p *plan.Physical, c *Context) (*Cursor, error) {
	if p.Failure != nil {
		return &Cursor{}, p.Failure
	}
	cur := spareCursor(c, p)
	if cur == nil {
		cur = &Cursor{}
	}
	cur.largeValues = c.Eval.Meter.LargeValues()
	cur.r.start(ctx, c, p)
	if o := c.Observer; o != nil {
		if cur.worked = o.Worked; o.Plan == p {
			cur.observer = o
		}
	}
	var err error
	if !p.Ruled {
		err = cur.prepare()
	}
	cur.params, cur.subqueries = c.Eval.Params, c.Eval.Subqueries
	return cur, err
}

// Eval returns the context in which the plan's expressions are evaluated.
func (c *Cursor) Eval() *expr.EvalContext { return c.r.Eval }

// Plan returns the executed plan.
func (c *Cursor) Plan() *plan.Physical { return c.r.Plan }

// prepare builds the operators, unless the cursor is recycled.
func (c *Cursor) prepare() (err error) {
	r := &c.r
	p := r.Plan
	if p.Subqueries > 0 {
		r.subs = run.Sized(r.subs, p.Subqueries)
		r.Eval.Subqueries = r
	}
	if len(p.CTEs) > 0 {
		r.ctes = make(map[*plan.PCTE]*cteState, len(p.CTEs))
		r.Eval.Subqueries = r
	}
	if r.Analyze {
		r.Stats = make([]run.NodeStats, p.Nodes)
	}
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
		c.root.Want(run.Demand{Rows: n})
	default:
		c.root.Want(run.AllRows)
	}
}

// Next returns the next batch of rows, or nil at the end. The batch is valid until the next call.
func (c *Cursor) Next() (*types.Batch, error) {
	if b := c.unread; b != nil {
		c.unread = nil
		return b, nil
	}
	if c.err != nil || c.done {
		return nil, c.err
	}
	return c.within(c.next)
}

// Unread makes Next return b, which is the rest of its last result. b may be nil.
func (c *Cursor) Unread(b *types.Batch) { c.unread = b }

// within calls fn at the snapshot of this execution, while the session's EvalContext contains its parameters and subqueries.
func (c *Cursor) within(fn func() (*types.Batch, error)) (b *types.Batch, err error) {
	if c.frozen != nil {
		defer c.r.Txn.LeaveCall(c.resume())
	}
	if !c.opened && !c.r.Plan.Ruled {
		c.r.ChooseMark(c.r.writes.Hide)
		if c.err = c.r.ChooseDefinitions(false); c.err != nil {
			return nil, c.err
		}
	}
	if c.observer != nil {
		start := time.Now()
		defer func() { c.took += time.Since(start) }()
	}
	if c.worked != nil {
		defer c.countWork(c.r.Changes.Work)
	}
	ec := c.r.Eval
	params, subqueries := ec.Params, ec.Subqueries
	ec.Params, ec.Subqueries = c.params, c.subqueries
	outer := c.r.Enter()
	defer func() {
		c.r.Leave(outer)
		ec.Params, ec.Subqueries = params, subqueries
		if err != nil {
			c.err = err
		}
	}()
	defer guard.Values(&err)
	defer run.RecoverAbort(&err)
	return fn()
}

func (c *Cursor) countWork(before int64) { c.work += max(c.r.Changes.Work-before, 0) }

func (c *Cursor) next() (*types.Batch, error) {
	if !c.opened {
		c.opened = true
		start := c.begin
		if c.r.Plan.Ruled {
			start = c.steps
		}
		if err := start(); err != nil {
			return nil, err
		}
	}
	if c.r.Plan.Ruled {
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
		c.done = b == nil
		return b, nil
	}
	if err := c.r.Eval.Canceled(); err != nil {
		return nil, err
	}
	b, err := c.root.Next()
	if b == nil && err == nil {
		c.done = true
		c.r.CloseMark()
	}
	return b, err
}

// steps runs the statements into which rewrite rules have turned the original statement.
func (c *Cursor) steps() error {
	c.r.c.Last = false // each step verifies its own keys
	for _, step := range c.r.Plan.Steps {
		var sink Sink
		if show := c.r.c.Show; show != nil && step.Shown {
			var err error
			if sink, err = show(step.Physical); err != nil {
				return err
			}
		}
		cur, err := Open(c.r.Ctx, step.Physical, c.r.c)
		if err != nil {
			return err
		}
		cur.Wants(0)
		b, err := cur.Next()
		for ; b != nil && err == nil && !step.Returns(); b, err = cur.Next() {
			if sink != nil {
				if err = sink.Rows(b); err != nil {
					break
				}
			}
		}
		if step.Tagged {
			c.r.affected += cur.Affected()
		}
		if !step.Returns() || err != nil {
			cur.Close()
		} else {
			c.returned = cur
			cur.Unread(b)
			err = cur.Suspend() // later steps may write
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
	err := c.r.writes.Finish()
	if c.r.Plan.Writes() { // it has computed all its rows
		c.r.CloseMark()
	}
	return err
}

// write opens the operators and runs those that write.
func (c *Cursor) write() error {
	r := &c.r
	if r.writes.Hide {
		defer r.writes.TrackRows()()
	}
	if err := r.modifyingCTEs(true); err != nil {
		return err
	}
	if err := c.root.Open(); err != nil {
		return err
	}
	if r.Plan.Kind != plan.KindSelect {
		// A statement that writes does so completely, no matter how many of its rows are read.
		d := c.root.(write.Operator)
		r.writes.Part = r.Plan.Root
		if err := d.Execute(); err != nil {
			return err
		}
		r.affected = d.Count()
	} else if r.writes.Hide {
		if err := c.readAll(); err != nil {
			return err
		}
	}
	return r.modifyingCTEs(false)
}

// readAll reads all rows of a SELECT while the writes of its WITH queries are hidden.
func (c *Cursor) readAll() error {
	store := run.NewPagedStore(&c.r.State, c.r.Plan.Root.Phys().Types())
	c.rows = &run.StoreReader{Store: store}
	return store.AddAll(c.root)
}

// Affected returns the number of rows changed by INSERT, UPDATE or DELETE. It is valid after the first call of Next.
func (c *Cursor) Affected() int64 { return c.r.affected }

// Stats returns the statistics of the nodes, indexed by PhysBase.ID, if Analyze was set.
func (c *Cursor) Stats() []run.NodeStats { return c.r.Stats }

// Close ends the execution and frees its memory.
func (c *Cursor) Close() {
	if worked := c.worked; worked != nil && c.opened {
		c.worked = nil
		defer func(before int64) { // scans report their rows when they are closed
			c.countWork(before)
			worked(c.work)
		}(c.r.Changes.Work)
	}
	if c.returned != nil {
		c.returned.Close()
	}
	if c.root != nil {
		c.release()
	} else if c.rows != nil {
		c.rows.Store.Reset()
	}
	if o := c.observer; o != nil && c.opened && c.err == nil {
		c.observer = nil
		o.Done(c.took, c.r.Stats)
	}
}

// release closes the operators and frees their resources.
func (c *Cursor) release() {
	c.root.Close()
	if c.rows != nil {
		c.rows.Store.Reset()
		c.rows = nil
	}
	c.r.close()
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
