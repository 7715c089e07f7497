package server

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// errorLog collects the errors that nodes log.
type errorLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *errorLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *errorLog) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

// TestPlantedPanics plants a panic in six kinds of background work, and checks that all three nodes keep serving.
func TestPlantedPanics(t *testing.T) {
	t.Parallel()
	// The bug strikes only below the function that planted names.
	var planted atomic.Pointer[string]
	var strikes atomic.Int32
	bug := func() {
		if name := planted.Load(); name != nil && bytes.Contains(debug.Stack(), []byte(*name)) {
			strikes.Add(1)
			panic("a planted bug")
		}
	}
	plant := func(name string) {
		strikes.Store(0)
		planted.Store(&name)
	}
	buggy := expr.Func1("buggy", types.Int4, types.Int4, func(_ *expr.EvalContext, d types.Datum) (types.Datum, error) {
		if d.Int() == 1500 {
			bug()
		}
		return d, nil
	})
	confused := expr.Func1("confused", types.Int4, types.Int4, func(_ *expr.EvalContext, d types.Datum) (types.Datum, error) {
		return d.Array().Elems[0], nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var log errorLog
	var clients []sqlclient.Client
	var join []string
	for range 3 {
		cfg := inMemory()
		cfg.Join, cfg.Functions, cfg.hooks.beforeAccount = join, []*expr.Function{buggy, confused}, bug
		cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
		n := startNode(t, cfg)
		join = []string{n.ListenAddr()}
		clients = append(clients, sqlclient.Connect(t, ctx, n))
	}
	c := clients[0]
	c.Must(ctx, "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t SELECT i, i FROM generate_series(1, 3000) i")
	allServe := func() {
		t.Helper()
		require.Positive(t, strikes.Load(), "the bug has not struck")
		for _, c := range clients {
			c.Must(ctx, "UPDATE t SET v = 1 WHERE k = 1")
		}
	}

	plant("fillIndex")
	require.Equal(t, "XX000", sqlclient.Code(c.Exec(ctx, "CREATE INDEX CONCURRENTLY i ON t (buggy(v))")))
	require.Equal(t, "[0]", c.Line("SELECT count(*) FROM pg_class WHERE relname = 'i'"))
	allServe()

	plant("validateConstraint")
	c.Must(ctx, "ALTER TABLE t ADD CONSTRAINT c CHECK (buggy(v) > 0) NOT VALID")
	require.Equal(t, "XX000", sqlclient.Code(c.Exec(ctx, "ALTER TABLE t VALIDATE CONSTRAINT c")))
	c.Await("SELECT count(*) FROM spanlite_jobs WHERE kind IN ('create index', 'validate constraint')", "[0]")
	allServe()

	// The gateway runs the statement itself after an agent has failed.
	plant("remote.(*agent)")
	for _, c := range clients {
		c.Must(ctx, "SET max_parallel_workers_per_gather = 0")
		require.Equal(t, "[2000]", c.Line("SELECT count(*) FROM t WHERE buggy(v) > 1000"))
	}
	allServe()

	// The gateway evaluates the condition itself after the leaseholder has failed.
	plant("remoteScan")
	for _, c := range clients {
		c.Must(ctx, "SET spanlite.remote_execution = off; SET spanlite.scan_page_size = 100") // the first page of a scan has plain rows
		require.Equal(t, "[2000]", c.Line("SELECT count(*) FROM t WHERE buggy(v) > 1000"))
	}
	allServe()

	// The helpers of a statement evaluate the condition on the node of the leaseholder.
	plant("run.(*Task).run")
	var codes []string
	for _, c := range clients {
		c.Must(ctx, "RESET max_parallel_workers_per_gather; SET debug_parallel_query = on")
		codes = append(codes, sqlclient.Code(c.Exec(ctx, "SELECT count(*) FROM t WHERE buggy(v) > 1000")))
	}
	require.Contains(t, codes, "XX000")
	allServe()

	plant("mergeInBackground")
	c.Must(ctx, "CREATE EXTENSION vector; CREATE TABLE e (v vector(64)); CREATE INDEX ON e USING hnsw (v vector_l2_ops)")
	for round := 0; strikes.Load() == 0; round++ {
		c.Must(ctx, fmt.Sprintf("INSERT INTO e SELECT array_fill(%d + random(), '{64}') FROM generate_series(1, 5); SELECT pg_sleep(0.02)", round))
	}
	allServe()
	require.Equal(t, "[1]", c.Line("SELECT count(*) FROM (SELECT FROM e ORDER BY v <-> array_fill(1, '{64}')::vector LIMIT 1) x"))
	for _, work := range []string{"a statement", "the conditions or aggregates of a scan", "the maintenance of a vector index"} {
		require.Eventually(t, func() bool { return log.has("panic in " + work) }, time.Minute, time.Millisecond, work)
	}

	// A value of the wrong family fails only its statement.
	for _, q := range []string{"SELECT confused(1)", "SELECT confused(v) FROM t", "UPDATE t SET v = confused(v) WHERE k = 1", "CREATE INDEX ON t (confused(v))"} {
		require.Equal(t, "XX000", sqlclient.Code(c.Exec(ctx, q)), q)
		allServe()
	}
}
