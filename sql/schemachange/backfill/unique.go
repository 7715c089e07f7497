package backfill

import (
	"bytes"
	"context"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// maxKeyMemory limits the memory, in bytes, for keys that are kept to find duplicates in a unique index.
const maxKeyMemory = 1 << 30

// uniqueKeys checks whether keys are distinct. As long as keys arrive in ascending order, they are added to a sorted array, which
// needs little memory. The first key that is out of order and all keys after it are added to a map.
type uniqueKeys struct {
	last []byte
	seen map[string]struct{}
	size int
	// arena holds the sorted keys, one after the other.
	arena []byte
	ends  []int
	// overflow means that there are too many keys to keep. The caller then searches the index itself for duplicates.
	overflow bool
	count    int64
}

// add returns false if the key was added before.
func (u *uniqueKeys) add(key []byte) bool {
	u.count++
	if u.overflow {
		return true
	}
	if u.seen == nil {
		c := bytes.Compare(u.last, key)
		if c == 0 {
			return false
		}
		if c < 0 {
			u.last = append(u.last[:0], key...)
			u.keep(key)
			return true
		}
		// This is the first key that is out of order. Use binary search to look it up among the sorted keys.
		u.seen = map[string]struct{}{}
	}
	if u.inRun(key) {
		return false
	}
	if _, dup := u.seen[string(key)]; dup {
		return false
	}
	u.seen[string(key)] = struct{}{}
	u.size += len(key) + 64
	if u.size > maxKeyMemory {
		u.overflow, u.seen, u.arena, u.ends = true, nil, nil, nil
	}
	return true
}

func (u *uniqueKeys) keep(key []byte) {
	u.arena = append(u.arena, key...)
	u.ends = append(u.ends, len(u.arena))
	u.size += len(key) + 8
	if u.size > maxKeyMemory {
		u.overflow, u.arena, u.ends = true, nil, nil
	}
}

func (u *uniqueKeys) inRun(key []byte) bool {
	n := len(u.ends)
	at := func(i int) []byte {
		start := 0
		if i > 0 {
			start = u.ends[i-1]
		}
		return u.arena[start:u.ends[i]]
	}
	lo, hi := 0, n
	for lo < hi {
		m := (lo + hi) / 2
		if bytes.Compare(at(m), key) < 0 {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo < n && bytes.Equal(at(lo), key)
}

// verify checks for duplicates if there were too many keys to keep. Equal keys have overwritten each other, so the index has
// fewer entries than were written.
func (u *uniqueKeys) verify(ctx context.Context, h Host, t *catalog.Table, ix *catalog.Index) error {
	if !u.overflow {
		return nil
	}
	var n int64
	span := keys.Span{Start: t.IndexSpan(ix).Start, End: rowenc.Of(t).EntriesEnd(ix)}
	err := catalog.ScanAll(ctx, h.Txn(), span, func(_, _ []byte) error {
		n++
		return nil
	})
	if err != nil || n == u.count {
		return err
	}
	return violation(h, t, ix.Name, sqlstate.New(sqlstate.UniqueViolation, "could not create unique index %q", ix.Name).WithDetail("Some keys are duplicated."))
}
