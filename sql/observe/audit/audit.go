// Package audit writes the audit log, which has a line of JSON for each event.
//
// # Completeness and floods
//
// There are two kinds of lines. [Log.Record] is for work that an authenticated role has done. Its lines are never shortened, and
// they are lost only if the file takes nothing for a long time. A role that causes too many of them has to wait in [Log.Admit].
// [Log.Limited] is for events that cost their source nothing, such as refusals. Its lines are short, and a source that causes too many
// gets one line with their number instead.
//
// # A file that blocks or fails
//
// One goroutine writes the file. A caller waits for its line, so the line is normally in the file before the client gets its
// answer. If the file takes nothing for stallMax, callers no longer wait, the node's log says so, and [Log.Err] returns the reason. The
// lines stay in memory until the file takes them. When queueBytes of them wait, Admit refuses further work.
package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	stallMax = 2 * time.Second
	// queueBytes is the size of the waiting lines at which Admit refuses work. Admitted work can fill twice as much.
	queueBytes = 16 << 20
	// tick is the interval of further attempts to write, and of the lines that count omitted ones.
	tick = time.Second
	// summaryInterval is the minimum time between two such lines for one source.
	summaryInterval = time.Minute
	// sourcesMax is the number of sources of Limited that have their own budget. All others share one.
	sourcesMax   = 256
	otherSources = "others"
)

// The budgets of each role for Record, and of each source for Limited.
var (
	roleRate   = rate{burstBytes: 64 << 20, bytesPerSecond: 256 << 10}
	sourceRate = rate{burstBytes: 64 << 10, bytesPerSecond: 300}
)

// Log is an audit log. It is safe for concurrent use. A nil Log stands for a node without one, and discards all lines.
type Log struct {
	out      io.Writer
	common   []slog.Attr
	problems *slog.Logger
	wake     chan struct{}
	stop     context.CancelFunc
	done     chan struct{}

	mu sync.Mutex
	// waiting has the lines that the goroutine has not taken yet.
	waiting []byte
	// queued and written count bytes since the start. progress is closed and replaced after each attempt to write.
	queued, written int64
	progress        chan struct{}
	// moved is the time at which the oldest unwritten line began to wait. failure is the error of the last write.
	moved   time.Time
	failure error
	// reported means that the node's log knows of the present problem.
	reported bool
	// lost is the number of lines for which there was no room.
	lost           int
	roles, sources map[string]*budget
}

// New starts a Log that appends to out. All lines have the attributes common. problems receives the reports about out. The caller
// must close the Log.
func New(out io.Writer, problems *slog.Logger, common ...slog.Attr) *Log {
	ctx, stop := context.WithCancel(context.Background())
	l := &Log{
		out: out, common: common, problems: problems, wake: make(chan struct{}, 1), stop: stop, done: make(chan struct{}),
		progress: make(chan struct{}), roles: map[string]*budget{}, sources: map[string]*budget{},
	}
	go l.run(ctx)
	return l
}

// Admit is called before work of a role that Record will log. It waits while the role exceeds its budget, and returns an error if
// the log has no room.
func (l *Log) Admit(ctx context.Context, role string) error {
	if l == nil {
		return nil
	}
	for {
		l.mu.Lock()
		full, delay := l.queued-l.written >= queueBytes, l.roles[role].delay(roleRate, time.Now())
		l.mu.Unlock()
		if full {
			return sqlstate.New(sqlstate.IOError, "the audit log cannot be written").
				WithHint("The node refuses log-ins and changes that it cannot record. Its log has the reason.")
		}
		if delay == 0 {
			return nil
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Record logs an event completely, and charges it to the budget of a role.
func (l *Log) Record(role, event string, attrs ...slog.Attr) {
	if l == nil {
		return
	}
	line := l.format(slog.LevelInfo, event, attrs)
	l.mu.Lock()
	budgetOf(l.roles, role).spend(roleRate, time.Now(), len(line))
	end := l.addLocked(line)
	l.mu.Unlock()
	l.await(end)
}

// Limited logs an event with shortened values, unless its source has exceeded its budget.
func (l *Log) Limited(source string, level slog.Level, event string, attrs ...slog.Attr) {
	if l == nil {
		return
	}
	line, now := l.format(level, event, shortened(attrs)), time.Now()
	l.mu.Lock()
	if l.sources[source] == nil && len(l.sources) >= sourcesMax {
		source = otherSources
	}
	b, end := budgetOf(l.sources, source), int64(0)
	if b.delay(sourceRate, now) > 0 || l.queued-l.written >= queueBytes {
		b.omitted++
	} else {
		b.spend(sourceRate, now, len(line))
		end = l.addLocked(line)
	}
	l.mu.Unlock()
	l.await(end)
}

// shortened returns attributes without long strings.
func shortened(attrs []slog.Attr) []slog.Attr {
	attrs = slices.Clone(attrs)
	for i, a := range attrs {
		bytesMax := 64
		switch a.Key {
		case "error":
			bytesMax = 200
		case "statement":
			bytesMax = 1000
		}
		if a.Value.Kind() == slog.KindString && len(a.Value.String()) > bytesMax {
			attrs[i].Value = slog.StringValue(strings.ToValidUTF8(a.Value.String()[:bytesMax], "") + "...")
		}
	}
	return attrs
}

func (l *Log) format(level slog.Level, event string, attrs []slog.Attr) []byte {
	r := slog.NewRecord(time.Now(), level, event, 0)
	r.AddAttrs(l.common...)
	r.AddAttrs(attrs...)
	var line bytes.Buffer
	_ = slog.NewJSONHandler(&line, nil).Handle(context.Background(), r) // a buffer cannot fail
	return line.Bytes()
}

// addLocked queues a line. It returns the value of written at which the line is in the file.
func (l *Log) addLocked(line []byte) (end int64) {
	if l.queued-l.written >= 2*queueBytes {
		l.lost++
		return 0
	}
	if l.queued == l.written {
		l.moved = time.Now()
	}
	l.waiting = append(l.waiting, line...)
	l.queued += int64(len(line))
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return l.queued
}

// await waits until the file has the lines up to end, or has a problem. So it takes at most about stallMax.
func (l *Log) await(end int64) {
	for l.Err() == nil {
		l.mu.Lock()
		written, progress, deadline := l.written, l.progress, l.moved.Add(stallMax)
		l.mu.Unlock()
		if written >= end {
			return
		}
		select {
		case <-progress:
		case <-time.After(time.Until(deadline)):
		}
	}
}

// ErrBlocked is the problem of a file whose write does not return.
var ErrBlocked = errors.New("a write does not return")

// Err returns the reason if the file does not take the waiting lines, and nil otherwise.
func (l *Log) Err() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	err := l.failure
	if err == nil && l.queued > l.written && time.Since(l.moved) >= stallMax {
		err = ErrBlocked
	}
	news := l.reported != (err != nil)
	l.reported = err != nil
	l.mu.Unlock()
	switch {
	case news && err != nil:
		l.problems.Error("the audit log cannot be written; its lines wait in memory, and the node will refuse log-ins and schema changes "+
			"when that is full; repair the file of --audit-log", "error", err)
	case news:
		l.problems.Info("the audit log can be written again")
	}
	if err != nil {
		return fmt.Errorf("the audit log cannot be written: %w", err)
	}
	return nil
}

func (l *Log) run(ctx context.Context) {
	defer close(l.done)
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var rest []byte // the lines that the file has not taken
	for last := false; !last; {
		wake := l.wake
		if len(rest) > 0 {
			wake = nil
		}
		select {
		case <-wake:
		case <-ticker.C:
			l.summarize(false)
		case <-ctx.Done():
			last = true
			l.summarize(true)
		}
		rest = l.write(rest)
	}
}

// write writes rest and the waiting lines. It returns the part that the file has not taken.
func (l *Log) write(rest []byte) []byte {
	l.mu.Lock()
	lines := append(rest, l.waiting...)
	l.waiting = nil
	l.mu.Unlock()
	if len(lines) == 0 {
		return nil
	}
	n, err := l.out.Write(lines)
	l.mu.Lock()
	l.written, l.moved, l.failure = l.written+int64(n), time.Now(), err
	close(l.progress)
	l.progress = make(chan struct{})
	l.mu.Unlock()
	_ = l.Err() // reports a change
	if n == len(lines) {
		return nil
	}
	return lines[n:]
}

// summarize logs the numbers of omitted and lost lines, and forgets the budgets that are full again. all includes the sources
// that have had a summary recently.
func (l *Log) summarize(all bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queued-l.written >= queueBytes {
		return
	}
	if l.lost > 0 {
		l.addLocked(l.format(slog.LevelError, "lines lost", []slog.Attr{slog.Int("count", l.lost)}))
		l.lost = 0
	}
	for source, b := range l.sources {
		if b.omitted > 0 && (all || now.Sub(b.summarized) >= summaryInterval) {
			l.addLocked(l.format(slog.LevelWarn, "lines omitted", []slog.Attr{slog.String("source", source), slog.Int("count", b.omitted)}))
			b.omitted, b.summarized = 0, now
		}
	}
	for _, budgets := range []map[string]*budget{l.roles, l.sources} {
		maps.DeleteFunc(budgets, func(_ string, b *budget) bool { return b.omitted == 0 && b.repaid.Before(now) })
	}
}

// Close writes the remaining lines. It returns ErrBlocked if a write does not return within stallMax. The goroutine then remains,
// because a write cannot be interrupted.
func (l *Log) Close() error {
	l.stop()
	select {
	case <-l.done:
		return l.Err()
	case <-time.After(stallMax):
		return fmt.Errorf("the audit log cannot be written: %w", ErrBlocked)
	}
}

// rate is the size and the refill rate of a budget.
type rate struct{ burstBytes, bytesPerSecond float64 }

func (r rate) timeFor(n float64) time.Duration {
	return time.Duration(n / r.bytesPerSecond * float64(time.Second))
}

// budget is a token bucket.
type budget struct {
	// repaid is the time at which the budget is full again.
	repaid time.Time
	// omitted is the number of lines that were left out since summarized.
	omitted    int
	summarized time.Time
}

func budgetOf(budgets map[string]*budget, name string) *budget {
	if budgets[name] == nil {
		budgets[name] = new(budget)
	}
	return budgets[name]
}

func (b *budget) spend(r rate, now time.Time, n int) {
	if b.repaid.Before(now) {
		b.repaid = now
	}
	b.repaid = b.repaid.Add(r.timeFor(float64(n)))
}

// delay returns how long it takes until the budget is no longer exceeded. b may be nil.
func (b *budget) delay(r rate, now time.Time) time.Duration {
	if b == nil || b.repaid.Before(now) {
		return 0
	}
	return max(b.repaid.Sub(now)-r.timeFor(r.burstBytes), 0)
}
