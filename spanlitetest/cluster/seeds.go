package cluster

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
)

// Seeds runs f in virtual time for the seeds 1 to n, as the subtests "seed=1" and so on. It stops at the first seed that fails,
// and prints the command that repeats it.
func Seeds(t *testing.T, n int, f func(t *testing.T, seed uint64)) {
	t.Helper()
	for seed := uint64(1); seed <= uint64(n); seed++ {
		name := fmt.Sprintf("seed=%d", seed)
		if !t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, seed) }) }) {
			pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()+"/"+name), "/", "$/^") + "$"
			t.Fatalf("repeat this failure with: go test -run '%s'", strings.ReplaceAll(pattern, "'", `'\''`))
		}
	}
}
