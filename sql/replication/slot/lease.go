package slot

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// releaseTimeout limits the last write of a holder. If it fails, the lease expires.
const releaseTimeout = 5 * time.Second

// Lease is the right of a session to use a slot. A goroutine renews it until Release. It is safe for concurrent use.
type Lease struct {
	st *Store
	// stop ends the goroutine, which then closes stopped.
	stop    context.CancelFunc
	stopped chan struct{}

	mu struct {
		sync.Mutex
		// slot is the row as this holder has last written it. progress will be part of the next write.
		slot     Slot
		progress Progress
		// ended is the error if another session has taken or dropped the slot.
		ended error
	}
}

// keep starts the renewals of a lease that s has just been granted.
func (st *Store) keep(s *Slot) *Lease {
	ctx, stop := context.WithCancel(context.Background())
	l := &Lease{st: st, stop: stop, stopped: make(chan struct{})}
	l.mu.slot = *s
	go func() {
		defer close(l.stopped)
		var protected time.Time
		for kv.Sleep(ctx, renewInterval) == nil {
			// Check reports the errors that matter. The next renewal retries after other errors.
			if l.Save(ctx) == nil && time.Since(protected) > protectInterval && l.protect(ctx) == nil {
				protected = time.Now()
			}
		}
	}()
	return l
}

// Slot returns the slot as it is stored.
func (l *Lease) Slot() Slot {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.slot
}

// Advance moves the slot forward with the next write. Earlier positions have no effect.
func (l *Lease) Advance(p Progress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.progress = l.mu.progress.merge(p)
}

// Save renews the lease and stores the position.
func (l *Lease) Save(ctx context.Context) error {
	return l.write(ctx, func(s *Slot) *Slot {
		s.HeldUntil = l.st.DB.Now().Add(leaseTTL)
		return s
	})
}

// UseJournal sets Slot.Journal.
func (l *Lease) UseJournal(ctx context.Context, ts hlc.Timestamp) error {
	return l.write(ctx, func(s *Slot) *Slot {
		s.Journal = ts
		return s
	})
}

// Persist lets a temporary slot outlive its lease.
func (l *Lease) Persist(ctx context.Context) error {
	return l.write(ctx, func(s *Slot) *Slot {
		s.Temporary = false
		return s
	})
}

// Invalidate marks the slot as lost.
func (l *Lease) Invalidate(ctx context.Context) error {
	return l.write(ctx, func(s *Slot) *Slot {
		s.Lost = true
		return s
	})
}

// Check returns an error if the holder must not read from the slot. If the lease has expired, Check waits for its renewal.
func (l *Lease) Check(ctx context.Context) error {
	for {
		l.mu.Lock()
		s, ended := l.mu.slot, l.mu.ended
		l.mu.Unlock()
		switch {
		case ended != nil:
			return ended
		case s.Lost:
			return LostError(s.Name)
		case s.Active(l.st.DB.Now().Add(hlc.MaxWidth)): // a node whose clock is ahead can take the slot earlier
			return nil
		}
		if err := kv.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// Release stores the position and ends the lease. It removes a temporary slot. It also works after ctx has ended.
func (l *Lease) Release(ctx context.Context) error {
	l.stop()
	<-l.stopped
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	if l.Slot().Temporary {
		return l.write(ctx, func(*Slot) *Slot { return nil })
	}
	// Move the protection while the slot is held. Otherwise it could outlive a slot that is dropped meanwhile.
	if err := l.write(ctx, func(s *Slot) *Slot { return s }); err != nil {
		return err
	}
	return errors.Join(l.protect(ctx), l.write(ctx, func(s *Slot) *Slot {
		s.Holder, s.HeldUntil = Holder{}, 0
		return s
	}))
}

func (l *Lease) protect(ctx context.Context) error {
	if s := l.Slot(); !s.Lost {
		return l.st.protect(ctx, &s)
	}
	return nil
}

// write stores the position and a change, unless the slot has been taken from this holder.
func (l *Lease) write(ctx context.Context, change func(*Slot) *Slot) error {
	l.mu.Lock()
	held, progress := l.mu.slot, l.mu.progress
	l.mu.Unlock()
	var ended error
	now, err := l.st.update(ctx, held.Name, func(s *Slot) (*Slot, error) {
		if s == nil || s.Holder != held.Holder {
			ended = sqlstate.New(sqlstate.ObjectInUse, "replication slot \"%s\" has been dropped or taken by another session", held.Name)
			return nil, ended
		}
		s.Progress = s.merge(progress)
		return change(s), nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if ended != nil {
		l.mu.ended = ended
	}
	if now != nil {
		// The answers to concurrent writes can arrive in any order.
		now.Progress, now.Lost = now.merge(l.mu.slot.Progress), now.Lost || l.mu.slot.Lost
		now.Journal, now.Temporary = max(now.Journal, l.mu.slot.Journal), now.Temporary && l.mu.slot.Temporary
		l.mu.slot = *now
	}
	return err
}
