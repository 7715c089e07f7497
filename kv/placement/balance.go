package placement

import (
	"fmt"

	"github.com/spanlite/spanlite/kv/liveness"
)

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
	now := p.spread(p.storesExcept(0))
	var best Move
	gain := 0.0
	for _, rd := range p.voters() {
		from, to := p.stores[rd.Store], p.candidate(rd.Store)
		if from == nil || to == nil || to.Settling || p.checkRemoval(rd.Store, to.Store) != nil {
			continue
		}
		// Any difference in distance matters more than the number of ranges.
		better := float64(p.spread(append(p.storesExcept(rd.Store), to.Store))-now) * 1e9
		reason := "spread over localities"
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
			better = float64(diff)
		}
		if better > gain {
			gain = better
			best = Move{Kind: Replace, From: rd.Store, To: to.Store, ToNode: to.Node, Reason: reason}
		}
	}
	if gain == 0 {
		return
	}
	if best.From == p.r.Leaseholder {
		if p.r.LeaseAge >= p.c.SettleTime {
			p.moveLease("before: " + best.Reason)
		}
		return
	}
	p.add(best)
}

// balanceLeases plans a transfer if the leaseholder's store has many more leases, or much more load, than the store of another
// voter. The leaseholder's store must also be above the mean. Only the range's own stores count for the mean, because no other
// store can get the lease.
//
// A transfer causes a short pause for clients, and the load figures are some seconds old. So a lease stays for at least
// SettleTime, and no lease moves while one of the stores has just started.
func (p *plan) balanceLeases() {
	from := p.stores[p.r.Leaseholder]
	if from == nil || len(p.moves) > 0 || p.r.UnknownQPS || p.r.LeaseAge < p.c.SettleTime {
		return
	}
	var leases, qps, n float64
	var coolest, fewest *Store
	for _, rd := range p.voters() {
		s := p.stores[rd.Store]
		if s == nil {
			continue
		}
		if s.Settling {
			return // this store will soon get its share of leases
		}
		leases += float64(s.Load.Leases)
		qps += s.Load.QPS
		n++
		if s == from || !p.takesLease(s) {
			continue
		}
		if coolest == nil || s.Load.QPS < coolest.Load.QPS {
			coolest = s
		}
		if fewest == nil || fewerLeases(s, fewest) {
			fewest = s
		}
	}
	if coolest == nil {
		return
	}
	leases, qps = leases/n, qps/n
	// Check the load first. The load of the range must be smaller than the difference between the two stores. Otherwise, the
	// transfer would only move the peak.
	if gap := from.Load.QPS - coolest.Load.QPS; from.Load.QPS > qps*(1+p.c.QPSThreshold) && gap > p.c.MinQPSDifference &&
		p.r.QPS > 0 && p.r.QPS < gap*0.8 && p.r.QPS > gap*0.02 {
		p.add(Move{Kind: TransferLease, From: from.Store, To: coolest.Store, ToNode: coolest.Node, Balance: true,
			Reason: fmt.Sprintf("%.0f batches/s against %.0f", from.Load.QPS, coolest.Load.QPS)})
		return
	}
	diff := from.Load.Leases - fewest.Load.Leases
	// A transfer because of the number of leases must not undo one because of load. So it moves only ranges with little load.
	busy := p.r.QPS > p.c.MinQPSDifference/2 && p.r.QPS*float64(from.Load.Leases) > 1.5*from.Load.QPS
	if diff >= 2 && float64(from.Load.Leases) > leases*(1+p.c.LeaseThreshold) && !busy &&
		fewest.Load.QPS+p.r.QPS <= from.Load.QPS+p.c.MinQPSDifference {
		p.add(Move{Kind: TransferLease, From: from.Store, To: fewest.Store, ToNode: fewest.Node, Balance: true,
			Reason: fmt.Sprintf("%d leases against %d", from.Load.Leases, fewest.Load.Leases)})
	}
}
