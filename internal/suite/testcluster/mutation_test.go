//go:build mutation

package testcluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv/invariant"
)

func TestMutations(t *testing.T) {
	soak.RequireCaught(t, "TestStandby", invariant.SkipLastChanges)
	soak.RequireCaught(t, "TestCheckCluster", invariant.EarlyAck)
	soak.RequireCaught(t, "TestSchemaRaces", invariant.SkipRecheck)
	soak.RequireCaught(t, "TestLostLockStaysLost", invariant.ReviveLocks)
	soak.RequireCaught(t, "TestFailedReads", invariant.ForgetFailedReads)
	// TestHotRowLosesLeader depends on the check of commit dependencies.
	t.Run(string(invariant.TrustPremises), func(t *testing.T) {
		invariant.Mutate(invariant.TrustPremises)
		defer invariant.Mutate("")
		require.Equal(t, "[[1002]]", followLostCommit(t, "BEGIN;"+hotUpdate+"; SELECT n FROM hot WHERE id = 1"))
	})
}
