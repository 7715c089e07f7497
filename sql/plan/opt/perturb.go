package opt

import "math"

// Config.Seed distorts estimates and costs, so that tests can run one statement with many plans. CockroachDB's costfuzz does the same.
// The distortion is a function of the seed and the true value. So a seed repeats its plan, in whatever order the optimizer works.

// distort multiplies x by a factor between 2^-bits and 2^bits.
func (s *shared) distort(x, bits float64) float64 {
	if s.cfg.Seed == 0 {
		return x
	}
	// The mixing function is that of SplitMix64. A float32 omits the digits that depend on the order of earlier operations.
	h := uint64(math.Float32bits(float32(x))) + s.cfg.Seed*0x9e3779b97f4a7c15
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return x * math.Exp2(bits*(float64(h>>11)/(1<<52)-1))
}

// perturbRows distorts the size of a table. It usually grows, because more rules apply to large tables.
func (s *shared) perturbRows(rows float64) float64 {
	if s.cfg.Seed == 0 {
		return rows
	}
	return max(s.distort(16*rows, 8), 1)
}

// perturbShare distorts a selectivity.
func (s *shared) perturbShare(share float64) float64 {
	if share == 1 {
		return share
	}
	return min(s.distort(share, 4), 1)
}

// perturbCost distorts the cost of one step. The cost of its inputs stays, so that the factors do not multiply.
func (s *shared) perturbCost(total, inputs float64) float64 {
	if s.cfg.Seed == 0 {
		return total
	}
	return inputs + s.distort(total-inputs, 6)
}
