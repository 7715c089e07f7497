package change

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A statement on a table also changes its partitions and the tables that inherit from it. A statement on a composite type changes
// its typed tables. These children can have other owners, and their code runs with their owners' rights. So the role needs the same
// right on each child that the statement changes as on the object that it names. RequireChild is the only place that checks this.
//
// As in PostgreSQL, a statement needs no right on a child to remove the child, its rows, or its part of a dropped index or trigger.
// These are consequences of DROP, TRUNCATE and DETACH.

// Descendants returns the tables that inherit from a table, each after all of its parents.
func (x *Txn) Descendants(id catalog.ID) []catalog.ID {
	var out []catalog.ID
	seen := map[catalog.ID]bool{}
	var visit func(id catalog.ID)
	visit = func(id catalog.ID) {
		if seen[id] {
			return
		}
		seen[id] = true
		if t := x.Catalog.Table(id); t != nil {
			for _, c := range slices.Backward(t.InheritedBy) {
				visit(c)
			}
		}
		out = append(out, id)
	}
	visit(id)
	slices.Reverse(out)
	return out[1:]
}

// EachLeaf calls fn for the tables that store the rows of t: t itself or its partitions, at any depth.
func (x *Txn) EachLeaf(t *catalog.Table, fn func(*catalog.Table) error) error {
	if !t.Partitioned() {
		return fn(t)
	}
	for _, p := range t.Partitioning.Partitions {
		c := x.Catalog.Table(p.Table)
		if c == nil {
			return ErrUnreadableChild(p.Table)
		}
		if err := x.EachLeaf(c, fn); err != nil {
			return err
		}
	}
	return nil
}

// Referencing returns the foreign keys that reference a table or one of its parents.
func (x *Txn) Referencing(t *catalog.Table) []catalog.InboundKey {
	out := slices.Clip(t.Inbound)
	for up := x.Catalog.Table(t.Parent); up != nil; up = x.Catalog.Table(up.Parent) {
		out = append(out, up.Inbound...)
	}
	return out
}

// ChildRight returns an error if the role may not change a child.
type ChildRight func(catalog.Descriptor) error

// RequireChild returns an error if the statement must not recurse to a child. Callers use it before they lock the child.
func (x *Txn) RequireChild(t *catalog.Table, right ChildRight) error {
	for _, parent := range x.Catalog.ParentsOf(t) {
		if x.Catalog.IsOrInherits(parent.ID, t.ID) {
			return catalog.CircularInheritance(&t.Header, &parent.Header) // committed by an earlier release
		}
	}
	return right(t)
}

// Child returns a child that the statement is about to change, after RequireChild has accepted it.
func (x *Txn) Child(id catalog.ID, right ChildRight) (*catalog.Table, error) {
	t := x.Catalog.Table(id)
	if t == nil {
		return nil, ErrUnreadableChild(id)
	}
	return t, x.RequireChild(t, right)
}

// ErrUnreadableChild is the error for a child table whose descriptor cannot be decoded.
func ErrUnreadableChild(id catalog.ID) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the child table with OID %d cannot be read", id)
}

// RequireChildren calls RequireChild for a list of tables. The role must own them.
func (x *Txn) RequireChildren(tables []*catalog.Table) error {
	for _, t := range tables {
		if err := x.RequireChild(t, x.RequireOwner); err != nil {
			return err
		}
	}
	return nil
}

// LockFamily returns a table and its descendants, all of which the statement changes. It locks their descriptors, so they get no
// further children.
func (x *Txn) LockFamily(id catalog.ID) ([]*catalog.Table, error) {
	return x.LockFound(func() ([]*catalog.Table, error) {
		t := x.Catalog.Table(id)
		if t == nil {
			return nil, ErrNoTable(id)
		}
		family := x.Catalog.WithChildren(t)
		return family, x.RequireChildren(family[1:])
	})
}

// ErrNoTable is the error for a table that was dropped concurrently.
func ErrNoTable(id catalog.ID) error {
	return sqlstate.New(sqlstate.UndefinedTable, "relation with OID %d does not exist", id)
}
