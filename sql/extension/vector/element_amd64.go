package vector

import "golang.org/x/sys/cpu"

// blockLen is the number of elements in a register of AVX2. All processors with AVX2 also have the instructions for half precision.
const blockLen = 8

// decodeFloatBlocks decodes the whole blocks at the start of src. It returns the number of elements that it has decoded.
func decodeFloatBlocks(dst []float32, src []byte) int {
	n := min(len(dst), len(src)/4) / blockLen
	if n == 0 || !cpu.X86.HasAVX2 {
		return 0
	}
	decodeFloatsAVX2(&dst[0], &src[0], n)
	return n * blockLen
}

// decodeHalfBlocks is like decodeFloatBlocks for decodeHalves.
func decodeHalfBlocks(dst []float32, src []byte) int {
	n := min(len(dst), len(src)/2) / blockLen
	if n == 0 || !cpu.X86.HasAVX2 {
		return 0
	}
	decodeHalvesAVX2(&dst[0], &src[0], n)
	return n * blockLen
}

//go:noescape
func decodeFloatsAVX2(dst *float32, src *byte, blocks int)

//go:noescape
func decodeHalvesAVX2(dst *float32, src *byte, blocks int)
