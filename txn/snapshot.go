package txn

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// Snapshot says what a read sees. The zero value is the transaction's own snapshot with all of its writes. DESIGN.md shows why
// the other values keep the isolation levels intact.
type Snapshot struct {
	// Writes, if set, hides the writes that the transaction has made after the mark. The mark of another transaction hides nothing.
	Writes Mark
	// Unrecorded leaves the read out of the read set, so it need not be valid at the commit. The caller may only rely on rows that
	// it reads again with a lock. It must also check whether the locking read has moved the snapshot.
	Unrecorded bool
	// own is nil if the read uses the timestamp of the transaction.
	own *ownTime
}

// ownTime is a read timestamp apart from that of the transaction. Its reads are unrecorded, and follow the rules of READ COMMITTED.
type ownTime struct {
	// Values in (ts, limit] are uncertain.
	ts, limit hlc.Timestamp
	observed  kv.Observations
	used      bool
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
// At SERIALIZABLE, Newest returns the transaction's own snapshot, because all reads must be valid at the commit.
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

// Frozen returns a snapshot that sees neither later writes of the transaction, nor the later snapshots of READ COMMITTED. The caller
// should close its Writes. At READ COMMITTED, its reads are never uncertain. So the caller must call Settle first, unless the statement has
// already read the same keys.
func (t *Txn) Frozen() Snapshot {
	s := Snapshot{Writes: t.Mark()}
	if t.meta.Isolation == kv.ReadCommitted && t.opts.AsOf.IsZero() {
		s.own = &ownTime{ts: t.meta.ReadTS, limit: t.meta.ReadTS, used: true}
	}
	return s
}

// Mark is a position in the writes of a transaction. A rollback to an earlier savepoint makes it invalid, and so does Restart.
type Mark interface {
	// Changed reports whether the transaction has written a key since the mark. It misses spilled writes.
	Changed(key []byte) bool
	// Spilled reports whether writes have left the buffer since the mark.
	Spilled() bool
	// Close releases the writes that only the mark needs. The end of the transaction does this, too.
	Close()
}

// mark is a savepoint, so the buffer and the intents keep the writes that later ones replace.
type mark struct {
	t  *Txn
	at Savepoint
	// buf has the buffered writes up to the mark. A spill sets it to nil, because it frees their memory.
	buf     *writeBuffer
	spilled bool
}

// Mark returns the present position. It does not copy the writes.
func (t *Txn) Mark() Mark {
	m := &mark{t: t, at: t.Savepoint(), buf: &writeBuffer{}}
	if t.buf.len() > 0 {
		m.buf.tree = t.buf.index().Clone()
	}
	t.marks = append(t.marks, m)
	return m
}

func (m *mark) Changed(key []byte) bool { return m.t.WroteSince(key, m.at.seq) }

func (m *mark) Spilled() bool { return m.spilled }

func (m *mark) Close() {
	if i := slices.Index(m.t.marks, m); i >= 0 {
		m.t.marks = slices.Delete(m.t.marks, i, i+1)
		m.t.Release(m.at)
	}
}
