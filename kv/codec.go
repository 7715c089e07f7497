package kv

import (
	"fmt"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This is the encoding of a Batch and of its reply. The encoding of integers and byte strings is described in codec_txn.go.
//
//	Batch, version 5:
//	+--------+---------+---------+------------+-----------+--------+-------------+-------------+
//	| ver u8 | flags u8| wait u8 | rangeID u64| readTS u64| now u64| observed u64| gateway u32 |
//	+--------+---------+---------+------------+-----------+--------+-------------+-------------+
//	| lockTimeout u64 | maxRows u64 | maxBytes u64 | [trace parent as bytes] | [TxnMeta as bytes] | op count u32 | ops ... |
//	+-----------------+-------------+--------------+-------------------------+--------------------+--------------+---------+
//	flags: bit 0 a transaction follows, bit 1 inconsistent, bit 2 the reply shall have the lock waits, bit 3 fresh,
//	bit 4 any replica, bit 5 a trace parent follows, bit 6 pinned, bit 7 early
//	wait: the policy, plus 3 for low priority
//	trace parent: the ID of the trace, 16 bytes, and that of the span, 8 bytes
//	after the ops: the number of parts u8, and the rangeID u64 and op count u32 of each
//
//	Op:
//	+---------+---------+------------+----------------------------------------+
//	| kind u8 | lock u8 | fields u32 | the fields whose bit is set, low first |
//	+---------+---------+------------+----------------------------------------+
//
//	Reply, version 3, success:
//	+--------+------+--------+-------------+-----------+--------------+------------------+----------+------------------+
//	| ver u8 | 0 u8 | now u64| observed u64| readTS u64| txnReadTS u64| txnWriteTS u64   | limit u64| op results ...   |
//	+--------+------+--------+-------------+-----------+--------------+------------------+----------+------------------+
//	(txnReadTS, txnWriteTS and limit are zero without a transaction. If the batch is traced, the number of its lock
//	waits, u64, precedes the results. They are followed by a u8 for each part, which is 1 if it was refused.)
//
//	Op result: fields u32, then the fields whose bit is set, low first.
//
//	Reply, version 1, error:
//	+--------+------+--------+-------------------------+
//	| ver u8 | 1 u8 | now u64| error, see codec_err.go |
//	+--------+------+--------+-------------------------+
//
// A receiver rejects messages with an unknown version or bit. So a new field needs a new version, and may be sent only to nodes
// that have announced this version.
const (
	batchVersion = 5
	replyVersion = 3

	batchHasTxn       = 1 << 0
	batchInconsistent = 1 << 1
	batchTraced       = 1 << 2
	batchFresh        = 1 << 3
	batchAnyReplica   = 1 << 4
	batchHasParent    = 1 << 5
	batchPinned       = 1 << 6
	batchEarly        = 1 << 7

	waitLow = uint8(WaitSkipLocked) + 1
)

// These constants are the bits of a mask that says which fields an encoded Op contains. The first bits stand for boolean fields, which need
// no further bytes.
const (
	opReverse = 1 << iota
	opCommit  // stands for Op.NoWrite in a read and for Op.Blind in a write
	opKey
	opEndKey
	opValue
	opExpected
	opDelta
	opMaxRows
	opMaxBytes
	opTS
	opRefreshFrom
	opSeq
	opUnlockFrom
	opFilter
	opEnd
	opTxnStatus
	opPushTxn
	opPushKind
	opGC
	opPushedTS
	opUntil
	opAhead
	opIfAbsent // a flag
	opHistory  // a flag
	opChanges  // a flag
	opKeyList
	opLineage
	opUnderLockUpdate // a flag
	opFieldsKnown     = 1<<iota - 1
)

// These bits say which fields of an operation's result are present.
const (
	resFound = 1 << iota
	resValue
	resResult
	resTS
	resPushedTS
	resRows
	resResume
	resTxnStatus
	resRecord
	resUntil
	resWithheld    // only if an OpGet has MaxBytes
	resFieldsKnown = 1<<iota - 1
)

// Codec encodes and decodes batches and replies. Its function fields handle the row filters and errors of higher layers, whose types
// package kv does not know. If a field is nil, messages that need it are refused. A Codec is immutable and safe for concurrent use.
type Codec struct {
	// DecodeFilter decodes a RowFilter from the bytes of its Encode.
	DecodeFilter func(src []byte) (RowFilter, error)
	// EncodeError and DecodeError handle errors of higher layers, which a RowFilter can return at the leaseholder. EncodeError
	// appends the encoded error to dst. ok is false if it does not know err.
	EncodeError func(dst []byte, err error) (out []byte, ok bool)
	DecodeError func(src []byte) (error, error)
}

// AppendBatch appends the encoded arguments of b to dst.
func (c Codec) AppendBatch(dst []byte, b *Batch) []byte {
	var flags uint8
	if b.Txn != nil {
		flags |= batchHasTxn
	}
	if b.Inconsistent {
		flags |= batchInconsistent
	}
	if b.Trace != nil {
		flags |= batchTraced
	}
	if b.Early {
		flags |= batchEarly
	}
	if b.Fresh {
		flags |= batchFresh
	}
	if b.AnyReplica {
		flags |= batchAnyReplica
	}
	if b.TraceParent != nil {
		flags |= batchHasParent
	}
	if b.PinnedFor != 0 {
		flags |= batchPinned
	}
	wait := uint8(b.Wait)
	if b.Low {
		wait += waitLow
	}
	dst = append(dst, batchVersion, flags, wait)
	dst = appendU64(dst, uint64(b.RangeID))
	dst = appendU64(dst, uint64(b.ReadTS))
	dst = appendU64(dst, uint64(b.Now))
	dst = appendU64(dst, uint64(b.Observed))
	dst = appendU32(dst, uint32(b.GatewayNode))
	dst = appendU64(dst, uint64(b.LockTimeoutMicros))
	dst = appendU64(dst, uint64(b.MaxRows))
	dst = appendU64(dst, uint64(b.MaxBytes))
	if b.PinnedFor != 0 {
		dst = appendU64(dst, uint64(b.PinnedFor))
	}
	if p := b.TraceParent; p != nil {
		dst = appendBytes(dst, append(p.Trace[:], p.Span[:]...))
	}
	if b.Txn != nil {
		dst = appendNested(dst, b.Txn.Encode)
	}
	dst = appendU32(dst, uint32(len(b.Ops)))
	for i := range b.Ops {
		dst = appendOp(dst, &b.Ops[i])
	}
	return appendRangeParts(dst, b.Ranges)
}

// DecodeBatch decodes src into b. Byte slices in b refer to src. It reuses the memory of b.Ops and of the Rows in it. Each OpScan
// gets empty Rows.
func (c Codec) DecodeBatch(src []byte, b *Batch) error {
	r := WireReader{b: src}
	r.Version(batchVersion, "batch")
	flags, wait := r.U8(), r.Enum(2*waitLow-1, "wait policy")
	b.Header = Header{
		Inconsistent:      flags&batchInconsistent != 0,
		Fresh:             flags&batchFresh != 0,
		Early:             flags&batchEarly != 0,
		AnyReplica:        flags&batchAnyReplica != 0,
		Wait:              WaitPolicy(wait % waitLow),
		Low:               wait >= waitLow,
		RangeID:           keys.RangeID(r.U64()),
		ReadTS:            r.TS(),
		Now:               r.TS(),
		Observed:          r.TS(),
		GatewayNode:       keys.NodeID(r.U32()),
		LockTimeoutMicros: r.I64(),
		MaxRows:           r.I64(),
		MaxBytes:          r.I64(),
	}
	if flags&batchPinned != 0 {
		b.PinnedFor = r.TS()
	}
	if flags&batchTraced != 0 {
		b.Trace = new(Trace)
	}
	if flags&batchHasParent != 0 {
		b.TraceParent = r.traceParent()
	}
	if flags&batchHasTxn != 0 {
		if meta := r.Bytes(); r.err == nil {
			b.Txn = new(TxnMeta)
			if err := b.Txn.Decode(meta); err != nil {
				return err
			}
		}
	}
	n := r.Count(6)
	if cap(b.Ops) < n {
		b.Ops = append(b.Ops[:cap(b.Ops)], make([]Op, n-cap(b.Ops))...)
	}
	b.Ops = b.Ops[:n]
	for i := range b.Ops {
		if err := c.decodeOp(&r, &b.Ops[i]); err != nil {
			return err
		}
		if r.err != nil {
			return r.err
		}
	}
	b.Ranges = r.rangeParts(n)
	return r.Done()
}

func (r *WireReader) traceParent() *TraceParent {
	p, ids := &TraceParent{Sampled: true}, r.Bytes()
	if len(ids) != len(p.Trace)+len(p.Span) {
		r.fail("invalid trace parent")
		return nil
	}
	copy(p.Span[:], ids[copy(p.Trace[:], ids):])
	return p
}

func appendOp(dst []byte, o *Op) []byte {
	dst = append(dst, uint8(o.Kind), uint8(o.Lock))
	at := len(dst)
	dst = appendU32(dst, 0)
	var f uint32
	if o.Reverse {
		f |= opReverse
	}
	if o.Commit || o.NoWrite || o.Blind {
		f |= opCommit
	}
	if o.IfAbsent {
		f |= opIfAbsent
	}
	if o.Lineage.UnderLockUpdate {
		f |= opUnderLockUpdate
	}
	if l := o.Lineage; l.HasWrites() {
		f |= opLineage
		dst = appendBool(appendU32(appendU32(dst, l.Replaced), l.Amended), l.Amendment)
	}
	f |= scanModes[o.Mode].bit
	if o.Key != nil {
		f |= opKey
		dst = appendBytes(dst, o.Key)
	}
	if o.EndKey != nil {
		f |= opEndKey
		dst = appendBytes(dst, o.EndKey)
	}
	// Do not send the Value of an OpGet. It is not an argument there, so it can only be a leftover result from an earlier use of the Op.
	if o.Value != nil && o.Kind != OpGet {
		f |= opValue
		dst = appendBytes(dst, o.Value)
	}
	if o.Expected != nil {
		f |= opExpected
		dst = appendBytes(dst, o.Expected)
	}
	if o.Delta != 0 {
		f |= opDelta
		dst = appendU64(dst, uint64(o.Delta))
	}
	if o.MaxRows != 0 {
		f |= opMaxRows
		dst = appendU64(dst, uint64(o.MaxRows))
	}
	if o.MaxBytes != 0 {
		f |= opMaxBytes
		dst = appendU64(dst, uint64(o.MaxBytes))
	}
	if o.TS != 0 && o.Kind != OpGet {
		f |= opTS
		dst = appendU64(dst, uint64(o.TS))
	}
	if o.RefreshFrom != 0 {
		f |= opRefreshFrom
		dst = appendU64(dst, uint64(o.RefreshFrom))
	}
	if o.Seq != 0 {
		f |= opSeq
		dst = appendU32(dst, o.Seq)
	}
	if o.UnlockFrom != 0 {
		f |= opUnlockFrom
		dst = appendU32(dst, o.UnlockFrom)
	}
	if o.Filter != nil {
		f |= opFilter
		dst = appendNested(dst, o.Filter.Encode)
	}
	if o.End != nil {
		f |= opEnd
		dst = appendEndTxn(dst, o.End)
	}
	if o.TxnStatus != 0 {
		f |= opTxnStatus
		dst = append(dst, uint8(o.TxnStatus))
	}
	if o.PushTxn != nil {
		f |= opPushTxn
		dst = appendNested(dst, o.PushTxn.Encode)
	}
	if o.PushKind != 0 {
		f |= opPushKind
		dst = append(dst, uint8(o.PushKind))
	}
	if o.GC != nil {
		f |= opGC
		dst = appendU64(dst, uint64(o.GC.Threshold))
		dst = appendU32(dst, uint32(len(o.GC.Keys)))
		for _, k := range o.GC.Keys {
			dst = appendU64(appendU64(appendBytes(dst, k.Key), uint64(k.TS)), uint64(k.Above))
		}
		dst = o.GC.Pins.append(dst)
	}
	if o.PushedTS != 0 {
		f |= opPushedTS
		dst = appendU64(dst, uint64(o.PushedTS))
	}
	if o.Until != 0 && o.Kind != OpGet && o.Kind != OpScan {
		f |= opUntil
		dst = appendU64(dst, uint64(o.Until))
	}
	if o.Ahead != 0 {
		f |= opAhead
		dst = appendU64(dst, uint64(o.Ahead))
	}
	if o.Mode == ScanKeys {
		dst = appendKeyList(dst, o.KeysInSpan())
	}
	putU32(dst[at:], f)
	return dst
}

func putU32(b []byte, v uint32) {
	b[0], b[1], b[2], b[3] = byte(v), byte(v>>8), byte(v>>16), byte(v>>24)
}

func (c Codec) decodeOp(r *WireReader, o *Op) error {
	rows := o.Rows
	*o = Op{
		Kind: OpKind(r.Enum(uint8(opKindEnd-1), "operation")),
		Lock: LockStrength(r.Enum(uint8(LockUpdate), "lock strength")),
	}
	if o.Kind == OpInvalid {
		r.fail("operation 0")
	}
	if o.Kind == OpScan {
		if rows == nil {
			rows = new(Rows)
		}
		rows.Reset()
		o.Rows = rows
	}
	f := r.U32()
	if f&^uint32(opFieldsKnown) != 0 {
		r.fail("unknown operation field")
	}
	has := func(bit uint32) bool { return f&bit != 0 && r.err == nil }
	o.Reverse, o.Commit, o.IfAbsent = has(opReverse), has(opCommit), has(opIfAbsent)
	if has(opLineage) {
		o.Lineage = Lineage{Replaced: r.U32(), Amended: r.U32(), Amendment: r.bool()}
	}
	o.Lineage.UnderLockUpdate = has(opUnderLockUpdate)
	switch o.Kind {
	case OpGet, OpScan, OpRefresh:
		o.NoWrite, o.Commit = o.Commit, false
	case OpPut, OpDelete:
		o.Blind, o.Commit = o.Commit, false
	}
	for m := range scanModes {
		if !has(scanModes[m].bit) {
			continue
		}
		if o.Mode != ScanRows {
			r.fail("several scan modes")
		}
		o.Mode = ScanMode(m)
	}
	if has(opKey) {
		o.Key = r.Bytes()
	}
	if has(opEndKey) {
		o.EndKey = r.Bytes()
	}
	if has(opValue) {
		o.Value = r.Bytes()
	}
	if has(opExpected) {
		o.Expected = r.Bytes()
	}
	if has(opDelta) {
		o.Delta = r.I64()
	}
	if has(opMaxRows) {
		o.MaxRows = r.I64()
	}
	if has(opMaxBytes) {
		o.MaxBytes = r.I64()
	}
	if has(opTS) {
		o.TS = r.TS()
	}
	if has(opRefreshFrom) {
		o.RefreshFrom = r.TS()
	}
	if has(opSeq) {
		o.Seq = r.U32()
	}
	if has(opUnlockFrom) {
		o.UnlockFrom = r.U32()
	}
	if has(opFilter) {
		enc := r.Bytes()
		if r.err != nil {
			return r.err
		}
		if c.DecodeFilter == nil {
			return fmt.Errorf("%w: no decoder for row filters", ErrCorrupt)
		}
		var err error
		if o.Filter, err = c.DecodeFilter(enc); err != nil {
			return fmt.Errorf("decode row filter: %w", err)
		}
	}
	if has(opEnd) {
		o.End = r.endTxn()
	}
	if has(opTxnStatus) {
		o.TxnStatus = TxnStatus(r.Enum(uint8(TxnUnknown), "transaction status"))
	}
	if has(opPushTxn) {
		meta := r.Bytes()
		if r.err != nil {
			return r.err
		}
		o.PushTxn = new(TxnMeta)
		if err := o.PushTxn.Decode(meta); err != nil {
			return err
		}
	}
	if has(opPushKind) {
		o.PushKind = PushKind(r.Enum(uint8(PushPrepared), "kind of push"))
	}
	if has(opGC) {
		o.GC = &GCRequest{Threshold: r.TS()}
		if n := r.Count(20); n > 0 {
			o.GC.Keys = make([]GCKey, n)
			for i := range o.GC.Keys {
				o.GC.Keys[i] = GCKey{Key: r.Bytes(), TS: r.TS(), Above: r.TS()}
			}
		}
		o.GC.Pins = r.pins()
	}
	if has(opPushedTS) {
		o.PushedTS = r.TS()
	}
	if has(opUntil) {
		o.Until = r.TS()
	}
	if has(opAhead) {
		o.Ahead = r.I64()
	}
	if has(opKeyList) {
		o.KeyList = r.keyList()
	}
	return r.err
}

func appendEndTxn(dst []byte, e *EndTxn) []byte {
	dst = appendBool(dst, e.Commit)
	dst = appendBool(appendBool(dst, e.OnePhase), e.Joint)
	dst = appendBool(dst, e.ReadsComplete)
	dst = appendSpans(dst, e.Reads)
	dst = appendU32(dst, uint32(len(e.Locks)))
	for _, l := range e.Locks {
		dst = append(appendBytes(dst, l.Key), uint8(l.Strength))
		dst = appendU64(appendU32(appendU64(dst, uint64(l.ReadTS)), l.Seq), uint64(l.Until))
	}
	dst = appendSpans(dst, e.Intents)
	dst = appendInFlight(dst, e.InFlight)
	dst = appendOptBytes(dst, e.Memo)
	dst = appendBool(appendBool(appendU64(dst, uint64(e.SentAt)), e.Prepare), e.NeedsRecord)
	return appendU64(dst, uint64(e.Deadline))
}

func (r *WireReader) endTxn() *EndTxn {
	e := &EndTxn{Commit: r.bool(), OnePhase: r.bool(), Joint: r.bool(), ReadsComplete: r.bool(), Reads: r.spans()}
	if n := r.Count(25); n > 0 {
		e.Locks = make([]LockedKey, n)
		for i := range e.Locks {
			e.Locks[i] = LockedKey{
				Key:      r.Bytes(),
				Strength: LockStrength(r.Enum(uint8(LockUpdate), "lock strength")),
				ReadTS:   r.TS(),
				Seq:      r.U32(),
				Until:    r.TS(),
			}
		}
	}
	e.Intents = r.spans()
	e.InFlight = r.inFlight()
	e.Memo = r.optBytes()
	e.SentAt = r.TS()
	e.Prepare, e.NeedsRecord = r.bool(), r.bool()
	e.Deadline = r.TS()
	return e
}

// AppendReply appends the encoded results of b to dst. If err is not nil, it appends the encoded error instead.
func (c Codec) AppendReply(dst []byte, b *Batch, err error) []byte {
	if err != nil {
		dst = append(dst, replyVersion, 1)
		dst = appendU64(dst, uint64(b.Now))
		return c.appendError(dst, err, 0)
	}
	dst = append(dst, replyVersion, 0)
	dst = appendU64(dst, uint64(b.Now))
	dst = appendU64(dst, uint64(b.Observed))
	dst = appendU64(dst, uint64(b.ReadTS))
	var readTS, writeTS, limit hlc.Timestamp
	if b.Txn != nil {
		readTS, writeTS, limit = b.Txn.ReadTS, b.Txn.WriteTS, b.Txn.UncertaintyLimit
	}
	dst = appendU64(dst, uint64(readTS))
	dst = appendU64(dst, uint64(writeTS))
	dst = appendU64(dst, uint64(limit))
	if b.Trace != nil {
		dst = appendU64(dst, uint64(b.Trace.Counts().LockWaits))
	}
	for i := range b.Ops {
		dst = appendOpResult(dst, &b.Ops[i])
	}
	for _, p := range b.Ranges {
		dst = appendBool(dst, p.Refused)
	}
	return dst
}

func appendOpResult(dst []byte, o *Op) []byte {
	at := len(dst)
	dst = appendU32(dst, 0)
	var f uint32
	if o.Found {
		f |= resFound
	}
	if (o.Kind == OpGet || o.Kind == OpReadLease) && o.Value != nil {
		f |= resValue
		dst = appendBytes(dst, o.Value)
	}
	if o.Result != 0 {
		f |= resResult
		dst = appendU64(dst, uint64(o.Result))
	}
	if o.TS != 0 {
		f |= resTS
		dst = appendU64(dst, uint64(o.TS))
	}
	if o.PushedTS != 0 {
		f |= resPushedTS
		dst = appendU64(dst, uint64(o.PushedTS))
	}
	if o.Rows != nil && o.Rows.Count > 0 {
		f |= resRows
		dst = appendU32(dst, uint32(o.Rows.Count))
		dst = appendBytes(dst, o.Rows.Buf)
	}
	if o.Resume != nil {
		f |= resResume
		dst = appendBytes(dst, o.Resume)
	}
	if o.TxnStatus != 0 {
		f |= resTxnStatus
		dst = append(dst, uint8(o.TxnStatus))
	}
	if o.Record != nil {
		f |= resRecord
		dst = appendNested(dst, o.Record.Encode)
	}
	if o.Until != 0 && (o.Kind == OpGet || o.Kind == OpScan) {
		f |= resUntil
		dst = appendU64(dst, uint64(o.Until))
	}
	if o.Withheld != 0 {
		f |= resWithheld
		dst = appendU32(dst, o.Withheld)
	}
	putU32(dst[at:], f)
	return dst
}

// DecodeReply decodes the reply src into b, the batch that was sent. It appends scanned rows to the caller's buffers (Op.Rows). All other
// decoded byte slices alias src. The first return value is the error that the other node has reported. The second is not nil if src is
// malformed.
func (c Codec) DecodeReply(src []byte, b *Batch) (result error, err error) {
	r := WireReader{b: src}
	r.Version(replyVersion, "reply")
	failed := r.bool()
	now := r.TS()
	if r.err != nil {
		return nil, r.err
	}
	b.Now = now
	if failed {
		result = c.readError(&r, 0)
		return result, r.Done()
	}
	b.Observed = r.TS()
	b.ReadTS = r.TS()
	readTS, writeTS, limit := r.TS(), r.TS(), r.TS()
	if b.Txn != nil && r.err == nil {
		b.Txn.ReadTS, b.Txn.WriteTS, b.Txn.UncertaintyLimit = readTS, writeTS, limit
	}
	if b.Trace != nil {
		b.Trace.Waited(r.I64())
	}
	for i := range b.Ops {
		if err := r.opResult(&b.Ops[i]); err != nil {
			return nil, err
		}
	}
	for i := range b.Ranges {
		b.Ranges[i].Refused = r.bool()
	}
	return nil, r.Done()
}

func (r *WireReader) opResult(o *Op) error {
	f := r.U32()
	if f&^uint32(resFieldsKnown) != 0 {
		r.fail("unknown result field")
	}
	has := func(bit uint32) bool { return f&bit != 0 && r.err == nil }
	o.Found = has(resFound)
	if o.Kind == OpGet {
		o.Value = nil
	}
	if has(resValue) {
		o.Value = r.Bytes()
	}
	o.Result = 0
	if has(resResult) {
		o.Result = r.I64()
	}
	o.TS = 0
	if has(resTS) {
		o.TS = r.TS()
	}
	o.PushedTS = 0
	if has(resPushedTS) {
		o.PushedTS = r.TS()
	}
	if has(resRows) {
		count, buf := r.U32(), r.Bytes()
		if r.err == nil {
			if err := checkRows(buf, int(count)); err != nil {
				return err
			}
			if o.Rows == nil {
				o.Rows = new(Rows)
			}
			o.Rows.Buf = append(o.Rows.Buf, buf...)
			o.Rows.Count += int(count)
		}
	}
	o.Resume = nil
	if has(resResume) {
		o.Resume = r.Bytes()
	}
	o.TxnStatus = 0
	if has(resTxnStatus) {
		o.TxnStatus = TxnStatus(r.Enum(uint8(TxnUnknown), "transaction status"))
	}
	o.Record = nil
	if has(resRecord) {
		enc := r.Bytes()
		if r.err != nil {
			return r.err
		}
		o.Record = new(TxnRecord)
		if err := o.Record.Decode(enc); err != nil {
			return err
		}
	}
	if o.Kind == OpGet || o.Kind == OpScan {
		o.Until = 0
	}
	if has(resUntil) {
		o.Until = r.TS()
	}
	o.Withheld = 0
	if has(resWithheld) {
		o.Withheld = r.U32()
	}
	return r.err
}

// checkRows verifies that buf consists of exactly count packed rows, so that later iterations cannot fail.
func checkRows(buf []byte, count int) error {
	rows, pos := Rows{Buf: buf, Count: count}, 0
	for range count {
		_, _, _, next, ok := rows.Next(pos)
		if !ok {
			return fmt.Errorf("%w: rows are truncated", ErrCorrupt)
		}
		pos = next
	}
	if pos != len(buf) {
		return fmt.Errorf("%w: %d bytes after the last row", ErrCorrupt, len(buf)-pos)
	}
	return nil
}
