package catalog

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/sql/types"
)

// ID identifies a descriptor. It is the object's OID and is never reused. 0 means none.
type ID uint32

// Kind is the kind of object that a descriptor describes.
type Kind uint8

// The kinds of descriptors. The values are stored.
const (
	KindDatabase Kind = 1
	KindSchema   Kind = 2
	KindTable    Kind = 3
	KindView     Kind = 4
	KindSequence Kind = 5
	KindType     Kind = 6
	KindRole     Kind = 7
	// KindVirtual is a computed relation. It is never stored.
	KindVirtual  Kind = 8
	KindFunction Kind = 9
	// KindExtension is the kind of an Extension.
	KindExtension Kind = 10
	// KindOperator is the kind of an Operator.
	KindOperator Kind = 11
	// KindCollation is the kind of a Collation.
	KindCollation Kind = 12
	// KindTextSearchConfig and KindTextSearchDict are the kinds of a TextSearchConfig and a TextSearchDict.
	KindTextSearchConfig Kind = 13
	KindTextSearchDict   Kind = 14
	// KindLargeObject is the kind of a LargeObject. It is not part of the catalog snapshot.
	KindLargeObject Kind = 15
	// KindCluster is the kind of the single Cluster descriptor.
	KindCluster Kind = 16
	// KindCast is the kind of a Cast.
	KindCast Kind = 17
	// KindEventTrigger is the kind of an EventTrigger.
	KindEventTrigger Kind = 18
	// KindLanguage is the kind of a LanguageGrants.
	KindLanguage Kind = 19
	// KindOperatorClass and KindOperatorFamily are the kinds of an OperatorGroup.
	KindOperatorClass  Kind = 20
	KindOperatorFamily Kind = 21
	// KindPublication and KindPublicationMember are the kinds of a Publication and a PublicationMember.
	KindPublication       Kind = 23
	KindPublicationMember Kind = 24
	// KindSubscription is the kind of a Subscription.
	KindSubscription Kind = 22
	// KindParameter is the kind of a ParameterGrants.
	KindParameter Kind = 25
)

// kinds has the properties of each Kind.
var kinds = map[Kind]struct {
	// name is the name in PostgreSQL's messages.
	name string
	// catalog is the system catalog that lists the objects, or empty if there is none.
	catalog string
	// stored is the struct type of the descriptor, or nil if the kind is not stored.
	stored reflect.Type
}{
	KindDatabase:          {"database", "pg_database", reflect.TypeFor[Database]()},
	KindSchema:            {"schema", "pg_namespace", reflect.TypeFor[Schema]()},
	KindTable:             {"table", "pg_class", reflect.TypeFor[Table]()},
	KindView:              {"view", "pg_class", reflect.TypeFor[View]()},
	KindSequence:          {"sequence", "pg_class", reflect.TypeFor[Sequence]()},
	KindType:              {"type", "pg_type", reflect.TypeFor[Type]()},
	KindRole:              {"role", "pg_authid", reflect.TypeFor[Role]()},
	KindVirtual:           {"table", "pg_class", nil},
	KindFunction:          {"function", "pg_proc", reflect.TypeFor[Function]()},
	KindExtension:         {"extension", "pg_extension", reflect.TypeFor[Extension]()},
	KindOperator:          {"operator", "pg_operator", reflect.TypeFor[Operator]()},
	KindCollation:         {"collation", "pg_collation", reflect.TypeFor[Collation]()},
	KindTextSearchConfig:  {"text search configuration", "pg_ts_config", reflect.TypeFor[TextSearchConfig]()},
	KindTextSearchDict:    {"text search dictionary", "pg_ts_dict", reflect.TypeFor[TextSearchDict]()},
	KindLargeObject:       {"large object", "pg_largeobject", reflect.TypeFor[LargeObject]()},
	KindCluster:           {"object", "", reflect.TypeFor[Cluster]()},
	KindCast:              {"cast", "pg_cast", reflect.TypeFor[Cast]()},
	KindEventTrigger:      {"event trigger", "pg_event_trigger", reflect.TypeFor[EventTrigger]()},
	KindLanguage:          {"language", "pg_language", reflect.TypeFor[LanguageGrants]()},
	KindOperatorClass:     {"operator class", "pg_opclass", reflect.TypeFor[OperatorGroup]()},
	KindOperatorFamily:    {"operator family", "pg_opfamily", reflect.TypeFor[OperatorGroup]()},
	KindSubscription:      {"subscription", "pg_subscription", reflect.TypeFor[Subscription]()},
	KindParameter:         {"parameter", "pg_parameter_acl", reflect.TypeFor[ParameterGrants]()},
	KindPublication:       {"publication", "pg_publication", reflect.TypeFor[Publication]()},
	KindPublicationMember: {"object", "pg_publication_rel", reflect.TypeFor[PublicationMember]()},
}

// String returns the name of the kind in PostgreSQL's messages.
func (k Kind) String() string { return cmp.Or(kinds[k].name, "object") }

// CatalogOf returns the name of the system catalog that lists an object, or "" if there is none.
func CatalogOf(d Descriptor) string {
	if m, ok := d.(*PublicationMember); ok && m.OfSchema {
		return "pg_publication_namespace"
	}
	return kinds[d.DescKind()].catalog
}

// NameOf returns the name of an object, or "" if d is nil.
func NameOf(d Descriptor) string {
	if d == nil {
		return ""
	}
	return d.Head().Name
}

// SystemSetting returns the value of a variable that ALTER SYSTEM has set, or "" if it has not.
func SystemSetting(d Descriptor, name string) string {
	if c, ok := d.(*Cluster); ok {
		for _, p := range c.System {
			if p.Name == name {
				return p.Value
			}
		}
	}
	return ""
}

// Descriptor is a *Database, *Schema, *Table, *View, *Sequence, *Type, *Function, *Extension, *Collation, *TextSearchConfig,
// *TextSearchDict, *Operator, *OperatorGroup, *Cast, *EventTrigger, *LanguageGrants, *LargeObject, *Publication,
// *PublicationMember, *ParameterGrants, *Role or *Cluster.
type Descriptor interface {
	// Head returns the common fields of all descriptors.
	Head() *Header
	// DescKind returns the kind.
	DescKind() Kind
}

// Relation is a descriptor that can be used in FROM: *Table, *View, *Sequence or *Virtual. Relations, types and indexes of a
// schema share one name space.
type Relation interface {
	Descriptor
	// RelKind is pg_class.relkind.
	RelKind() byte
	// Cols returns the columns in order, dropped and hidden ones included.
	Cols() []Column
}

// Header contains the common fields of all descriptors.
type Header struct {
	ID   ID     `d:"1"`
	Name string `d:"2"`
	// Version grows by one with every committed change.
	Version uint32 `d:"3"`
	// Database is the ID of the object's database, or 0 for databases and roles.
	Database ID `d:"4"`
	// Schema is the ID of the object's schema, or 0 for databases, schemas and roles.
	Schema  ID      `d:"5"`
	Owner   ID      `d:"6"`
	Comment string  `d:"7"`
	Grants  []Grant `d:"8"`
	// OwnedBy is the table or column with which this object is dropped. It is set for the sequences of serial and identity
	// columns.
	OwnedBy ColumnRef `d:"9"`
	// size is the result of weigh, or 0 if the descriptor has not been stored.
	size int
	// local is what only this node knows about the descriptor.
	local struct {
		// indexed is the result of indexKeys for a descriptor in a Snapshot.
		indexed []ID
		// private means that only one session sees the descriptor (temporary.go).
		private bool
	}
}

// sizeOf returns the size of a stored descriptor for the limits of the catalog. d may be nil.
func sizeOf(d Descriptor) int {
	if d == nil {
		return 0
	}
	return d.Head().size
}

// Head returns h.
func (h *Header) Head() *Header { return h }

// ColumnRef identifies a column of a table, or the whole table if Column is 0.
type ColumnRef struct {
	Table  ID     `d:"1"`
	Column AttNum `d:"2"`
}

// Grant is an entry of an access control list. Grantee 0 is PUBLIC.
type Grant struct {
	Grantee ID `d:"1"`
	Grantor ID `d:"2"`
	// Privileges and GrantOption are sets of Privilege bits.
	Privileges  uint32 `d:"3"`
	GrantOption uint32 `d:"4"`
	// Column is the column to which the grant applies, or 0 for the whole object. See also AlteredFunction.
	Column AttNum `d:"5"`
}

// The privileges have PostgreSQL's bits and letters (acl.h order: arwdDxtXUCTcsAm).
const (
	PrivInsert uint32 = 1 << iota
	PrivSelect
	PrivUpdate
	PrivDelete
	PrivTruncate
	PrivReferences
	PrivTrigger
	PrivExecute
	PrivUsage
	PrivCreate
	PrivTemporary
	PrivConnect
	PrivSet
	PrivAlterSystem
	PrivMaintain
)

// Database describes a database of the cluster.
type Database struct {
	Header `d:"1"`
	// PublicSchema is the ID of the schema named public, or 0 if it has been dropped.
	PublicSchema ID `d:"2"`
	// Template is pg_database.datistemplate.
	Template bool `d:"3"`
	// ConnLimit is pg_database.datconnlimit. -1 means no limit.
	ConnLimit int32 `d:"4"`
	// Settings are set by ALTER DATABASE ... SET.
	Settings []Param `d:"5"`
	// Defaults are set by ALTER DEFAULT PRIVILEGES without a schema.
	Defaults []DefaultGrants `d:"6"`
	// NoConnections is the opposite of pg_database.datallowconn.
	NoConnections bool `d:"7"`
	// Followed says which tables the replication slots of the database follow.
	Followed Followed `d:"8"`
	// Locale is the default collation. It never changes.
	Locale DatabaseLocale `d:"9"`
	// Branch is set if the database shares rows with its template. It never changes. Backups have the rows instead.
	Branch *branch.Definition `d:"10"`
}

// Schema is a name space within a database.
type Schema struct {
	Header `d:"1"`
	// Defaults are set by ALTER DEFAULT PRIVILEGES IN SCHEMA.
	Defaults []DefaultGrants `d:"2"`
}

// Temporary reports whether the schema contains a session's temporary objects.
func (s *Schema) Temporary() bool { return strings.HasPrefix(s.Name, TempSchemaPrefix) }

// DefaultGrants are the privileges on new objects that a role creates.
type DefaultGrants struct {
	OID  ID `d:"1"`
	Role ID `d:"2"`
	// Kind is pg_default_acl.defaclobjtype.
	Kind byte `d:"3"`
	// Grants is the complete list for new objects. The list of a schema is added to the list of its database.
	Grants []Grant `d:"4"`
}

// Role is a user or group of the cluster.
type Role struct {
	Header      `d:"1"`
	Superuser   bool  `d:"2"`
	CreateDB    bool  `d:"3"`
	CreateRole  bool  `d:"4"`
	Inherit     bool  `d:"5"` // the default for new memberships
	Login       bool  `d:"6"`
	Replication bool  `d:"7"`
	BypassRLS   bool  `d:"8"`
	ConnLimit   int32 `d:"9"` // -1 means no limit
	// Password is a SCRAM-SHA-256 verifier in PostgreSQL's text form, or "".
	Password string `d:"10"`
	// ValidUntil is in microseconds since 2000-01-01 UTC. 0 means no limit, unless ValidUntilZero is set (see Expiry).
	ValidUntil     int64 `d:"11"`
	ValidUntilZero bool  `d:"15"`
	// Lockouts counts the statements that may have ended the role's right to log in. Log-ins to the console do not outlast them.
	Lockouts uint32 `d:"16"`
	// Creators is the chain of roles that have created each other and then this one, without superusers. It has at most the first
	// CreatorsMax. The roles may no longer exist. Limits for each role use it, because a role with CREATEROLE can act as many roles.
	Creators []ID `d:"17"`
	// MemberOf are the roles of which this one is a direct member.
	MemberOf []Membership `d:"12"`
	// Settings are set by ALTER ROLE ... SET.
	Settings []Param `d:"13"`
	// DatabaseSettings are set by ALTER ROLE ... IN DATABASE ... SET.
	DatabaseSettings []DatabaseSettings `d:"14"`
}

// CreatorsMax limits Role.Creators.
const CreatorsMax = 3

// Descent returns the Creators of the roles that r creates.
func (r *Role) Descent() []ID {
	if r.Superuser {
		return nil
	}
	chain := append(slices.Clone(r.Creators), r.ID)
	return chain[:min(len(chain), CreatorsMax)]
}

// Expiry returns the time of VALID UNTIL, which may be infinite. ok is false if the role has none.
func (r *Role) Expiry() (timestamp int64, ok bool) {
	return r.ValidUntil, r.ValidUntil != 0 || r.ValidUntilZero
}

// DatabaseSettings are settings for one database.
type DatabaseSettings struct {
	Database ID      `d:"1"`
	Settings []Param `d:"2"`
}

// Cluster contains settings for all databases and roles. There is one such descriptor, with the ID ClusterSettings. It is created
// with the first setting.
type Cluster struct {
	Header `d:"1"`
	// System is set by ALTER SYSTEM SET, and Settings by ALTER ROLE ALL SET.
	System   []Param `d:"2"`
	Settings []Param `d:"3"`
}

// Membership is a grant of membership in a role. A member can have one grant of a role from each grantor.
type Membership struct {
	Role    ID   `d:"1"`
	Admin   bool `d:"2"`
	Grantor ID   `d:"3"`
	OID     ID   `d:"4"`
	// Inherit gives the member the rights of the role. Set permits SET ROLE.
	Inherit bool `d:"5"`
	Set     bool `d:"6"`
}

// Param is a named option with the value that the user wrote.
type Param struct {
	Name  string `d:"1"`
	Value string `d:"2"`
}

// Type is a user-defined type. It is a domain if Domain is set, a composite type if Composite is set, a range type if Range is
// set, a base type if Base is set, and an enum otherwise.
type Type struct {
	Header    `d:"1"`
	ArrayOID  ID          `d:"2"`
	Labels    []EnumLabel `d:"3"`
	Domain    *Domain     `d:"4"`
	Composite *Composite  `d:"5"`
	Range     *Range      `d:"6"`
	Base      *Base       `d:"7"`

	t *types.T // derived from the fields above when the descriptor is added to a snapshot
}

// Domain is a type with constraints on the values of another type.
type Domain struct {
	// Base is the base type with its modifier. It may be another domain.
	Base    *types.T `d:"1"`
	NotNull bool     `d:"2"`
	Default *Expr    `d:"3"`
	// Checks are ordered by name. They refer to the value as VALUE.
	Checks []Check `d:"4"`
	// Collation is the collation of the domain, or 0 for that of the base type.
	Collation ID `d:"8"`
	// Required is the constraint that NotNull stands for.
	Required NotNullConstraint `d:"70"`
}

// Composite is a type declared by CREATE TYPE ... AS, whose values are rows. The row types of tables and views are derived from
// their columns instead.
type Composite struct {
	// RelOID is the OID of the type's entry in pg_class.
	RelOID ID `d:"1"`
	// Columns are the attributes. Dropped ones stay, as in a table.
	Columns []Column `d:"2"`
}

// Range is a range type. Each has a multirange type.
type Range struct {
	Subtype         *types.T `d:"1"`
	Multirange      string   `d:"2"`
	MultirangeOID   ID       `d:"3"`
	MultirangeArray ID       `d:"4"`
	Collation       ID       `d:"8"`
	// Diff is the function of SUBTYPE_DIFF, or 0. It is kept for dumps, and no index calls it.
	Diff ID `d:"9"`
}

// Base is a type whose input and output functions are those of a built-in type.
type Base struct {
	// Like is the built-in type. It is nil for a shell type, which has only a name.
	Like *types.T `d:"1"`
	// Input, Output, Receive and Send are functions in the language internal. The last two may be 0.
	Input   ID `d:"2"`
	Output  ID `d:"3"`
	Receive ID `d:"4"`
	Send    ID `d:"5"`
	// Length, ByValue, Align and Storage are the declared values for pg_type. Like determines how values are stored.
	Length  int32 `d:"6"`
	ByValue bool  `d:"7"`
	Align   byte  `d:"8"`
	Storage byte  `d:"9"`
}

// Dependencies returns the functions of a base type or a range type.
func (t *Type) Dependencies() []Dependency {
	if t.Range != nil {
		return dependOnObjects(t.Range.Diff)
	}
	b := t.Base
	if b == nil {
		return nil
	}
	return dependOnObjects(b.Input, b.Output, b.Receive, b.Send)
}

// EnumLabelGap determines the sort keys in a new enum: those of successive labels differ by 1 << EnumLabelGap.
const EnumLabelGap = 32

// EnumLabel is one value of an enum type.
type EnumLabel struct {
	Name string `d:"1"`
	// Order is the value stored in rows. It determines the order of labels and never changes. There are gaps between the labels,
	// so that a new one can be inserted.
	Order int64 `d:"2"`
	OID   ID    `d:"3"`
}

// View is a stored query.
type View struct {
	Header  `d:"1"`
	Columns []Column `d:"2"`
	// Query is the defining SELECT in its stored form (see Expr). If it is SQL instead, its unqualified names resolve with
	// SearchPath.
	Query      string       `d:"3"`
	SearchPath []string     `d:"4"`
	DependsOn  []Dependency `d:"5"`
	Options    []Param      `d:"6"` // such as security_barrier and check_option
	TypeOID    ID           `d:"7"`
	TypeArray  ID           `d:"10"`
	// Triggers and Rules are sorted by name.
	Triggers []Trigger `d:"8"`
	Rules    []Rule    `d:"9"`

	lockable *standIn
}

// Dependency is an object, or some of its columns, that a view, default or constraint uses.
type Dependency struct {
	ID      ID       `d:"1"`
	Columns []AttNum `d:"2"`
}

// Dependent is a descriptor that refers to functions, operators or types by their IDs.
type Dependent interface {
	// Dependencies returns the user-defined objects among them.
	Dependencies() []Dependency
}

// Sequence is a sequence generator. Its counter is not part of the descriptor. See package sequence.
type Sequence struct {
	Header    `d:"1"`
	Type      *types.T `d:"2"` // int2, int4 or int8
	Start     int64    `d:"3"`
	Increment int64    `d:"4"`
	Min       int64    `d:"5"`
	Max       int64    `d:"6"`
	Cache     int64    `d:"7"`
	Cycle     bool     `d:"8"`
	// Identity means that the sequence belongs to an identity column, so it cannot be dropped alone.
	Identity bool `d:"9"`
	// Incarnation is part of the counter's key. ALTER SEQUENCE RESTART and TRUNCATE RESTART IDENTITY increment it. The restart is
	// therefore transactional.
	Incarnation uint32 `d:"10"`
	Unlogged    bool   `d:"12"` // has no effect

	lockable *standIn
}

// DescKind returns KindDatabase.
func (*Database) DescKind() Kind { return KindDatabase }

// DescKind returns KindSchema.
func (*Schema) DescKind() Kind { return KindSchema }

// DescKind returns KindRole.
func (*Role) DescKind() Kind { return KindRole }

// DescKind returns KindCluster.
func (*Cluster) DescKind() Kind { return KindCluster }

// DescKind returns KindType.
func (*Type) DescKind() Kind { return KindType }

// DescKind returns KindView.
func (*View) DescKind() Kind { return KindView }

// DescKind returns KindSequence.
func (*Sequence) DescKind() Kind { return KindSequence }

// RelKind returns 'v'.
func (*View) RelKind() byte { return 'v' }

// RelKind returns 'S'.
func (*Sequence) RelKind() byte { return 'S' }

// Cols returns the view's columns.
func (v *View) Cols() []Column { return v.Columns }

// Option returns the value of a view option in lower case, or "" if it is not set.
func (v *View) Option(name string) string {
	for _, o := range v.Options {
		if o.Name == name {
			return strings.ToLower(o.Value)
		}
	}
	return ""
}

// IsSet reports whether a boolean option of the view is true.
func (v *View) IsSet(name string) bool {
	return slices.ContainsFunc(v.Options, func(o Param) bool {
		return o.Name == name && slices.Contains([]string{"", "true", "on", "yes", "1"}, strings.ToLower(o.Value))
	})
}

// Cols returns last_value, log_cnt and is_called.
func (*Sequence) Cols() []Column { return sequenceColumns }

var sequenceColumns = []Column{
	{Num: 1, Name: "last_value", Type: types.Int8, NotNull: true},
	{Num: 2, Name: "log_cnt", Type: types.Int8, NotNull: true},
	{Num: 3, Name: "is_called", Type: types.Bool, NotNull: true},
}

// SQLType returns the type that the binder and values use.
func (t *Type) SQLType() *types.T {
	if t.t != nil {
		return t.t
	}
	return t.makeSQLType("")
}

// makeSQLType derives the type. Its component types must have been resolved.
func (t *Type) makeSQLType(schema string) *types.T {
	if d := t.Domain; d != nil {
		c := &types.Domain{Base: d.Base, NotNull: d.NotNull, Collation: types.OID(d.Collation)}
		if d.Default != nil {
			c.Default = d.Default.SQL
		}
		for _, k := range d.Checks {
			c.Checks = append(c.Checks, types.DomainCheck{Name: k.Name, SQL: k.Expr.SQL})
		}
		return types.NewDomain(types.OID(t.ID), types.OID(t.ArrayOID), schema, t.Name, c)
	}
	if c := t.Composite; c != nil {
		return types.NewComposite(types.OID(t.ID), types.OID(t.ArrayOID), schema, t.Name, rowFields(c.Columns))
	}
	if r := t.Range; r != nil {
		rt, _ := types.NewRange(r.Subtype, false, types.T{OID: types.OID(t.ID), ArrayOID: types.OID(t.ArrayOID), Schema: schema, Name: t.Name},
			types.T{OID: types.OID(r.MultirangeOID), ArrayOID: types.OID(r.MultirangeArray), Schema: schema, Name: r.Multirange})
		return rt
	}
	if b := t.Base; b != nil {
		if b.Like == nil {
			return types.NewShell(types.OID(t.ID), schema, t.Name)
		}
		return types.NewBase(types.OID(t.ID), types.OID(t.ArrayOID), schema, t.Name, b.Like)
	}
	labels := make([]types.EnumLabel, len(t.Labels))
	for i, l := range t.Labels {
		labels[i] = types.EnumLabel{Name: l.Name, Order: l.Order, OID: types.OID(l.OID)}
	}
	return types.NewEnum(types.OID(t.ID), types.OID(t.ArrayOID), schema, t.Name, labels)
}

// ValueRow returns a table whose only column is the value to which the CHECK constraints of a domain refer. The constraints can
// then be printed like those of tables.
func (t *Type) ValueRow() *Table { return ValueRow(t.Domain.Base) }

// ValueRow returns a table whose only column is the value of a domain over base.
func ValueRow(base *types.T) *Table {
	return &Table{Name: ValueRowName, Columns: []Column{{Num: 1, Name: "value", Type: base}}}
}

// ValueRowName is the name of the tables that ValueRow returns. No other table has it.
const ValueRowName = "\x00domain"
