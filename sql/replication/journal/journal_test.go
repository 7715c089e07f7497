package journal

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
)

// chunks is a transaction and its clock.
type chunks map[string][]byte

func (chunks) Now() hlc.Timestamp { return 1 }

func (c chunks) Amend(ctx context.Context, key, value []byte) error { return c.Put(ctx, key, value) }

func (c chunks) Put(_ context.Context, key, value []byte) error {
	c[string(key)] = slices.Clone(value)
	return nil
}

// TestSavepoints writes records of all sizes between savepoints and rollbacks, and compares them with a list.
func TestSavepoints(t *testing.T) {
	type savepoint struct {
		mark    Mark
		stored  chunks
		records int
	}
	for seed := range uint64(50) {
		rng, stored := rand.New(rand.NewPCG(seed, 0)), chunks{}
		w := Writer{txn: stored, clock: stored}
		want, got := []string{}, []string{}
		var savepoints []savepoint
		for i := range 60 {
			switch n := rng.IntN(6); {
			case n == 0:
				savepoints = append(savepoints, savepoint{w.Mark(), maps.Clone(stored), len(want)})
			case n == 1 && savepoints != nil:
				savepoints = savepoints[:1+rng.IntN(len(savepoints))]
				sp := savepoints[len(savepoints)-1]
				clear(stored)
				maps.Copy(stored, sp.stored)
				w.RollbackTo(sp.mark)
				want = want[:sp.records]
			default:
				want = append(want, strings.Repeat(string(rune('A'+i)), rng.IntN(1<<rng.IntN(18))))
				require.NoError(t, w.append(t.Context(), KindMessage, 1, nil, []byte(want[len(want)-1])))
			}
		}
		require.NoError(t, w.Flush(t.Context()))
		var r Reader
		for i, key := range slices.Sorted(maps.Keys(stored)) {
			require.Equal(t, i == 0, Begins([]byte(key)))
			require.NoError(t, r.Read(stored[key], func(rec *Record) error {
				got = append(got, string(rec.Fields[1]))
				return nil
			}))
		}
		require.NoError(t, r.End())
		require.True(t, slices.Equal(want, got), "seed %d", seed)
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte{format, byte(KindTruncate), Cascade, 1, 4, 0, 0}, []byte{format, 64, 0, byte(KindLoad), 7, 0})
	f.Fuzz(func(_ *testing.T, first, second []byte) {
		var r Reader
		use := func(rec *Record) error {
			rec.Tables()
			return nil
		}
		if r.Read(first, use) == nil {
			_ = r.Read(second, use)
		}
	})
}
