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
	users := columnUsers(x, t, num, what)
	for i := range t.Columns {
		if g := &t.Columns[i]; g.Generated != nil && g.Num != num && slices.Contains(g.Generated.Columns, num) {
			users = append(users, change.Part{Obj: t, Kind: change.ColumnPart, ID: t.ID, Column: g.Num, Name: g.Name, Order: g.DefaultOID, On: what})
		}
	}
	for _, p := range AttributeUsers(x, t, t.TypeOID, c) {
		if p.Obj.Head().ID != t.ID && p.Kind != change.TriggerPart { // the triggers of partitions follow those of their parent
			users = append(users, p)
		}
	}
	others := x.NewDropper()
	others.VisitAll(users)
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
		if p.Kind == change.PolicyPart || p.Kind == change.RulePart || p.Kind == change.TriggerPart {
			RemovePart(t, p.Kind, p.ID)
			continue
		}
		if t.Column(p.Column).Dropped {
			continue
		}
		if err := a.dropColumn(&ast.AlterAction{Name: p.Name, Cascade: true}); err != nil {
			return err
		}
	}
	removeFromWholeRows(t, num)
	// The foreign keys go before the indexes, because one of them may reference this very column.
	for _, fk := range slices.Clone(t.ForeignKeys) {
		if slices.Contains(fk.Columns, num) {
			if err := DropForeignKey(x, t, fk); err != nil {
				return err
			}
		}
	}
	for _, ix := range slices.Clone(t.Indexes) {
		if ix.Uses(num) {
			if err := dropKeyUsers(x, t, &ix, what, what, act.Cascade); err != nil {
				return err
			}
			RemovePart(t, change.IndexPart, ix.OID)
		}
	}
	if !t.Primary.Hidden && t.Primary.Uses(num) {
		if err := a.dropPrimaryKey(what, what, act.Cascade); err != nil {
			return err
		}
	}
	t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return slices.Contains(k.Expr.Columns, num) })
	for seq := range catalog.Referring[*catalog.Sequence](x.Catalog, t.ID) {
		if seq.OwnedBy == (catalog.ColumnRef{Table: t.ID, Column: num}) {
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

// columnUsers returns the objects, rules, triggers and policies that depend on a column, in this order. on describes the column.
func columnUsers(x *change.Txn, t *catalog.Table, num catalog.AttNum, on string) []change.Part {
	var objects, rules, triggers, policies []change.Part
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, t.ID) {
		if change.DependsOnColumn(d, t.ID, num) {
			objects = append(objects, change.Part{Obj: d, ID: d.Head().ID, On: on})
		}
		other := catalog.Written(d)
		if other == nil {
			continue
		}
		for _, r := range other.Rules {
			if r.NeedsColumn(t.ID, num) {
				rules = append(rules, change.Part{Obj: d, Kind: change.RulePart, ID: r.OID, Name: r.Name, On: on})
			}
		}
		for _, p := range other.Policies {
			if needsColumn(&p, t.ID, num) {
				policies = append(policies, change.Part{Obj: d, Kind: change.PolicyPart, ID: p.OID, Name: p.Name, On: on})
			}
		}
	}
	for _, g := range t.Triggers {
		if triggerNeeds(&g, num) {
			triggers = append(triggers, change.Part{Obj: t, Kind: change.TriggerPart, ID: g.OID, Name: g.Name, On: on})
		}
	}
	return slices.Concat(objects, rules, triggers, policies)
}

// RemovePart removes the component with an OID from t, and does nothing else. It ignores columns and defaults.
func RemovePart(t *catalog.Table, kind change.PartKind, oid catalog.ID) {
	switch kind {
	case change.CheckPart:
		t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return k.OID == oid })
	case change.ForeignKeyPart:
		t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return fk.OID == oid })
	case change.IndexPart:
		t.Indexes = slices.DeleteFunc(t.Indexes, func(ix catalog.Index) bool { return ix.OID == oid })
	case change.PolicyPart:
		t.Policies = slices.DeleteFunc(t.Policies, func(p catalog.Policy) bool { return p.OID == oid })
	case change.RulePart:
		t.Rules = slices.DeleteFunc(t.Rules, func(r catalog.Rule) bool { return r.OID == oid })
	case change.StatisticsPart:
		t.Statistics = slices.DeleteFunc(t.Statistics, func(s catalog.Statistics) bool { return s.OID == oid })
	case change.TriggerPart:
		t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.OID == oid })
	}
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
	if err := dropKeyUsers(a.Txn, a.T, &a.T.Primary, what, on, cascade); err != nil {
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

// dropKeyUsers drops the foreign keys that reference an index of t, and the other objects that depend on it. These group by the primary key
// and use other columns, or they name the index in ON CONFLICT or in a regclass. See dropReferences for what and on.
func dropKeyUsers(x *change.Txn, t *catalog.Table, key *catalog.Index, what, on string, cascade bool) error {
	if err := dropReferences(x, t, key.OID, what, on, cascade); err != nil {
		return err
	}
	users := x.IndexUsers(t, key)
	add := func(p change.Part) {
		p.On = what
		users = append(users, p)
	}
	if key.ConstraintOID != 0 {
		for d := range catalog.Referring[catalog.Descriptor](x.Catalog, key.ConstraintOID) {
			if change.DependsOn(d, key.ConstraintOID) {
				add(change.Part{Obj: d, ID: d.Head().ID})
			} else if rel, ok := d.(catalog.Relation); ok && catalog.Written(d) != nil && d.Head().ID != t.ID {
				change.WrittenParts(rel, key.ConstraintOID, add)
			}
		}
	}
	drop := x.NewDropper()
	drop.VisitAll(users)
	return drop.Run(cascade, what)
}

// DropForeignKey removes a foreign key from t, and its counterpart from the referenced table. The caller writes t.
func DropForeignKey(x *change.Txn, t *catalog.Table, fk catalog.ForeignKey) error {
	RemovePart(t, change.ForeignKeyPart, fk.OID)
	return updateLinked(x, t, fk.RefTable, func(ref *catalog.Table) {
		ref.Inbound = slices.DeleteFunc(ref.Inbound, func(in catalog.InboundKey) bool { return in.Constraint == fk.OID })
	})
}

// updateLinked changes the table at the other end of a foreign key of t. If that is t itself, it changes t in memory.
func updateLinked(x *change.Txn, t *catalog.Table, other catalog.ID, update func(*catalog.Table)) error {
	if other != t.ID {
		return x.UpdateTable(other, update)
	}
	update(t)
	return nil
}

func (a *Alteration) dropConstraint(act *ast.AlterAction) error {
	t := a.T
	what := "constraint " + act.Name + " on table " + a.Txn.Catalog.QualifiedName(a.Txn.Ctx, t.Head())
	if !t.Primary.Hidden && t.Primary.Name == act.Name {
		return a.dropPrimaryKey(what, a.Txn.DescribeIndex(t, &t.Primary), act.Cascade)
	}
	for _, ix := range t.Indexes {
		if ix.Name == act.Name && ix.Constraint != 0 {
			if err := dropKeyUsers(a.Txn, t, &ix, what, a.Txn.DescribeIndex(t, &ix), act.Cascade); err != nil {
				return err
			}
			RemovePart(t, change.IndexPart, ix.OID)
			return nil
		}
	}
	if k := t.CheckByName(act.Name); k != nil {
		RemovePart(t, change.CheckPart, k.OID)
		return nil
	}
	if c := t.NotNullByName(act.Name); c != nil {
		return a.removeNotNull(c)
	}
	if fk := t.ForeignKeyByName(act.Name); fk != nil {
		return DropForeignKey(a.Txn, t, *fk)
	}
	return a.Txn.IfExists(act.IfExists, undefinedConstraint(t, act.Name))
}
