package placement

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file moves leases by load, and towards clients. A load is the estimated CPU time of the requests that leaseholders serve,
// in ms per second (liveness.Load.CPU).

// Client is a gateway with its share of the load of a range. The shares of a range add up to 1.
type Client struct {
	Node  keys.NodeID
	Share float64
}

const (
	// gapShare is the largest load that moves, as a fraction of the difference between the two stores. Up to 1, a move would reduce
	// the difference, but noise would move the load back. It is above 1/2, because that is the share of one of several equal
	// ranges when one store has two more than another.
	gapShare = 0.6
	// nodeShare is the part of a range's load with which a node attracts the lease.
	nodeShare = 0.6
	// keepShare is the part of a range's load with which a node keeps the lease, although other stores have less load. It is lower
	// than the part of a sole user, so a lease that has just come to its user does not leave again.
	keepShare = 0.75
	// nearerBy is how much nearer to the clients a store must be to attract a lease, in tiers of locality. A locality with 60 % of
	// the load reaches it against one with 20 %. Half of it is enough to keep a lease.
	nearerBy = 1.0 / 3
	// headroom is the part of a limit that a move towards clients may fill. The rest keeps the lease from being sent away again.
	headroom = 0.75
	// slack is the part of Config.LoadThreshold by which a target may end up above a limit, because all figures are noisy.
	slack = 1.0 / 5
	// gapShareMin is the smallest load that moves, as a fraction of the difference between the two stores.
	gapShareMin = 1.0 / 50
	// shareWeight converts a node's share of the load to tiers of locality. It is small, so it only decides between equal distances.
	shareWeight = 1.0 / 10
	// copyRate delays a move that copies a replica. The load must last for one more second for each copyRate bytes of the range.
	copyRate = 8 << 20
)

// ActiveLoad returns the load from which a range follows its clients and may split.
func (c Config) ActiveLoad() float64 { return c.MinLoad / 10 }

// IdleLoad returns the load below which a range may merge, and may move to even out the numbers of leases. It is far below
// ActiveLoad, so that these steps do not undo those for load.
func (c Config) IdleLoad() float64 { return c.MinLoad / 40 }

// steadyTime is how long a load must last before it causes a move or a split.
func (c Config) steadyTime() time.Duration { return c.Cooldown / 8 }

// firstHold is the minimum time for which a lease stays with a sole user before it follows another one.
func (c Config) firstHold() time.Duration { return c.Cooldown / 15 }

// followUser plans a transfer of the lease to the sole user of the range. No other client suffers from this move. So it waits for
// a shorter time than other moves, and its target may be a store that has just started.
//
// If gateways take turns as the sole user, each move doubles Move.Hold, up to Cooldown.
func (p *plan) followUser() {
	from := p.stores[p.r.Leaseholder]
	if from == nil || p.r.User == 0 || p.r.User == from.Node || p.held() {
		return
	}
	for _, to := range p.leaseTargets(from) {
		limit := max(p.neutralLoad(from), p.c.BusyLoad*headroom) - p.r.Load
		if to.Node != p.r.User || to.replaces != 0 || to.Slow || to.Load.CPU >= limit {
			continue
		}
		hold := p.c.firstHold()
		if p.r.LeaseAge < 2*p.c.Cooldown {
			hold = min(max(hold, 2*p.r.Hold), p.c.Cooldown)
		}
		p.add(Move{Kind: TransferLease, From: from.Store, To: to.Store.Store, ToNode: to.Node, Limit: Limit{Load: limit}, ToUser: true, Hold: hold,
			Reason: fmt.Sprintf("%s is the only user", to.Node)})
		return
	}
}

// held reports whether the lease must not follow its clients now.
func (p *plan) held() bool { return p.r.LeaseAge < p.r.Hold || p.r.LongTransaction }

// neutralLoad returns the highest load with which the target of a move has no reason to give the lease away again.
func (p *plan) neutralLoad(from *Store) float64 {
	return max(p.c.MinLoad*headroom, from.Load.CPU*(1+p.c.LoadThreshold*slack))
}

// moveByLoad plans a move of the lease to a store with less load, or to one that is nearer to the clients.
func (p *plan) moveByLoad() {
	from := p.stores[p.r.Leaseholder]
	if from == nil || p.r.Load < p.c.IdleLoad() || p.r.Steady < p.c.steadyTime() || p.r.LeaseAge < p.c.Cooldown/3 ||
		p.voterStarts() {
		return
	}
	targets := slices.DeleteFunc(p.leaseTargets(from), func(t target) bool { return t.CoolingDown })
	if !p.followClients(from, targets) {
		p.shedLoad(from, targets)
	}
}

// target is a store that could get the lease.
type target struct {
	*Store
	// replaces is the store whose replica the target would get, or 0 if the target has a replica.
	replaces keys.StoreID
}

// leaseTargets returns the stores that could get the lease. Those with a replica come first, and then those with less load.
func (p *plan) leaseTargets(from *Store) []target {
	var voters, others []target
	for i := range p.list {
		switch s := &p.list[i]; {
		case s == from:
		case p.holds(s.Store):
			if p.takesLease(s) && !p.isUnwanted(s) {
				voters = append(voters, target{Store: s})
			}
		default:
			if replaced := p.replacedFor(s); replaced != 0 {
				others = append(others, target{s, replaced})
			}
		}
	}
	slices.SortStableFunc(voters, byLoad)
	slices.SortStableFunc(others, byLoad)
	return append(voters, others...)
}

func byLoad(a, b target) int { return cmp.Compare(a.Load.CPU, b.Load.CPU) }

// replacedFor returns the voter that can give its replica to s, so that s gets the lease afterwards. It returns 0 if there is
// none. The replicas must stay as far apart as they are. The leaseholder is the last choice. It is needed if it has the only replica
// in the locality of s.
func (p *plan) replacedFor(s *Store) keys.StoreID {
	only := *p
	only.list = []Store{*s}
	spread := p.spread(p.storesExcept(0))
	fits := func(old keys.StoreID) bool {
		return only.candidate(old) != nil && p.spread(append(p.storesExcept(old), s.Store)) >= spread &&
			p.checkRemoval(old, s.Store) == nil && p.afterReplace(old, s).takesLease(s)
	}
	var best *Store
	for _, rd := range p.voters() {
		old := p.stores[rd.Store]
		if old != nil && rd.Store != p.r.Leaseholder && (best == nil || !lessLoaded(old, best)) && fits(rd.Store) {
			best = old
		}
	}
	switch {
	case best != nil:
		return best.Store
	case len(p.voters()) > 1 && fits(p.r.Leaseholder):
		return p.r.Leaseholder
	}
	return 0
}

// afterReplace returns the state after s has received the replica of the store old.
func (p *plan) afterReplace(old keys.StoreID, s *Store) *plan {
	d := *p.r.Desc
	d.Replicas = slices.Clone(d.Replicas)
	for i := range d.Replicas {
		if d.Replicas[i].Store == old {
			d.Replicas[i] = kv.ReplicaDescriptor{Node: s.Node, Store: s.Store}
		}
	}
	r := p.r
	r.Desc, r.Behind = &d, nil
	return newPlan(p.c, p.list, r)
}

// cooler returns the targets that should take load from the store from, and the mean load of all that could. A lease does not
// leave the node or the locality of its clients for this, unless its store is busy. Their node would gain little, because a
// remote request costs its gateway about as much as a local one.
func (p *plan) cooler(from *Store, targets []target) (cool []target, mean float64) {
	// A lease that will go to its sole user must not move to another store in the meantime.
	awaitsUser := slices.ContainsFunc(targets, func(to target) bool { return to.Node == p.r.User && to.replaces == 0 })
	if from.Load.CPU < p.c.MinLoad || from.Load.CPU < p.c.BusyLoad && (p.r.User == from.Node || awaitsUser || p.share(from) >= keepShare) {
		return nil, 0
	}
	sum, n := from.Load.CPU, 1.0
	for _, t := range targets {
		if from.Load.CPU < p.c.BusyLoad && p.distance(t.Store)-p.distance(from) > nearerBy/2 {
			continue
		}
		sum, n = sum+t.Load.CPU, n+1
		if t.Load.CPU < from.Load.CPU*(1-p.c.LoadThreshold) {
			cool = append(cool, t)
		}
	}
	if from.Load.CPU <= sum/n {
		return nil, 0
	}
	return cool, sum / n
}

// shedLoad plans a move of the lease to a store with less load.
func (p *plan) shedLoad(from *Store, targets []target) {
	cool, mean := p.cooler(from, targets)
	for _, to := range cool {
		gap := from.Load.CPU - to.Load.CPU
		// A move makes clients wait, so it must close a noticeable part of the gap. If all ranges are small, the larger ones move.
		small := p.r.Load < gap*gapShareMin && p.r.Load*float64(from.Load.Leases) < from.Load.CPU/2
		if small || p.r.Load > gap*gapShare {
			continue
		}
		if to.replaces != 0 && p.r.Steady < p.c.steadyTime()+time.Duration(p.r.Bytes/copyRate)*time.Second {
			continue
		}
		// The target may have received other load meanwhile, as long as it stays below the mean.
		limit := max(to.Load.CPU+from.Load.CPU*p.c.LoadThreshold*slack, min(mean-p.r.Load, from.Load.CPU-p.r.Load/gapShare))
		p.moveTo(from, to, limit, p.describeGap(from, to.Store))
		return
	}
}

func (p *plan) describeGap(from, to *Store) string {
	return fmt.Sprintf("load %.1f ms/s against %.1f, of which the range has %.1f", from.Load.CPU, to.Load.CPU, p.r.Load)
}

// followClients plans a transfer of the lease to the locality or the node from which most of the load comes. It reports whether it
// has planned one.
func (p *plan) followClients(from *Store, targets []target) bool {
	if p.r.Load < p.c.ActiveLoad() || p.r.Samples < samplesMin || p.r.LeaseAge < p.c.Cooldown || p.held() || p.r.User == from.Node {
		return false
	}
	neutral := p.neutralLoad(from)
	remoteness := func(s *Store) float64 { return p.distance(s) - p.share(s)*shareWeight }
	var best target
	var bestLimit float64
	var reason string
	for _, to := range targets {
		if to.replaces != 0 || best.Store != nil && remoteness(to.Store) >= remoteness(best.Store) {
			continue
		}
		nearer := p.distance(from) - p.distance(to.Store)
		if limit := max(neutral, p.c.BusyLoad*headroom) - p.r.Load; nearer >= nearerBy && to.Load.CPU < limit {
			best, bestLimit, reason = to, limit, fmt.Sprintf("the clients are nearer to %s", to.Locality)
		} else if limit := neutral - p.r.Load; nearer >= 0 && p.share(to.Store) >= nodeShare && to.Load.CPU < limit {
			best, bestLimit, reason = to, limit, fmt.Sprintf("%.0f %% of the load comes from %s", 100*p.share(to.Store), to.Node)
		}
	}
	if best.Store != nil {
		p.moveTo(from, best, bestLimit, reason)
	}
	return best.Store != nil
}

// moveTo plans a move of the lease, provided that the load of the target is at most limit.
func (p *plan) moveTo(from *Store, to target, limit float64, reason string) {
	m := Move{Kind: TransferLease, From: from.Store, To: to.Store.Store, ToNode: to.Node, Limit: Limit{Load: limit},
		Hold: p.c.Cooldown, Reason: reason}
	if to.replaces != 0 {
		m.Kind, m.From, m.Costly = ReplaceAndTransfer, to.replaces, true
	}
	p.add(m)
}

// distance returns the mean distance between s and the clients of the range, in tiers of locality.
func (p *plan) distance(s *Store) (tiers float64) {
	for _, c := range p.r.Clients {
		if i := slices.IndexFunc(p.list, func(o Store) bool { return o.Node == c.Node }); i >= 0 {
			tiers += c.Share * float64(s.Locality.Distance(p.list[i].Locality))
		}
	}
	return tiers
}

// share returns the fraction of the range's load that comes from the node of s.
func (p *plan) share(s *Store) float64 {
	for _, c := range p.r.Clients {
		if c.Node == s.Node {
			return c.Share
		}
	}
	return 0
}
