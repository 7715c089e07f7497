package replica

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup"
)

// Change streams ask for the history of the last moments several times per second. The engine cannot answer this cheaply,
// because it would have to search all its memtables. So the leaseholder keeps a list of the keys that it writes, as long as
// anybody reads recent history. The list is only an index: it may have writes that never took effect.

const (
	// writeListAge is how long the list keeps a write. It is also how long the list exists after the last read.
	writeListAge = 20 * time.Second
	// A list has at most writeListPagesMax pages of writeListPageBytes each.
	writeListPagesMax  = 64
	writeListPageBytes = 64 << 10
	// writeListEntryBytes is the size of a writeListEntry.
	writeListEntryBytes = 16
)

// writeList lists the versions that one lease has proposed. It is safe for concurrent use.
type writeList struct {
	// The list is valid for the lease of term, until a merge or a split changes the range's descriptor.
	term raftgroup.Term
	desc *kv.RangeDescriptor

	mu sync.Mutex
	// floor is the timestamp above which the list has all versions.
	floor    hlc.Timestamp
	lastRead hlc.Timestamp
	pages    []*writeListPage // in the order of the proposals
}

// writeListPage is a part of a list. The bytes in keys never change, so readers may keep references to them.
type writeListPage struct {
	newest  hlc.Timestamp
	keys    []byte
	entries []writeListEntry
}

type writeListEntry struct {
	ts       hlc.Timestamp
	from, to uint32 // position in writeListPage.keys
}

// RecentKeys returns a sorted list that includes all keys of span with a version in (after, req.ReadTS]. It returns nil if the
// leaseholder does not know them. The request must have a latch on span.
func (r *Replica) RecentKeys(req *Request, span keys.Span, after hlc.Timestamp) []keys.Key {
	now, d := r.cfg.Clock.Now(), r.desc.Load()
	if now.Sub(after) > writeListAge {
		return nil
	}
	l := r.writeList.Load()
	if l != nil && l.term == req.Lease.Term && l.desc == d {
		return l.keysIn(span, after, req.ReadTS, now)
	}
	fresh := &writeList{term: req.Lease.Term, desc: d, lastRead: now}
	fresh.mu.Lock()
	defer fresh.mu.Unlock()
	r.writeList.CompareAndSwap(l, fresh)
	// Earlier commands are not listed. The cluster's time has reached their timestamps.
	fresh.floor = r.cfg.Clock.Now().Add(r.cfg.Clock.Width() + time.Millisecond)
	return nil
}

// noteWrites adds the versions that a command writes to the write list. It does nothing while the replica has no list.
func (r *Replica) noteWrites(repr []byte) {
	if l := r.writeList.Load(); l != nil && !l.add(repr, r.cfg.Clock.Peek()) {
		r.writeList.CompareAndSwap(l, nil)
	}
}

// add lists the versions in repr. It returns false if the list is no longer needed.
func (l *writeList) add(repr []byte, now hlc.Timestamp) (needed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, ts := range storage.Versions(repr) {
		if ts <= l.floor {
			continue
		}
		p := l.lastPageLocked(now)
		p.newest, p.keys = max(p.newest, ts), append(p.keys, key...)
		p.entries = append(p.entries, writeListEntry{ts, uint32(len(p.keys) - len(key)), uint32(len(p.keys))})
	}
	if now.Sub(l.lastRead) > writeListAge {
		l.floor = hlc.Max // a reader may still have the list
		return false
	}
	return true
}

// lastPageLocked returns a page with room for another entry.
func (l *writeList) lastPageLocked(now hlc.Timestamp) *writeListPage {
	if n := len(l.pages); n > 0 && len(l.pages[n-1].keys)+len(l.pages[n-1].entries)*writeListEntryBytes < writeListPageBytes {
		return l.pages[n-1]
	}
	l.trimLocked(now)
	l.pages = append(l.pages, new(writeListPage))
	return l.pages[len(l.pages)-1]
}

// trimLocked removes the pages that are too old or too many.
func (l *writeList) trimLocked(now hlc.Timestamp) {
	for len(l.pages) >= writeListPagesMax || len(l.pages) > 0 && now.Sub(l.pages[0].newest) > writeListAge {
		l.floor = max(l.floor, l.pages[0].newest)
		l.pages = slices.Delete(l.pages, 0, 1)
	}
}

// keysIn is like Replica.RecentKeys.
func (l *writeList) keysIn(span keys.Span, after, upTo, now hlc.Timestamp) []keys.Key {
	l.mu.Lock()
	l.lastRead = now
	l.trimLocked(now)
	if after < l.floor {
		l.mu.Unlock()
		return nil
	}
	found := []keys.Key{}
	for _, p := range l.pages {
		if p.newest <= after {
			continue
		}
		for _, e := range p.entries {
			if key := p.keys[e.from:e.to:e.to]; after < e.ts && e.ts <= upTo && span.Contains(key) {
				found = append(found, key)
			}
		}
	}
	l.mu.Unlock()
	slices.SortFunc(found, bytes.Compare)
	return slices.CompactFunc(found, bytes.Equal)
}
