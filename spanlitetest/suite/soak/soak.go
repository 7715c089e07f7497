// Package soak decides how long the tests with generated input run, and with which seeds.
//
// Such a test consists of rounds, and a seed determines the input of a round. Two flags of the test select the seeds:
//
//	(none)           a few fixed seeds, so that the result does not change from run to run
//	-soak.time=10m   fresh seeds until the time is up
//	-soak.seed=123   this seed only, to repeat a finding
//
// "make soak" divides its time among all these tests. spanlitetest/suite/soak/runner lists them.
package soak

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

var (
	duration = flag.Duration("soak.time", 0, "run rounds with fresh seeds for this long")
	onlySeed = flag.Uint64("soak.seed", 0, "run only the round with this seed")
)

// failuresMax ends a long run. Further failures probably have the same cause.
const failuresMax = 3

// Rounds runs round as a subtest for each seed. By default, the seeds are 1 to n. If n is 0, the test is skipped by default.
// A long run has at least one round. It begins no round that would probably end after its time.
func Rounds(t *testing.T, n int, round func(t *testing.T, seed uint64)) {
	t.Helper()
	failures := 0
	run := func(seed uint64) {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { round(t, seed) }) {
			failures++
		}
	}
	switch {
	case *onlySeed != 0:
		run(*onlySeed)
	case *duration > 0:
		began := time.Now()
		for done := time.Duration(1); failures < failuresMax; done++ {
			run(1 + rand.Uint64N(1e12))
			if spent := time.Since(began); spent+spent/done > *duration {
				break
			}
		}
	case n == 0:
		t.Skip("runs only in make soak")
	default:
		for seed := range uint64(n) {
			run(seed + 1)
		}
	}
}

// Long reports whether a flag has selected the seeds. A round may then be larger than by default.
func Long() bool { return *duration > 0 || *onlySeed != 0 }

// Count reports work that a round has done, such as 500 "queries". The table of "make soak" shows the sum for each unit.
func Count(t *testing.T, n int, unit string) {
	t.Attr("count", fmt.Sprint(n, " ", unit))
}
