package encryption

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv/tick"
)

const (
	// watchInterval is the time between two checks of a source. A shorter one would load a key service, which each check calls.
	watchInterval = time.Minute
	// A check fails only after checkAttempts failures in a row, with pauses of checkPause. So a key service that restarts raises no alarm.
	checkAttempts, checkPause = 4, 10 * time.Second
	// checkTimeout is the time after which a check counts as failed. It leaves room for a second attempt after a command has timed out.
	checkTimeout = commandTimeout + 2*checkPause
)

var errHangs = errors.New("the key file or the key command does not answer")

// Watch checks that source still has the store key, until ctx ends. A running node needs only the keys in its memory. Without the
// check, a deleted key file would go unnoticed until the next start, when it is too late to copy the rows.
//
// Watch calls changed when the source begins to fail, and with nil when it works again.
func (e *FS) Watch(ctx context.Context, source Source, changed func(error)) {
	report := func(err error) {
		if ctx.Err() == nil && e.keyMissing.Swap(err != nil) != (err != nil) {
			changed(err)
		}
	}
	for {
		select {
		case <-tick.After(watchInterval):
		case <-ctx.Done():
			return
		}
		// The read of a file cannot be interrupted. A hanging one must not delay the stop of the node, so Watch may abandon it.
		result := make(chan error, 1)
		go func() { result <- e.check(ctx, source) }()
		for late := time.After(checkTimeout); result != nil; {
			select {
			case err := <-result:
				report(err)
				result = nil
			case <-late:
				report(errHangs)
			case <-ctx.Done():
				return
			}
		}
	}
}

// check returns an error if the store could not be opened with the keys of source in any of several attempts.
func (e *FS) check(ctx context.Context, source Source) error {
	for attempt := 1; ; attempt++ {
		needed := e.ring.Load().storeKey
		keys, err := source(ctx)
		if err == nil {
			_, err = findKey(keys, needed.id())
		}
		if err == nil || attempt == checkAttempts {
			return err
		}
		select {
		case <-time.After(checkPause):
		case <-ctx.Done():
			return err
		}
	}
}

// KeyMissing reports whether the last check of Watch has failed. It is false if e is nil.
func (e *FS) KeyMissing() bool { return e != nil && e.keyMissing.Load() }
