package sim

import (
	"context"
	"math"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// The faults that concern time.
const (
	// JumpClock makes a node's wall clock wrong by up to a second, until the end. The cluster must follow if most clocks agree.
	JumpClock Fault = "clock"
	// WrongClock makes a node's wall clock wrong by an hour, or by anything up to ten hours, and corrects it later.
	WrongClock Fault = "wrong clock"
	// Drift gives all monotonic clocks new rates, mostly at the limit. Each run begins with it.
	Drift Fault = "drift"
	// Pause stops the clocks of a node, and all its traffic. Both clocks then jump to the present.
	Pause Fault = "pause"
	// Migrate is like Pause, but the monotonic clock loses the time. The node continues at another distance from the others.
	Migrate Fault = "migrate"
	// Strand makes the clock of a node lag far behind, and then isolates the node. Its leases end earlier for the others than by its own clock.
	Strand Fault = "strand"
)

// distance has the lasting delays of the messages that a node exchanges with other nodes. Its clock is behind the timekeeper's by in,
// and its interval reaches ahead by out.
type distance struct{ in, out time.Duration }

const (
	// distanceMax limits each delay of Migrate.
	distanceMax = 60 * time.Millisecond
	// firstMigration is long enough to make a node measure its interval anew. Otherwise, it would widen by only 1.4 ms a second.
	firstMigration = 300 * time.Millisecond
	// strandedLag is the lag of Strand. strandedAfter is long enough for a node to renew its leases at the new distance.
	strandedLag, strandedAfter = 400 * time.Millisecond, 1500 * time.Millisecond
)

// prepareClocks causes the faults with which a run begins.
func (n *nemesis) prepareClocks(ctx context.Context) {
	n.drift()
	if d := n.r.cfg.Distance; d > 0 {
		n.migrate(ctx, n.r.cfg.Nodes, firstMigration, distance{d, oneOf(n.rng, 0, d/4, d)})
	}
}

// disturbClock causes one of the faults of this file.
func (n *nemesis) disturbClock(ctx context.Context, f Fault, node int, hold time.Duration) {
	c, name, sign := n.r.c, cluster.HostName(node), oneOf[time.Duration](n.rng, -1, 1)
	switch f {
	case JumpClock:
		offset := sign * upTo(n.rng, time.Second)
		n.log("clock of %s to %s", name, offset)
		c.SkewClock(node, offset)
	case WrongClock:
		offset := sign * oneOf(n.rng, time.Hour, time.Duration(float64(10*time.Hour)*math.Pow(10, -5*n.rng.Float64())))
		n.log("clock of %s wrong by %s for %s", name, offset, hold)
		c.SkewClock(node, offset)
		pause(ctx, hold)
		c.SkewClock(node, 0)
	case Drift:
		n.drift()
	case Pause:
		n.log("pause %s for %s", name, hold)
		n.freeze(ctx, node, hold, false)
	case Migrate:
		delay := func() time.Duration { return oneOf(n.rng, 0, upTo(n.rng, distanceMax)) }
		n.migrate(ctx, node, hold, distance{delay(), delay()})
	case Strand:
		n.strand(ctx, node, hold)
	}
}

func (n *nemesis) drift() {
	const limit = int(hlc.MaxDrift)
	rates := make([]int, n.r.cfg.Nodes)
	for i := range rates {
		rates[i] = oneOf(n.rng, -limit, limit, n.rng.IntN(2*limit)-limit)
		n.r.c.DriftClock(i+1, rates[i])
	}
	n.log("drift by %v ppm", rates)
}

func (n *nemesis) migrate(ctx context.Context, node int, hold time.Duration, to distance) {
	n.log("migrate %s in %s, to delays of %s in and %s out", cluster.HostName(node), hold, to.in, to.out)
	n.distances[node] = to
	n.freeze(context.WithoutCancel(ctx), node, hold, true) // a node cannot notice a very short suspension
}

func (n *nemesis) strand(ctx context.Context, node int, hold time.Duration) {
	before := n.distances[node]
	n.migrate(ctx, node, firstMigration, distance{in: strandedLag})
	pause(ctx, strandedAfter)
	n.distances[node] = before
	name, others := cluster.HostName(node), n.others(node)
	for _, other := range others {
		n.r.c.Net.Cut(name, other)
	}
	pause(ctx, strandedLag) // the node still gets the answers to its last heartbeats, and so uses its leases to their end
	for _, other := range others {
		n.r.c.Net.Reset(name, other) // the others would wait longer for a connected node whose heartbeats have been late
	}
	n.isolate(ctx, node, hold)
}

// freeze imitates a machine that stands still. The node's goroutines continue, but nobody can observe this.
func (n *nemesis) freeze(ctx context.Context, node int, hold time.Duration, suspended bool) {
	n.r.c.Net.Partition([]string{cluster.HostName(node)}, append(n.others(node), cluster.ClientName(node)))
	n.r.frozen.Store(int64(node))
	resume := n.r.c.StopClocks(node, suspended)
	pause(ctx, hold)
	resume()
	n.r.frozen.Store(0)
	n.heal()
}

// heal ends the faults of the network. The distances remain.
func (n *nemesis) heal() {
	n.r.c.Net.Heal()
	for from := 1; from <= n.r.cfg.Nodes; from++ {
		for to := 1; to <= n.r.cfg.Nodes; to++ {
			if from != to {
				n.r.c.Net.Slow(cluster.HostName(from), cluster.HostName(to), n.distances[from].out+n.distances[to].in)
			}
		}
	}
}

const (
	// wrongInterval is the name of an anomaly that no client needs to have noticed.
	wrongInterval = "interval"
	// timeErrorMax is more than JumpClock and the restarts of a run can move the cluster's time.
	timeErrorMax = time.Minute
)

// watchIntervals checks that the interval of each synchronized node reaches all timestamps that synchronized nodes have had before. It also
// checks that the cluster does not follow a WrongClock.
func (r *run) watchIntervals(ctx context.Context) {
	var highest hlc.Timestamp
	var owner int
	for failed := false; ctx.Err() == nil; r.pace(ctx, watchEvery, watchEveryQuiet) {
		r.progress.Store(true)
		running := r.c.Running()
		for _, node := range append(running, running...) { // twice, to compare each pair at one instant
			n := r.c.Node(node)
			if failed || n == nil || r.frozen.Load() == int64(node) {
				continue
			}
			peek := n.Clock().Peek()
			switch latest := n.Clock().Latest(peek); {
			case latest == hlc.Max:
			case latest < highest:
				failed = true
				r.anomaly(wrongInterval, "at %s, the interval of node %d ends %s below a timestamp of node %d", time.Since(r.began), node, highest.Sub(latest), owner)
			case time.Until(peek.Time()).Abs() > timeErrorMax:
				failed = true
				r.fail("at %s, the time of node %d is wrong by %s", time.Since(r.began), node, time.Until(peek.Time()))
			case peek > highest:
				highest, owner = peek, node
			}
		}
	}
}

// steady reports whether a node runs, and its clock has lost at most staleMargin within staleBound.
func (r *run) steady(node int) bool {
	n := r.c.Node(node)
	return n != nil && r.frozen.Load() != int64(node) && n.Clock().AgeWithin(staleBound) >= staleBound-staleMargin
}
