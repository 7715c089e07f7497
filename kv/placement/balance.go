package placement

import (
	"fmt"

	"github.com/spanlite/spanlite/kv/liveness"
)

// firstOf runs steps until a move is planned.
func (p *plan) firstOf(steps ...func()) {
	for _, step := range steps {
		if len(p.moves) == 0 {
			step()
		}
	}
}

// balanceReplicas plans at most one replacement, to improve the spread or the number of ranges on each store.
func (p *plan) balanceReplicas() {
	mean, n := 0.0, 0
	for i := range p.list {
		if s := &p.list[i]; s.Alive && s.State == liveness.Live {
			mean += float64(s.Load.Ranges)
			n++
		}
	}
	if n == 0 {
		return
	}
	mean /= float64(n)
	now, loaded := p.spread(p.storesExcept(0)), p.r.Load >= p.c.IdleLoad()
	var best Move
	gain := 0.0
	for _, rd := range p.voters() {
		from, to := p.stores[rd.Store], p.candidate(rd.Store)
		if from == nil || to == nil || to.CoolingDown || p.checkRemoval(rd.Store, to.Store) != nil {
			continue
		}
		// Any difference in distance matters more than the number of ranges.
		better := float64(p.spread(append(p.storesExcept(rd.Store), to.Store))-now) * 1e9
		reason, limit, surplus := "spread over localities", Limit{}, int32(0)
		if better < 0 {
			continue
		}
		if better == 0 {
			reason = fmt.Sprintf("%d ranges against %d, mean %.1f", from.Load.Ranges, to.Load.Ranges, mean)
			diff := from.Load.Ranges - to.Load.Ranges
			high := float64(from.Load.Ranges) > mean*(1+p.c.RangeThreshold)
			low := float64(to.Load.Ranges) < mean*(1-p.c.RangeThreshold)
			if diff < 2 || !high && !low {
				continue
			}
			// A move disturbs the clients of a range with load, so it needs a larger difference. It leaves the lease alone, and does
			// not follow a move by load at once.
			if loaded && (diff < 4 || rd.Store == p.r.Leaseholder || p.r.LeaseAge < p.c.Cooldown) {
				continue
			}
			if rd.Store == p.r.Leaseholder && p.keepsLease(from) && from.fullness() <= gatherFullnessMax {
				continue
			}
			better, limit.Ranges, surplus = float64(diff), to.Load.Ranges+diff/2, diff/2
		}
		if better > gain {
			gain = better
			best = Move{Kind: Replace, From: rd.Store, To: to.Store, ToNode: to.Node, Limit: limit, Costly: loaded, Surplus: surplus, Reason: reason}
		}
	}
	if gain == 0 {
		return
	}
	if best.From != p.r.Leaseholder {
		p.add(best)
		return
	}
	if p.r.LeaseAge < p.c.Cooldown || p.r.User == p.stores[best.From].Node { // the lease would return to a sole user
		return
	}
	if to := p.leaseTarget(); to != nil && !p.takesLease(to) {
		// The policy wants the lease on none of the other voters, so it goes with the replica.
		best.Kind = ReplaceAndTransfer
		p.add(best)
		return
	}
	p.moveLease("the replica will move: " + best.Reason)
}

// keepsLease reports whether the lease must not move only to even out numbers.
func (p *plan) keepsLease(from *Store) bool { return p.r.Used || from.Load.Leases <= p.c.FewLeases }

// voterStarts reports whether the store of a voter has just started. It will soon get its share of leases, and its start adds load
// that does not last.
func (p *plan) voterStarts() bool {
	for _, rd := range p.voters() {
		if s := p.stores[rd.Store]; s != nil && s.Alive && s.CoolingDown && !s.Slow {
			return true
		}
	}
	return false
}

// balanceLeases plans the transfer of an idle lease if the leaseholder's store has many more leases than the store of another
// voter. The leaseholder's store must also be above the mean. Only the range's own stores count for the mean, because no other
// store can get the lease.
//
// A transfer causes a short pause for clients, and the figures are some seconds old. So a lease stays for at least Cooldown, and
// no lease moves while one of the stores has just started.
func (p *plan) balanceLeases() {
	from := p.stores[p.r.Leaseholder]
	if p.keepsLease(from) || p.r.Load >= p.c.IdleLoad() || p.r.LeaseAge < p.c.Cooldown || p.voterStarts() {
		return
	}
	var leases, n float64
	var fewest *Store
	for _, rd := range p.voters() {
		s := p.stores[rd.Store]
		if s == nil || s.Slow {
			continue
		}
		leases += float64(s.Load.Leases)
		n++
		if s != from && p.takesLease(s) && (fewest == nil || fewerLeases(s, fewest)) {
			fewest = s
		}
	}
	if fewest != nil && from.Load.Leases-fewest.Load.Leases >= 2 && float64(from.Load.Leases) > leases/n*(1+p.c.LeaseThreshold) {
		p.add(Move{Kind: TransferLease, From: from.Store, To: fewest.Store, ToNode: fewest.Node,
			Limit:   Limit{Leases: (from.Load.Leases + fewest.Load.Leases) / 2},
			Surplus: (from.Load.Leases - fewest.Load.Leases) / 2,
			Reason:  fmt.Sprintf("%d leases against %d", from.Load.Leases, fewest.Load.Leases)})
	}
}
