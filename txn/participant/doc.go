// Package participant is the side of the transaction protocol that runs on the leaseholder, the replica that serves the requests of a
// range.
//
// Requests of many transactions arrive at a range in any order. Some are delayed copies of earlier requests, and some come from
// coordinators that have died since. Suppose that T1 has left a provisional write of key k at timestamp 20, and that T2 now reads k at 30.
// T2 can neither use the write nor ignore it, because T1 may still commit or abort. The participant finds out: it makes T2 wait, asks for
// T1's status, forces T1 to commit above 30, or aborts T1 if its coordinator is dead.
//
// In general, this package decides when a request may proceed, evaluates each kv.Op against the stored data and the locks, and cleans up
// after abandoned transactions. Package kv/replica calls it. The coordinator is package txn, and txn/DESIGN.md has the arguments for the
// optimizations. The invariants I6 to I13 are listed in ARCHITECTURE.md.
//
// # Terms
//
//	latch             a lock on keys for the duration of one request
//	intent            a provisional write, which counts only if its transaction commits
//	spilled version   the provisional write of a large transaction (spills.go)
//	record            the stored status of a transaction; only the record decides its outcome (I11)
//	anchor            the key whose range stores the record
//	resolve           to turn an intent into a version, or to remove it, once the outcome is known
//	push              to ask the record's range about a transaction, which may abort or delay it
//	timestamp cache   the time of the last read of each key; a later write must commit above it
//
// # A request
//
// Package kv/replica takes a request's latches, and then calls the following steps. If the request has to wait for another transaction's
// lock or intent, it starts again from the first step afterwards.
//
//	Sequence  (latched)   Take the row locks that the batch asks for. Check that the locks
//	                      of other transactions permit its writes.
//	Evaluate  (latched)   Read, check conditions, and collect the writes. If an undecided intent
//	                      is in the way, add it to the lock table, and join its queue.
//	Wait      (unlatched) Wait for the lock. Meanwhile, push the holder from time to time.
//	Finish                After the writes are applied, release locks and wake the waiters.
//
// # Reads
//
// A read without a lock is called a plain read. It sees the versions up to its ReadTS, and never waits for row locks. If it meets an intent
// at or below its timestamp, it waits briefly. If it meets a spilled version, it pushes the writer once, and then ignores all of that
// writer's spilled versions (progress.go).
//
// A locking read (Op.Lock) first takes the lock, even if the key is absent. Then it reads the newest committed version, and returns the
// timestamp of that version or tombstone in Op.TS. A locking scan returns the greatest timestamp in its span. If Op.TS is above the
// transaction's ReadTS, the row has changed since the snapshot, and the coordinator must react: SERIALIZABLE refreshes its earlier reads,
// REPEATABLE READ fails with 40001, and READ COMMITTED continues with the newest version.
//
// With Op.IfAbsent, a read locks the key only if the key is absent. If the key exists, the read waits for the transaction that is writing
// the key, and takes no lock.
//
// With WaitSkipLocked, an OpGet of a locked key returns Found false and TS hlc.Max.
//
// The result of an OpGet is copied into the capacity of Op.Value, which belongs to the caller.
//
// # Commit within one range
//
// If all writes of a transaction are in this range, the commit is one log entry, without intents or a record (onephase.go). The locks of
// contended rows are released as soon as this entry is in the leader's log (early.go).
//
// # Intents and records
//
// A transaction that writes on several stores leaves intents (mvcc.Intent). A large transaction leaves spilled versions. A commit in
// several ranges of one store writes final versions, and in each range a list of their keys, called a receipt (receipt.go). In all three
// cases, the record decides whether the writes count (record.go):
//
//	(none) --heartbeat--> PENDING --+--> STAGING --+--> COMMITTED --> (removed)
//	   |                            |       |      |
//	   +----------------------------+-------+------+--> ABORTED   --> (removed)
//
// A decided record is removed when all its intents are resolved. The coordinator does this with a second OpEndTxn that lists no Intents.
// Otherwise, OpGC does it later.
//
// So a missing record has two meanings: the transaction has not created it yet, or the transaction has ended. Suppose that a heartbeat is
// sent at 10 and delayed, and that the transaction is aborted and its record removed at 20. The heartbeat must not create a new PENDING
// record. Each change of a record is therefore noted in the timestamp cache, under the record's key. A request may create the record only
// if it was sent after the last change that the cache knows.
//
// A new leaseholder does not know the earlier changes, so its cache counts every record as just changed. A request that was sent before the
// lease began and would create a record is refused with kv.StaleCommitError. The coordinator then sends it again.
//
// The send time is not always enough. Suppose that a coordinator pauses, that its transaction is aborted, and that OpGC removes the ABORTED
// record. The coordinator then sends a commit with a recent send time, although some of its writes are gone. So the commit of a large
// transaction and PREPARE TRANSACTION never create a record. They need the record that their first heartbeat has created.
//
// # Outcomes
//
// A coordinator that has lost the answer to a commit must learn whether the commit has happened. So the log entry of a commit contains the
// transaction's id, and every replica remembers the latest commits (package kv/outcome). The coordinator asks with OpQueryOutcome
// (record.go).
//
// The answer "not committed" must stay true, although the lost request may still be on its way. So the timestamp cache remembers the time
// of the question, and attempts to commit that were sent before this time fail with kv.StaleCommitError. Later leaseholders refuse these
// attempts too, because their caches begin with all keys marked as read.
//
// # Pushing
//
// A request that waits for an intent or a lock regularly pushes the transaction in its way (push.go):
//
//	reader at 30        leaseholder of k               range of T's record
//	read k -----------> meets T's write at 20
//	                    push T above 30 -------------> T is PENDING and alive
//	                    remembers the answer <-------- T will commit above 30
//	older version <---- ignores T's write
//
// The record's range answers with the status of the transaction. The push can also have one of three effects:
//
//   - A transaction that has been silent for ExpireAfter is aborted.
//   - The commit is moved above the timestamp of a reader (mayMove). The record's range notes this in its timestamp cache, under a key
//     beside the record.
//   - If the record is STAGING and its coordinator is silent, the pusher recovers the transaction. It looks for each write that the record
//     lists, in a way that prevents a missing write from arriving later. Then it commits or aborts the record.
//
// Requests with NOWAIT or SKIP LOCKED push much less often (suspects.go).
//
// A push does not rewrite the pushed transaction's writes. The leaseholder of the written key only remembers a timestamp P, the earliest at
// which the writer can still commit. Clocks differ, so P must meet two conditions:
//
//   - The cluster's time has reached P, the timestamp to which the writer is pushed. If P were in the future, the writer could commit at P,
//     and a transaction that begins afterwards on another node could have an uncertainty interval that ends below P. That transaction would
//     miss the commit. So no reader pushes above the present time of its leaseholder.
//   - All readers that have seen this leaseholder's clock below P (kv.Observations) can ignore the writes, and not only the reader that has
//     pushed. The reason is the order of events. First such a reader took its snapshot, then the clock reached P, and then the record's
//     range confirmed that the writer had not committed. So the commit happens after the snapshot in real time.
package participant
