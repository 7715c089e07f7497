package geometry

import (
	"math"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Same reports whether the coordinates are equal.
func (p Point) Same(q Point) bool {
	if isNaN(p.X, p.Y, q.X, q.Y) {
		return !before(p.X, q.X) && !before(q.X, p.X) && !before(p.Y, q.Y) && !before(q.Y, p.Y)
	}
	return equal(p.X, q.X) && equal(p.Y, q.Y)
}

// Plus and the following methods calculate with complex numbers, so Times and Over rotate and scale.
func (p Point) Plus(q Point) Point  { return Point{add(p.X, q.X), add(p.Y, q.Y)} }
func (p Point) Minus(q Point) Point { return Point{sub(p.X, q.X), sub(p.Y, q.Y)} }
func (p Point) Times(q Point) Point {
	return Point{sub(mul(p.X, q.X), mul(p.Y, q.Y)), add(mul(p.X, q.Y), mul(p.Y, q.X))}
}
func (p Point) Over(q Point) Point {
	d := add(mul(q.X, q.X), mul(q.Y, q.Y))
	return Point{div(add(mul(p.X, q.X), mul(p.Y, q.Y)), d), div(sub(mul(p.Y, q.X), mul(p.X, q.Y)), d)}
}

// Length returns the distance from the origin.
func (p Point) Length() float64 { return hypot(p.X, p.Y) }

// Distance returns the distance of two points.
func (p Point) Distance(q Point) float64 { return p.Minus(q).Length() }

// The following relations compare one coordinate.
func (p Point) LeftOf(q Point) bool     { return less(p.X, q.X) }
func (p Point) Below(q Point) bool      { return less(p.Y, q.Y) }
func (p Point) Vertical(q Point) bool   { return equal(p.X, q.X) }
func (p Point) Horizontal(q Point) bool { return equal(p.Y, q.Y) }

// Slope returns the slope of the line through two points. It is infinite for a vertical line.
func (p Point) Slope(q Point) float64 {
	switch {
	case equal(p.X, q.X):
		return math.Inf(1)
	case equal(p.Y, q.Y):
		return 0
	}
	return div(sub(p.Y, q.Y), sub(p.X, q.X))
}

// normalSlope returns the slope of a perpendicular to the line through two points.
func (p Point) normalSlope(q Point) float64 {
	switch {
	case equal(p.X, q.X):
		return 0
	case equal(p.Y, q.Y):
		return math.Inf(1)
	}
	return div(sub(p.X, q.X), sub(q.Y, p.Y))
}

func middle(p, q Point) Point { return Point{div(add(p.X, q.X), 2), div(add(p.Y, q.Y), 2)} }

// lineAt returns the line through p with the given slope.
func lineAt(p Point, slope float64) Line {
	switch {
	case math.IsInf(slope, 0):
		return Line{-1, 0, p.X}
	case slope == 0:
		return Line{0, -1, p.Y}
	}
	return Line{slope, -1, sub(p.Y, mul(slope, p.X)) + 0} // the addition turns -0 into 0
}

// Line returns the line of which the segment is a part.
func (s Segment) Line() Line { return lineAt(s[0], s.Slope()) }

func (l Line) Slope() float64 {
	switch {
	case zero(l.A):
		return 0
	case zero(l.B):
		return math.Inf(1)
	}
	return div(l.A, -l.B)
}

func (l Line) normalSlope() float64 {
	switch {
	case zero(l.A):
		return math.Inf(1)
	case zero(l.B):
		return 0
	}
	return div(l.B, l.A)
}

func (l Line) Vertical() bool   { return zero(l.B) }
func (l Line) Horizontal() bool { return zero(l.A) }

// Same reports whether two lines have the same points.
func (l Line) Same(m Line) bool {
	same := func(a, b float64) bool { return !before(a, b) && !before(b, a) }
	if isNaN(l.A, l.B, l.C, m.A, m.B, m.C) {
		return same(l.A, m.A) && same(l.B, m.B) && same(l.C, m.C)
	}
	ratio := 1.0
	switch {
	case !zero(m.A):
		ratio = div(l.A, m.A)
	case !zero(m.B):
		ratio = div(l.B, m.B)
	case !zero(m.C):
		ratio = div(l.C, m.C)
	}
	return equal(l.A, mul(ratio, m.A)) && equal(l.B, mul(ratio, m.B)) && equal(l.C, mul(ratio, m.C))
}

// Perpendicular reports whether the angle between two lines is a right one.
func (l Line) Perpendicular(m Line) bool {
	switch {
	case zero(l.A):
		return zero(m.B)
	case zero(m.A):
		return zero(l.B)
	case zero(l.B):
		return zero(m.A)
	case zero(m.B):
		return zero(l.A)
	}
	return equal(div(mul(l.A, m.A), mul(l.B, m.B)), -1)
}

// Intersection returns the common point of two lines, or false if they are parallel.
func (l Line) Intersection(m Line) (Point, bool) {
	if zero(l.B) {
		l, m = m, l
	}
	if zero(l.B) || equal(m.A, mul(l.A, div(m.B, l.B))) {
		return Point{}, false
	}
	x := div(sub(mul(l.B, m.C), mul(m.B, l.C)), sub(mul(l.A, m.B), mul(m.A, l.B)))
	y := div(-add(mul(l.A, x), l.C), l.B)
	return Point{x + 0, y + 0}, true
}

func (l Line) Intersects(m Line) bool {
	_, ok := l.Intersection(m)
	return ok
}

func (l Line) Parallel(m Line) bool { return !l.Intersects(m) }

// Distance returns the distance of two lines, which is 0 unless they are parallel.
func (l Line) Distance(m Line) float64 {
	if l.Intersects(m) {
		return 0
	}
	usable := func(a, b float64) bool { return !zero(a) && !zero(b) && !isNaN(a, b) }
	ratio := 1.0
	switch {
	case usable(l.A, m.A):
		ratio = div(l.A, m.A)
	case usable(l.B, m.B):
		ratio = div(l.B, m.B)
	}
	return div(math.Abs(sub(l.C, mul(ratio, m.C))), hypot(l.A, l.B))
}

func (l Line) Contains(p Point) bool { return zero(add(add(mul(l.A, p.X), mul(l.B, p.Y)), l.C)) }

func (l Line) ContainsSegment(s Segment) bool { return l.Contains(s[0]) && l.Contains(s[1]) }

// Closest returns the point of the line that is closest to p, and its distance. The distance is NaN if there is no such point.
func (l Line) Closest(p Point) (Point, float64) {
	q, ok := lineAt(p, l.normalSlope()).Intersection(l)
	if !ok {
		return p, math.NaN()
	}
	return q, q.Distance(p)
}

func (s Segment) Length() float64     { return s[0].Distance(s[1]) }
func (s Segment) Slope() float64      { return s[0].Slope(s[1]) }
func (s Segment) Center() Point       { return middle(s[0], s[1]) }
func (s Segment) Vertical() bool      { return s[0].Vertical(s[1]) }
func (s Segment) Horizontal() bool    { return s[0].Horizontal(s[1]) }
func (s Segment) Same(t Segment) bool { return s[0].Same(t[0]) && s[1].Same(t[1]) }

func (s Segment) Parallel(t Segment) bool      { return equal(s.Slope(), t.Slope()) }
func (s Segment) Perpendicular(t Segment) bool { return equal(s.Slope(), t[0].normalSlope(t[1])) }

// Contains reports whether p is on the segment: whether the distances from p to both ends add up to the segment's length.
func (s Segment) Contains(p Point) bool { return equal(p.Distance(s[0])+p.Distance(s[1]), s.Length()) }

// crossing returns the common point of a segment and a line.
func (s Segment) crossing(l Line) (Point, bool) {
	p, ok := s.Line().Intersection(l)
	switch {
	case !ok || !s.Contains(p):
		return Point{}, false
	case s[0].Same(p):
		return s[0], true
	case s[1].Same(p):
		return s[1], true
	}
	return p, true
}

func (s Segment) Crosses(l Line) bool {
	_, ok := s.crossing(l)
	return ok
}

// Intersection returns the common point of two segments. It returns false if they have no common point, or more than one.
func (s Segment) Intersection(t Segment) (Point, bool) {
	p, ok := s.crossing(t.Line())
	return p, ok && t.Contains(p)
}

func (s Segment) Intersects(t Segment) bool {
	_, ok := s.Intersection(t)
	return ok
}

// ClosestToLine returns the point of the segment that is closest to a line, and its distance.
func (s Segment) ClosestToLine(l Line) (Point, float64) {
	if p, ok := s.crossing(l); ok {
		return p, 0
	}
	_, d0 := l.Closest(s[0])
	_, d1 := l.Closest(s[1])
	if d0 < d1 {
		return s[0], d0
	}
	return s[1], d1
}

// Closest returns the point of the segment that is closest to p, and its distance.
func (s Segment) Closest(p Point) (Point, float64) {
	q, _ := s.ClosestToLine(lineAt(p, s[0].normalSlope(s[1])))
	return q, q.Distance(p)
}

// ClosestToSegment returns the point of s that is closest to t, and its distance.
func (s Segment) ClosestToSegment(t Segment) (Point, float64) {
	if p, ok := s.Intersection(t); ok {
		return p, 0
	}
	p, d := s.Closest(t[0])
	nearer := func(q Point, e float64) {
		if before(e, d) {
			p, d = q, e
		}
	}
	nearer(s.Closest(t[1]))
	for _, end := range s {
		_, e := t.Closest(end)
		nearer(end, e)
	}
	return p, d
}

func highest(p, q Point) Point { return Point{higher(p.X, q.X), higher(p.Y, q.Y)} }
func lowest(p, q Point) Point  { return Point{lower(p.X, q.X), lower(p.Y, q.Y)} }

// NewBox returns the box with two opposite corners.
func NewBox(p, q Point) Box {
	return Box{High: highest(p, q), Low: lowest(q, p)}
}

// Union returns the smallest box that contains both boxes.
func (b Box) Union(c Box) Box { return Box{highest(b.High, c.High), lowest(b.Low, c.Low)} }

func (b Box) Width() float64         { return sub(b.High.X, b.Low.X) }
func (b Box) Height() float64        { return sub(b.High.Y, b.Low.Y) }
func (b Box) Area() float64          { return mul(b.Width(), b.Height()) }
func (b Box) Center() Point          { return middle(b.High, b.Low) }
func (b Box) Diagonal() Segment      { return Segment{b.High, b.Low} }
func (b Box) Distance(c Box) float64 { return b.Center().Distance(c.Center()) }
func (b Box) Same(c Box) bool        { return b.High.Same(c.High) && b.Low.Same(c.Low) }

func (b Box) Overlaps(c Box) bool {
	return atMost(b.Low.X, c.High.X) && atMost(c.Low.X, b.High.X) && atMost(b.Low.Y, c.High.Y) && atMost(c.Low.Y, b.High.Y)
}

func (b Box) ContainsBox(c Box) bool {
	return atMost(c.High.X, b.High.X) && atMost(b.Low.X, c.Low.X) && atMost(c.High.Y, b.High.Y) && atMost(b.Low.Y, c.Low.Y)
}

// Contains reports whether p is in or on the box. In contrast to ContainsBox, it does not tolerate rounding errors.
func (b Box) Contains(p Point) bool {
	return b.High.X >= p.X && b.Low.X <= p.X && b.High.Y >= p.Y && b.Low.Y <= p.Y
}

func (b Box) ContainsSegment(s Segment) bool { return b.Contains(s[0]) && b.Contains(s[1]) }

// Intersection returns the common part of two boxes. It returns false if they do not overlap.
func (b Box) Intersection(c Box) (Box, bool) {
	return Box{High: lowest(b.High, c.High), Low: highest(b.Low, c.Low)}, b.Overlaps(c)
}

func (b Box) sides() [4]Segment {
	leftTop, rightBottom := Point{b.Low.X, b.High.Y}, Point{b.High.X, b.Low.Y}
	return [4]Segment{{b.Low, leftTop}, {b.High, leftTop}, {b.Low, rightBottom}, {b.High, rightBottom}}
}

// Intersects reports whether a part of the segment is in the box.
func (b Box) Intersects(s Segment) bool {
	if !NewBox(s[0], s[1]).Overlaps(b) {
		return false
	}
	if b.Contains(s[0]) || b.Contains(s[1]) {
		return true
	}
	for _, side := range b.sides() {
		if side.Intersects(s) {
			return true
		}
	}
	return false
}

func (b Box) Crosses(l Line) bool {
	for _, side := range b.sides() {
		if side.Crosses(l) {
			return true
		}
	}
	return false
}

// Closest returns the point of the box that is closest to p, and its distance.
func (b Box) Closest(p Point) (Point, float64) {
	if b.Contains(p) {
		return p, 0
	}
	return b.closest(func(side Segment) (Point, float64) { return side.Closest(p) })
}

// ClosestToSegment returns the point of the box that is closest to s, and its distance. If s intersects the box, it returns the
// point of s that is closest to the center.
func (b Box) ClosestToSegment(s Segment) (Point, float64) {
	if b.Intersects(s) {
		p, _ := s.Closest(b.Center())
		return p, 0
	}
	return b.closest(func(side Segment) (Point, float64) { return side.ClosestToSegment(s) })
}

func (b Box) closest(of func(side Segment) (Point, float64)) (Point, float64) {
	sides := b.sides()
	p, d := of(sides[0])
	for _, side := range sides[1:] {
		if q, e := of(side); before(e, d) {
			p, d = q, e
		}
	}
	return p, d
}

func (c Circle) Area() float64     { return mul(mul(c.Radius, c.Radius), math.Pi) }
func (c Circle) Diameter() float64 { return mul(c.Radius, 2) }

func (c Circle) Same(d Circle) bool {
	return (isNaN(c.Radius) && isNaN(d.Radius) || equal(c.Radius, d.Radius)) && c.Center.Same(d.Center)
}

// Bounds returns the smallest box that contains the circle. Operators such as << (left of) compare these boxes.
func (c Circle) Bounds() Box {
	r := Point{c.Radius, c.Radius}
	return Box{High: c.Center.Plus(r), Low: c.Center.Minus(r)}
}

func (c Circle) Overlaps(d Circle) bool {
	return atMost(c.Center.Distance(d.Center), add(c.Radius, d.Radius))
}

func (c Circle) ContainsCircle(d Circle) bool {
	return atMost(c.Center.Distance(d.Center), sub(c.Radius, d.Radius))
}

// Contains reports whether p is in or on the circle. In contrast to ContainsCircle, it does not tolerate rounding errors.
func (c Circle) Contains(p Point) bool { return c.Center.Distance(p) <= c.Radius }

func (c Circle) Distance(d Circle) float64 {
	return outside(sub(c.Center.Distance(d.Center), add(c.Radius, d.Radius)))
}

func (c Circle) DistanceToPoint(p Point) float64 { return outside(sub(p.Distance(c.Center), c.Radius)) }

// outside returns a distance, or 0 if it is negative.
func outside(d float64) float64 {
	if d < 0 {
		return 0
	}
	return d
}

// InnerBox returns the largest box in a circle.
func (c Circle) InnerBox() Box {
	half := div(c.Radius, math.Sqrt2)
	r := Point{half, half}
	return Box{High: c.Center.Plus(r), Low: c.Center.Minus(r)}
}

// OuterCircle returns the circle through the corners of a box.
func (b Box) OuterCircle() Circle { return Circle{b.Center(), b.Center().Distance(b.High)} }

// Times and Over rotate and scale a circle.
func (c Circle) Times(p Point) Circle { return Circle{c.Center.Times(p), mul(c.Radius, p.Length())} }
func (c Circle) Over(p Point) Circle  { return Circle{c.Center.Over(p), div(c.Radius, p.Length())} }

// LineThrough returns the line through two points.
func LineThrough(p, q Point) Line {
	if p.Same(q) {
		panic(failure{sqlstate.New(sqlstate.InvalidParameterValue, "invalid line specification: must be two distinct points")})
	}
	return lineAt(p, p.Slope(q))
}
