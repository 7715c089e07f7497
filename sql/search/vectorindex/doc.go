// Package vectorindex stores the indexes of the access methods hnsw and ivfflat, which find the rows with the nearest vectors.
//
// # Model
//
// A graph whose links were rows would make writers conflict, and a search would need thousands of reads. So writers never touch
// a graph. An index has four parts in its span of keys (format.go):
//
//	log          A writer appends an entry for each vector that it adds or removes.
//	segments     Each is an immutable graph of package hnsw, whose keys are primary keys.
//	manifest     It lists the segments, and says where the log begins.
//	row entries  Each has the hash of a row's present vector. A graph node that does not match its entry is stale.
//
// Only transactions change these keys, apart from the build of a new index. So replication, backups, reads of the past and crashes
// need no special code.
//
// The parts work together like those of a log-structured merge tree:
//
//	writers ──> log ── flush ──> small segments ── merge ──> large segments <── CREATE INDEX
//
// A search reads the manifest and the log at its snapshot (search.go). It compares the query with all vectors in the log, and
// walks the graphs, which are cached in memory (cache.go). The results are only candidates. The executor reads their rows from
// the table, so it decides what is visible and computes the distances.
//
// A flush moves the beginning of the log into a new segment (flush.go). A merge combines segments and drops stale nodes (merge.go).
// Each ends with one transaction that writes the segment, deletes its sources and changes the manifest.
//
// Invariant: at each timestamp, the vector of each row is in the log or in a segment of the manifest.
//
// # Lanes
//
// Deleted keys slow a scan down until they are garbage-collected. So the log is ordered by time, and a search begins at a low-water
// mark, the floor. All entries below it are deleted. But a transaction can commit long after it has chosen its keys, and the floor
// must not have passed them by then.
//
// A writer therefore takes a shared lock before it reads the clock for its keys. A flush reads the clock, and then tries to take
// the same lock exclusively for a moment. If it succeeds, all writers with earlier keys have ended, and the floor may rise to this
// time.
//
// With a single lock, one long transaction would stop all flushes. So the log has several partitions, the lanes, each with its own
// lock and floor. A transaction's lane depends on the second in which it began, so most lanes are free at any moment. A flush calls
// a lane closed once it has got the lock.
package vectorindex
