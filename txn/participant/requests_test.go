package participant

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

// TestEachKindIsEvaluated sends each kind of operation without its arguments. Most fail, but none for lack of latches or an evaluation.
func TestEachKindIsEvaluated(t *testing.T) {
	c := newCluster(t)
	for kind := range kv.OpKinds {
		op := kv.Op{Kind: kind, Key: key("a")}
		if kind.Division() != kv.DivideKey && kind.Division() != kv.DivideEnd {
			op.EndKey = key("b")
		}
		require.NotErrorIs(t, c.Send(t.Context(), &kv.Batch{Ops: []kv.Op{op}}), errNoEvaluation, kind)
	}
	require.Error(t, c.Send(t.Context(), &kv.Batch{Ops: []kv.Op{{Key: key("a")}}}))
}
