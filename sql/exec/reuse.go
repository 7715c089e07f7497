package exec

import "github.com/spanlite/spanlite/sql/plan"

// A short query needs more time to allocate its operators and their buffers than to read its rows. So a small execution leaves them
// in its plan, for the next execution by any session. The garbage collector removes those that nobody takes.

// Recycle is like Close, but a later execution of the plan may reuse the cursor. The caller must not use the cursor or its rows
// afterwards.
func (c *Cursor) Recycle() {
	r := &c.r
	small := c.err == nil && c.root != nil && mayReuse(r.c, r.Plan) && r.IsSmall() && r.Eval.Meter.LargeValues() == c.largeValues
	c.Close()
	// The pool is not worth its memory for a plan that runs only once.
	if !small || !r.Plan.Spare.Wanted.Load() && !r.Plan.Spare.Wanted.Swap(true) {
		return
	}
	for _, s := range r.subs {
		if s != nil {
			*s = subState{op: s.op}
		}
	}
	*c = Cursor{root: c.root, r: execution{State: r.Recycled(), subs: r.subs}}
	r.Plan.Spare.Put(c)
}

// mayReuse reports whether the operators are those that any other such execution of the plan would build.
func mayReuse(c *Context, p *plan.Physical) bool {
	return p.Spare != nil && c.Reuse && c.PushDown && !c.Analyze && p.Kind == plan.KindSelect && len(p.CTEs) == 0 && !p.Ruled
}

// spareCursor returns a recycled cursor for an execution, or nil.
func spareCursor(c *Context, p *plan.Physical) (spare *Cursor) {
	if mayReuse(c, p) && p.Spare.Wanted.Load() {
		spare, _ = p.Spare.Get().(*Cursor)
	}
	return spare
}
