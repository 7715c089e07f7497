package clone

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Rules, views, the actions of foreign keys and SECURITY DEFINER functions run with the rights of their owners. If the fallback
// owner of a copy replaces an owner, the former owner's code would get the fallback owner's rights, which are often those of a
// superuser. This file ensures that no other role can make such code run.

// disarm changes a clone of an object whose owner the fallback owner replaces.
func (m *foreignCopy) disarm(d catalog.Descriptor) {
	switch d := d.(type) {
	case *catalog.Function:
		if d.SecurityDefiner {
			d.SecurityDefiner = false
			m.x.Notice(sqlstate.SuccessfulCompletion, "%s is no longer SECURITY DEFINER, because it has a new owner", named(d))
		}
	case *catalog.View:
		m.disarmRelation(d, &d.Rules)
	case *catalog.Table:
		m.disarmRelation(d, &d.Rules)
		for i := range d.ForeignKeys {
			if ref := m.catalog.ByID(d.ForeignKeys[i].RefTable); ref == nil || !m.missing[ref.Head().Owner] {
				m.disarmForeignKey(d, &d.ForeignKeys[i])
			}
		}
		isCode := func(id catalog.ID) bool { return change.IsCode(m.catalog.ByID(id)) }
		if d.Materialized() || slices.ContainsFunc(catalog.References(&d.Indexes), isCode) {
			m.x.Notice(sqlstate.SuccessfulCompletion, "%s has code that REINDEX or REFRESH runs with the rights of role %q", named(d), m.x.RoleName(m.fallbackOwner))
		}
	}
}

// disarmRelation removes the rules of a table or view, and the privileges of other roles than its owner.
func (m *foreignCopy) disarmRelation(d catalog.Descriptor, rules *[]catalog.Rule) {
	for _, r := range *rules {
		m.x.Notice(sqlstate.SuccessfulCompletion, "rule %q of %s is left out, because it would run with the rights of the new owner", r.Name, named(d))
	}
	*rules = nil
	h := d.Head()
	if slices.ContainsFunc(h.Grants, func(g catalog.Grant) bool { return m.roleFor(g.Grantee) != m.fallbackOwner }) {
		h.Grants = nil
		m.x.Notice(sqlstate.SuccessfulCompletion, "the privileges of other roles on %s are left out, because it has a new owner", named(d))
	}
}

// disarmForeignKey removes the actions of a foreign key of t. They would run the triggers and expressions of t as its new owner.
func (m *foreignCopy) disarmForeignKey(t *catalog.Table, fk *catalog.ForeignKey) {
	if !fk.OnUpdate.Changes() && !fk.OnDelete.Changes() {
		return
	}
	fk.OnUpdate, fk.OnDelete, fk.SetColumns = catalog.FKNoAction, catalog.FKNoAction, nil
	m.x.Notice(sqlstate.SuccessfulCompletion, "the actions of foreign key %q of table %q are left out, because they would run with the rights of the new owner", fk.Name, t.Name)
}
