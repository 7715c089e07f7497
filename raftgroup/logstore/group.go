package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/kv/keys"
)

// ErrTruncated means that an entry is no longer in the log. ErrOutOfRange means that it is not in the log yet.
var (
	ErrTruncated  = errors.New("logstore: entry has been truncated")
	ErrOutOfRange = errors.New("logstore: entry is past the end of the log")
)

// entryRef is the location of an entry.
type entryRef struct {
	term    uint64
	segment uint32 // low bits of the segment's number; 0 means no entry
	offset  uint32 // offset of the entry's header in the segment
	length  uint32 // length of the data in bytes
}

// Group is the log of one Raft group. It is safe for concurrent use, but the caller must order its appends.
//
// Lock order: Group.mu before Log.mu.
type Group struct {
	log *Log
	id  keys.RangeID

	mu struct {
		sync.Mutex
		state State
		// refs[i] is the entry with index TruncatedIndex+1+i.
		refs  []entryRef
		bytes int64 // size of all entries with their headers
		// These fields are numbers of segment files. stateSegment is the segment with the newest record of the group's state, or 0 if there
		// is none. firstAppend and lastAppend are the oldest and the newest segment that may contain entries of the group, including
		// entries that are no longer needed. firstAppend is 0 if there is no such segment.
		stateSegment, firstAppend, lastAppend uint64
	}
}

// Group returns the log of a group. It creates an empty one if there is none.
func (l *Log) Group(id keys.RangeID) *Group {
	l.mu.Lock()
	defer l.mu.Unlock()
	g, ok := l.mu.groups[id]
	if !ok {
		g = &Group{log: l, id: id}
		l.mu.groups[id] = g
	}
	return g
}

// Lookup returns the log of a group, if there is one.
func (l *Log) Lookup(id keys.RangeID) (*Group, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g, ok := l.mu.groups[id]
	return g, ok
}

// Groups returns all groups, ordered by id.
func (l *Log) Groups() []*Group {
	l.mu.Lock()
	gs := slices.Collect(maps.Values(l.mu.groups))
	l.mu.Unlock()
	slices.SortFunc(gs, func(a, b *Group) int { return cmp.Compare(a.id, b.id) })
	return gs
}

// ID returns the group's id.
func (g *Group) ID() keys.RangeID { return g.id }

// State returns the group's state.
func (g *Group) State() State {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.state
}

// First returns the index of the first entry. If there is no entry, it returns the index of the next one.
func (g *Group) First() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.state.TruncatedIndex + 1
}

// Last returns the index of the last entry. If the log is empty, it returns the index up to which the log was truncated.
func (g *Group) Last() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.last()
}

func (g *Group) last() uint64 { return g.mu.state.TruncatedIndex + uint64(len(g.mu.refs)) }

// Bytes returns the size of the group's entries in the log.
func (g *Group) Bytes() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.bytes
}

// Term returns the term of the entry at index. It also works for the last entry that was truncated.
func (g *Group) Term(index uint64) (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch t := g.mu.state.TruncatedIndex; {
	case index == t:
		return g.mu.state.TruncatedTerm, nil
	case index < t:
		return 0, ErrTruncated
	case index > g.last():
		return 0, ErrOutOfRange
	default:
		return g.mu.refs[index-t-1].term, nil
	}
}

// BytesAfter returns the size of the entries after index.
func (g *Group) BytesAfter(index uint64) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	var n int64
	for i := max(index, g.mu.state.TruncatedIndex) - g.mu.state.TruncatedIndex; i < uint64(len(g.mu.refs)); i++ {
		n += entryHeaderSize + int64(g.mu.refs[i].length)
	}
	return n
}

// SetState appends a record of the group's state, without entries, to the log. It is used to record a new replica, or a follower's promise
// to its leader not to vote (Fortification). s.TruncatedIndex must either be unchanged, or be an index after the last entry. In the second
// case, the group's log becomes empty.
func (g *Group) SetState(s State) Pos { return g.setState(s, false) }

// Reset removes all entries. The log then continues after s.TruncatedIndex.
func (g *Group) Reset(s State) Pos { return g.setState(s, true) }

func (g *Group) setState(s State, reset bool) Pos {
	g.mu.Lock()
	defer g.mu.Unlock()
	if reset || s.TruncatedIndex > g.last() {
		g.mu.refs, g.mu.bytes = nil, 0
	} else if s.TruncatedIndex != g.mu.state.TruncatedIndex {
		panic(fmt.Sprintf("logstore: %s: state truncated at %d, log at %d", g.id, s.TruncatedIndex, g.mu.state.TruncatedIndex))
	}
	g.mu.state = s
	return g.writeState(reset)
}

// writeState appends a state frame. The caller holds g.mu.
func (g *Group) writeState(reset bool) Pos {
	l := g.log
	l.mu.Lock()
	defer l.mu.Unlock()
	seg, _ := l.appendFrame(kindState, uint64(g.id), stateSize, func(dst []byte) []byte {
		return appendState(dst, g.mu.state, reset)
	})
	g.mu.stateSegment = seg.number
	return l.mu.appended
}

// SetCommit stores the commit index in memory. It reaches the disk with the group's next log record. Losing it in a crash is harmless,
// because Raft determines it again.
func (g *Group) SetCommit(commit uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.state.Hard.Commit = commit
}

// Append writes Raft's hard state and the given entries. The entries must be consecutive. The first one must directly follow an entry in
// the log, or the last entry that was truncated. The new entries replace all existing ones from their first index on. Append keeps no
// reference to the slice.
func (g *Group) Append(hs HardState, entries []*raftpb.Entry) Pos {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.state.Hard = hs
	if len(entries) == 0 {
		return g.writeState(false)
	}
	t := g.mu.state.TruncatedIndex
	if first := entries[0].GetIndex(); first <= t || first > g.last()+1 {
		panic(fmt.Sprintf("logstore: %s: append at %d to a log of [%d, %d]", g.id, first, t+1, g.last()))
	}
	if g.mu.stateSegment == 0 {
		g.writeState(false) // recovery needs a state frame for every group
	}
	keep := entries[0].GetIndex() - t - 1
	for _, r := range g.mu.refs[keep:] {
		g.mu.bytes -= entryHeaderSize + int64(r.length)
	}
	g.mu.refs = g.mu.refs[:keep]

	l := g.log
	l.mu.Lock()
	defer l.mu.Unlock()
	l.encodeEntries(kindAppend, uint64(g.id), hs, entries, func(e *raftpb.Entry, r entryRef) {
		g.mu.refs = append(g.mu.refs, r)
		g.mu.bytes += entryHeaderSize + int64(r.length)
		g.noteAppend(uint64(r.segment))
	})
	return l.mu.appended
}

func (g *Group) noteAppend(segment uint64) {
	if g.mu.firstAppend == 0 {
		g.mu.firstAppend = segment
	}
	g.mu.lastAppend = segment
}

// Truncate removes the entries up to index, which must be durably applied (I3). It changes only memory: Reclaim frees the space
// on disk. If index is not in the log, nothing happens.
func (g *Group) Truncate(index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := g.mu.state.TruncatedIndex
	if index <= t || index > g.last() {
		return
	}
	n := index - t
	g.mu.state.TruncatedIndex, g.mu.state.TruncatedTerm = index, g.mu.refs[n-1].term
	for _, r := range g.mu.refs[:n] {
		g.mu.bytes -= entryHeaderSize + int64(r.length)
	}
	if rest := g.mu.refs[n:]; len(rest) < cap(g.mu.refs)/4 {
		g.mu.refs = slices.Clone(rest)
	} else {
		g.mu.refs = slices.Delete(g.mu.refs, 0, int(n))
	}
}

// Entries appends the entries from lo to hi-1 to dst. It stops early if their size exceeds maxBytes, but returns at least one.
// The Data of recent entries refers to the log's memory, which never changes. Older entries are read from the file and verified.
func (g *Group) Entries(dst []*raftpb.Entry, lo, hi, maxBytes uint64) ([]*raftpb.Entry, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := g.mu.state.TruncatedIndex
	if lo <= t {
		return dst, ErrTruncated
	}
	if hi > g.last()+1 {
		return dst, ErrOutOfRange
	}
	var size uint64
	end := lo
	for ; end < hi; end++ {
		size += uint64(g.mu.refs[end-t-1].length) + entryOverhead
		if size > maxBytes && end > lo {
			break
		}
	}
	return g.entries(dst, lo, end)
}

// entries appends the entries from lo to hi-1 to dst. They must be in the log. The caller holds g.mu.
func (g *Group) entries(dst []*raftpb.Entry, lo, hi uint64) ([]*raftpb.Entry, error) {
	l, t := g.log, g.mu.state.TruncatedIndex
	for i := lo; i < hi; i++ {
		r := g.mu.refs[i-t-1]
		n := entryHeaderSize + int64(r.length)
		l.mu.Lock()
		seg := l.segment(uint64(r.segment))
		b, cached := seg.fromCache(int64(r.offset), n)
		file, err := seg.file, l.mu.err
		l.mu.Unlock()
		if !cached {
			if file == nil {
				return dst, fmt.Errorf("logstore: read %s entry %d: %w", g.id, i, err)
			}
			// The segment's file cannot be closed during this read, because the caller holds the group's mutex. Log.Reclaim frees a segment
			// only after it has copied each group's needed entries elsewhere, and it needs that mutex to do so.
			b = make([]byte, n)
			if _, err := file.ReadAt(b, int64(r.offset)); err != nil {
				return dst, fmt.Errorf("logstore: read %s entry %d: %w", g.id, i, err)
			}
			if !checkEntry(b) {
				return dst, &CorruptionError{File: l.path(seg.name), Offset: int64(r.offset), Reason: fmt.Sprintf("checksum of entry %d of %s", i, g.id)}
			}
		}
		e, _, err := decodeEntry(b)
		if err != nil || e.GetIndex() != i || e.GetTerm() != r.term {
			return dst, &CorruptionError{File: l.path(seg.name), Offset: int64(r.offset), Reason: fmt.Sprintf("entry (%d, %d) in place of (%d, %d) of %s", e.GetIndex(), e.GetTerm(), i, r.term, g.id)}
		}
		dst = append(dst, e)
	}
	return dst, nil
}

// entryOverhead is the number of bytes that the method Entries adds to each entry's data size when it checks its limit maxBytes. It is at
// least the overhead that Raft itself assumes.
const entryOverhead = 24

// Remove removes the group from the log. The Group must not be used afterwards.
func (g *Group) Remove() Pos {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.log
	l.mu.Lock()
	defer l.mu.Unlock()
	l.appendFrame(kindRemove, uint64(g.id), 0, nil)
	delete(l.mu.groups, g.id)
	return l.mu.appended
}
