package mvcc

import (
	"encoding/binary"
	"fmt"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// The flags byte of a version. storage.Engine.EndBound relies on flagValue being the only 0.
const (
	flagValue     = 0
	flagTombstone = 1
	flagReplaces  = 2
)

// versionOverhead is the length of an engine key without the user key.
const versionOverhead = 10

// splitVersion returns the key and timestamp in a version's engine key. key aliases ek.
func splitVersion(ek []byte) (key keys.Key, ts hlc.Timestamp, err error) {
	n := len(ek) - versionOverhead
	if n < 0 || ek[len(ek)-1] != 9 {
		return nil, 0, corruptKey(ek)
	}
	return ek[:n:n], hlc.Timestamp(^binary.BigEndian.Uint64(ek[n+1:])), nil
}

func corruptKey(ek []byte) error {
	return &storage.CorruptionError{Path: "state engine", Cause: fmt.Errorf("mvcc: %x is not the key of a version", ek)}
}

func corruptValue(ek, v []byte) error {
	return &storage.CorruptionError{Path: "state engine", Cause: fmt.Errorf("mvcc: malformed value of %d bytes at key %x", len(v), ek)}
}

func isTombstone(v []byte) bool { return len(v) == 1 && v[0] == flagTombstone }

// payload returns the value of a version. deleted is set for a tombstone.
func payload(ek, v []byte) (value []byte, deleted bool, err error) {
	if len(v) == 0 || v[0] > flagReplaces || v[0] == flagTombstone && len(v) != 1 {
		return nil, false, corruptValue(ek, v)
	}
	return v[1:], v[0] == flagTombstone, nil
}

// Newest describes the newest version of a key, for writers.
type Newest struct {
	// TS is the timestamp of the newest version or covering range tombstone. It is zero if there is none.
	TS hlc.Timestamp
	// Live is set if a read at hlc.Max finds a value.
	Live bool
	// HasVersions is set if the key has any version, even a hidden one.
	HasVersions bool
	// Deleted is set if the newest version is a tombstone. Only the statistics depend on it.
	Deleted bool
}

// isValue reports whether the newest version exists and is no tombstone.
func (n Newest) isValue() bool { return n.HasVersions && !n.Deleted }

// Put writes a version of key at ts, which must be above prev.TS. prev is the result of Cursor.Newest for the key. If the key has
// been locked since a locking read, prev can also be the result of that read. Put adds the change of the statistics to d.
func Put(w *storage.Batch, key keys.Key, ts hlc.Timestamp, value []byte, prev Newest, d *Stats) {
	putValue(w, key, ts, flagValue, value, prev, d)
}

// Replace is like Put for a transaction that has deleted the key and has then inserted it again. Only Cursor.RowEnd notices the
// difference.
func Replace(w *storage.Batch, key keys.Key, ts hlc.Timestamp, value []byte, prev Newest, d *Stats) {
	putValue(w, key, ts, flagReplaces, value, prev, d)
}

func putValue(w *storage.Batch, key keys.Key, ts hlc.Timestamp, flags byte, value []byte, prev Newest, d *Stats) {
	checkAscending(key, ts, prev)
	w.PutVersion(key, ts, flags, value)
	d.addVersion(key, len(value), prev.isValue())
}

// RowEnd returns the first timestamp above since at which key was deleted or replaced, or zero if all later versions are updates.
// The intent of a transaction that is known to have committed counts as a version. Range tombstones do not count.
func (c *Cursor) RowEnd(key keys.Key, since hlc.Timestamp) (end hlc.Timestamp, err error) {
	i, _, err := c.intent(key)
	if err != nil {
		return 0, err
	}
	if i != nil && len(i.Writes) > 0 {
		if w, ts := c.committedWrite(i); w != nil && ts > since && (w.Deleted || w.Replaces) {
			end = ts
		}
	}
	if err := c.open(); err != nil {
		return 0, err
	}
	c.unbound()
	c.key = storage.AppendKey(c.key[:0], key)
	for valid := c.it.SeekPrefixGE(c.key); valid; valid = c.it.Next() {
		if !atVersion(c.it) {
			continue
		}
		_, ts, err := splitVersion(c.it.Key())
		if err != nil || ts <= since {
			return end, err
		}
		v, err := c.it.ValueAndErr()
		if err != nil {
			return 0, storage.ReadError(err)
		}
		if len(v) > 0 && v[0] != flagValue {
			end = ts
		}
	}
	return end, storage.ReadError(c.it.Error())
}

// Delete writes a tombstone. Its parameters are those of Put. It writes one even if the key has no versions.
func Delete(w *storage.Batch, key keys.Key, ts hlc.Timestamp, prev Newest, d *Stats) {
	checkAscending(key, ts, prev)
	w.PutVersion(key, ts, flagTombstone, nil)
	d.addVersion(key, 0, prev.isValue())
	d.Tombstones++
}

// Undo removes the version or tombstone of key at ts, if there is one. No request may have read it.
func Undo(c *Cursor, w *storage.Batch, key keys.Key, ts hlc.Timestamp, d *Stats) error {
	prev, err := c.Get(key, &ReadOptions{TS: ts.Prev(), NoIntents: true})
	if err != nil {
		return err
	}
	v, err := c.Get(key, &ReadOptions{TS: ts, NoIntents: true})
	if err != nil || v.TS != ts {
		return err
	}
	w.UndoVersion(key, ts, 1+len(v.Value))
	var added Stats
	if added.addVersion(key, len(v.Value), prev.Found); !v.Found {
		added.Tombstones++
	}
	d.Sub(added)
	return nil
}

// DeleteRange writes a range tombstone that covers the versions in [start, end) at or below ts. ts must be above every version
// there (NewestInSpan).
func DeleteRange(w *storage.Batch, start, end keys.Key, ts hlc.Timestamp, d *Stats) {
	w.PutRangeTombstone(start, end, ts)
	d.RangeTombstones++
}

func checkAscending(key keys.Key, ts hlc.Timestamp, prev Newest) {
	if ts <= prev.TS {
		invariant.Failf("mvcc: version of %x at %s is not above %s", key, ts, prev.TS)
	}
}

func (s *Stats) addVersion(key keys.Key, valueLen int, overwrites bool) {
	if !overwrites {
		s.Keys++
	}
	s.Versions++
	s.KeyBytes += int64(len(key) + versionOverhead)
	s.ValueBytes += int64(1 + valueLen)
}
