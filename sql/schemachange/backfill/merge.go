package backfill

import (
	"bytes"
	"container/heap"
	"io"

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
	for block := range b.portions(blockBytes) {
		if _, err := f.file.Write(block); err != nil {
			return err
		}
		f.size += int64(len(block))
		r.blocks, largest = append(r.blocks, len(block)), max(largest, len(block))
	}
	f.runs, f.memory = append(f.runs, r), f.memory+largest
	return nil
}

// merge passes the pairs of all runs to send in key order, in portions of about writeBytes. It consumes the runs.
func (f *runFile) merge(send func(portion []byte) error) error {
	h := runHeap(f.runs)
	for _, r := range h {
		if _, err := r.next(f.file); err != nil {
			return err
		}
	}
	heap.Init(&h)
	var portion []byte
	for len(h) > 0 {
		if portion == nil {
			portion = make([]byte, 0, writeBytes+writeBytes/8)
		}
		r := h[0]
		portion = append(portion, r.block.Buf[r.pos:r.end]...)
		if more, err := r.next(f.file); err != nil {
			return err
		} else if more {
			heap.Fix(&h, 0)
		} else {
			heap.Pop(&h)
		}
		if len(portion) >= writeBytes || len(h) == 0 {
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

// runHeap implements heap.Interface. It orders runs by their current keys.
type runHeap []*run

func (h runHeap) Len() int           { return len(h) }
func (h runHeap) Less(i, j int) bool { return bytes.Compare(h[i].key, h[j].key) < 0 }
func (h runHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(r any)        { *h = append(*h, r.(*run)) }
func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
