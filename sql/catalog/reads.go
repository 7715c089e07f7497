package catalog

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/types"
)

// Reads records what a plan has read from the committed catalog, so that the plan survives changes of other objects.
//
// Tables, views and sequences change often, so Reads has each one that was looked up. All other objects count as one for each
// database, which has a revision. The planner can therefore find and cache functions, types and privileges in any way.
//
// The methods that record accept a nil Reads. Once the recording has ended, a Reads is safe for concurrent use.
type Reads struct {
	database, temp ID
	revisions      [3]uint64
	// descriptors, names and owners have the results of look-ups, including those that have found nothing.
	descriptors map[ID]Descriptor
	names       map[nameKey]nameTarget
	owners      map[ID]Descriptor
	// objects is the result of CountObjects, or 0 if the plan has not asked.
	objects int
	// dependsOnAll is set after a search, and if a look-up has had two results. Any change may then matter.
	dependsOnAll bool
}

// RecordReads makes c and the results of its WithPath, including earlier ones, record their reads until stop is called.
func RecordReads(c *Collection) (r *Reads, stop func()) {
	r = &Reads{
		database: c.Path.Database, temp: c.Path.TempSchema, revisions: c.snapshot().revisionsOf(c.Path.Database, c.Path.TempSchema),
		descriptors: map[ID]Descriptor{}, names: map[nameKey]nameTarget{}, owners: map[ID]Descriptor{},
	}
	root := rootOf(c)
	outer := root.reads
	root.reads = r
	return r, func() { root.reads = outer }
}

// rootOf returns the collection of which c is a copy by WithPath, or c itself.
func rootOf(c *Collection) *Collection { return cmp.Or(c.root, c) }

// readsOf returns the recording that is in effect for c, or nil.
func readsOf(c *Collection) *Reads { return rootOf(c).reads }

// RecordTypes records the definitions of types that were looked up before RecordReads. A type may be nil.
func RecordTypes(c *Collection, ts []*types.T) {
	for _, t := range ts {
		if t != nil {
			t.ContainsFunc(func(part *types.T) bool {
				c.TypeByOID(part.OID)
				return false
			})
		}
	}
}

// ValidIn reports whether all reads have the same result in s. It may return false although they do.
func (r *Reads) ValidIn(s *Snapshot) bool {
	name := func(k nameKey) nameTarget {
		t, _ := s.name(k)
		return t
	}
	if n := s.objectsIn(r.database); r.objects > 0 && max(n, r.objects) >= 2*min(n, r.objects) {
		return false
	}
	return !r.dependsOnAll && r.revisions == s.revisionsOf(r.database, r.temp) &&
		sameResults(r.descriptors, s.ByID) && sameResults(r.names, name) && sameResults(r.owners, s.Owner)
}

func sameResults[K, V comparable](recorded map[K]V, read func(K) V) bool {
	for k, v := range recorded {
		if read(k) != v {
			return false
		}
	}
	return true
}

func record[K, V comparable](r *Reads, results map[K]V, k K, v V) {
	if before, ok := results[k]; ok && before != v {
		r.dependsOnAll = true
	}
	results[k] = v
}

func (r *Reads) noteSearch() {
	if r != nil {
		r.dependsOnAll = true
	}
}

// descriptor, name and owner look something up in s, and record the result.

func (r *Reads) descriptor(s *Snapshot, id ID) Descriptor {
	d := s.ByID(id)
	if r != nil {
		record(r, r.descriptors, id, d)
	}
	return d
}

func (r *Reads) name(s *Snapshot, k nameKey) (nameTarget, bool) {
	t, ok := s.name(k)
	if r != nil {
		record(r, r.names, k, t)
	}
	return t, ok
}

func (r *Reads) owner(s *Snapshot, part ID) Descriptor {
	d := s.Owner(part)
	if r != nil {
		record(r, r.owners, part, d)
	}
	return d
}
