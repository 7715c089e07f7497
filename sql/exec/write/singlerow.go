package write

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// SingleRow produces the change of a statement on one row, without operators. It can be reused for the same plan.
type SingleRow struct {
	p        pipeline
	event    catalog.TriggerType
	old      types.Row
	returned *types.Batch
}

// NewSingleRow returns the producer for the root of r's plan. set computes the new row.
func NewSingleRow(r *State, n *plan.TableWrite, event catalog.TriggerType, set []plan.Computed) *SingleRow {
	s := &SingleRow{event: event, p: pipeline{r: r, root: r.newTarget(n, set, n.RowChecks)}}
	if n.Returning != nil {
		s.returned = run.NewBatch(r.Plan.Root.Phys().Types())
		s.p.returning.emit = func(row types.Row) error {
			s.returned.Reset()
			s.returned.AppendRow(row)
			return nil
		}
	}
	return s
}

// Start begins the statement, before the caller looks for the row.
func (s *SingleRow) Start() error { return s.p.begin(s.event) }

// Skip finishes a statement that changes no row, possibly because of err. Both may depend on an early read.
func (s *SingleRow) Skip(err error) error {
	if err != nil {
		return s.p.r.firstError(err)
	}
	return s.p.r.verifyClaims()
}

// Change changes a locked row, or inserts a row, and finishes the statement. input is the row to which the assignments refer.
// It returns the number of changed rows, and the result of RETURNING or nil.
func (s *SingleRow) Change(key, value []byte, input types.Row) (int64, *types.Batch, error) {
	p, r := &s.p, s.p.r
	if n, ok := r.Plan.Root.(*plan.PInsert); ok && r.mayClaim(n) {
		r.keyCheck = checkByClaim
	}
	c := change{from: p.root, key: key, input: input}
	if s.event != catalog.TriggerInsert {
		s.old = run.SizedRow(s.old, len(p.root.w.t.Columns))
		if err := c.setOld(s.old, value); err != nil {
			return 0, nil, err
		}
	}
	if _, err := p.applyEvent(s.event, c, p.root.set); err == errRowGone {
		return 0, nil, r.Finish()
	} else if err != nil {
		return 0, nil, r.firstError(err)
	}
	return 1, s.returned, r.Finish()
}
