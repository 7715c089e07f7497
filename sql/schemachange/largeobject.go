package schemachange

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// changeLargeObject changes the owner, the privileges or the comment of the large object with the number n.
func (x *statement) changeLargeObject(n ast.ObjectName, change func(*catalog.LargeObject) error) error {
	id, err := strconv.ParseUint(n.Name, 10, 32)
	if err != nil {
		return sqlstate.New(sqlstate.UndefinedObject, "large object %s does not exist", n.Name)
	}
	o, err := x.coll.LargeObject(x.ctx, catalog.ID(id), kv.LockUpdate)
	if err != nil {
		return err
	}
	x.authorized = true
	if err := change(o); err != nil {
		return err
	}
	return x.coll.PutLargeObject(x.ctx, o)
}

// ownLargeObject executes ALTER LARGE OBJECT ... OWNER TO.
func (x *statement) ownLargeObject(stmt *ast.AlterOwner) error {
	return x.changeLargeObject(stmt.Object, func(o *catalog.LargeObject) error {
		role, err := x.role(stmt.Owner)
		if err != nil {
			return err
		}
		if o.OwnerID() == role.ID {
			return nil // PostgreSQL checks no privileges then
		}
		if err := x.requireNewOwner(o, role.ID); err != nil {
			return err
		}
		passOn(&o.Header, role.ID)
		return nil
	})
}

// ownedLargeObjects returns the large objects of the current database that belong to a role.
func (x *statement) ownedLargeObjects(role catalog.ID) (owned []*catalog.LargeObject, err error) {
	return x.largeObjects(func(o *catalog.LargeObject) bool { return o.Owner == role })
}

// largeObjects returns the large objects of the current database for which f returns true.
func (x *statement) largeObjects(f func(*catalog.LargeObject) bool) (found []*catalog.LargeObject, err error) {
	return found, x.coll.LargeObjects(x.ctx, x.coll.Path.Database, func(o *catalog.LargeObject) error {
		if f(o) {
			found = append(found, o)
		}
		return nil
	})
}

// forgetLargeObjectGrants revokes the privileges of the roles on large objects.
func (x *statement) forgetLargeObjectGrants(roles []catalog.ID) error {
	list, err := x.largeObjects(func(o *catalog.LargeObject) bool {
		return slices.ContainsFunc(o.Grants, func(g catalog.Grant) bool { return slices.Contains(roles, g.Grantee) })
	})
	for _, o := range list {
		if o.Grants, err = without(o.Grants, o.OwnerID(), roles); err != nil {
			return err
		}
		if err = x.coll.PutLargeObject(x.ctx, o); err != nil {
			return err
		}
	}
	return err
}
