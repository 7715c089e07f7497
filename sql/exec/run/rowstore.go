package run

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/types"
)

// RowStore holds copies of rows in chunks of columns, and accounts for its memory. Row i is in chunk i / BatchSize, unless the store is
// paged. A paged store has shorter chunks for wide rows, and writes chunks to disk when it exceeds work_mem (paging.go).
type RowStore struct {
	Types  []*types.T
	Chunks []*types.Batch // nil for a chunk on disk
	n      int
	Mem    *memory.Account
	cache  *chunkCache // may be nil
	Held   int64
	spare  []*types.Batch // empty chunks for reuse, see recycle

	sizes []int64 // size of each chunk in bytes
	// starts has the number of the first row of each chunk. It is nil as long as all chunks but the last are full.
	starts []int

	// The following fields are set only for a paged store.
	r *State
	// chunkBytes limits the size of the wide rows in a chunk, unless there is only one. tailBytes is their size in the last chunk.
	chunkBytes, tailBytes int64
	// unordered is set if rows are read in any order.
	unordered bool
	// nextToPage is the first chunk that pageOut has not considered yet.
	nextToPage int
	file       *storeFile
}

// NewStore returns a store that stays in memory.
func (r *State) NewStore(ts []*types.T) *RowStore {
	return &RowStore{Types: ts, Mem: r.Mem, cache: &r.chunks}
}

// Len returns the number of rows.
func (s *RowStore) Len() int { return s.n }

// At returns the chunk of row i and the row's position in it.
func (s *RowStore) At(i int) (*types.Batch, int) {
	if s.starts != nil {
		k := s.chunkOf(i)
		return s.chunk(k), i - s.starts[k]
	}
	return s.chunk(i >> 10), i & (types.BatchSize - 1)
}

// chunkOf returns the number of the chunk that has row i.
func (s *RowStore) chunkOf(i int) int {
	if s.starts == nil {
		return i >> 10
	}
	next, _ := slices.BinarySearch(s.starts, i+1)
	return next - 1
}

func (s *RowStore) chunk(k int) *types.Batch {
	if c := s.Chunks[k]; c != nil {
		return c
	}
	return s.load(k)
}

// tail returns the chunk for the next row. wideBytes is the size of the row if it is wide, and otherwise 0.
func (s *RowStore) tail(wideBytes int64) *types.Batch {
	s.tailBytes += wideBytes
	if k := len(s.Chunks); k > 0 && s.Chunks[k-1].N < types.BatchSize {
		if s.r == nil || s.tailBytes <= s.chunkBytes {
			return s.Chunks[k-1]
		}
		for len(s.starts) < k {
			s.starts = append(s.starts, len(s.starts)*types.BatchSize)
		}
	}
	s.tailBytes = wideBytes
	if s.starts != nil {
		s.starts = append(s.starts, s.n)
	}
	var b *types.Batch
	if n := len(s.spare); n > 0 {
		b, s.spare = s.spare[n-1], s.spare[:n-1]
	} else {
		b = s.cache.take(s.Types)
	}
	s.Chunks, s.sizes = append(s.Chunks, b), append(s.sizes, 0)
	return b
}

// Add copies the selected rows of b to the store.
func (s *RowStore) Add(b *types.Batch) error {
	return s.AddVecs(b.Cols, b)
}

// AddAll copies the remaining rows of an operator to a paged store.
func (s *RowStore) AddAll(in Operator) error {
	for {
		b, err := in.Next()
		if b == nil || err != nil {
			return err
		}
		if err := s.Add(b); err != nil {
			return err
		}
		if err := s.r.Canceled(); err != nil {
			return err
		}
	}
}

// AddVecs copies the rows of cols that b selects.
func (s *RowStore) AddVecs(cols []*types.Vec, b *types.Batch) error {
	narrow := allNarrow(cols, b)
	for k, n := 0, b.Len(); k < n; {
		count, wideBytes := n-k, int64(0)
		if !narrow {
			count, wideBytes = nextRows(cols, b, k)
		}
		if wideBytes >= BatchBytes { // all columns may refer to one large value
			row := make(types.Row, len(cols))
			for c, v := range cols {
				row[c] = v.Get(b.RowAt(k))
			}
			if err := (&types.Meter{Memory: s.Mem.Pool()}).RoomForParts(row); err != nil {
				return err
			}
		}
		t := s.tail(wideBytes)
		count = min(count, types.BatchSize-t.N)
		var size int64
		for c, dst := range t.Cols {
			size += appendRows(dst, cols[c], b, k, count)
		}
		s.sizes[len(s.sizes)-1] += size
		t.N += count
		s.n += count
		k += count
		if err := s.keep(size); err != nil {
			return err
		}
	}
	return nil
}

// wideRowBytes is the minimum size of a wide row. Only values of variable length count. A store copies wide rows one at a time, and
// accounts for each before it copies the next.
const wideRowBytes = 2 << 10

// BatchBytes is the size at which a batch of wide rows ends. A batch of narrow rows is full before it reaches this size.
const BatchBytes = types.BatchSize * wideRowBytes

// HasRoom reports whether an operator may copy another row into its output. size is the sum of RowBytes for the rows in b.
func HasRoom(b *types.Batch, size int64) bool { return b.N < types.BatchSize && size < BatchBytes }

// variableBytes returns the size of value i, or 0 if it has a fixed length.
func variableBytes(v *types.Vec, i int) int64 {
	switch {
	case v.IsNull(i):
	case len(v.Bytes) > 0:
		return int64(len(v.Bytes[i]))
	case len(v.Datums) > 0:
		return v.Datums[i].Size()
	}
	return 0
}

// RowBytes returns the size of the values of variable length in row i.
func RowBytes(cols []*types.Vec, i int) (size int64) {
	for _, v := range cols {
		size += variableBytes(v, i)
	}
	return size
}

// allNarrow reports whether all selected rows are narrow. It adds up the longest value of each column, so it may miss that they are.
func allNarrow(cols []*types.Vec, b *types.Batch) bool {
	sum, n := 0, b.Len()
	for _, v := range cols {
		longest := 0
		switch {
		case len(v.Bytes) > 0:
			for k := range n {
				longest = max(longest, len(v.Bytes[b.RowAt(k)]))
			}
		case len(v.Datums) > 0 && v.T.Family != types.FamNumeric && v.T.Family != types.FamInterval: // these are short, or rarely long
			for k := range n {
				longest = max(longest, int(variableBytes(v, b.RowAt(k))))
			}
		}
		sum += longest
	}
	return sum < wideRowBytes
}

// nextRows returns how many of the selected rows from k on may be copied together: either narrow rows, or one wide row. wideBytes is
// the size of the latter.
func nextRows(cols []*types.Vec, b *types.Batch, k int) (count int, wideBytes int64) {
	for ; k+count < b.Len(); count++ {
		if size := RowBytes(cols, b.RowAt(k+count)); size >= wideRowBytes {
			if count == 0 {
				return 1, size
			}
			break
		}
	}
	return count, 0
}

// keep accounts for added rows.
func (s *RowStore) keep(size int64) error {
	if err := s.Grow(size); err != nil {
		return err
	}
	s.cache.grow(size)
	return s.pageOut()
}

// appendRows copies selected rows k..k+n-1 of src to the end of dst and returns their size in bytes.
func appendRows(dst, src *types.Vec, b *types.Batch, k, n int) int64 {
	base := dst.Len()
	dst.Resize(base + n)
	switch src.T.Family {
	case types.FamInt, types.FamBool:
		if b.Sel == nil {
			copy(dst.Ints[base:], src.Ints[k:k+n])
		} else {
			for i := range n {
				dst.Ints[base+i] = src.Ints[b.Sel[k+i]]
			}
		}
		copyNulls(dst, src, b, base, k, n)
		return int64(8 * n)
	case types.FamFloat:
		if b.Sel == nil {
			copy(dst.Floats[base:], src.Floats[k:k+n])
		} else {
			for i := range n {
				dst.Floats[base+i] = src.Floats[b.Sel[k+i]]
			}
		}
		copyNulls(dst, src, b, base, k, n)
		return int64(8 * n)
	}
	size := int64(24 * n)
	for i := range n {
		d := src.Get(b.RowAt(k + i))
		dst.SetCopy(base+i, d)
		size += d.Size() - 24
	}
	return size
}

func copyNulls(dst, src *types.Vec, b *types.Batch, base, k, n int) {
	if !src.HasNulls {
		return
	}
	for i := range n {
		if src.Nulls.Get(b.RowAt(k + i)) {
			dst.SetNull(base + i)
		}
	}
}

// AddRow copies one row.
func (s *RowStore) AddRow(row types.Row) error {
	size, wideBytes := RowSize(row), int64(0)
	if size >= wideRowBytes {
		wideBytes = size
	}
	s.tail(wideBytes).AppendRow(row)
	s.n++
	s.sizes[len(s.sizes)-1] += size
	return s.keep(size)
}

// Get returns the value of a column in row i.
func (s *RowStore) Get(i, col int) types.Datum {
	b, k := s.At(i)
	return b.Cols[col].Get(k)
}

// Row appends row i to dst. Byte values alias the store.
func (s *RowStore) Row(dst types.Row, i int) types.Row {
	b, k := s.At(i)
	return b.ReadRow(dst, k)
}

// Reset empties the store, which may be nil, and releases its memory.
func (s *RowStore) Reset() {
	if s == nil {
		return
	}
	s.Chunks, s.sizes, s.starts, s.n, s.nextToPage = nil, nil, nil, 0, 0
	s.Mem.Shrink(s.Held)
	s.Held = 0
	if s.file != nil {
		s.file.close()
		s.file = nil
	}
}

// recycledChunks is the maximum number of chunks that recycle keeps.
const recycledChunks = 16

// Recycle empties a store that will soon be filled again. Rows that the store has returned become invalid, because their memory
// is reused.
func (s *RowStore) Recycle() {
	if s.file != nil {
		s.Reset()
		return
	}
	keep := s.Chunks[:min(len(s.Chunks), recycledChunks)]
	s.Reset()
	for _, b := range keep {
		for _, v := range b.Cols {
			v.Reset()
		}
		b.N = 0
	}
	s.spare = keep
}

// Grow accounts for n bytes that are not part of the rows.
func (s *RowStore) Grow(n int64) error {
	if err := s.Mem.Grow(n); err != nil {
		return err
	}
	s.Held += n
	return nil
}

// StoreReader returns the rows of a store batch by batch. It has its own batch header, so a consumer may change the selection.
type StoreReader struct {
	Store *RowStore
	next  int
	Batch types.Batch
}

// Next returns the next batch, or nil at the end.
func (r *StoreReader) Next() *types.Batch {
	if r.next >= len(r.Store.Chunks) {
		return nil
	}
	c := r.Store.chunk(r.next)
	r.next++
	r.Batch.Cols, r.Batch.N, r.Batch.Sel = c.Cols, c.N, nil
	return &r.Batch
}

// FillsBatch reports whether a list of rows for gather is full. The caller must ask after it adds each row. A batch keeps the chunks
// of its values in memory even after the store has dropped them, and no Monitor counts this memory. So a batch gets rows from at
// most two chunks on disk.
func (s *RowStore) FillsBatch(idx []uint32) bool {
	return len(idx) == types.BatchSize || s.file != nil && s.endsOnDisk(idx)
}

// Gather copies the rows of s that idx lists to out, in that order. out[i] gets column cols[i]. The index NoPartner stands for a
// row of NULLs. Byte values alias the store, so a list of rows of a paged store must end where FillsBatch says.
func (s *RowStore) Gather(out []*types.Vec, cols []int, idx []uint32) {
	for o, c := range cols {
		dst := out[o]
		dst.Init(s.Types[c])
		dst.Resize(len(idx))
		switch family := s.Types[c].Family; {
		case s.starts != nil:
			for i, r := range idx {
				if r == NoPartner {
					dst.SetNull(i)
					continue
				}
				chunk, k := s.At(int(r))
				dst.CopyFrom(i, chunk.Cols[c], k)
			}
		case family == types.FamInt || family == types.FamBool:
			for i, r := range idx {
				if r == NoPartner {
					dst.SetNull(i)
					continue
				}
				v := s.chunk(int(r >> 10)).Cols[c]
				k := int(r) & (types.BatchSize - 1)
				if v.HasNulls && v.Nulls.Get(k) {
					dst.SetNull(i)
					continue
				}
				dst.Ints[i] = v.Ints[k]
			}
		default:
			for i, r := range idx {
				if r == NoPartner {
					dst.SetNull(i)
					continue
				}
				v := s.chunk(int(r >> 10)).Cols[c]
				dst.CopyFrom(i, v, int(r)&(types.BatchSize-1))
			}
		}
	}
}

// NoPartner represents the missing right row in a pair of an outer join.
const NoPartner = math.MaxUint32

// StoredRows returns the rows of a store.
type StoredRows struct {
	Eager
	StoreReader
}

func (o *StoredRows) Open() error                 { return nil }
func (o *StoredRows) Next() (*types.Batch, error) { return o.StoreReader.Next(), nil }
func (o *StoredRows) Close()                      {}
