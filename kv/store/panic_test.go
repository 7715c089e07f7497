package store

import (
	"context"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

// panickingFilter stands for a bug that strikes while a request holds its latches.
type panickingFilter struct{ kv.RowFilter }

func (panickingFilter) Within(context.Context) {}
func (panickingFilter) Begin()                 { panic("planted bug") }

// TestPanicEndsProcess sends a request that panics from a goroutine that recovers, as an SQL session does.
func TestPanicEndsProcess(t *testing.T) {
	const variable = "SPANLITE_TEST_PANIC"
	if os.Getenv(variable) != "" {
		n, _ := newCluster(t, 1).leaderOf(tkey(1))
		defer func() { _ = recover() }()
		scan := kv.Op{Kind: kv.OpScan, Key: tkey(1), EndKey: tkey(2), Filter: panickingFilter{}}
		require.NoError(t, n.sender.Send(t.Context(), &kv.Batch{Ops: []kv.Op{scan}}))
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestPanicEndsProcess$", "-test.timeout=1m")
	child.Env = append(os.Environ(), variable+"=1")
	out, _ := child.CombinedOutput()
	require.Contains(t, string(out), "panic: planted bug")
	require.Equal(t, 2, child.ProcessState.ExitCode())
}
