package placement

// Each row of the table checks one fact: the plan for a range in a small cluster. A simulation then shows that repeated first
// moves lead to a balanced cluster, in which nothing more is planned.

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
)

func store(id keys.StoreID, mutate ...func(*Store)) Store {
	s := Store{Store: id, Node: keys.NodeID(id), Alive: true}
	for _, m := range mutate {
		m(&s)
	}
	return s
}

func dead(s *Store)   { s.Alive, s.Dead = false, true }
func silent(s *Store) { s.Alive = false }

func cooling(s *Store) { s.CoolingDown = true }

func state(st liveness.State) func(*Store) {
	return func(s *Store) { s.State = st }
}
func ranges(n int32) func(*Store) { return func(s *Store) { s.Load.Ranges = n } }
func leases(n int32) func(*Store) { return func(s *Store) { s.Load.Leases = n } }
func cpu(n float64) func(*Store)  { return func(s *Store) { s.Load.CPU = n } }
func disk(used float64) func(*Store) {
	return func(s *Store) { s.Load.CapacityBytes, s.Load.AvailableBytes = 1000, int64(1000*(1-used)) }
}
func largeDisk(used float64) func(*Store) {
	return func(s *Store) { s.Load.CapacityBytes, s.Load.AvailableBytes = 1<<40, int64(1<<40*(1-used)) }
}
func in(locality string) func(*Store) {
	return func(s *Store) { s.Locality, _ = liveness.ParseLocality(locality) }
}

// rng returns a range whose leaseholder is the first store. Negative ids are learners.
func rng(stores ...int) Range {
	d := &kv.RangeDescriptor{RangeID: 1, Start: keys.TablePrefix(nil, keys.FirstUserTable)}
	for i, s := range stores {
		rd := kv.ReplicaDescriptor{Replica: keys.ReplicaID(i + 1), Store: keys.StoreID(max(s, -s)), Node: keys.NodeID(max(s, -s))}
		if s < 0 {
			rd.Role = kv.Learner
		}
		d.Replicas = append(d.Replicas, rd)
	}
	return Range{Desc: d, Leaseholder: d.Replicas[0].Store, LeaseAge: time.Hour}
}

func TestPlan(t *testing.T) {
	behind := func(s keys.StoreID) func(keys.StoreID) bool { return func(o keys.StoreID) bool { return o == s } }
	joint := rng(1, 2, 3)
	joint.Desc.Replicas[2].Role = kv.VoterOutgoing
	lagging := rng(1, 2, -3)
	lagging.Behind = behind(3)
	surplusLagging := rng(1, 2, 3, 4)
	surplusLagging.Behind = behind(2)
	fresh, busy, hot := rng(1, 2, 3), rng(1, 2, 3), rng(1, 2, 3)
	fresh.LeaseAge, busy.Load, busy.Steady, hot.Load, hot.Steady = time.Second, 390, time.Minute, 300, time.Minute
	burst, arrived, large := hot, hot, hot
	large.Bytes = 500 << 20
	burst.Steady, arrived.LeaseAge = time.Second, 8*time.Second
	for _, c := range []struct {
		name   string
		stores []Store
		r      Range
		want   string
	}{
		{"alone", []Store{store(1)}, rng(1), "[]"},
		{"two stores are no better than one", []Store{store(1), store(2)}, rng(1), "[]"},
		{"third store", []Store{store(1), store(2), store(3, ranges(9))}, rng(1), "[add s2: 1 voters, 3 wanted]"},
		{"second step", []Store{store(1), store(2), store(3)}, rng(1, 2), "[add s3: 2 voters, 3 wanted]"},
		{"not on a silent store", []Store{store(1), store(2, silent), store(3)}, rng(1), "[add s3: 1 voters, 3 wanted]"},
		{"content", []Store{store(1), store(2), store(3)}, rng(1, 2, 3), "[]"},
		{"learner is promoted", []Store{store(1), store(2), store(3)}, rng(1, 2, -3), "[promote s3: learner has caught up]"},
		{"learner that lags is waited for", []Store{store(1), store(2), store(3), store(4)}, lagging, "[]"},
		{"learner on a dead store", []Store{store(1), store(2), store(3, dead), store(4)}, rng(1, 2, -3),
			"[remove s3: learner on a lost store add s4: 2 voters, 3 wanted]"},
		{"joint configuration", []Store{store(1), store(2), store(3), store(4)}, joint, "[]"},
		{"silent but not dead", []Store{store(1), store(2), store(3, silent), store(4)}, rng(1, 2, 3), "[]"},
		{"dead is replaced", []Store{store(1), store(2), store(3, dead), store(4)}, rng(1, 2, 3), "[replace s3 with s4: store is dead]"},
		{"dead without a substitute", []Store{store(1), store(2), store(3, dead)}, rng(1, 2, 3), "[]"},
		{"no quorum", []Store{store(1), store(2, dead), store(3, dead), store(4)}, rng(1, 2, 3), "[]"},
		{"decommissioning", []Store{store(1), store(2), store(3, state(liveness.Decommissioning)), store(4)}, rng(1, 2, 3),
			"[replace s3 with s4: store is being decommissioned]"},
		{"decommissioning leaseholder", []Store{store(1, state(liveness.Decommissioning)), store(2), store(3), store(4)}, rng(1, 2, 3),
			"[transfer-lease from s1 to s2: store is being decommissioned]"},
		{"decommissioning one of three waits", []Store{store(1), store(2), store(3, state(liveness.Decommissioning))}, rng(1, 2, 3), "[]"},
		{"decommissioning two of four waits", []Store{store(1), store(2), store(3, state(liveness.Decommissioning)), store(4, state(liveness.Decommissioning))},
			rng(1, 2, 3), "[]"},
		{"decommissioning one of two", []Store{store(1), store(2, state(liveness.Decommissioning))}, rng(1, 2), "[remove s2: store is being decommissioned]"},
		{"decommissioning the only replica", []Store{store(1, state(liveness.Decommissioning)), store(2)}, rng(1),
			"[add s2: store is being decommissioned]"},
		{"then its lease", []Store{store(1, state(liveness.Decommissioning)), store(2)}, rng(1, 2), "[transfer-lease from s1 to s2: store is being decommissioned]"},
		{"decommissioning the last store", []Store{store(1, state(liveness.Decommissioning))}, rng(1), "[]"},
		{"decommissioning while another is silent", []Store{store(1), store(2, silent), store(3, state(liveness.Decommissioning)), store(4)}, rng(1, 2, 3),
			"[replace s3 with s4: store is being decommissioned]"},
		{"the dead before the leaving", []Store{store(1), store(2, state(liveness.Decommissioning)), store(3, dead), store(4)}, rng(1, 2, 3),
			"[replace s3 with s4: store is dead]"},
		{"died while it was decommissioned", []Store{store(1), store(2), store(3, dead, state(liveness.Decommissioning)), store(4)}, rng(1, 2, 3),
			"[replace s3 with s4: store is dead]"},
		{"decommissioned too early", []Store{store(1), store(2), store(3, dead, state(liveness.Decommissioned))}, rng(1, 2, 3), "[]"},
		{"a node that knows only itself", []Store{store(1)}, rng(1, 2, 3), "[]"},
		{"the silent one is surplus", []Store{store(1), store(2, silent), store(3), store(4)}, rng(1, 2, 3, 4), "[remove s2: 4 voters, 3 wanted]"},
		{"the one that lags is surplus", []Store{store(1), store(2), store(3), store(4)}, surplusLagging, "[remove s2: 4 voters, 3 wanted]"},
		{"no balance while one is silent", []Store{store(1, ranges(9)), store(2, ranges(10)), store(3, ranges(9), silent), store(4)}, rng(1, 2, 3), "[]"},
		{"nothing for a store that has just started", []Store{store(1, leases(10), ranges(9)), store(2, ranges(9), cooling), store(3, ranges(9), cooling), store(4, cooling)},
			rng(1, 2, 3), "[]"},
		{"a lease that has just come stays", []Store{store(1, leases(10)), store(2), store(3)}, fresh, "[]"},
		{"a burst", []Store{store(1, leases(10), cpu(1000)), store(2), store(3)}, burst, "[]"},
		{"a lease with load that has just come stays", []Store{store(1, cpu(1000)), store(2), store(3)}, arrived, "[]"},
		{"numbers do not move the busy range", []Store{store(1, leases(2), cpu(400)), store(2), store(3)}, busy, "[]"},
		{"draining", []Store{store(1, state(liveness.Draining)), store(2, leases(5)), store(3)}, rng(1, 2, 3),
			"[transfer-lease from s1 to s3: store is draining]"},
		{"surplus", []Store{store(1), store(2, ranges(1)), store(3, ranges(4)), store(4, ranges(2))}, rng(1, 2, 3, 4),
			"[remove s3: 4 voters, 3 wanted]"},
		{"surplus dead first", []Store{store(1), store(2, dead), store(3, ranges(4)), store(4)}, rng(1, 2, 3, 4), "[remove s2: store is dead]"},
		{"full disk sheds", []Store{store(1), store(2, disk(0.97)), store(3), store(4)}, rng(1, 2, 3), "[replace s2 with s4: disk is nearly full]"},
		{"large full disk takes a repair", []Store{store(1), store(2), store(3, largeDisk(0.97))}, rng(1, 2), "[add s3: 2 voters, 3 wanted]"},
		{"large full disk is the last resort", []Store{store(1), store(2), store(3, largeDisk(0.93)), store(4)}, rng(1, 2), "[add s4: 2 voters, 3 wanted]"},
		{"all disks full", []Store{store(1, largeDisk(0.97)), store(2, largeDisk(0.97)), store(3, largeDisk(0.97)), store(4, largeDisk(0.97))}, rng(1, 2, 3), "[]"},
		{"full disk takes nothing", []Store{store(1), store(2), store(3, disk(0.93))}, rng(1, 2), "[]"},
		{"zones", []Store{store(1, in("z=a")), store(2, in("z=b")), store(3, in("z=b")), store(4, in("z=c"), ranges(50))}, rng(1, 2),
			"[add s4: 2 voters, 3 wanted]"},
		{"spread is restored", []Store{store(1, in("z=a")), store(2, in("z=b")), store(3, in("z=b")), store(4, in("z=c"), ranges(50))}, rng(1, 2, 3),
			"[replace s2 with s4: spread over localities]"},
		{"balance", []Store{store(1, ranges(9)), store(2, ranges(10)), store(3, ranges(9)), store(4)}, rng(1, 2, 3),
			"[replace s2 with s4: 10 ranges against 0, mean 7.0]"},
		{"balance keeps zones", []Store{store(1, in("z=a"), ranges(9)), store(2, in("z=b"), ranges(10)), store(3, in("z=c"), ranges(9)), store(4, in("z=a"))}, rng(2, 1, 3),
			"[replace s1 with s4: 9 ranges against 0, mean 7.0]"},
		{"leases", []Store{store(1, leases(10)), store(2, leases(2)), store(3)}, rng(1, 2, 3), "[transfer-lease from s1 to s3: 10 leases against 0]"},
		{"leases about even", []Store{store(1, leases(10)), store(2, leases(9)), store(3, leases(10))}, rng(1, 2, 3), "[]"},
		{"load", []Store{store(1, cpu(1000)), store(2, cpu(100)), store(3, cpu(200))}, hot, "[transfer-lease from s1 to s2: load 1000.0 ms/s against 100.0, of which the range has 300.0]"},
		{"load needs a new replica", []Store{store(1, cpu(1000)), store(2, cpu(1000)), store(3, cpu(1000), ranges(1)), store(4)}, hot,
			"[replace-and-transfer s3 with s4: load 1000.0 ms/s against 0.0, of which the range has 300.0]"},
		{"a large range waits for its load to last", []Store{store(1, cpu(1000)), store(2, cpu(1000)), store(3, cpu(1000)), store(4)}, large, "[]"},
		{"load keeps zones", []Store{store(1, in("z=a"), cpu(1000)), store(2, in("z=b"), cpu(1000)), store(3, in("z=c"), cpu(1000)), store(4, in("z=a"))}, hot, "[replace-and-transfer s1 with s4: load 1000.0 ms/s against 0.0, of which the range has 300.0]"},
		{"no load for a full disk", []Store{store(1, cpu(1000)), store(2, disk(0.97)), store(3, cpu(1000))}, hot, "[]"},
		{"load that would merely move", []Store{store(1, cpu(310)), store(2), store(3)}, hot, "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.want, fmt.Sprint(Plan(Config{FewLeases: 1}, c.stores, c.r)))
		})
	}
}

// TestCheckDecommission checks that a store can leave only if the others can take over all its replicas.
func TestCheckDecommission(t *testing.T) {
	leaving, gone, draining := state(liveness.Decommissioning), state(liveness.Decommissioned), state(liveness.Draining)
	for _, c := range []struct {
		name   string
		stores []Store
		want   string
	}{
		{"the last", []Store{store(1)}, "1 live node must remain to hold the replicas of every range, and only 0 would: start another node first"},
		{"one of two", []Store{store(1), store(2)}, ""},
		{"one of two, the other is silent", []Store{store(1), store(2, silent)},
			"1 live node must remain to hold the replicas of every range, and only 0 would (n2 does not answer): start another node first"},
		{"one of three", []Store{store(1), store(2), store(3)},
			"3 live nodes must remain to hold the replicas of every range, and only 2 would: start another node first"},
		{"one of three that has begun", []Store{store(1, leaving), store(2), store(3)},
			"3 live nodes must remain to hold the replicas of every range, and only 2 would: start another node first"},
		{"one of four", []Store{store(1), store(2), store(3), store(4)}, ""},
		{"a dead one of four", []Store{store(1, dead), store(2), store(3), store(4)}, ""},
		{"one of four, another is dead", []Store{store(1), store(2), store(3, dead), store(4)},
			"3 live nodes must remain to hold the replicas of every range, and only 2 would (n3 does not answer): start another node first"},
		{"two of four", []Store{store(1), store(2), store(3, leaving), store(4)},
			"3 live nodes must remain to hold the replicas of every range, and only 2 would (n3 is decommissioning): start another node first"},
		{"three of four", []Store{store(1), store(2, draining), store(3, leaving), store(4)},
			"3 live nodes must remain to hold the replicas of every range, and only 1 would (n2 is draining, n3 is decommissioning): start 2 more nodes first"},
		{"the next after one is gone", []Store{store(1), store(2), store(3, dead, gone), store(4), store(5)}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := ""
			if err := CheckDecommission(Config{}, c.stores, new(Policies), 1); err != nil {
				got = err.Error()
			}
			require.Equal(t, c.want, got)
		})
	}
}

// TestCheckRemoval checks removals that an administrator requests.
func TestCheckRemoval(t *testing.T) {
	three := []Store{store(1), store(2), store(3), store(4)}
	require.EqualError(t, CheckRemoval(Config{}, three, rng(1, 2, 3), 3, 0), "r1 would have 2 of 3 replicas without the one on s3")
	require.NoError(t, CheckRemoval(Config{}, three, rng(1, 2, 3), 3, 4))
	require.Error(t, CheckRemoval(Config{}, three, rng(1, 2, 3), 3, 2), "the new replica is a voter already")
	require.NoError(t, CheckRemoval(Config{}, three, rng(1, 2, 3, 4), 3, 0))
	require.NoError(t, CheckRemoval(Config{}, three, rng(1, 2, 3, -4), 4, 0), "a learner")
	three[1].Alive = false
	require.EqualError(t, CheckRemoval(Config{}, three, rng(1, 2, 3, 4), 3, 0), "r1 would have 2 healthy replicas of 3 without the one on s3")
	require.NoError(t, CheckRemoval(Config{}, three, rng(1, 2, 3, 4), 2, 0))
	require.NoError(t, CheckRemoval(Config{}, three, rng(1, 2, 3), 3, 4), "as many as before")
	require.True(t, UnderReplicated(Config{}, three, rng(1, 2, 3)))
	require.False(t, UnderReplicated(Config{}, three, rng(1, 3, 4)))
	require.False(t, UnderReplicated(Config{}, three[:2], rng(1)), "two stores are no better than one")
}

// TestStoresOf checks a store whose last heartbeat is recent, but which no longer supports this store. It must receive nothing,
// and its replicas must not be replaced.
func TestStoresOf(t *testing.T) {
	stores := StoresOf([]liveness.Status{
		{Store: 1, Alive: true, Supports: true, Load: liveness.Load{Leases: 10}},
		{Store: 2, Alive: true, Silent: 2 * time.Second},
		{Store: 3, Alive: true, Supports: true, Load: liveness.Load{Leases: 9}},
	}, Config{})
	require.Empty(t, Plan(Config{FewLeases: 1}, stores, rng(1, 2, 3)))
}

// TestConvergence carries out the first move for each range of a cluster until nothing is planned. Stores are added and removed
// in between.
func TestConvergence(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	stores := []Store{store(1)}
	var all []Range
	for i := range 60 {
		r := rng(1)
		if i < 2 {
			r.Desc.Start = keys.KeyMin
		}
		all = append(all, r)
	}
	converge := func(what string) {
		for round := range 1000 {
			moved := false
			for _, i := range rnd.Perm(len(all)) {
				count(stores, all)
				moves := Plan(Config{FewLeases: 1}, stores, all[i])
				if len(moves) > 0 {
					moved = true
					apply(&all[i], moves[0])
				}
			}
			if !moved {
				return
			}
			require.Less(t, round, 200, "%s: no rest", what)
		}
	}
	check := func(what string, live ...int) {
		count(stores, all)
		low, high, lowL, highL := int32(1e9), int32(0), int32(1e9), int32(0)
		for _, i := range live {
			l := stores[i-1].Load
			low, high = min(low, l.Ranges), max(high, l.Ranges)
			lowL, highL = min(lowL, l.Leases), max(highL, l.Leases)
		}
		require.LessOrEqual(t, float64(high-low), max(2, 0.15*float64(high)), "%s: ranges", what)
		require.LessOrEqual(t, float64(highL-lowL), max(3, 0.3*float64(highL)), "%s: leases", what)
		for _, r := range all {
			require.Len(t, r.Desc.Replicas, Wanted(Config{}, stores, r), what)
		}
	}
	stores = append(stores, store(2), store(3))
	converge("three stores")
	check("three stores", 1, 2, 3)
	stores = append(stores, store(4), store(5))
	converge("five stores")
	check("five stores", 1, 2, 3, 4, 5)
	stores[1].Alive, stores[1].Dead = false, true
	for i := range all { // the leases of the dead store move automatically
		if all[i].Leaseholder == 2 {
			all[i].Leaseholder = p1(all[i].Desc, 2)
		}
	}
	converge("one dead")
	check("one dead", 1, 3, 4, 5)
	stores[0].State = liveness.Decommissioning
	converge("one decommissioned")
	count(stores, all)
	require.Zero(t, stores[0].Load.Ranges)
	require.Zero(t, stores[1].Load.Ranges)
	check("one decommissioned", 3, 4, 5)
}

func p1(d *kv.RangeDescriptor, not keys.StoreID) keys.StoreID {
	for _, rd := range d.Replicas {
		if rd.Store != not {
			return rd.Store
		}
	}
	return 0
}

func count(stores []Store, all []Range) {
	for i := range stores {
		stores[i].Load = liveness.Load{}
	}
	for _, r := range all {
		for _, rd := range r.Desc.Replicas {
			stores[rd.Store-1].Load.Ranges++
		}
		stores[r.Leaseholder-1].Load.Leases++
	}
}

func apply(r *Range, m Move) {
	d := *r.Desc
	d.Replicas = append([]kv.ReplicaDescriptor(nil), d.Replicas...)
	if m.Kind == Remove || m.Kind == Replace || m.Kind == ReplaceAndTransfer && m.From != r.Leaseholder {
		for i, rd := range d.Replicas {
			if rd.Store == m.From {
				d.Replicas = append(d.Replicas[:i], d.Replicas[i+1:]...)
				break
			}
		}
	}
	if m.Kind == Add || m.Kind == Replace || m.Kind == ReplaceAndTransfer {
		d.Replicas = append(d.Replicas, kv.ReplicaDescriptor{Node: m.ToNode, Store: m.To})
	}
	if m.Kind == TransferLease || m.Kind == ReplaceAndTransfer {
		r.Leaseholder = m.To
	}
	r.Desc = &d
}
