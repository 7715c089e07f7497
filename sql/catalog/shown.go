package catalog

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// Shown decides which definitions the system catalogs show to one transaction.
//
// Statements use the present definitions, whatever their snapshot is. But a query of the system catalogs reads definitions as rows, so it must
// obey its snapshot. For example, pg_dump lists the tables at REPEATABLE READ. It must not find a table that is newer than its snapshot,
// because it would dump that table without its rows.
type Shown struct {
	// kept is the committed catalog at the timestamp at, or nil. Above READ COMMITTED, it stays the same until the transaction ends.
	kept *Snapshot
	at   hlc.Timestamp
}

// AtSnapshot returns the catalog for a query: the definitions at the active snapshot, with the transaction's changes. The snapshot must have no
// clock uncertainty. c is the catalog of the transaction, or a frozen copy of it. Like the result of WithPath, the result is valid until c changes.
//
// The changes may build on definitions that are newer than the snapshot, for example on a type that another transaction has just created.
// No consistent catalog exists then. READ COMMITTED gets the present one, and the other levels get a *kv.RetryError.
func (s *Shown) AtSnapshot(ctx context.Context, c *Collection) (*Collection, error) {
	if c.txn == nil || c.db == nil { // c has no snapshot, or is a catalog of the past
		return c, nil
	}
	at, moves := c.txn.ReadTimestamp(), c.txn.Control().Isolation() == kv.ReadCommitted
	if s.kept == nil || moves && s.at != at {
		if err := c.src.RefreshTo(ctx, at); err != nil { // this node may not know a change that has committed, but is not acknowledged yet
			return nil, err
		}
		kept, err := c.src.Snapshot().rewind(ctx, c.db, at)
		if err != nil {
			return nil, err
		}
		s.kept, s.at = kept, at
	}
	if c.historical == s.kept {
		return c, nil
	}
	d := Unrecorded(c)
	if d.historical = s.kept; s.conflicts(c) {
		if !moves {
			return nil, &kv.RetryError{Reason: kv.RetrySerializable}
		}
		d.historical = c.snapshot()
	}
	if c.copies != nil {
		d.copies = new(typeCopies) // the copies belong to one committed catalog
	}
	return d, nil
}

// rewind returns s without the changes after at. s must have all changes up to at. The result is usually s itself.
// Otherwise rewind needs three round trips, and reads only the descriptors that have changed.
func (s *Snapshot) rewind(ctx context.Context, db DB, at hlc.Timestamp) (*Snapshot, error) {
	if s.changedBy <= at {
		return s, nil
	}
	var changed, existed []ID
	var rows [][]byte
	err := ScanChanges(ctx, PastTxn{Sender: db, At: s.changedBy}, SystemSpan(sysVersions), at, func(key, _ []byte) error {
		changed, rows = append(changed, idOfVersionKey(key)), append(rows, slices.Clone(key))
		return nil
	})
	if err != nil || len(changed) == 0 {
		return s, err
	}
	past := PastTxn{Sender: db, At: at}
	e := s.Edit()
	err = past.GetMany(ctx, rows, kv.LockNone, func(i int, version []byte) error {
		if e.Remove(changed[i]); version != nil {
			existed = append(existed, changed[i])
		}
		return nil
	})
	if err == nil {
		err = e.read(ctx, past, existed, nil)
	}
	if err != nil {
		return nil, err
	}
	return e.Finish(at), nil
}

// conflicts reports whether a change of c depends on a change that the kept catalog lacks.
func (s *Shown) conflicts(c *Collection) bool {
	present := c.src.Snapshot()
	if !c.HasChanges() || !present.Changed(s.kept) {
		return false
	}
	isNew := func(id ID) bool {
		exists := func(in *Snapshot) bool { return in.ByID(id) != nil || in.Owner(id) != nil }
		return c.changed[id] == nil && exists(present) && !exists(s.kept)
	}
	for id, ch := range c.changed {
		if versionHash(ch.orig) != versionHash(s.kept.ByID(id)) || ch.desc != nil && slices.ContainsFunc(ch.keys, isNew) {
			return true
		}
		if ch.orig == nil || ch.desc != nil {
			continue
		}
		// The transaction has dropped the object. At the snapshot, it may have had users that others have removed since.
		_, parts := namesOf(ch.orig)
		for user := range Referring[Descriptor](s.kept, append(parts, id)...) {
			if c.changed[user.Head().ID] == nil && versionHash(user) != versionHash(present.ByID(user.Head().ID)) {
				return true
			}
		}
	}
	return false
}
