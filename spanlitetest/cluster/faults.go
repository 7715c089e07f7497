package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Partition cuts the given nodes off from the other nodes, until Heal. Clients still reach all nodes.
func (c *Cluster) Partition(nodes ...int) {
	var one, other []string
	for _, node := range nodes {
		c.member(node)
		one = append(one, HostName(node))
	}
	for _, node := range c.all() {
		if !slices.Contains(nodes, node) {
			other = append(other, HostName(node))
		}
	}
	c.Net.Partition(one, other)
}

// Delay makes each message from and to a node take d longer, also those of its clients, until Heal.
func (c *Cluster) Delay(node int, d time.Duration) {
	c.member(node)
	others := []string{ClientName(node)}
	for _, other := range c.all() {
		if other != node {
			others = append(others, HostName(other))
		}
	}
	for _, other := range others {
		c.Net.Slow(HostName(node), other, d)
		c.Net.Slow(other, HostName(node), d)
	}
}

// Heal ends all partitions and delays.
func (c *Cluster) Heal() { c.Net.Heal() }

// A Fault happens when a client commits a transaction that has written, with COMMIT or as a single statement. It strikes the
// node to which this client is connected.
type Fault string

// The faults. After those marked "committed", the client gets no answer although its transaction has committed.
const (
	Conflict              Fault = "conflict"                // the commit fails with 40001
	LostAnswer            Fault = "lost_answer"             // the connection breaks; committed
	KillBeforeCommit      Fault = "kill_before_commit"      // see Kill; not committed
	KillAfterCommit       Fault = "kill_after_commit"       // see Kill; committed
	PowerOffAfterCommit   Fault = "power_off_after_commit"  // see PowerOff; committed
	PartitionBeforeCommit Fault = "partition_before_commit" // see Partition; the commit waits, and may end in any way
	SlowNode              Fault = "slow_node"               // see Delay; by 200 ms
	SkewedClock           Fault = "skewed_clock"            // see SkewClock; by 100 ms
)

// effect is what a fault does to a commit. All fields are optional.
type effect struct {
	name Fault
	// before and after run around the commit. err replaces the commit.
	before, after func(c *Cluster, at commit)
	err           sqlstate.Code
	// lasts is true if the fault needs a repair.
	lasts bool
}

// commit says where a commit takes place. client is the address of the connection.
type commit struct {
	node   int
	client string
}

func kill(c *Cluster, at commit) { c.Kill(at.node) }

var effects = []effect{
	{name: Conflict, err: sqlstate.SerializationFailure},
	{name: LostAnswer, after: func(c *Cluster, at commit) { c.member(at.node).clients.Reset(at.client) }},
	{name: KillBeforeCommit, lasts: true, before: kill, err: sqlstate.ConnectionFailure},
	{name: KillAfterCommit, lasts: true, after: kill},
	{name: PowerOffAfterCommit, lasts: true, after: func(c *Cluster, at commit) { c.PowerOff(at.node) }},
	{name: PartitionBeforeCommit, lasts: true, before: func(c *Cluster, at commit) { c.Partition(at.node) }},
	{name: SlowNode, lasts: true, before: func(c *Cluster, at commit) { c.Delay(at.node, 200*time.Millisecond) }},
	{name: SkewedClock, lasts: true, before: func(c *Cluster, at commit) { c.SkewClock(at.node, 100*time.Millisecond) }},
}

func effectsOf(faults []Fault) ([]effect, error) {
	var found []effect
	for _, f := range faults {
		i := slices.IndexFunc(effects, func(e effect) bool { return e.name == f })
		if i < 0 {
			return nil, fmt.Errorf("there is no fault %q", f)
		}
		found = append(found, effects[i])
	}
	return found, nil
}

const (
	// InjectFaults strikes one of faultOdds commits.
	faultOdds = 4
	// A fault of InjectFaults is repaired after holdMin plus a random part of holdSpread. The longer ones outlast all leases.
	holdMin, holdSpread = time.Second, 11 * time.Second
)

// plan has the faults of the coming commits. A fault depends only on the number of its commit, not on time. So a seed repeats its
// faults, although Go's scheduler changes the timing from run to run.
type plan struct {
	// next has the faults of FailNext and AtNextCommit, in their order.
	next []repeated
	// rng chooses from choices. It is nil unless InjectFaults is in force.
	rng     *rand.Rand
	choices []effect
	commits int
	// outage is the last lasting fault that rng has chosen, or nil.
	outage *outage
}

type repeated struct {
	effect
	times int
}

// outage is a lasting fault that is repaired after some time.
type outage struct {
	// earlier must be repaired before this fault strikes.
	earlier *outage
	// The repair begins after hold, or when hurry cancels waiting. repaired is closed afterwards.
	hold     time.Duration
	waiting  context.Context
	hurry    context.CancelFunc
	repaired chan struct{}
}

// end repairs the fault now, and waits for that.
func (o *outage) end(ctx context.Context) error {
	if o == nil {
		return nil
	}
	o.hurry()
	select {
	case <-o.repaired:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// errorCode matches the SQLSTATEs of errors. The classes 00, 01 and 02 report success.
var errorCode = regexp.MustCompile(`^(0[3-9A-Z]|[1-9A-Z][0-9A-Z])[0-9A-Z]{3}$`)

// FailNext makes the next n commits of transactions that have written fail with an SQLSTATE, such as "40001". These
// transactions are rolled back. The node does not retry them, so the error reaches the client.
func (c *Cluster) FailNext(code string, n int) { must(c.failNext(code, n)) }

func (c *Cluster) failNext(code string, n int) error {
	if !errorCode.MatchString(code) {
		return fmt.Errorf("%q is not the SQLSTATE of an error", code)
	}
	if n < 1 {
		return fmt.Errorf("the number of commits must be positive, not %d", n)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.plan.next = append(c.plan.next, repeated{effect{name: Fault("error " + code), err: sqlstate.Code(code)}, n})
	return nil
}

// AtNextCommit makes a fault happen at the next commit that has no other one. Its damage stays until the test repairs it.
func (c *Cluster) AtNextCommit(f Fault) { must(c.atNextCommit(f)) }

func (c *Cluster) atNextCommit(f Fault) error {
	found, err := effectsOf([]Fault{f})
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.plan.next = append(c.plan.next, repeated{found[0], 1})
	return nil
}

// InjectFaults makes one of the given faults happen at every fourth commit on average, until Repair. Without arguments, it uses
// all faults. Options.Seed chooses the commits and the faults, and the log of the test lists them.
//
// The cluster is repaired after 1 to 12 s, or before the next fault that needs a repair. So at most one node is impaired.
func (c *Cluster) InjectFaults(faults ...Fault) { must(c.injectFaults(c.opts.Seed, faults)) }

func (c *Cluster) injectFaults(seed uint64, faults []Fault) error {
	choices, err := effectsOf(faults)
	if err != nil {
		return err
	}
	if len(choices) == 0 {
		choices = effects
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.plan.rng, c.plan.choices, c.plan.commits = rand.New(rand.NewPCG(seed, 0x6661756c74)), choices, 0
	return nil
}

// Repair ends all faults, including the planned ones. It heals the network, corrects the clocks, and restarts the nodes that
// are down.
func (c *Cluster) Repair(ctx context.Context) error {
	if err := c.cancelPlan().end(ctx); err != nil {
		return err
	}
	return c.repair(ctx)
}

// cancelPlan removes the planned faults, and returns the last outage.
func (c *Cluster) cancelPlan() *outage {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.plan = plan{outage: c.plan.outage}
	return c.plan.outage
}

func (c *Cluster) repair(ctx context.Context) error {
	c.Heal()
	errs := make([]error, c.Nodes())
	var wg sync.WaitGroup // a node may need the others for a quorum
	for _, node := range c.all() {
		c.SkewClock(node, 0)
		c.DriftClock(node, 0)
		c.Unstall(node)
		wg.Go(func() {
			if err := c.Restart(ctx, node); !errors.Is(err, errRunning) {
				errs[node-1] = err
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// beforeCommit implements server.Simulation.BeforeCommit.
func (c *Cluster) beforeCommit(at commit) (after func(), err error) {
	e, o := c.chooseFault(at)
	if o != nil {
		_ = o.earlier.end(context.Background()) // cannot fail
	}
	if e.before != nil {
		e.before(c, at)
	}
	finish := func() {
		if e.after != nil {
			e.after(c, at)
		}
		if o != nil {
			go c.repairLater(o, at.node) // Close waits for o.repaired
		}
	}
	if e.after != nil {
		return finish, nil
	}
	finish()
	if e.err != "" {
		return nil, sqlstate.New(e.err, "the test has made this commit fail")
	}
	return nil, nil
}

func (c *Cluster) plansNoFault() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.plan.next) == 0 && c.plan.rng == nil
}

// chooseFault returns the fault of a commit, if any. If it returns an outage, the caller must call repairLater.
func (c *Cluster) chooseFault(at commit) (effect, *outage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &c.plan
	if len(p.next) > 0 {
		e := p.next[0].effect
		if p.next[0].times--; p.next[0].times == 0 {
			p.next = p.next[1:]
		}
		return e, nil
	}
	if p.commits++; p.rng == nil || p.rng.IntN(faultOdds) != 0 {
		return effect{}, nil
	}
	e := p.choices[p.rng.IntN(len(p.choices))]
	c.logf("fault at commit %d: %s on node %d", p.commits, e.name, at.node)
	if !e.lasts {
		return e, nil
	}
	o := &outage{earlier: p.outage, hold: holdMin + time.Duration(p.rng.Int64N(int64(holdSpread))), repaired: make(chan struct{})}
	o.waiting, o.hurry = context.WithCancel(c.ctx)
	p.outage = o
	return e, o
}

func (c *Cluster) repairLater(o *outage, node int) {
	defer close(o.repaired)
	defer o.hurry()
	o.earlier = nil
	_ = kv.Sleep(o.waiting, o.hold)
	if c.ctx.Err() != nil {
		return
	}
	if err := c.repair(c.ctx); err != nil && c.ctx.Err() == nil {
		c.opts.Fatal(node, err)
	}
}

// must panics for a wrong argument.
func must(err error) {
	if err != nil {
		panic("cluster: " + err.Error())
	}
}
