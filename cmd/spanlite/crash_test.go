package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLastCrash checks that only a report at the end of the file counts.
func TestLastCrash(t *testing.T) {
	const line, report = "time=... level=INFO msg=\"a line\"\n", "fatal error: stack overflow\n\ngoroutine 1 [running]:\nmain.f()\n\tmain.go:1 +0x1\n"
	dir := t.TempDir()
	for _, logFile := range []string{"", filepath.Join(dir, "log")} {
		o := &startOptions{log: logOptions{file: logFile}}
		o.cfg.StoreDir = dir
		require.Nil(t, lastCrash(o))
		path := logFile
		if path == "" {
			path = filepath.Join(dir, crashFile)
		}
		for text, crashed := range map[string]bool{"": false, line: false, report: true, line + report: true, report + line: false} {
			require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
			require.Equal(t, crashed, lastCrash(o) != nil, text)
		}
	}
}
