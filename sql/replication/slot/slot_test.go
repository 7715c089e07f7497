package slot

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// These tests run in virtual time. Package server tests slots with their streams and their protection.

// testDB is a store with the clock of the test. It ignores protections.
type testDB struct{ catalog.DB }

func (testDB) Now() hlc.Timestamp                    { return hlc.FromTime(time.Now()) }
func (testDB) Send(context.Context, *kv.Batch) error { return nil }

const database = catalog.DatabaseDefault

func newStore(t *testing.T) *Store {
	st := &Store{DB: testDB{catalogtest.New(1)}, MaxAge: func() time.Duration { return time.Hour }}
	st.History.ID, st.Standby = func() uint64 { return 1 }, func() bool { return false }
	require.NoError(t, st.DB.Run(t.Context(), func(ctx context.Context, txn catalog.Txn) error {
		return txn.Put(ctx, catalog.DescriptorKey(database), []byte{1})
	}))
	return st
}

func (st *Store) create(t *testing.T, name string, temporary bool) (*Lease, error) {
	return st.Create(t.Context(), Slot{Name: name, Database: database, Temporary: temporary}, After(st.DB.Now()), 1)
}

// die ends the renewals of a lease, as the death of its node does.
func (l *Lease) die() {
	l.stop()
	<-l.stopped
}

func TestOneHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, st := t.Context(), newStore(t)
		_, err := st.create(t, "s", false)
		require.NoError(t, err)
		first, err := st.Acquire(ctx, "s", 1)
		require.NoError(t, err)
		at := first.Slot().Confirmed + 10
		first.Advance(Progress{Confirmed: at})
		_, err = st.Acquire(ctx, "s", 2)
		require.Equal(t, sqlstate.ObjectInUse, sqlstate.CodeOf(err))

		first.die()
		died := time.Now()
		second, err := st.Acquire(ctx, "s", 2)
		require.NoError(t, err)
		require.LessOrEqual(t, time.Since(died), leaseTTL+pollInterval)
		first.Advance(Progress{Confirmed: at + 10})
		require.Error(t, first.Save(ctx))
		require.Error(t, first.Check(ctx))
		require.NoError(t, second.Release(ctx))
		require.Equal(t, at, second.Slot().Confirmed)
	})
}

// TestHolderStopsEarly checks that the holder stops before another clock can have reached the end of its lease.
func TestHolderStopsEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, err := newStore(t).create(t, "s", true)
		require.NoError(t, err)
		l.die()
		require.NoError(t, l.Check(t.Context()))
		time.Sleep(leaseTTL - hlc.MaxWidth)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, l.Check(ctx), context.DeadlineExceeded)
	})
}

func TestAbandonedAndLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := newStore(t)
		states := func() (s string) {
			list, err := st.List(t.Context())
			require.NoError(t, err)
			for _, slot := range list {
				s += fmt.Sprintf("%s lost=%t;", slot.Name, slot.Lost)
			}
			return s
		}
		_, err := st.create(t, "durable", false)
		require.NoError(t, err)
		l, err := st.create(t, "temporary", true)
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Equal(t, "durable lost=false;temporary lost=false;", states())
		l.die()
		time.Sleep(time.Minute)
		require.Equal(t, "durable lost=false;", states())
		st.History.ID = func() uint64 { return 2 } // as after a restore
		require.Equal(t, "durable lost=true;", states())
	})
}

func TestLimits(t *testing.T) {
	v, _ := settings.Lookup("max_replication_slots")
	require.Equal(t, fmt.Sprint(Max), v.Boot)
	st := newStore(t)
	for i := range Max {
		_, err := st.create(t, fmt.Sprint(i), false)
		require.NoError(t, err)
	}
	_, err := st.create(t, "more", false)
	require.Equal(t, sqlstate.ConfigurationLimitExceeded, sqlstate.CodeOf(err))
}

// TestSelection checks that only a consumer with the same tables skips the history without changes.
func TestSelection(t *testing.T) {
	p := Progress{Confirmed: 10, Needed: 10}.merge(Progress{Needed: 100, Selection: "a"}).merge(Progress{Confirmed: 20, Needed: 50, Selection: "b"})
	require.Equal(t, []LSN{100, 20}, []LSN{p.Start("a"), p.Start("b")})
	require.Equal(t, LSN(200), p.merge(Progress{Confirmed: 200}).Start("a"))
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"name":"s","confirmed":1,"needed":2}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		if s, err := decode(value); err == nil {
			require.NotZero(t, s.Start(""))
		}
	})
}
