package tick

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimersCountSkippedAndRealTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := NewClock(), time.Now()
		fired := make(chan int, 4)
		for _, hours := range []int{2, 1, 4} {
			c.At(began.Add(time.Duration(hours)*time.Hour), func() { fired <- hours })
		}
		require.True(t, c.At(began.Add(time.Minute), func() { fired <- 0 })())
		stop := c.Follow(func(context.Context) { fired <- -1 })

		require.NoError(t, c.Advance(t.Context(), 3*time.Hour))
		require.Equal(t, []int{1, 2, -1}, []int{<-fired, <-fired, <-fired})
		require.Equal(t, began, time.Now())
		require.Equal(t, 4, <-fired)
		require.Equal(t, time.Hour, time.Since(began))
		require.Equal(t, 4*time.Hour, c.Since(began))

		stop()
		require.NoError(t, c.Advance(t.Context(), time.Hour))
		require.Empty(t, fired)
		require.Empty(t, c.timers)
	})
}
