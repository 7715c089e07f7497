package rowenc

import (
	"encoding/binary"
	"fmt"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	rowVersion = 1
	// rowWithReferences replaces rowVersion if the row has external values.
	rowWithReferences = 2
	entryVersion      = 1
)

// Codec encodes and decodes the rows of one version of a table. It is immutable and safe for concurrent use.
type Codec struct {
	Table *catalog.Table
	// columns contains the layout of each column, at index Num-1. The hidden row ID has none.
	columns []columnLayout
	// fixedEnd[n] is the size of the fixed section, and variableEnd[n] the number of variable columns, in a row that was written
	// when the table had n columns.
	fixedEnd    []int
	variableEnd []int
	primary     *indexLayout
	byID        map[uint32]*indexLayout
	// whole decodes all columns of a row.
	whole *Decoder
	// external has the ordinals of the columns for which mayBeExternal is true. dropped has those of the dropped ones.
	external, dropped []int
}

// columnLayout is the position of a column in a row value.
type columnLayout struct {
	t *types.T
	// inKey means that the column is stored only in the primary key.
	inKey bool
	// For fixed-width columns, offset is the position in the fixed section. For variable columns, width is 0 and offset is the
	// number of the column among the variable ones.
	offset, width int
	missing       types.Datum
}

// indexLayout is the layout of an index's entries.
type indexLayout struct {
	x      *catalog.Index
	prefix []byte
	cols   []keyColumn
	// extra are the ordinals of the columns in an entry's value, in order.
	extra []int
	trees []treeLayout
}

type keyColumn struct {
	t    *types.T
	kind keyKind
	desc bool
	// ord is the ordinal of the column, or -1 for an expression.
	ord        int
	nullsFirst bool
	// order is the collation of keyCollated.
	order *catalog.TextOrder
}

// append appends the column with the value d to a key.
func (k *keyColumn) append(dst []byte, d types.Datum) ([]byte, error) {
	if k.kind == keyTree && !d.IsNull() {
		return appendTreeKey(dst, k.t, d)
	}
	if k.kind == keyCollated {
		d = k.order.Key(d)
	}
	return AppendKey(dst, k.t, d, k.desc, k.nullsFirst)
}

// Of returns the codec of a table version. The table caches it.
func Of(t *catalog.Table) *Codec {
	return t.Aux(catalog.AuxRowCodec, func() any { return newCodec(t) }).(*Codec)
}

func newCodec(t *catalog.Table) *Codec {
	c := &Codec{Table: t, byID: map[uint32]*indexLayout{}}
	c.primary = c.layout(&t.Primary)
	for i := range t.Indexes {
		c.byID[t.Indexes[i].ID] = c.layout(&t.Indexes[i])
	}
	inKey := map[int]bool{}
	for _, k := range c.primary.cols {
		if k.kind.exact() {
			inKey[k.ord] = true
		}
	}
	offset, variable, all := 0, 0, make([]int, len(t.Columns))
	c.fixedEnd, c.variableEnd = []int{0}, []int{0}
	for i := range t.Columns {
		col := &t.Columns[i]
		all[i] = i
		switch {
		case col.Num <= 0:
			continue
		case col.Dropped:
			c.dropped = append(c.dropped, i)
		case mayBeExternal(t, col):
			c.external = append(c.external, i)
		}
		l := columnLayout{t: col.Type, inKey: inKey[i]}
		l.missing, _ = DecodeMissing(col.Type, col.Missing)
		if !l.inKey {
			if w := fixedWidth(col.Type); w > 0 {
				l.offset, l.width = offset, w
				offset += w
			} else {
				l.offset = variable
				variable++
			}
		}
		c.columns = append(c.columns, l)
		c.fixedEnd = append(c.fixedEnd, offset)
		c.variableEnd = append(c.variableEnd, variable)
	}
	c.whole = c.NewDecoder(&t.Primary, all)
	return c
}

func (c *Codec) layout(x *catalog.Index) *indexLayout {
	t := c.Table
	l := &indexLayout{x: x, prefix: keys.IndexPrefix(nil, uint32(t.ID), x.ID)}
	if x.Inverted() {
		l.cols = []keyColumn{{t: types.Bytea, kind: keyBytes, ord: -1}}
		return l
	}
	for i := range x.Columns {
		col := &x.Columns[i]
		k := keyColumn{t: col.Type, ord: -1, desc: col.Desc, nullsFirst: col.NullsFirst}
		if col.Num != 0 {
			k.ord = t.MustOrdinal(col.Num)
			k.t = t.Columns[k.ord].Type
		}
		k.kind = kindOf(k.t)
		if col.Tree {
			k.kind = keyTree
		} else if col.Collated() {
			k.kind, k.order = keyCollated, &col.Order
		}
		l.cols = append(l.cols, k)
		if x != &t.Primary && k.ord >= 0 && !k.kind.exact() {
			l.extra = append(l.extra, k.ord)
		}
	}
	for _, num := range x.Include {
		l.extra = append(l.extra, t.MustOrdinal(num))
	}
	l.trees = treeLayouts(x, l.prefix)
	return l
}

// index returns the layout of an index. An index that is being created may be missing in c.Table.
func (c *Codec) index(x *catalog.Index) *indexLayout {
	if x == &c.Table.Primary || x.ID == c.Table.Primary.ID {
		return c.primary
	}
	if l := c.byID[x.ID]; l != nil {
		return l
	}
	return c.layout(x)
}

// AppendPrefix appends the prefix of an index's keys.
func (c *Codec) AppendPrefix(dst []byte, x *catalog.Index) []byte {
	return append(dst, c.index(x).prefix...)
}

// EntriesEnd returns the end of the ordinary entries of an index. External values, side entries or kept values may follow.
func (c *Codec) EntriesEnd(x *catalog.Index) []byte {
	return append(c.AppendPrefix(nil, x), firstSide)
}

// AppendKeyColumn appends the i-th key column of an index.
func (c *Codec) AppendKeyColumn(dst []byte, x *catalog.Index, i int, d types.Datum) ([]byte, error) {
	l := c.index(x)
	if i >= len(l.cols) {
		// The primary key's columns follow those of a secondary index.
		k := &c.primary.cols[i-len(l.cols)]
		return AppendKey(dst, k.t, d, k.desc, k.nullsFirst)
	}
	return l.cols[i].append(dst, d)
}

// AppendRowKey appends the key of a row. row contains the values by ordinal.
func (c *Codec) AppendRowKey(dst []byte, row types.Row) ([]byte, error) {
	return c.appendPrimary(append(dst, c.primary.prefix...), row)
}

func (c *Codec) appendPrimary(dst []byte, row types.Row) ([]byte, error) {
	var err error
	for i := range c.primary.cols {
		k := &c.primary.cols[i]
		if dst, err = AppendKey(dst, k.t, row[k.ord], k.desc, k.nullsFirst); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// AppendRow appends the value of a row. row contains the values by ordinal.
func (c *Codec) AppendRow(dst []byte, row types.Row) []byte {
	n, start := len(c.columns), len(dst)
	dst = append(dst, rowVersion)
	dst = binary.LittleEndian.AppendUint16(dst, uint16(n))
	bitmap := len(dst)
	fixed := bitmap + (n+7)/8
	ends := fixed + c.fixedEnd[n]
	data := ends + 4*c.variableEnd[n]
	dst = appendZeros(dst, data-len(dst))
	v := 0
	for i := range c.columns {
		l := &c.columns[i]
		if l.inKey {
			continue
		}
		d := row[i]
		null := d.IsNull()
		if null {
			dst[bitmap+i/8] |= 1 << (i % 8)
		}
		if l.width > 0 {
			if !null {
				putFixed(dst[fixed+l.offset:fixed+l.offset+l.width], l.t, d)
			}
			continue
		}
		var flag uint32
		if d.IsExternal() {
			dst[start] = rowWithReferences
			dst, flag = AppendReference(dst, d.External()), referenceBit
		} else if !null {
			dst = appendVariable(dst, l.t, d)
		}
		binary.LittleEndian.PutUint32(dst[ends+4*v:], uint32(len(dst)-data)|flag)
		v++
	}
	return dst
}

func appendZeros(dst []byte, n int) []byte {
	const zeros = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	for ; n > len(zeros); n -= len(zeros) {
		dst = append(dst, zeros...)
	}
	return append(dst, zeros[:n]...)
}

// Entry appends the key and value of a row's entry in a secondary index. values are the values of the index columns or, for an
// inverted index, one key. exclusive means that uniqueness is violated if another row has an entry with the same key.
func (c *Codec) Entry(key, value []byte, x *catalog.Index, values []types.Datum, row types.Row) (k, v []byte, exclusive bool, err error) {
	l := c.index(x)
	key = append(key, l.prefix...)
	null := false
	for i := range l.cols {
		col := &l.cols[i]
		null = null || values[i].IsNull()
		if key, err = col.append(key, values[i]); err != nil {
			return nil, nil, false, err
		}
	}
	exclusive = x.Unique && (!null || x.NullsNotDistinct)
	if !exclusive {
		if key, err = c.appendPrimary(key, row); err != nil {
			return nil, nil, false, err
		}
	}
	value = append(value, entryVersion)
	if x.Unique {
		var buf [64]byte
		pk, err := c.appendPrimary(buf[:0], row)
		if err != nil {
			return nil, nil, false, err
		}
		value = binary.AppendUvarint(value, uint64(len(pk)))
		value = append(value, pk...)
	} else {
		value = append(value, 0)
	}
	for _, ord := range l.extra {
		value = appendExtra(value, c.Table.Columns[ord].Type, row[ord])
	}
	return key, value, exclusive, nil
}

// RowKeyOfEntry appends the key of the row to which an index entry belongs.
func (c *Codec) RowKeyOfEntry(dst []byte, x *catalog.Index, key, value []byte) ([]byte, error) {
	pk, err := c.primaryOfEntry(c.index(x), key, value)
	if err != nil {
		return nil, err
	}
	return append(append(dst, c.primary.prefix...), pk...), nil
}

// primaryOfEntry returns the encoded primary key columns of an entry.
func (c *Codec) primaryOfEntry(l *indexLayout, key, value []byte) ([]byte, error) {
	pk, _, err := splitEntry(value)
	if err != nil {
		return nil, err
	}
	if len(pk) > 0 {
		return pk, nil
	}
	at := len(l.prefix)
	for i := range l.cols {
		if at > len(key) {
			return nil, errTruncated
		}
		n, err := skipKey(key[at:], l.cols[i].t, l.cols[i].kind, l.cols[i].desc)
		if err != nil {
			return nil, err
		}
		at += n
	}
	return key[at:], nil
}

// splitEntry splits an entry's value into the primary key and the extra columns.
func splitEntry(value []byte) (pk, extra []byte, err error) {
	if len(value) == 0 || value[0] != entryVersion {
		return nil, nil, fmt.Errorf("rowenc: index entry of unknown version")
	}
	n, k := binary.Uvarint(value[1:])
	if k <= 0 || n > uint64(len(value)-1-k) {
		return nil, nil, fmt.Errorf("rowenc: malformed index entry")
	}
	rest := value[1+k:]
	return rest[:n], rest[n:], nil
}

// DecodeRow decodes all columns of a row into dst, by ordinal. The values refer to the memory of key and value. It does not load external
// values.
func (c *Codec) DecodeRow(dst types.Row, key, value []byte) error {
	h, err := c.header(value)
	for i := 0; i < len(c.whole.srcs) && err == nil; i++ {
		switch s := &c.whole.srcs[i]; s.kind {
		case fromRow:
			dst[i], err = c.rowColumn(&h, s.index, key, value)
		case fromKey:
			dst[i], err = c.primary.keyColumn(key, s.index, s.at)
		default:
			dst[i] = types.Null
		}
	}
	return err
}
