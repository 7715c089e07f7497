package catalog

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// AttNum is a column's number in its table (PostgreSQL's attnum). Numbers start at 1, in the order of creation, and are never
// reused. System columns have negative numbers.
type AttNum int16

// RowIDNum is the number of the hidden row ID, which is the primary key of tables that declare none.
const RowIDNum AttNum = -100

// Actions of ON COMMIT for temporary tables. The values are stored.
const (
	OnCommitDrop   byte = 'd'
	OnCommitDelete byte = 'r'
)

// RowIDName is the name of the hidden row ID column.
const RowIDName = "_rowid_"

// Table describes a table at one version. It is immutable once a Snapshot or Collection has returned it. Package schemachange
// modifies only clones.
//
// The ordinal of a column is its index in Columns. User columns come first, and the column with number n has ordinal n-1. Dropped
// columns stay in Columns, so ordinals and row formats are stable. The hidden row ID, if there is one, is the last element.
type Table struct {
	Header  `d:"1"`
	Columns []Column `d:"2"`
	// Primary is the clustered index. Every table has one. If the user declared no primary key, it is on the hidden row ID, and
	// Primary.Hidden is set.
	Primary Index `d:"3"`
	// Indexes are the secondary indexes in order of creation. They can be in any state.
	Indexes     []Index      `d:"4"`
	Checks      []Check      `d:"5"`
	ForeignKeys []ForeignKey `d:"6"`
	// Inbound are the foreign keys that reference this table.
	Inbound []InboundKey `d:"7"` // number 8 was a counter of index IDs
	// Persistence is pg_class.relpersistence: p permanent, u unlogged, t temporary.
	Persistence byte    `d:"9"`
	Options     []Param `d:"10"` // WITH (fillfactor=100)
	TypeOID     ID      `d:"11"` // OID of the row type
	TypeArray   ID      `d:"12"`
	// ValidFrom is the timestamp from which the data of this version are complete. It is set if older snapshots would see
	// incomplete data, as after an index build or a bulk load. A transaction with an earlier read timestamp must not use this
	// version. See also Snapshot.Date.
	ValidFrom hlc.Timestamp `d:"13"` // number 14 is not used
	// OnCommit is what happens to a temporary table at commit. 0 means nothing.
	OnCommit    byte `d:"15"`
	StoredQuery `d:"inline"`
	// TriggersOff is set by DISABLE TRIGGER ALL. It disables everything that PostgreSQL implements with triggers: the foreign
	// keys from and to this table, and deferrable unique constraints. The statement does not set it if the table has none of these.
	TriggersOff bool `d:"20"`
	Security    `d:"inline"`
	// Triggers are sorted by name.
	Triggers []Trigger `d:"24"`
	// Rules are sorted by name.
	Rules []Rule `d:"25"`
	// Statistics are the multi-column statistics that ANALYZE collects.
	Statistics []Statistics `d:"26"`
	// Partitioning is set if the table is partitioned. Parent is set if it is a partition.
	Partitioning *Partitioning `d:"27"`
	Parent       ID            `d:"28"` // number 29 said that a partition was created as an independent table
	// InheritsFrom are the tables that INHERITS names, in this order. InheritedBy are the tables that inherit from this one, in
	// the order of their IDs. Both are empty for partitioned tables and partitions.
	InheritsFrom []ID `d:"30"`
	InheritedBy  []ID `d:"31"`
	// ReplicaIdentity is the form of the replica identity, such as IdentityFull.
	ReplicaIdentity byte `d:"32"`
	// OfType is the composite type that determines the columns of a typed table, or 0.
	OfType ID `d:"33"`
	// Reloads grows when the table is truncated, or loaded outside of the transaction. Logical decoding needs it to tell these
	// from a rewrite, because all of them change Primary.ID.
	Reloads uint32 `d:"34"`
	// FirstID is the ID that the table had before UNDROP TABLE first brought it back, or 0. See Lineage.
	FirstID uint32 `d:"37"`

	rt *tableRuntime
	// copied is set in a copy that only one transaction sees (standFor).
	copied *tableCopy
}

// Lineage returns a number that stays the same when a table is dropped and brought back with a new ID.
func (t *Table) Lineage() uint32 { return cmp.Or(t.FirstID, uint32(t.ID)) }

// Column is a column of a relation.
type Column struct {
	Num     AttNum   `d:"1"`
	Name    string   `d:"2"`
	Type    *types.T `d:"3"`
	NotNull bool     `d:"4"`
	Dropped bool     `d:"5"`
	// Hidden columns are not included in *, nor in the default column list of INSERT.
	Hidden bool `d:"6"`
	// Default is the DEFAULT expression, or nil. For identity and serial columns it calls nextval.
	Default *Expr `d:"7"`
	// Generated is the expression of a GENERATED ALWAYS AS (...) column.
	Generated *Expr `d:"8"`
	// Virtual means that the generated column is NULL in all rows. The binder replaces references to it by the expression.
	Virtual bool `d:"25"`
	// Identity is pg_attribute.attidentity: 'a' for always, 'd' for by default, and 0 for none.
	Identity byte `d:"9"`
	// Sequence is the sequence that an identity column owns.
	Sequence ID `d:"10"`
	// Missing is the value of this column in rows that were written before ADD COLUMN ... DEFAULT. It is encoded by
	// rowenc.EncodeMissing. nil means NULL.
	Missing []byte  `d:"11"`
	Comment string  `d:"13"`
	Options []Param `d:"14"`
	// StatTarget is attstattarget + 1, or 0 if it is not set.
	StatTarget int32 `d:"15"`
	// Storage is attstorage if ALTER TABLE has set it, or 0 for the type's default.
	Storage byte `d:"16"`
	// DefaultOID is the OID of Default in pg_attrdef.
	DefaultOID ID `d:"17"`
	// Compression is attcompression, or 0 for the default.
	Compression byte `d:"18"`
	// Collation is the column's collation, or 0 for that of its type.
	Collation ID `d:"20"`
	// NotLocal means that a table has the column only because it inherits from another table. It is not used for partitions.
	NotLocal bool `d:"21"`
	// SharesIdentity means that Identity, Sequence and Default are those of the parent of a partition.
	SharesIdentity bool `d:"71"`
	// Required is the NOT NULL constraint, if the column belongs to a table and is not hidden.
	Required NotNullConstraint `d:"70"`
}

// VirtualAmong returns the first virtual column with one of the numbers, or nil.
func (t *Table) VirtualAmong(nums ...AttNum) *Column {
	for _, num := range nums {
		if c := t.Column(num); c != nil && c.Virtual {
			return c
		}
	}
	return nil
}

// HasVirtual reports whether the table has a virtual column.
func (t *Table) HasVirtual() bool {
	return first(t.Columns, func(c *Column) bool { return c.Virtual }) != nil
}

// ValueType returns the type of the column's values, with their collation.
func (c *Column) ValueType() *types.T {
	if c.Collation == 0 {
		return c.Type
	}
	return c.Type.WithCollation(types.OID(c.Collation))
}

// StorageMode returns pg_attribute.attstorage.
func (c *Column) StorageMode() byte { return cmp.Or(c.Storage, TypeStorage(c.Type)) }

// TypeStorage returns pg_type.typstorage.
func TypeStorage(t *types.T) byte {
	t = t.Basic()
	switch {
	case t.Len != -1:
		return 'p'
	case t.OID == types.OIDNumeric || t.OID == types.OIDInet || t.OID == types.OIDCidr:
		return 'm'
	case t.OID == types.OIDInt2Vector || t.OID == types.OIDOidVector || t.OID == types.OIDTSQuery:
		return 'p'
	}
	return 'x'
}

// Collated reports whether an index orders the texts of this column by a deterministic collation. Only equal texts have equal keys,
// so the index finds values like any other. But it serves only the ranges and the order of this collation.
func (c *IndexColumn) Collated() bool { return c.Order.ICU && c.Expr == nil }

// Source returns the type of the column or expression of an index or partition key of t, with its collation.
func (c *IndexColumn) Source(t *Table) *types.T {
	if col := t.Column(c.Num); c.Num != 0 && col != nil {
		return col.ValueType()
	}
	return c.Type
}

// ValueType returns the type of the key's values in an index or partition key of t, with their collation.
func (c *IndexColumn) ValueType(t *Table) *types.T {
	if c.Collation == 0 {
		return c.Source(t)
	}
	return c.Source(t).WithCollation(types.OID(c.Collation))
}

// Expr is a stored expression with its dependencies.
type Expr struct {
	// SQL is an encoded syntax tree (ast.Encode). Expressions over a row of a table contain no names (see bind.Analyze). Queries,
	// rules and policies contain only the names of relations and columns (see storedtree.Codec.Resolve). The first release stored SQL text
	// instead. Each other field with a tree must be listed in renumbering.trees.
	SQL       string       `d:"1"`
	Columns   []AttNum     `d:"2"` // in the same table
	DependsOn []Dependency `d:"3"` // sequences, types and other objects
	// MayVary means that the result may depend on settings or on objects that are not in DependsOn, although the expression may count as immutable.
	MayVary bool `d:"4"`
}

// IndexState is the state of an index that is being built or dropped. Writers must obey it. The comment in
// sql/schemachange/table/indexjob.go explains why this is correct.
type IndexState uint8

// The states of an index. Descriptors store these numbers, so they must not change.
const (
	// IndexPublic means that queries use the index and all writes maintain it.
	IndexPublic IndexState = 0
	// IndexDeleteOnly means that deletes, including those of updates, remove entries. Nobody inserts or reads entries.
	IndexDeleteOnly IndexState = 1
	// IndexWriteOnly means that all writes maintain the index, and queries do not use it.
	IndexWriteOnly IndexState = 2
	// IndexValidating is like IndexWriteOnly, but the index is complete and its uniqueness is being verified.
	IndexValidating IndexState = 3
	// IndexDropping is like IndexDeleteOnly, for an index that is being dropped.
	IndexDropping IndexState = 4
	// IndexInvalid is the state after CREATE INDEX CONCURRENTLY has failed. The index has no entries until REINDEX builds it.
	IndexInvalid IndexState = 5
)

// Readable reports whether queries may use the index.
func (s IndexState) Readable() bool { return s == IndexPublic }

// Changing reports whether a job is building or dropping the index.
func (s IndexState) Changing() bool { return s != IndexPublic && s != IndexInvalid }

// WritesInserts reports whether writers must insert entries for new rows.
func (s IndexState) WritesInserts() bool {
	return s == IndexPublic || s == IndexWriteOnly || s == IndexValidating
}

// Index describes an index of a table. Primary keys and unique constraints are unique indexes in which Constraint is set.
type Index struct {
	// ID identifies the index's data, whose prefix is keys.IndexPrefix(table, ID). TRUNCATE and rewrites give an index a new ID,
	// while its OID stays the same. IDs come from the counter for OIDs and are never reused, not even after a rollback, because
	// data are written outside of transactions.
	ID      uint32        `d:"1"`
	OID     ID            `d:"2"`
	Name    string        `d:"3"`
	Unique  bool          `d:"4"`
	Columns []IndexColumn `d:"5"`
	// Include are the columns of INCLUDE. They are stored in the entry's value.
	Include []AttNum `d:"6"`
	// Predicate is the condition of a partial index.
	Predicate *Expr      `d:"7"`
	State     IndexState `d:"8"`
	// NullsNotDistinct means that two NULLs violate uniqueness.
	NullsNotDistinct bool `d:"9"`
	// Constraint is 'p', 'u' or ConstraintExclusion if the index enforces a constraint, and 0 otherwise. The constraint has the
	// same name.
	Constraint    byte `d:"10"`
	ConstraintOID ID   `d:"11"`
	Deferrable    bool `d:"12"`
	Deferred      bool `d:"13"`
	// Hidden marks the primary index on the hidden row ID. pg_catalog does not show it.
	Hidden            bool    `d:"14"`
	Method            string  `d:"15"` // "btree" if empty
	Comment           string  `d:"16"`
	ConstraintComment string  `d:"17"`
	Options           []Param `d:"18"`
	// Parent is the OID of the corresponding index of the parent, if the table is a partition.
	Parent ID `d:"19"`
	// Declared maps the declared column order of an exclusion constraint to positions in Columns. It is nil if both are the same.
	// Columns compared with = come first in the key, so that rows that may conflict are adjacent.
	Declared []uint32 `d:"20"`
	// Clustered is pg_index.indisclustered, which has no effect here. ReplicaIdentity marks the index of IdentityIndex.
	Clustered       bool `d:"21"`
	ReplicaIdentity bool `d:"22"`
	// InvertedGiST marks a GiST index that is stored like a GIN index.
	InvertedGiST bool `d:"40"`
	// Positions marks an inverted index whose entries have the positions of lexemes (inverted.HasPositions).
	Positions bool `d:"60"`
	// Period marks a primary key or unique constraint whose last column is WITHOUT OVERLAPS. Its index is that of an exclusion
	// constraint, so Unique is not set.
	Period bool `d:"70"`
	// ColumnNames has the names of the declared keys and of Include as of the index's definition. It is nil until one of these columns
	// is renamed. pg_attribute shows these names, and the names of copies of the index consist of them.
	ColumnNames []string `d:"80"`
	// AwaitsAttach marks an index of a partitioned table that was invalid when a partition left the table. As in PostgreSQL, only
	// ALTER INDEX ... ATTACH PARTITION makes it valid, even if the other partitions have their parts.
	AwaitsAttach bool `d:"81"`
	// KeepsValues means that the index stores the results of its expressions for each row, because they may not be repeatable
	// (sql/catalog/rowenc/kept.go). It is a property of the stored data, so it can change only together with ID.
	KeepsValues bool `d:"82"`
}

// Excludes reports whether the index enforces an exclusion constraint, or a key that works like one.
func (x *Index) Excludes() bool { return x.Constraint == ConstraintExclusion || x.Period }

// IsKey reports whether the index is unique, or a key WITHOUT OVERLAPS.
func (x *Index) IsKey() bool { return x.Unique || x.Period }

// IsReferenceable reports whether a foreign key may reference the index. A change of its columns must then lock the row FOR UPDATE.
func (x *Index) IsReferenceable() bool {
	return x.IsKey() && x.Predicate == nil && !slices.ContainsFunc(x.Columns, func(c IndexColumn) bool { return c.Num == 0 })
}

// InKey reports whether a column is part of a key that a foreign key may reference.
func (t *Table) InKey(num AttNum) bool {
	for x := range t.AllIndexes {
		if x.IsReferenceable() && slices.ContainsFunc(x.Columns, func(c IndexColumn) bool { return c.Num == num }) {
			return true
		}
	}
	return false
}

// CheckPeriod returns an error if the values of an index of t have an empty range WITHOUT OVERLAPS.
func (x *Index) CheckPeriod(t *Table, values []types.Datum) error {
	if last := len(values) - 1; x.Period && last >= 0 && !values[last].IsNull() && len(types.RangesOf(values[last])) == 0 {
		return sqlstate.New(sqlstate.CheckViolation, "empty WITHOUT OVERLAPS value found in column %q in relation %q", t.Column(x.Columns[last].Num).Name, t.Name)
	}
	return nil
}

// Expressions returns the predicate of the index, and its keys that are not columns.
func (x *Index) Expressions() (list []*Expr) {
	if x.Predicate != nil {
		list = append(list, x.Predicate)
	}
	for _, k := range x.Columns {
		if k.Num == 0 && k.Expr != nil {
			list = append(list, k.Expr)
		}
	}
	return list
}

// MustKeepValues returns KeepsValues for new data of the index. It is true if the expressions may run user-defined code, or depend on
// settings or on objects that a user can redefine.
func (x *Index) MustKeepValues(objects Objects) bool {
	for _, e := range x.Expressions() {
		if e.MayVary {
			return true
		}
		for _, dep := range e.DependsOn {
			switch d := objects.ByID(dep.ID).(type) {
			case *Collation, *Extension:
			case *Type:
				if len(d.Labels) == 0 { // only an enum cannot contain a domain with constraints
					return true
				}
			default:
				return true
			}
		}
	}
	return false
}

// Weighted reports whether the entries have the weights of a column's texts, because its collation is nondeterministic.
func (x *Index) Weighted() bool {
	return slices.ContainsFunc(x.Columns, func(c IndexColumn) bool { return c.Num != 0 && c.Expr != nil })
}

// CanCluster reports whether the index of a primary key can be the primary index. With a deferrable key, two rows may temporarily
// have the same key. Weights are not the values of the columns.
func (x *Index) CanCluster() bool { return !x.Deferrable && !x.Weighted() && !x.Period }

// AsDeclared returns the index with its columns in the declared order, which users see.
func (x *Index) AsDeclared() *Index {
	if x.Declared == nil {
		return x
	}
	shown := *x
	shown.Columns, shown.Declared = inOrder(x.Columns, x.Declared), nil
	return &shown
}

// ValuesAsDeclared returns the values of Columns in the declared order.
func (x *Index) ValuesAsDeclared(values []types.Datum) []types.Datum {
	if x.Declared == nil {
		return values
	}
	return inOrder(values, x.Declared)
}

func inOrder[T any](list []T, order []uint32) []T {
	return lists.Map(order, func(at uint32) T { return list[at] })
}

// ConstraintExclusion is the value of Index.Constraint for an exclusion constraint, as in pg_constraint.
const ConstraintExclusion = 'x'

// The access methods. Indexes that are neither Inverted nor Vector are stored as B-trees, which give the same results.
const (
	MethodGiST   = "gist"
	MethodSPGiST = "spgist"
	MethodHash   = "hash"
	MethodBRIN   = "brin"
	// MethodBloom belongs to the extension with the same name.
	MethodBloom = "bloom"
	MethodGIN   = "gin"

	MethodHNSW    = "hnsw"
	MethodIVFFlat = "ivfflat"
)

// Vector reports whether the index finds the nearest vectors (package vectorindex).
func (x *Index) Vector() bool { return x.Method == MethodHNSW || x.Method == MethodIVFFlat }

// StoredAsBTree reports whether the index has an entry for each row, whose key begins with the values of the index columns.
func (x *Index) StoredAsBTree() bool { return !x.Inverted() && !x.Vector() }

// Uses reports whether the index depends on a column.
func (x *Index) Uses(num AttNum) bool {
	return slices.ContainsFunc(x.Columns, func(c IndexColumn) bool {
		return c.Num == num || c.Expr != nil && slices.Contains(c.Expr.Columns, num)
	}) || slices.Contains(x.Include, num) || x.Predicate != nil && slices.Contains(x.Predicate.Columns, num)
}

// Inverted reports whether the index has an entry for each key in a row's value instead of one entry for each row (package
// inverted).
func (x *Index) Inverted() bool {
	// GiST indexes of documents and trigrams are always inverted.
	return x.Method == MethodGIN || x.InvertedGiST || x.Method == MethodGiST && !slices.ContainsFunc(x.Columns, func(c IndexColumn) bool {
		return c.Type.Basic().OID != types.OIDTSVector && c.OpClass != "gist_trgm_ops"
	})
}

// IndexedAs returns the OID of the type for which PostgreSQL defines the operators and operator classes of t. For example, all
// enum types use those of anyenum.
func IndexedAs(t *types.T) types.OID {
	t = t.Basic()
	switch {
	case t.OID == types.OIDOidVector:
		return t.OID
	case t.Family == types.FamArray:
		return types.OIDAnyArray
	case t.IsEnum():
		return types.OIDAnyEnum
	case t.IsRange():
		return types.OIDAnyRange
	case t.Ranges != nil:
		return types.OIDAnyMultirange
	case t.Family == types.FamRecord:
		return types.OIDRecord
	case t.IsReg():
		return types.OIDOid
	case t.OID == types.OIDVarchar:
		return types.OIDText
	case t.OID == types.OIDCidr:
		return types.OIDInet
	}
	return t.OID
}

// IndexColumn is one key column of an index.
type IndexColumn struct {
	// Num is the column number, or 0 if the key is an expression. It alone says what the key is for users, locks and foreign keys.
	Num AttNum `d:"1"`
	// Expr computes the value that the index stores, or is nil if this is the value of the column. Its type is Type. A column with a
	// nondeterministic collation has both Num and Expr, which gives the weights of its texts.
	Expr       *Expr    `d:"2"`
	Type       *types.T `d:"3"`
	Desc       bool     `d:"4"`
	NullsFirst bool     `d:"5"`
	OpClass    string   `d:"7"`
	// UserClass is the user-defined operator class of a partition key, or 0. Support is its function that compares or hashes values.
	UserClass ID `d:"30"`
	Support   ID `d:"31"`
	// Options are the options of OpClass. They have no effect.
	Options []Param `d:"50"`
	// Extension is the extension that OpClass belongs to, or 0.
	Extension ID `d:"8"`
	// Collation is the collation of the key, or 0 for that of the column or expression.
	Collation ID `d:"12"`
	// Exclude is the operator in an exclusion constraint.
	Exclude string `d:"9"`
	// StatTarget is as in Column.
	StatTarget int32 `d:"13"`
	// Order is set if the key does not compare texts by their bytes. The primary index always compares bytes.
	Order TextOrder `d:"20"`
	// Tree says that the column's ranges are stored in an interval tree (see Index.Trees), and not in their own order.
	Tree bool `d:"65"`
}

// Check is a CHECK constraint.
type Check struct {
	Name      string `d:"1"`
	OID       ID     `d:"2"`
	Expr      Expr   `d:"3"`
	NotValid  bool   `d:"4"`
	NoInherit bool   `d:"5"`
	Comment   string `d:"6"`
	// Inherited means that the parent has the constraint, too.
	Inherited bool `d:"7"`
	// NotLocal is as in Column.
	NotLocal bool `d:"8"`
	// NotEnforced means that writers ignore the constraint. It implies NotValid.
	NotEnforced bool `d:"9"`
}

// FKAction is the action of a foreign key when the referenced row changes. The values are the letters in pg_constraint.
type FKAction byte

const (
	FKNoAction   FKAction = 'a'
	FKRestrict   FKAction = 'r'
	FKCascade    FKAction = 'c'
	FKSetNull    FKAction = 'n'
	FKSetDefault FKAction = 'd'
)

// Changes reports whether the action modifies rows of the referencing table.
func (a FKAction) Changes() bool { return a == FKCascade || a == FKSetNull || a == FKSetDefault }

// ForeignKey is a FOREIGN KEY constraint. It belongs to the referencing table.
type ForeignKey struct {
	Name       string   `d:"1"`
	OID        ID       `d:"2"`
	Columns    []AttNum `d:"3"`
	RefTable   ID       `d:"4"`
	RefColumns []AttNum `d:"5"`
	// RefIndex is the OID of the referenced unique index of RefTable.
	RefIndex   ID       `d:"6"`
	OnUpdate   FKAction `d:"7"`
	OnDelete   FKAction `d:"8"`
	MatchFull  bool     `d:"9"`
	Deferrable bool     `d:"10"`
	Deferred   bool     `d:"11"`
	NotValid   bool     `d:"12"`
	Comment    string   `d:"13"`
	// SetColumns are the columns to which SET NULL and SET DEFAULT apply. If it is empty, they apply to all.
	SetColumns []AttNum `d:"14"`
	// Parent is the OID of the corresponding constraint of the parent, if the table is a partition.
	Parent ID `d:"15"`
	// Orders has an element for each column if a referenced column has a nondeterministic collation.
	Orders []TextOrder `d:"20"`
	// NotEnforced is as in Check.
	NotEnforced bool `d:"21"`
	// Period means that the last column is a range or multirange. The referenced rows together must cover it.
	Period bool `d:"22"`
}

// Equalities returns the number of leading columns that the foreign key compares with =.
func (fk *ForeignKey) Equalities() int {
	if fk.Period {
		return len(fk.Columns) - 1
	}
	return len(fk.Columns)
}

// Key returns a value of the foreign key's column i as the referenced index has it.
func (fk *ForeignKey) Key(i int, d types.Datum) types.Datum {
	if i >= len(fk.Orders) {
		return d
	}
	return fk.Orders[i].Key(d)
}

// Finds reports whether an index on the foreign key's column i has the same keys as the referenced index.
func (fk *ForeignKey) Finds(i int, c *IndexColumn) bool {
	if i >= len(fk.Orders) || !fk.Orders[i].ICU {
		return c.Expr == nil
	}
	return c.Order == fk.Orders[i]
}

// InboundKey identifies a ForeignKey in the descriptor of the referenced table.
type InboundKey struct {
	Table      ID `d:"1"` // the referencing table
	Constraint ID `d:"2"` // ForeignKey.OID
}

// DescKind returns KindTable.
func (*Table) DescKind() Kind { return KindTable }

// RelKind returns 'm' for a materialized view, 'p' for a partitioned table, and 'r' for other tables.
func (t *Table) RelKind() byte {
	switch {
	case t.Materialized():
		return 'm'
	case t.Partitioned():
		return 'p'
	}
	return 'r'
}

// Materialized reports whether the table is a materialized view.
func (t *Table) Materialized() bool { return t.Query != "" }

// AsView returns a View with the query of a materialized view.
func (t *Table) AsView() *View {
	v := &View{Header: t.Header, Query: t.Query, DependsOn: t.QueryDeps}
	for _, c := range t.Live {
		v.Columns = append(v.Columns, *c)
	}
	return v
}

// Cols returns all columns, including dropped and hidden ones.
func (t *Table) Cols() []Column { return t.Columns }

// HasRowID reports whether the primary key is the hidden row ID.
func (t *Table) HasRowID() bool { return t.Primary.Hidden }

// PrimaryKey returns the index of the PRIMARY KEY constraint, or nil if there is none. This is t.Primary if the index can
// cluster the rows (Index.CanCluster).
func (t *Table) PrimaryKey() *Index {
	if !t.Primary.Hidden && t.Primary.ID != 0 {
		return &t.Primary
	}
	for i := range t.Indexes {
		if t.Indexes[i].Constraint == 'p' {
			return &t.Indexes[i]
		}
	}
	return nil
}

// Ordinal returns the position in Columns of the column with the number.
func (t *Table) Ordinal(num AttNum) (int, bool) {
	if num > 0 && int(num) <= len(t.Columns) && t.Columns[num-1].Num == num {
		return int(num) - 1, true
	}
	if n := len(t.Columns) - 1; num == RowIDNum && n >= 0 && t.Columns[n].Num == num {
		return n, true
	}
	return 0, false
}

// MustOrdinal is like Ordinal, but panics if there is no such column. It is for column numbers in the table's own descriptor.
func (t *Table) MustOrdinal(num AttNum) int {
	ord, ok := t.Ordinal(num)
	if !ok {
		panic("catalog: table " + t.Name + " refers to a column it does not have")
	}
	return ord
}

// Column returns the column with the number, or nil.
func (t *Table) Column(num AttNum) *Column {
	if ord, ok := t.Ordinal(num); ok {
		return &t.Columns[ord]
	}
	return nil
}

// ColumnByName returns the column with the name and its ordinal. It finds hidden columns, but not dropped ones.
func (t *Table) ColumnByName(name string) (*Column, int, bool) {
	for i := range t.Columns {
		if c := &t.Columns[i]; c.Name == name && !c.Dropped {
			return c, i, true
		}
	}
	return nil, -1, false
}

// Live calls yield with the ordinal of each column that is neither dropped nor hidden.
func (t *Table) Live(yield func(int, *Column) bool) {
	for i := range t.Columns {
		if c := &t.Columns[i]; !c.Dropped && !c.Hidden && !yield(i, c) {
			return
		}
	}
}

// AllIndexes calls yield for the primary index and then the secondary ones.
func (t *Table) AllIndexes(yield func(*Index) bool) {
	if !yield(&t.Primary) {
		return
	}
	for i := range t.Indexes {
		if !yield(&t.Indexes[i]) {
			return
		}
	}
}

// IndexValid reports whether an index of t is complete: it has been built and, if t is partitioned, each partition has a valid part
// of it. table returns a table by its ID.
func IndexValid(table func(ID) *Table, t *Table, x *Index) bool {
	if !x.State.Readable() || x.AwaitsAttach {
		return false
	}
	if !t.Partitioned() {
		return true
	}
	for _, p := range t.Partitioning.Partitions {
		part, valid := table(p.Table), false
		if part == nil {
			continue
		}
		for own := range part.AllIndexes {
			valid = valid || own.Parent == x.OID && IndexValid(table, part, own)
		}
		if !valid {
			return false
		}
	}
	return true
}

// IndexByOID returns the index with the OID, or nil.
func (t *Table) IndexByOID(oid ID) *Index {
	for x := range t.AllIndexes {
		if x.OID == oid {
			return x
		}
	}
	return nil
}

// IndexByName returns the index with the name, or nil.
func (t *Table) IndexByName(name string) *Index {
	for x := range t.AllIndexes {
		if x.Name == name && !x.Hidden {
			return x
		}
	}
	return nil
}

// ForeignKeyByOID returns the foreign key with the OID, or nil.
func (t *Table) ForeignKeyByOID(oid ID) *ForeignKey {
	return first(t.ForeignKeys, func(fk *ForeignKey) bool { return fk.OID == oid })
}

// ForeignKeyByName returns the foreign key with a name, or nil.
func (t *Table) ForeignKeyByName(name string) *ForeignKey {
	return first(t.ForeignKeys, func(k *ForeignKey) bool { return k.Name == name })
}

// CheckByName returns the check constraint with a name, or nil.
func (t *Table) CheckByName(name string) *Check {
	return first(t.Checks, func(k *Check) bool { return k.Name == name })
}

// IndexSpan returns the span of an index's entries.
func (t *Table) IndexSpan(x *Index) keys.Span {
	p := keys.IndexPrefix(nil, uint32(t.ID), x.ID)
	return keys.Span{Start: p, End: keys.PrefixEnd(p)}
}

// Span returns the span of all data of the table.
func (t *Table) Span() keys.Span {
	p := keys.TablePrefix(nil, uint32(t.ID))
	return keys.Span{Start: p, End: keys.PrefixEnd(p)}
}

// AuxSlot identifies a cache in a published table version.
type AuxSlot int

const (
	AuxRowCodec AuxSlot = iota
	AuxPartitions
	auxSlots
)

// Aux returns the cached object in a slot. If there is none, it calls build and caches the result. Concurrent calls may call
// build several times. Unpublished clones cache nothing.
func (t *Table) Aux(slot AuxSlot, build func() any) any {
	if t.rt == nil {
		return build()
	}
	aux := &t.rt.aux
	if t.copied != nil {
		aux = &t.copied.aux
	}
	if v := aux[slot].Load(); v != nil {
		return *v
	}
	v := build()
	aux[slot].Store(&v)
	return v
}

// DropAux frees the objects that Table.Aux has cached for the tables of the snapshot.
func (s *Snapshot) DropAux() {
	for d := range s.withPrivate {
		if t, ok := d.(*Table); ok && t.rt != nil {
			for i := range t.rt.aux {
				t.rt.aux[i].Store(nil)
			}
		}
	}
}

// StoredQuery has the fields of a Table that is a materialized view.
type StoredQuery struct {
	// Query makes the table a materialized view. It is a SELECT, and QueryDeps are its
	// dependencies. The table contains its result as of the last refresh.
	Query     string       `d:"16"`
	QueryDeps []Dependency `d:"18"`
	Contents  ViewContents `d:"19"`
}

// ViewContents says which rows a materialized view has.
type ViewContents uint8

// The contents of a materialized view.
const (
	Unpopulated ViewContents = iota
	Populated
	// Filling lasts while a transaction inserts the result of the query. The functions of the query must not read a part of the rows.
	Filling
)

// CheckReadable returns error 55000 if t is a materialized view that does not have the result of its query.
func (t *Table) CheckReadable() error {
	switch {
	case t.Contents == Filling:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "materialized view %q cannot be read while its own query runs", t.Name).
			WithHint("Use REFRESH MATERIALIZED VIEW CONCURRENTLY.")
	case t.Materialized() && t.Contents == Unpopulated:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "materialized view %q has not been populated", t.Name).
			WithHint("Use the REFRESH MATERIALIZED VIEW command.")
	}
	return nil
}

// Security has the fields of a Table for row-level security.
type Security struct {
	// RowSecurity means that Policies determine which rows a role can read and write. With ForceRowSecurity, they also apply to
	// the owner.
	RowSecurity      bool     `d:"21"`
	ForceRowSecurity bool     `d:"22"`
	Policies         []Policy `d:"23"`
}

// first returns a pointer to the first element of list that matches, or nil.
func first[T any](list []T, matches func(*T) bool) *T {
	for i := range list {
		if matches(&list[i]) {
			return &list[i]
		}
	}
	return nil
}
