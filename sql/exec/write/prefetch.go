package write

import (
	"bytes"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/txn"
)

// ON CONFLICT and the actions of foreign keys decide row by row which keys they lock. To save round trips, they first lock and read the
// keys that a batch of rows is likely to need. The decisions stay the same, and find their reads in a prefetch.
//
// A prefetch must not cause a deadlock that the order of the rows excludes. So it never waits for a lock. Before the statement sends a
// request that may wait for a row, it releases the locks that no row has used yet. It does the same at the end of the batch.

// prefetch holds the results of locking reads that a statement has made in advance. The zero value is empty.
type prefetch struct {
	run.EarlyReads
	// uses has an element for each read that has been fetched.
	uses []readUse
	// lastUsed lists the reads that the current row has used first.
	lastUsed []int
	// kept has the kept values of the rows of some reads (prefetchedKept). An element is nil if the memory was short.
	kept map[int][]keptValues
	// others is the number of writes by functions and triggers at the first fetch. A further one may have changed any key.
	others int
	// stopped means that the rest of the batch must do without a prefetch.
	stopped bool
}

// readUse says what the statement has done with a prefetched key.
type readUse uint8

const (
	keyUnused readUse = iota
	keyUsed
	keyWritten
)

// inHalves calls try until it has processed all items. try returns how many of its first items it has processed, and must process a
// single item. inHalves divides the others in two, so that a few contended rows leave the rest in large batches.
func inHalves[T any](items []T, try func([]T) (done int, err error)) error {
	if len(items) == 0 {
		return nil
	}
	done, err := try(items)
	if err != nil {
		return err
	}
	items = items[done:]
	if err := inHalves(items[:len(items)/2], try); err != nil {
		return err
	}
	return inHalves(items[len(items)/2:], try)
}

func (p *prefetch) active() bool { return len(p.uses) > 0 }

// answers reports whether read i has been fetched and is as good as a new read with lock.
func (p *prefetch) answers(i int, lock txn.Locking) bool {
	if i < 0 || i >= len(p.uses) {
		return false
	}
	r := &p.Reads[i]
	return r.Locked && r.Lock.Strength >= lock.Strength || lock.IfAbsent && r.Found && p.uses[i] != keyWritten
}

// want adds a read to the next fetch, unless there already is one for its key. The prefetch keeps the key.
func (p *prefetch) want(r txn.Read) {
	if i := p.Find(r.Key); i >= len(p.uses) || p.answers(i, r.Lock) {
		return
	}
	p.Add(r)
}

// wrote is called for each key that the statement itself writes.
func (p *prefetch) wrote(key []byte) {
	if i := p.Find(key); i >= 0 {
		p.uses[i] = keyWritten
	}
}

// beginRow starts the reads of a row, which abandonRow may undo.
func (p *prefetch) beginRow() { p.lastUsed = p.lastUsed[:0] }

// abandonRow says that the current row needs none of its locks.
func (p *prefetch) abandonRow() {
	for _, i := range p.lastUsed {
		p.uses[i] = keyUnused
	}
	p.beginRow()
}

// takeUnused returns the reads whose locks no row has used. The caller becomes responsible for these locks.
func (p *prefetch) takeUnused() (unused []txn.Read) {
	for i, use := range p.uses {
		if r := p.Reads[i]; use == keyUnused && r.Locked {
			r.Key, r.Value, p.uses[i] = bytes.Clone(r.Key), nil, keyUsed
			unused = append(unused, r)
		}
	}
	return unused
}

// prefetchValid reports whether no function or trigger has written since the first fetch.
func (r *State) prefetchValid() bool { return r.ForeignWrites() == r.prefetch.others }

// fetch makes the wanted reads in one round. If it cannot, it stops the prefetch and returns false.
func (r *State) fetch() (ok bool, err error) {
	p := &r.prefetch
	if !p.active() {
		p.others = r.ForeignWrites()
	}
	wanted := p.Reads[len(p.uses):]
	if !r.prefetchValid() || p.HeldBytes >= run.EarlyBytesMax {
		return false, r.stopPrefetch()
	}
	t := r.WithWrites()
	if err := t.From.ReadKeys(r.Ctx, t.At, wanted, txn.KeyOptions{Try: true}); err == txn.ErrContended {
		return false, r.stopPrefetch()
	} else if err != nil {
		p.Reads, p.ByKey = p.Reads[:len(p.uses)], nil
		return false, err
	}
	p.uses = append(p.uses, make([]readUse, len(wanted))...)
	size := 0
	for i := range wanted {
		size += len(wanted[i].Key) + len(wanted[i].Value)
	}
	if !p.Charge(r.Mem, len(wanted), size) {
		return false, r.stopPrefetch()
	}
	return true, nil
}

// prefetched reports whether the prefetch answers a read of each key.
func (r *State) prefetched(lock txn.Locking, ks ...[]byte) bool {
	p := &r.prefetch
	for _, key := range ks {
		if !p.answers(p.Find(key), lock) {
			return false
		}
	}
	return r.prefetchValid()
}

// usePrefetched returns the result for a key that prefetched has accepted. The key keeps its lock.
func (r *State) usePrefetched(key []byte) (value []byte, ok bool, ts hlc.Timestamp, err error) {
	p := &r.prefetch
	i := p.Find(key)
	read := &p.Reads[i]
	switch p.uses[i] {
	case keyWritten:
		value, ok, err = r.WithWrites().Get(r.Ctx, key, txn.Locking{})
		return value, ok, read.TS, err
	case keyUnused:
		p.uses[i], p.lastUsed = keyUsed, append(p.lastUsed, i)
	}
	return read.Value, read.Found, read.TS, nil
}

// GetMany is Txn.GetMany for locking reads that may have been prefetched.
func (r *State) getMany(ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	if r.prefetch.active() && !r.prefetched(lock, ks...) {
		if err := r.stopPrefetch(); err != nil {
			return err
		}
	}
	if !r.prefetch.active() {
		return r.WithWrites().GetMany(r.Ctx, ks, lock, f)
	}
	for i, key := range ks {
		value, _, ts, err := r.usePrefetched(key)
		if err != nil {
			return err
		}
		if err := f(i, value, ts); err != nil {
			return err
		}
	}
	return nil
}

// stopPrefetch releases the unused locks, and leaves the rest of the batch without a prefetch.
func (r *State) stopPrefetch() error {
	err := r.endPrefetch(nil)
	r.prefetch.stopped = true
	return err
}

// endPrefetch is called at the end of a batch, with its error. It releases the unused locks, unless the statement fails.
func (r *State) endPrefetch(err error) error {
	p := &r.prefetch
	if err == nil {
		err = r.WithWrites().UnlockReads(r.Ctx, p.takeUnused())
	}
	p.Release(r.Mem)
	*p = prefetch{EarlyReads: p.EarlyReads, uses: p.uses[:0], lastUsed: p.lastUsed[:0]}
	return err
}
