package storage

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// IsBulk reports whether the writes of a batch are large enough for IngestWrites.
func (e *Engine) IsBulk(repr []byte) bool { return len(repr) >= e.bulkBytes }

// IngestWrites adds the writes of a batch, whose bytes are repr, to the engine as one sorted table. This costs much less than
// Apply and Commit, which write the data to a memtable, then to a table in level 0, and then to tables in lower levels.
//
// The batch must be large and consist of versions in ascending order, and the engine must have nothing between the first and the
// last of them. Otherwise, IngestWrites returns false and does nothing. It also returns false if the table cannot be written, for
// example to a full disk. path is the name of a temporary file.
//
// Unlike the writes of Commit, these writes are durable at once. So after a crash, they can be present although earlier commits
// are lost.
func (e *Engine) IngestWrites(repr []byte, path string) bool {
	if !e.IsBulk(repr) {
		return false
	}
	first, last, ok := ascendingVersions(repr)
	if !ok || !e.emptyBetween(first, last) {
		return false
	}
	defer e.stalls.wait()()
	err := e.writeTable(repr, path)
	if err == nil {
		err = e.db.Ingest(context.Background(), []string{path})
	}
	if err != nil {
		e.opts.Logger.Errorf("storage: ingest writes: %v", err)
		_ = e.fs.Remove(path)
		return false
	}
	e.dead.cut(repr)
	return true
}

// writeTable writes the versions of a batch to a sorted table.
func (e *Engine) writeTable(repr []byte, path string) error {
	w, err := e.NewTableWriter(e.fs, path)
	if err != nil {
		return err
	}
	for r := batchrepr.Read(repr); err == nil; {
		_, ek, value, ok, readErr := r.Next()
		if !ok {
			err = readErr
			break
		}
		err = w.Set(ek, value)
	}
	return errors.Join(err, w.Close())
}

// ascendingVersions reports whether a batch only sets versions, in ascending order. It returns the first and the last engine key.
func ascendingVersions(repr []byte) (first, last []byte, ok bool) {
	for r := batchrepr.Read(repr); ; {
		kind, ek, _, more, err := r.Next()
		if !more {
			return first, last, err == nil && first != nil
		}
		if kind != pebble.InternalKeyKindSet || split(ek) == len(ek) || last != nil && compare(last, ek) >= 0 {
			return nil, nil, false
		}
		if first == nil {
			first = ek
		}
		last = ek
	}
}

// emptyBetween reports whether the engine has nothing from first to last, which are engine keys.
func (e *Engine) emptyBetween(first, last []byte) bool {
	it, err := e.db.NewIter(&pebble.IterOptions{LowerBound: first[:split(first)], KeyTypes: pebble.IterKeyTypePointsAndRanges})
	if err != nil {
		return false
	}
	empty := !it.First() || compare(it.Key(), last) > 0
	return it.Close() == nil && empty
}
