package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"
)

// Workload is a schema with its initial rows, transactions on it, and conditions that the data must meet when no transaction is
// running.
type Workload interface {
	// AddFlags adds the flags of the workload. They set its fields.
	AddFlags(*pflag.FlagSet)
	// Validate returns an error that names the first invalid flag.
	Validate() error
	// Init drops the workload's tables if they exist, and creates and fills them. It can open as many connections as are useful.
	Init(ctx context.Context, connect Connect) error
	// Client returns a function that returns the next transaction of a client at each call. Clients are numbered from 0. Only
	// this client calls the function, and random is its only source of randomness.
	Client(number int, random *rand.Rand) func() Transaction
	// Check returns an error that names the first violated condition.
	Check(ctx context.Context, conn *pgx.Conn) error
}

// Watcher is a Workload that observes its own run.
type Watcher interface {
	// Watch is called before the first transaction, and finish after the last one. finish returns the observations, or an error
	// if a condition was violated. If tolerate is true, broken connections are not an error.
	Watch(ctx context.Context, servers []Connect, tolerate bool) (finish func(context.Context) (*Kind, error), err error)
}

// Connect opens a connection. The caller must close it.
type Connect func(context.Context) (*pgx.Conn, error)

// Transaction is one unit of work. Its random input is already chosen, so that a repeated attempt does the same.
type Transaction struct {
	// Kind is the name under which latencies are grouped.
	Kind string
	Run  func(context.Context, *pgx.Conn) error
}

// ErrRolledBack means that the transaction has ended with a rollback, as the benchmark requires. It counts as done.
var ErrRolledBack = errors.New("rolled back as intended")

// All returns the workloads with their default options, in the order of the help text.
func All() []Named {
	return []Named{
		{"bank", "transfers between accounts, whose total must stay", &bank{accounts: 1000, initial: 1000}},
		{"kv", "reads and writes of random keys", &kv{keys: 100_000, readPercent: 95, valueBytes: 100}},
		{"notify", "counters that tell channels of each number, and listeners that check them", &notify{channels: 100, counters: 1000, listeners: 1}},
		{"ycsb", "the Yahoo! Cloud Serving Benchmark, mixes A to F", &ycsb{records: 100_000, mix: "B"}},
		{"tpcb", "TPC-B, as pgbench runs it", &tpcb{scale: 1}},
		{"tpcc", "TPC-C: the orders of a wholesaler", newTPCC()},
	}
}

// Named is a workload with its name.
type Named struct {
	Name, Short string
	Workload
}

// inTransaction runs work in a transaction block of the connection's default isolation level.
func inTransaction(ctx context.Context, conn *pgx.Conn, work func(pgx.Tx) error) error {
	tx, err := conn.Begin(ctx)
	if err != nil {
		return err
	}
	if err := work(tx); err != nil {
		// Ignore this error and return err. If the rollback fails, the connection is closed.
		_ = tx.Rollback(ctx)
		return err
	}
	return tx.Commit(ctx)
}

// execAll runs statements one after the other.
func execAll(ctx context.Context, conn *pgx.Conn, statements ...string) error {
	for _, s := range statements {
		if _, err := conn.Exec(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return nil
}

// checkNone runs a query that finds violations of a condition. It returns an error if there is any violation.
func checkNone(ctx context.Context, conn *pgx.Conn, condition, query string) error {
	rows, err := conn.Query(ctx, query)
	if err != nil {
		return fmt.Errorf("%s: %w", condition, err)
	}
	defer rows.Close()
	if rows.Next() {
		values, err := rows.Values()
		if err != nil {
			return fmt.Errorf("%s: %w", condition, err)
		}
		return fmt.Errorf("violated: %s: found %v", condition, values)
	}
	if err := rows.Err(); err != nil {
		return fmt.Errorf("%s: %w", condition, err)
	}
	return nil
}

// copyRows inserts count rows into a table with COPY.
func copyRows(ctx context.Context, conn *pgx.Conn, table string, columns []string, count int, row func(i int) []any) error {
	rows := pgx.CopyFromSlice(count, func(i int) ([]any, error) { return row(i), nil })
	_, err := conn.CopyFrom(ctx, pgx.Identifier{table}, columns, rows)
	if err != nil {
		return fmt.Errorf("load %s: %w", table, err)
	}
	return nil
}
