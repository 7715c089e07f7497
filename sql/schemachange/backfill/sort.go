package backfill

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// sortBuffer collects the pairs of one index. The zero value is empty.
type sortBuffer struct {
	rows kv.Rows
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
		b.unsorted = bytes.Compare(b.keyAt(b.last), key) > 0
	}
	b.last = len(b.rows.Buf)
	if cap(b.rows.Buf)-b.last < 2*(len(key)+len(value)) {
		b.rows.Buf = slices.Grow(b.rows.Buf, b.last) // double the size, because append would copy the rows more often
	}
	b.rows.Append(key, value, 0)
	return len(b.rows.Buf) - b.last
}

func (b *sortBuffer) dropSpilled() {
	if b.spilled != nil {
		_ = b.spilled.file.Close() // its data are no longer needed
		b.spilled = nil
	}
}

func (b *sortBuffer) keyAt(pos int) []byte {
	key, _, _, _, _ := b.rows.Next(pos)
	return key
}

// portions returns the pairs in key order, in the format of kv.Rows. Each portion has new memory and about size bytes. If the keys
// ascend already, the only portion is the buffer itself.
func (b *sortBuffer) portions(size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if !b.unsorted {
			yield(b.rows.Buf)
			return
		}
		var out []byte
		order := b.sorted()
		for i, p := range order {
			if out == nil {
				out = make([]byte, 0, min(len(b.rows.Buf), size+size/8))
			}
			if out = append(out, b.rows.Buf[p.pos:p.end]...); len(out) >= size || i == len(order)-1 {
				if !yield(out) {
					return
				}
				out = nil
			}
		}
	}
}

// sortKey stands for the pair from offset pos to end. head has the first eight bytes of its key after the prefix that all keys
// share. So the sort reads the keys only if their heads are equal.
type sortKey struct {
	head     uint64
	pos, end uint32
}

// sorted returns the pairs in key order.
func (b *sortBuffer) sorted() []sortKey {
	order := make([]sortKey, 0, b.rows.Count)
	prefix := b.keyAt(0)
	for pos := 0; pos < len(b.rows.Buf); {
		key, _, _, next, _ := b.rows.Next(pos)
		for !bytes.HasPrefix(key, prefix) {
			prefix = prefix[:min(len(prefix)-1, len(key))]
		}
		order, pos = append(order, sortKey{pos: uint32(pos), end: uint32(next)}), next
	}
	for i := range order {
		var head [8]byte
		copy(head[:], b.keyAt(int(order[i].pos))[len(prefix):])
		order[i].head = binary.BigEndian.Uint64(head[:])
	}
	order = sortByHead(order)
	for rest := order; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].head == rest[0].head {
			n++
		}
		slices.SortFunc(rest[:n], func(x, y sortKey) int { return bytes.Compare(b.keyAt(int(x.pos)), b.keyAt(int(y.pos))) })
		rest = rest[n:]
	}
	return order
}

// sortByHead returns the elements of order, sorted by head. It overwrites order. It is a radix sort that begins with the least
// significant byte (Knuth, The Art of Computer Programming, section 5.2.5).
func sortByHead(order []sortKey) []sortKey {
	spare := make([]sortKey, len(order))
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
	return order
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
