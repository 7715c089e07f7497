package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/types"
)

// aggSpill holds the files of a hashed aggregation that exceeds work_mem. From then on, rows of groups that are in memory are
// still aggregated, and all other rows are written to files. When the groups in memory have been returned, the files are
// aggregated one after the other. A file may be partitioned again.
type aggSpill struct {
	on    bool
	level int
	// set is the grouping set to which the current input belongs, or -1 for all sets.
	set   int
	files []parts // by grouping set
	sel   []uint16
}

// waitingPart is a file of rows that an operator has not processed yet. set is their grouping set.
type waitingPart struct {
	run   *spillRun
	level int
	set   int
}

// Spills reports whether new groups go to disk.
func (a *aggOp) Spills() bool { return a.spill != nil && a.spill.on }

// CheckMemory starts to spill if the groups exceed work_mem.
func (a *aggOp) CheckMemory() {
	if a.table == nil {
		return
	}
	if a.spill == nil {
		a.spill = &aggSpill{set: -1}
	}
	if a.spill.on || a.spill.level >= maxSpillLevel {
		return
	}
	if a.Held() > a.r.WorkMemBytes() {
		a.spill.on = true
		a.spill.files = make([]parts, max(1, len(a.n.Sets)))
	}
}

// Held returns the memory of the keys and states.
func (a *aggOp) Held() (size int64) {
	if a.table != nil {
		size = a.table.Store.Held
	}
	for _, g := range a.aggs {
		size += g.size
		if g.seen != nil {
			size += g.seen.Store.Held
		}
		if g.rows != nil {
			size += g.rows.Held
		}
	}
	return size
}

// spillNew writes the rows whose groups are not in memory to files. It returns the other rows.
func (a *aggOp) spillNew(vecs []*types.Vec, b *types.Batch, set int) (*types.Batch, error) {
	s := a.spill
	a.hashes = run.HashVecs(vecs, b, a.hashes)
	if s.sel == nil {
		s.sel = make([]uint16, 0, types.BatchSize) // a nil selection would select all rows
	}
	s.sel = s.sel[:0]
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		if a.table.Find(a.hashes[i], vecs, i) >= 0 {
			s.sel = append(s.sel, uint16(i))
			continue
		}
		if err := s.files[set].write(a.r, a.hashes[i], s.level, b.Cols, i); err != nil {
			return nil, err
		}
	}
	return &types.Batch{Cols: b.Cols, N: b.N, Sel: s.sel}, nil
}

// nextPart aggregates the next file. It returns false if there is none.
func (a *aggOp) nextPart() (bool, error) {
	if s := a.spill; s != nil && s.on {
		for set := range s.files {
			for _, run := range s.files[set] {
				if run != nil {
					a.waiting = append(a.waiting, waitingPart{run: run, level: s.level + 1, set: set})
				}
			}
		}
		s.on, s.files = false, nil
	}
	if len(a.waiting) == 0 {
		return false, nil
	}
	part := a.waiting[len(a.waiting)-1]
	a.waiting = a.waiting[:len(a.waiting)-1]
	a.Reset()
	a.begin()
	a.done = true
	a.spill = &aggSpill{level: part.level, set: part.set}
	in := &spillReader{r: a.r, run: part.run, b: run.NewBatch(a.n.Input.Phys().Types())}
	defer in.Close()
	if err := in.Open(); err != nil {
		return false, err
	}
	return true, a.consume(in)
}

// closeParts removes the files of an execution that ends early.
func (a *aggOp) closeParts() {
	if a.spill != nil {
		for i := range a.spill.files {
			a.spill.files[i].close()
		}
		a.spill = nil
	}
	for _, p := range a.waiting {
		p.run.close()
	}
	a.waiting = nil
}
