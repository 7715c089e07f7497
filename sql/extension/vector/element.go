package vector

import (
	"encoding/binary"
	"math"
)

// An element is stored as a big-endian integer that sorts like the element. Zero is the middle of the range. A positive element adds
// its IEEE 754 bits to this middle, and a negative element subtracts those of its absolute value:
//
//	element   vector     halfvec
//	     -1   40800000   4400
//	  -0, 0   80000000   8000
//	      1   bf800000   bc00

// The sign bits of IEEE 754. They are also the stored forms of zero.
const (
	floatSign = 1 << 31
	halfSign  = 1 << 15
)

func appendFloat(dst []byte, x float32) []byte {
	bits := math.Float32bits(x)
	if bits >= floatSign {
		return binary.BigEndian.AppendUint32(dst, floatSign-bits&^floatSign)
	}
	return binary.BigEndian.AppendUint32(dst, floatSign+bits)
}

// floatAt returns the element at the start of b. It has no branch, because a processor cannot predict the signs.
func floatAt(b []byte) float32 {
	n := int32(binary.BigEndian.Uint32(b) - floatSign)
	negative := n >> 31
	return math.Float32frombits(uint32((n^negative)-negative) | uint32(n)&floatSign)
}

// appendHalf is like appendFloat for a finite result of roundToHalf.
func appendHalf(dst []byte, x float32) []byte {
	bits := halfBits(x)
	if bits >= halfSign {
		return binary.BigEndian.AppendUint16(dst, halfSign-bits&^halfSign)
	}
	return binary.BigEndian.AppendUint16(dst, halfSign+bits)
}

// halfAt is like floatAt for an element of a halfvec.
func halfAt(b []byte) float32 {
	n := int16(binary.BigEndian.Uint16(b) - halfSign)
	negative := n >> 15
	return halfFromBits(uint16((n^negative)-negative) | uint16(n)&halfSign)
}

// A number with half precision has 5 bits of exponent and 10 bits of fraction. It becomes a float32 if these bits move to their new
// places and the result is scaled by the difference of the two biases.
const (
	halfShift    = 23 - 10
	halfScale    = 0x1p112
	halfMax      = 65504
	halfInfinity = 0x1f << 10
)

// halfBits returns a finite result of roundToHalf in the format of IEEE 754.
func halfBits(x float32) uint16 {
	bits := math.Float32bits(x / halfScale)
	return uint16(bits>>16)&halfSign | uint16(bits>>halfShift)
}

// halfFromBits is the inverse of halfBits. It also converts infinities and NaN.
func halfFromBits(h uint16) float32 {
	bits := uint32(h&halfSign)<<16 | uint32(h&^halfSign)<<halfShift
	if h&halfInfinity == halfInfinity {
		return math.Float32frombits(bits | 0xff<<23)
	}
	return math.Float32frombits(bits) * halfScale
}

// roundToHalf returns the nearest number with half precision, which may be infinite.
func roundToHalf(x float32) float32 {
	exponent := max(int(math.Float32bits(x)>>23&0xff)-127, -14)
	unit := math.Float64frombits(uint64(1023+exponent-10) << 52) // the value of the last bit
	rounded := math.RoundToEven(float64(x)/unit) * unit
	if math.Abs(rounded) > halfMax {
		return float32(math.Copysign(math.Inf(1), rounded))
	}
	return float32(rounded)
}

func isInf(x float32) bool { return x > math.MaxFloat32 || x < -math.MaxFloat32 }

// decodeFloats fills dst with the stored elements of a vector.
func decodeFloats(dst []float32, src []byte) {
	for i := decodeFloatBlocks(dst, src); i < len(dst); i++ {
		dst[i] = floatAt(src[4*i:])
	}
}

// decodeHalves fills dst with the stored elements of a halfvec.
func decodeHalves(dst []float32, src []byte) {
	for i := decodeHalfBlocks(dst, src); i < len(dst); i++ {
		dst[i] = halfAt(src[2*i:])
	}
}
