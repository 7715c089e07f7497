package types

import (
	"math/big"
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIntSqrt(t *testing.T) {
	rng, one := rand.New(rand.NewSource(1)), big.NewInt(1)
	for range 200 {
		root := new(big.Int).Rand(rng, new(big.Int).Lsh(one, uint(rng.Intn(6000))))
		square := new(big.Int).Mul(root.Add(root, one), root)
		for _, n := range []*big.Int{new(big.Int).Sub(square, one), square, new(big.Int).Add(square, root)} {
			require.Zero(t, new(big.Int).Sqrt(n).Cmp(intSqrt(n)), "%v", n)
		}
	}
}
