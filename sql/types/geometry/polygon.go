package geometry

import (
	"math"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
)

// segments returns the segments of a path. The one that closes it is the first.
func (p Path) segments() []Segment {
	out := make([]Segment, 0, len(p.Points))
	if !p.Open {
		out = append(out, Segment{p.Points[len(p.Points)-1], p.Points[0]})
	}
	for i := range len(p.Points) - 1 {
		out = append(out, Segment{p.Points[i], p.Points[i+1]})
	}
	return out
}

// Length returns the sum of the lengths of the segments.
func (p Path) Length() float64 {
	total := 0.0
	for _, s := range p.segments() {
		total = add(total, s.Length())
	}
	return total
}

// Area returns the area inside a closed path whose segments do not intersect.
func (p Path) Area() float64 {
	twice := 0.0
	for i, a := range p.Points {
		b := p.Points[(i+1)%len(p.Points)]
		twice = sub(add(twice, mul(a.X, b.Y)), mul(a.Y, b.X))
	}
	return div(math.Abs(twice), 2)
}

// Each returns a path with the results of f for the points of p.
func (p Path) Each(f func(Point) Point) Path {
	out := Path{Open: p.Open, Points: make([]Point, len(p.Points))}
	for i, q := range p.Points {
		out.Points[i] = f(q)
	}
	return out
}

// Contains reports whether a point is on an open path, or on or in a closed one.
func (p Path) Contains(q Point) bool {
	if !p.Open {
		return Polygon(p.Points).Contains(q)
	}
	for _, s := range p.segments() {
		if equal(add(q.Distance(s[0]), q.Distance(s[1])), s.Length()) {
			return true
		}
	}
	return false
}

// Distance returns the distance of a point from the closest segment. It is 0 if there are no segments.
func (p Path) Distance(q Point) float64 {
	nearest := 0.0
	for i, s := range p.segments() {
		if _, d := s.Closest(q); i == 0 || before(d, nearest) {
			nearest = d
		}
	}
	return nearest
}

// DistanceToPath returns the distance of the two closest segments, or false if a path has no segments.
func (p Path) DistanceToPath(q Path, m Meter) (nearest float64, ok bool) {
	others := q.segments()
	for _, s := range p.segments() {
		step(m, len(others))
		for _, t := range others {
			if _, d := s.ClosestToSegment(t); !ok || before(d, nearest) {
				nearest, ok = d, true
			}
		}
	}
	return nearest, ok
}

// Intersects reports whether segments of two paths intersect.
func (p Path) Intersects(q Path, m Meter) bool {
	if !Polygon(p.Points).Bounds().Overlaps(Polygon(q.Points).Bounds()) {
		return false
	}
	others := q.segments()
	for _, s := range p.segments() {
		step(m, len(others))
		for _, t := range others {
			if s.Intersects(t) {
				return true
			}
		}
	}
	return false
}

// Border returns the closed path around a polygon.
func (p Polygon) Border() Path { return Path{Points: p} }

// Bounds returns the smallest box that contains a polygon.
func (p Polygon) Bounds() Box {
	b := Box{p[0], p[0]}
	for _, q := range p[1:] {
		b = Box{q, q}.Union(b)
	}
	return b
}

// Polygon returns the polygon with the corners of a box.
func (b Box) Polygon() Polygon {
	return Polygon{b.Low, {b.Low.X, b.High.Y}, b.High, {b.High.X, b.Low.Y}}
}

// Polygon returns a polygon of n points on a circle.
func (c Circle) Polygon(n int) Polygon {
	switch {
	case zero(c.Radius):
		panic(failure{sqlstate.New(sqlstate.FeatureNotSupported, "cannot convert circle with radius zero to polygon")})
	case n < 2:
		panic(failure{sqlstate.New(sqlstate.InvalidParameterValue, "must request at least 2 points")})
	case n > pointsMax:
		panic(failure{sqlstate.New(sqlstate.ProgramLimitExceeded, "too many points requested")})
	}
	out := make(Polygon, n)
	for i := range out {
		sin, cos := math.Sincos(mul(2*math.Pi/float64(n), float64(i)))
		out[i] = Point{sub(c.Center.X, mul(c.Radius, cos)), add(c.Center.Y, mul(c.Radius, sin))}
	}
	return out
}

// Circle returns the circle around the mean of the points, with their mean distance as its radius.
func (p Polygon) Circle() Circle {
	n := float64(len(p))
	var c Circle
	for _, q := range p {
		c.Center = c.Center.Plus(q)
	}
	c.Center = Point{div(c.Center.X, n), div(c.Center.Y, n)}
	for _, q := range p {
		c.Radius = add(c.Radius, q.Distance(c.Center))
	}
	c.Radius = div(c.Radius, n)
	return c
}

// Same reports whether two polygons have the same points in the same or in the opposite order. The first point does not matter.
func (p Polygon) Same(q Polygon, m Meter) bool {
	n := len(p)
	if len(q) != n {
		return false
	}
	follows := func(start, direction int) bool {
		for i := range p {
			if !q[((start+i*direction)%n+n)%n].Same(p[i]) {
				return false
			}
		}
		return true
	}
	for start := range q {
		if !q[start].Same(p[0]) {
			continue
		}
		step(m, n)
		if follows(start, 1) || follows(start, -1) {
			return true
		}
	}
	return false
}

// Contains reports whether a point is in or on the polygon. It counts how often the border crosses the ray from the point to the
// right: a crossing upwards is +2 and one downwards -2. A segment that ends on the ray is half a crossing.
func (p Polygon) Contains(q Point) bool {
	total := 0
	last := p[len(p)-1].Minus(q)
	for _, corner := range p {
		next := corner.Minus(q)
		n, touches := crossings(last, next)
		if touches {
			return true
		}
		total += n
		last = next
	}
	return total != 0
}

// crossings returns the crossings (see Contains) of the segment from p to q and the positive x axis. If the origin is on the
// segment, it returns true.
func crossings(p, q Point) (n int, touches bool) {
	direction := -1
	if less(0, q.Y) {
		direction = 1
	}
	// beyond reports whether y is on the side of the axis to which the segment leads.
	beyond := func(y float64) bool { return direction > 0 && less(0, y) || direction < 0 && less(y, 0) }
	switch {
	case zero(q.Y) && zero(q.X):
		return 0, true
	case zero(q.Y) && zero(p.Y): // a part of the axis
		return 0, less(0, q.X) != less(0, p.X) || less(q.X, 0) != less(p.X, 0)
	case zero(q.Y):
		switch {
		case !less(0, q.X):
			return 0, false
		case less(p.Y, 0):
			return 1, false
		}
		return -1, false
	case zero(p.Y):
		if less(p.X, 0) {
			return 0, false
		}
		return direction, false
	case beyond(p.Y): // both on the same side
		return 0, false
	case atMost(0, q.X) && less(0, p.X):
		return 2 * direction, false
	case less(q.X, 0) && atMost(p.X, 0):
		return 0, false
	}
	z := sub(mul(sub(q.X, p.X), q.Y), mul(sub(q.Y, p.Y), q.X))
	switch {
	case zero(z):
		return 0, true
	case beyond(z):
		return 0, false
	}
	return 2 * direction, false
}

// Overlaps reports whether two polygons have a common point.
func (p Polygon) Overlaps(q Polygon, m Meter) bool {
	return p.Bounds().Overlaps(q.Bounds()) && (p.Border().Intersects(q.Border(), m) || q.Contains(p[0]) || p.Contains(q[0]))
}

// DistanceToPolygon returns the distance of two polygons.
func (p Polygon) DistanceToPolygon(q Polygon, m Meter) float64 {
	if p.Overlaps(q, m) {
		return 0
	}
	d, _ := p.Border().DistanceToPath(q.Border(), m)
	return d
}

// Distance returns the distance of a point from a polygon.
func (p Polygon) Distance(q Point) float64 {
	if p.Contains(q) {
		return 0
	}
	return p.Border().Distance(q)
}

func (p Polygon) DistanceToCircle(c Circle) float64 {
	return outside(sub(p.Distance(c.Center), c.Radius))
}

// ContainsPolygon reports whether all of q is in or on p.
func (p Polygon) ContainsPolygon(q Polygon, m Meter) bool {
	if !p.Bounds().ContainsBox(q.Bounds()) {
		return false
	}
	sides := p.Border().segments()
	for _, s := range q.Border().segments() {
		if !p.containsSegment(s, sides, m) {
			return false
		}
	}
	return true
}

// containsSegment reports whether s is in or on the polygon. sides are the sides that have not been compared with s yet. If a
// side crosses s, containsSegment checks both parts of s.
func (p Polygon) containsSegment(s Segment, sides []Segment, m Meter) bool {
	if err := stackdepth.Check(); err != nil {
		panic(failure{err})
	}
	split := false
	for i, side := range sides {
		step(m, 1)
		rest := sides[i+1:]
		switch on0, on1 := side.Contains(s[0]), side.Contains(s[1]); {
		case on0 && on1:
			return true
		case on0 && !p.containsBeyond(s, side, rest, m), on1 && !p.containsBeyond(Segment{s[1], s[0]}, side, rest, m):
			return false
		case on0 || on1:
			continue
		}
		if at, ok := s.Intersection(side); ok {
			split = true
			if !p.containsSegment(Segment{s[0], at}, rest, m) || !p.containsSegment(Segment{s[1], at}, rest, m) {
				return false
			}
		}
	}
	return split || p.Contains(s.Center())
}

// containsBeyond checks a segment s that begins on a side but does not end there. If s runs along the side, it reports whether
// the polygon contains the rest of s. Otherwise it returns true, and the caller compares s with the other sides.
func (p Polygon) containsBeyond(s, side Segment, rest []Segment, m Meter) bool {
	for _, end := range side {
		if !s[0].Same(end) && s.Contains(end) {
			return p.containsSegment(Segment{s[1], end}, rest, m)
		}
	}
	return true
}

// Inside returns the polygon inside a closed path.
func (p Path) Inside() Polygon {
	if p.Open {
		panic(failure{sqlstate.New(sqlstate.InvalidParameterValue, "open path cannot be converted to polygon")})
	}
	return p.Points
}
