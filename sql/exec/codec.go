package exec

import (
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// tableCodec adapts a table's row codec to the executor.
type tableCodec struct{ *rowenc.Codec }

func codecOf(t *catalog.Table) *tableCodec { return &tableCodec{rowenc.Of(t)} }

// appendKey appends the i-th key column of an index. It cannot fail, because types without a key encoding cannot be index
// columns.
func (c *tableCodec) appendKey(dst []byte, x *catalog.Index, i int, d types.Datum) []byte {
	out, err := c.AppendKeyColumn(dst, x, i, d)
	if err != nil {
		panic("exec: index " + x.Name + " on a type without a key encoding")
	}
	return out
}

// decoder converts packed rows to columns, at most one batch at a time. It first decodes the columns that a condition needs and
// evaluates the condition. It then decodes the other columns, only for the rows that remain.
type decoder struct {
	codec  *tableCodec
	x      *catalog.Index
	dec    *rowenc.Decoder
	ords   []int
	pos    []int // position among the columns of dec, -1 for a hidden column
	ts     []*types.T
	filter []expr.Expr
	// rehearsals is nil, or has an element for each condition.
	rehearsals []*rehearsal
	// stages[i] lists the columns that condition i is the first to use. The last element lists the remaining columns.
	stages [][]int
	// inPlace is set if rows must keep their positions when other rows are filtered out.
	inPlace bool
	out     *types.Batch
	keys    [][]byte
	values  [][]byte
	// xmin computes the system column xmin of a row from its version. It is nil if the column is not wanted, and then versions is
	// empty.
	xmin     func(c *tableCodec, key, value []byte, ts hlc.Timestamp) (uint32, error)
	versions []hlc.Timestamp
	// excerpts are the values of the column plan.ExcerptOrd, if it is wanted. The caller adds one with each row.
	wantsExcerpts bool
	excerpts      [][]byte
}

func newDecoder(t *catalog.Table, x *catalog.Index, ords []int, ts []*types.T, filter []expr.Expr) *decoder {
	d := &decoder{codec: codecOf(t), x: x, ords: ords, ts: ts, filter: filter, out: newBatch(ts)}
	d.wantsExcerpts = slices.Contains(ords, plan.ExcerptOrd)
	var real []int
	d.pos = make([]int, len(ords))
	for i, o := range ords {
		d.pos[i] = -1
		if o >= 0 {
			d.pos[i] = len(real)
			real = append(real, o)
		}
	}
	d.dec = d.codec.NewDecoder(x, real)
	seen := make([]bool, len(ords))
	for _, c := range filter {
		d.stages = append(d.stages, unseen(columnsOf([]expr.Expr{c}, len(ords)), seen))
	}
	d.stages = append(d.stages, unseen(slices.Repeat([]bool{true}, len(ords)), seen))
	return d
}

// unseen returns the columns that are set in wanted but not in seen, and sets them in seen.
func unseen(wanted, seen []bool) []int {
	var cols []int
	for i := range wanted {
		if wanted[i] && !seen[i] {
			seen[i] = true
			cols = append(cols, i)
		}
	}
	return cols
}

func (d *decoder) begin() {
	d.keys, d.values, d.versions, d.excerpts = d.keys[:0], d.values[:0], d.versions[:0], d.excerpts[:0]
}

// expect makes room for n rows, or for a batch if that has fewer.
func (d *decoder) expect(n int) {
	n = min(n, types.BatchSize) - len(d.keys)
	d.keys, d.values = slices.Grow(d.keys, max(n, 0)), slices.Grow(d.values, max(n, 0))
}

func (d *decoder) full() bool { return len(d.keys) >= types.BatchSize }
func (d *decoder) len() int   { return len(d.keys) }

func (d *decoder) add(k, v []byte, ts hlc.Timestamp) {
	d.keys, d.values = append(d.keys, k), append(d.values, v)
	if d.xmin != nil {
		d.versions = append(d.versions, ts)
	}
}

// decode returns the rows added since begin that satisfy the conditions. Byte values alias the packed rows. Each column is
// decoded when a condition first needs it, only for rows that have satisfied the earlier conditions.
// If a condition fails, decode returns its error together with the rows before the failing one.
func (d *decoder) decode(ec *expr.EvalContext) (_ *types.Batch, failure error) {
	b := d.out
	b.N, b.Sel = len(d.keys), nil
	for k, cols := range d.stages {
		if len(cols) > 0 && b.Sel != nil && 4*len(b.Sel) < 3*b.N && !d.inPlace {
			d.compact(d.stages[:k])
		}
		for _, i := range cols {
			if err := d.column(i); err != nil {
				return nil, err
			}
		}
		if k == len(d.filter) {
			break
		}
		if err := filterRehearsed(ec, d.filter, d.rehearsals, k, b); err != nil {
			failure = err
		}
		if b.Len() == 0 {
			break
		}
	}
	return b, failure
}

// compact removes the rows that are not selected from the decoded columns.
func (d *decoder) compact(decoded [][]int) {
	b := d.out
	for j, i := range b.Sel {
		d.keys[j], d.values[j] = d.keys[i], d.values[i]
		if d.xmin != nil {
			d.versions[j] = d.versions[i]
		}
		if d.wantsExcerpts {
			d.excerpts[j] = d.excerpts[i]
		}
	}
	n := len(b.Sel)
	for _, cols := range decoded {
		for _, c := range cols {
			v := b.Cols[c]
			// The selection is in ascending order, so values only move down.
			for j, i := range b.Sel {
				v.CopyFrom(j, v, int(i))
			}
			v.Resize(n)
		}
	}
	d.keys, d.values = d.keys[:n], d.values[:n]
	b.N, b.Sel = n, nil
}

// column decodes one column of all rows.
func (d *decoder) column(i int) error {
	v := d.out.Cols[i]
	v.Reset()
	v.Resize(len(d.keys))
	if d.pos[i] >= 0 {
		return d.dec.Fill(d.pos[i], d.keys, d.values, v)
	}
	primary := d.x == &d.codec.Table.Primary
	switch ord := d.ords[i]; {
	case ord == plan.NoOrd:
		for j := range d.keys {
			v.SetNull(j)
		}
	case ord == plan.ExcerptOrd:
		copy(v.Bytes, d.excerpts)
	case ord == plan.XminOrd:
		for j, k := range d.keys {
			x, err := d.xmin(d.codec, k, d.values[j], d.versions[j])
			if err != nil {
				return err
			}
			v.Ints[j] = int64(x)
		}
	case ord == plan.RowKeyOrd && primary:
		copy(v.Bytes, d.keys)
	case ord == plan.RowKeyOrd || ord == plan.CtidOrd:
		var buf []byte
		for j, k := range d.keys {
			if !primary {
				var err error
				if buf, err = d.codec.RowKeyOfEntry(buf[:0], d.x, k, d.values[j]); err != nil {
					return err
				}
				k = buf
			}
			v.SetBytesCopy(j, d.codec.hidden(ord, k).Bytes())
		}
	default:
		c := d.codec.hidden(ord, nil).Int()
		for j := range v.Ints {
			v.Ints[j] = c
		}
	}
	return nil
}
