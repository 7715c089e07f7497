package kv

import (
	"context"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Sender executes batches. The implementations, from top to bottom, are kv/dist.Sender (any keys), kv/store.Store (the ranges of
// one store) and kv/replica.Replica (one range).
//
// Send stores the results in b's Ops and returns nil. If it returns an error, the results are undefined. After it returns, it
// keeps no reference to b or to memory that b refers to. One goroutine at a time may use a Batch.
type Sender interface {
	Send(ctx context.Context, b *Batch) error
}

// Locator is a Sender that can also tell whether this node serves given keys, so that a batch for them needs no network request.
type Locator interface {
	// Local reports whether this node is probably the leaseholder of all keys in [start, end).
	//
	// If the parameter reads is true, the caller only wants to read. Local then also returns true if a follower replica on this node has a
	// read lease, the leaseholder's permission to serve current reads. Such a call has a side effect: it tells the follower that the keys
	// are wanted, so the follower may request a read lease.
	Local(start, end keys.Key, reads bool) bool
}

// Batch is a list of operations at one timestamp, for one transaction or without one. An operation sees the writes of earlier
// operations in the batch. Within one range, the whole batch is atomic. kv/dist splits a batch that spans ranges. Such a batch is
// atomic only as part of a transaction.
type Batch struct {
	Header
	Ops []Op
}

// Header has the fields that apply to all operations of a Batch.
type Header struct {
	// RangeID is the range to which the batch is sent. kv/dist sets it.
	RangeID keys.RangeID
	// Ranges lists which operations go to which range, if the batch has operations for several ranges of one store. kv/dist sets this
	// field.
	//
	// The per-range parts are normally independent of each other. But if they are the parts of one transaction's one-phase commit
	// (EndTxn.Joint), the store commits them atomically.
	Ranges []RangePart

	// Txn is nil for a non-transactional batch. Send may move Txn.WriteTS forward; see TxnMeta.
	Txn *TxnMeta

	// ReadTS is the timestamp of a non-transactional read. If it is zero, the leaseholder uses its current time, and the batch
	// must not span ranges. ReadTS is ignored if Txn is set.
	ReadTS hlc.Timestamp

	// PinnedFor is set if a database branch (a copy-on-write clone) reads rows from its source database. Suppose that the branch was
	// created at 100, and that a user reads it at 900. The read of the source then has ReadTS 100 and PinnedFor 900. The range compares its
	// GC threshold with 900 instead of 100. This is safe, because garbage collection keeps the versions that a branch needs (Pin).
	PinnedFor hlc.Timestamp

	// Now is the sender's clock. Each receiver moves its own clock to at least this timestamp. In the reply, Now is the
	// receiver's clock.
	Now hlc.Timestamp

	// Observed is a reading of the receiving node's clock, taken after Txn took its snapshot. It shortens the uncertainty interval of reads
	// on that node. If Observed is zero and the receiver needs it, the receiver reads its clock and sets Observed in the reply.
	//
	// kv/dist collects the readings of all nodes in Observations, which is not sent over the network and may be nil.
	Observed     hlc.Timestamp
	Observations *Observations

	// Fresh means that this is the transaction's first read, so its snapshot can still move without verifying earlier reads. The
	// leaseholder reads its own clock (Header.Observed), and forces later writes of these keys above that time. So the results stay valid
	// up to that time. If the batch went to a single range, the sender moves its snapshot to that time. Later reads then meet fewer
	// versions in their uncertainty interval.
	Fresh bool

	// Early shortens the waits for a row that many transactions update ("Hot rows" in txn/DESIGN.md). It lets the batch overlap with
	// commits that are in the leader's Raft log but not yet replicated. It has two effects:
	//
	//   - A batch with a single OpGet does not wait until such a commit of its key is replicated. A locking OpGet returns the new version
	//     with the flag Undecided, and its transaction may then commit only if that version does. A non-locking OpGet may return the
	//     previous version.
	//   - A one-phase commit may release the locks of its writes before its own log entry is replicated.
	Early bool

	// Low marks the batch as low-priority work, which a busy node may delay (package priority).
	Low bool

	// GatewayNode is the node to which the client is connected.
	GatewayNode keys.NodeID

	// Wait says what to do if a lock or intent is in the way.
	Wait WaitPolicy
	// LockTimeoutMicros limits the wait for each lock, in µs. 0 means no limit.
	LockTimeoutMicros int64

	// MaxRows and MaxBytes limit the rows that the whole batch returns. 0 means no limit. A scan that reaches a limit stops, and reports in
	// Op.Resume where to continue. The later scans of the batch then read nothing, and report their start as Op.Resume.
	MaxRows  int64
	MaxBytes int64

	// Nearby means that only leaseholders on the sender's own store should execute the batch. kv/dist silently skips the operations whose
	// leaseholders are elsewhere. Nearby is not sent over the network.
	Nearby bool

	// Parts means that this batch is one of several parts into which a batch for several ranges was split. The parts are sent at the same
	// time, so a store can sync its Raft log once for all their writes. Parts is not sent over the network.
	Parts bool

	// AnyReplica permits a follower to serve the batch at a closed timestamp. The batch must consist of non-locking reads, and its
	// transaction must have no writes and no uncertainty interval. The results are the same as at the leaseholder.
	AnyReplica bool
	// LocalReplica permits a follower on the sender's own store to serve the batch, if that follower has a read lease. A read lease is the
	// leaseholder's permission to serve current reads of a table. The batch must consist of non-locking reads, and its transaction must not
	// have sent any writes to the ranges. The results are the same as at the leaseholder.
	//
	// LocalReplica is not sent over the network.
	LocalReplica bool

	// Inconsistent lets any replica serve the batch's reads from its applied state, ignoring the lease, latches, locks and intents. The
	// results can be stale. Use it only to look up range descriptors, and for inspection.
	Inconsistent bool

	// Trace, if set, collects the costs of the batch. If the leaseholder is on another node, only lock waits are reported.
	Trace *Trace

	// TraceParent, if set, asks the leaseholder on another node to add the batch to a distributed trace. TraceSpan is the batch's tracing
	// span on this node, or nil. TraceSpan is not sent over the network.
	TraceParent *TraceParent
	TraceSpan   TraceSpan
}

// WaitPolicy says what a request does if another transaction's lock is in the way.
type WaitPolicy uint8

// The wait policies mean the same as in PostgreSQL.
const (
	WaitBlock      WaitPolicy = iota // wait until the lock is released
	WaitError                        // return LockNotAvailableError (NOWAIT)
	WaitSkipLocked                   // leave the row out of the result (SKIP LOCKED)
)

// LockStrength is the strength of a lock on a key. Stronger locks have larger values. The strengths are those of PostgreSQL's row
// locks; see Conflicts.
type LockStrength uint8

// The lock strengths.
const (
	LockNone        LockStrength = iota
	LockKeyShare                 // FOR KEY SHARE: foreign key checks
	LockShare                    // FOR SHARE
	LockNoKeyUpdate              // FOR NO KEY UPDATE: updates that do not change keys
	LockUpdate                   // FOR UPDATE: deletes, key updates, uniqueness checks
)

// Conflicts reports whether two transactions cannot have locks of strength a and b on one key at the same time (PostgreSQL
// manual, table 13.3).
func (a LockStrength) Conflicts(b LockStrength) bool {
	switch a {
	case LockKeyShare:
		return b == LockUpdate
	case LockShare:
		return b >= LockNoKeyUpdate
	case LockNoKeyUpdate:
		return b >= LockShare
	case LockUpdate:
		return b >= LockKeyShare
	}
	return false
}

// These are the flags that a leaseholder sets in Op.Result. They apply to a transaction's locking reads and writes, and to OpPutRows.
const (
	// OwnWrite says that a locking OpGet has returned the transaction's own intent.
	OwnWrite = 1 << iota
	// Crowded tells the sender of a large batch that the store also serves small transactions at present. The sender should then send
	// smaller batches, because large Raft entries delay the small commits. The flag is set in the first operation of the batch.
	Crowded
	// Undecided means that a locking OpGet with Header.Early has returned a version whose Raft entry may not be committed yet. The version
	// can still be lost if the leader fails.
	Undecided
	// Exists says that an OpPut with IfAbsent has found a value.
	Exists
	// Unlocked means that a locking OpGet has returned without taking a lock. This happens in two cases:
	//
	//   - The read is the uniqueness check of an INSERT (Op.IfAbsent), and the key exists.
	//   - The row was deleted, or its primary key was changed, after the statement saw it (at Op.RefreshFrom).
	Unlocked
	// Exclusive is a result flag of an OpGet that takes a FOR KEY SHARE lock. It means that the row has changed since the statement first
	// saw it (Op.RefreshFrom), and that the writer held a FOR UPDATE lock. Unlike an ordinary update, such a change conflicts with FOR KEY
	// SHARE.
	Exclusive
)

// Op is one operation of a batch, with its arguments and results. Its Kind determines which fields are used. Op is a struct and not an
// interface, so that a batch needs at most one allocation and can be passed between layers by pointer.
type Op struct {
	Kind     OpKind
	Reverse  bool
	Commit   bool
	Lock     LockStrength
	IfAbsent bool
	Mode     ScanMode
	Hints

	Key, EndKey keys.Key
	Value       []byte // argument of writes; result of OpGet, valid until the batch is reused
	Expected    []byte
	Delta       int64
	Ahead       int64
	MaxRows     int64
	MaxBytes    int64

	TS          hlc.Timestamp // result of OpGet and OpIncrement: the version's timestamp
	RefreshFrom hlc.Timestamp
	// Until has two uses.
	//
	// As the result of a locking read, it is the timestamp up to which the lock is guaranteed. Locks exist only in the leaseholder's
	// memory. But even if the leaseholder fails, no other transaction can get a conflicting lock before this timestamp. A transaction that
	// needs the lock for longer must verify it, with OpVerifyLock or by setting Op.Lock in its write.
	//
	// As an argument of a non-transactional OpPut, OpDelete or OpDeleteRange, it is an optional deadline. A write after the deadline fails
	// with RetryLate.
	Until hlc.Timestamp
	// Seq is the sequence number of this write or lock within its transaction. ROLLBACK TO SAVEPOINT uses it to identify the intents and
	// locks in the range that came after the savepoint.
	Seq uint32
	// UnlockFrom limits an OpUnlock or OpRollBack to the locks that the transaction has taken at this sequence number or later.
	//
	// The field has a second use in a large transaction, which stores its writes as provisional versions before it commits
	// (TxnMeta.Spilled). Such a version also acts as a row lock. So a positive UnlockFrom in the write lets the leaseholder drop the key's
	// in-memory lock.
	UnlockFrom uint32
	Lineage    Lineage

	// Rows receives the result of a scan. The caller provides it and may reuse it. Send appends to it.
	Rows *Rows
	// Filter, if set, processes each row of an OpScan at the leaseholder; see RowFilter. A locking scan must not have one.
	Filter RowFilter
	// KeyList lists the keys that a scan with the mode ScanKeys reads, in strictly ascending order. It is nil for all other operations. The
	// list can include keys outside of [Key, EndKey), and KeysInSpan leaves those out.
	KeyList []keys.Key
	// AnyOrder means that the caller of an OpScan does not need the rows in key order, so kv/dist may read several ranges in parallel. It
	// reads one page from each range, and MaxBytes applies to each page. The spans that remain to be read are returned in Op.Rest, and
	// Op.Resume is nil.
	AnyOrder bool

	End       *EndTxn
	TxnStatus TxnStatus
	PushTxn   *TxnMeta
	PushKind  PushKind
	GC        *GCRequest

	Reply
}

// Hints has the flags of an Op that a leaseholder may ignore.
type Hints struct {
	// NoWrite marks a locking read whose transaction only wants the lock, as in SELECT FOR UPDATE, and is not about to write the key. As in
	// PostgreSQL, such a read waits only for the holders of the lock, and overtakes other waiting requests. If another transaction tries to
	// INSERT the locked key, it gets its duplicate-key error without waiting for this lock.
	//
	// In an OpRefresh, NoWrite means that the refresh is not recorded in the timestamp cache.
	NoWrite bool
	// Blind means that the sender knows the previous state of the key: absent for an OpPut, and present for an OpDelete. The leaseholder
	// then need not read the key before it writes. If the sender is wrong, the only harm is that the range's statistics become inexact.
	Blind bool
}

// Reply has the fields of an Op that are only results.
type Reply struct {
	Found    bool
	Withheld uint32 // result of OpGet
	Result   int64
	// PushedTS is a result with two uses. After a push, it is the pushed transaction's new timestamp. After a locking OpGet, it is the
	// timestamp at which the requested row was deleted or got another primary key, or zero if neither happened (txn/moved.go).
	PushedTS hlc.Timestamp
	Rest     []keys.Span
	// Resume is the key at which an OpScan continues after it has stopped early. It is nil if the scan is complete. The caller uses it as
	// the Key of the next scan, or as the EndKey if Reverse is set.
	Resume keys.Key
	Record *TxnRecord
}

// RowFilter is work that a scan pushes down to the leaseholder. The filter sees each scanned row, and decides what to return. Package
// sql/exec implements it. To run a filter on another node, kv/rpc sends the result of its Encode method, and that node decodes it.
//
// A database branch is a copy-on-write clone that reads unchanged rows from its source database. So a filter in a scan of a branch may see
// keys that begin with the prefix of the source's index. kv/branch later replaces this prefix in the keys of the result, but not in their
// values. So a filter that copies a key into a value must replace the prefix itself.
type RowFilter interface {
	// Within sets the context under which the filter processes the following pages of the scan. The filter stops when the context is
	// cancelled.
	Within(ctx context.Context)
	// Begin is called at the start of each page. It is called again if a page must be read a second time, because of an intent or
	// a lost lease. The filter must then discard the results of this page.
	Begin()
	// Next is called for each row in scan order. It appends the result for this row to out: the row itself, a projection of it,
	// or nothing. stop says that no further rows are needed.
	Next(key keys.Key, value []byte, out *Rows) (stop bool, err error)
	// Finish is called at the end of each page of the scan. It appends results that are computed from several rows, such as
	// partial aggregates.
	Finish(out *Rows) error
	// Encode appends the encoded filter to dst.
	Encode(dst []byte) []byte
	// Clone returns a copy of the filter, so that another part of the scan can be read in parallel.
	Clone() RowFilter
}

// SeekFilter is a RowFilter that chooses which parts of the scanned span to read, and skips the rest. A scan calls its Seek instead of
// Next. For conflict detection, the whole span up to the resume key counts as read, including the skipped parts.
type SeekFilter interface {
	// Seek appends one page of results from span to out. To get rows, it calls the callback read with a part of the span and a maximum
	// number of rows. Both Seek and the callback return the key at which to resume. The limits and the resume keys work as in an OpScan.
	Seek(span keys.Span, maxRows, maxBytes int64, read func(keys.Span, int64, *Rows) (keys.Key, error), out *Rows) (resume keys.Key, err error)
}

// EndTxn is the argument of OpEndTxn. The Op's Key is the transaction's anchor key, whose range stores the transaction record.
type EndTxn struct {
	Commit bool
	// OnePhase requests a one-phase commit, which writes neither intents nor a transaction record. The batch must contain all writes of the
	// transaction, and EndTxn.Reads must list all spans that it has read. If the batch spans ranges, kv/dist returns a CrossRangeError. The
	// coordinator then commits with EndTxn.Joint or with intents.
	OnePhase bool
	// Joint lets a one-phase commit span several ranges, provided that one store holds the leases of all these ranges ("Joint commits" in
	// txn/DESIGN.md). Otherwise the commit fails with a CrossRangeError. If only some locked keys (EndTxn.Locks) are on other stores, the
	// error's field Within is set. The coordinator can then verify these locks separately, and try again.
	//
	// The ranges have separate Raft logs, so a crash can keep the writes of only some of them. Each range therefore stores a list of its
	// written keys (a receipt), with which the writes can be undone. After a successful commit, EndTxn.InFlight holds the keys of these
	// lists, for the cleanup.
	Joint bool
	// Prepare sets the transaction record to PREPARED instead of COMMITTED, for PREPARE TRANSACTION. A later request commits or aborts the
	// transaction.
	Prepare bool
	// NeedsRecord makes an abort return the status TxnUnknown, without any effect, if the transaction has no record. Another session may
	// have committed a prepared transaction, and removed its record.
	NeedsRecord bool
	// Reads has the spans to verify if the commit timestamp must move.
	Reads []keys.Span
	// ReadsComplete is false if Reads is incomplete, because the transaction has read too many spans to remember. The range then cannot
	// verify the reads, so it returns a RetryError if the commit timestamp must move.
	ReadsComplete bool
	// Locks lists the row locks that the transaction has taken in this range. They exist only in the leaseholder's memory, and a change of
	// the lease can lose them. So the commit verifies them (I13 in ARCHITECTURE.md).
	Locks []LockedKey
	// Intents has all spans in which the transaction has written intents, including those in InFlight. They are stored in the
	// record and used to resolve the intents.
	Intents []keys.Span
	// InFlight lists the writes that are sent at the same time as this request. A commit with such writes sets the transaction record to
	// STAGING (parallel commit). The transaction has committed once all these writes exist.
	//
	// A commit in several ranges of one store (EndTxn.Joint) writes no intents, but one small record in each range (a receipt). InFlight
	// then lists the keys of these records. The range of the transaction record gets all the keys, and each other range gets only its own.
	InFlight []InFlightWrite
	// SentAt is the coordinator's time when it sent this attempt to commit. It keeps a delayed attempt from committing after the
	// coordinator was told that the transaction has not committed. The range refuses the attempt with a StaleCommitError in two cases:
	//
	//   - The range has answered an OpQueryOutcome for this transaction after SentAt.
	//   - The range's lease began after SentAt, and the attempt would have to create a transaction record.
	SentAt hlc.Timestamp
	// Deadline, if not zero, is the last timestamp at which the transaction may commit. A later commit is refused with a
	// RetryError whose reason is RetryLate. For a prepared transaction, the deadline also limits the time at which the commit or abort arrives.
	Deadline hlc.Timestamp
	// Memo is the encoded result of a statement that the gateway has sent to another node to run and commit (txn.CommitPermit). It is nil
	// for all other commits. The range remembers the result together with the transaction's outcome. So the gateway can still get the
	// result if the other node's reply is lost.
	Memo []byte
}

// LockedKey describes a row lock that a transaction holds in the memory of a leaseholder. ReadTS is the timestamp of the key's newest
// version when the lock was taken, or zero if there was no version.
type LockedKey struct {
	Key      keys.Key
	Strength LockStrength
	ReadTS   hlc.Timestamp
	Seq      uint32
	Until    hlc.Timestamp // see Op.Until
}

// InFlightWrite is one write of a parallel commit.
type InFlightWrite struct {
	Key keys.Key
	Seq uint32
}

// PushKind is the purpose of a push. The pusher is the transaction that asks, and the holder is the one that is in its way.
type PushKind uint8

// The kinds of push.
const (
	PushTimestamp PushKind = iota // move the holder's write above the pusher's read
	PushAbort                     // abort the holder
	PushTouch                     // do nothing, unless the holder's coordinator is dead
	PushPrepared                  // move the commit of a PREPARED holder to Op.TS, at which the holder's reads were verified
)

// GCRequest is the argument of OpGC. It asks a range to remove old versions that no permitted read can see any more.
type GCRequest struct {
	Threshold hlc.Timestamp
	// Keys lists the versions to remove. If the list is empty, the request instead removes the data of dropped spans. It then keeps the
	// versions that database branches still read (GCRequest.Pins).
	Keys []GCKey
	Pins Pins
}

// GCKey removes the versions of Key in (Above, TS].
type GCKey struct {
	Key       keys.Key
	TS, Above hlc.Timestamp
}

// Span returns the span of keys that the operation uses.
func (o *Op) Span() keys.Span { return keys.Span{Start: o.Key, End: o.EndKey} }

// Replaces reports whether o is a put of a key that the same transaction has deleted before. The value then belongs to a new row, and is
// not an update of the old row.
func (o *Op) Replaces() bool { return o.Kind == OpPut && o.Lineage.Replaced != 0 }

// SpilledStrength returns the strength of the row lock that the write o implies in a large transaction (TxnMeta.Spilled). Such a
// transaction stores provisional versions before it commits, and each of these versions also acts as a row lock.
func (o *Op) SpilledStrength() LockStrength {
	if o.Kind == OpDelete || o.IfAbsent || o.Replaces() {
		return LockUpdate
	}
	return max(o.Lock, LockNoKeyUpdate)
}

// OwnWrites returns the result of an OpQueryWrites.
func (o *Op) OwnWrites() OwnWrites {
	return OwnWrites{Changed: uint32(o.Result), Replaced: uint32(o.Result >> 32), Deleted: o.Found}
}

// SetOwnWrites sets the result of an OpQueryWrites.
func (o *Op) SetOwnWrites(w OwnWrites) {
	o.Result, o.Found = int64(w.Changed)|int64(w.Replaced)<<32, w.Deleted
}

// OnePhaseCommit returns the EndTxn of a one-phase commit, or nil if b is another kind of batch.
func (b *Batch) OnePhaseCommit() *EndTxn {
	if n := len(b.Ops); n > 0 && b.Txn != nil {
		if o := &b.Ops[n-1]; o.Kind == OpEndTxn && o.End != nil && o.End.OnePhase && o.End.Commit {
			return o.End
		}
	}
	return nil
}

// BeforePauseKey is a context key whose value is a func(). If a range has no reachable leaseholder, a Sender calls this function before it
// sleeps and retries. The function can cancel the context to give up instead. It is in the context and not in the Batch, so that it applies
// to all batches of a statement, including those of catalog look-ups.
type BeforePauseKey struct{}
