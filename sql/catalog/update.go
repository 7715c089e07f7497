package catalog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv"
)

// LoadSnapshot reads the whole catalog in a transaction.
func LoadSnapshot(ctx context.Context, txn Txn) (*Snapshot, error) {
	e := NewSnapshot().Edit()
	var unreadable []*Unreadable
	err := ScanAll(ctx, txn, SystemSpan(sysDescriptors), func(key, value []byte) error {
		id, _ := DescriptorOfKey(key)
		unreadable = e.putRow(id, value, unreadable)
		return nil
	})
	if err == nil {
		err = e.identify(ctx, txn, unreadable)
	}
	if err != nil {
		return nil, err
	}
	e.s.logRead = txn.ReadTimestamp()
	return e.Finish(txn.ReadTimestamp()), nil
}

// loadDatabase is like LoadSnapshot, but leaves out the objects that the snapshot present has in other databases. An object never
// moves to another database. The version rows of all databases are still scanned, because present lacks the objects that have been
// dropped. Subscriptions stay, because pg_dump reads pg_subscription, which shows those of all databases.
func loadDatabase(ctx context.Context, txn Txn, present *Snapshot, database ID) (*Snapshot, error) {
	var ids []ID
	err := ScanAll(ctx, txn, SystemSpan(sysVersions), func(key, value []byte) error {
		id, _, err := decodeVersion(key, value)
		if d := present.ByID(id); d == nil || d.Head().Database == 0 || d.Head().Database == database || d.DescKind() == KindSubscription {
			ids = append(ids, id)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	e := NewSnapshot().Edit()
	if err := e.read(ctx, txn, ids, nil); err != nil {
		return nil, err
	}
	return e.Finish(txn.ReadTimestamp()), nil
}

// read adds the stored descriptors with some IDs. It reads those that known lacks in one round, because the catalog may be far away.
func (e *SnapshotEdit) read(ctx context.Context, txn Txn, all []ID, known map[ID][]byte) error {
	var ids []ID
	var rows [][]byte
	var unreadable []*Unreadable
	for _, id := range all {
		if value := known[id]; value != nil {
			unreadable = e.putRow(id, value, unreadable)
		} else {
			ids, rows = append(ids, id), append(rows, DescriptorKey(id))
		}
	}
	err := txn.GetMany(ctx, rows, kv.LockNone, func(i int, value []byte) error {
		if value == nil {
			return fmt.Errorf("catalog: descriptor %d has a version but no row", ids[i])
		}
		unreadable = e.putRow(ids[i], value, unreadable)
		return nil
	})
	if err != nil {
		return err
	}
	return e.identify(ctx, txn, unreadable)
}

// putRow adds the descriptor in a row. If the row cannot be decoded, putRow appends to unreadable instead, for identify.
func (e *SnapshotEdit) putRow(id ID, row []byte, unreadable []*Unreadable) []*Unreadable {
	d := decodeOrSalvage(id, row)
	if u, ok := d.(*Unreadable); ok {
		return append(unreadable, u)
	}
	e.Put(d)
	return unreadable
}

// Row is an encoded descriptor that has been committed.
type Row struct {
	Version uint32
	Value   []byte
}

// rowsBytesMax limits the result of RowsOf.
const rowsBytesMax = 256 << 10

// RowsOf returns the rows that committed changes have written, or some of them if they are large.
func RowsOf(changes []Change) map[ID]Row {
	rows, size := map[ID]Row{}, 0
	for _, ch := range changes {
		if ch.Desc == nil || ch.Private {
			continue
		}
		value := EncodeDescriptor(ch.Desc)
		if size += len(value); size > rowsBytesMax {
			break
		}
		rows[ch.ID] = Row{ch.Desc.Head().Version, value}
	}
	return rows
}

// UpdateSnapshot returns s with all changes that were committed up to the transaction's read timestamp, and the table versions
// that these changes have superseded. It need not read the rows in known, if they have the stored versions. known may be nil.
func UpdateSnapshot(ctx context.Context, txn Txn, s *Snapshot, known map[ID]Row) (now *Snapshot, superseded []*Table, err error) {
	current := map[ID][]byte{}
	changed, dropped, err := changesSince(ctx, txn, s, func(id ID, version uint32) {
		if delete(current, id); known[id].Version == version {
			current[id] = known[id].Value
		}
	})
	if err != nil {
		return nil, nil, err
	}
	if len(changed)+len(dropped) == 0 {
		next := *s
		next.AsOf, next.logRead = max(s.AsOf, txn.ReadTimestamp()), txn.ReadTimestamp()
		return &next, nil, nil
	}
	e := s.Edit()
	for _, id := range dropped {
		if t := Lockable(s.ByID(id)); t != nil {
			superseded = append(superseded, t)
		}
		e.Remove(id)
	}
	for _, u := range s.unreadable {
		// Read unreadable descriptors again. An object or type that they refer to may have been missing, and may exist now.
		if at, ok := slices.BinarySearch(changed, u.ID); !ok && e.s.ByID(u.ID) == Descriptor(u) {
			changed = slices.Insert(changed, at, u.ID)
		}
	}
	for _, id := range changed {
		if t := Lockable(s.ByID(id)); t != nil {
			superseded = append(superseded, t)
		}
	}
	if err := e.read(ctx, txn, changed, current); err != nil {
		return nil, nil, err
	}
	e.s.logRead = txn.ReadTimestamp()
	now = e.Finish(txn.ReadTimestamp())
	for _, id := range changed {
		linkEnumVersions(s.ByID(id), now.ByID(id))
	}
	return now, append(superseded, e.replacedUsers(s)...), nil
}

// changesSince returns the descriptors that are missing or outdated in s, and those that s should not have, in the order of IDs. It passes the
// stored versions of the former to found.
//
// The history of the version rows is the log of the catalog. The leaseholder finds its end by the timestamps of the engine's blocks,
// so the cost depends on recent changes. Only a snapshot that is older than the history is compared with all rows.
// A prepared transaction can commit below s.logRead. Its writes are then repeated above it (participant.Config.Unordered).
func changesSince(ctx context.Context, txn Txn, s *Snapshot, found func(ID, uint32)) (changed, dropped []ID, err error) {
	compare := func(key, value []byte) (ID, error) {
		id, version, err := decodeVersion(key, value)
		if d := s.ByID(id); err == nil && (d == nil || d.Head().Version != version) {
			changed = append(changed, id)
			found(id, version)
		}
		return id, err
	}
	if history, ok := txn.(ChangeScanner); ok && s.logRead != 0 {
		err := ScanChanges(ctx, history, SystemSpan(sysVersions), s.logRead, func(key, value []byte) (err error) {
			s.visits.Add(1)
			if value != nil {
				_, err = compare(key, value)
			} else if id := idOfVersionKey(key); s.ByID(id) != nil {
				dropped = append(dropped, id)
			}
			return err
		})
		if _, collected := errors.AsType[*kv.BeforeGCError](err); !collected {
			return changed, dropped, err
		}
		changed, dropped = nil, nil
	}
	live := make([]ID, 0, s.Len())
	err = ScanAll(ctx, txn, SystemSpan(sysVersions), func(key, value []byte) error {
		id, err := compare(key, value)
		live = append(live, id)
		return err
	})
	for d := range s.All {
		if _, ok := slices.BinarySearch(live, d.Head().ID); !ok {
			dropped = append(dropped, d.Head().ID)
		}
	}
	return changed, dropped, err
}

func idOfVersionKey(key []byte) ID { return ID(binary.BigEndian.Uint32(key[len(key)-4:])) }

// replacedUsers returns the tables and views of s that were rebuilt only because one of their types has changed.
func (e *SnapshotEdit) replacedUsers(s *Snapshot) []*Table {
	var out []*Table
	for id := range e.put {
		if old, now := Lockable(s.ByID(id)), e.s.ByID(id); old != nil && now != nil && old.Version == now.Head().Version {
			out = append(out, old)
		}
	}
	return out
}

// ApplyChanges returns s with the changes of a transaction that committed on this node. It also returns the table versions that
// these changes have superseded. It does not read the key space.
//
// AsOf stays the same, because changes of other nodes may be missing. If a changed table needs a type that is missing for this
// reason, ApplyChanges returns an error. The caller must then use UpdateSnapshot.
func ApplyChanges(s *Snapshot, changes []Change) (now *Snapshot, superseded []*Table, err error) {
	e := s.Edit()
	for _, ch := range changes {
		// s may have seen this change, and a later one that has dropped the object. The next update then drops it again.
		if !ch.Private {
			e.s.logRead = min(e.s.logRead, ch.After)
		}
		old := s.ByID(ch.ID)
		if ch.Desc != nil && old != nil && old.Head().Version >= ch.Desc.Head().Version {
			continue // the snapshot already has a newer version
		}
		if t := Lockable(old); t != nil {
			superseded = append(superseded, t)
		}
		if ch.Desc == nil {
			e.Remove(ch.ID)
		} else {
			e.Put(ch.Desc)
		}
	}
	now = e.Finish(s.AsOf)
	for _, u := range now.unreadable {
		if !slices.Contains(s.unreadable, u) {
			return nil, nil, u
		}
	}
	for _, ch := range changes {
		linkEnumVersions(s.ByID(ch.ID), now.ByID(ch.ID))
	}
	return now, append(superseded, e.replacedUsers(s)...), nil
}

// linkEnumVersions links a replaced enum type to its successor, so that running statements find the new labels. It ignores other objects.
func linkEnumVersions(was, is Descriptor) {
	old, wasType := was.(*Type)
	next, isType := is.(*Type)
	if wasType && isType && next.Version > old.Version && old.SQLType().IsEnum() {
		old.SQLType().SetSuccessor(next.SQLType())
	}
}
