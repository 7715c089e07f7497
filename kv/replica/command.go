package replica

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/raftgroup"
)

// A command is the content of a log entry. It has evaluated physical writes and at most one trigger. Integers are little-endian.
//
//	offset size
//	0      1     version, 1
//	1      1     kind
//	2      1     1 if a one-phase commit also resolves intents
//	3      1     zero
//	4      4     n, length of the trigger
//	8      8     term of the lease under which it was evaluated (I9)
//	16     8     m, length of the changes of spills
//	24     8     id, to recognise the command after its proposer has stopped waiting
//	32     65    change of the statistics (mvcc.Stats)
//	97     n     trigger, by kind
//	97+n   m     changes of spills (mvcc.CodeSpillChanges), if there are any
//	97+n+m rest  writes: the representation of a storage.Batch, may be empty
//
// Triggers:
//
//	write      the transactions that it commits: id (16), commit timestamp (8), time
//	           (8; outcome.Outcome.At) of each; a memo precedes its transaction as id (16),
//	           zero (8), length (8), bytes
//	split      left descriptor, right descriptor (each u32 length + bytes),
//	           statistics of the right side (65), floor (8)
//	merge      as split, then the frozen index (8)
//	members    descriptor with the replicas that are being added
//	freeze     floor (8)
//	unfreeze   none
//	threshold  GC threshold (8)
//	checksum   id (8)
//	handover   a piece of the leaseholder's locks, for the next leaseholder: offset (8),
//	           length of all pieces (8), bytes
//	lost locks the time up to which the leaseholder may have taken locks away (8)
//	held locks the locks of the leaseholder after it has inherited or lost some
//
// The floor in these commands is the leaseholder's clock reading when it built the command. All reads that the leaseholder has served are
// below this timestamp. So the timestamp cache of the next leaseholder treats all these keys as read at the floor.
const (
	commandVersion   = 1
	commandHeaderLen = 32 + mvcc.StatsLen
)

type commandKind uint8

const (
	cmdWrite commandKind = 1 + iota
	cmdSplit
	cmdMerge
	cmdMembers
	cmdFreeze
	cmdUnfreeze
	cmdThreshold
	cmdChecksum
	cmdHandover
	cmdLostLocks
	cmdHeldLocks
	cmdEnd // number of kinds
)

func (k commandKind) String() string {
	if k == 0 || k >= cmdEnd {
		return fmt.Sprintf("kind %d", uint8(k))
	}
	return [...]string{"write", "split", "merge", "members", "freeze", "unfreeze", "threshold", "checksum", "handover", "lost locks", "held locks"}[k-1]
}

// command is a decoded log entry. trigger and writes alias the entry.
type command struct {
	kind    commandKind
	term    raftgroup.Term
	id      uint64
	stats   Stats
	trigger []byte
	writes  []byte
	// resolves is true for a one-phase commit that also turns intents into versions (Request.Resolves).
	resolves bool
	// spills lists the command's changes to the list of large transactions that have written provisional versions in this range
	// (mvcc.Spills). It is a copy, whereas the other decoded fields point into the Raft entry.
	spills []mvcc.SpillChange
	// changes is the Raft membership change of a cmdMembers command. It is not encoded into the command's bytes.
	changes []raftgroup.MemberChange
	// locks are the locks of the right range of a merge. Only the leaseholder that proposes the merge uses them. They are not
	// encoded.
	locks []byte
}

// encode appends the command to dst.
func (c *command) encode(dst []byte) []byte {
	var h [commandHeaderLen - mvcc.StatsLen]byte
	h[0], h[1] = commandVersion, byte(c.kind)
	if c.resolves {
		h[2] = 1
	}
	var spills kv.Coder
	if len(c.spills) > 0 {
		mvcc.CodeSpillChanges(&spills, &c.spills)
	}
	binary.LittleEndian.PutUint64(h[16:], uint64(len(spills.Buf)))
	binary.LittleEndian.PutUint32(h[4:], uint32(len(c.trigger)))
	binary.LittleEndian.PutUint64(h[8:], uint64(c.term))
	binary.LittleEndian.PutUint64(h[24:], c.id)
	dst = append(dst, h[:]...)
	dst = c.stats.Encode(dst)
	dst = append(append(dst, c.trigger...), spills.Buf...)
	return longbytes.Append(dst, c.writes)
}

// decode decodes an entry into c. An error means that the entry is corrupt or from a newer release, and stops the replica.
func (c *command) decode(b []byte) error {
	if len(b) < commandHeaderLen {
		return fmt.Errorf("command has only %d bytes", len(b))
	}
	if b[0] != commandVersion {
		return fmt.Errorf("command has the unknown version %d", b[0])
	}
	if b[2] > 1 || b[3] != 0 {
		return fmt.Errorf("command has the unknown flags %x", b[2:4])
	}
	c.kind, c.resolves = commandKind(b[1]), b[2] == 1
	if c.kind == 0 || c.kind >= cmdEnd {
		return fmt.Errorf("command has the unknown kind %d", b[1])
	}
	n := uint64(binary.LittleEndian.Uint32(b[4:]))
	if n > uint64(len(b)-commandHeaderLen) {
		return fmt.Errorf("command trigger of %d bytes does not fit a command of %d bytes", n, len(b))
	}
	c.term = raftgroup.Term(binary.LittleEndian.Uint64(b[8:]))
	c.id = binary.LittleEndian.Uint64(b[24:])
	var err error
	if c.stats, err = mvcc.DecodeStats(b[32:commandHeaderLen]); err != nil {
		return err
	}
	c.trigger = b[commandHeaderLen : commandHeaderLen+n]
	c.writes, c.spills = b[commandHeaderLen+n:], nil
	m := binary.LittleEndian.Uint64(b[16:])
	if m == 0 {
		return nil
	} else if m > uint64(len(c.writes)) {
		return fmt.Errorf("changes of spills of %d bytes do not fit a command of %d bytes", m, len(b))
	}
	spills := kv.NewDecoder(bytes.Clone(c.writes[:m]))
	mvcc.CodeSpillChanges(spills, &c.spills)
	c.writes = c.writes[m:]
	return spills.Done()
}

func appendDesc(dst []byte, d *kv.RangeDescriptor) []byte {
	at := len(dst)
	dst = d.Encode(append(dst, 0, 0, 0, 0))
	binary.LittleEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

func appendOutcomes(dst []byte, list []outcome.Commit) []byte {
	le := binary.LittleEndian
	for i := range list {
		o := &list[i]
		if o.Memo != nil {
			dst = append(le.AppendUint64(le.AppendUint64(append(dst, o.ID[:]...), 0), uint64(len(o.Memo))), o.Memo...)
		}
		dst = le.AppendUint64(le.AppendUint64(append(dst, o.ID[:]...), uint64(o.TS)), uint64(o.At))
	}
	return dst
}

// remember decodes the list of the transactions that a Raft command commits, and adds them to the replica's in-memory list of recent
// commits. A coordinator that has lost the reply to its commit can then ask this replica whether the commit has happened.
func remember(m *outcome.Memory, trigger []byte) error {
	r := kv.NewWireReader(trigger)
	var memo []byte
	for r.Len() > 0 {
		var o outcome.Outcome
		copy(o.ID[:], r.Take(len(o.ID)))
		if o.TS = r.TS(); o.TS == 0 {
			memo = r.Take(int(uint16(r.U64())))
			continue
		}
		if o.At = r.TS(); memo != nil {
			m.AddMemo(o, memo)
		}
		m.Add(o)
		memo = nil
	}
	return r.Done()
}

func (s *SplitTrigger) encode(dst []byte) []byte {
	dst = appendDesc(appendDesc(dst, &s.Left), &s.Right)
	return binary.LittleEndian.AppendUint64(s.RightStats.Encode(dst), uint64(s.Floor))
}

func (s *SplitTrigger) decode(b []byte) error {
	r := kv.NewWireReader(b)
	err := readSides(&r, &s.Left, &s.Right, &s.RightStats)
	s.Floor = r.TS()
	return cmp.Or(r.Done(), err)
}

// readSides decodes the fields that SplitTrigger and MergeTrigger have in common: the left and right descriptors, and the statistics of the
// right side.
func readSides(r *kv.WireReader, left, right *kv.RangeDescriptor, rightStats *Stats) (err error) {
	leftErr, rightErr := left.Decode(r.Bytes()), right.Decode(r.Bytes())
	*rightStats, err = mvcc.DecodeStats(r.Take(mvcc.StatsLen))
	return cmp.Or(leftErr, rightErr, err)
}

// decodeNumber decodes b, which must be exactly one little-endian 64-bit number. Several kinds of commands have such a payload.
func decodeNumber[T ~uint64](b []byte) (T, error) {
	r := kv.NewWireReader(b)
	n := T(r.U64())
	return n, r.Done()
}

func (m *MergeTrigger) encode(dst []byte) []byte {
	dst = appendDesc(appendDesc(dst, &m.Left), &m.Right)
	dst = binary.LittleEndian.AppendUint64(m.RightStats.Encode(dst), uint64(m.Floor))
	return binary.LittleEndian.AppendUint64(dst, uint64(m.FrozenIndex))
}

func (m *MergeTrigger) decode(b []byte) error {
	r := kv.NewWireReader(b)
	err := readSides(&r, &m.Left, &m.Right, &m.RightStats)
	m.Floor, m.FrozenIndex = r.TS(), raftgroup.Index(r.U64())
	return cmp.Or(r.Done(), err)
}
