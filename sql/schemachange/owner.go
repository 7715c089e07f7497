package schemachange

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func itoa(n int) string { return strconv.Itoa(n) }

// role returns the role that a name or a keyword such as CURRENT_USER stands for. PUBLIC is not a role.
func (x *statement) role(r ast.RoleSpec) (*catalog.Role, error) {
	id := x.s.UserID()
	switch r.Keyword {
	case "", "public":
		return x.coll.Role(x.ctx, r.Name+r.Keyword)
	case "session_user":
		id = x.s.SessionUserID()
	}
	if role, ok := x.coll.ByID(id).(*catalog.Role); ok {
		return role, nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "invalid role OID: %d", id)
}

func (x *statement) setOwner(id catalog.ID, owner ast.RoleSpec) error {
	role, err := x.role(owner)
	if err != nil {
		return err
	}
	if d := x.coll.Object(x.ctx, id); catalog.IsExtensionObject(id) && d != nil {
		if d.Head().Owner == role.ID {
			return nil // the owner stays the same
		}
		if err := x.requireOwner(d); err != nil {
			return err
		}
	}
	d, err := x.lock(id)
	if err != nil {
		return err
	}
	if err := x.requireNewOwner(d, role.ID); err != nil {
		return err
	}
	if d.DescKind() == catalog.KindEventTrigger && !x.coll.IsSuperuser(role.ID) {
		return denied("permission denied to change owner of event trigger %q", d.Head().Name).(*sqlstate.Error).
			WithHint("The owner of an event trigger must be a superuser.")
	}
	if err := x.passOnSubscription(d, role.ID); err != nil {
		return err
	}
	passOn(d.Head(), role.ID)
	return x.coll.Put(x.ctx, d)
}

// grantsOwner returns the owner of the objects to which the grants in a descriptor apply. The grants of an extension apply to its
// functions. These always belong to root.
func grantsOwner(d catalog.Descriptor) catalog.ID {
	if d.DescKind() == catalog.KindExtension {
		return catalog.RoleRoot
	}
	return d.Head().OwnerID()
}

// passOn changes the owner of an object. All privileges that the old owner has or has granted pass to the new one.
func passOn(h *catalog.Header, owner catalog.ID) {
	old := h.OwnerID()
	h.Owner = owner
	if old == owner {
		return
	}
	replace := func(id catalog.ID) catalog.ID {
		if id == old {
			return owner
		}
		return id
	}
	var merged []catalog.Grant
	for _, g := range h.Grants {
		g.Grantee, g.Grantor = replace(g.Grantee), replace(g.Grantor)
		i := slices.IndexFunc(merged, func(m catalog.Grant) bool {
			return m.Grantee == g.Grantee && m.Grantor == g.Grantor && m.Column == g.Column
		})
		if i < 0 {
			merged = append(merged, g)
			continue
		}
		merged[i].Privileges |= g.Privileges
		merged[i].GrantOption |= g.GrantOption
	}
	h.Grants = merged
}

// passOnSequences changes the owner of the sequences that belong to a table's columns.
func (x *statement) passOnSequences(table, owner catalog.ID) error {
	return x.changeOwnedSequences(table, func(seq *catalog.Sequence) { passOn(&seq.Header, owner) })
}

// changeOwnedSequences calls change for the sequences that belong to a table's columns, and writes them.
func (x *statement) changeOwnedSequences(table catalog.ID, change func(*catalog.Sequence)) error {
	var owned []catalog.ID
	x.coll.All(func(d catalog.Descriptor) bool {
		if q, ok := d.(*catalog.Sequence); ok && q.OwnedBy.Table == table {
			owned = append(owned, q.ID)
		}
		return true
	})
	for _, id := range owned {
		d, err := x.lock(id)
		if err != nil {
			return err
		}
		change(d.(*catalog.Sequence))
		if err := x.coll.Put(x.ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// mutable returns a copy of a descriptor for modification. It acquires a schema lock for tables, and returns an error if the
// object no longer exists.
func (x *statement) mutable(id catalog.ID) (catalog.Descriptor, error) {
	if _, ok := x.coll.ByID(id).(*catalog.Table); ok {
		return x.mutableTable(id)
	}
	return x.lock(id)
}

// lock is like mutable, but without the schema lock. It is sufficient for changes that do not affect running transactions, such
// as comments and privileges.
func (x *statement) lock(id catalog.ID) (catalog.Descriptor, error) {
	if e := x.coll.ExtensionOf(x.ctx, id); e != nil && catalog.IsExtensionObject(id) {
		return nil, x.errUnchangeable(e, e.Object(id))
	}
	d, err := x.coll.Mutable(x.ctx, id)
	if err == nil && d == nil {
		return nil, errNoObject(id)
	}
	return d, err
}

// REASSIGN OWNED and DROP OWNED affect the objects of the current database and, where applicable, databases themselves.

// eachOwned calls f for every object that a role owns in this database.
func (x *statement) eachOwned(role catalog.ID, f func(d catalog.Descriptor)) {
	for d := range x.coll.All {
		h := d.Head()
		if h.Owner == role && (h.Database == x.coll.Path.Database || d.DescKind() == catalog.KindDatabase) {
			f(d)
		}
	}
}

func (x *statement) reassignOwned(stmt *ast.ReassignOwned) error {
	from, err := x.roleIDs(stmt.From)
	if err != nil {
		return err
	}
	to, err := x.roleIDs([]ast.RoleSpec{stmt.To})
	if err != nil {
		return err
	}
	for _, role := range append(from, to...) {
		if !x.coll.HasRightsOf(x.s.UserID(), role) {
			return denied("permission denied to reassign objects")
		}
	}
	x.authorized = true
	for _, role := range from {
		if role < catalog.FirstUserID {
			return sqlstate.New(sqlstate.DependentObjectsStillExist,
				"cannot reassign ownership of objects owned by role %s because they are required by the database system", x.roleName(role))
		}
		var ids []catalog.ID
		x.eachOwned(role, func(d catalog.Descriptor) { ids = append(ids, d.Head().ID) })
		for _, id := range ids {
			d, err := x.lock(id)
			if err != nil {
				return err
			}
			if err := x.requireReassign(d, to[0]); err != nil {
				return err
			}
			if err := x.passOnSubscription(d, to[0]); err != nil {
				return err
			}
			if grantsOwner(d) == role {
				passOn(d.Head(), to[0])
			} else {
				d.Head().Owner = to[0]
			}
			if err := x.coll.Put(x.ctx, d); err != nil {
				return err
			}
		}
		objects, err := x.ownedLargeObjects(role)
		if err != nil {
			return err
		}
		for _, o := range objects {
			passOn(&o.Header, to[0])
			if err := x.coll.PutLargeObject(x.ctx, o); err != nil {
				return err
			}
		}
	}
	return nil
}

// requireReassign returns an error if REASSIGN OWNED may not give an object to a role. As in PostgreSQL, the new owner needs no
// privileges on the schema of a relation or type.
func (x *statement) requireReassign(d catalog.Descriptor, owner catalog.ID) error {
	switch d.DescKind() {
	case catalog.KindSchema, catalog.KindFunction, catalog.KindPublication:
		if d.Head().OwnerID() != owner && !x.superuser() {
			return x.requireCreateFor(d, owner)
		}
	}
	return nil
}

func (x *statement) dropOwned(stmt *ast.DropOwned) error {
	roles, err := x.roleIDs(stmt.Roles)
	if err != nil {
		return err
	}
	for _, role := range roles {
		if !x.coll.HasRightsOf(x.s.UserID(), role) {
			return denied("permission denied to drop objects")
		}
	}
	x.authorized = true
	d := x.newDropper()
	var owned []catalog.Descriptor
	for _, role := range roles {
		if role < catalog.FirstUserID {
			return sqlstate.New(sqlstate.DependentObjectsStillExist,
				"cannot drop objects owned by role %s because they are required by the database system", x.roleName(role))
		}
		x.eachOwned(role, func(o catalog.Descriptor) {
			if o.DescKind() != catalog.KindDatabase && o.DescKind() != catalog.KindSubscription {
				d.target(o)
				owned = append(owned, o)
			}
		})
	}
	if err := d.close(); err != nil {
		return err
	}
	name := ""
	if len(owned) == 1 {
		name = x.describe(owned[0])
	}
	if err := d.run(stmt.Cascade, name); err != nil {
		return err
	}
	for _, role := range roles {
		objects, err := x.ownedLargeObjects(role)
		if err != nil {
			return err
		}
		for _, o := range objects {
			if err := x.coll.RemoveLargeObject(x.ctx, o); err != nil {
				return err
			}
		}
	}
	if err := x.forgetLargeObjectGrants(roles); err != nil {
		return err
	}
	return x.forgetGrants(roles)
}

// forgetGrants revokes all privileges of the roles on databases and on objects of this database. If the roles have granted these
// privileges to others, it revokes those grants too. It also removes the roles from default privileges and policies.
func (x *statement) forgetGrants(roles []catalog.ID) error {
	concerned := func(id catalog.ID) bool { return slices.Contains(roles, id) }
	var ids []catalog.ID
	for d := range x.coll.All {
		h := d.Head()
		if h.Database != 0 && h.Database != x.coll.Path.Database {
			continue
		}
		t, isTable := d.(*catalog.Table)
		if isTable && slices.ContainsFunc(t.Policies, func(p catalog.Policy) bool { return isFor(&p, roles) }) ||
			slices.ContainsFunc(h.Grants, func(g catalog.Grant) bool { return concerned(g.Grantee) }) ||
			slices.ContainsFunc(catalog.DefaultsOf(d), func(g catalog.DefaultGrants) bool {
				return concerned(g.Role) || slices.ContainsFunc(g.Grants, func(g catalog.Grant) bool { return concerned(g.Grantee) })
			}) {
			ids = append(ids, h.ID)
		}
	}
	for _, id := range ids {
		d, err := x.lock(id)
		if err != nil {
			return err
		}
		h := d.Head()
		if h.Grants, err = without(h.Grants, grantsOwner(d), roles); err != nil {
			return err
		}
		defaults := slices.DeleteFunc(catalog.DefaultsOf(d), func(g catalog.DefaultGrants) bool { return concerned(g.Role) })
		for i := range defaults {
			if defaults[i].Grants, err = without(defaults[i].Grants, defaults[i].Role, roles); err != nil {
				return err
			}
		}
		catalog.SetDefaults(d, distinctDefaults(d, defaults))
		if t, ok := d.(*catalog.Table); ok {
			withoutRoles(t, roles)
		}
		if err := x.coll.Put(x.ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// without returns the grants that remain after all privileges of the roles have been revoked.
func without(grants []catalog.Grant, owner catalog.ID, roles []catalog.ID) ([]catalog.Grant, error) {
	for _, g := range slices.Clone(grants) {
		if g.Grantee == owner || !slices.Contains(roles, g.Grantee) {
			continue
		}
		l := grantList{grants: grants, owner: owner, column: g.Column, cascade: true}
		if err := l.revoke(g.Grantor, g.Grantee, g.Privileges, false); err != nil {
			return nil, err
		}
		l.tidy()
		grants = l.grants
	}
	return grants, nil
}
