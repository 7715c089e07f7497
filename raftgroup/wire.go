package raftgroup

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/spanlite/spanlite/raftgroup/logstore"
)

type trackerProgress = tracker.Progress

// This is the format of messages between replicas. Integers are little-endian.
//
//	 0      1         9          13        17          21
//	+------+---------+----------+---------+-----------+------------
//	| kind | group 8 | from rep | from st | to rep  4 | body
//	+------+---------+----------+---------+-----------+------------
//
//	raft (0):     type(1) reject(1) term(8) logTerm(8) index(8) commit(8)
//	              rejectHint(8) context: len(4) bytes, entries: count(4), each
//	              term(8) index(8) type(1) len(4) data
//	fortify (1):  flags(1: response, 2: ok, 4: the leader has failed) term(8) epoch(8)
//	gone (2):     empty: the addressed replica may have been removed
type messageKind uint8

const (
	kindRaft messageKind = iota
	kindFortify
	kindGone
	// kindSnapshot passes a completely received Raft snapshot to its group. It is used only within a store, and never sent over the
	// network.
	kindSnapshot
)

const wireHeader = 21

// fortifyMessage is a leader's request that a follower promise neither to vote nor to campaign while the leader's store is alive. The
// follower's answer has the same type. If the flag letGo is set, the message instead releases the follower from its promise, because the
// leader has failed. See lease.go.
type fortifyMessage struct {
	response, ok, letGo bool
	term, epoch         uint64
}

// outbound is a message to another replica. Transport.Send encodes it before it returns, so the message may refer to memory that is reused
// afterwards.
type outbound struct {
	group   GroupID
	from    Member
	to      ReplicaID
	kind    messageKind
	raft    *raftpb.Message
	fort    fortifyMessage
	mayWait bool
}

// MayWait implements transport.Patient.
func (o *outbound) MayWait() bool { return o.mayWait }

// Size implements transport.Message.
func (o *outbound) Size() int {
	n := wireHeader
	switch o.kind {
	case kindRaft:
		n += 50 + len(o.raft.Context)
		for i := range o.raft.Entries {
			n += 21 + len(o.raft.Entries[i].Data)
		}
	case kindFortify:
		n += 17
	}
	return n
}

// AppendTo implements transport.Message.
func (o *outbound) AppendTo(b []byte) []byte {
	le := binary.LittleEndian
	b = append(b, byte(o.kind))
	b = le.AppendUint64(b, uint64(o.group))
	b = le.AppendUint32(b, uint32(o.from.Replica))
	b = le.AppendUint32(b, uint32(o.from.Store))
	b = le.AppendUint32(b, uint32(o.to))
	switch o.kind {
	case kindRaft:
		m := o.raft
		reject := byte(0)
		if m.GetReject() {
			reject = 1
		}
		b = append(b, byte(m.GetType()), reject)
		for _, v := range [...]uint64{m.GetTerm(), m.GetLogTerm(), m.GetIndex(), m.GetCommit(), m.GetRejectHint()} {
			b = le.AppendUint64(b, v)
		}
		b = le.AppendUint32(b, uint32(len(m.Context)))
		b = append(b, m.Context...)
		b = le.AppendUint32(b, uint32(len(m.Entries)))
		for _, e := range m.Entries {
			b = le.AppendUint64(b, e.GetTerm())
			b = le.AppendUint64(b, e.GetIndex())
			b = append(b, byte(e.GetType()))
			b = le.AppendUint32(b, uint32(len(e.Data)))
			b = append(b, e.Data...)
		}
	case kindFortify:
		flags := byte(0)
		if o.fort.response {
			flags |= 1
		}
		if o.fort.ok {
			flags |= 2
		}
		if o.fort.letGo {
			flags |= 4
		}
		b = append(b, flags)
		b = le.AppendUint64(b, o.fort.term)
		b = le.AppendUint64(b, o.fort.epoch)
	}
	return b
}

// decodeMessage decodes a message. The data of its entries refers to b.
func decodeMessage(b []byte) (group GroupID, in inbound, err error) {
	bad := fmt.Errorf("raftgroup: malformed message of %d bytes", len(b))
	if len(b) < wireHeader {
		return 0, in, bad
	}
	le := binary.LittleEndian
	in.kind = messageKind(b[0])
	group = GroupID(le.Uint64(b[1:]))
	in.from = Member{Replica: ReplicaID(le.Uint32(b[9:])), Store: StoreID(le.Uint32(b[13:]))}
	in.to = ReplicaID(le.Uint32(b[17:]))
	in.size = len(b)
	b = b[wireHeader:]
	switch in.kind {
	case kindGone:
		return group, in, nil
	case kindFortify:
		if len(b) != 17 {
			return 0, in, bad
		}
		in.fort = fortifyMessage{response: b[0]&1 != 0, ok: b[0]&2 != 0, letGo: b[0]&4 != 0, term: le.Uint64(b[1:]), epoch: le.Uint64(b[9:])}
		return group, in, nil
	case kindRaft:
	default:
		return 0, in, bad
	}
	if len(b) < 46 {
		return 0, in, bad
	}
	m := new(raftpb.Message)
	in.raft = m
	if _, known := raftpb.MessageType_name[int32(b[0])]; !known {
		return 0, in, bad
	}
	m.Type, m.Reject = new(raftpb.MessageType(b[0])), new(b[1] != 0)
	// The numbers of a message are pointers. One array serves all of them, to save allocations.
	v := [...]uint64{le.Uint64(b[2:]), le.Uint64(b[10:]), le.Uint64(b[18:]), le.Uint64(b[26:]), le.Uint64(b[34:]), uint64(in.from.Replica), uint64(in.to)}
	m.Term, m.LogTerm, m.Index, m.Commit, m.RejectHint, m.From, m.To = &v[0], &v[1], &v[2], &v[3], &v[4], &v[5], &v[6]
	n := int(le.Uint32(b[42:]))
	b = b[46:]
	if n > len(b) || len(b)-n < 4 {
		return 0, in, bad
	}
	if n > 0 {
		m.Context = b[:n:n]
	}
	count := int(le.Uint32(b[n:]))
	b = b[n+4:]
	if count > len(b)/21 {
		return 0, in, bad
	}
	if count > 0 {
		m.Entries = make([]*raftpb.Entry, count)
	}
	for i := range m.Entries {
		if len(b) < 21 {
			return 0, in, bad
		}
		e := logstore.NewEntry(le.Uint64(b), le.Uint64(b[8:]), raftpb.EntryType(b[16]))
		m.Entries[i] = e
		size := int(le.Uint32(b[17:]))
		b = b[21:]
		if size > len(b) || e.GetType() > raftpb.EntryConfChangeV2 {
			return 0, in, bad
		}
		if size > 0 {
			e.Data = b[:size:size]
		}
		b = b[size:]
	}
	if len(b) != 0 {
		return 0, in, bad
	}
	return group, in, nil
}
