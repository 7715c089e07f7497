package session

import (
	"context"
	"errors"
	"testing"
	"time"
)

// TestStatementContextIsReused cancels statements that have derived contexts, and starts the next statement at once. The derived
// contexts must end with an error. Otherwise package context panics in one of its goroutines.
func TestStatementContextIsReused(t *testing.T) {
	c := &Context{parent: t.Context()}
	for range 5_000 {
		c.Begin(0, nil)
		derived := make([]context.Context, 4)
		for i := range derived {
			ctx, stop := context.WithCancel(c)
			defer stop()
			derived[i] = ctx
		}
		kept, stop := context.WithCancel(c)
		stop()
		canceled := make(chan struct{})
		go func() {
			defer close(canceled)
			c.Cancel(ErrCancelRequest)
		}()
		<-c.Done()
		late, stop := context.WithCancel(c)
		defer stop()
		c.Finish()
		c.Begin(0, nil)
		for _, ctx := range append(derived, kept, late) {
			<-ctx.Done()
			if err := ctx.Err(); !errors.Is(err, context.Canceled) {
				t.Fatalf("a context derived from that of a cancelled statement ended with %v", err)
			}
		}
		if err := c.Err(); err != nil {
			t.Fatalf("the next statement begins with %v", err)
		}
		<-canceled
		c.Finish()
	}
	if len(c.after) > 0 {
		t.Fatalf("%d functions are left", len(c.after))
	}
}

// TestDeadlineBeforeTimer checks the cause of a statement whose deadline has passed, but whose timer has not fired yet.
func TestDeadlineBeforeTimer(t *testing.T) {
	timeout := errors.New("timeout")
	for after, want := range map[time.Duration]error{-time.Millisecond: timeout, time.Hour: nil} {
		c := &Context{parent: t.Context(), running: true, deadline: time.Now().Add(after), timeoutErr: timeout}
		if c.CancelIfExpired(); c.Cause() != want {
			t.Errorf("with a deadline in %v, the cause is %v", after, c.Cause())
		}
	}
}

// TestCancelBetweenStatements checks that a cancel request is lost only if the session is idle.
func TestCancelBetweenStatements(t *testing.T) {
	c := &Context{parent: t.Context()}
	next := func() error {
		c.Begin(0, nil)
		defer c.Finish()
		return c.Cause()
	}
	c.Cancel(ErrCancelRequest)
	c.BeginMessage()
	if err := next(); err != nil {
		t.Fatalf("a request to an idle session has cancelled its next message: %v", err)
	}
	c.Cancel(ErrCancelRequest)
	if err := next(); err != ErrCancelRequest {
		t.Fatalf("the statement after a request ended with %v", err)
	}
	c.EndMessage()
	if err := next(); err != nil {
		t.Fatalf("a request has outlived its message: %v", err)
	}
}
