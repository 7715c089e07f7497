package storage

import "sync/atomic"

// rampUp keeps the number of memtables low after a start.
//
// Pebble begins with a memtable of 256 KiB and doubles the size of each further one. It flushes nothing until the full ones have half
// of Options.MemTableBytes. By then there are eight memtables, and each read searches all of them. A node with few writes would stay in
// this state for days. So the engine itself flushes each full memtable during this time.
type rampUp struct {
	// done is set once the memtable is so large that Pebble flushes it.
	done atomic.Bool
	// committed is the number of bytes that were committed since the start, until done is set.
	committed atomic.Int64
}

// rampCheckBytes is the number of committed bytes after which the engine counts its memtables again.
const rampCheckBytes = 64 << 10

// flushSmallMemTables starts a flush if a full memtable waits for one. It must be called after each commit, with the size of the batch.
func (e *Engine) flushSmallMemTables(batchBytes int) {
	if e.ramp.done.Load() {
		return
	}
	n := int64(batchBytes)
	if total := e.ramp.committed.Add(n); total/rampCheckBytes == (total-n)/rampCheckBytes {
		return
	}
	switch m := e.db.Metrics(); {
	case m.MemTable.Count == 1:
		e.ramp.done.Store(m.MemTable.Size >= e.opts.MemTableSize/2)
	case m.Flush.NumInProgress == 0:
		_, _ = e.db.AsyncFlush() // it fails only for a read-only database
	}
}
