package catalog

import "context"

// Shown decides which definitions the system catalogs show to one transaction. The zero value shows the present ones.
//
// Statements use the present definitions, whatever their snapshot is. But a query of the system catalogs reads definitions as rows, so it must
// obey the isolation level. For example, pg_dump lists the tables at REPEATABLE READ. It must not find a table that is newer than its snapshot,
// because it would dump that table without its rows.
type Shown struct {
	// kept is the committed catalog at the transaction's snapshot, or nil before the call of Keep. partial is as in Collection.
	kept    *Snapshot
	partial bool
}

// Keep makes Catalog return the definitions at the snapshot of the transaction of c, until this transaction ends. The snapshot must have no clock
// uncertainty. Later calls do nothing.
//
// It usually keeps the node's catalog. If the database has changed since the snapshot, it reads all of its definitions again.
func (s *Shown) Keep(ctx context.Context, c *Collection) error {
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

// Catalog returns the catalog for one query. It has the changes of the transaction of c, but no later changes of others.
// Like the result of WithPath, it is valid until the transaction changes the catalog.
func (s *Shown) Catalog(c *Collection) *Collection {
	d := Unrecorded(c)
	if d.historical = c.snapshot(); s.kept != nil {
		d.historical, d.partial = s.kept, s.partial
	}
	if c.copies != nil {
		d.copies = new(typeCopies) // the copies belong to one committed catalog
	}
	return d
}
