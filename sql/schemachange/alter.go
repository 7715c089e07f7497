package schemachange

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// alteration collects the changes of one ALTER TABLE, so that a single scan of the rows is enough.
type alteration struct {
	x *statement
	// old is the table before the statement, and t is the new version.
	old, t *catalog.Table
	schema *catalog.Schema
	// rewrite means that all rows must be written again.
	rewrite   bool
	reason    catalog.RewriteReason // 0 if only the order of the rows changes
	compute   map[catalog.AttNum]expr.Expr
	generated []catalog.AttNum
	check     backfill.Conditions
	// retyped are the columns with a new type. converted are those whose values had to be computed again.
	retyped   map[string]bool
	converted []catalog.AttNum
	// indexes are the indexes to build, by OID.
	indexes []catalog.ID
	// references are the foreign keys to add. They are added last.
	references []*ast.TableConstraint
	// parts are a partition's copies of its parent's foreign keys. They are added after references.
	parts   []catalog.ForeignKey
	dropped []droppedSequence
}

func (x *statement) alterTable(stmt *ast.AlterTable) error {
	if stmt.Kind == ast.ObjectIndex {
		return x.alterIndex(stmt)
	}
	name := bind.ObjectName(stmt.Name)
	rel, err := x.coll.LookupRelation(x.ctx, name)
	if err != nil {
		return err
	}
	if rel == nil {
		if err := x.notComposite(name, stmt.Kind); err != nil {
			return err
		}
		if stmt.IfExists {
			x.notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", name.String())
			return nil
		}
		return unplaced(catalog.UndefinedRelation(name))
	}
	if rel.DescKind() == catalog.KindVirtual {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", rel.Head().Name)
	}
	if err := x.requireOwner(rel); err != nil {
		return err
	}
	if stmt.Kind != ast.ObjectTable { // ALTER TABLE also accepts other kinds of relations
		if err := requireKind(rel, stmt.Kind); err != nil {
			return err
		}
	}
	for _, act := range stmt.Actions {
		if err := appliesTo(act, rel); err != nil {
			return err
		}
	}
	if _, ok := rel.(*catalog.Table); !ok {
		for _, act := range stmt.Actions {
			if err := alterActions[act.Kind].applyOther(x, rel, act); err != nil {
				return err
			}
		}
		return nil
	}
	if run := alterActions[stmt.Actions[0].Kind].runAlone; run != nil {
		return run(x, rel.Head().ID, stmt.Actions[0])
	}
	if t := rel.(*catalog.Table); x.mayCommitInSteps() && len(stmt.Actions) == 1 && runsOnline(t, stmt.Actions[0]) {
		id := t.ID
		done, err := x.quickly(t, func(y *statement) error { return y.alterLocked(stmt, id) })
		if done || err != nil {
			return err
		}
		return x.alterOnline(stmt, id)
	}
	if !slices.ContainsFunc(stmt.Actions, needsSchemaLock) {
		defer func(was bool) { x.unlocked = was }(x.unlocked)
		x.unlocked = true
	}
	return x.alterLocked(stmt, rel.Head().ID)
}

// alterLocked executes the actions of ALTER TABLE under a schema lock.
func (x *statement) alterLocked(stmt *ast.AlterTable, id catalog.ID) error {
	a, err := x.alteration(id)
	if err != nil {
		return err
	}
	actions := slices.Clone(stmt.Actions)
	slices.SortStableFunc(actions, func(a, b *ast.AlterAction) int { return cmp.Compare(pass(a), pass(b)) })
	drops := slices.IndexFunc(actions, func(act *ast.AlterAction) bool { return pass(act) != passDrop })
	if drops > 0 && len(a.old.InheritedBy) > 0 && !x.inheriting {
		// The children must lose a column or constraint before they get another one with the same name.
		for _, list := range [][]*ast.AlterAction{actions[:drops], actions[drops:]} {
			step := *stmt
			step.Actions = list
			if err := x.alterLocked(&step, id); err != nil {
				return err
			}
		}
		return nil
	}
	for _, act := range actions {
		if err := a.run(act, stmt.Only); err != nil {
			return err
		}
		if act.Kind == ast.DropConstraint { // later actions may use the constraint's name again
			if err := x.coll.Put(x.ctx, a.t.Clone()); err != nil {
				return err
			}
		}
	}
	if err := a.finish(); err != nil {
		return err
	}
	if !stmt.Only && a.old.Partitioned() {
		if err := x.alterPartitions(stmt, a.old); err != nil {
			return err
		}
	}
	if len(a.old.InheritedBy) > 0 && !x.inheriting {
		if err := x.alterDescendants(stmt, a.old); err != nil {
			return err
		}
	}
	for _, d := range a.dropped { // only now, because the defaults of partitions and children have used them
		if err := x.dropOwnedSequence(d); err != nil {
			return err
		}
	}
	return a.recheckForeignKeys()
}

// recheckForeignKeys validates all foreign keys, in either direction, that contain a column whose values were converted.
func (a *alteration) recheckForeignKeys() error {
	converted := func(num catalog.AttNum) bool { return slices.Contains(a.converted, num) }
	recheck := func(t *catalog.Table, fk *catalog.ForeignKey, columns []catalog.AttNum) error {
		if fk.NotValid || !slices.ContainsFunc(columns, converted) {
			return nil
		}
		return backfill.ValidateForeignKey(a.x.ctx, a.x.rows(), t, fk)
	}
	if len(a.converted) == 0 {
		return nil
	}
	t := a.x.coll.Table(a.t.ID)
	for i := range t.ForeignKeys {
		if err := recheck(t, &t.ForeignKeys[i], t.ForeignKeys[i].Columns); err != nil {
			return err
		}
	}
	for _, in := range t.Inbound {
		other := t
		if in.Table != t.ID {
			var err error
			if other, err = a.x.mutableTable(in.Table); err != nil {
				return err
			}
		}
		fk := other.ForeignKeyByOID(in.Constraint)
		if err := recheck(other, fk, fk.RefColumns); err != nil {
			return err
		}
	}
	return nil
}

// finish scans or rewrites the rows if necessary, and writes the descriptors.
func (a *alteration) finish() error {
	x, t := a.x, a.t
	if a.rewrite {
		if err := a.fireRewrite(); err != nil {
			return err
		}
		if err := a.rewriteRows(); err != nil {
			return err
		}
	} else {
		if err := backfill.Validate(x.ctx, x.rows(), t, &a.check); err != nil {
			return err
		}
		var build []*catalog.Index
		for _, oid := range a.indexes {
			if ix := t.IndexByOID(oid); ix != nil {
				build = append(build, ix)
			}
		}
		if len(build) > 0 {
			if err := backfill.Build(x.ctx, x.rows(), t, build...); err != nil {
				return err
			}
		}
	}
	for _, k := range a.references {
		fk, err := x.addForeignKey(t, k)
		if err != nil {
			return err
		}
		if !fk.NotValid {
			if err := backfill.ValidateForeignKey(x.ctx, x.rows(), t, fk); err != nil {
				return err
			}
		}
	}
	for _, fk := range a.parts {
		if err := a.addForeignKeyPart(fk); err != nil {
			return err
		}
	}
	if err := x.coll.Put(x.ctx, t); err != nil {
		return err
	}
	return nil
}

func (a *alteration) rebind(c *backfill.Check) error {
	for _, k := range a.t.Checks {
		if k.Name == c.Name {
			bound, err := a.x.bindStored(a.t, "check constraints", k.Expr.SQL)
			if err != nil {
				return err
			}
			c.Cond, err = expr.ToBool(a.x.s.EvalContext().Settings, bound[0], "CHECK")
			return err
		}
	}
	return nil
}
