package observe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMergedStatistics divides executions between two nodes in each possible place. The sum must not depend on the place.
func TestMergedStatistics(t *testing.T) {
	millis := []time.Duration{4, 2, 4, 9, 5, 4, 7, 5}
	for cut := 1; cut < len(millis); cut++ {
		var a, b StatementStats
		for i, ms := range millis {
			if i < cut {
				a.add(ms*time.Millisecond, 2)
			} else {
				b.add(ms*time.Millisecond, 2)
			}
		}
		a.Merge(&b)
		require.Equal(t, []int64{8, 16}, []int64{a.Calls, a.Rows})
		require.InDeltaSlice(t, []float64{2, 9, 5, 2}, []float64{a.Min, a.Max, a.Mean(), a.Deviation()}, 1e-9)
	}
}

func TestRegistryEvictsUnusedStatements(t *testing.T) {
	r := newStatementRegistry()
	used := r.counter(StatementKey{ID: -1}, "used")
	used.usage++
	for id := range int64(statementsMax) {
		r.counter(StatementKey{ID: id}, "unused")
	}
	require.Less(t, len(r.counters), statementsMax)
	require.Same(t, used, r.counter(StatementKey{ID: -1}, "used"))
	evictions, _ := r.evicted()
	require.EqualValues(t, 1, evictions)
}

func TestRegistryForgetsMatchingStatements(t *testing.T) {
	r := newStatementRegistry()
	first := r.counter(StatementKey{User: 1, Database: 1, ID: 7}, "")
	second := r.counter(StatementKey{User: 2, Database: 1, ID: 7}, "")
	r.forget(StatementKey{User: 1, ID: 7})
	require.True(t, first.removed.Load())
	require.False(t, second.removed.Load())
	r.forget(StatementKey{})
	require.True(t, second.removed.Load())
}
