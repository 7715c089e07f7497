package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/txn"
)

// Suspend lets other statements of the transaction run before the next call of Next. The execution keeps its snapshot, so it sees
// neither their writes nor later commits. Cursors, portals, loops and set functions call Suspend before they return control.
//
// A suspended query cannot start over, so Suspend settles its snapshot first. This can fail like a read. The caller must have finished
// with the last batch, or must have passed its rest to Unread.
func (c *Cursor) Suspend() error {
	r, p := &c.r, c.r.Plan
	switch {
	case c.frozen != nil || c.done || c.err != nil || c.rows != nil:
		return nil
	case p.Writes() || p.Ruled: // it runs completely at the first call of Next
		if !c.opened {
			c.frozen = &txn.Snapshot{} // it has no timestamp yet, and resume takes one
		}
		return nil
	case p.ReadsDefinitions && p.ReadOnly && !p.Traits.Any(expr.HasEffects): // some system catalogs also show counters and statistics
		if err := c.Detach(); txn.Retryable(err) {
			return err
		}
		return r.Canceled() // Next returns other errors
	}
	if err := r.ChooseDefinitions(true); err != nil || !p.UsesSnapshot() {
		return err
	}
	if err := r.Txn.Settle(r.Ctx, txn.ForTimestamp); err != nil {
		return err
	}
	r.HideLaterWrites()
	c.frozen = new(r.Txn.Frozen())
	return nil
}

// resume makes the timestamp of a suspended execution the active one. As in PostgreSQL, a statement that writes takes its snapshot
// only when it runs.
func (c *Cursor) resume() txn.Depth {
	t := c.r.Txn
	outer := t.Resume(*c.frozen)
	if p := c.r.Plan; p.Writes() || p.Ruled {
		c.frozen = nil
		t.StepStatement()
		_ = t.Settle(c.r.Ctx, txn.ForLaterOutput) // this purpose cannot fail
	}
	return outer
}

// Detach reads and locks all remaining rows now, and later calls of Next return them. The Cursor can then outlive its transaction. If
// Detach fails, Next returns the same error.
func (c *Cursor) Detach() error {
	if c.r.Plan.Ruled && c.unread == nil { // the first call of Next runs all steps
		c.unread, _ = c.Next()
	}
	if c.root == nil || c.err != nil || c.done && c.unread == nil {
		return c.err
	}
	c.Wants(0)
	rest := run.NewPagedStore(&c.r.State, c.types())
	for {
		b, err := c.Next()
		if err == nil && b != nil {
			err = rest.Add(b)
		}
		if err != nil {
			rest.Reset()
			c.err = err
			return err
		}
		if b == nil {
			break
		}
	}
	c.release()
	c.root, c.frozen, c.rows, c.done = nil, nil, &run.StoreReader{Store: rest}, false
	return nil
}
