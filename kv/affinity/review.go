package affinity

import (
	"maps"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/placement"
)

// evidenceMin is the number of samples that a tie needs. A few samples with a low chance would look like a strong tie.
const evidenceMin = 5

// Member is a range of the store in a review. The caller sets Range and Load, and Review sets the other fields.
type Member struct {
	Range *Range
	Load  float64
	// Ties has the ties to all other ranges. Outside has only those to ranges outside of the group.
	Ties, Outside placement.Ties
	// Links has the ties to single ranges.
	Links map[keys.RangeID]float64
	// Head is the index of the first member of the group.
	Head int
	// Crossing is the fraction of the range's commits that also write on another store. Waste is placement.Range.Waste.
	Crossing, Waste float64
}

// Review computes the ties of the store's ranges, and divides the ranges into groups. Two members are in one group if their tie is
// strong for one of them, and if mayJoin accepts their indexes.
func (t *Tracker) Review(now time.Time, members []Member, mayJoin func(i, j int) bool) {
	samples, stores := t.snapshot(now, members)
	index := make(map[keys.RangeID]int, len(members))
	for i := range members {
		members[i].Head, index[members[i].Range.ID] = i, i
	}
	head := func(i int) int {
		for members[i].Head != i {
			i = members[i].Head
		}
		return i
	}
	for i := range members {
		m := &members[i]
		m.Links = sumTies(samples[i], m.Load, func(id keys.RangeID) keys.RangeID { return id })
		for id, tie := range m.Links {
			if j, local := index[id]; local && placement.Binds(tie, m.Load) && mayJoin(i, j) {
				a, b := head(i), head(j)
				members[max(a, b)].Head = min(a, b)
			}
		}
	}
	for i := range members {
		m := &members[i]
		m.Head = head(i)
		m.Ties = sumTies(samples[i], m.Load, func(id keys.RangeID) keys.StoreID { return stores[id] })
		m.Outside = sumTies(samples[i], m.Load, func(id keys.RangeID) keys.StoreID {
			if j, local := index[id]; local && head(j) == m.Head {
				return 0
			}
			return stores[id]
		})
		m.Crossing, m.Waste = crossingCommits(samples[i], m.Load, func(id keys.RangeID) bool { return stores[id] != 0 && stores[id] != t.store })
	}
}

// snapshot discards outdated samples. It returns the remaining ones of each member, which are immutable, and the leaseholders of all
// known ranges.
func (t *Tracker) snapshot(now time.Time, members []Member) (samples [][]sample, stores map[keys.RangeID]keys.StoreID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	stores = map[keys.RangeID]keys.StoreID{}
	for _, m := range members {
		r := m.Range
		for len(r.samples) > 0 && now.Sub(r.samples[0].at) > sampleAgeMax {
			r.samples = r.samples[1:]
		}
		samples, stores[r.ID] = append(samples, r.samples), t.store
	}
	maps.DeleteFunc(t.seen, func(id keys.RangeID, s sighting) bool { return stores[id] != 0 || now.Sub(s.at) > sampleAgeMax })
	for id, s := range t.seen {
		stores[id] = s.store
	}
	return samples, stores
}

// sumTies returns the ties of a range with the given load to classes of other ranges. A transaction counts once for each class,
// however many of its ranges it visits. The class 0 is left out.
func sumTies[C ~uint32 | ~uint64](samples []sample, load float64, classOf func(keys.RangeID) C) map[C]float64 {
	type contact struct {
		class  C
		chance float64
		wrote  bool
	}
	var contacts []contact
	ties, evidence, total := map[C]float64{}, map[C]int{}, 0.0
	for _, s := range samples {
		total += float64(s.Cost) / s.Chance
		contacts = contacts[:0]
		for _, p := range s.partners {
			if p.Range == s.Range.ID {
				continue
			}
			class := classOf(p.Range)
			if i := slices.IndexFunc(contacts, func(c contact) bool { return c.class == class }); i >= 0 {
				contacts[i] = contact{class, max(contacts[i].chance, p.Chance), contacts[i].wrote || p.Wrote}
			} else if class != 0 {
				contacts = append(contacts, contact{class, p.Chance, p.Wrote})
			}
		}
		for _, c := range contacts {
			ties[c.class] += crossingCost(s.Wrote && c.wrote) / min(s.Chance, c.chance)
			evidence[c.class]++
		}
	}
	for class, n := range evidence {
		if ties[class] *= load / total; n < evidenceMin {
			delete(ties, class)
		}
	}
	return ties
}

// crossingCommits returns Member.Crossing and Member.Waste.
func crossingCommits(samples []sample, load float64, remote func(keys.RangeID) bool) (share, waste float64) {
	var all, crossing, total float64
	for _, s := range samples {
		total += float64(s.Cost) / s.Chance
		if !s.Wrote {
			continue
		}
		all += 1 / s.Chance
		chance := 0.0
		for _, p := range s.partners {
			if p.Wrote && remote(p.Range) {
				chance = max(chance, p.Chance)
			}
		}
		if chance > 0 {
			crossing += 1 / min(s.Chance, chance)
		}
	}
	return min(crossing/max(all, 1), 1), load * crossing * crossingCost(true) / max(total, 1)
}
