package advisory

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// leaseholder is a kv.Sender with locks and counters. A request for a lock fails instead of waiting.
type leaseholder struct {
	mu       sync.Mutex
	locks    map[heldKey]kv.LockStrength
	counters map[string]int64
	// While delaysUnlocks is true, requests that release locks fail, and are kept in delayed.
	delaysUnlocks bool
	delayed       []*kv.Batch
}

func newLeaseholder() *leaseholder {
	return &leaseholder{locks: map[heldKey]kv.LockStrength{}, counters: map[string]int64{}}
}

type heldKey struct {
	key string
	txn kv.TxnID
}

func (l *leaseholder) Send(_ context.Context, b *kv.Batch) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.delaysUnlocks && b.Ops[0].Kind == kv.OpUnlock {
		l.delayed = append(l.delayed, &kv.Batch{Txn: new(*b.Txn), Ops: b.Ops})
		return new(kv.UnavailableError)
	}
	for i := range b.Ops {
		o := &b.Ops[i]
		key := string(o.Key)
		count, counted := l.counters[key]
		switch o.Kind {
		case kv.OpGet:
			for h, strength := range l.locks {
				if h.key == key && h.txn != b.Txn.ID && max(strength, o.Lock) == kv.LockUpdate {
					return new(kv.LockNotAvailableError)
				}
			}
			l.locks[heldKey{key, b.Txn.ID}] = o.Lock
			o.Found, o.Value = counted, strconv.AppendInt(nil, count, 10)
		case kv.OpUnlock:
			for h := range l.locks {
				if h.txn == b.Txn.ID && (h.key == key || o.Span().Contains(keys.Key(h.key))) {
					delete(l.locks, h)
				}
			}
		case kv.OpVerifyLock:
			o.TS = hlc.Max
		case kv.OpScan:
			if counted {
				o.Rows.Append(o.Key, nil, 1)
			}
		case kv.OpIncrement:
			l.counters[key], o.Result = count+o.Delta, count+o.Delta
		default:
			return fmt.Errorf("unexpected operation %v", o.Kind)
		}
	}
	return nil
}

// withTwoSessions calls f in virtual time, with the locks of two sessions.
func withTwoSessions(t *testing.T, f func(t *testing.T, a, b *Locks)) {
	newLeaseholder().withTwoSessions(t, f)
}

func (l *leaseholder) withTwoSessions(t *testing.T, f func(t *testing.T, a, b *Locks)) {
	synctest.Test(t, func(t *testing.T) {
		source, err := lease.Open(t.Context(), lease.Config{
			DB: catalogtest.New(hlc.FromTime(time.Now())), Node: 1, Virtual: system.NewSchemas(), Alone: func() bool { return true },
		})
		require.NoError(t, err)
		defer source.Close()
		db := txn.NewDB(txn.Config{
			Sender: l, Clock: hlc.NewClock(hlc.WallSource, 0), Node: 1, Logger: slog.New(slog.DiscardHandler),
		})
		defer db.Close()
		node := &session.Node{ID: 1, DB: db, Catalog: source, Memory: memory.NewPool(64 << 20), Temp: run.NewTempSpace("", 1<<40, 1<<20)}
		var both [2]*Locks
		for i := range both {
			state, err := session.New(t.Context(), node, session.Args{User: "root", Database: "defaultdb"}, session.Client{})
			require.NoError(t, err)
			both[i] = New(state)
			defer both[i].UnlockAll()
		}
		f(t, both[0], both[1])
	})
}

var one, two = lockID{space: 1, value: 1}, lockID{space: 1, value: 2}

// try asks for a lock after all earlier releases have arrived.
func try(t *testing.T, ls *Locks, key lockID, mode int, forTxn bool) bool {
	synctest.Wait()
	locked, err := ls.lock(t.Context(), key, mode, forTxn, tries)
	require.NoError(t, err)
	return locked
}

// TestAcquisitionsAreCounted checks that a lock lasts until its last acquisition is released.
func TestAcquisitionsAreCounted(t *testing.T) {
	withTwoSessions(t, func(t *testing.T, a, b *Locks) {
		require.True(t, try(t, a, one, exclusive, forSession))
		require.True(t, try(t, a, one, exclusive, forTxn))
		require.True(t, a.HeldTwice())
		require.True(t, a.unlock(one, exclusive))
		require.False(t, try(t, b, one, shared, forSession))
		a.ReleaseTxn(0)
		require.False(t, a.Any())
		require.True(t, try(t, b, one, shared, forSession))
		require.True(t, try(t, a, one, shared, forSession))
		require.False(t, try(t, a, one, exclusive, forSession))
	})
}

// TestFailedRelease lets a release fail, also in the background. The session must repeat it, and its late copies must not release a new lock.
func TestFailedRelease(t *testing.T) {
	three := lockID{space: 1, value: 3}
	for name, then := range map[string]func(t *testing.T, l *leaseholder, a, b *Locks){
		"idle": func(t *testing.T, _ *leaseholder, a, b *Locks) {
			a.idle.due.Store(true)
			a.CheckIdle()
			require.True(t, try(t, b, one, exclusive, forSession))
		},
		"locked again": func(t *testing.T, l *leaseholder, a, b *Locks) {
			require.True(t, try(t, a, three, exclusive, forSession)) // a second holder comes and goes
			require.True(t, a.unlock(three, exclusive))
			require.True(t, try(t, a, one, exclusive, forSession))
			for _, late := range l.delayed {
				require.NoError(t, l.Send(t.Context(), late))
			}
			require.False(t, try(t, b, one, exclusive, forSession))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeaseholder()
			l.withTwoSessions(t, func(t *testing.T, a, b *Locks) {
				require.True(t, try(t, a, one, exclusive, forSession))
				require.True(t, try(t, a, two, exclusive, forSession))
				l.delaysUnlocks = true
				require.True(t, a.unlock(one, exclusive))
				synctest.Wait()
				l.delaysUnlocks = false
				then(t, l, a, b)
			})
		})
	}
}

// TestUndo checks that a statement which starts over loses only its own locks, and cannot start over after a release.
func TestUndo(t *testing.T) {
	withTwoSessions(t, func(t *testing.T, a, b *Locks) {
		require.True(t, try(t, a, one, exclusive, forSession))
		mark := a.Mark()
		require.True(t, try(t, a, two, exclusive, forSession))
		require.True(t, a.Undo(mark))
		require.False(t, try(t, b, one, exclusive, forSession))
		require.True(t, try(t, b, two, exclusive, forSession))
		_, err := Functions["pg_advisory_unlock_all() volatile returns void"](a, nil, nil)
		require.NoError(t, err)
		require.False(t, a.Undo(mark))
	})
}

// TestFence checks that a token becomes stale with the next grant, even if the new holder asks for no token.
func TestFence(t *testing.T) {
	withTwoSessions(t, func(t *testing.T, a, b *Locks) {
		require.True(t, try(t, a, one, exclusive, forSession))
		token, err := a.token(t.Context(), one)
		require.NoError(t, err)
		a.state.Vars.Fence = settings.Fence{Set: true, Keys: one.space, Key: one.value, Token: token}
		check := func() error {
			writer := a.state.Node.DB.Begin(txn.Options{Isolation: kv.ReadCommitted})
			defer writer.Close()
			defer writer.Rollback(t.Context())
			a.state.Txn.KV = writer
			defer func() { a.state.Txn.KV = nil }()
			require.NoError(t, writer.Put(t.Context(), keys.TableMin, []byte("row")))
			return a.CheckFence()
		}
		require.NoError(t, check())
		a.UnlockAll()
		require.True(t, try(t, b, one, exclusive, forSession))
		require.Equal(t, sqlstate.ObjectNotInPrereqState, sqlstate.CodeOf(check()))
	})
}
