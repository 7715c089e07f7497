package cube

import "math"

// compare orders cubes by their lower bounds, and then by their upper bounds. It does so first for the common dimensions, and then
// for the others.
func compare(a, b Cube) int {
	shared, all := min(a.Dimensions(), b.Dimensions()), max(a.Dimensions(), b.Dimensions())
	for _, part := range [...]struct {
		from, to int
		upper    bool
	}{{0, shared, false}, {0, shared, true}, {shared, all, false}, {shared, all, true}} {
		for i := part.from; i < part.to; i++ {
			if x, y := a.bound(i, part.upper), b.bound(i, part.upper); x < y {
				return -1
			} else if x > y {
				return 1
			}
		}
	}
	return max(-1, min(a.Dimensions()-b.Dimensions(), 1))
}

func (c Cube) bound(dimension int, upper bool) float64 {
	low, high := c.Bounds(dimension)
	if upper {
		return high
	}
	return low
}

// contains reports whether a contains b. It ignores the dimensions that b lacks, as PostgreSQL does.
func contains(a, b Cube) bool {
	for i := range b.Dimensions() {
		aLow, aHigh := a.Bounds(i)
		bLow, bHigh := b.Bounds(i)
		if aLow > bLow || aHigh < bHigh || i >= a.Dimensions() && math.IsNaN(bLow) {
			return false
		}
	}
	return true
}

func overlaps(a, b Cube) bool {
	for i := range max(a.Dimensions(), b.Dimensions()) {
		aLow, aHigh := a.Bounds(i)
		bLow, bHigh := b.Bounds(i)
		if aLow > bHigh || aHigh < bLow {
			return false
		}
	}
	return true
}

// combine returns the cube with the lower bounds that low chooses from a and b, and the upper bounds that high chooses.
func combine(a, b Cube, low, high func(x, y float64) float64) Cube {
	return build(max(a.Dimensions(), b.Dimensions()), func(i int) (float64, float64) {
		aLow, aHigh := a.Bounds(i)
		bLow, bHigh := b.Bounds(i)
		return low(aLow, bLow), high(aHigh, bHigh)
	})
}

func (c Cube) volume() float64 {
	if c.IsPoint() {
		return 0
	}
	volume := 1.0
	for i := range c.Dimensions() {
		first, second := c.corners(i)
		volume *= math.Abs(second - first)
	}
	return volume
}

// foldGaps combines the distances between a and b in each dimension.
func foldGaps(a, b Cube, add func(total, gap float64) float64) (total float64) {
	for i := range max(a.Dimensions(), b.Dimensions()) {
		aLow, aHigh := a.Bounds(i)
		bLow, bHigh := b.Bounds(i)
		if aHigh <= bLow {
			total = add(total, bLow-aHigh)
		} else if aLow > bHigh {
			total = add(total, aLow-bHigh)
		}
	}
	return total
}

// Distance returns the Euclidean distance between the nearest points of two cubes.
func Distance(a, b Cube) float64 {
	// The conversion prevents a fused multiply-add, whose result would depend on the processor.
	return math.Sqrt(foldGaps(a, b, func(total, gap float64) float64 { return total + float64(gap*gap) }))
}

func taxicab(a, b Cube) float64 {
	return foldGaps(a, b, func(total, gap float64) float64 { return total + gap })
}

func chebyshev(a, b Cube) float64 {
	return foldGaps(a, b, func(total, gap float64) float64 { return greater(gap, total) })
}

// Enlarge moves all sides of c outwards by radius. If radius is positive, the result has at least the given number of dimensions.
// If it is negative, opposite sides move until they meet.
func (c Cube) Enlarge(radius float64, dimensions int) Cube {
	n := c.Dimensions()
	if radius > 0 {
		n = max(n, min(dimensions, dimensionsMax))
	}
	return build(n, func(i int) (low, high float64) {
		low, high = c.Bounds(i)
		low, high = low-radius, high+radius
		if low > high {
			return (low + high) / 2, (low + high) / 2
		}
		return low, high
	})
}
