package geometry

import (
	"math"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

var (
	errOverflow       = sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: overflow")
	errUnderflow      = sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: underflow")
	errDivisionByZero = sqlstate.New(sqlstate.DivisionByZero, "division by zero")
)

// checked returns the result of an operation on a and b. It panics if the result is too large, or is 0 only because of rounding.
func checked(f, a, b float64, exactlyZero bool) float64 {
	switch {
	case math.IsInf(f, 0) && !math.IsInf(a, 0) && !math.IsInf(b, 0):
		panic(failure{errOverflow})
	case f == 0 && !exactlyZero:
		panic(failure{errUnderflow})
	}
	return f
}

func add(a, b float64) float64 { return checked(a+b, a, b, true) }
func sub(a, b float64) float64 { return checked(a-b, a, b, true) }
func mul(a, b float64) float64 { return checked(a*b, a, b, a == 0 || b == 0) }

func div(a, b float64) float64 {
	if b == 0 && a == a {
		panic(failure{errDivisionByZero})
	}
	return checked(a/b, a, 0, a == 0 || math.IsInf(b, 0))
}

// hypot returns the length of the hypotenuse. Unlike math.Hypot, it rounds as PostgreSQL does.
func hypot(x, y float64) float64 {
	switch {
	case math.IsInf(x, 0) || math.IsInf(y, 0):
		return math.Inf(1)
	case x != x || y != y:
		return math.NaN()
	}
	x, y = math.Abs(x), math.Abs(y)
	x, y = max(x, y), min(x, y)
	if y == 0 {
		return x
	}
	ratio := y / x
	return checked(x*math.Sqrt(1+ratio*ratio), x, y, false)
}

// epsilon is the difference up to which coordinates are equal.
const epsilon = 1e-6

func zero(a float64) bool      { return math.Abs(a) <= epsilon }
func equal(a, b float64) bool  { return a == b || math.Abs(a-b) <= epsilon }
func less(a, b float64) bool   { return a+epsilon < b }
func atMost(a, b float64) bool { return a <= b+epsilon }
func isNaN(fs ...float64) bool {
	for _, f := range fs {
		if f != f {
			return true
		}
	}
	return false
}

// before orders numbers as SQL does: NaN is greater than all others.
func before(a, b float64) bool { return a < b || a == a && b != b }

// lower returns the smaller number, and higher the greater one. If the numbers are equal, both return b. This determines whether
// the corner of a box is 0 or -0.
func lower(a, b float64) float64 {
	if before(a, b) {
		return a
	}
	return b
}

func higher(a, b float64) float64 {
	if before(b, a) {
		return a
	}
	return b
}

// Relations has the comparison operators for lengths and areas. All except <> are false if a number is NaN.
var Relations = map[string]func(a, b float64) bool{
	"=": equal, "<>": func(a, b float64) bool { return a != b && math.Abs(a-b) > epsilon },
	"<": less, "<=": atMost, ">": func(a, b float64) bool { return less(b, a) }, ">=": func(a, b float64) bool { return atMost(b, a) },
}
