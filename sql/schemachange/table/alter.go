package table

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Alteration collects the changes of one ALTER TABLE, so that a single scan of the rows is enough.
type Alteration struct {
	Txn *change.Txn
	// old is the table before the statement, and T is the new version.
	old, T *catalog.Table
	schema *catalog.Schema
	cause  cause
	// only means that the statement names the table with ONLY.
	only bool
	// drops means that the statement has an action that drops something.
	drops bool
	// replacesTriggers lets the parts of the parent's triggers replace triggers of the same name.
	replacesTriggers bool
	// unlocked means that only the descriptor is locked so far, and that others use the table (retype.go).
	unlocked bool
	// whenLocked has the work that would block these users. It runs once the table is locked.
	whenLocked []func() error
	// rewrite means that all rows must be written again.
	rewrite bool
	reason  catalog.RewriteReason // 0 if only the order of the rows changes
	// compute has the new values of columns, for the rewrite.
	compute   map[catalog.AttNum]expr.Expr
	generated []catalog.AttNum // generated columns with new values
	// check has the conditions that the existing rows must satisfy.
	check backfill.Conditions
	// rows reads the rows for check. If it is nil, the transaction reads them.
	rows backfill.Host
	// retyped are the columns with a new type. converted are those whose values may have changed.
	retyped   map[string]bool
	converted []catalog.AttNum
	// indexes are the indexes to build, by OID.
	indexes []catalog.ID
	// references are the foreign keys to add. They are added last.
	references []*ast.TableConstraint
	// parts are a partition's copies of its parent's foreign keys. They are added after references.
	parts []catalog.ForeignKey
	// verified are the existing foreign keys that become valid, by OID.
	verified []catalog.ID
	// dropped are the sequences to drop after the recursion.
	dropped []droppedSequence
}

// cause says why a table is altered.
type cause uint8

const (
	fromStatement cause = iota // the statement names it
	FromParent                 // it is a partition or inherits, or DROP CASCADE removes its column
	fromType                   // it is a typed table
)

// Alter runs ALTER TABLE, and its forms for views, sequences and indexes.
func Alter(x *change.Txn, stmt *ast.AlterTable) error {
	if stmt.Kind == ast.ObjectIndex {
		return alterIndex(x, stmt)
	}
	rel, err := relationToAlter(x, stmt)
	if rel == nil || err != nil {
		return err
	}
	t, isTable := rel.(*catalog.Table)
	if !isTable {
		for _, act := range stmt.Actions {
			if err := alterActions[act.Kind].applyOther(x, rel, act); err != nil {
				return err
			}
		}
		return nil
	}
	if run := alterActions[stmt.Actions[0].Kind].runAlone; run != nil {
		return run(x, t.ID, stmt.Actions[0])
	}
	if switchesNothing(x, stmt, t) {
		// The table may get a trigger during the wait for the lock.
		if err := x.AtLevel(lockLevel(stmt.Actions...)).SchemaLock(t.ID); err != nil || switchesNothing(x, stmt, x.Catalog.Table(t.ID)) {
			return err
		}
	}
	if x.MayCommitInSteps() && len(stmt.Actions) == 1 && runsOnline(t, stmt.Actions[0]) {
		done, err := x.TryUnderSchemaLock(t, func(y *change.Txn) error { return ApplyActions(y, stmt, t.ID, fromStatement) })
		if done || err != nil {
			return err
		}
		return alterOnline(x, stmt, t.ID)
	}
	if done, err := retypeOnline(x, stmt, t); done || err != nil {
		return err
	}
	return ApplyActions(x, stmt, t.ID, fromStatement)
}

// relationToAlter returns the relation of a statement, if the user owns it and it has all the actions. It returns nil if the
// relation does not exist and the statement has IF EXISTS.
func relationToAlter(x *change.Txn, stmt *ast.AlterTable) (catalog.Relation, error) {
	name := bind.ObjectName(stmt.Name)
	rel, err := x.Catalog.LookupRelation(x.Ctx, name)
	if err != nil {
		return nil, err
	}
	if rel == nil {
		if err := NotComposite(x, name, stmt.Kind); err != nil {
			return nil, err
		}
		if stmt.IfExists {
			x.Notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", name.String())
			return nil, nil
		}
		return nil, change.WithoutPosition(catalog.UndefinedRelation(name))
	}
	if rel.DescKind() == catalog.KindVirtual {
		return nil, change.ErrSystemCatalog(rel.Head().Name)
	}
	if err := x.RequireOwner(rel); err != nil {
		return nil, err
	}
	if stmt.Kind != ast.ObjectTable { // ALTER TABLE also accepts other kinds of relations
		if err := change.RequireKind(rel, stmt.Kind); err != nil {
			return nil, err
		}
	}
	for _, act := range stmt.Actions {
		if err := appliesTo(act, rel); err != nil {
			return nil, err
		}
	}
	return rel, nil
}

// ApplyActions executes the actions of ALTER TABLE in x. It takes the locks that they need.
func ApplyActions(x *change.Txn, stmt *ast.AlterTable, id catalog.ID, from cause) error {
	x = x.AtLevel(lockLevel(stmt.Actions...))
	if referenced := referencedTables(x, stmt, id); len(referenced) > 0 {
		if err := x.SchemaLock(id, referenced...); err != nil {
			return err
		}
	}
	a, err := alteration(x, id)
	if err != nil {
		return err
	}
	a.cause = from
	actions := slices.Clone(stmt.Actions)
	slices.SortStableFunc(actions, func(a, b *ast.AlterAction) int { return cmp.Compare(pass(a), pass(b)) })
	a.drops = slices.ContainsFunc(actions, func(act *ast.AlterAction) bool { return pass(act) == passDrop })
	if n := stepOfConstraints(actions); n > 0 {
		return applyInSteps(x, stmt, id, from, actions[:n], actions[n:])
	}
	if n := stepOfAncestor(actions); n < len(actions) && len(a.old.InheritedBy) > 0 && from != FromParent {
		return applyInSteps(x, stmt, id, from, actions[:n], actions[n:])
	}
	if first, later := splitLaterDefaults(actions); len(later) > 0 && (len(a.old.InheritedBy) > 0 || a.old.Partitioned()) {
		// The children copy a new column from their parent. It must still have the default for the existing rows.
		return applyInSteps(x, stmt, id, from, first, later)
	}
	for _, act := range actions {
		if err := a.run(act, stmt.Only); err != nil {
			return err
		}
		if act.Kind == ast.DropConstraint || act.Kind == ast.AlterColumnDropNotNull { // later actions may use the constraint's name again
			if err := x.Catalog.Put(x.Ctx, catalog.Clone(a.T)); err != nil {
				return err
			}
		}
	}
	var references []*ast.TableConstraint
	if len(a.T.ChildrenOf()) > 0 {
		references, a.references = a.references, nil
	}
	if err := a.finish(); err != nil {
		return err
	}
	if validatesKey := slices.ContainsFunc(actions, func(act *ast.AlterAction) bool {
		return act.Kind == ast.ValidateConstraint && a.T.ForeignKeyByName(act.Name) != nil
	}); stmt.Only && validatesKey { // the parts of a valid foreign key are valid
		err = PassDown(x, a.T)
	}
	if err != nil {
		return err
	}
	if !stmt.Only && a.old.Partitioned() {
		err = alterPartitions(x, stmt, a.old)
	} else if a.old.Partitioned() && a.drops {
		err = leavePartitions(x, stmt, a.old)
	}
	if err != nil {
		return err
	}
	if len(a.old.InheritedBy) > 0 && from != FromParent {
		if err := alterDescendants(x, stmt, a.old); err != nil {
			return err
		}
	}
	if err := a.referenceLast(references); err != nil {
		return err
	}
	for _, d := range a.dropped { // only now, because the defaults of partitions and children have used them
		if err := dropOwnedSequence(x, d); err != nil {
			return err
		}
	}
	return a.recheckForeignKeys()
}

// stepOfConstraints returns how many of the sorted actions must be complete before the others begin, or 0. VALIDATE CONSTRAINT and
// ALTER CONSTRAINT may name a constraint that the statement adds. A foreign key exists only after finish, and children get their
// copies even later.
func stepOfConstraints(actions []*ast.AlterAction) int {
	if !slices.ContainsFunc(actions, func(act *ast.AlterAction) bool {
		return act.Kind == ast.ValidateConstraint || act.Kind == ast.AlterConstraint
	}) {
		return 0
	}
	return slices.IndexFunc(actions, func(act *ast.AlterAction) bool { return pass(act) == passOther })
}

// stepOfAncestor returns how many of the sorted actions the children of a table can follow at once. They see only the final state of
// their parent.
func stepOfAncestor(actions []*ast.AlterAction) int {
	for i, act := range actions {
		switch {
		case pass(actions[0]) == passDrop && pass(act) > passType: // USING still sees the dropped columns
			return i // the children must lose a column or constraint before they get another one with the same name
		case act.Kind == ast.AlterConstraint && (act.Table.Inherit || act.Table.NoInherit):
			return i + 1
		}
	}
	return len(actions)
}

// splitLaterDefaults separates the actions that set the default of a column which an earlier action adds.
func splitLaterDefaults(actions []*ast.AlterAction) (others, defaults []*ast.AlterAction) {
	for _, act := range actions {
		addsIt := func(add *ast.AlterAction) bool { return add.Kind == ast.AddColumn && add.Column.Name == act.Name }
		if act.Kind == ast.AlterColumnSetDefault && slices.ContainsFunc(others, addsIt) {
			defaults = append(defaults, act)
		} else {
			others = append(others, act)
		}
	}
	return others, defaults
}

// applyInSteps completes each list of actions, also in the children, before it begins the next.
func applyInSteps(x *change.Txn, stmt *ast.AlterTable, id catalog.ID, from cause, steps ...[]*ast.AlterAction) error {
	for _, actions := range steps {
		step := *stmt
		step.Actions = actions
		if err := ApplyActions(x, &step, id, from); err != nil {
			return err
		}
	}
	return nil
}

// referencedTables returns the other tables that the statement's ADD FOREIGN KEY actions reference. It omits those for which the
// action will fail.
func referencedTables(x *change.Txn, stmt *ast.AlterTable, id catalog.ID) (ids []catalog.ID) {
	for _, act := range stmt.Actions {
		if act.Kind != ast.AddConstraint || act.Table.Kind != ast.ConstraintForeignKey {
			continue
		}
		ref, err := x.Catalog.ResolveTable(x.Ctx, bind.ObjectName(act.Table.References.Table))
		if err == nil && ref.ID != id && !slices.Contains(ids, ref.ID) && x.RequireReferences(ref, act.Table) == nil {
			ids = append(ids, ref.ID)
		}
	}
	return ids
}

// recheckForeignKeys validates all foreign keys, in either direction, that contain a column whose values were converted.
func (a *Alteration) recheckForeignKeys() error {
	for _, k := range a.convertedKeys() {
		t, err := a.Txn.MutableTable(k.Table)
		if err != nil {
			return err
		}
		if fk := t.ForeignKeyByOID(k.Constraint); !fk.NotValid {
			if err := backfill.ValidateForeignKey(a.Txn.Ctx, a.Txn.Rows(), t, fk); err != nil {
				return err
			}
		}
	}
	return nil
}

// convertedKeys returns the foreign keys, in either direction, that contain a column whose values were converted.
func (a *Alteration) convertedKeys() (list []catalog.InboundKey) {
	if len(a.converted) == 0 {
		return nil
	}
	converted := func(num catalog.AttNum) bool { return slices.Contains(a.converted, num) }
	t := a.Txn.Catalog.Table(a.T.ID)
	for _, fk := range t.ForeignKeys {
		if slices.ContainsFunc(fk.Columns, converted) {
			list = append(list, catalog.InboundKey{Table: t.ID, Constraint: fk.OID})
		}
	}
	inbound := t.Inbound
	if a.cause != FromParent { // otherwise the parent checks its keys, once all partitions are done
		inbound = a.Txn.Referencing(t)
	}
	for _, in := range inbound {
		fk := a.Txn.Catalog.Table(in.Table).ForeignKeyByOID(in.Constraint)
		if slices.ContainsFunc(fk.RefColumns, func(n catalog.AttNum) bool {
			own, _, _ := t.ColumnByName(a.Txn.Catalog.Table(fk.RefTable).Column(n).Name)
			return converted(own.Num)
		}) {
			list = append(list, in)
		}
	}
	return list
}

// mayHaveValues is false for a column that the statement has added without a default.
func (a *Alteration) mayHaveValues(n catalog.AttNum) bool {
	return a.rewrite || a.T.MustOrdinal(n) < len(a.old.Columns) || a.T.Column(n).Missing != nil
}

// finish scans or rewrites the rows if necessary, and writes the descriptors.
func (a *Alteration) finish() error {
	x, t := a.Txn, a.T
	if err := a.checkRetyped(); err != nil {
		return err
	}
	if a.rewrite {
		if err := a.fireRewrite(); err != nil {
			return err
		}
		if err := a.rewriteRows(); err != nil {
			return err
		}
	} else {
		a.check.NotNull = slices.DeleteFunc(a.check.NotNull, a.provenNotNull)
		if err := backfill.Validate(x.Ctx, cmp.Or[backfill.Host](a.rows, x.Rows()), t, &a.check); err != nil {
			return err
		}
		var build []*catalog.Index
		for _, oid := range a.indexes {
			if ix := t.IndexByOID(oid); ix != nil {
				build = append(build, ix)
			}
		}
		if len(build) > 0 {
			if err := backfill.Build(x.Ctx, x.Rows(), t, build...); err != nil {
				return err
			}
		}
	}
	if err := a.addForeignKeys(a.references); err != nil {
		return err
	}
	for _, oid := range a.verified {
		if err := a.verifyForeignKey(t.ForeignKeyByOID(oid)); err != nil {
			return err
		}
	}
	for _, fk := range a.parts {
		if err := a.addForeignKeyPart(fk); err != nil {
			return err
		}
	}
	return x.Catalog.Put(x.Ctx, t)
}

// addForeignKeys adds foreign keys to a table whose rows and indexes are complete. The caller stores the table.
func (a *Alteration) addForeignKeys(references []*ast.TableConstraint) error {
	x, t := a.Txn, a.T
	for _, k := range references {
		if a.only && t.Partitioned() { // checkAddConstraint does not see the key of a new column
			return errOnlyForeignKey(t, k)
		}
		fk, err := tabledef.AddForeignKey(x, t, k)
		if err != nil {
			return err
		}
		if !fk.NotValid && slices.ContainsFunc(fk.Columns, a.mayHaveValues) {
			if err := backfill.ValidateForeignKey(x.Ctx, x.Rows(), t, fk); err != nil {
				return err
			}
		}
	}
	return nil
}

// referenceLast adds the foreign keys of a table with children, after these have followed the other actions. A foreign key may
// reference a child, or the table with all its partitions. So it must see their final keys, types and rows.
func (a *Alteration) referenceLast(references []*ast.TableConstraint) (err error) {
	if len(references) == 0 {
		return nil
	}
	x := a.Txn
	if a.T, err = x.MutableTable(a.T.ID); err != nil {
		return err
	}
	before := catalog.Clone(a.T)
	if err := a.addForeignKeys(references); err != nil {
		return err
	}
	if err := x.Catalog.Put(x.Ctx, a.T); err != nil {
		return err
	}
	return PassDown(x, before)
}

// verifyLater makes finish verify the rows against a check constraint.
func (a *Alteration) verifyLater(name string) error {
	a.check.Checks = append(a.check.Checks, backfill.Check{Name: name})
	return a.rebind(&a.check.Checks[len(a.check.Checks)-1])
}

// rebindPendingChecks binds the checks that finish will verify over the present columns of the table.
func (a *Alteration) rebindPendingChecks() error {
	for i := range a.check.Checks {
		if err := a.rebind(&a.check.Checks[i]); err != nil {
			return err
		}
	}
	return nil
}

// rebind binds the condition of c over the present columns of the table. It does nothing if the constraint has been dropped.
func (a *Alteration) rebind(c *backfill.Check) error {
	k := a.T.CheckByName(c.Name)
	if k == nil {
		return nil
	}
	bound, err := a.Txn.BindStored(a.T, "check constraints", k.Expr.SQL)
	if err != nil {
		return err
	}
	c.Cond, err = expr.ToBool(a.Txn.Session.EvalContext().Settings, bound[0], "CHECK")
	return err
}

// WrongKind is the error for a statement that names a relation of another kind.
func WrongKind(name, want, got string) error {
	return sqlstate.New(sqlstate.WrongObjectType, "%q is not %s", name, article(want)).
		WithHint("Use DROP %s to remove %s.", strings.ToUpper(got), article(got))
}

// fireRewrite fires table_rewrite before the rows of a table are written again.
func (a *Alteration) fireRewrite() error {
	x := a.Txn
	if !x.Events.Watched || a.reason == 0 || a.T.Partitioned() || !slices.Contains(change.RewriteTags, x.Events.Tag) {
		return nil
	}
	return x.Fire(&catalog.Event{Name: change.TableRewrite, Tag: x.Events.Tag, Table: a.T.ID, Reason: a.reason})
}
