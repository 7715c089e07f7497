package clusterversion

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGate(t *testing.T) {
	const next = Feature(Latest + 1)
	g := NewGate(Latest)
	require.False(t, g.Active(next))
	g.Raise(Latest + 1)
	require.True(t, g.Active(next))
	g.Raise(Latest)
	require.True(t, g.Active(next), "the version never falls")

	var none *Gate
	require.True(t, none.Active(Feature(Latest)))
	require.False(t, none.Active(next))
}
