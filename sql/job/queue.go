package job

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
)

// ErrTaken is the error for a job that another process has claimed or finished, or that a statement has stopped.
var ErrTaken = errors.New("another process has the job")

// counter is the key of the last job ID.
var counter = keys.System("jobs/next-id")

// idsAhead is the number of IDs that a schema change reserves, so that DROP and TRUNCATE rarely wait for a write of the counter.
const idsAhead = 32

// The rows of jobs are in the first index of their table. Jobs of a Runner move to the second one when they end.
var (
	unfinished    = catalog.SystemSpan(catalog.SysJobs)
	historyPrefix = keys.IndexPrefix(nil, catalog.SysJobs, 2)
	history       = keys.Span{Start: historyPrefix, End: keys.PrefixEnd(historyPrefix)}
)

func historyKey(id uint64) keys.Key {
	return binary.BigEndian.AppendUint64(slices.Clone(historyPrefix), id)
}

// Scratch returns the keys in which a Worker can keep state that needs its own locks. The Worker must delete them.
func (j *Job) Scratch() keys.Span {
	start := binary.BigEndian.AppendUint64(keys.IndexPrefix(nil, catalog.SysJobs, 3), j.ID)
	return keys.Span{Start: start, End: keys.PrefixEnd(start)}
}

// Put writes the row of a job in a transaction. This does not commit before the counter has covered the ID of the job.
func Put(ctx context.Context, txn catalog.Txn, j *Job) error {
	txn.CommitNotBefore(j.idSince)
	return txn.Put(ctx, j.Key(), j.Encode())
}

// Queue is a node's view of the jobs. It is safe for concurrent use.
type Queue struct {
	db      catalog.DB
	node    keys.NodeID
	process uint64
	// culprit, pauseAll and gateway are those of Start. culprit becomes 0 when its crash has been counted.
	culprit           atomic.Uint64
	pauseAll, gateway bool
	// wake makes the Runner read the jobs.
	wake chan struct{}

	mu sync.Mutex
	// active are the jobs that this process works on.
	active map[uint64]bool
	// attached are the jobs of open transactions.
	attached map[*catalog.Collection][]*Job
}

// NewQueue returns the queue of a new process.
func NewQueue(db catalog.DB, node keys.NodeID, start Start) *Queue {
	q := &Queue{
		db: db, node: node, process: uint64(db.Now()), pauseAll: start.PauseAll, gateway: start.Gateway, wake: make(chan struct{}, 1),
		active: map[uint64]bool{}, attached: map[*catalog.Collection][]*Job{},
	}
	q.culprit.Store(start.Culprit)
	return q
}

// New returns a job that this process works on until Release. Its row does not exist yet.
func (q *Queue) New(ctx context.Context, kind Kind, spans ...keys.Span) (*Job, error) {
	var ahead int64
	if kind.SchemaChange() {
		ahead = idsAhead
	}
	id, since, err := q.db.Increment(ctx, counter, 1, ahead, true)
	if err != nil {
		return nil, err
	}
	j := &Job{ID: uint64(id), Kind: kind, Node: q.node, Process: q.process, Created: q.db.Now(), Spans: spans, idSince: since}
	if q.gateway {
		j.Flags = OfGateway
	}
	q.activate(j.ID)
	return j, nil
}

// Release ends the work of this process on a job. If its row still exists, any process may claim the job.
func (q *Queue) Release(j *Job) {
	q.mu.Lock()
	delete(q.active, j.ID)
	q.mu.Unlock()
}

// Write writes the row of a job outside of transactions.
func (q *Queue) Write(ctx context.Context, j *Job) error {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: j.Key(), Value: j.Encode()}}}
	return q.db.Send(ctx, &b)
}

// Save writes the state of a job. It returns ErrTaken if this process no longer owns the job.
func (q *Queue) Save(ctx context.Context, j *Job) error { return q.replace(ctx, j, j) }

// replace replaces the row of the job old. It returns ErrTaken if the job has another owner by now.
func (q *Queue) replace(ctx context.Context, old, j *Job) error {
	return q.db.Run(ctx, func(ctx context.Context, txn catalog.Txn) error {
		if err := Lock(ctx, txn, old); err != nil {
			return err
		}
		return Put(ctx, txn, j)
	})
}

// Delete deletes the row of a job, because its work is done.
func (q *Queue) Delete(ctx context.Context, j *Job) error {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpDelete, Key: j.Key()}}}
	return q.db.Send(ctx, &b)
}

// Attach releases a job when the transaction of coll ends, unless Take has returned it before.
func (q *Queue) Attach(coll *catalog.Collection, j *Job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.attached[coll] == nil {
		coll.Locks.AtRelease(func() {
			for _, j := range q.Take(coll) {
				q.Release(j)
			}
		})
	}
	q.attached[coll] = append(q.attached[coll], j)
}

// Take returns the jobs attached to a transaction, and detaches them.
func (q *Queue) Take(coll *catalog.Collection) []*Job {
	q.mu.Lock()
	defer q.mu.Unlock()
	jobs := q.attached[coll]
	delete(q.attached, coll)
	return jobs
}

// Claim makes this process the owner of a job. The job may be paused afterwards. The caller must call Release in any case.
func (q *Queue) Claim(ctx context.Context, j *Job) error {
	mine := *j
	q.takeOver(&mine)
	if err := q.replace(ctx, j, &mine); err != nil {
		return err
	}
	*j = mine
	q.tookOver(j)
	q.activate(j.ID)
	return nil
}

// Lock locks the row of a job in a transaction. It returns ErrTaken if the job has another owner by now.
func Lock(ctx context.Context, txn catalog.Txn, j *Job) error {
	_, err := lockOwn(ctx, txn, j)
	return err
}

// lockOwn is like Lock, and returns the present row.
func lockOwn(ctx context.Context, txn catalog.Txn, j *Job) (*Job, error) {
	is, err := read(ctx, txn, j.Key(), kv.LockUpdate)
	if err == nil && (is == nil || !is.sameOwner(j)) {
		return nil, ErrTaken
	}
	return is, err
}

func (j *Job) sameOwner(o *Job) bool {
	return j.Node == o.Node && j.Process == o.Process && j.Epoch == o.Epoch
}

// read returns the job with a key, or nil if there is none.
func read(ctx context.Context, txn catalog.Txn, key keys.Key, lock kv.LockStrength) (*Job, error) {
	value, ok, err := txn.Get(ctx, key, lock)
	if err != nil || !ok {
		return nil, err
	}
	return Decode(key, value)
}

// Abandoned reports whether no process works on a job, and this one may claim it. live reports whether a node is alive.
func (q *Queue) Abandoned(j *Job, live func(keys.NodeID) bool) bool {
	if j.Node != q.node {
		return !q.gateway && !live(j.Node)
	}
	if j.Process != q.process {
		return true
	}
	return !q.works(j.ID)
}

// activate records that this process works on a job.
func (q *Queue) activate(id uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.active[id] = true
}

// works reports whether this process works on a job.
func (q *Queue) works(id uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.active[id]
}

// SchemaChanges returns the schema-change jobs of all nodes. It wakes the Runner if there are other jobs.
func (q *Queue) SchemaChanges(ctx context.Context) ([]*Job, error) {
	all, err := q.scan(ctx, unfinished)
	own := slices.DeleteFunc(all, func(j *Job) bool { return !j.Kind.SchemaChange() })
	if len(own) < len(all) && !q.gateway {
		q.wakeRunner()
	}
	return own, err
}

func (q *Queue) wakeRunner() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// scan returns the jobs in a span, in the order of their IDs.
func (q *Queue) scan(ctx context.Context, span keys.Span) ([]*Job, error) {
	var out []*Job
	var rows kv.Rows
	for start := span.Start; start != nil; {
		rows.Reset()
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpScan, Key: start, EndKey: span.End, Rows: &rows}}}
		if err := q.db.Send(ctx, &b); err != nil {
			return nil, err
		}
		for key, value := range rows.Pairs {
			j, err := Decode(key, value)
			if err != nil {
				return nil, err
			}
			out = append(out, j)
		}
		start = slices.Clone(b.Ops[0].Resume)
	}
	return out, nil
}
