package mvcc

// This file has the steps of TestAgainstModel for a transaction that spills. Its writes enter the model only at its commit, so all other
// checks of the model show that spilled versions behave like buffered writes.

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

type modelSpill struct {
	modelVersion
	key string
	seq uint32
}

func (m *model) hasSpilled(start, end string) bool {
	return slices.ContainsFunc(m.spilled, func(s modelSpill) bool { return start <= s.key && s.key < end })
}

func (m *model) lastSpilled() map[string]modelSpill {
	last := map[string]modelSpill{}
	for _, s := range m.spilled {
		last[s.key] = s
	}
	return last
}

// spillStep writes key, rolls back some writes, ends the transaction, or tidies earlier ones.
func (m *model) spillStep(t *testing.T, rng *rand.Rand, c *Cursor, w *storage.Batch, key string, now hlc.Timestamp, d *Stats) {
	txn := &m.spiller
	txn.WriteTS = now
	switch step := rng.IntN(20); {
	case step < 15 && m.intents[key].txn == nil:
		txn.Seq++
		s := modelSpill{modelVersion{ts: now, deleted: rng.IntN(3) == 0}, key, txn.Seq}
		if !s.deleted {
			s.value = fmt.Sprint("s", now)
		}
		req := IntentRequest{Key: keys.Key(key), Value: []byte(s.value), Deleted: s.deleted, Seq: s.seq, Txn: txn, Strength: kv.LockUpdate}
		ts, err := WriteSpilled(c, w, &req, d)
		require.NoError(t, err)
		spans := []keys.Span{{Start: req.Key, End: keys.Next(req.Key)}}
		m.spilled, m.spills = append(m.spilled, s), m.spills.With(SpillChange{Txn: *txn, First: ts, Last: ts, Spans: spans})
	case step == 15 && len(m.spilled) > 0:
		kept := rng.IntN(len(m.spilled))
		txn.Ignore(kv.SeqRange{From: m.spilled[kept].seq, To: txn.Seq})
		m.spilled, m.spills = m.spilled[:kept], m.spills.With(SpillChange{Txn: *txn})
	case step == 16 && len(m.spills.Untidy().All()) > 0:
		span, err := NextToTidy(c.r, m.spills.Untidy())
		require.NoError(t, err)
		if span.Contains(keys.Key(key)) {
			span.End = keys.Next(keys.Key(key))
		}
		changes, err := Tidy(c.r, w, m.spills.Untidy(), span, d)
		require.NoError(t, err)
		m.spills = m.spills.With(changes...)
	case step > 16:
		status := kv.TxnAborted
		if step > 17 {
			status = kv.TxnCommitted
			for key, s := range m.lastSpilled() {
				m.versions[key] = append(m.versions[key], modelVersion{now, s.value, s.deleted})
			}
		}
		m.spilled, m.spills = nil, m.spills.With(SpillChange{Txn: *txn, Status: status})
		*txn = kv.TxnMeta{ID: kv.TxnID{txn.ID[0] + 1}, Spilled: true}
	}
}

// checkSpilled checks what the open transaction reads, which locks it has, and which reads must push it.
func (m *model) checkSpilled(t *testing.T, rng *rand.Rand, e *storage.Engine, now hlc.Timestamp, nKeys int) {
	c := m.cursor(e, rng.IntN(2) == 0)
	defer func() { require.NoError(t, c.Close()) }()
	c.Progress = nil
	o := ScanOptions{TS: now - hlc.Timestamp(rng.IntN(30)), Txn: &m.spiller, NoIntents: true, Reverse: rng.IntN(2) == 0}
	var rows kv.Rows
	_, err := c.Scan(keys.Key("\x10"), keys.Key("\x11"), &o, &rows)
	require.NoError(t, err)
	scanned, last := map[string]string{}, m.lastSpilled()
	for key, value := range rows.Pairs {
		scanned[string(key)] = string(value)
	}
	for i := range nKeys {
		want, written := last[tkey(i)]
		key := keys.Key(tkey(i))
		lock, err := c.SpilledLock(key, kv.TxnID{})
		require.NoError(t, err)
		require.Equal(t, written, lock.Txn != nil)
		own, err := c.OwnWrites(key, &m.spiller)
		require.NoError(t, err)
		require.Equal(t, want.seq, own.Changed)
		_, err = c.Get(key, &ReadOptions{TS: now, NoIntents: true})
		require.Equal(t, written, err != nil)
		if got, err := c.Get(key, &o.ReadOptions); written {
			require.NoError(t, err)
			require.Equal(t, want.value, string(got.Value))
			require.Equal(t, want.value, scanned[want.key])
		}
	}
}

func FuzzSpillChanges(f *testing.F) {
	var seed kv.Coder
	CodeSpillChanges(&seed, &[]SpillChange{{First: 1, Last: 2, Spans: []keys.Span{{Start: keys.Key("a"), End: keys.Key("b")}}}})
	f.Add(seed.Buf)
	f.Fuzz(func(_ *testing.T, data []byte) {
		var changes []SpillChange
		c := kv.NewDecoder(data)
		if CodeSpillChanges(c, &changes); c.Done() == nil {
			noSpills.With(changes...).Untidy()
		}
		if isSpilled(data) {
			spilledValue(data).ownWrites()
		}
	})
}
