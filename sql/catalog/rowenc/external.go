package rowenc

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// # External values
//
// A large value is stored apart from its row, as with PostgreSQL's TOAST. Its key is in the primary index, after all rows:
//
//	index prefix | firstSide | primary key | column number u16
//
// So whatever copies, drops or retains an index does the same for its external values. Readers of rows stop at RowSpan.
//
// The row has a reference in place of the value: its size (u32) and its xxHash (u64). A transaction writes an external value only together
// with its row. So each snapshot has the values of its rows, and the lock and the recorded read of a row cover its values too. A locking
// read can return a row that is newer than the snapshot. The hash then tells the reader that it needs a newer value.
//
// Decoders return a reference as a datum of types.FamExternal, which every other accessor refuses. Load replaces it by its value.

// ExternalBytes is the size from which each value is stored apart. Below it, a further read costs more than to carry the value along.
// Readers do not depend on it. Tests lower it before they start a node.
var ExternalBytes = 4 << 10

const (
	referenceBytes = 12
	// referenceBit is set in the end offset of a column that has a reference.
	referenceBit = 1 << 31
)

// mayBeExternal reports whether new values of a column are stored apart if they are large. A copy of a table cannot map the OIDs in
// such a value, because that would change its hash.
func mayBeExternal(t *catalog.Table, c *catalog.Column) bool {
	mode := c.StorageMode()
	return (mode == 'x' || mode == 'e') && fixedWidth(c.Type) == 0 && !t.Primary.Uses(c.Num) && !hasOIDs(c.Type)
}

// RowSpan returns the part of the primary index that has the rows.
func RowSpan(t *catalog.Table) keys.Span {
	prefix := slices.Clip(keys.IndexPrefix(nil, uint32(t.ID), t.Primary.ID))
	return keys.Span{Start: prefix, End: append(prefix, firstSide)}
}

// IsExternalKey reports whether a key of a primary index is that of an external value.
func IsExternalKey(key []byte) bool {
	return len(key) > keys.IndexPrefixLen && key[keys.IndexPrefixLen] == firstSide
}

// RowKeyOfExternal returns the key of the row to which an external value belongs.
func RowKeyOfExternal(key []byte) []byte {
	return slices.Concat(key[:keys.IndexPrefixLen], key[keys.IndexPrefixLen+1:len(key)-2])
}

// externalKey returns the key for the column with number i+1.
func externalKey(rowKey []byte, i int) []byte {
	key := append(make([]byte, 0, len(rowKey)+3), rowKey[:keys.IndexPrefixLen]...)
	key = append(append(key, firstSide), rowKey[keys.IndexPrefixLen:]...)
	return binary.BigEndian.AppendUint16(key, uint16(i+1))
}

// HasReferences reports whether an encoded row has external values.
func HasReferences(value []byte) bool { return len(value) > 0 && value[0] == rowWithReferences }

// AppendReference appends a reference as its row has it.
func AppendReference(dst []byte, e *types.External) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(dst, uint32(e.Size)), e.Hash)
}

// reference decodes the reference b of the column with number i+1.
func (c *Codec) reference(i int, rowKey, b []byte) (types.Datum, error) {
	if len(b) != referenceBytes || len(rowKey) < keys.IndexPrefixLen {
		return types.Null, fmt.Errorf("rowenc: malformed reference")
	}
	le := binary.LittleEndian
	return types.NewExternal(&types.External{T: c.columns[i].t, Key: externalKey(rowKey, i), Size: int(le.Uint32(b)), Hash: le.Uint64(b[4:])}), nil
}

// ExternalValue is a value that the caller of Externalize must store at Key.
type ExternalValue struct {
	*types.External
	Data []byte
}

// Externalize returns a row with references in place of its large values, and these values. It does not change row.
func (c *Codec) Externalize(rowKey []byte, row types.Row) (stored types.Row, values []ExternalValue) {
	stored, from := row, c.externalFrom(row)
	for _, ord := range c.external {
		d, t := row[ord], c.columns[ord].t
		if d.Size() < int64(from) || d.IsNull() || d.IsExternal() {
			continue
		}
		data := variableBytes(t, d)
		if len(data) < from {
			continue
		}
		if values == nil {
			stored = slices.Clone(row)
		}
		e := &types.External{T: t, Key: externalKey(rowKey, ord), Size: len(data), Hash: xxhash.Sum64(data)}
		stored[ord], values = types.NewExternal(e), append(values, ExternalValue{e, data})
	}
	return stored, values
}

// Values of mediumBytes or more are also stored apart if a row has mediumRowBytes of them.
const mediumBytes, mediumRowBytes = 1 << 10, 8 << 10

// externalFrom returns the size from which the values of a row are stored apart.
func (c *Codec) externalFrom(row types.Row) int {
	if len(c.external)*ExternalBytes <= mediumRowBytes {
		return ExternalBytes
	}
	total := 0
	for _, ord := range c.external {
		size := int(row[ord].Size())
		if row[ord].IsExternal() {
			size = row[ord].External().Size
		}
		if mediumBytes <= size && size < ExternalBytes {
			total += size
		}
	}
	if total >= mediumRowBytes {
		return mediumBytes
	}
	return ExternalBytes
}

// StoredAsIs reports whether the values of a type have the same bytes in memory and in the store.
func StoredAsIs(t *types.T) bool { return t.Family == types.FamString || t.Family == types.FamJSONB }

// variableBytes is like appendVariable, but avoids the copy of a string.
func variableBytes(t *types.T, d types.Datum) []byte {
	if StoredAsIs(t) {
		return d.Bytes()
	}
	return appendVariable(nil, t, d)
}

// Getter reads the keys of references in one round, and calls f for each. f keeps the value, which is nil if the key does not exist.
type Getter func(refs []*types.External, f func(i int, value []byte) error) error

// Load replaces the references among values by the values that get finds. It skips position i if wanted(i) is false. It returns the first
// reference for which get has another version or none, or nil.
func Load(values []types.Datum, wanted func(i int) bool, get Getter) (missing *types.External, err error) {
	var at []int
	var refs []*types.External
	for i, d := range values {
		if d.IsExternal() && wanted(i) {
			at, refs = append(at, i), append(refs, d.External())
		}
	}
	if refs == nil {
		return nil, nil
	}
	err = get(refs, func(i int, data []byte) (err error) {
		d := &values[at[i]]
		if e := d.External(); len(data) == e.Size && xxhash.Sum64(data) == e.Hash {
			*d, err = getVariable(data, e.T)
		} else if missing == nil {
			missing = e
		}
		return err
	})
	return missing, err
}

// LoadRow loads all external values of a row that txn has read. Those of dropped columns become NULL.
func (c *Codec) LoadRow(ctx context.Context, txn catalog.Txn, row types.Row) error {
	if !slices.ContainsFunc(row, types.Datum.IsExternal) {
		return nil
	}
	c.ClearDropped(row)
	missing, err := Load(row, func(int) bool { return true }, func(refs []*types.External, f func(int, []byte) error) error {
		ks := make([][]byte, len(refs))
		for i, e := range refs {
			ks[i] = e.Key
		}
		return txn.GetMany(ctx, ks, kv.LockNone, func(i int, value []byte) error { return f(i, slices.Clone(value)) })
	})
	if missing != nil && err == nil {
		return ErrDamaged(missing)
	}
	return err
}

// ClearDropped sets the dropped columns of a row to NULL.
func (c *Codec) ClearDropped(row types.Row) {
	for _, ord := range c.dropped {
		row[ord] = types.Null
	}
}

// ErrDamaged returns the error for a row whose own snapshot lacks one of its values.
func ErrDamaged(e *types.External) error {
	table, _, _ := keys.DecodeTable(e.Key)
	return sqlstate.New(sqlstate.DataCorrupted, "a large value in the table with OID %d is missing or damaged", table)
}

// ExternalSize returns the size of the external values that the decoder needs for a row. It is 0 for a malformed row.
func (d *Decoder) ExternalSize(value []byte) (size int) {
	h, err := d.c.header(value)
	for _, s := range d.srcs {
		if err != nil || s.kind != fromRow || s.index >= h.n || d.c.columns[s.index].width > 0 {
			continue
		}
		if b, isReference, _ := h.variable(value, d.c.columns[s.index].offset); isReference && len(b) == referenceBytes {
			size += int(binary.LittleEndian.Uint32(b))
		}
	}
	return size
}
