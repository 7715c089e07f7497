package sequence

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// slowStore calls pause before it returns the answer to the next increment.
type slowStore struct {
	*catalogtest.Store
	pause func()
}

func (s *slowStore) Increment(ctx context.Context, key []byte, by, ahead int64, backdate bool) (int64, hlc.Timestamp, error) {
	sum, since, err := s.Store.Increment(ctx, key, by, ahead, backdate)
	if pause := s.pause; pause != nil {
		s.pause = nil
		pause()
	}
	return sum, since, err
}

// TestRacesAtTheLimit runs other calls between an increment that exceeds the limit of a sequence and the return of its numbers.
func TestRacesAtTheLimit(t *testing.T) {
	for _, step := range []int64{1, 3, -3} {
		ctx, db := t.Context(), &slowStore{Store: catalogtest.New(1)}
		c, seq := New(db), &catalog.Sequence{Min: -100, Max: 100, Increment: step}
		key, final := Key(seq.ID, seq.Incarnation), 100/max(step, -step)*step
		counter := func() int64 {
			b := kv.Batch{Ops: []kv.Op{Read(seq)}}
			require.NoError(t, db.Send(ctx, &b))
			return b.Ops[0].Result
		}
		set := func(value int64) {
			_, _, err := db.Increment(ctx, key, value-counter(), 0, false)
			require.NoError(t, err)
		}
		next := func() int64 {
			n, _, _, err := c.take(ctx, seq, 1, 0, false)
			require.NoError(t, err)
			return n
		}
		exceed := func() {
			_, _, _, err := c.take(ctx, seq, 1, 0, false)
			require.Equal(t, sqlstate.SequenceGeneratorLimit, sqlstate.CodeOf(err))
		}

		set(final)
		db.pause = exceed
		exceed()
		require.Equal(t, final, counter(), "after two calls at the limit")

		db.pause = func() {
			set(0) // as setval does
			require.Equal(t, step, next())
		}
		exceed()
		require.Equal(t, 2*step, next(), "after setval")
	}
}
