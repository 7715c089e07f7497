// Package earthdistance is the extension earthdistance: distances on the surface of the earth, which it treats as a sphere.
//
// The domain earth represents a place as a point in space, in metres from the centre. A GiST index of package cube finds
// the places in a box around a given one.
//
// The operator <@> works without this domain. It takes points (longitude, latitude) and returns miles.
package earthdistance

import (
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/extension/cube"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/geometry"
)

// Extension describes earthdistance.
var Extension = &extension.Extension{
	Name: "earthdistance", Version: "1.2", Earlier: "1.1", Comment: "calculate great-circle distances on the surface of the Earth",
	Untrusted: true, Requires: []string{cube.Extension.Name},
	Types: []*types.T{earth}, Functions: functions,
	Operators: func() []*expr.Operator {
		return []*expr.Operator{expr.OperatorFor("<@>", "<@>", geoDistance())}
	},
}

type datum = types.Datum

// The radii are those of PostgreSQL.
const (
	radiusMetres     float64 = 6378168
	radiusMiles      float64 = 3958.747716
	radiansPerDegree float64 = math.Pi / 180
)

var earth = types.DefineDomain(types.OIDExtensions+82, "earth", cube.Type,
	types.DomainCheck{Name: "not_3d", Holds: func(d datum) bool { return cube.Of(d).Dimensions() <= 3 }},
	types.DomainCheck{Name: "not_point", Holds: func(d datum) bool { return cube.Of(d).IsPoint() }},
	types.DomainCheck{Name: "on_surface", Holds: func(d datum) bool {
		return math.Abs(cube.Distance(cube.Of(d), cube.Point())/radiusMetres-1) < 1e-6
	}})

func functions() []*expr.Function {
	float := types.Float8
	floatFunc := func(name string, arg *types.T, f func(datum) float64) *expr.Function {
		return expr.Func1(name, float, arg, func(_ *expr.EvalContext, d datum) (datum, error) { return types.NewFloat(f(d)), nil })
	}
	return []*expr.Function{
		expr.FuncN("earth", float, nil, func(*expr.EvalContext, []datum) (datum, error) { return types.NewFloat(radiusMetres), nil }),
		expr.Func2("ll_to_earth", earth, float, float, llToEarth),
		floatFunc("sec_to_gc", float, func(d datum) float64 { return arcOf(d.Float()) }),
		floatFunc("gc_to_sec", float, func(d datum) float64 { return chordOf(d.Float()) }),
		floatFunc("latitude", earth, func(d datum) float64 {
			return math.Asin(max(-1, min(coordinate(d, 2)/radiusMetres, 1))) / radiansPerDegree
		}),
		floatFunc("longitude", earth, func(d datum) float64 { return math.Atan2(coordinate(d, 1), coordinate(d, 0)) / radiansPerDegree }),
		expr.Func2("earth_distance", float, earth, earth, func(_ *expr.EvalContext, a, b datum) (datum, error) {
			return types.NewFloat(arcOf(cube.Distance(cube.Of(a), cube.Of(b)))), nil
		}),
		expr.Func2("earth_box", cube.Type, earth, float, func(_ *expr.EvalContext, centre, metres datum) (datum, error) {
			return cube.Of(centre).Enlarge(chordOf(metres.Float()), 3).Datum(), nil
		}),
		geoDistance(),
	}
}

func coordinate(place datum, dimension int) float64 {
	x, _ := cube.Of(place).Bounds(dimension)
	return x
}

// llToEarth returns the point in space for a latitude and a longitude in degrees.
func llToEarth(_ *expr.EvalContext, latitude, longitude datum) (datum, error) {
	phi, lambda := latitude.Float()*radiansPerDegree, longitude.Float()*radiansPerDegree
	switch {
	case math.IsInf(phi, 0) || math.IsInf(lambda, 0):
		return types.Null, sqlstate.New(sqlstate.NumericOutOfRange, "input is out of range")
	case math.IsNaN(phi + lambda):
		return types.Null, sqlstate.New(sqlstate.CheckViolation, "value for domain earth violates check constraint \"on_surface\"")
	}
	axisDistance := radiusMetres * math.Cos(phi)
	return cube.Point(axisDistance*math.Cos(lambda), axisDistance*math.Sin(lambda), radiusMetres*math.Sin(phi)).Datum(), nil
}

// arcOf converts the length of a straight line through the earth to the distance on the surface. NaN counts as the largest length.
func arcOf(chord float64) float64 {
	if math.IsNaN(chord) {
		chord = math.Inf(1)
	}
	return 2 * radiusMetres * math.Asin(max(0, min(chord/(2*radiusMetres), 1)))
}

// chordOf is the inverse of arcOf.
func chordOf(arc float64) float64 {
	if math.IsNaN(arc) {
		arc = math.Inf(1)
	}
	return 2 * radiusMetres * math.Sin(max(0, min(arc/(2*radiusMetres), math.Pi/2)))
}

// geoDistance defines geo_distance, which implements <@> with the haversine formula.
func geoDistance() *expr.Function {
	haversine := func(degrees float64) float64 { return math.Pow(math.Sin(degrees*radiansPerDegree/2), 2) }
	return expr.Func2("geo_distance", types.Float8, types.Point, types.Point, func(_ *expr.EvalContext, a, b datum) (datum, error) {
		p, q := geometry.Decode[geometry.Point](a.Bytes()), geometry.Decode[geometry.Point](b.Bytes())
		h := haversine(p.Y-q.Y) + math.Cos(p.Y*radiansPerDegree)*math.Cos(q.Y*radiansPerDegree)*haversine(p.X-q.X)
		return types.NewFloat(2 * radiusMiles * math.Asin(min(math.Sqrt(h), 1))), nil
	})
}
