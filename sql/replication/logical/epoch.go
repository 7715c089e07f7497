package logical

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// epoch is the time between two changes of the catalog. It is immutable.
type epoch struct {
	// since is the timestamp of the transaction that has begun the epoch.
	since    hlc.Timestamp
	snapshot *catalog.Snapshot
	coll     *catalog.Collection
	// tables are the selected tables, in the order of their IDs.
	tables []*catalog.Table
	// journaled is the result of Config.Journaled.
	journaled bool
	// renewed lists the selected tables to which this transaction has given a new primary index.
	renewed []renewal
}

// renewal is a table with a new primary index. old is nil if the table itself is new.
type renewal struct{ old, table *catalog.Table }

// loadEpoch reads the whole catalog at ts.
func (s *Stream) loadEpoch(ctx context.Context, ts hlc.Timestamp) (*epoch, error) {
	if err := s.readDescriptors(ctx, func(sender kv.Sender, spans []keys.Span) (err error) {
		for i := 0; i < len(spans) && err == nil; i++ {
			err = changes.AwaitPrepared(ctx, sender, spans[i], ts)
		}
		return err
	}); err != nil {
		return nil, err
	}
	snapshot, err := catalog.LoadSnapshot(ctx, catalog.PastTxn{Sender: s.sender, At: ts})
	if err != nil {
		return nil, err
	}
	// A switch to a standby turns a branch into an ordinary database. Its earlier rows then lack those that it has inherited.
	if d, ok := snapshot.ByID(s.cfg.Database).(*catalog.Database); ok && d.Branch != nil {
		if end := s.cfg.History.End(ts); end != hlc.Max {
			e := sqlstate.New(sqlstate.ObjectNotInPrereqState, "the changes of a branch from before a switch to a standby are not available")
			e.Cause = &kv.BeforeGCError{TS: ts, Threshold: end}
			return nil, e
		}
	}
	return s.newEpoch(ts, snapshot), nil
}

// newEpoch selects the tables of a snapshot.
func (s *Stream) newEpoch(since hlc.Timestamp, snapshot *catalog.Snapshot) *epoch {
	e := &epoch{since: since, snapshot: snapshot, coll: catalog.NewDetached(s.cfg.Catalog, snapshot, s.cfg.Database)}
	e.journaled = s.cfg.Journaled == nil || s.cfg.Journaled(e.coll)
	for t := range catalog.TablesInRanges(snapshot, s.cfg.Database) {
		if !t.Partitioned() && s.cfg.Tables(e.coll, t) {
			e.tables = append(e.tables, t)
		}
	}
	return e
}

// nextEpoch returns the epoch that follows prev. rows are the descriptors that one transaction has written.
func (s *Stream) nextEpoch(ctx context.Context, prev *epoch, rows []change) (*epoch, error) {
	ts := rows[0].ts
	snapshot, err := applyDescriptors(prev.snapshot, rows)
	if err != nil {
		// LoadSnapshot can also represent descriptors that are unreadable.
		if snapshot, err = catalog.LoadSnapshot(ctx, catalog.PastTxn{Sender: s.sender, At: ts}); err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(rows, func(c change) bool {
		id, _ := catalog.DescriptorOfKey(c.key)
		return s.concerns(prev.snapshot.ByID(id)) || s.concerns(snapshot.ByID(id))
	}) {
		return &epoch{since: ts, snapshot: snapshot, coll: prev.coll, tables: prev.tables, journaled: prev.journaled}, nil
	}
	e := s.newEpoch(ts, snapshot)
	for _, t := range e.tables {
		if old, _ := prev.snapshot.ByID(t.ID).(*catalog.Table); old == nil || old.Primary.ID != t.Primary.ID {
			e.renewed = append(e.renewed, renewal{old, t})
		}
	}
	return e, nil
}

func applyDescriptors(s *catalog.Snapshot, rows []change) (*catalog.Snapshot, error) {
	list := make([]catalog.Change, len(rows))
	for i, c := range rows {
		list[i].ID, _ = catalog.DescriptorOfKey(c.key)
		if c.value != nil {
			var err error
			if list[i].Desc, err = catalog.DecodeDescriptor(c.value); err != nil {
				return nil, err
			}
		}
	}
	s, _, err := catalog.ApplyChanges(s, list)
	return s, err
}

// concerns reports whether a change of d can affect the stream. d may be nil.
func (s *Stream) concerns(d catalog.Descriptor) bool {
	if t, ok := d.(*catalog.Table); d == nil || ok && !t.InRanges() {
		return false
	}
	return d.Head().Database == s.cfg.Database || d.Head().Database == 0
}

func compareID(t *catalog.Table, id catalog.ID) int { return int(int64(t.ID) - int64(id)) }

// table returns the selected table with an ID, or nil.
func (e *epoch) table(id catalog.ID) *catalog.Table {
	if i, ok := slices.BinarySearchFunc(e.tables, id, compareID); ok {
		return e.tables[i]
	}
	return nil
}

// owner returns the selected table and the index that a key belongs to. They are nil unless the index has the rows, or is unique.
// orderUpdates needs the unique indexes.
func (e *epoch) owner(key keys.Key) (*catalog.Table, *catalog.Index) {
	id, _, _ := keys.DecodeTable(key)
	t := e.table(catalog.ID(id))
	if t == nil || rowenc.IsExternalKey(key) || rowenc.IsKeptKey(key) {
		return nil, nil
	}
	var prefix [16]byte
	for x := range t.AllIndexes {
		if (x == &t.Primary || x.Unique) && bytes.HasPrefix(key, keys.IndexPrefix(prefix[:0], id, x.ID)) {
			return t, x
		}
	}
	return nil, nil
}

// spansMax is the maximum number of spans that a window reads. Each needs at least one request.
const spansMax = 32

// spansOf returns disjoint spans in key order that cover the rows of the epochs' tables. With unique, they also cover the unique indexes.
func spansOf(epochs []*epoch, unique bool) []keys.Span {
	var spans []keys.Span
	seen := map[[2]uint32]bool{}
	for i, e := range epochs {
		if i > 0 && e.coll == epochs[i-1].coll {
			continue
		}
		for _, t := range e.tables {
			for x := range t.AllIndexes {
				if id := [2]uint32{uint32(t.ID), x.ID}; (x == &t.Primary || unique && x.Unique) && !seen[id] {
					seen[id] = true
					spans = append(spans, keys.Span{Start: t.IndexSpan(x).Start, End: rowenc.Of(t).EntriesEnd(x)})
				}
			}
		}
	}
	slices.SortFunc(spans, func(a, b keys.Span) int { return bytes.Compare(a.Start, b.Start) })
	var joined []keys.Span
	for group := range slices.Chunk(spans, len(spans)/spansMax+1) {
		joined = append(joined, keys.Span{Start: group[0].Start, End: group[len(group)-1].End})
	}
	return joined
}
