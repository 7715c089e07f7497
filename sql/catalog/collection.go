package catalog

import (
	"context"
	"maps"
	"math"
	"reflect"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Collection is the catalog as one transaction sees it: the node's Snapshot plus the transaction's own uncommitted changes. A
// Collection belongs to one session. Except for methods marked otherwise, only one goroutine may use it at a time.
type Collection struct {
	// Running is the schema change whose own expressions are being evaluated, or nil.
	Running *RunningChange

	src Source
	db  DB
	txn Txn

	// Path is the search path for the Resolve and Lookup methods. The session sets it.
	Path SearchPath

	// historical is the catalog snapshot of an AS OF SYSTEM TIME transaction, or of a result of Frozen or Shown.AtSnapshot. Otherwise it is nil.
	historical *Snapshot
	// partial means that historical lacks the objects of other databases (see AllDatabases).
	partial bool
	// pastRights is set by WithPastRights.
	pastRights bool

	Locks Locks
	Shown Shown

	changeIndex
	ids idBlock
	// changeSets are the open results of WatchChanges.
	changeSets []*ChangeSet
	// growth is the number of bytes by which the changes make the catalog larger.
	growth int
	// reads is nil unless RecordReads is in effect. A result of WithPath uses the field of its root instead (readsOf).
	reads *Reads
	root  *Collection
	// shared are descriptors that must not be dropped until the transaction ends.
	shared sharedLocks
	// reshaped are objects whose row types have changed since the last call of HoldersOfChanged.
	reshaped []ID
	// epoch is Source.Epoch at the start of the transaction.
	epoch uint64
}

// changeIndex has the changes of a transaction. Copies of a Collection share it. Its maps are nil until the first change.
type changeIndex struct {
	changed map[ID]*change
	names   map[nameKey]nameTarget // a zero target means that the name is removed
	parts   map[ID]ID              // OID of a part -> ID of its descriptor; 0 means removed
	// referrers maps IDs to the changed descriptors that contain them, or once did.
	referrers map[ID][]ID
	// byType has the IDs of the changed descriptors of each Go type, including dropped ones.
	byType map[reflect.Type]map[ID]bool
	copies *typeCopies
}

func newChangeIndex() changeIndex {
	return changeIndex{
		changed: map[ID]*change{}, names: map[nameKey]nameTarget{}, parts: map[ID]ID{}, referrers: map[ID][]ID{}, byType: map[reflect.Type]map[ID]bool{},
	}
}

// WithPath returns a copy of c with another search path, for resolving names. The copy is valid until the transaction changes the
// catalog. Call Use and UseAs only on c itself.
func (c *Collection) WithPath(path SearchPath) *Collection {
	return &Collection{
		src: c.src, db: c.db, txn: c.txn, Path: path, historical: c.historical, partial: c.partial,
		changeIndex: c.changeIndex, root: rootOf(c), epoch: c.epoch,
	}
}

// Unrecorded is like WithPath with the path of c, but the copy does not take part in RecordReads. So another goroutine may use it.
func Unrecorded(c *Collection) *Collection {
	d := c.WithPath(c.Path)
	d.root = nil
	return d
}

// Frozen returns a read-only copy of c that does not see later changes, neither those of its transaction nor those of others.
func (c *Collection) Frozen() *Collection {
	d := Unrecorded(c)
	d.historical = c.snapshot()
	d.changeIndex = changeIndex{
		changed: maps.Clone(c.changed), names: maps.Clone(c.names), parts: maps.Clone(c.parts), referrers: maps.Clone(c.referrers),
		byType: maps.Clone(c.byType),
	}
	for id, ch := range c.changed {
		d.changed[id] = new(*ch)
	}
	for typ, ids := range c.byType {
		d.byType[typ] = maps.Clone(ids)
	}
	if c.copies != nil {
		d.copies = new(typeCopies)
	}
	return d
}

// change is a descriptor that the transaction has changed.
type change struct {
	desc Descriptor // nil if dropped
	// orig is the committed descriptor before the transaction, or nil if the transaction created it.
	orig Descriptor
	// names and parts are the result of namesOf when desc was written. The next write removes these, even if desc has changed since.
	names []nameItem
	parts []ID
	// keys is the result of indexKeys at the same time.
	keys []ID
	// after and private are as in Change.
	after   hlc.Timestamp
	private bool
}

// NewCollection returns the catalog for a transaction. txn may be nil for reading only the committed catalog. db is needed only
// for changes.
func NewCollection(src Source, db DB, txn Txn) *Collection {
	c := &Collection{src: src, db: db, txn: txn}
	c.Locks.setHolder(txn)
	c.epoch = src.Epoch()
	return c
}

// NewHistorical returns a read-only catalog as of the read timestamp of txn. It has the objects of one database, and
// those that are in none.
func NewHistorical(ctx context.Context, src Source, txn Txn, database ID) (*Collection, error) {
	s, err := loadDatabase(ctx, txn, src.Snapshot(), database)
	if err != nil {
		return nil, err
	}
	return &Collection{src: src, txn: txn, historical: s, partial: true}, nil
}

// AllDatabases returns a catalog like c that has the objects of all databases. This is c itself, unless it comes from NewHistorical.
func AllDatabases(ctx context.Context, c *Collection) (*Collection, error) {
	if !c.partial || c.historical == nil {
		return c, nil
	}
	s, err := LoadSnapshot(ctx, c.txn)
	if err != nil {
		return nil, err
	}
	all := c.WithPath(c.Path)
	all.historical, all.partial = s, false
	return all, nil
}

// MemoryBytes returns the estimated memory of the committed catalog that c uses.
func (c *Collection) MemoryBytes() int64 { return c.snapshot().MemoryBytes() }

// NewDetached returns a read-only catalog with the descriptors of s, as a session in a database sees it. It has no transaction.
func NewDetached(src Source, s *Snapshot, database ID) *Collection {
	c := &Collection{src: src, historical: s}
	c.Path.Database = database
	return c
}

// RunningChange is a schema change that may call user-defined functions, for example to check the rows against a new constraint. It stores
// its descriptors only afterwards, and would overwrite what these functions have changed. Rows that they write would escape the constraint.
// So they may change only roles and new temporary tables, and must not write the tables of the change.
type RunningChange struct {
	// Tables are the relations that the change has locked so far.
	Tables []ID
}

// CheckUse returns an error if a function must not use a table. It cannot even read a parent with new columns, because the children may
// still have the old ones.
func (r *RunningChange) CheckUse(c *Collection, t *Table, mode UseMode) error {
	if !slices.Contains(r.Tables, t.ID) {
		return nil
	}
	was, existed := c.Original(t.ID).(*Table)
	if mode >= UseWrite || len(t.ChildrenOf()) > 0 && !(existed && RowType(was).SameShape(RowType(t))) {
		return sqlstate.New(sqlstate.ObjectInUse, "cannot use %q because it is being altered in this session", t.Name)
	}
	return nil
}

// Reset reuses c for another transaction. Path stays the same, except for the temporary schema. Release must have been called.
func (c *Collection) Reset(txn Txn) {
	c.txn, c.historical, c.Shown, c.Path.TempSchema = txn, nil, Shown{}, 0
	c.Locks.setHolder(txn)
	c.epoch = c.src.Epoch()
	c.changeIndex, c.reshaped, c.growth = changeIndex{}, nil, 0
	c.shared, c.ids = nil, idBlock{}
}

// Txn returns the transaction.
func (c *Collection) Txn() Txn { return c.txn }

// Source returns the source of the committed catalog.
func (c *Collection) Source() Source { return c.src }

// Generation returns Source.Generation.
func (c *Collection) Generation() uint64 { return c.src.Generation() }

// Private reports whether the transaction sees a different catalog from other transactions. It must then neither use nor share cached plans.
func (c *Collection) Private() bool { return c.HasChanges() || c.Locks.ReadsOutdated() }

// HasChanges reports whether the transaction has changed the catalog.
func (c *Collection) HasChanges() bool { return len(c.changed) > 0 }

func (c *Collection) snapshot() *Snapshot {
	if c.historical != nil {
		return c.historical
	}
	return c.src.Snapshot()
}

// Use calls UseAs with the mode UseRead for all tables.
func (c *Collection) Use(ctx context.Context, tables ...*Table) (bool, error) {
	return c.UseAs(ctx, nil, tables)
}

// UseAs registers the transaction as a user of table versions until Release. modes contains the mode for each table.
//
// It returns false if the transaction begins or strengthens a use, and one of the tables is not the current version. The caller
// must then resolve names and plan again. So a write that has waited for a schema change, or begins after it, uses the new
// version. UseAs waits while another transaction has a conflicting table lock. A table that the transaction has not used before
// costs two atomic operations.
//
// A migration may lock a table and then replace a view of it. A reader that held the view while it waited for the table would deadlock with
// the migration, as it does in PostgreSQL. So UseAs releases the views that this call has registered before it waits, and registers them again
// afterwards. It then holds the table, so a second migration can still deadlock with it.
//
// If the data of a version are newer than the transaction's snapshot (Table.ValidFrom), UseAs moves the snapshot forward. If that
// is impossible, the error is a *kv.RetryError.
func (c *Collection) UseAs(ctx context.Context, modes []UseMode, tables []*Table) (bool, error) {
	if c.historical != nil {
		if slices.ContainsFunc(tables, func(t *Table) bool { return !t.InRanges() }) {
			return false, sqlstate.New(sqlstate.FeatureNotSupported, "temporary tables have no history")
		}
		return true, nil
	}
	began, earlier := false, len(c.Locks.used)
	for i, t := range tables {
		mode := UseRead
		if modes != nil {
			mode = modes[i]
		}
		if mode > UseDefinition && c.OtherTemp(t) {
			return false, ErrOtherTemp()
		}
		if c.Running != nil {
			if err := c.Running.CheckUse(c, t, mode); err != nil {
				return false, err
			}
		}
		read := t
		if t = t.original(); mode > UseRead {
			read = t
		}
		if ch := c.changed[t.ID]; ch != nil && ch.desc == Descriptor(t) {
			if mode == UseWrite && !slices.Contains(c.Locks.written, t.ID) {
				c.Locks.written = append(c.Locks.written, t.ID)
			}
		} else if before, used := c.Locks.use(t); !used || mode > before {
			if ch != nil || t.rt == nil {
				return false, nil
			}
			released := began && !t.Admits(&c.Locks, mode) && c.Locks.endStandIns(earlier)
			if ok, err := c.Locks.begin(ctx, t, mode); !ok || err != nil {
				return false, err
			}
			if released {
				return c.UseAs(ctx, modes, tables)
			}
			began = true
		}
		if mode > UseDefinition && c.txn != nil && read.ReadableFrom() != 0 {
			if err := c.catchUp(ctx, read.ReadableFrom()); err != nil {
				return false, err
			}
		}
	}
	// The change that a use has waited for may also have replaced a table that the transaction had already, such as the parent of a
	// partition.
	return !began || !slices.ContainsFunc(tables, (*Table).Superseded), nil
}

// ErrBeingChanged returns the error of a statement that gives up, because schema changes have outdated each of its attempts.
func ErrBeingChanged() error {
	return sqlstate.New(sqlstate.ObjectInUse, "a table of the statement is being changed")
}

// UseRelation is like UseAs for the current version of a table, view or sequence. It does nothing for other objects.
func (c *Collection) UseRelation(ctx context.Context, id ID, mode UseMode) error {
	for {
		t := Lockable(c.ByID(id))
		if t == nil || c.txn == nil {
			return nil
		}
		if ok, err := c.UseAs(ctx, []UseMode{mode}, []*Table{c.Locks.AsFirstRead(t)}); ok || err != nil {
			return err
		}
	}
}

// UseForCheck registers the transaction as a locker of rows, for the check of a foreign key. It returns the version that the check must
// read: t, or the current version if the transaction cannot use t. The result is nil if the table has been dropped.
//
// Below SERIALIZABLE, checks read the newest rows. UseForCheck then leaves the snapshot as it is.
func (c *Collection) UseForCheck(ctx context.Context, t *Table) (*Table, error) {
	if ch := c.changed[t.ID]; ch != nil {
		own, _ := ch.desc.(*Table)
		return own, nil
	}
	for ; t != nil; t = c.Table(t.ID) {
		t = t.original()
		if mode, _ := c.Locks.use(t); mode < UseLock {
			if ok, err := c.Locks.begin(ctx, t, UseLock); err != nil {
				return nil, err
			} else if !ok {
				continue
			}
		}
		if t.ValidFrom != 0 && c.Locks.meta().Isolation == kv.Serializable {
			return t, c.catchUp(ctx, t.ReadableFrom())
		}
		break
	}
	return t, nil
}

// catchUp moves the transaction's snapshot to ts or later.
func (c *Collection) catchUp(ctx context.Context, ts hlc.Timestamp) error {
	if c.txn.ReadTimestamp() >= ts {
		return nil
	}
	if err := c.txn.Control().Advance(ctx); err != nil {
		return err
	}
	if c.txn.ReadTimestamp() < ts {
		return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: ts}
	}
	return nil
}

// Check returns an error if the transaction must not commit, because the node had no catalog lease at some time since the
// transaction began. Other nodes may have changed the transaction's tables in the meantime. The error is a *kv.RetryError.
func (c *Collection) Check() error {
	if c.historical == nil && c.src.Epoch() != c.epoch {
		return &kv.RetryError{Reason: kv.RetryLockLost}
	}
	return nil
}

// CommitNotBefore calls Txn.CommitNotBefore. If c has no transaction, the next one begins after ts anyway.
func (c *Collection) CommitNotBefore(ts hlc.Timestamp) {
	if c.txn != nil {
		c.txn.CommitNotBefore(ts)
	}
}

// MayCommitInPast reports whether the transaction is SERIALIZABLE. If others change the rows that it has read, it must commit below
// these changes or fail. So its numbers should be backdated (DB.Increment).
func (c *Collection) MayCommitInPast() bool { return ControlOf(c.txn).Isolation() == kv.Serializable }

// CommitAfterDefinitions keeps the commit of the transaction above all definitions that it can have used. It is called after the
// last statement.
//
// Statements use the newest catalog, whatever their snapshot is, and they do not read it through the transaction. Without this
// rule, a copy or a stream of the past could have rows that were written for a later definition. All objects of the database
// count, because rows also depend on types, functions and the absence of other objects.
func (c *Collection) CommitAfterDefinitions() {
	switch s := c.src.Snapshot(); {
	case s.changedBy <= c.txn.ReadTimestamp(): // the usual case
	case c.Path.Database == 0: // background work
		c.txn.CommitNotBefore(s.changedBy)
	default:
		c.txn.CommitNotBefore(s.TablesValidFrom(c.Path.Database))
	}
}

// AdoptLease moves the transaction to the node's present catalog lease. It does nothing if the transaction has used a table or changed
// an object.
func AdoptLease(c *Collection) {
	if len(c.Locks.used)+len(c.Locks.locks) == 0 && !c.HasChanges() {
		c.epoch = c.src.Epoch()
	}
}

// ByID returns the descriptor with the ID as the transaction sees it, or nil. It also finds virtual relations. Users can enter
// IDs as numbers or regclass values, so ByID does not find objects of databases other than Path.Database.
func (c *Collection) ByID(id ID) Descriptor {
	d := c.anywhere(id)
	if d == nil || !c.present(d) {
		return nil
	}
	return d
}

// present reports whether an object is in the session's database or in no database. Background work has no database and sees all
// objects.
func (c *Collection) present(d Descriptor) bool {
	db := d.Head().Database
	return db == 0 || db == c.Path.Database || c.Path.Database == 0
}

// anywhere is like ByID, but finds objects of all databases.
func (c *Collection) anywhere(id ID) Descriptor {
	if id == 0 { // frequent, because it is the result of a name that was not found
		return nil
	}
	if ch, ok := c.changed[id]; ok {
		return c.copies.of(c, ch.desc)
	}
	if d := readsOf(c).descriptor(c.snapshot(), id); d != nil && !c.Path.hides(d) {
		return c.copies.of(c, d)
	}
	if d := builtinSchema(id); d != nil {
		return d
	}
	if r := predefinedRole(func(r *Role) bool { return r.ID == id }); r != nil {
		return r
	}
	if v, ok := c.src.Virtual().RelationByID(id); ok {
		return v
	}
	return nil
}

// Table returns the table with the ID, or nil.
func (c *Collection) Table(id ID) *Table {
	t, _ := c.ByID(id).(*Table)
	return t
}

// Owner returns the descriptor that contains the part with the OID, or nil. A part is an index, constraint, row type, array type
// or default. Like ByID, it does not find objects of other databases.
func (c *Collection) Owner(part ID) Descriptor {
	d := c.ownerAnywhere(part)
	if d == nil || !c.present(d) {
		return nil
	}
	return d
}

func (c *Collection) ownerAnywhere(part ID) Descriptor {
	if id, ok := c.parts[part]; ok {
		if id == 0 {
			return nil
		}
		return c.anywhere(id)
	}
	if d := readsOf(c).owner(c.snapshot(), part); d != nil {
		return c.anywhere(d.Head().ID)
	}
	return nil
}

// All calls yield for every descriptor that the transaction sees, in all databases, in order of ID. It omits virtual relations
// and the schemas pg_catalog and information_schema. Its cost grows with the cluster, so statements should use Referring.
func (c *Collection) All(yield func(Descriptor) bool) {
	readsOf(c).noteSearch()
	ids := slices.Sorted(maps.Keys(c.changed))
	// flush yields the changed descriptors with IDs up to last.
	flush := func(last ID) bool {
		for ; len(ids) > 0 && ids[0] <= last; ids = ids[1:] {
			if d := c.changed[ids[0]].desc; d != nil && !yield(d) {
				return false
			}
		}
		return true
	}
	for d := range c.snapshot().withPrivate {
		if id := d.Head().ID; !flush(id) || c.changed[id] == nil && !c.Path.hides(d) && !yield(d) {
			return
		}
	}
	flush(math.MaxUint32)
}

// Release calls c.Locks.Release.
func (c *Collection) Release() { c.Locks.Release() }
