//go:build mutation

package sim

import (
	"testing"
	"time"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/server/sim/history"
)

// mutants has the faults under which each mutation is detected soonest.
var mutants = map[invariant.Mutation]struct {
	level  history.Level
	faults []Fault
}{
	invariant.SkipRefresh:        {history.Serializable, []Fault{MoveLease, Split}},
	invariant.SkipTimestampCache: {history.Serializable, []Fault{Split}},
	invariant.ForgetReads:        {history.Serializable, []Fault{MoveLease}},
	invariant.EternalLease:       {history.Serializable, []Fault{Isolate, OneWay}},
	invariant.WholeLease:         {history.Serializable, []Fault{JumpClock, Isolate}},
	invariant.IgnoreTerm:         {history.Serializable, []Fault{Isolate, MoveLease, MoveLease, MoveLease}},
	invariant.IgnoreUncertainty:  {history.Serializable, []Fault{JumpClock, SlowLink}},
	invariant.ForgetLocks:        {history.ReadCommitted, []Fault{MoveLease}},
	invariant.SkipSync:           {history.Serializable, []Fault{CrashAll}},
	invariant.EarlyAck:           {history.Serializable, []Fault{Crash, Isolate}},
	invariant.IgnoreIntents:      {history.Serializable, []Fault{Split, SlowLink}},
	invariant.ForgetClosed:       {history.ReadCommitted, []Fault{Split}},
	invariant.IgnoreClosed:       {history.ReadCommitted, []Fault{Isolate, Split}},
	invariant.ForgetReplicas:     {history.Serializable, []Fault{Decommission}},
}

// mutationSeeds is the number of runs in which a mutation must be detected.
const mutationSeeds = 20

// TestMutations disables one protection at a time. If no run detects this, the checkers, the clients or the faults are too weak.
func TestMutations(t *testing.T) {
	for _, m := range invariant.Mutations {
		t.Run(string(m), func(t *testing.T) {
			how, ok := mutants[m]
			if !ok {
				t.Fatal("no faults are listed for this mutation")
			}
			invariant.Mutate(m)
			defer invariant.Mutate("")
			for seed := range uint64(mutationSeeds) {
				r := Run(t, Config{
					Seed: seed, Level: how.level, Faults: how.faults, Duration: 20 * time.Second, Clients: 5,
				})
				if len(r.Anomalies) > 0 {
					t.Logf("caught with seed %d: %s", seed, r.Anomalies[0].Name)
					return
				}
			}
			t.Errorf("not caught in %d runs", mutationSeeds)
		})
	}
}
