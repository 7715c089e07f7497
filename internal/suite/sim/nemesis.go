package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spanlite/spanlite/internal/suite/testcluster"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// Fault is a kind of fault, or a change that an operator or the placement of replicas causes.
type Fault string

// The faults.
const (
	// Isolate disconnects a node from the others, but not from its clients.
	Isolate Fault = "isolate"
	// OneWay blocks one direction between two nodes.
	OneWay Fault = "one-way"
	// Bridge disconnects two nodes from each other. Both can still reach a third one.
	Bridge Fault = "bridge"
	// Crash stops a process or cuts the power of a node. Unsynced data is lost.
	Crash Fault = "crash"
	// CrashAll is like Crash, but for all nodes at once.
	CrashAll Fault = "crash all"
	// StopNode stops a node gracefully and restarts it.
	StopNode Fault = "stop"
	// StallDisk blocks the writes to a node's disk for some time.
	StallDisk Fault = "stall"
	// StallAndCrash crashes the busiest leaseholder just after its disk has stalled. It has then sent only some of its entries.
	StallAndCrash Fault = "stall and crash"
	// SlowLink delays all data from one node to another.
	SlowLink Fault = "slow link"
	// ResetConns breaks the connections between two nodes.
	ResetConns Fault = "reset"
	// MoveLease, Split and Merge change ranges.
	MoveLease Fault = "lease"
	Split     Fault = "split"
	Merge     Fault = "merge"
	// MoveReplica tries to move a replica from one node to another.
	MoveReplica Fault = "replica"
	// Decommission decommissions a node. A new one then replaces it. A decommission that takes too long is cancelled.
	Decommission Fault = "decommission"
	// Drain drains a node before it is stopped.
	Drain Fault = "drain"
	// Upgrade restarts a node with the new release or with the previous one, or finalises the upgrade. It needs Config.Previous.
	Upgrade Fault = "upgrade"
	// Placement changes the placement policy of a table.
	Placement Fault = "placement"
	// Hotspot adds load to one table, so that its ranges split and their leases move.
	Hotspot Fault = "hot spot"
	// Outage crashes or isolates a node for minutes, so that the others replace its replicas. It occurs only in quiet periods.
	Outage Fault = "outage"
)

// AllFaults has the faults for a burst, except Upgrade. Frequent ones appear several times.
var AllFaults = []Fault{
	Isolate, OneWay, Bridge, Crash, Crash, CrashAll, StopNode, JumpClock, JumpClock, WrongClock, Drift, Pause, Migrate, Strand, StallDisk, SlowLink, ResetConns,
	MoveLease, MoveLease, MoveLease, Split, Split, Merge, MoveReplica, Decommission, Decommission, Drain, Placement, Placement, Hotspot, Sicken, Sicken,
}

// nemesis causes the faults. Its schedule depends only on the seed. The effect of its administrative calls depends on the state
// of the cluster.
type nemesis struct {
	r         *run
	rng       *rand.Rand
	counts    map[Fault]int
	distances map[int]distance // by node
	logging   sync.Mutex
	schedule  []string // guarded by logging

	mu             sync.Mutex
	work           sync.WaitGroup // waits for restarts and calls
	pending        map[int]bool   // nodes that are starting
	decommissioned map[int]uint32 // ids of decommissioned nodes that will be replaced
}

func newNemesis(r *run) *nemesis {
	return &nemesis{
		r: r, rng: rand.New(rand.NewPCG(r.cfg.Seed, 0xfa17)), counts: make(map[Fault]int), distances: make(map[int]distance),
		pending: make(map[int]bool), decommissioned: make(map[int]uint32),
	}
}

// run causes faults until ctx ends.
func (n *nemesis) run(ctx context.Context) {
	for {
		pause(ctx, 300*time.Millisecond+upTo(n.rng, 1700*time.Millisecond))
		if ctx.Err() != nil {
			return
		}
		n.replaceDecommissioned()
		if n.r.quietLeft() > 0 {
			n.rest(ctx)
			continue
		}
		f := n.r.cfg.Faults[n.rng.IntN(len(n.r.cfg.Faults))]
		n.counts[f]++
		n.act(ctx, f)
	}
}

// outageMax is the maximum duration of an Outage. It is several times server.Config.TimeUntilStoreDead.
const outageMax = 4 * time.Minute

// rest waits until the quiet period ends. Half of these periods have an Outage.
func (n *nemesis) rest(ctx context.Context) {
	end := time.Now().Add(n.r.quietLeft())
	if n.rng.IntN(2) == 0 {
		pause(ctx, upTo(n.rng, time.Until(end)))
		n.counts[Outage]++
		n.outage(ctx, min(upTo(n.rng, outageMax), time.Until(end)))
	}
	pause(ctx, time.Until(end))
}

func (n *nemesis) outage(ctx context.Context, hold time.Duration) {
	node := n.node()
	if n.rng.IntN(2) == 0 {
		n.isolate(ctx, node, hold)
	} else {
		n.crash(node, hold)
	}
}

func (n *nemesis) isolate(ctx context.Context, node int, hold time.Duration) {
	n.log("isolate %s for %s", cluster.HostName(node), hold)
	n.r.c.Net.Partition([]string{cluster.HostName(node)}, n.others(node))
	pause(ctx, hold)
	n.heal()
}

func (n *nemesis) crash(node int, down time.Duration) {
	mode := n.crashMode()
	n.log("crash %s %+v for %s", cluster.HostName(node), mode, down)
	n.r.c.Crash(node, mode)
	n.restart(node, down)
}

func (n *nemesis) log(format string, args ...any) {
	n.logging.Lock()
	defer n.logging.Unlock()
	n.schedule = append(n.schedule, fmt.Sprintf("%8.3fs ", time.Since(n.r.began).Seconds())+fmt.Sprintf(format, args...))
}

// node returns a random node.
func (n *nemesis) node() int { return 1 + n.rng.IntN(n.r.cfg.Nodes) }

// others returns all nodes except node, in random order.
func (n *nemesis) others(node int) []string {
	var names []string
	for _, i := range n.rng.Perm(n.r.cfg.Nodes) {
		if i+1 != node {
			names = append(names, cluster.HostName(i+1))
		}
	}
	return names
}

// act causes one fault. Faults of the network last from 0.5 s to 6 s.
func (n *nemesis) act(ctx context.Context, f Fault) {
	c, node := n.r.c, n.node()
	name, hold := cluster.HostName(node), 500*time.Millisecond+upTo(n.rng, 5500*time.Millisecond)
	switch f {
	case Isolate:
		n.isolate(ctx, node, hold)
	case OneWay, Bridge, SlowLink, ResetConns:
		n.disturbLink(ctx, f, name, n.others(node)[0], hold)
	case Crash:
		n.crash(node, upTo(n.rng, 4*time.Second))
	case CrashAll:
		mode := n.crashMode()
		n.log("crash all %+v", mode)
		for node := range n.r.cfg.Nodes {
			c.Crash(node+1, mode)
		}
		for node := range n.r.cfg.Nodes {
			n.restart(node+1, upTo(n.rng, time.Second))
		}
	case StopNode:
		n.stop(node, upTo(n.rng, 2*time.Second))
	case JumpClock, WrongClock, Drift, Pause, Migrate, Strand:
		n.disturbClock(ctx, f, node, hold)
	case StallDisk:
		n.log("stall the disk of %s for %s", name, hold)
		c.Stall(node)
		pause(ctx, hold)
		c.Unstall(node)
	case StallAndCrash:
		n.stallAndCrash(ctx)
	case MoveLease, Split, Merge, MoveReplica:
		n.admin(ctx, f, node)
	case Decommission:
		n.decommission(ctx, node)
	case Drain:
		n.drain(ctx, node)
		n.stop(node, hold/4)
	case Upgrade:
		n.upgrade(ctx, node)
	case Placement:
		n.place(ctx, node)
	case Sicken:
		n.sicken(ctx, node, hold)
	case Hotspot:
		n.hotspot(ctx, node)
	default:
		n.disturbIdentity(ctx, f, node, hold)
	}
}

func (n *nemesis) stallAndCrash(ctx context.Context) {
	c, busiest, most := n.r.c, 0, int64(0)
	for _, node := range c.Running() {
		if running := c.Node(node); running != nil {
			before := running.Proposals()
			if pause(ctx, 2*thinkTime); running.Proposals()-before > most {
				busiest, most = node, running.Proposals()-before
			}
		}
	}
	if busiest != 0 {
		c.Stall(busiest)
		pause(ctx, upTo(n.rng, thinkTime))
		n.crash(busiest, upTo(n.rng, time.Second))
	}
}

// disturbLink causes a fault between two hosts.
func (n *nemesis) disturbLink(ctx context.Context, f Fault, from, to string, hold time.Duration) {
	net := n.r.c.Net
	switch f {
	case OneWay:
		n.log("cut %s to %s for %s", from, to, hold)
		net.Cut(from, to)
	case Bridge:
		n.log("cut %s from %s for %s", from, to, hold)
		net.Partition([]string{from}, []string{to})
	case SlowLink:
		d := upTo(n.rng, 300*time.Millisecond)
		n.log("slow %s to %s by %s for %s", from, to, d, hold)
		net.Slow(from, to, d)
	case ResetConns:
		n.log("reset %s and %s", from, to)
		net.Reset(from, to)
		return
	}
	pause(ctx, hold)
	n.heal()
}

func (n *nemesis) drain(ctx context.Context, node int) {
	n.log("drain %s", cluster.HostName(node))
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	if err := testcluster.Admin(n.r.c, node, func(a *admin.Client) error {
		_, err := a.Drain(ctx, 0)
		return err
	}); err != nil {
		n.log("drain: %v", err)
	}
}

// stop stops a node gracefully, and restarts it later.
func (n *nemesis) stop(node int, down time.Duration) {
	n.log("stop %s for %s", cluster.HostName(node), down)
	if err := n.r.c.Stop(node); err != nil {
		n.log("stop: %v", err)
	}
	n.restart(node, down)
}

func (n *nemesis) crashMode() cluster.CrashMode {
	return cluster.CrashMode{Silent: n.rng.IntN(2) == 0, UnsyncedPercent: []int{0, 0, 50, 100}[n.rng.IntN(4)]}
}

// restart starts a node in the background after some time.
func (n *nemesis) restart(node int, after time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.pending[node] {
		return
	}
	n.pending[node] = true
	n.work.Go(func() {
		time.Sleep(after)
		// Without a quorum, the start waits until the faults end.
		ctx, cancel := context.WithTimeout(context.Background(), setupTimeout)
		defer cancel()
		err := n.start(ctx, node)
		n.mu.Lock()
		defer n.mu.Unlock()
		n.pending[node] = false
		if err != nil {
			n.log("restart: %v", err)
		}
	})
}

// start starts a node. It replaces a decommissioned one by a new node.
func (n *nemesis) start(ctx context.Context, node int) error {
	err := n.r.c.Restart(ctx, node)
	if !errors.Is(err, liveness.ErrDecommissioned) {
		return err
	}
	n.log("%s is decommissioned: replace it", cluster.HostName(node))
	n.mu.Lock()
	delete(n.decommissioned, node)
	n.mu.Unlock()
	n.r.c.Wipe(node)
	return n.r.c.Restart(ctx, node)
}

// adminTimeout limits one administrative call. Further faults can occur during the call.
const adminTimeout = 10 * time.Second

// admin changes a range with a call to a node.
func (n *nemesis) admin(ctx context.Context, f Fault, node int) {
	table, count := n.table()
	row, pick, to := n.rng.IntN(count), n.rng.IntN(1<<20), uint32(n.node())
	n.log("%s by n%d: %s %d, to n%d", f, node, table, row, to)
	n.background(ctx, func(ctx context.Context) {
		_ = testcluster.Admin(n.r.c, node, func(a *admin.Client) error {
			if f == Split {
				return n.split(ctx, a, node, table, row)
			}
			ranges, err := a.Ranges(ctx)
			if err != nil || len(ranges) == 0 {
				return err
			}
			r := ranges[pick%len(ranges)]
			switch {
			case f == Merge:
				_, err = a.Merge(ctx, uint64(r.Range))
				return err
			case f == MoveReplica && len(r.Replicas) > 0:
				_, err = a.Move(ctx, uint64(r.Range), uint32(r.Replicas[pick%len(r.Replicas)]), to)
				return err
			}
			_, err = a.TransferLease(ctx, uint64(r.Range), to)
			return err
		})
	})
}

// split starts a range at a row. a is a client of the node.
func (n *nemesis) split(ctx context.Context, a *admin.Client, node int, table string, row int) error {
	key, err := n.rowKey(ctx, node, table, row)
	if err == nil {
		_, err = a.Split(ctx, 0, key)
	}
	return err
}

// decommissionTimeout limits the time for a decommission.
const decommissionTimeout = 8 * time.Second

// decommission decommissions a node in the background.
func (n *nemesis) decommission(ctx context.Context, node int) {
	by, target := n.node(), n.r.c.Node(node)
	if target == nil {
		return
	}
	id := target.ID()
	n.log("decommission %s, node %d, by %s", cluster.HostName(node), id, cluster.HostName(by))
	n.r.members.leaving(keys.NodeID(id), time.Hour)
	n.work.Go(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), decommissionTimeout)
		defer cancel()
		for begun := false; ctx.Err() == nil; pause(ctx, 200*time.Millisecond) {
			var state admin.NodeState
			err := testcluster.Admin(n.r.c, by, func(a *admin.Client) (err error) {
				state, err = a.Decommission(ctx, id)
				return err
			})
			switch {
			case err == nil && state.State == "decommissioned":
				n.markDecommissioned(node, id)
				return
			case err == nil:
				begun = true
			case !begun:
				n.log("decommission: %v", err)
				return
			}
		}
		n.recommission(by, node, id)
	})
}

// markDecommissioned makes replaceDecommissioned replace a node.
func (n *nemesis) markDecommissioned(node int, id uint32) {
	n.log("node %d is decommissioned", id)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.decommissioned[node] = id
}

// recommission cancels a decommission, unless it has already finished.
func (n *nemesis) recommission(by, node int, id uint32) {
	ctx, cancel := context.WithTimeout(context.Background(), adminTimeout)
	defer cancel()
	err := testcluster.Admin(n.r.c, by, func(a *admin.Client) error {
		_, err := a.Recommission(ctx, id)
		return err
	})
	n.log("recommission node %d: %v", id, err)
	if err == nil {
		n.r.members.leaving(keys.NodeID(id), adminTimeout) // a replica may still be moving
	}
	if err != nil && strings.Contains(err.Error(), liveness.ErrDecommissioned.Error()) {
		n.markDecommissioned(node, id)
	}
}

// replaceDecommissioned wipes the disks of decommissioned nodes and restarts them, so that they join as new nodes.
func (n *nemesis) replaceDecommissioned() {
	for node := range n.r.cfg.Nodes {
		node++
		n.mu.Lock()
		id, found := n.decommissioned[node]
		found = found && !n.pending[node]
		if found {
			delete(n.decommissioned, node)
		}
		n.mu.Unlock()
		if !found {
			continue
		}
		n.log("replace %s", cluster.HostName(node))
		n.r.members.leave(keys.NodeID(id))
		n.r.c.Kill(node)
		n.r.c.Wipe(node)
		n.restart(node, 0)
	}
}

// endDecommissions finishes or cancels all decommissions.
func (n *nemesis) endDecommissions(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), setupTimeout)
	defer cancel()
	n.replaceDecommissioned()
	n.work.Wait()
	for node := range n.r.cfg.Nodes {
		node++
		target := n.r.c.Node(node)
		if target == nil {
			continue
		}
		var nodes []topology.NodeInfo
		for ctx.Err() == nil && nodes == nil {
			_ = testcluster.Admin(n.r.c, node, func(a *admin.Client) (err error) {
				nodes, err = a.Nodes(ctx)
				return err
			})
		}
		for _, info := range nodes {
			if uint32(info.Node) == target.ID() && info.State != liveness.Live.String() {
				n.recommission(node, node, target.ID())
			}
		}
	}
	n.replaceDecommissioned()
	n.work.Wait()
}

// rowKey returns the key of a row, or the first key of the table.
func (n *nemesis) rowKey(ctx context.Context, node int, table string, row int) (keys.Key, error) {
	s, err := testcluster.Connect(ctx, n.r.c, node)
	if err != nil {
		return nil, err
	}
	defer s.Close(ctx)
	rows, err := s.Exec(ctx, fmt.Sprintf("SELECT '%s'::regclass::oid", table))
	if err != nil {
		return nil, err
	}
	id, err := strconv.ParseUint(rows[0][0], 10, 32)
	if err != nil {
		return nil, err
	}
	if row == 0 {
		return keys.TablePrefix(nil, uint32(id)), nil
	}
	running := n.r.c.Node(node)
	if running == nil {
		return nil, testcluster.ErrDown
	}
	_, src := running.Catalog()
	t, ok := src.Snapshot().ByID(catalog.ID(id)).(*catalog.Table)
	if !ok {
		return nil, fmt.Errorf("node %d does not know table %s", node, table)
	}
	return rowenc.AppendKey(t.IndexSpan(&t.Primary).Start, types.Int4, types.NewInt(int64(row)), false, false)
}

// calm ends all faults and waits until each node serves requests.
func (n *nemesis) calm(t *testing.T) {
	n.heal()
	n.work.Wait()
	for node := range n.r.cfg.Nodes {
		node++
		n.r.c.SkewClock(node, 0)
		ctx, cancel := context.WithTimeout(t.Context(), setupTimeout)
		if n.r.c.Node(node) == nil {
			if err := n.start(ctx, node); err != nil {
				n.r.fail("node %d does not start: %v", node, err)
			}
		}
		cancel()
	}
	n.endDecommissions(t)
}
