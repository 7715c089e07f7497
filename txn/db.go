package txn

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"log/slog"
	"math/bits"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Config configures a DB.
type Config struct {
	// Sender executes batches. In a node, this is a dist.Sender. Required.
	Sender kv.Sender
	// Clock is the node's clock. Required.
	Clock *hlc.Clock
	Node  keys.NodeID
	// BufferBytesMax is the size of a transaction's write buffer above which the writes are sent to their ranges before the commit
	// (spill.go). Default 16 MB.
	BufferBytesMax int64
	// KeyBytesMax is the maximum size of a written key. The default is the maximum size of a whole row.
	KeyBytesMax int
	// ReadSpansMax is the maximum number of spans that a SERIALIZABLE transaction remembers for its reads. Above it, neighbouring
	// spans are joined. Default 2,000.
	ReadSpansMax int
	// HeartbeatInterval is the time between two heartbeats of a transaction that has a record. Default 1 s.
	HeartbeatInterval time.Duration
	// OutcomeWait limits how long a coordinator asks for the outcome of a commit whose answer was lost. The client waits in the
	// meantime. Default 20 s, which is longer than it takes to elect a new leaseholder.
	OutcomeWait time.Duration
	// Resolvers is the number of goroutines that resolve the intents of ended transactions. The default is a quarter of the
	// processors, and at least 4.
	Resolvers int
	Logger    *slog.Logger
}

// DB creates transactions and does their background work. It is safe for concurrent use.
type DB struct {
	cfg       Config
	idPrefix  uint64 // random for each process; makes ids unique, together with idNext
	idNext    atomic.Uint64
	pool      sync.Pool
	finisher  finisher
	registry  registry
	numbering numbering
	metrics   Metrics
	// lastRepeatableRead is the timestamp of the latest snapshot that a REPEATABLE READ transaction has taken on this node. A SERIALIZABLE
	// transaction that commits in the past must stay above this timestamp. Otherwise its writes would suddenly appear in that snapshot
	// (realtime.go).
	lastRepeatableRead hlc.Maximum
	// snapshotsWarned is the timestamp since which a cluster-wide flag is set (a value under the key keys.Snapshots). The flag warns
	// REPEATABLE READ transactions that a prepared transaction may commit below their snapshots (latecommit.go). The field is zero if this
	// node has not prepared a SERIALIZABLE transaction yet.
	snapshotsWarned hlc.Maximum
}

// Metrics counts the transactions of a DB and their work. The counters can be read at any time.
type Metrics struct {
	Begun           atomic.Int64 `help:"Transactions that have begun."`
	Committed       atomic.Int64 `help:"Transactions that have committed."`
	Aborted         atomic.Int64 `help:"Transactions that were rolled back or aborted."`
	OnePhase        atomic.Int64 `help:"Transactions that have committed in one range with one log entry."`
	ParallelCommits atomic.Int64 `help:"Transactions that have committed with intents."`
	JointCommits    atomic.Int64 `help:"Transactions that have committed in several ranges of one store, without intents."`
	ReadOnly        atomic.Int64 `help:"Commits of transactions without writes."`
	Refreshes       atomic.Int64 `help:"Checks whether earlier reads are valid at a later timestamp."`
	RefreshFailures atomic.Int64 `help:"Refreshes that have found a conflict."`
	Restarts        atomic.Int64 `help:"Restarts of transactions after a conflict."`
	Spills          atomic.Int64 `help:"Write buffers that were sent to their ranges before the commit."`
	Ambiguous       atomic.Int64 `help:"Commits whose outcome is unknown to the client."`
	ResolveErrors   atomic.Int64 `help:"Errors during the clean-up of ended transactions."`
	OutcomeQueries  atomic.Int64 `help:"Questions about the outcome of a commit whose answer was lost."`
	CommitRounds    atomic.Int64 `help:"Rounds of consensus for which commits have waited."`
}

const defaultHeartbeatInterval = time.Second

// NewDB returns a DB and starts its background work. The caller must close it.
func NewDB(cfg Config) *DB {
	cfg.BufferBytesMax = cmp.Or(cfg.BufferBytesMax, 16<<20)
	cfg.KeyBytesMax = cmp.Or(cfg.KeyBytesMax, rowBytesMax)
	cfg.ReadSpansMax = cmp.Or(cfg.ReadSpansMax, 2_000)
	cfg.HeartbeatInterval = cmp.Or(cfg.HeartbeatInterval, defaultHeartbeatInterval)
	cfg.OutcomeWait = cmp.Or(cfg.OutcomeWait, 20*time.Second)
	cfg.Resolvers = cmp.Or(cfg.Resolvers, max(4, runtime.GOMAXPROCS(0)/4))
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	db := &DB{cfg: cfg}
	var seed [8]byte
	rand.Read(seed[:])
	db.idPrefix = binary.BigEndian.Uint64(seed[:])
	db.pool.New = func() any {
		t := &Txn{db: db, snapshot: new(snapshotState)}
		t.committer.txn = t
		return t
	}
	db.registry.init()
	db.numbering.completeFrom = cfg.Clock.Peek() // an earlier process may have had transactions
	db.finisher.start(db)
	return db
}

// Close stops the background work and waits for it. All transactions must have ended. Readers resolve the remaining intents when
// they meet them.
func (db *DB) Close() { db.finisher.stop() }

// Metrics returns the counters.
func (db *DB) Metrics() *Metrics { return &db.metrics }

// Clock returns the node's clock.
func (db *DB) Clock() *hlc.Clock { return db.cfg.Clock }

// Now returns a new timestamp of the node's clock.
func (db *DB) Now() hlc.Timestamp { return db.cfg.Clock.Now() }

// Send executes a batch outside of transactions.
func (db *DB) Send(ctx context.Context, b *kv.Batch) error {
	if db.cfg.KeyBytesMax < rowBytesMax { // otherwise, the limit of a row covers its key, and the rows need not be decoded
		for i := range b.Ops {
			if err := db.checkKey(longestWrittenKey(&b.Ops[i])); err != nil {
				return err
			}
		}
	}
	b.GatewayNode = db.cfg.Node
	return db.cfg.Sender.Send(ctx, b)
}

func (db *DB) checkKey(size int) error {
	if most := db.cfg.KeyBytesMax; size > most {
		return &kv.TooLargeError{What: "index key", Size: int64(size), Limit: int64(most)}
	}
	return nil
}

func longestWrittenKey(o *kv.Op) (size int) {
	if o.Kind.RowUse() == kv.WritesRow {
		return len(o.Key)
	}
	rows := kv.Rows{Buf: o.Value}
	for pos, more := 0, o.Kind == kv.OpPutRows; more; {
		var key keys.Key
		key, _, _, pos, more = rows.Next(pos)
		size = max(size, len(key))
	}
	return size
}

// backdateMax limits how far in the past DB.Increment may write the new value of a sequence's counter. The price of writing in the past is
// small: a backup of an earlier timestamp may already contain the raised counter. In a database that is restored from this backup, the
// sequence then skips some numbers.
const backdateMax = 10 * time.Second

// Increment adds delta to the counter at key, outside of transactions, and returns the sum. If an answer is lost, it adds delta again. So
// numbers can be skipped, but are never returned twice.
//
// If the parameter reserve is not zero, one replicated write reserves this many further numbers. If the range gets a new leaseholder, the
// reserved numbers that are still unused may be skipped.
//
// Increment also returns the timestamp of the stored version of the counter that includes the returned number. A transaction that writes
// the number into a row must pass this timestamp to Txn.CommitNotBefore. Otherwise a backup could contain the row with an older counter,
// which would return the number again.
//
// If backdate is true, the counter's version is written up to backdateMax in the past. A SERIALIZABLE transaction that uses the number can
// then still commit at an old timestamp ("Numbers and definitions" in DESIGN.md).
func (db *DB) Increment(ctx context.Context, key []byte, delta, reserve int64, backdate bool) (sum int64, since hlc.Timestamp, err error) {
	var from hlc.Timestamp
	if backdate {
		from = db.cfg.Clock.Peek().Add(-backdateMax)
	}
	for attempt := 0; ; attempt++ {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpIncrement, Key: key, Delta: delta, Ahead: reserve, RefreshFrom: from}}}
		err := db.Send(ctx, &b)
		if err == nil {
			db.cfg.Clock.Update(b.Ops[0].TS)
			return b.Ops[0].Result, b.Ops[0].TS, nil
		}
		if !kv.IsAmbiguous(err) || attempt == attemptsMax {
			return 0, 0, err
		}
		if err := kv.Sleep(ctx, outcomePause); err != nil {
			return 0, 0, err // numbers may have been skipped, which does not matter
		}
	}
}

// Clear removes the keys in [start, end) with their history, outside of transactions. No transaction may write or read there any
// more, not even read at a timestamp in the past.
func (db *DB) Clear(ctx context.Context, start, end []byte) error {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpClear, Key: start, EndKey: end}}}
	return db.Send(ctx, &b)
}

// newID returns a new, unique id.
func (db *DB) newID() kv.TxnID {
	var id kv.TxnID
	n := db.idNext.Add(1)
	// Reverse the bits of the counter, so that consecutive transaction ids differ in their first bytes. Only these bytes choose a
	// transaction's shard in the registry, and appear in the short form of the id (TxnID.Short).
	binary.BigEndian.PutUint64(id[:8], db.idPrefix^bits.Reverse64(n))
	binary.BigEndian.PutUint64(id[8:], db.idPrefix+n)
	return id
}

// Run executes fn in a transaction and commits it. After a conflict, it runs fn again, so fn must have no effects outside of its
// transaction.
func (db *DB) Run(ctx context.Context, opts Options, fn func(ctx context.Context, t *Txn) error) error {
	t := db.Begin(opts)
	defer t.Close()
	for attempt := 0; ; attempt++ {
		err := fn(ctx, t)
		if err == nil {
			if err = t.Commit(ctx); err == nil {
				return nil
			}
		}
		if !Retryable(err) || attempt >= runAttemptsMax || ctx.Err() != nil {
			t.Rollback(ctx)
			return err
		}
		if err := t.Restart(ctx, err); err != nil {
			return err
		}
		if err := backoff(ctx, attempt); err != nil {
			t.Rollback(ctx)
			return err
		}
	}
}

// runAttemptsMax limits how often DB.Run restarts a transaction after a conflict. More restarts would mean a livelock or a bug.
const runAttemptsMax = 200

// Retryable reports whether a transaction that ended with err may be run again from its beginning (SQLSTATE 40001 and 40P01).
func Retryable(err error) bool {
	if kv.IsAmbiguous(err) {
		return false
	}
	if _, ok := errors.AsType[*kv.RetryError](err); ok {
		return true
	}
	if _, ok := errors.AsType[*kv.TxnAbortedError](err); ok {
		return true
	}
	_, ok := errors.AsType[*kv.DeadlockError](err)
	return ok
}

// NeedsNewSnapshot reports whether the failed statement can be retried with a new snapshot, without restarting the whole transaction. Such
// a retry is possible only if each statement has its own snapshot, as at READ COMMITTED.
func NeedsNewSnapshot(err error) bool {
	r, ok := errors.AsType[*kv.RetryError](err)
	return ok && (r.Reason == kv.RetryUncertain || r.Reason == kv.RetryRowMoved || r.Reason == kv.RetryPlanOutdated)
}

// backoff waits before the next attempt. The first attempts do not wait, and later ones wait longer and longer.
func backoff(ctx context.Context, attempt int) error {
	if attempt < 3 {
		return ctx.Err()
	}
	d := min(time.Millisecond<<min(attempt-3, 6), 50*time.Millisecond)
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
