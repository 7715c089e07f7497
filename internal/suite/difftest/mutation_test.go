//go:build mutation

package difftest

import (
	"testing"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv/invariant"
)

func TestMutations(t *testing.T) {
	soak.RequireCaught(t, "TestPlans", invariant.DropUnmatchedRows)
	soak.RequireCaught(t, "TestWrites", invariant.SkipMoveTriggers)
	soak.RequireCaught(t, "TestSchemaChanges", invariant.SkipPartitionIndexes)
	soak.RequireCaught(t, "TestFiles/session_state", invariant.KeepTraces)
}
