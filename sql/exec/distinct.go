package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/types"
)

// distinctOp removes rows whose values in some columns equal those of an earlier row.
type distinctOp struct {
	run.NoHints
	r      *run.State
	in     run.Operator
	on     []int
	ts     []*types.T
	sorted bool
	hashes []uint64
	distinctRun
}

// distinctRun is the state of one run.
type distinctRun struct {
	table *run.HashTable
	prev  *run.RowStore
	// Once work_mem is exceeded, rows that are not in the table are written to files by hash. The files are processed one after
	// the other when the input has ended.
	spills  bool
	level   int
	files   parts
	waiting []waitingPart
	part    *spillReader
}

func (d *distinctOp) Open() error {
	d.release()
	d.begin()
	return d.in.Open()
}

// nextPart starts with the next file. It returns false if there is none.
func (d *distinctOp) nextPart() (bool, error) {
	for _, f := range d.files {
		if f != nil {
			d.waiting = append(d.waiting, waitingPart{run: f, level: d.level + 1})
		}
	}
	d.files = parts{}
	if d.part != nil {
		d.part.Close()
		d.part = nil
	}
	if len(d.waiting) == 0 {
		return false, nil
	}
	p := d.waiting[len(d.waiting)-1]
	d.waiting = d.waiting[:len(d.waiting)-1]
	d.table.Store.Reset()
	d.begin()
	d.level = p.level
	d.part = &spillReader{r: d.r, run: p.run, b: run.NewBatch(d.ts)}
	return true, d.part.Open()
}

// begin creates an empty table.
func (d *distinctOp) begin() {
	d.spills, d.level = false, 0
	ts := make([]*types.T, len(d.on))
	for i, c := range d.on {
		ts[i] = d.ts[c]
	}
	d.table = run.NewKeyTable(d.r.NewStore(ts))
}

func (d *distinctOp) release() {
	d.files.close()
	for _, p := range d.waiting {
		p.run.close()
	}
	if d.part != nil {
		d.part.Close()
	}
	d.table.Release()
	d.prev.Reset()
	d.distinctRun = distinctRun{}
}

func (d *distinctOp) Close() {
	d.release()
	d.in.Close()
}

func (d *distinctOp) Want(wanted run.Demand) { d.in.Want(wanted.Uncounted()) }

func (d *distinctOp) Next() (*types.Batch, error) {
	vecs := make([]*types.Vec, len(d.on))
	for {
		in := d.in
		if d.part != nil {
			in = d.part
		}
		b, err := in.Next()
		if err != nil {
			return nil, err
		}
		if b == nil {
			if more, err := d.nextPart(); !more || err != nil {
				return nil, err
			}
			continue
		}
		for i, c := range d.on {
			vecs[i] = b.Cols[c]
		}
		if d.sorted {
			if err := d.adjacent(b, vecs); err != nil {
				return nil, err
			}
			if b.Len() > 0 {
				return b, nil
			}
			continue
		}
		d.hashes = run.HashVecs(vecs, b, d.hashes)
		n := b.Len()
		kept := make([]uint16, 0, n)
		for k := range n {
			i := b.RowAt(k)
			if d.table.Find(d.hashes[i], vecs, i) >= 0 {
				continue
			}
			if d.spills {
				if err := d.files.write(d.r, d.hashes[i], d.level, b.Cols, i); err != nil {
					return nil, err
				}
				continue
			}
			if err := d.table.Add(d.hashes[i], vecs, b.N, i); err != nil {
				return nil, err
			}
			kept = append(kept, uint16(i))
		}
		d.spills = d.spills || d.table.Store.Held > d.r.WorkMemBytes() && d.level < maxSpillLevel
		if len(kept) == n {
			return b, nil
		}
		if len(kept) > 0 {
			b.Sel = append(b.SelBuffer(), kept...)
			return b, nil
		}
		if err := d.r.Canceled(); err != nil {
			return nil, err
		}
	}
}

// adjacent drops the rows that equal the row before them. This removes all duplicates if the input is ordered by the columns.
func (d *distinctOp) adjacent(b *types.Batch, vecs []*types.Vec) error {
	prev, at := vecs, -1
	if d.prev != nil && d.prev.Len() > 0 {
		c, k := d.prev.At(0)
		prev, at = c.Cols, k
	}
	kept := make([]uint16, 0, b.Len())
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		if at >= 0 && run.RowsEqual(vecs, i, prev, at) {
			continue
		}
		kept = append(kept, uint16(i))
		prev, at = vecs, i
	}
	b.Sel = append(b.SelBuffer(), kept...)
	if len(kept) == 0 {
		return nil
	}
	if d.prev == nil {
		d.prev = d.r.NewStore(run.TypesOf(vecs))
	}
	d.prev.Reset()
	last := types.Batch{N: b.N, Sel: kept[len(kept)-1:]}
	return d.prev.AddVecs(vecs, &last)
}
