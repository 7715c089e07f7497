package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"
)

// Options configures a run of a workload.
type Options struct {
	Clients int
	// Duration is the time after which no new transactions start.
	Duration time.Duration
	// Transactions, if not 0, is the number of transactions after which the run ends, for all clients together.
	Transactions int64
	// Seed determines the random input of a run.
	Seed uint64
	// TolerateErrors makes clients continue after errors that are not conflicts, with a new connection if necessary. It is for
	// runs in which nodes are killed.
	TolerateErrors bool
	// Progress, if not nil, receives a line every ProgressEvery.
	Progress      io.Writer
	ProgressEvery time.Duration
}

// Summary has the results of a run, for each kind of transaction.
type Summary struct {
	Elapsed time.Duration
	Kinds   []*Kind
	// Errors has the number of tolerated errors for each error text.
	Errors map[string]int
}

// Kind has the results for one kind of transaction.
type Kind struct {
	Name string
	// Done counts the transactions that ended as the benchmark expects.
	Done int64
	// Retried counts the attempts that had to be repeated because of a conflict.
	Retried int64
	// Failed counts the transactions that ended with a tolerated error.
	Failed int64
	// Latency has the time from the first attempt to the end of each successful transaction, in µs.
	Latency *hdrhistogram.Histogram
}

// latencyMax is the largest latency in the histogram, in µs.
const latencyMax = int64(10 * time.Minute / time.Microsecond)

func newKind(name string) *Kind {
	return &Kind{Name: name, Latency: hdrhistogram.New(1, latencyMax, 3)}
}

// retryable reports whether err is a serialization failure or a deadlock. The transaction had no effect and can be repeated.
func retryable(err error) bool {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (pg.Code == "40001" || pg.Code == "40P01")
}

// Run runs the clients until the time is over, ctx ends, or a client fails. It distributes the clients over the servers.
func Run(ctx context.Context, w Workload, servers []Connect, opts Options) (*Summary, error) {
	var finish func(context.Context) (*Kind, error)
	if w, ok := w.(Watcher); ok {
		var err error
		if finish, err = w.Watch(ctx, servers, opts.TolerateErrors); err != nil {
			return nil, err
		}
	}
	s, err := drive(ctx, w, servers, opts)
	if finish != nil {
		seen, watchErr := finish(ctx)
		if s != nil && seen != nil {
			s.Kinds = append(s.Kinds, seen)
		}
		err = errors.Join(err, watchErr)
	}
	return s, err
}

// drive runs the clients.
func drive(ctx context.Context, w Workload, servers []Connect, opts Options) (*Summary, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var done atomic.Int64
	clients := make([]*client, opts.Clients)
	for i := range clients {
		random := rand.New(rand.NewPCG(opts.Seed, uint64(i)))
		clients[i] = &client{
			connect: servers[i%len(servers)], tolerate: opts.TolerateErrors,
			next: w.Client(i, random), kinds: map[string]*Kind{}, errors: map[string]int{},
		}
	}
	// Connect all clients before the time starts.
	if err := forEach(clients, func(c *client) (err error) {
		c.conn, err = c.connect(ctx)
		return err
	}); err != nil {
		return nil, err
	}
	defer func() {
		for _, c := range clients {
			c.disconnect()
		}
	}()

	start := time.Now()
	var progress sync.WaitGroup
	if opts.Progress != nil {
		progress.Go(func() { report(ctx, opts, start, &done) })
	}
	err := forEach(clients, func(c *client) error {
		for ctx.Err() == nil && time.Since(start) < opts.Duration {
			if n := done.Add(1); opts.Transactions > 0 && n > opts.Transactions {
				done.Add(-1)
				return nil
			}
			if err := c.step(ctx); err != nil {
				cancel()
				return err
			}
		}
		return nil
	})
	elapsed := time.Since(start)
	cancel()
	progress.Wait()
	return summarise(clients, elapsed), err
}

// forEach runs f for all clients at the same time and returns the first error.
func forEach(clients []*client, f func(*client) error) error {
	var g errgroup.Group
	for _, c := range clients {
		g.Go(func() error { return f(c) })
	}
	return g.Wait()
}

// report prints the throughput at regular intervals until ctx ends.
func report(ctx context.Context, opts Options, start time.Time, done *atomic.Int64) {
	tick := time.NewTicker(opts.ProgressEvery)
	defer tick.Stop()
	last, lastTime := int64(0), start
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			n := done.Load()
			fmt.Fprintf(opts.Progress, "%6.0f s  %9.1f tps\n", now.Sub(start).Seconds(), float64(n-last)/now.Sub(lastTime).Seconds())
			last, lastTime = n, now
		}
	}
}

// client is one connection with its results. One goroutine uses it.
type client struct {
	connect  Connect
	conn     *pgx.Conn
	next     func() Transaction
	tolerate bool
	kinds    map[string]*Kind
	errors   map[string]int
}

func (c *client) disconnect() {
	if c.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.conn.Close(ctx) // ignore the error: the client is done
	}
}

// reconnectPause prevents a busy loop while a server is down.
const reconnectPause = 100 * time.Millisecond

// step runs one transaction and repeats it after conflicts.
func (c *client) step(ctx context.Context) error {
	t := c.next()
	kind := c.kinds[t.Kind]
	if kind == nil {
		kind = newKind(t.Kind)
		c.kinds[t.Kind] = kind
	}
	start := time.Now()
	for {
		err := t.Run(ctx, c.conn)
		switch {
		case err == nil || errors.Is(err, ErrRolledBack):
			kind.Done++
			_ = kind.Latency.RecordValue(min(time.Since(start).Microseconds(), latencyMax))
			return nil
		case ctx.Err() != nil:
			return nil
		case retryable(err):
			kind.Retried++
		case c.tolerate:
			kind.Failed++
			c.errors[err.Error()]++
			return c.reconnect(ctx)
		default:
			return fmt.Errorf("%s: %w", t.Kind, err)
		}
	}
}

// reconnect opens a new connection if the old one is broken. It tries until it succeeds or ctx ends.
func (c *client) reconnect(ctx context.Context) error {
	for c.conn == nil || c.conn.IsClosed() {
		conn, err := c.connect(ctx)
		if err == nil {
			c.conn = conn
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(reconnectPause):
		}
	}
	return nil
}

// summarise adds up the results of the clients.
func summarise(clients []*client, elapsed time.Duration) *Summary {
	s := &Summary{Elapsed: elapsed, Errors: map[string]int{}}
	kinds := map[string]*Kind{}
	for _, c := range clients {
		for name, k := range c.kinds {
			sum := kinds[name]
			if sum == nil {
				sum = newKind(name)
				kinds[name] = sum
				s.Kinds = append(s.Kinds, sum)
			}
			sum.Done += k.Done
			sum.Retried += k.Retried
			sum.Failed += k.Failed
			sum.Latency.Merge(k.Latency)
		}
		for text, n := range c.errors {
			s.Errors[text] += n
		}
	}
	slices.SortFunc(s.Kinds, func(a, b *Kind) int { return int(b.Done - a.Done) })
	return s
}
