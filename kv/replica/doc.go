// Package replica is one replica of one range. It turns batches into reads of the state engine and commands in the
// log, and commands into state.
//
// # Life of a request
//
//	Send      bounds; clock >= timestamp; lease covers the timestamp (I6..I8)
//	  latches on the keys (kv/latch); then lease and bounds once more
//	  Participant.Sequence   locks: go on, or wait without latches and come back
//	  write:  recall its keys from the holders of read leases
//	  Participant.Evaluate   results and physical writes; may ask to wait, too
//	  read:   enter its timestamp in the timestamp cache; done
//	  write:  command -> Group.Propose -> applied here; hlc.CommitWait has passed
//	  Participant.Finish     release the locks of ended transactions
//	  release the latches
//
// All of it runs on the caller's goroutine. With one replica, this includes the append to the log and the
// application. A read of one key allocates nothing here.
//
// This package owns the lease, the latches, the timestamp cache, the log and the state. The meaning of requests
// (operations, locks, intents, records) is in package txn/participant, behind the interfaces of participant.go.
//
// # Commands and application
//
// A command holds evaluated physical writes at fixed timestamps. A command that changes the range itself also has a
// trigger (command.go draws the format). Commands are larger than requests. In return, replicas with different
// releases of the program cannot interpret a request differently.
// The statistics and the spills of the range change by differences, which each replica adds to its state (spills.go).
//
// Application (machine.go) depends on the entry and the state only. It commits the writes, the applied index and the
// statistics in one engine batch, and then calls the hooks of the store. The engine has no log of its own. After a
// crash, the group applies its log from the applied index that survived.
//
// A large command that writes new keys in order becomes a sorted table of the engine directly (storage.BulkWrite). Such a
// table is durable at once. So after a crash, the engine can have the writes of later entries than its applied index says. This
// is harmless, because nothing reads them before the group has applied these entries again.
//
// A command that commits transactions names them, and the replica remembers the most recent ones (Outcomes). Because of I8, the
// memory of a leaseholder contains the commits of earlier leases, too. It reaches back to the time at which the replica was
// opened, or to the last commit in its Raft snapshot. After a split, both ranges have the memory. A merge combines both memories.
//
// # Invariants
//
//   - I2, I4: Apply checks that entries arrive without a gap. A command that cannot be decoded stops the replica.
//   - I6, I7: A request at a timestamp is served only under a lease that covers it. The lease is loaded after the
//     clock has reached the timestamp. The timestamp of a write is checked again when it is known (package
//     participant).
//   - I8: LeaseChanged starts a timestamp cache at the start of the lease. If a split or merge has left a later
//     floor in the state, the cache starts there. Until then, no request is served (leaseTerm).
//   - I9: A proposal carries the term of its lease. The group appends it in that term only, and Apply refuses it in
//     any other.
//   - I10: A command is proposed once. If it certainly had no effect, the caller may send the request again. If its
//     outcome is unknown, the caller gets an AmbiguousError, and the coordinator asks Outcomes about commits. The
//     latches of such a command stay until it is applied or its term has ended, because no request may read below a
//     write that can still be applied.
//   - Splits, merges, freezes and lease transfers latch all keys, so no request is half done when they happen.
//
// # Scans beside commits
//
// A plain scan and a one-phase commit above it do not wait for each other's latches (latch.Times). The result is the same in either
// order, and in any overlap:
//
//   - The commit only adds versions, and its timestamp can only rise. The scan ignores these versions, because they are above its
//     snapshot and its uncertainty interval. So it does not matter if the row cache shows a part of them.
//   - The commit needs no entry of the scan in the timestamp cache, because it is above the snapshot anyway.
//   - The interval can grow during the scan (WrittenBefore), and then include the commit. The scan may miss it, because it was not
//     acknowledged when the scan began. A snapshot that moves above the commit verifies its reads. The move after a read with
//     kv.Header.Fresh verifies nothing, but stays within the original interval.
//
// Other writes keep their order with all reads. They can turn an intent into a version at a lower timestamp, and a scan of the row
// cache could miss both.
//
// The commit of a hot row releases its latches before it is applied, and leaves undecided versions in their place (undecided.go).
//
// # Real time
//
// Leases are disjoint, and requests take effect in the order of their timestamps, whatever the clocks say. Clocks
// matter for one guarantee only: a transaction that begins after a commit sees it, at any node. A reader looks for
// values up to the later end of its node's interval (hlc.Clock.Latest, Uncertain). This is enough for two reasons:
//
//   - No timestamp is ahead of the cluster's time. Each comes from the reading of a clock, even if a write has to go
//     above a read.
//   - A leaseholder does not miss commits of its successor. A leaseholder that is cut off learns from its own clock
//     that its lease has ended. Its successor's clock can be ahead, so the successor can acknowledge commits before
//     that. Their timestamps are above the end of the old lease. So a request is served only if the lease covers all
//     timestamps that the request looks at: its uncertainty interval or, if it acts on the present, the whole interval of
//     the clock. (CockroachDB calls this last part of a lease, in which no request is served, its stasis.)
//
// # Splits, merges, members
//
// The descriptor in the range's own state is the truth, and the directory follows it (kv/store). A split or merge is
// one command. It carries the leaseholder's clock as a floor, so that the next leases of both sides start above
// every read that was served for their keys. A change of members is one entry, which changes the configuration and
// the descriptor together.
//
// Locks move to the right-hand side of a split on the same store (Handover). In a planned lease transfer, they move
// to the next leaseholder in a command of their own.
//
// # Joint commits
//
// CommitJointly runs a request in each of several replicas, and holds all latches until all commands are applied (joint.go). If this
// fails, the written keys are in doubt until the transaction record decides (doubt.go).
//
// # Follower reads
//
// A replica without the lease serves reads under a promise of the leaseholder, for which it asks when such reads arrive (follower.go, I15). The promise is
// a closed timestamp for reads of the past, or a read lease for reads of the present. The leaseholder tells the holders of read leases about each write
// before it evaluates the write (readlease.go). DESIGN.md has the protocol and its proof.
//
// # Waits for commits
//
// A reader of the history can wait at the leaseholder for the next commit in a span, instead of polling (watch.go, kv.OpWatch).
//
// # Not here
//
// Package kv/store decides where replicas belong and when ranges split, and removes old replicas and versions.
package replica
