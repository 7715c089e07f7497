package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
)

// TestScenarios runs the files in testdata. A scenario has one range with system data and one with user data, both on store 1 at
// first. The commands are
//
//	join n...                    stores start, or come back
//	silent|dead|leaving|gone n...  changes the state of stores
//	locate                       starts stores; each line of the input has a locality and its stores
//	policy                       sets the policy of the user's range; see scenarioPolicy
//	converge                       carries out the first move of each plan until nothing is planned
//
// Each command prints the moves of both ranges. Then it prints their voters, how many they should have, and how many further
// failures each survives.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		if strings.Contains(path, "/load/") {
			runLoadScenario(t, path)
			return
		}
		var stores []Store
		system, user := rng(1), rng(1)
		system.Desc.Start = keys.KeyMin
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var out strings.Builder
			switch d.Cmd {
			case "locate":
				stores = append(stores, located(d.Input)...)
			case "policy":
				user.Policy = scenarioPolicy(t, d.Input)
				if err := CheckPolicy(Config{}, stores, user.Policy, system.Policy); err != nil {
					fmt.Fprintln(&out, "unsatisfiable:", err)
				}
			}
			for _, arg := range d.CmdArgs {
				var n keys.StoreID
				if _, err := fmt.Sscan(arg.Key, &n); err != nil {
					d.Fatalf(t, "%s: %v", arg.Key, err)
				}
				i := slices.IndexFunc(stores, func(s Store) bool { return s.Store == n })
				if i < 0 {
					i = len(stores)
					stores = append(stores, store(n))
				}
				switch s := &stores[i]; d.Cmd {
				case "join":
					*s = store(n, in(s.Locality.String()))
				case "silent":
					s.Alive = false
				case "dead":
					s.Alive, s.Dead = false, true
				case "leaving":
					s.State = liveness.Decommissioning
				case "gone":
					s.State, s.Alive, s.Dead = liveness.Decommissioned, false, true
				default:
					d.Fatalf(t, "unknown command")
				}
			}
			for _, r := range []struct {
				name string
				r    *Range
			}{{"system", &system}, {"user", &user}} {
				lead(r.r, stores)
				for range 20 {
					moves := Plan(Config{}, stores, *r.r)
					if d.Cmd != "converge" || len(moves) == 0 {
						break
					}
					fmt.Fprintf(&out, "%s: %s\n", r.name, moves[0])
					apply(r.r, moves[0])
				}
				fmt.Fprintln(&out, describe(r.name, r.r, stores))
			}
			return out.String()
		})
	})
}

// lead makes a live voter the leaseholder if the current one is not alive.
func lead(r *Range, stores []Store) {
	alive := func(id keys.StoreID) bool {
		return slices.ContainsFunc(stores, func(s Store) bool { return s.Store == id && s.Alive })
	}
	for _, rd := range r.Desc.Replicas {
		if alive(r.Leaseholder) {
			return
		}
		r.Leaseholder, r.LeaseAge = rd.Store, time.Hour
	}
}

func describe(name string, r *Range, stores []Store) string {
	var voters []string
	alive := 0
	for _, rd := range r.Desc.Replicas {
		voters = append(voters, rd.Store.String())
		if slices.ContainsFunc(stores, func(s Store) bool { return s.Store == rd.Store && s.Alive }) {
			alive++
		}
	}
	slices.Sort(voters)
	state := fmt.Sprintf("survives %d", alive-len(voters)/2-1)
	if alive <= len(voters)/2 {
		state = "unavailable"
	}
	if !r.Policy.empty() {
		state += fmt.Sprintf(", lease on %s: %s", r.Leaseholder, cmp.Or(Violation(Config{}, stores, *r), "conforms"))
	}
	return fmt.Sprintf("%s on %s, wanted %d, %s", name, strings.Join(voters, " "), Wanted(Config{}, stores, *r), state)
}
