package write

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// Action is the action of a foreign key on a table with rules. Rules rewrite statements, so the action must become one.
type Action struct {
	// Table is the table on which the foreign key was declared. Part has the rows: it is Table, or one of its partitions.
	Table, Part *catalog.Table
	// Rows are the values of ctid of the referencing rows. They are locked.
	Rows []types.Datum
	// Set has the assignments. The action deletes the rows if there are none.
	Set []Assignment
}

// Assignment sets a column to a value of the column's type, or to its default.
type Assignment struct {
	Column  *catalog.Column
	Value   types.Datum
	Default bool
}

// changeByStatement is like change, for a table with rules.
func (q *constraintQueue) changeByStatement(a fkAction, child *plan.TableWrite, fk *catalog.ForeignKey, action catalog.FKAction, values []types.Datum) error {
	t, codec := child.Table, run.CodecOf(child.Table)
	stmt := &Action{Part: t}
	stmt.Table, _ = declared(child.Related, t, fk)
	var held int64
	defer func() { q.r.Mem.Shrink(held) }()
	err := q.eachReference(a.w.Table, t, fk, values, kv.LockUpdate, 0, func() { stmt.Rows = nil }, func(key, _ []byte) error {
		tid := codec.Tid(key).Clone()
		if err := q.r.Mem.Grow(tid.Size()); err != nil {
			return err
		}
		stmt.Rows, held = append(stmt.Rows, tid), held+tid.Size()
		return nil
	})
	if err != nil {
		return err
	}
	for i, n := range fk.Columns {
		if a.event(action) == catalog.TriggerDelete || !a.sets(fk, n) {
			continue
		}
		set := Assignment{Column: t.Column(n), Value: types.Null, Default: action == catalog.FKSetDefault}
		if action == catalog.FKCascade {
			key := a.updated[a.w.Table.MustOrdinal(fk.RefColumns[i])]
			if set.Value, err = fk.Types(i, t, a.w.Table).Cascaded(q.r.Eval.Settings, key); err != nil {
				return err
			}
		}
		stmt.Set = append(stmt.Set, set)
	}
	// The statement must see the locked rows, which may be newer than the snapshot.
	return q.r.NestAtNewest(func() error { return q.r.Host.RunAction(q.r.Eval, stmt) })
}
