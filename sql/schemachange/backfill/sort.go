package backfill

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// sortBuffer collects the pairs of one index. If they do not ascend, it sorts them in runs of writeBytes, in the background. Such a run
// fits into the processor's cache. The zero value is empty.
type sortBuffer struct {
	// rows has the pairs that are in no run yet.
	rows kv.Rows
	runs []*run
	// sorting is not nil while a goroutine owns the last run. The goroutine sends the memory that it no longer needs.
	sorting chan sortSpace
	// size is the size of rows and runs together.
	size int
	// last is the offset of the last pair.
	last int
	// unsorted is set if the keys do not ascend.
	unsorted bool
	// spilled has the earlier pairs that wait for a merge. It is nil if there are none.
	spilled *runFile
}

// add adds a copy of a pair, and returns its size in the buffer.
func (b *sortBuffer) add(key, value []byte) int {
	if b.rows.Count > 0 && !b.unsorted {
		b.unsorted = bytes.Compare(keyAt(&b.rows, b.last), key) > 0
	}
	if b.unsorted && len(b.rows.Buf) >= writeBytes {
		b.beginSort()
	}
	b.last = len(b.rows.Buf)
	if cap(b.rows.Buf)-b.last < 2*(len(key)+len(value)) {
		b.rows.Buf = slices.Grow(b.rows.Buf, b.last) // double the size, because append would copy the rows more often
	}
	b.rows.Append(key, value, 0)
	b.size += len(b.rows.Buf) - b.last
	return len(b.rows.Buf) - b.last
}

// beginSort turns b.rows into a run, after the previous sort has ended.
func (b *sortBuffer) beginSort() {
	s, r, done := b.awaitSort(), new(run), make(chan sortSpace, 1)
	s.rows, b.rows = b.rows, kv.Rows{Buf: s.rows.Buf[:0]}
	b.runs, b.sorting = append(b.runs, r), done
	go func() {
		r.block.Buf = s.sorted()
		done <- s
	}()
}

func (b *sortBuffer) awaitSort() (s sortSpace) {
	if b.sorting != nil {
		s, b.sorting = <-b.sorting, nil
	}
	return s
}

// dropSpilled removes the file, and leaves no goroutine.
func (b *sortBuffer) dropSpilled() {
	b.awaitSort()
	if b.spilled != nil {
		_ = b.spilled.file.Close() // its data are no longer needed
		b.spilled = nil
	}
}

func keyAt(rows *kv.Rows, pos int) []byte {
	key, _, _, _, _ := rows.Next(pos)
	return key
}

// portions passes the pairs to send in key order, in the format of kv.Rows. Each portion has new memory and about size bytes. If the
// keys ascend already, the only portion is the buffer itself. The buffer keeps its pairs.
func (b *sortBuffer) portions(size int, send func(portion []byte) error) error {
	if !b.unsorted {
		return send(b.rows.Buf)
	}
	if b.rows.Count > 0 {
		b.beginSort()
	}
	b.awaitSort()
	runs := make([]*run, len(b.runs))
	for i, r := range b.runs {
		runs[i] = &run{block: r.block}
	}
	return mergeRuns(runs, nil, min(size, b.size), send)
}

// sortSpace is the input and the working memory of a sort.
type sortSpace struct {
	rows         kv.Rows
	order, spare []sortKey
}

// sortKey stands for the pair from offset pos to end. head has the first eight bytes of its key after the prefix that all keys
// share. So the sort reads the keys only if their heads are equal.
type sortKey struct {
	head     uint64
	pos, end uint32
}

// sorted returns a copy of the pairs in key order.
func (s *sortSpace) sorted() []byte {
	rows, order := &s.rows, slices.Grow(s.order[:0], s.rows.Count)
	prefix := keyAt(rows, 0)
	for pos := 0; pos < len(rows.Buf); {
		key, _, _, next, _ := rows.Next(pos)
		for !bytes.HasPrefix(key, prefix) {
			prefix = prefix[:min(len(prefix)-1, len(key))]
		}
		order, pos = append(order, sortKey{pos: uint32(pos), end: uint32(next)}), next
	}
	for i := range order {
		var head [8]byte
		copy(head[:], keyAt(rows, int(order[i].pos))[len(prefix):])
		order[i].head = binary.BigEndian.Uint64(head[:])
	}
	s.order, s.spare = sortByHead(order, slices.Grow(s.spare[:0], len(order))[:len(order)])
	for rest := s.order; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].head == rest[0].head {
			n++
		}
		slices.SortFunc(rest[:n], func(x, y sortKey) int { return bytes.Compare(keyAt(rows, int(x.pos)), keyAt(rows, int(y.pos))) })
		rest = rest[n:]
	}
	out := make([]byte, 0, len(rows.Buf))
	for _, k := range s.order {
		out = append(out, rows.Buf[k.pos:k.end]...)
	}
	return out
}

// sortByHead returns the elements of order, sorted by head. It overwrites both slices. It is a radix sort that begins with the least
// significant byte (Knuth, The Art of Computer Programming, section 5.2.5).
func sortByHead(order, spare []sortKey) (sorted, unused []sortKey) {
	for shift := 0; shift < 64; shift += 8 {
		var next [256]int // first the number of keys with each byte, then the position of the next one
		for _, k := range order {
			next[byte(k.head>>shift)]++
		}
		if slices.Contains(next[:], len(order)) {
			continue // all keys have the same byte
		}
		at := 0
		for i, n := range next {
			next[i], at = at, at+n
		}
		for _, k := range order {
			i := byte(k.head >> shift)
			spare[next[i]] = k
			next[i]++
		}
		order, spare = spare, order
	}
	return order, spare
}

// putRows returns the operation that writes the pairs in buf, which are in key order.
func putRows(buf []byte) kv.Op {
	rows := kv.Rows{Buf: buf}
	first, _, _, next, _ := rows.Next(0)
	last := first
	for next < len(buf) {
		last, _, _, next, _ = rows.Next(next)
	}
	return kv.Op{Kind: kv.OpPutRows, Key: first, EndKey: keys.Next(last), Value: buf}
}
