package doctor

import (
	"time"

	"github.com/spanlite/spanlite/kv/keys"
)

// NodeID identifies a node.
type NodeID = keys.NodeID

// Facts is what one node knows about its cluster at one moment.
type Facts struct {
	Now time.Time
	// Self is the node that has collected the facts.
	Self NodeID
	// Nodes is ordered by id, and includes the gateway nodes.
	Nodes     []Node
	SlowLinks []Link
	// Voters are the nodes with a vote in range 1. Without most of them, the cluster cannot work.
	Voters []NodeID
	// Stranded counts the ranges whose replicas are all on nodes that are down. No node has them in its Vitals.
	Stranded int
	// GCTTL is the flag of the node that has collected the facts.
	GCTTL time.Duration
	// Unfinalized is true if the cluster version is lower than the release of this node permits.
	Unfinalized bool
	// UnreadableObjects counts the objects of the catalog whose definitions cannot be read.
	UnreadableObjects int
	// Work is nil if it could not be read.
	Work *Work
	// Damage has the problems that the nodes have just found in the locations of backups.
	Damage []Damage
	// Strangers has the other clusters that the nodes have just found.
	Strangers []Stranger
}

// Stranger is a process that a node cannot work with, at an address that the node knows.
type Stranger struct {
	Node NodeID `json:"node"`
	Addr string `json:"addr"`
	// Copy is true if the process runs on a copy of a store of this cluster, or on its original.
	Copy bool `json:"copy,omitempty"`
}

// State is the state that an operator has requested for a node.
type State string

// The states.
const (
	Live            State = "live"
	Draining        State = "draining"
	Decommissioning State = "decommissioning"
	Decommissioned  State = "decommissioned"
)

// Node describes a node as the others see it.
type Node struct {
	ID            NodeID
	Addr, Release string
	State         State
	Gateway       bool
	Health        Health
	// Leases is the number of leases in the last heartbeat.
	Leases int
	// Down is true if the heartbeats of the node have stopped. Silent is the time since the last one.
	Down   bool
	Silent time.Duration
	// Up is how long the node has run, at least.
	Up time.Duration
	// Impaired is true if the last heartbeat said that the node's disk does not answer, or that its clock drifts.
	Impaired bool
	// Encrypted is true if the node had a store key at its last start.
	Encrypted bool
	// DiskFailed is true if the node has ended because its disk returned an error.
	DiskFailed bool
	// Replicas is the number of replicas on the node. Stuck is true if a decommission has no place for them.
	Replicas int
	Stuck    bool
	// Behind counts the replicas that lack writes and do not get them within a moment.
	Behind int
	// Unfound is true if the node that has collected the facts has a new address, and has not found this node since.
	Unfound bool
	// Lingering is how long Lingers has been true.
	Lingering time.Duration
	// CapacityBytes is the size of the disk, or 0 for a store in memory. The node accepts no new rows below ReserveBytes.
	CapacityBytes, AvailableBytes, ReserveBytes int64
	// Clock is nil if there is no recent measurement.
	Clock *Clock
	// Vitals is nil if the node has not answered.
	Vitals *Vitals
}

// Lingers reports whether a node is still being decommissioned, although it is down or has no replicas.
func (n Node) Lingers() bool { return n.State == Decommissioning && (n.Down || n.Replicas == 0) }

// Clock is timesync.Status.
type Clock struct {
	Synchronized, Drifts bool
	Bound, Error         time.Duration
}

// Vitals is the answer of a node about itself. It travels between nodes as JSON.
type Vitals struct {
	Starting bool `json:"starting,omitempty"`
	Disk     Disk `json:"disk"`
	CPU      CPU  `json:"cpu,omitzero"`
	// Service covers the last 10 to 20 seconds.
	Service Service `json:"service,omitzero"`
	// Unreplicated is true if a recovery has left the cluster with too few nodes for the replicas that it had.
	Unreplicated bool `json:"unreplicated,omitempty"`

	// Each range is counted by one node of the cluster.
	Unavailable     int       `json:"unavailable,omitempty"`
	UnderReplicated Condition `json:"under_replicated,omitzero"`
	Misplaced       Condition `json:"misplaced,omitzero"`
	Crossing        Crossing  `json:"crossing,omitzero"`
	// FailedReplicas have stopped because of an error. DifferingReplicas counts those that have differed from the majority of their
	// range since the node started.
	FailedReplicas    int `json:"failed_replicas,omitempty"`
	DifferingReplicas int `json:"differing_replicas,omitempty"`

	// HistoryFrom is the time up to which garbage collection has passed in some replica of the node, or zero.
	HistoryFrom time.Time `json:"history_from,omitzero"`

	// KeyMissing is true if the node can no longer read the key of its store.
	KeyMissing bool `json:"key_missing,omitempty"`
	// AuditError says why the audit log cannot be written, or is empty.
	AuditError string `json:"audit_error,omitempty"`

	Connections    int `json:"connections"`
	MaxConnections int `json:"max_connections"`
	// NodeExpiry and AuthorityExpiry are zero unless the certificate expires soon.
	NodeExpiry      time.Time `json:"node_expiry,omitzero"`
	AuthorityExpiry time.Time `json:"authority_expiry,omitzero"`
	// Unprotected has the addresses on which the node listens without certificates.
	Unprotected []string `json:"unprotected,omitempty"`
	// SharedFlags has the flags that must be equal on all nodes, by name.
	SharedFlags map[string]string `json:"shared_flags,omitempty"`
}

// Condition counts the ranges that are in a bad state.
type Condition struct {
	Ranges int `json:"ranges"`
	// For is how long there have been such ranges.
	For time.Duration `json:"for"`
}

// Standby describes the pair of a primary and a standby cluster. It is zero without one.
type Standby struct {
	// Follows and Fenced describe this cluster. Copying says that the standby has no complete copy yet.
	Follows, Fenced, Copying bool
	// The primary keeps its history while Lag is below LagMax.
	Lag, LagMax time.Duration
	// Exposed is true if the primary is encrypted, and a node of the standby is not.
	Exposed bool
}

// Work describes what the cluster does for its users.
type Work struct {
	Standby   Standby
	Schedules []Schedule
	// Jobs has the unfinished jobs, except for schedules and schema changes.
	Jobs []Job
	// FailedBackup is the job of the last single backup if it has failed, or 0. FailedAt is its end.
	FailedBackup uint64
	FailedAt     time.Time
	// LastBackup is the end of the last backup that has succeeded, or zero. It may be that of a schedule which no longer exists.
	LastBackup time.Time
	// FailedSchedule is the job of the last schedule that has ended, if it has failed. Otherwise, it is 0.
	FailedSchedule uint64
	Slots          []Slot
	// Prepared has the times at which the undecided transactions were prepared. It may omit those younger than PreparedAgeMax.
	Prepared []time.Time
	Blockers []Blocker
	// Reader has the oldest protected snapshot. It is zero if there is none.
	Reader Reader
}

// Reader is a session with an open transaction.
type Reader struct {
	PID uint32
	// Since is the time of its snapshot. The snapshot is protected up to the age AgeMax.
	Since  time.Time
	AgeMax time.Duration
}

// Schedule is a schedule of backups.
type Schedule struct {
	Job             uint64
	Paused, Failing bool
	// Foreign means that the schedule is a copy from another cluster, whose location it cannot use.
	Foreign bool
	// Last and Next are the times of backups, and RestorableTo is the last moment that can be restored. All are zero until the first
	// backup is complete.
	Last, Next, RestorableTo time.Time
	// Archive is the interval of archiving, or 0.
	Archive time.Duration
	// Began is the time of the first backup while it is unfinished, and otherwise zero.
	Began time.Time
	// Protected is the time since which the schedule keeps old versions, or zero.
	Protected time.Time
	// Damage is what the schedule has found in its location, or zero.
	Damage Damage
	// FailedRehearsal is the end of the last rehearsal if it has failed, or zero.
	FailedRehearsal time.Time
}

// Damage says that backups of a job are missing or damaged.
type Damage struct {
	Job uint64
	// Location has no credentials. Only Facts.Damage has it, because other findings go into reports, which have no URLs.
	Location string
	// The changes from GapFrom to GapTo are missing. GapFrom is zero if a full backup is missing, and both are zero without a gap.
	GapFrom, GapTo time.Time
	// Gone is true if the location no longer exists, or has been replaced.
	Gone bool
}

// Job is an unfinished job.
type Job struct {
	ID   uint64
	Kind string
	// Continuous is true if the job follows the changes of this cluster and never ends.
	Continuous      bool
	Paused, Failing bool
	// Crashed is true if the job has paused itself because it has ended its node twice.
	Crashed bool
	// PausedAtStart is true if a node with --pause-jobs has paused the job.
	PausedAtStart bool
	// Protected is the time since which the job keeps old versions, or zero.
	Protected time.Time
}

// Slot is a replication slot.
type Slot struct {
	Name string
	Lost bool
	// Protected is the time since which the slot keeps old versions.
	Protected time.Time
	// Subscribed is true if a subscriber should read the slot all the time.
	Subscribed bool
}

// Blocker is a session that is idle in a transaction for which others have waited for at least WaitMax.
type Blocker struct {
	Node NodeID
	PID  uint32
	// Waiters counts the transactions that wait. Since is the start of the longest wait.
	Waiters int
	Since   time.Time
}
