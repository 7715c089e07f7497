package logstore

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// TestEntryIsNoFrame checks that an old entry in a recycled file is not taken for a frame, even if its term is the file's generation.
func TestEntryIsNoFrame(t *testing.T) {
	const generation = 6
	old := appendEntry(nil, &raftpb.Entry{Term: new(uint64(generation)), Index: new(uint64(11)), Data: []byte("command")})
	_, _, ok := decodeFrame(old, generation)
	require.False(t, ok)
}

// TestNoiseIsNoFrame checks that the zero bytes of a header count. Otherwise random bytes would often need a checksum of megabytes.
func TestNoiseIsNoFrame(t *testing.T) {
	const generation = 6
	for at := 13; at < 16; at++ {
		b := make([]byte, frameHeaderSize)
		b[at] = 1
		_, _, ok := decodeFrame(finishFrame(b, kindRemove, 7, generation, 0), generation)
		require.False(t, ok, "byte %d", at)
	}
}
