package participant

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup"
)

func TestSplit(t *testing.T) {
	c := newCluster(t)
	c.put("a", "1", "z", "2")
	left := c.ranges[0]
	all := left.Stats()
	// A lock on a key of the right range moves there. A request that waits for it gets an error and must ask the right range.
	holder := c.begin(kv.Serializable)
	_, lz, err := c.lock(bg, holder, "z", kv.LockUpdate)
	require.NoError(t, err)
	waiter := make(chan error, 1)
	go func() {
		_, _, err := c.lock(bg, c.begin(kv.ReadCommitted), "z", kv.LockShare)
		waiter <- err
	}()
	waitFor(t, func() bool { return len(left.p.locks.Waits()) == 1 })
	old := c.begin(kv.ReadCommitted)
	reader := c.begin(kv.Serializable)
	_, err = c.get(bg, reader, "y")
	require.NoError(t, err)

	l, r, err := left.Split(bg, key("m"), 9, 1)
	require.NoError(t, err)
	require.Equal(t, key("m"), l.End)
	require.Equal(t, keys.RangeID(9), r.RangeID)
	require.Equal(t, uint64(2), r.Generation)
	var mismatch *kv.RangeMismatchError
	require.ErrorAs(t, <-waiter, &mismatch)
	require.Len(t, c.ranges, 2)
	right := c.ranges[1]
	require.Equal(t, 1, right.p.locks.Len())
	sum := left.Stats()
	sum.Add(right.Stats())
	require.Equal(t, all, sum)
	require.EqualValues(t, 1, right.Stats().Versions)

	// The left range answers only for its own keys.
	b := kv.Batch{Txn: c.begin(kv.Serializable), Ops: []kv.Op{{Kind: kv.OpGet, Key: key("z")}}}
	require.ErrorAs(t, left.Send(bg, &b), &mismatch)
	require.Equal(t, "2", c.mustGet("z"))
	// I8 also applies after a split: the right range does not accept writes below reads of the left one.
	require.NoError(t, c.commit(bg, old, reads(), "y", "3"))
	require.Greater(t, old.WriteTS, reader.ReadTS)
	end := reads(point("z"))
	end.Locks = []kv.LockedKey{lz}
	require.NoError(t, c.commit(bg, holder, end, "z", "4"))
	require.Zero(t, right.p.locks.Len())

	_, _, err = left.Split(bg, key("c"), 10, 1)
	require.ErrorAs(t, err, &mismatch, "stale generation")

	// Both ranges can be opened again from the engine.
	seen := map[keys.RangeID]string{}
	require.NoError(t, replica.List(c.engine, func(s replica.Summary) error {
		seen[s.Desc.RangeID] = s.Desc.String()
		return nil
	}))
	require.Equal(t, map[keys.RangeID]string{2: l.String(), 9: r.String()}, seen)
}

func TestFreezeAndMerge(t *testing.T) {
	c := newCluster(t, "m")
	c.put("a", "1")
	c.put("z", "2")
	left, right := c.ranges[0], c.ranges[1]
	reader, old := c.begin(kv.Serializable), c.begin(kv.ReadCommitted)
	reader.ReadTS = c.clock.Now()
	_, err := c.get(bg, reader, "y")
	require.NoError(t, err)
	holder := c.begin(kv.ReadCommitted)
	_, _, err = c.lock(bg, holder, "z", kv.LockShare)
	require.NoError(t, err)
	_, err = right.Freeze(bg)
	require.NoError(t, err)
	require.True(t, right.Frozen())
	var unavailable *kv.UnavailableError
	_, err = c.get(bg, c.begin(kv.Serializable), "z")
	require.ErrorAs(t, err, &unavailable)
	require.NoError(t, right.Unfreeze(bg))
	require.Equal(t, "2", c.mustGet("z"))
	frozen, err := right.Freeze(bg)
	require.NoError(t, err)
	sum := left.Stats()
	sum.Add(frozen.Stats)
	d, err := left.Merge(bg, left.Lease().Term, right.Desc(), frozen)
	require.NoError(t, err)
	require.Equal(t, keys.KeyMax, d.End)
	require.Equal(t, sum, left.Stats())
	require.True(t, left.p.locks.Check(key("z"), holder, kv.LockShare).Held, "locks move along")
	require.Equal(t, "2", c.mustGet("z"))
	require.NoError(t, c.commit(bg, old, reads(), "y", "3"))
	require.Greater(t, old.WriteTS, reader.ReadTS)
	next, err := replica.Tombstone(c.engine, right.RangeID())
	require.NoError(t, err)
	require.NotZero(t, next, "the right range never comes back")
}

// TestTransferLeaseHandsLocksOver checks that a planned transfer sends the locks to the next leaseholder through the log.
func TestTransferLeaseHandsLocksOver(t *testing.T) {
	c := newCluster(t)
	r := c.ranges[0]
	tx := c.begin(kv.Serializable)
	_, _, err := c.lock(bg, tx, "a", kv.LockUpdate)
	require.NoError(t, err)
	_, err = r.ChangeReplicas(bg, []replica.ReplicaChange{{Type: raftgroup.AddVoter, Node: 2, Store: 2}}, 0)
	require.NoError(t, err)
	require.Len(t, r.Members(), 2)
	rd, ok := r.Desc().Replica(2)
	require.True(t, ok)
	require.Equal(t, keys.NodeID(2), rd.Node)
	require.Error(t, r.TransferLease(bg, 2), "it is a learner")
	require.NoError(t, r.Handover(bg))
	r.newLease(c) // the same store, because there is no other
	require.True(t, r.p.locks.Check(key("a"), tx, kv.LockUpdate).Held)
	r.newLease(c)
	require.Zero(t, r.p.locks.Len(), "a handover is for the next lease only")
}

func TestSnapshot(t *testing.T) {
	c := newCluster(t, "m")
	c.put("a", "1", "b", "2")
	c.put("z", "other range")
	tx := c.begin(kv.Serializable)
	require.NoError(t, c.write(tx, "c", "intent"))
	require.NoError(t, c.Send(bg, &kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpHeartbeatTxn, Key: tx.Anchor}}}))
	require.NoError(t, c.Send(bg, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: key("b"), EndKey: key("b1")}}}))
	from := c.ranges[0]
	src, err := from.CreateSnapshot()
	require.NoError(t, err)
	c.put("a", "later")

	// Install the snapshot in an engine that has old data in the same span.
	fs := vfs.NewMem()
	engine, err := storage.Open(storage.Options{Dir: "state", FS: fs})
	require.NoError(t, err)
	defer engine.Close()
	b := engine.NewBatch()
	b.PutVersion(key("a7"), 5, 0, []byte("garbage"))
	b.PutVersion(key("z"), 5, 0, []byte("not in the range"))
	require.NoError(t, b.Commit())
	b.Close()
	var files []string
	for n := 0; ; n++ {
		var buf bytes.Buffer
		if err := src.WriteFile(n, &buf); err == io.EOF {
			break
		} else {
			require.NoError(t, err)
		}
		name := fmt.Sprintf("in-%d.sst", n)
		f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
		require.NoError(t, err)
		_, err = f.Write(buf.Bytes())
		require.NoError(t, errors.Join(err, f.Sync(), f.Close()))
		files = append(files, name)
	}
	meta := src.Meta()
	require.NoError(t, src.Close())
	to, err := replica.New(replica.Config{RangeID: 2, ReplicaID: 2, Node: 2, Store: 2, Engine: engine, Clock: c.clock,
		TempDir: "tmp", NewParticipant: Factory(c.config())})
	require.NoError(t, err)
	require.False(t, to.Initialized())
	require.NoError(t, to.ApplySnapshot(meta, files))
	index, _ := to.AppliedIndex()
	require.Equal(t, meta.Index, index)
	require.EqualValues(t, 1, to.Stats().Intents)
	require.Equal(t, from.Desc().String(), to.Desc().String())

	// Both engines must have the same contents, and keys of the other range must be unchanged.
	read := func(e *storage.Engine) [32]byte {
		snap := e.NewSnapshot()
		defer snap.Close()
		sum, err := replica.ComputeChecksum(bg, snap, from.Desc(), nil)
		require.NoError(t, err)
		return sum
	}
	again, err := from.CreateSnapshot()
	require.NoError(t, err)
	require.NoError(t, again.Close())
	require.NotEqual(t, read(c.engine), read(engine), "it is behind by one command")
	get := kv.Batch{Inconsistent: true, ReadTS: c.clock.Now(), Ops: []kv.Op{
		{Kind: kv.OpGet, Key: key("a")}, {Kind: kv.OpGet, Key: key("b")}, {Kind: kv.OpGet, Key: key("a7")}}}
	require.NoError(t, to.Send(bg, &get))
	require.Equal(t, "1", string(get.Ops[0].Value))
	require.False(t, get.Ops[1].Found)
	require.False(t, get.Ops[2].Found)
	require.NoError(t, to.Destroy(0, false))
	next, err := replica.Tombstone(engine, 2)
	require.NoError(t, err)
	require.Equal(t, keys.ReplicaID(3), next)
	var notFound *kv.RangeNotFoundError
	require.ErrorAs(t, to.Send(bg, &get), &notFound)
}

// TestBank moves money between accounts in two ranges with many clients. They take locks in random order, ranges split, and
// leases are lost. The total must stay the same.
func TestBank(t *testing.T) {
	for _, iso := range []kv.Isolation{kv.ReadCommitted, kv.Serializable} {
		t.Run(iso.String(), func(t *testing.T) {
			c := newCluster(t)
			const accounts, clients = 8, 6
			rounds := 150
			if testing.Short() || invariant.Race {
				rounds = 40
			}
			name := func(i int) string { return fmt.Sprintf("acc%d", i) }
			for i := range accounts {
				c.put(name(i), "100")
			}
			var wg sync.WaitGroup
			var mu sync.Mutex
			outcomes := map[string]int{}
			for cl := range clients {
				wg.Go(func() {
					rng := rand.New(rand.NewPCG(uint64(cl), 1))
					for range rounds {
						from, to := rng.IntN(accounts), rng.IntN(accounts)
						if from == to {
							continue
						}
						err := transfer(c, iso, name(from), name(to))
						mu.Lock()
						outcomes[fmt.Sprintf("%T", err)]++
						mu.Unlock()
					}
				})
			}
			stop := make(chan struct{})
			done := make(chan struct{})
			go func() {
				defer close(done)
				for i := 0; ; i++ {
					select {
					case <-stop:
						return
					case <-time.After(3 * time.Millisecond):
					}
					c.ranges[0].newLease(c)
				}
			}()
			wg.Wait()
			close(stop)
			<-done
			t.Log(outcomes)
			total := 0
			for i := range accounts {
				n, err := strconv.Atoi(c.mustGet(name(i)))
				require.NoError(t, err)
				total += n
			}
			require.Equal(t, 100*accounts, total)
			require.Greater(t, outcomes["<nil>"], 0)
		})
	}
}

func transfer(c *cluster, iso kv.Isolation, from, to string) error {
	ctx, cancel := context.WithTimeout(bg, 10*time.Second)
	defer cancel()
	tx := c.begin(iso)
	finish := func(err error) error {
		_ = c.Send(bg, &kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpUnlock, Key: key("a"), EndKey: key("b")}}})
		return err
	}
	a, la, err := c.lock(ctx, tx, from, kv.LockNoKeyUpdate)
	if err != nil {
		return finish(err)
	}
	snapshot := tx.ReadTS
	b, lb, err := c.lock(ctx, tx, to, kv.LockNoKeyUpdate)
	if err != nil {
		return finish(err)
	}
	if iso == kv.Serializable && tx.ReadTS > snapshot {
		tx.WriteTS = max(tx.WriteTS, tx.ReadTS)
		r := kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpRefresh, Key: key(from), RefreshFrom: snapshot}}}
		if err := c.Send(ctx, &r); err != nil {
			return finish(err)
		}
	}
	x, _ := strconv.Atoi(a)
	y, _ := strconv.Atoi(b)
	end := reads(point(from), point(to))
	end.Locks = []kv.LockedKey{la, lb}
	return finish(c.commit(ctx, tx, end, from, strconv.Itoa(x-1), to, strconv.Itoa(y+1)))
}

// TestCollectedSpanIsReused checks that garbage collection does not remove a write to a span that was emptied long ago, such as
// that of a temporary table. The write arrives after the collection has found the span empty, and before the collection takes
// effect.
func TestCollectedSpanIsReused(t *testing.T) {
	write := map[string]func(context.Context, *cluster) error{
		"one phase": func(ctx context.Context, c *cluster) error {
			return c.commit(ctx, c.begin(kv.ReadCommitted), reads(), "b", "new")
		},
		"intent": func(ctx context.Context, c *cluster) error {
			w := c.begin(kv.ReadCommitted)
			w.Anchor = key("b")
			b := kv.Batch{Txn: w, Ops: []kv.Op{{Kind: kv.OpPut, Key: key("b"), Value: []byte("new")}}}
			if err := c.Send(ctx, &b); err != nil {
				return err
			}
			return c.resolve(w, kv.TxnCommitted, "b")
		},
	}
	for name, write := range write {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.put("a", "kept", "b", "old", "c", "old")
			require.NoError(t, c.Send(bg, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: key("b"), EndKey: key("d")}}}))
			c.advance(time.Hour)
			threshold := c.clock.Now()
			r := c.ranges[0]
			require.NoError(t, r.SetGCThreshold(bg, threshold))

			// A request whose context has ended fails if it has to wait for a latch, and succeeds otherwise.
			ended, cancel := context.WithCancel(bg)
			cancel()
			outcome := errors.New("nothing was removed")
			r.group.before = func() { outcome = write(ended, c) }
			collect := kv.Batch{Ops: []kv.Op{{Kind: kv.OpGC, Key: keys.TableMin, EndKey: keys.KeyMax, GC: &kv.GCRequest{Threshold: threshold}}}}
			require.NoError(t, c.Send(bg, &collect))
			require.True(t, collect.Ops[0].Found)
			want := ""
			if outcome == nil {
				want = "new"
			} else {
				require.ErrorIs(t, outcome, context.Canceled)
			}
			require.Equal(t, want, c.mustGet("b"))
			require.NoError(t, write(bg, c))
			require.Equal(t, "new", c.mustGet("b"))
			require.Equal(t, "kept", c.mustGet("a"))
		})
	}
}

// TestUncertainAfterVisit checks that values written after a transaction's first visit to a node are not uncertain to it, even
// within the maximum clock offset. An intent from before the visit that has moved to a later timestamp is uncertain.
func TestUncertainAfterVisit(t *testing.T) {
	c := newCluster(t)
	early := c.begin(kv.ReadCommitted)
	require.NoError(t, c.write(early, "early", "1"))
	r := c.begin(kv.RepeatableRead)
	r.UncertaintyLimit = r.ReadTS.Add(time.Second)
	var visit hlc.Timestamp
	read := func(k string) (found bool, err error) {
		b := kv.Batch{Txn: r, Observed: visit, Ops: []kv.Op{{Kind: kv.OpGet, Key: key(k)}}}
		err = c.Send(bg, &b)
		visit = b.Observed
		return b.Ops[0].Found, err
	}
	_, err := read("a")
	require.NoError(t, err)
	require.NotZero(t, visit)
	require.Greater(t, c.put("a", "1", "late", "1"), visit)
	for _, k := range []string{"a", "late"} {
		found, err := read(k)
		require.NoError(t, err, k)
		require.False(t, found, k)
	}
	early.WriteTS = c.begin(kv.ReadCommitted).ReadTS
	require.Greater(t, early.WriteTS, visit)
	require.NoError(t, c.resolve(early, kv.TxnCommitted, "early"))
	_, err = read("early")
	var uncertain *kv.UncertaintyError
	require.ErrorAs(t, err, &uncertain, "it may have been acknowledged before the snapshot was taken")
}

// TestPushedCommitIsSeen checks a transaction whose commit a reader has moved. Transactions that begin after the commit must see
// it, even on a node whose clock is behind, and also after a split or under a new lease.
func TestPushedCommitIsSeen(t *testing.T) {
	const bound = 250 * time.Millisecond
	for name, change := range map[string]func(c *cluster){
		"same lease": func(*cluster) {},
		"new lease":  func(c *cluster) { c.ranges[0].newLease(c) },
		"split": func(c *cluster) {
			_, _, err := c.ranges[0].Split(bg, key("b"), 9, 0)
			require.NoError(t, err)
		},
	} {
		for _, resolved := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, resolved %v", name, resolved), func(t *testing.T) {
				c := newCluster(t)
				c.clock.SetMaxOffset(bound)
				w := c.begin(kv.ReadCommitted)
				w.Anchor = key("a")
				require.NoError(t, c.write(w, "k", "1"))
				c.advance(time.Millisecond)
				reader := c.begin(kv.ReadCommitted)
				reader.UncertaintyLimit = reader.ReadTS.Add(bound)
				v, err := c.get(bg, reader, "k")
				require.NoError(t, err)
				require.Empty(t, v)

				_, err = c.end(w, kv.EndTxn{Commit: true, Intents: points("k"), ReadsComplete: true, SentAt: c.clock.Now()})
				require.NoError(t, err)
				require.LessOrEqual(t, w.WriteTS.Micros(), c.micros.Load(), "ahead of all clocks")
				if resolved {
					require.NoError(t, c.resolve(w, kv.TxnCommitted, "k"))
				}
				change(c)

				behind := c.begin(kv.ReadCommitted)
				behind.ReadTS = hlc.FromMicros(c.micros.Load()).Add(time.Millisecond - bound)
				behind.UncertaintyLimit = behind.ReadTS.Add(bound)
				v, err = c.get(bg, behind, "k")
				if _, uncertain := errors.AsType[*kv.UncertaintyError](err); !uncertain {
					require.NoError(t, err)
					require.Equal(t, "1", v)
				}
			})
		}
	}
}

// TestPushedOnce checks that a reader pushes an intent only once. After that, it ignores the intent, and also the version that
// the intent becomes.
func TestPushedOnce(t *testing.T) {
	c := newCluster(t)
	w := c.begin(kv.ReadCommitted)
	w.Anchor = key("a")
	require.NoError(t, c.write(w, "k", "1"))
	reader := c.begin(kv.RepeatableRead)
	reader.UncertaintyLimit = reader.ReadTS.Add(time.Hour)
	b := kv.Batch{Txn: reader, Ops: []kv.Op{{Kind: kv.OpGet, Key: key("k")}}}
	require.NoError(t, c.Send(bg, &b))
	before, _ := c.ranges[0].AppliedIndex()
	require.NoError(t, c.Send(bg, &b))
	require.False(t, b.Ops[0].Found)
	after, _ := c.ranges[0].AppliedIndex()
	require.Equal(t, before, after, "the intent has moved again")

	_, err := c.end(w, kv.EndTxn{Commit: true, Intents: points("k"), ReadsComplete: true, SentAt: c.clock.Now()})
	require.NoError(t, err)
	require.NoError(t, c.resolve(w, kv.TxnCommitted, "k"))
	require.NoError(t, c.Send(bg, &b))
	require.False(t, b.Ops[0].Found)
}

// TestEndOfLease checks that no request is served near the end of the lease, when the next leaseholder may already have
// acknowledged writes that are missing here.
func TestEndOfLease(t *testing.T) {
	const bound = 250 * time.Millisecond
	c := newCluster(t)
	c.clock.SetMaxOffset(bound)
	c.put("k", "1")
	read := func(left time.Duration) error {
		l := c.ranges[0].group.Lease()
		l.Until = c.clock.Now().Add(left)
		c.ranges[0].group.setLease(l)
		reader := c.begin(kv.ReadCommitted)
		reader.UncertaintyLimit = reader.ReadTS.Add(bound)
		_, plain := c.get(bg, reader, "k")
		_, _, locking := c.lock(bg, c.begin(kv.ReadCommitted), "k", kv.LockShare)
		require.Equal(t, plain == nil, locking == nil)
		return plain
	}
	require.NoError(t, read(bound+10*time.Millisecond))
	var unavailable *kv.UnavailableError
	require.ErrorAs(t, read(bound-10*time.Millisecond), &unavailable)
}

// TestLocksAreGoodUntilRestart checks that no lock is guaranteed beyond the stored clock bound. After a restart, a leaseholder
// has lost its locks, and grants new ones as soon as its clock has passed this bound.
func TestLocksAreGoodUntilRestart(t *testing.T) {
	c := newCluster(t)
	for _, ahead := range []time.Duration{lockGood / 2, 2 * lockGood} {
		bound := c.clock.Now().Add(ahead)
		c.clock.SetBound(bound)
		_, l, err := c.lock(bg, c.begin(kv.Serializable), fmt.Sprint(ahead), kv.LockUpdate)
		require.NoError(t, err)
		require.LessOrEqual(t, l.Until, bound)
		require.Greater(t, l.Until, c.clock.Peek())
	}
}

// TestLockAmongIntentsIsRemembered checks that a lock on a row without a write is remembered, even if the intents around it are
// resolved first.
func TestLockAmongIntentsIsRemembered(t *testing.T) {
	c := newCluster(t, "m")
	first := c.begin(kv.ReadCommitted)
	_, lost, err := c.lock(bg, first, "x5", kv.LockUpdate)
	require.NoError(t, err)
	c.ranges[1].newLease(c)

	other := c.begin(kv.ReadCommitted)
	require.NoError(t, c.write(other, "a", "1"))
	_, _, err = c.lock(bg, other, "x5", kv.LockUpdate)
	require.NoError(t, err)
	require.NoError(t, c.write(other, "x1", "1"))
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpResolveIntent, Key: key("x"), EndKey: key("y"), PushTxn: other, TxnStatus: kv.TxnCommitted}}}
	require.NoError(t, c.Send(bg, &b))

	b = kv.Batch{Txn: first, Ops: []kv.Op{
		{Kind: kv.OpVerifyLock, Key: lost.Key, Lock: lost.Strength, Seq: lost.Seq, RefreshFrom: lost.ReadTS, Until: lost.Until}}}
	var retry *kv.RetryError
	require.ErrorAs(t, c.Send(bg, &b), &retry)
	require.Equal(t, kv.RetryLockLost, retry.Reason)
}

// TestManyInconsistentReads runs many reads that ignore latches and locks at the same time.
func TestManyInconsistentReads(t *testing.T) {
	c := newCluster(t)
	c.put("a0099", "v")
	b := kv.Batch{Inconsistent: true}
	for i := range 2 * mvcc.SurveyMin {
		b.Ops = append(b.Ops, kv.Op{Kind: kv.OpGet, Key: key(fmt.Sprintf("a%04d", i))})
	}
	require.NoError(t, c.Send(bg, &b))
	require.Equal(t, "v", string(b.Ops[99].Value))
}

// TestLargeBatchStaysAboveReads checks that a batch whose keys are looked up together writes above a read of any of them.
func TestLargeBatchStaysAboveReads(t *testing.T) {
	reads := map[string]kv.Op{
		"key":      {Kind: kv.OpGet, Key: key("a1234")},
		"last key": {Kind: kv.OpScan, Key: key(fmt.Sprintf("a%04d", spanCheckMin-1)), EndKey: key("b")},
	}
	for name, read := range reads {
		for _, onePhase := range []bool{false, true} {
			c := newCluster(t)
			writer := c.begin(kv.ReadCommitted)
			writer.Anchor = key("a0000")
			c.advance(time.Millisecond)
			reader := c.begin(kv.ReadCommitted)
			require.NoError(t, c.Send(bg, &kv.Batch{Txn: reader, Ops: []kv.Op{read}}))
			b := kv.Batch{Txn: writer}
			for i := range spanCheckMin {
				b.Ops = append(b.Ops, kv.Op{Kind: kv.OpPut, Key: key(fmt.Sprintf("a%04d", i)), Value: []byte("v"), Seq: 1})
			}
			if onePhase {
				end := &kv.EndTxn{Commit: true, OnePhase: true, SentAt: c.clock.Now()}
				b.Ops = append(b.Ops, kv.Op{Kind: kv.OpEndTxn, Key: writer.Anchor, End: end})
			}
			require.NoError(t, c.Send(bg, &b))
			require.Greater(t, writer.WriteTS, reader.ReadTS, "%s, one phase: %t", name, onePhase)
		}
	}
}

// TestSplitOfLargeRange checks the statistics of a range that is counted before the split stops its requests. Both sides are
// written meanwhile.
func TestSplitOfLargeRange(t *testing.T) {
	c := newCluster(t)
	for k := 'a'; k <= 'z'; k++ {
		c.put(string(k), strings.Repeat("v", 200<<10))
	}
	left, done := c.ranges[0], make(chan error, 1)
	go func() {
		_, _, err := left.Split(bg, key("h"), 9, 1)
		done <- err
	}()
	for i := 0; len(done) == 0; i++ {
		k := key([]string{"a", "z", "z"}[i%3] + strconv.Itoa(i))
		_ = left.Send(bg, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: k, Value: []byte("v")}}}) // the key may have left the range
	}
	require.NoError(t, <-done)
	for _, r := range c.ranges {
		stats, err := mvcc.ComputeStats(c.engine, r.Desc().Start, r.Desc().End)
		require.NoError(t, err)
		require.Equal(t, stats, r.Stats())
	}
}
