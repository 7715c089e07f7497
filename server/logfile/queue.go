package logfile

import (
	"bytes"
	"context"
	"io"
	"sync"
)

const (
	// queueBytes limits the lines that wait. It is enough for about 50,000 lines about statements.
	queueBytes = 16 << 20
	// reserveBytes is further room for urgent lines.
	reserveBytes = 1 << 20
)

// Queue passes lines to a writer that may block, such as a full pipe or a file on a hung disk. Its callers never wait for the
// writer, because they may hold locks that other nodes need. If too many lines wait, the Queue drops new ones and counts them.
// It is safe for concurrent use.
type Queue struct {
	out    io.Writer
	report func(dropped int)
	done   chan struct{}

	mu      sync.Mutex
	changed sync.Cond
	waiting []task
	// bytes is the size of all unwritten lines, including those that run has taken from waiting.
	bytes   int
	dropped int
	closed  bool
}

// task is a line to write or a function to call.
type task struct {
	line []byte
	call func()
}

// NewQueue starts the goroutine that writes to out, with one call for each line. It ignores the errors of out. When it has caught
// up with the point at which lines were dropped, it calls report, which may write to out. The caller must close the Queue.
func NewQueue(out io.Writer, report func(dropped int)) *Queue {
	q := &Queue{out: out, report: report, done: make(chan struct{})}
	q.changed.L = &q.mu
	go q.run()
	return q
}

// Ordinary returns a writer for lines that may come in floods. Each write must be one line.
func (q *Queue) Ordinary() io.Writer { return entrance{q, queueBytes} }

// Urgent is like Ordinary, but its lines also have room that ordinary ones cannot take. All lines keep their order.
func (q *Queue) Urgent() io.Writer { return entrance{q, queueBytes + reserveBytes} }

// entrance admits lines as long as the queue stays within a number of bytes.
type entrance struct {
	q     *Queue
	limit int
}

// Write implements io.Writer. It never fails.
func (e entrance) Write(line []byte) (int, error) {
	q := e.q
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || q.bytes+len(line) > e.limit {
		q.dropped++
	} else {
		q.waiting = append(q.waiting, task{line: bytes.Clone(line)})
		q.bytes += len(line)
	}
	q.changed.Signal()
	return len(line), nil
}

// Do makes the goroutine call f after the lines that wait now. It is for rare operations on the writer, which can block like a
// write. A full queue does not drop them.
func (q *Queue) Do(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.waiting = append(q.waiting, task{call: f})
		q.changed.Signal()
	}
}

func (q *Queue) run() {
	defer close(q.done)
	for {
		tasks, dropped, last := q.take()
		for i, t := range tasks {
			tasks[i] = task{} // free each line as soon as it no longer counts
			q.perform(t)
		}
		if dropped > 0 {
			q.report(dropped)
		}
		if last {
			return
		}
	}
}

// take waits for work, and returns all of it.
func (q *Queue) take() (tasks []task, dropped int, last bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) == 0 && q.dropped == 0 && !q.closed {
		q.changed.Wait()
	}
	tasks, dropped = q.waiting, q.dropped
	q.waiting, q.dropped = nil, 0
	return tasks, dropped, q.closed
}

func (q *Queue) perform(t task) {
	if t.call != nil {
		t.call()
		return
	}
	_, _ = q.out.Write(t.line) // there is no place to report the error
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= len(t.line)
}

// Close refuses further lines, and waits until the others are written or ctx ends. In the second case, the goroutine remains until
// the writer continues, because a write cannot be interrupted. Close may be called more than once.
func (q *Queue) Close(ctx context.Context) error {
	q.mu.Lock()
	q.closed = true
	q.changed.Signal()
	q.mu.Unlock()
	select {
	case <-q.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
