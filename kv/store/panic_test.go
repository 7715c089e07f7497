package store

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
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
	if path := os.Getenv(variable); path != "" {
		report, err := os.Create(path)
		require.NoError(t, err)
		require.NoError(t, debug.SetCrashOutput(report, debug.CrashOptions{}))
		n, _ := newCluster(t, 1).leaderOf(tkey(1))
		defer func() { _ = recover() }()
		scan := kv.Op{Kind: kv.OpScan, Key: tkey(1), EndKey: tkey(2), Filter: panickingFilter{}}
		require.NoError(t, n.sender.Send(t.Context(), &kv.Batch{Ops: []kv.Op{scan}}))
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestPanicEndsProcess$", "-test.timeout=1m")
	path := filepath.Join(t.TempDir(), "crash.txt")
	child.Env = append(os.Environ(), variable+"="+path)
	require.Error(t, child.Run())
	report, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Contains(t, string(report), "panic: planted bug")
	require.Contains(t, string(report), "panickingFilter.Begin", "the report has the original stack")
}
