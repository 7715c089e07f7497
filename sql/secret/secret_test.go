package secret

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

// ringWith returns a keyring in memory whose only peer is *other, if that is not nil.
func ringWith(other **Keyring) *Keyring {
	var stored []Key
	return New(Config{
		Load: func() ([]Key, error) { return stored, nil },
		Save: func(k Key) error { stored = append(stored, k); return nil },
		Exchange: func(_ context.Context, own []Key) (theirs []Key) {
			if *other != nil {
				theirs, _ = (*other).Merge(own)
			}
			return theirs
		},
	})
}

func TestKeyring(t *testing.T) {
	ctx := t.Context()
	var none, a *Keyring
	a = ringWith(&none)
	sealed, err := ringWith(&a).Seal(ctx, Login, "hush")
	require.NoError(t, err)
	for _, r := range []*Keyring{a, ringWith(&a)} { // a was given the key, and the other asks for it
		text, err := r.Open(ctx, Login, sealed)
		require.NoError(t, err)
		require.Equal(t, "hush", text)
	}
	_, err = a.Open(ctx, Changefeed, sealed)
	require.ErrorContains(t, err, "not for a changefeed")
	_, err = ringWith(&none).Open(ctx, Login, sealed)
	require.ErrorContains(t, err, "no live node has the key")
}

func FuzzOpen(f *testing.F) {
	var none *Keyring
	r := ringWith(&none)
	_, err := r.Merge([]Key{{}})
	require.NoError(f, err)
	sealed, err := r.Seal(f.Context(), Login, "hush")
	require.NoError(f, err)
	f.Add(sealed)
	f.Add(prefix + Key{}.ID())
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := r.Open(t.Context(), Login, text); err == nil && got != text {
			require.Equal(t, "hush", got)
		}
	})
}
