// Package participant is the leaseholder's side of the transaction protocol. It decides which requests may proceed,
// evaluates every kv.Op against versions, intents, locks and records, and cleans up after abandoned transactions.
// Package kv/replica calls it. The coordinator is package txn.
//
// # A request
//
//	Sequence  (latched)   take the locks that the batch asks for; check that the locks
//	                      of other transactions permit its writes
//	Evaluate  (latched)   read, check, and collect writes; if there is an undecided
//	                      intent of another transaction, add it to the lock table, and
//	                      join its queue
//	Wait      (unlatched) until the lock is granted; meanwhile check the holder (push)
//	Finish                after application: release locks, grant them to waiters
//
// # Reads
//
// A plain read sees the snapshot of its ReadTS. It never waits for locks in memory. It waits briefly for intents at
// or below its timestamp, and passes spilled versions after one push (progress.go).
//
// A locking read (Op.Lock) first takes the lock, also of an absent key. Then it reads the newest committed version.
// Op.TS is the timestamp of that version or tombstone. For a locking scan, it is the greatest timestamp in the span.
// If it is above the transaction's ReadTS, the coordinator moves ReadTS to it before it uses the result:
// SERIALIZABLE refreshes earlier reads, READ COMMITTED restarts the statement, and REPEATABLE READ fails with 40001.
//
// With Op.IfAbsent, a read locks only an absent key. If the key exists, it waits for the key's writer and takes no lock.
//
// If the key is locked and the read has WaitSkipLocked, Get returns Found false and TS hlc.Max.
//
// Results of OpGet are copied into the capacity of Op.Value, which belongs to the caller.
//
// # Commit within one range
//
// There is no intent and no record, but one log entry. See onephase.go. The locks of hot rows are released as soon as
// this entry is in the log (early.go).
//
// # Intents and records
//
// A joint commit leaves a record, and one receipt in each range instead of intents (receipt.go).
//
// A transaction that writes on several stores leaves intents (mvcc.Intent), and a large one spilled versions (spills.go).
// Both have a record at their anchor (record.go). Only the record decides (I11):
//
//	(none) --heartbeat--> PENDING --+--> STAGING --+--> COMMITTED --> (removed)
//	   |                            |       |      |
//	   +----------------------------+-------+------+--> ABORTED   --> (removed)
//
// A missing record has two meanings: the transaction has not created it yet, or it has ended and its record was
// removed. The timestamp cache on the record's key tells them apart. A request may not create the record if it was
// sent before the last known change of the record, because it can be a late copy from a transaction that has ended.
// At the start of a lease, the timestamp cache counts every record as just changed. So a request that was sent
// before the lease and would create a record is refused (kv.StaleCommitError), and sent again.
//
// A final record is removed when all its intents are resolved: by an OpEndTxn of the same kind without Intents, or
// later by OpGC.
//
// # Outcomes
//
// The command of a commit contains the transaction's id. Every replica remembers the latest commits (package
// kv/outcome). A coordinator that has lost an answer asks with OpQueryOutcome (record.go).
//
// If the answer is that the transaction has not committed, it must stay true. So the timestamp cache refuses attempts
// to commit that were sent before the question (kv.StaleCommitError). Later leases refuse them too, because they
// begin with all keys marked as read.
//
// # Pushing
//
// A request that waits for an intent or lock regularly asks the range of the transaction's record (push.go). That
// range answers with the status of the transaction. It can also change it:
//
//   - It aborts a transaction that has been silent for ExpireAfter.
//   - It moves the commit of the transaction above the timestamp of a reader (mayMove). For this, it
//     uses the timestamp cache on a key beside the record.
//   - It recovers a STAGING record of a silent coordinator. It queries each write in flight, in a way that prevents
//     a missing write from arriving later. Then it decides the record.
//
// Requests with NOWAIT or SKIP LOCKED push much less often (suspects.go).
//
// A push leaves the writes as they are. The leaseholder only remembers the writer's earliest commit timestamp. Two conditions
// hold for this timestamp:
//
//   - The cluster's time has reached it. Otherwise, the uncertainty interval of a transaction that begins at another node
//     after the commit could end before the commit timestamp, and the transaction would miss the commit. So no reader pushes
//     above the present time of its leaseholder.
//   - A commit at or above it is later than the snapshot of each reader that has observed a lower time of this leaseholder's
//     clock (kv.Observations). The clock first reached the timestamp, and then the record's range confirmed that the writer had
//     not committed. So all such readers can pass the writes, not only the one that has pushed.
package participant
