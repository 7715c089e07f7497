// Package mvcc adds versions, intents and time to the flat key space of an engine. Each function is a computation over a
// storage.Reader and writes to a storage.Batch. The package has no access to clocks, locks or leases.
//
// # Model
//
// A key has versions, newest first. Each is a value or a tombstone:
//
//	key | 0x00 | ^ts | 0x09  ->  +-------+---------+
//	                             | flags | payload |
//	                             +-------+---------+
//
// The flags byte is 0 for a value, 1 for a tombstone, which has no payload, 2 for a value that begins a new row, and 3 for a value that was
// written under the lock FOR UPDATE. Only Cursor.ChangesSince tells the three kinds of values apart.
// A read at timestamp R sees the newest version at or below R. If this is a tombstone, or if a range tombstone covers it, the read sees nothing.
//
// A range tombstone is a Pebble range key with a timestamp suffix. It hides all versions in its span that are at or below this
// timestamp. DROP and TRUNCATE write range tombstones.
//
// An intent is a write of a transaction that has not been decided yet. Intents are not stored between the versions but in their
// own key space (keys.Intent), with at most one intent for each key. So a version is written only once. If there are no intents,
// reads do not pay for them: a reader skips the look-up (ReadOptions.NoIntents) if Stats.Intents is 0. intent.go has the format.
// To commit an intent, one batch writes the version and deletes the intent.
//
// A large transaction writes spilled versions instead (spilled.go). They lie among the other versions, and the range's Spills say
// whether and when they have committed.
//
// # Reading
//
// A Cursor holds one Pebble iterator, which serves all reads of a request. Get and Scan never wait. They return these errors:
//
//	*kv.IntentError        undecided writes of other transactions at or below R
//	                       (or within the uncertainty interval)
//	*kv.UncertaintyError   a version in (R, UncertaintyLimit]
//
// A cursor from NewCachedCursor first asks the row cache (cached.go), and creates its iterator only if this is not enough.
//
// Scans and refreshes skip the spans that are known to have no live keys (gaps.go). So the first job of a queue is found quickly,
// although the versions of earlier jobs stay until garbage collection.
//
// The caller (txn/participant) has latches on the keys, so they do not change while the cursor reads them.
//
// # Writing
//
// Put and Delete write versions. The caller chooses a timestamp above the newest version (Cursor.Newest) and above all reads
// (kv/tscache). WriteIntent and ResolveIntent write a version in two steps. All of them add the change of the range's statistics
// to a Stats. The log entry contains this Stats, so applying the entry is deterministic.
//
// # Invariants
//
//   - A version is written once and never changed. Only garbage collection, Undo, Tidy and Unspill remove it.
//   - The versions of a key are written with ascending timestamps. Void spilled versions do not count.
//   - A key has at most one intent, of one epoch of one transaction. The key has no version at or above the intent's
//     timestamp. If the intent has replaced intents of other transactions, it keeps their ids (Intent.Passed).
//
// The versions follow Reed, "Naming and Synchronization in a Decentralized Computer System", 1978. The checks at commit follow
// Larson et al., 2011. The separate intents follow CockroachDB's lock table, with our own encoding.
package mvcc
