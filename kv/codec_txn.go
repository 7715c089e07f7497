package kv

import (
	"fmt"

	"github.com/spanlite/spanlite/kv/keys"
)

// These are the encodings of transaction metadata, transaction records and range descriptors. They are sent over the network and
// stored on disk, in intents, records and rows of the range directory.
//
//	integer     little-endian, of the given width
//	bytes       u32 length, bytes
//	opt bytes   u8 0 for nil, or u8 1 and bytes
//	list        u32 count, elements
//
//	TxnMeta, version 3:
//	+--------+--------+----------+-----------+------------+-------------+---------------------+
//	| ver u8 | id 16B | epoch u32| readTS u64| writeTS u64| startTS u64 | uncertaintyLimit u64|
//	+--------+--------+--+-------+---------+-+-------+----+-------------+---------------------+
//	| gateway u32 | seq u32| isolation u8 | spilled u8 | anchor opt bytes | list of (from u32, to u32) |
//	+-------------+--------+--------------+------------+------------------+----------------------------+
//	| list of (id 16B) |
//	+------------------+
//
//	TxnRecord, version 3 (version 1 ends before the reads, and version 2 before the memo):
//	+--------+-----------+-------------------+---------------+--------------------------+-------------------------+
//	| ver u8 | status u8 | lastHeartbeat u64 | TxnMeta bytes | list of span (bytes, opt)| list of (bytes, seq u32)|
//	+--------+-----------+-------------------+---------------+--------------------------+-------------------------+
//	| list of span (bytes, opt)| memo opt bytes |
//	+--------------------------+----------------+
//
//	RangeDescriptor, version 1:
//	+--------+------------+----------------+-------------------+-------------+-----------+
//	| ver u8 | rangeID u64| generation u64 | nextReplicaID u32 | start bytes | end bytes |
//	+--------+------------+----------------+-------------------+-------------+-----------+
//	| list of (node u32, store u32, replica u32, role u8) |
//	+-----------------------------------------------------+
const (
	txnMetaVersion    = 3
	txnRecordVersion  = 3
	descriptorVersion = 1
)

// Encode appends the encoded metadata to dst.
func (t *TxnMeta) Encode(dst []byte) []byte {
	dst = append(dst, txnMetaVersion)
	dst = append(dst, t.ID[:]...)
	dst = appendU32(dst, t.Epoch)
	dst = appendU64(dst, uint64(t.ReadTS))
	dst = appendU64(dst, uint64(t.WriteTS))
	dst = appendU64(dst, uint64(t.StartTS))
	dst = appendU64(dst, uint64(t.UncertaintyLimit))
	dst = appendU32(dst, uint32(t.GatewayNode))
	dst = appendU32(dst, t.Seq)
	dst = appendBool(append(dst, uint8(t.Isolation)), t.Spilled)
	dst = appendOptBytes(dst, t.Anchor)
	dst = appendU32(dst, uint32(len(t.IgnoredSeqs)))
	for _, s := range t.IgnoredSeqs {
		dst = appendU32(appendU32(dst, s.From), s.To)
	}
	dst = appendU32(dst, uint32(len(t.Siblings)))
	for i := range t.Siblings {
		dst = append(dst, t.Siblings[i][:]...)
	}
	return dst
}

// Decode decodes src into t. src must contain exactly one encoded TxnMeta. Byte slices in t refer to src.
func (t *TxnMeta) Decode(src []byte) error {
	r := WireReader{b: src}
	r.txnMeta(t)
	return r.Done()
}

func (r *WireReader) txnMeta(t *TxnMeta) {
	r.Version(txnMetaVersion, "transaction metadata")
	*t = TxnMeta{}
	if len(r.b) < len(t.ID) {
		r.fail("truncated")
		return
	}
	copy(t.ID[:], r.b)
	r.b = r.b[len(t.ID):]
	t.Epoch = r.U32()
	t.ReadTS, t.WriteTS, t.StartTS, t.UncertaintyLimit = r.TS(), r.TS(), r.TS(), r.TS()
	t.GatewayNode = keys.NodeID(r.U32())
	t.Seq = r.U32()
	t.Isolation = Isolation(r.Enum(uint8(Serializable), "isolation level"))
	t.Spilled = r.bool()
	t.Anchor = r.optBytes()
	if n := r.Count(8); n > 0 {
		t.IgnoredSeqs = make([]SeqRange, n)
		for i := range t.IgnoredSeqs {
			t.IgnoredSeqs[i] = SeqRange{From: r.U32(), To: r.U32()}
		}
	}
	if n := r.Count(len(t.ID)); n > 0 {
		t.Siblings = make([]TxnID, n)
		for i := range t.Siblings {
			r.b = r.b[copy(t.Siblings[i][:], r.b):]
		}
	}
}

// Encode appends the encoded record to dst.
func (t *TxnRecord) Encode(dst []byte) []byte {
	dst = append(dst, txnRecordVersion, uint8(t.Status))
	dst = appendU64(dst, uint64(t.LastHeartbeat))
	dst = appendNested(dst, t.Txn.Encode)
	dst = appendSpans(dst, t.Intents)
	return appendOptBytes(appendSpans(appendInFlight(dst, t.InFlight), t.Reads), t.Memo)
}

// Decode decodes src into t. src must contain exactly one encoded TxnRecord. Byte slices in t refer to src.
func (t *TxnRecord) Decode(src []byte) error {
	r := WireReader{b: src}
	version := r.U8()
	if r.err == nil && (version == 0 || version > txnRecordVersion) {
		r.fail(fmt.Sprintf("transaction record of unknown version %d", version))
	}
	*t = TxnRecord{}
	t.Status = TxnStatus(r.Enum(uint8(TxnUnknown), "transaction status"))
	t.LastHeartbeat = r.TS()
	if meta := r.Bytes(); r.err == nil {
		if err := t.Txn.Decode(meta); err != nil {
			return err
		}
	}
	t.Intents = r.spans()
	t.InFlight = r.inFlight()
	switch {
	case version > 1:
		t.Reads = r.spans()
	case t.Status == TxnPrepared:
		t.Reads = []keys.Span{{Start: keys.SystemMin, End: keys.KeyMax}} // unknown, so assume everything
	}
	if version > 2 {
		t.Memo = r.optBytes()
	}
	return r.Done()
}

// Encode appends the encoded descriptor to dst.
func (d *RangeDescriptor) Encode(dst []byte) []byte {
	dst = append(dst, descriptorVersion)
	dst = appendU64(dst, uint64(d.RangeID))
	dst = appendU64(dst, d.Generation)
	dst = appendU32(dst, uint32(d.NextReplicaID))
	dst = appendBytes(dst, d.Start)
	dst = appendBytes(dst, d.End)
	dst = appendU32(dst, uint32(len(d.Replicas)))
	for _, r := range d.Replicas {
		dst = appendReplica(dst, r)
	}
	return dst
}

// Decode decodes src into d. src must contain exactly one encoded RangeDescriptor. Byte slices in d refer to src.
func (d *RangeDescriptor) Decode(src []byte) error {
	r := WireReader{b: src}
	r.Version(descriptorVersion, "range descriptor")
	*d = RangeDescriptor{}
	d.RangeID = keys.RangeID(r.U64())
	d.Generation = r.U64()
	d.NextReplicaID = keys.ReplicaID(r.U32())
	d.Start, d.End = r.Bytes(), r.Bytes()
	if n := r.Count(13); n > 0 {
		d.Replicas = make([]ReplicaDescriptor, n)
		for i := range d.Replicas {
			d.Replicas[i] = r.replica()
		}
	}
	return r.Done()
}

func appendReplica(dst []byte, r ReplicaDescriptor) []byte {
	dst = appendU32(appendU32(dst, uint32(r.Node)), uint32(r.Store))
	return append(appendU32(dst, uint32(r.Replica)), uint8(r.Role))
}

func (r *WireReader) replica() ReplicaDescriptor {
	return ReplicaDescriptor{
		Node:    keys.NodeID(r.U32()),
		Store:   keys.StoreID(r.U32()),
		Replica: keys.ReplicaID(r.U32()),
		Role:    ReplicaRole(r.Enum(uint8(VoterOutgoing), "replica role")),
	}
}

func appendInFlight(dst []byte, w []InFlightWrite) []byte {
	dst = appendU32(dst, uint32(len(w)))
	for _, f := range w {
		dst = appendU32(appendBytes(dst, f.Key), f.Seq)
	}
	return dst
}

func (r *WireReader) inFlight() []InFlightWrite {
	n := r.Count(8)
	if n == 0 {
		return nil
	}
	w := make([]InFlightWrite, n)
	for i := range w {
		w[i] = InFlightWrite{Key: r.Bytes(), Seq: r.U32()}
	}
	return w
}

// appendNested appends an encoding, preceded by its length.
func appendNested(dst []byte, encode func([]byte) []byte) []byte {
	at := len(dst)
	dst = encode(appendU32(dst, 0))
	n := uint32(len(dst) - at - 4)
	dst[at], dst[at+1], dst[at+2], dst[at+3] = byte(n), byte(n>>8), byte(n>>16), byte(n>>24)
	return dst
}
