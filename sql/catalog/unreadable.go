package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Unreadable replaces a descriptor that this node cannot decode: its row is damaged or was written by a later release, or it
// contains an unreadable type. Only this object is affected. Its names remain in use, and statements that refer to them get the
// error Err. Only DROP accepts the object.
type Unreadable struct {
	// Header contains the fields of the header that could be decoded.
	Header
	// Kind is the object's kind, or 0 if it is unknown.
	Kind Kind
	// Cause is the reason.
	Cause error

	names []nameItem
	parts []ID
}

// DescKind returns the kind of the object.
func (u *Unreadable) DescKind() Kind { return u.Kind }

// Error implements error, so that u can be the cause of the error that Err returns.
func (u *Unreadable) Error() string {
	return fmt.Sprintf("%s %q (%d): %v", u.Kind, u.Name, u.ID, u.Cause)
}

// Unwrap returns the cause.
func (u *Unreadable) Unwrap() error { return u.Cause }

// Err returns the error for statements that use the object.
func (u *Unreadable) Err() error {
	e := sqlstate.New(sqlstate.DataCorrupted, "the definition of %s %q cannot be read", u.Kind, u.Name).
		WithDetail("%v", u.Cause).
		WithHint("A node of the release that wrote it may be able to. If it is damaged, drop the object and restore it from a backup.")
	e.Cause = u
	return e
}

// Span returns the span of the table's data. The result is false if the object is not a table.
func (u *Unreadable) Span() (keys.Span, bool) {
	t := Table{ID: u.ID}
	return t.Span(), u.Kind == KindTable || u.Kind == 0
}

// decodeOrSalvage returns the descriptor in a row. If the row cannot be decoded, it returns an Unreadable with the fields that
// could be decoded.
func decodeOrSalvage(id ID, row []byte) Descriptor {
	d, err := DecodeDescriptor(row)
	if err == nil && d.Head().ID != id {
		err = fmt.Errorf("catalog: the row of descriptor %d is that of %d", id, d.Head().ID)
	}
	if err == nil {
		return d
	}
	u := &Unreadable{Cause: err}
	if len(row) >= 2 && row[0] <= descriptorFormat {
		if d := newDescriptor(Kind(row[1])); d != nil {
			u.Kind = Kind(row[1])
			// The header is encoded first, so it is available if a later field is damaged.
			if _ = codec.Decode(row[2:], reflect.ValueOf(d).Elem(), nil); d.Head().ID == id {
				u.Header = *d.Head()
			}
		}
	}
	u.ID = id
	return u
}

// identify adds to each unreadable descriptor its version and its names. The catalog stores them in rows of their own.
func (e *SnapshotEdit) identify(ctx context.Context, txn Txn, found []*Unreadable) error {
	if len(found) == 0 {
		return nil
	}
	byID := make(map[ID]*Unreadable, len(found))
	for _, u := range found {
		byID[u.ID] = u
		value, ok, err := txn.Get(ctx, versionKey(u.ID), kv.LockNone)
		if err != nil {
			return err
		}
		if ok {
			if _, u.Version, err = decodeVersion(versionKey(u.ID), value); err != nil {
				return err
			}
		}
	}
	err := ScanAll(ctx, txn, SystemSpan(sysNames), func(key, value []byte) error {
		t, err := decodeNameTarget(value)
		if err != nil {
			return err
		}
		u, part := byID[t.id], false
		if u == nil {
			u, part = byID[t.table], true
		}
		if k, ok := decodeNameKey(key); ok && u != nil {
			u.names = append(u.names, nameItem{k, t})
			if part {
				u.parts = append(u.parts, t.id)
			} else {
				u.setName(k)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, u := range found {
		if sc, ok := e.s.ByID(u.Schema).(*Schema); ok {
			u.Database = sc.Database
		}
		e.Put(u)
	}
	return nil
}

// setName sets the object's name, and the schema or database that contains it.
func (u *Unreadable) setName(k nameKey) {
	switch k.class {
	case classRelation, ClassCollation, classTextSearchConfig, classTextSearchDict:
		u.Schema, u.Name = k.parent, k.name
	case classFunction, classOperator, classOperatorClass, classOperatorFamily:
		u.Schema, u.Name = k.parent, nameOfSignature(k.name)
	case ClassSchema:
		u.Database, u.Name = k.parent, k.name
	default:
		u.Name = k.name
	}
}

// decodeNameKey is the inverse of nameKey.key.
func decodeNameKey(key []byte) (nameKey, bool) {
	rest := key[min(len(key), len(SystemKey(sysNames))):]
	if len(rest) < 5 {
		return nameKey{}, false
	}
	return nameKey{ID(binary.BigEndian.Uint32(rest)), NameClass(rest[4]), string(rest[5:])}, true
}

// quarantine puts an Unreadable in the place of a descriptor that refers to an unreadable object.
func (e *SnapshotEdit) quarantine(d Descriptor, cause error) {
	u := &Unreadable{Header: *d.Head(), Kind: d.DescKind(), Cause: cause}
	u.names, u.parts = namesOf(d)
	e.Put(u)
}

// Unreadable returns the objects that could not be decoded.
func (s *Snapshot) Unreadable() []*Unreadable { return s.unreadable }

// noteUnreadable updates Snapshot.Unreadable. d is the new descriptor with this ID, or nil if it was removed.
func (e *SnapshotEdit) noteUnreadable(id ID, d Descriptor) {
	is := func(u *Unreadable) bool { return u.ID == id }
	if slices.ContainsFunc(e.s.unreadable, is) {
		e.s.unreadable = slices.DeleteFunc(slices.Clone(e.s.unreadable), is)
	}
	if u, ok := d.(*Unreadable); ok {
		e.s.unreadable = append(slices.Clip(e.s.unreadable), u)
	}
}

// checkReadable returns an error if a name refers to an unreadable object.
func (c *Collection) checkReadable(t nameTarget) error {
	id := cmp.Or(t.table, t.id)
	if len(c.snapshot().unreadable) > 0 {
		if u, ok := c.ByID(id).(*Unreadable); ok {
			return u.Err()
		}
	}
	return nil
}

// checkReadableFunction returns an error if a function with the name is unreadable.
func (c *Collection) checkReadableFunction(schema ID, name string) error {
	for _, u := range c.snapshot().unreadable {
		if u.Schema == schema && u.Name == name && len(u.names) > 0 && u.names[0].class == classFunction && c.ByID(u.ID) == Descriptor(u) {
			return u.Err()
		}
	}
	return nil
}
