package stats

import (
	"context"
	"encoding/binary"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/heaplimit"
)

// Cache contains the statistics of a node's tables for the planner, and the activity that makes them outdated. Look-ups never
// wait: until the stored statistics of a table are loaded, Cache has none for it. Cache is safe for concurrent use.
type Cache struct {
	tables    sync.Map // catalog.ID -> *entry
	databases sync.Map // catalog.ID -> *DatabaseActivity
	indexes   [indexShards]indexShard
	// generation changes when new plans may be better than cached ones.
	generation atomic.Uint64
	// added counts the tables and databases that were added since the last sweep.
	added atomic.Int64

	mu sync.Mutex
	// due are the tables whose statistics must be loaded or collected. It is protected by mu.
	due map[catalog.ID]struct{}
	// awake contains an element if due is not empty.
	awake chan struct{}
}

// entry contains the statistics and activity of one table.
type entry struct {
	Activity
	collected atomic.Pointer[collection]
	// loaded means that the stored statistics, if any, have been read.
	loaded atomic.Bool
	// planned is the number of rows for which the current plans were made.
	planned atomic.Int64
	// invalidated is the last generation that this table has begun.
	invalidated atomic.Uint64
	// waiting means that the table is in due.
	waiting atomic.Bool

	// mu orders Put, Unload and setLoaded.
	mu sync.Mutex
	// unloaded has the time and the mark of the statistics that Unload has freed, or is nil.
	unloaded *collection
}

// setLoaded notes that the table has no stored statistics, unless it has had some.
func (e *entry) setLoaded() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.unloaded == nil {
		e.loaded.Store(true)
	}
}

// collection contains the statistics of a table, and the values that its change counters had before the table was read. The
// counters never decrease. So the statistics are correct even if ANALYZE and the background job read the table concurrently,
// whichever finishes first.
type collection struct {
	*Table
	until Mark
}

// since returns the current statistics, or nil if there are none. It also returns the number of changed rows and the growth of
// the table since these were collected.
func (e *entry) since() (t *Table, changed, grown int64) {
	changed, grown = e.changed.Load(), e.grown.Load()
	if c := e.collected.Load(); c != nil {
		return c.Table, changed - c.until.changed, grown - c.until.grown
	}
	return nil, changed, grown
}

// NewCache returns an empty cache.
func NewCache() *Cache {
	return &Cache{due: map[catalog.ID]struct{}{}, awake: make(chan struct{}, 1)}
}

func (c *Cache) entry(id catalog.ID) *entry {
	e, ok := c.tables.Load(id)
	if !ok {
		e, _ = c.tables.LoadOrStore(id, &entry{})
		c.added.Add(1)
	}
	return e.(*entry)
}

// knownRows is the growth in rows at which the size of a table without statistics is estimated from the writes to it. For fewer
// rows, the planner's default for unknown tables is safer, like PostgreSQL's assumption of ten pages.
const knownRows = 1000

// Table returns the statistics of a table, or nil if there are none. If the size of the table has doubled or halved since they
// were collected, they contain the current number of rows.
func (c *Cache) Table(id catalog.ID) *Table {
	if c == nil {
		return nil
	}
	e := c.entry(id)
	t, rows := e.rows()
	switch {
	case t == nil && rows <= knownRows:
		return nil
	case t == nil:
		return &Table{ID: id, Rows: float64(rows)}
	case differs(rows, int64(t.Rows)):
		now := *t
		now.Rows = float64(rows)
		return &now
	}
	return t
}

// NewShare returns the fraction of a table's rows by which this node has grown it since its statistics were collected.
func (c *Cache) NewShare(id catalog.ID) float64 {
	if c == nil {
		return 0
	}
	e := c.entry(id)
	t := e.collected.Load()
	if t == nil {
		return 0
	}
	grown := float64(e.grown.Load() - t.until.grown - t.until.uncommitted)
	if grown <= 0 {
		return 0
	}
	return grown / (t.Rows + grown)
}

// rows estimates the current number of rows. t contains the statistics, or is nil.
func (e *entry) rows() (t *Table, rows int64) {
	t, _, rows = e.since()
	if t != nil {
		rows += int64(t.Rows)
	}
	return t, max(rows, 0)
}

// differs reports whether two numbers of rows differ so much that another plan may be better.
func differs(rows, from int64) bool { return rows > 2*from || 2*rows < from }

// resized increments the generation if the table's size differs much from the size for which plans were made.
func (c *Cache) resized(e *entry) {
	_, rows := e.rows()
	planned := e.planned.Load()
	if differs(max(rows, knownRows), max(planned, knownRows)) && e.planned.CompareAndSwap(planned, rows) {
		c.invalidate(e)
	}
}

// Correct sets the number of rows of a table. The difference from the estimate counts as changed rows.
func (c *Cache) Correct(id catalog.ID, rows int64) {
	e := c.entry(id)
	_, estimate := e.rows()
	e.grown.Add(rows - estimate)
	e.changed.Add(max(rows-estimate, estimate-rows))
	if c.resized(e); e.stale() {
		c.wake(id, e)
	}
}

// Generation returns a counter that changes when new plans may be better than cached ones. The call is one atomic load.
func (c *Cache) Generation() uint64 { return c.generation.Load() }

// invalidate begins a generation in which the plans of a table are outdated.
func (c *Cache) invalidate(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.invalidated.Store(c.generation.Load() + 1) // first, so that everybody who sees the generation sees this
	c.generation.Add(1)
}

// ChangedAfter reports whether new plans for a table may be better than those of a generation.
func (c *Cache) ChangedAfter(id catalog.ID, generation uint64) bool {
	return c.entry(id).invalidated.Load() > generation
}

// Activity returns the activity of a table.
func (c *Cache) Activity(id catalog.ID) *Activity { return &c.entry(id).Activity }

// Collected returns the time at which the statistics of a table were collected, in microseconds since 2000-01-01 UTC. 0 means
// never. resized means that the size of the table has doubled or halved since.
func (c *Cache) Collected(id catalog.ID) (at int64, resized bool) {
	t, rows := c.entry(id).rows()
	if t == nil {
		return 0, false
	}
	return t.CollectedAt, differs(rows, int64(t.Rows))
}

// Mark contains the values of the change counters at some time.
type Mark struct {
	changed, grown int64
	// uncommitted is the growth that the reader has seen, although the counters do not have it yet.
	uncommitted int64
}

// Mark returns the current change counters. Call it before reading the table, and pass the result to Put.
func (c *Cache) Mark(id catalog.ID) Mark {
	e := c.entry(id)
	return Mark{changed: e.changed.Load(), grown: e.grown.Load()}
}

// Including returns the mark for a read by a transaction with these changes. It sees its own rows, which the counters get only when
// it commits.
func (m Mark) Including(own *Changes, id catalog.ID) Mark {
	for _, t := range own.tables {
		if t.id == id {
			m.uncommitted = t.inserted - t.deleted
		}
	}
	return m
}

// Put replaces the statistics of a table by t, which includes the changes up to m.
func (c *Cache) Put(t *Table, m Mark) {
	e := c.entry(t.ID)
	e.mu.Lock()
	defer e.mu.Unlock()
	defer e.loaded.Store(true)
	if old := e.collected.Load(); old != nil && old.CollectedAt >= t.CollectedAt {
		return
	}
	if e.unloaded != nil && e.unloaded.CollectedAt == t.CollectedAt {
		m = e.unloaded.until // the changes since then still count
	}
	e.unloaded = nil
	e.collected.Store(&collection{t, m})
	e.planned.Store(int64(t.Rows))
	c.invalidate(e)
}

// Loaded reports whether the stored statistics of a table have been read.
func (c *Cache) Loaded(id catalog.ID) bool { return c.entry(id).loaded.Load() }

// Postpone adds a table to the list that Due returns, so that its statistics are loaded later. Until then, they count as loaded.
func (c *Cache) Postpone(id catalog.ID) {
	e := c.entry(id)
	e.loaded.Store(true)
	c.wake(id, e)
}

// Forget removes the statistics and activity of a table.
func (c *Cache) Forget(id catalog.ID) {
	c.tables.Delete(id)
	c.forgetScans(func(table catalog.ID) bool { return table == id })
}

// Unload frees the statistics of all tables, and keeps their activity. Each table's statistics are loaded again when it is next used.
func (c *Cache) Unload() {
	for _, v := range c.tables.Range {
		e := v.(*entry)
		e.mu.Lock()
		if old := e.collected.Swap(nil); old != nil {
			e.unloaded = &collection{&Table{CollectedAt: old.CollectedAt}, old.until}
			e.loaded.Store(false)
		}
		e.mu.Unlock()
	}
}

// forgetScans removes the scan activity of the tables for which dropped returns true.
func (c *Cache) forgetScans(dropped func(catalog.ID) bool) {
	for i := range c.indexes {
		s := &c.indexes[i]
		s.mu.Lock()
		maps.DeleteFunc(s.m, func(x Index, _ *ScanActivity) bool { return dropped(x.Table) })
		s.mu.Unlock()
	}
}

// sweepMin is the number of new entries below which Sweep does nothing.
const sweepMin = 256

// Sweep forgets the tables and databases that a catalog lacks. It works only if many were added since the last time. So its cost is
// small, and a table whose transaction is still open rarely loses its statistics.
func (c *Cache) Sweep(snapshot *catalog.Snapshot) {
	if c.added.Load() < int64(sweepMin+snapshot.Len()) {
		return
	}
	c.added.Store(0)
	for _, m := range []*sync.Map{&c.tables, &c.databases} {
		for id := range m.Range {
			if snapshot.ByID(id.(catalog.ID)) == nil {
				m.Delete(id)
			}
		}
	}
	c.forgetScans(func(id catalog.ID) bool { return snapshot.ByID(id) == nil })
}

// Cached calls f for every table in the cache.
func (c *Cache) Cached(f func(id catalog.ID)) {
	c.tables.Range(func(id, _ any) bool { f(id.(catalog.ID)); return true })
}

// These are the defaults of PostgreSQL's autovacuum_analyze_threshold and autovacuum_analyze_scale_factor.
const (
	changedMin   = 50
	changedShare = 0.1
)

// stale reports whether enough rows have changed to collect new statistics.
func (e *entry) stale() bool {
	t, changed, _ := e.since()
	due := int64(changedMin)
	if t != nil {
		due += int64(changedShare * t.Rows)
	}
	return changed >= due
}

// Stale reports whether enough rows of a table have changed on this node to collect new statistics.
func (c *Cache) Stale(id catalog.ID) bool { return c.entry(id).stale() }

func (c *Cache) wake(id catalog.ID, e *entry) {
	if e.waiting.Swap(true) {
		return
	}
	c.mu.Lock()
	c.due[id] = struct{}{}
	c.mu.Unlock()
	select {
	case c.awake <- struct{}{}:
	default:
	}
}

// Awake returns a channel that receives a value when Due has something to return.
func (c *Cache) Awake() <-chan struct{} { return c.awake }

// Due returns the tables that were postponed or have changed enough for new statistics. Afterwards, the list of these tables is
// empty.
func (c *Cache) Due() []catalog.ID {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := make([]catalog.ID, 0, len(c.due))
	for id := range c.due {
		due = append(due, id)
		if e, ok := c.tables.Load(id); ok {
			e.(*entry).waiting.Store(false)
		}
	}
	clear(c.due)
	return due
}

// Key returns the key of a table's stored statistics.
func Key(id catalog.ID) []byte { return catalog.SystemKey(catalog.SysStatistics, uint64(id)) }

// Save stores the statistics of a table in a transaction.
func Save(ctx context.Context, txn catalog.Txn, table *catalog.Table, t *Table) error {
	return txn.Put(ctx, Key(table.ID), t.Encode(nil, table))
}

// Load reads the stored statistics of a table into the cache. It is not an error if there are none.
func (c *Cache) Load(ctx context.Context, txn catalog.Txn, table *catalog.Table) error {
	b, ok, err := txn.Get(ctx, Key(table.ID), kv.LockNone)
	if err != nil {
		return err
	}
	if ok {
		return c.take(table, b)
	}
	c.entry(table.ID).loaded.Store(true)
	return nil
}

func (c *Cache) take(table *catalog.Table, stored []byte) error {
	t, err := Decode(table, stored)
	if err != nil {
		return err
	}
	c.Put(t, c.Mark(table.ID))
	return nil
}

// LoadAll loads the statistics of all tables in a snapshot. It fails if the heap has no room for them.
func (c *Cache) LoadAll(ctx context.Context, txn catalog.Txn, snapshot *catalog.Snapshot) error {
	err := catalog.ScanAll(ctx, txn, catalog.SystemSpan(catalog.SysStatistics), func(key, value []byte) error {
		id := catalog.ID(binary.BigEndian.Uint64(key[len(key)-8:]))
		if t, ok := snapshot.ByID(id).(*catalog.Table); ok && !c.Loaded(id) {
			if heaplimit.Near() {
				return heaplimit.Err()
			}
			return c.take(t, value)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for d := range snapshot.All {
		if t, ok := d.(*catalog.Table); ok {
			c.entry(t.ID).setLoaded()
		}
	}
	return nil
}

// LoadChanges loads the statistics that have been stored after since, for the tables that are in the cache.
func (c *Cache) LoadChanges(ctx context.Context, txn catalog.ChangeScanner, snapshot *catalog.Snapshot, since hlc.Timestamp) error {
	return catalog.ScanChanges(ctx, txn, catalog.SystemSpan(catalog.SysStatistics), since, func(key, value []byte) error {
		id := catalog.ID(binary.BigEndian.Uint64(key[len(key)-8:]))
		if _, cached := c.tables.Load(id); !cached {
			return nil
		}
		if t, exists := snapshot.ByID(id).(*catalog.Table); exists && value != nil {
			return c.take(t, value)
		}
		c.Forget(id)
		return nil
	})
}
