package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests give Examine a fault together with its consequences. They show that it reports the fault once, and blames nobody else.

// requireHonestAdvice checks that an advice which destroys something says so.
func requireHonestAdvice(t *testing.T, f Finding) {
	require.NotContains(t, f.Message+f.Remedy+f.Hint, "%!")
	for advice, loss := range map[string]string{
		"debug recover": "can lose committed", "node decommission": "cannot return", "node rebuild": "discards", "empty --store": "abandons",
		"pg_terminate_backend": "rolls its transaction back", "pg_drop_replication_slot": "discards", "ROLLBACK PREPARED": "discards",
		"CANCEL JOB": "cannot be resumed|leaves the backups", "--overwrite": "overwrites", "Drop them": "deletes the rows",
		"delete the damaged": "never be restored", "upgrade finalize": "no node can go back", "restore it on": "are lost",
	} {
		if strings.Contains(f.Remedy+f.Hint, advice) {
			require.Regexp(t, loss, f.Hint)
		}
	}
}

// slowService has 1000 statements with a 99th percentile of 6 seconds.
var slowService = Service{Statements: 1000, Slower: map[time.Duration]int64{SlowStatement: 400, 5 * time.Second: 30, 7 * time.Second: 2}}

const slowText = "3 % of the statements take longer than 5 seconds. "

func TestCauses(t *testing.T) {
	const ms = time.Millisecond
	sick := Health{Sick: true, For: 12 * time.Second, Late: 600 * ms}
	busy := CPU{Recent: CPUTimes{Period: 10 * time.Second, Ran: 19 * time.Second}, Processors: 2}
	gateway := func(f *Facts) *Node {
		f.Voters, f.n(4).Gateway = f.Voters[:3], true
		return f.n(4)
	}
	for _, tc := range []struct {
		name     string
		nodes    int
		change   func(*Facts)
		suspects []NodeID
		want     string
	}{
		{"overload", 3, func(f *Facts) {
			f.n(1).Vitals.Service, f.n(1).Vitals.CPU, f.n(2).Vitals.CPU = slowService, busy, cpuAfter(time.Minute, 0.5, 2)
			f.n(2).Vitals.Disk.Usual, f.n(2).Behind, f.n(2).Clock.Bound, f.n(3).Vitals = 200*ms, 3, 400*ms, nil
			f.Work.Reader = Reader{PID: 42, Since: ago(5 * time.Hour)}
		}, nil, "warning overload 0: " + slowText + `The cluster is overloaded: its nodes have no processor time left.
			warning gc-held 0: The transaction of session 42 keeps the old versions of the last 5 hours on the disks.`},
		{"overload of one node", 3, func(f *Facts) { f.n(1).Vitals.Service, f.n(2).Vitals.CPU = slowService, busy },
			nil, "warning overload 0: " + slowText + "The cluster is overloaded: the load takes all processors of n2."},
		{"overloaded disks", 3, func(f *Facts) {
			f.n(1).Vitals.Service, f.n(1).Vitals.Disk.Usual, f.n(2).Vitals.Disk.Usual = slowService, 200*ms, 200*ms
		}, nil, "warning overload 0: " + slowText + "The cluster is overloaded: the disks of most nodes do not keep up."},
		{"overload long after a failure", 3, func(f *Facts) {
			f.kill(3)
			f.n(3).Silent, f.n(1).Vitals.Service, f.n(1).Vitals.CPU, f.n(2).Vitals.CPU = time.Hour, slowService, busy, busy
			f.n(1).Vitals.UnderReplicated.Ranges = 1
		}, []NodeID{3}, "warning overload 0: " + slowText + `The cluster is overloaded: its nodes have no processor time left.
			warning node-down 3: n3 has been down for 60 minutes. 1 range has too few replicas, so another failure can stop statements.`},
		{"busy and fast", 1, func(f *Facts) {
			f.n(1).Vitals.CPU = busy
			f.n(1).Vitals.Service = Service{Statements: 1e5, Slower: slowService.Slower, Errors: map[string]int64{"40001": 9000, "23505": 9000, "57014": 30}}
		}, nil, ""},
		{"some reports", 1, func(f *Facts) {
			f.n(1).Vitals.Service, f.n(1).Vitals.Connections = Service{Statements: 10, Slower: map[time.Duration]int64{SlowStatement: 5}}, 80
		}, []NodeID{1}, `warning connections 1: n1 has 80 of at most 100 connections.
			notice statements-slow 0: 50 % of the statements take longer than 500 ms. No fault of a node explains this.`},
		{"lock waits", 3, func(f *Facts) { f.n(2).Vitals.Service.LockWaiters = 40 },
			nil, "warning lock-waits 0: 40 transactions wait for locks. Transactions compete for the same rows."},
		{"errors with their cause", 3, func(f *Facts) {
			f.n(1).Vitals.Service.Errors, f.n(2).Vitals.Connections, f.n(3).Vitals.Disk.Usual = map[string]int64{"53300": 30, "XX000": 1}, 100, 200*ms
		}, []NodeID{2, 3}, `warning connections 2: Clients have just got 31 errors, mostly 53300. n2 has 100 of at most 100 connections.
			warning disk-slow 3: The disk of n3 is slow: a sync takes 200 ms.`},
		{"errors without a cause", 1, func(f *Facts) { f.n(1).Vitals.Service.Errors = map[string]int64{"53200": 30} },
			nil, "warning statements-fail 0: Clients have just got 30 errors, mostly 53200. No fault of a node explains this."},

		{"sick network", 3, func(f *Facts) {
			f.n(2).Health, f.n(2).Vitals, f.n(2).Behind, f.Work = sick, nil, 4, nil
			f.n(1).Clock.Bound, f.n(3).Clock.Bound, f.n(1).Vitals.Service, f.n(1).Vitals.CPU = 400*ms, 400*ms, slowService, busy
		}, []NodeID{2}, "warning node-sick 2: " + slowText + "n2 has been sick for 12 seconds: it answers 600 ms late, probably because its network is slow."},
		{"sick disk", 3, func(f *Facts) { f.n(2).Health = sick; f.n(2).Health.Disk, f.n(2).Vitals.Disk.Usual = 500*ms, 500*ms },
			[]NodeID{2}, "warning node-sick 2: n2 has been sick for 12 seconds: it answers 600 ms late, probably because its disk is slow."},
		{"asked through a pausing node", 3, func(f *Facts) {
			f.n(1).Health, f.n(1).Vitals.Disk, f.n(1).Vitals.UnderReplicated.Ranges = sick, Disk{Stalls: 9, Longest: time.Second}, 5
			f.n(1).Health.Paused, f.n(1).Health.Disk = 900*ms, 900*ms
			f.n(2).Vitals, f.n(2).Silent, f.n(3).Vitals, f.n(3).Silent = nil, 2*time.Second, nil, 2*time.Second
		}, []NodeID{1}, "warning node-sick 1: n1 has been sick for 12 seconds: it answers late, probably because its process pauses or gets no processor."},
		{"asked through a node with a slow network", 3, func(f *Facts) {
			f.n(1).Health = sick
			f.n(1).Health.Late, f.n(1).Health.Disk, f.n(1).Health.Paused = ms, ms, ms
		},
			[]NodeID{1}, "warning node-sick 1: n1 has been sick for 12 seconds: it answers late, probably because its network is slow."},
		{"asked through a slow node without a verdict", 3, func(f *Facts) { f.n(2).Vitals, f.n(3).Vitals = nil, nil },
			nil, "warning unchecked 0: n2 and n3 have not answered in time, so they were not checked."},
		{"sick node and another fault", 3, func(f *Facts) { f.n(2).Health, f.n(3).Vitals.Disk.Usual = sick, 200*ms }, []NodeID{2, 3},
			`warning disk-slow 3: The disk of n3 is slow: a sync takes 200 ms.
			warning node-sick 2: n2 has been sick for 12 seconds: it answers 600 ms late, probably because its network is slow.`},
		{"sick and then dead", 3, func(f *Facts) { f.kill(2); f.n(2).Health = sick }, []NodeID{2},
			"warning node-down 2: n2 has been down for 12 seconds. Before that, it answered late, probably because its network is slow."},
		{"too slow to follow the clocks", 3, func(f *Facts) {
			f.n(2).Health, f.n(2).Vitals, f.n(2).Impaired, f.n(2).Clock = sick, nil, true, &Clock{Bound: 600 * ms}
		}, []NodeID{2}, "warning node-sick 2: n2 has been sick for 12 seconds: it answers 600 ms late, probably because its network is slow."},
		{"recovering", 3, func(f *Facts) { f.n(2).Health = Health{Recovering: true, For: 5 * time.Second} },
			nil, "notice node-recovering 2: n2 was sick, and has answered in time for 5 seconds."},
		{"just recovered", 3, func(f *Facts) {
			f.n(2).Health, f.n(1).Vitals.Service = Health{Recovering: true, For: 5 * time.Second}, slowService
		},
			[]NodeID{2}, "warning node-recovering 2: " + slowText + "n2 was sick, and has answered in time for 5 seconds."},
		{"slow link", 3, func(f *Facts) { f.SlowLinks, f.n(3).Behind, f.n(3).Clock.Bound = []Link{{3, 1}}, 2, 400*ms },
			[]NodeID{1, 3}, "warning link-slow 1: The network between n1 and n3 is slow, although both serve the other nodes in time."},
		{"slow link of a sick node", 3, func(f *Facts) { f.SlowLinks, f.n(2).Health = []Link{{2, 3}}, sick },
			[]NodeID{2}, "warning node-sick 2: n2 has been sick for 12 seconds: it answers 600 ms late, probably because its network is slow."},
		{"slow link just after a verdict", 3, func(f *Facts) {
			f.SlowLinks, f.n(2).Health = []Link{{2, 3}}, Health{Recovering: true, For: 2 * time.Second}
		},
			nil, "notice node-recovering 2: n2 was sick, and has answered in time for 2 seconds."},
		{"slow timekeeper", 5, func(f *Facts) {
			for id := 1; id <= 5; id++ {
				f.n(id).Clock = &Clock{Synchronized: true, Bound: 400 * ms}
			}
			f.n(2).Clock.Bound = 0
		}, []NodeID{2}, "warning clock 2: The other nodes cannot follow the clock of n2 closely, so their statements wait or fail."},

		{"healthy gateway", 4, func(f *Facts) { gateway(f).Vitals.SharedFlags["gc-ttl"] = "1h" }, nil, ""},
		{"full gateway", 4, func(f *Facts) { gateway(f).Vitals.Connections = 90 }, []NodeID{4}, "warning connections 4: n4 has 90 of at most 100 connections."},
		{"dead gateway", 4, func(f *Facts) { gateway(f); f.kill(4) },
			[]NodeID{4}, "warning node-down 4: The gateway n4 has been down for 12 seconds, so its clients must use another node."},
		{"restarted gateway", 5, func(f *Facts) { f.n(5).Gateway, f.n(5).Addr = true, gateway(f).Addr; f.kill(4) }, nil, ""},
		{"sick gateway", 4, func(f *Facts) { gateway(f).Health, f.n(4).Vitals = sick, nil },
			[]NodeID{4}, "warning node-sick 4: The gateway n4 has been sick for 12 seconds: it answers 600 ms late, probably because its network is slow."},
	} {
		t.Run(tc.name, func(t *testing.T) {
			facts := healthy(tc.nodes)
			tc.change(&facts)
			findings := Examine(facts)
			var got []string
			for _, f := range findings {
				got = append(got, fmt.Sprintf("%s %s %d: %s", f.Severity, f.Check, f.Node, f.Message))
				requireHonestAdvice(t, f)
			}
			require.Equal(t, strings.ReplaceAll(tc.want, "\t", ""), strings.Join(got, "\n"))
			require.Equal(t, tc.suspects, Suspects(findings))
		})
	}
}

func TestServiceWatch(t *testing.T) {
	var w ServiceWatch
	for second := range int64(100) {
		recent := w.Observe(now.Add(time.Duration(second)*time.Second), Service{Statements: second, Errors: map[string]int64{"XX000": min(second, 5)}})
		if second >= 30 {
			require.InDelta(t, 14, recent.Statements, 5)
			require.Empty(t, recent.Errors, "old errors are forgotten")
		}
	}
}
