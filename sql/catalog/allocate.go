package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// IDs come from one counter of the cluster. The counter only grows, but its IDs wrap around after IDCount numbers, as
// PostgreSQL's OIDs do. After the first lap, an ID is skipped in these cases:
//
//   - The catalog uses it: as the OID of an object or a part, as the number of an index's data, or as the lineage of a table.
//   - The key space has a trace of it: any version, tombstone or intent of its descriptor or of a table's data.
//   - A node has reserved it for temporary objects (TempIDs).
//
// The second rule covers uncommitted objects and data that wait for their deletion. It also keeps the ID of a dropped object out of use
// until garbage collection has removed its history. So no snapshot, AS OF query, UNDROP or change stream meets two objects with one ID,
// and caches have hours to forget the first. Backups need no rule, because a layer has the deletion of the old data before the new data.
//
// The node's catalog snapshot need not be current. An object that it lacks has an ID just behind the counter, not ahead of it.

// IDCount is the number of IDs for user-defined objects.
const IDCount = int64(firstExtensionObject - FirstUserID)

const (
	// idsAhead is the number of IDs that one write of the counter reserves. They are lost if its leaseholder changes.
	idsAhead = 256
	// exactIDs is the number of IDs that a transaction takes one by one.
	exactIDs = 16
	// skipMax is the longest step over IDs that are in use.
	skipMax = 1 << 16
)

// idBlock has the IDs that a transaction has allocated ahead.
type idBlock struct {
	next, end ID
	// used is the number of IDs that NewID has returned. The transaction will need at least expected of them.
	used, expected int
	// temporary is set by UseTempIDs.
	temporary bool
	// issued has the results of NewID.
	issued map[ID]bool
}

// NewID returns an unused ID. A transaction that creates many objects allocates them in blocks, and wastes at most a ninth.
func (c *Collection) NewID(ctx context.Context) (ID, error) {
	id, err := c.ids.take(ctx, c)
	if err != nil {
		return 0, err
	}
	if c.ids.issued == nil {
		c.ids.issued = map[ID]bool{}
	}
	c.ids.issued[id] = true
	return id, nil
}

func (b *idBlock) take(ctx context.Context, c *Collection) (ID, error) {
	if b.temporary {
		b.next = b.end // later objects get higher IDs
		return c.Path.Session.IDs.take(ctx, c)
	}
	if err := b.fill(ctx, c); err != nil {
		return 0, err
	}
	b.next++
	b.used++
	return b.next - 1, nil
}

// fill allocates a new block if b is empty.
func (b *idBlock) fill(ctx context.Context, c *Collection) error {
	if b.next != b.end {
		return nil
	}
	n := 1
	if b.used >= exactIDs {
		n = b.used / 8
	}
	n = max(n, b.expected-b.used)
	first, err := c.AllocateIDs(ctx, n)
	if err == nil {
		b.next, b.end = first, first+ID(n)
	}
	return err
}

// AllocateIDs returns the first of n unused consecutive IDs. If the transaction rolls back, they remain unused in this lap.
func (c *Collection) AllocateIDs(ctx context.Context, n int) (ID, error) {
	if s := c.Path.Session; s != nil {
		s.IDs.overtaken.Store(true)
	}
	position, since, err := idCounter{c}.allocate(ctx, n)
	c.CommitNotBefore(since)
	return idAt(position), err
}

// idAt returns the ID for a position of the counter.
func idAt(position int64) ID { return FirstUserID + ID(position%IDCount) }

// idCounter finds unused IDs for a transaction.
type idCounter struct{ c *Collection }

// allocate returns the position of n unused consecutive IDs. The stored counter covers them from since on.
func (a idCounter) allocate(ctx context.Context, n int) (position int64, since hlc.Timestamp, err error) {
	count := int64(n)
	for skip, passed := int64(0), int64(0); passed < IDCount; skip, passed = min(2*skip+1, skipMax), passed+skip+count {
		end, since, err := a.c.db.Increment(ctx, nextIDKey, skip+count, idsAhead, a.c.MayCommitInPast())
		if position = end - count; err != nil || end <= IDCount {
			return position, since, err
		}
		first := idAt(position)
		if position%IDCount+count > IDCount || a.inUse(first, first+ID(n)) {
			continue
		}
		taken, err := reserved(ctx, a.c.db, position, count)
		if !taken && err == nil {
			taken, err = a.traced(ctx, first, first+ID(n))
		}
		if !taken || err != nil {
			return position, since, err
		}
	}
	return 0, 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "out of object identifiers")
}

// inUse reports whether the committed catalog uses an ID from first to end (exclusive).
func (a idCounter) inUse(first, end ID) bool {
	s, found := a.c.src.Snapshot(), false
	treesOf(s).owners.AscendRange(partItem{part: first}, partItem{part: end}, func(partItem) bool {
		found = true
		return false
	})
	in := func(id ID) bool { return first <= id && id < end }
	for d := range s.All {
		found = found || in(d.Head().ID)
		for _, g := range DefaultsOf(d) {
			found = found || in(g.OID)
		}
		if r, ok := d.(*Role); ok {
			found = found || slices.ContainsFunc(r.MemberOf, func(m Membership) bool { return in(m.OID) })
		}
		if t, ok := d.(*Table); ok {
			found = found || in(ID(t.FirstID))
			for ix := range t.AllIndexes {
				found = found || in(ID(ix.ID))
			}
		}
		if found {
			break
		}
	}
	return found
}

// traced reports whether the key space has a trace of an ID from first to end (exclusive).
func (a idCounter) traced(ctx context.Context, first, end ID) (bool, error) {
	// A refresh from the beginning of time fails if a span has any committed version. With WaitError, it also fails at an intent. It passes
	// pending spilled versions like buffered writes, whose IDs are just behind the counter.
	now := a.c.db.Now()
	b := kv.Batch{Txn: &kv.TxnMeta{ReadTS: now, WriteTS: now, StartTS: now, UncertaintyLimit: now}, Wait: kv.WaitError}
	add := func(start, end keys.Key) { b.Ops = append(b.Ops, kv.Op{Kind: kv.OpRefresh, Key: start, EndKey: end}) }
	add(DescriptorKey(first), DescriptorKey(end))
	add(keys.TablePrefix(nil, uint32(first)), keys.TablePrefix(nil, uint32(end)))
	for table := range a.c.Locks.altered { // the ID may become the number of an index
		add(keys.IndexPrefix(nil, uint32(table), uint32(first)), keys.IndexPrefix(nil, uint32(table), uint32(end)))
	}
	err := a.c.db.Send(ctx, &b)
	if _, ok := errors.AsType[*kv.RefreshFailedError](err); ok {
		return true, nil
	}
	return false, err
}
