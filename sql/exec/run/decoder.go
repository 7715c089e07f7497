package run

import (
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// TableCodec adapts a table's row codec to the executor.
type TableCodec struct{ *rowenc.Codec }

// CodecOf returns the codec of a table.
func CodecOf(t *catalog.Table) *TableCodec { return &TableCodec{rowenc.Of(t)} }

// AppendKey appends the i-th key column of an index. It cannot fail, because types without a key encoding cannot be index
// columns.
func (c *TableCodec) AppendKey(dst []byte, x *catalog.Index, i int, d types.Datum) []byte {
	out, err := c.AppendKeyColumn(dst, x, i, d)
	if err != nil {
		panic("exec: index " + x.Name + " on a type without a key encoding")
	}
	return out
}

// Decoder converts packed rows to columns, at most one batch at a time. It first decodes the columns that a condition needs and
// evaluates the condition. It then decodes the other columns, only for the rows that remain.
type Decoder struct {
	codec  *TableCodec
	x      *catalog.Index
	dec    *rowenc.Decoder
	ords   []int
	pos    []int // position among the columns of dec, -1 for a hidden column
	filter []expr.Expr
	// Prefetchers is nil, or has an element for each condition.
	Prefetchers []Prefetcher
	// Wanted is the demand of the scan's reader.
	Wanted Demand
	// stages[i] lists the columns that condition i is the first to use. The last element lists the remaining columns.
	stages [][]int
	// InPlace is set if rows must keep their positions when other rows are filtered out.
	InPlace bool
	Out     *types.Batch
	keys    [][]byte
	values  [][]byte
	// Unread and Opaque are as in plan.PTableScan.
	Unread, Opaque []bool
	// zeros is the content of all opaque values.
	zeros []byte
	// external is the size of the wanted external values of the batch. Each batch costs a round trip for them. So it may exceed
	// BatchBytes by spare, if there is plenty of memory.
	external, spare int
	// Xmin computes the system column xmin of a row from its version. It is nil if the column is not wanted, and then versions is
	// empty.
	Xmin     func(c *TableCodec, key, value []byte, ts hlc.Timestamp) (uint32, error)
	versions []hlc.Timestamp
	// Excerpts are the values of the column plan.ExcerptOrd, if it is wanted. The caller adds one with each row.
	WantsExcerpts bool
	Excerpts      [][]byte
}

// NewDecoder returns a decoder for the entries of index x. ords and ts describe the wanted columns, to which filter refers.
func NewDecoder(t *catalog.Table, x *catalog.Index, ords []int, ts []*types.T, filter []expr.Expr) *Decoder {
	d := &Decoder{codec: CodecOf(t), x: x, ords: ords, filter: filter, Out: NewBatch(ts)}
	d.WantsExcerpts = slices.Contains(ords, plan.ExcerptOrd)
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
		d.stages = append(d.stages, unseen(expr.ColumnsOf(len(ords), c), seen))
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

// Begin starts an empty batch.
func (d *Decoder) Begin() {
	d.keys, d.values, d.versions, d.Excerpts = d.keys[:0], d.values[:0], d.versions[:0], d.Excerpts[:0]
	d.external = 0
}

// Expect makes room for n rows, or for a batch if that has fewer.
func (d *Decoder) Expect(n int) {
	n = min(n, types.BatchSize) - len(d.keys)
	d.keys, d.values = slices.Grow(d.keys, max(n, 0)), slices.Grow(d.values, max(n, 0))
}

// Full reports whether the batch has no room for another row.
func (d *Decoder) Full() bool {
	return len(d.keys) >= types.BatchSize || d.external >= BatchBytes+d.spare
}

// Len returns the number of rows since Begin.
func (d *Decoder) Len() int { return len(d.keys) }

// Add adds an encoded row, without copying it.
func (d *Decoder) Add(k, v []byte, ts hlc.Timestamp) {
	d.keys, d.values = append(d.keys, k), append(d.values, v)
	d.external += d.ExternalSize(v)
	if d.Xmin != nil {
		d.versions = append(d.versions, ts)
	}
}

// ExternalSize returns the size of the wanted external values of an encoded row.
func (d *Decoder) ExternalSize(value []byte) int {
	if !rowenc.HasReferences(value) {
		return 0
	}
	return d.dec.ExternalSize(value)
}

// Decode returns the rows added since begin that satisfy the conditions. Byte values alias the packed rows. Each column is
// decoded when a condition first needs it, only for rows that have satisfied the earlier conditions.
// If a condition fails, decode returns its error together with the rows before the failing one.
func (d *Decoder) Decode(r *State) (_ *types.Batch, failure error) {
	b := d.Out
	b.N, b.Sel = len(d.keys), nil
	for k, cols := range d.stages {
		if len(cols) > 0 && b.Sel != nil && 4*len(b.Sel) < 3*b.N && !d.InPlace {
			d.compact(d.stages[:k])
		}
		for _, i := range cols {
			if err := d.column(r, i); err != nil {
				return nil, err
			}
		}
		if k == len(d.filter) {
			break
		}
		if err := ApplyCondition(r.Eval, d.filter, d.Prefetchers, k, b, d.Wanted); err != nil {
			failure = err
		}
		if b.Len() == 0 {
			break
		}
	}
	return b, failure
}

// compact removes the rows that are not selected from the decoded columns.
func (d *Decoder) compact(decoded [][]int) {
	b := d.Out
	for j, i := range b.Sel {
		d.keys[j], d.values[j] = d.keys[i], d.values[i]
		if d.Xmin != nil {
			d.versions[j] = d.versions[i]
		}
		if d.WantsExcerpts {
			d.Excerpts[j] = d.Excerpts[i]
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
func (d *Decoder) column(r *State, i int) error {
	v := d.Out.Cols[i]
	v.Reset()
	v.Resize(len(d.keys))
	if d.pos[i] >= 0 && d.external > 0 {
		return d.loadColumn(r, i, v)
	}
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
		copy(v.Bytes, d.Excerpts)
	case ord == plan.XminOrd:
		for j, k := range d.keys {
			x, err := d.Xmin(d.codec, k, d.values[j], d.versions[j])
			if err != nil {
				return err
			}
			v.Ints[j] = int64(x)
		}
	case ord == plan.RowValueOrd:
		copy(v.Bytes, d.values)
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
			v.SetBytesCopy(j, d.codec.Hidden(ord, k).Bytes())
		}
	default:
		c := d.codec.Hidden(ord, nil).Int()
		for j := range v.Ints {
			v.Ints[j] = c
		}
	}
	return nil
}

// loadColumn decodes a column of the selected rows, and loads its external values in one round. The other rows get NULL.
func (d *Decoder) loadColumn(r *State, i int, v *types.Vec) (err error) {
	values, anyValue := make([]types.Datum, len(d.keys)), d.onlyTestsNull(i)
	for k := range d.Out.Len() {
		j := d.Out.RowAt(k)
		if values[j], err = d.dec.Datum(d.pos[i], d.keys[j], d.values[j]); err != nil {
			return err
		}
		if !values[j].IsExternal() || !rowenc.StoredAsIs(v.T) {
			continue
		}
		if size := values[j].External().Size; anyValue {
			values[j] = types.NewBytesOf(v.T.Family, nil)
		} else if i < len(d.Opaque) && d.Opaque[i] && size > stats.WidthMax {
			d.zeros = slices.Grow(d.zeros, size)
			values[j] = types.NewBytesOf(v.T.Family, d.zeros[:size])
		}
	}
	if err := r.LoadValues(values, All); err != nil {
		return err
	}
	d.spare = int(min(2*BatchBytes, r.Mem.Available()/24))
	for j, value := range values {
		v.Set(j, value)
	}
	return nil
}

// onlyTestsNull reports whether the query only asks whether column i is NULL.
func (d *Decoder) onlyTestsNull(i int) bool {
	needsValue := func(cond expr.Expr) bool {
		if test, ok := cond.(*expr.IsNull); ok {
			if _, ok := test.Arg.(*expr.ColumnRef); ok {
				return false
			}
		}
		return plan.ReadsColumn(cond, i)
	}
	return d.Unread != nil && d.Unread[i] && !slices.ContainsFunc(d.filter, needsValue)
}

// OutOfRange reports whether an integer is below (-1) or above (1) the range of the column's type. This can happen because a
// comparison does not convert the value to the type of the column.
func OutOfRange(ct *types.T, t *catalog.Table, num catalog.AttNum, d types.Datum) int {
	if d.Family() != types.FamInt {
		return 0
	}
	if ct == nil {
		ct = t.Column(num).Type
	}
	lo, hi := int64(-1<<63), int64(1<<63-1)
	switch ct.Basic().OID {
	case types.OIDInt2:
		lo, hi = -1<<15, 1<<15-1
	case types.OIDInt4:
		lo, hi = -1<<31, 1<<31-1
	}
	switch x := d.Int(); {
	case x < lo:
		return -1
	case x > hi:
		return 1
	}
	return 0
}

// TableOf returns the ID of the table to which a row key belongs.
func TableOf(key []byte) catalog.ID {
	id, _, _ := keys.DecodeTable(key)
	return catalog.ID(id)
}
