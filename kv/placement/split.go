package placement

import (
	"bytes"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
)

// This file decides about splits by load, and about merges of idle ranges.

// ShouldSplit reports whether the load of a range calls for a split, and why. pieces has the loads of the leaseholder's ranges. A
// range splits if its store should give load away, the range has too much load to move, and the other ranges have too little.
// So nothing splits on a single node or in a balanced cluster.
//
// Stores that have just started count, so that the pieces are ready when these stores may receive them.
func ShouldSplit(c Config, stores []Store, r Range, pieces []float64) (reason string, ok bool) {
	p := newPlan(c, stores, r)
	from := p.stores[r.Leaseholder]
	if from == nil || p.c.NoBalance || r.Policy.Unknown || r.Load < p.c.ActiveLoad() || r.Steady < p.c.steadyTime() ||
		p.healthy() < p.wantedVoters() {
		return "", false
	}
	cool, mean := p.cooler(from, p.leaseTargets(from))
	if len(cool) == 0 {
		return "", false
	}
	coolest := slices.MinFunc(cool, byLoad).Store
	// A split costs more than a move, so it needs a store that is clearly off the mean.
	if from.Load.CPU < mean*(1+p.c.LoadThreshold) && coolest.Load.CPU > mean*(1-p.c.LoadThreshold) {
		return "", false
	}
	// Pieces of a third of the mean can close most of the gap with few moves.
	largest := min(mean/3, (from.Load.CPU-coolest.Load.CPU)*gapShare)
	movable := 0.0
	for _, load := range pieces {
		if load <= largest {
			movable += load
		}
	}
	if r.Load <= largest || movable >= (from.Load.CPU-mean)/2 {
		return "", false
	}
	return p.describeGap(from, coolest), true
}

// Sample is a batch that stands for a part of the load of a range.
type Sample struct {
	// First and Last are the smallest and the largest key of the batch. Those of a commit in one phase include all keys that must
	// be in the same range.
	First, Last keys.Key
	// Load is the part of the load, in any unit. Extra is the load that a split between First and Last would add.
	Load, Extra float64
}

const (
	// samplesMin is the smallest number of samples from which a decision is made.
	samplesMin = 64
	// candidatesMax limits the number of keys that SplitKey tries.
	candidatesMax = 64
	// sideMax limits the load of the busier side after a split, as a fraction of the load before.
	sideMax = 0.8
	// extraMax limits the load that a split adds, as a fraction of the load before.
	extraMax = 0.25
)

// SplitKey returns the key that divides the load of the samples best. The samples must be in the order of time. The key is the
// first key of a sample, so it is never inside of a row, and it is never among the system data. SplitKey returns nil if no split
// is worthwhile:
//
//   - One key has most of the load.
//   - The load moves through the keys, as with inserts of ascending keys. Then no key divides both the older and the newer samples.
//   - Too many batches would span both ranges. For example, a commit of a row with its index entries would need two ranges.
func SplitKey(samples []Sample) keys.Key {
	if len(samples) < samplesMin {
		return nil
	}
	var candidates []keys.Key
	for _, s := range samples {
		if !keys.HoldsSystemData(s.First) {
			candidates = append(candidates, s.First)
		}
	}
	slices.SortFunc(candidates, bytes.Compare)
	older, newer := samples[:len(samples)/2], samples[len(samples)/2:]
	var best keys.Key
	bestSide := sideMax
	for i := 0; i < len(candidates); i += 1 + (len(candidates)-1)/candidatesMax {
		key := candidates[i]
		side, extra := divide(samples, key)
		if side >= bestSide || extra > extraMax {
			continue
		}
		before, _ := divide(older, key)
		if after, _ := divide(newer, key); max(before, after) < sideMax {
			best, bestSide = key, side
		}
	}
	return best
}

// divide returns the load of the busier side after a split at key, and the load that the split adds. Both are fractions of the
// present load.
func divide(samples []Sample, key keys.Key) (side, extra float64) {
	var left, right, both float64
	for _, s := range samples {
		switch {
		case bytes.Compare(s.Last, key) < 0:
			left += s.Load
		case bytes.Compare(s.First, key) >= 0:
			right += s.Load
		default:
			both += s.Load
			extra += s.Extra
		}
	}
	total := left + right + both
	return (max(left, right) + (both+extra)/2) / total, extra / total
}

// Neighbour is one of two adjacent ranges that may merge.
type Neighbour struct {
	Bytes int64
	// Idle is how long the leaseholder has seen less than Config.IdleLoad.
	Idle time.Duration
}

// ShouldMerge reports whether ranges are so small and have been idle for so long that they should become one. maxBytes is the size
// above which a range splits. The merged range is far from splitting again, by size or by load.
func ShouldMerge(c Config, maxBytes int64, ranges ...Neighbour) bool {
	c = c.WithDefaults()
	size := int64(0)
	for _, r := range ranges {
		if r.Idle < c.IdleTime {
			return false
		}
		size += r.Bytes
	}
	return !c.NoBalance && size <= maxBytes/4
}
