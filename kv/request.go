package kv

import (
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
}

// requests is the only list of the properties of operations. A new kind needs a constant, an entry here, and its evaluation in
// txn/participant.
var requests = [opKindEnd]request{
	OpGet:           {"Get", ReadsRows, idempotent, LatchRead, DivideKey},
	OpScan:          {"Scan", ReadsRows, idempotent, LatchScan, DivideScan},
	OpPut:           {"Put", AddsRows, once, LatchWrite, DivideKey},
	OpDelete:        {"Delete", Writes, once, LatchWrite, DivideKey},
	OpDeleteRange:   {"DeleteRange", Writes, once, LatchWrite, DivideSpan},
	OpIncrement:     {"Increment", Writes, once, LatchWrite, DivideKey},
	OpCompareAndPut: {"CompareAndPut", Writes, once, LatchWrite, DivideKey},
	OpRefresh:       {"Refresh", VerifiesRows, idempotent, LatchRead, DivideSpan},
	OpVerifyLock:    {"VerifyLock", VerifiesRows, idempotent, LatchRead, DivideEarliest},
	OpEndTxn:        {"EndTxn", Writes, idempotentAbort, LatchOwnRecord, DivideEnd},
	OpHeartbeatTxn:  {"HeartbeatTxn", Writes, idempotent, LatchOwnRecord, DivideKey},
	OpPushTxn:       {"PushTxn", Writes, idempotent, LatchWriteRecord, DivideKey},
	OpQueryTxn:      {"QueryTxn", Unreplicated, idempotent, LatchReadRecord, DivideKey},
	OpQueryIntent:   {"QueryIntent", Unreplicated, idempotent, LatchRead, DivideKey},
	OpRecoverTxn:    {"RecoverTxn", Writes, idempotent, LatchWriteRecord, DivideKey},
	OpResolveIntent: {"ResolveIntent", Writes, idempotent, LatchWrite, DivideResumable},
	OpUnlock:        {"Unlock", Unreplicated, idempotent, LatchRead, DivideSpan},
	OpGC:            {"GC", Writes, idempotent, LatchOnDemand, DivideSpan},
	OpQueryOutcome:  {"QueryOutcome", Unreplicated, idempotent, LatchWriteRecord, DivideKey},
	OpCommitted:     {"Committed", Unreplicated, idempotent, LatchReadKey, DivideSpan},
	OpClear:         {"Clear", Writes, once, LatchWrite, DivideSpan},
	OpKeepLock:      {"KeepLock", Writes, once, LatchWrite, DivideKey},
	OpPutRows:       {"PutRows", AddsRows, once, LatchBackfill, DivideRows},
	OpClose:         {"Close", Unreplicated, idempotent, LatchRead, DivideNever},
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
	LatchOnDemand                        // none at first; the evaluation asks for those that it needs
)

// Division says how kv/dist sends an operation in a batch that spans ranges, and how it combines the results.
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
