package raftgroup

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/spanlite/spanlite/raftgroup/logstore"
)

// groupStorage implements raft.Storage with a group's log. Only the goroutine that is processing the group calls its methods.
type groupStorage struct {
	g *Group
}

var _ raft.Storage = groupStorage{}

// InitialState implements raft.Storage.
func (s groupStorage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	st := s.g.log.State()
	return &raftpb.HardState{Term: new(st.Hard.Term), Vote: new(st.Hard.Vote), Commit: new(st.Hard.Commit)}, confStateOf(s.g.members), nil
}

// Entries implements raft.Storage. Raft reads already applied entries only to catch up a follower that is behind, and this traffic is
// rate-limited (throttle.go). While the limit demands a pause, Entries returns no entries. Raft asks again with the next proposal or
// heartbeat.
func (s groupStorage) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	g := s.g
	applied, _ := g.machine.AppliedIndex()
	throttled := lo <= uint64(applied) && g.transferTerm != g.term && !g.h.degraded(g.members)
	if throttled && g.h.throttle.charge(oldEntries, 0, false) > 0 {
		return nil, nil
	}
	ents, err := g.log.Entries(nil, lo, hi, maxSize)
	if throttled {
		size := 0
		for _, e := range ents {
			size += proto.Size(e)
		}
		g.h.throttle.charge(oldEntries, size, false)
	}
	return ents, storageError(err)
}

// Term implements raft.Storage.
func (s groupStorage) Term(i uint64) (uint64, error) {
	t, err := s.g.log.Term(i)
	return t, storageError(err)
}

// LastIndex implements raft.Storage.
func (s groupStorage) LastIndex() (uint64, error) { return s.g.log.Last(), nil }

// FirstIndex implements raft.Storage.
func (s groupStorage) FirstIndex() (uint64, error) { return s.g.log.First(), nil }

// Snapshot implements raft.Storage. It returns only the metadata: the applied index, its term and the configuration. The real Raft snapshot
// is created later, when Raft's MsgSnap is sent (snapshot.go).
func (s groupStorage) Snapshot() (*raftpb.Snapshot, error) {
	index, term := s.g.machine.AppliedIndex()
	if index == 0 {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		ConfState: confStateOf(s.g.members), Index: new(uint64(index)), Term: new(uint64(term)),
	}}, nil
}

func storageError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, logstore.ErrTruncated):
		return raft.ErrCompacted
	case errors.Is(err, logstore.ErrOutOfRange):
		return raft.ErrUnavailable
	}
	return err
}

// quietLogger discards raft's log messages, because the Host reports these events itself. A panic of raft remains a panic.
type quietLogger struct{}

var _ raft.Logger = quietLogger{}

func (quietLogger) Debug(...any)            {}
func (quietLogger) Debugf(string, ...any)   {}
func (quietLogger) Error(...any)            {}
func (quietLogger) Errorf(string, ...any)   {}
func (quietLogger) Info(...any)             {}
func (quietLogger) Infof(string, ...any)    {}
func (quietLogger) Warning(...any)          {}
func (quietLogger) Warningf(string, ...any) {}

func (quietLogger) Fatal(v ...any)            { panic(fmt.Sprint(v...)) }
func (quietLogger) Fatalf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
func (quietLogger) Panic(v ...any)            { panic(fmt.Sprint(v...)) }
func (quietLogger) Panicf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
