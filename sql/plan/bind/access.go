package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
)

// columnOfView identifies a column of a view, and the use of that view.
type columnOfView struct {
	access *plan.Access
	num    catalog.AttNum
}

// showsAs records that the statement's column id is column num of a view. A statement that writes through nested views has
// several views for one column.
func (b *binder) showsAs(id plan.ColID, access *plan.Access, num catalog.AttNum) {
	if access == nil {
		return
	}
	if b.viewColumns == nil {
		b.viewColumns = map[plan.ColID][]columnOfView{}
	}
	if c := (columnOfView{access, num}); !slices.Contains(b.viewColumns[id], c) {
		b.viewColumns[id] = append(b.viewColumns[id], c)
	}
}

// access records that the statement uses a relation. It returns nil if privileges are not checked.
func (b *binder) access(rel catalog.Relation, privileges uint32) *plan.Access {
	if b.pc.Auth.Skips(Privileges) {
		return nil
	}
	a := &plan.Access{Rel: rel, Privileges: privileges, Role: b.role, Direct: b.viewDepth == 0, Nested: b.level != nil && b.level.parent != nil}
	b.accesses = append(b.accesses, a)
	return a
}

// selects records that an expression of the user reads a column. Expressions of the schema, such as checks and defaults, may read
// any column.
func (b *binder) selects(id plan.ColID) {
	if b.pc.Auth.Skips(Privileges) || b.trusted && (b.guarding == nil || b.md.Columns[id].Rel == b.guarding.rel) {
		return // a policy may read its own row, but its subqueries need privileges
	}
	for _, v := range b.viewColumns[id] {
		v.access.Selects(v.num, b.inRow)
	}
	if c := &b.md.Columns[id]; c.Rel != nil && c.Rel.Access != nil {
		switch {
		case c.Ord >= 0:
			c.Rel.Access.Selects(c.Rel.Source.Cols()[c.Ord].Num, b.inRow)
		case c.Ord > plan.RowKeyOrd: // a system column, whose ordinal is its number
			c.Rel.Access.Selects(catalog.AttNum(c.Ord), b.inRow)
		}
	}
}

// checkAccesses checks the privileges for all relations that the statement uses.
func (b *binder) checkAccesses() error {
	if err := missingPrivilege(&b.pc.Auth, b.accesses); err != nil {
		return err
	}
	// A view with such a locking clause can be defined, but not read.
	if !b.pc.Auth.Skips(Privileges) && !b.storing() && b.unlockableRel != nil {
		return b.unlockableRel
	}
	return nil
}

// missingPrivilege returns the error for a relation that lacks a privilege, or nil. If there are several, it chooses as PostgreSQL
// does: first a view, then a table of the main query, and then one of a subquery.
func missingPrivilege(auth *Authorizer, accesses []*plan.Access) (first error) {
	const view, inMainQuery, inSubquery = 0, 1, 2
	rank := view
	for _, a := range accesses {
		own := inSubquery
		if _, isView := a.Rel.(*catalog.View); isView {
			own = view
		} else if a.Direct && !a.Nested {
			own = inMainQuery
		}
		if first != nil && own >= rank {
			continue
		}
		if err := auth.Privileges(a); err != nil {
			first, rank = err, own
		}
	}
	return first
}
