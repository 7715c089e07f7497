package geometry

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// AppendText appends the text form of a shape. The function number appends a float.
func AppendText(dst []byte, typeName string, value []byte, number func(dst []byte, f float64) []byte) []byte {
	point := func(p Point) {
		dst = append(number(append(dst, '('), p.X), ',')
		dst = append(number(dst, p.Y), ')')
	}
	points := func(ps []Point) {
		for i, p := range ps {
			if i > 0 {
				dst = append(dst, ',')
			}
			point(p)
		}
	}
	enclosed := func(open, end byte, ps []Point) {
		dst = append(dst, open)
		points(ps)
		dst = append(dst, end)
	}
	switch typeName {
	case "point":
		point(Decode[Point](value))
	case "lseg":
		s := Decode[Segment](value)
		enclosed('[', ']', s[:])
	case "box":
		b := Decode[Box](value)
		points([]Point{b.High, b.Low})
	case "polygon":
		enclosed('(', ')', Decode[Polygon](value))
	case "path":
		if p := Decode[Path](value); p.Open {
			enclosed('[', ']', p.Points)
		} else {
			enclosed('(', ')', p.Points)
		}
	case "line":
		l := Decode[Line](value)
		dst = append(number(append(dst, '{'), l.A), ',')
		dst = append(number(dst, l.B), ',')
		dst = append(number(dst, l.C), '}')
	case "circle":
		c := Decode[Circle](value)
		dst = append(dst, '<')
		point(c.Center)
		dst = append(number(append(dst, ','), c.Radius), '>')
	}
	return dst
}

// Parse reads the text form of a shape. Most brackets may be missing, as in '1,2,3,4' for a box. The function number reads a
// float.
func Parse(typeName, text string, number func(string) (float64, error)) (value []byte, err error) {
	defer Catch(&err)
	r := &reader{typeName: typeName, text: text, rest: text, number: number}
	r.skipSpace()
	switch typeName {
	case "point":
		value = Append(nil, r.point())
	case "lseg":
		ps, _ := r.points(2, true)
		value = Append(nil, Segment(ps))
	case "box":
		ps, _ := r.points(2, false)
		value = Append(nil, NewBox(ps[1], ps[0]))
	case "polygon":
		ps, _ := r.points(r.countPoints(), false)
		value = Append(nil, Polygon(ps))
	case "path":
		n := r.countPoints()
		enclosed := strings.LastIndexByte(r.rest, '(') == 0 && r.accept('(') // a single parenthesis encloses all points
		ps, open := r.points(n, true)
		if enclosed {
			r.expect(')')
			r.skipSpace()
		}
		value = Append(nil, Path{open, ps})
	case "line":
		value = Append(nil, r.line())
	case "circle":
		value = Append(nil, r.circle())
	}
	if r.rest != "" {
		r.fail()
	}
	return value, nil
}

// reader reads the text of a shape. Its methods panic if they find something else than they expect.
type reader struct {
	typeName, text string
	rest           string // what has not been read
	number         func(string) (float64, error)
}

func (r *reader) fail() {
	panic(failure{sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", r.typeName, r.text)})
}

func (r *reader) accept(c byte) bool {
	if r.rest == "" || r.rest[0] != c {
		return false
	}
	r.rest = r.rest[1:]
	return true
}

func (r *reader) expect(c byte) {
	if !r.accept(c) {
		r.fail()
	}
}

const space = " \t\n\v\f\r"

func (r *reader) skipSpace() { r.rest = strings.TrimLeft(r.rest, space) }

// float reads a number, which ends at a comma or a closing bracket.
func (r *reader) float() float64 {
	end := strings.IndexAny(r.rest, ",()[]<>{}")
	if end < 0 {
		end = len(r.rest)
	}
	word := strings.Trim(r.rest[:end], space)
	f, err := r.number(word)
	if sqlstate.CodeOf(err) == sqlstate.NumericOutOfRange {
		panic(failure{err})
	} else if err != nil {
		r.fail()
	}
	r.rest = r.rest[end:]
	return f
}

// point reads x,y or (x,y).
func (r *reader) point() Point {
	r.skipSpace()
	enclosed := r.accept('(')
	x := r.float()
	r.expect(',')
	p := Point{x, r.float()}
	if enclosed {
		r.expect(')')
		r.skipSpace()
	}
	return p
}

// countPoints returns the number of points in the text of a path or polygon.
func (r *reader) countPoints() int {
	n := strings.Count(r.text, ",")
	if n%2 == 0 {
		r.fail()
	}
	return (n + 1) / 2
}

// points reads n points. They may be in square brackets, if mayOpen is set, or in parentheses. In the first case, open is true.
func (r *reader) points(n int, mayOpen bool) (_ []Point, open bool) {
	r.skipSpace()
	enclosed := false
	if open = r.accept('['); open {
		if !mayOpen {
			r.fail()
		}
	} else if strings.HasPrefix(r.rest, "(") {
		inner := strings.TrimLeft(r.rest[1:], space)
		// The first parenthesis can also belong to the first point.
		if enclosed = strings.HasPrefix(inner, "(") || strings.LastIndexByte(r.rest, '(') == 0; enclosed {
			r.rest = inner
		}
	}
	ps := make([]Point, n)
	for i := range ps {
		ps[i] = r.point()
		r.accept(',')
	}
	if open && !r.accept(']') || enclosed {
		r.expect(')')
	}
	r.skipSpace()
	return ps, open
}

// line reads {A,B,C} or two points.
func (r *reader) line() Line {
	fail := func(reason string) {
		panic(failure{sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid line specification: %s", reason)})
	}
	if !r.accept('{') {
		ps, _ := r.points(2, true)
		if ps[0].Same(ps[1]) {
			fail("must be two distinct points")
		}
		return Segment(ps).Line()
	}
	var l Line
	l.A = r.float()
	r.expect(',')
	l.B = r.float()
	r.expect(',')
	l.C = r.float()
	r.expect('}')
	r.skipSpace()
	if r.rest == "" && zero(l.A) && zero(l.B) {
		fail("A and B cannot both be zero")
	}
	return l
}

// circle reads <(x,y),r>, ((x,y),r), (x,y),r or x,y,r.
func (r *reader) circle() Circle {
	angled := r.accept('<')
	enclosed := false
	if !angled && strings.HasPrefix(r.rest, "(") {
		if inner := strings.TrimLeft(r.rest[1:], space); strings.HasPrefix(inner, "(") {
			enclosed, r.rest = true, inner
		}
	}
	var c Circle
	c.Center = r.point()
	r.accept(',')
	c.Radius = r.float()
	if c.Radius < 0 {
		r.fail()
	}
	if angled && !r.accept('>') || enclosed && !r.accept('>') {
		r.expect(')')
	}
	r.skipSpace()
	return c
}
