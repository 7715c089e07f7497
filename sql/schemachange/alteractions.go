package schemachange

import (
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// alterAction has the properties of an action of ALTER TABLE, ALTER VIEW, ALTER MATERIALIZED VIEW and ALTER SEQUENCE.
type alterAction struct {
	// name is the action's name in messages. A %s stands for its verb, such as ENABLE.
	name string
	// on are the kinds of relations that have the action.
	on   relationKinds
	pass alterPass
	// hint means that the action only affects ANALYZE or CLUSTER, so it need not wait for the users of the table.
	hint bool
}

// relationKinds is a set of kinds of relations.
type relationKinds uint8

const (
	onTable relationKinds = 1 << iota
	onMaterialized
	onView
	onSequence
)

// alterPass orders the actions of a statement. Objects are dropped before others are added, and columns are added before other
// actions refer to them. The passes are PostgreSQL's.
type alterPass int

const (
	passDrop alterPass = iota
	passType
	passAddColumn
	passOther
	passAddConstraint
)

// alterActions has a row for each action. An action without a row applies to no relation.
var alterActions = map[ast.AlterActionKind]alterAction{
	ast.AddColumn:               {name: "ADD COLUMN", on: onTable, pass: passAddColumn},
	ast.DropColumn:              {name: "DROP COLUMN", on: onTable, pass: passDrop},
	ast.AlterColumnType:         {name: "ALTER COLUMN ... SET DATA TYPE", on: onTable, pass: passType},
	ast.AlterColumnSetDefault:   {name: "ALTER COLUMN ... SET DEFAULT", on: onTable | onView, pass: passOther},
	ast.AlterColumnDropDefault:  {name: "ALTER COLUMN ... SET DEFAULT", on: onTable | onView, pass: passDrop},
	ast.AlterColumnSetNotNull:   {name: "ALTER COLUMN ... SET NOT NULL", on: onTable, pass: passOther},
	ast.AlterColumnDropNotNull:  {name: "ALTER COLUMN ... DROP NOT NULL", on: onTable, pass: passDrop},
	ast.AlterColumnDropExpr:     {name: "ALTER COLUMN ... DROP EXPRESSION", on: onTable, pass: passDrop},
	ast.AlterColumnAddIdentity:  {name: "ALTER COLUMN ... ADD IDENTITY", on: onTable, pass: passOther},
	ast.AlterColumnSetIdentity:  {name: "ALTER COLUMN ... SET", on: onTable, pass: passOther},
	ast.AlterColumnDropIdentity: {name: "ALTER COLUMN ... DROP IDENTITY", on: onTable, pass: passDrop},
	ast.AlterColumnStatistics:   {name: "ALTER COLUMN ... SET STATISTICS", on: onTable | onMaterialized, pass: passOther, hint: true},
	ast.AlterColumnStorage:      {name: "ALTER COLUMN ... SET STORAGE", on: onTable | onMaterialized, pass: passOther},
	ast.AlterColumnCompression:  {name: "ALTER COLUMN ... SET COMPRESSION", on: onTable | onMaterialized, pass: passOther},
	ast.AlterColumnSetOptions:   {name: "ALTER COLUMN ... SET", on: onTable | onMaterialized, pass: passOther, hint: true},
	ast.AlterColumnResetOptions: {name: "ALTER COLUMN ... RESET", on: onTable | onMaterialized, pass: passOther},
	ast.AddConstraint:           {name: "ADD CONSTRAINT", on: onTable, pass: passAddConstraint},
	ast.AlterConstraint:         {name: "ALTER CONSTRAINT", on: onTable, pass: passOther},
	ast.ValidateConstraint:      {name: "VALIDATE CONSTRAINT", on: onTable, pass: passOther},
	ast.DropConstraint:          {name: "DROP CONSTRAINT", on: onTable, pass: passDrop},
	ast.SetStorageOptions:       {name: "SET", on: onTable | onMaterialized | onView, pass: passOther},
	ast.ResetStorageOptions:     {name: "RESET", on: onTable | onMaterialized | onView, pass: passOther},
	ast.ChangeOwner:             {name: "OWNER TO", on: onTable | onMaterialized | onView | onSequence, pass: passOther},
	ast.SetLogged:               {name: "SET LOGGED", on: onTable | onSequence, pass: passOther},
	ast.SetUnlogged:             {name: "SET UNLOGGED", on: onTable | onSequence, pass: passOther},
	ast.SetTableSpace:           {name: "SET TABLESPACE", on: onTable | onMaterialized, pass: passOther},
	ast.SetAccessMethod:         {name: "SET ACCESS METHOD", on: onTable | onMaterialized, pass: passOther},
	ast.ClusterOn:               {name: "CLUSTER ON", on: onTable | onMaterialized, pass: passOther, hint: true},
	ast.SetWithoutCluster:       {name: "SET WITHOUT CLUSTER", on: onTable | onMaterialized, pass: passOther, hint: true},
	ast.ReplicaIdentity:         {name: "REPLICA IDENTITY", on: onTable | onMaterialized, pass: passOther},
	ast.RowSecurity:             {name: "%s ROW SECURITY", on: onTable, pass: passOther},
	ast.Inherit:                 {name: "INHERIT", on: onTable, pass: passOther},
	ast.NoInherit:               {name: "NO INHERIT", on: onTable, pass: passOther},
	ast.AttachPartition:         {name: "ATTACH PARTITION", on: onTable, pass: passOther},
	ast.DetachPartition:         {name: "DETACH PARTITION", on: onTable, pass: passOther},
	ast.RuleSwitch:              {name: "%s RULE", on: onTable, pass: passOther},
	ast.TriggerSwitch:           {name: "%s TRIGGER", on: onTable, pass: passOther},
	ast.SetType:                 {name: "OF", on: onTable, pass: passOther},
}

func pass(act *ast.AlterAction) alterPass { return alterActions[act.Kind].pass }

// needsSchemaLock reports whether an action must wait for the users of the table.
func needsSchemaLock(act *ast.AlterAction) bool { return !alterActions[act.Kind].hint }

// appliesTo returns an error if a relation of this kind does not have the action.
func appliesTo(act *ast.AlterAction, rel catalog.Relation) error {
	kind := map[byte]relationKinds{'r': onTable, 'p': onTable, 'm': onMaterialized, 'v': onView, 'S': onSequence}[rel.RelKind()]
	a := alterActions[act.Kind]
	if a.on&kind != 0 {
		return nil
	}
	name := strings.Replace(a.name, "%s", strings.ToUpper(act.Value), 1)
	return sqlstate.New(sqlstate.WrongObjectType, "ALTER action %s cannot be performed on relation %q", name, rel.Head().Name).
		WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
}
