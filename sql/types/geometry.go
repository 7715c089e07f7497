package types

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types/geometry"
)

// The geometric types. A Datum holds the binary form of the shape (see package geometry).
var (
	Point   = base(600, "point", FamString, CatGeometric, false, 16, 1017)
	Lseg    = base(601, "lseg", FamString, CatGeometric, false, 32, 1018)
	Path    = base(602, "path", FamString, CatGeometric, false, -1, 1019)
	Box     = base(603, "box", FamString, CatGeometric, false, 32, 1020)
	Polygon = base(604, "polygon", FamString, CatGeometric, false, -1, 1027)
	Line    = base(628, "line", FamString, CatGeometric, false, 24, 629)
	Circle  = base(718, "circle", FamString, CatGeometric, false, 24, 719)
)

// Parts returns the type and the number of the parts that subscripts of a fixed-length type select. For other types, n is 0.
func (t *T) Parts() (part *T, n int) {
	switch t.Basic().OID {
	case Point.OID:
		return Float8, 2
	case Line.OID:
		return Float8, 3
	case Lseg.OID, Box.OID:
		return Point, 2
	case OIDName:
		return Char, 64
	}
	return nil, 0
}

// Part returns the part of d with the index i, which counts from 0. It is NULL if there is none.
func (t *T) Part(d Datum, i int) Datum {
	part, n := t.Parts()
	if i < 0 || i >= n {
		return Null
	}
	b := d.Bytes()
	switch part {
	case Char:
		if i >= len(b) {
			return NewInt(0)
		}
		return NewInt(int64(int8(b[i])))
	case Float8:
		return NewFloat(math.Float64frombits(binary.BigEndian.Uint64(b[8*i:])))
	}
	return NewBytes(b[int(part.Len)*i:][:part.Len])
}

// WithPart returns d with another part i, which counts from 0.
func (t *T) WithPart(d Datum, i int, value Datum) (Datum, error) {
	part, n := t.Parts()
	if i < 0 || i >= n {
		return Null, sqlstate.New(sqlstate.ArraySubscriptError, "array subscript out of range")
	}
	b := slices.Clone(d.Bytes())
	switch part {
	case Char:
		b = append(b, make([]byte, max(i+1-len(b), 0))...)
		b[i] = byte(value.Int())
		name, _, _ := bytes.Cut(b, []byte{0})
		return NewBytes(name), nil
	case Float8:
		binary.BigEndian.PutUint64(b[8*i:], math.Float64bits(value.Float()))
	default:
		copy(b[int(part.Len)*i:], value.Bytes())
	}
	return NewBytes(b), nil
}

// delimiter returns the character between the elements of an array. Boxes contain commas.
func (t *T) delimiter() byte {
	if t.Basic().OID == Box.OID {
		return ';'
	}
	return ','
}

func appendShape(dst []byte, t *T, d Datum, s *Settings) []byte {
	if !s.MeterOrNil().extend(dst, 2*len(d.Bytes())) {
		return dst
	}
	return geometry.AppendText(dst, t.Name, d.Bytes(), func(dst []byte, f float64) []byte {
		return AppendFloat(dst, f, 64, s.ExtraFloatDigits)
	})
}

func parseShape(t *T, text string, s *Settings) (Datum, error) {
	if err := s.MeterOrNil().Room(4 * int64(len(text))); err != nil { // '1,1' becomes 20 bytes
		return Null, err
	}
	b, err := geometry.Parse(t.Name, text, func(number string) (float64, error) { return parseFloat(number, 64) })
	return NewBytes(b), err
}

func parseShapeBinary(t *T, buf []byte) (Datum, error) {
	b, size, err := geometry.Check(t.Name, buf)
	if err := cmp.Or(err, CheckSize(buf, size)); err != nil {
		return Null, err
	}
	return NewBytes(b), nil
}

// shapeCast returns the cast for a conversion between shapes.
func shapeCast[A, B geometry.Shape](f func(A) B) CastFunc {
	return func(_ *Settings, d Datum, _, _ *T, _ bool) (out Datum, err error) {
		defer geometry.Catch(&err)
		return NewBytes(geometry.Append(nil, f(geometry.Decode[A](d.Bytes())))), nil
	}
}

func addShapeCasts(add func(context CastContext, fn CastFunc, from *T, to ...*T)) {
	add(CastAssignment, shapeCast(func(p geometry.Point) geometry.Box { return geometry.Box{High: p, Low: p} }), Point, Box)
	add(CastExplicit, shapeCast(geometry.Segment.Center), Lseg, Point)
	add(CastAssignment, shapeCast(geometry.Path.Inside), Path, Polygon)
	add(CastExplicit, shapeCast(geometry.Box.Diagonal), Box, Lseg)
	add(CastExplicit, shapeCast(geometry.Box.OuterCircle), Box, Circle)
	add(CastExplicit, shapeCast(geometry.Box.Center), Box, Point)
	add(CastAssignment, shapeCast(geometry.Box.Polygon), Box, Polygon)
	add(CastAssignment, shapeCast(geometry.Polygon.Border), Polygon, Path)
	add(CastExplicit, shapeCast(geometry.Polygon.Circle), Polygon, Circle)
	add(CastExplicit, shapeCast(func(p geometry.Polygon) geometry.Point { return p.Circle().Center }), Polygon, Point)
	add(CastExplicit, shapeCast(geometry.Polygon.Bounds), Polygon, Box)
	add(CastExplicit, shapeCast(func(c geometry.Circle) geometry.Polygon { return c.Polygon(12) }), Circle, Polygon)
	add(CastExplicit, shapeCast(func(c geometry.Circle) geometry.Point { return c.Center }), Circle, Point)
	add(CastExplicit, shapeCast(geometry.Circle.InnerBox), Circle, Box)
}
