package catalog

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"reflect"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/heaplimit"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Only the methods in this file change the rows of the catalog. Each descriptor has three kinds of rows: the descriptor, its
// version, and an entry for each of its names. They change together in the user's transaction. A private descriptor has only
// the first (temporary.go).
//
// Locks exclude concurrent changes. Mutable locks the descriptor's row. NameTaken locks the row of a new name.

// descriptorBytesMax is the maximum size of a descriptor. All nodes keep it in memory, and decode it again after each change.
const descriptorBytesMax = 4 << 20

// catalogBytesMax is the maximum total size of the descriptors whose owners are not superusers.
const catalogBytesMax = 256 << 20

// catalogLimit returns catalogBytesMax, or less on a small node. A change of a type can copy all descriptors, so they must fit into
// the heap twice.
func catalogLimit() int { return int(min(catalogBytesMax, heaplimit.Limit()/(2*decodedFactor))) }

// Mutable locks a descriptor until the transaction ends, and returns a modifiable copy of its newest version. It returns nil if
// the object has been dropped. The caller passes the modified copy to Put.
func (c *Collection) Mutable(ctx context.Context, id ID) (Descriptor, error) {
	private := c.Temps().IsPrivate(id)
	c.ids.temporary = private // new parts of a private object get their IDs from TempIDs
	if ch, ok := c.changed[id]; ok {
		if ch.desc == nil {
			return nil, nil
		}
		return Clone(c.copies.of(c, ch.desc)), nil
	}
	if c.txn == nil || c.historical != nil {
		return nil, sqlstate.New(sqlstate.ReadOnlySQLTransaction, "cannot change the catalog in a read-only transaction")
	}
	value, ok, err := c.txn.Get(ctx, c.Temps().rowKey(id), kv.LockUpdate)
	if err == nil && !ok && c.src.Snapshot().ByID(id) != nil {
		err = c.src.Refresh(ctx) // the caller may look for a successor of the object
	}
	if err != nil || !ok {
		return nil, err
	}
	d := decodeOrSalvage(id, value)
	// Callers search the snapshot for dependent objects, so it must be at least as new as the lock. A holder of a shared lock leaves the version
	// as it is, but may have created such an object, for example a table in a schema.
	_, isRelation := d.(Relation)
	if snap := c.src.Snapshot().ByID(id); snap == nil || snap.Head().Version != d.Head().Version {
		err = c.src.Refresh(ctx)
	} else if !isRelation && !private {
		err = c.src.RefreshIfBehind(ctx)
	}
	if err != nil {
		return nil, err
	}
	if u, ok := c.src.Snapshot().ByID(id).(*Unreadable); ok {
		return u, nil // its names are known
	}
	switch d.(type) {
	case *Schema, *Type:
		if private {
			break
		}
		// Prepared transactions do not hold shared locks on the row.
		user, err := PreparedUser(ctx, c.db, id, UseDefinition, 0)
		if err == nil && user != nil {
			if err = AwaitPrepared(ctx, c.db, id, UseDefinition, 0); err == nil {
				err = c.src.Refresh(ctx)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if err := c.resolveTypes(d); err != nil {
		return nil, err
	}
	return d, nil
}

// LockShared prevents a descriptor from being dropped until the transaction ends. Several transactions can do this at the same
// time, for example for the schema of a new table. It reports whether the descriptor exists.
func (c *Collection) LockShared(ctx context.Context, id ID) (bool, error) {
	if ch, ok := c.changed[id]; ok {
		return ch.desc != nil, nil
	}
	if builtinSchema(id) != nil {
		return true, nil
	}
	_, ok, err := c.lockShared(ctx, id)
	return ok, err
}

func (c *Collection) lockShared(ctx context.Context, id ID) (row []byte, ok bool, err error) {
	row, ok, err = c.txn.Get(ctx, c.Temps().rowKey(id), kv.LockShare)
	if ok {
		c.shared.add(id)
	}
	return row, ok, err
}

// sharedLocks has the descriptors that a transaction has locked in shared mode. The value is false if a rollback to a savepoint may have
// released the lock.
type sharedLocks map[ID]bool

func (l *sharedLocks) add(id ID) {
	if *l == nil {
		*l = sharedLocks{}
	}
	(*l)[id] = true
}

// Shared is like LockShared for a stored descriptor. It returns the newest version, or nil if
// the object has been dropped. The catalog snapshot is then at least as new as the lock.
func (c *Collection) Shared(ctx context.Context, id ID) (Descriptor, error) {
	if c.changed[id] != nil {
		return c.anywhere(id), nil
	}
	row, ok, err := c.lockShared(ctx, id)
	if err != nil {
		return nil, err
	}
	if d := c.src.Snapshot().ByID(id); ok && d != nil && d.Head().Version == decodeOrSalvage(id, row).Head().Version {
		return d, nil
	}
	if err := c.src.Refresh(ctx); err != nil || !ok {
		return nil, err
	}
	return c.src.Snapshot().ByID(id), nil
}

// NameTaken is like LockName for the name of a relation or a type in a schema.
func (c *Collection) NameTaken(ctx context.Context, schema ID, name string) (ID, error) {
	return c.lockName(ctx, nameKey{schema, classRelation, name})
}

// LockName returns the ID of the object with a name, or 0 if there is none. It locks the name, so the result is up to date. parent
// is the schema or database that has the object, or 0 for a database.
func (c *Collection) LockName(ctx context.Context, parent ID, class NameClass, name string) (ID, error) {
	return c.lockName(ctx, nameKey{parent, class, name})
}

// RoleTaken is like NameTaken, but for roles.
func (c *Collection) RoleTaken(ctx context.Context, name string) (ID, error) {
	if r := predefinedRole(func(r *Role) bool { return r.Name == name }); r != nil {
		return r.ID, nil
	}
	return c.lockName(ctx, nameKey{0, classRole, name})
}

// NamesTaken is like NameTaken, but for all names of a new descriptor of any kind. It reports whether one of them is in use.
func (c *Collection) NamesTaken(ctx context.Context, d Descriptor) (bool, error) {
	names, _ := namesOf(d)
	for _, n := range names {
		if id, err := c.lockName(ctx, n.nameKey); id != 0 || err != nil {
			return id != 0, err
		}
	}
	return false, nil
}

func (c *Collection) lockName(ctx context.Context, k nameKey) (ID, error) {
	if t, ok := c.names[k]; ok {
		return t.id, nil
	}
	if c.Path.isTemp(k.parent) {
		t, _ := c.src.Snapshot().name(k)
		return t.id, nil
	}
	if c.IsTemporary(k.parent) { // the names of private objects are not stored
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter temporary tables of other sessions")
	}
	value, ok, err := c.txn.Get(ctx, k.key(), kv.LockUpdate)
	if err != nil || !ok {
		return 0, err
	}
	t, err := decodeNameTarget(value)
	if known, _ := c.src.Snapshot().name(k); err == nil && known != t {
		err = c.src.Refresh(ctx) // the caller may look up the object, which has just got this name
	}
	return t.id, err
}

// Put writes a new or modified descriptor. The transaction sees it at once. Its version becomes that of the committed descriptor
// plus one. New objects get the default privileges of their owner. The Collection takes ownership of d. New names must have been
// checked with NameTaken.
func (c *Collection) Put(ctx context.Context, d Descriptor) error {
	if err := c.checkExtensionTypes(ctx, d); err != nil {
		return err
	}
	if h := d.Head(); h.Grants == nil && c.changed[h.ID] == nil && c.src.Snapshot().ByID(h.ID) == nil {
		h.Grants = c.initialGrants(d)
	}
	return c.PutCopy(ctx, d)
}

// PutCopy is Put for the copy of an object from another database. The copy keeps its privileges.
func (c *Collection) PutCopy(ctx context.Context, d Descriptor) error {
	if u, ok := d.(*Unreadable); ok {
		return u.Err()
	}
	h := d.Head()
	ch := c.changed[h.ID]
	if ch == nil {
		ch = &change{orig: c.src.Snapshot().ByID(h.ID)}
		ch.private = c.Path.ownsTemp(h) && (ch.orig == nil || ch.orig.Head().local.private)
	}
	c.Path.NoteChange(h)
	h.Version, h.local.private = 1, ch.private
	if ch.orig != nil {
		h.Version = ch.orig.Head().Version + 1
	}
	if err := c.resolveTypes(d); err != nil {
		return err
	}
	if err := checkNestedFields(d); err != nil {
		return err
	}
	if err := checkColumnTypes(d); err != nil {
		return err
	}
	if err := c.KeepTypes(ctx, d); err != nil {
		return err
	}
	old := ch.desc
	if old == nil && ch.orig != nil && c.changed[h.ID] == nil {
		old = ch.orig
	}
	if !sameRowType(old, d) {
		c.reshaped = append(c.reshaped, h.ID)
	}
	row := EncodeDescriptor(d)
	if len(row) > descriptorBytesMax {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "definition of %q is too large", h.Name).
			WithDetail("It has %d bytes with its comments. The maximum is %d.", len(row), descriptorBytesMax)
	}
	size := weigh(d, len(row))
	growth := size - sizeOf(old)
	if growth > 0 && !c.hasRoom(h.Owner, growth) {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the definitions of the objects of one role are too large").
			WithDetail("All definitions together can take %d bytes of memory. One role can use half of what the others leave.", decodedFactor*catalogLimit())
	}
	if err := putRows(ctx, c.txn, h, row); err != nil {
		return err
	}
	h.size = size
	c.growth += growth
	if err := c.putNames(ctx, old, d, ch.private); err != nil {
		return err
	}
	if t, ok := d.(*Table); ok {
		t.rt = newTableRuntime() // only c sees the table, so it is never locked; Aux needs rt
	}
	for _, s := range c.changeSets {
		s.add(h.ID, old)
	}
	ch.desc = d
	c.setChange(h.ID, ch)
	c.copies = c.copies.afterPut(old, d)
	return nil
}

// putRows writes an encoded descriptor and its version.
func putRows(ctx context.Context, txn Txn, h *Header, row []byte) error {
	if h.local.private {
		return txn.Put(ctx, privateKey(h.ID), row)
	}
	if err := txn.Put(ctx, DescriptorKey(h.ID), row); err != nil {
		return err
	}
	return txn.Put(ctx, versionKey(h.ID), encodeVersion(h.Version))
}

// hasRoom reports whether the descriptors of a role may grow by a number of bytes. The descriptors of a role must not be larger
// than the remaining free space, so a role cannot keep others from creating objects. Superusers have no limit, and their objects
// do not count.
func (c *Collection) hasRoom(owner ID, growth int) bool {
	growth += c.src.Uncommitted().announce(grower{&c.Locks, owner}, c.growth+growth)
	s := c.src.Snapshot()
	if s.bytes+c.growth+growth <= catalogLimit()/2 || c.Rights().IsSuperuser(owner) {
		return true
	}
	sizes := map[ID]int{owner: growth} // by owner
	for d := range s.withPrivate {
		if c.changed[d.Head().ID] == nil {
			sizes[d.Head().Owner] += sizeOf(d)
		}
	}
	for _, ch := range c.changed {
		if ch.desc != nil {
			sizes[ch.desc.Head().Owner] += sizeOf(ch.desc)
		}
	}
	free := catalogLimit()
	for role, size := range sizes {
		if !c.Rights().IsSuperuser(role) {
			free -= size
		}
	}
	return sizes[owner] <= free
}

// Remove deletes a descriptor. The caller must handle dependent objects.
func (c *Collection) Remove(ctx context.Context, d Descriptor) error {
	id := d.Head().ID
	ch := c.changed[id]
	old := d
	if ch == nil {
		ch = &change{orig: c.src.Snapshot().ByID(id), private: c.Temps().IsPrivate(id)}
	} else if ch.desc != nil {
		old = ch.desc
	}
	c.Path.NoteChange(d.Head())
	rows := [][]byte{c.Temps().rowKey(id)}
	if !ch.private {
		rows = append(rows, versionKey(id))
	}
	if d.DescKind() == KindTable {
		rows = append(rows, SystemKey(SysStatistics, uint64(id)))
	}
	for _, key := range rows {
		if err := c.txn.Delete(ctx, key); err != nil {
			return err
		}
	}
	if err := c.putNames(ctx, old, nil, ch.private); err != nil {
		return err
	}
	c.growth -= sizeOf(old)
	for _, s := range c.changeSets {
		s.add(id, cmp.Or(ch.desc, ch.orig))
	}
	ch.desc = nil
	c.setChange(id, ch)
	return nil
}

func (c *Collection) setChange(id ID, ch *change) {
	if c.changed == nil {
		c.changeIndex = newChangeIndex()
	}
	c.changed[id], ch.after = ch, c.txn.ReadTimestamp().Prev()
	if ch.desc != nil {
		ch.names, ch.parts = namesOf(ch.desc)
		keys := indexKeys(ch.desc)
		for _, to := range keys {
			if _, listed := slices.BinarySearch(ch.keys, to); !listed {
				c.referrers[to] = append(c.referrers[to], id)
			}
		}
		ch.keys = keys
		typ := reflect.TypeOf(ch.desc)
		if c.byType[typ] == nil {
			c.byType[typ] = map[ID]bool{}
		}
		c.byType[typ][id] = true
	}
	if _, ok := ch.desc.(Relation); ok {
		c.Locks.noteAltered(id, ch.orig == nil)
	}
}

// putNames replaces the names and parts of an old version by those of a new one. Either version may be nil.
func (c *Collection) putNames(ctx context.Context, old, now Descriptor, private bool) error {
	if c.changed == nil {
		c.changeIndex = newChangeIndex()
	}
	var oldNames, newNames []nameItem
	if old != nil {
		var parts []ID
		if ch := c.changed[old.Head().ID]; ch != nil && ch.desc != nil {
			oldNames, parts = ch.names, ch.parts
		} else {
			oldNames, parts = namesOf(old)
		}
		for _, p := range parts {
			c.parts[p] = 0
		}
	}
	if now != nil {
		var parts []ID
		newNames, parts = namesOf(now)
		for _, p := range parts {
			c.parts[p] = now.Head().ID
		}
	}
	keep := make(map[nameItem]bool, len(newNames))
	for _, n := range newNames {
		keep[n] = true
	}
	had := make(map[nameItem]bool, len(oldNames))
	for _, n := range oldNames {
		had[n] = true
		if !keep[n] {
			if !private {
				if err := c.txn.Delete(ctx, n.key()); err != nil {
					return err
				}
			}
			c.names[n.nameKey] = nameTarget{}
		}
	}
	for _, n := range newNames {
		if !had[n] {
			if !private {
				if err := c.txn.Put(ctx, n.key(), n.encode()); err != nil {
					return err
				}
			}
			c.names[n.nameKey] = n.nameTarget
		}
	}
	return nil
}

// RolledBackTo updates the Collection after ROLLBACK TO SAVEPOINT. It reads all changed descriptors again. It keeps those that do not
// differ, because plans are valid only for these. A function may catch an error while its caller is planned.
// If a read fails, the changed descriptors stay as they are, so the caller can try again.
func (c *Collection) RolledBackTo(ctx context.Context) error {
	for id := range c.shared {
		c.shared[id] = false
	}
	stored, kept := map[ID][]byte{}, map[ID]bool{}
	for id, ch := range c.changed {
		value, ok, err := c.txn.Get(ctx, c.Temps().rowKey(id), kv.LockNone)
		if err != nil {
			return err
		}
		if ok {
			stored[id] = bytes.Clone(value)
		}
		if ok == (ch.desc != nil) && (!ok || bytes.Equal(value, EncodeDescriptor(ch.desc))) {
			kept[id] = true
		}
	}
	if len(kept) == len(c.changed) {
		return nil
	}
	changed, redefined := c.changed, c.copies != nil
	c.changeIndex, c.reshaped, c.growth = changeIndex{}, nil, 0
	for id, ch := range changed {
		value, ok := stored[id]
		if _, unreadable := ch.orig.(*Unreadable); ok && unreadable {
			continue // its only possible change, DROP, was rolled back
		}
		var d Descriptor
		if kept[id] {
			d = ch.desc
		} else if ok {
			var err error
			if d, err = DecodeDescriptor(value); err != nil {
				return err
			}
			d.Head().local.private = ch.private
		}
		switch {
		case d == nil && ch.orig == nil:
			continue
		case d != nil && ch.orig != nil && d.Head().Version == ch.orig.Head().Version:
			continue
		}
		c.setChange(id, &change{desc: d, orig: ch.orig, private: ch.private})
		c.growth += sizeOf(d) - sizeOf(ch.orig)
	}
	for id, ch := range c.changed {
		if ch.orig != nil {
			names, parts := namesOf(ch.orig)
			for _, n := range names {
				if _, ok := c.names[n.nameKey]; !ok {
					c.names[n.nameKey] = nameTarget{}
				}
			}
			for _, p := range parts {
				if _, ok := c.parts[p]; !ok {
					c.parts[p] = 0
				}
			}
		}
		if ch.desc != nil {
			names, parts := namesOf(ch.desc)
			for _, n := range names {
				c.names[n.nameKey] = n.nameTarget
			}
			for _, p := range parts {
				c.parts[p] = id
			}
		}
	}
	err := c.resolveChanged()
	if redefined && c.HasChanges() {
		c.copies = new(typeCopies)
	}
	return err
}

// Change is a committed change, for implementations of Source.
type Change struct {
	ID ID
	// Desc is nil if the object was dropped.
	Desc Descriptor
	// After is a timestamp before the commit.
	After hlc.Timestamp
	// Private means that the cluster has no record of the change.
	Private bool
}

// Changes returns the transaction's changes. The descriptors are copies, which may be passed to SnapshotEdit.Put.
func (c *Collection) Changes() []Change {
	out := make([]Change, 0, len(c.changed))
	for id, ch := range c.changed {
		switch {
		case ch.desc != nil:
			out = append(out, Change{ID: id, Desc: Clone(ch.desc), After: ch.after, Private: ch.private})
		case ch.orig != nil:
			out = append(out, Change{ID: id, After: ch.after, Private: ch.private})
		}
	}
	return out
}

// EachChange calls yield for every object that the transaction has changed, in undefined order. The arguments of yield are the
// committed version, which is nil for a new object, and the changed version, which is nil for a dropped object. yield must not
// modify them.
func (c *Collection) EachChange(yield func(was, is Descriptor) bool) {
	for _, ch := range c.changed {
		if (ch.orig != nil || ch.desc != nil) && !yield(ch.orig, ch.desc) {
			return
		}
	}
}

// changedOf returns the descriptors of a type that the transaction has created or changed, in undefined order. D must not be an
// interface.
func changedOf[D Descriptor](c *Collection) iter.Seq[D] {
	return func(yield func(D) bool) {
		for id := range c.byType[reflect.TypeFor[D]()] {
			if ch := c.changed[id]; ch != nil && ch.desc != nil && !yield(ch.desc.(D)) {
				return
			}
		}
	}
}

// Original returns the committed version of a descriptor that the transaction has changed, or nil if the transaction created it.
func (c *Collection) Original(id ID) Descriptor {
	if ch := c.changed[id]; ch != nil {
		return ch.orig
	}
	return c.snapshot().ByID(id)
}
