package run

import "github.com/spanlite/spanlite/sql/types"

// storeFile holds the chunks of a RowStore that do not fit in work_mem. Each chunk is written once, when it is complete, column by
// column (AppendVec). It is read back when one of its rows is needed. The most recently read chunks stay in memory.
//
// This suits stored results, whose rows are read in order. Rows that are looked up by hash are partitioned into files instead
// (sql/exec/spill.go).
//
// A chunk ends early if its rows are wide. So the memory of a paged store does not depend on the width of its rows.
type storeFile struct {
	f     RawFile
	space *TempSpace
	bytes int64
	// places holds the location of each chunk. Size 0 means that the chunk has not been written.
	places []chunkPlace
	cached []int // chunks that were read back, oldest first
	buf    []byte
}

type chunkPlace struct {
	offset int64
	size   int
	rows   int
}

// pagesKept is the maximum number of chunks that stay in memory after they were read back. If work_mem is exceeded, only two
// stay. Two are needed because readers of neighbouring rows may alternate between two chunks.
const pagesKept = 8

// abortPanic is a panic that carries an error through code that cannot return one. Examples are an access to a row whose chunk has to
// be read from disk, and a cancelled sort. Cursor.Next recovers the panic and returns the error.
type abortPanic struct{ err error }

// Abort ends the statement with an error.
func Abort(err error) { panic(abortPanic{err}) }

// RecoverAbort recovers the panic of an abort, and sets *err to its error. It must be deferred.
func RecoverAbort(err *error) {
	switch p := recover().(type) {
	case nil:
	case abortPanic:
		*err = p.err
	default:
		panic(p)
	}
}

// These are the values of RowStore.chunkBytes. A chunk is also a batch for the reader, so it should not be small. But random access
// may load a chunk for each row.
const (
	orderedChunkBytes   = BatchBytes
	unorderedChunkBytes = 32 << 10
)

// NewPagedStore returns a store that writes to disk once it exceeds work_mem.
func NewPagedStore(r *State, ts []*types.T) *RowStore {
	s := r.NewStore(ts)
	s.r, s.chunkBytes = r, orderedChunkBytes
	return s
}

// NewUnorderedStore is like NewPagedStore for rows that are read in any order. Narrow rows stay in memory, because it would be too
// slow to load many of them for each access.
func NewUnorderedStore(r *State, ts []*types.T) *RowStore {
	s := NewPagedStore(r, ts)
	s.chunkBytes, s.unordered = unorderedChunkBytes, true
	return s
}

// pageOut writes the chunks before the last one to disk if the store needs too much memory.
func (s *RowStore) pageOut() error {
	if s.r == nil || len(s.Chunks) < 2 || s.Held <= s.r.WorkMemBytes() {
		return nil
	}
	if p := s.file; p != nil {
		for _, k := range p.cached {
			s.drop(k)
		}
		p.cached = p.cached[:0]
	}
	for ; s.nextToPage < len(s.Chunks)-1; s.nextToPage++ {
		k, c := s.nextToPage, s.Chunks[s.nextToPage]
		if s.unordered && s.sizes[k] < int64(c.N)*wideRowBytes {
			continue
		}
		if s.file == nil {
			f, err := s.r.Temp.create()
			if err != nil {
				return err
			}
			s.file = &storeFile{f: f, space: s.r.Temp}
		}
		if err := s.file.write(k, c); err != nil {
			return err
		}
		s.drop(k)
	}
	return nil
}

// endsOnDisk reports whether the last of the rows is in a chunk on disk, and the first is in another chunk.
func (s *RowStore) endsOnDisk(idx []uint32) bool {
	if len(idx) < 2 {
		return false
	}
	k, places := s.chunkOf(int(idx[len(idx)-1])), s.file.places
	return k < len(places) && places[k].size > 0 && k != s.chunkOf(int(idx[0]))
}

func (p *storeFile) write(k int, c *types.Batch) error {
	p.buf = p.buf[:0]
	for _, v := range c.Cols {
		p.buf = AppendVec(p.buf, v, c)
	}
	if err := p.space.grow(int64(len(p.buf))); err != nil {
		return err
	}
	if _, err := p.f.WriteAt(p.buf, p.bytes); err != nil {
		p.space.shrink(int64(len(p.buf)))
		return TempFileError("write", err)
	}
	for len(p.places) <= k {
		p.places = append(p.places, chunkPlace{})
	}
	p.places[k] = chunkPlace{offset: p.bytes, size: len(p.buf), rows: c.N}
	p.bytes += int64(len(p.buf))
	return nil
}

// drop removes a chunk from memory. The chunk must be on disk.
func (s *RowStore) drop(k int) {
	s.Chunks[k] = nil
	s.Held -= s.sizes[k]
	s.Mem.Shrink(s.sizes[k])
}

// load reads a chunk back from disk.
func (s *RowStore) load(k int) *types.Batch {
	p := s.file
	for n := len(p.cached); n >= pagesKept || n >= 2 && s.Held+s.sizes[k] > s.r.WorkMemBytes(); n-- {
		s.drop(p.cached[0])
		p.cached = append(p.cached[:0], p.cached[1:]...)
	}
	if err := s.Mem.Grow(s.sizes[k]); err != nil {
		Abort(err)
	}
	s.Held += s.sizes[k]
	src := make([]byte, p.places[k].size) // a new buffer, because the rows will alias it
	if _, err := p.f.ReadAt(src, p.places[k].offset); err != nil {
		Abort(TempFileError("read", err))
	}
	c := NewBatch(s.Types)
	c.N = p.places[k].rows
	for _, v := range c.Cols {
		var err error
		if src, err = ReadVec(src, v, c.N, s.r.Eval.Settings); err != nil {
			Abort(err)
		}
	}
	s.Chunks[k] = c
	p.cached = append(p.cached, k)
	return c
}

func (p *storeFile) close() { p.space.close(p.f, p.bytes) }
