package run

import (
	"bytes"
	"encoding/binary"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// The entries of an index on a time column are often in the same order as the primary key. Their rows are then adjacent, and one
// scan reads them several times as fast as separate lookups. GetRows tries a scan for at least nearbyRows keys. The scan may read
// up to nearbyGap times as many rows as there are keys.
const (
	nearbyRows = 4
	nearbyGap  = 2
)

// GetRows reads the rows with the given keys and calls f for each in order, as Txn.GetMany does.
func (r *State) GetRows(ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	if lock.Strength == kv.LockNone && Nearby(ks) {
		if ok, err := r.ScanNearby(ks, f); ok || err != nil {
			return err
		}
	}
	return r.GetMany(ks, lock, f)
}

// ScanNearby is like GetRows, but reads the span of the keys with one scan. If the span has more rows than expected, or more than a
// page, ScanNearby returns false and does not call f.
func (r *State) ScanNearby(ks [][]byte, f func(i int, value []byte, ts hlc.Timestamp) error) (bool, error) {
	first, last := ks[0], ks[len(ks)-1]
	reverse := bytes.Compare(first, last) > 0
	if reverse {
		first, last = last, first
	}
	rows := EmptyPage()
	defer RecyclePage(rows)
	opt := txn.ScanOptions{MaxRows: int64(nearbyGap * len(ks)), MaxBytes: PageBytesMax}
	resume, err := r.AtSnapshot().Scan(r.Ctx, first, keys.Next(last), opt, rows)
	if resume != nil || err != nil {
		return false, err
	}
	type version struct {
		value []byte
		ts    hlc.Timestamp
	}
	found := make([]version, len(ks))
	pos, i := 0, 0
	for i < len(ks) {
		key, value, ts, next, ok := rows.Next(pos)
		if !ok {
			break
		}
		at := i
		if reverse {
			at = len(ks) - 1 - i
		}
		switch bytes.Compare(key, ks[at]) {
		case 0:
			found[at] = version{value, ts}
			i++
			pos = next
		case 1:
			i++ // this row does not exist
		default:
			pos = next
		}
	}
	for i, v := range found {
		if err := f(i, v.value, v.ts); err != nil {
			return false, err
		}
	}
	return true, nil
}

// Nearby reports whether the keys are sorted, in either direction, and probably have few other keys between them. It compares
// their last 8 bytes as integers. This is exact for keys that end in an integer, and a guess for others.
func Nearby(ks [][]byte) bool {
	if len(ks) < nearbyRows {
		return false
	}
	first, last := ks[0], ks[len(ks)-1]
	n := len(first) - 8
	if n < 0 || len(last) != len(first) || !bytes.Equal(first[:n], last[:n]) {
		return false
	}
	a, b := binary.BigEndian.Uint64(first[n:]), binary.BigEndian.Uint64(last[n:])
	if max(a, b)-min(a, b) >= uint64(nearbyGap*len(ks)) {
		return false
	}
	for i := 1; i < len(ks); i++ {
		if c := bytes.Compare(ks[i-1], ks[i]); c == 0 || (c < 0) != (a < b) {
			return false
		}
	}
	return true
}
