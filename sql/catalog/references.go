package catalog

import (
	"cmp"
	"hash/maphash"
	"iter"
	"reflect"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/types"
)

// One index finds the objects of a database, of a schema and of a role, and those that depend on another object. It maps each ID to
// the descriptors that contain it in any field. It is derived from the fields themselves (References), so a new kind of dependency
// needs no code here. The hashes of names are in the same index.
//
// A search returns candidates. The caller tests whether they use the ID in the way that it means.

// reference is an entry of the index. kind is that of the descriptor from.
type reference struct {
	to   ID
	kind Kind
	from ID
}

func (a reference) less(b reference) bool {
	return cmp.Or(cmp.Compare(a.to, b.to), cmp.Compare(a.kind, b.kind), cmp.Compare(a.from, b.from)) < 0
}

// indexKeys returns the IDs under which the index lists a descriptor. They include its own ID, and 0 if it is in no database.
func indexKeys(d Descriptor) []ID {
	h := d.Head()
	ids := []ID{h.Database, nameHash(h.Database, h.Name)}
	if _, unreadable := d.(*Unreadable); unreadable {
		ids = append(ids, References(h)...)
	} else {
		ids = append(ids, References(d)...)
		Parts(d, func(p Part) {
			if p.Column == 0 && p.Name != "" && p.Catalog != "pg_attrdef" {
				ids = append(ids, nameHash(h.Database, p.Name))
			}
		})
	}
	for _, o := range optionsOf(d) {
		ids = append(ids, nameHash(0, o.Name))
	}
	if t, ok := d.(*Table); ok && t.ShortLived() {
		ids = append(ids, nameHash(0, GCTTLOption))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// optionsOf returns the storage parameters of a table, or the settings of a database.
func optionsOf(d Descriptor) []Param {
	switch d := d.(type) {
	case *Table:
		return d.Options
	case *Database:
		return d.Settings
	}
	return nil
}

// reindex replaces the entries of the descriptor old by those of now. Either may be nil.
func (e *SnapshotEdit) reindex(old, now Descriptor) {
	if now != nil {
		now.Head().local.indexed = slices.Clone(indexKeys(now))
	}
	differing := func(d, other Descriptor, change func(reference) (reference, bool)) {
		if d == nil {
			return
		}
		var kept []ID
		if other != nil && other.DescKind() == d.DescKind() {
			kept = other.Head().local.indexed
		}
		for _, to := range d.Head().local.indexed {
			if _, ok := slices.BinarySearch(kept, to); !ok {
				change(reference{to, d.DescKind(), d.Head().ID})
			}
		}
	}
	differing(old, now, treesOf(e.s).references.Delete)
	differing(now, old, treesOf(e.s).references.ReplaceOrInsert)
}

var nameSeed = maphash.MakeSeed()

func nameHash(database ID, name string) ID { return ID(maphash.String(nameSeed, name)) ^ database }

// Searchable is a Snapshot or a Collection.
type Searchable interface {
	// appendReferrers appends the IDs of the descriptors of a kind that contain to. The kind 0 stands for all.
	appendReferrers(dst []ID, to ID, kind Kind) []ID
	// anywhere returns a descriptor of any database, or nil.
	anywhere(id ID) Descriptor
}

// Referring returns the descriptors of type D that contain one of the IDs, in the order of their own IDs. A descriptor contains its
// own ID, and those of its parts, database, schema and owner. The ID 0 finds the objects that are in no database. The result may have
// further descriptors, and those of all databases. It omits virtual relations and built-in schemas.
func Referring[D Descriptor](in Searchable, ids ...ID) iter.Seq[D] {
	return func(yield func(D) bool) {
		var found []ID
		for _, id := range ids {
			for _, kind := range kindsOf(reflect.TypeFor[D]()) {
				found = in.appendReferrers(found, id, kind)
			}
		}
		slices.Sort(found)
		for _, id := range slices.Compact(found) {
			if d, ok := in.anywhere(id).(D); ok && !yield(d) {
				return
			}
		}
	}
}

// Named is like Referring, for the objects of a database that have a name, or a part with this name. Columns are not such parts.
func Named[D Descriptor](in Searchable, database ID, name string) iter.Seq[D] {
	return Referring[D](in, nameHash(database, name))
}

// WithOption is like Referring, for the tables and databases that have a storage parameter or a setting with one of the names.
func WithOption(in Searchable, names ...string) iter.Seq[Descriptor] {
	ids := lists.Map(names, func(name string) ID { return nameHash(0, name) })
	return Referring[Descriptor](in, ids...)
}

// TablesHolding returns the tables whose columns or keys may contain values of a type, also inside of other types.
func TablesHolding(c *Collection, oid types.OID) []*Table {
	owner := c.typeOwner(oid)
	if owner == nil {
		return nil
	}
	var tables []*Table
	for _, id := range Holders(c, owner.Head().ID) {
		if t, ok := c.anywhere(id).(*Table); ok {
			tables = append(tables, t)
		}
	}
	slices.SortFunc(tables, func(a, b *Table) int { return cmp.Compare(a.ID, b.ID) })
	return tables
}

// Holders returns owner and the descriptors that may contain one of its types, at any depth.
func Holders(in Searchable, owner ID) []ID {
	return reachable(owner, func(list []ID, id ID) []ID {
		for d := range Referring[Descriptor](in, TypeIDs(in.anywhere(id))...) {
			if holds(d, func(types.OID) bool { return true }) {
				list = append(list, d.Head().ID)
			}
		}
		return list
	})
}

// RoutinesUsing returns id, and the functions and operators that refer to it, directly or through each other.
func RoutinesUsing(in Searchable, id ID) []ID {
	return reachable(id, func(list []ID, id ID) []ID {
		for f := range Referring[*Function](in, id) {
			list = append(list, f.ID)
		}
		for op := range Referring[*Operator](in, id) {
			list = append(list, op.ID)
		}
		return list
	})
}

// UsedByRoutine is the inverse of RoutinesUsing. It returns id and, if that is a function or an operator, all that it refers to, directly or
// through other functions and operators.
func UsedByRoutine(in Searchable, id ID) []ID {
	return reachable(id, func(list []ID, id ID) []ID {
		switch d := in.anywhere(id).(type) {
		case *Function, *Operator:
			return append(list, References(d)...)
		}
		return list
	})
}

// TypeIDs returns the OIDs of the types that a descriptor defines. d may be nil.
func TypeIDs(d Descriptor) (ids []ID) {
	switch d := d.(type) {
	case *Table:
		ids = []ID{d.TypeOID, d.TypeArray}
	case *View:
		ids = []ID{d.TypeOID, d.TypeArray}
	case *Type, *Unreadable:
		ids = slices.Collect(IDs(d))
	}
	return slices.DeleteFunc(ids, func(id ID) bool { return id == 0 })
}

// kindsOf returns the kinds of a type of descriptors, or the kind 0 for an interface.
func kindsOf(t reflect.Type) []Kind {
	if list := kindsByType()[t]; list != nil {
		return list
	}
	return []Kind{0}
}

var kindsByType = sync.OnceValue(func() map[reflect.Type][]Kind {
	m := map[reflect.Type][]Kind{}
	for kind, k := range kinds {
		if k.stored != nil {
			m[reflect.PointerTo(k.stored)] = append(m[reflect.PointerTo(k.stored)], kind)
		}
	}
	return m
})

func (s *Snapshot) anywhere(id ID) Descriptor { return s.ByID(id) }

func (s *Snapshot) appendReferrers(dst []ID, to ID, kind Kind) []ID {
	before := len(dst)
	treesOf(s).references.AscendGreaterOrEqual(reference{to: to, kind: kind}, func(r reference) bool {
		found := r.to == to && (kind == 0 || r.kind == kind)
		if found {
			dst = append(dst, r.from)
		}
		return found
	})
	s.visits.Add(int64(len(dst) - before))
	return dst
}

func (c *Collection) appendReferrers(dst []ID, to ID, kind Kind) []ID {
	switch kind {
	case 0, KindTable, KindView, KindSequence, KindSchema, KindRole, KindDatabase: // the revisions cover all changes of other kinds
		readsOf(c).noteSearch()
	}
	return append(c.snapshot().appendReferrers(dst, to, kind), c.referrers[to]...)
}
