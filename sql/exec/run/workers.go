package run

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv/priority"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/txn"
)

// workerPool lets idle processors read for a statement. The operators queue tasks, such as a piece of a scan or a part of a join's
// look-ups, and take the results in order.
//
//	operators ── start ──> queue ──> workers, while processors are idle
//	    │                    │
//	    └────── finish ──────┴─────> the statement's goroutine, instead of waiting
//
// A worker is a goroutine that runs queued tasks. A task takes about a millisecond. After each task, the worker checks whether other
// goroutines wait for a processor. It exits if they do twice in a row, so a statement gives its extra processors back promptly.
// The statement never waits for a task that has not begun: it runs that task itself.
//
// A task reads with a fork of the transaction (txn.Txn.Fork), and uses neither the transaction itself nor the session. If it
// fails, the operator repeats the work with the transaction. So a statement reports the same errors with and without tasks.
//
// Each operator finishes or drops its tasks before it is closed. The statement waits for the workers at its end.
type workerPool struct {
	started sync.WaitGroup
	// bytes is the memory that is accounted for all tasks. Only the statement's goroutine uses it.
	bytes int64
	mu    struct {
		sync.Mutex
		queue   []*Task // tasks that have not begun, oldest first
		running int     // number of workers
	}
}

// Task is work that any goroutine may do. That goroutine owns everything that work uses, until done is closed.
type Task struct {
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

// MayFork reports whether tasks may read the keys in [start, end). Keys of other nodes do not qualify, because more requests would
// only add round trips.
func (r *State) MayFork(start, end []byte) bool {
	return r.MayForkAnywhere() && r.Txn.Local(start, end, true)
}

// MayForkAnywhere is like MayFork, but does not check where the keys are.
func (r *State) MayForkAnywhere() bool {
	return r.Workers != 0 && r.Plan != nil && r.OnlyReads()
}

// MayGetWorker reports whether tasks are worthwhile. It is optimistic, because a task that no worker takes costs little.
func (r *State) MayGetWorker() bool { return r.ForceParallel || IdleProcessors(r.Eval.Turn) >= 0 }

// IdleProcessors returns the number of processors minus the number of running and runnable goroutines. A negative result means
// that goroutines wait for a processor. All work of the node counts, such as replication and compactions. The result is briefly
// too low while a thread of the Go scheduler looks for work. A crowded node has none for a turn with low priority.
func IdleProcessors(turn *priority.Turn) int {
	if !turn.MayHaveHelpers() {
		return -1
	}
	processors, busy := priority.Load()
	return min(processors, runtime.NumCPU()) - busy // the scheduler may have more processors than there are cores
}

// StartTask queues work that reads keys in [start, end), with results of about the given size. It returns nil if that is not
// possible now.
func (r *State) StartTask(start, end []byte, bytes int64, work func(ctx context.Context, t txn.View) error) *Task {
	if r.workers == nil {
		r.workers = &workerPool{}
	}
	pool := r.workers
	if r.Mem.Available() < tasksRoom*(pool.bytes+bytes) || r.Mem.Grow(bytes) != nil {
		return nil
	}
	t := r.AtSnapshot()
	task := &Task{work: work, bytes: bytes, fork: t.Fork(t.At, start, end), done: make(chan struct{})}
	if task.fork == nil {
		r.Mem.Shrink(bytes)
		return nil
	}
	task.ctx, task.cancel = context.WithCancel(r.Ctx)
	pool.bytes += bytes
	pool.mu.Lock()
	pool.mu.queue = append(pool.mu.queue, task)
	pool.mu.Unlock()
	r.startWorker()
	return task
}

// startWorker starts a worker if a task waits and a processor is idle.
func (r *State) startWorker() {
	pool, force, turn := r.workers, r.ForceParallel, r.Eval.Turn
	pool.mu.Lock()
	wanted := len(pool.mu.queue) > 0 && pool.mu.running < r.Workers
	pool.mu.Unlock()
	if !wanted || !turn.MayHaveHelpers() || !force && IdleProcessors(turn) <= 0 {
		return
	}
	pool.mu.Lock()
	pool.mu.running++
	pool.mu.Unlock()
	pool.started.Go(func() {
		crowded := 0 // one sample can be wrong, see IdleProcessors
		for task := pool.nextOrLeave(true); task != nil; task = pool.nextOrLeave(crowded < 2) {
			task.run()
			if force && turn.MayHaveHelpers() || IdleProcessors(turn) >= 0 {
				crowded = 0
			} else {
				crowded++
			}
		}
	})
}

// nextOrLeave returns the next task for a worker. If there is none, or if stay is false, the worker must end.
func (pool *workerPool) nextOrLeave(stay bool) *Task {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	if !stay || len(pool.mu.queue) == 0 {
		pool.mu.running--
		return nil
	}
	return pool.removeLocked(0)
}

// claim removes task from the queue and returns it. If task has already begun and orOther is set, claim removes and returns the oldest
// queued task instead. It returns nil if it has removed nothing.
func (pool *workerPool) claim(task *Task, orOther bool) *Task {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	if i := slices.Index(pool.mu.queue, task); i >= 0 || orOther && len(pool.mu.queue) > 0 {
		return pool.removeLocked(max(i, 0))
	}
	return nil
}

func (pool *workerPool) removeLocked(i int) *Task {
	task := pool.mu.queue[i]
	pool.mu.queue = slices.Delete(pool.mu.queue, i, i+1)
	return task
}

// run does the work of the task. It records an error for FinishTask.
func (task *Task) run() {
	defer close(task.done)
	task.err = Guarded(func() error { return task.work(task.ctx, txn.View{From: task.fork}) })
}

// Guarded calls work, and returns an abort or a panic as an error. Each goroutine that helps a statement does its work within it.
func Guarded(work func() error) error {
	return guard.Run(func() (err error) {
		defer RecoverAbort(&err)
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

// FinishTask waits for a task to end, and runs queued tasks in the meantime. It reports whether the results are valid. If so, the
// task's reads have become reads of the transaction. If the task has panicked, FinishTask aborts the statement.
func (r *State) FinishTask(task *Task) bool {
	for !closed(task.done) {
		next := r.workers.claim(task, true)
		if next == nil {
			<-task.done // the task ends with the statement's context
			break
		}
		r.startWorker()
		next.run()
		r.Eval.Turn.GiveWay(r.Ctx)
	}
	if task.err != nil {
		r.DropTask(task)
		if guard.Panicked(task.err) {
			Abort(task.err)
		}
		return false
	}
	fork := task.fork
	r.releaseTask(task)
	return fork.Join()
}

// DropTask stops a task whose results are not needed. It does nothing if the task is nil, or has been finished or dropped.
func (r *State) DropTask(task *Task) {
	if task == nil || task.fork == nil {
		return
	}
	task.cancel()
	if r.workers.claim(task, false) == nil {
		<-task.done
	}
	task.fork.Discard()
	r.releaseTask(task)
}

// releaseTask releases the context and the memory of a task that has ended.
func (r *State) releaseTask(task *Task) {
	task.fork = nil
	task.cancel()
	r.workers.bytes -= task.bytes
	r.Mem.Shrink(task.bytes)
}
