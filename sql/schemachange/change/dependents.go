package change

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file finds the objects and parts that depend on the targets of a DROP statement.

// FindDependents finds everything that depends on the targets, and locks the descriptors of the tables and views to drop.
func (d *Dropper) FindDependents() error {
	parts, seen := d.Parts, d.Seen
	_, err := d.Txn.LockFound(func() (relations []catalog.Relation, err error) {
		d.Parts, d.Seen = slices.Clone(parts), maps.Clone(seen)
		for i, t := range d.Targets {
			if now := d.Txn.Catalog.Table(t.Head().ID); now != nil {
				d.Targets[i] = now
			}
		}
		if err := d.collect(); err != nil {
			return nil, err
		}
		for _, p := range d.Parts {
			if p.Kind != WholeObject {
				continue
			}
			if v, ok := p.Obj.(*catalog.View); ok {
				relations = append(relations, v)
			} else if t := catalog.TableInRanges(p.Obj); t != nil && d.Txn.Catalog.Table(t.ID) != nil {
				relations = append(relations, t)
				if parent := d.Txn.Catalog.Table(t.Parent); parent != nil && !d.Seen[PartKey{ID: parent.ID}] {
					relations = append(relations, parent) // other statements lock the parent first, too
				}
			}
		}
		return relations, nil
	})
	for _, p := range d.Parts {
		d.Txn.Attempt.noteDependent(p.Obj)
	}
	return err
}

// collect finds everything that depends on the targets in the present catalog snapshot.
func (d *Dropper) collect() error {
	for _, t := range d.Targets {
		if seq, ok := t.(*catalog.Sequence); ok && seq.Identity {
			if owner := d.Txn.Catalog.Table(seq.OwnedBy.Table); owner != nil && !d.Seen[PartKey{ID: owner.ID}] {
				col := owner.Column(seq.OwnedBy.Column)
				return ErrRequiredBy(d.Txn.Describe(seq), "column "+col.Name+" of table "+owner.Name)
			}
		}
		if e := d.Txn.owningExtension(t.Head().ID); e != nil && !slices.ContainsFunc(d.Targets, func(t catalog.Descriptor) bool { return t.Head().ID == e.ID }) {
			return ErrRequiredBy(d.Txn.Describe(t), d.Txn.Describe(e))
		}
		p := Part{Obj: t, ID: t.Head().ID, Silent: true}
		d.dependents(p)
		d.Parts = append(d.Parts, p)
	}
	return nil
}

// Visit adds a part and, before it, everything that depends on it. The order is that of PostgreSQL's findDependentObjects: newer
// objects first.
func (d *Dropper) Visit(p Part) {
	k := PartKey{p.Kind, p.ID, p.Column}
	if d.Seen[k] || p.Kind != WholeObject && d.Seen[PartKey{ID: p.Obj.Head().ID}] {
		return
	}
	if e := d.Txn.owningExtension(p.ID); e != nil && p.Kind == WholeObject {
		if !d.Seen[PartKey{ID: e.ID}] { // the whole extension goes
			d.Visit(Part{Obj: e, ID: e.ID, On: p.On, Silent: p.Silent})
			return
		}
		p.Silent = true
	}
	d.Seen[k] = true
	if p.Kind == WholeObject {
		d.dependents(p)
	} else if p.Kind == IndexPart {
		t := p.Obj.(*catalog.Table)
		d.VisitAll(d.Txn.IndexUsers(t, t.IndexByOID(p.ID)))
	}
	d.Parts = append(d.Parts, p)
}

// IndexUsers returns the objects and parts that name an index of t in a constant of type regclass, or its part in a partition.
func (x *Txn) IndexUsers(t *catalog.Table, ix *catalog.Index) (users []Part) {
	add := func(p Part) {
		p.On = x.DescribeIndex(t, ix)
		users = append(users, p)
	}
	for m := range catalog.Referring[catalog.Descriptor](x.Catalog, ix.OID) {
		if DependsOn(m, ix.OID) {
			add(Part{Obj: m, ID: m.Head().ID})
			continue
		}
		expressionParts(m, ix.OID, func(*types.T, Part) bool { return false }, add)
		if part, ok := m.(*catalog.Table); ok && part.Parent == t.ID {
			for px := range part.AllIndexes {
				if px.Parent == ix.OID {
					users = append(users, x.IndexUsers(part, px)...)
				}
			}
		}
	}
	return users
}

// expressionParts calls add for the parts of a type, table or view that depend on an object.
func expressionParts(m catalog.Descriptor, id catalog.ID, typed func(*types.T, Part) bool, add func(Part)) {
	switch m := m.(type) {
	case *catalog.Type:
		typeParts(m, id, typed, add)
	case *catalog.Table:
		tableParts(m, id, typed, add)
	case *catalog.View:
		WrittenParts(m, id, add)
		for i := range m.Columns {
			if c := &m.Columns[i]; needs(c.Default, id) {
				add(Part{Obj: m, Kind: DefaultPart, ID: c.DefaultOID, Column: c.Num, Name: c.Name})
			}
		}
	}
}

// dependents visits everything that depends on a whole object.
func (d *Dropper) dependents(of Part) {
	d.dependentsOn(of.Obj.Head().ID, of)
	if e, ok := of.Obj.(*catalog.Extension); ok {
		for _, t := range types.DefinedBy(e.Name) {
			d.dependentsOn(catalog.ID(t.OID), of)
		}
		for _, used := range d.Txn.usedObjects(e) {
			d.dependentsOn(used.ID, of)
		}
		if e.Script != nil {
			for _, m := range slices.Backward(e.Script.Members) {
				if member := d.Txn.Catalog.ByID(m.ID); member != nil {
					d.Visit(Part{Obj: member, ID: m.ID, Silent: true})
				}
			}
		}
	}
}

// dependentsOn visits everything that depends on the object of a part. id is the ID of this object. If the object is an
// extension, id can also be that of one of its types or objects.
func (d *Dropper) dependentsOn(id catalog.ID, of Part) {
	on, database := d.Txn.Describe(of.Obj), catalog.ID(0)
	if e, ok := of.Obj.(*catalog.Extension); ok && catalog.IsExtensionObject(id) {
		on, database = d.Txn.Describe(e.Object(id)), e.Database
	} else if id != of.Obj.Head().ID {
		on, database = "type "+d.Txn.extensionTypeName(of.Obj, id), of.Obj.Head().Database
	}
	own := ownTypes(of.Obj, id)
	var found []Part
	add := func(p Part) {
		p.On = cmp.Or(p.On, on)
		found = append(found, p)
	}
	// typed adds p if t is a type of the object, and reports whether it is.
	typed := func(t *types.T, p Part) bool {
		p.through = own.of(t)
		if p.through == noType && !own.is(t) {
			return false
		}
		if p.through != noType {
			if now := d.Txn.Catalog.TypeByOID(t.OID); now != nil { // the types of functions are not resolved in descriptors
				t = now
			}
			p.On = "type " + t.Plain()
		}
		add(p)
		return true
	}
	if t, ok := of.Obj.(*catalog.Table); ok {
		for ix := range t.AllIndexes {
			found = append(found, d.Txn.IndexUsers(t, ix)...)
		}
		for _, in := range d.Txn.Referencing(t) {
			if from := d.Txn.Catalog.Table(in.Table); from != nil && from.ID != t.ID {
				if fk := from.ForeignKeyByOID(in.Constraint); fk != nil {
					add(Part{Obj: from, Kind: ForeignKeyPart, ID: fk.OID, Name: fk.Name, Silent: fk.Parent != 0})
				}
			}
		}
	}
	used := slices.Collect(catalog.IDs(of.Obj))
	if e, ok := of.Obj.(*catalog.Extension); ok { // the IDs of its objects are the same in all databases, and are not its parts
		used = []catalog.ID{e.Database}
	}
	for m := range catalog.Referring[catalog.Descriptor](d.Txn.Catalog, used...) {
		h, whole := m.Head(), Part{Obj: m, ID: m.Head().ID}
		if h.ID == id || database != 0 && h.Database != database {
			continue
		}
		if h.Schema == id { // the object is a schema that contains m; m may be unreadable
			if dict, ok := m.(*catalog.TextSearchDict); ok && dict.Extension != 0 {
				add(Part{Obj: d.Txn.Catalog.ByID(dict.Extension), ID: dict.Extension})
			} else if h.OwnedBy.Table == 0 { // owned sequences are dropped with their table
				var up *catalog.Table
				if t, ok := m.(*catalog.Table); ok {
					up = d.Txn.Catalog.Table(t.Parent)
				}
				add(Part{Obj: m, ID: h.ID, Silent: up != nil && up.Schema == id})
			}
			continue
		}
		if DependsOn(m, id) {
			g, _ := m.(*catalog.OperatorGroup)
			add(Part{Obj: m, ID: h.ID, Silent: g != nil && g.Family == id || m.DescKind() == catalog.KindPublicationMember})
			continue
		}
		switch m := m.(type) {
		case *catalog.Unreadable, *catalog.Sequence:
			if h.OwnedBy.Table == id {
				add(Part{Obj: m, ID: h.ID, Silent: true})
			}
		case *catalog.Extension:
			if e, ok := of.Obj.(*catalog.Extension); ok && e.ID == id && m.Requires(e) {
				add(whole)
			}
		case *catalog.Type:
			typeParts(m, id, typed, add)
		case *catalog.TextSearchDict:
			if m.Extension == id || m.TemplateExtension == id || m.Base == id {
				add(Part{Obj: m, ID: m.ID, Silent: m.Extension == id})
			}
		case *catalog.TextSearchConfig:
			if slices.Contains(m.UserDictionaries(), id) {
				add(whole)
			}
		case interface{ Types() []catalog.ID }: // a cast, an operator or a group of operators
			for _, id := range m.Types() {
				if id != 0 && typed(d.Txn.Catalog.TypeByOID(types.OID(id)), whole) {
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
				add(Part{Obj: m, ID: m.ID, Silent: m.Parent == id})
				continue
			}
			if _, ok := of.Obj.(*catalog.Unreadable); ok {
				for _, fk := range m.ForeignKeys {
					if fk.RefTable == id {
						add(Part{Obj: m, Kind: ForeignKeyPart, ID: fk.OID, Name: fk.Name})
					}
				}
			}
			if m.OfType == id {
				add(whole)
				continue
			}
			tableParts(m, id, typed, add)
		case *catalog.View:
			expressionParts(m, id, typed, add)
		}
	}
	d.VisitAll(found)
}

// VisitAll sorts parts with NewestFirst, and visits them.
func (d *Dropper) VisitAll(parts []Part) {
	slices.SortStableFunc(parts, NewestFirst)
	for _, p := range parts {
		d.Visit(p)
	}
}

// NewestFirst compares two dependent parts. Newer objects are removed first. Columns of one table are in ascending order.
func NewestFirst(a, b Part) int {
	return cmp.Or(cmp.Compare(a.through, b.through), cmp.Compare(b.sortID(), a.sortID()), cmp.Compare(a.Column, b.Column))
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

func (p *Part) sortID() catalog.ID {
	return cmp.Or(p.Order, p.ID)
}

// needs reports whether a stored expression depends on an object.
func needs(e *catalog.Expr, id catalog.ID) bool {
	return e != nil && slices.ContainsFunc(e.DependsOn, func(dep catalog.Dependency) bool { return dep.ID == id })
}

// typeParts calls add for a type, or for its parts, if they depend on an object.
func typeParts(t *catalog.Type, id catalog.ID, typed func(*types.T, Part) bool, add func(Part)) {
	switch {
	case t.Domain != nil:
		if t.Domain.Collation == id {
			add(Part{Obj: t, ID: t.ID})
		} else if !typed(t.Domain.Base, Part{Obj: t, ID: t.ID}) {
			domainParts(t, id, add)
		}
	case t.Range != nil:
		if t.Range.Collation == id {
			add(Part{Obj: t, ID: t.ID})
		} else {
			typed(t.Range.Subtype, Part{Obj: t, ID: t.ID})
		}
	case t.Composite != nil:
		for i := range t.Composite.Columns {
			c := &t.Composite.Columns[i]
			if p := (Part{Obj: t, Kind: ColumnPart, ID: t.ID, Column: c.Num, Name: c.Name}); c.Collation == id && !c.Dropped {
				add(p)
			} else if !c.Dropped {
				typed(c.Type, p)
			}
		}
	}
}

// domainParts calls add for the parts of a domain that depend on an object: a CHECK constraint or, for the default, the domain.
func domainParts(t *catalog.Type, id catalog.ID, add func(Part)) {
	if needs(t.Domain.Default, id) {
		add(Part{Obj: t, ID: t.ID})
		return
	}
	for i := range t.Domain.Checks {
		if k := &t.Domain.Checks[i]; needs(&k.Expr, id) {
			add(Part{Obj: t, Kind: CheckPart, ID: k.OID, Name: k.Name})
		}
	}
}

// tableParts calls add for the parts of a table that depend on an object.
func tableParts(t *catalog.Table, id catalog.ID, typed func(*types.T, Part) bool, add func(Part)) {
	if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool {
		return k.Collation == id || k.UserClass == id || needs(k.Expr, id)
	}) {
		add(Part{Obj: t, ID: t.ID})
		return
	}
	if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool { return k.Support == id }) {
		add(Part{Obj: t, ID: t.ID, Order: 1}) // last, because it usually follows from the operator class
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
			add(Part{Obj: t, Kind: ColumnPart, ID: t.ID, Column: c.Num, Name: c.Name, Order: c.DefaultOID})
		case needs(c.Default, id):
			add(Part{Obj: t, Kind: DefaultPart, ID: c.DefaultOID, Column: c.Num, Name: c.Name})
		}
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; needs(&k.Expr, id) {
			add(Part{Obj: t, Kind: CheckPart, ID: k.OID, Name: k.Name})
		}
	}
	for i := range t.Indexes {
		if x := &t.Indexes[i]; needs(x.Predicate, id) || slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Extension == id || c.Collation == id || needs(c.Expr, id) }) {
			add(Part{Obj: t, Kind: IndexPart, ID: x.OID, Name: x.Name})
		}
	}
	for i := range t.Policies {
		if p := &t.Policies[i]; needs(p.Using, id) || needs(p.Check, id) {
			add(Part{Obj: t, Kind: PolicyPart, ID: p.OID, Name: p.Name})
		}
	}
	for i := range t.Statistics {
		if s := &t.Statistics[i]; s.Schema == id || slices.ContainsFunc(s.Exprs, func(e catalog.Expr) bool { return needs(&e, id) }) {
			add(Part{Obj: t, Kind: StatisticsPart, ID: s.OID, Name: s.Name})
		}
	}
	WrittenParts(t, id, add)
}

// columnOrTable returns the part to remove with a column: the column or, if it is in the partition key, the whole table.
func columnOrTable(t *catalog.Table, c *catalog.Column) Part {
	if in, _ := t.InPartitionKey(c.Num); in {
		return Part{Obj: t, ID: t.ID}
	}
	return Part{Obj: t, Kind: ColumnPart, ID: t.ID, Column: c.Num, Name: c.Name}
}

// WrittenParts calls add for the triggers and rules of a table or view that depend on an object.
func WrittenParts(rel catalog.Relation, id catalog.ID, add func(Part)) {
	t := catalog.Written(rel)
	for i := range t.Triggers {
		if g := &t.Triggers[i]; g.Function == id || needs(g.When, id) {
			add(Part{Obj: rel, Kind: TriggerPart, ID: g.OID, Name: g.Name})
		}
	}
	for i := range t.Rules {
		if r := &t.Rules[i]; r.Needs(id) {
			add(Part{Obj: rel, Kind: RulePart, ID: r.OID, Name: r.Name})
		}
	}
}

// ObjectTables are the system tables whose keys begin with the ID of a table or sequence, and whose rows a copy writes.
var ObjectTables = []uint32{catalog.SysSequences, catalog.SysRowIDs, catalog.SysStatistics}

// objectOfRow returns the object to which a key in one of ObjectTables belongs. ok is false for other keys.
func objectOfRow(key keys.Key) (id catalog.ID, ok bool) {
	for _, table := range ObjectTables {
		if rest, ok := bytes.CutPrefix(key, catalog.SystemKey(table)); ok && len(rest) >= 8 {
			return catalog.ID(binary.BigEndian.Uint64(rest)), true
		}
	}
	return 0, false
}

// Dependencies returns the dependencies of a view's query, of a function's body, or of another object that uses functions.
func Dependencies(d catalog.Descriptor) []catalog.Dependency {
	switch d := d.(type) {
	case *catalog.View:
		return d.DependsOn
	case *catalog.Table:
		return d.QueryDeps
	case catalog.Dependent:
		return d.Dependencies()
	case *catalog.EventTrigger:
		return []catalog.Dependency{{ID: d.Function}}
	}
	return nil
}

// DependsOn reports whether a view or function depends on an object.
func DependsOn(d catalog.Descriptor, id catalog.ID) bool {
	return slices.ContainsFunc(Dependencies(d), func(dep catalog.Dependency) bool { return dep.ID == id })
}
