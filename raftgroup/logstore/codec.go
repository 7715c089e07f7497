package logstore

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/longbytes"
)

// The versions of the file format.
const (
	// versionNumbered is the old format of the log. Segment files are recycled, so a file can still contain records from its previous use.
	// To tell them from the new records, each record (frame) contains the number of the segment for which it was written.
	versionNumbered = 1
	// versionRandom is the present format of the log. Segment files are recycled, so a file can still contain old data. Each new record
	// (frame) contains a random number from the file's header, and recovery accepts only records with this number. A user cannot guess it,
	// and so cannot store a value that would later pass for a valid record.
	versionRandom = 2
)

const (
	segmentHeaderSize = 32
	frameHeaderSize   = 32
	entryHeaderSize   = 32
	hardStateSize     = 24
	stateSize         = 8 + hardStateSize + 16 + 24
	appendHeaderSize  = hardStateSize
	frameAlign        = 8
)

var (
	segmentMagic = [8]byte{'S', 'P', 'A', 'N', 'L', 'O', 'G', '\n'}
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
)

type frameKind uint8

const (
	kindAppend frameKind = 1 + iota
	kindState
	kindRelocate
	kindRemove
	kindBlob
	kindSeal
	kindEnd // first invalid kind
)

const stateFlagReset = 1

// HardState is the state that Raft requires to be durable besides the entries.
type HardState struct {
	Term   uint64
	Vote   uint64
	Commit uint64
}

// Fortification is a follower's durable promise to the leader of a term, on which the leader's lease rests. The follower neither votes for
// another candidate nor campaigns while its store considers the leader's store alive. The field Epoch numbers this period of liveness
// (package storeliveness). The zero value means no promise.
type Fortification struct {
	Term   uint64
	Leader keys.ReplicaID
	Epoch  uint64
}

// State is the durable state of a group except its entries.
type State struct {
	Replica        keys.ReplicaID
	Hard           HardState
	TruncatedIndex uint64
	TruncatedTerm  uint64
	Fortified      Fortification
}

// CorruptionError describes damage that a crash cannot have caused.
type CorruptionError struct {
	File   string
	Offset int64
	Reason string
}

func (e *CorruptionError) Error() string {
	if e.Offset == 0 {
		return fmt.Sprintf("logstore: %s is corrupt: %s", e.File, e.Reason)
	}
	return fmt.Sprintf("logstore: %s is corrupt at offset %d: %s", e.File, e.Offset, e.Reason)
}

func align(n int64) int64 { return (n + frameAlign - 1) &^ (frameAlign - 1) }

// segmentHeader identifies a segment.
type segmentHeader struct {
	version uint32
	number  uint64
	// generation is a number that each record (frame) in the segment file repeats. It distinguishes these records from old ones that remain
	// in a recycled file.
	generation uint64
}

// numberedHeader returns the header of a segment file in the old format (versionNumbered). In that format, records are told apart from the
// old contents of a recycled file by the segment's number, and not by a random one.
func numberedHeader(number uint64) segmentHeader {
	return segmentHeader{version: versionNumbered, number: number, generation: uint64(uint32(number))}
}

// randomHeader returns the header for a new segment file (format versionRandom). The header has a random number, the generation, which
// tells the new records from the old contents of a recycled file.
func randomHeader(number uint64) segmentHeader {
	var b [8]byte
	rand.Read(b[:])
	return segmentHeader{version: versionRandom, number: number, generation: binary.LittleEndian.Uint64(b[:])}
}

func (h segmentHeader) encode() []byte {
	b := make([]byte, segmentHeaderSize)
	copy(b, segmentMagic[:])
	binary.LittleEndian.PutUint32(b[8:], h.version)
	binary.LittleEndian.PutUint64(b[12:], h.number)
	if h.version != versionNumbered {
		binary.LittleEndian.PutUint64(b[20:], h.generation)
	}
	binary.LittleEndian.PutUint32(b[28:], crc32.Checksum(b[:28], castagnoli))
	return b
}

// decodeSegmentHeader decodes the header of a file. ok is false if b has no valid header. An unknown version is an error, because
// such a file must not be overwritten.
func decodeSegmentHeader(b []byte) (h segmentHeader, ok bool, err error) {
	if len(b) < segmentHeaderSize || [8]byte(b[:8]) != segmentMagic ||
		binary.LittleEndian.Uint32(b[28:]) != crc32.Checksum(b[:28], castagnoli) {
		return h, false, nil
	}
	switch version, number := binary.LittleEndian.Uint32(b[8:]), binary.LittleEndian.Uint64(b[12:]); version {
	case versionNumbered:
		return numberedHeader(number), true, nil
	case versionRandom:
		return segmentHeader{version: version, number: number, generation: binary.LittleEndian.Uint64(b[20:])}, true, nil
	default:
		return h, false, fmt.Errorf("logstore: format version %d, this release reads up to %d", version, versionRandom)
	}
}

// frame is a decoded frame header with its payload.
type frame struct {
	kind    frameKind
	group   uint64
	synced  uint32
	payload []byte
}

// finishFrame completes a record of the log. The slice b contains room for the header, followed by the payload. finishFrame fills in the
// header with its checksum, and pads the record to a multiple of frameAlign.
func finishFrame(b []byte, kind frameKind, group, generation uint64, synced uint32) []byte {
	n := len(b) - frameHeaderSize
	binary.LittleEndian.PutUint32(b[4:], uint32(n))
	binary.LittleEndian.PutUint32(b[8:], uint32(generation))
	b[12] = byte(kind)
	binary.LittleEndian.PutUint64(b[16:], group)
	binary.LittleEndian.PutUint32(b[24:], synced)
	binary.LittleEndian.PutUint32(b[28:], uint32(generation>>32))
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	for len(b)%frameAlign != 0 {
		b = append(b, 0)
	}
	return b
}

// generationAt returns the generation of the frame header at the start of b.
func generationAt(b []byte) uint64 {
	return uint64(binary.LittleEndian.Uint32(b[8:])) | uint64(binary.LittleEndian.Uint32(b[28:]))<<32
}

// decodeFrame decodes the log record (frame) at the start of b, and returns its padded size. The result ok is false if b does not begin
// with a valid record. A valid record must carry the given generation number. Records with another number are left over from an earlier use
// of the file.
func decodeFrame(b []byte, generation uint64) (f frame, size int64, ok bool) {
	if len(b) < frameHeaderSize {
		return f, 0, false
	}
	// Reject a record of kind 0, which the log never writes. In a recycled file, an old Raft entry could otherwise pass for a valid record,
	// because both begin with a checksum and a length. At the offset of a record's kind, a Raft entry has a high byte of its term, which is
	// 0. So this test rejects such an entry.
	if b[12] == 0 {
		return f, 0, false
	}
	// Check the three bytes after the kind, which must be zero. This cheap test rejects most random bytes before the checksum is computed.
	//
	// This test keeps recovery fast. Recovery looks for a record at every offset of a file's unused tail, and in an encrypted file this
	// tail reads as random bytes. Without the test, about one offset in a hundred would have a plausible length, and would cost a checksum
	// over megabytes.
	if b[13]|b[14]|b[15] != 0 {
		return f, 0, false
	}
	n := int64(binary.LittleEndian.Uint32(b[4:]))
	if generationAt(b) != generation || n > int64(len(b)-frameHeaderSize) {
		return f, 0, false
	}
	if binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:frameHeaderSize+n], castagnoli) {
		return f, 0, false
	}
	f = frame{
		kind:    frameKind(b[12]),
		group:   binary.LittleEndian.Uint64(b[16:]),
		synced:  binary.LittleEndian.Uint32(b[24:]),
		payload: b[frameHeaderSize : frameHeaderSize+n],
	}
	return f, align(frameHeaderSize + n), true
}

func appendHardState(dst []byte, hs HardState) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, hs.Term)
	dst = binary.LittleEndian.AppendUint64(dst, hs.Vote)
	return binary.LittleEndian.AppendUint64(dst, hs.Commit)
}

func decodeHardState(b []byte) HardState {
	return HardState{
		Term:   binary.LittleEndian.Uint64(b),
		Vote:   binary.LittleEndian.Uint64(b[8:]),
		Commit: binary.LittleEndian.Uint64(b[16:]),
	}
}

func appendState(dst []byte, s State, reset bool) []byte {
	var flags uint32
	if reset {
		flags = stateFlagReset
	}
	dst = binary.LittleEndian.AppendUint32(dst, flags)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(s.Replica))
	dst = appendHardState(dst, s.Hard)
	dst = binary.LittleEndian.AppendUint64(dst, s.TruncatedIndex)
	dst = binary.LittleEndian.AppendUint64(dst, s.TruncatedTerm)
	dst = binary.LittleEndian.AppendUint64(dst, s.Fortified.Term)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(s.Fortified.Leader))
	dst = binary.LittleEndian.AppendUint32(dst, 0)
	return binary.LittleEndian.AppendUint64(dst, s.Fortified.Epoch)
}

func decodeState(b []byte) (s State, reset bool, err error) {
	if len(b) != stateSize {
		return s, false, fmt.Errorf("state of %d bytes, want %d", len(b), stateSize)
	}
	reset = binary.LittleEndian.Uint32(b)&stateFlagReset != 0
	s.Replica = keys.ReplicaID(binary.LittleEndian.Uint32(b[4:]))
	s.Hard = decodeHardState(b[8:])
	b = b[8+hardStateSize:]
	s.TruncatedIndex = binary.LittleEndian.Uint64(b)
	s.TruncatedTerm = binary.LittleEndian.Uint64(b[8:])
	s.Fortified = Fortification{
		Term:   binary.LittleEndian.Uint64(b[16:]),
		Leader: keys.ReplicaID(binary.LittleEndian.Uint32(b[24:])),
		Epoch:  binary.LittleEndian.Uint64(b[32:]),
	}
	return s, reset, nil
}

func appendEntry(dst []byte, e *raftpb.Entry) []byte {
	at := len(dst)
	dst = binary.LittleEndian.AppendUint32(dst, 0)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(e.Data)))
	dst = binary.LittleEndian.AppendUint64(dst, e.GetTerm())
	dst = binary.LittleEndian.AppendUint64(dst, e.GetIndex())
	dst = append(dst, byte(e.GetType()), 0, 0, 0, 0, 0, 0, 0)
	dst = longbytes.Append(dst, e.Data)
	binary.LittleEndian.PutUint32(dst[at:], crc32.Checksum(dst[at+4:], castagnoli))
	return dst
}

// NewEntry returns an entry without data. The numbers of an entry are pointers, and NewEntry allocates them together with the entry.
func NewEntry(term, index uint64, typ raftpb.EntryType) *raftpb.Entry {
	e := &struct {
		raftpb.Entry
		term, index uint64
		typ         raftpb.EntryType
	}{term: term, index: index, typ: typ}
	e.Term, e.Index, e.Type = &e.term, &e.index, &e.typ
	return &e.Entry
}

// decodeEntry decodes the Raft entry at the start of b, and returns its size. The entry's Data points into b. decodeEntry does not verify
// the entry's CRC, because the caller has verified the CRC of the enclosing log record.
func decodeEntry(b []byte) (e *raftpb.Entry, size int, err error) {
	if len(b) < entryHeaderSize {
		return e, 0, fmt.Errorf("entry ends within its header")
	}
	n := int64(binary.LittleEndian.Uint32(b[4:]))
	if n > int64(len(b)-entryHeaderSize) {
		return e, 0, fmt.Errorf("entry of %d bytes, %d left", n, len(b)-entryHeaderSize)
	}
	e = NewEntry(binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint64(b[16:]), raftpb.EntryType(b[24]))
	if b[24] > byte(raftpb.EntryConfChangeV2) || b[25] != 0 {
		return e, 0, fmt.Errorf("entry %d has unknown type %d or flags %#x", e.GetIndex(), b[24], b[25])
	}
	if n > 0 {
		e.Data = b[entryHeaderSize : entryHeaderSize+n : entryHeaderSize+n]
	}
	return e, entryHeaderSize + int(n), nil
}

// checkEntry verifies the CRC of the entry in b.
func checkEntry(b []byte) bool {
	return binary.LittleEndian.Uint32(b) == crc32.Checksum(b[4:], castagnoli)
}
