package schemachange

import (
	"cmp"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file finds the objects and parts that depend on the targets of a DROP statement.

// close finds everything that depends on the targets, and locks the descriptors of the tables to drop.
func (d *dropper) close() error {
	parts, seen := d.parts, d.seen
	_, err := d.x.lockFound(func() (tables []*catalog.Table, err error) {
		d.parts, d.seen = slices.Clone(parts), maps.Clone(seen)
		for i, t := range d.targets {
			if now := d.x.coll.Table(t.Head().ID); now != nil {
				d.targets[i] = now
			}
		}
		if err := d.collect(); err != nil {
			return nil, err
		}
		for _, p := range d.parts {
			t, ok := p.obj.(*catalog.Table)
			if !ok || p.kind != wholeObject || t.Persistence == 't' || d.x.coll.Table(t.ID) == nil {
				continue
			}
			tables = append(tables, t)
			if parent := d.x.coll.Table(t.Parent); parent != nil && !d.seen[partKey{id: parent.ID}] {
				tables = append(tables, parent) // other statements lock the parent first, too
			}
		}
		return tables, nil
	})
	return err
}

// collect finds everything that depends on the targets in the present catalog snapshot.
func (d *dropper) collect() error {
	for _, t := range d.targets {
		if seq, ok := t.(*catalog.Sequence); ok && seq.Identity {
			if owner := d.x.coll.Table(seq.OwnedBy.Table); owner != nil && !d.seen[partKey{id: owner.ID}] {
				col := owner.Column(seq.OwnedBy.Column)
				return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s because column %s of table %s requires it", d.x.describe(seq), col.Name, owner.Name).
					WithHint("You can drop column %s of table %s instead.", col.Name, owner.Name)
			}
		}
		p := part{obj: t, id: t.Head().ID, silent: true}
		d.dependents(p)
		d.parts = append(d.parts, p)
	}
	return nil
}

// visit adds a part and, before it, everything that depends on it. The order is that of PostgreSQL's findDependentObjects: newer
// objects first.
func (d *dropper) visit(p part) {
	k := partKey{p.kind, p.id, p.column}
	if d.seen[k] || p.kind != wholeObject && d.seen[partKey{id: p.obj.Head().ID}] {
		return
	}
	d.seen[k] = true
	if p.kind == wholeObject {
		d.dependents(p)
	}
	d.parts = append(d.parts, p)
}

// dependents visits everything that depends on a whole object.
func (d *dropper) dependents(of part) {
	d.dependentsOn(of.obj.Head().ID, of)
	if e, ok := of.obj.(*catalog.Extension); ok {
		for _, t := range types.DefinedBy(e.Name) {
			d.dependentsOn(catalog.ID(t.OID), of)
		}
		for _, used := range d.x.usedObjects(e) {
			d.dependentsOn(used.ID, of)
		}
	}
}

// dependentsOn visits everything that depends on the object of a part. id is the ID of this object. If the object is an
// extension, id can also be that of one of its types or objects.
func (d *dropper) dependentsOn(id catalog.ID, of part) {
	on, database := d.x.describe(of.obj), catalog.ID(0)
	if e, ok := of.obj.(*catalog.Extension); ok && catalog.IsExtensionObject(id) {
		on, database = d.x.describe(e.Object(id)), e.Database
	} else if id != of.obj.Head().ID {
		on, database = "type "+d.x.extensionTypeName(of.obj, id), of.obj.Head().Database
	}
	own := ownTypes(of.obj, id)
	var found []part
	add := func(p part) {
		if p.on == "" {
			p.on = on
		}
		found = append(found, p)
	}
	// typed adds p if t is a type of the object, and reports whether it is.
	typed := func(t *types.T, p part) bool {
		if p.through = own.of(t); p.through == noType && !own.is(t) {
			return false
		}
		if p.through != noType {
			if now := d.x.coll.TypeByOID(t.OID); now != nil { // the types of functions are not resolved in descriptors
				t = now
			}
			p.on = "type " + t.Plain()
		}
		add(p)
		return true
	}
	if t, ok := of.obj.(*catalog.Table); ok {
		for _, in := range d.x.referencing(t) {
			if from := d.x.coll.Table(in.Table); from != nil && from.ID != t.ID {
				if fk := from.ForeignKeyByOID(in.Constraint); fk != nil {
					add(part{obj: from, kind: foreignKeyPart, id: fk.OID, name: fk.Name, silent: fk.Parent != 0})
				}
			}
		}
	}
	for m := range d.x.coll.All {
		h, whole := m.Head(), part{obj: m, id: m.Head().ID}
		if h.ID == id || database != 0 && h.Database != database {
			continue
		}
		if h.Schema == id { // the object is a schema that contains m; m may be unreadable
			if dict, ok := m.(*catalog.TextSearchDict); ok && dict.Extension != 0 {
				add(part{obj: d.x.coll.ByID(dict.Extension), id: dict.Extension})
			} else if h.OwnedBy.Table == 0 { // owned sequences are dropped with their table
				t, _ := m.(*catalog.Table)
				up := (*catalog.Table)(nil)
				if t != nil {
					up = d.x.coll.Table(t.Parent)
				}
				add(part{obj: m, id: h.ID, silent: up != nil && up.Schema == id})
			}
			continue
		}
		if dependsOn(m, id) {
			g, _ := m.(*catalog.OperatorGroup)
			add(part{obj: m, id: h.ID, silent: g != nil && g.Family == id || m.DescKind() == catalog.KindPublicationMember})
			continue
		}
		switch m := m.(type) {
		case *catalog.Unreadable:
			if h.OwnedBy.Table == id {
				add(part{obj: m, id: m.ID, silent: true})
			}
		case *catalog.Sequence:
			if m.OwnedBy.Table == id {
				add(part{obj: m, id: m.ID, silent: true})
			}
		case *catalog.Extension:
			if e, ok := of.obj.(*catalog.Extension); ok && e.ID == id && m.Requires(e) {
				add(whole)
			}
		case *catalog.Type:
			typeParts(m, id, typed, add)
		case *catalog.TextSearchDict:
			if m.Extension == id || m.TemplateExtension == id || m.Base == id {
				add(part{obj: m, id: m.ID, silent: m.Extension == id})
			}
		case *catalog.TextSearchConfig:
			if slices.Contains(m.UserDictionaries(), id) {
				add(whole)
			}
		case interface{ Types() []catalog.ID }: // a cast, an operator or a group of operators
			for _, id := range m.Types() {
				if id != 0 && typed(d.x.coll.TypeByOID(types.OID(id)), whole) {
					break
				}
			}
		case *catalog.Function:
			for _, t := range m.Types() {
				if typed(t, whole) {
					break
				}
			}
		case *catalog.Table:
			if m.Parent == id || slices.Contains(m.InheritsFrom, id) {
				add(part{obj: m, id: m.ID, silent: m.Parent == id})
				continue
			}
			if _, ok := of.obj.(*catalog.Unreadable); ok {
				for _, fk := range m.ForeignKeys {
					if fk.RefTable == id {
						add(part{obj: m, kind: foreignKeyPart, id: fk.OID, name: fk.Name})
					}
				}
			}
			if m.OfType == id {
				add(whole)
				continue
			}
			tableParts(m, id, typed, add)
		case *catalog.View:
			writtenParts(m, id, add)
			for i := range m.Columns {
				if c := &m.Columns[i]; needs(c.Default, id) {
					add(part{obj: m, kind: defaultPart, id: c.DefaultOID, column: c.Num, name: c.Name})
				}
			}
		}
	}
	slices.SortStableFunc(found, newestFirst)
	for _, p := range found {
		d.visit(p)
	}
}

// newestFirst compares two dependent parts. Newer objects are removed first. Columns of one table are in ascending order.
func newestFirst(a, b part) int {
	return cmp.Or(cmp.Compare(a.through, b.through), cmp.Compare(b.sortID(), a.sortID()), cmp.Compare(a.column, b.column))
}

// typeIDs are the types that belong to an object: its own type, its row type and their array types. A range type also has a
// multirange type and the array type of that.
type typeIDs struct{ own, rows, array, multirange, multirangeArray catalog.ID }

func ownTypes(d catalog.Descriptor, id catalog.ID) typeIDs {
	switch d := d.(type) {
	case *catalog.Type:
		ids := typeIDs{own: d.ID, array: d.ArrayOID}
		if r := d.Range; r != nil {
			ids.multirange, ids.multirangeArray = r.MultirangeOID, r.MultirangeArray
		}
		return ids
	case *catalog.Table:
		return typeIDs{rows: d.TypeOID, array: d.TypeArray}
	case *catalog.View:
		return typeIDs{rows: d.TypeOID, array: d.TypeArray}
	}
	return typeIDs{own: id}
}

// is reports whether t is the type itself, not a derived one.
func (o typeIDs) is(t *types.T) bool {
	return t != nil && (catalog.ID(t.OID) == o.own || o.array == 0 && t.Elem != nil && !t.IsDomain() && catalog.ID(t.Elem.OID) == o.own)
}

// of returns the kind of the derived type t, or noType if t is not derived from the object.
func (o typeIDs) of(t *types.T) typePart {
	switch {
	case t == nil || t.OID < types.OID(catalog.FirstUserID):
		return noType
	case catalog.ID(t.OID) == o.rows:
		return rowTypePart
	case catalog.ID(t.OID) == o.array, catalog.ID(t.OID) == o.multirange, catalog.ID(t.OID) == o.multirangeArray:
		return arrayTypePart
	}
	return noType
}

func (p *part) sortID() catalog.ID {
	if p.order != 0 {
		return p.order
	}
	return p.id
}

// needs reports whether a stored expression depends on an object.
func needs(e *catalog.Expr, id catalog.ID) bool {
	return e != nil && slices.ContainsFunc(e.DependsOn, func(dep catalog.Dependency) bool { return dep.ID == id })
}

// typeParts calls add for a type, or for its parts, if they depend on an object.
func typeParts(t *catalog.Type, id catalog.ID, typed func(*types.T, part) bool, add func(part)) {
	switch {
	case t.Domain != nil:
		if t.Domain.Collation == id {
			add(part{obj: t, id: t.ID})
		} else if !typed(t.Domain.Base, part{obj: t, id: t.ID}) {
			domainParts(t, id, add)
		}
	case t.Range != nil:
		if t.Range.Collation == id {
			add(part{obj: t, id: t.ID})
		} else {
			typed(t.Range.Subtype, part{obj: t, id: t.ID})
		}
	case t.Composite != nil:
		for i := range t.Composite.Columns {
			c := &t.Composite.Columns[i]
			if p := (part{obj: t, kind: columnPart, id: t.ID, column: c.Num, name: c.Name}); c.Collation == id && !c.Dropped {
				add(p)
			} else if !c.Dropped {
				typed(c.Type, p)
			}
		}
	}
}

// domainParts calls add for the parts of a domain that depend on an object: a CHECK constraint or, for the default, the domain.
func domainParts(t *catalog.Type, id catalog.ID, add func(part)) {
	if needs(t.Domain.Default, id) {
		add(part{obj: t, id: t.ID})
		return
	}
	for i := range t.Domain.Checks {
		if k := &t.Domain.Checks[i]; needs(&k.Expr, id) {
			add(part{obj: t, kind: checkPart, id: k.OID, name: k.Name})
		}
	}
}

// tableParts calls add for the parts of a table that depend on an object.
func tableParts(t *catalog.Table, id catalog.ID, typed func(*types.T, part) bool, add func(part)) {
	if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool {
		return k.Collation == id || k.UserClass == id || needs(k.Expr, id)
	}) {
		add(part{obj: t, id: t.ID})
		return
	}
	if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool { return k.Support == id }) {
		add(part{obj: t, id: t.ID, order: 1}) // last, because it usually follows from the operator class
		return
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		switch {
		case c.Dropped:
		case typed(c.Type, columnOrTable(t, c)):
		case c.Collation == id:
			add(columnOrTable(t, c))
		case needs(c.Generated, id):
			add(part{obj: t, kind: columnPart, id: t.ID, column: c.Num, name: c.Name, order: c.DefaultOID})
		case needs(c.Default, id):
			add(part{obj: t, kind: defaultPart, id: c.DefaultOID, column: c.Num, name: c.Name})
		}
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; needs(&k.Expr, id) {
			add(part{obj: t, kind: checkPart, id: k.OID, name: k.Name})
		}
	}
	for i := range t.Indexes {
		if x := &t.Indexes[i]; needs(x.Predicate, id) || slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Extension == id || c.Collation == id || needs(c.Expr, id) }) {
			add(part{obj: t, kind: indexPart, id: x.OID, name: x.Name})
		}
	}
	for i := range t.Policies {
		if p := &t.Policies[i]; needs(p.Using, id) || needs(p.Check, id) {
			add(part{obj: t, kind: policyPart, id: p.OID, name: p.Name})
		}
	}
	for i := range t.Statistics {
		if s := &t.Statistics[i]; s.Schema == id || slices.ContainsFunc(s.Exprs, func(e catalog.Expr) bool { return needs(&e, id) }) {
			add(part{obj: t, kind: statisticsPart, id: s.OID, name: s.Name})
		}
	}
	writtenParts(t, id, add)
}

// columnOrTable returns the part to remove with a column: the column or, if it is in the partition key, the whole table.
func columnOrTable(t *catalog.Table, c *catalog.Column) part {
	if in, _ := t.InPartitionKey(c.Num); in {
		return part{obj: t, id: t.ID}
	}
	return part{obj: t, kind: columnPart, id: t.ID, column: c.Num, name: c.Name}
}

// writtenParts calls add for the triggers and rules of a table or view that depend on an object.
func writtenParts(rel catalog.Relation, id catalog.ID, add func(part)) {
	t := catalog.Written(rel)
	for i := range t.Triggers {
		if g := &t.Triggers[i]; g.Function == id || needs(g.When, id) {
			add(part{obj: rel, kind: triggerPart, id: g.OID, name: g.Name})
		}
	}
	for i := range t.Rules {
		if r := &t.Rules[i]; r.Needs(id) {
			add(part{obj: rel, kind: rulePart, id: r.OID, name: r.Name})
		}
	}
}
