package server

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spanlite/spanlite/sql/settings"
)

// release is the version of this source tree.
const release = "1.0.0-rc.2"

// commit is set by the Makefile, for builds without version control information.
var commit string

// Version returns the release, the commit and the version of the compiler.
func Version() string {
	return fmt.Sprintf("Spanlite %s (commit %s, %s, %s/%s, PostgreSQL %s compatible)",
		release, buildCommit(), runtime.Version(), runtime.GOOS, runtime.GOARCH, settings.ServerVersion)
}

// buildCommit returns the commit from which the program was built. A plus follows if the source was modified.
func buildCommit() string {
	commit, dirty := cmp.Or(commit, "unknown"), ""
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision" && len(s.Value) >= 10:
				commit = s.Value[:10]
			case s.Key == "vcs.modified" && s.Value == "true":
				dirty = "+"
			}
		}
	}
	return commit + dirty
}
