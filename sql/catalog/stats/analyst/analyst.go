package analyst

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Config configures an Analyst.
type Config struct {
	Node   *session.Node
	Stats  *stats.Cache
	Schema *change.Node
	// Env is the node's part of the environment of executions.
	Env exec.Env
	// Paused keeps the node from collecting statistics in the background, which evaluates indexed expressions.
	Paused bool
}

// Analyst collects and loads statistics. It is safe for concurrent use.
type Analyst struct {
	cfg    Config
	cancel context.CancelFunc
	done   chan struct{}
	// unannounced means that this node has stored statistics and has not yet informed the other nodes.
	unannounced atomic.Bool
	// loadedAll means that the statistics of all tables have been loaded.
	loadedAll atomic.Bool
	// seen is the value of statisticsCounter up to which all statistics have been loaded. seenAt is the timestamp of this.
	seen   int64
	seenAt hlc.Timestamp
}

// statisticsCounter is incremented after statistics have been stored.
var statisticsCounter = keys.System("catalog/statistics")

const (
	// delay is the delay before changes are processed, so that several can be processed together. It is also the age of
	// the timestamp at which tables are read, because few transactions still write at such a timestamp.
	delay = time.Second
	// restMin is the minimum time between two collections for a table whose size has not changed much. It corresponds to
	// PostgreSQL's autovacuum_naptime. New statistics make all cached plans of the table invalid.
	restMin = time.Minute
	// pollInterval is the interval at which the analyst looks for statistics of other nodes.
	pollInterval = 3 * time.Second
	// loadMax is the maximum fraction of time in which the analyst works.
	loadMax = 0.2
	stint   = 10 * time.Millisecond
)

// New starts an Analyst. The caller must call Close.
func New(cfg Config) *Analyst {
	ctx, cancel := context.WithCancel(context.Background())
	a := &Analyst{cfg: cfg, cancel: cancel, done: make(chan struct{}), seenAt: cfg.Node.DB.Now()}
	go a.run(ctx)
	return a
}

// Close stops the goroutine and waits for it.
func (a *Analyst) Close() {
	a.cancel()
	<-a.done
}

// Announce makes the analyst inform other nodes soon that statistics have been stored.
func (a *Analyst) Announce() { a.unannounced.Store(true) }

func (a *Analyst) run(ctx context.Context) {
	defer close(a.done)
	poll := tick.After(pollInterval)
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-a.cfg.Stats.Awake():
			if kv.Sleep(ctx, delay) != nil {
				return
			}
			err = a.serve(ctx, a.cfg.Stats.Due())
		case <-poll:
			poll = tick.After(pollInterval)
			a.cfg.Stats.Sweep(a.cfg.Node.Catalog.Snapshot())
			err = a.exchange(ctx)
		}
		if err != nil && ctx.Err() == nil {
			a.cfg.Node.Logger.Info("the planner's statistics cannot be updated now; queries use the old ones until the next attempt", "error", err)
		}
	}
}

// firstLoadTimeout limits how long the first plan for a table waits for the table's statistics.
const firstLoadTimeout = time.Second

// Table returns the statistics of a table for the planner, or nil if there are none. It loads them if this node uses the table
// for the first time.
func (a *Analyst) Table(ctx context.Context, id catalog.ID) *stats.Table {
	cache := a.cfg.Stats
	if !cache.Loaded(id) {
		ctx, cancel := context.WithTimeout(ctx, firstLoadTimeout)
		defer cancel()
		if err := a.load(ctx, a.tables([]catalog.ID{id})); err != nil {
			cache.Postpone(id)
		}
	}
	return cache.Table(id)
}

// Counted tells the analyst the numbers of rows of tables that no statement has filled. It collects new statistics for those whose
// stored ones disagree.
func (a *Analyst) Counted(ctx context.Context, rows map[catalog.ID]int64) {
	for id, n := range rows {
		a.Table(ctx, id)
		a.cfg.Stats.Correct(id, n)
	}
}

// serve loads the statistics of tables. If the stored ones are outdated, it collects new ones.
func (a *Analyst) serve(ctx context.Context, due []catalog.ID) error {
	cache, now := a.cfg.Stats, types.TimestampFromTime(time.Now())
	due = slices.DeleteFunc(due, func(id catalog.ID) bool {
		at, resized := cache.Collected(id)
		rests := at != 0 && !resized && now-at < restMin.Microseconds()
		if rests {
			cache.Postpone(id)
		}
		return rests
	})
	// As in PostgreSQL, only its session can analyze a temporary table.
	tables := slices.DeleteFunc(a.tables(due), func(t *catalog.Table) bool { return t.Temporary() })
	if err := a.load(ctx, tables); err != nil {
		return err
	}
	var firstErr error // a failure must not affect the other tables
	for _, t := range tables {
		if ctx.Err() != nil || !cache.Stale(t.ID) || a.cfg.Paused || a.cfg.Node.Catalog.ReadOnly() {
			continue
		}
		err := guard.Run(func() error { return a.collect(ctx, t) }) // it evaluates indexed expressions
		guard.Log(a.cfg.Node.Logger, err, "the collection of statistics", "table", t.ID)
		if err != nil && firstErr == nil {
			firstErr = fmt.Errorf("collect statistics of %s: %w", t.Name, err)
		}
	}
	return firstErr
}

// tables returns the tables with these IDs. It removes the statistics of dropped tables from the cache.
func (a *Analyst) tables(ids []catalog.ID) []*catalog.Table {
	snapshot := a.cfg.Node.Catalog.Snapshot()
	var tables []*catalog.Table
	for _, id := range ids {
		if t, ok := snapshot.ByID(id).(*catalog.Table); ok {
			tables = append(tables, t)
		} else {
			a.cfg.Stats.Forget(id)
		}
	}
	return tables
}

// load reads the stored statistics of tables.
func (a *Analyst) load(ctx context.Context, tables []*catalog.Table) error {
	if len(tables) == 0 {
		return nil
	}
	return a.cfg.Node.CatalogDB().Run(ctx, func(ctx context.Context, t catalog.Txn) error {
		for _, table := range tables {
			if err := a.cfg.Stats.Load(ctx, t, table); err != nil {
				return fmt.Errorf("load statistics of %s: %w", table.Name, err)
			}
		}
		return nil
	})
}

// Unload frees the statistics in the cache. They are loaded again when they are needed.
func (a *Analyst) Unload() {
	a.cfg.Stats.Unload()
	a.loadedAll.Store(false)
}

// LoadAll loads the statistics of all tables on the first call. Afterwards exchange keeps them up to date.
func (a *Analyst) LoadAll(ctx context.Context) error {
	if a.loadedAll.Load() {
		return nil
	}
	snapshot := a.cfg.Node.Catalog.Snapshot()
	err := a.cfg.Node.CatalogDB().Run(ctx, func(ctx context.Context, t catalog.Txn) error {
		return a.cfg.Stats.LoadAll(ctx, t, snapshot)
	})
	if err != nil {
		return err
	}
	a.loadedAll.Store(true)
	return nil
}

// exchange informs other nodes of new statistics, and loads theirs.
func (a *Analyst) exchange(ctx context.Context) error {
	standby := a.cfg.Node.Catalog.ReadOnly() // it gets statistics without an announcement
	if a.cfg.Node.Catalog.Alone() && !standby {
		return nil
	}
	if !standby && a.unannounced.Swap(false) {
		if _, _, err := a.cfg.Node.DB.Increment(ctx, statisticsCounter, 1, 0, false); err != nil {
			a.unannounced.Store(true)
			return err
		}
	}
	n, err := a.cfg.Node.Catalog.ReadCounter(ctx, statisticsCounter)
	if err != nil || n == a.seen && !standby {
		return err
	}
	var readAt hlc.Timestamp
	err = a.cfg.Node.CatalogDB().Run(ctx, func(ctx context.Context, t catalog.Txn) error {
		readAt = t.ReadTimestamp()
		return a.cfg.Stats.LoadChanges(ctx, t.(catalog.ChangeScanner), a.cfg.Node.Catalog.Snapshot(), a.seenAt)
	})
	if _, collected := errors.AsType[*kv.BeforeGCError](err); collected {
		var known []catalog.ID
		a.cfg.Stats.Cached(func(id catalog.ID) { known = append(known, id) })
		err = a.load(ctx, a.tables(known))
	}
	if err == nil {
		a.seen, a.seenAt = n, readAt
	}
	return err
}

// collect reads a table and stores its statistics.
func (a *Analyst) collect(ctx context.Context, t *catalog.Table) error {
	db, cache := a.cfg.Node.DB, a.cfg.Stats
	mark, at := cache.Mark(t.ID), db.Now()
	if err := kv.Sleep(ctx, delay); err != nil {
		return err
	}
	collected, err := a.read(ctx, t, at)
	for err == nil {
		now := a.tables([]catalog.ID{t.ID})
		if len(now) == 0 {
			return nil
		}
		// If a schema change has replaced the data, the old data may have been deleted while they were read.
		replaced := now[0].Primary.ID != t.Primary.ID
		// A read of the past may be out of date. An empty table may just have been filled. Or an ANALYZE may have stored the
		// statistics of a new indexed expression, which this result would remove.
		outdated := at != 0 && (collected.Rows == 0 || !sameIndexedExpressions(t, now[0]))
		if !replaced && !outdated {
			break
		}
		t, mark, at = now[0], cache.Mark(t.ID), 0
		collected, err = a.read(ctx, t, db.Now())
	}
	if err != nil {
		return err
	}
	if err := a.cfg.Node.CatalogDB().Run(ctx, func(ctx context.Context, txn catalog.Txn) error {
		return stats.Save(ctx, txn, t, collected)
	}); err != nil {
		return err
	}
	cache.Put(collected, mark)
	activity := cache.Activity(t.ID)
	activity.AutoAnalyses.Add(1)
	activity.AutoAnalyzed.Store(collected.CollectedAt)
	a.Announce()
	return nil
}

// sameIndexedExpressions reports whether two versions of a table have the same expressions that get statistics.
func sameIndexedExpressions(a, b *catalog.Table) bool {
	return slices.EqualFunc(stats.Expressions(a), stats.Expressions(b), func(x, y *catalog.IndexColumn) bool { return x.Expr.SQL == y.Expr.SQL })
}

// read returns the statistics of a table at a timestamp.
func (a *Analyst) read(ctx context.Context, t *catalog.Table, at hlc.Timestamp) (*stats.Table, error) {
	tx := a.cfg.Node.DB.Begin(txn.Options{Isolation: kv.RepeatableRead, AsOf: at, Name: "statistics"})
	defer tx.Close()
	mem := a.cfg.Node.Memory.NewAccount()
	defer mem.Close()
	settings := types.DefaultSettings()
	settings.Now = types.TimestampFromTime(time.Now())
	env := a.cfg.Env
	env.Host, env.Triggers, env.Sequences, env.Temp = noSession{}, noSession{}, noSession{}, a.cfg.Node.Temp
	env.Active, env.Deferred, env.Changes = new([]*plan.Physical), new(write.Deferred), new(stats.Changes)
	env.Journal = new(journal.Writer)
	c := env.NewContext(run.Statement{
		Txn: run.TxnOf(tx), Eval: expr.NewEvalContext(ctx, settings), Mem: mem, PushDown: true,
	})
	began := time.Now()
	pace := func() error {
		worked := time.Since(began)
		if worked < stint {
			return nil
		}
		err := kv.Sleep(ctx, time.Duration(float64(worked)*(1/loadMax-1)))
		began = time.Now()
		return err
	}
	share := a.cfg.Node.Memory.SessionShare()
	defer share.Forget()
	how := a.Sampling(ctx, catalog.NewCollection(a.cfg.Node.Catalog, a.cfg.Node.CatalogDB(), nil), t, share)
	how.Target, how.Now = stats.DefaultTarget, settings.Now
	how.Pace = pace
	return exec.Analyze(ctx, &c, t, how)
}

// Sampling returns the options for collecting the statistics of t, without Target and Now. The values of indexed expressions count
// against memory, which may be nil.
func (a *Analyst) Sampling(ctx context.Context, coll *catalog.Collection, t *catalog.Table, memory *memory.Pool) exec.Sampling {
	how := exec.Sampling{Seed: rand.Uint64()}
	if known := a.Table(ctx, t.ID); known != nil {
		how.ExpectedRows = known.Rows
	}
	var values types.Memory
	if memory != nil {
		values = memory
	}
	how.Expressions = a.cfg.Schema.RowHost(ctx, coll, t, values)
	return how
}
