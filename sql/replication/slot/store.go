package slot

import (
	"context"
	"encoding/json"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// Max is the maximum number of slots in a cluster (max_replication_slots).
	Max = 100
	// leaseTTL is how long a slot stays active after the last renewal. renewInterval is the time between two renewals.
	leaseTTL, renewInterval = 4 * time.Second, time.Second
	// temporaryGrace is how long a temporary slot outlives its lease. Its session may only be waiting for a new leaseholder.
	temporaryGrace = 15 * time.Second
	// protectInterval is the time between two updates of the protection by a holder.
	protectInterval = time.Minute
	// pollInterval is the time between two attempts to take an active slot.
	pollInterval = 50 * time.Millisecond
)

// History has the changes that slots read.
type History struct {
	changes.History
	// ID distinguishes the history from all others. A planned switch to a standby keeps it. A slot of another history is lost.
	ID func() uint64
}

// Store reads and writes the slots of the cluster. Its changes do not belong to the transaction of a session. It is immutable.
type Store struct {
	DB      catalog.DB
	History History
	// Standby reports whether the cluster is not the primary. Its slots then belong to the other cluster, and List omits them.
	Standby func() bool
	// MaxAge returns how far a slot may fall behind.
	MaxAge func() time.Duration
}

// Create stores a slot with the name, plug-in and database of s at a position. A temporary slot has a lease for the session pid.
// For other slots, the lease is nil.
func (st *Store) Create(ctx context.Context, s Slot, at LSN, pid uint32) (*Lease, error) {
	s.Cluster, s.Created, s.Progress = st.History.ID(), st.DB.Now(), Progress{Confirmed: at, Needed: at}
	if _, err := st.List(ctx); err != nil { // removes abandoned slots
		return nil, err
	}
	if err := st.protect(ctx, &s); err != nil {
		return nil, err
	}
	err := st.DB.Run(ctx, func(ctx context.Context, txn catalog.Txn) error {
		if s.Temporary {
			st.grant(&s, pid)
		}
		return insert(ctx, txn, &s)
	})
	if err != nil && !kv.IsAmbiguous(err) {
		st.unprotect(ctx, &s)
	}
	if err != nil || !s.Temporary {
		return nil, err
	}
	return st.keep(&s), nil
}

func insert(ctx context.Context, txn catalog.Txn, s *Slot) error {
	all, err := LockAll(ctx, txn)
	if err != nil {
		return err
	}
	_, taken, err := txn.Get(ctx, key(s.Name), kv.LockUpdate)
	if err != nil {
		return err
	}
	if taken {
		return sqlstate.New(sqlstate.DuplicateObject, "replication slot \"%s\" already exists", s.Name)
	}
	if len(all) >= Max {
		return sqlstate.New(sqlstate.ConfigurationLimitExceeded, "all replication slots are in use").WithHint("Free one.")
	}
	return put(ctx, txn, s)
}

// LockAll returns all stored slots. No slot can be created until the transaction ends.
func LockAll(ctx context.Context, txn catalog.Txn) ([]*Slot, error) {
	if _, _, err := txn.Get(ctx, key(""), kv.LockUpdate); err != nil {
		return nil, err
	}
	return scan(ctx, txn)
}

func scan(ctx context.Context, txn catalog.Txn) (all []*Slot, err error) {
	err = catalog.ScanAll(ctx, txn, catalog.SystemSpan(catalog.SysSlots), func(_, value []byte) error {
		s, err := decode(value)
		all = append(all, s)
		return err
	})
	return all, err
}

func put(ctx context.Context, txn catalog.Txn, s *Slot) error {
	value, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return txn.Put(ctx, key(s.Name), value)
}

// List returns all slots, ordered by name. It first removes abandoned slots, and marks those that are lost.
func (st *Store) List(ctx context.Context) (list []*Slot, err error) {
	if st.Standby() {
		return nil, nil
	}
	var all []*Slot
	var abandoned []bool
	err = st.DB.Run(ctx, func(ctx context.Context, txn catalog.Txn) (err error) {
		all, err = scan(ctx, txn)
		abandoned = make([]bool, len(all))
		for i := 0; i < len(all) && err == nil; i++ {
			abandoned[i], err = st.abandoned(ctx, txn, all[i])
		}
		return err
	})
	for i := 0; i < len(all) && err == nil; i++ {
		s := all[i]
		if abandoned[i] || !s.Lost && st.expired(s) {
			s, err = st.update(ctx, s.Name, func(s *Slot) (*Slot, error) { return s, nil })
		}
		if s != nil {
			list = append(list, s)
		}
	}
	return list, err
}

// Review applies a change of MaxAge, or the removal of a database, to all slots.
func (st *Store) Review(ctx context.Context) error {
	all, err := st.List(ctx)
	for _, s := range all {
		if err == nil && !s.Lost {
			err = st.protect(ctx, s)
		}
	}
	return err
}

// abandoned reports whether the session of a temporary slot, or the database of a slot, no longer exists.
func (st *Store) abandoned(ctx context.Context, txn catalog.Txn, s *Slot) (bool, error) {
	if s.Temporary && st.DB.Now() > s.HeldUntil.Add(temporaryGrace) {
		return true, nil
	}
	_, exists, err := txn.Get(ctx, catalog.DescriptorKey(s.Database), kv.LockNone)
	return !exists, err
}

// expired reports whether a slot's history is no longer protected.
func (st *Store) expired(s *Slot) bool {
	return s.Cluster != st.History.ID() || st.DB.Now().Sub(s.Needed.Snapshot()) > st.MaxAge()
}

// update replaces a slot by the result of change. nil stands for a slot that does not exist. update returns the new slot.
func (st *Store) update(ctx context.Context, name string, change func(*Slot) (*Slot, error)) (now *Slot, err error) {
	var old *Slot
	err = st.DB.Run(ctx, func(ctx context.Context, txn catalog.Txn) (err error) {
		if old, now, err = st.lock(ctx, txn, name); err != nil {
			return err
		}
		switch now, err = change(now); {
		case err != nil || old == nil:
			return err
		case now == nil:
			return txn.Delete(ctx, key(name))
		}
		now.Lost = now.Lost || st.expired(now)
		if *now == *old {
			return nil
		}
		return put(ctx, txn, now)
	})
	if err != nil {
		return nil, err
	}
	if old != nil && !old.Lost && (now == nil || now.Lost) {
		st.unprotect(ctx, old)
	}
	return now, nil
}

// lock locks the row of a slot. It returns the stored slot, and a copy unless the slot is abandoned.
func (st *Store) lock(ctx context.Context, txn catalog.Txn, name string) (stored, live *Slot, err error) {
	value, ok, err := txn.Get(ctx, key(name), kv.LockUpdate)
	if !ok || err != nil {
		return nil, nil, err
	}
	if stored, err = decode(value); err != nil {
		return nil, nil, err
	}
	if gone, err := st.abandoned(ctx, txn, stored); gone || err != nil {
		return stored, nil, err
	}
	return stored, new(*stored), nil
}

// protect keeps the history of a slot until the slot would be lost. The stored position must not be before that of s.
func (st *Store) protect(ctx context.Context, s *Slot) error {
	from := s.Needed.Snapshot()
	until := from.Time().Add(st.MaxAge())
	if now := st.DB.Now().Time(); s.Temporary && until.After(now) {
		until = now
	}
	// The margin lets a holder move the slot before it updates the protection.
	return liveness.Protect(ctx, st.DB, s.protection(), from, until.Add(3*protectInterval))
}

func (st *Store) unprotect(ctx context.Context, s *Slot) {
	_ = liveness.Unprotect(ctx, st.DB, s.protection()) // if this fails, the protection expires
}

func (st *Store) grant(s *Slot, pid uint32) {
	now := st.DB.Now()
	s.Holder, s.HeldUntil = Holder{pid, now}, now.Add(leaseTTL)
}

// Acquire gives the lease of a slot to the session pid. The caller must release it.
func (st *Store) Acquire(ctx context.Context, name string, pid uint32) (*Lease, error) {
	s, err := st.whenFree(ctx, name, false, func(s *Slot) (*Slot, error) {
		if s.Temporary {
			return nil, errActive(s)
		}
		st.grant(s, pid)
		return s, nil
	})
	if err != nil {
		return nil, err
	}
	return st.keep(s), nil
}

// Drop removes a slot. If it is active, Drop waits or returns an error.
func (st *Store) Drop(ctx context.Context, name string, wait bool) error {
	_, err := st.whenFree(ctx, name, wait, func(*Slot) (*Slot, error) { return nil, nil })
	return err
}

// CountActive returns the number of active slots of a database. Like whenFree, it waits until a holder renews its lease. So the
// result is 0 if all holders are dead or are about to release their slots.
func (st *Store) CountActive(ctx context.Context, database catalog.ID) (int, error) {
	heldUntil := map[string]hlc.Timestamp{}
	for {
		all, err := st.List(ctx)
		if err != nil {
			return 0, err
		}
		active, renewed := 0, false
		for _, s := range all {
			if s.Database == database && s.Active(st.DB.Now()) {
				before, seen := heldUntil[s.Name]
				active, renewed = active+1, renewed || seen && before != s.HeldUntil
				heldUntil[s.Name] = s.HeldUntil
			}
		}
		if active == 0 || renewed {
			return active, nil
		}
		if err := kv.Sleep(ctx, pollInterval); err != nil {
			return 0, err
		}
	}
}

// whenFree is update for a slot that is not active. Without wait, it fails as soon as the holder renews its lease. So it
// succeeds if the holder is dead or is about to release the slot.
func (st *Store) whenFree(ctx context.Context, name string, wait bool, change func(*Slot) (*Slot, error)) (*Slot, error) {
	var first *Slot
	for {
		var busy *Slot
		s, err := st.update(ctx, name, func(s *Slot) (*Slot, error) {
			busy = nil
			switch {
			case s == nil:
				return nil, errUndefined(name)
			case s.Active(st.DB.Now()):
				busy = s
				return s, nil
			}
			return change(s)
		})
		switch {
		case err != nil || busy == nil:
			return s, err
		case first == nil:
			first = busy
		case !wait && busy.HeldUntil != first.HeldUntil:
			return nil, errActive(busy)
		}
		if err := kv.Sleep(ctx, pollInterval); err != nil {
			return nil, err
		}
	}
}
