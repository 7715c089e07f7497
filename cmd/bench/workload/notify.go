package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"
)

// notify increments counters in rows and sends each new number to a channel. So the notifications for each counter must be 1, 2,
// 3, ..., whichever clients have incremented it. If a number is missing, comes twice or comes too early, then a notification was
// lost, repeated, or not sent in the order of commits.
type notify struct {
	channels, counters int
	listeners          int // number of listeners for each server
	silentPercent      int

	// bare is the flag --bare: there are no rows, and each client only notifies, with a counter of its own. sent has the last
	// number that each client has sent.
	bare bool
	sent []*int64
}

func (n *notify) AddFlags(f *pflag.FlagSet) {
	f.IntVar(&n.channels, "channels", n.channels, "number of channels")
	f.IntVar(&n.counters, "counters", n.counters, "number of rows that are counted on; few of them make conflicts")
	f.IntVar(&n.listeners, "listeners", n.listeners, "connections to each server that listen to all channels")
	f.IntVar(&n.silentPercent, "silent", n.silentPercent, "percentage of transactions that count without notifying")
	f.BoolVar(&n.bare, "bare", n.bare, "transactions that notify do nothing else: each client counts for itself")
}

func (n *notify) Validate() error {
	switch {
	case n.channels < 1 || n.counters < n.channels:
		return fmt.Errorf("--channels=%d, --counters=%d: want at least 1 channel and a counter for each", n.channels, n.counters)
	case n.silentPercent < 0 || n.silentPercent > 100:
		return fmt.Errorf("--silent=%d: want a percentage", n.silentPercent)
	}
	return nil
}

// Init creates the counters that notify, and the same number of counters that do not.
func (n *notify) Init(ctx context.Context, connect Connect) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := execAll(ctx, conn, "drop table if exists notify_counter",
		"create table notify_counter (id int primary key, n bigint not null)"); err != nil {
		return err
	}
	return copyRows(ctx, conn, "notify_counter", []string{"id", "n"}, 2*n.counters, func(i int) []any {
		return []any{int32(i), int64(0)}
	})
}

// maxClients is the maximum number of clients with their own counters.
const maxClients = 10_000

const (
	countLoudly   = "with c as (update notify_counter set n = n + 1 where id = $1 returning n) select pg_notify($2, $1::text || ' ' || n::text || ' ' || $3) from c"
	countSilently = "update notify_counter set n = n + 1 where id = $1"
)

func (n *notify) Client(number int, random *rand.Rand) func() Transaction {
	sent := new(int64)
	n.sent = append(n.sent, sent)
	return func() Transaction {
		id := random.IntN(n.counters)
		if random.IntN(100) < n.silentPercent {
			return Transaction{"silent", func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, countSilently, n.counters+id)
				return err
			}}
		}
		if n.bare {
			*sent++
			return Transaction{"notifying", func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, "select pg_notify($1, $2)", n.channel(id), fmt.Sprint(number, *sent, time.Now().UnixMicro()))
				return err
			}}
		}
		return Transaction{"notifying", func(ctx context.Context, conn *pgx.Conn) error {
			_, err := conn.Exec(ctx, countLoudly, id, n.channel(id), fmt.Sprint(time.Now().UnixMicro()))
			return err
		}}
	}
}

func (n *notify) channel(id int) string { return fmt.Sprintf("counter_%d", id%n.channels) }

func (n *notify) Check(ctx context.Context, conn *pgx.Conn) error {
	return checkNone(ctx, conn, "no counter is missing", fmt.Sprintf(
		"select count(*) from notify_counter having count(*) <> %d", 2*n.counters))
}

// counterListener is one connection that listens to all channels.
type counterListener struct {
	w       *notify
	connect Connect
	kind    *Kind

	last []int64 // last number received from each counter or, with --bare, from each client; -1 if any number may follow
	// gaps is true if numbers may be missing, because the outcome of some transactions is unknown.
	gaps bool
	// lost counts broken connections. Notifications that were sent while there was no connection are not expected.
	lost int
}

// Watch implements Watcher. The listeners run until they have received the notifications of all commits.
func (n *notify) Watch(ctx context.Context, servers []Connect, tolerate bool) (finish func(context.Context) (*Kind, error), err error) {
	ctx, cancel := context.WithCancel(ctx)
	var all []*counterListener
	var wg sync.WaitGroup
	failed := make(chan error, len(servers)*n.listeners)
	var final atomic.Pointer[[]int64] // the counters after the last transaction
	for _, connect := range servers {
		for range n.listeners {
			l := &counterListener{w: n, connect: connect, kind: newKind("heard"), gaps: n.bare && tolerate}
			conn, err := l.listen(ctx)
			if err == nil {
				l.last, err = n.numbers(ctx, conn)
			}
			if err != nil {
				cancel()
				wg.Wait()
				return nil, err
			}
			all = append(all, l)
			wg.Go(func() {
				if err := l.run(ctx, conn, tolerate, &final); err != nil {
					failed <- err
				}
			})
		}
	}
	return func(ctx context.Context) (*Kind, error) {
		defer cancel()
		conn, err := servers[0](ctx)
		if err != nil {
			return nil, err
		}
		defer conn.Close(context.WithoutCancel(ctx))
		numbers, err := n.numbers(ctx, conn)
		if err != nil {
			return nil, err
		}
		final.Store(&numbers)
		// Send one more notification to each channel, so that each listener checks whether it has received all numbers.
		for id := range n.channels {
			if _, err := conn.Exec(ctx, "select pg_notify($1, '')", n.channel(id)); err != nil {
				return nil, err
			}
		}
		quiet := time.AfterFunc(watchPatience, cancel)
		defer quiet.Stop()
		wg.Wait()
		sum := newKind("heard")
		for _, l := range all {
			sum.Done += l.kind.Done
			sum.Failed += int64(l.lost)
			sum.Latency.Merge(l.kind.Latency)
		}
		select {
		case err := <-failed:
			return sum, err
		default:
			return sum, nil
		}
	}, nil
}

// watchPatience is how long after the last commit its notification may arrive.
const watchPatience = 30 * time.Second

// numbers reads the counters that notify.
func (n *notify) numbers(ctx context.Context, conn *pgx.Conn) ([]int64, error) {
	if n.bare {
		numbers := make([]int64, maxClients)
		for i, sent := range n.sent {
			numbers[i] = *sent
		}
		return numbers, nil
	}
	rows, err := conn.Query(ctx, "select n from notify_counter where id < $1 order by id", n.counters)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[int64])
}

// listen opens a connection that listens to all channels.
func (l *counterListener) listen(ctx context.Context) (*pgx.Conn, error) {
	conn, err := l.connect(ctx)
	if err != nil {
		return nil, err
	}
	batch := ""
	for i := range l.w.channels {
		batch += fmt.Sprintf("listen %s; ", l.w.channel(i))
	}
	if _, err := conn.Exec(ctx, batch); err != nil {
		_ = conn.Close(ctx)
		return nil, fmt.Errorf("listen: %w", err)
	}
	l.last = make([]int64, max(l.w.counters, maxClients))
	for i := range l.last {
		l.last[i] = -1
	}
	return conn, nil
}

// run receives notifications until it has the last number of each counter. final is nil until the last transaction has ended, and
// then has these numbers.
func (l *counterListener) run(ctx context.Context, conn *pgx.Conn, tolerate bool, final *atomic.Pointer[[]int64]) error {
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	for {
		note, err := conn.WaitForNotification(ctx)
		switch {
		case ctx.Err() != nil:
			if numbers := final.Load(); numbers != nil {
				return l.missing(*numbers)
			}
			return nil
		case err != nil && !tolerate:
			return fmt.Errorf("listening: %w", err)
		case err != nil:
			l.lost++
			for {
				if conn, err = l.listen(ctx); err == nil || ctx.Err() != nil {
					break
				}
				time.Sleep(reconnectPause)
			}
			if err != nil {
				return nil
			}
			continue
		}
		if note.Payload == "" {
			if numbers := final.Load(); numbers != nil && l.missing(*numbers) == nil {
				return nil
			}
			continue
		}
		if err := l.hear(note.Payload); err != nil {
			return err
		}
	}
}

// hear checks a notification. Its number must be one higher than the last number from the same counter.
func (l *counterListener) hear(payload string) error {
	var id int
	var number, sent int64
	if _, err := fmt.Sscan(payload, &id, &number, &sent); err != nil || id < 0 || id >= len(l.last) {
		return fmt.Errorf("unexpected notification %q", payload)
	}
	if last := l.last[id]; last >= 0 && number != last+1 && !(l.gaps && number > last) {
		return fmt.Errorf("violated: every notification arrives once and in the order of commits: counter %d said %d after %d", id, number, last)
	}
	l.last[id] = number
	l.kind.Done++
	_ = l.kind.Latency.RecordValue(min(max(time.Now().UnixMicro()-sent, 1), latencyMax))
	return nil
}

// missing returns an error if the listener has not received the last number of a counter.
func (l *counterListener) missing(numbers []int64) error {
	for id, n := range numbers {
		if last := l.last[id]; last >= 0 && last != n && !l.gaps {
			return fmt.Errorf("violated: no notification is lost: counter %d is at %d, and %d was the last that was heard", id, n, last)
		}
	}
	return nil
}
