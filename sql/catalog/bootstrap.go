package catalog

import (
	"context"

	"github.com/spanlite/spanlite/kv/hlc"
)

// Bootstrap writes the catalog of a new cluster. It contains the databases defaultdb, postgres, template0 and template1, each
// with a schema public, and the roles root and postgres. pg_catalog and information_schema are not stored. If the catalog already
// exists, Bootstrap does nothing.
func Bootstrap(ctx context.Context, txn Txn) error {
	c := NewCollection(EmptySource{}, nil, txn)
	// This role cannot be dropped, so it exists in every catalog.
	if ok, err := c.LockShared(ctx, RoleRoot); err != nil || ok {
		return err
	}
	role := func(id ID, name string) *Role {
		return &Role{ID: id, Name: name, Superuser: true, CreateDB: true, CreateRole: true,
			Inherit: true, Login: true, Replication: true, BypassRLS: true, ConnLimit: -1}
	}
	descs := []Descriptor{role(RoleRoot, RootUser), role(RolePostgres, "postgres")}
	for _, db := range []struct {
		id, schema ID
		name       string
		template   bool
		comment    string
	}{
		{DatabaseDefault, SchemaPublic, DefaultDatabase, false, ""},
		{DatabasePostgres, SchemaPublicPostgres, "postgres", false, "default administrative connection database"},
		{DatabaseTemplate0, SchemaPublicTemplate0, "template0", true, "unmodifiable empty database"},
		{DatabaseTemplate1, SchemaPublicTemplate1, "template1", true, "default template for new databases"},
	} {
		var grants []Grant
		if db.template {
			grants = []Grant{
				{Grantor: RoleRoot, Privileges: PrivConnect},
				{Grantee: RoleRoot, Grantor: RoleRoot, Privileges: PrivCreate | PrivTemporary | PrivConnect},
			}
		}
		descs = append(descs,
			&Database{ID: db.id, Name: db.name, Owner: RoleRoot, Comment: db.comment, Grants: grants,
				PublicSchema: db.schema, Template: db.template, NoConnections: db.id == DatabaseTemplate0, ConnLimit: -1})
		public := NewPublicSchema()
		public.ID, public.Database = db.schema, db.id
		descs = append(descs, public)
	}
	for _, d := range descs {
		if err := c.Put(ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// NewPublicSchema returns the schema public of a new database. It belongs to the database owner.
func NewPublicSchema() *Schema {
	return &Schema{Name: PublicSchemaName, Owner: RoleDatabaseOwner, Comment: "standard public schema", Grants: []Grant{
		{Grantee: RoleDatabaseOwner, Grantor: RoleDatabaseOwner, Privileges: PrivUsage | PrivCreate},
		{Grantor: RoleDatabaseOwner, Privileges: PrivUsage},
	}}
}

// EmptySource is the catalog before Bootstrap. It never changes, and needs no lease.
type EmptySource struct{}

var emptyImage = NewSnapshot()

// The methods of Source.

func (EmptySource) Snapshot() *Snapshot                   { return emptyImage }
func (EmptySource) Generation() uint64                    { return 0 }
func (EmptySource) Refresh(context.Context) error         { return nil }
func (EmptySource) RefreshIfBehind(context.Context) error { return nil }

// RefreshTo implements Source.
func (EmptySource) RefreshTo(context.Context, hlc.Timestamp) error { return nil }
func (EmptySource) Virtual() VirtualSchemas                        { return noVirtual{} }
func (EmptySource) Epoch() uint64                                  { return 0 }
func (EmptySource) Uncommitted() *Uncommitted                      { return new(Uncommitted) }

type noVirtual struct{}

func (noVirtual) Relation(ID, string) (*Virtual, bool) { return nil, false }
func (noVirtual) RelationByID(ID) (*Virtual, bool)     { return nil, false }
func (noVirtual) All(func(*Virtual) bool)              {}
