package write

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
)

// modifyOp makes one kind of change for each row of its input. It implements UPDATE, DELETE, and all statements except MERGE on a view
// with INSTEAD OF triggers. The input has locked the rows of a table.
type modifyOp struct {
	changeOp
	event catalog.TriggerType
	row   plan.StoredRow
	// seen has the keys of the processed rows if the input may return a row more than once. Only the first counts.
	seen map[string]bool
	// positions has the first position of each row in the input. comesAfter builds it when it is first needed.
	positions map[string]int
}

// NewUpdate returns the operator for UPDATE.
func NewUpdate(r *State, in run.Operator, n *plan.PUpdate) Operator {
	o := &modifyOp{event: catalog.TriggerUpdate, row: n.Row}
	o.pipeline = pipeline{r: r, root: r.newTarget(&n.TableWrite, n.Set, n.RowChecks), postponed: &postponed{comesAfter: o.comesAfter}}
	for _, p := range n.Parts {
		o.addPart(r.newTarget(&p.TableWrite, p.Set, p.RowChecks))
	}
	return o.reading(n, in, n.Joined, n.InPlace)
}

// NewDelete returns the operator for DELETE.
func NewDelete(r *State, in run.Operator, n *plan.PDelete) Operator {
	o := &modifyOp{event: catalog.TriggerDelete, row: n.Row}
	o.pipeline = pipeline{r: r, root: r.newTarget(&n.TableWrite, nil, nil)}
	for _, p := range n.Parts {
		o.addPart(r.newTarget(&p.TableWrite, nil, nil))
	}
	return o.reading(n, in, n.Joined, n.InPlace)
}

// NewInsteadOf returns the operator that passes changes to the INSTEAD OF triggers of a view.
func NewInsteadOf(r *State, in run.Operator, n *plan.PInsteadOf) Operator {
	o := &modifyOp{event: n.Event, row: plan.StoredRow{Key: -1}}
	o.pipeline = pipeline{r: r, root: r.viewTarget(&n.TableWrite, n.Old, n.Set), instead: true}
	return o.reading(n, in, false, false)
}

// reading completes the operator with its input. joined and inPlace are as in plan.PUpdate.
func (o *modifyOp) reading(n plan.PhysNode, in run.Operator, joined, inPlace bool) *modifyOp {
	o.init(n, in, o.event)
	o.streams = inPlace && !o.r.Hide && (o.batches && !o.r.mayReread() || o.parts == nil && locksAsItReads(n.Kids()[0]))
	if joined {
		o.seen = make(map[string]bool)
	}
	return o
}

// locksAsItReads reports whether a query is a scan that locks its rows. Such a scan has no condition whose result a write could change.
func locksAsItReads(n plan.PhysNode) bool {
	if kids := n.Kids(); len(kids) == 1 {
		return locksAsItReads(kids[0])
	}
	scan, ok := n.(*plan.PTableScan)
	return ok && scan.Lock != nil
}

// The writes of a statement are bulk writes (txn.Write) once its rows would fill the write buffer, at keysPerRow keys each.
const keysPerRow = 4

// setBulk begins or ends the bulk writes.
func (o *modifyOp) setBulk(bulk bool) {
	o.root.w.bulk = bulk
	for _, t := range o.parts {
		t.w.bulk = bulk
	}
}

func (o *modifyOp) Execute() error {
	if err := o.start(o.event); err != nil {
		return err
	}
	defer o.input.Reset()
	defer o.stopPostponing()
	err := o.end(o.eachPortion(o.changeRows))
	if !o.root.w.bulk {
		return o.r.firstError(err)
	}
	if o.setBulk(false); err != nil && !o.r.survives(err) {
		return err
	}
	return cmp.Or(o.r.WithWrites().VerifyClaims(o.r.Ctx), err) // a write that has failed may be the cause of err
}

// changeRows applies the changes for o.input. It skips the rows that another part of the statement has changed.
func (o *modifyOp) changeRows() error {
	for i := range o.input.Len() {
		c, err := o.changeAt(i, o.row)
		if err != nil {
			return err
		}
		if c.from == nil || o.seen[string(c.key)] || o.r.HasRow(c.key) {
			continue
		}
		if o.seen != nil {
			o.seen[string(c.key)] = true
			if err := o.r.Mem.Grow(mapEntryBytes + int64(len(c.key))); err != nil {
				return err
			}
		}
		if !o.root.w.bulk && o.affected()*keysPerRow >= o.r.Portions.BufferKeys && o.batches && o.r.LateChecks && !o.r.Hide {
			o.setBulk(true)
		}
		if _, err := o.applyEvent(o.event, c, c.from.set); err != nil && err != errRowGone {
			return err
		}
		if i%queueRows == queueRows-1 {
			if err := o.r.Canceled(); err != nil {
				return err
			}
		}
	}
	return nil
}

// comesAfter implements postponed.comesAfter.
func (o *modifyOp) comesAfter(rowKey []byte, position int) (bool, error) {
	if o.streams || o.rowByRow {
		return !o.r.HasRow(rowKey), nil // the later rows are unknown
	}
	if o.positions == nil {
		o.positions = make(map[string]int)
		for i := o.input.Len() - 1; i > position; i-- {
			key := o.input.Get(i, o.row.Key)
			o.positions[string(key.Bytes())] = i
			if err := o.r.Mem.Grow(key.Size()); err != nil {
				return false, err
			}
		}
	}
	return o.positions[string(rowKey)] > position, nil
}
