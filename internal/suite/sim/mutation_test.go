//go:build mutation

package sim

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/internal/suite/sim/history"
	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/internal/suite/testcluster"
	"github.com/spanlite/spanlite/kv/invariant"
)

// mutants has the runs in which each mutation is detected soonest.
var mutants = map[invariant.Mutation]Config{
	invariant.SkipRefresh:        {Level: history.Serializable, Faults: []Fault{MoveLease, Split}},
	invariant.SkipTimestampCache: {Level: history.Serializable, Faults: []Fault{Split}},
	invariant.TrustLocks:         {Level: history.Serializable, Faults: []Fault{Split}},
	invariant.ForgetReads:        {Level: history.Serializable, Faults: []Fault{MoveLease}},
	invariant.EternalLease:       {Level: history.Serializable, Faults: []Fault{Isolate, OneWay}},
	invariant.IgnoreTerm:         {Level: history.Serializable, Faults: []Fault{Isolate, MoveLease, MoveLease, MoveLease}},
	invariant.ForgetLocks:        {Level: history.ReadCommitted, Faults: []Fault{MoveLease}},
	invariant.SkipSync:           {Level: history.Serializable, Faults: []Fault{CrashAll}},
	invariant.EarlyAck:           {Level: history.Serializable, Faults: []Fault{Crash, Isolate}},
	invariant.IgnoreIntents:      {Level: history.Serializable, Faults: []Fault{Split, SlowLink}, NoFastPaths: true},
	invariant.TrustReceipts:      {Level: history.ReadCommitted, Faults: []Fault{StallAndCrash}, Pairs: true},
	invariant.ForgetClosed:       {Level: history.ReadCommitted, Faults: []Fault{Split}},
	invariant.IgnoreClosed:       {Level: history.ReadCommitted, Faults: []Fault{Isolate, Split}},
	invariant.StaleRows:          {Level: history.Serializable, Faults: []Fault{Split}},
	invariant.StaleGaps:          {Level: history.Serializable, Faults: []Fault{Split}, Scans: true},
	invariant.PassCommits:        {Level: history.Serializable, Faults: []Fault{SlowLink}},
	invariant.IgnoreUndecided:    {Level: history.ReadCommitted, Faults: []Fault{SlowLink}},
	invariant.ForgetReplicas:     {Level: history.Serializable, Faults: []Fault{Decommission}},
	invariant.TrustStores:        {Level: history.Serializable, Faults: []Fault{RollBack}},
	invariant.WholeLease:         distant(history.ReadCommitted, Migrate),
	invariant.IgnoreUncertainty:  distant(history.ReadCommitted, Drift),
	invariant.NarrowInterval:     distant(history.Serializable, Drift),
	invariant.SkipWait:           distant(history.Serializable, Drift),
	invariant.SkipSnapshotWait:   distant(history.RepeatableRead, Drift, MoveLease),
	invariant.HideSnapshots:      distant(history.RepeatableRead, Drift),

	invariant.SkipCommitWait: {Level: history.RepeatableRead, Faults: []Fault{Split}, Relay: true},

	invariant.SkipCatalogLease:   {Level: history.ReadCommitted, Faults: []Fault{Isolate}, Privileges: true},
	invariant.WholeCatalogLease:  {Level: history.ReadCommitted, Faults: []Fault{Strand}, Privileges: true, Bursts: 3},
	invariant.TrustAdvisoryLocks: {Level: history.ReadCommitted, Faults: []Fault{Isolate, Pause}, Turns: true},

	invariant.SkipRecall:          leasing(history.Serializable, Split),
	invariant.ForgetFollowerReads: leasing(history.Serializable, SlowLink),
	invariant.IgnoreSilentHolders: leasing(history.ReadCommitted, Isolate, OneWay),
	invariant.EndRecallsEarly:     leasing(history.ReadCommitted, SlowLink),
	invariant.GrantBesideWrites:   leasing(history.ReadCommitted, SlowLink, MoveLease),
	invariant.KeepReadLeases:      leasing(history.ReadCommitted, Split, MoveLease),
	invariant.ForgetReadLeases:    leasing(history.ReadCommitted, MoveLease),

	invariant.PassUnpushed:         spilling(history.RepeatableRead, SlowLink),
	invariant.UseProvisionalTime:   spilling(history.RepeatableRead, SlowLink),
	invariant.MissSpilledChanges:   spilling(history.Serializable, SlowLink),
	invariant.IgnoreSpilledLocks:   spilling(history.ReadCommitted, SlowLink),
	invariant.KeepRolledBackSpills: spilling(history.ReadCommitted, SlowLink),
	invariant.DropEarlierLocks:     spilling(history.ReadCommitted, SlowLink),
	invariant.SplitWithoutSpills:   spilling(history.ReadCommitted, Split),
	invariant.TidyVoidVersions:     spilling(history.Serializable, SlowLink),
}

func leasing(level history.Level, faults ...Fault) Config {
	return Config{Level: level, Faults: faults, ReadLeases: true}
}

func spilling(level history.Level, faults ...Fault) Config {
	return Config{Level: level, Faults: faults, Spills: true}
}

// distant returns a run in which the clock of one region lags by much more than a commit takes in the others.
func distant(level history.Level, faults ...Fault) Config {
	return Config{Level: level, Faults: faults, Relay: true, Regions: 3, Distance: distanceMax}
}

// mutate disables a protection until the test ends, and returns the run with a seed.
func mutate(t *testing.T, m invariant.Mutation) func(seed uint64) *Result {
	cfg, ok := mutants[m]
	require.True(t, ok, "no faults are listed for this mutation")
	invariant.Mutate(m)
	t.Cleanup(func() { invariant.Mutate("") })
	return func(seed uint64) *Result {
		cfg.Seed, cfg.Duration, cfg.Clients = seed, burst, 5
		r := Run(t, observed(t, cfg))
		// Clients must notice a wrong clock.
		r.Anomalies = slices.DeleteFunc(r.Anomalies, func(a history.Anomaly) bool { return a.Name == wrongInterval })
		return r
	}
}

// TestMutations disables one protection at a time. If no run detects this, the checkers, the clients or the faults are too weak.
//
// -soak.size is the number of times that the failing seed runs again, each time in a new process. At least 95 % of
// these runs must have the same course and the same failure.
func TestMutations(t *testing.T) {
	repeats := soak.Size(0)
	for _, m := range invariant.Mutations {
		t.Run(string(m), func(t *testing.T) {
			run := mutate(t, m)
			for seed := uint64(1); seed <= soak.MutationSeeds; seed++ {
				if r := run(seed); len(r.Anomalies) > 0 {
					t.Logf("caught with seed %d: %s", seed, verdict(r))
					repeat(t, m, seed, verdict(r), repeats)
					return
				}
			}
			t.Errorf("not caught in %d runs", soak.MutationSeeds)
		})
	}
}

// TestMutationsOfHealth leaves the leases on a sick node. The checker of TestSickNode must notice.
func TestMutationsOfHealth(t *testing.T) {
	invariant.Mutate(invariant.SickKeepsLeases)
	defer invariant.Mutate("")
	testcluster.Simulate(t, func(t *testing.T) { require.Contains(t, strings.Join(suffer(t, 0), "\n"), "READ COMMITTED takes") })
}

// verdict returns the fingerprint of a run and the kinds of its anomalies.
func verdict(r *Result) string {
	var names []string
	for _, a := range r.Anomalies {
		names = append(names, a.Name)
	}
	slices.Sort(names)
	return fmt.Sprintf("fingerprint %016x, anomalies %q", r.Fingerprint, slices.Compact(names))
}

// repeat runs TestMutant in new processes, and counts those with the wanted verdict.
func repeat(t *testing.T, m invariant.Mutation, seed uint64, want string, times int) {
	if times == 0 {
		return
	}
	var same atomic.Int64
	var g errgroup.Group
	g.SetLimit(runtime.NumCPU())
	for range times {
		g.Go(func() error {
			out, err := soak.RunMutant(t, "TestMutant", m, seed)
			if err == nil && strings.Contains(out, want) {
				same.Add(1)
			} else {
				t.Logf("another course (%v): %.500s", err, out)
			}
			return nil
		})
	}
	require.NoError(t, g.Wait())
	t.Logf("reproduced in %d of %d runs", same.Load(), times)
	require.GreaterOrEqual(t, 100*int(same.Load()), 95*times)
}

// TestMutant runs a seed with the mutation of the flag, and logs the result.
func TestMutant(t *testing.T) {
	if soak.Mutation == "" {
		t.Skip("needs -soak.mutation")
	}
	soak.Rounds(t, 1, func(t *testing.T, seed uint64) {
		r := mutate(t, soak.Mutation)(seed)
		t.Log(verdict(r))
		t.Log(r)
	})
}
