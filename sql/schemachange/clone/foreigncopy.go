package clone

import (
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/auth"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// foreignCopy is a copy from an origin whose catalog is not the present one. The roles of its objects may be missing, or have
// other IDs.
type foreignCopy struct {
	*objectCopy
	origin  Origin
	catalog *catalog.Snapshot
	// past means that the origin is the past of this cluster, so equal IDs mean the same object.
	past bool
	// fallbackOwner is the role that gets the objects of missing roles. If it is 0, such objects are an error.
	fallbackOwner catalog.ID
	// missing are the roles of the origin that this cluster lacks. Those that own objects are also in ids, which maps them to
	// fallbackOwner.
	missing map[catalog.ID]bool
	// reported are the missing roles whose lost privileges the client knows of.
	reported map[catalog.ID]bool
}

// copyForeign reads the catalog of an origin, and calls fn with a copy from it.
func copyForeign(x *change.Txn, from Origin, fn func(*foreignCopy) error) error {
	// Other nodes may have created objects that this node's catalog snapshot does not have.
	if err := x.Node.Config.Source.Sync(x.Ctx); err != nil {
		return err
	}
	memory := x.Node.Config.Memory()
	defer memory.Close()
	snapshot, err := catalogOf(x.Ctx, from, memory)
	if err != nil {
		return err
	}
	return fn(&foreignCopy{objectCopy: newCopy(x, catalog.NewDetached(x.Node.Config.Source, snapshot, 0)),
		origin: from, catalog: snapshot, missing: map[catalog.ID]bool{}, reported: map[catalog.ID]bool{}})
}

// copyOf returns the copy of an object.
func (c *objectCopy) copyOf(id catalog.ID) catalog.Descriptor {
	return c.copies[slices.IndexFunc(c.objects, func(d catalog.Descriptor) bool { return d.Head().ID == id })]
}

// nameOf returns the name of an object of the origin.
func (m *foreignCopy) nameOf(id catalog.ID) string {
	if d := m.catalog.ByID(id); d != nil {
		return d.Head().Name
	}
	return m.x.Catalog.SchemaName(id) // a built-in schema
}

// named describes an object for messages, without the need for its catalog.
func named(d catalog.Descriptor) string { return catalog.KindName(d) + ` "` + d.Head().Name + `"` }

// hasRole reports whether a role of the origin has a counterpart, and adds it to ids. The roles of a backup are found by name.
func (m *foreignCopy) hasRole(id catalog.ID) bool {
	if _, ok := m.ids[id]; ok || id < catalog.FirstUserID {
		return true
	}
	if m.missing[id] {
		return false
	}
	if m.past {
		if m.x.Catalog.ByID(id) != nil {
			m.ids[id] = id
		}
	} else {
		name := m.nameOf(id)
		for d := range m.x.Catalog.All {
			if r, ok := d.(*catalog.Role); ok && r.Name == name {
				m.ids[id] = r.ID
			}
		}
	}
	_, ok := m.ids[id]
	return ok
}

// roleFor returns the counterpart of a role for which hasRole is true.
func (m *foreignCopy) roleFor(id catalog.ID) catalog.ID {
	if to, ok := m.ids[id]; ok {
		return to
	}
	return id
}

// lacksRole reports whether this cluster lacks a role of the origin, even if the fallback owner stands in for it.
func (m *foreignCopy) lacksRole(id catalog.ID) bool { return !m.hasRole(id) || m.missing[id] }

// keepsRole reports whether the privileges and policies of a role stay on an object with the given owner. The fallback owner
// stands in for a missing role only on the objects of this role. keepsRole tells the client once about each other role.
func (m *foreignCopy) keepsRole(id, owner catalog.ID) bool {
	if id == owner || !m.lacksRole(id) {
		return true
	}
	if !m.reported[id] {
		m.missing[id], m.reported[id] = true, true
		m.x.Notice(sqlstate.SuccessfulCompletion, "role %q does not exist; its privileges and policies are left out", m.nameOf(id))
	}
	return false
}

func (m *foreignCopy) errNoRole(id catalog.ID, user catalog.Descriptor) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", m.nameOf(id)).WithDetail("The %s needs it.", named(user))
}

// adoptOwner makes sure that the owner of an object has a counterpart.
func (m *foreignCopy) adoptOwner(d catalog.Descriptor) error {
	owner := d.Head().Owner
	switch {
	case m.hasRole(owner):
	case m.fallbackOwner == 0:
		return m.errNoRole(owner, d).WithHint("Create the role, or name another one with the option owner.")
	default:
		m.ids[owner], m.missing[owner] = m.fallbackOwner, true
		m.x.Notice(sqlstate.SuccessfulCompletion, "role %q does not exist; role %q gets its objects", m.nameOf(owner), m.x.RoleName(m.fallbackOwner))
	}
	return nil
}

// adoptRoles replaces the objects by clones that refer only to roles with counterparts. These roles cannot be dropped afterwards.
func (m *foreignCopy) adoptRoles() error {
	for i, d := range m.objects {
		if u, ok := d.(*catalog.Unreadable); ok {
			return u.Err()
		}
		if err := m.adoptOwner(d); err != nil {
			return err
		}
		m.objects[i] = catalog.Clone(d)
	}
	for _, d := range m.objects {
		h := d.Head()
		h.Grants = m.adoptGrants(h.Grants, auth.GrantsOwner(d))
		if m.missing[h.Owner] {
			m.disarm(d)
		}
		defaults := slices.DeleteFunc(catalog.DefaultsOf(d), func(g catalog.DefaultGrants) bool { return !m.keepsRole(g.Role, 0) })
		for i := range defaults {
			defaults[i].Grants = m.adoptGrants(defaults[i].Grants, defaults[i].Role)
		}
		catalog.SetDefaults(d, defaults)
		if t, ok := d.(*catalog.Table); ok {
			m.adoptPolicies(t)
		}
	}
	return m.lockRoles()
}

// lockRoles keeps others from dropping the counterparts of roles that have been found so far.
func (m *foreignCopy) lockRoles() error {
	for from, to := range m.ids {
		if _, isRole := m.catalog.ByID(from).(*catalog.Role); isRole && to >= catalog.FirstUserID {
			if ok, err := m.x.Catalog.LockShared(m.x.Ctx, to); err != nil {
				return err
			} else if !ok {
				return sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", m.nameOf(from))
			}
		}
	}
	return nil
}

// adoptGrants removes the grants of missing roles from a list, and joins those of roles with the same counterpart.
func (m *foreignCopy) adoptGrants(list []catalog.Grant, owner catalog.ID) (kept []catalog.Grant) {
	whole := func(g catalog.Grant) bool { return g.Column == 0 }
	for _, g := range list {
		if !m.keepsRole(g.Grantee, owner) || !m.keepsRole(g.Grantor, owner) {
			continue
		}
		i := slices.IndexFunc(kept, func(k catalog.Grant) bool {
			return k.Column == g.Column && m.roleFor(k.Grantee) == m.roleFor(g.Grantee) && m.roleFor(k.Grantor) == m.roleFor(g.Grantor)
		})
		if i < 0 {
			kept = append(kept, g)
		} else {
			kept[i].Privileges |= g.Privileges
			kept[i].GrantOption |= g.GrantOption
		}
	}
	if slices.ContainsFunc(list, whole) && !slices.ContainsFunc(kept, whole) {
		kept = append(kept, catalog.Grant{Grantee: owner, Grantor: owner}) // an empty list would mean the built-in privileges
	}
	return kept
}

// adoptPolicies removes missing roles from the policies of a table, and the policies that applied only to them.
func (m *foreignCopy) adoptPolicies(t *catalog.Table) {
	var kept []catalog.Policy
	for _, p := range t.Policies {
		public := len(p.Roles) == 0
		p.Roles = slices.DeleteFunc(p.Roles, func(id catalog.ID) bool { return !m.keepsRole(id, t.Owner) })
		if public || len(p.Roles) > 0 {
			kept = append(kept, p)
		}
	}
	t.Policies = kept
}

// noteOIDs tells the client about the columns whose values name objects by OID. Only the copied objects have new OIDs.
func (m *foreignCopy) noteOIDs() {
	for from, to := range m.eachTable {
		for _, c := range from.Live {
			if c.Type.ContainsFunc((*types.T).IsReg) {
				m.x.Notice(sqlstate.SuccessfulCompletion, "column %q of table %q keeps the old OID wherever it names an object that is not restored with it", c.Name, to.Name)
			}
		}
	}
}

// originCatalog returns the catalog of the origin, with the objects of all its databases.
func (m *foreignCopy) originCatalog() *catalog.Collection {
	return catalog.NewDetached(m.x.Node.Config.Source, m.catalog, 0)
}

// copyDictionaryFiles stores the files of the copied dictionaries in this cluster.
func (m *foreignCopy) copyDictionaryFiles() error {
	x := m.x
	for _, o := range m.objects {
		d, ok := o.(*catalog.TextSearchDict)
		for i := 0; ok && i < len(d.Files); i++ {
			text, err := d.Files[i].Read(func(span keys.Span, row func(key, value []byte) error) error { return m.origin.Scan(x.Ctx, span, row) })
			if err != nil {
				return err
			}
			if err := d.Files[i].Store(x.Ctx, x.Node.Config.DB, text); err != nil {
				return err
			}
		}
	}
	return nil
}
