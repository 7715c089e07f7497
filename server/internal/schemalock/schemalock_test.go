package schemalock

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// network connects managers that share a catalog.
type network struct {
	db    *catalogtest.Store
	nodes sync.Map // of *Manager by keys.NodeID
	down  atomic.Bool
}

type noDeadlocks struct{}

func (noDeadlocks) Await(ctx context.Context, _ catalog.Waiter, _ catalog.ID, _ func() []kv.TxnMeta, wait func(context.Context) error) error {
	return wait(ctx)
}

func (noDeadlocks) Users(catalog.Users) []kv.TxnMeta { return nil }

func (w *network) call(ctx context.Context, to keys.NodeID, name string, payload []byte) ([]byte, error) {
	m, ok := w.nodes.Load(to)
	if !ok || w.down.Load() {
		return nil, errors.New("unreachable")
	}
	return m.(*Manager).Handle(ctx, name, payload)
}

func (w *network) start(t *testing.T, id keys.NodeID) *Manager {
	var wg sync.WaitGroup
	m := New(t.Context(), Config{
		Node: id, Clock: hlc.NewClock(hlc.WallSource, 0), DB: w.db, Logger: slog.New(slog.DiscardHandler), Call: w.call, Waits: noDeadlocks{},
		Spawn:   func(f func(context.Context)) { wg.Go(func() { f(t.Context()) }) },
		AddLive: func(list []keys.NodeID) []keys.NodeID { return list },
		Silent:  func(keys.NodeID) bool { return false },
	})
	w.nodes.Store(id, m)
	src, err := lease.Open(t.Context(), lease.Config{DB: w.db, Node: id, Virtual: system.NewSchemas(), Alone: func() bool { return false }, Latest: func(now hlc.Timestamp) hlc.Timestamp { return now }, Acquired: m.Acquired})
	require.NoError(t, err)
	t.Cleanup(func() { wg.Wait(); src.Close() })
	m.SetCatalog(src)
	m.Serve()
	return m
}

// withTwoNodes calls f in virtual time, with the owner of a lock and another node.
func withTwoNodes(t *testing.T, f func(t *testing.T, w *network, owner, other *Manager)) {
	synctest.Test(t, func(t *testing.T) {
		w := &network{db: catalogtest.New(hlc.FromTime(time.Now()))}
		f(t, w, w.start(t, 1), w.start(t, 2))
	})
}

var request = change.SchemaLockRequest{Table: catalog.FirstUserID}

func kept(m *Manager) int {
	_, n := m.Count()
	return n
}

// TestLaterNode checks that a node that starts during a schema change gets the lock, and learns of its end.
func TestLaterNode(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *network, owner, other *Manager) {
		lift, err := owner.SchemaLock(t.Context(), request)
		require.NoError(t, err)
		later := w.start(t, 3)
		require.Equal(t, []int{1, 1}, []int{kept(other), kept(later)})
		lift(t.Context())
		require.Zero(t, kept(other))
		time.Sleep(checkInterval + time.Millisecond)
		require.Zero(t, kept(later))
	})
}

// TestLostRelease checks that a node keeps a lock while it cannot reach the owner, and releases it afterwards.
func TestLostRelease(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *network, owner, other *Manager) {
		lift, err := owner.SchemaLock(t.Context(), request)
		require.NoError(t, err)
		w.down.Store(true)
		lift(t.Context())
		time.Sleep(checkInterval + time.Millisecond)
		require.Equal(t, 1, kept(other))
		w.down.Store(false)
		time.Sleep(checkInterval)
		require.Zero(t, kept(other))
	})
}

// TestUnreachableUser checks that no lock is granted while a node with a catalog lease does not answer.
func TestUnreachableUser(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *network, owner, _ *Manager) {
		w.down.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		lift, err := owner.SchemaLock(ctx, request)
		require.Equal(t, sqlstate.CannotConnectNow, sqlstate.CodeOf(err))
		lift(t.Context())
		owned, _ := owner.Count()
		require.Zero(t, owned)
	})
}

// TestStopDuringAcquisition stops a starting node while another one does not answer. The error must show that the node was stopped.
func TestStopDuringAcquisition(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *network, m, _ *Manager) {
		w.down.Store(true)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		require.ErrorIs(t, m.Acquired(ctx, m.catalog), context.Canceled)
	})
}

// lateContext ends some time after its deadline, like a context whose timer has not run yet.
type lateContext struct {
	context.Context
	deadline time.Time
}

func (c lateContext) Deadline() (time.Time, bool) { return c.deadline, true }

// TestDeadlineIsNoFailure checks that a call which ends with the lock timeout does not count as a failure of the other node.
func TestDeadlineIsNoFailure(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *network, owner, _ *Manager) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		w.down.Store(true)
		_, err := owner.SchemaLock(lateContext{ctx, time.Now()}, change.SchemaLockRequest{Table: catalog.FirstUserID})
		require.Equal(t, catalog.LockTimeout(request.Table), err)
	})
}
