package raftgroup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/raftgroup/logstore"
	"github.com/spanlite/spanlite/raftgroup/transport"
)

// This file sends and receives Raft snapshots. A Raft snapshot is a stream of chunks. The first byte of each chunk is its type:
//
//	'M' group(8) from replica(4) store(4) to replica(4) raft term(8)
//	    index(8) term(8) members: count(4), each replica(4) store(4) kind(1); data
//	'O' like 'M', but an offer: the files follow after the receiver's answer
//	'A' the answer to an offer; the receiver ends the stream to refuse it
//	'F' a file begins
//	'D' data of the file
//	'E' CRC32C(4) size(8): the file ends
//
// The receiver writes, checks and syncs all files. Then it passes the snapshot to the group. It ends the stream when the snapshot
// is installed.

const snapshotChunk = 256 << 10

// snapshotSyncBytes is how many bytes of a received snapshot file may accumulate before the disk is told to write them. A single sync of
// the whole file would delay the syncs of the Raft log.
const snapshotSyncBytes = 512 << 10

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// outgoingSnapshot is an attempt to send a Raft snapshot.
type outgoingSnapshot struct{ cancel context.CancelFunc }

// startSnapshot creates a Raft snapshot for a follower that is too far behind, and sends it in the background. Only the goroutine that is
// processing the group may call it.
//
// This replica may still be sending a snapshot from an earlier term to the same follower. startSnapshot cancels that old transfer, because
// the follower ignores snapshots of earlier terms. The end of the old transfer must not be reported to Raft either. Raft would conclude
// that the new transfer has ended, and would send yet another snapshot.
func (g *Group) startSnapshot(to Member, m *raftpb.Message) {
	if earlier := g.outgoing[to.Replica]; earlier != nil {
		earlier.cancel()
	}
	if g.outgoing == nil {
		g.outgoing = map[ReplicaID]*outgoingSnapshot{}
	}
	superseded, supersede := context.WithCancel(context.Background())
	attempt := &outgoingSnapshot{supersede}
	g.outgoing[to.Replica] = attempt
	report := func(err error) {
		g.call(func() {
			switch {
			case g.outgoing[to.Replica] != attempt:
			case err != nil:
				g.rn.ReportSnapshot(uint64(to.Replica), raft.SnapshotFailure)
			default:
				delete(g.outgoing, to.Replica)
				g.rn.ReportSnapshot(uint64(to.Replica), raft.SnapshotFinish)
			}
		})
	}
	src, err := g.machine.CreateSnapshot()
	if err != nil {
		g.rn.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		return
	}
	meta := src.Meta()
	meta.Group, meta.Members = g.id, append([]Member(nil), g.members...)
	from, term := g.self(), m.GetTerm()
	started := g.h.background(func(ctx context.Context) {
		defer src.Close()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(superseded, cancel)()
		if !g.h.acquire(ctx, g.h.sends) {
			report(ctx.Err())
			return
		}
		defer func() { <-g.h.sends }()
		begin := time.Now()
		ev := SnapshotEvent{Group: g.id, Peer: to, Index: meta.Index}
		ev.Files, ev.Bytes, ev.Err = g.h.sendSnapshot(ctx, src, &meta, from, to, term)
		ev.Took = time.Since(begin)
		report(ev.Err)
		g.h.cfg.Metrics.noteSnapshot(&g.h.cfg.Metrics.SnapshotsSent, ev.Err)
		if f := g.h.cfg.Events.SnapshotSent; f != nil {
			f(ev)
		}
	})
	if !started {
		src.Close()
	}
}

// sendSnapshot sends a Raft snapshot and waits until it is installed.
func (h *Host) sendSnapshot(ctx context.Context, src SnapshotSource, meta *SnapshotMeta, from, to Member, term uint64) (files int, n int64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := h.cfg.Transport.OpenStream(ctx, to.Store)
	if err != nil {
		return 0, 0, err
	}
	if err := s.Send(appendSnapshotMeta([]byte{'O'}, meta, from, to.Replica, term)); err != nil {
		return 0, 0, err
	}
	// Wait until the receiver has agreed to take the Raft snapshot. Producing the first file requires a read of the whole range, and a
	// later refusal would waste this work.
	if _, err := s.Recv(); err != nil {
		return 0, 0, fmt.Errorf("offer a Raft snapshot: %w", err)
	}
	pace := func(n int) error { return h.throttle.pace(ctx, snapshotsOut, n, h.degraded(meta.Members)) }
	for ; ; files++ {
		if err := s.Send([]byte{'F'}); err != nil {
			return files, n, err
		}
		w := &snapshotWriter{s: s, pace: pace, buf: make([]byte, 1, snapshotChunk)}
		w.buf[0] = 'D'
		err := src.WriteFile(files, w)
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = w.finish()
		}
		if err != nil {
			return files, n, err
		}
		n += w.size
	}
	if err := s.CloseSend(); err != nil {
		return files, n, err
	}
	// The receiver ends the stream when it has installed the snapshot.
	if _, err := s.Recv(); !errors.Is(err, io.EOF) {
		if err == nil {
			err = errors.New("raftgroup: unexpected chunk from the receiver of a Raft snapshot")
		}
		return files, n, err
	}
	return files, n, nil
}

// snapshotWriter splits a file into chunks and limits the rate.
type snapshotWriter struct {
	s    transport.Stream
	pace func(bytes int) error
	buf  []byte
	crc  uint32
	size int64
}

// Write implements io.Writer.
func (w *snapshotWriter) Write(p []byte) (int, error) {
	total := len(p)
	w.crc = crc32.Update(w.crc, castagnoli, p)
	w.size += int64(total)
	for len(p) > 0 {
		n := copy(w.buf[len(w.buf):cap(w.buf)], p)
		w.buf = w.buf[:len(w.buf)+n]
		p = p[n:]
		if len(w.buf) == cap(w.buf) {
			if err := w.flush(); err != nil {
				return 0, err
			}
		}
	}
	return total, nil
}

func (w *snapshotWriter) flush() error {
	if len(w.buf) == 1 {
		return nil
	}
	if err := w.s.Send(w.buf); err != nil {
		return err
	}
	n := len(w.buf)
	w.buf = w.buf[:1]
	return w.pace(n)
}

func (w *snapshotWriter) finish() error {
	if err := w.flush(); err != nil {
		return err
	}
	b := binary.LittleEndian.AppendUint32([]byte{'E'}, w.crc)
	return w.s.Send(binary.LittleEndian.AppendUint64(b, uint64(w.size)))
}

func appendSnapshotMeta(b []byte, m *SnapshotMeta, from Member, to ReplicaID, term uint64) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, uint64(m.Group))
	b = le.AppendUint32(b, uint32(from.Replica))
	b = le.AppendUint32(b, uint32(from.Store))
	b = le.AppendUint32(b, uint32(to))
	b = le.AppendUint64(b, term)
	b = le.AppendUint64(b, uint64(m.Index))
	b = le.AppendUint64(b, uint64(m.Term))
	b = le.AppendUint32(b, uint32(len(m.Members)))
	for _, mem := range m.Members {
		b = le.AppendUint32(b, uint32(mem.Replica))
		b = le.AppendUint32(b, uint32(mem.Store))
		b = append(b, byte(mem.Kind))
	}
	return append(b, m.Data...)
}

// receivedSnapshot is a received Raft snapshot. Its files are on this store's disk.
type receivedSnapshot struct {
	meta  SnapshotMeta
	from  Member
	to    ReplicaID
	term  uint64
	files []string
	// done receives the result of the installation, once.
	done chan error
}

func decodeSnapshotMeta(b []byte) (*receivedSnapshot, error) {
	le := binary.LittleEndian
	if len(b) < 48 {
		return nil, fmt.Errorf("raftgroup: description of a Raft snapshot is too short")
	}
	r := &receivedSnapshot{done: make(chan error, 1)}
	r.meta.Group = GroupID(le.Uint64(b))
	r.from = Member{Replica: ReplicaID(le.Uint32(b[8:])), Store: StoreID(le.Uint32(b[12:]))}
	r.to = ReplicaID(le.Uint32(b[16:]))
	r.term = le.Uint64(b[20:])
	r.meta.Index, r.meta.Term = Index(le.Uint64(b[28:])), Term(le.Uint64(b[36:]))
	n := int(le.Uint32(b[44:]))
	b = b[48:]
	if n > len(b)/9 {
		return nil, fmt.Errorf("raftgroup: description of a Raft snapshot is too short")
	}
	for range n {
		if MemberKind(b[8]) > VoterDemoting {
			return nil, fmt.Errorf("raftgroup: member of unknown kind %d in the description of a Raft snapshot", b[8])
		}
		r.meta.Members = append(r.meta.Members, Member{Replica: ReplicaID(le.Uint32(b)), Store: StoreID(le.Uint32(b[4:])), Kind: MemberKind(b[8])})
		b = b[9:]
	}
	r.meta.Data = append([]byte(nil), b...)
	return r, nil
}

// serveStream receives a Raft snapshot and waits until it is installed.
func (h *Host) serveStream(ctx context.Context, from StoreID, s transport.Stream) error {
	if !h.acquire(ctx, h.receives) {
		return ctx.Err()
	}
	defer func() { <-h.receives }()
	begin := time.Now()
	chunk, err := s.Recv()
	if err != nil {
		return err
	}
	if len(chunk) == 0 || chunk[0] != 'M' && chunk[0] != 'O' {
		return errors.New("raftgroup: a Raft snapshot does not begin with its description")
	}
	r, err := decodeSnapshotMeta(chunk[1:])
	if err != nil {
		return err
	}
	// Check now whether the store can accept the snapshot, so that a refusal comes before the files are sent. The installation checks
	// again.
	release, err := h.cfg.ReserveSnapshot(r.meta)
	if err != nil {
		return err
	}
	release()
	if chunk[0] == 'O' {
		if err := s.Send([]byte{'A'}); err != nil {
			return err
		}
	}
	dir := h.cfg.FS.PathJoin(h.cfg.SnapshotDir, fmt.Sprintf("r%d-%d-%d", uint64(r.meta.Group), uint64(r.meta.Index), h.nextSnapshot.Add(1)))
	if err := h.cfg.FS.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	defer h.cfg.FS.RemoveAll(dir)
	ev := SnapshotEvent{Group: r.meta.Group, Peer: r.from, Index: r.meta.Index}
	ev.Bytes, err = h.receiveFiles(ctx, s, dir, r)
	ev.Files = len(r.files)
	if err == nil {
		err = h.deliverSnapshot(ctx, r)
	}
	ev.Err, ev.Took = err, time.Since(begin)
	h.cfg.Metrics.noteSnapshot(&h.cfg.Metrics.SnapshotsReceived, err)
	if f := h.cfg.Events.SnapshotReceived; f != nil {
		f(ev)
	}
	return err
}

// receiveFiles writes, checks and syncs the files of a Raft snapshot.
func (h *Host) receiveFiles(ctx context.Context, s transport.Stream, dir string, r *receivedSnapshot) (total int64, err error) {
	var file vfs.File
	var name string
	var crc uint32
	var size int64
	defer func() {
		if file != nil {
			file.Close()
		}
	}()
	for {
		chunk, err := s.Recv()
		if errors.Is(err, io.EOF) {
			return total, nil
		}
		if err != nil {
			return total, err
		}
		if len(chunk) == 0 {
			return total, errors.New("raftgroup: empty chunk in a Raft snapshot")
		}
		switch chunk[0] {
		case 'F':
			if file != nil {
				// The sender has not completed the previous file.
				file.Close()
				file = nil
			}
			name = h.cfg.FS.PathJoin(dir, fmt.Sprintf("%04d.sst", len(r.files)))
			if file, err = h.cfg.FS.Create(name, "raft-snapshot"); err != nil {
				return total, err
			}
			file = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{BytesPerSync: snapshotSyncBytes})
			crc, size = 0, 0
		case 'D':
			if file == nil {
				return total, errors.New("raftgroup: data outside of a file in a Raft snapshot")
			}
			crc = crc32.Update(crc, castagnoli, chunk[1:])
			size += int64(len(chunk) - 1)
			if _, err := file.Write(chunk[1:]); err != nil {
				return total, err
			}
			if err := h.throttle.pace(ctx, snapshotsIn, len(chunk), h.degraded(r.meta.Members)); err != nil {
				return total, err
			}
		case 'E':
			if file == nil || len(chunk) != 13 || binary.LittleEndian.Uint32(chunk[1:]) != crc || int64(binary.LittleEndian.Uint64(chunk[5:])) != size {
				return total, errors.New("raftgroup: a received file of a Raft snapshot is damaged")
			}
			if err := file.Sync(); err != nil {
				return total, err
			}
			if err := file.Close(); err != nil {
				return total, err
			}
			file = nil
			r.files = append(r.files, name)
			total += size
		default:
			return total, fmt.Errorf("raftgroup: chunk of unknown kind %q in a Raft snapshot", chunk[0])
		}
	}
}

// deliverSnapshot passes a Raft snapshot to its group and waits until it is installed.
func (h *Host) deliverSnapshot(ctx context.Context, r *receivedSnapshot) error {
	g, err := h.groupFor(r.meta.Group, r.to, r.from)
	if err != nil {
		return err
	}
	in := inbound{from: r.from, to: r.to, kind: kindSnapshot, snap: r}
	if !g.enqueue(func() { g.box.messages = append(g.box.messages, in) }) {
		return ErrStopped
	}
	select {
	case err := <-r.done:
		return err
	case <-ctx.Done():
		// The group may be using the files, so wait until it is done.
		select {
		case err := <-r.done:
			return err
		case <-h.closing:
			return ErrStopped
		}
	case <-h.closing:
		return ErrStopped
	}
}

// receiveSnapshot passes a received Raft snapshot to Raft, installs it if Raft accepts it, and reports the result to the receiving
// goroutine. Only the goroutine that is processing the group may call it.
func (g *Group) receiveSnapshot(in *inbound) {
	r := in.snap
	release, err := g.h.cfg.ReserveSnapshot(r.meta)
	if err != nil {
		r.done <- err
		return
	}
	defer release()
	g.incoming = r
	err = g.rn.Step(&raftpb.Message{
		Type: new(raftpb.MsgSnap), From: new(uint64(r.from.Replica)), To: new(uint64(g.replica)), Term: new(r.term),
		Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			ConfState: confStateOf(r.meta.Members), Index: new(uint64(r.meta.Index)), Term: new(uint64(r.meta.Term)),
		}},
	})
	if err == nil {
		err = g.processReady()
	}
	if err != nil {
		g.fail(err)
	}
	g.incoming = nil
	r.done <- err
	g.h.wake(g)
}

// installSnapshot installs a Raft snapshot that raft has accepted. It replaces the state first, atomically and durably, and then
// the log. If the process crashes in between, the log is behind the state, and newGroup repairs it.
func (g *Group) installSnapshot(snap *raftpb.Snapshot, hs logstore.HardState) error {
	r := g.incoming
	if r == nil || uint64(r.meta.Index) != snap.Metadata.GetIndex() {
		return fmt.Errorf("raftgroup: no Raft snapshot for index %d", snap.Metadata.GetIndex())
	}
	if err := g.machine.ApplySnapshot(r.meta, r.files); err != nil {
		return fmt.Errorf("install Raft snapshot at %d: %w", r.meta.Index, err)
	}
	g.overtaken(uint64(r.meta.Index))
	st := g.log.State()
	hs.Commit = max(hs.Commit, uint64(r.meta.Index))
	st.Hard, st.Replica = hs, g.replica
	st.TruncatedIndex, st.TruncatedTerm = uint64(r.meta.Index), uint64(r.meta.Term)
	g.appended = g.log.Reset(st)
	g.members = append([]Member(nil), r.meta.Members...)
	g.membersChanged()
	return nil
}
