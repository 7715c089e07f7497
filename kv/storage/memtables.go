package storage

import (
	"sync/atomic"
	"time"
)

// A flush for scans of changes happens after they have passed unchangedMax keys, but at most once in unchangedPause.
const unchangedMax, unchangedPause = 50_000, 10 * time.Second

// unchangedKeys counts the keys that scans of changes have passed in vain since the last flush for them.
type unchangedKeys struct {
	count   atomic.Int64
	flushed time.Time // only FlushForReaders uses it
}

// NoteUnchanged reports that an iterator with a TimeFilter has returned keys that were too old.
func (e *Engine) NoteUnchanged(keys int) { e.unchanged.count.Add(int64(keys)) }

// FlushForReaders starts a flush if the memtables slow down reads. One goroutine should call it about once per second, with a fresh
// result of Metrics. There are two cases:
//
//   - Pebble begins with a memtable of 256 KiB and doubles the size of each further one. It flushes nothing until the full ones have
//     half of Options.MemTableBytes. By then there are eight memtables, and each read searches all of them.
//   - A TimeFilter skips only blocks of files, so a scan of changes passes all keys of its span that are in a memtable.
//
// A node with few writes would stay in either state for days.
func (e *Engine) FlushForReaders(m Metrics) {
	// A flush would block while Pebble stalls commits for level 0.
	if m.flushing || m.L0Sublevels >= e.opts.L0StopWritesThreshold/2 {
		return
	}
	if u := &e.unchanged; u.count.Load() >= unchangedMax && time.Since(u.flushed) >= unchangedPause {
		u.count.Store(0)
		u.flushed = time.Now()
	} else if m.MemTables <= 1 || m.MemTableBytes >= e.opts.MemTableSize {
		return
	}
	_, _ = e.db.AsyncFlush() // it fails only for a read-only database
}
