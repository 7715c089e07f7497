package auth

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// ChangeLargeObject changes the owner, the privileges or the comment of the large object with the number n.
func ChangeLargeObject(x *change.Txn, n ast.ObjectName, edit func(*catalog.LargeObject) error) error {
	id, err := strconv.ParseUint(n.Name, 10, 32)
	if err != nil {
		return sqlstate.New(sqlstate.UndefinedObject, "large object %s does not exist", n.Name)
	}
	o, err := x.Catalog.LargeObjects().Get(x.Ctx, catalog.ID(id), kv.LockUpdate)
	if err != nil {
		return err
	}
	x.MarkAuthorized()
	if err := edit(o); err != nil {
		return err
	}
	return x.Catalog.LargeObjects().Put(x.Ctx, o)
}

// OwnLargeObject executes ALTER LARGE OBJECT ... OWNER TO.
func OwnLargeObject(x *change.Txn, stmt *ast.AlterOwner) error {
	return ChangeLargeObject(x, stmt.Object, func(o *catalog.LargeObject) error {
		role, err := x.Role(stmt.Owner)
		if err != nil {
			return err
		}
		if o.OwnerID() == role.ID {
			return nil // PostgreSQL checks no privileges then
		}
		if err := x.RequireNewOwner(o, role.ID); err != nil {
			return err
		}
		change.PassOn(&o.Header, role.ID)
		return nil
	})
}

// ownedLargeObjects returns the large objects of the current database that belong to a role.
func ownedLargeObjects(x *change.Txn, role catalog.ID) (owned []*catalog.LargeObject, err error) {
	return largeObjects(x, func(o *catalog.LargeObject) bool { return o.Owner == role })
}

// largeObjects returns the large objects of the current database for which f returns true.
func largeObjects(x *change.Txn, f func(*catalog.LargeObject) bool) (found []*catalog.LargeObject, err error) {
	err = x.Catalog.LargeObjects().All(x.Ctx, x.Catalog.Path.Database, func(o *catalog.LargeObject) error {
		if f(o) {
			found = append(found, o)
		}
		return nil
	})
	return found, err
}

// forgetLargeObjectGrants revokes the privileges of the roles on large objects.
func forgetLargeObjectGrants(x *change.Txn, roles []catalog.ID) error {
	list, err := largeObjects(x, func(o *catalog.LargeObject) bool {
		return slices.ContainsFunc(o.Grants, func(g catalog.Grant) bool { return slices.Contains(roles, g.Grantee) })
	})
	for _, o := range list {
		if o.Grants, err = without(o.Grants, o.OwnerID(), roles); err != nil {
			return err
		}
		if err = x.Catalog.LargeObjects().Put(x.Ctx, o); err != nil {
			return err
		}
	}
	return err
}
