package network

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestBothEndsClose closes both ends of connections at the same time. Neither may wait for the other.
func TestBothEndsClose(t *testing.T) {
	n := New(1)
	n.SetDelay(0, 0)
	a, b := n.Host("a"), n.Host("b")
	l, err := b.Listen("b:1")
	require.NoError(t, err)
	done := make(chan struct{})
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 1000 {
				near, err := a.Dial(t.Context(), "b:1")
				if err != nil {
					return
				}
				wg.Go(func() { near.Close() })
				far, _ := l.Accept()
				far.Close()
			}
		})
	}
	go func() {
		wg.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(30 * time.Second):
		t.Fatal("a connection does not close")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for l, pipes := range n.pipes {
		require.Empty(t, pipes, "%v", l)
	}
}
