package hnsw

import "golang.org/x/sys/cpu"

// hasAVX says that the processor can run the kernels in assembly. They require that b is at least as long as a.
var hasAVX = cpu.X86.HasAVX2 && cpu.X86.HasFMA

func dot(a, b []float32) float32 {
	if hasAVX {
		return dotAVX(a, b)
	}
	return portableDot(a, b)
}

func squaredDifferences(a, b []float32) float32 {
	if hasAVX {
		return squaredDifferencesAVX(a, b)
	}
	return portableSquaredDifferences(a, b)
}

func absoluteDifferences(a, b []float32) float32 {
	if hasAVX {
		return absoluteDifferencesAVX(a, b)
	}
	return portableAbsoluteDifferences(a, b)
}

//go:noescape
func dotAVX(a, b []float32) float32

//go:noescape
func squaredDifferencesAVX(a, b []float32) float32

//go:noescape
func absoluteDifferencesAVX(a, b []float32) float32

// prefetch starts to load the beginning of v into the processor's cache.
//
//go:noescape
func prefetch(v []float32)
