package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestPace adds up the pauses of one store until a surplus is removed.
func TestPace(t *testing.T) {
	total := func(m Move) (sum time.Duration) {
		for ; m.Surplus > 0; m.Surplus-- {
			_, pause := Pacer{Interval: time.Second}.Move(m)
			sum += pause
		}
		return sum
	}
	leases := Move{Kind: TransferLease, Limit: Limit{Leases: 1}, Surplus: 3}
	require.Equal(t, 3*time.Second, total(leases))
	leases.Surplus = 3000
	require.Less(t, total(leases), 150*time.Second)

	loaded := Move{Kind: Replace, Limit: Limit{Ranges: 1}, Costly: true, Surplus: 8}
	require.Greater(t, total(loaded), 2*time.Minute)
	loaded.Surplus = 1000
	require.Less(t, total(loaded), 70*time.Minute)
}
