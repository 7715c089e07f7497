package txn

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Snapshot says what a read sees: the committed versions up to a timestamp, and the transaction's own writes up to a position. The zero
// value reads at the timestamp of the running query (calls.go), and sees all of the transaction's writes. The section "Snapshots" in
// DESIGN.md shows why reads with other settings do not break the isolation levels.
type Snapshot struct {
	// Writes, if set, is a position in the transaction's writes. The read does not see the transaction's writes after this position. For
	// example, INSERT INTO t SELECT * FROM t must not read its own rows. A position from another transaction hides nothing.
	Writes Mark
	// Unrecorded leaves the read out of the read set, so the commit does not verify it. The result is then only a hint, for example to find
	// the rows to lock. The caller may rely on a row only after it has read the row again with a lock. That locking read may move the
	// snapshot forward, and the hint may then be out of date. The caller must check for this.
	Unrecorded bool
	// own is a read timestamp for this Snapshot alone, separate from that of the transaction. The methods Txn.Newest and Txn.Frozen set it.
	// If it is nil, the read uses the timestamp of the running query.
	own *ownTime
}

// ownTime is a read timestamp that is separate from the transaction's ReadTS. Its reads stay out of the read set, and follow the rules of
// READ COMMITTED.
type ownTime struct {
	// Values in (ts, limit] are uncertain.
	ts, limit hlc.Timestamp
	observed  kv.Observations
	used      bool
	// stale is true if the timestamp was deliberately chosen in the past, so that the nearest replica can serve the reads (Txn.StepStale).
	stale bool
}

// Timestamp returns the timestamp at which the transaction m reads with the snapshot s. A later read can move this timestamp forward, for
// example if it meets an uncertain version.
func (s Snapshot) Timestamp(m *kv.TxnMeta) hlc.Timestamp {
	if s.own != nil {
		return s.own.ts
	}
	return m.ReadTS
}

// Isolation returns the isolation level whose rules apply when the transaction m reads with the snapshot s. A snapshot with a separate
// timestamp follows READ COMMITTED.
func (s Snapshot) Isolation(m *kv.TxnMeta) kv.Isolation {
	if s.own != nil {
		return kv.ReadCommitted
	}
	return m.Isolation
}

// pinned returns a snapshot that stays at ts. It has no uncertainty interval, so no read can move it. Its reads stay out of the read set.
func pinned(ts hlc.Timestamp) Snapshot {
	return Snapshot{own: &ownTime{ts: ts, limit: ts, used: true}}
}

// Newest returns a snapshot of the values that are committed now, even if the transaction's own snapshot is older. Foreign key checks and
// catalog look-ups need this, as in PostgreSQL. Reads with this snapshot do not count as the first read of the transaction. Its locking
// reads do not fail if a row has changed since the transaction's snapshot.
//
// At SERIALIZABLE, Newest returns the zero Snapshot, which stands for the transaction's own snapshot, because all reads must be valid at
// the commit.
func (t *Txn) Newest() Snapshot {
	if t.meta.Isolation == kv.Serializable || !t.opts.AsOf.IsZero() || t.status != statusOpen {
		return Snapshot{}
	}
	now := t.db.cfg.Clock.Now()
	own := &ownTime{ts: now, limit: t.db.cfg.Clock.Latest(now)}
	own.observed.Reset(now)
	t.meta.WriteTS = max(t.meta.WriteTS, now)
	return Snapshot{own: own}
}

// Frozen returns a snapshot that stays at the timestamp of the running query, even when later queries take new timestamps. A cursor keeps
// such a snapshot between its fetches. At REPEATABLE READ and SERIALIZABLE, the result is the zero Snapshot, because all queries share the
// timestamp of the transaction.
//
// At READ COMMITTED, the returned snapshot has no uncertainty interval, so its reads could miss a recent commit. So the caller must first
// call Txn.Settle, which waits until the query's uncertainty interval has passed. This is not needed if the snapshot is used only for keys
// that the query has already read.
func (t *Txn) Frozen() (s Snapshot) {
	if t.takesSnapshots() {
		s = pinned(t.meta.ReadTS)
		s.own.stale = t.snapshot.stale
	}
	return s
}

// Mark is a position in the writes of a transaction, like a command ID in PostgreSQL. A read can use it to hide the later writes
// (Snapshot.Writes). A Mark stops having an effect when its transaction ends or restarts.
type Mark interface {
	// Changed reports whether the transaction has written the key after the position of this Mark. See Txn.OwnWrites.
	Changed(ctx context.Context, key []byte) (bool, error)
	// Precedes reports whether the mark lies before the write with the sequence number seq, so that a read at the mark does not see this
	// write.
	Precedes(seq uint32) bool
	// Share adds an owner and returns the mark. Each owner must call Close.
	Share() Mark
	// Close gives up one owner's reference to the mark. After the last owner has called it, the transaction frees the overwritten values
	// that it has kept only for this mark.
	Close()
}

// mark implements Mark, a position in the transaction's writes, as a savepoint. The write buffer therefore keeps the old values of keys
// that are overwritten later, and a read as of this position can still see them.
type mark struct {
	// t is the transaction. It is nil once the mark is closed, or its transaction has been reset or restarted.
	t      *Txn
	at     Savepoint
	owners int
	// past caches a view of the write buffer as it was at this position. Most marks never need the view, so it is built by the first read
	// that follows a later write. It is reset to nil when the buffer is sent to the ranges, or is rolled back.
	past *writeBuffer
}

// Mark returns the current position in the transaction's writes, with which later reads can hide newer writes. It copies no data. The
// caller must close the Mark.
func (t *Txn) Mark() Mark {
	m := &mark{t: t, at: t.Savepoint(), owners: 1}
	t.marks = append(t.marks, m)
	return m
}

// buffer returns the write buffer as it was when the Mark was created. The result is valid until the transaction's next write.
func (m *mark) buffer() *writeBuffer {
	if b := &m.t.buf; m.past == nil {
		if b.undoAfter(m.at.seq) == len(b.undo) {
			return b
		}
		m.past = b.upTo(m.at.seq)
	}
	return m.past
}

func (m *mark) Changed(ctx context.Context, key []byte) (bool, error) {
	t := m.t
	if t == nil {
		return false, nil
	}
	own, err := t.OwnWrites(ctx, key, m.at.seq)
	return own.Changed > m.at.seq, err
}

func (m *mark) Precedes(seq uint32) bool { return m.at.seq < seq }

func (m *mark) Share() Mark {
	m.owners++
	return m
}

func (m *mark) Close() {
	if m.owners--; m.owners > 0 || m.t == nil {
		return
	}
	t := m.t
	i := slices.Index(t.marks, m)
	t.marks, m.t = slices.Delete(t.marks, i, i+1), nil
	t.Release(m.at)
}

// endMarks removes all savepoints, and invalidates all Marks (saved positions in the transaction's writes). The owner of a Mark may call
// Mark.Close much later, when this Txn is already being reused for another transaction. So endMarks clears each Mark's pointer to the Txn,
// to keep that call from affecting the new transaction.
func (t *Txn) endMarks() {
	for _, m := range t.marks {
		m.t, m.past = nil, nil
	}
	clear(t.marks)
	t.savepoints, t.marks = t.savepoints[:0], t.marks[:0]
}

// HasMarks reports whether the transaction has a Mark, a saved position in its writes, that has not been closed yet.
func (t *Txn) HasMarks() bool { return len(t.marks) > 0 }

// mayRollBack reports whether the transaction has a savepoint to which it could roll back. Each Mark (a saved position for reads) is
// implemented as a savepoint too. These do not count, because the transaction never rolls back to a Mark.
func (t *Txn) mayRollBack() bool { return len(t.savepoints) > len(t.marks) }

// OwnWrites summarizes the transaction's own writes of key: for example, when it has last changed the key, and whether it has deleted it.
// The result may leave out the writes up to the given sequence number. OwnWrites asks the leaseholder only if a write after that number may
// already have left the write buffer (spill.go).
func (t *Txn) OwnWrites(ctx context.Context, key []byte, since uint32) (spilled kv.OwnWrites, err error) {
	if t.IsTemporary(key) {
		return t.temp.ownWrites(key)
	}
	if t.stored.mayHaveSpilled(keys.Span{Start: key}, since) {
		b := t.extraBatch(1)
		b.Ops[0] = kv.Op{Kind: kv.OpQueryWrites, Key: key}
		if err = t.bulk.awaitSpill(ctx); err == nil {
			err = t.db.cfg.Sender.Send(ctx, b)
		}
		if err == nil {
			err = t.heartbeat.confirm(ctx, t.db)
		}
		spilled, err = b.Ops[0].OwnWrites(), t.failed(err)
	}
	w, _ := t.buf.get(key)
	return spilled.Then(w.ownWrites()), err
}
