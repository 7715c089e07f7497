package observe

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRingKeepsTheLastValues(t *testing.T) {
	r := Ring[int]{Capacity: 3}
	require.Empty(t, r.All())
	var added []int
	for i := range 8 {
		r.Add(i)
		added = append(added, i)
		require.Equal(t, added[max(len(added)-3, 0):], r.All())
	}
	require.Nil(t, r.Find(func(v *int) bool { return *v == 4 }))
	*r.Find(func(v *int) bool { return *v == 6 }) = 0
	require.Equal(t, []int{5, 6, 7}, r.All(), "Find returns a copy")
}
