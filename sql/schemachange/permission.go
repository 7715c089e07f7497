package schemachange

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A statement first checks the privileges on the objects that it names, so that a role without privileges cannot block a table
// with a schema lock. The consequences of a permitted change, such as CASCADE, require no privileges, as in PostgreSQL. If a
// statement has checked nothing, checkChanges returns an error for changes of objects that its role does not own.

// requireOwner returns an error if the role does not have the rights of the owner.
func (x *statement) requireOwner(d catalog.Descriptor) error {
	x.authorized = true
	if x.coll.Owns(x.s.UserID(), d.Head()) {
		return nil
	}
	return catalog.MustOwn(d)
}

// requireDropper is like requireOwner, but also accepts the owner of the schema, who may drop the objects in it.
func (x *statement) requireDropper(d catalog.Descriptor) error {
	if k, ok := d.(*catalog.Cast); ok {
		return x.requireCastOwner(x.coll.TypeByOID(types.OID(k.Source)), x.coll.TypeByOID(types.OID(k.Target)))
	}
	if sc, ok := x.coll.ByID(d.Head().Schema).(*catalog.Schema); ok && x.coll.Owns(x.s.UserID(), &sc.Header) {
		x.authorized = true
		return nil
	}
	return x.requireOwner(d)
}

// require returns an error if the role lacks a privilege on an object.
func (x *statement) require(d catalog.Descriptor, privilege uint32) error {
	return x.requireOf(x.s.UserID(), d, privilege)
}

func (x *statement) requireOf(role catalog.ID, d catalog.Descriptor, privilege uint32) error {
	x.authorized = true
	if have, _ := x.coll.Privileges(role, d); have&privilege == privilege {
		return nil
	}
	return catalog.PermissionDenied(d)
}

// usableType resolves the type of a new column or parameter. It returns an error if the role may not use the type.
func (x *statement) usableType(n *ast.TypeName) (*types.T, error) {
	if n.PctType {
		return x.columnType(n.Name)
	}
	t, err := bind.ResolveType(x.ctx, x.coll, n)
	if err != nil {
		return nil, err
	}
	return t, x.requireType(t)
}

// columnType returns the type for column%TYPE in the declaration of a function. The name has up to three parts, the last of which
// is the column.
func (x *statement) columnType(n ast.ObjectName) (*types.T, error) {
	rel, err := x.coll.ResolveRelation(x.ctx, catalog.Name{Schema: n.Catalog, Name: n.Schema})
	if err != nil {
		return nil, err
	}
	for _, c := range rel.Cols() {
		if c.Name != n.Name || c.Dropped || c.Hidden {
			continue
		}
		of := n.Schema + "." + n.Name
		if n.Catalog != "" {
			of = n.Catalog + "." + of
		}
		x.notice(sqlstate.SuccessfulCompletion, "type reference %s%%TYPE converted to %s", of, c.Type.Plain())
		return c.Type, x.requireType(c.Type)
	}
	return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", n.Name, rel.Head().Name)
}

// usableColumns is like usableType for the columns of a query's result.
func (x *statement) usableColumns(cols []catalog.Column) error {
	for _, c := range cols {
		if err := x.requireType(c.Type); err != nil {
			return err
		}
	}
	return nil
}

func (x *statement) requireType(t *types.T) error {
	id := catalog.ID(t.OID)
	d, ok := x.coll.ByID(id).(*catalog.Type)
	if !ok {
		d, ok = x.coll.Owner(id).(*catalog.Type) // the element type of an array, or the range type of a multirange
	}
	if ok {
		if have, _ := x.coll.Privileges(x.s.UserID(), d); have&catalog.PrivUsage == 0 {
			return denied("permission denied for type %s", x.coll.QualifiedName(x.ctx, &d.Header))
		}
	}
	return nil
}

// requireReferences returns an error if the role may not reference a table in a foreign key. It needs the privilege REFERENCES on
// the table or on each referenced column.
func (x *statement) requireReferences(t *catalog.Table, k *ast.TableConstraint) error {
	role := x.s.UserID()
	if have, _ := x.coll.Privileges(role, t); have&catalog.PrivReferences != 0 {
		return nil
	}
	var nums []catalog.AttNum
	for _, n := range k.References.Columns {
		if c, _, ok := t.ColumnByName(n.Text); ok {
			nums = append(nums, c.Num)
		}
	}
	if k.References.Columns == nil {
		for _, c := range t.Primary.Columns {
			nums = append(nums, c.Num)
		}
	}
	for _, num := range nums {
		if have, _ := x.coll.ColumnPrivileges(role, t, num); have&catalog.PrivReferences == 0 {
			return catalog.PermissionDenied(t)
		}
	}
	return nil
}

// requireMember returns an error if the user may not act as a role with SET ROLE.
func (x *statement) requireMember(role catalog.ID) error {
	if me := x.s.UserID(); x.coll.IsSuperuser(me) || x.coll.IsMember(me, role) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "must be member of role %q", x.roleName(role))
}

// requireNewOwner returns an error if an object may not be given to a role.
func (x *statement) requireNewOwner(d catalog.Descriptor, owner catalog.ID) error {
	if err := x.requireOwner(d); err != nil {
		return err
	}
	if x.coll.IsSuperuser(x.s.UserID()) || d.Head().OwnerID() == owner {
		return nil
	}
	if err := x.requireMember(owner); err != nil {
		return err
	}
	if d.DescKind() == catalog.KindDatabase {
		return x.requireCreateDB("change owner of database")
	}
	return x.requireCreateFor(d, owner)
}

// requireCreateFor returns an error if the new owner of an object may not create objects in its schema. For a schema, the user
// needs this privilege on the database, and the new owner does not.
func (x *statement) requireCreateFor(d catalog.Descriptor, owner catalog.ID) error {
	if p, ok := d.(*catalog.Publication); ok {
		return x.requirePublisher(p, owner)
	}
	container := x.container(d)
	if container == nil {
		return nil
	}
	if d.DescKind() == catalog.KindSchema {
		owner = x.s.UserID()
	}
	return x.requireOf(owner, container, catalog.PrivCreate)
}

// container returns the schema or database that contains an object, or nil for roles and databases.
func (x *statement) container(d catalog.Descriptor) catalog.Descriptor {
	h := d.Head()
	if d.DescKind() == catalog.KindSchema {
		return x.coll.ByID(h.Database)
	}
	if sc, ok := x.coll.ByID(h.Schema).(*catalog.Schema); ok {
		return sc
	}
	return nil
}

// requireCreateIn returns an error if the role may not create objects in a schema.
func (x *statement) requireCreateIn(schema catalog.ID) error {
	sc, ok := x.coll.ByID(schema).(*catalog.Schema)
	if !ok || schema == x.coll.Path.TempSchema {
		return nil
	}
	return x.require(sc, catalog.PrivCreate)
}

// requireCreateDB returns an error if the role may not create databases.
func (x *statement) requireCreateDB(what string) error {
	if me, ok := x.coll.ByID(x.s.UserID()).(*catalog.Role); ok && (me.Superuser || me.CreateDB) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to %s", what)
}

// requireIndexOwner is like requireOwner, but for an index, which belongs to the owner of its table.
func (x *statement) requireIndexOwner(t *catalog.Table, ix *catalog.Index) error {
	if x.requireOwner(t) == nil {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "must be owner of index %s", ix.Name)
}

// requireRoleComment returns an error if the user may not comment on a role.
func (x *statement) requireRoleComment(role catalog.ID) error {
	switch {
	case x.coll.IsSuperuser(role) && !x.superuser():
		return denied("must be superuser")
	case !x.mayCreateRoles():
		return denied("must have CREATEROLE privilege")
	}
	x.authorized = true
	return nil
}

// checkChanges checks the privileges for the changes of a statement after it has run. before contains the changes that the
// transaction made before the statement.
func (x *statement) checkChanges(before map[catalog.ID]catalog.Descriptor) (err error) {
	me := x.s.UserID()
	if x.coll.IsSuperuser(me) {
		return nil
	}
	x.coll.EachChange(func(was, is catalog.Descriptor) bool {
		d := is
		if d == nil {
			d = was
		}
		id := d.Head().ID
		if earlier, ok := before[id]; ok {
			if earlier == is {
				return true
			}
			was = earlier
		}
		switch {
		case was == nil:
			err = x.checkCreated(is)
		case !x.authorized && !x.coll.Owns(me, was.Head()):
			err = catalog.MustOwn(was)
		}
		return err == nil
	})
	return err
}

func (x *statement) checkCreated(d catalog.Descriptor) error {
	container := x.container(d)
	if d.Head().ID == x.coll.Path.TempSchema || container == nil || x.coll.Original(container.Head().ID) == nil {
		return nil // no check in a container that this transaction has created, such as a new database
	}
	if sc, ok := container.(*catalog.Schema); ok && sc.ID == x.coll.Path.TempSchema {
		return nil
	}
	return x.require(container, catalog.PrivCreate)
}

// changes returns the objects that the transaction has changed so far, with nil for dropped ones.
func changes(coll *catalog.Collection) map[catalog.ID]catalog.Descriptor {
	if !coll.HasChanges() {
		return nil
	}
	m := map[catalog.ID]catalog.Descriptor{}
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		if is != nil {
			m[is.Head().ID] = is
		} else {
			m[was.Head().ID] = nil
		}
		return true
	})
	return m
}
