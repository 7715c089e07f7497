package table

import (
	"cmp"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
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
	// lock is the level at which the action locks the table and its children. It is that of PostgreSQL. If some forms of the action
	// need less, lighter returns their level, and 0 for the others.
	lock    change.Level
	lighter func(act *ast.AlterAction) change.Level
	// notOnTyped refuses the action on typed tables. It is the phrase for the message.
	notOnTyped string

	// check refuses the action because of the table's parents or children. It may be nil.
	check func(a *Alteration, act *ast.AlterAction, p position) error
	// apply performs the action on one table. The table may be a child to which the action has recursed.
	apply applyFunc
	// recurse reports whether a child gets the action. It may adapt act, which is a copy.
	recurse func(r *recursion, act *ast.AlterAction) (applies bool, err error)
	// applyOther performs the action on a view or a sequence.
	applyOther func(x *change.Txn, rel catalog.Relation, act *ast.AlterAction) error
	// runAlone replaces apply and recurse for an action that is the only one of its statement, and takes its own locks.
	runAlone func(x *change.Txn, table catalog.ID, act *ast.AlterAction) error
}

type applyFunc func(a *Alteration, act *ast.AlterAction) error

// position is the place of a table among its parents and children. Only the table that the statement names counts as a child or an
// ancestor, because recursion may change what a user may not.
type position struct {
	// child means that the table is a partition or inherits. ancestor means that other tables inherit from it.
	child, ancestor bool
	// only means that the statement has ONLY. withoutPartitions means that it thereby leaves out partitions.
	only, withoutPartitions bool
}

// relationKinds is a set of kinds of relations.
type relationKinds uint8

const (
	onUnpartitioned relationKinds = 1 << iota
	onPartitioned
	onMaterialized
	onView
	onSequence

	onTable = onUnpartitioned | onPartitioned
)

// alterPass orders the actions of a statement. Objects are dropped before others are added, and columns are added before other
// actions refer to them. The passes are PostgreSQL's.
type alterPass int

const (
	passDrop alterPass = iota
	passType
	passAddColumn
	passSetExpression
	passSetNotNull
	passAddKey // and NOT NULL constraints, which a primary key may imply
	passSetDefault
	passAddConstraint
	passOther
)

// alterActions has a row for each action. TestAlterActions checks that each row is complete. Event triggers report the
// parts that an action drops as side effects, unless namesPart in package function knows the action.
var alterActions [ast.NumAlterActionKinds]alterAction

// init fills the table. An initializer would be a cycle, because actions recurse.
func init() {
	alterActions = [...]alterAction{
		ast.AddColumn: {
			name: "ADD COLUMN", on: onTable, pass: passAddColumn, lock: change.AccessExclusiveLock, notOnTyped: "add column to",
			check: checkAddColumn, apply: (*Alteration).addColumn, recurse: recurseAddColumn,
		},
		ast.DropColumn: {
			name: "DROP COLUMN", on: onTable, pass: passDrop, lock: change.AccessExclusiveLock, notOnTyped: "drop column from",
			check: checkDropColumn, apply: (*Alteration).dropColumn, recurse: recurseDropColumn,
		},
		ast.AlterColumnType: {
			name: "ALTER COLUMN ... SET DATA TYPE", on: onTable, pass: passType, lock: change.AccessExclusiveLock, notOnTyped: "alter column type of",
			check: checkColumnType, apply: (*Alteration).setColumnType, recurse: toChildren,
		},
		ast.AlterColumnSetDefault: {
			name: "ALTER COLUMN ... SET DEFAULT", on: onTable | onView, pass: passSetDefault, lock: change.AccessExclusiveLock,
			apply: onColumn((*Alteration).setColumnDefault), recurse: toChildren, applyOther: alterViewDefault,
		},
		ast.AlterColumnDropDefault: {
			name: "ALTER COLUMN ... SET DEFAULT", on: onTable | onView, pass: passDrop, lock: change.AccessExclusiveLock,
			apply: onColumn((*Alteration).dropColumnDefault), recurse: toChildren, applyOther: alterViewDefault,
		},
		ast.AlterColumnSetNotNull: {
			name: "ALTER COLUMN ... SET NOT NULL", on: onTable, pass: passSetNotNull, lock: change.AccessExclusiveLock,
			apply: onColumn((*Alteration).setNotNull), recurse: recurseSetNotNull,
		},
		ast.AlterColumnDropNotNull: {
			name: "ALTER COLUMN ... DROP NOT NULL", on: onTable, pass: passDrop, lock: change.AccessExclusiveLock,
			apply: onColumn((*Alteration).dropNotNull), recurse: recurseDropNotNull,
		},
		ast.AlterColumnSetExpr: {
			name: "ALTER COLUMN ... SET EXPRESSION", on: onTable, pass: passSetExpression, lock: change.AccessExclusiveLock,
			apply: onColumn((*Alteration).setExpression), recurse: toChildren,
		},
		ast.AlterColumnDropExpr: {
			name: "ALTER COLUMN ... DROP EXPRESSION", on: onTable, pass: passDrop, lock: change.AccessExclusiveLock,
			check: checkDropExpression, apply: onColumn((*Alteration).dropExpression), recurse: toChildren,
		},
		ast.AlterColumnAddIdentity: {
			name: "ALTER COLUMN ... ADD IDENTITY", on: onTable, pass: passSetDefault, lock: change.AccessExclusiveLock,
			check: checkIdentity("add identity to a column of"), apply: onIdentity((*Alteration).addIdentity), recurse: toPartitions,
		},
		ast.AlterColumnSetIdentity: {
			name: "ALTER COLUMN ... SET", on: onTable, pass: passOther, lock: change.AccessExclusiveLock,
			check: checkIdentity("change identity column of"), apply: onIdentity((*Alteration).setIdentity), recurse: toPartitions,
		},
		ast.AlterColumnDropIdentity: {
			name: "ALTER COLUMN ... DROP IDENTITY", on: onTable, pass: passDrop, lock: change.AccessExclusiveLock,
			check: checkIdentity("drop identity from a column of"), apply: onIdentity((*Alteration).dropIdentity), recurse: toPartitions,
		},
		ast.AlterColumnStatistics: {
			name: "ALTER COLUMN ... SET STATISTICS", on: onTable | onMaterialized, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			apply: onColumn((*Alteration).setStatistics), recurse: toChildren,
		},
		ast.AlterColumnStorage: {
			name: "ALTER COLUMN ... SET STORAGE", on: onTable | onMaterialized, pass: passOther, lock: change.AccessExclusiveLock,
			apply: onColumn((*Alteration).setColumnStorage), recurse: toChildren,
		},
		ast.AlterColumnCompression: {
			name: "ALTER COLUMN ... SET COMPRESSION", on: onTable | onMaterialized, pass: passOther, lock: change.AccessExclusiveLock,
			apply: onColumn((*Alteration).setColumnCompression), recurse: noRecursion,
		},
		ast.AlterColumnSetOptions: {
			name: "ALTER COLUMN ... SET", on: onTable | onMaterialized, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			apply: onColumn((*Alteration).alterColumnOptions), recurse: noRecursion,
		},
		ast.AlterColumnResetOptions: {
			name: "ALTER COLUMN ... RESET", on: onTable | onMaterialized, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			apply: onColumn((*Alteration).alterColumnOptions), recurse: noRecursion,
		},
		ast.AddConstraint: {
			name: "ADD CONSTRAINT", on: onTable, pass: passAddConstraint, lock: change.AccessExclusiveLock, lighter: lockOfConstraint,
			check: checkAddConstraint, apply: applyAddConstraint, recurse: recurseAddNotNull, // children get other constraints afterwards, in PassDown and inheritChecks
		},
		ast.AlterConstraint: {
			name: "ALTER CONSTRAINT", on: onTable, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).alterConstraint, recurse: recurseAlterConstraint,
		},
		ast.ValidateConstraint: {
			name: "VALIDATE CONSTRAINT", on: onTable, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			apply: (*Alteration).validate, recurse: recurseValidate,
		},
		ast.DropConstraint: {
			name: "DROP CONSTRAINT", on: onTable, pass: passDrop, lock: change.AccessExclusiveLock,
			check: checkDropConstraint, apply: (*Alteration).dropConstraint, recurse: recurseDropConstraint,
		},
		ast.SetStorageOptions: {
			name: "SET", on: onTable | onMaterialized | onView, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			check: checkSetOptions, apply: (*Alteration).alterOptions, recurse: noRecursion, applyOther: alterViewOptions,
		},
		ast.ResetStorageOptions: {
			name: "RESET", on: onTable | onMaterialized | onView, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			apply: (*Alteration).alterOptions, recurse: noRecursion, applyOther: alterViewOptions,
		},
		ast.ChangeOwner: {
			name: "OWNER TO", on: onTable | onMaterialized | onView | onSequence, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).changeOwner, recurse: noRecursion, applyOther: changeOtherOwner,
		},
		ast.SetLogged: {
			name: "SET LOGGED", on: onUnpartitioned | onSequence, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).setLogged, recurse: noRecursion, applyOther: setSequenceLogged,
		},
		ast.SetUnlogged: {
			name: "SET UNLOGGED", on: onUnpartitioned | onSequence, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).setLogged, recurse: noRecursion, applyOther: setSequenceLogged,
		},
		ast.SetTableSpace: {
			name: "SET TABLESPACE", on: onTable | onMaterialized, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).setTablespace, recurse: noRecursion,
		},
		ast.SetAccessMethod: {
			name: "SET ACCESS METHOD", on: onTable | onMaterialized, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).setAccessMethod, recurse: noRecursion,
		},
		ast.ClusterOn: {
			name: "CLUSTER ON", on: onTable | onMaterialized, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			check: checkClusterOn, apply: (*Alteration).clusterOn, recurse: noRecursion,
		},
		ast.SetWithoutCluster: {
			name: "SET WITHOUT CLUSTER", on: onTable | onMaterialized, pass: passOther, lock: change.ShareUpdateExclusiveLock,
			apply: (*Alteration).clusterOn, recurse: noRecursion,
		},
		ast.ReplicaIdentity: {
			name: "REPLICA IDENTITY", on: onTable | onMaterialized, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).replicaIdentity, recurse: noRecursion,
		},
		ast.RowSecurity: {
			name: "%s ROW SECURITY", on: onTable, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).switchRowSecurity, recurse: noRecursion,
		},
		ast.Inherit: {
			name: "INHERIT", on: onTable, pass: passOther, lock: change.AccessExclusiveLock, notOnTyped: "change inheritance of",
			apply: (*Alteration).addParent, recurse: noRecursion,
		},
		ast.NoInherit: {
			name: "NO INHERIT", on: onTable, pass: passOther, lock: change.AccessExclusiveLock, notOnTyped: "change inheritance of",
			apply: (*Alteration).dropParent, recurse: noRecursion,
		},
		ast.AttachPartition: {name: "ATTACH PARTITION", on: onPartitioned, pass: passOther, lock: change.ShareUpdateExclusiveLock, runAlone: AttachPartition},
		ast.DetachPartition: {name: "DETACH PARTITION", on: onPartitioned, pass: passOther, lock: change.AccessExclusiveLock, runAlone: detachPartition},
		ast.RuleSwitch: {
			name: "%s RULE", on: onTable, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).switchRule, recurse: noRecursion,
		},
		ast.TriggerSwitch: {
			name: "%s TRIGGER", on: onTable, pass: passOther, lock: change.ShareRowExclusiveLock,
			apply: (*Alteration).switchTriggers, recurse: recurseSwitchTriggers,
		},
		ast.SetType: {
			name: "OF", on: onTable, pass: passOther, lock: change.AccessExclusiveLock,
			apply: (*Alteration).setOfType, recurse: noRecursion,
		},
	}
}

func pass(act *ast.AlterAction) alterPass {
	if act.Kind == ast.AddConstraint && act.Table.Kind != ast.ConstraintCheck && act.Table.Kind != ast.ConstraintForeignKey {
		return passAddKey
	}
	return alterActions[act.Kind].pass
}

// lockLevel returns the strongest lock that one of the actions needs.
func lockLevel(actions ...*ast.AlterAction) (level change.Level) {
	for _, act := range actions {
		a := &alterActions[act.Kind]
		needed := a.lock
		if a.lighter != nil {
			needed = cmp.Or(a.lighter(act), needed)
		}
		level = max(level, needed)
	}
	return level
}

// appliesTo returns an error if a relation of this kind does not have the action.
func appliesTo(act *ast.AlterAction, rel catalog.Relation) error {
	kind := map[byte]relationKinds{'r': onUnpartitioned, 'p': onPartitioned, 'm': onMaterialized, 'v': onView, 'S': onSequence}[rel.RelKind()]
	a := alterActions[act.Kind]
	if a.on&kind != 0 {
		return nil
	}
	name := strings.Replace(a.name, "%s", strings.ToUpper(act.Value), 1)
	if act.Kind == ast.DetachPartition && act.Value == "finalize" {
		name += " ... FINALIZE"
	}
	what := catalog.KindName(rel)
	if kind == onPartitioned {
		what = "partitioned table"
	}
	return sqlstate.New(sqlstate.WrongObjectType, "ALTER action %s cannot be performed on relation %q", name, rel.Head().Name).
		WithDetail("This operation is not supported for %ss.", what)
}

// run checks an action and performs it on the table. only says that the statement has ONLY.
func (a *Alteration) run(act *ast.AlterAction, only bool) error {
	action, t, direct := &alterActions[act.Kind], a.T, a.cause != FromParent
	a.only = direct && only
	if action.check != nil {
		p := position{
			child: direct && (t.Parent != 0 || len(t.InheritsFrom) > 0), ancestor: direct && len(t.InheritedBy) > 0,
			only: only, withoutPartitions: direct && only && t.Partitioned() && len(t.Partitioning.Partitions) > 0,
		}
		if err := action.check(a, act, p); err != nil {
			return err
		}
	}
	if action.notOnTyped != "" && t.OfType != 0 && a.cause == fromStatement {
		return atColumn(act, sqlstate.New(sqlstate.WrongObjectType, "cannot %s typed table", action.notOnTyped))
	}
	if action.apply == nil {
		return change.UnsupportedAt(act.Pos, "this ALTER TABLE action") // an action with runAlone among others
	}
	return action.apply(a, act)
}

// atColumn lets an error of ALTER COLUMN ... TYPE point to the column, as PostgreSQL does for this action only.
func atColumn(act *ast.AlterAction, err error) error {
	if e, ok := err.(*sqlstate.Error); ok && act.Kind == ast.AlterColumnType && act.NamePos > 0 && e.ByteOffset == 0 {
		return e.At(int(act.NamePos))
	}
	return err
}

const hintWithoutOnly = "Do not specify the ONLY keyword."

func invalidDefinition(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidTableDefinition, format, args...)
}
