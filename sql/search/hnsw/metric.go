package hnsw

import "math"

// Metric is a measure of the distance between vectors.
type Metric uint8

// The metrics.
const (
	Euclidean    Metric = iota
	InnerProduct        // the negative inner product
	Cosine              // 1 minus the cosine of the angle
	Taxicab
)

// Prepare changes v to the form that graphs and RawDistance need. It returns false if the distances from v are undefined.
func (m Metric) Prepare(v []float32) bool {
	if m != Cosine {
		return true
	}
	sum := 0.0
	for _, x := range v {
		sum += float64(x) * float64(x)
	}
	if sum == 0 {
		return false
	}
	scale := 1 / math.Sqrt(sum)
	for i, x := range v {
		v[i] = float32(float64(x) * scale)
	}
	return true
}

// RawDistance returns a number that grows with the distance between two prepared vectors of the same length, but is cheaper to
// compute. For example, it omits the square root. It is never NaN.
func (m Metric) RawDistance(a, b []float32) float32 {
	b = b[:len(a)]
	switch m {
	case InnerProduct:
		if p := dot(a, b); !math.IsNaN(float64(p)) {
			return -p
		}
		return float32(math.Inf(1)) // sums of both signs have overflowed
	case Taxicab:
		return absoluteDifferences(a, b)
	}
	// For vectors of length 1, this is twice the cosine distance. It is more exact than the inner product if the angle is small.
	return squaredDifferences(a, b)
}

// Distance converts a result of RawDistance to the distance.
func (m Metric) Distance(raw float32) float64 {
	switch m {
	case Euclidean:
		return math.Sqrt(float64(raw))
	case Cosine:
		return float64(raw) / 2
	}
	return float64(raw)
}

func portableDot(a, b []float32) (sum float32) {
	for i, x := range a {
		sum += x * b[i]
	}
	return sum
}

func portableSquaredDifferences(a, b []float32) (sum float32) {
	for i, x := range a {
		sum += (x - b[i]) * (x - b[i])
	}
	return sum
}

func portableAbsoluteDifferences(a, b []float32) (sum float32) {
	for i, x := range a {
		sum += math.Float32frombits(math.Float32bits(x-b[i]) &^ (1 << 31))
	}
	return sum
}
