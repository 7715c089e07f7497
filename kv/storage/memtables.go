package storage

// FlushSmallMemTables starts a flush if full memtables wait for one. Call it about once per second. Like Metrics, it may wait for the
// disk.
//
// Pebble begins with a memtable of 256 KiB and doubles the size of each further one. It flushes nothing until the full ones have half
// of Options.MemTableBytes. By then there are eight memtables, and each read searches all of them. A node with few writes would stay in
// this state for days.
func (e *Engine) FlushSmallMemTables() {
	m := e.db.Metrics()
	waiting := m.MemTable.Count > 1 && m.MemTable.Size < e.opts.MemTableSize && m.Flush.NumInProgress == 0
	// A flush would block while Pebble stalls commits for level 0.
	if waiting && int(m.Levels[0].Sublevels) < e.opts.L0StopWritesThreshold/2 {
		_, _ = e.db.AsyncFlush() // it fails only for a read-only database
	}
}
