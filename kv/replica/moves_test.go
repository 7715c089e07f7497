package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup"
)

// TestMovesAfterCrash writes and resolves intents on overlapping keys, with a crash after each entry. The replay must find the intents
// of each move, although tables of later entries were ingested. Without the intents, the moves must fail.
func TestMovesAfterCrash(t *testing.T) {
	fs, rng := vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 2))
	e := openEngine(t, fs)
	defer e.Close()
	create(t, e)
	require.NoError(t, e.Flush())
	r := openReplica(t, e, 1, Hooks{})
	var log []raftgroup.Entry
	run := func(evaluate func(*mvcc.Cursor, *storage.Batch, *Stats)) (moves []byte) {
		b, cursor, c := e.NewBatch(), mvcc.NewCursor(e), command{kind: cmdWrite, term: 6}
		defer b.Close()
		evaluate(cursor, b, &c.stats)
		require.NoError(t, cursor.Close())
		if c.writes, moves = b.Repr(), b.Moves(); moves != nil {
			c.writes, c.moves = moves, true
			_, err := e.ExpandMoves(moves[:rng.IntN(len(moves))])
			require.Error(t, err)
		}
		log = append(log, raftgroup.Entry{Index: raftgroup.InitialIndex + 1 + raftgroup.Index(len(log)), Term: 6, Data: c.encode(nil)})
		require.NoError(t, r.Apply(log[len(log)-1:]))

		crashed := openEngine(t, fs.CrashClone(vfs.CrashCloneCfg{}))
		defer crashed.Close()
		restarted := openReplica(t, crashed, 1, Hooks{})
		index, _ := restarted.AppliedIndex()
		require.NoError(t, restarted.Apply(log[index-raftgroup.InitialIndex:]))
		require.Equal(t, checksum(t, e, r.Desc()), checksum(t, crashed, r.Desc()))
		return moves
	}
	for round := range 16 {
		txn := &kv.TxnMeta{ID: kv.TxnID{1, byte(round)}, WriteTS: hlc.Timestamp(100 + round), Anchor: keys.TableMin}
		from, n, undone := rng.IntN(500), 10+rng.IntN(200), round%4 == 3
		for seq := range uint32(1 + round%2) {
			run(func(c *mvcc.Cursor, b *storage.Batch, d *Stats) {
				for i := range n {
					req := mvcc.IntentRequest{Key: fmt.Appendf(keys.Key{0x10}, "%04d", from+i), Txn: txn, Seq: seq + 1, Deleted: i%5 == 0}
					req.Value = bytes.Repeat([]byte{byte(rng.Int())}, i%7*50)
					_, err := mvcc.WriteIntent(c, b, &req, d)
					require.NoError(t, err)
				}
			})
		}
		if undone {
			txn.IgnoredSeqs = []kv.SeqRange{{From: 2, To: 2}}
		}
		moves := run(func(c *mvcc.Cursor, b *storage.Batch, d *Stats) {
			_, _, err := mvcc.ResolveIntents(c, b, keys.TableMin, keys.KeyMax, &mvcc.Resolution{Txn: txn, Status: kv.TxnCommitted, Move: true}, 0, d)
			require.NoError(t, err)
		})
		require.Equal(t, undone, moves == nil)
		_, err := e.ExpandMoves(moves)
		require.ErrorAs(t, err, new(*storage.CorruptionError))
	}
}
