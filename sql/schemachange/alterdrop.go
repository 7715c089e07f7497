package schemachange

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func (a *alteration) dropColumn(act *ast.AlterAction) error {
	x, t := a.x, a.t
	if catalog.SystemColumn(act.Name) != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot drop system column %q", act.Name)
	}
	c, _, ok := t.ColumnByName(act.Name)
	if !ok || c.Hidden {
		if act.IfExists {
			x.notice(sqlstate.SuccessfulCompletion, "column %q of relation %q does not exist, skipping", act.Name, t.Name)
			return nil
		}
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", act.Name, t.Name)
	}
	if t.TypeOID != 0 {
		if err := x.notInKeys(types.OID(t.TypeOID)); err != nil {
			return err
		}
	}
	num, what := c.Num, "column "+c.Name+" of table "+x.coll.QualifiedName(x.ctx, t.Head())
	var users []part
	for d := range x.coll.All {
		if dependsOnColumn(d, t.ID, num) {
			users = append(users, part{obj: d, id: d.Head().ID, on: what})
		}
	}
	for i := range t.Columns {
		if g := &t.Columns[i]; g.Generated != nil && g.Num != num && slices.Contains(g.Generated.Columns, num) {
			users = append(users, part{obj: t, kind: columnPart, id: t.ID, column: g.Num, name: g.Name, order: g.DefaultOID, on: what})
		}
	}
	for d := range x.coll.All {
		if other := catalog.Written(d); other != nil {
			for i := range other.Rules {
				if r := &other.Rules[i]; r.NeedsColumn(t.ID, num) {
					users = append(users, part{obj: d, kind: rulePart, id: r.OID, name: r.Name, on: what})
				}
			}
		}
		if other, ok := d.(*catalog.Table); ok {
			for i := range other.Policies {
				if p := &other.Policies[i]; needsColumn(p, t.ID, num) {
					users = append(users, part{obj: other, kind: policyPart, id: p.OID, name: p.Name, on: what})
				}
			}
		}
	}
	for i := range t.Triggers {
		if g := &t.Triggers[i]; triggerNeeds(g, num) {
			users = append(users, part{obj: t, kind: triggerPart, id: g.OID, name: g.Name, on: what})
		}
	}
	for _, p := range x.attributeUsers(t, t.TypeOID, c) {
		if p.obj.Head().ID != t.ID && p.kind != triggerPart { // the triggers of partitions follow those of their parent
			users = append(users, p)
		}
	}
	slices.SortStableFunc(users, newestFirst)
	others := x.newDropper()
	for _, p := range users {
		others.visit(p)
	}
	details, because := others.reasons()
	if len(details) > 0 && !act.Cascade {
		return errDependents(what, details)
	}
	x.noteCascade(because)
	// The alteration removes this table's own columns, policies and triggers itself.
	var own []part
	others.parts = slices.DeleteFunc(others.parts, func(p part) bool {
		mine := p.kind != wholeObject && p.obj.Head().ID == t.ID
		if mine {
			own = append(own, p)
		}
		return mine
	})
	if err := others.removeAll(); err != nil {
		return err
	}
	for _, p := range own {
		switch p.kind {
		case policyPart:
			t.Policies = slices.DeleteFunc(t.Policies, func(k catalog.Policy) bool { return k.OID == p.id })
			continue
		case rulePart:
			t.Rules = slices.DeleteFunc(t.Rules, func(r catalog.Rule) bool { return r.OID == p.id })
			continue
		case triggerPart:
			t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.OID == p.id })
			continue
		}
		if t.Column(p.column).Dropped {
			continue
		}
		if err := a.dropColumn(&ast.AlterAction{Name: p.name, Cascade: true}); err != nil {
			return err
		}
	}
	for _, ix := range slices.Clone(t.Indexes) {
		if ix.Uses(num) {
			if err := x.dropReferences(t, ix.OID, what, what, act.Cascade); err != nil {
				return err
			}
			if err := x.dropKeyUsers(t, &ix, what, act.Cascade); err != nil {
				return err
			}
			t.Indexes = slices.DeleteFunc(t.Indexes, func(i catalog.Index) bool { return i.OID == ix.OID })
		}
	}
	if !t.Primary.Hidden && t.Primary.Uses(num) {
		if err := a.dropPrimaryKey(what, what, act.Cascade); err != nil {
			return err
		}
	}
	t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return slices.Contains(k.Expr.Columns, num) })
	for _, fk := range slices.Clone(t.ForeignKeys) {
		if slices.Contains(fk.Columns, num) {
			if err := a.dropForeignKey(&fk); err != nil {
				return err
			}
		}
	}
	for d := range x.coll.All {
		if seq, ok := d.(*catalog.Sequence); ok && seq.OwnedBy == (catalog.ColumnRef{Table: t.ID, Column: num}) {
			a.dropped = append(a.dropped, droppedSequence{seq, what, act.Cascade})
		}
	}
	t.DropStatisticsOf(num)
	t.Grants = slices.DeleteFunc(t.Grants, func(g catalog.Grant) bool { return g.Column == num })
	// The dropped column keeps its position, so that existing rows can still be decoded.
	c = t.Column(num)
	*c = catalog.Column{Num: num, Name: droppedName(num), Type: rowenc.LikeStored(c.Type), Dropped: true}
	delete(a.compute, num)
	a.check.NotNull = slices.DeleteFunc(a.check.NotNull, func(n catalog.AttNum) bool { return n == num })
	return nil
}

// droppedSequence is a sequence that is dropped with its column or identity. what names the dropped object for messages.
type droppedSequence struct {
	seq     catalog.Descriptor
	what    string
	cascade bool
}

// dropOwnedSequence drops a sequence and, with CASCADE, the objects that depend on it.
func (x *statement) dropOwnedSequence(s droppedSequence) error {
	d := x.newDropper()
	d.visit(part{obj: s.seq, id: s.seq.Head().ID, silent: true})
	return d.run(s.cascade, s.what)
}

// droppedName returns the name of a dropped column.
func droppedName(num catalog.AttNum) string {
	return "........pg.dropped." + itoa(int(num)) + "........"
}

// dropPrimaryKey replaces the primary key by the hidden row ID. See dropReferences for what and on.
func (a *alteration) dropPrimaryKey(what, on string, cascade bool) error {
	if err := a.x.dropReferences(a.t, a.t.Primary.OID, what, on, cascade); err != nil {
		return err
	}
	if err := a.x.dropKeyUsers(a.t, &a.t.Primary, what, cascade); err != nil {
		return err
	}
	oid, err := a.x.newID()
	if err != nil {
		return err
	}
	hideRowID(a.t, oid)
	a.rewrite = true
	return nil
}

// dropKeyUsers drops the objects that depend on a key of t. They group by the primary key and use other columns, or they name the
// key in ON CONFLICT.
func (x *statement) dropKeyUsers(t *catalog.Table, key *catalog.Index, what string, cascade bool) error {
	var users []part
	add := func(p part) {
		p.on = what
		users = append(users, p)
	}
	for d := range x.coll.All {
		if dependsOn(d, key.ConstraintOID) {
			add(part{obj: d, id: d.Head().ID})
		} else if rel, ok := d.(catalog.Relation); ok && catalog.Written(d) != nil && d.Head().ID != t.ID {
			writtenParts(rel, key.ConstraintOID, add)
		}
	}
	slices.SortStableFunc(users, newestFirst)
	drop := x.newDropper()
	for _, p := range users {
		drop.visit(p)
	}
	return drop.run(cascade, what)
}

func (a *alteration) dropForeignKey(fk *catalog.ForeignKey) error {
	x, t := a.x, a.t
	t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(f catalog.ForeignKey) bool { return f.OID == fk.OID })
	ref := t
	if fk.RefTable != t.ID {
		var err error
		if ref, err = x.mutableTable(fk.RefTable); err != nil {
			return err
		}
	}
	ref.Inbound = slices.DeleteFunc(ref.Inbound, func(in catalog.InboundKey) bool { return in.Constraint == fk.OID })
	if ref == t {
		return nil
	}
	return x.coll.Put(x.ctx, ref)
}

func (a *alteration) dropConstraint(act *ast.AlterAction) error {
	t := a.t
	what := "constraint " + act.Name + " on table " + a.x.coll.QualifiedName(a.x.ctx, t.Head())
	if !t.Primary.Hidden && t.Primary.Name == act.Name {
		return a.dropPrimaryKey(what, a.x.describeIndex(t, &t.Primary), act.Cascade)
	}
	for _, ix := range t.Indexes {
		if ix.Name == act.Name && ix.Constraint != 0 {
			if err := a.x.dropReferences(t, ix.OID, what, a.x.describeIndex(t, &ix), act.Cascade); err != nil {
				return err
			}
			if err := a.x.dropKeyUsers(t, &ix, what, act.Cascade); err != nil {
				return err
			}
			t.Indexes = slices.DeleteFunc(t.Indexes, func(i catalog.Index) bool { return i.OID == ix.OID })
			return nil
		}
	}
	for i := range t.Checks {
		if t.Checks[i].Name == act.Name {
			t.Checks = slices.Delete(t.Checks, i, i+1)
			return nil
		}
	}
	for i := range t.ForeignKeys {
		if fk := t.ForeignKeys[i]; fk.Name == act.Name {
			return a.dropForeignKey(&fk)
		}
	}
	if act.IfExists {
		a.x.notice(sqlstate.SuccessfulCompletion, "constraint %q of relation %q does not exist, skipping", act.Name, t.Name)
		return nil
	}
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", act.Name, t.Name)
}
