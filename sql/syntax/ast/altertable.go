package ast

// ObjectKind is a kind of catalog object in ALTER, DROP, COMMENT and GRANT.
type ObjectKind uint8

// The kinds of objects.
const (
	ObjectTable ObjectKind = iota
	ObjectIndex
	ObjectSequence
	ObjectView
	ObjectMaterializedView
	ObjectForeignTable
	ObjectSchema
	ObjectDatabase
	ObjectType
	ObjectDomain
	ObjectFunction
	ObjectProcedure
	ObjectRoutine
	ObjectAggregate
	ObjectOperator
	ObjectRole
	ObjectColumn
	ObjectConstraint
	ObjectDomainConstraint
	ObjectTrigger
	ObjectRule
	ObjectPolicy
	ObjectExtension
	ObjectCollation
	ObjectConversion
	ObjectLanguage
	ObjectTablespace
	ObjectCast
	ObjectStatistics
	ObjectPublication
	ObjectSubscription
	ObjectEventTrigger
	ObjectTextSearchConfig
	ObjectTextSearchDict
	ObjectTextSearchParser
	ObjectTextSearchTemplate
	ObjectForeignServer
	ObjectForeignDataWrapper
	ObjectAccessMethod
	ObjectLargeObject
	ObjectOperatorClass
	ObjectOperatorFamily
	ObjectParameter
)

var objectKindNames = [...]string{
	ObjectTable: "TABLE", ObjectIndex: "INDEX", ObjectSequence: "SEQUENCE", ObjectView: "VIEW",
	ObjectMaterializedView: "MATERIALIZED VIEW", ObjectForeignTable: "FOREIGN TABLE", ObjectSchema: "SCHEMA",
	ObjectDatabase: "DATABASE", ObjectType: "TYPE", ObjectDomain: "DOMAIN", ObjectFunction: "FUNCTION",
	ObjectProcedure: "PROCEDURE", ObjectRoutine: "ROUTINE", ObjectAggregate: "AGGREGATE",
	ObjectOperator: "OPERATOR", ObjectRole: "ROLE", ObjectColumn: "COLUMN", ObjectConstraint: "CONSTRAINT",
	ObjectDomainConstraint: "CONSTRAINT", ObjectTrigger: "TRIGGER", ObjectRule: "RULE", ObjectPolicy: "POLICY",
	ObjectExtension: "EXTENSION", ObjectCollation: "COLLATION", ObjectConversion: "CONVERSION",
	ObjectLanguage: "LANGUAGE", ObjectTablespace: "TABLESPACE", ObjectCast: "CAST",
	ObjectStatistics: "STATISTICS", ObjectPublication: "PUBLICATION", ObjectSubscription: "SUBSCRIPTION",
	ObjectEventTrigger: "EVENT TRIGGER", ObjectTextSearchConfig: "TEXT SEARCH CONFIGURATION",
	ObjectTextSearchDict: "TEXT SEARCH DICTIONARY", ObjectTextSearchParser: "TEXT SEARCH PARSER",
	ObjectTextSearchTemplate: "TEXT SEARCH TEMPLATE", ObjectForeignServer: "SERVER",
	ObjectForeignDataWrapper: "FOREIGN DATA WRAPPER", ObjectAccessMethod: "ACCESS METHOD",
	ObjectLargeObject: "LARGE OBJECT", ObjectOperatorClass: "OPERATOR CLASS",
	ObjectOperatorFamily: "OPERATOR FAMILY", ObjectParameter: "PARAMETER",
}

// String returns the keywords, in upper case.
func (k ObjectKind) String() string { return objectKindNames[k] }

// AlterTable is ALTER TABLE, INDEX, SEQUENCE, VIEW or MATERIALIZED VIEW with a list of actions. RENAME and SET SCHEMA are not
// actions, but the separate statements Rename and AlterSchema.
type AlterTable struct {
	Pos
	Kind     ObjectKind
	Name     ObjectName
	Only     bool
	IfExists bool
	Actions  []*AlterAction
}

// AlterActionKind is the kind of an AlterAction.
type AlterActionKind uint8

// The actions of ALTER TABLE. The comments list the fields of AlterAction that they use.
const (
	AddColumn               AlterActionKind = iota // Column, IfExists (= IF NOT EXISTS)
	DropColumn                                     // Name, IfExists, Cascade
	AlterColumnType                                // Name, Type, Collation, Using
	AlterColumnSetDefault                          // Name, Expr
	AlterColumnDropDefault                         // Name
	AlterColumnSetNotNull                          // Name
	AlterColumnDropNotNull                         // Name
	AlterColumnSetExpr                             // Name, Expr
	AlterColumnDropExpr                            // Name, IfExists
	AlterColumnAddIdentity                         // Name, Constraint
	AlterColumnSetIdentity                         // Name, Options, with "always" as an option
	AlterColumnDropIdentity                        // Name, IfExists
	AlterColumnStatistics                          // Name, Expr
	AlterColumnStorage                             // Name, Value
	AlterColumnCompression                         // Name, Value
	AlterColumnSetOptions                          // Name, Options
	AlterColumnResetOptions                        // Name, Options
	AddConstraint                                  // Table
	AlterConstraint                                // Name, Table with only the properties that change
	ValidateConstraint                             // Name
	DropConstraint                                 // Name, IfExists, Cascade
	SetStorageOptions                              // Options
	ResetStorageOptions                            // Options
	ChangeOwner                                    // Owner
	SetLogged
	SetUnlogged
	SetTableSpace     // Value
	SetAccessMethod   // Value
	ClusterOn         // Value
	SetWithoutCluster //
	ReplicaIdentity   // Value: default, full, nothing or index; Name: the index
	RowSecurity       // Value: enable, disable, force, no force
	Inherit           // Ref
	NoInherit         // Ref
	AttachPartition   // Ref, Bound
	DetachPartition   // Ref, Value: concurrently or finalize
	RuleSwitch        // like TriggerSwitch; Name: rule
	TriggerSwitch     // Value: enable, disable ...; Triggers, Name
	SetType           // Type: the composite type of a typed table, or nil for NOT OF

	// NumAlterActionKinds is the number of kinds.
	NumAlterActionKinds
)

// AlterForm is a way to write an action.
type AlterForm struct {
	Kind AlterActionKind
	// Syntax has keywords in upper case and operands in angle brackets. Package parser defines the operands
	// in alterOperand. A keyword has priority over an operand, and an operand over later ones.
	Syntax string
	// Value is the initial value of AlterAction.Value.
	Value string
}

// AlterTableForms is the grammar of the actions of ALTER TABLE.
var AlterTableForms = []AlterForm{
	{Kind: AddConstraint, Syntax: "ADD <constraint>"},
	{Kind: AddColumn, Syntax: "ADD <column_definition>"},
	{Kind: DropColumn, Syntax: "DROP COLUMN <if_exists> <name> <cascade>"},
	{Kind: DropColumn, Syntax: "DROP <if_exists> <name> <cascade>"},
	{Kind: AlterColumnType, Syntax: "ALTER <column> TYPE <type> <using>"},
	{Kind: AlterColumnType, Syntax: "ALTER <column> SET DATA TYPE <type> <using>"},
	{Kind: AlterColumnSetDefault, Syntax: "ALTER <column> SET DEFAULT <expression>"},
	{Kind: AlterColumnDropDefault, Syntax: "ALTER <column> DROP DEFAULT"},
	{Kind: AlterColumnSetNotNull, Syntax: "ALTER <column> SET NOT NULL"},
	{Kind: AlterColumnDropNotNull, Syntax: "ALTER <column> DROP NOT NULL"},
	{Kind: AlterColumnSetExpr, Syntax: "ALTER <column> SET EXPRESSION AS <in_parentheses>"},
	{Kind: AlterColumnDropExpr, Syntax: "ALTER <column> DROP EXPRESSION <if_exists>"},
	{Kind: AlterColumnStatistics, Syntax: "ALTER <column> SET STATISTICS <number>"},
	{Kind: AlterColumnStatistics, Syntax: "ALTER <column> SET STATISTICS DEFAULT", Value: "default"},
	{Kind: AlterColumnStorage, Syntax: "ALTER <column> SET STORAGE <value>"},
	{Kind: AlterColumnStorage, Syntax: "ALTER <column> SET STORAGE DEFAULT", Value: "default"},
	{Kind: AlterColumnCompression, Syntax: "ALTER <column> SET COMPRESSION DEFAULT", Value: "default"},
	{Kind: AlterColumnCompression, Syntax: "ALTER <column> SET COMPRESSION <value>"},
	{Kind: AlterColumnSetOptions, Syntax: "ALTER <column> SET <options>"},
	{Kind: AlterColumnResetOptions, Syntax: "ALTER <column> RESET <options>"},
	{Kind: AlterColumnAddIdentity, Syntax: "ALTER <column> ADD <identity>"},
	{Kind: AlterColumnSetIdentity, Syntax: "ALTER <column> SET <identity_options>"},
	{Kind: AlterColumnSetIdentity, Syntax: "ALTER <column> RESTART <identity_options>"},
	{Kind: AlterColumnDropIdentity, Syntax: "ALTER <column> DROP IDENTITY <if_exists>"},
	{Kind: AlterConstraint, Syntax: "ALTER CONSTRAINT <name> <properties>"},
	{Kind: ValidateConstraint, Syntax: "VALIDATE CONSTRAINT <name>"},
	{Kind: DropConstraint, Syntax: "DROP CONSTRAINT <if_exists> <name> <cascade>"},
	{Kind: SetStorageOptions, Syntax: "SET <options>"},
	{Kind: ResetStorageOptions, Syntax: "RESET <options>"},
	{Kind: ResetStorageOptions, Syntax: "SET WITHOUT <oids>"},
	{Kind: ChangeOwner, Syntax: "OWNER TO <role>"},
	{Kind: SetLogged, Syntax: "SET LOGGED"},
	{Kind: SetUnlogged, Syntax: "SET UNLOGGED"},
	{Kind: SetTableSpace, Syntax: "SET TABLESPACE <value>"},
	{Kind: SetAccessMethod, Syntax: "SET ACCESS METHOD <value>"},
	{Kind: SetAccessMethod, Syntax: "SET ACCESS METHOD DEFAULT", Value: "default"},
	{Kind: ClusterOn, Syntax: "CLUSTER ON <value>"},
	{Kind: SetWithoutCluster, Syntax: "SET WITHOUT CLUSTER"},
	{Kind: ReplicaIdentity, Syntax: "REPLICA IDENTITY DEFAULT", Value: "default"},
	{Kind: ReplicaIdentity, Syntax: "REPLICA IDENTITY FULL", Value: "full"},
	{Kind: ReplicaIdentity, Syntax: "REPLICA IDENTITY NOTHING", Value: "nothing"},
	{Kind: ReplicaIdentity, Syntax: "REPLICA IDENTITY USING INDEX <name>", Value: "index"},
	{Kind: RowSecurity, Syntax: "ENABLE ROW LEVEL SECURITY", Value: "enable"},
	{Kind: RowSecurity, Syntax: "DISABLE ROW LEVEL SECURITY", Value: "disable"},
	{Kind: RowSecurity, Syntax: "FORCE ROW LEVEL SECURITY", Value: "force"},
	{Kind: RowSecurity, Syntax: "NO FORCE ROW LEVEL SECURITY", Value: "no force"},
	{Kind: Inherit, Syntax: "INHERIT <relation>"},
	{Kind: NoInherit, Syntax: "NO INHERIT <relation>"},
	{Kind: AttachPartition, Syntax: "ATTACH PARTITION <relation> <bound>"},
	{Kind: DetachPartition, Syntax: "DETACH PARTITION <relation>"},
	{Kind: DetachPartition, Syntax: "DETACH PARTITION <relation> CONCURRENTLY", Value: "concurrently"},
	{Kind: DetachPartition, Syntax: "DETACH PARTITION <relation> FINALIZE", Value: "finalize"},
	{Kind: RuleSwitch, Syntax: "ENABLE RULE <name>", Value: "enable"},
	{Kind: RuleSwitch, Syntax: "ENABLE ALWAYS RULE <name>", Value: "enable always"},
	{Kind: RuleSwitch, Syntax: "ENABLE REPLICA RULE <name>", Value: "enable replica"},
	{Kind: RuleSwitch, Syntax: "DISABLE RULE <name>", Value: "disable"},
	{Kind: TriggerSwitch, Syntax: "ENABLE TRIGGER <triggers>", Value: "enable"},
	{Kind: TriggerSwitch, Syntax: "ENABLE ALWAYS TRIGGER <name>", Value: "enable always"},
	{Kind: TriggerSwitch, Syntax: "ENABLE REPLICA TRIGGER <name>", Value: "enable replica"},
	{Kind: TriggerSwitch, Syntax: "DISABLE TRIGGER <triggers>", Value: "disable"},
	{Kind: SetType, Syntax: "OF <row_type>"},
	{Kind: SetType, Syntax: "NOT OF"},
}

// AlterTypeForms is the grammar of the actions on the attributes of a composite type.
var AlterTypeForms = []AlterForm{
	{Kind: AddColumn, Syntax: "ADD ATTRIBUTE <attribute_definition> <cascade>"},
	{Kind: DropColumn, Syntax: "DROP ATTRIBUTE <if_exists> <name> <cascade>"},
	{Kind: AlterColumnType, Syntax: "ALTER ATTRIBUTE <name> TYPE <type> <cascade>"},
	{Kind: AlterColumnType, Syntax: "ALTER ATTRIBUTE <name> SET DATA TYPE <type> <cascade>"},
}

// AlterDomainForms is the grammar of the actions of ALTER DOMAIN.
var AlterDomainForms = []AlterForm{
	{Kind: AlterColumnSetDefault, Syntax: "SET DEFAULT <expression>"},
	{Kind: AlterColumnDropDefault, Syntax: "DROP DEFAULT"},
	{Kind: AlterColumnSetNotNull, Syntax: "SET NOT NULL"},
	{Kind: AlterColumnDropNotNull, Syntax: "DROP NOT NULL"},
	{Kind: AddConstraint, Syntax: "ADD <domain_constraint>"},
	{Kind: DropConstraint, Syntax: "DROP CONSTRAINT <if_exists> <name> <cascade>"},
	{Kind: ValidateConstraint, Syntax: "VALIDATE CONSTRAINT <name>"},
}

// AlterAction is one action of ALTER TABLE.
type AlterAction struct {
	Pos
	Kind       AlterActionKind
	Name       string
	NamePos    Pos
	IfExists   bool
	Cascade    bool
	Column     *ColumnDef
	Table      *TableConstraint
	Constraint *ColumnConstraint
	Type       *TypeName
	Collation  ObjectName
	Expr       Expr
	Using      Expr
	Value      string
	Options    []Option
	Ref        ObjectName
	Bound      *PartitionBound
	Owner      RoleSpec
	Triggers   TriggerChoice
}

// TriggerChoice says which triggers ENABLE TRIGGER and DISABLE TRIGGER affect.
type TriggerChoice uint8

// The choices. AllTriggers includes the internal triggers of constraints.
const (
	NamedTrigger TriggerChoice = iota
	UserTriggers
	AllTriggers
)

// Rename is ALTER ... RENAME. Kind is the kind of the renamed object. If a column, attribute or constraint is renamed, Old is its
// name, Object is the relation that contains it, and the field Of is the kind of that relation.
type Rename struct {
	Pos
	Kind     ObjectKind
	Of       ObjectKind
	Object   ObjectName
	Args     []FuncArg // argument types of a function
	HasArgs  bool
	IfExists bool
	Only     bool
	Cascade  bool // of an attribute
	Old      string
	New      string
}

// AlterSchema is ALTER ... SET SCHEMA.
type AlterSchema struct {
	Pos
	Kind     ObjectKind
	Object   ObjectName
	Args     []FuncArg
	HasArgs  bool
	IfExists bool
	Schema   string
}

// AlterOwner is ALTER ... OWNER TO. For tables and similar relations, the action ChangeOwner is used instead.
type AlterOwner struct {
	Pos
	Kind    ObjectKind
	Object  ObjectName
	Args    []FuncArg
	HasArgs bool
	Owner   RoleSpec
}

// InvalidateConstraints is UPDATE pg_constraint SET convalidated = false, which is a schema change here.
type InvalidateConstraints struct {
	Pos
	Table ObjectName
	// Query has a row for each constraint to update. Its only column is an array of the OIDs of all these constraints.
	Query *Select
}

// Tag returns the command tag.
func (*InvalidateConstraints) Tag() string { return "UPDATE" }
