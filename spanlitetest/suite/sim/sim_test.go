package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/suite/sim/history"
	"github.com/spanlite/spanlite/spanlitetest/suite/testcluster"
)

// number returns the value of an environment variable, or defaultValue if it is not set.
func number(t *testing.T, name string, defaultValue int) int {
	s := os.Getenv(name)
	if s == "" {
		return defaultValue
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatalf("%s=%s: want a number", name, s)
	}
	return n
}

// firstScanSeed is the first of four consecutive seeds with Config.Scans.
const firstScanSeed = 9

// randomConfig returns the cluster for a seed. The periods have no common divisor, so all combinations occur.
func randomConfig(seed int, burst time.Duration) Config {
	cfg := Config{Seed: uint64(seed), Level: history.Level(seed % 3), Duration: burst}
	if seed%4 == 3 {
		cfg.Nodes = 5
	}
	cfg.Faults = AllFaults
	if seed%11 > 6 {
		// With few kinds of faults, each combination of them is frequent (Groce et al., "Swarm Testing", 2012).
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		cfg.Faults = []Fault{Crash}
		for range 3 {
			cfg.Faults = append(cfg.Faults, AllFaults[rng.IntN(len(AllFaults))])
		}
	}
	if seed%5 == 4 {
		cfg.Previous, cfg.Faults = true, slices.Concat(cfg.Faults, slices.Repeat([]Fault{Upgrade}, len(cfg.Faults)*2/3))
	}
	if seed%7 > 2 {
		cfg.Regions = 3
	}
	if seed%13 >= firstScanSeed {
		// Most anomalies of these workloads need three transactions at a time.
		cfg.Scans, cfg.Clients = true, 6
	}
	// Old versions expire during a long quiet period.
	cfg.Node = func(_ int, c *server.Config) { c.GCTTL = 10 * time.Minute }
	return cfg
}

// observed makes a run append the logs of its nodes to the file SPANLITE_SIM_LOG, and its traffic to SPANLITE_SIM_TRACE.
func observed(t *testing.T, cfg Config) Config {
	for name, w := range map[string]*io.Writer{"SPANLITE_SIM_LOG": &cfg.Log, "SPANLITE_SIM_TRACE": &cfg.Trace} {
		if path := os.Getenv(name); path != "" {
			f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, f.Close()) })
			*w = f
		}
	}
	return cfg
}

// report logs the result of a run. After a failure, it adds the details and the command that repeats the run.
func report(t *testing.T, r *Result, command string) {
	t.Helper()
	if len(r.Anomalies) == 0 && !t.Failed() {
		t.Log(r, r.Events)
		return
	}
	t.Log("\n" + strings.Join(slices.Concat(r.Schedule, r.Replicas), "\n"))
	if !testcluster.Reproducible {
		command += " (the same faults; this build has not used the seed for the order of goroutines)"
	}
	t.Errorf("%s\n%s", command, r)
}

// TestSameCourse runs each of some seeds twice. The runs must be equal to the last byte. It uses the variables of
// TestRandom.
func TestSameCourse(t *testing.T) {
	if !testcluster.Reproducible {
		t.Skip("needs the seeded runtime: make mutations")
	}
	first, runs := number(t, "SPANLITE_SIM_SEED", 1), number(t, "SPANLITE_SIM_RUNS", 4)
	for seed := first; seed < first+runs; seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			cfg := observed(t, randomConfig(seed, time.Duration(number(t, "SPANLITE_SIM_SECONDS", 20))*time.Second))
			cfg.Quiet = 2 * time.Minute
			one, other := Run(t, cfg), Run(t, cfg)
			t.Log(one)
			require.Equal(t, one.Schedule, other.Schedule)
			require.Equal(t, one.String(), other.String())
		})
	}
}

// TestRandom runs random faults and random clients. Three environment variables configure it. SPANLITE_SIM_SEED is the first
// seed, SPANLITE_SIM_RUNS the number of runs, and SPANLITE_SIM_SECONDS the virtual time of each run.
func TestRandom(t *testing.T) {
	runs := 6
	if testing.Short() {
		runs = 2
	}
	first := number(t, "SPANLITE_SIM_SEED", 1)
	runs = number(t, "SPANLITE_SIM_RUNS", runs)
	seconds := number(t, "SPANLITE_SIM_SECONDS", 20)
	runSeeds(t, first, runs, seconds)
}

// TestScans runs the workloads of Config.Scans, which the first seeds of TestRandom do not have. Each isolation level gets a short run.
func TestScans(t *testing.T) {
	runs := 3
	if testing.Short() {
		runs = 1
	}
	runSeeds(t, firstScanSeed, runs, 8)
}

// runSeeds runs consecutive seeds as subtests.
func runSeeds(t *testing.T, first, runs, seconds int) {
	for seed := first; seed < first+runs; seed++ {
		cfg := randomConfig(seed, time.Duration(seconds)*time.Second)
		t.Run(fmt.Sprintf("seed=%d/%s", seed, cfg.Level), func(t *testing.T) {
			report(t, Run(t, observed(t, cfg)), fmt.Sprintf("make sim SIM_SEED=%d SIM_RUNS=1 SIM_SECONDS=%d", seed, seconds))
		})
	}
}

// TestStalledDisks blocks disks repeatedly while ranges and leases move. The run hangs if a mutex is held while a disk is
// written, because virtual time does not pass while a goroutine waits for a mutex. It uses SPANLITE_SIM_SEED and
// SPANLITE_SIM_RUNS like TestRandom, with one run by default.
func TestStalledDisks(t *testing.T) {
	first, runs := number(t, "SPANLITE_SIM_SEED", 1), number(t, "SPANLITE_SIM_RUNS", 1)
	for seed := first; seed < first+runs; seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			r := Run(t, Config{Seed: uint64(seed), Duration: 20 * time.Second, Faults: []Fault{
				StallDisk, StallDisk, StallDisk, Isolate, Crash, Split, Merge, MoveReplica, MoveLease,
			}})
			if len(r.Anomalies) > 0 {
				t.Errorf("%s\n%s", r, strings.Join(r.Schedule, "\n"))
			}
		})
	}
}
