// Package storage opens the state engine of a store. This is a Pebble database without a write-ahead log, with Spanlite's key
// order, filters and limits.
//
// # Model
//
//	           kv/replica: one Batch per applied raft entry
//	                 | Commit                ^ NewIter, Get
//	                 v                       |
//	+---------------------------------------------------+
//	| memtables (lost in a crash)                        |
//	|   flush: a consistent prefix of all commits        |
//	| sorted tables, levels 0..6 (durable)               |
//	+---------------------------------------------------+
//
// The Raft log serves as the write-ahead log. Each batch that applies a Raft entry also writes the applied index of its group.
// Pebble flushes memtables in the order of commits. So after a crash, the engine has the state after some prefix of the commits,
// with the matching applied indexes. Each group then applies its log from there.
//
// GetDurable reads what would survive a crash at this moment. The log may be truncated up to the applied index that it returns,
// and no further.
//
// # Keys
//
// Every engine key is a key of package keys in one of two forms, versioned or unversioned; see key.go. They are ordered by key,
// and then by version, newest first. Bloom filters have the prefixes (the unversioned form). Each block and table has the
// interval of the timestamps in it (TimeFilter).
//
// # Row cache
//
// CachedEntry and CachedRun read from memory (package rowcache). Each method that changes the engine also reports this to the cache.
//
// # Deleted keys
//
// The engine remembers where scans have found only deleted keys (package gaps). Each method that changes the engine first cuts them;
// see gaps.go.
//
// # Identity
//
// Open writes a format record into a new engine, which shows that the folder belongs to Spanlite. Open returns a different error
// for a foreign folder (ForeignFolderError), an unknown format (NewerFormatError, OlderFormatError),
// a folder that another process uses (LockedError),
// and a damaged one (CorruptionError). It changes nothing in any of them.
//
// # Not in this package
//
// This package does not interpret values (kv/mvcc) or entries (kv/replica). kv/store decides when to flush and truncate.
// Admission control uses the figures in Metrics.
package storage
