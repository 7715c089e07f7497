package exec

import (
	"math"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// spilledJoin is a hash join whose right side exceeds work_mem. It is a Grace hash join (Kitsuregawa et al., 1983): both sides
// are partitioned into files by the hash of the keys, and the files are joined pair by pair.
//
// A hash join returns rows in the order of its left side, and the plan may rely on that. So the left rows are numbered. The
// result of each pair is written to a file together with the numbers. At the end the results are merged by number.
type spilledJoin struct {
	h     *hashJoinOp
	right parts
	left  parts
	out   []*spillRun
	heads []*types.Batch // the next row of each result
	batch *types.Batch
	done  bool
	// lastSeq holds the left row numbers of the rows returned last.
	lastSeq []int64
	// seqs holds the numbers of the current batch of left rows.
	seqs []int64
}

// spill moves the right rows read so far to files.
func (h *hashJoinOp) spill(width int) error {
	h.measure()
	h.spilled = &spilledJoin{h: h}
	for i, hash := range h.table.Hashes {
		c, k := h.right.At(i)
		if err := h.spilled.right.write(h.r, hash, h.level, c.Cols[:width], k); err != nil {
			return err
		}
	}
	h.right.Reset()
	h.table = nil
	return nil
}

// addRight writes a batch of right rows to the files.
func (s *spilledJoin) addRight(cols []*types.Vec, b *types.Batch, hashes []uint64) error {
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		if err := s.right.write(s.h.r, hashes[i], s.h.level, cols, i); err != nil {
			return err
		}
	}
	return nil
}

// join first partitions the left side, and then joins the pairs of files.
func (s *spilledJoin) join() error {
	if err := s.divideLeft(); err != nil {
		return err
	}
	outTypes := append([]*types.T{types.Int8}, run.TypesOf(s.h.batch.Cols)...)
	for p := range spillParts {
		if err := s.joinPart(p, outTypes); err != nil {
			return err
		}
	}
	s.batch = run.NewBatch(outTypes[1:])
	for _, file := range s.out {
		if err := file.rewind(); err != nil {
			return err
		}
		head := run.NewBatch(outTypes)
		if _, err := file.read(head, s.h.r.Eval.Settings); err != nil {
			return err
		}
		s.heads = append(s.heads, head)
	}
	return nil
}

func (s *spilledJoin) divideLeft() error {
	h := s.h
	seq := types.NewVec(types.Int8)
	seq.Resize(types.BatchSize)
	next := int64(0)
	outer, _ := h.leftOp.(*numberedReader) // set if a file is partitioned again; its rows already have numbers
	for {
		b, err := h.leftOp.Next()
		if b == nil || err != nil {
			return err
		}
		if err := h.begin(b); err != nil {
			return err
		}
		cols := append([]*types.Vec{seq}, b.Cols...)
		for k, n := 0, b.Len(); k < n && err == nil; k++ {
			i := b.RowAt(k)
			seq.Ints[i] = next
			next++
			if outer != nil {
				seq.Ints[i] = outer.s.seqs[i]
			}
			err = s.left.write(h.r, h.hashes[i], h.level, cols, i)
		}
		h.releaseKeys()
		h.left = nil
		if err != nil {
			return err
		}
		if err := h.r.Canceled(); err != nil {
			return err
		}
	}
}

// joinPart joins a pair of files.
func (s *spilledJoin) joinPart(p int, outTypes []*types.T) error {
	h := s.h
	for _, side := range []*parts{&s.left, &s.right} {
		if side[p] == nil {
			run, err := newSpillRun(h.r, 0)
			if err != nil {
				return err
			}
			side[p] = run
		}
	}
	if s.left[p].rows == 0 && (s.right[p].rows == 0 || h.kind != plan.FullJoin) {
		return nil
	}
	numbered := run.NewBatch(append([]*types.T{types.Int8}, h.n.Left.Phys().Types()...))
	left := &numberedReader{s: s, r: h.r, run: s.left[p], b: numbered}
	right := &spillReader{r: h.r, run: s.right[p], b: run.NewBatch(h.n.Right.Phys().Types())}
	sub := newHashJoin(h.r, h.n, left, right)
	sub.level = h.level + 1
	defer sub.Close()
	if err := sub.Open(); err != nil {
		return err
	}
	out, err := newSpillRun(h.r, partBufferBytes)
	if err != nil {
		return err
	}
	s.out = append(s.out, out)
	seq := types.NewVec(types.Int8)
	seq.Resize(types.BatchSize)
	for {
		b, err := sub.Next()
		if b == nil || err != nil {
			return err
		}
		cols := append([]*types.Vec{seq}, b.Cols...)
		for k, n := 0, b.Len(); k < n; k++ {
			i := b.RowAt(k)
			switch {
			case sub.spilled != nil:
				seq.Ints[i] = sub.spilled.lastSeq[k]
			case sub.lastL == nil:
				seq.Ints[i] = math.MaxInt64 // right rows without a partner come last in a full join
			default:
				seq.Ints[i] = s.seqs[sub.lastL[i]]
			}
			if err := out.write(cols, i); err != nil {
				return err
			}
		}
		if err := h.r.Canceled(); err != nil {
			return err
		}
	}
}

// numberedReader reads left rows from a file. It removes their numbers and stores them in spilledJoin.seqs.
type numberedReader struct {
	spillReader
	s    *spilledJoin
	rows types.Batch
}

func (r *numberedReader) Next() (*types.Batch, error) {
	b, err := r.spillReader.Next()
	if b == nil || err != nil {
		return nil, err
	}
	r.s.seqs = b.Cols[0].Ints
	r.rows.Cols, r.rows.N, r.rows.Sel = b.Cols[1:], b.N, nil
	return &r.rows, nil
}

// Next merges the results by the numbers of the left rows.
func (s *spilledJoin) Next() (*types.Batch, error) {
	if !s.done {
		s.done = true
		if err := s.join(); err != nil {
			return nil, err
		}
	}
	s.batch.Reset()
	s.lastSeq = s.lastSeq[:0]
	for size := int64(0); run.HasRoom(s.batch, size); size += run.RowBytes(s.batch.Cols, s.batch.N-1) {
		best := -1
		for i, head := range s.heads {
			if head.N > 0 && (best < 0 || head.Cols[0].Ints[0] < s.heads[best].Cols[0].Ints[0]) {
				best = i
			}
		}
		if best < 0 {
			break
		}
		head := s.heads[best]
		s.lastSeq = append(s.lastSeq, head.Cols[0].Ints[0])
		for c, v := range s.batch.Cols {
			v.AppendCopy(head.Cols[c+1].Get(0))
		}
		s.batch.N++
		if _, err := s.out[best].read(head, s.h.r.Eval.Settings); err != nil {
			return nil, err
		}
	}
	if s.batch.N == 0 {
		return nil, nil
	}
	return s.batch, nil
}

func (s *spilledJoin) close() {
	s.left.close()
	s.right.close()
	for _, run := range s.out {
		run.close()
	}
}
