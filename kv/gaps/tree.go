package gaps

import (
	"bytes"
	"math"
	"math/rand/v2"
	"unsafe"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/rowcache"
)

// tree is a treap of pieces that cover the key space (Seidel and Aragon, "Randomized Search Trees", 1996). Invariant: the last
// piece is no gap.
type tree struct {
	root, first *piece
	// bytes is the memory of all pieces but the first. rowBytes is the part of it for rows.
	bytes, rowBytes int
}

// piece is the span from start to the start of the next piece.
type piece struct {
	start      keys.Key
	child      [2]*piece // by direction
	parent     *piece
	prev, next *piece // next is nil for the last piece, and for a removed one
	priority   uint32
	fact
	summary
}

// fact is what is known about a piece.
type fact struct {
	since hlc.Timestamp
	// number orders the gaps by the time of their addition.
	number uint64
	// credit is what cuts have left of Gap.Steps. The parts of a gap share it.
	credit *int
	row    *rowcache.Entry
}

var unknown = fact{since: hlc.Max}

func (f *fact) isGap() bool { return f.since != hlc.Max }

func (f *fact) rowSize() int {
	if f.row == nil {
		return 0
	}
	return int(unsafe.Sizeof(*f.row)) + len(f.row.Key) + len(f.row.Value)
}

// summary has the extremes of the facts in a subtree.
type summary struct {
	sinceMin, sinceMax hlc.Timestamp
	numberMax          uint64
	hasRows            bool
}

// reader selects the gaps that a read may use. ts is below hlc.Max.
type reader struct {
	ts     hlc.Timestamp
	number uint64
}

var allGaps = reader{hlc.Max - 1, math.MaxUint64}

func (r reader) knows(p *piece) bool { return p.since <= r.ts && p.number <= r.number }

// stopsAt reports whether p ends the search for a gap that r knows. If gap is false, the search is for anything to read.
func (r reader) stopsAt(p *piece, gap bool) bool { return r.knows(p) == gap || !gap && p.row != nil }

type direction int

const (
	backward direction = iota
	forward
)

func (d direction) opposite() direction { return 1 - d }

func (d direction) span(from, to keys.Key) keys.Span {
	if d == backward {
		from, to = to, from
	}
	return keys.Span{Start: from, End: to}
}

func (d direction) before(a, b keys.Key) bool {
	s := d.span(a, b)
	return bytes.Compare(s.Start, s.End) < 0
}

// entry returns the bound at which a scan enters p from another piece.
func (p *piece) entry(d direction) keys.Key {
	if d == backward {
		return p.next.start
	}
	return p.start
}

func (p *piece) neighbour(d direction) *piece {
	if d == backward {
		return p.prev
	}
	return p.next
}

func (p *piece) size() int { return int(unsafe.Sizeof(*p)) + cap(p.start) }

func newTree() tree {
	p := &piece{start: keys.Key{}}
	p.set(unknown)
	return tree{root: p, first: p}
}

// find returns the piece in which a scan from a bound begins.
func (t *tree) find(bound keys.Key, d direction) *piece {
	found := t.first
	for p := t.root; p != nil; {
		if order := bytes.Compare(p.start, bound); order < 0 || order == 0 && d == forward {
			found, p = p, p.child[forward]
		} else {
			p = p.child[backward]
		}
	}
	return found
}

// seek returns the nearest piece beyond p at which r stops, or nil.
func (p *piece) seek(d direction, r reader, gap bool) *piece {
	if n := p.neighbour(d); n == nil || r.stopsAt(n, gap) {
		return n
	}
	for {
		if found := p.child[d].search(d, r, gap); found != nil {
			return found
		}
		for p.parent != nil && p.side() == d {
			p = p.parent
		}
		if p = p.parent; p == nil || r.stopsAt(p, gap) {
			return p
		}
	}
}

// search is like seek for the subtree of p, which may be nil.
func (p *piece) search(d direction, r reader, gap bool) *piece {
	if p == nil || gap && p.sinceMin > r.ts || !gap && p.sinceMax <= r.ts && p.numberMax <= r.number && !p.hasRows {
		return nil
	}
	if found := p.child[d.opposite()].search(d, r, gap); found != nil {
		return found
	}
	if r.stopsAt(p, gap) {
		return p
	}
	return p.child[d].search(d, r, gap)
}

// assign makes a span one piece. It ignores an empty span.
func (t *tree) assign(span keys.Span, f fact) {
	if !forward.before(span.Start, span.End) {
		return
	}
	p, end := t.divide(span.Start), t.divide(span.End)
	for p.next != end {
		t.removeAfter(p)
	}
	t.set(p, f)
}

// set is like piece.set for a fact with another row.
func (t *tree) set(p *piece, f fact) {
	grown := f.rowSize() - p.rowSize()
	t.bytes += grown
	t.rowBytes += grown
	p.set(f)
}

// divide returns the piece that starts at key. It creates it if necessary.
func (t *tree) divide(key keys.Key) *piece {
	left := t.find(key, forward)
	if bytes.Equal(left.start, key) {
		return left
	}
	p := &piece{start: keys.Clone(key), prev: left, next: left.next, priority: rand.Uint32()}
	if p.next != nil {
		p.next.prev = p
	}
	if left.next = p; left.child[forward] == nil {
		left.adopt(forward, p)
	} else {
		p.next.adopt(backward, p)
	}
	p.set(fact{since: left.since, number: left.number, credit: left.credit})
	for p.parent != nil && p.priority > p.parent.priority {
		t.lift(p)
	}
	t.bytes += p.size()
	return p
}

// removeAfter extends left over the next piece.
func (t *tree) removeAfter(left *piece) {
	p := left.next
	if p.next != nil {
		p.next.prev = left
	}
	for p.child != [2]*piece{} {
		c := p.child[backward]
		if other := p.child[forward]; c == nil || other != nil && other.priority > c.priority {
			c = other
		}
		t.lift(c)
	}
	p.parent.child[p.side()], left.next, p.next = nil, p.next, nil
	p.parent.set(p.parent.fact)
	t.bytes -= p.size() + p.rowSize()
	t.rowBytes -= p.rowSize()
}

// lift rotates p above its parent.
func (t *tree) lift(p *piece) {
	parent, d := p.parent, p.side()
	if parent == t.root {
		t.root, p.parent = p, nil
	} else {
		parent.parent.adopt(parent.side(), p)
	}
	parent.adopt(d, p.child[d.opposite()])
	p.adopt(d.opposite(), parent)
	parent.summarize()
	p.summarize()
}

func (p *piece) side() direction {
	if p.parent.child[forward] == p {
		return forward
	}
	return backward
}

func (p *piece) adopt(d direction, child *piece) {
	if p.child[d] = child; child != nil {
		child.parent = p
	}
}

// set changes the fact of p, and updates the summaries.
func (p *piece) set(f fact) {
	for p.fact = f; p != nil && p.summarize(); {
		p = p.parent
	}
}

func (p *piece) summarize() (changed bool) {
	s := summary{p.since, p.since, p.number, p.row != nil}
	for _, c := range p.child {
		if c != nil {
			s = summary{min(s.sinceMin, c.sinceMin), max(s.sinceMax, c.sinceMax), max(s.numberMax, c.numberMax), s.hasRows || c.hasRows}
		}
	}
	changed, p.summary = s != p.summary, s
	return changed
}
