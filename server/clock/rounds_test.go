package clock

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// TestRoundsAreShared runs 100 callers. Each result must come from a round that has begun after the
// call and has announced the caller's snapshot.
func TestRoundsAreShared(t *testing.T) {
	for _, roundTrip := range []time.Duration{time.Millisecond, 60 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			var now, rounds atomic.Uint64
			var snapshots sync.Map // by the result of the round
			rs := Rounds{Go: func(f func(context.Context)) { go f(t.Context()) }, Timeout: time.Minute, Ask: func(ctx context.Context, snapshot hlc.Timestamp) (hlc.Timestamp, error) {
				rounds.Add(1)
				latest := hlc.Timestamp(now.Add(1))
				snapshots.Store(latest, snapshot)
				return latest, kv.Sleep(ctx, roundTrip)
			}}
			began := time.Now()
			var callers sync.WaitGroup
			for i := range 100 {
				callers.Go(func() {
					assert.NoError(t, kv.Sleep(t.Context(), roundTrip*time.Duration(i)/100))
					for range 20 {
						snapshot, called := hlc.Timestamp(now.Add(1)), time.Now()
						latest, err := rs.Latest(t.Context(), snapshot)
						assert.NoError(t, err)
						assert.Greater(t, latest, snapshot)
						announced, _ := snapshots.Load(latest)
						assert.GreaterOrEqual(t, announced, snapshot)
						assert.LessOrEqual(t, time.Since(called), roundTrip+roundPatience)
					}
				})
			}
			callers.Wait()
			require.LessOrEqual(t, int(rounds.Load()), 2*int(time.Since(began)/min(roundTrip, roundPatience)))
		})
	}
}

// TestRoundOutlivesCaller checks that a cancelled statement neither fails nor delays the others in its round.
func TestRoundOutlivesCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rs := Rounds{Go: func(f func(context.Context)) { go f(t.Context()) }, Timeout: time.Minute, Ask: func(ctx context.Context, _ hlc.Timestamp) (hlc.Timestamp, error) {
			return 7, kv.Sleep(ctx, time.Second)
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		began := time.Now()
		var callers sync.WaitGroup
		for _, own := range []context.Context{t.Context(), ctx, t.Context()} {
			callers.Go(func() {
				_, err := rs.Latest(own, 0)
				assert.Equal(t, own == ctx, err != nil)
			})
			synctest.Wait()
		}
		callers.Wait()
		require.Equal(t, time.Second+roundPatience, time.Since(began))
	})
}
