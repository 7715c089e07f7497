package table

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestAlterActions checks that each action says how it runs on each of its kinds of relations, and whether it recurses.
func TestAlterActions(t *testing.T) {
	for kind, a := range alterActions {
		require.NotEmpty(t, a.name, "action %d has no row", kind)
		require.NotZero(t, a.lock, "lock of %s", a.name)
		require.NotZero(t, a.on&onTable, a.name)
		require.Equal(t, a.runAlone == nil, a.apply != nil, "apply of %s", a.name)
		require.Equal(t, a.runAlone == nil, a.recurse != nil, "recurse of %s", a.name)
		require.Equal(t, a.on&(onView|onSequence) != 0, a.applyOther != nil, "applyOther of %s", a.name)
	}
}
