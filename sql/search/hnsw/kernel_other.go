//go:build !amd64

package hnsw

func dot(a, b []float32) float32                 { return portableDot(a, b) }
func squaredDifferences(a, b []float32) float32  { return portableSquaredDifferences(a, b) }
func absoluteDifferences(a, b []float32) float32 { return portableAbsoluteDifferences(a, b) }
func prefetch([]float32)                         {}
