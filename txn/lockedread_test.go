package txn_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// These tests let a locking read move the snapshot. Another transaction writes a key that the read has covered but not protected. The
// new snapshot must not have this write.

// slowReply is a kv.Sender that calls meanwhile before it returns the reply to its next batch.
type slowReply struct {
	kv.Sender
	meanwhile atomic.Pointer[func()]
}

func (s *slowReply) Send(ctx context.Context, b *kv.Batch) error {
	err := s.Sender.Send(ctx, b)
	if f := s.meanwhile.Swap(nil); f != nil {
		(*f)()
	}
	return err
}

// beginSlowly begins a transaction whose first reply arrives after meanwhile has run.
func beginSlowly(t *testing.T, c *cluster, level kv.Isolation, meanwhile func()) *txn.Txn {
	sender := &slowReply{Sender: c.dist}
	sender.meanwhile.Store(&meanwhile)
	db := txn.NewDB(txn.Config{Sender: sender, Clock: c.clock, Node: 1})
	t.Cleanup(db.Close)
	x := db.Begin(txn.Options{Isolation: level})
	t.Cleanup(x.Close)
	return x
}

// countRows reads all pages of the keys from a to z.
func countRows(ctx context.Context, x *txn.Txn, opt txn.ScanOptions) (n int, err error) {
	var rows kv.Rows
	for start, end := key("a"), key("z"); ; {
		resume, err := x.Scan(ctx, start, end, opt, &rows)
		if resume == nil || err != nil {
			return rows.Count, err
		}
		if opt.Reverse {
			end = resume
		} else {
			start = resume
		}
	}
}

// requireRepeatable checks that a locking scan either asks for a retry, or has the rows of the snapshot that it leaves behind.
func requireRepeatable(t *testing.T, x *txn.Txn, reverse bool) {
	locked, err := countRows(t.Context(), x, txn.ScanOptions{Lock: txn.ForUpdate, Reverse: reverse})
	if _, retry := errors.AsType[*kv.RetryError](err); retry {
		return
	}
	require.NoError(t, err)
	plain, err := countRows(t.Context(), x, txn.ScanOptions{})
	require.NoError(t, err)
	require.Equal(t, locked, plain)
}

func eachSnapshotLevel(t *testing.T, test func(*testing.T, kv.Isolation)) {
	t.Run("serializable", func(t *testing.T) { test(t, kv.Serializable) })
	t.Run("repeatable read", func(t *testing.T) { test(t, kv.RepeatableRead) })
}

func TestInsertAfterLockingScan(t *testing.T) {
	eachSnapshotLevel(t, func(t *testing.T, level kv.Isolation) {
		c := newCluster(t, txn.Config{})
		x := beginSlowly(t, c, level, func() { c.put("c", "phantom") })
		c.put("b", "newer than the snapshot")
		requireRepeatable(t, x, false)
	})
}

func TestInsertBetweenRangesOfLockingScan(t *testing.T) {
	eachSnapshotLevel(t, func(t *testing.T, level kv.Isolation) {
		for _, reverse := range []bool{false, true} {
			c := newCluster(t, txn.Config{}, "m")
			x := c.db.Begin(txn.Options{Isolation: level})
			defer x.Close()
			var scans atomic.Int32
			c.inject(func(_ *member, b *kv.Batch) (none fault) {
				if b.Ops[0].Kind == kv.OpScan && scans.Add(1) == 2 {
					c.put("b", "new", "x", "new")
				}
				return none
			})
			requireRepeatable(t, x, reverse)
		}
	})
}

func TestUpdateAfterKeyShare(t *testing.T) {
	eachSnapshotLevel(t, func(t *testing.T, level kv.Isolation) {
		ctx, c := t.Context(), newCluster(t, txn.Config{})
		x := beginSlowly(t, c, level, func() {
			w := c.db.Begin(committed)
			defer w.Close()
			_, _, err := w.Get(ctx, key("a"), txn.Locking{Strength: kv.LockNoKeyUpdate})
			require.NoError(t, errors.Join(err, w.Put(ctx, key("a"), []byte("second")), w.Commit(ctx)))
		})
		c.put("a", "first")
		for _, lock := range []txn.Locking{{Strength: kv.LockKeyShare}, {}} {
			value, _, err := x.Get(ctx, key("a"), lock)
			require.NoError(t, err)
			require.Equal(t, "first", string(value))
		}
	})
}

// TestKeyShareWithSkipLocked lets a transaction with an early timestamp change a row that a scan has returned. The other row of the
// scan has moved the snapshot beyond this timestamp.
func TestKeyShareWithSkipLocked(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	c.put("a", "first")
	x := c.db.Begin(txn.Options{Isolation: kv.Serializable})
	defer x.Close()
	w := c.db.Begin(txn.Options{Isolation: kv.Serializable})
	defer w.Close()
	c.put("b", "newer than both")
	_, err := countRows(ctx, x, txn.ScanOptions{Lock: txn.Locking{Strength: kv.LockKeyShare, Wait: kv.WaitSkipLocked}})
	require.NoError(t, err)
	_, _, err = w.Get(ctx, key("a"), txn.Locking{Strength: kv.LockNoKeyUpdate})
	require.NoError(t, errors.Join(err, w.Put(ctx, key("a"), []byte("second")), w.Commit(ctx)))
	value, err := read(ctx, x, "a")
	require.NoError(t, err)
	require.Equal(t, "first", value)
}

// lockedReads has the reads of the key b that rely on a lock, or on an intent, to stay valid.
var lockedReads = map[string]func(context.Context, *txn.Txn) error{
	"get": func(ctx context.Context, x *txn.Txn) error {
		_, _, err := x.Get(ctx, key("b"), txn.ForUpdate)
		return err
	},
	"get many": func(ctx context.Context, x *txn.Txn) error {
		return x.At(txn.Snapshot{}).GetMany(ctx, [][]byte{key("b"), key("c")}, txn.ForUpdate, func(int, []byte, hlc.Timestamp) error { return nil })
	},
	"skip locked": func(ctx context.Context, x *txn.Txn) error {
		_, err := all(ctx, x, "b", "d", txn.ScanOptions{Lock: txn.Locking{Strength: kv.LockUpdate, Wait: kv.WaitSkipLocked}})
		return err
	},
}

// TestReadOutlastsLock ends a lock in each possible way. A writer with an earlier snapshot must then commit above the read.
func TestReadOutlastsLock(t *testing.T) {
	for name, lockedRead := range lockedReads {
		for _, end := range []string{"read only", "commit", "savepoint", "savepoint at repeatable read", "prepare"} {
			t.Run(name+"/"+end, func(t *testing.T) {
				ctx, c, opts := t.Context(), newCluster(t, txn.Config{}), serializable
				if end == "savepoint at repeatable read" {
					opts.Isolation = kv.RepeatableRead
				}
				x := c.db.Begin(opts)
				defer x.Close()
				c.put("b", "newer than x", "c", "newer than x")
				w := c.db.Begin(serializable)
				defer w.Close()
				before := x.Savepoint()
				require.NoError(t, lockedRead(ctx, x))
				require.Greater(t, x.ReadTimestamp(), w.ReadTimestamp())
				switch end {
				case "read only":
					require.NoError(t, x.Commit(ctx))
				case "commit":
					require.NoError(t, errors.Join(write(ctx, x, "a", "x"), x.Commit(ctx)))
				case "prepare":
					require.NoError(t, write(ctx, x, "a", "x"))
					require.NoError(t, x.Prepare(ctx, []keys.Key{key("b"), key("c")}, func(context.Context, kv.TxnID, keys.Key) error { return nil }))
				default:
					require.NoError(t, x.RollbackTo(ctx, before))
				}
				require.NoError(t, errors.Join(write(ctx, w, "b", "w"), w.Commit(ctx)))
				require.Greater(t, w.CommitTimestamp(), x.ReadTimestamp())
			})
		}
	}
}

// TestAbsenceOutlastsLock has a first read at REPEATABLE READ that moves the snapshot, and then releases its lock on an absent key. So the
// commit will not verify this lock. If a fail-over has lost it, and the key has been inserted meanwhile, the read must notice.
func TestAbsenceOutlastsLock(t *testing.T) {
	for _, strength := range []kv.LockStrength{kv.LockKeyShare, kv.LockShare, kv.LockNoKeyUpdate, kv.LockUpdate} {
		ctx, c := t.Context(), newCluster(t, txn.Config{})
		x := beginSlowly(t, c, kv.RepeatableRead, func() {
			c.newLease("c")
			c.put("c", "phantom")
		})
		c.put("b", "newer than the snapshot")
		lock := txn.Locking{Strength: strength, Present: true}
		reads := []txn.Read{{Key: key("b"), Lock: lock}, {Key: key("c"), Lock: lock}}
		err := x.ReadKeys(ctx, txn.Snapshot{}, reads, txn.KeyOptions{})
		if _, retry := errors.AsType[*kv.RetryError](err); retry {
			continue
		}
		require.NoError(t, err)
		_, found, err := x.Get(ctx, key("c"), txn.Locking{})
		require.NoError(t, err)
		require.Equal(t, reads[1].Found, found, strength)
	}
}

// TestWrittenRowNeedsNoRefresh guards the speed of contended updates.
func TestWrittenRowNeedsNoRefresh(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	x := c.db.Begin(serializable)
	defer x.Close()
	c.put("b", "newer than x")
	require.NoError(t, errors.Join(lockedReads["get"](ctx, x), write(ctx, x, "b", "x"), x.Commit(ctx)))
	require.Zero(t, c.db.Metrics().Refreshes.Load())
}

// TestUndoneReadsStayValid changes a key after a rollback to a savepoint has undone the statement that has read it. The transaction
// then writes a key whose last reader forces it to commit after this change.
func TestUndoneReadsStayValid(t *testing.T) {
	insert := func(ctx context.Context, x *txn.Txn) error {
		return errors.Join(x.Write(ctx, bulkClaim(key("b"), []byte("x"))), x.VerifyClaims(ctx))
	}
	for name, test := range map[string]func(context.Context, *cluster, *txn.Txn, txn.Savepoint){
		"blind write after a locked read": func(ctx context.Context, c *cluster, x *txn.Txn, s txn.Savepoint) {
			require.NoError(t, errors.Join(lockedReads["get"](ctx, x), x.RollbackTo(ctx, s)))
			x.Release(s)
			c.put("b", "changed")
			require.NoError(t, write(ctx, x, "b", "x"))
		},
		"insert of an existing key": func(ctx context.Context, c *cluster, x *txn.Txn, s txn.Savepoint) {
			c.put("b", "exists")
			var exists *existsError
			require.ErrorAs(t, insert(ctx, x), &exists)
			require.NoError(t, x.RollbackTo(ctx, s))
			c.put("b", "")
		},
	} {
		ctx, c := t.Context(), newCluster(t, txn.Config{})
		x := c.db.Begin(serializable)
		defer x.Close()
		test(ctx, c, x, x.Savepoint())
		c.now("a", "b")
		var retry *kv.RetryError
		require.ErrorAs(t, errors.Join(write(ctx, x, "a", "x"), x.Commit(ctx)), &retry, name)
	}
	// The intent of an insert blocks other writers until the commit. They must not get an earlier timestamp afterwards.
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	w := c.db.Begin(serializable)
	defer w.Close()
	x := c.db.Begin(serializable)
	defer x.Close()
	s := x.Savepoint()
	require.NoError(t, errors.Join(insert(ctx, x), x.RollbackTo(ctx, s), write(ctx, x, "a", "x"), x.Commit(ctx)))
	require.NoError(t, errors.Join(write(ctx, w, "b", "w"), w.Commit(ctx)))
	require.Greater(t, w.CommitTimestamp(), x.CommitTimestamp())
}

// TestLateReplyOfLockingRead loses the lock of an existing row while the reply is under way. The snapshot must not then move above a
// change of that row.
func TestLateReplyOfLockingRead(t *testing.T) {
	eachSnapshotLevel(t, func(t *testing.T, level kv.Isolation) {
		for _, how := range []string{"get", "skip locked"} {
			t.Run(how, func(t *testing.T) {
				ctx, c := t.Context(), newCluster(t, txn.Config{})
				x := beginSlowly(t, c, level, func() {
					c.newLease("b")
					c.put("b", "second")
				})
				c.put("b", "first")
				err := lockedReads[how](ctx, x)
				if _, retry := errors.AsType[*kv.RetryError](err); retry {
					return
				}
				require.NoError(t, err)
				value, err := read(ctx, x, "b")
				require.NoError(t, err)
				require.Equal(t, "first", value)
			})
		}
	})
}
