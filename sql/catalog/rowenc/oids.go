package rowenc

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file replaces the OIDs in values of the reg* types, for a copy of a table whose objects have new OIDs. It evaluates no
// expression. This works because the results of indexed expressions and predicates stay the same if all objects are renumbered, unless
// they expose an OID as a number.

func hasOIDs(t *types.T) bool { return t != nil && t.ContainsFunc((*types.T).IsReg) }

// HasOIDs reports whether the rows or index entries can contain values of reg* types.
func (c *Codec) HasOIDs() bool {
	for x := range c.Table.AllIndexes {
		if slices.ContainsFunc(x.Columns, func(k catalog.IndexColumn) bool { return k.Num == 0 && hasOIDs(k.Type) }) {
			return true
		}
	}
	return slices.ContainsFunc(c.Table.Columns, func(col catalog.Column) bool { return !col.Dropped && hasOIDs(col.Type) })
}

// CanMapOIDs reports whether MapOIDs keeps the rows, all indexes and the partitions consistent. ordered says that the new OIDs have the
// order of the old ones.
func (c *Codec) CanMapOIDs(ordered bool) bool {
	if !c.HasOIDs() {
		return true
	}
	t := c.Table
	var inRowKey bool
	for x := range t.AllIndexes { // the primary index is the first
		plain := !x.Inverted() && !x.Vector() && c.index(x).trees == nil
		for _, k := range x.Columns {
			kt := k.Type
			if k.Num != 0 {
				kt = t.Column(k.Num).Type
			}
			switch {
			case k.Num == 0 && kt.Contains(types.OIDOid):
				return false
			case !hasOIDs(kt):
			case !plain || !kindOf(kt).exact():
				return false
			case x == &t.Primary:
				inRowKey = true
			}
		}
		included := slices.ContainsFunc(x.Include, func(n catalog.AttNum) bool { return hasOIDs(t.Column(n).Type) })
		if !plain && (included || inRowKey && !x.Inverted()) {
			return false
		}
	}
	if p := t.Partitioning; p != nil {
		keepsPlace := p.Strategy == catalog.PartitionByList || p.Strategy == catalog.PartitionByRange && ordered
		for _, k := range p.Keys {
			usesOIDs := k.Num == 0 && slices.ContainsFunc(k.Expr.Columns, func(n catalog.AttNum) bool { return hasOIDs(t.Column(n).Type) })
			if hasOIDs(k.Type) && !keepsPlace || usesOIDs && !hasOIDs(k.Type) {
				return false // the row could belong to another partition
			}
		}
	}
	rangeOfOIDs := func(t *types.T) bool { return t.Ranges != nil && hasOIDs(t) }
	return !slices.ContainsFunc(t.Columns, func(col catalog.Column) bool {
		return !col.Dropped && (col.Generated != nil && col.Type.Contains(types.OIDOid) || col.Type.ContainsFunc(rangeOfOIDs))
	})
}

// MapOIDsInValue is like MapOIDs for a result of EncodeMissing. It does not change a value that it cannot decode.
func MapOIDsInValue(t *types.T, encoded []byte, to func(types.OID) types.OID) []byte {
	if !hasOIDs(t) {
		return encoded
	}
	d, err := DecodeMissing(t, encoded)
	if err != nil {
		return encoded // each use of the value reports the error
	}
	return EncodeMissing(t, mapOIDs(t, d, to))
}

// MapOIDs returns a row or an entry of index x in which the function to has replaced each OID. CanMapOIDs must be true.
func (c *Codec) MapOIDs(x *catalog.Index, key, value []byte, to func(types.OID) types.OID) (k, v []byte, err error) {
	l := c.index(x)
	if x.Vector() || l.trees != nil {
		return key, value, nil
	}
	if k = slices.Clone(key); IsKeptKey(key) {
		return c.mapKept(x, k, value, to)
	}
	if l == c.primary && IsExternalKey(key) {
		_, err := mapKey(k[len(l.prefix)+1:], l.cols, to)
		return k, value, err
	}
	rest, err := mapKey(k[len(l.prefix):], l.cols, to)
	if err != nil {
		return nil, nil, err
	}
	if l == c.primary {
		row := make(types.Row, len(c.Table.Columns))
		if err := c.DecodeRow(row, key, value); err != nil {
			return nil, nil, err
		}
		for i := range row {
			row[i] = mapOIDs(c.Table.Columns[i].Type, row[i], to)
		}
		return k, c.AppendRow(nil, row), nil
	}
	v = slices.Clone(value)
	pk, extra, err := splitEntry(v)
	if err != nil {
		return nil, nil, err
	}
	for _, b := range [][]byte{rest, pk} { // the primary key is in one or both of these places
		if len(b) == 0 {
			continue
		}
		if _, err := mapKey(b, c.primary.cols, to); err != nil {
			return nil, nil, err
		}
	}
	if len(l.extra) == 0 {
		return k, v, nil
	}
	v = v[:len(v)-len(extra)]
	for i, ord := range l.extra {
		t := c.Table.Columns[ord].Type
		d, err := extraColumn(value, i, t)
		if err != nil {
			return nil, nil, err
		}
		v = appendExtra(v, t, mapOIDs(t, d, to))
	}
	return k, v, nil
}

// mapKey replaces the OIDs in encoded key columns, in place. It returns the bytes after the columns.
func mapKey(b []byte, cols []keyColumn, to func(types.OID) types.OID) (rest []byte, err error) {
	for i := range cols {
		col := &cols[i]
		n, err := skipKey(b, col.t, col.kind, col.desc)
		if err != nil {
			return nil, err
		}
		if hasOIDs(col.t) {
			d, _, err := decodeKey(b, col.t, col.kind, col.desc)
			if err != nil {
				return nil, err
			}
			if _, err := col.append(b[:0], mapOIDs(col.t, d, to)); err != nil { // all OIDs have the same length
				return nil, err
			}
		}
		b = b[n:]
	}
	return b, nil
}

// mapOIDs replaces the OIDs in a value.
func mapOIDs(t *types.T, d types.Datum, to func(types.OID) types.OID) types.Datum {
	if d.IsNull() || d.IsExternal() || !hasOIDs(t) {
		return d
	}
	switch t = t.Basic(); {
	case t.IsReg():
		return types.NewOID(to(d.OID()))
	case t.IsArray():
		d = d.Clone()
		for i, e := range d.Array().Elems {
			d.Array().Elems[i] = mapOIDs(t.Elem, e, to)
		}
	case t.Family == types.FamRecord:
		d = d.Clone()
		r := d.Record()
		for i, f := range r.Fields {
			r.Fields[i] = mapOIDs(r.FieldType(t, i), f, to)
		}
	}
	return d
}
