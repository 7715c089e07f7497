package server

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestEmptyStoreIsSmall counts the blocks of a store without rows, also after a restart.
func TestEmptyStoreIsSmall(t *testing.T) {
	cfg := inMemory()
	cfg.StoreDir = t.TempDir()
	for range 2 {
		n := startNode(t, cfg)
		require.Eventually(t, func() bool {
			info, err := os.Stat(filepath.Join(cfg.StoreDir, ballastFile))
			return err == nil && info.Size() > 0
		}, time.Minute, time.Millisecond)
		require.NoError(t, n.Stop())
		var bytes int64
		require.NoError(t, filepath.Walk(cfg.StoreDir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil {
				bytes += 512 * info.Sys().(*syscall.Stat_t).Blocks
			}
			return err
		}))
		t.Logf("%d kB", bytes>>10)
		require.Less(t, bytes, int64(20e6))
	}
}

func TestBallastGrowsWithLog(t *testing.T) {
	f := folder{dir: t.TempDir()}
	require.NoError(t, os.Mkdir(filepath.Join(f.dir, "log"), privateFolder))
	segment := filepath.Join(f.dir, "log", "1.log")
	require.NoError(t, os.WriteFile(segment, nil, 0o600))
	for logMB, want := range map[int64]int64{0: 8, 4: 8, 5: 16, 64: 128, 256: 128} {
		require.NoError(t, os.Truncate(segment, logMB<<20))
		require.Equal(t, want<<20, f.ballastBytes(1<<40))
	}
}
