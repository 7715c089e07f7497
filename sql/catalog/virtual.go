package catalog

import (
	"context"

	"github.com/spanlite/spanlite/sql/types"
)

// Virtual is a relation whose rows are computed: a relation of pg_catalog or information_schema, or a spanlite_* view. It is
// immutable.
type Virtual struct {
	Header
	Columns []Column
	// RowType is the type of the rows, or nil if they are anonymous records.
	RowType *types.T
	// Kind is pg_class.relkind: 'r' for catalogs, 'v' for views.
	Kind byte
	// Definitions says that the rows describe objects of the catalog, and not the state of servers or sessions.
	Definitions bool
	// Readers is the role whose members may read the relation. Superusers always may. 0 means everybody.
	Readers ID
	// Secret is the only column that Readers protects, or 0 if it protects all of them.
	Secret AttNum
	// Keys are the ordinals of the columns by which rows can be looked up. See Lookup.
	Keys []int
	// RowsPerObject is about how many rows the relation has for each descriptor of the database.
	RowsPerObject float64
	// Scan calls emit for every row that matches look. It may call it for other rows, too. Scan may reuse the row after emit has
	// returned. If emit returns an error, Scan returns it.
	Scan func(ctx context.Context, env *VirtualEnv, look Lookup, emit func(types.Row) error) error
	// Query replaces Scan in a relation that is defined in SQL. The binder expands it like a view (AsView).
	Query func() string
	// Stream replaces Scan in a relation that belongs to one plan and can have any number of rows. params are those of the statement.
	Stream func(params []types.Datum) (Stream, error)
}

// Stream returns the rows of a virtual relation in batches.
type Stream interface {
	// Next returns a batch that is valid until the next call, or nil at the end.
	Next() (*types.Batch, error)
	Close()
}

// Lookup is a condition that a virtual relation can use to compute fewer rows: the column, which is one of Virtual.Keys, equals
// one of Values. The zero Lookup selects all rows. The caller must check the condition again.
type Lookup struct {
	// Active means that there is a condition. Column is an ordinal.
	Active bool
	Column int
	Values []types.Datum
	// Needed has the ordinals of the columns that the caller reads, or is nil for all. The others may have any value.
	Needed []int
}

// VirtualEnv is the environment in which a virtual relation is read.
type VirtualEnv struct {
	Catalog *Collection
	// Settings determine the text of values that a relation shows, such as those in pg_stats.
	Settings *types.Settings
	// Host provides information that the catalog does not have, such as settings, the state of the cluster and running sessions.
	// Package system defines its interfaces.
	Host any
	// Hidden is a table that the relations omit, or 0.
	Hidden ID
	// Collected is for package system. It keeps there what it collects only once for a query. It is nil at first.
	Collected any
}

// DescKind returns KindVirtual.
func (*Virtual) DescKind() Kind { return KindVirtual }

// RelKind returns pg_class.relkind.
func (v *Virtual) RelKind() byte { return v.Kind }

// Cols returns the columns.
func (v *Virtual) Cols() []Column { return v.Columns }

// AsView returns a relation with a Query as a view. The query has only the reader's privileges, and no object of a user can hide its names.
func (v *Virtual) AsView() *View {
	return &View{
		Header: v.Header, Columns: v.Columns, Query: v.Query(), SearchPath: []string{PgCatalogName, InformationSchemaName, "pg_temp"},
		Options: []Param{{Name: "security_invoker", Value: "true"}},
	}
}

// VirtualSchemas provides the virtual relations. Package system implements it.
type VirtualSchemas interface {
	// Relation returns the virtual relation with the name in the schema.
	Relation(schema ID, name string) (*Virtual, bool)
	// RelationByID returns the virtual relation with the OID.
	RelationByID(id ID) (*Virtual, bool)
	// All calls yield for every virtual relation, in order of OID.
	All(yield func(*Virtual) bool)
}
