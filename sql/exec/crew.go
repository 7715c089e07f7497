package exec

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/txn"
)

// crew lets idle processors read for a statement. The operators queue tasks, such as a piece of a scan or a part of a join's
// look-ups, and take the results in order.
//
//	operators ── start ──> queue ──> helpers, while processors are idle
//	    │                    │
//	    └────── finish ──────┴─────> the statement's goroutine, instead of waiting
//
// A helper is a goroutine that runs queued tasks. A task takes about a millisecond. After each task, the helper checks whether other
// goroutines wait for a processor. It exits if they do twice in a row, so a statement gives its extra processors back promptly.
// The statement never waits for a task that has not begun: it runs that task itself.
//
// A task reads with a fork of the transaction (txn.Txn.Fork), and uses neither the transaction itself nor the session. If it
// fails, the operator repeats the work with the transaction. So a statement reports the same errors with and without tasks.
//
// Each operator finishes or drops its tasks before it is closed. The statement waits for the helpers at its end.
type crew struct {
	helpers sync.WaitGroup
	// bytes is the memory that is accounted for all tasks. Only the statement's goroutine uses it.
	bytes int64
	mu    struct {
		sync.Mutex
		queue   []*task // tasks that have not begun, oldest first
		running int     // number of helpers
	}
}

// task is work that any goroutine may do. That goroutine owns everything that work uses, until done is closed.
type task struct {
	work func(ctx context.Context, t txn.View) error
	fork txn.Fork
	// bytes is the memory that is accounted for the results.
	bytes  int64
	ctx    context.Context
	cancel context.CancelFunc

	done chan struct{}
	err  error
}

// A task starts only if the free memory is at least tasksRoom times the memory of all tasks of the statement. Tasks are optional, so
// they must not take the memory that operators need.
const tasksRoom = 16

// mayFork reports whether tasks may read the keys in [start, end). Keys of other nodes do not qualify, because more requests would
// only add round trips.
func (r *run) mayFork(start, end []byte) bool {
	return r.mayForkAnywhere() && r.c.Txn.Local(start, end)
}

// mayForkAnywhere is like mayFork, but does not check where the keys are.
func (r *run) mayForkAnywhere() bool {
	return r.c.Workers != 0 && r.plan != nil && r.onlyReads()
}

// hasHelp reports whether tasks are worthwhile. It is optimistic, because a task that no helper takes costs little.
func (r *run) hasHelp() bool { return r.c.ForceParallel || idleProcessors() >= 0 }

// idleProcessors returns the number of processors minus the number of running and runnable goroutines. A negative result means
// that goroutines wait for a processor. All work of the node counts, such as replication and compactions. The result is briefly
// too low while a thread of the Go scheduler looks for work.
func idleProcessors() int {
	processors, busy := expr.SchedulerLoad()
	return min(processors, runtime.NumCPU()) - busy // the scheduler may have more processors than there are cores
}

// yieldWith makes the goroutine that uses ec yield the processor as the statement does.
func (r *run) yieldWith(ec *expr.EvalContext) {
	if !r.ec.Turn.IsZero() {
		ec.Turn, ec.Yielders = time.Now(), r.ec.Yielders
	}
}

// startTask queues work that reads keys in [start, end), with results of about the given size. It returns nil if that is not
// possible now.
func (r *run) startTask(start, end []byte, bytes int64, work func(ctx context.Context, t txn.View) error) *task {
	if r.crew == nil {
		r.crew = &crew{}
	}
	c := r.crew
	if r.c.Mem.Available() < tasksRoom*(c.bytes+bytes) || r.c.Mem.Grow(bytes) != nil {
		return nil
	}
	t := r.txn()
	j := &task{work: work, bytes: bytes, fork: t.Fork(t.At, start, end), done: make(chan struct{})}
	if j.fork == nil {
		r.c.Mem.Shrink(bytes)
		return nil
	}
	j.ctx, j.cancel = context.WithCancel(r.ctx)
	c.bytes += bytes
	c.mu.Lock()
	c.mu.queue = append(c.mu.queue, j)
	c.mu.Unlock()
	r.callHelper()
	return j
}

// callHelper starts a helper if a task waits and a processor is idle.
func (r *run) callHelper() {
	c, force := r.crew, r.c.ForceParallel
	c.mu.Lock()
	wanted := len(c.mu.queue) > 0 && c.mu.running < r.c.Workers
	c.mu.Unlock()
	if !wanted || !force && idleProcessors() <= 0 {
		return
	}
	c.mu.Lock()
	c.mu.running++
	c.mu.Unlock()
	c.helpers.Go(func() {
		crowded := 0 // one sample can be wrong, see idleProcessors
		for j := c.nextOrLeave(true); j != nil; j = c.nextOrLeave(crowded < 2) {
			j.run()
			if force || idleProcessors() >= 0 {
				crowded = 0
			} else {
				crowded++
			}
		}
	})
}

// nextOrLeave returns the next task for a helper. If there is none, or if stay is false, the helper must end.
func (c *crew) nextOrLeave(stay bool) *task {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !stay || len(c.mu.queue) == 0 {
		c.mu.running--
		return nil
	}
	return c.removeLocked(0)
}

// claim removes j from the queue and returns it. If j has already begun and orOther is set, claim removes and returns the oldest
// queued task instead. It returns nil if it has removed nothing.
func (c *crew) claim(j *task, orOther bool) *task {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.mu.queue, j); i >= 0 || orOther && len(c.mu.queue) > 0 {
		return c.removeLocked(max(i, 0))
	}
	return nil
}

func (c *crew) removeLocked(i int) *task {
	j := c.mu.queue[i]
	c.mu.queue = slices.Delete(c.mu.queue, i, i+1)
	return j
}

// run does the work of the task. It records an error for finishTask.
func (j *task) run() {
	defer close(j.done)
	j.err = helping(func() error { return j.work(j.ctx, txn.View{From: j.fork}) })
}

// helping calls work, and returns an abort or a panic as an error. Each goroutine that helps a statement does its work within it.
func helping(work func() error) error {
	return guard.Run(func() (err error) {
		defer recoverAbort(&err)
		return work()
	})
}

// closed reports whether c is closed. It does not wait.
func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// finishTask waits for a task to end, and runs queued tasks in the meantime. It reports whether the results are valid. If so, the
// task's reads have become reads of the transaction. If the task has panicked, finishTask aborts the statement.
func (r *run) finishTask(j *task) bool {
	for !closed(j.done) {
		next := r.crew.claim(j, true)
		if next == nil {
			<-j.done // the task ends with the statement's context
			break
		}
		r.callHelper()
		next.run()
	}
	if j.err != nil {
		r.dropTask(j)
		if guard.Panicked(j.err) {
			panic(abort{j.err})
		}
		return false
	}
	fork := j.fork
	r.releaseTask(j)
	r.awaitPage()
	return fork.Join()
}

// dropTask stops a task whose results are not needed. It does nothing if the task is nil, or has been finished or dropped.
func (r *run) dropTask(j *task) {
	if j == nil || j.fork == nil {
		return
	}
	j.cancel()
	if r.crew.claim(j, false) == nil {
		<-j.done
	}
	j.fork.Discard()
	r.releaseTask(j)
}

// releaseTask releases the context and the memory of a task that has ended.
func (r *run) releaseTask(j *task) {
	j.fork = nil
	j.cancel()
	r.crew.bytes -= j.bytes
	r.c.Mem.Shrink(j.bytes)
}
