package change

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A statement first checks the privileges on the objects that it names, so that a role without privileges cannot block a table
// with a schema lock. The consequences of a permitted change, such as CASCADE, require no privileges, as in PostgreSQL. If a
// statement has checked nothing, CheckChanges returns an error for changes of objects that its role does not own.

// RequireOwner returns an error if the role does not have the rights of the owner.
func (x *Txn) RequireOwner(d catalog.Descriptor) error {
	x.MarkAuthorized()
	x.Attempt.noteAuthorized(d)
	if x.Owns(d.Head()) {
		return nil
	}
	return catalog.MustOwn(d)
}

// Owns reports whether the role has the rights of the owner of an object. Unlike RequireOwner, it does not authorize the statement.
func (x *Txn) Owns(h *catalog.Header) bool { return x.Catalog.Rights().Owns(x.Session.UserID(), h) }

// Holds reports whether the role has a privilege on an object. Unlike Require, it does not authorize the statement.
func (x *Txn) Holds(d catalog.Descriptor, privilege uint32) bool {
	have, _ := x.Catalog.Rights().Privileges(x.Session.UserID(), d)
	return have&privilege != 0
}

// ErrSystemCatalog is the error for a statement that would change a system relation.
func ErrSystemCatalog(name string) error {
	return Denied("permission denied: %q is a system catalog", name)
}

// RequireDropper is like RequireOwner, but also accepts the owner of the schema, who may drop the objects in it.
func (x *Txn) RequireDropper(d catalog.Descriptor) error {
	if k, ok := d.(*catalog.Cast); ok {
		return x.RequireCastOwner(x.Catalog.TypeByOID(types.OID(k.Source)), x.Catalog.TypeByOID(types.OID(k.Target)))
	}
	if sc, ok := x.Catalog.ByID(d.Head().Schema).(*catalog.Schema); ok && x.Owns(&sc.Header) {
		x.MarkAuthorized()
		return nil
	}
	return x.RequireOwner(d)
}

// Require returns an error if the role lacks a privilege on an object.
func (x *Txn) Require(d catalog.Descriptor, privilege uint32) error {
	return x.requireOf(x.Session.UserID(), d, privilege)
}

func (x *Txn) requireOf(role catalog.ID, d catalog.Descriptor, privilege uint32) error {
	if db := x.Catalog.CurrentDatabase(); db != nil && privilege == catalog.PrivCreate && d.Head().ID == x.Catalog.Path.TempSchema {
		d, privilege = db, catalog.PrivTemporary // as in PostgreSQL
	}
	x.MarkAuthorized()
	x.Attempt.noteAuthorized(d)
	if have, _ := x.Catalog.Rights().Privileges(role, d); have&privilege == privilege {
		return nil
	}
	return catalog.PermissionDenied(d)
}

// UsableType resolves the type of a new column or parameter. It returns an error if the role may not use the type.
func (x *Txn) UsableType(n *ast.TypeName) (*types.T, error) {
	if n.PctType {
		return x.columnType(n.Name)
	}
	t, err := bind.ResolveType(x.Ctx, x.Catalog, n)
	if err != nil {
		return nil, err
	}
	return t, x.RequireType(t)
}

// columnType returns the type for column%TYPE in the declaration of a function. The name has up to three parts, the last of which
// is the column.
func (x *Txn) columnType(n ast.ObjectName) (*types.T, error) {
	name := catalog.Name{Schema: n.Catalog, Name: n.Schema}
	rel, err := x.Catalog.ResolveRelation(x.Ctx, name)
	if t, _ := x.Catalog.LookupComposite(x.Ctx, name); t != nil {
		rel = t.Class()
	} else if err != nil {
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
		x.Notice(sqlstate.SuccessfulCompletion, "type reference %s%%TYPE converted to %s", of, c.Type.Plain())
		return c.Type, x.RequireType(c.Type)
	}
	return nil, ErrNoColumn(n.Name, rel.Head().Name)
}

// RequireType checks the USAGE privilege on a type.
func (x *Txn) RequireType(t *types.T) error {
	id := catalog.ID(t.OID)
	d, ok := x.Catalog.ByID(id).(*catalog.Type)
	if !ok {
		d, ok = x.Catalog.Owner(id).(*catalog.Type) // the element type of an array, or the range type of a multirange
	}
	if ok && !x.Holds(d, catalog.PrivUsage) {
		return Denied("permission denied for type %s", x.Catalog.QualifiedName(x.Ctx, &d.Header))
	}
	return nil
}

// RequireReferences returns an error if the role may not reference a table in a foreign key. It needs the privilege REFERENCES on
// the table or on each referenced column.
func (x *Txn) RequireReferences(t *catalog.Table, k *ast.TableConstraint) error {
	x.MarkAuthorized()
	x.Attempt.noteAuthorized(t)
	if x.Holds(t, catalog.PrivReferences) {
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
		if have, _ := x.Catalog.Rights().ColumnPrivileges(x.Session.UserID(), t, num); have&catalog.PrivReferences == 0 {
			return catalog.PermissionDenied(t)
		}
	}
	return nil
}

// RequireSetRole returns an error if the user may not act as a role with SET ROLE.
func (x *Txn) RequireSetRole(role catalog.ID) error {
	if x.Catalog.Rights().MaySet(x.Session.UserID(), role) {
		return nil
	}
	return Denied("must be able to SET ROLE %q", x.RoleName(role))
}

// RequireNewOwner returns an error if an object may not be given to a role.
func (x *Txn) RequireNewOwner(d catalog.Descriptor, owner catalog.ID) error {
	if err := x.RequireOwner(d); err != nil {
		return err
	}
	if x.Superuser() || d.Head().OwnerID() == owner {
		return nil
	}
	if err := x.RequireSetRole(owner); err != nil {
		return err
	}
	if d.DescKind() == catalog.KindDatabase {
		return x.RequireCreateDB("change owner of database")
	}
	return x.RequireCreateFor(d, owner)
}

// RequireCreateFor returns an error if the new owner of an object may not create objects in its schema. For a schema, the user
// needs this privilege on the database, and the new owner does not.
func (x *Txn) RequireCreateFor(d catalog.Descriptor, owner catalog.ID) error {
	if p, ok := d.(*catalog.Publication); ok {
		return x.requirePublisher(p, owner)
	}
	container := x.Container(d)
	if container == nil {
		return nil
	}
	if d.DescKind() == catalog.KindSchema {
		owner = x.Session.UserID()
	}
	return x.requireOf(owner, container, catalog.PrivCreate)
}

// Container returns the schema or database that contains an object, or nil for roles and databases.
func (x *Txn) Container(d catalog.Descriptor) catalog.Descriptor {
	h := d.Head()
	if d.DescKind() == catalog.KindSchema {
		return x.Catalog.ByID(h.Database)
	}
	if sc, ok := x.Catalog.ByID(h.Schema).(*catalog.Schema); ok {
		return sc
	}
	return nil
}

// RequireCreateIn returns an error if the role may not create objects in a schema.
func (x *Txn) RequireCreateIn(schema catalog.ID) error {
	sc, ok := x.Catalog.ByID(schema).(*catalog.Schema)
	if !ok || schema == x.Catalog.Path.TempSchema {
		return nil
	}
	return x.Require(sc, catalog.PrivCreate)
}

// RequireCreateDB returns an error if the role may not create databases.
func (x *Txn) RequireCreateDB(what string) error {
	if me, ok := x.Catalog.ByID(x.Session.UserID()).(*catalog.Role); ok && (me.Superuser || me.CreateDB) {
		return nil
	}
	return Denied("permission denied to %s", what)
}

// RequireIndexOwner is like RequireOwner, but for an index, which belongs to the owner of its table.
func (x *Txn) RequireIndexOwner(t *catalog.Table, ix *catalog.Index) error {
	if x.RequireOwner(t) == nil {
		return nil
	}
	return Denied("must be owner of index %s", ix.Name)
}

// CheckChanges checks the privileges for the changes of a statement after it has run.
func (x *Txn) CheckChanges(changes *catalog.ChangeSet) error {
	me := x.Session.UserID()
	if x.Catalog.Rights().IsSuperuser(me) {
		return nil
	}
	for was, is := range changes.All {
		if x.Events.Scripted && (was != nil || !isBundled(is)) {
			continue
		}
		if was == nil {
			if err := x.checkCreated(is); err != nil {
				return err
			}
		} else if !*x.authorized && !x.Catalog.Rights().Owns(me, was.Head()) {
			return catalog.MustOwn(was)
		}
	}
	return nil
}

func (x *Txn) checkCreated(d catalog.Descriptor) error {
	container := x.Container(d)
	if d.Head().ID == x.Catalog.Path.TempSchema || container == nil || x.Catalog.Original(container.Head().ID) == nil {
		return nil // no check in a container that this transaction has created, such as a new database
	}
	if sc, ok := container.(*catalog.Schema); ok && sc.ID == x.Catalog.Path.TempSchema {
		return nil
	}
	return x.Require(container, catalog.PrivCreate)
}

// Role returns the role that a name or a keyword such as CURRENT_USER stands for. PUBLIC is not a role.
func (x *Txn) Role(r ast.RoleSpec) (*catalog.Role, error) {
	id := x.Session.UserID()
	switch r.Keyword {
	case "", "public":
		return x.Catalog.Role(x.Ctx, r.Name+r.Keyword)
	case "session_user":
		id = x.Session.SessionUserID()
	}
	if role, ok := x.Catalog.ByID(id).(*catalog.Role); ok {
		return role, nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "invalid role OID: %d", id)
}

// SetOwner gives an object to another role.
func (x *Txn) SetOwner(id catalog.ID, owner ast.RoleSpec) error {
	role, err := x.Role(owner)
	if err != nil {
		return err
	}
	if d := x.Catalog.Object(x.Ctx, id); catalog.IsExtensionObject(id) && d != nil {
		if d.Head().Owner == role.ID {
			return nil // the owner stays the same
		}
		if err := x.RequireOwner(d); err != nil {
			return err
		}
	}
	d, err := x.Lock(id)
	if err != nil {
		return err
	}
	if err := x.RequireNewOwner(d, role.ID); err != nil {
		return err
	}
	if d.DescKind() == catalog.KindEventTrigger && !x.Catalog.Rights().IsSuperuser(role.ID) {
		return Denied("permission denied to change owner of event trigger %q", d.Head().Name).
			WithHint("The owner of an event trigger must be a superuser.")
	}
	if err := x.PassOnSubscription(d, role.ID); err != nil {
		return err
	}
	PassOn(d.Head(), role.ID)
	return x.Catalog.Put(x.Ctx, d)
}

// PassOn changes the owner of an object. All privileges that the old owner has or has granted pass to the new one.
func PassOn(h *catalog.Header, owner catalog.ID) {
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

// Mutable returns a copy of a descriptor for modification. It acquires a schema lock for a relation, and returns an
// error if the object no longer exists.
func (x *Txn) Mutable(id catalog.ID) (catalog.Descriptor, error) {
	switch x.Catalog.ByID(id).(type) {
	case *catalog.Table:
		return x.MutableTable(id)
	case *catalog.View, *catalog.Sequence:
		if err := x.SchemaLock(id); err != nil {
			return nil, err
		}
	}
	return x.Lock(id)
}

// Lock is like Mutable, but without the schema lock. It is sufficient for changes that do not affect running transactions, such
// as comments and privileges.
func (x *Txn) Lock(id catalog.ID) (catalog.Descriptor, error) {
	if e := x.Catalog.ExtensionOf(x.Ctx, id); e != nil && catalog.IsExtensionObject(id) {
		return nil, x.ErrUnchangeable(e, e.Object(id))
	}
	d, err := x.Attempt.Mutable(x, id)
	if err == nil && d == nil {
		return nil, errNoObject(id)
	}
	return d, err
}

// RoleSpec returns the ID of a role in a statement, or 0 for PUBLIC.
func (x *Txn) RoleSpec(r ast.RoleSpec) (catalog.ID, error) {
	if r.Keyword == "public" {
		return 0, nil
	}
	role, err := x.Role(r)
	if err != nil {
		return 0, err
	}
	return role.ID, nil
}

// RoleIDs returns the IDs of roles in a list that must not contain PUBLIC.
func (x *Txn) RoleIDs(specs []ast.RoleSpec) ([]catalog.ID, error) {
	ids := make([]catalog.ID, len(specs))
	for i, r := range specs {
		id, err := x.RoleSpec(r)
		if err != nil {
			return nil, err
		}
		if id == 0 {
			return nil, sqlstate.New(sqlstate.UndefinedObject, "role \"public\" does not exist")
		}
		ids[i] = id
	}
	return ids, nil
}

// Denied returns 42501.
func Denied(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, format, args...)
}

// Superuser reports whether the current user is a superuser.
func (x *Txn) Superuser() bool { return x.Catalog.Rights().IsSuperuser(x.Session.UserID()) }

// PassOnSubscription prepares the change of an owner. It does nothing unless d is a subscription.
func (x *Txn) PassOnSubscription(d catalog.Descriptor, owner catalog.ID) error {
	sub, ok := d.(*catalog.Subscription)
	if !ok {
		return nil
	}
	if !x.Catalog.Rights().IsSuperuser(owner) || !x.Superuser() {
		return Denied("permission denied to change owner of subscription %q", sub.Name).
			WithHint("The owner of a subscription must be a superuser.")
	}
	return x.RestartSubscription(sub)
}

// RestartSubscription makes the worker read the descriptor again after the commit.
func (x *Txn) RestartSubscription(sub *catalog.Subscription) error {
	return x.Session.Jobs().Change(x.Ctx, x.Catalog, sub.Job, func(j *job.Job) error {
		j.Description = sub.Name
		return nil
	})
}
