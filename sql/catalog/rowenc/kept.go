package rowenc

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// A writer that deletes or updates a row must remove the row's index entries, so it needs their keys. Usually it computes them from the
// old row. That is unsafe if the index calls a user's function. For example, Bob's function calls lower(x), and Eve deletes a row with her own
// lower in the search path. Her function would see a hidden value, choose the entry to remove, and run as Bob during ON DELETE CASCADE. An
// honest writer in another time zone could likewise miss the entry. PostgreSQL never calls these functions for an old row.
//
// So an index whose results could change (catalog.Index.MustKeepValues) stores the results of its expressions under the primary key of each row that it contains:
//
//	index prefix | keptMarker | primary key
//
// The value has the format of an entry's value. Its extra columns are the index columns that have an expression. A row has these kept
// values if, and only if, it has its entries. They are always written together.

// keptMarker is greater than the first byte of all other keys of an index.
const keptMarker = 0xf0

// IsKeptKey reports whether a key of a table is that of kept values.
func IsKeptKey(key []byte) bool {
	return len(key) > keys.IndexPrefixLen && key[keys.IndexPrefixLen] == keptMarker
}

// KeptKey returns the key of the kept values of a row in index x.
func (c *Codec) KeptKey(x *catalog.Index, rowKey []byte) []byte {
	return slices.Concat(c.index(x).prefix, []byte{keptMarker}, rowKey[keys.IndexPrefixLen:])
}

// EncodeKept returns the kept values for the values of the columns of x.
func EncodeKept(x *catalog.Index, values []types.Datum) []byte {
	kept := []byte{entryVersion, 0}
	for i, k := range x.Columns {
		if k.Expr != nil {
			kept = appendExtra(kept, k.Type, values[i])
		}
	}
	return kept
}

// DecodeKept returns the values of the columns of x. Those without an expression are NULL. The values do not refer to kept.
func DecodeKept(x *catalog.Index, kept []byte) (values []types.Datum, err error) {
	values, kept = make([]types.Datum, len(x.Columns)), bytes.Clone(kept)
	for i, n := 0, 0; i < len(values) && err == nil; i++ {
		if k := &x.Columns[i]; k.Expr != nil {
			values[i], err = extraColumn(kept, n, k.Type)
			n++
		}
	}
	return values, err
}

// mapKept is MapOIDs for kept values. It changes key in place.
func (c *Codec) mapKept(x *catalog.Index, key, kept []byte, to func(types.OID) types.OID) (k, v []byte, err error) {
	if _, err := mapKey(key[keys.IndexPrefixLen+1:], c.primary.cols, to); err != nil {
		return nil, nil, err
	}
	values, err := DecodeKept(x, kept)
	for i, k := range x.Columns {
		if k.Expr != nil && err == nil {
			values[i] = mapOIDs(k.Type, values[i], to)
		}
	}
	return key, EncodeKept(x, values), err
}

// appendExtra appends an extra column to the value of an entry.
func appendExtra(dst []byte, t *types.T, d types.Datum) []byte {
	if d.IsNull() {
		return append(dst, 0)
	}
	var buf [64]byte
	b := appendAny(buf[:0], t, d)
	return longbytes.Append(binary.AppendUvarint(dst, uint64(len(b))+1), b)
}
