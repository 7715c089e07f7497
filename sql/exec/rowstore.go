package exec

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// rowStore holds copies of rows in chunks of columns, and accounts for its memory. Row i is in chunk i / BatchSize, unless the store is
// paged. A paged store has shorter chunks for wide rows, and writes chunks to disk when it exceeds work_mem (paging.go).
type rowStore struct {
	ts     []*types.T
	chunks []*types.Batch // nil for a chunk on disk
	n      int
	mem    *memory.Account
	cache  *chunkCache // may be nil
	held   int64
	spare  []*types.Batch // empty chunks for reuse, see recycle

	sizes []int64 // size of each chunk in bytes
	// starts has the number of the first row of each chunk. It is nil as long as all chunks but the last are full.
	starts []int

	// The following fields are set only for a paged store.
	r *run
	// chunkBytes limits the size of the wide rows in a chunk, unless there is only one. tailBytes is their size in the last chunk.
	chunkBytes, tailBytes int64
	// unordered is set if rows are read in any order.
	unordered bool
	// nextToPage is the first chunk that pageOut has not considered yet.
	nextToPage int
	file       *storeFile
}

func (r *run) newStore(ts []*types.T) *rowStore {
	return &rowStore{ts: ts, mem: r.c.Mem, cache: &r.chunks}
}

func (s *rowStore) len() int { return s.n }

// at returns the chunk of row i and the row's position in it.
func (s *rowStore) at(i int) (*types.Batch, int) {
	if s.starts != nil {
		k := s.chunkOf(i)
		return s.chunk(k), i - s.starts[k]
	}
	return s.chunk(i >> 10), i & (types.BatchSize - 1)
}

// chunkOf returns the number of the chunk that has row i.
func (s *rowStore) chunkOf(i int) int {
	if s.starts == nil {
		return i >> 10
	}
	next, _ := slices.BinarySearch(s.starts, i+1)
	return next - 1
}

func (s *rowStore) chunk(k int) *types.Batch {
	if c := s.chunks[k]; c != nil {
		return c
	}
	return s.load(k)
}

// tail returns the chunk for the next row. wideBytes is the size of the row if it is wide, and otherwise 0.
func (s *rowStore) tail(wideBytes int64) *types.Batch {
	s.tailBytes += wideBytes
	if k := len(s.chunks); k > 0 && s.chunks[k-1].N < types.BatchSize {
		if s.r == nil || s.tailBytes <= s.chunkBytes {
			return s.chunks[k-1]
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
		b = s.cache.take(s.ts)
	}
	s.chunks, s.sizes = append(s.chunks, b), append(s.sizes, 0)
	return b
}

// add copies the selected rows of b to the store.
func (s *rowStore) add(b *types.Batch) error {
	return s.addVecs(b.Cols, b)
}

// addAll copies the remaining rows of an operator to a paged store.
func (s *rowStore) addAll(in operator) error {
	for {
		b, err := in.Next()
		if b == nil || err != nil {
			return err
		}
		if err := s.add(b); err != nil {
			return err
		}
		if err := s.r.canceled(); err != nil {
			return err
		}
	}
}

// addVecs copies the rows of cols that b selects.
func (s *rowStore) addVecs(cols []*types.Vec, b *types.Batch) error {
	narrow := allNarrow(cols, b)
	for k, n := 0, b.Len(); k < n; {
		count, wideBytes := n-k, int64(0)
		if !narrow {
			count, wideBytes = nextRows(cols, b, k)
		}
		if wideBytes >= batchBytes { // all columns may refer to one large value
			row := make(types.Row, len(cols))
			for c, v := range cols {
				row[c] = v.Get(b.RowAt(k))
			}
			if err := (&types.Meter{Memory: s.mem.Pool()}).RoomForParts(row); err != nil {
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

// batchBytes is the size at which a batch of wide rows ends. A batch of narrow rows is full before it reaches this size.
const batchBytes = types.BatchSize * wideRowBytes

// hasRoom reports whether an operator may copy another row into its output. size is the sum of rowBytes for the rows in b.
func hasRoom(b *types.Batch, size int64) bool { return b.N < types.BatchSize && size < batchBytes }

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

// rowBytes returns the size of the values of variable length in row i.
func rowBytes(cols []*types.Vec, i int) (size int64) {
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
		if size := rowBytes(cols, b.RowAt(k+count)); size >= wideRowBytes {
			if count == 0 {
				return 1, size
			}
			break
		}
	}
	return count, 0
}

// keep accounts for added rows.
func (s *rowStore) keep(size int64) error {
	if err := s.grow(size); err != nil {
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

// addRow copies one row.
func (s *rowStore) addRow(row types.Row) error {
	size, wideBytes := rowSize(row), int64(0)
	if size >= wideRowBytes {
		wideBytes = size
	}
	s.tail(wideBytes).AppendRow(row)
	s.n++
	s.sizes[len(s.sizes)-1] += size
	return s.keep(size)
}

// get returns the value of a column in row i.
func (s *rowStore) get(i, col int) types.Datum {
	b, k := s.at(i)
	return b.Cols[col].Get(k)
}

// row appends row i to dst. Byte values alias the store.
func (s *rowStore) row(dst types.Row, i int) types.Row {
	b, k := s.at(i)
	return b.ReadRow(dst, k)
}

// reset empties the store, which may be nil, and releases its memory.
func (s *rowStore) reset() {
	if s == nil {
		return
	}
	s.chunks, s.sizes, s.starts, s.n, s.nextToPage = nil, nil, nil, 0, 0
	s.mem.Shrink(s.held)
	s.held = 0
	if s.file != nil {
		s.file.close()
		s.file = nil
	}
}

// recycledChunks is the maximum number of chunks that recycle keeps.
const recycledChunks = 16

// recycle empties a store that will soon be filled again. Rows that the store has returned become invalid, because their memory
// is reused.
func (s *rowStore) recycle() {
	if s.file != nil {
		s.reset()
		return
	}
	keep := s.chunks[:min(len(s.chunks), recycledChunks)]
	s.reset()
	for _, b := range keep {
		for _, v := range b.Cols {
			v.Reset()
		}
		b.N = 0
	}
	s.spare = keep
}

// grow accounts for n bytes that are not part of the rows.
func (s *rowStore) grow(n int64) error {
	if err := s.mem.Grow(n); err != nil {
		return err
	}
	s.held += n
	return nil
}

// storeReader returns the rows of a store batch by batch. It has its own batch header, so a consumer may change the selection.
type storeReader struct {
	s    *rowStore
	next int
	b    types.Batch
}

func (r *storeReader) Next() *types.Batch {
	if r.next >= len(r.s.chunks) {
		return nil
	}
	c := r.s.chunk(r.next)
	r.next++
	r.b.Cols, r.b.N, r.b.Sel = c.Cols, c.N, nil
	return &r.b
}

// fillsBatch reports whether a list of rows for gather is full. The caller must ask after it adds each row. A batch keeps the chunks
// of its values in memory even after the store has dropped them, and no Monitor counts this memory. So a batch gets rows from at
// most two chunks on disk.
func (s *rowStore) fillsBatch(idx []uint32) bool {
	return len(idx) == types.BatchSize || s.file != nil && s.endsOnDisk(idx)
}

// gather copies the rows of s that idx lists to out, in that order. out[i] gets column cols[i]. The index noPartner stands for a
// row of NULLs. Byte values alias the store, so a list of rows of a paged store must end where fillsBatch says.
func (s *rowStore) gather(out []*types.Vec, cols []int, idx []uint32) {
	for o, c := range cols {
		dst := out[o]
		dst.Init(s.ts[c])
		dst.Resize(len(idx))
		switch family := s.ts[c].Family; {
		case s.starts != nil:
			for i, r := range idx {
				if r == noPartner {
					dst.SetNull(i)
					continue
				}
				chunk, k := s.at(int(r))
				dst.CopyFrom(i, chunk.Cols[c], k)
			}
		case family == types.FamInt || family == types.FamBool:
			for i, r := range idx {
				if r == noPartner {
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
				if r == noPartner {
					dst.SetNull(i)
					continue
				}
				v := s.chunk(int(r >> 10)).Cols[c]
				dst.CopyFrom(i, v, int(r)&(types.BatchSize-1))
			}
		}
	}
}

// vecEqual compares two values of the same type family. NULL equals NULL.
func vecEqual(a *types.Vec, i int, b *types.Vec, j int) bool {
	an, bn := a.IsNull(i), b.IsNull(j)
	if an || bn {
		return an == bn
	}
	switch a.T.Family {
	case types.FamInt, types.FamBool:
		return a.Ints[i] == b.Ints[j]
	case types.FamString:
		return bytes.Equal(a.Bytes[i], b.Bytes[j])
	}
	return types.Equal(a.Get(i), b.Get(j))
}

// rowsEqual reports whether row i of a equals row j of b.
func rowsEqual(a []*types.Vec, i int, b []*types.Vec, j int) bool {
	for c, v := range a {
		if !vecEqual(v, i, b[c], j) {
			return false
		}
	}
	return true
}

// arePeers is like rowsEqual, but compares only the columns of sort keys.
func arePeers(a []*types.Vec, i int, b []*types.Vec, j int, keys []plan.POrder) bool {
	for _, k := range keys {
		if !vecEqual(a[k.Ord], i, b[k.Ord], j) {
			return false
		}
	}
	return true
}

// vecCompare orders two values that are not NULL.
func vecCompare(a *types.Vec, i int, b *types.Vec, j int) int {
	switch a.T.Family {
	case types.FamInt, types.FamBool:
		return cmp.Compare(a.Ints[i], b.Ints[j])
	case types.FamString:
		return bytes.Compare(a.Bytes[i], b.Bytes[j])
	}
	return types.Compare(a.Get(i), b.Get(j))
}

// hashVecs returns the hash of each selected row over vecs, by position. It uses the memory of buf if that is large enough.
func hashVecs(vecs []*types.Vec, b *types.Batch, buf []uint64) (out []uint64) {
	out = sized(buf, b.N)
	if b.Sel == nil {
		clear(out)
	} else {
		for _, i := range b.Sel {
			out[i] = 0
		}
	}
	n := b.Len()
	for _, v := range vecs {
		switch {
		case v.T.Family == types.FamInt || v.T.Family == types.FamBool:
			for k := range n {
				i := b.RowAt(k)
				if v.HasNulls && v.Nulls.Get(i) {
					out[i] = types.Hash(out[i], types.Null)
				} else {
					out[i] = types.HashInt(out[i], v.Ints[i])
				}
			}
		case v.T.Family == types.FamString:
			for k := range n {
				i := b.RowAt(k)
				if v.HasNulls && v.Nulls.Get(i) {
					out[i] = types.Hash(out[i], types.Null)
				} else {
					out[i] = types.HashBytes(out[i], v.Bytes[i])
				}
			}
		default:
			for k := range n {
				i := b.RowAt(k)
				out[i] = types.Hash(out[i], v.Get(i))
			}
		}
	}
	return out
}

// sized returns buf with n elements of undefined content. It allocates memory only if buf is too small. Most batches are small,
// so operators do not allocate the maximum in advance.
func sized[T any](buf []T, n int) []T { return slices.Grow(buf[:0], n)[:n] }

// ordinals returns the numbers 0 to n-1.
func ordinals(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}

// appendTypes appends the types of expressions.
func appendTypes(dst []*types.T, es []expr.Expr) []*types.T {
	for _, e := range es {
		dst = append(dst, e.Type())
	}
	return dst
}

// typesOf returns the types of vectors.
func typesOf(vecs []*types.Vec) []*types.T {
	ts := make([]*types.T, len(vecs))
	for i, v := range vecs {
		ts[i] = v.T
	}
	return ts
}
