package logstore

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// TestEntryIsNoFrame checks that an old entry in a recycled file is not taken for a frame, even if its term is the file's generation.
func TestEntryIsNoFrame(t *testing.T) {
	const generation = 6
	old := appendEntry(nil, &raftpb.Entry{Term: generation, Index: 11, Data: []byte("command")})
	_, _, ok := decodeFrame(old, generation)
	require.False(t, ok)
}
