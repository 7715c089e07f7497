package schemachange

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A statement on a table also changes its partitions and the tables that inherit from it. A statement on a composite type changes
// its typed tables. These children can have other owners, and their code runs with their owners' rights. So the role needs the same
// right on each child that the statement changes as on the object that it names. requireChild is the only place that checks this.
//
// As in PostgreSQL, a statement needs no right on a child to remove the child, its rows, or its part of a dropped index or trigger.
// These are consequences of DROP, TRUNCATE and DETACH.

// childRight returns an error if the role may not change a child.
type childRight func(catalog.Descriptor) error

// requireChild returns an error if the statement must not recurse to a child. Callers use it before they lock the child.
func (x *statement) requireChild(t *catalog.Table, right childRight) error {
	for _, parent := range x.coll.ParentsOf(t) {
		if x.coll.IsOrInherits(parent.ID, t.ID) {
			return catalog.CircularInheritance(&t.Header, &parent.Header) // committed by an earlier release
		}
	}
	return right(t)
}

// child returns a child that the statement is about to change, after requireChild has accepted it.
func (x *statement) child(id catalog.ID, right childRight) (*catalog.Table, error) {
	t := x.coll.Table(id)
	if t == nil {
		return nil, errUnreadableChild(id)
	}
	return t, x.requireChild(t, right)
}

func errUnreadableChild(id catalog.ID) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the child table with OID %d cannot be read", id)
}

// recursion passes the actions of ALTER TABLE to a child.
type recursion struct {
	x    *statement
	stmt *ast.AlterTable
	// before is the table of stmt as it was before the statement.
	before *catalog.Table
	// partitioned is the child's parent if the child is a partition. It is nil if the child inherits.
	partitioned *catalog.Table
	child       *catalog.Table
}

// actionsFor returns the actions for a child that correspond to actions on its ancestor.
func (r *recursion) actionsFor(child catalog.ID, actions []*ast.AlterAction) (own []*ast.AlterAction, err error) {
	for _, act := range actions {
		r.child = r.x.coll.Table(child) // an earlier action may have changed it
		adapted := *act
		if applies, err := alterActions[act.Kind].recurse(r, &adapted); err != nil {
			return nil, err
		} else if applies {
			own = append(own, &adapted)
		}
	}
	return own, nil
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
	return r.x.nowOwn(r.child.ID, mark)
}

// alterChild executes actions of ALTER TABLE on a child.
func (x *statement) alterChild(stmt *ast.AlterTable, id catalog.ID) error {
	if _, err := x.child(id, x.requireOwner); err != nil {
		return err
	}
	return x.alterLocked(stmt, id)
}

// requireChildren calls requireChild for a list of tables. The role must own them.
func (x *statement) requireChildren(tables []*catalog.Table) error {
	for _, t := range tables {
		if err := x.requireChild(t, x.requireOwner); err != nil {
			return err
		}
	}
	return nil
}

// lockFamily returns a table and its descendants, all of which the statement changes. It locks their descriptors, so they get no
// further children.
func (x *statement) lockFamily(id catalog.ID) ([]*catalog.Table, error) {
	return x.lockFound(func() ([]*catalog.Table, error) {
		t := x.coll.Table(id)
		if t == nil {
			return nil, errNoTable(id)
		}
		family := x.coll.WithChildren(t)
		return family, x.requireChildren(family[1:])
	})
}

func errNoTable(id catalog.ID) error {
	return sqlstate.New(sqlstate.UndefinedTable, "relation with OID %d does not exist", id)
}
