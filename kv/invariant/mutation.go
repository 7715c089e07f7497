package invariant

// Mutation names a deliberate bug for mutation testing: each one disables a safety mechanism. Tests enable it in a build with the tag
// "mutation", to prove that the consistency checkers detect the bug. In all other builds, Mutated always returns false and costs nothing.
type Mutation string

// The mutations.
const (
	// SkipRefresh is a deliberate bug: a SERIALIZABLE transaction moves to a later timestamp without verifying that its reads are still
	// valid (I12).
	SkipRefresh Mutation = "skip-refresh"
	// SkipTimestampCache lets writes ignore reads at later timestamps (I12).
	SkipTimestampCache Mutation = "skip-timestamp-cache"
	// TrustLocks is a deliberate bug: a transaction that moves to a later snapshot does not recheck a row that it once locked, even if it
	// has since released the lock (I12).
	TrustLocks Mutation = "trust-locks"
	// ForgetReads is a deliberate bug: a new leaseholder starts with an empty timestamp cache, instead of assuming that its predecessor has
	// served reads of every key (I8).
	ForgetReads Mutation = "forget-reads"
	// EternalLease lets a leader serve requests after its lease has expired (I6).
	EternalLease Mutation = "eternal-lease"
	// WholeLease is a deliberate bug: a leaseholder serves requests until the very end of its lease, although its successor's clock may
	// already be past that time.
	WholeLease Mutation = "whole-lease"
	// IgnoreTerm is a deliberate bug: a replica applies a Raft command even if the lease has changed since the command was evaluated (I9).
	IgnoreTerm Mutation = "ignore-term"
	// ForgetLocks is a deliberate bug: row locks are lost when the lease moves, and the commit does not verify them (I13).
	ForgetLocks Mutation = "forget-locks"
	// SkipSync acknowledges writes to the log without a sync (I1).
	SkipSync Mutation = "skip-sync"
	// EarlyAck is a deliberate bug: a write is acknowledged when only the Raft leader has it, and not yet a quorum.
	EarlyAck Mutation = "early-ack"
	// IgnoreIntents is a deliberate bug: reads ignore intents, and so miss transactions that are committed but not yet resolved (I11).
	IgnoreIntents Mutation = "ignore-intents"
	// TrustReceipts is a deliberate bug in one-phase commits that span several ranges: a range serves and keeps its part of the writes
	// without knowing whether the other ranges have theirs (I11).
	TrustReceipts Mutation = "trust-receipts"
	// IgnoreUncertainty lets reads assume that no other node's clock is ahead.
	IgnoreUncertainty Mutation = "ignore-uncertainty"
	// NarrowInterval is a deliberate bug: each node underestimates its clock uncertainty. Its upper bound on the cluster's time is too low,
	// by three quarters of the uncertainty.
	NarrowInterval Mutation = "narrow-interval"
	// SkipWait settles a snapshot without waiting for the later end of the interval.
	SkipWait Mutation = "skip-wait"
	// HideSnapshots is a deliberate bug: a transaction that commits at a past timestamp does not learn of the REPEATABLE READ snapshots on
	// other nodes.
	HideSnapshots Mutation = "hide-snapshots"
	// SickKeepsLeases leaves the leases on a store that its peers find slow.
	SickKeepsLeases Mutation = "sick-keeps-leases"
	// SkipSnapshotWait is a deliberate bug: a REPEATABLE READ transaction begins before the clocks of the other nodes have passed its
	// snapshot.
	SkipSnapshotWait Mutation = "skip-snapshot-wait"
	// SkipCommitWait shows and acknowledges a write before hlc.CommitWait has passed.
	SkipCommitWait Mutation = "skip-commit-wait"
	// ForgetClosed is a deliberate bug: the leaseholder accepts writes at or below a closed timestamp (I15).
	ForgetClosed Mutation = "forget-closed"
	// IgnoreClosed lets a follower serve reads above its closed timestamp (I15).
	IgnoreClosed Mutation = "ignore-closed"
	// SkipRecall writes keys without telling the holders of read leases.
	SkipRecall Mutation = "skip-recall"
	// ForgetFollowerReads is a deliberate bug: a write may get a timestamp below the reads that followers have served under their read
	// leases.
	ForgetFollowerReads Mutation = "forget-follower-reads"
	// IgnoreSilentHolders is a deliberate bug: a write proceeds although an unreachable follower still has a valid read lease, and so may
	// serve the old value.
	IgnoreSilentHolders Mutation = "ignore-silent-holders"
	// EndRecallsEarly is a deliberate bug: the leaseholder lets followers with read leases serve a key again while a write of that key is
	// still being replicated.
	EndRecallsEarly Mutation = "end-recalls-early"
	// GrantBesideWrites is a deliberate bug: the leaseholder lets a follower serve current reads (grants a read lease) without waiting for
	// the writes in progress.
	GrantBesideWrites Mutation = "grant-beside-writes"
	// KeepReadLeases is a deliberate bug: a range splits or transfers its lease without revoking its followers' rights to serve current
	// reads (read leases).
	KeepReadLeases Mutation = "keep-read-leases"
	// ForgetReadLeases is a deliberate bug: a new leaseholder ignores that its predecessor may have allowed followers to serve current
	// reads (read leases).
	ForgetReadLeases Mutation = "forget-read-leases"
	// ForgetReplicas is a deliberate bug: the target number of replicas drops when nodes are about to leave, and replicas are removed
	// without checking how many remain.
	ForgetReplicas Mutation = "forget-replicas"
	// StaleRows keeps some writes from the row cache.
	StaleRows Mutation = "stale-rows"
	// StaleGaps lets scans skip a gap although keys were written into it.
	StaleGaps Mutation = "stale-gaps"
	// PassCommits is a deliberate bug: a scan does not wait for the latches of a one-phase commit whose timestamp is below the scan's
	// snapshot.
	PassCommits Mutation = "pass-commits"
	// IgnoreUndecided is a deliberate bug: if a commit releases its row lock before it is replicated, the next holder of the lock does not
	// see that commit's write.
	IgnoreUndecided Mutation = "ignore-undecided"
	// TrustPremises is a deliberate bug: a transaction reads another one's commit before that commit is replicated, and does not check
	// later that the commit has succeeded. Random faults rarely hit this moment, so a scenario in internal/suite/testcluster detects the
	// bug.
	TrustPremises Mutation = "trust-premises"
	// PassUnpushed is a deliberate bug: a reader skips the provisional versions of a large transaction, although that transaction can still
	// commit below the reader's snapshot.
	PassUnpushed Mutation = "pass-unpushed"
	// UseProvisionalTime is a deliberate bug: a large transaction's version becomes visible at the provisional timestamp at which it was
	// stored, instead of at the commit timestamp.
	UseProvisionalTime Mutation = "use-provisional-time"
	// MissSpilledChanges is a deliberate bug: a search for changes uses only the timestamps at which versions are stored. It misses the
	// versions that a large transaction stored earlier and committed later.
	MissSpilledChanges Mutation = "miss-spilled-changes"
	// IgnoreSpilledLocks grants locks on keys that other transactions have spilled.
	IgnoreSpilledLocks Mutation = "ignore-spilled-locks"
	// KeepRolledBackSpills is a deliberate bug: a large transaction commits even those of its provisional versions that it has rolled back
	// to a savepoint.
	KeepRolledBackSpills Mutation = "keep-rolled-back-spills"
	// DropEarlierLocks is a deliberate bug: a large transaction locks a row, sets a savepoint, and writes the row. It then keeps only its
	// provisional version as the lock. So a rollback to the savepoint wrongly unlocks the row.
	DropEarlierLocks Mutation = "drop-earlier-locks"
	// SplitWithoutSpills is a deliberate bug: in a split, the right range gets the provisional versions of large transactions, but not the
	// records of whether these transactions have committed.
	SplitWithoutSpills Mutation = "split-without-spills"
	// TidyVoidVersions rewrites aborted and rolled back versions like committed ones.
	TidyVoidVersions Mutation = "tidy-void-versions"
	// TrustStores accepts a store that lacks a start of its node, or a part of one.
	TrustStores Mutation = "trust-stores"
	// SkipCatalogLease lets a node without a catalog lease begin statements.
	SkipCatalogLease Mutation = "skip-catalog-lease"
	// WholeCatalogLease lets a node use its catalog lease until its own clock has reached the end.
	WholeCatalogLease Mutation = "whole-catalog-lease"
	// TrustAdvisoryLocks lets a transaction commit without verifying the advisory locks of its session.
	TrustAdvisoryLocks Mutation = "trust-advisory-locks"
	// ReviveLocks lets a new leaseholder restore the locks that an earlier one has lost or taken away.
	ReviveLocks Mutation = "revive-locks"
	// DropUnmatchedRows is a deliberate bug: the planner turns an outer join into an inner join under an IS NULL filter. That is valid only
	// under IS NOT NULL.
	DropUnmatchedRows Mutation = "drop-unmatched-rows"
	// SkipMoveTriggers is a deliberate bug: a row moves to another partition without firing its BEFORE DELETE triggers.
	SkipMoveTriggers Mutation = "skip-move-triggers"
	// SkipPartitionIndexes is a deliberate bug: a partition gets the indexes of its parent table, but without the entries for its existing
	// rows.
	SkipPartitionIndexes Mutation = "skip-partition-indexes"
	// SkipRecheck is a deliberate bug: a schema change continues after a wait, although the holder of the lock has changed its object.
	SkipRecheck Mutation = "skip-recheck"
	// ForgetFailedReads is a deliberate bug: a transaction commits without the reads of a statement that has failed on another node.
	ForgetFailedReads Mutation = "forget-failed-reads"
	// KeepTraces is a deliberate bug: a repeated statement finds the state of the session that its first attempt has left, such as the
	// position in the random numbers.
	KeepTraces Mutation = "keep-traces"
	// IgnoreRangeDeletions is a deliberate bug: a restore keeps rows although a later incremental backup deletes their span.
	IgnoreRangeDeletions Mutation = "ignore-range-deletions"
	// SkipLastChanges is a deliberate bug: a standby cluster is promoted without copying the last changes that the old primary made before
	// it stopped accepting writes.
	SkipLastChanges Mutation = "skip-last-changes"
)

// Mutations has the mutations that the simulator detects.
var Mutations = []Mutation{
	TrustReceipts,
	SkipRefresh, SkipTimestampCache, ForgetReads, EternalLease, WholeLease, IgnoreTerm, ForgetLocks, SkipSync, EarlyAck, IgnoreIntents, IgnoreUncertainty,
	ForgetClosed, IgnoreClosed, ForgetReplicas, TrustLocks, StaleRows, StaleGaps, PassCommits, IgnoreUndecided, TrustStores,
	NarrowInterval, SkipWait, SkipSnapshotWait, HideSnapshots, SkipCommitWait,
	SkipRecall, ForgetFollowerReads, IgnoreSilentHolders, EndRecallsEarly, GrantBesideWrites, KeepReadLeases, ForgetReadLeases,
	PassUnpushed, UseProvisionalTime, MissSpilledChanges, IgnoreSpilledLocks, KeepRolledBackSpills, DropEarlierLocks, SplitWithoutSpills,
	TidyVoidVersions, SkipCatalogLease, WholeCatalogLease, TrustAdvisoryLocks,
}
