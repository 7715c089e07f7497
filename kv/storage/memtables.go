package storage

// FlushSmallMemTables starts a flush if full memtables wait for one. Call it about once per second, with a fresh result of Metrics.
//
// Pebble begins with a memtable of 256 KiB and doubles the size of each further one. It flushes nothing until the full ones have half
// of Options.MemTableBytes. By then there are eight memtables, and each read searches all of them. A node with few writes would stay in
// this state for days.
func (e *Engine) FlushSmallMemTables(m Metrics) {
	waiting := m.MemTables > 1 && m.MemTableBytes < e.opts.MemTableSize && !m.flushing
	// A flush would block while Pebble stalls commits for level 0.
	if waiting && m.L0Sublevels < e.opts.L0StopWritesThreshold/2 {
		_, _ = e.db.AsyncFlush() // it fails only for a read-only database
	}
}
