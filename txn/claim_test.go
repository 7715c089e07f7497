package txn_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/txn"
)

// duplicate is the error of claimant. It is the value that should have been written.
type duplicate string

func (d duplicate) Error() string { return "duplicate " + string(d) }

type claimant struct{}

func (claimant) Duplicate(_ context.Context, _, value []byte) error { return duplicate(value) }

func (claimant) RowKeyOf(_, _ []byte) ([]byte, error) { return nil, nil }

// claim claims each key, with its name as the value.
func claim(t *testing.T, x *txn.Txn, ks string) {
	for k := range strings.FieldsSeq(ks) {
		require.NoError(t, x.Write(t.Context(), txn.Write{Key: key(k), Value: []byte(k), Claimant: claimant{}}))
	}
}

// afterClaims has all kinds of calls that must verify claims.
var afterClaims = map[string]func(context.Context, *txn.Txn) error{
	"verify": func(ctx context.Context, x *txn.Txn) error { return x.VerifyClaims(ctx) },
	"commit": func(ctx context.Context, x *txn.Txn) error { return x.Commit(ctx) },
	"read": func(ctx context.Context, x *txn.Txn) error {
		_, err := read(ctx, x, "q")
		return err
	},
	"batch": func(ctx context.Context, x *txn.Txn) error {
		ok, err := tryKeys(ctx, x, readsOf(txn.ForUpdate, "q"))
		if !ok && err == nil {
			_, _, err = x.Get(ctx, key("q"), txn.ForUpdate)
		}
		return err
	},
	"spill": func(ctx context.Context, x *txn.Txn) error { return write(ctx, x, "q", strings.Repeat("q", 2000)) },
}

// TestClaims runs each call at each level, in one range and in two, with and without keys that exist.
func TestClaims(t *testing.T) {
	ctx := t.Context()
	for name, next := range afterClaims {
		for _, opts := range []txn.Options{serializable, snapshot, committed} {
			for _, bounds := range [][]string{nil, {"m"}} {
				t.Run(fmt.Sprint(name, opts.Isolation, bounds), func(t *testing.T) {
					c := newCluster(t, txn.Config{BufferBytesMax: 1000}, bounds...)
					c.put("b", "old", "y", "old", "z", "deleted")
					c.put("z", "")
					x := c.db.Begin(opts)
					claim(t, x, "a y b")
					require.Equal(t, duplicate("y"), next(ctx, x))
					require.Equal(t, duplicate("y"), x.Commit(ctx), "the error must stay")
					x.Close()
					eventually(t, func() bool { return lockedOf(t, c, "a b q y") == "" })

					x = c.db.Begin(opts)
					defer x.Close()
					claim(t, x, "z a")
					require.NoError(t, next(ctx, x))
					require.False(t, x.HasClaims())
					if x.Open() {
						require.Equal(t, "a z", lockedOf(t, c, "a z"))
						require.NoError(t, x.Commit(ctx))
					}
					require.Equal(t, "a=a b=old y=old z=z ", c.now("a", "q")+c.now("r", "zz"))
				})
			}
		}
	}
}

func TestClaimsShareRequests(t *testing.T) {
	for _, name := range []string{"commit", "batch"} {
		c := newCluster(t, txn.Config{})
		x := c.db.Begin(committed)
		before := c.sent.Load()
		claim(t, x, "a b")
		require.NoError(t, afterClaims[name](t.Context(), x))
		require.EqualValues(t, 1, c.sent.Load()-before, name)
		x.Close()
	}
}

// TestClaimsAndSavepoints checks that a lock lasts exactly as long as its write, even if a later savepoint precedes the request.
func TestClaimsAndSavepoints(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{})
	c.put("d", "old")
	x := c.db.Begin(committed)
	defer x.Close()
	claim(t, x, "a")
	s := x.Savepoint()
	claim(t, x, "b d e")
	require.Equal(t, duplicate("d"), x.VerifyClaims(ctx))
	require.NoError(t, x.RollbackTo(ctx, s))
	require.Equal(t, "a", lockedOf(t, c, "a b d e"))
	claim(t, x, "d")
	require.NoError(t, x.RollbackTo(ctx, s))
	require.Equal(t, duplicate("again"), x.Write(ctx, txn.Write{Key: key("a"), Value: []byte("again"), Claimant: claimant{}}))
	require.NoError(t, x.Commit(ctx))
	require.Equal(t, "a=a d=old ", c.now("a", "z"))
}

// TestClaimWithLostAnswer checks that a repeated commit does not take its own write for a duplicate.
func TestClaimWithLostAnswer(t *testing.T) {
	for _, f := range []fault{loseSilent, loseAnswer} {
		c := newCluster(t, txn.Config{})
		var lost atomic.Bool
		c.inject(func(_ *member, b *kv.Batch) fault {
			if has(b, kv.OpEndTxn) && lost.CompareAndSwap(false, true) {
				return f
			}
			return deliver
		})
		x := c.db.Begin(committed)
		claim(t, x, "a")
		require.NoError(t, x.Commit(t.Context()))
		x.Close()
		require.Equal(t, "a=a ", c.now("a", "z"))
	}
}

// TestOneClaimWins lets a transaction of each kind claim the same keys at the same time.
func TestOneClaimWins(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{})
	for round := range 200 {
		var wg sync.WaitGroup
		var winners atomic.Int32
		for _, name := range []string{"commit", "commit", "verify", "batch"} {
			wg.Go(func() {
				x := c.db.Begin(committed)
				defer x.Close()
				claim(t, x, fmt.Sprint("k", round))
				err := afterClaims[name](ctx, x)
				if err == nil && x.Open() {
					err = x.Commit(ctx)
				}
				if _, lost := errors.AsType[duplicate](err); !lost && assert.NoError(t, err) {
					winners.Add(1)
				}
			})
		}
		wg.Wait()
		require.EqualValues(t, 1, winners.Load())
	}
}

func TestClaimsWithOldLeaseholders(t *testing.T) {
	c := newCluster(t, txn.Config{})
	db := txn.NewDB(txn.Config{Sender: oldLeaseholders{c.dist}, Clock: c.clock, Node: 1})
	t.Cleanup(db.Close)
	for _, want := range []error{nil, duplicate("a")} {
		x := db.Begin(committed)
		claim(t, x, "a")
		require.Equal(t, want, x.Commit(t.Context()))
		x.Rollback(t.Context())
		x.Close()
	}
	require.Equal(t, "a=a ", c.now("a", "z"))
}
