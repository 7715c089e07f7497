package transport

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

type block int

func (b block) Size() int                  { return int(b) }
func (b block) AppendTo(dst []byte) []byte { return append(dst, make([]byte, b)...) }

// TestSilentPeerTakesBoundedMemory connects to a store that accepts connections and never answers. It must cost no more memory
// than its queues. Messages that do not fit must be dropped at once.
func TestSilentPeerTakesBoundedMemory(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	const limit = 64 << 10
	tr := NewGRPC(GRPCConfig{
		Store: 1, Clock: hlc.NewClock(hlc.WallSource, 0), QueueBytes: limit, Ticket: always("c"),
		Resolve: func(keys.StoreID) (string, bool) { return l.Addr().String(), true },
	})
	require.NoError(t, tr.Start(Handler{}))
	refused := 0
	for range 1000 {
		if err := tr.Send(2, Raft, block(1<<10)); err != nil {
			require.ErrorIs(t, err, ErrQueueFull)
			refused++
		}
	}
	s := tr.Stats()
	require.EqualValues(t, refused, s.Dropped)
	require.GreaterOrEqual(t, refused, 1000-2*limit>>10, "the queue, and one more on its way")
	require.LessOrEqual(t, s.QueuedBytes, int64(limit))
	// The sender may have emptied the queue just now. The peer counts as slow once the queue has filled again.
	require.Eventually(t, func() bool {
		_ = tr.Send(2, Raft, block(1<<10))
		return tr.Stats().SlowPeers == 1
	}, time.Minute, time.Millisecond)
	// Heartbeats have their own queue and connection.
	require.NoError(t, tr.Send(2, Liveness, block(100)))
	require.NoError(t, tr.Close())
}

type patientBlock struct{ block }

func (patientBlock) MayWait() bool { return true }

// TestPatientMessagesShareFrames counts the frames that leave the queue, in virtual time. The store has no address, so each is lost.
func TestPatientMessagesShareFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := NewGRPC(GRPCConfig{Store: 1, Ticket: always("c"), Resolve: func(keys.StoreID) (string, bool) { return "", false }})
		defer tr.Close()
		framesAfter := func(m Message) int64 {
			require.NoError(t, tr.Send(2, Raft, m))
			synctest.Wait()
			return tr.Stats().FramesLost
		}
		for range 5 {
			require.Zero(t, framesAfter(patientBlock{10}))
			time.Sleep(patience / 5)
		}
		synctest.Wait()
		require.EqualValues(t, 1, framesAfter(patientBlock{10}), "the time is over")
		require.EqualValues(t, 2, framesAfter(block(10)), "another message takes it along")
		require.EqualValues(t, 3, framesAfter(patientBlock{patientBytesMax}))
		require.Zero(t, tr.Stats().QueuedBytes)
	})
}
