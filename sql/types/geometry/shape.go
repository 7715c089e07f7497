// Package geometry computes with PostgreSQL's geometric types: points, line segments, lines, boxes, paths, polygons and circles.
//
//	shape.go     the shapes and their binary form
//	text.go      their text form
//	float.go     arithmetic that detects overflow, and comparisons that tolerate rounding errors
//	distance.go  intersections, distances and closest points of the simple shapes
//	polygon.go   paths and polygons
//
// The rest of the program holds a shape in its binary form, which is the one that clients receive. Functions that take a Meter
// compare each side of one shape with each side of another.
//
// # Errors
//
// Any arithmetic operation can overflow. So functions panic instead of returning errors, and their callers defer Catch.
//
// # PostgreSQL
//
// Results agree with PostgreSQL up to the last digits, also where its answers are surprising: coordinates that differ by less than
// 0.000001 are equal, and boxes and circles are equal if their areas are.
package geometry

import (
	"encoding/binary"
	"math"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Point is a position or, in products and quotients, a complex number.
type Point struct{ X, Y float64 }

// Segment is the part of a line between two points.
type Segment [2]Point

// Line has the points for which A*x + B*y + C = 0.
type Line struct{ A, B, C float64 }

// Box is a rectangle with horizontal and vertical sides. No coordinate of Low is above that of High.
type Box struct{ High, Low Point }

// Circle is a circle with its interior.
type Circle struct {
	Center Point
	Radius float64
}

// Path is a sequence of connected segments. Unless Open is set, the last point is connected with the first one.
type Path struct {
	Open   bool
	Points []Point
}

// Polygon is a closed path with its interior.
type Polygon []Point

// Shape is a value of one of the geometric types.
type Shape interface {
	Point | Segment | Line | Box | Circle | Path | Polygon
}

// The binary form of a shape has its numbers in the order of the fields above, each in eight bytes. Before the points, a path has a
// byte that is 1 if it is closed. Paths and polygons have the number of points, in four bytes.

var be = binary.BigEndian

// Append appends the binary form of a shape.
func Append[S Shape](dst []byte, shape S) []byte {
	numbers := func(fs ...float64) []byte {
		for _, f := range fs {
			if f != f {
				f = math.Float64frombits(0x7ff8000000000000) // the NaN of C
			}
			dst = be.AppendUint64(dst, math.Float64bits(f))
		}
		return dst
	}
	points := func(ps []Point) []byte {
		dst = be.AppendUint32(dst, uint32(len(ps)))
		for _, p := range ps {
			numbers(p.X, p.Y)
		}
		return dst
	}
	switch s := any(shape).(type) {
	case Point:
		return numbers(s.X, s.Y)
	case Segment:
		return numbers(s[0].X, s[0].Y, s[1].X, s[1].Y)
	case Line:
		return numbers(s.A, s.B, s.C)
	case Box:
		return numbers(s.High.X, s.High.Y, s.Low.X, s.Low.Y)
	case Circle:
		return numbers(s.Center.X, s.Center.Y, s.Radius)
	case Path:
		closed := byte(1)
		if s.Open {
			closed = 0
		}
		dst = append(dst, closed)
		return points(s.Points)
	case Polygon:
		return points(s)
	}
	return dst
}

// Decode reads the binary form of a shape, which must be valid (see Check).
func Decode[S Shape](b []byte) (shape S) {
	number := func(i int) float64 { return math.Float64frombits(be.Uint64(b[8*i:])) }
	point := func(i int) Point { return Point{number(2 * i), number(2*i + 1)} }
	points := func() []Point {
		ps := make([]Point, be.Uint32(b))
		b = b[4:]
		for i := range ps {
			ps[i] = point(i)
		}
		return ps
	}
	switch s := any(&shape).(type) {
	case *Point:
		*s = point(0)
	case *Segment:
		*s = Segment{point(0), point(1)}
	case *Line:
		*s = Line{number(0), number(1), number(2)}
	case *Box:
		*s = Box{point(0), point(1)}
	case *Circle:
		*s = Circle{point(0), number(2)}
	case *Path:
		s.Open = b[0] == 0
		b = b[1:]
		s.Points = points()
	case *Polygon:
		*s = points()
	}
	return shape
}

// Check checks the binary form of a shape of the given type, such as "box". It returns the number of bytes that the value should
// have. If b has as many, it also returns the value.
func Check(typeName string, b []byte) (value []byte, size int, err error) {
	defer Catch(&err)
	fail := func(message string) { panic(failure{sqlstate.New(sqlstate.InvalidBinaryRepr, "%s", message)}) }
	size = map[string]int{"point": 16, "lseg": 32, "line": 24, "box": 32, "circle": 24, "path": 5, "polygon": 4}[typeName]
	if len(b) < size {
		return nil, size, nil
	}
	if typeName == "path" || typeName == "polygon" {
		n := be.Uint32(b[size-4:])
		if n == 0 || n > pointsMax {
			fail("invalid number of points in external \"" + typeName + "\" value")
		}
		size += 16 * int(n)
	}
	if len(b) != size {
		return nil, size, nil
	}
	switch typeName {
	case "box":
		box := Decode[Box](b)
		return Append(nil, NewBox(box.Low, box.High)), size, nil
	case "line":
		if l := Decode[Line](b); zero(l.A) && zero(l.B) {
			fail("invalid line specification: A and B cannot both be zero")
		}
	case "circle":
		if Decode[Circle](b).Radius < 0 {
			fail("invalid radius in external \"circle\" value")
		}
	case "path":
		if b[0] > 1 {
			return Append(nil, Decode[Path](b)), size, nil
		}
	}
	return b, size, nil
}

// pointsMax is the maximum number of points of a path or polygon. With more, PostgreSQL's values would exceed 1 GB.
const pointsMax = 1<<26 - 3

// Meter is informed about the progress of long computations. It returns an error if the computation must stop.
type Meter interface{ Step(n int) error }

// failure is the panic of a function whose result would not be valid.
type failure struct{ err error }

// Catch recovers from the panic of a function in this package and stores its error in *err. Callers of such functions defer it.
func Catch(err *error) {
	switch r := recover().(type) {
	case nil:
	case failure:
		*err = r.err
	default:
		panic(r)
	}
}

func step(m Meter, n int) {
	if err := m.Step(n); err != nil {
		panic(failure{err})
	}
}
