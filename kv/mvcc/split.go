package mvcc

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// FindSplitKey returns the key in (start, end) below which there are leftBytes of versions, or nil if there is no such key. All
// versions of a key stay on the same side.
//
// The start of a table is a better choice, because a commit within one range needs no intents. So FindSplitKey prefers one that has
// between a quarter and seven quarters of leftBytes below it. It reads the span at most that far.
func FindSplitKey(r storage.Reader, start, end keys.Key, leftBytes int64) (key keys.Key, err error) {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: storage.AppendKey(nil, start), UpperBound: storage.AppendKey(nil, end)})
	if err != nil {
		return nil, storage.ReadError(err)
	}
	defer func() { err = errors.Join(err, storage.ReadError(it.Close())) }()
	size := int64(0)
	var last, tableStart keys.Key
	for valid := it.First(); valid && (key == nil || tableStart == nil && size <= leftBytes*7/4); valid = it.Next() {
		ek := it.Key()
		k, _, err := splitVersion(ek)
		if err != nil {
			return nil, err
		}
		if key == nil && size >= leftBytes && last != nil && string(k) != string(last) {
			key = keys.Clone(k)
		}
		table, _, ok := keys.DecodeTable(k)
		if before, _, _ := keys.DecodeTable(last); ok && table != before && last != nil && size >= leftBytes/4 {
			tableStart = keys.TablePrefix(nil, table)
		}
		last = append(last[:0], k...)
		v := it.LazyValue()
		size += int64(len(ek) + v.Len())
	}
	if key != nil && tableStart != nil {
		return tableStart, nil
	}
	return key, nil
}
