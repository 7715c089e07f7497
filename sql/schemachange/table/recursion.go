package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// recursion passes the actions of ALTER TABLE to a child. alterPartitions and alterDescendants choose the children.
type recursion struct {
	x    *change.Txn
	stmt *ast.AlterTable
	// before is the table of stmt as it was before the statement.
	before *catalog.Table
	// partitioned is the child's parent if the child is a partition. It is nil if the child inherits.
	partitioned *catalog.Table
	child       *catalog.Table
}

// alterChild executes the actions on a child that correspond to actions on its ancestor.
func (r *recursion) alterChild(id catalog.ID, actions []*ast.AlterAction) error {
	// A partition passes the actions on to its own partitions. The descendants of other tables are all visited by the caller.
	own := *r.stmt
	own.Actions, own.Only = nil, r.partitioned == nil
	for _, act := range actions {
		r.child = r.x.Catalog.Table(id) // an earlier action may have changed it
		if r.child == nil {
			return change.ErrUnreadableChild(id)
		}
		adapted := *act
		if applies, err := alterActions[act.Kind].recurse(r, &adapted); err != nil {
			return err
		} else if applies {
			own.Actions = append(own.Actions, &adapted)
		}
	}
	if len(own.Actions) == 0 {
		return nil
	}
	if _, err := r.x.Child(id, r.x.RequireOwner); err != nil {
		return err
	}
	return ApplyActions(r.x, &own, id, FromParent)
}

// toChildren is the recursion of an action that all children get unchanged.
func toChildren(r *recursion, _ *ast.AlterAction) (bool, error) { return !r.stmt.Only, nil }

// noRecursion is the recursion of an action that changes no child.
func noRecursion(*recursion, *ast.AlterAction) (bool, error) { return false, nil }

// disinherit calls mark, which makes a column or check the child's own. It does nothing for the children of children.
func (r *recursion) disinherit(mark func(*catalog.Table)) error {
	if !slices.Contains(r.child.InheritsFrom, r.before.ID) {
		return nil
	}
	if _, err := r.x.Child(r.child.ID, r.x.RequireOwner); err != nil {
		return err
	}
	return r.x.UpdateTable(r.child.ID, mark)
}
