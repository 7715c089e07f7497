package ast

// CreateDatabase is CREATE DATABASE.
type CreateDatabase struct {
	Pos
	Name string
	// IfNotExists is set for IF NOT EXISTS, which PostgreSQL does not support here.
	IfNotExists bool
	Options     []Option
	// AsOf is the time of AS OF SYSTEM TIME, at which the template is copied, or nil.
	AsOf Expr
}

// AlterDatabase is ALTER DATABASE name with options.
type AlterDatabase struct {
	Pos
	Name    string
	Options []Option
	// RefreshCollation is REFRESH COLLATION VERSION, which has no options.
	RefreshCollation bool
}

// DropDatabase is DROP DATABASE.
type DropDatabase struct {
	Pos
	Name     string
	IfExists bool
	Force    bool
}

// CreateSchema is CREATE SCHEMA. Elements are the CREATE statements in it.
type CreateSchema struct {
	Pos
	Name          string // empty if the schema has the name of the role Authorization
	IfNotExists   bool
	Authorization RoleSpec
	Elements      []Statement
}

// CreateSequence is CREATE SEQUENCE. The names of Options are increment, minvalue, maxvalue, start, cache, cycle, owned_by, as
// and so on. A nil value means NO, as in NO MINVALUE.
type CreateSequence struct {
	Pos
	Name        ObjectName
	IfNotExists bool
	Persistence Persistence
	Options     []Option
}

// AlterSequence is ALTER SEQUENCE. The option restart is only valid here.
type AlterSequence struct {
	Pos
	Name     ObjectName
	IfExists bool
	Options  []Option
}

// CreateView is CREATE VIEW. Text is the source text of the query.
type CreateView struct {
	Pos
	Name        ObjectName
	OrReplace   bool
	Recursive   bool
	Persistence Persistence
	Columns     []Name
	With        []Option
	Query       *Select
	Text        string
	Check       string // "", "local" or "cascaded"
}

// RefreshMaterializedView is REFRESH MATERIALIZED VIEW.
type RefreshMaterializedView struct {
	Pos
	Name         ObjectName
	Concurrently bool
	NoData       bool
}

// CreateEnum is CREATE TYPE name AS ENUM.
type CreateEnum struct {
	Pos
	Name   ObjectName
	Labels []*String
}

// AlterEnum is ALTER TYPE name ADD VALUE. If Old is set, it is RENAME VALUE.
type AlterEnum struct {
	Pos
	Name        ObjectName
	Old         string
	New         string
	IfNotExists bool
	Before      bool // insert the value before Neighbour rather than after it
	Neighbour   string
}

// CreateComposite is CREATE TYPE name AS (...).
type CreateComposite struct {
	Pos
	Name    ObjectName
	Columns []ColumnType
}

// AlterComposite is ALTER TYPE with changes of attributes. The actions are AddColumn, DropColumn and AlterColumnType. All may
// have Cascade.
type AlterComposite struct {
	Pos
	Name    ObjectName
	Actions []*AlterAction
}

// CreateBaseType is CREATE TYPE name (...). Without options, it declares a shell type.
type CreateBaseType struct {
	Pos
	Name    ObjectName
	Options []DefinitionItem
}

// CreateRange is CREATE TYPE name AS RANGE (...).
type CreateRange struct {
	Pos
	Name ObjectName
	// Subtype and Multirange may be omitted. Subtype is then nil.
	Subtype    *TypeName
	Multirange ObjectName
	// Diff is the function SUBTYPE_DIFF. It and Collation may be zero.
	Diff, Collation ObjectName
	// Options are the other options in the order of the source.
	Options []Option
}

// CreateDomain is CREATE DOMAIN.
type CreateDomain struct {
	Pos
	Name        ObjectName
	Type        *TypeName
	Collation   ObjectName
	Constraints []*ColumnConstraint
}

// AlterDomain is ALTER DOMAIN. Kind is one of AlterColumnSetDefault, AlterColumnDropDefault, AlterColumnSetNotNull,
// AlterColumnDropNotNull, AddConstraint, DropConstraint and ValidateConstraint.
type AlterDomain struct {
	Pos
	Name   ObjectName
	Action *AlterAction
}

// CreateExtension is CREATE EXTENSION.
type CreateExtension struct {
	Pos
	Name        string
	IfNotExists bool
	Options     []Option
}

// UpdateExtension is ALTER EXTENSION name UPDATE. Version is nil without TO.
type UpdateExtension struct {
	Pos
	Name    string
	Version *string
}

// AlterExtensionMember is ALTER EXTENSION name ADD or DROP. Object names one object, as DROP would.
type AlterExtensionMember struct {
	Pos
	Name   string
	Add    bool
	Object *Drop
}

// CreateCollation is CREATE COLLATION.
type CreateCollation struct {
	Pos
	Name        ObjectName
	IfNotExists bool
	From        ObjectName
	Options     []Option
}

// AlterCollation is ALTER COLLATION name REFRESH VERSION.
type AlterCollation struct {
	Pos
	Name ObjectName
}

// CreateStatistics is CREATE STATISTICS.
type CreateStatistics struct {
	Pos
	Name        ObjectName
	IfNotExists bool
	Kinds       []Name
	Exprs       []*IndexElem
	From        []TableExpr
}

// AlterStatistics is ALTER STATISTICS ... SET STATISTICS.
type AlterStatistics struct {
	Pos
	Name     ObjectName
	IfExists bool
	Target   *Number // -1 for DEFAULT
}

// CreatePolicy is CREATE POLICY or, if Alter is set, ALTER POLICY. ALTER POLICY only has the parts that it changes.
type CreatePolicy struct {
	Pos
	Alter       bool
	Name        string
	Table       ObjectName
	Restrictive bool
	Command     string     // in lower case: all, select, insert, update, delete
	Roles       []RoleSpec // nil if there is no TO
	Using       Expr       // nil if there is none
	Check       Expr       // nil if there is none
}

// CreateTrigger is CREATE TRIGGER.
type CreateTrigger struct {
	Pos
	OrReplace bool
	Name      string
	Before    bool     // BEFORE rather than AFTER
	Instead   bool     // INSTEAD OF
	Events    []string // in lower case: insert, update, delete, truncate
	Columns   []string // columns of UPDATE OF
	Table     ObjectName
	Row       bool // FOR EACH ROW rather than STATEMENT
	When      Expr // nil if there is none
	Function  ObjectName
	Args      []string
	// Constraint is set for CREATE CONSTRAINT TRIGGER. From is the table in its FROM clause.
	Constraint *Deferral
	From       ObjectName
	// Referencing are the names of transition tables and rows.
	Referencing []*TransitionName
}

// TransitionName is an item of REFERENCING, such as OLD TABLE AS name.
type TransitionName struct {
	Pos
	New, Table bool
	Name       string
}

// Drop is DROP of one or more objects of a kind. For functions and operators, Args has the argument types for each of Names. For a
// cast, Args has its two types, and the name is empty.
type Drop struct {
	Pos
	Kind         ObjectKind
	Names        []ObjectName
	Args         []FuncArgs
	IfExists     bool
	Cascade      bool
	Concurrently bool       // for indexes
	On           ObjectName // the relation of a trigger, rule or policy
	Using        string     // the index method of an operator class or family
}

// FuncArgs is the argument list after a function's name in DROP, COMMENT and GRANT. Given is true if there is such a list, even
// an empty one.
type FuncArgs struct {
	Given bool
	Args  []FuncArg
}

// Truncate is TRUNCATE.
type Truncate struct {
	Pos
	Tables          []*TableRef
	RestartIdentity bool
	Cascade         bool
}

// Comment is COMMENT ON. Part is the name of a column, constraint, trigger or other part of Object.
type Comment struct {
	Pos
	Kind   ObjectKind
	Object ObjectName
	Part   string
	Args   FuncArgs
	Text   *string // nil for IS NULL
}
