package txn

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Snapshot says what a read sees: the versions up to a timestamp, and the transaction's own writes up to a mark. The zero value
// reads at the active timestamp (calls.go), and sees all own writes. DESIGN.md shows why the other values keep the isolation levels
// intact.
type Snapshot struct {
	// Writes, if set, hides the writes that the transaction has made after the mark. The mark of another transaction hides nothing.
	Writes Mark
	// Unrecorded leaves the read out of the read set, so it need not be valid at the commit. The caller may only rely on rows that
	// it reads again with a lock. It must also check whether the locking read has moved the snapshot.
	Unrecorded bool
	// own is nil if the read uses the active timestamp.
	own *ownTime
}

// ownTime is a read timestamp apart from the active one. Its reads are unrecorded, and follow the rules of READ COMMITTED.
type ownTime struct {
	// Values in (ts, limit] are uncertain.
	ts, limit hlc.Timestamp
	observed  kv.Observations
	used      bool
	// stale is as in snapshotState.
	stale bool
}

// Timestamp returns the timestamp of reads at s, in the transaction m. A read can move it.
func (s Snapshot) Timestamp(m *kv.TxnMeta) hlc.Timestamp {
	if s.own != nil {
		return s.own.ts
	}
	return m.ReadTS
}

// Isolation returns the level whose rules apply to reads at s, in the transaction m.
func (s Snapshot) Isolation(m *kv.TxnMeta) kv.Isolation {
	if s.own != nil {
		return kv.ReadCommitted
	}
	return m.Isolation
}

// Earlier returns s as it was before it moved on from ts. It serves to complete an Unrecorded read at ts, and has the same restrictions.
func (s Snapshot) Earlier(ts hlc.Timestamp) Snapshot {
	s.own = &ownTime{ts: ts, limit: ts, used: true}
	return s
}

// Newest returns a snapshot of the values that are committed now. Its reads do not fix the transaction's snapshot, and its locks do
// not fail because a row has changed since then. Foreign keys and the catalog need this, as in PostgreSQL.
//
// At SERIALIZABLE, Newest returns the zero value, because all reads must be valid at the commit.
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

// Frozen returns the active timestamp as a snapshot that later queries do not change. Above READ COMMITTED, this is the zero value,
// because all queries share the timestamp of the transaction.
//
// At READ COMMITTED, the reads of a frozen snapshot are never uncertain. So the caller must call Settle first, unless the query has
// already read the same keys.
func (t *Txn) Frozen() (s Snapshot) {
	if t.takesSnapshots() {
		s.own = &ownTime{ts: t.meta.ReadTS, limit: t.meta.ReadTS, used: true, stale: t.snapshot.stale}
	}
	return s
}

// Keep settles the active snapshot, and returns it with a new mark. The caller must close the mark.
func (t *Txn) Keep(ctx context.Context) (Snapshot, error) {
	if err := t.Settle(ctx, ForTimestamp); err != nil {
		return Snapshot{}, err
	}
	s := t.Frozen()
	s.Writes = t.Mark()
	return s, nil
}

// Mark is a position in the writes of a transaction, like a command ID in PostgreSQL. It ends with its transaction, and with Restart.
type Mark interface {
	// Changed reports whether the transaction has written a key since the mark. The key must have had a value at the mark.
	// Changed sends a request only if writes have spilled since then.
	Changed(ctx context.Context, key []byte) (bool, error)
	// Precedes reports whether the mark hides the write with a sequence number.
	Precedes(seq uint32) bool
	// Share adds an owner and returns the mark. Each owner must call Close.
	Share() Mark
	// Close releases the replaced writes that only the mark needs, once all owners have called it.
	Close()
}

// mark is a savepoint, so the buffer and the intents keep the writes that later ones replace.
type mark struct {
	// t is nil once the mark has ended.
	t      *Txn
	at     Savepoint
	owners int
	// past has the buffered writes up to the mark. Most marks never need it, so the first read after a later write builds it. A spill
	// and a rollback set it to nil.
	past *writeBuffer
	// spilled says that writes have left the buffer since the mark.
	spilled bool
	// withDeletions has the prefixes of the indexes in which these writes have deleted or replaced keys (FindRow).
	withDeletions map[string]bool
}

// noteSpill tells the marks that the writes in b are about to leave it.
func (t *Txn) noteSpill(b *writeBuffer) {
	for _, m := range t.marks {
		m.past, m.spilled = nil, true
		if m.withDeletions == nil {
			m.withDeletions = map[string]bool{}
		}
		b.ascend(keys.TableMin, keys.KeyMax, func(w bufferedWrite) bool {
			if index := indexPrefix(w.key); (w.value == nil && w.seq > m.at.seq || w.replacedSeq > m.at.seq) && !m.withDeletions[string(index)] {
				m.withDeletions[string(index)] = true
			}
			return true
		})
	}
}

func indexPrefix(key keys.Key) keys.Key { return key[:min(len(key), keys.IndexPrefixLen)] }

// Mark returns the present position. It copies nothing.
func (t *Txn) Mark() Mark {
	m := &mark{t: t, at: t.Savepoint(), owners: 1}
	t.marks = append(t.marks, m)
	return m
}

// buffer returns the buffered writes up to the mark. The result is valid until the transaction writes.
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
	if changed := t.WroteSince(key, m.at.seq); changed || !m.spilled {
		return changed, nil
	}
	return m.changedInSpill(ctx, key)
}

// changedInSpill is like Changed for the writes that have left the buffer.
func (m *mark) changedInSpill(ctx context.Context, key []byte) (bool, error) {
	t := m.t
	if t.IsTemporary(key) { // the tree has no sequence numbers, so a write of the same value goes unnoticed
		was, _, err := t.reading(Snapshot{Writes: m}).temporaryTree().Get(key)
		if err != nil {
			return false, err
		}
		was = bytes.Clone(was)
		is, _, err := t.reading(Snapshot{}).temporaryTree().Get(key)
		return is == nil || !bytes.Equal(was, is), err
	}
	// This read ignores all own writes up to the mark. If it finds an own value anyway, that value is a later one.
	at := Snapshot{}.Earlier(t.meta.ReadTS)
	later := reading{t: t, at: at, buf: &writeBuffer{}, hidden: append(slices.Clip(t.meta.IgnoredSeqs), kv.SeqRange{To: m.at.seq})}
	read := []Read{{Key: key, NoValue: true}}
	if err := later.keys(ctx, read, KeyOptions{}, kv.WaitBlock); err != nil || read[0].TS != 0 || read[0].Found {
		return read[0].TS == 0, err
	}
	// Either a later write has deleted the key, or the key has never had a committed value.
	err := t.reading(at).keys(ctx, read, KeyOptions{}, kv.WaitBlock)
	return !read[0].Found, err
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

// endMarks ends all marks and savepoints. The owner of a mark may close it later, when the Txn already serves another session.
func (t *Txn) endMarks() {
	for _, m := range t.marks {
		m.t, m.past = nil, nil
	}
	clear(t.marks)
	t.savepoints, t.marks = t.savepoints[:0], t.marks[:0]
}

// HasMarks reports whether a mark is open.
func (t *Txn) HasMarks() bool { return len(t.marks) > 0 }

// mayRollBack reports whether a savepoint could undo writes. Marks are savepoints too, but the transaction never rolls back to one.
func (t *Txn) mayRollBack() bool { return len(t.savepoints) > len(t.marks) }
