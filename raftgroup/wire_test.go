package raftgroup

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
)

// These tests check the decoders of messages from other stores. Encoding and decoding must give the same message, and no input
// may cause a panic.

func wireMessages() []outbound {
	from := Member{Replica: 2, Store: 3}
	// message sets all numbers, as decodeMessage does, and then those in text.
	message := func(text string) *raftpb.Message {
		m := new(raftpb.Message)
		for _, text := range []string{"from: 2 to: 1 term: 9 logTerm: 0 index: 0 commit: 0 reject: false rejectHint: 0", text} {
			fields := new(raftpb.Message)
			if err := prototext.Unmarshal([]byte(text), fields); err != nil {
				panic(err)
			}
			proto.Merge(m, fields)
		}
		return m
	}
	return []outbound{
		{group: 7, from: from, to: 1, kind: kindGone},
		{group: 7, from: from, to: 1, kind: kindFortify, fort: fortifyMessage{term: 9, epoch: 4}},
		{group: 7, from: from, to: 1, kind: kindFortify, fort: fortifyMessage{response: true, ok: true, term: 9, epoch: 4}},
		{group: 7, from: from, to: 1, kind: kindFortify, fort: fortifyMessage{letGo: true, term: 9}},
		{group: 7, from: from, to: 1, kind: kindRaft, raft: message(`type: MsgHeartbeat commit: 8`)},
		{group: 7, from: from, to: 1, kind: kindRaft, raft: message(`type: MsgVote logTerm: 8 index: 7 context: "CampaignTransfer"`)},
		{group: 7, from: from, to: 1, kind: kindRaft, raft: message(`type: MsgAppResp reject: true rejectHint: 5`)},
		{group: 1 << 60, from: from, to: 1, kind: kindRaft, raft: message(`type: MsgApp logTerm: 8 index: 7 commit: 6 entries: [
			{Term: 9 Index: 8 Type: EntryNormal Data: "data"}, {Term: 9 Index: 9 Type: EntryNormal}, {Term: 9 Index: 10 Type: EntryConfChangeV2 Data: "x"}]`)},
	}
}

func TestWireRoundTrip(t *testing.T) {
	for _, o := range wireMessages() {
		b := o.AppendTo(nil)
		require.LessOrEqual(t, len(b), o.Size())
		group, in, err := decodeMessage(b)
		require.NoError(t, err)
		require.Equal(t, o.group, group)
		require.Equal(t, o.from, in.from)
		require.Equal(t, o.to, in.to)
		require.Equal(t, o.kind, in.kind)
		require.Equal(t, o.fort, in.fort)
		require.Equal(t, len(b), in.size)
		if o.raft != nil {
			require.True(t, proto.Equal(o.raft, in.raft), "sent %v, received %v", o.raft, in.raft)
		}
		for n := range b {
			_, _, err := decodeMessage(b[:n])
			require.Error(t, err, "%d of %d bytes", n, len(b))
		}
	}
}

func FuzzDecodeMessage(f *testing.F) {
	for _, o := range wireMessages() {
		f.Add(o.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		group, in, err := decodeMessage(b)
		if err != nil || in.kind != kindRaft {
			return
		}
		out := outbound{group: group, from: in.from, to: in.to, kind: in.kind, raft: in.raft}
		again, in2, err := decodeMessage(out.AppendTo(nil))
		require.NoError(t, err)
		require.Equal(t, group, again)
		require.Equal(t, in.raft, in2.raft)
	})
}

func FuzzSnapshotMeta(f *testing.F) {
	meta := &SnapshotMeta{Group: 7, Index: 11, Term: 6, Members: []Member{{1, 2, Voter}, {2, 3, VoterIncoming}}, Data: []byte("d")}
	f.Add(appendSnapshotMeta(nil, meta, Member{Replica: 1, Store: 2}, 2, 9))
	meta.Members[1].Kind = 9
	f.Add(appendSnapshotMeta(nil, meta, Member{Replica: 1, Store: 2}, 2, 9))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeSnapshotMeta(b)
		if err != nil {
			return
		}
		require.Equal(t, b, appendSnapshotMeta(nil, &r.meta, r.from, r.to, r.term))
		// Printing a decoded member must not panic.
		for _, m := range r.meta.Members {
			_ = m.String()
		}
		_ = confStateOf(r.meta.Members)
	})
}

func FuzzDecodeChange(f *testing.F) {
	cc := encodeChange([]MemberChange{{AddVoter, 4, 4}, {RemoveMember, 2, 0}}, []byte("command"))
	f.Add(cc.Context)
	f.Fuzz(func(t *testing.T, b []byte) { _, _, _ = decodeChange(b) })
}

// TestMembersAndConfState checks that both representations of a configuration agree.
func TestMembersAndConfState(t *testing.T) {
	for _, members := range [][]Member{
		{{1, 1, Voter}},
		{{1, 1, Voter}, {2, 2, Voter}, {3, 3, Learner}},
		{{1, 1, Voter}, {2, 2, VoterOutgoing}, {3, 3, VoterIncoming}, {4, 4, VoterDemoting}, {5, 5, Learner}},
		{{1, 1, VoterOutgoing}, {2, 2, VoterIncoming}},
	} {
		cs := confStateOf(members)
		require.Equal(t, members, membersOf(cs, members, nil))
	}
}
