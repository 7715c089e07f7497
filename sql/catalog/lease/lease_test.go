package lease

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The tests run the Sources of several nodes over one store in memory. They control the clock and the steps of the background
// work.

// newStore returns the key space of all nodes.
func newStore() *catalogtest.Store { return catalogtest.New(hlc.FromMicros(1e12)) }

// exactClock is Config.Latest for a clock without uncertainty.
func exactClock(now hlc.Timestamp) hlc.Timestamp { return now }

// promises is the support of one other store for a node's store. The test starts and ends it.
type promises struct {
	mu    sync.Mutex
	epoch uint64
	until hlc.Timestamp // end of the support at epoch
	over  uint64        // the last epoch for which the store has withdrawn its support
}

func (p *promises) Guarantee() Guarantee {
	p.mu.Lock()
	defer p.mu.Unlock()
	epoch := p.epoch
	if epoch == 0 {
		return Guarantee{Awaited: p.until != 0}
	}
	return Guarantee{Quorum: 1, Witnesses: []Witness{{9, epoch}}, Until: func() hlc.Timestamp {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.epoch != epoch {
			return 0
		}
		return p.until
	}}
}

func (p *promises) Withdrawn(_ context.Context, _ keys.NodeID, quorum int, w []Witness) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return quorum == 1 && len(w) == 1 && w[0].Epoch <= p.over
}

func (p *promises) promise(epoch uint64, until hlc.Timestamp) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.epoch, p.until = epoch, until
}

type noVirtual struct{}

func (noVirtual) Relation(catalog.ID, string) (*catalog.Virtual, bool) { return nil, false }
func (noVirtual) RelationByID(catalog.ID) (*catalog.Virtual, bool)     { return nil, false }
func (noVirtual) All(func(*catalog.Virtual) bool)                      {}

// node is a Source whose background work the test runs step by step.
type node struct {
	*Source
	alone    bool
	acquired int
}

func open(t *testing.T, s *catalogtest.Store, id keys.NodeID, alone bool) *node {
	return openSupported(t, s, id, alone, nil)
}

func openSupported(t *testing.T, s *catalogtest.Store, id keys.NodeID, alone bool, w Witnesses) *node {
	n := &node{alone: alone}
	var err error
	n.Source, err = Open(t.Context(), Config{
		DB: s, Node: id, Alone: func() bool { return n.alone }, Latest: exactClock, Virtual: noVirtual{}, PollInterval: time.Hour,
		Acquired: func(context.Context, *Source) error { n.acquired++; return nil }, Witnesses: w,
	})
	require.NoError(t, err)
	t.Cleanup(n.Close)
	return n
}

// addSchema commits a new schema on a node and publishes it there.
func (n *node) addSchema(t *testing.T, name string) catalog.ID {
	t.Helper()
	var coll *catalog.Collection
	var id catalog.ID
	defer n.Committing()()
	require.NoError(t, n.cfg.DB.Run(t.Context(), func(ctx context.Context, txn catalog.Txn) (err error) {
		coll = catalog.NewCollection(n, n.cfg.DB, txn)
		if id, err = coll.AllocateIDs(ctx, 1); err != nil {
			return err
		}
		return coll.Put(ctx, &catalog.Schema{ID: id, Name: name, Database: catalog.DatabaseDefault})
	}))
	require.NoError(t, n.Publish(t.Context(), coll.Changes()))
	require.NoError(t, n.Announce(t.Context()))
	return id
}

func holders(t *testing.T, n *node) []keys.NodeID {
	t.Helper()
	list, err := n.Holders(t.Context())
	require.NoError(t, err)
	var ids []keys.NodeID
	for _, h := range list {
		ids = append(ids, h.Node)
	}
	return ids
}

func ended(t *testing.T, n *node, id keys.NodeID) bool {
	t.Helper()
	is, err := n.Ended(t.Context(), id)
	require.NoError(t, err)
	return is
}

// TestAlone checks that a single node has no lease until another node joins.
func TestAlone(t *testing.T) {
	s := newStore()
	n := open(t, s, 1, true)
	require.Empty(t, holders(t, n))
	s.Advance(time.Hour)
	require.NoError(t, n.Check())
	require.NoError(t, n.AwaitAdopted(t.Context(), s.Now()))

	n.alone = false
	require.Equal(t, []keys.NodeID{1}, holders(t, n), "whoever asks who has a lease has one")
	require.False(t, ended(t, n, 1))

	// The node is alone again. Its row must be deleted, or others would consider its lease expired.
	n.alone = true
	require.NoError(t, n.step(t.Context()))
	s.Advance(time.Hour)
	require.NoError(t, n.Check())
	require.False(t, ended(t, n, 1))
}

// TestAdoption checks that AwaitAdopted waits until the other nodes have a change.
func TestAdoption(t *testing.T) {
	s := newStore()
	a, b := open(t, s, 1, false), open(t, s, 2, false)
	require.Equal(t, []keys.NodeID{1, 2}, holders(t, a))
	generation := b.Generation()
	id := a.addSchema(t, "x")
	require.NotNil(t, a.Snapshot().ByID(id))
	require.Nil(t, b.Snapshot().ByID(id))

	ts := s.Now()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, a.AwaitAdopted(ended, ts), context.Canceled, "it is awaited")
	require.NoError(t, b.step(t.Context()))
	require.NotNil(t, b.Snapshot().ByID(id))
	require.Greater(t, b.Generation(), generation)
	require.NoError(t, a.AwaitAdopted(t.Context(), ts))

	// The counter has not changed, so nothing is read and the generation stays the same.
	generation = b.Generation()
	require.NoError(t, b.step(t.Context()))
	require.Equal(t, generation, b.Generation())
}

// TestExpiry checks that a node that cannot renew its lease may not commit, that others stop waiting for it, and that it acquires
// a new lease when it comes back.
func TestExpiry(t *testing.T) {
	s := newStore()
	a, b := open(t, s, 1, false), open(t, s, 2, false)
	epoch, acquired := b.Epoch(), b.acquired
	require.NoError(t, b.Check())

	s.Advance(b.cfg.Duration - margin/2)
	require.Equal(t, sqlstate.CannotConnectNow, sqlstate.CodeOf(b.Check()), "it stops before others may stop waiting")
	require.Contains(t, holders(t, a), keys.NodeID(2))
	require.False(t, ended(t, a, 2))
	s.Advance(2 * margin)
	require.NotContains(t, holders(t, a), keys.NodeID(2))
	require.True(t, ended(t, a, 2))

	// Another node makes a change. This node sees it before it continues.
	require.NoError(t, a.step(t.Context()))
	id := a.addSchema(t, "x")
	require.NoError(t, b.step(t.Context()))
	require.NotNil(t, b.Snapshot().ByID(id))
	require.NoError(t, b.Check())
	require.Equal(t, epoch+1, b.Epoch())
	require.Equal(t, acquired+1, b.acquired)

	// A renewal in time does not start a new epoch.
	s.Advance(b.cfg.Duration / 2)
	require.NoError(t, b.step(t.Context()))
	require.Equal(t, epoch+1, b.Epoch())
}

// TestAwait checks that Await waits until an expired lease is renewed, that the renewal begins at once, and that Await returns
// the end of the lease.
func TestAwait(t *testing.T) {
	s := newStore()
	b := open(t, s, 2, false)
	for range 2 {
		until, err := b.Await(t.Context())
		require.NoError(t, err)
		require.Greater(t, until, s.Now().Add(b.cfg.Duration-margin-time.Millisecond))
		s.Advance(time.Minute)
		require.Error(t, b.Check())
	}

	s.Refuse(func(kv.OpKind) error { return errors.New("the range is away") })
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := b.Await(ended)
	require.ErrorIs(t, err, context.Canceled)
}

// TestWithdrawal checks that a lease ends when its witnesses have withdrawn their support, and that the node notices this when it
// comes back. A short interruption of the support has no other effect.
func TestWithdrawal(t *testing.T) {
	s, p := newStore(), &promises{}
	p.promise(1, s.Now().Add(time.Second))
	a, b := openSupported(t, s, 1, false, p), openSupported(t, s, 2, false, p)
	require.NoError(t, b.Check())
	until, err := b.Await(t.Context())
	require.NoError(t, err)
	require.Equal(t, p.until, until, "no commit after what has been promised")
	epoch := b.Epoch()

	// The support expires and is given again. Nobody has ended the lease in the meantime.
	s.Advance(2 * time.Second)
	require.Error(t, b.Check())
	require.False(t, ended(t, a, 2), "the store has not withdrawn yet")
	p.promise(2, s.Now().Add(time.Second))
	_, err = b.Await(t.Context())
	require.NoError(t, err)
	require.Equal(t, epoch, b.Epoch())

	// The store withdraws its support, and another node proceeds.
	s.Advance(2 * time.Second)
	p.mu.Lock()
	p.over = 2
	p.mu.Unlock()
	require.True(t, ended(t, a, 2))
	require.Equal(t, []keys.NodeID{1}, holders(t, a))
	id := a.addSchema(t, "x")
	require.Error(t, b.Check())

	p.promise(3, s.Now().Add(time.Second))
	require.Error(t, b.Check(), "the lease rested on earlier promises")
	_, err = b.Await(t.Context())
	require.NoError(t, err)
	require.Equal(t, epoch+1, b.Epoch())
	require.NotNil(t, b.Snapshot().ByID(id))
	require.False(t, ended(t, a, 2))
}

// TestLaggingHolder checks that a node stops using its lease when another clock may have passed the end, although its own has not.
func TestLaggingHolder(t *testing.T) {
	s, p := newStore(), &promises{}
	p.promise(1, s.Now().Add(time.Second))
	b := openSupported(t, s, 2, false, p)
	b.cfg.Latest = func(now hlc.Timestamp) hlc.Timestamp { return now.Add(75 * time.Millisecond) }
	s.Advance(900 * time.Millisecond)
	require.NoError(t, b.Check())
	s.Advance(50 * time.Millisecond)
	require.Error(t, b.Check())

	p.promise(1, s.Now().Add(time.Second))
	require.NoError(t, b.Check())
	b.cfg.Latest = func(hlc.Timestamp) hlc.Timestamp { return hlc.Max }
	require.Error(t, b.Check(), "the node does not know the time")
}

// TestRow checks that the row of a lease is decoded as it was encoded.
func TestRow(t *testing.T) {
	for _, r := range []row{{}, {asOf: 1, expires: 2}, {asOf: 3, expires: 4, quorum: 1, witnesses: []Witness{{5, 6}, {7, 1 << 40}}}} {
		got, ok := decodeRow(r.encode())
		require.True(t, ok)
		require.Equal(t, r, got)
	}
	_, ok := decodeRow(make([]byte, 20))
	require.False(t, ok)
}

// TestClose checks that a node that stops shortens its lease, but leaves the margin for commits in progress.
func TestClose(t *testing.T) {
	s := newStore()
	a, b := open(t, s, 1, false), open(t, s, 2, false)
	b.Close()
	require.Error(t, b.Check())
	require.False(t, ended(t, a, 2))
	s.Advance(2*margin + time.Millisecond)
	require.True(t, ended(t, a, 2))
	require.Equal(t, []keys.NodeID{1}, holders(t, a))
}

// TestIdleRenewal checks that a lease with witnesses is written only if it gets short, or if the snapshot or the support has changed.
func TestIdleRenewal(t *testing.T) {
	s, p := newStore(), &promises{}
	p.promise(1, s.Now().Add(time.Hour))
	a, b := open(t, s, 1, false), openSupported(t, s, 2, false, p)
	writes := func() bool {
		before := string(b.written)
		s.Advance(time.Second)
		require.NoError(t, b.step(t.Context()))
		require.GreaterOrEqual(t, b.term.Load().expires, s.Now().Add(b.cfg.Duration-time.Millisecond))
		return string(b.written) != before
	}
	require.True(t, writes(), "the first step reads the catalog again")
	require.Equal(t, []bool{false, false, true}, []bool{writes(), writes(), writes()})
	a.addSchema(t, "x")
	require.True(t, writes())
	p.promise(2, s.Now().Add(time.Hour))
	require.True(t, writes())
}

// step does one round of both background goroutines.
func (s *Source) step(ctx context.Context) error {
	if !s.cfg.Alone() {
		if err := s.follow(ctx, fullInterval); err != nil {
			return err
		}
	}
	return s.renew(ctx)
}

// deafDB executes requests, but loses their answers once deaf is set.
type deafDB struct {
	catalog.DB
	deaf atomic.Bool
}

func (d *deafDB) Send(ctx context.Context, b *kv.Batch) error {
	err := d.DB.Send(ctx, b)
	if d.deaf.Load() {
		return errors.New("no answer")
	}
	return err
}

// TestDeafNode checks that the lease of a node that can send, but not receive, ends with its support.
func TestDeafNode(t *testing.T) {
	s, p := newStore(), &promises{}
	p.promise(1, s.Now().Add(time.Second))
	db := &deafDB{DB: s}
	a := openSupported(t, s, 1, false, p)
	b, err := Open(t.Context(), Config{
		DB: db, Node: 2, Alone: func() bool { return false }, Latest: exactClock, Virtual: noVirtual{}, PollInterval: time.Hour, Witnesses: p,
	})
	require.NoError(t, err)
	defer b.Close()

	db.deaf.Store(true)
	s.Advance(2 * time.Second)
	p.promise(0, p.until)
	require.Error(t, b.renew(t.Context()))
	p.mu.Lock()
	p.over = 1
	p.mu.Unlock()
	require.True(t, ended(t, a, 2))
}

// lateDB lets the first request for the lease of node 1 time out.
type lateDB struct {
	catalog.DB
	failed atomic.Bool
}

func (d *lateDB) Send(ctx context.Context, b *kv.Batch) error {
	if string(b.Ops[0].Key) == string(leaseKey(1)) && !d.failed.Swap(true) {
		return context.DeadlineExceeded
	}
	return d.DB.Send(ctx, b)
}

func TestOpenAfterTimeout(t *testing.T) {
	s, err := Open(t.Context(), Config{DB: &lateDB{DB: newStore()}, Node: 1, Alone: func() bool { return false }, Latest: exactClock, Virtual: noVirtual{}, PollInterval: time.Hour})
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Check())
}

// lossyDB loses the answer to the next successful write of a lease, once lose is set.
type lossyDB struct {
	*catalogtest.Store
	lose atomic.Bool
}

func (d *lossyDB) Send(ctx context.Context, b *kv.Batch) error {
	err := d.Store.Send(ctx, b)
	if err == nil && b.Ops[0].Kind == kv.OpCompareAndPut && d.lose.Swap(false) {
		return &kv.AmbiguousError{Cause: context.DeadlineExceeded}
	}
	return err
}

// TestEndedLeaseAndLostAnswer lets a node learn that others have ended its lease, in a renewal that then fails. The next renewal must still
// read the changes that have not waited for the node.
func TestEndedLeaseAndLostAnswer(t *testing.T) {
	s, p := newStore(), &promises{}
	p.promise(1, s.Now().Add(time.Second))
	a, db := openSupported(t, s, 1, false, p), &lossyDB{Store: s}
	cfg := a.cfg
	cfg.DB, cfg.Node = db, 2
	b, err := Open(t.Context(), cfg)
	require.NoError(t, err)
	defer b.Close()

	s.Advance(2 * time.Second)
	p.mu.Lock()
	p.over = 1
	p.mu.Unlock()
	require.True(t, ended(t, a, 2))
	id := a.addSchema(t, "x")

	p.promise(2, s.Now().Add(time.Second))
	db.lose.Store(true)
	require.Error(t, b.renew(t.Context()))
	require.NoError(t, b.renew(t.Context()))
	require.NotNil(t, b.Snapshot().ByID(id))
}
