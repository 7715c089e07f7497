package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// setOp implements INTERSECT and EXCEPT. It counts how often each row occurs on both sides.
type setOp struct {
	run.Eager
	r           *run.State
	n           *plan.PSetOp
	left, right run.Operator
	out         *types.Batch
	hashes      []uint64
	level       int
	setRun
}

// setRun is the state of one run.
type setRun struct {
	table   *run.HashTable
	counts  [][2]int64
	started bool
	next    int
	// Once work_mem is exceeded, rows that are not in the table are written to files by hash, separately for the left and the
	// right side. Each pair of files is then processed as a set operation of its own.
	spills bool
	files  [2]parts
	rest   []*setOp
}

func (s *setOp) Open() error {
	s.reset()
	s.left.Want(run.AllRows)
	s.right.Want(run.AllRows)
	if err := s.left.Open(); err != nil {
		return err
	}
	return s.right.Open()
}

func (s *setOp) reset() {
	for i := range s.files {
		s.files[i].close()
	}
	for _, o := range s.rest {
		o.Close()
	}
	s.table.Release()
	s.setRun = setRun{}
}

func (s *setOp) Close() {
	s.reset()
	s.left.Close()
	s.right.Close()
}

func (s *setOp) Next() (*types.Batch, error) {
	if !s.started {
		s.started = true
		ts := s.n.Types()
		s.table = run.NewKeyTable(s.r.NewStore(ts))
		s.out = run.NewBatch(ts)
		if err := s.count(s.left, 0); err != nil {
			return nil, err
		}
		if err := s.count(s.right, 1); err != nil {
			return nil, err
		}
	}
	if s.next >= len(s.counts) {
		return s.nextPart()
	}
	s.out.Reset()
	var row types.Row
	for s.next < len(s.counts) && s.out.N < types.BatchSize {
		c := &s.counts[s.next]
		times := int64(0)
		switch {
		case s.n.Kind == plan.Intersect && s.n.All:
			times = min(c[0], c[1])
		case s.n.Kind == plan.Intersect:
			if c[0] > 0 && c[1] > 0 {
				times = 1
			}
		case s.n.All:
			times = max(c[0]-c[1], 0)
		case c[0] > 0 && c[1] == 0:
			times = 1
		}
		row = s.table.Store.Row(row[:0], s.next)
		for times > 0 && s.out.N < types.BatchSize {
			s.out.AppendRow(row)
			times--
		}
		if times > 0 {
			// The remaining copies of this row are returned in the next batch.
			if s.n.Kind == plan.Intersect {
				c[0], c[1] = times, times
			} else {
				c[0], c[1] = times, 0
			}
			break
		}
		s.next++
	}
	if s.out.N == 0 {
		return s.nextPart()
	}
	return s.out, nil
}

// nextPart returns rows from the spilled pairs of files.
func (s *setOp) nextPart() (*types.Batch, error) {
	for k, l := range s.files[0] {
		if l == nil {
			continue // without left rows the result is empty
		}
		reader := func(file *spillRun) run.Operator {
			return &spillReader{r: s.r, run: file, b: run.NewBatch(s.n.Types())}
		}
		right := s.files[1][k]
		if right == nil {
			var err error
			if right, err = newSpillRun(s.r, partBufferBytes); err != nil {
				return nil, err
			}
		}
		s.rest = append(s.rest, &setOp{r: s.r, n: s.n, left: reader(l), right: reader(right), level: s.level + 1})
		s.files[0][k], s.files[1][k] = nil, nil
	}
	for len(s.rest) > 0 {
		o := s.rest[0]
		if !o.started {
			s.table.Release()
			if err := o.Open(); err != nil {
				return nil, err
			}
		}
		b, err := o.Next()
		if b != nil || err != nil {
			return b, err
		}
		o.Close()
		s.rest = s.rest[1:]
	}
	return nil, nil
}

func (s *setOp) count(in run.Operator, side int) error {
	for {
		b, err := in.Next()
		if b == nil || err != nil {
			return err
		}
		s.hashes = run.HashVecs(b.Cols, b, s.hashes)
		for k, n := 0, b.Len(); k < n; k++ {
			i := b.RowAt(k)
			g := s.table.Find(s.hashes[i], b.Cols, i)
			if g < 0 {
				if s.spills {
					if err := s.files[side].write(s.r, s.hashes[i], s.level, b.Cols, i); err != nil {
						return err
					}
					continue
				}
				if side == 1 {
					continue // rows that occur only on the right side are not in the result
				}
				g = len(s.counts)
				if err := s.table.Add(s.hashes[i], b.Cols, b.N, i); err != nil {
					return err
				}
				s.counts = append(s.counts, [2]int64{})
			}
			s.counts[g][side]++
		}
		s.spills = s.spills || side == 0 && s.level < maxSpillLevel && s.table.Store.Held > s.r.WorkMemBytes()
		if err := s.r.Canceled(); err != nil {
			return err
		}
	}
}
