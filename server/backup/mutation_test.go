//go:build mutation

package backup

import (
	"testing"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/spanlitetest/suite/soak"
)

func TestMutations(t *testing.T) {
	soak.RequireCaught(t, "TestSnapshotsAgreeWithHistory", invariant.IgnoreRangeDeletions)
}
