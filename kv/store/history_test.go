package store

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

func TestPartsOfRange(t *testing.T) {
	part := func(from, to int, ttl time.Duration) SpanTTL {
		return SpanTTL{keys.Span{Start: tkey(from), End: tkey(to)}, ttl}
	}
	list := SpanTTLs{part(10, 20, 1), part(20, 30, 9), part(40, 50, 2)}
	for _, want := range [][]SpanTTL{
		{part(0, 10, 5)},
		{part(12, 14, 1)},
		{part(30, 40, 5)},
		{part(15, 20, 1), part(20, 30, 9), part(30, 40, 5), part(40, 45, 2)},
		{part(35, 40, 5), part(40, 50, 2), part(50, 60, 5)},
	} {
		d := &kv.RangeDescriptor{Start: want[0].Start, End: want[len(want)-1].End}
		require.Equal(t, want, slices.Collect(list.parts(d, 5)))
	}
}

func TestMergeKeepsHistory(t *testing.T) {
	clock := hlc.NewClock(func() int64 { return (24 * time.Hour).Microseconds() }, 0)
	c := collector{cfg: &Config{
		Clock: clock, GCTTL: func() time.Duration { return time.Hour },
		SpanTTLs: func() SpanTTLs { return SpanTTLs{{keys.Span{Start: tkey(0), End: tkey(10)}, time.Minute}} },
	}}
	collected := func(from int, ago time.Duration) *RangeInfo {
		return &RangeInfo{Desc: kv.RangeDescriptor{Start: tkey(from), End: tkey(from + 10)}, GCThreshold: clock.Peek().Add(-ago)}
	}
	require.True(t, c.mergeLosesHistory(collected(0, 2*time.Hour), collected(10, 2*time.Hour)), "different TTLs")
	require.True(t, c.mergeLosesHistory(collected(10, time.Minute), collected(20, 2*time.Hour)))
	require.True(t, c.mergeLosesHistory(collected(10, 2*time.Hour), collected(20, time.Minute)))
	require.False(t, c.mergeLosesHistory(collected(10, time.Minute), collected(20, time.Minute)))
	require.False(t, c.mergeLosesHistory(collected(10, 2*time.Hour), collected(20, 3*time.Hour)))
}
