// Package postings keeps the long posting lists of inverted indexes in memory.
//
// The posting list of a key, such as a word, has an entry for each row with this key. The index stores each entry as a key-value
// pair of its own, so that writers never conflict. Reading a pair costs about ten times as much as reading a packed entry. So
// a node keeps the lists that its searches have read, packed into blocks.
//
// A List is a copy of the beginning of a posting list at one timestamp. Nothing invalidates it. Instead, each search asks the
// leaseholder for the entries that have changed at or after this timestamp (kv.ScanChanges), and applies them:
//
//	Cache ── Get ──> List ── Apply ──> List at the snapshot ── Extend ──> longer List ── Put ──> Cache
//	                           ^                                  ^
//	                        changes                   pages that the search reads
//
// The read of the changes is an ordinary read of the transaction, so the cache does not weaken isolation. The read covers the whole
// List, so it can conflict with writers of entries that the search does not need. sql/exec/search/entrycache.go has these steps.
package postings

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/spanlite/spanlite/kv/hlc"
)

// A Block has entries in the order of their rows. An entry consists of the encoded primary key of its row, and a value:
//
//	length uvarint | row | length uvarint | value
type Block []byte

// BlockBytes is the size at which a block is full. A look-up reads half of a block on average.
const BlockBytes = 512

// Append adds an entry to b. row must not be empty.
func (b Block) Append(row, value []byte) Block {
	b = append(binary.AppendUvarint(b, uint64(len(row))), row...)
	return append(binary.AppendUvarint(b, uint64(len(value))), value...)
}

// Cut returns the first entry of b, and the others. row is nil if b is empty or malformed.
func (b Block) Cut() (row, value []byte, rest Block) {
	if len(b) > 2 { // most lengths have one byte
		if v := 1 + int(b[0]); v > 1 && v <= 0x80 && v < len(b) && b[v] < 0x80 {
			if end := v + 1 + int(b[v]); end <= len(b) {
				return b[1:v], b[v+1 : end], b[end:]
			}
		}
	}
	row, rest = cutField(b)
	if value, rest = cutField(rest); value == nil || len(row) == 0 {
		return nil, nil, nil
	}
	return row, value, rest
}

// cutField returns the bytes that follow a length, and the rest. field is nil if b is malformed.
func cutField(b []byte) (field, rest []byte) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil
	}
	return b[n : n+int(size)], b[n+int(size):]
}

// Before returns the number of blocks whose first row is at or before row.
func Before(blocks []Block, row []byte) int {
	above := func(i int) bool { return bytes.Compare(blocks[i].firstRow(), row) > 0 }
	if len(blocks) == 0 || above(0) { // the usual case for a cursor
		return 0
	}
	return sort.Search(len(blocks), above)
}

func (b Block) firstRow() []byte {
	row, _, _ := b.Cut()
	return row
}

// A Builder packs entries into blocks. The zero value has none.
type Builder struct {
	blocks []Block
	open   Block
}

// Add adds a copy of an entry. Its row must be above all earlier ones.
func (b *Builder) Add(row, value []byte) {
	b.open = b.open.Append(row, value)
	if len(b.open) >= BlockBytes {
		b.endBlock()
	}
}

// AddBlock adds a copy of a block, whose rows must be above all earlier ones. It returns false if the block is malformed.
func (b *Builder) AddBlock(block Block) bool {
	for rest := block; len(rest) > 0; {
		var row []byte
		if row, _, rest = rest.Cut(); row == nil {
			return false
		}
	}
	b.endBlock()
	b.open = append(b.open, block...)
	b.endBlock()
	return true
}

func (b *Builder) endBlock() {
	if len(b.open) > 0 {
		b.blocks, b.open = append(b.blocks, slices.Clone(b.open)), b.open[:0]
	}
}

// Blocks returns the blocks of all entries.
func (b *Builder) Blocks() []Block {
	b.endBlock()
	return b.blocks
}

// List is a copy of the beginning of a posting list. Its methods do not change the memory that it shares with a Cache.
type List struct {
	// At is the timestamp at which the entries were read. The List has all changes below At. It may lack those at At, because the
	// reader's own transaction can commit there.
	At     hlc.Timestamp
	Blocks []Block
	// Complete means that Blocks has all entries. Otherwise it has those of the rows below End.
	Complete bool
	End      []byte

	bytes int64
}

// Bytes returns the memory of l.
func (l *List) Bytes() int64 { return l.bytes }

// Size returns the memory of blocks.
func Size(blocks []Block) (n int64) {
	const sliceBytes = 24
	for _, b := range blocks {
		n += sliceBytes + int64(cap(b))
	}
	return n
}

// Extend adds the entries from l.End to end. If end is nil, they complete the list.
func (l *List) Extend(blocks []Block, end []byte) {
	l.Blocks, l.bytes = append(l.Blocks, blocks...), l.bytes+Size(blocks)
	l.End, l.Complete = end, end == nil
}

// Truncate removes the entries from a row on. It may remove some earlier ones too.
func (l *List) Truncate(row []byte) {
	n := Before(l.Blocks, row)
	if n > 0 {
		n--
		row = l.Blocks[n].firstRow()
	}
	// A shorter slice of the same array would keep the removed blocks in memory.
	l.Blocks, l.bytes = slices.Concat(l.Blocks[:n]), l.bytes-Size(l.Blocks[n:])
	l.End, l.Complete = append([]byte{}, row...), false
}

// limit removes the blocks that begin at or beyond a size.
func (l *List) limit(bytesMax int64) {
	if l.bytes <= bytesMax {
		return
	}
	size := int64(0)
	for i, b := range l.Blocks {
		if size >= bytesMax {
			l.Truncate(b.firstRow())
			return
		}
		size += Size(l.Blocks[i : i+1])
	}
}

// Change is the new value of the entry of a row. Value is nil if the entry was deleted.
type Change struct{ Row, Value []byte }

// Apply applies changes, which must be in the order of their rows. It copies only the blocks that change.
func (l *List) Apply(changes []Change) {
	if len(changes) == 0 {
		return
	}
	out, rest := Builder{blocks: make([]Block, 0, len(l.Blocks)+1)}, l.Blocks
	for len(changes) > 0 {
		var block Block
		if len(rest) > 0 {
			i := max(Before(rest, changes[0].Row)-1, 0)
			l.bytes -= Size(rest[i : i+1])
			out.blocks, block, rest = append(out.blocks, rest[:i]...), rest[i], rest[i+1:]
		}
		n := len(changes)
		if len(rest) > 0 {
			n = sort.Search(n, func(i int) bool { return bytes.Compare(changes[i].Row, rest[0].firstRow()) >= 0 })
		}
		first := len(out.blocks)
		out.merge(block, changes[:n])
		l.bytes += Size(out.blocks[first:])
		changes = changes[n:]
	}
	l.Blocks = append(out.blocks, rest...)
}

// merge adds the entries of a block with changes applied. It joins a last block that is less than half full with the one before.
// Otherwise repeated inserts into a full block would make a new block for each entry.
func (b *Builder) merge(block Block, changes []Change) {
	first := len(b.blocks)
	row, value, block := block.Cut()
	for _, c := range changes {
		for ; row != nil && bytes.Compare(row, c.Row) <= 0; row, value, block = block.Cut() {
			if !bytes.Equal(row, c.Row) {
				b.Add(row, value)
			}
		}
		if c.Value != nil {
			b.Add(c.Row, c.Value)
		}
	}
	for ; row != nil; row, value, block = block.Cut() {
		b.Add(row, value)
	}
	if last := len(b.blocks) - 1; last >= first && len(b.open) < BlockBytes/2 {
		b.blocks[last], b.open = slices.Concat(b.blocks[last], b.open), b.open[:0]
	}
	b.endBlock()
}
