package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func ago(d time.Duration) time.Time { return now.Add(-d) }

// healthy returns the facts of a cluster without findings.
func healthy(nodes int) Facts {
	f := Facts{
		Now: now, Self: 1, GCTTL: 4 * time.Hour,
		Work: &Work{Schedules: []Schedule{{Job: 7, Last: ago(time.Minute), Next: now.Add(59 * time.Minute), RestorableTo: ago(time.Minute)}}},
	}
	for id := range NodeID(nodes) {
		f.Voters = append(f.Voters, id+1)
		f.Nodes = append(f.Nodes, Node{
			ID: id + 1, Addr: fmt.Sprintf("10.0.0.%d:7433", id+1), Release: "0.4.0", State: Live, Replicas: 5, Clock: &Clock{},
			CapacityBytes: 100 << 30, AvailableBytes: 50 << 30, ReserveBytes: 256 << 20,
			Vitals: &Vitals{MaxConnections: 100, Unprotected: []string{"127.0.0.1:7433"}, SharedFlags: map[string]string{"gc-ttl": "4h"}},
		})
	}
	return f
}

func (f *Facts) n(id int) *Node { return &f.Nodes[id-1] }

func (f *Facts) kill(ids ...int) {
	for _, id := range ids {
		n := f.n(id)
		n.Down, n.Silent, n.Vitals = true, 12*time.Second, nil
	}
}

// cpuAfter observes a process every second. Its threads run and wait for the given seconds in each.
func cpuAfter(d time.Duration, runs, waits float64) (c CPU) {
	var w CPUWatch
	for age := time.Duration(0); age <= d; age += time.Second {
		c = w.Observe(now.Add(age), time.Duration(float64(age)*runs), time.Duration(float64(age)*waits))
	}
	return c
}

// TestExamine changes the facts of a healthy cluster, and compares the findings.
func TestExamine(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct {
		name   string
		nodes  int
		change func(*Facts)
		want   string
	}{
		{"healthy", 3, func(*Facts) {}, ""},
		{"single node", 1, func(*Facts) {}, ""},
		{"two nodes", 2, func(*Facts) {}, "notice two-nodes 0: A cluster of two nodes stores each range only once, and needs both nodes."},
		{"fresh cluster", 3, func(f *Facts) {
			f.Work.Schedules, f.n(3).Vitals.Starting = nil, true
			f.n(1).Vitals.UnderReplicated, f.n(3).Vitals.Unavailable = Condition{4, time.Second}, 1
		}, `notice ranges-under-replicated 0: 4 ranges are being copied to more nodes.
			notice node-starting 3: n3 is starting and serves no clients yet.
			notice no-backups 0: The cluster has no schedule of backups.`},

		{"dead node", 3, func(f *Facts) { f.kill(3); f.n(1).Vitals.UnderReplicated.Ranges = 1 },
			`warning node-down 3: n3 has been down for 12 seconds. 1 range has too few replicas, so another failure can stop statements.`},
		{"lost store", 4, func(f *Facts) { f.kill(3); f.n(4).Addr, f.n(1).Vitals.UnderReplicated.Ranges = f.n(3).Addr, 1 },
			"warning store-lost 3: n3 has lost its store: the new node n4 runs at its address."},
		{"lost store that is not replaced", 4, func(f *Facts) {
			f.kill(3)
			f.n(3).State, f.n(4).Addr, f.n(1).Vitals.UnderReplicated = Decommissioning, f.n(3).Addr, Condition{1, time.Hour}
		}, `warning ranges-under-replicated 0: 1 range has had too few replicas for 60 minutes.
			notice decommission 3: n3 is being decommissioned.`},
		{"schedule of a fork", 3, func(f *Facts) { f.Work.Schedules[0].Paused, f.Work.Schedules[0].Foreign = true, true },
			"warning backup-copied 0: The backup schedule of job 7 is a copy from another cluster, and makes no backups."},
		{"node that is behind", 3, func(f *Facts) { f.n(3).Behind = 2 },
			"warning replicas-behind 3: n3 is still catching up in 2 ranges, so the stop of another node can pause writes."},
		{"other cluster", 3, func(f *Facts) { f.Strangers = []Stranger{{1, "a:1", false}, {2, "a:1", false}} },
			"critical other-cluster 1: n1 expects a node of its cluster at a:1, but that node belongs to another cluster and serves other data."},
		{"decommissioned node", 4, func(f *Facts) { f.kill(4); f.n(4).State, f.n(4).Release = Decommissioned, "0.3.0" }, ""},
		{"no quorum", 3, func(f *Facts) { f.kill(2, 3); f.Work, f.n(1).Vitals.Unavailable = nil, 5 },
			`critical no-quorum 0: The cluster has no quorum and cannot run statements, because n2 and n3 do not answer.`},
		{"no quorum with a witness", 5, func(f *Facts) { f.kill(2, 3); f.Voters = f.Voters[:3] },
			`critical no-quorum 0: The cluster has no quorum and cannot run statements, because n2 and n3 do not answer.
			warning node-down 2: n2 has been down for 12 seconds.
			warning node-down 3: n3 has been down for 12 seconds.`},
		{"quorum was just lost", 3, func(f *Facts) { f.kill(2, 3); f.n(3).Down, f.n(3).Silent = false, 2*time.Second },
			`critical no-quorum 0: The cluster has no quorum and cannot run statements, because n2 and n3 do not answer.`},
		{"unavailable ranges", 5, func(f *Facts) { f.kill(5); f.n(1).Vitals.Unavailable, f.Stranded = 2, 1 },
			`critical ranges-unavailable 0: 3 ranges are unavailable, because n5 does not answer.
			warning node-down 5: n5 has been down for 12 seconds.`},
		{"lasting lack of replicas", 3, func(f *Facts) { f.n(2).Vitals.UnderReplicated = Condition{2, time.Hour} },
			"warning ranges-under-replicated 0: 2 ranges have had too few replicas for 60 minutes."},
		{"crossing commits", 3, func(f *Facts) { f.n(2).Vitals.Crossing = Crossing{7, 0.4, "used with ranges of n1: no room"} },
			"notice commits-cross-nodes 2: 40 % of the commits of r7 on n2 cross nodes, because it is used with ranges of n1: no room."},
		{"new policy", 3, func(f *Facts) { f.n(2).Vitals.Misplaced = Condition{2, time.Second} },
			"notice ranges-misplaced 0: 2 ranges are not yet where a placement policy asks."},
		{"impossible policy", 3, func(f *Facts) { f.n(2).Vitals.Misplaced = Condition{1, 3 * time.Hour} },
			"warning ranges-misplaced 0: 1 range has violated a placement policy for 3 hours."},
		{"failed replica", 3, func(f *Facts) { f.n(2).Vitals.FailedReplicas = 1 },
			"warning replicas-failed 2: 1 replica has stopped on n2 because of an error."},
		{"differing replica", 3, func(f *Facts) { f.n(2).Vitals.DifferingReplicas = 1 },
			"warning replicas-differ 2: Since its start, n2 has found 1 replica with other data than the rest of the range."},
		{"unreadable object", 1, func(f *Facts) { f.UnreadableObjects = 1 }, "warning catalog 0: 1 object has a definition that cannot be read."},

		{"nearly full disk", 3, func(f *Facts) { f.n(2).AvailableBytes = 9 << 30 },
			"warning disk-full 2: The disk of n2 is nearly full: 9.0 GB of 100.0 GB are free."},
		{"full disk", 3, func(f *Facts) { f.n(2).AvailableBytes = 200 << 20 },
			"critical disk-full 2: The disk of n2 is full (200 MB free), so ranges that need this node refuse new rows."},
		{"holders of a full disk", 1, func(f *Facts) {
			f.n(1).AvailableBytes, f.Work.Schedules[0].Protected = 200<<20, ago(40*time.Minute)
			f.Work.Slots = []Slot{{Name: "prompt", Protected: ago(time.Second)}, {Name: "idle", Protected: ago(time.Hour)}}
			f.Work.Standby = Standby{Lag: 5 * time.Minute, LagMax: time.Hour}
		}, `critical disk-full 1: The disk of n1 is full (200 MB free), so ranges that need this node refuse new rows.
			warning gc-held 0: The backup schedule of job 7 keeps the old versions of the last 40 minutes on the disks.
			warning gc-held 0: The standby cluster keeps the old versions of the last 5 minutes on the disks of this one.
			warning gc-held 0: The replication slot idle keeps the old versions of the last 60 minutes on the disks.
			warning standby-lag 0: The standby cluster lacks the changes of the last 5 minutes.`},
		{"schedule with enough space", 1, func(f *Facts) { f.Work.Schedules[0].Protected = ago(20 * time.Hour) }, ""},
		{"store in memory", 1, func(f *Facts) { f.n(1).CapacityBytes, f.n(1).AvailableBytes = 0, 0 }, ""},
		{"one slow sync", 3, func(f *Facts) {
			f.n(2).Vitals.Disk = Disk{Waiting: 900 * ms, Usual: ms, Stalls: 1, Longest: 3 * time.Second}
		}, ""},
		{"slow disk", 3, func(f *Facts) { f.n(2).Vitals.Disk.Usual = 300 * ms }, "warning disk-slow 2: The disk of n2 is slow: a sync takes 300 ms."},
		{"stalling disk", 3, func(f *Facts) { f.n(2).Vitals.Disk = Disk{Stalls: 3, Longest: 4 * time.Second} },
			"warning disk-slow 2: The disk of n2 has recently stalled 3 times, for up to 4 seconds."},
		{"long stall", 3, func(f *Facts) { f.n(2).Vitals.Disk = Disk{Stalls: 1, Longest: 9 * time.Second} },
			"notice disk-slow 2: The disk of n2 has recently stalled for 9 seconds, and works again."},
		{"past and present", 3, func(f *Facts) {
			f.kill(2)
			f.n(1).Vitals.Disk, f.n(3).Vitals.Connections = Disk{Stalls: 3, Longest: 4 * time.Second}, 80
		}, `warning node-down 2: n2 has been down for 12 seconds.
			warning connections 3: n3 has 80 of at most 100 connections.
			warning disk-slow 1: The disk of n1 has recently stalled 3 times, for up to 4 seconds.`},
		{"failed disk", 3, func(f *Facts) { f.kill(2); f.n(2).DiskFailed = true }, "warning disk-failed 2: n2 has stopped because its disk has failed."},
		{"disk errors", 3, func(f *Facts) { f.n(2).Vitals.Disk.Errors = 2 }, "warning disk-errors 2: The disk of n2 has recently failed 2 times."},
		{"hanging disk", 3, func(f *Facts) { f.n(2).Vitals.Disk.Waiting, f.n(2).Vitals.UnderReplicated.Ranges = 5*time.Second, 2 },
			"warning disk-hangs 2: The disk of n2 has not finished a write for 5 seconds."},
		{"hanging disk of the only node", 1, func(f *Facts) { f.n(1).Vitals.Disk.Waiting = 5 * time.Second },
			"critical disk-hangs 1: The disk of n1 has not finished a write for 5 seconds."},
		{"hanging node", 3, func(f *Facts) { f.n(2).Vitals, f.n(2).Impaired = nil, true },
			"warning disk-hangs 2: n2 reports that its disk does not answer, or that its clock is faulty."},
		{"hanging disk and dead node", 3, func(f *Facts) { f.kill(3); f.n(2).Vitals.Disk.Waiting = 5 * time.Second },
			`critical no-quorum 0: The cluster has no quorum and cannot run statements, because n2 and n3 do not answer.
			warning node-down 3: n3 has been down for 12 seconds.
			warning disk-hangs 2: The disk of n2 has not finished a write for 5 seconds.`},

		{"inexact measurement", 3, func(f *Facts) { f.n(2).Clock = &Clock{Error: 300 * ms, Bound: 290 * ms} }, ""},
		{"wrong clock", 3, func(f *Facts) { f.n(2).Clock.Error = -3 * time.Second },
			"warning clock 2: The clock of n2 is 3 seconds behind the cluster's time, which the node uses instead."},
		{"no interval", 3, func(f *Facts) {
			f.n(1).Clock.Synchronized, f.n(3).Clock.Synchronized, f.n(2).Up = true, true, time.Hour
		},
			"warning clock 2: n2 does not know the cluster's time, so it serves no requests."},
		{"wide interval", 3, func(f *Facts) { f.n(2).Clock.Bound = 400 * ms },
			"warning clock 2: n2 knows the time only to within 400 ms, and stops serving at 500 ms."},
		{"drifting clock", 3, func(f *Facts) { f.n(1).Clock.Drifts = true },
			"critical clock 1: The clock of n1 runs too fast or too slow, so the node refuses statements."},
		{"certificates", 3, func(f *Facts) {
			f.n(2).Vitals.NodeExpiry = now.Add(3 * time.Hour)
			f.n(1).Vitals.AuthorityExpiry, f.n(3).Vitals.AuthorityExpiry = now.AddDate(0, 0, 20), now.AddDate(0, 0, 20)
		}, `critical certificate 2: The certificate of n2 expires in 3 hours.
			warning certificate 0: The certificate of the authority expires in 20 days.`},
		{"mixed releases", 3, func(f *Facts) {
			f.n(3).Release, f.Unfinalized = "0.5.0", true
		},
			"warning mixed-releases 0: The nodes have different releases: n1 and n2 run 0.4.0, n3 runs 0.5.0."},
		{"unfinalised", 3, func(f *Facts) { f.Unfinalized, f.Work.Schedules = true, nil },
			"notice unfinalized 0: The upgrade is not finalised, so the features of the new release are off."},
		{"drained", 3, func(f *Facts) { f.n(2).State = Draining }, "warning node-drained 2: n2 is drained and serves no clients."},
		{"drained and stopped", 3, func(f *Facts) { f.kill(2); f.n(2).State = Draining },
			"warning node-down 2: n2 was drained, and has been down for 12 seconds."},
		{"decommission runs", 4, func(f *Facts) { f.n(4).State = Decommissioning }, "notice decommission 4: n4 is being decommissioned, and still has 5 replicas."},
		{"decommission ends", 4, func(f *Facts) { f.n(4).State, f.n(4).Replicas, f.n(4).Lingering = Decommissioning, 0, time.Second },
			"notice decommission 4: n4 is being decommissioned."},
		{"decommission was interrupted", 4, func(f *Facts) { f.n(4).State, f.n(4).Replicas, f.n(4).Lingering = Decommissioning, 0, time.Minute },
			"warning decommission 4: The decommission of n4 is not finished."},
		{"decommission is stuck", 4, func(f *Facts) { f.n(4).State, f.n(4).Stuck = Decommissioning, true },
			"warning decommission 4: The decommission of n4 is stuck, because too few other nodes are live."},
		{"flags", 3, func(f *Facts) { f.n(2).Vitals.SharedFlags["gc-ttl"] = "1h" },
			"warning flags 0: --gc-ttl must be equal on all nodes, but n1 and n3 have 4h, n2 has 1h."},
		{"connections", 3, func(f *Facts) { f.n(1).Vitals.Connections, f.n(2).Vitals.Connections = 79, 80 },
			"warning connections 2: n2 has 80 of at most 100 connections."},
		{"insecure in a private network", 1, func(f *Facts) { f.n(1).Vitals.Unprotected = []string{"10.1.2.3:7432"} },
			"notice insecure 0: n1 listens with --insecure, so anybody in the private network can change all data."},
		{"insecure in public", 3, func(f *Facts) {
			f.n(1).Vitals.Unprotected, f.n(2).Vitals.Unprotected = []string{"[::]:7432"}, []string{"203.0.113.5:7432"}
		}, "warning insecure 0: n1 and n2 listen with --insecure on a public address or on all addresses, so anybody who reaches it can change all data."},
		{"missing facts", 3, func(f *Facts) { f.n(2).Vitals, f.Work = nil, nil },
			`warning unchecked 2: n2 has not answered in time, so it was not checked.
			notice unchecked 0: Backups, jobs and transactions could not be read in time, so they were not checked.`},

		{"first backup runs", 1, func(f *Facts) { f.Work.Schedules[0] = Schedule{Job: 7, Archive: time.Second} }, ""},
		{"first backup fails", 1, func(f *Facts) { f.Work.Schedules[0] = Schedule{Job: 7, Failing: true} },
			"warning backup-failing 0: The backup schedule of job 7 fails, and nothing can be restored yet."},
		{"backup runs", 1, func(f *Facts) {
			f.Work.Schedules[0] = Schedule{Job: 7, Last: ago(90 * time.Minute), Next: ago(30 * time.Minute), RestorableTo: ago(90 * time.Minute)}
		}, ""},
		{"late backup", 1, func(f *Facts) {
			f.Work.Schedules[0] = Schedule{Job: 7, Last: ago(3 * time.Hour), Next: ago(2 * time.Hour), RestorableTo: ago(3 * time.Hour)}
		}, "warning backup-stale 0: The backup schedule of job 7 is late, and the last 3 hours cannot be restored."},
		{"late archive", 1, func(f *Facts) {
			f.Work.Schedules[0].Archive, f.Work.Schedules[0].RestorableTo = time.Second, ago(6*time.Minute)
		},
			"warning backup-stale 0: The backup schedule of job 7 is late, and the last 6 minutes cannot be restored."},
		{"paused schedule", 1, func(f *Facts) { f.Work.Schedules[0].Paused = true },
			"warning backup-stale 0: The backup schedule of job 7 is paused, and the last 60 seconds cannot be restored."},
		{"failed backup", 1, func(f *Facts) { f.Work.FailedBackup, f.Work.FailedAt = 9, ago(10*time.Second) },
			"warning backup-failing 0: The last backup failed 10 seconds ago."},
		{"failed backup before a good one", 1, func(f *Facts) { f.Work.FailedBackup, f.Work.FailedAt = 9, ago(time.Hour) }, ""},
		{"first backup never ends", 1, func(f *Facts) { f.Work.Schedules[0] = Schedule{Job: 7, Began: ago(7 * time.Hour)} },
			"warning backup-stale 0: The backup schedule of job 7 is late, and nothing can be restored yet."},
		{"damage", 1, func(f *Facts) {
			f.Work.Schedules[0].Damage = Damage{Job: 7}
			f.Damage = []Damage{{Job: 7}, {Job: 3, GapFrom: ago(time.Hour), GapTo: now}, {Job: 8, Location: "/b", GapTo: now}, {Job: 9, Gone: true}}
		}, `warning backup-damaged 0: The backups of job 3 have a gap from 2029-12-31T23:00:00Z to 2030-01-01T00:00:00Z, so some moments cannot be restored.
			warning backup-damaged 0: The backups of job 7 have a missing or damaged file, so some moments cannot be restored.
			warning backup-damaged 0: The backups of job 8 in /b lack the full backup for 2030-01-01T00:00:00Z, so some moments cannot be restored.
			warning backup-damaged 0: The backups of job 9 have disappeared from their location, so some moments cannot be restored.`},
		{"failed rehearsal", 1, func(f *Facts) { f.Work.Schedules[0].FailedRehearsal = ago(3 * time.Hour) },
			"warning rehearsal-failed 0: The backup schedule of job 7 failed to rehearse a restore 3 hours ago."},
		{"failed schedule", 1, func(f *Facts) { f.Work.Schedules, f.Work.FailedSchedule = nil, 7 },
			"warning no-backups 0: The cluster has no schedule of backups, because that of job 7 has failed."},
		{"old cluster without backups", 1, func(f *Facts) { f.Work.Schedules, f.n(1).Up = nil, 50*time.Hour },
			"warning no-backups 0: The cluster has no schedule of backups, and no backup of the last 2 days."},
		{"old cluster with single backups", 1, func(f *Facts) { f.Work.Schedules, f.n(1).Up, f.Work.LastBackup = nil, 50*time.Hour, ago(time.Hour) },
			"notice no-backups 0: The cluster has no schedule of backups."},
		{"recovered", 2, func(f *Facts) { f.n(1).Vitals.Unreplicated, f.n(1).Vitals.UnderReplicated.Ranges = true, 4 },
			"warning redundancy-lost 0: Since a recovery, the cluster has only 2 nodes and stores each range once, so the loss of a disk loses data."},
		{"busy node", 1, func(f *Facts) { f.n(1).Vitals.CPU = cpuAfter(time.Hour, 2, 1) }, ""},
		{"idle node on a busy machine", 1, func(f *Facts) { f.n(1).Vitals.CPU = cpuAfter(time.Hour, 0.001, 0.1) }, ""},
		{"busy machine", 1, func(f *Facts) { f.n(1).Vitals.CPU = cpuAfter(time.Hour, 0.5, 2) },
			"notice cpu-wait 1: n1 waits for a processor for 80 % of the time in which it has work, so its statements are slow."},
		{"briefly starved", 1, func(f *Facts) { f.n(1).Vitals.CPU = cpuAfter(30*time.Second, 0.05, 2) },
			"notice cpu-wait 1: n1 waits for a processor for 97 % of the time in which it has work, so its statements are slow."},
		{"starved", 1, func(f *Facts) { f.n(1).Vitals.CPU = cpuAfter(2*time.Minute, 0.05, 2) },
			"warning cpu-wait 1: n1 waits for a processor for 97 % of the time in which it has work, so its statements are slow."},
		{"lost history", 3, func(f *Facts) {
			f.n(1).Vitals.HistoryFrom, f.n(2).Vitals.HistoryFrom = ago(4*time.Hour), ago(11*time.Minute)
		},
			"warning history-lost 0: Some tables have only the history of the last 11 minutes, instead of 4 hours. AS OF SYSTEM TIME and UNDROP fail for earlier times."},
		{"old snapshot", 1, func(f *Facts) { f.Work.Reader = Reader{PID: 42, Since: ago(5 * time.Hour), AgeMax: 24 * time.Hour} },
			"warning gc-held 0: The transaction of session 42 keeps the old versions of the last 5 hours on the disks."},
		{"slots", 1, func(f *Facts) {
			f.Work.Slots = []Slot{{"fine", false, ago(time.Hour), false}, {"old", false, ago(5 * time.Hour), true}, {"gone", true, ago(99 * time.Hour), true}}
		}, `warning gc-held 0: The replication slot old keeps the old versions of the last 5 hours on the disks.
			warning slot-lost 0: The replication slot gone is lost, so its consumer gets no more changes.`},
		{"standby behind", 1, func(f *Facts) { f.Work.Standby = Standby{Lag: 5 * time.Minute, LagMax: time.Hour} },
			"warning standby-lag 0: The standby cluster lacks the changes of the last 5 minutes."},
		{"former primary dies after a switch", 1, func(f *Facts) {
			f.Work.Standby = Standby{Copying: true, Switched: ago(5 * time.Minute), Lag: 5 * time.Minute, LagMax: time.Hour}
		}, "warning standby-lag 0: The standby cluster lacks the changes of the last 5 minutes."},
		{"standby lost", 1, func(f *Facts) { f.Work.Standby = Standby{Follows: true, Lag: 5 * time.Hour, LagMax: time.Hour} },
			"warning standby-lost 0: The standby cluster lacks the last 5 hours, and the primary no longer keeps this history."},
		{"fenced", 1, func(f *Facts) { f.Work.Standby.Fenced = true },
			"warning fenced 0: This cluster refuses writes, because its standby takes over or has taken over."},
		{"subscribers", 1, func(f *Facts) {
			f.Work.Slots = []Slot{{"fine", false, ago(10 * time.Second), true}, {"broken", false, ago(5 * time.Minute), true}}
		}, "warning slot-stalled 0: The subscriber of the replication slot broken lacks the changes of the last 5 minutes."},
		{"readers behind a switch", 1, func(f *Facts) {
			f.Work.Standby.Switched = ago(time.Minute)
			f.Work.Slots = []Slot{{"fine", false, ago(10 * time.Second), true}, {"behind", false, ago(2 * time.Minute), true}}
			f.Work.Jobs = []Job{{ID: 7, Kind: "changefeed", Continuous: true, Paused: true, Protected: ago(2 * time.Minute)}}
		}, `warning needs-old-primary 0: The replication slot behind still needs changes that only the former primary has.
			warning needs-old-primary 0: Job 7 (changefeed) still needs changes that only the former primary has.`},
		{"jobs", 1, func(f *Facts) {
			f.Work.Jobs = []Job{
				{ID: 1, Kind: "backup", Protected: ago(5 * time.Hour)},
				{ID: 2, Kind: "backup", Paused: true, Protected: ago(5 * time.Hour)},
				{ID: 3, Kind: "changefeed", Continuous: true, Protected: ago(5 * time.Hour)},
				{ID: 4, Kind: "changefeed", Continuous: true, Failing: true, Protected: ago(time.Minute)},
				{ID: 5, Kind: "subscription", Paused: true},
				{ID: 6, Kind: "subscription", Paused: true, Failing: true},
				{ID: 7, Kind: "create index", Crashed: true},
				{ID: 8, Kind: "changefeed", PausedAtStart: true},
			}
		}, `warning gc-held 0: Job 2 (backup) is paused, and keeps the old versions of the last 5 hours on the disks.
			warning gc-held 0: Job 3 (changefeed) is behind, and keeps the old versions of the last 5 hours on the disks.
			warning job-failing 0: Job 6 (subscription) has stopped after an error.
			warning job-crashed 0: Job 7 (create index) has ended its node twice, and has paused itself.
			warning job-paused 0: Job 8 (changefeed) is paused because a node was started with --pause-jobs.
			notice job-failing 0: Job 4 (changefeed) retries after an error.`},
		{"audit log", 1, func(f *Facts) { f.Nodes[0].Vitals.AuditError = "the audit log cannot be written" },
			"critical audit-log 1: n1 fails its health check: the audit log cannot be written."},
		{"prepared", 1, func(f *Facts) { f.Work.Prepared = []time.Time{ago(time.Second), ago(3 * time.Hour), ago(time.Hour)} },
			"warning prepared-transaction 0: 2 prepared transactions have kept locks for up to 3 hours."},
		{"blocker", 3, func(f *Facts) { f.Work.Blockers = []Blocker{{2, 4711, 3, ago(40 * time.Second)}} },
			"warning idle-transaction 2: Session 4711 on n2 is idle in a transaction, and has blocked 3 others for 40 seconds."},
	} {
		t.Run(tc.name, func(t *testing.T) {
			facts := healthy(tc.nodes)
			tc.change(&facts)
			var got []string
			for _, f := range Examine(facts) {
				got = append(got, fmt.Sprintf("%s %s %d: %s", f.Severity, f.Check, f.Node, f.Message))
				require.NotEmpty(t, f.Remedy)
				require.NotEmpty(t, f.Hint)
				require.Equal(t, f.Check == "decommission", strings.Contains(f.Remedy, "decommission"), "no remedy begins to remove a node")
				requireHonestAdvice(t, f)
			}
			require.Equal(t, strings.ReplaceAll(tc.want, "\t", ""), strings.Join(got, "\n"))
		})
	}
}

func TestDiskWatch(t *testing.T) {
	var w DiskWatch
	at := now
	syncs := func(n int, took time.Duration) {
		for range n {
			w.Begin(at)
			at = at.Add(took)
			w.End(at)
		}
	}
	require.Zero(t, w.Disk(at))
	syncs(1, 3*time.Second)
	require.Equal(t, Disk{Stalls: 1, Longest: 3 * time.Second}, w.Disk(at), "one sync says nothing about the usual time")
	syncs(usualOf, slowSync)
	require.Equal(t, slowSync, w.Disk(at).Usual)
	syncs(len(w.took), time.Millisecond)
	require.Equal(t, Disk{Usual: time.Millisecond, Longest: time.Millisecond}, w.Disk(at), "old syncs are forgotten")

	w.Fail(at)
	w.Begin(at)
	require.Equal(t, Disk{Waiting: time.Minute, Usual: time.Millisecond, Longest: time.Millisecond, Errors: 1}, w.Disk(at.Add(time.Minute)))
	require.Zero(t, w.Disk(at.Add(time.Hour)).Errors)
}
