package schemachange

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file has the actions of ALTER TABLE on the properties of a whole relation.

// changeOwner executes OWNER TO.
func (a *alteration) changeOwner(act *ast.AlterAction) error {
	role, err := a.x.role(act.Owner)
	if err != nil {
		return err
	}
	if err := a.x.requireNewOwner(a.t, role.ID); err != nil {
		return err
	}
	passOn(&a.t.Header, role.ID)
	return a.x.passOnSequences(a.t.ID, role.ID)
}

func changeOtherOwner(x *statement, rel catalog.Relation, act *ast.AlterAction) error {
	return x.setOwner(rel.Head().ID, act.Owner)
}

func checkSetOptions(a *alteration, act *ast.AlterAction, _ position) error {
	if a.t.Partitioned() {
		return noStorageOptions(act.Options)
	}
	return nil
}

// noStorageOptions returns an error for storage options of a partitioned table, because it stores no rows. It may have a
// placement policy and max_staleness, which its partitions inherit.
func noStorageOptions(options []ast.Option) error {
	for _, o := range options {
		if !isPlacementOption(o.Name) && !tableOptions[o.Name].staleness {
			return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized parameter %q", o.Name)
		}
	}
	return nil
}

func (a *alteration) alterOptions(act *ast.AlterAction) error { return a.x.setTableOptions(a.t, act) }

func alterOptionsOfView(x *statement, view catalog.Relation, act *ast.AlterAction) error {
	return x.alterViewOptions(view.(*catalog.View), act)
}

// setLogged executes SET LOGGED and SET UNLOGGED.
func (a *alteration) setLogged(act *ast.AlterAction) error {
	if err := a.x.mayChangeLogged(a.t); err != nil {
		return err
	}
	unlogged := act.Kind == ast.SetUnlogged
	if err := a.x.sameLogging(a.t, unlogged); err != nil {
		return err
	}
	a.t.Persistence = 'p'
	if unlogged {
		if err := a.x.notPublished(a.t); err != nil {
			return err
		}
		a.t.Persistence = 'u'
	}
	return a.x.changeOwnedSequences(a.t.ID, func(seq *catalog.Sequence) { seq.Unlogged = unlogged })
}

func setSequenceLogged(x *statement, seq catalog.Relation, act *ast.AlterAction) error {
	if err := x.mayChangeLogged(seq); err != nil {
		return err
	}
	d, err := x.mutable(seq.Head().ID)
	if err != nil {
		return err
	}
	d.(*catalog.Sequence).Unlogged = act.Kind == ast.SetUnlogged
	return x.coll.Put(x.ctx, d)
}

// mayChangeLogged returns an error if SET LOGGED and SET UNLOGGED are not possible.
func (x *statement) mayChangeLogged(rel catalog.Relation) error {
	if x.coll.IsTemporary(rel.Head().Schema) {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change logged status of table %q because it is temporary", rel.Head().Name)
	}
	return nil
}

// sameLogging returns an error if a change between LOGGED and UNLOGGED would make a logged table reference an unlogged one.
func (x *statement) sameLogging(t *catalog.Table, unlogged bool) error {
	if unlogged {
		for _, in := range t.Inbound {
			if from := x.coll.Table(in.Table); from != nil && from.ID != t.ID && from.Persistence != 'u' {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "could not change table %q to unlogged because it references logged table %q", t.Name, from.Name)
			}
		}
		return nil
	}
	for _, fk := range t.ForeignKeys {
		if ref := x.coll.Table(fk.RefTable); ref != nil && ref.ID != t.ID && ref.Persistence == 'u' {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "could not change table %q to logged because it references unlogged table %q", t.Name, ref.Name)
		}
	}
	return nil
}

func checkClusterOn(a *alteration, _ *ast.AlterAction, _ position) error {
	if a.t.Partitioned() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot mark index clustered in partitioned table")
	}
	return nil
}

// setCluster executes CLUSTER ON, and SET WITHOUT CLUSTER, which names no index.
func (a *alteration) setCluster(act *ast.AlterAction) error { return a.clusterOn(act.Value) }

func (a *alteration) setTablespace(act *ast.AlterAction) error { return checkTablespace(act.Value) }

func (a *alteration) refuseUnsupported(act *ast.AlterAction) error {
	return unsupportedAt(act.Pos, "this ALTER TABLE action")
}

func (a *alteration) inheritFrom(act *ast.AlterAction) error { return a.addParent(act.Ref) }

func (a *alteration) noInherit(act *ast.AlterAction) error { return a.dropParent(act.Ref) }

// setOfType executes OF and NOT OF.
func (a *alteration) setOfType(act *ast.AlterAction) error {
	if act.Type != nil {
		return a.setType(act.Type)
	}
	if a.t.OfType == 0 {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a typed table", a.t.Name)
	}
	a.t.OfType = 0
	return nil
}

// switchRowSecurity executes ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY.
func (a *alteration) switchRowSecurity(act *ast.AlterAction) error {
	switch act.Value {
	case "enable", "disable":
		a.t.RowSecurity = act.Value == "enable"
	default:
		a.t.ForceRowSecurity = act.Value == "force"
	}
	return nil
}

// firings maps the words before TRIGGER and RULE to their meaning.
var firings = map[string]catalog.Firing{
	"enable": catalog.FiringOrigin, "disable": catalog.FiringDisabled, "enable replica": catalog.FiringReplica, "enable always": catalog.FiringAlways,
}

// switchRule executes ENABLE and DISABLE RULE.
func (a *alteration) switchRule(act *ast.AlterAction) error {
	r := a.t.RuleByName(act.Name)
	if r == nil {
		return undefinedRule(a.t, act.Name)
	}
	r.Firing = firings[act.Value]
	return nil
}

// switchTriggers executes ENABLE and DISABLE TRIGGER. ALL includes the internal triggers by which PostgreSQL enforces
// constraints.
func (a *alteration) switchTriggers(act *ast.AlterAction) error {
	if act.Triggers == ast.NamedTrigger {
		g := a.t.TriggerByName(act.Name)
		if g == nil {
			return undefinedTrigger(a.t, act.Name)
		}
		g.Firing = firings[act.Value]
		return nil
	}
	for i := range a.t.Triggers {
		a.t.Triggers[i].Firing = firings[act.Value]
	}
	if act.Triggers == ast.UserTriggers {
		return nil
	}
	if role, ok := a.x.coll.ByID(a.x.s.UserID()).(*catalog.Role); !ok || !role.Superuser {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: triggers of constraints are system triggers")
	}
	a.t.TriggersOff = act.Value == "disable"
	return nil
}

// recurseSwitchTriggers also switches the partitions' parts of triggers. Statement triggers have none.
func recurseSwitchTriggers(r *recursion, act *ast.AlterAction) (bool, error) {
	if r.partitioned == nil {
		return false, nil
	}
	g := r.partitioned.TriggerByName(act.Name)
	return g == nil || g.Type&catalog.TriggerRow != 0, nil
}
