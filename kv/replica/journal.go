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
// because it would have to search all its memtables. So the leaseholder lists the keys that it writes in a journal, as long as
// anybody reads recent history. The journal is only an index: it may list writes that never took effect.

const (
	// journalAge is how long the journal keeps a write. It is also how long the journal exists after the last read.
	journalAge = 20 * time.Second
	// A journal has at most journalPagesMax pages of journalPageBytes each.
	journalPagesMax  = 64
	journalPageBytes = 64 << 10
	// journalEntryBytes is the size of a journalEntry.
	journalEntryBytes = 16
)

// journal lists the versions that one lease has proposed. It is safe for concurrent use.
type journal struct {
	// The journal is valid for the lease of term, until a merge or a split changes the range's descriptor.
	term raftgroup.Term
	desc *kv.RangeDescriptor

	mu sync.Mutex
	// floor is the timestamp above which the journal lists all versions.
	floor    hlc.Timestamp
	lastRead hlc.Timestamp
	pages    []*journalPage // in the order of the proposals
}

// journalPage is a part of a journal. The bytes in keys never change, so readers may keep references to them.
type journalPage struct {
	newest  hlc.Timestamp
	keys    []byte
	entries []journalEntry
}

type journalEntry struct {
	ts       hlc.Timestamp
	from, to uint32 // position in journalPage.keys
}

// RecentKeys returns a sorted list that includes all keys of span with a version in (after, req.ReadTS]. It returns nil if the
// leaseholder does not know them. The request must have a latch on span.
func (r *Replica) RecentKeys(req *Request, span keys.Span, after hlc.Timestamp) []keys.Key {
	now, d := r.cfg.Clock.Now(), r.desc.Load()
	if now.Sub(after) > journalAge {
		return nil
	}
	j := r.journal.Load()
	if j != nil && j.term == req.Lease.Term && j.desc == d {
		return j.keysIn(span, after, req.ReadTS, now)
	}
	fresh := &journal{term: req.Lease.Term, desc: d, lastRead: now}
	fresh.mu.Lock()
	defer fresh.mu.Unlock()
	r.journal.CompareAndSwap(j, fresh)
	// Earlier commands are not listed. Their timestamps are at most at the end of the uncertainty interval of a node whose clock
	// is ahead, which is two clock offsets from now.
	fresh.floor = r.cfg.Clock.Now().Add(2*r.cfg.Clock.MaxOffset() + time.Millisecond)
	return nil
}

// noteWrites adds the versions in the writes of a command to the journal, if there is one.
func (r *Replica) noteWrites(repr []byte) {
	if j := r.journal.Load(); j != nil && !j.add(repr, r.cfg.Clock.Peek()) {
		r.journal.CompareAndSwap(j, nil)
	}
}

// add lists the versions in repr. It returns false if the journal is no longer needed.
func (j *journal) add(repr []byte, now hlc.Timestamp) (needed bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for key, ts := range storage.Versions(repr) {
		if ts <= j.floor {
			continue
		}
		p := j.lastPageLocked(now)
		p.newest, p.keys = max(p.newest, ts), append(p.keys, key...)
		p.entries = append(p.entries, journalEntry{ts, uint32(len(p.keys) - len(key)), uint32(len(p.keys))})
	}
	if now.Sub(j.lastRead) > journalAge {
		j.floor = hlc.Max // a reader may still have the journal
		return false
	}
	return true
}

// lastPageLocked returns a page with room for another entry.
func (j *journal) lastPageLocked(now hlc.Timestamp) *journalPage {
	if n := len(j.pages); n > 0 && len(j.pages[n-1].keys)+len(j.pages[n-1].entries)*journalEntryBytes < journalPageBytes {
		return j.pages[n-1]
	}
	j.trimLocked(now)
	j.pages = append(j.pages, new(journalPage))
	return j.pages[len(j.pages)-1]
}

// trimLocked removes the pages that are too old or too many.
func (j *journal) trimLocked(now hlc.Timestamp) {
	for len(j.pages) >= journalPagesMax || len(j.pages) > 0 && now.Sub(j.pages[0].newest) > journalAge {
		j.floor = max(j.floor, j.pages[0].newest)
		j.pages = slices.Delete(j.pages, 0, 1)
	}
}

// keysIn is like Replica.RecentKeys.
func (j *journal) keysIn(span keys.Span, after, upTo, now hlc.Timestamp) []keys.Key {
	j.mu.Lock()
	j.lastRead = now
	j.trimLocked(now)
	if after < j.floor {
		j.mu.Unlock()
		return nil
	}
	found := []keys.Key{}
	for _, p := range j.pages {
		if p.newest <= after {
			continue
		}
		for _, e := range p.entries {
			if key := p.keys[e.from:e.to:e.to]; after < e.ts && e.ts <= upTo && span.Contains(key) {
				found = append(found, key)
			}
		}
	}
	j.mu.Unlock()
	slices.SortFunc(found, bytes.Compare)
	return slices.CompactFunc(found, bytes.Equal)
}
