package stats

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// The stored form of a table's statistics is little-endian. f64 is a float, and str is a length (uvarint) and bytes:
//
//	+------------+---------+----------+---------------+--------------+----------
//	| version u8 | rows f64| bytes f64| collected i64 | columns u16  | column ...
//	+------------+---------+----------+---------------+--------------+----------
//
//	column: num i16, null f64, distinct f64, width f64, correlation f64,
//	        common u16 { freq f64, value str }, histogram u16 { value str }
//
//	groups u16 { columns u16 { num i16 }, distinct f64 }, dependencies u16 { columns u16 { num i16 }, num i16, degree f64 },
//	which are omitted if the table has no groups, dependencies, lexemes or expressions
//
//	for each column with lexemes: num i16, lexemes u16 { freq f64, word str }
//
//	for each indexed expression: 0 i16, fingerprint u64, table str (the stored form of a table with the expression as its only column)
//
// Values are in the binary format of the column's type. The decoder ignores columns that the table no longer has or whose type
// has changed.
const codecVersion = 1

// Encode appends the stored form to dst.
func (t *Table) Encode(dst []byte, table *catalog.Table) []byte {
	dst = append(dst, codecVersion)
	dst = appendFloat(dst, t.Rows)
	dst = appendFloat(dst, t.AvgRowBytes)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(t.CollectedAt))
	nums := make([]catalog.AttNum, 0, len(t.Columns))
	for n := range t.Columns {
		if table.Column(n) != nil {
			nums = append(nums, n)
		}
	}
	slices.Sort(nums)
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(nums)))
	for _, n := range nums {
		c, ct := t.Columns[n], table.Column(n).Type
		dst = binary.LittleEndian.AppendUint16(dst, uint16(n))
		for _, f := range []float64{c.NullFrac, c.Distinct, c.AvgWidth, c.Correlation} {
			dst = appendFloat(dst, f)
		}
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(c.Common)))
		for _, v := range c.Common {
			dst = appendValue(appendFloat(dst, v.Freq), ct, v.Value)
		}
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(c.Histogram)))
		for _, v := range c.Histogram {
			dst = appendValue(dst, ct, v)
		}
	}
	documents := slices.DeleteFunc(nums, func(n catalog.AttNum) bool { return len(t.Columns[n].Lexemes) == 0 })
	if len(t.Groups)+len(t.Dependencies)+len(documents)+len(t.expressions) == 0 {
		return dst
	}
	columns := func(nums []catalog.AttNum) {
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(nums)))
		for _, n := range nums {
			dst = binary.LittleEndian.AppendUint16(dst, uint16(n))
		}
	}
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(t.Groups)))
	for _, g := range t.Groups {
		columns(g.Columns)
		dst = appendFloat(dst, g.Distinct)
	}
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(t.Dependencies)))
	for _, d := range t.Dependencies {
		columns(d.From)
		dst = appendFloat(binary.LittleEndian.AppendUint16(dst, uint16(d.To)), d.Degree)
	}
	return t.appendExpressions(t.appendLexemes(dst, documents))
}

func appendFloat(dst []byte, f float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f))
}

func appendValue(dst []byte, t *types.T, d types.Datum) []byte {
	b := types.AppendBinary(nil, t, d)
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// Decode reads the stored form of a table's statistics.
func Decode(table *catalog.Table, b []byte) (*Table, error) {
	r := reader{unpack.NewReader(b, errMalformed)}
	if r.Uint(1) != codecVersion {
		return nil, fmt.Errorf("statistics of %q: unknown version", table.Name)
	}
	t := &Table{ID: table.ID, Columns: make(map[catalog.AttNum]*Column)}
	t.Rows, t.AvgRowBytes = r.float(), r.float()
	t.CollectedAt = int64(r.u64())
	for n := r.u16(); n > 0 && r.Err() == nil; n-- {
		num := catalog.AttNum(int16(r.u16()))
		c := &Column{NullFrac: r.float(), Distinct: r.float(), AvgWidth: r.float(), Correlation: r.float()}
		col := table.Column(num)
		ok := col != nil && !col.Dropped
		value := func() types.Datum {
			v := r.Bytes()
			if !ok || r.Err() != nil {
				return types.Null
			}
			d, err := types.ParseBinary(col.Type, slices.Clone(v), types.DefaultSettings())
			if err != nil {
				ok = false // the column's type has changed
				return types.Null
			}
			return d
		}
		for n := r.u16(); n > 0 && r.Err() == nil; n-- {
			c.Common = append(c.Common, CommonValue{Freq: r.float(), Value: value()})
		}
		for n := r.u16(); n > 0 && r.Err() == nil; n-- {
			c.Histogram = append(c.Histogram, value())
		}
		if ok {
			c.Type, t.Columns[num] = col.Type, c
		}
	}
	if r.Len() > 0 {
		r.groups(t)
	}
	for r.Len() > 0 {
		if num := catalog.AttNum(int16(r.u16())); num != 0 {
			r.lexemes(t.Columns[num])
		} else {
			r.expression(t, table)
		}
	}
	if r.Err() != nil {
		return nil, fmt.Errorf("statistics of %q: malformed", table.Name)
	}
	return t, nil
}

// reader reads the stored form, whose numbers are little-endian.
type reader struct{ unpack.Reader }

var errMalformed = errors.New("malformed")

// groups reads the statistics about combinations of columns.
func (r *reader) groups(t *Table) {
	columns := func() (nums []catalog.AttNum) {
		for n := r.u16(); n > 0 && r.Err() == nil; n-- {
			nums = append(nums, catalog.AttNum(int16(r.u16())))
		}
		return nums
	}
	for n := r.u16(); n > 0 && r.Err() == nil; n-- {
		t.Groups = append(t.Groups, Group{Columns: columns(), Distinct: r.float()})
	}
	for n := r.u16(); n > 0 && r.Err() == nil; n-- {
		t.Dependencies = append(t.Dependencies, Dependency{From: columns(), To: catalog.AttNum(int16(r.u16())), Degree: r.float()})
	}
}

func (r *reader) u16() uint16    { return bits.ReverseBytes16(uint16(r.Uint(2))) }
func (r *reader) u64() uint64    { return bits.ReverseBytes64(r.Uint(8)) }
func (r *reader) float() float64 { return math.Float64frombits(r.u64()) }
