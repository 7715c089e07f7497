package tick

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now() // a full second
		time.Sleep(730 * time.Millisecond)
		require.Equal(t, 800*time.Millisecond, (<-After(200 * time.Millisecond)).Sub(began))
		short, long := After(200*time.Millisecond), After(time.Second)
		require.Equal(t, time.Second, (<-short).Sub(began))
		require.Equal(t, time.Second, (<-long).Sub(began))
	})
}
