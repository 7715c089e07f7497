package heaplimit

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRefusalsGrowWithHeap(t *testing.T) {
	var r regulator
	for _, c := range []struct {
		live     uint64
		refusals int // of 8 MiB in requests of 1 KiB
	}{{1400, 0}, {1401, 2}, {1601, 512}, {100, 0}} {
		r.observe(c.live, 1600)
		refusals := 0
		for range 8 << 10 {
			if r.refuses(1 << 10) {
				refusals++
			}
		}
		require.Equal(t, c.refusals, refusals, "heap of %d bytes", c.live)
	}
}

func TestOverflow(t *testing.T) {
	var r regulator
	var got string
	remove := r.register(Holder{DropCaches: func() { got += "drop " }, EndSessions: func() { got += "end " }})
	for i, c := range []struct {
		live uint64
		want string
	}{
		{1400, ""}, {1401, "drop "}, {1451, ""}, {1700, "drop "}, {1701, "end closed"},
		{1801, "drop closed"}, {1802, "end closed"}, // the end of the sessions has freed nothing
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
