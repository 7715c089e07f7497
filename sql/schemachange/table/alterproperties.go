package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/publish"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file has the actions of ALTER TABLE on the properties of a whole relation.

// changeOwner executes OWNER TO.
func (a *Alteration) changeOwner(act *ast.AlterAction) error {
	role, err := a.Txn.Role(act.Owner)
	if err != nil {
		return err
	}
	if err := a.Txn.RequireNewOwner(a.T, role.ID); err != nil {
		return err
	}
	change.PassOn(&a.T.Header, role.ID)
	return tabledef.ChangeOwnedSequences(a.Txn, a.T.ID, func(seq *catalog.Sequence) { change.PassOn(&seq.Header, role.ID) })
}

func changeOtherOwner(x *change.Txn, rel catalog.Relation, act *ast.AlterAction) error {
	if err := x.SchemaLock(rel.Head().ID); err != nil {
		return err
	}
	return x.SetOwner(rel.Head().ID, act.Owner)
}

func checkSetOptions(a *Alteration, act *ast.AlterAction, _ position) error {
	if a.T.Partitioned() {
		return noStorageOptions(act.Options)
	}
	return nil
}

// noStorageOptions returns an error for storage options of a partitioned table, because it stores no rows. It may have a
// placement policy, max_staleness and gc_ttl, which its partitions inherit.
func noStorageOptions(options []ast.Option) error {
	for _, o := range options {
		if !tabledef.IsPlacementOption(o.Name) && !tabledef.TableOptions[o.Name].Time {
			return sqlstate.New(sqlstate.WrongObjectType, "cannot specify storage parameters for a partitioned table").
				WithHint("Specify storage parameters for its leaf partitions instead.")
		}
	}
	return nil
}

func (a *Alteration) alterOptions(act *ast.AlterAction) error {
	return tabledef.SetTableOptions(a.Txn, a.T, act)
}

// setLogged executes SET LOGGED and SET UNLOGGED.
func (a *Alteration) setLogged(act *ast.AlterAction) error {
	if err := mayChangeLogged(a.Txn, a.T); err != nil {
		return err
	}
	unlogged := act.Kind == ast.SetUnlogged
	if err := sameLogging(a.Txn, a.T, unlogged); err != nil {
		return err
	}
	a.T.Persistence = 'p'
	if unlogged {
		if err := publish.NotPublished(a.Txn, a.T); err != nil {
			return err
		}
		a.T.Persistence = 'u'
	}
	return tabledef.ChangeOwnedSequences(a.Txn, a.T.ID, func(seq *catalog.Sequence) { seq.Unlogged = unlogged })
}

func setSequenceLogged(x *change.Txn, seq catalog.Relation, act *ast.AlterAction) error {
	if err := mayChangeLogged(x, seq); err != nil {
		return err
	}
	return change.Update(x, seq.Head().ID, func(s *catalog.Sequence) { s.Unlogged = act.Kind == ast.SetUnlogged })
}

// mayChangeLogged returns an error if SET LOGGED and SET UNLOGGED are not possible.
func mayChangeLogged(x *change.Txn, rel catalog.Relation) error {
	if x.Catalog.IsTemporary(rel.Head().Schema) {
		return invalidDefinition("cannot change logged status of table %q because it is temporary", rel.Head().Name)
	}
	return nil
}

// sameLogging returns an error if a change between LOGGED and UNLOGGED would make a logged table reference an unlogged one.
func sameLogging(x *change.Txn, t *catalog.Table, unlogged bool) error {
	if unlogged {
		for _, in := range t.Inbound {
			if from := x.Catalog.Table(in.Table); from != nil && from.ID != t.ID && from.Persistence != 'u' {
				return invalidDefinition("could not change table %q to unlogged because it references logged table %q", t.Name, from.Name)
			}
		}
		return nil
	}
	for _, fk := range t.ForeignKeys {
		if ref := x.Catalog.Table(fk.RefTable); ref != nil && ref.ID != t.ID && ref.Persistence == 'u' {
			return invalidDefinition("could not change table %q to logged because it references unlogged table %q", t.Name, ref.Name)
		}
	}
	return nil
}

func checkClusterOn(a *Alteration, _ *ast.AlterAction, _ position) error {
	if a.T.Partitioned() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot mark index clustered in partitioned table")
	}
	return nil
}

func (a *Alteration) setTablespace(act *ast.AlterAction) error {
	return change.CheckTablespace(act.Value)
}

func (a *Alteration) setAccessMethod(act *ast.AlterAction) error {
	if act.Value == "default" {
		return nil
	}
	return change.CheckTableMethod(a.Txn, act.Value)
}

// setOfType executes OF and NOT OF.
func (a *Alteration) setOfType(act *ast.AlterAction) error {
	if act.Type != nil {
		return a.setType(act.Type)
	}
	if a.T.OfType == 0 {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a typed table", a.T.Name)
	}
	a.T.OfType = 0
	return nil
}

// switchRowSecurity executes ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY.
func (a *Alteration) switchRowSecurity(act *ast.AlterAction) error {
	switch act.Value {
	case "enable", "disable":
		a.T.RowSecurity = act.Value == "enable"
	default:
		a.T.ForceRowSecurity = act.Value == "force"
	}
	return nil
}

// switchRule executes ENABLE and DISABLE RULE.
func (a *Alteration) switchRule(act *ast.AlterAction) error {
	r := a.T.RuleByName(act.Name)
	if r == nil {
		return UndefinedRule(a.T, act.Name)
	}
	r.Firing = change.Firings[act.Value]
	return nil
}

// switchTriggers executes ENABLE and DISABLE TRIGGER. ALL includes the internal triggers by which PostgreSQL enforces
// constraints.
func (a *Alteration) switchTriggers(act *ast.AlterAction) error {
	if act.Triggers == ast.NamedTrigger && a.T.TriggerByName(act.Name) == nil {
		return undefinedTrigger(a.T, act.Name)
	}
	set := func(_ *catalog.Table, g *catalog.Trigger) error {
		g.Firing = change.Firings[act.Value]
		return nil
	}
	for i := range a.T.Triggers {
		g := &a.T.Triggers[i]
		if a.cause == FromParent || act.Triggers == ast.NamedTrigger && g.Name != act.Name { // a partition's own triggers do not change
			continue
		}
		if g.Firing = change.Firings[act.Value]; a.only {
			continue
		}
		if err := editTriggerParts(a.Txn, a.T.ID, g.OID, set); err != nil {
			return err
		}
	}
	if act.Triggers != ast.AllTriggers {
		return nil
	}
	constrained := hasConstraintTriggers(a.Txn, a.T)
	if constrained && !a.Txn.Superuser() {
		return change.Denied("permission denied: triggers of constraints are system triggers")
	}
	a.T.TriggersOff = constrained && act.Value == "disable"
	return nil
}

// hasConstraintTriggers reports whether PostgreSQL would enforce a constraint with an internal trigger on the table.
func hasConstraintTriggers(x *change.Txn, t *catalog.Table) bool {
	return len(t.ForeignKeys) > 0 || len(x.Referencing(t)) > 0 || slices.ContainsFunc(t.Indexes, func(ix catalog.Index) bool { return ix.Deferrable })
}

// switchesNothing reports whether a statement only enables or disables the triggers of a table that has none. It then needs its lock,
// but no new version, which would end all plans for the table. Loaders of fixtures run it twice for each table of a database.
func switchesNothing(x *change.Txn, stmt *ast.AlterTable, t *catalog.Table) bool {
	other := func(act *ast.AlterAction) bool {
		return act.Kind != ast.TriggerSwitch || act.Triggers == ast.NamedTrigger
	}
	return !slices.ContainsFunc(stmt.Actions, other) && t != nil && !t.Partitioned() &&
		len(t.Triggers) == 0 && !t.TriggersOff && !hasConstraintTriggers(x, t)
}

// recurseSwitchTriggers also switches the constraints of partitions.
func recurseSwitchTriggers(r *recursion, act *ast.AlterAction) (bool, error) {
	return r.partitioned != nil && act.Triggers == ast.AllTriggers, nil
}

// UndefinedRule is the error for an unknown rule.
func UndefinedRule(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "rule %q for relation %q does not exist", name, t.Name)
}

// ViewOptions are the options of views.
var ViewOptions = map[string]index.StorageOption{
	"security_barrier": {Boolean: true}, "security_invoker": {Boolean: true}, "check_option": {Words: []string{"local", "cascaded"}},
}

// CheckOption returns an error for a CHECK OPTION if the view is not updatable.
func CheckOption(x *change.Txn, v *catalog.View) error {
	if v.Option("check_option") == "" {
		return nil
	}
	pc := *x.Session.PlanContext()
	pc.Auth.Skip |= bind.Privileges | bind.MayExecute
	_, err := bind.UpdatableColumns(x.Ctx, &pc, v)
	if e, ok := err.(*sqlstate.Error); ok && e.Code == sqlstate.ObjectNotInPrereqState {
		return sqlstate.New(sqlstate.FeatureNotSupported, "WITH CHECK OPTION is supported only on automatically updatable views").WithHint("%s", e.Detail)
	}
	return err
}

// alterViewOptions executes ALTER VIEW ... SET and RESET of options.
func alterViewOptions(x *change.Txn, view catalog.Relation, act *ast.AlterAction) error {
	return change.Edit(x, view.Head().ID, func(v *catalog.View) (err error) {
		if v.Options, err = tabledef.AlteredOptions(ViewOptions, v.Options, act); err != nil {
			return err
		}
		return CheckOption(x, v)
	})
}
