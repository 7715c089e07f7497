// Package dist sends batches to ranges. It knows where keys are, splits a batch that spans ranges, finds the leaseholders, and
// retries after routing errors.
//
// # Life of a batch
//
//	Send -> one range, led here?  -> Local.Send: the same goroutine, the same memory
//	     -> one range elsewhere   -> Transport.Send to the leaseholder's node
//	     -> several ranges        -> parts: in parallel, or one after the other if a limit
//	                                 applies to several ranges (but see kv.Op.AnyOrder and KeyList)
//
// Small parts for the same remote store share a request (together.go). If the store refuses some of them, these are sent again separately.
// A one-phase commit whose ranges are all led by one store can be a joint commit (kv.EndTxn.Joint).
//
// A read with kv.Header.LocalReplica is first offered to the replica on this store, which serves it if it has a read lease.
// A read of the past (kv.Header.AnyReplica) goes to the nearest replica first. If this replica cannot serve the read, it
// names the leaseholder, like any replica without the lease.
//
// # The range cache
//
// The cache (rangemap.go) maps keys to range descriptors. Readers take no lock: a writer replaces a small part of an immutable
// structure and publishes the result.
//
// The cache can be out of date. So a batch carries the id and the generation of its range, and the replica checks both. If they
// are wrong, the replica answers with the current state (kv.RangeMismatchError, kv.NotLeaseholderError), which corrects the
// cache.
//
// The Sender reads the range directory only if that does not help. Its rows are in range 1, at keys.Meta. The first read is
// inconsistent, from any near replica. A consistent read would often be no better, because the directory itself can be out of
// date (kv/store/DESIGN.md). If the result is no newer than the descriptor that has failed, a consistent read follows. To find
// range 1 itself, the Sender asks its own store and then other nodes (Transport.FirstRange).
//
// If two descriptors have a key in common, the one with the higher generation is newer. Splits and merges guarantee this
// (kv/store/DESIGN.md). The cache never replaces a newer descriptor by an older one.
//
// # Retries
//
// Some errors mean that nothing was done: not the leaseholder, wrong range, range not found, no connection. The Sender retries
// after these, with increasing pauses, for up to Config.MaxWait. Then it returns kv.UnavailableError.
//
// If a connection breaks after the batch was sent, the outcome is unknown. Reads and idempotent operations are repeated. All
// others end as kv.AmbiguousError. Transaction errors are returned unchanged.
//
// # Parts of a transaction
//
// Each part has a copy of the transaction's metadata. The transaction gets the largest of their write timestamps. A commit
// without in-flight writes (see parallel commit) is sent after all other parts have succeeded. kv.CrossRangeError is returned
// before anything is written.
package dist
