package branch

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sort"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// A marker is a key that records that a branch has copied an extent (a run of consecutive rows) from its origin. A marker is stored under
// the end key of its extent. So to find out whether a row is copied, it is enough to read the first marker after the row's key. Both bounds
// are stored without the prefix of the index:
//
//	+-------------------+-------+---------+-----+      +----------+-------+
//	| keys.ExtentMarkers | index | last u8 | end |  ->  | size u64 | start |
//	+-------------------+-------+---------+-----+      +----------+-------+
//
// The field "last" is 1 if the extent (the run of copied rows) is the final one of its index. The field "end" is then empty. The field
// "size" is the total size of the extent's keys and values, in bytes.

// markerHeadLen is the length of the fixed prefix of a marker key. A marker key records that a span of rows has been copied to a branch.
// The end key of that span follows the prefix.
const markerHeadLen = keys.IndexPrefixLen + 1 + 4 + 1

// markerKey returns the key under which a branch records that it has copied the run of rows (extent) with the given end key.
func (x *index) markerKey(end keys.Key) keys.Key {
	table, id, _ := keys.DecodeTable(x.Start)
	key := append(keys.ExtentMarkers(make(keys.Key, 0, markerHeadLen+len(end)), table), id...)
	if !less(end, x.End) {
		return append(key, 1)
	}
	return append(append(key, 0), end[keys.IndexPrefixLen:]...)
}

var errMarker = errors.New("branch: malformed marker")

// extentOf decodes a marker, and returns the span of keys that the marker records as copied.
func (x *index) extentOf(key, value []byte) (keys.Span, error) {
	if len(key) < markerHeadLen || len(value) < 8 {
		return keys.Span{}, errMarker
	}
	extent := keys.Span{Start: slices.Concat(x.Start, value[8:]), End: x.End}
	if key[markerHeadLen-1] == 0 {
		extent.End = slices.Concat(x.Start, key[markerHeadLen:])
	}
	return extent, nil
}

// CopiedBytes returns the size of the rows that a branch has copied from its origin. now is the present time.
func (d *Definition) CopiedBytes(ctx context.Context, s kv.Sender, now hlc.Timestamp) (total int64, _ error) {
	var rows kv.Rows
	for i, l := range d.Indexes {
		table := l.IDs[0].Table()
		if i > 0 && d.Indexes[i-1].IDs[0].Table() == table {
			continue
		}
		prefix := keys.ExtentMarkers(nil, table)
		for start := prefix; start != nil; rows.Reset() {
			op := kv.Op{Kind: kv.OpScan, Key: start, EndKey: keys.PrefixEnd(prefix), MaxBytes: fillBytes, Rows: &rows}
			b := kv.Batch{ReadTS: now, Ops: []kv.Op{op}}
			if err := s.Send(ctx, &b); err != nil {
				return 0, err
			}
			for _, value := range rows.Pairs {
				if len(value) < 8 {
					return 0, errMarker
				}
				total += int64(binary.BigEndian.Uint64(value))
			}
			start = b.Ops[0].Resume
		}
	}
	return total, nil
}

// markersAhead is the maximum number of markers that one lookup fetches for a scan. A marker records that a span of rows has been copied to
// the branch. The node caches all fetched markers, so that the scan needs fewer lookups.
const markersAhead = 64

// probe is a lookup that finds out whether the branch has already copied the first keys of a span from its origin. If reverse is set, it
// examines the last keys of the span instead.
type probe struct {
	x       *index
	span    keys.Span // within x
	reverse bool
	// These two fields are the result of the lookup, which asks whether the rows of a span are already copied to the branch. The answer may
	// cover only the beginning of the span (in a reverse lookup, its end). The field part holds the covered keys. The field filled is true
	// if all their rows are copied, and false if all must be read from the origin.
	part   keys.Span
	filled bool
}

// fromCache checks whether this node's cache shows that the branch has already copied the keys in question. If so, it stores the answer in
// p and returns true.
func (p *probe) fromCache() bool {
	known, ok := p.x.filled.find(p.span, p.reverse)
	if ok {
		p.setFilled(known)
	}
	return ok
}

func (p *probe) setFilled(s keys.Span) {
	p.part, p.filled = keys.Span{Start: greater(s.Start, p.span.Start), End: lesser(s.End, p.span.End)}, true
}

// appendScans appends to ops the scans that find out whether the branch has already copied a span from its origin. For each copied run of
// rows, the branch stores a marker under the run's end key. So a key is copied only if the next marker after it covers it, and the scans
// begin with that marker.
func (p *probe) appendScans(ops []kv.Op) []kv.Op {
	x := p.x
	next := kv.Op{Kind: kv.OpScan, EndKey: keys.Next(x.markerKey(x.End)), MaxRows: 1, Rows: new(kv.Rows)}
	if p.reverse {
		next.Key = x.markerKey(p.span.End)
		return append(ops, next,
			kv.Op{Kind: kv.OpScan, Reverse: true, Key: x.markerKey(x.Start), EndKey: next.Key, MaxRows: markersAhead, Rows: new(kv.Rows)})
	}
	if next.Key = keys.Next(x.markerKey(p.span.Start)); len(p.span.End) != len(p.span.Start)+1 {
		next.MaxRows = markersAhead
	}
	return append(ops, next)
}

// takeScans reads the results of the scans that appendScans has created, and records in p whether the keys are already copied to the
// branch. These scans must be at the beginning of ops. It returns the remaining operations.
func (p *probe) takeScans(ops []kv.Op) ([]kv.Op, error) {
	p.part, p.filled = p.span, false
	next, err := p.learn(ops[0].Rows)
	if err != nil {
		return nil, err
	}
	if !p.reverse {
		if next.Start != nil && !less(p.span.Start, next.Start) {
			p.setFilled(next)
		} else if next.Start != nil {
			p.part.End = lesser(p.span.End, next.Start)
		}
		p.fromCache() // it may know a longer part
		return ops[1:], nil
	}
	previous, err := p.learn(ops[1].Rows)
	if next.Start != nil && less(next.Start, p.span.End) {
		p.setFilled(next)
	} else if previous.Start != nil {
		p.part.Start = greater(p.span.Start, previous.End)
	}
	p.fromCache()
	return ops[2:], err
}

// learn adds spans that the branch has already copied from its origin to this node's cache. It decodes them from the given marker rows,
// each of which records one copied span. It returns the first span, or the zero Span if there are no rows.
func (p *probe) learn(markers *kv.Rows) (first keys.Span, _ error) {
	for key, value := range markers.Pairs {
		extent, err := p.x.extentOf(key, value)
		if err != nil {
			return first, err
		}
		if p.x.filled.add(extent); first.Start == nil {
			first = extent
		}
	}
	return first, nil
}

// cachedSpansMax limits the memory of a spanCache. A cache that has reached this number of spans discards them all.
const cachedSpansMax = 8192

// spanCache is a set of keys, stored as spans. It records which keys a branch has already copied from its origin. It forgets all spans when
// it is full. It is safe for concurrent use.
type spanCache struct {
	mu sync.RWMutex
	// spans is sorted by key. No two spans overlap or are adjacent. The bytes of their keys never change.
	spans []keys.Span
}

func (c *spanCache) add(s keys.Span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.spans) == cachedSpansMax {
		c.spans = nil
	}
	from := sort.Search(len(c.spans), func(i int) bool { return !less(c.spans[i].End, s.Start) })
	to := from
	for ; to < len(c.spans) && !less(s.End, c.spans[to].Start); to++ {
		s = keys.Span{Start: lesser(s.Start, c.spans[to].Start), End: greater(s.End, c.spans[to].End)}
	}
	c.spans = slices.Replace(c.spans, from, to, s)
}

// find returns the cached span that contains the first key of s, or the last key of s if reverse is set.
func (c *spanCache) find(s keys.Span, reverse bool) (_ keys.Span, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	i := sort.Search(len(c.spans), func(i int) bool {
		if reverse {
			return !less(c.spans[i].End, s.End)
		}
		return less(s.Start, c.spans[i].End)
	})
	if i == len(c.spans) || reverse && !less(c.spans[i].Start, s.End) || !reverse && less(s.Start, c.spans[i].Start) {
		return keys.Span{}, false
	}
	return c.spans[i], true
}

// covers reports whether this node's cache shows that all keys of the index within s are already copied. The span s may be a single key.
func (x *index) covers(s keys.Span) bool {
	s.Start = greater(s.Start, x.Start)
	known, ok := x.filled.find(s, false)
	return ok && (s.IsPoint() || !less(known.End, lesser(s.End, x.End)))
}
