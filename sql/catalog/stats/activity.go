package stats

import (
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
)

// Activity contains the number of operations on a table by transactions of this node, since the node started. All fields may be
// read at any time.
type Activity struct {
	// These are the numbers of written rows. They include rolled back rows, as in PostgreSQL.
	Inserted, Updated, Deleted atomic.Int64
	// changed is the number of committed changes. grown is the number of committed inserts minus deletes.
	changed, grown atomic.Int64
	// Analyses is the number of times that ANALYZE has collected statistics of the table. AutoAnalyses is the number of
	// collections in the background. Analyzed and AutoAnalyzed are the times of the last ones, in microseconds since 2000-01-01
	// UTC. 0 means never.
	Analyses, AutoAnalyses, Analyzed, AutoAnalyzed atomic.Int64
	// Vacuums and Vacuumed are like Analyses and Analyzed for VACUUM.
	Vacuums, Vacuumed atomic.Int64
}

// ScanActivity contains the number of scans of an index by this node, since the node started.
type ScanActivity struct {
	// Scans is the number of scans of a part of the index, and Full that of complete scans. Scans of a whole table count for its
	// primary index.
	Scans, Full atomic.Int64
	// Rows and FullRows are the numbers of rows that these scans have read.
	Rows, FullRows atomic.Int64
}

// Index identifies an index of a table.
type Index struct {
	Table catalog.ID
	Index uint32
}

// indexShards is the number of shards of the map of indexes. It reduces lock contention between sessions.
const indexShards = 64

type indexShard struct {
	mu sync.RWMutex
	m  map[Index]*ScanActivity
}

// Scans returns the scan activity of an index.
func (c *Cache) Scans(x Index) *ScanActivity {
	s := &c.indexes[(uint32(x.Table)+x.Index)%indexShards]
	s.mu.RLock()
	a := s.m[x]
	s.mu.RUnlock()
	if a != nil {
		return a
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if a = s.m[x]; a == nil {
		if s.m == nil {
			s.m = map[Index]*ScanActivity{}
		}
		a = new(ScanActivity)
		s.m[x] = a
	}
	return a
}

// DatabaseActivity contains the activity of this node's sessions in a database, since the node started.
type DatabaseActivity struct {
	Sessions, Commits, Rollbacks, Deadlocks atomic.Int64
	// Returned is the number of rows and index entries that scans have read. Fetched is the number of those found through an
	// index.
	Returned, Fetched, Inserted, Updated, Deleted atomic.Int64
	// Time in microseconds: of sessions, of running statements, and idle in transactions.
	SessionTime, ActiveTime, IdleInTxnTime atomic.Int64
}

// Database returns the activity of a database. It always returns the same object for a database.
func (c *Cache) Database(id catalog.ID) *DatabaseActivity {
	d, known := c.databases.LoadOrStore(id, new(DatabaseActivity))
	if !known {
		c.added.Add(1)
	}
	return d.(*DatabaseActivity)
}

// Changes counts the rows that a transaction has read and written, by table. The zero value is ready to use. Only one goroutine
// may use it at a time. A nil Changes counts nothing.
type Changes struct {
	tables []tableChanges
	scans  []scans
	// Work grows by one for each row that is read, and by seekWork for each scan. Only its differences have a meaning.
	Work int64
}

// seekWork is the number of rows that a scan can read in the time of its start.
const seekWork = 20

// scans contains the scans of one index.
type scans struct {
	Index
	full        bool
	count, rows int64
}

type tableChanges struct {
	id                         catalog.ID
	inserted, updated, deleted int64
	// emptied is true if the transaction has replaced the data of the table. discarded is the part of inserted - deleted that this
	// or a rollback to a savepoint has undone.
	emptied   bool
	discarded int64
}

func (t *tableChanges) growth() int64 { return t.inserted - t.deleted - t.discarded }

// ChangesMark is the state of Changes at a savepoint.
type ChangesMark []tableChanges

// MemoryBytes returns the size of the mark, which grows with the number of written tables.
func (m ChangesMark) MemoryBytes() int64 { return int64(cap(m)) * int64(unsafe.Sizeof(tableChanges{})) }

// Mark returns the argument for RollbackTo.
func (c *Changes) Mark() ChangesMark { return slices.Clone(c.tables) }

// RollbackTo restores the sizes of the tables. The undone rows still count as inserted, updated or deleted, as in PostgreSQL.
func (c *Changes) RollbackTo(mark ChangesMark) {
	for i := range c.tables {
		t, was := &c.tables[i], tableChanges{}
		if i < len(mark) {
			was = mark[i]
		}
		t.emptied, t.discarded = was.emptied, t.inserted-t.deleted-was.growth()
	}
}

func (c *Changes) of(id catalog.ID) *tableChanges {
	// Successive rows usually belong to the same table.
	for i := len(c.tables) - 1; i >= 0; i-- {
		if c.tables[i].id == id {
			return &c.tables[i]
		}
	}
	c.tables = append(c.tables, tableChanges{id: id})
	return &c.tables[len(c.tables)-1]
}

// Insert counts an inserted row.
func (c *Changes) Insert(id catalog.ID) { c.of(id).inserted++ }

// Update counts an updated row.
func (c *Changes) Update(id catalog.ID) { c.of(id).updated++ }

// Delete counts a deleted row.
func (c *Changes) Delete(id catalog.ID) { c.of(id).deleted++ }

// Empty notes that all rows of a table are removed at once. They do not count as deleted rows, as in PostgreSQL.
func (c *Changes) Empty(id catalog.ID) {
	t := c.of(id)
	t.emptied, t.discarded = true, t.inserted-t.deleted
}

// Scan counts scans of an index and the rows that they have read. full means that they were scans of the complete index.
func (c *Changes) Scan(x Index, full bool, count, rows int64) {
	c.Work += seekWork*count + rows
	for i := len(c.scans) - 1; i >= 0; i-- {
		if s := &c.scans[i]; s.Index == x && s.full == full {
			s.count += count
			s.rows += rows
			return
		}
	}
	c.scans = append(c.scans, scans{x, full, count, rows})
}

// Add adds the counts of a statement that another node has run.
func (c *Changes) Add(other *Changes) {
	for _, s := range other.scans {
		c.Scan(s.Index, s.full, s.count, s.rows)
	}
	for _, o := range other.tables {
		t := c.of(o.id)
		t.inserted, t.updated, t.deleted = t.inserted+o.inserted, t.updated+o.updated, t.deleted+o.deleted
	}
}

// Reset forgets all counts.
func (c *Changes) Reset() { c.tables, c.scans = c.tables[:0], c.scans[:0] }

// Code encodes or decodes the counts that Add uses.
func (c *Changes) Code(w *kv.Coder) {
	for i := range kv.CodeList(w, &c.scans) {
		s := &c.scans[i]
		kv.CodeInts(w, (*uint32)(&s.Table), &s.Index.Index)
		kv.CodeInts(w, &s.count, &s.rows)
		w.Bools(&s.full)
	}
	for i := range kv.CodeList(w, &c.tables) {
		t := &c.tables[i]
		kv.CodeInts(w, &t.id)
		kv.CodeInts(w, &t.inserted, &t.updated, &t.deleted)
	}
}

// recordScans adds the scans to the activity of the indexes.
func (c *Cache) recordScans(changes *Changes, db *DatabaseActivity) {
	for i := range changes.scans {
		s := &changes.scans[i]
		a := c.Scans(s.Index)
		db.Returned.Add(s.rows)
		if s.full {
			a.Full.Add(s.count)
			a.FullRows.Add(s.rows)
			continue
		}
		a.Scans.Add(s.count)
		a.Rows.Add(s.rows)
		db.Fetched.Add(s.rows)
	}
	changes.scans = changes.scans[:0]
}

// Record adds the changes of a finished transaction to the activity of the tables and the database, and resets changes. If a
// table has changed enough, it signals Awake.
func (c *Cache) Record(changes *Changes, committed bool, db *DatabaseActivity) {
	c.recordScans(changes, db)
	for i := range changes.tables {
		t := &changes.tables[i]
		e := c.entry(t.id)
		e.Inserted.Add(t.inserted)
		e.Updated.Add(t.updated)
		e.Deleted.Add(t.deleted)
		db.Inserted.Add(t.inserted)
		db.Updated.Add(t.updated)
		db.Deleted.Add(t.deleted)
		if !committed {
			continue
		}
		var removed int64
		if t.emptied {
			_, removed = e.rows()
		}
		e.changed.Add(t.inserted + t.updated + t.deleted + removed)
		if grown := t.growth() - removed; grown != 0 {
			e.grown.Add(grown)
			c.resized(e)
		}
		if e.stale() {
			c.wake(t.id, e)
		}
	}
	changes.tables = changes.tables[:0]
}
