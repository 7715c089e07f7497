package rowenc

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/types"
)

// TestDecodeEqual checks that a key decodes to a value with the same key. Keys that are cut or damaged must not cause a panic.
func TestDecodeEqual(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, typ := range keyTypes {
		for range 200 {
			k := keyColumn{t: typ, kind: kindOf(typ), desc: rng.IntN(2) == 0}
			key, err := AppendKey(nil, typ, randomNullable(rng, typ), k.desc, false)
			require.NoError(t, err)
			d, n, ok := k.decodeEqual(key)
			if k.kind.exact() || k.kind == keyNumeric || k.kind == keyFloat || k.kind == keyBpchar {
				require.True(t, ok, "%s %x", typ, key)
			}
			if ok {
				again, err := AppendKey(nil, typ, d, k.desc, false)
				require.NoError(t, err)
				require.Equal(t, key, again, "%s", typ)
				require.Len(t, key, n)
			}
			key[rng.IntN(len(key))] = byte(rng.Uint32())
			for n := range len(key) + 1 {
				if d, _, ok := k.decodeEqual(key[:n]); ok && !d.IsNull() {
					types.AppendText(nil, typ, d, types.DefaultSettings())
				}
			}
		}
	}
}
