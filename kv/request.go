package kv

import (
	"bytes"
	"fmt"
	"strconv"
)

// request has the properties of an OpKind that the layers between a sender and the evaluation need. The zero value of each property
// is invalid, so TestRequests finds an entry that is missing or incomplete.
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

// The operations. "Results" lists the fields that Send sets. requests has the properties of each. The numbers are sent to other
// nodes, so a new kind goes at the end.
const (
	OpInvalid OpKind = iota

	// OpGet reads the newest visible version of Key. With Lock, it first takes the lock, even if the key does not exist, and then
	// reads the newest committed version. Results: Value (nil if the key does not exist), Found, TS, and with Lock also Until and
	// Result. Result has OwnWrite for the transaction's own intent, even a deletion. TS is then that of the newest committed version.
	//
	// With Lock and IfAbsent, it locks the key only if it does not exist. Otherwise it waits for a transaction that has locked the
	// key in order to write it, and Result has Unlocked. A leaseholder may ignore IfAbsent.
	//
	// With Lock and RefreshFrom, PushedTS is the first timestamp above RefreshFrom at which the key was deleted or replaced, or zero.
	// If there is one, the read does not wait for the lock of a later row with this key, and may return without a lock (Unlocked).
	//
	// The OpGets with MaxBytes that a range receives in one batch share the sum of these limits. If a value does not fit, Value is
	// nil and Withheld is its size. The lock, the read and the other results are as usual.
	OpGet
	// OpScan reads the keys from Key to EndKey (exclusive) in key order, or in reverse order if Reverse is set. It stops after
	// MaxRows rows or MaxBytes bytes; 0 means no limit. Mode says what it returns. Results: Rows, Resume.
	OpScan
	// OpPut writes Value at Key. In a transaction, it writes a durable intent, unless the batch also has an OpEndTxn. Results:
	// Found, which is true if it has written an intent and other transactions wait for the lock on Key.
	//
	// With IfAbsent, it writes no intent if the key has a value. Result then has Exists, and TS is the timestamp of this value.
	// TS is zero if the transaction itself has written the value. A one-phase commit fails with a ConditionFailedError instead.
	//
	// With RefreshFrom, a one-phase commit fails with RetryLockLost unless the newest version of the key has exactly this timestamp.
	//
	// With Txn.Spilled, it writes a spilled version instead of an intent. This version is a lock (Op.SpilledStrength). If UnlockFrom is
	// positive, it replaces the lock in memory.
	OpPut
	// OpDelete is like OpPut, but writes a tombstone.
	OpDelete
	// OpDeleteRange writes a range tombstone from Key to EndKey (exclusive), outside of transactions. No other request may be
	// able to reach these keys: either the data was dropped, or the caller has locked it. The exception is a transaction that
	// writes new keys for readers of the history, as in the journal of changes. Its timestamp moves above the tombstone.
	OpDeleteRange
	// OpIncrement adds Delta to the decimal integer at Key, outside of transactions. It is never applied twice (I10). If the sum
	// exceeds an int64, it returns a ConditionFailedError with the current number. Results: Result, and as TS the timestamp of the
	// stored number that covers it.
	//
	// If Ahead is set, the leaseholder counts in memory. It stores a number that is up to Ahead beyond the counter, in the
	// direction of Delta, so that most increments need no replicated write. If the lease moves, the counter continues from the
	// stored number and skips those in between. An OpIncrement with neither Delta nor Ahead stores the exact counter.
	//
	// With RefreshFrom, a new stored number gets the earliest timestamp from then on that is above its last version and above all
	// reads of Key. Otherwise it gets the present time.
	//
	// With Expected, it does nothing unless the counter has this value.
	OpIncrement
	// OpCompareAndPut writes Value at Key if the current value is equal to Expected. A nil Expected means that the key must not
	// exist, and a nil Value deletes the key. If the current value differs, OpCompareAndPut returns a ConditionFailedError with
	// it. It works outside of transactions.
	OpCompareAndPut

	// OpRefresh verifies that the keys from Key to EndKey (exclusive), or Key alone if EndKey is nil, have no version and no
	// intent of another transaction with a timestamp in (RefreshFrom, Txn.WriteTS]. Otherwise it returns a RefreshFailedError.
	// Later writes of the keys get later timestamps, unless NoWrite is set.
	OpRefresh
	// OpVerifyLock verifies the transaction's lock on Key. Lock is the lock's strength, and Until is the time up to which the
	// lock was guaranteed so far. If the lock was lost, OpVerifyLock takes it again, provided that no other transaction has had a
	// conflicting lock since then and that the row has no version above RefreshFrom. Otherwise it returns a RetryError with
	// RetryLockLost. Results: TS, the time up to which the lock is guaranteed now.
	//
	// If EndKey is set, OpVerifyLock changes nothing. It only checks whether the range still has all locks that the transaction
	// has taken since RefreshFrom. If some may have been lost, TS is zero.
	OpVerifyLock
	// OpEndTxn commits or aborts the batch's transaction; see EndTxn. Results: TxnStatus, and TS, the timestamp of the record that it
	// has written.
	OpEndTxn
	// OpHeartbeatTxn tells the transaction's record, anchored at Key, that the coordinator is alive. The first heartbeat creates
	// the record. TS is the time at which the heartbeat was sent. Results: TxnStatus.
	OpHeartbeatTxn
	// OpPushTxn asks to abort PushTxn or to move its commit timestamp, on behalf of the batch's Txn, if any. Key is the anchor of
	// PushTxn's record. Results: TxnStatus, PushedTS, Record.
	OpPushTxn
	// OpQueryTxn reads the record of PushTxn at Key. Results: Record.
	OpQueryTxn
	// OpQueryIntent checks whether PushTxn has an intent on Key at or below PushTxn.WriteTS. If there is none, the timestamp
	// cache prevents PushTxn from writing such an intent later. Results: Found.
	OpQueryIntent
	// OpRecoverTxn decides the STAGING transaction PushTxn at Key. It commits the transaction if Commit is set, and aborts it
	// otherwise. If the record is no longer STAGING, nothing changes. There is a second use: with Commit and an End without
	// Intents, OpRecoverTxn removes the record of a committed transaction whose intents are all resolved. Results: TxnStatus,
	// Record.
	OpRecoverTxn
	// OpResolveIntent resolves the intents of PushTxn from Key to EndKey (exclusive), or on Key alone. If TxnStatus is committed,
	// they become versions at PushTxn.WriteTS. If it is pending, they move to that timestamp. Otherwise they are removed. For a
	// pending transaction, TS is a time of the leaseholder's clock at which the transaction had not committed yet.
	//
	// A commit or an abort also decides all versions that PushTxn has spilled in the range.
	OpResolveIntent
	// OpUnlock releases the transaction's in-memory locks from Key to EndKey (exclusive), or on Key alone. If UnlockFrom is
	// positive, it releases only locks with a sequence number of at least UnlockFrom (ROLLBACK TO SAVEPOINT). Commit says that
	// the transaction has committed.
	OpUnlock
	// OpGC removes versions that are no longer needed. Only kv/store sends it, to its own replica. So its encoding needs no
	// version.
	OpGC
	// OpQueryOutcome asks the range of Key whether PushTxn has committed there, in an attempt that was made at TS or later
	// (EndTxn.SentAt). After the answer, no attempt that was sent before the question can commit in one phase or create a record.
	// If PushTxn has no anchor, OpQueryOutcome searches all records of the range. With PushTouch it only reads, and prevents
	// nothing. With EndKey, it asks all ranges of the span.
	//
	// Results: TxnStatus, PushedTS, Record. The status is committed (at PushedTS), aborted (it has not committed and never will),
	// pending, staging or prepared (Record decides), or unknown (the range does not remember that time). A commit with a memo has a
	// Record for as long as the memo is remembered.
	OpQueryOutcome
	// OpCommitted says that PushTxn, which has an intent on Key, has committed at PushTxn.WriteTS. Requests that wait for this
	// intent continue at once, and read it as a version until it is resolved. If EndKey is set, this applies to all intents of
	// PushTxn in the range. The effect ends with the lease. Results: Found, which is true if the leaseholder has received the
	// message.
	OpCommitted
	// OpClear removes all keys from Key to EndKey (exclusive) with their history. It is not part of a transaction. No other
	// request may write there any more, or read there, even in the past.
	OpClear
	// OpKeepLock makes the transaction's lock on Key durable until its intents are resolved, for PREPARE TRANSACTION. Like
	// OpVerifyLock, it verifies the lock first.
	OpKeepLock
	// OpPutRows writes the pairs in Value, which has the format of Rows.Buf, outside of transactions. Their keys ascend from Key to
	// EndKey (exclusive). No other request may be able to reach these keys yet. Result has Crowded if small transactions have begun
	// since RefreshFrom.
	OpPutRows
	// OpClose closes the batch's ReadTS, or an earlier timestamp, for the keys from Key to EndKey (exclusive). They must be in one
	// range. Results: TS, the closed timestamp, and Result, an index of the range's log. No later entry writes the keys at or below
	// TS, except to resolve intents.
	OpClose
	// OpWatch waits until a transaction has committed above RefreshFrom, in the keys from Key to EndKey (exclusive). They must be in
	// one range, and the operation must be alone in its batch. Results: TS, a timestamp up to which the history is worth reading.
	// This is only a hint: the wait can end without a commit, and can miss one.
	OpWatch
	// OpNoteRead enters the keys from Key to EndKey (exclusive), or Key alone, in the timestamp cache, like a read that finds nothing. With
	// Commit, it also makes sure that no transaction with an intent there can still commit at or below the batch's ReadTS, as ScanHistory
	// does.
	OpNoteRead
	// OpFill is like OpPutRows, but writes versions at TS, and only for keys that have none. Other requests may use the keys, so the
	// versions must not change what these see (package kv/branch). RefreshFrom is a time at which the keys had no deletions. If garbage
	// collection has passed it, the error is a BeforeGCError.
	OpFill
	// OpRollBack voids the spilled versions with a sequence number in Txn.IgnoredSeqs, for ROLLBACK TO SAVEPOINT. It also works like an
	// OpUnlock with UnlockFrom. The keys from Key to EndKey (exclusive) must include those of the versions.
	OpRollBack
	// OpQueryWrites describes the versions of Key that the transaction has spilled. Results: see Op.OwnWrites.
	OpQueryWrites
	// OpTidy rewrites or removes spilled versions of ended transactions, from Key on and before EndKey (mvcc.Tidy). Only kv/store sends it.
	OpTidy
	// OpLastRead looks Key up in the timestamp cache. Results: TS, which is at or above all reads of Key.
	OpLastRead
	// OpReadLease asks for a read lease on the keys from Key to EndKey (exclusive), for the replica on the batch's GatewayNode. The keys must be
	// the part of one table that is in the range, and the operation must be alone in its batch. RefreshFrom identifies the leaseholder whose lease it
	// renews. Results: Found, which is false after a refusal, TS, the end of the lease, and Value (kv/replica/readlease.go).
	OpReadLease
	// OpRecall goes from a leaseholder to the holder of a read lease, which stops serving the keys from Key to EndKey (exclusive), or Key alone,
	// until it has applied the next write. The first operation of the batch has the leaseholder's state in Value, and the lowest timestamp of the
	// write in RefreshFrom. With Commit, it ends all read leases instead. Results: TS, which is at or above all reads of the keys.
	OpRecall

	opKindEnd
)

// requests is the only list of the properties of operations. A new kind needs a constant above, an entry here, and its evaluation in
// txn/participant. If it has results for a span, its Division must combine them (Op.Combine). Nodes of the previous release do not know
// a new kind, so its sender must ask kv/clusterversion.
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

// The effects. Those from Writes on go through the log.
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
	// once includes a transaction's writes. The first intent may have been committed and resolved in the meantime, and a second
	// one would be wrong.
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

// The divisions.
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

// Combine adds the results of piece, which is o's operation on a part of its span, to those of o. first is true for the first piece.
// The rows of a scan and its Resume depend on the order of the pieces, so they are left to the caller.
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

// outcomeWeight orders the answers to an OpQueryOutcome. A transaction counts as aborted only if all ranges say so.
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

// The uses of rows.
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
	// ScanRows returns the visible version of each key. It skips rows whose version is at or below RefreshFrom. With Lock, it locks
	// each key that it returns, and Until is a further result.
	ScanRows ScanMode = iota
	// ScanKeys reads the keys of the span that are in KeyList, each like an OpGet. It ignores intents and uncertain versions of other
	// keys. The timestamp cache records a long list as one span. Several ranges are read at the same time, and MaxBytes applies to
	// each. No further ranges are asked once they have returned MaxBytes together.
	ScanKeys
	// ScanHistory returns all versions and range tombstones above RefreshFrom and up to the batch's ReadTS, in the format of
	// HistoryFlags. The batch must have no transaction, and only MaxBytes limits the page. If Resume is the key of the last version,
	// this key has further versions. Range tombstones may reach beyond Resume. Package kv/changes handles these details.
	ScanHistory
	// ScanChanges returns each key's visible version or tombstone if this is above RefreshFrom, in the format of HistoryFlags. The
	// caller can so update a copy of the span from RefreshFrom to its snapshot. Conflicts are those of a plain read of the span. If
	// garbage collection or a range tombstone hides changes, the error is a BeforeGCError.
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
	// A filter would hide from the coordinator which locks it must verify (I13).
	if o.Reverse && !m.reverse || locks && !m.lock || o.Filter != nil && (!m.filter || locks) {
		return fmt.Errorf("kv: a scan of %s cannot have this combination of Reverse, Lock and Filter", m.name)
	}
	return nil
}
