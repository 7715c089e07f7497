// Package cube is the extension cube: boxes and points with up to 100 dimensions.
//
// A cube has two opposite corners, which keep the order in which they were written. A point has only one. If two cubes differ in
// their number of dimensions, most functions treat the missing coordinates as 0.
//
// A value is stored in its binary form, in big-endian order:
//
//	+----------------------------------+-------------------------+------------------------------------------+
//	| point (1 bit), dimensions (31)   | first corner (f64 each) | second corner (f64 each), unless a point |
//	+----------------------------------+-------------------------+------------------------------------------+
//
// Equal cubes can have different bytes, so the type is not ordered. Its comparisons are ordinary operators.
package cube

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes cube.
var Extension = &extension.Extension{
	Name: "cube", Version: "1.5", Comment: "data type for multidimensional cubes",
	Types: []*types.T{Type}, Functions: functions, Operators: operators, Classes: []*inverted.Class{gistOps},
}

// Type is the SQL type cube.
var Type = types.Define(types.OIDExtensions+80, "cube", &types.Definition{Parse: parse, Format: format, Receive: receive,
	Send: func(dst, value []byte) []byte { return append(dst, value...) }})

const (
	dimensionsMax = 100 // as in PostgreSQL; it bounds the work of all functions
	headerBytes   = 4
	pointFlag     = 1 << 31
)

// Cube is a value in its stored form. Dimensions are numbered from 0.
type Cube []byte

// Point returns the point with the given coordinates.
func Point(coordinates ...float64) Cube {
	return encode(pointFlag|uint32(len(coordinates)), coordinates)
}

// fromCorners returns the cube with two corners, which have the same number of coordinates.
func fromCorners(first, second []float64) Cube {
	if slices.Equal(first, second) {
		return Point(first...)
	}
	return encode(uint32(len(first)), slices.Concat(first, second))
}

// build returns the cube whose corners have the coordinates that side returns for each dimension.
func build(dimensions int, side func(dimension int) (first, second float64)) Cube {
	first, second := make([]float64, dimensions), make([]float64, dimensions)
	for i := range dimensions {
		first[i], second[i] = side(i)
	}
	return fromCorners(first, second)
}

func encode(header uint32, coordinates []float64) Cube {
	c := binary.BigEndian.AppendUint32(make([]byte, 0, headerBytes+8*len(coordinates)), header)
	for _, x := range coordinates {
		c = binary.BigEndian.AppendUint64(c, math.Float64bits(x))
	}
	return c
}

// Of returns the cube in a value of Type.
func Of(d types.Datum) Cube { return d.Bytes() }

// Datum returns c as a value of Type.
func (c Cube) Datum() types.Datum { return types.NewBytes(c) }

// Dimensions returns the number of dimensions.
func (c Cube) Dimensions() int { return int(binary.BigEndian.Uint32(c) &^ pointFlag) }

// IsPoint reports whether c has only one corner.
func (c Cube) IsPoint() bool { return binary.BigEndian.Uint32(c)&pointFlag != 0 }

// coordinate returns the i-th stored number.
func (c Cube) coordinate(i int) float64 {
	return math.Float64frombits(binary.BigEndian.Uint64(c[headerBytes+8*i:]))
}

// corners returns the coordinates of both corners in a dimension. They are 0 in a dimension that c lacks.
func (c Cube) corners(dimension int) (first, second float64) {
	switch n := c.Dimensions(); {
	case dimension < 0 || dimension >= n:
		return 0, 0
	case c.IsPoint():
		return c.coordinate(dimension), c.coordinate(dimension)
	default:
		return c.coordinate(dimension), c.coordinate(n + dimension)
	}
}

// Bounds returns the lower and the upper coordinate in a dimension. They are 0 in a dimension that c lacks.
func (c Cube) Bounds(dimension int) (low, high float64) {
	first, second := c.corners(dimension)
	return lesser(first, second), greater(first, second)
}

// lesser and greater return b if either argument is NaN, as in PostgreSQL.
func lesser(a, b float64) float64 {
	if a < b {
		return a
	}
	return b
}

func greater(a, b float64) float64 {
	if a > b {
		return a
	}
	return b
}
