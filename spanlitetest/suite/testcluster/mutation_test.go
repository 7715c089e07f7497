//go:build mutation

package testcluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/invariant"
)

// TestMutations shows that TestHotRowLosesLeader depends on the check of premises.
func TestMutations(t *testing.T) {
	t.Run(string(invariant.TrustPremises), func(t *testing.T) {
		invariant.Mutate(invariant.TrustPremises)
		defer invariant.Mutate("")
		require.Equal(t, "[[1002]]", followLostCommit(t, "BEGIN;"+hotUpdate+"; SELECT n FROM hot WHERE id = 1"))
	})
}
