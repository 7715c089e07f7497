package heaplimit

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRefusalsGrowWithHeap(t *testing.T) {
	var r regulator
	for _, c := range []struct {
		live    uint64
		refused [2]bool // requests of 64 KiB and of 4 MiB
	}{{1400, [2]bool{}}, {1401, [2]bool{false, true}}, {1601, [2]bool{true, true}}, {100, [2]bool{}}} {
		r.observe(c.live, 1600)
		require.Equal(t, c.refused, [2]bool{r.refuses(64 << 10), r.refuses(4 << 20)}, "heap of %d bytes", c.live)
	}
}

func TestOverflow(t *testing.T) {
	var r regulator
	var got string
	remove := r.register(Holder{
		DropCaches: func() { got += "drop " }, CancelLargest: func() { got += "cancel " }, EndSessions: func() { got += "end " },
	})
	for i, c := range []struct {
		live uint64
		want string
	}{
		{1400, ""}, {1401, "drop "}, {1451, ""}, {1452, "drop cancel "}, {1700, "drop cancel "}, {1701, "end closed"},
		{1801, "drop cancel closed"}, {1802, "end closed"}, // the end of the sessions has freed nothing
		{1601, "closed"}, {1600, ""}, {1701, "drop end closed"}, {500, ""},
	} {
		got = ""
		if r.observe(c.live, 1600); r.overflowed.Load() {
			got += "closed"
		}
		require.Equal(t, c.want, got, "step %d", i)
	}
	remove()
	got = ""
	r.observe(5000, 1600)
	require.Empty(t, got)
}
