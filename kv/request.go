package kv

import (
	"bytes"
	"fmt"
	"strconv"
)

// request describes one kind of operation to the routing and replication layers, for example which latches it takes and whether it may be
// retried. The zero value of each field is invalid, so that TestRequests can detect a kind whose description is missing or incomplete.
type request struct {
	name     string
	effect   Effect
	repeat   repetition
	latch    Latching
	division Division
	rows     RowUse
}

// OpKind is the type of an Op. It determines which fields of the Op are arguments and which are results.
type OpKind uint8

// These are the kinds of operations. In each comment, "Results" lists the fields of the Op that Send sets. The table requests lists further
// properties of each kind. The numbers are sent to other nodes, so a new kind goes at the end.
const (
	OpInvalid OpKind = iota

	// OpGet reads the newest visible version of Key. If Lock is set, it first locks the key, even if the key does not exist, and then reads
	// the newest committed version. Results: Value (nil if the key does not exist), Found and TS. A locking read also sets the fields Until
	// and Result. If the read returns the transaction's own intent, even a deletion, Result has the flag OwnWrite. TS is then the timestamp
	// of the newest committed version.
	//
	// If both Lock and IfAbsent are set, the OpGet is the uniqueness check of an INSERT. It locks the key only if the key does not exist.
	// If the key exists, the read waits for any transaction that is writing the key, and sets the flag Unlocked in Op.Result. IfAbsent is
	// only a hint, which a leaseholder may ignore.
	//
	// In a locking read, RefreshFrom is the timestamp at which the statement first saw the row. The row may since have been deleted, or
	// replaced by a new row with the same key. PushedTS then returns the timestamp of the first such change, and is zero otherwise. If the
	// original row is gone, the read does not wait for a lock on the new row, and may return without a lock (Unlocked).
	//
	// The OpGets with MaxBytes that a range receives in one batch share the sum of these limits. If a value does not fit, Value is nil and
	// Withheld is the value's size. The lock, the read and the other results are as usual.
	OpGet
	// OpScan reads the keys from Key to EndKey (exclusive) in key order, or in reverse order if Reverse is set. It stops after
	// MaxRows rows or MaxBytes bytes; 0 means no limit. Mode says what it returns. Results: Rows, Resume.
	OpScan
	// OpPut writes Value at Key. In a transaction, it writes a durable intent, unless the batch is a one-phase commit. Results: Found,
	// which is true if it has written an intent and other transactions wait for the lock on Key.
	//
	// If IfAbsent is set and the key already has a value, OpPut writes nothing. In a one-phase commit, this causes a ConditionFailedError.
	// In other batches, OpPut sets the flag Exists in Op.Result, and returns the timestamp of the existing value in TS. TS is zero if the
	// transaction itself has written that value.
	//
	// With RefreshFrom, a one-phase commit fails with RetryLockLost unless the newest version of the key has exactly this timestamp.
	//
	// In a large transaction (Txn.Spilled), OpPut writes a provisional version instead of an intent. This version also acts as a row lock
	// (Op.SpilledStrength). If UnlockFrom is positive, the leaseholder then drops the key's in-memory lock.
	OpPut
	// OpDelete is like OpPut, but writes a tombstone.
	OpDelete
	// OpDeleteRange writes a range tombstone from Key to EndKey (exclusive), outside of transactions. The caller must ensure that no other
	// request can access these keys. So the data must already have been dropped, or must be protected by a lock.
	//
	// There is one exception: the change journal of logical replication, which only ScanHistory reads. Transactions may add new keys to the
	// journal while old ones are being deleted. Their writes get timestamps above the tombstone, and so survive it.
	OpDeleteRange
	// OpIncrement adds Delta to the counter at Key, which is stored as a decimal integer. It works outside of transactions, and is never
	// applied twice (I10). If the sum exceeds an int64, it returns a ConditionFailedError with the current number. Results: Result, the new
	// value of the counter, and TS, the timestamp of the stored version that covers this increment.
	//
	// If Op.Ahead is set, the leaseholder counts in memory, so that most increments need no replicated write. It reserves a block of up to
	// Op.Ahead numbers by storing the end of the block. If the lease moves, the counter continues from the stored number, and the unused
	// numbers are skipped. An OpIncrement with neither Delta nor Ahead stores the exact counter.
	//
	// OpIncrement normally writes the counter at the current time. If RefreshFrom is set, it writes the counter as early as possible
	// instead, but not before RefreshFrom. The new version is always above the previous version and above all reads of Key.
	//
	// If Op.Expected is set, OpIncrement does nothing unless the counter has this value.
	OpIncrement
	// OpCompareAndPut writes Value at Key if the current value is equal to Expected. A nil Expected means that the key must not
	// exist, and a nil Value deletes the key. If the current value differs, OpCompareAndPut returns a ConditionFailedError with
	// it. It works outside of transactions.
	OpCompareAndPut

	// OpRefresh verifies that an earlier read is still valid. It checks the keys from Key to EndKey (exclusive), or Key alone if EndKey is
	// nil. If another transaction has a version or an intent there with a timestamp in (RefreshFrom, Txn.WriteTS], the error is a
	// RefreshFailedError. Unless NoWrite is set, OpRefresh also forces later writes of these keys above that interval.
	OpRefresh
	// OpVerifyLock verifies that the transaction still holds its in-memory lock on Key, which a change of the leaseholder can lose. Lock is
	// the lock's strength, and Until is the time up to which the lock was guaranteed so far. Results: TS, the time up to which the lock is
	// guaranteed now.
	//
	// If the lock was lost, OpVerifyLock normally takes it again. It fails instead if another transaction may have had a conflicting lock
	// in between, or if the row has a version above RefreshFrom. The error is then a RetryError with the reason RetryLockLost.
	//
	// If EndKey is set, OpVerifyLock changes nothing. It only checks whether the range still has all locks that the transaction has taken
	// since RefreshFrom. If some may have been lost, TS is zero.
	OpVerifyLock
	// OpEndTxn commits or aborts the batch's transaction; see EndTxn. Results: TxnStatus, and TS, the timestamp of the record that it
	// has written.
	OpEndTxn
	// OpHeartbeatTxn notes in the transaction record that the coordinator is still alive. Key is the transaction's anchor key, which
	// locates the record. The first heartbeat creates the record. TS is the time at which the heartbeat was sent. Results: TxnStatus.
	OpHeartbeatTxn
	// OpPushTxn tries to abort the transaction Op.PushTxn, or to move its commit timestamp forward. The pusher is the batch's transaction,
	// if there is one. Key is the anchor key of the pushed transaction, which locates its record. Results: TxnStatus, PushedTS, Record.
	OpPushTxn
	// OpQueryTxn reads the record of PushTxn at Key. Results: Record.
	OpQueryTxn
	// OpQueryIntent checks whether the transaction Op.PushTxn has an intent on Key at or below its write timestamp. If there is none, the
	// timestamp cache prevents the transaction from writing such an intent later. Results: Found.
	OpQueryIntent
	// OpRecoverTxn ends the parallel commit of the transaction Op.PushTxn, whose record at Key is in the state STAGING. It commits the
	// transaction if Op.Commit is set, and aborts it otherwise. If the record is no longer STAGING, nothing changes. Results: TxnStatus,
	// Record.
	//
	// OpRecoverTxn also removes the record of a committed transaction whose intents are all resolved. For this use, Op.Commit is set, and
	// Op.End lists no intents.
	OpRecoverTxn
	// OpResolveIntent resolves the intents of the transaction Op.PushTxn from Key to EndKey (exclusive), or on Key alone. If TxnStatus is
	// committed, the intents become versions at PushTxn.WriteTS. If it is pending, they move to that timestamp. Otherwise they are removed.
	// For a pending transaction, TS is a reading of the leaseholder's clock at which the transaction had not committed yet.
	//
	// A large transaction writes provisional versions instead of intents (TxnMeta.Spilled). Its commit or abort applies to all its
	// provisional versions in the range.
	OpResolveIntent
	// OpUnlock releases the transaction's in-memory locks from Key to EndKey (exclusive), or on Key alone. If UnlockFrom is
	// positive, it releases only locks with a sequence number of at least UnlockFrom (ROLLBACK TO SAVEPOINT). Commit says that
	// the work under the locks has taken effect, usually because the transaction has committed.
	OpUnlock
	// OpGC removes versions that are no longer needed. Only kv/store sends it, and only to its own replica. So it never crosses the
	// network, and its encoding can change without regard for nodes that run an older release.
	OpGC
	// OpQueryOutcome asks the range of Key whether the transaction Op.PushTxn has committed there. A coordinator sends it if the answer to
	// a commit request was lost. The question concerns the attempts to commit that were made at TS or later (EndTxn.SentAt). After the
	// answer, no attempt that was sent before the question can commit in one phase or create a transaction record.
	//
	// If the transaction has no anchor key, OpQueryOutcome searches all transaction records of the range. If Op.PushKind is PushTouch, it
	// only reads, and prevents no commit. If EndKey is set, it asks all ranges of the span.
	//
	// Results: TxnStatus, PushedTS, Record. The status is one of these:
	//
	//   - committed: PushedTS is the commit timestamp. Record contains the statement's result (EndTxn.Memo), if the range remembers one.
	//   - aborted: the transaction has not committed, and never will.
	//   - pending, staging or prepared: Record is the transaction record, which will decide the outcome.
	//   - unknown: the range no longer remembers the commits of that time.
	OpQueryOutcome
	// OpCommitted tells a leaseholder that the transaction Op.PushTxn, which has an intent on Key, has committed at its write timestamp.
	// Requests that wait for this intent continue at once, and read it as a committed version until it is resolved. If EndKey is set, this
	// applies to all intents of the transaction in the range.
	//
	// The leaseholder keeps this knowledge only in memory, until its lease ends. Results: Found, which is true if the leaseholder has
	// received the message.
	OpCommitted
	// OpClear removes all keys from Key to EndKey (exclusive) with their history. It is not part of a transaction. The caller must ensure
	// that no request writes or reads these keys any more, not even a read at an old timestamp.
	OpClear
	// OpKeepLock makes the transaction's lock on Key durable until its intents are resolved, for PREPARE TRANSACTION. Like
	// OpVerifyLock, it verifies the lock first.
	OpKeepLock
	// OpPutRows writes many key-value pairs outside of transactions, for example to backfill a new index. Value holds the pairs, in the
	// format of Rows.Buf. Their keys ascend from Key to EndKey (exclusive). The caller must ensure that no other request can access these
	// keys yet.
	//
	// The answer may ask the sender to use smaller batches, with the flag Crowded in Op.Result. This happens if small transactions have
	// begun on the same store since the timestamp that the sender passes in Op.RefreshFrom.
	OpPutRows
	// OpClose closes a timestamp for the keys from Key to EndKey (exclusive), so that a follower can serve reads at that timestamp. The
	// keys must be in one range. The leaseholder closes the batch's ReadTS, or an earlier timestamp.
	//
	// Results: TS, the closed timestamp, and Result, an index of the range's Raft log. No entry after this index writes the keys at or
	// below TS, except to resolve intents.
	OpClose
	// OpWatch waits until a transaction commits a write between Key and EndKey (exclusive), at a timestamp above RefreshFrom. It saves
	// readers of changes from polling. The keys must be in one range, and the operation must be alone in its batch.
	//
	// Results: TS, the timestamp up to which the caller should now read the changes. This is only a hint: the wait can end without a
	// commit, and can miss a commit.
	OpWatch
	// OpNoteRead records a read of the keys from Key to EndKey (exclusive), or of Key alone, in the timestamp cache. It returns no rows,
	// but later writes of these keys get timestamps above the read.
	//
	// If Op.Commit is set, it also makes sure that no transaction with an intent on these keys can still commit at or below the batch's
	// ReadTS. A scan with ScanHistory gives the same guarantee.
	OpNoteRead
	// OpFill copies rows from a source database into a branch, a copy-on-write clone of that database (package kv/branch). Value holds the
	// rows, as in OpPutRows. OpFill writes them as versions at the past timestamp TS, and skips keys that already have a version. The
	// caller must copy only rows that readers of the branch already see through the source.
	//
	// A delayed OpFill could revive a row that was deleted in the branch, if garbage collection has removed the tombstone. So RefreshFrom
	// is a time at which none of the keys had been deleted yet. If the GC threshold has reached this time, OpFill returns a BeforeGCError.
	OpFill
	// OpRollBack implements ROLLBACK TO SAVEPOINT for a large transaction, which has stored provisional versions before its commit
	// (TxnMeta.Spilled). It marks the versions with a sequence number in Txn.IgnoredSeqs as rolled back, so that readers ignore them. It
	// also releases locks, like an OpUnlock with UnlockFrom.
	//
	// The span from Key to EndKey (exclusive) must include the keys of these versions.
	OpRollBack
	// OpQueryWrites asks which writes of Key the batch's own transaction has already stored as provisional versions (TxnMeta.Spilled).
	// Op.OwnWrites returns the result.
	OpQueryWrites
	// OpTidy cleans up the provisional versions that finished large transactions have left between Key and EndKey (exclusive). It removes
	// the versions that were aborted or rolled back, and rewrites the others as ordinary versions (mvcc.Tidy). Only kv/store sends it.
	OpTidy
	// OpLastRead asks the timestamp cache when Key was last read. Results: TS, which is at or above the timestamps of all reads of Key.
	OpLastRead
	// OpReadLease asks the leaseholder for a read lease: the right of a follower to serve current reads of the keys from Key to EndKey
	// (exclusive). The follower is the replica on the batch's GatewayNode. The keys must be the part of one table that is in the range, and
	// the operation must be alone in its batch. In a renewal, RefreshFrom identifies the leaseholder that granted the previous read lease.
	//
	// Results: Found is false if the request was refused. TS is the expiry of the read lease. Value is an encoded recallState
	// (kv/replica/readlease.go).
	OpReadLease
	// OpRecall announces a write to a follower that holds a read lease, the right to serve current reads. The leaseholder sends it before
	// the write. The follower stops serving the keys from Key to EndKey (exclusive), or Key alone, until it has applied the write. Results:
	// TS, which is at or above all reads of the keys that the follower has served.
	//
	// The first OpRecall of a batch has further arguments. Op.Value describes which writes the leaseholder has announced to this follower
	// so far (recallState in kv/replica/readlease.go). Op.RefreshFrom is the lowest timestamp that the write can get. If Op.Commit is set,
	// the batch announces no write, but revokes all of the follower's read leases in the range.
	OpRecall

	opKindEnd
)

// requests is the only table of the properties of each OpKind. To add a kind, add a constant above, an entry here, and its evaluation in
// txn/participant. If the kind returns results for a span, Op.Combine must be able to merge the results of several ranges. Nodes of the
// previous release do not know a new kind, so its sender must first check the cluster version (kv/clusterversion).
var requests = [opKindEnd]request{
	OpGet:           {"Get", ReadsRows, idempotent, LatchRead, DivideKey, SeesRows},
	OpScan:          {"Scan", ReadsRows, idempotent, LatchScan, DivideScan, SeesRows},
	OpPut:           {"Put", AddsRows, once, LatchWrite, DivideKey, WritesRow},
	OpDelete:        {"Delete", Writes, once, LatchWrite, DivideKey, WritesRow},
	OpDeleteRange:   {"DeleteRange", Writes, once, LatchWrite, DivideSpan, Unordered},
	OpIncrement:     {"Increment", Writes, once, LatchWrite, DivideKey, WritesRow},
	OpCompareAndPut: {"CompareAndPut", Writes, once, LatchWrite, DivideKey, WritesRow},
	OpRefresh:       {"Refresh", VerifiesRows, idempotent, LatchRead, DivideSpan, SeesRows},
	OpVerifyLock:    {"VerifyLock", VerifiesRows, idempotent, LatchRead, DivideEarliest, SeesRows},
	OpEndTxn:        {"EndTxn", Writes, idempotentAbort, LatchOwnRecord, DivideEnd, Unordered},
	OpHeartbeatTxn:  {"HeartbeatTxn", Writes, idempotent, LatchOwnRecord, DivideKey, Unordered},
	OpPushTxn:       {"PushTxn", Writes, idempotent, LatchWriteRecord, DivideKey, Unordered},
	OpQueryTxn:      {"QueryTxn", Unreplicated, idempotent, LatchReadRecord, DivideKey, Unordered},
	OpQueryIntent:   {"QueryIntent", Unreplicated, idempotent, LatchRead, DivideKey, SeesRows},
	OpRecoverTxn:    {"RecoverTxn", Writes, idempotent, LatchWriteRecord, DivideKey, Unordered},
	OpResolveIntent: {"ResolveIntent", Writes, idempotent, LatchWrite, DivideResumable, ResolvesRows},
	OpUnlock:        {"Unlock", Unreplicated, idempotent, LatchRead, DivideSpan, Unordered},
	OpGC:            {"GC", Writes, idempotent, LatchCollect, DivideSpan, Unordered},
	OpQueryOutcome:  {"QueryOutcome", Unreplicated, idempotent, LatchWriteRecord, DivideOutcome, Unordered},
	OpCommitted:     {"Committed", Unreplicated, idempotent, LatchReadKey, DivideSpan, Unordered},
	OpClear:         {"Clear", Writes, once, LatchWrite, DivideSpan, Unordered},
	OpKeepLock:      {"KeepLock", Writes, once, LatchWrite, DivideKey, Unordered},
	OpPutRows:       {"PutRows", AddsRows, once, LatchBackfill, DivideRows, Unordered},
	OpClose:         {"Close", Unreplicated, idempotent, LatchRead, DivideNever, Unordered},
	OpWatch:         {"Watch", Unreplicated, idempotent, LatchOnDemand, DivideNever, Unordered},
	OpNoteRead:      {"NoteRead", VerifiesRows, idempotent, LatchRead, DivideSpan, SeesRows},
	OpFill:          {"Fill", AddsRows, idempotent, LatchWrite, DivideRows, Unordered},
	OpRollBack:      {"RollBack", Writes, idempotent, LatchWrite, DivideSpan, Unordered},
	OpQueryWrites:   {"QueryWrites", Unreplicated, idempotent, LatchRead, DivideKey, SeesRows},
	OpTidy:          {"Tidy", Writes, idempotent, LatchTidy, DivideNever, Unordered},
	OpLastRead:      {"LastRead", VerifiesRows, idempotent, LatchRead, DivideKey, Unordered},
	OpReadLease:     {"ReadLease", Unreplicated, idempotent, LatchOnDemand, DivideNever, Unordered},
	OpRecall:        {"Recall", Unreplicated, idempotent, LatchOnDemand, DivideNever, Unordered},
}

// Effect says what an operation does to the state of its range.
type Effect uint8

// These constants are the effects that an operation can have. The constant Writes and those after it mark operations that change replicated
// state, and so go through the Raft log.
const (
	ReadsRows    Effect = iota + 1 // returns rows at the batch's timestamp
	VerifiesRows                   // compares rows with an earlier read
	Unreplicated                   // reads the state of transactions, or changes only the leaseholder's memory
	Writes                         // changes replicated state
	AddsRows                       // like Writes, but a store that is short of space refuses it
)

// repetition says whether an operation may be sent again after it may have taken effect.
type repetition uint8

const (
	// once marks operations that must not be sent again if their outcome is unknown. The writes of a transaction are an example. The first
	// attempt may have written an intent, which may since have been committed and resolved. A second attempt would then write the value a
	// second time.
	once repetition = iota + 1
	idempotent
	idempotentAbort // only if Op.End does not commit
)

// Latching says which latches an operation holds during its evaluation and replication.
type Latching uint8

// The kinds of latches.
const (
	LatchRead        Latching = iota + 1 // a read latch on the key or span
	LatchReadKey                         // a read latch on a single key; with EndKey, the operation concerns no keys
	LatchScan                            // read latches that depend on the ScanMode
	LatchWrite                           // a write latch on the key or span
	LatchBackfill                        // write latches that exclude only splits, deletions and reads of the history
	LatchOwnRecord                       // a write latch on the record of the batch's transaction
	LatchReadRecord                      // a read latch on the record of PushTxn
	LatchWriteRecord                     // a write latch on the record of PushTxn
	LatchCollect                         // like LatchOnDemand, and one operation of this kind runs at a time
	LatchTidy                            // the latches of LatchWrite and LatchCollect
	LatchOnDemand                        // none at first; the evaluation asks for those that it needs
)

// Division says how kv/dist sends an operation in a batch that spans ranges, and how Op.Combine combines the results.
type Division uint8

// These are the ways in which kv/dist divides an operation among ranges.
const (
	DivideKey       Division = iota + 1 // the operation has one key, so one range gets it
	DivideEnd                           // like DivideKey, but EndTxn says when it may be sent
	DivideNever                         // the whole batch must be in one range
	DivideSpan                          // each range gets its part of the span, and the parts have no results
	DivideRows                          // like DivideSpan, and each range gets its pairs of Value
	DivideEarliest                      // like DivideSpan, and TS is the earliest of all parts
	DivideResumable                     // like DivideSpan, and Resume is the lowest key at which a part has stopped
	DivideScan                          // the rows of the parts are joined in order, within the limits
	DivideOutcome                       // like DivideSpan, and the results are those of the part that knows most
)

// Combine merges the results from one range into o, an operation that spans several ranges. The parameter piece is the copy of o that was
// sent to this range, and first is true in the first call for o. Combine does not merge the rows or the resume key of a scan. These depend
// on the order of the ranges, so the caller handles them.
func (o *Op) Combine(piece *Op, first bool) {
	switch o.Kind.Division() {
	case DivideKey, DivideEnd, DivideNever, DivideSpan:
		o.Resume = nil
	case DivideRows:
		o.Resume, o.Result = nil, o.Result|piece.Result
	case DivideEarliest:
		if first || piece.TS < o.TS {
			o.TS = piece.TS
		}
	case DivideResumable:
		if first || piece.Resume != nil && (o.Resume == nil || bytes.Compare(piece.Resume, o.Resume) < 0) {
			o.Resume = piece.Resume // the keys after it may be processed twice, which is harmless
		}
	case DivideOutcome:
		if first || piece.outcomeWeight() > o.outcomeWeight() {
			o.TxnStatus, o.PushedTS, o.Record = piece.TxnStatus, piece.PushedTS, piece.Record
		}
	case DivideScan:
		o.TS = max(o.TS, piece.TS)
		if o.Until == 0 || piece.Until != 0 && piece.Until < o.Until {
			o.Until = piece.Until
		}
	default:
		panic(fmt.Sprintf("kv: the results of %v cannot be combined", o.Kind))
	}
}

// outcomeWeight ranks one range's answer to the question whether a transaction has committed (OpQueryOutcome). If several ranges are asked,
// the answer with the highest rank counts. "Aborted" ranks lowest, because a range also gives this answer if the transaction has committed
// in a different range.
func (o *Op) outcomeWeight() int {
	switch {
	case o.TxnStatus == TxnAborted:
		return 0
	case o.TxnStatus == TxnUnknown:
		return 1
	case o.Record == nil:
		return 2
	}
	return 3
}

// RowUse says how an operation depends on the locks of rows, and on the other operations of its batch.
type RowUse uint8

// These are the ways in which an operation can depend on row locks and on earlier writes of its batch.
const (
	SeesRows     RowUse = iota + 1 // it sees what earlier operations of the batch have written
	WritesRow                      // it waits for the lock on Key, sees earlier writes of Key, and writes Key
	ResolvesRows                   // like WritesRow for a key or a span, but it waits for no lock
	Unordered                      // it needs no writes of its batch, and other operations do not need its writes
)

// OpKinds returns all kinds of operations.
func OpKinds(yield func(OpKind) bool) {
	for k := OpInvalid + 1; k < opKindEnd && yield(k); k++ {
	}
}

func (k OpKind) request() *request {
	if k >= opKindEnd {
		k = OpInvalid
	}
	return &requests[k]
}

// String returns the name of the constant without its prefix, such as Get.
func (k OpKind) String() string {
	if name := k.request().name; name != "" {
		return name
	}
	return "Op" + strconv.Itoa(int(k))
}

// Effect returns what the operation does to its range.
func (k OpKind) Effect() Effect { return k.request().effect }

// IsWrite reports whether the operation changes replicated state and therefore goes through the log.
func (k OpKind) IsWrite() bool { return k.Effect() >= Writes }

// Latching returns the latches that the operation needs.
func (k OpKind) Latching() Latching { return k.request().latch }

// Division returns how the operation is divided among ranges.
func (k OpKind) Division() Division { return k.request().division }

// RowUse returns how the operation uses rows.
func (k OpKind) RowUse() RowUse { return k.request().rows }

// Idempotent reports whether o may be executed again after it may have taken effect.
func (o *Op) Idempotent() bool {
	r := o.Kind.request().repeat
	return r == idempotent || r == idempotentAbort && o.End != nil && !o.End.Commit
}

// PlainReads reports whether all operations read rows without locks.
func PlainReads(ops []Op) bool {
	for i := range ops {
		if o := &ops[i]; o.Kind.Effect() != ReadsRows || o.Lock != LockNone {
			return false
		}
	}
	return true
}

// ScanMode says what an OpScan returns.
type ScanMode uint8

// The modes. scanModes lists the options that each permits.
const (
	// ScanRows is the ordinary scan mode, which returns the visible version of each key. It skips the rows whose version is at or below
	// Op.RefreshFrom. If Op.Lock is set, the scan locks each key that it returns, and reports in Op.Until how long the locks are
	// guaranteed.
	ScanRows ScanMode = iota
	// ScanKeys reads only the keys of the span that are in KeyList, each like an OpGet. It ignores intents and uncertain versions of other
	// keys. If the list is long, the timestamp cache records one span instead of each key.
	//
	// kv/dist reads several ranges at the same time, and MaxBytes applies to each range. It asks no further ranges once the results
	// together have reached MaxBytes.
	ScanKeys
	// ScanHistory returns all versions and range tombstones with a timestamp above Op.RefreshFrom and up to the batch's ReadTS.
	// HistoryFlags describes their format. The batch must have no transaction, and only MaxBytes limits the page.
	//
	// A page can end between two versions of a key; Op.Resume is then that key. Range tombstones may extend beyond Op.Resume. Package
	// kv/changes handles these details.
	ScanHistory
	// ScanChanges returns the keys that have changed between RefreshFrom and the snapshot. For each such key, it returns the visible
	// version or tombstone, in the format of HistoryFlags. With this result, the caller can bring its cached copy of the span up to date.
	//
	// The scan conflicts with the same writes as an ordinary read of the span. If garbage collection or a range tombstone hides changes,
	// the error is a BeforeGCError.
	ScanChanges

	scanModeEnd
)

// scanModes has the name of each mode, its bit in an encoded Op, and the options that it permits.
var scanModes = [scanModeEnd]struct {
	name                  string
	bit                   uint32
	reverse, lock, filter bool
}{
	ScanRows:    {name: "rows", reverse: true, lock: true, filter: true},
	ScanKeys:    {name: "listed keys", bit: opKeyList, filter: true},
	ScanHistory: {name: "the history", bit: opHistory},
	ScanChanges: {name: "changes", bit: opChanges},
}

// Check returns an error if o has an unknown kind, or arguments that exclude each other. A replica refuses such an operation.
func (o *Op) Check() error {
	switch {
	case o.Kind.Effect() == 0:
		return fmt.Errorf("kv: unknown operation %d", o.Kind)
	case o.Mode >= scanModeEnd || o.Kind != OpScan && o.Mode != ScanRows || (o.Mode == ScanKeys) != (o.KeyList != nil):
		return fmt.Errorf("kv: scan mode %d does not fit the arguments of the %v", o.Mode, o.Kind)
	case o.Kind != OpScan:
		return nil
	}
	m, locks := &scanModes[o.Mode], o.Lock != LockNone
	// A locking scan must not have a filter, because the filter could omit rows that the scan has locked. The coordinator learns of its
	// locks only from the returned rows, and must verify all of them at the commit (I13).
	if o.Reverse && !m.reverse || locks && !m.lock || o.Filter != nil && (!m.filter || locks) {
		return fmt.Errorf("kv: a scan of %s cannot have this combination of Reverse, Lock and Filter", m.name)
	}
	return nil
}
