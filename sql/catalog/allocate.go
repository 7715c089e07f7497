package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// IDs come from one counter of the cluster. The counter only grows, but its IDs wrap around after IDCount numbers, as
// PostgreSQL's OIDs do. After the first lap, an ID is skipped in these cases:
//
//   - The catalog uses it: as the OID of an object or a part, as the number of an index's data, or as the lineage of a table.
//   - The key space has a trace of it: any version, tombstone or intent of its descriptor or of a table's data.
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
	// used is the number of IDs that NewID has returned.
	used int
}

// NewID returns an unused ID. A transaction that creates many objects allocates them in blocks, and wastes at most a ninth.
func (c *Collection) NewID(ctx context.Context) (ID, error) {
	b := &c.ids
	if b.next == b.end {
		n := 1
		if b.used >= exactIDs {
			n = b.used / 8
		}
		first, err := c.AllocateIDs(ctx, n)
		if err != nil {
			return 0, err
		}
		b.next, b.end = first, first+ID(n)
	}
	b.next++
	b.used++
	return b.next - 1, nil
}

// AllocateIDs returns the first of n unused consecutive IDs. If the transaction rolls back, they remain unused in this lap.
func (c *Collection) AllocateIDs(ctx context.Context, n int) (ID, error) {
	count := int64(n)
	for skip, passed := int64(0), int64(0); passed < IDCount; skip, passed = min(2*skip+1, skipMax), passed+skip+count {
		end, since, err := c.db.Increment(ctx, nextIDKey, skip+count, idsAhead, MayCommitInPast(c))
		if err != nil {
			return 0, err
		}
		c.CommitNotBefore(since)
		offset := (end - count) % IDCount
		if offset+count > IDCount {
			continue
		}
		first := FirstUserID + ID(offset)
		if end <= IDCount {
			return first, nil
		}
		if c.inUse(first, first+ID(n)) {
			continue
		}
		if traced, err := c.traced(ctx, first, first+ID(n)); !traced || err != nil {
			return first, err
		}
	}
	return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "out of object identifiers")
}

// inUse reports whether the committed catalog uses an ID from first to end (exclusive).
func (c *Collection) inUse(first, end ID) bool {
	s, found := c.src.Snapshot(), false
	s.owners.AscendRange(partItem{part: first}, partItem{part: end}, func(partItem) bool {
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
func (c *Collection) traced(ctx context.Context, first, end ID) (bool, error) {
	// A refresh from the beginning of time fails if a span has any version or intent. With WaitError, it pushes no transaction.
	now := c.db.Now()
	b := kv.Batch{Header: kv.Header{Txn: &kv.TxnMeta{ReadTS: now, WriteTS: now, StartTS: now, UncertaintyLimit: now}, Wait: kv.WaitError}}
	add := func(start, end keys.Key) { b.Ops = append(b.Ops, kv.Op{Kind: kv.OpRefresh, Key: start, EndKey: end}) }
	add(DescriptorKey(first), DescriptorKey(end))
	add(keys.TablePrefix(nil, uint32(first)), keys.TablePrefix(nil, uint32(end)))
	for table := range c.Locks.altered { // the ID may become the number of an index
		add(keys.IndexPrefix(nil, uint32(table), uint32(first)), keys.IndexPrefix(nil, uint32(table), uint32(end)))
	}
	err := c.db.Send(ctx, &b)
	if _, ok := errors.AsType[*kv.RefreshFailedError](err); ok {
		return true, nil
	}
	return false, err
}
