package catalog

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
)

// Shown decides which definitions the system catalogs show to one transaction, or to one query at READ COMMITTED. The zero value shows
// the present ones.
//
// Statements use the present definitions, whatever their snapshot is. But a query of the system catalogs reads definitions as rows, so it must
// obey the isolation level. For example, pg_dump lists the tables at REPEATABLE READ. It must not find a table that is newer than its snapshot,
// because it would dump that table without its rows.
type Shown struct {
	// kept is the committed catalog at the transaction's snapshot, or nil before the call of PinToSnapshot. partial is as in Collection.
	kept    *Snapshot
	partial bool
}

// PinToSnapshot makes Catalog return the definitions at the snapshot of the transaction of c, until this transaction ends. The snapshot must
// have no clock uncertainty. Later calls do nothing.
//
// It usually keeps the node's catalog. If the database has changed since the snapshot, it reads all of its definitions again.
func (s *Shown) PinToSnapshot(ctx context.Context, c *Collection) error {
	if s.kept != nil || c.historical != nil || c.txn == nil {
		return nil
	}
	at := PastTxn{Sender: c.db, At: c.txn.ReadTimestamp()}
	if c.src.Snapshot().AsOf < at.At { // this node may not know a change that has committed, but is not acknowledged yet
		if err := c.src.RefreshIfBehind(ctx); err != nil {
			return err
		}
	}
	present := c.src.Snapshot()
	if present.TablesValidFrom(c.Path.Database) <= at.At {
		s.kept = present
		return nil
	}
	past, err := loadDatabase(ctx, at, present, c.Path.Database)
	if err != nil {
		return err
	}
	e := past.Edit()
	for d := range present.withPrivate {
		if d.Head().local.private && !c.Path.hides(d) { // the session's temporary objects, which have no history
			e.Put(Clone(d))
		}
	}
	s.kept, s.partial = e.Finish(at.At), true
	return nil
}

// Catalog returns the catalog for one query. It has the changes of c, but no later changes of others. Like the result of WithPath, it is valid
// until the transaction changes the catalog.
//
// The transaction's changes may build on definitions that are newer than its snapshot, for example a table of a type that another transaction
// has just created. No consistent catalog exists then, and the error is a *kv.RetryError.
func (s *Shown) Catalog(c *Collection) (*Collection, error) {
	if c.historical != nil && (s.kept == nil || s.kept == c.historical) {
		return c, nil
	}
	d := Unrecorded(c)
	if d.historical = c.snapshot(); s.kept != nil {
		if s.conflicts(c) {
			return nil, &kv.RetryError{Reason: kv.RetrySerializable}
		}
		d.historical, d.partial = s.kept, s.partial
	}
	if c.copies != nil {
		d.copies = new(typeCopies) // the copies belong to one committed catalog
	}
	return d, nil
}

// conflicts reports whether a change of c depends on a change that the kept catalog lacks.
func (s *Shown) conflicts(c *Collection) bool {
	present := c.src.Snapshot()
	if present.Fingerprint(c.Path.Database) == s.kept.Fingerprint(c.Path.Database) {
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
