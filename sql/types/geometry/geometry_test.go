package geometry

import (
	"math"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

var typeNames = []string{"point", "lseg", "path", "box", "polygon", "line", "circle"}

func number(s string) (float64, error) { return strconv.ParseFloat(s, 64) }

func text(typeName string, value []byte) string {
	return string(AppendText(nil, typeName, value, func(dst []byte, f float64) []byte { return strconv.AppendFloat(dst, f, 'g', -1, 64) }))
}

// FuzzText reads text as each of the types. The text form of the result must read back as the same value.
func FuzzText(f *testing.F) {
	for _, s := range []string{"1,2", "(1,2),(3,4)", "[(1,2),(3,4)]", "((1,2),(3,4))", "<(1,2),3>", "{1,2,3}", "(1,2,3,4)", "1,nan", "(((1,2))"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		for _, typeName := range typeNames {
			value, err := Parse(typeName, s, number)
			if err != nil {
				continue
			}
			again, err := Parse(typeName, text(typeName, value), number)
			require.NoError(t, err)
			require.Equal(t, value, again, "%s %s", typeName, text(typeName, value))
		}
	})
}

// FuzzBinary checks that a binary value that Check accepts can be printed.
func FuzzBinary(f *testing.F) {
	f.Add(Append(nil, Path{Points: []Point{{1, 2}, {3, 4}}}))
	f.Add(Append(nil, Polygon{{1, 2}, {3, math.Inf(1)}}))
	f.Add(Append(nil, Line{1, 2, 3}))
	f.Add(Append(nil, Box{Point{3, 4}, Point{1, 2}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, typeName := range typeNames {
			if value, size, err := Check(typeName, b); err == nil && size == len(b) {
				require.NotEmpty(t, text(typeName, value))
			}
		}
	})
}
