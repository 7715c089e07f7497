package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseTraceParent(t *testing.T) {
	const ids = "0102030405060708090a0b0c0d0e0f10-a1a2a3a4a5a6a7a8"
	for text, want := range map[string]struct{ ok, sampled bool }{
		"00-" + ids + "-01":      {true, true},
		"00-" + ids + "-02":      {true, false},
		"01-" + ids + "-03-more": {true, true},
		"00-" + ids + "-01-more": {},
		"ff-" + ids + "-01":      {},
		"00-" + ids + "-0A":      {},
		"00-" + ids + "-0x":      {},
		"00-" + ids:              {},
		"":                       {},
		"00-00000000000000000000000000000000-a1a2a3a4a5a6a7a8-01": {},
		"00-0102030405060708090a0b0c0d0e0f10-0000000000000000-01": {},
	} {
		p, ok := ParseTraceParent(text)
		require.Equal(t, want.ok, ok, text)
		require.Equal(t, want.sampled, p.Sampled, text)
		require.Equal(t, ok, p.Trace[15] == 0x10 && p.Span[0] == 0xa1, text)
	}
}

func TestTraceParentIsSent(t *testing.T) {
	parent := &TraceParent{Trace: [16]byte{1, 15: 2}, Span: [8]byte{3, 7: 4}, Sampled: true}
	encoded := Codec{}.AppendBatch(nil, &Batch{TraceParent: parent})
	var b Batch
	require.NoError(t, Codec{}.DecodeBatch(encoded, &b))
	require.Equal(t, parent, b.TraceParent)
	for n := range encoded {
		require.Error(t, Codec{}.DecodeBatch(encoded[:n], &b))
	}
}
