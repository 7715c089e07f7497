package replica

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/internal/latch"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/raftgroup"
)

// stoppedGroup stays in term 0.
type stoppedGroup struct{ Group }

func (stoppedGroup) Lease() raftgroup.Lease { return raftgroup.Lease{} }

type locklessParticipant struct{ Participant }

func (locklessParticipant) LeaseEnded(error) {}

// TestCommandIsLostAfterShut follows the order in which a store closes: it shuts its replicas, and then ends their proposals. A
// rollback has no deadline, so it would wait for the command's latches forever.
func TestCommandIsLostAfterShut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &Replica{p: locklessParticipant{}}
		r.group.Store(&groupBox{stoppedGroup{}})
		r.mu.leaseChanged = make(chan struct{})
		latches := []latch.Latch{{Start: keys.Key("k"), Write: true}}
		guard, err := r.latch(t.Context(), latches, nil)
		require.NoError(t, err)
		go func() { _, _ = r.latch(t.Context(), latches, nil) }()
		synctest.Wait()
		require.Equal(t, 1, r.latches.Waiting())

		r.Shut()
		r.addLost(lostCommand{id: 1, guard: guard})
		require.Zero(t, r.latches.Waiting())
	})
}
