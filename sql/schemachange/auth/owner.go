package auth

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/view"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// GrantsOwner returns the owner of the objects to which the grants in a descriptor apply. The grants of an extension apply to its
// functions. These always belong to root.
func GrantsOwner(d catalog.Descriptor) catalog.ID {
	if d.DescKind() == catalog.KindExtension {
		return catalog.RoleRoot
	}
	return d.Head().OwnerID()
}

// REASSIGN OWNED and DROP OWNED affect the objects of the current database and, where applicable, databases themselves.

// eachOwned calls f for every object that a role owns in this database.
func eachOwned(x *change.Txn, role catalog.ID, f func(d catalog.Descriptor)) {
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, role) {
		h := d.Head()
		if h.Owner == role && (h.Database == x.Catalog.Path.Database || d.DescKind() == catalog.KindDatabase) {
			f(d)
		}
	}
}

// requireRightsOf returns an error unless the user has the rights of all roles. action is for the message, and need for its detail.
func requireRightsOf(x *change.Txn, roles []catalog.ID, action, need string) error {
	for _, role := range roles {
		if !x.Catalog.Rights().HasRightsOf(x.Session.UserID(), role) {
			return change.Denied("permission denied to %s", action).WithDetail("Only roles with privileges of role \"%s\" may %s.", x.RoleName(role), need)
		}
	}
	return nil
}

// ReassignOwned runs REASSIGN OWNED.
func ReassignOwned(x *change.Txn, stmt *ast.ReassignOwned) error {
	from, err := x.RoleIDs(stmt.From)
	if err != nil {
		return err
	}
	to, err := x.RoleIDs([]ast.RoleSpec{stmt.To})
	if err != nil {
		return err
	}
	if err := requireRightsOf(x, from, "reassign objects", "reassign objects owned by it"); err != nil {
		return err
	}
	if err := requireRightsOf(x, to, "reassign objects", "reassign objects to it"); err != nil {
		return err
	}
	x.MarkAuthorized()
	for _, role := range from {
		if role < catalog.FirstUserID {
			return sqlstate.New(sqlstate.DependentObjectsStillExist,
				"cannot reassign ownership of objects owned by role %s because they are required by the database system", x.RoleName(role))
		}
		ids, err := lockOwned(x, role)
		if err != nil {
			return err
		}
		for _, id := range ids {
			d, err := x.Lock(id)
			if err != nil {
				return err
			}
			if err := requireReassign(x, d, to[0]); err != nil {
				return err
			}
			if err := x.PassOnSubscription(d, to[0]); err != nil {
				return err
			}
			if GrantsOwner(d) == role {
				change.PassOn(d.Head(), to[0])
			} else {
				d.Head().Owner = to[0]
			}
			if err := x.Catalog.Put(x.Ctx, d); err != nil {
				return err
			}
		}
		objects, err := ownedLargeObjects(x, role)
		if err != nil {
			return err
		}
		for _, o := range objects {
			if err := requireReassign(x, o, to[0]); err != nil {
				return err
			}
			change.PassOn(&o.Header, to[0])
			if err := x.Catalog.LargeObjects().Put(x.Ctx, o); err != nil {
				return err
			}
		}
	}
	return nil
}

// lockOwned locks the objects of a role, and returns their IDs. While it waits for a lock, another transaction may drop an object, give it
// away, or add a sequence to a table. So lockOwned searches again until it finds only locked objects. Each round locks at least one more.
func lockOwned(x *change.Txn, role catalog.ID) ([]catalog.ID, error) {
	locked := map[catalog.ID]bool{}
	for {
		var ids []catalog.ID
		eachOwned(x, role, func(d catalog.Descriptor) { ids = append(ids, d.Head().ID) })
		before := len(locked)
		for _, id := range ids {
			if locked[id] {
				continue
			}
			if _, err := x.Catalog.Mutable(x.Ctx, id); err != nil {
				return nil, err
			}
			locked[id] = true
		}
		if len(locked) == before {
			return ids, nil
		}
		if err := x.Node.Config.Source.RefreshIfBehind(x.Ctx); err != nil {
			return nil, err
		}
	}
}

// requireReassign returns an error if REASSIGN OWNED may not give an object to a role. As in PostgreSQL, relations and types need
// no further privileges.
func requireReassign(x *change.Txn, d catalog.Descriptor, owner catalog.ID) error {
	switch d.DescKind() {
	case catalog.KindTable, catalog.KindView, catalog.KindSequence, catalog.KindType:
		return nil
	}
	return x.RequireNewOwner(d, owner)
}

// DropOwned runs DROP OWNED.
func DropOwned(x *change.Txn, stmt *ast.DropOwned) error {
	roles, err := x.RoleIDs(stmt.Roles)
	if err != nil {
		return err
	}
	if err := requireRightsOf(x, roles, "drop objects", "drop objects owned by it"); err != nil {
		return err
	}
	x.MarkAuthorized()
	d := x.NewDropper()
	var owned []catalog.Descriptor
	for _, role := range roles {
		if role < catalog.FirstUserID {
			return sqlstate.New(sqlstate.DependentObjectsStillExist,
				"cannot drop objects owned by role %s because they are required by the database system", x.RoleName(role))
		}
		eachOwned(x, role, func(o catalog.Descriptor) {
			if o.DescKind() != catalog.KindDatabase && o.DescKind() != catalog.KindSubscription {
				d.Target(o)
				owned = append(owned, o)
			}
		})
	}
	if err := d.FindDependents(); err != nil {
		return err
	}
	name := ""
	if len(owned) == 1 {
		name = x.Describe(owned[0])
	}
	if err := d.Run(stmt.Cascade, name); err != nil {
		return err
	}
	for _, role := range roles {
		objects, err := ownedLargeObjects(x, role)
		if err != nil {
			return err
		}
		for _, o := range objects {
			if err := x.Catalog.LargeObjects().Remove(x.Ctx, o); err != nil {
				return err
			}
		}
	}
	if err := forgetLargeObjectGrants(x, roles); err != nil {
		return err
	}
	if err := removeMemberships(x, roles, func(g roleGrant) bool { return slices.Contains(roles, g.Grantor) }); err != nil {
		return err
	}
	return forgetGrants(x, roles)
}

// forgetGrants revokes all privileges of the roles on databases and on objects of this database. If the roles have granted these
// privileges to others, it revokes those grants too. It also removes the roles from default privileges and policies.
func forgetGrants(x *change.Txn, roles []catalog.ID) error {
	concerned := func(id catalog.ID) bool { return slices.Contains(roles, id) }
	var ids []catalog.ID
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, roles...) {
		h := d.Head()
		if h.Database != 0 && h.Database != x.Catalog.Path.Database {
			continue
		}
		t, isTable := d.(*catalog.Table)
		if isTable && slices.ContainsFunc(t.Policies, func(p catalog.Policy) bool { return view.IsFor(&p, roles) }) ||
			slices.ContainsFunc(h.Grants, func(g catalog.Grant) bool { return concerned(g.Grantee) }) ||
			slices.ContainsFunc(catalog.DefaultsOf(d), func(g catalog.DefaultGrants) bool {
				return concerned(g.Role) || slices.ContainsFunc(g.Grants, func(g catalog.Grant) bool { return concerned(g.Grantee) })
			}) {
			ids = append(ids, h.ID)
		}
	}
	for _, id := range ids {
		d, err := x.Lock(id)
		if err != nil {
			return err
		}
		h := d.Head()
		if h.Grants, err = without(h.Grants, GrantsOwner(d), roles); err != nil {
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
			view.WithoutRoles(t, roles)
		}
		if err := putGrants(x, d); err != nil {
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
