package types

import (
	"math/big"
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIntSqrt(t *testing.T) {
	rng, one := rand.New(rand.NewSource(1)), big.NewInt(1)
	for range 2000 {
		root := new(big.Int).Rand(rng, new(big.Int).Lsh(one, uint(rng.Intn(60<<rng.Intn(8)))))
		square := new(big.Int).Mul(root.Add(root, one), root)
		for _, n := range []*big.Int{new(big.Int).Sub(square, one), square, new(big.Int).Add(square, root)} {
			require.Zero(t, new(big.Int).Sqrt(n).Cmp(intSqrt(n)), "%v", n)
		}
	}
}

// TestRoundAllDigits rounds away the 19 digits of a coefficient that still fits an int64.
func TestRoundAllDigits(t *testing.T) {
	for text, want := range map[string]string{
		"0.9000000000000000000": "1", "-0.5000000000000000000": "-1", "0.4999999999999999999": "0", "0.09000000000000000000": "0",
	} {
		v, err := ParseNumeric(text)
		if got := v.Round(0).String(); err != nil || got != want {
			t.Errorf("round(%s) = %s, %v; want %s", text, got, err, want)
		}
	}
}
