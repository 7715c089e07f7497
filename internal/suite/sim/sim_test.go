package sim

import (
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sim/history"
	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/internal/suite/testcluster"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
)

var (
	logPath   = flag.String("log", "", "a file to which runs append the logs of their nodes")
	tracePath = flag.String("trace", "", "a file to which runs append their traffic")
)

func TestMain(m *testing.M) {
	rowenc.ExternalBytes = 32 // so the growing lists become external values
	m.Run()
}

// burst is the virtual time in which clients are busy and faults follow each other.
const burst = 20 * time.Second

// scanClients is the number of clients for Config.Scans. Most anomalies of these workloads need three transactions at a time.
const scanClients = 6

// randomConfig returns the cluster for a seed. The periods have no common divisor, so all combinations occur.
func randomConfig(seed uint64) Config {
	cfg := Config{Seed: seed, Level: history.Level(seed % 3), Duration: burst, NoFastPaths: seed%17 >= 14, Spills: seed%19%3 == 1}
	cfg.ReadLeases = seed%23%3 != 2
	if seed%4 == 3 {
		cfg.Nodes = 5
	}
	cfg.Faults = AllFaults
	if seed%11 > 6 {
		// With few kinds of faults, each combination of them is frequent (Groce et al., "Swarm Testing", 2012).
		rng := rand.New(rand.NewPCG(seed, 0))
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
	if seed%19%2 == 1 {
		cfg.Distance = time.Duration(seed%19) * 4 * time.Millisecond
	}
	if seed%13 >= 9 {
		cfg.Scans, cfg.Clients = true, scanClients
	}
	// Old versions expire during a long quiet period.
	cfg.Node = func(_ int, c *server.Config) { c.GCTTL = 10 * time.Minute }
	return cfg
}

// observed makes a run write to the files of the flags -log and -trace.
func observed(t *testing.T, cfg Config) Config {
	for w, path := range map[*io.Writer]string{&cfg.Log: *logPath, &cfg.Trace: *tracePath} {
		if path != "" {
			f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, f.Close()) })
			*w = f
		}
	}
	return cfg
}

// check makes a run and reports its result. After a failure, it adds the details.
func check(t *testing.T, cfg Config) {
	t.Helper()
	r := Run(t, observed(t, cfg))
	soak.Count(t, r.Committed, "commits")
	soak.Count(t, sum(r.Faults), "faults")
	if len(r.Anomalies) == 0 && !t.Failed() {
		t.Log(cfg.Level, r, r.Events)
		return
	}
	t.Log("\n" + strings.Join(slices.Concat(r.Schedule, r.Replicas), "\n"))
	if !testcluster.Reproducible {
		t.Log("this build has not used the seed for the order of goroutines, as make sim does")
	}
	test, _, _ := strings.Cut(t.Name(), "/")
	t.Errorf("make sim SIM_TEST=%s SEED=%d\n%s: %s", test, cfg.Seed, cfg.Level, r)
}

// TestSameCourse runs a seed twice. The runs must be equal to the last byte.
func TestSameCourse(t *testing.T) {
	if !testcluster.Reproducible {
		t.Skip("needs the seeded runtime: make mutations")
	}
	soak.Rounds(t, 4, func(t *testing.T, seed uint64) {
		cfg := observed(t, randomConfig(seed))
		cfg.Quiet = 2 * time.Minute
		one, other := Run(t, cfg), Run(t, cfg)
		t.Log(one)
		require.Equal(t, one.Schedule, other.Schedule)
		require.Equal(t, one.String(), other.String())
	})
}

// TestRandom runs random faults and random clients.
func TestRandom(t *testing.T) {
	soak.Rounds(t, 6, func(t *testing.T, seed uint64) { check(t, randomConfig(seed)) })
}

// TestScans runs the workloads of Config.Scans, which the first seeds of TestRandom do not have. Each isolation level gets a short run.
func TestScans(t *testing.T) {
	soak.Rounds(t, 3, func(t *testing.T, seed uint64) {
		cfg := randomConfig(seed)
		cfg.Scans, cfg.Clients, cfg.Duration = true, scanClients, 8*time.Second
		check(t, cfg)
	})
}

// TestStalledDisks blocks disks repeatedly while ranges and leases move. The run hangs if a mutex is held while a disk is
// written, because virtual time does not pass while a goroutine waits for a mutex.
func TestStalledDisks(t *testing.T) {
	soak.Rounds(t, 1, func(t *testing.T, seed uint64) {
		check(t, Config{Seed: seed, Duration: burst, Faults: []Fault{
			StallDisk, StallDisk, StallDisk, Isolate, Crash, Split, Merge, MoveReplica, MoveLease,
		}})
	})
}

// TestTornCommits interrupts joint commits.
func TestTornCommits(t *testing.T) {
	soak.Rounds(t, 3, func(t *testing.T, seed uint64) {
		check(t, Config{Seed: seed, Level: history.Level(seed % 3), Duration: burst, Pairs: true, Clients: 5, Faults: []Fault{
			StallAndCrash, StallAndCrash, StallAndCrash, StallAndCrash, StallDisk, CrashAll, Split, Merge,
		}})
	})
}

// TestSpills runs all workloads with transactions that spill.
func TestSpills(t *testing.T) {
	soak.Rounds(t, 3, func(t *testing.T, seed uint64) {
		cfg := randomConfig(seed)
		cfg.Spills = true
		check(t, cfg)
	})
}

// TestClocks checks the order in real time with a distant node, under the faults that disturb the cluster's time.
func TestClocks(t *testing.T) {
	soak.Rounds(t, 0, func(t *testing.T, seed uint64) {
		cfg := randomConfig(seed)
		cfg.Relay, cfg.Clients, cfg.Distance = true, 3, time.Duration(1+seed%19)*5*time.Millisecond
		cfg.Faults = []Fault{JumpClock, JumpClock, JumpClock, WrongClock, WrongClock, Drift, Pause, Migrate, Isolate, OneWay, Bridge, SlowLink, Crash, CrashAll, MoveLease}
		check(t, cfg)
	})
}

// TestTurns lets nodes fail while their clients hold locks that guard other rows.
func TestTurns(t *testing.T) {
	soak.Rounds(t, 3, func(t *testing.T, seed uint64) {
		cfg := randomConfig(seed)
		cfg.Turns, cfg.Clients, cfg.Previous = true, 20, false
		if seed%2 == 0 {
			cfg.Faults = []Fault{Isolate, Pause, Pause, Crash, Crash, OneWay, MoveLease}
		}
		check(t, cfg)
	})
}

// TestPrivileges revokes privileges while nodes lose their catalog leases.
func TestPrivileges(t *testing.T) {
	soak.Rounds(t, 3, func(t *testing.T, seed uint64) {
		cfg := randomConfig(seed)
		cfg.Privileges, cfg.Clients, cfg.Previous = true, 16, false
		cfg.Faults = []Fault{Isolate, Isolate, Pause, Pause, Migrate, Strand, OneWay, Bridge, SlowLink, StallDisk, Crash, StopNode, MoveLease}
		check(t, cfg)
	})
}

// TestLong simulates one hour of a cluster in each round: two bursts, each followed by a quiet period.
func TestLong(t *testing.T) {
	soak.Rounds(t, 0, func(t *testing.T, seed uint64) {
		cfg := randomConfig(seed)
		cfg.Bursts, cfg.Quiet = 2, 30*time.Minute-burst
		soak.Count(t, 1, "cluster hours")
		check(t, cfg)
	})
}
