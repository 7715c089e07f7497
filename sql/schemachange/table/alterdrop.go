package table

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func (a *Alteration) dropColumn(act *ast.AlterAction) error {
	x, t := a.Txn, a.T
	if catalog.SystemColumn(act.Name) != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot drop system column %q", act.Name)
	}
	c, _, ok := t.ColumnByName(act.Name)
	if !ok || c.Hidden {
		return x.IfExists(act.IfExists, change.ErrNoColumn(act.Name, t.Name))
	}
	if t.TypeOID != 0 {
		if err := NotInKeys(x, types.OID(t.TypeOID)); err != nil {
			return err
		}
	}
	num, what := c.Num, "column "+c.Name+" of table "+x.Catalog.QualifiedName(x.Ctx, t.Head())
	var users []change.Part
	for d := range x.Catalog.All {
		if change.DependsOnColumn(d, t.ID, num) {
			users = append(users, change.Part{Obj: d, ID: d.Head().ID, On: what})
		}
	}
	for i := range t.Columns {
		if g := &t.Columns[i]; g.Generated != nil && g.Num != num && slices.Contains(g.Generated.Columns, num) {
			users = append(users, change.Part{Obj: t, Kind: change.ColumnPart, ID: t.ID, Column: g.Num, Name: g.Name, Order: g.DefaultOID, On: what})
		}
	}
	for d := range x.Catalog.All {
		if other := catalog.Written(d); other != nil {
			for i := range other.Rules {
				if r := &other.Rules[i]; r.NeedsColumn(t.ID, num) {
					users = append(users, change.Part{Obj: d, Kind: change.RulePart, ID: r.OID, Name: r.Name, On: what})
				}
			}
		}
		if other, ok := d.(*catalog.Table); ok {
			for i := range other.Policies {
				if p := &other.Policies[i]; needsColumn(p, t.ID, num) {
					users = append(users, change.Part{Obj: other, Kind: change.PolicyPart, ID: p.OID, Name: p.Name, On: what})
				}
			}
		}
	}
	for i := range t.Triggers {
		if g := &t.Triggers[i]; triggerNeeds(g, num) {
			users = append(users, change.Part{Obj: t, Kind: change.TriggerPart, ID: g.OID, Name: g.Name, On: what})
		}
	}
	for _, p := range AttributeUsers(x, t, t.TypeOID, c) {
		if p.Obj.Head().ID != t.ID && p.Kind != change.TriggerPart { // the triggers of partitions follow those of their parent
			users = append(users, p)
		}
	}
	slices.SortStableFunc(users, change.NewestFirst)
	others := x.NewDropper()
	for _, p := range users {
		others.Visit(p)
	}
	details, because := others.Reasons()
	if len(details) > 0 && !act.Cascade {
		return change.ErrDependents(what, details)
	}
	x.NoteCascade(because)
	// The alteration removes this table's own columns, policies and triggers itself.
	var own []change.Part
	others.Parts = slices.DeleteFunc(others.Parts, func(p change.Part) bool {
		mine := p.Kind != change.WholeObject && p.Obj.Head().ID == t.ID
		if mine {
			own = append(own, p)
		}
		return mine
	})
	if err := others.Remove(); err != nil {
		return err
	}
	for _, p := range own {
		switch p.Kind {
		case change.PolicyPart:
			t.Policies = slices.DeleteFunc(t.Policies, func(k catalog.Policy) bool { return k.OID == p.ID })
			continue
		case change.RulePart:
			t.Rules = slices.DeleteFunc(t.Rules, func(r catalog.Rule) bool { return r.OID == p.ID })
			continue
		case change.TriggerPart:
			t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.OID == p.ID })
			continue
		}
		if t.Column(p.Column).Dropped {
			continue
		}
		if err := a.dropColumn(&ast.AlterAction{Name: p.Name, Cascade: true}); err != nil {
			return err
		}
	}
	for _, ix := range slices.Clone(t.Indexes) {
		if ix.Uses(num) {
			if err := dropReferences(x, t, ix.OID, what, what, act.Cascade); err != nil {
				return err
			}
			if err := dropKeyUsers(x, t, &ix, what, act.Cascade); err != nil {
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
			if err := a.DropForeignKey(&fk); err != nil {
				return err
			}
		}
	}
	for d := range x.Catalog.All {
		if seq, ok := d.(*catalog.Sequence); ok && seq.OwnedBy == (catalog.ColumnRef{Table: t.ID, Column: num}) {
			a.dropped = append(a.dropped, droppedSequence{seq, what, act.Cascade})
		}
	}
	t.DropStatisticsOf(num)
	t.Grants = slices.DeleteFunc(t.Grants, func(g catalog.Grant) bool { return g.Column == num })
	// The dropped column keeps its position, so that existing rows can still be decoded.
	c = t.Column(num)
	*c = catalog.Column{Num: num, Name: DroppedName(num), Type: rowenc.LikeStored(c.Type), Dropped: true}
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
func dropOwnedSequence(x *change.Txn, s droppedSequence) error {
	d := x.NewDropper()
	d.Visit(change.Part{Obj: s.seq, ID: s.seq.Head().ID, Silent: true})
	return d.Run(s.cascade, s.what)
}

// DroppedName returns the name of a dropped column.
func DroppedName(num catalog.AttNum) string {
	return "........pg.dropped." + strconv.Itoa(int(num)) + "........"
}

// dropPrimaryKey replaces the primary key by the hidden row ID. See dropReferences for what and on.
func (a *Alteration) dropPrimaryKey(what, on string, cascade bool) error {
	if err := dropReferences(a.Txn, a.T, a.T.Primary.OID, what, on, cascade); err != nil {
		return err
	}
	if err := dropKeyUsers(a.Txn, a.T, &a.T.Primary, what, cascade); err != nil {
		return err
	}
	oid, err := a.Txn.NewID()
	if err != nil {
		return err
	}
	tabledef.HideRowID(a.T, oid)
	a.rewrite = true
	return nil
}

// dropKeyUsers drops the objects that depend on a key of t. They group by the primary key and use other columns, or they name the
// key in ON CONFLICT.
func dropKeyUsers(x *change.Txn, t *catalog.Table, key *catalog.Index, what string, cascade bool) error {
	var users []change.Part
	add := func(p change.Part) {
		p.On = what
		users = append(users, p)
	}
	for d := range x.Catalog.All {
		if change.DependsOn(d, key.ConstraintOID) {
			add(change.Part{Obj: d, ID: d.Head().ID})
		} else if rel, ok := d.(catalog.Relation); ok && catalog.Written(d) != nil && d.Head().ID != t.ID {
			change.WrittenParts(rel, key.ConstraintOID, add)
		}
	}
	slices.SortStableFunc(users, change.NewestFirst)
	drop := x.NewDropper()
	for _, p := range users {
		drop.Visit(p)
	}
	return drop.Run(cascade, what)
}

// DropForeignKey removes a foreign key from the table, and its counterpart from the referenced table.
func (a *Alteration) DropForeignKey(fk *catalog.ForeignKey) error {
	x, t := a.Txn, a.T
	t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(f catalog.ForeignKey) bool { return f.OID == fk.OID })
	ref := t
	if fk.RefTable != t.ID {
		var err error
		if ref, err = x.MutableTable(fk.RefTable); err != nil {
			return err
		}
	}
	ref.Inbound = slices.DeleteFunc(ref.Inbound, func(in catalog.InboundKey) bool { return in.Constraint == fk.OID })
	if ref == t {
		return nil
	}
	return x.Catalog.Put(x.Ctx, ref)
}

func (a *Alteration) dropConstraint(act *ast.AlterAction) error {
	t := a.T
	what := "constraint " + act.Name + " on table " + a.Txn.Catalog.QualifiedName(a.Txn.Ctx, t.Head())
	if !t.Primary.Hidden && t.Primary.Name == act.Name {
		return a.dropPrimaryKey(what, a.Txn.DescribeIndex(t, &t.Primary), act.Cascade)
	}
	for _, ix := range t.Indexes {
		if ix.Name == act.Name && ix.Constraint != 0 {
			if err := dropReferences(a.Txn, t, ix.OID, what, a.Txn.DescribeIndex(t, &ix), act.Cascade); err != nil {
				return err
			}
			if err := dropKeyUsers(a.Txn, t, &ix, what, act.Cascade); err != nil {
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
			return a.DropForeignKey(&fk)
		}
	}
	return a.Txn.IfExists(act.IfExists, sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", act.Name, t.Name))
}
