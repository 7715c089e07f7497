package clienttest

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests cover the ways to get data back in a running cluster.

var rewrite = flag.Bool("rewrite", false, "write the output of the scripts in testdata/recovery")

// varying matches the parts of messages that differ between runs.
var varying = regexp.MustCompile(` at character \d+`)

// TestRecoveryScripts runs scripts in psql, and compares the statements, results and messages with a file.
func TestRecoveryScripts(t *testing.T) {
	psql := clientProgram(t, "psql")
	for _, name := range []string{"past"} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join("testdata", "recovery", name)
			script, err := os.Open(path + ".sql")
			require.NoError(t, err)
			defer script.Close()
			cmd := exec.CommandContext(t.Context(), psql, "-XqaAt", "-v", "VERBOSITY=terse", "-v", "backup="+t.TempDir(), startSpanlite(t))
			cmd.Stdin, cmd.Env = script, append(os.Environ(), "LC_ALL=C.UTF-8")
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			out = varying.ReplaceAll(out, nil)
			if *rewrite {
				require.NoError(t, os.WriteFile(path+".out", out, 0o644))
			}
			want, err := os.ReadFile(path + ".out")
			require.NoError(t, err)
			require.Equal(t, string(want), string(out))
		})
	}
}
