package replica

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

func TestAllowance(t *testing.T) {
	const all = 100 << 10
	a := NewAllowance(all)
	ctx, first := a.NewClaim(t.Context())
	_, second := a.NewClaim(t.Context())
	read := func(c *Claim, n int, outcome error) error {
		b := &kv.Batch{Ops: []kv.Op{{Kind: kv.OpGet}, {Kind: kv.OpScan, Rows: new(kv.Rows)}}}
		err := c.read(ctx, b, func() error {
			b.Ops[0].Value, b.Ops[1].Rows.Buf = make([]byte, n/2), make([]byte, n/2)
			return outcome
		})
		require.Equal(t, err != nil, resultBytes(b) == 0, "a failure drops the results")
		return err
	}

	require.NoError(t, first.Admit(2*all), "a single batch may have any size")
	require.NoError(t, read(first, 2*all, nil))
	require.NoError(t, second.Admit(smallBytes))
	require.NoError(t, read(second, smallBytes, nil))
	require.ErrorIs(t, second.Admit(smallBytes+1), errNoRoom)
	require.False(t, second.Missed(read(second, all, ErrConflict)))
	require.True(t, second.Missed(read(second, all/2, nil)))

	first.Release()
	require.True(t, second.AwaitRoom(ctx))
	require.True(t, first.Missed(read(first, all/2, nil)), "the room is reserved")
	require.NoError(t, read(second, all/2, nil))
	ended, cancel := context.WithCancel(ctx)
	cancel()
	require.False(t, first.AwaitRoom(ended))

	first.Release()
	second.Release()
	require.True(t, a.requests.tryAcquire(all) && a.results.tryAcquire(all) && a.reads.tryAcquire(2))
}

func TestAllowanceLimitsTheSum(t *testing.T) {
	const half = 100 << 10
	all := NewAllowance(2 * half)
	var claims [3]*Claim
	for i := range claims {
		_, claims[i] = all.Half().NewClaim(t.Context())
	}
	for _, c := range claims[:2] {
		require.NoError(t, c.Admit(10*half), "no sender takes more than its half")
		require.True(t, c.keep(10*half))
	}
	require.ErrorIs(t, claims[2].Admit(half), errNoRoom)
	require.False(t, claims[2].keep(half))
	claims[0].Release()
	require.NoError(t, claims[2].Admit(half), "the refusal has kept no room")
	require.True(t, claims[2].AwaitRoom(t.Context()))
}
