package raftgroup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestTruncationPace counts the truncations of a large log in ten minutes.
func TestTruncationPace(t *testing.T) {
	const segment = 64 << 20
	var pace truncationPace
	now, size := time.Now(), int64(3*segment)
	count := func(growth int64) (n int) {
		for range 600 {
			now, size = now.Add(time.Second), size+growth
			if pace.due(now, size, segment) {
				n++
			}
		}
		return n
	}
	require.Equal(t, 9, count(100), "at rest")
	require.Equal(t, 600, count(segment/8), "under load")
	size = segment
	require.Zero(t, count(100), "a small log")
}
