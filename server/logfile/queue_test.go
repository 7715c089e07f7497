package logfile

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// gate is a writer that blocks until open is closed.
type gate struct {
	open chan struct{}
	bytes.Buffer
}

func (g *gate) Write(line []byte) (int, error) {
	<-g.open
	return g.Buffer.Write(line)
}

func TestQueueWithBlockedWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gate{open: make(chan struct{})}
		q := NewQueue(out, func(dropped int) { fmt.Fprintln(out, "dropped", dropped) })
		line := strings.Repeat("x", 1023) + "\n"
		fitting := queueBytes / len(line)
		fmt.Fprint(q.Ordinary(), line)
		synctest.Wait()
		for range fitting + 6 {
			fmt.Fprint(q.Ordinary(), line)
		}
		fmt.Fprintln(q.Urgent(), "warning")
		q.Do(func() { fmt.Fprintln(out, "reopened") })

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, q.Close(ctx), context.DeadlineExceeded)
		close(out.open)
		require.NoError(t, q.Close(t.Context()))
		require.Equal(t, "warning\nreopened\ndropped 7\n", out.String()[queueBytes:])
	})
}

func TestQueueLosesNothingInBursts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got, want bytes.Buffer
		q := NewQueue(&got, func(dropped int) { t.Errorf("%d lines were dropped", dropped) })
		padding := strings.Repeat("x", 1000)
		for burst := range 3 { // together, they exceed the queue
			synctest.Wait()
			for i := range 10_000 {
				fmt.Fprintln(q.Ordinary(), burst, i, padding)
				fmt.Fprintln(&want, burst, i, padding)
			}
		}
		require.NoError(t, q.Close(t.Context()))
		require.True(t, bytes.Equal(want.Bytes(), got.Bytes()))
	})
}
