package catalog

import (
	"cmp"

	"github.com/spanlite/spanlite/kv/hlc"
)

// revision summarises the changes of the objects in one database. The objects in no database have that of the ID 0. Private
// objects have that of their schema instead, so they do not end the plans of other sessions.
type revision struct {
	database ID
	// number counts the changes that Reads does not record separately.
	number uint64
	// objects is the number of descriptors.
	objects int
	// versions is the sum of versionHash over the descriptors.
	versions uint64
	// validFrom belongs to TablesValidFrom. It is zero from a change until Snapshot.Date.
	validFrom hlc.Timestamp
}

// revisionsOf returns the numbers of a database, of the objects in none, and of a temporary schema.
func (s *Snapshot) revisionsOf(database, temp ID) [3]uint64 {
	private, _ := treesOf(s).revisions.Get(revision{database: temp})
	own, _ := treesOf(s).revisions.Get(revision{database: database})
	shared, _ := treesOf(s).revisions.Get(revision{})
	return [3]uint64{own.number, shared.number, private.number}
}

// CountObjects returns the number of descriptors in the session's database, for estimates. Plans that have used it end when the number
// has doubled or halved.
func CountObjects(c *Collection) int {
	n := c.snapshot().objectsIn(c.Path.Database)
	if r := readsOf(c); r != nil {
		r.objects = n
	}
	return n
}

//go:noinline
func (s *Snapshot) objectsIn(database ID) int {
	r, _ := treesOf(s).revisions.Get(revision{database: database})
	return r.objects
}

// DatabaseMemoryBytes estimates the part of MemoryBytes that belongs to one database and to the objects in none.
func (s *Snapshot) DatabaseMemoryBytes(database ID) int64 {
	own, _ := treesOf(s).revisions.Get(revision{database: database})
	shared, _ := treesOf(s).revisions.Get(revision{})
	return s.MemoryBytes() * int64(own.objects+shared.objects) / int64(max(s.Len(), 1))
}

// Fingerprint is a hash of the versions of all objects that a database can use. It is equal on nodes that have adopted the same changes.
func (s *Snapshot) Fingerprint(database ID) uint64 {
	own, _ := treesOf(s).revisions.Get(revision{database: database})
	shared, _ := treesOf(s).revisions.Get(revision{})
	return own.versions + shared.versions
}

// versionHash applies the finalizer of SplitMix64 to the ID and the version of d, which may be nil.
func versionHash(d Descriptor) uint64 {
	if d == nil {
		return 0
	}
	x := uint64(d.Head().ID)<<32 | uint64(d.Head().Version)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// revise notes the change of an object. A new object has was == nil, and a dropped one has is == nil.
func (e *SnapshotEdit) revise(was, is Descriptor) {
	d, growth := is, 0
	if was == nil {
		growth = 1
	} else if is == nil {
		d, growth = was, -1
	}
	database, endsAllPlans := d.Head().Database, true
	// Reads records the look-ups of relations, of temporary schemas and of missing roles. So their changes need not end other plans.
	switch d := d.(type) {
	case *Table, *View, *Sequence:
		endsAllPlans = false
	case *Role:
		endsAllPlans = growth <= 0
	case *Schema:
		endsAllPlans = !d.Temporary()
	case *Database:
		database = d.ID
	}
	h := d.Head()
	if h.local.private {
		database = cmp.Or(h.Schema, h.ID)
	}
	r, known := treesOf(e.s).revisions.Get(revision{database: database})
	r.database, r.objects, r.versions = database, r.objects+growth, r.versions+versionHash(is)-versionHash(was)
	if database != 0 && r.objects == 0 {
		treesOf(e.s).revisions.Delete(r)
		if !h.local.private {
			e.s.undatedRevisions = append(e.s.undatedRevisions, database) // for changedBy
		}
		return
	}
	if endsAllPlans && h.local.private {
		e.s.privateChanges++ // the number must not repeat after the revision has been deleted
		r.number = e.s.privateChanges
	} else if endsAllPlans {
		r.number++
	}
	if !known && !h.local.private || r.validFrom != 0 && !e.s.isTemporary(d) && !e.base.isTemporary(d) { // the edit may have removed the schema
		r.validFrom, e.s.undatedRevisions = 0, append(e.s.undatedRevisions, database)
	}
	treesOf(e.s).revisions.ReplaceOrInsert(r)
}

// isTemporary reports whether an object belongs to one session. It then affects no rows that others can read.
func (s *Snapshot) isTemporary(d Descriptor) bool {
	switch d := d.(type) {
	case *Table:
		return d.Temporary()
	case *Schema:
		return d.Temporary()
	}
	sc, ok := s.ByID(d.Head().Schema).(*Schema)
	return ok && sc.Temporary()
}

// TablesValidFrom returns a timestamp at which all tables of a database, except temporary ones, already had their definitions in s.
// Earlier rows may violate their constraints, or be missing from their indexes. The same holds for all other objects, because they
// decide what is in these rows and who may read them. Date must have been called.
func (s *Snapshot) TablesValidFrom(database ID) hlc.Timestamp {
	own, _ := treesOf(s).revisions.Get(revision{database: database})
	shared, _ := treesOf(s).revisions.Get(revision{})
	return max(own.validFrom, shared.validFrom)
}
