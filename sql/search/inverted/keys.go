package inverted

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// KeySet collects the keys of a row. It limits their memory, and stops if the statement is canceled.
type KeySet struct {
	// Meter is for work of a class that makes no keys. It may be nil.
	Meter *types.Meter

	column int
	keys   [][]byte
	// bytes is the estimated memory of the entries for keys. room is the memory that Meter has granted.
	bytes, room int64
}

// entryBytes is about the memory that the caller of Keys needs for each entry, without the copies of its key.
const entryBytes = 160

// Add adds copies of keys. They may repeat earlier ones.
func (s *KeySet) Add(keys ...[]byte) error {
	for _, k := range keys {
		if err := s.Meter.Step(1 + len(k)); err != nil {
			return err
		}
		k = finish(s.column, k)
		s.bytes += entryBytes + 2*int64(len(k))
		if s.bytes > s.room {
			s.room = s.bytes + s.bytes/8
			if err := s.Meter.Room(s.room); err != nil {
				return err
			}
		}
		s.keys = append(s.keys, k)
	}
	return nil
}

// Keys returns the distinct keys of a row in order. values are the row's values in the columns of the index. m may be nil.
func Keys(m *types.Meter, x *catalog.Index, values []types.Datum) (keys [][]byte, err error) {
	set := KeySet{Meter: m}
	for i := range x.Columns {
		if values[i].IsNull() {
			continue // NULL satisfies none of the supported conditions
		}
		c := &x.Columns[i]
		set.column = i
		if err := ClassOf(x.Method, c).Keys(&set, c.Type.Basic(), values[i]); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(set.keys, func(a, b []byte) int {
		if err != nil {
			return 0 // the sort ends soon if all keys seem equal
		}
		err = m.Step(1)
		return bytes.Compare(a, b)
	})
	return slices.CompactFunc(set.keys, bytes.Equal), err
}
