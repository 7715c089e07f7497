package cube

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/search/inverted/invertedtest"
	"github.com/spanlite/spanlite/sql/types"
)

// FuzzInput checks that each accepted input, as text or in binary, gives a value whose text reads back unchanged.
func FuzzInput(f *testing.F) {
	for _, seed := range []string{"1", "()", "(1, -2e3),(.5,inf)", "[(nan),(1.)]", "(1,2", "\x80\x00\x00\x0112345678", "\x00\x00\x00\x00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		check := func(value []byte, err error) {
			if err == nil {
				text := format(nil, value)
				again, err := parse(string(text), nil)
				require.NoError(t, err)
				require.Equal(t, string(text), string(format(nil, again)))
			}
		}
		check(parse(input, nil))
		check(receive([]byte(input), nil))
	})
}

// Callers recognize types.ErrTrailing, and name the parameter or the array element in their message.
func TestTrailingBytes(t *testing.T) {
	_, err := receive(append(Point(1), 0), nil)
	require.ErrorIs(t, err, types.ErrTrailing)
}

// TestSearch checks that a search finds each cube that satisfies its condition, also with NaN and with other dimensions.
func TestSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	numbers := []float64{math.Inf(-1), -2, -1, math.Copysign(0, -1), 0, 1, 2, math.Inf(1), math.NaN()}
	random := func() Cube {
		return build(r.IntN(indexedDimensions+2), func(int) (float64, float64) {
			return numbers[r.IntN(len(numbers))], numbers[r.IntN(len(numbers))]
		})
	}
	for _, o := range operators() {
		if !slices.Contains(gistOps.Operators, o.Name) {
			continue
		}
		for range 20000 {
			row, arg := random().Datum(), random().Datum()
			if holds, _ := o.Fn.Fn2(nil, row, arg); holds.Bool() && !invertedtest.Finds(search(inverted.Condition{Op: o.Name, Arg: arg}), keys(row)) {
				t.Fatalf("the search misses %s %s %s", format(nil, row.Bytes()), o.Name, format(nil, arg.Bytes()))
			}
		}
	}
	require.False(t, invertedtest.Finds(search(inverted.Condition{Op: "&&", Arg: Point(1, 2).Datum()}), keys(Point(1, 3).Datum())))
}
