package backfill

import (
	"bytes"
	"io"
	"slices"

	"github.com/spanlite/spanlite/kv"
)

// TempFile is a temporary file. Write appends to it, and Close removes it.
type TempFile interface {
	io.WriteCloser
	io.ReaderAt
}

// blockBytes is the size of the parts in which a run is written and read.
const blockBytes = 64 << 10

// runFile holds the sorted runs of an external merge sort. If each run went to the store on its own, all runs would overlap. The
// store would then sort them by compactions, which cost more and slow down the first queries.
type runFile struct {
	file TempFile
	size int64
	runs []*run
	// memory is the sum of the largest blocks of all runs. A merge needs this many bytes.
	memory int
}

// run is a list of pairs in key order. It consists of blocks in the format of kv.Rows.
type run struct {
	// offset is the position of the next block in the file. blocks has the sizes of the blocks that have not been read.
	offset int64
	blocks []int
	// block is the current block. The current pair is block.Buf[pos:end], and key is its key.
	block    kv.Rows
	key      []byte
	pos, end int
}

// add writes the pairs of b as a run. After an error, the earlier runs can still be merged, but no run may be added.
func (f *runFile) add(b *sortBuffer) error {
	r, largest := &run{offset: f.size}, 0
	err := b.portions(blockBytes, func(block []byte) error {
		if _, err := f.file.Write(block); err != nil {
			return err
		}
		f.size += int64(len(block))
		r.blocks, largest = append(r.blocks, len(block)), max(largest, len(block))
		return nil
	})
	if err != nil {
		return err
	}
	f.runs, f.memory = append(f.runs, r), f.memory+largest
	return nil
}

// merge passes the pairs of all runs to send in key order, in portions of about writeBytes. It consumes the runs.
func (f *runFile) merge(send func(portion []byte) error) error {
	return mergeRuns(f.runs, f.file, writeBytes, send)
}

// mergeRuns is like runFile.merge, for portions of about size bytes. file may be nil if each run has only its current block.
func mergeRuns(runs []*run, file io.ReaderAt, size int, send func(portion []byte) error) error {
	for _, r := range runs {
		if _, err := r.next(file); err != nil {
			return err
		}
	}
	slices.SortFunc(runs, func(a, b *run) int { return bytes.Compare(a.key, b.key) }) // a sorted list is a heap
	var portion []byte
	for len(runs) > 0 {
		if portion == nil {
			portion = make([]byte, 0, size+size/8)
		}
		r := runs[0]
		portion = append(portion, r.block.Buf[r.pos:r.end]...)
		if more, err := r.next(file); err != nil {
			return err
		} else if !more {
			runs[0] = runs[len(runs)-1]
			runs = runs[:len(runs)-1]
		}
		siftDown(runs)
		if len(portion) >= size || len(runs) == 0 {
			if err := send(portion); err != nil {
				return err
			}
			portion = nil
		}
	}
	return nil
}

// next moves to the next pair. It returns false at the end of the run.
func (r *run) next(file io.ReaderAt) (bool, error) {
	if r.end == len(r.block.Buf) {
		if len(r.blocks) == 0 {
			return false, nil
		}
		size := r.blocks[0]
		if cap(r.block.Buf) < size {
			r.block.Buf = make([]byte, size)
		}
		r.block.Buf = r.block.Buf[:size]
		if _, err := file.ReadAt(r.block.Buf, r.offset); err != nil {
			return false, err
		}
		r.offset, r.blocks, r.end = r.offset+int64(size), r.blocks[1:], 0
	}
	var ok bool
	r.pos = r.end
	if r.key, _, _, r.end, ok = r.block.Next(r.pos); !ok {
		return false, io.ErrUnexpectedEOF
	}
	return true, nil
}

// siftDown repairs a binary heap of runs whose first run has a new key.
func siftDown(h []*run) {
	for at, child := 0, 1; child < len(h); at, child = child, 2*child+1 {
		if child+1 < len(h) && bytes.Compare(h[child+1].key, h[child].key) < 0 {
			child++
		}
		if bytes.Compare(h[at].key, h[child].key) <= 0 {
			return
		}
		h[at], h[child] = h[child], h[at]
	}
}
