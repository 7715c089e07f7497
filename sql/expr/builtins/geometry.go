package builtins

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/geometry"
)

// Shorthands for the shapes. The type parameters below stand for these and for float64, int and bool.
type (
	point   = geometry.Point
	segment = geometry.Segment
	line    = geometry.Line
	box     = geometry.Box
	path    = geometry.Path
	polygon = geometry.Polygon
	circle  = geometry.Circle
)

// shapeType returns the SQL type for the Go type of a shape or number.
func shapeType[V any]() *types.T {
	var v V
	switch any(v).(type) {
	case point:
		return types.Point
	case segment:
		return types.Lseg
	case line:
		return types.Line
	case box:
		return types.Box
	case path:
		return types.Path
	case polygon:
		return types.Polygon
	case circle:
		return types.Circle
	case float64:
		return float8
	case int:
		return int4
	}
	return boolean
}

func valueOf[V any](d datum) (v V) {
	switch v := any(&v).(type) {
	case *point:
		*v = geometry.Decode[point](d.Bytes())
	case *segment:
		*v = geometry.Decode[segment](d.Bytes())
	case *line:
		*v = geometry.Decode[line](d.Bytes())
	case *box:
		*v = geometry.Decode[box](d.Bytes())
	case *path:
		*v = geometry.Decode[path](d.Bytes())
	case *polygon:
		*v = geometry.Decode[polygon](d.Bytes())
	case *circle:
		*v = geometry.Decode[circle](d.Bytes())
	case *float64:
		*v = d.Float()
	case *int:
		*v = int(d.Int())
	}
	return v
}

func datumOf(v any) datum {
	switch v := v.(type) {
	case point:
		return types.NewBytes(geometry.Append(nil, v))
	case segment:
		return types.NewBytes(geometry.Append(nil, v))
	case line:
		return types.NewBytes(geometry.Append(nil, v))
	case box:
		return types.NewBytes(geometry.Append(nil, v))
	case path:
		return types.NewBytes(geometry.Append(nil, v))
	case polygon:
		return types.NewBytes(geometry.Append(nil, v))
	case circle:
		return types.NewBytes(geometry.Append(nil, v))
	case float64:
		return types.NewFloat(v)
	case int:
		return types.NewInt(int64(v))
	}
	return types.NewBool(v.(bool))
}

// shape1 defines a function of one shape. Its result is NULL if f returns false.
func shape1[A, R any](name string, f func(A) (R, bool)) *expr.Function {
	return fn1(name, shapeType[R](), shapeType[A](), func(_ *ctx, a datum) (d datum, err error) {
		defer geometry.Catch(&err)
		if r, ok := f(valueOf[A](a)); ok {
			d = datumOf(r)
		}
		return d, nil
	})
}

// shape2 is like shape1, but for two arguments.
func shape2[A, B, R any](name string, f func(A, B, geometry.Meter) (R, bool)) *expr.Function {
	return fn2(name, shapeType[R](), shapeType[A](), shapeType[B](), func(ec *ctx, a, b datum) (d datum, err error) {
		defer geometry.Catch(&err)
		if r, ok := f(valueOf[A](a), valueOf[B](b), ec); ok {
			d = datumOf(r)
		}
		return d, nil
	})
}

func notNull1[A, R any](f func(A) R) func(A) (R, bool) {
	return func(a A) (R, bool) { return f(a), true }
}

func notNull[A, B, R any](f func(A, B) R) func(A, B, geometry.Meter) (R, bool) {
	return func(a A, b B, _ geometry.Meter) (R, bool) { return f(a, b), true }
}

func quick[A, B, R any](f func(A, B) (R, bool)) func(A, B, geometry.Meter) (R, bool) {
	return func(a A, b B, _ geometry.Meter) (R, bool) { return f(a, b) }
}

func metered[A, B, R any](f func(A, B, geometry.Meter) R) func(A, B, geometry.Meter) (R, bool) {
	return func(a A, b B, m geometry.Meter) (R, bool) { return f(a, b, m), true }
}

// swapped exchanges the parameters of f.
func swapped[A, B, R any](f func(A, B, geometry.Meter) (R, bool)) func(B, A, geometry.Meter) (R, bool) {
	return func(b B, a A, m geometry.Meter) (R, bool) { return f(a, b, m) }
}

func shapeFunctions() []*expr.Function {
	return []*expr.Function{
		shape2("point", notNull(func(x, y float64) point { return point{X: x, Y: y} })),
		shape2("lseg", notNull(func(a, b point) segment { return segment{a, b} })),
		shape2("line", notNull(geometry.LineThrough)),
		shape2("box", notNull(geometry.NewBox)),
		shape2("circle", notNull(func(c point, r float64) circle { return circle{Center: c, Radius: r} })),
		shape2("polygon", notNull(func(n int, c circle) polygon { return c.Polygon(n) })),
		shape2("bound_box", notNull(box.Union)), shape2("slope", notNull(point.Slope)),
		shape1("area", notNull1(box.Area)), shape1("area", notNull1(circle.Area)),
		shape1("area", func(p path) (float64, bool) {
			if p.Open {
				return 0, false
			}
			return p.Area(), true
		}),
		shape1("width", notNull1(box.Width)), shape1("height", notNull1(box.Height)), shape1("diagonal", notNull1(box.Diagonal)),
		shape1("center", notNull1(box.Center)), shape1("center", notNull1(func(c circle) point { return c.Center })),
		shape1("diameter", notNull1(circle.Diameter)), shape1("radius", notNull1(func(c circle) float64 { return c.Radius })),
		shape1("length", notNull1(segment.Length)), shape1("length", notNull1(path.Length)),
		shape1("npoints", notNull1(countPath)), shape1("npoints", notNull1(countPolygon)),
		shape1("isopen", notNull1(func(p path) bool { return p.Open })), shape1("isclosed", notNull1(func(p path) bool { return !p.Open })),
		shape1("popen", notNull1(func(p path) path { return path{Open: true, Points: p.Points} })),
		shape1("pclose", notNull1(func(p path) path { return path{Points: p.Points} })),
		shape2("isvertical", notNull(point.Vertical)), shape2("ishorizontal", notNull(point.Horizontal)),
		shape1("isvertical", notNull1(segment.Vertical)), shape1("ishorizontal", notNull1(segment.Horizontal)),
		shape1("isvertical", notNull1(line.Vertical)), shape1("ishorizontal", notNull1(line.Horizontal)),
		shape2("isparallel", notNull(segment.Parallel)), shape2("isperp", notNull(segment.Perpendicular)),
		shape2("isparallel", notNull(line.Parallel)), shape2("isperp", notNull(line.Perpendicular)),
	}
}

func countPath(p path) int       { return len(p.Points) }
func countPolygon(p polygon) int { return len(p) }

// bounded returns the operators for relative positions, such as << (left of). They compare the bounding boxes of two shapes.
// atMost and less are exact for polygons, and tolerate rounding errors for other shapes.
func bounded[S any](bounds func(S) box, atMost, less func(a, b float64) bool) []*expr.Operator {
	var ops []*expr.Operator
	relation := func(name string, f func(a, b box) bool) {
		ops = append(ops, infix(name, notNull(func(a, b S) bool { return f(bounds(a), bounds(b)) })))
	}
	relation("<<", func(a, b box) bool { return less(a.High.X, b.Low.X) })
	relation("&<", func(a, b box) bool { return atMost(a.High.X, b.High.X) })
	relation("&>", func(a, b box) bool { return atMost(b.Low.X, a.Low.X) })
	relation(">>", func(a, b box) bool { return less(b.High.X, a.Low.X) })
	relation("<<|", func(a, b box) bool { return less(a.High.Y, b.Low.Y) })
	relation("&<|", func(a, b box) bool { return atMost(a.High.Y, b.High.Y) })
	relation("|&>", func(a, b box) bool { return atMost(b.Low.Y, a.Low.Y) })
	relation("|>>", func(a, b box) bool { return less(b.High.Y, a.Low.Y) })
	return ops
}

// infix and prefix define operators.
func infix[A, B, R any](name string, f func(A, B, geometry.Meter) (R, bool)) *expr.Operator {
	return &expr.Operator{Name: name, Left: shapeType[A](), Right: shapeType[B](), Fn: shape2(name, f)}
}

func prefix[A, R any](name string, f func(A) R) *expr.Operator {
	return &expr.Operator{Name: name, Right: shapeType[A](), Fn: shape1(name, notNull1(f))}
}

// symmetric defines an operator and its commutator, whose name is back.
func symmetric[A, B, R any](name, back string, f func(A, B, geometry.Meter) (R, bool)) []*expr.Operator {
	return []*expr.Operator{infix(name, f), infix(back, swapped(f))}
}

// sized returns comparisons that only depend on the size of shapes.
func sized[S any](size func(S) float64, names ...string) []*expr.Operator {
	var ops []*expr.Operator
	for _, name := range names {
		holds := geometry.Relations[name]
		ops = append(ops, infix(name, notNull(func(a, b S) bool { return holds(size(a), size(b)) })))
	}
	return ops
}

// moved returns the operators that move (+, -), or rotate and scale (*, /) a shape by a point.
func moved[S any](f func(s S, operation func(p, by point) point, by point) S) []*expr.Operator {
	var ops []*expr.Operator
	for name, operation := range map[string]func(p, by point) point{"+": point.Plus, "-": point.Minus, "*": point.Times, "/": point.Over} {
		ops = append(ops, infix(name, notNull(func(s S, by point) S { return f(s, operation, by) })))
	}
	return ops
}

// second adapts a function that returns the closest point and its distance. The result has only the distance.
func second[A, B any](f func(A, B) (point, float64)) func(A, B, geometry.Meter) (float64, bool) {
	return func(a A, b B, _ geometry.Meter) (float64, bool) {
		_, d := f(a, b)
		return d, true
	}
}

// first is like second, but the result has only the closest point. It is NULL if the distance is NaN.
func first[A, B any](f func(A, B) (point, float64)) func(A, B, geometry.Meter) (point, bool) {
	return func(a A, b B, _ geometry.Meter) (point, bool) {
		p, d := f(a, b)
		return p, d == d
	}
}

func shapeOperators() []*expr.Operator {
	less, atMost := geometry.Relations["<"], geometry.Relations["<="]
	exactlyLess, exactlyAtMost := func(a, b float64) bool { return a < b }, func(a, b float64) bool { return a <= b }
	return slices.Concat([]*expr.Operator{
		// Points.
		infix("~=", notNull(point.Same)), infix("<>", notNull(func(p, q point) bool { return !p.Same(q) })),
		infix("<<", notNull(point.LeftOf)), infix(">>", notNull(func(p, q point) bool { return q.LeftOf(p) })),
		infix("<<|", notNull(point.Below)), infix("|>>", notNull(func(p, q point) bool { return q.Below(p) })),
		infix("<^", notNull(point.Below)), infix(">^", notNull(func(p, q point) bool { return q.Below(p) })),
		infix("?-", notNull(point.Horizontal)), infix("?|", notNull(point.Vertical)),
		infix("+", notNull(point.Plus)), infix("-", notNull(point.Minus)), infix("*", notNull(point.Times)), infix("/", notNull(point.Over)),
		// Segments and lines.
		infix("=", notNull(segment.Same)), infix("<>", notNull(func(s, t segment) bool { return !s.Same(t) })), infix("=", notNull(line.Same)),
		infix("?#", notNull(segment.Intersects)), infix("?#", notNull(line.Intersects)), infix("?#", notNull(segment.Crosses)),
		infix("#", quick(segment.Intersection)), infix("#", quick(line.Intersection)),
		infix("?||", notNull(segment.Parallel)), infix("?||", notNull(line.Parallel)),
		infix("?-|", notNull(segment.Perpendicular)), infix("?-|", notNull(line.Perpendicular)),
		prefix("?-", segment.Horizontal), prefix("?|", segment.Vertical), prefix("?-", line.Horizontal), prefix("?|", line.Vertical),
		prefix("@-@", segment.Length), prefix("@-@", path.Length),
		infix("<@", notNull(func(p point, l line) bool { return l.Contains(p) })),
		infix("<@", notNull(func(p point, s segment) bool { return s.Contains(p) })),
		infix("<@", notNull(func(s segment, l line) bool { return l.ContainsSegment(s) })),
		infix("<@", notNull(func(s segment, b box) bool { return b.ContainsSegment(s) })),
		// Boxes.
		infix("~=", notNull(box.Same)), infix("&&", notNull(box.Overlaps)), infix("?#", notNull(box.Overlaps)), infix("#", quick(box.Intersection)),
		infix("@>", notNull(box.ContainsBox)), infix("<@", notNull(func(a, b box) bool { return b.ContainsBox(a) })),
		infix("<^", notNull(func(a, b box) bool { return atMost(a.High.Y, b.Low.Y) })),
		infix(">^", notNull(func(a, b box) bool { return atMost(b.High.Y, a.Low.Y) })),
		infix("?#", notNull(func(s segment, b box) bool { return b.Intersects(s) })), infix("?#", notNull(func(l line, b box) bool { return b.Crosses(l) })),
		// Circles.
		infix("~=", notNull(circle.Same)), infix("&&", notNull(circle.Overlaps)),
		infix("@>", notNull(circle.ContainsCircle)), infix("<@", notNull(func(c, d circle) bool { return d.ContainsCircle(c) })),
		// Paths and polygons.
		infix("?#", metered(path.Intersects)), prefix("#", countPath), prefix("#", countPolygon),
		infix("+", quick(func(p, q path) (path, bool) {
			return path{Open: true, Points: append(p.Points[:len(p.Points):len(p.Points)], q.Points...)}, p.Open && q.Open
		})),
		infix("~=", metered(polygon.Same)), infix("&&", metered(polygon.Overlaps)), infix("@>", metered(polygon.ContainsPolygon)),
		infix("<@", swapped(metered(polygon.ContainsPolygon))),
		// Centers.
		prefix("@@", segment.Center), prefix("@@", box.Center), prefix("@@", func(c circle) point { return c.Center }),
		prefix("@@", func(p polygon) point { return p.Circle().Center }),
		// Distances between shapes of one type.
		infix("<->", notNull(point.Distance)), infix("<->", notNull(line.Distance)), infix("<->", notNull(box.Distance)), infix("<->", notNull(circle.Distance)),
		infix("<->", second(segment.ClosestToSegment)), infix("<->", path.DistanceToPath), infix("<->", metered(polygon.DistanceToPolygon)),
		// The closest point on or in the second shape.
		infix("##", swapped(first(line.Closest))), infix("##", swapped(first(segment.Closest))), infix("##", swapped(first(box.Closest))),
		infix("##", swapped(first(box.ClosestToSegment))),
		infix("##", func(l line, s segment, m geometry.Meter) (point, bool) {
			if s.Slope() == l.Slope() {
				return point{}, false
			}
			return first(segment.ClosestToLine)(s, l, m)
		}),
		infix("##", func(s, t segment, m geometry.Meter) (point, bool) {
			if s.Slope() == t.Slope() {
				return point{}, false
			}
			return first(segment.ClosestToSegment)(t, s, m)
		}),
	},
		symmetric("@>", "<@", notNull(box.Contains)), symmetric("@>", "<@", notNull(circle.Contains)),
		symmetric("@>", "<@", notNull(path.Contains)), symmetric("@>", "<@", notNull(polygon.Contains)),
		symmetric("<->", "<->", second(line.Closest)), symmetric("<->", "<->", second(segment.Closest)), symmetric("<->", "<->", second(box.Closest)),
		symmetric("<->", "<->", notNull(path.Distance)), symmetric("<->", "<->", notNull(polygon.Distance)), symmetric("<->", "<->", notNull(circle.DistanceToPoint)),
		symmetric("<->", "<->", notNull(polygon.DistanceToCircle)), symmetric("<->", "<->", second(segment.ClosestToLine)),
		symmetric("<->", "<->", second(box.ClosestToSegment)),
		sized(segment.Length, "<", "<=", ">", ">="), sized(box.Area, "=", "<", "<=", ">", ">="), sized(circle.Area, "=", "<>", "<", "<=", ">", ">="),
		sized(func(p path) float64 { return float64(len(p.Points)) }, "=", "<", "<=", ">", ">="),
		bounded(func(b box) box { return b }, atMost, less), bounded(circle.Bounds, atMost, less), bounded(polygon.Bounds, exactlyAtMost, exactlyLess),
		moved(func(b box, f func(p, by point) point, by point) box {
			return geometry.NewBox(f(b.High, by), f(b.Low, by))
		}),
		moved(func(p path, f func(p, by point) point, by point) path {
			return p.Each(func(q point) point { return f(q, by) })
		}),
		circleMoves(),
	)
}

// circleMoves returns the operators of circles and points. Products and quotients change the radius, too.
func circleMoves() []*expr.Operator {
	return []*expr.Operator{
		infix("+", notNull(func(c circle, by point) circle { return circle{Center: c.Center.Plus(by), Radius: c.Radius} })),
		infix("-", notNull(func(c circle, by point) circle { return circle{Center: c.Center.Minus(by), Radius: c.Radius} })),
		infix("*", notNull(circle.Times)), infix("/", notNull(circle.Over)),
	}
}
