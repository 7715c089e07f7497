package changefeed

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/replication/logical"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// feed is one run of a change feed job. It receives changes from a logical.Stream, as its logical.Handler, and turns them into messages.
type feed struct {
	// ctx is the context of this run of the job. It is a field because the methods of logical.Handler take no context.
	ctx  context.Context
	db   catalog.DB
	past kv.Sender
	task *task
	out  *output
	enc  encoder
	// topics describes the tables that the feed watches. The feed reads changes in consecutive time intervals, and topics has the tables'
	// schemas as of the start of the current interval. It is nil until the feed has read the catalog.
	topics []*topic
	// ts is the commit timestamp of the transaction that the feed is processing. The field view describes the schema of the watched tables
	// after this transaction.
	ts   hlc.Timestamp
	view view
	// The field held buffers those row changes of the current transaction that free a primary key, such as deletes. Another row may take
	// that key later in the transaction, and the feed must then send one combined message for the key (held.go).
	held heldChanges
}

// view describes the tables that a change feed watches, in one version of the catalog. It also says how these tables differ from the start
// of the time interval that the feed is reading. The feed needs this because a schema change can alter rows without writing them, as ADD
// COLUMN with a default does.
type view struct {
	coll        *catalog.Collection
	topics      []*topic
	differences []difference
	// denied is the permission error if, in this version of the catalog, the feed's role may not read the tables. Otherwise it is nil.
	denied error
}

// Run implements job.Worker.
func (f *Feeds) Run(ctx context.Context, run *job.Run) error {
	t := new(task)
	if err := json.Unmarshal(run.Job.Payload, t); err != nil {
		return job.Permanent(job.ErrMalformed)
	}
	if err := t.convert(ctx, f.Secrets.Open); err != nil {
		return err
	}
	s, err := f.openSink(t, fmt.Sprintf("%d-%x", run.Job.ID, uint64(f.DB.Now())))
	if err != nil {
		return job.Permanent(err)
	}
	defer s.close()
	fd := &feed{
		ctx: ctx, db: f.DB, past: f.History, task: t, out: &output{run: run, sink: s, task: t},
		enc: encoder{task: t, ec: expr.NewEvalContext(ctx, types.DefaultSettings())},
	}
	err = fd.run(f.stream(fd, max(t.Start, run.Job.HighWater)), t.Scan && run.Job.HighWater == 0)
	if _, gone := errors.AsType[*kv.BeforeGCError](err); gone {
		return job.Permanent(sqlstate.From(err))
	}
	return err
}

func (f *Feeds) stream(fd *feed, after hlc.Timestamp) *logical.Stream {
	cfg := logical.Config{
		DB: f.DB, History: f.History, Catalog: f.Catalog, Database: fd.task.Database, After: after,
		Tables: fd.watches, EndsWindow: fd.endsWindow, WholeUpdates: true,
	}
	if !isWebhook(fd.task.Sink) {
		cfg.Pause = checkpointMin // shorter windows would not end a file any earlier
	}
	return logical.NewStream(cfg)
}

func (f *feed) run(stream *logical.Stream, scan bool) error {
	// Read an empty interval of time. This yields no changes, but makes the stream load the catalog.
	start, err := stream.Read(f.ctx, stream.Resolved(), f)
	if err != nil {
		return err
	}
	f.topics = topicsOf(stream.Catalog(), f.task.Tables)
	if err := cmp.Or(checkExist(f.topics), job.Permanent(f.task.checkPastRights(stream.Catalog(), start))); err != nil {
		return err
	}
	if scan {
		if err := f.initialScan(start); err != nil {
			return err
		}
	}
	if err := f.out.checkpoint(f.ctx, start); err != nil {
		return err
	}
	for f.task.Follow {
		resolved, err := stream.Next(f.ctx, f, f.out.patience(f.db.Now()))
		if err == nil {
			err = f.endWindow(stream.Catalog(), resolved)
		}
		if err == nil && f.out.untilCheckpoint() <= 0 {
			err = f.out.checkpoint(f.ctx, resolved)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *feed) initialScan(ts hlc.Timestamp) error {
	for _, t := range f.topics {
		if err := f.out.run.Checkpoint(f.ctx, func(s *job.State) { s.Step = "initial scan" }); err != nil {
			return err
		}
		if err := f.scan(t, t.leaves, ts, inserts); err != nil {
			return err
		}
	}
	return nil
}

// checkExist returns a permanent error if a table was dropped.
func checkExist(topics []*topic) error {
	for _, t := range topics {
		if t.table == nil {
			return job.Permanent(sqlstate.New(sqlstate.UndefinedTable, "table %s was dropped", t.Name))
		}
	}
	return nil
}

// watches reports whether a table is watched, or is a partition of a watched table.
func (f *feed) watches(coll *catalog.Collection, t *catalog.Table) bool {
	for ; t != nil; t = coll.Table(t.Parent) {
		if slices.ContainsFunc(f.task.Tables, func(n namedTable) bool { return n.ID == t.ID }) {
			return true
		}
	}
	return false
}

// viewOf looks up the watched tables in the version of the catalog at ts. It compares them with their state at the start of the time
// interval that the feed is reading (f.topics).
func (f *feed) viewOf(coll *catalog.Collection, ts hlc.Timestamp) view {
	v := view{coll: coll, topics: topicsOf(coll, f.task.Tables), denied: job.Permanent(f.task.checkPastRights(coll, ts))}
	for i, t := range f.topics {
		v.differences = append(v.differences, t.differenceTo(v.topics[i]))
	}
	return v
}

// endsWindow reports whether a schema change needs action from the feed. The argument is the catalog after the change. If the result is
// true, the feed ends its current interval of changes (its window) at the timestamp of the schema change, and calls feed.endWindow. This
// happens in two cases:
//   - The schema change alters the rows of a watched table. endWindow then sends these rows.
//   - The feed's role has lost a privilege. endWindow then stops the feed.
func (f *feed) endsWindow(coll *catalog.Collection) bool {
	// The time of the schema change is unknown here. hlc.Max always checks the privileges, which at worst ends a window needlessly.
	v := f.viewOf(coll, hlc.Max)
	return v.denied != nil || slices.ContainsFunc(v.differences, func(d difference) bool { return !d.empty() })
}

// Begin implements logical.Handler.
func (f *feed) Begin(ts hlc.Timestamp, coll *catalog.Collection) error {
	f.ts = ts
	if coll != f.view.coll {
		f.view = f.viewOf(coll, ts)
	}
	return nil
}

// Truncate implements logical.Handler, and does nothing. The feed instead detects a TRUNCATE by comparing the table's descriptors before
// and after a schema change (see feed.endWindow).
func (*feed) Truncate(logical.Truncation) error { return nil }

// Message implements logical.Handler, and does nothing. Messages from pg_logical_emit_message are stored only in the change log of
// replication slots, which a change feed does not read.
func (*feed) Message(logical.Message) error { return nil }

// Commit implements logical.Handler.
func (f *feed) Commit(hlc.Timestamp) error {
	held := f.held
	f.held = heldChanges{}
	for _, c := range held.list {
		if c.isPending() && !f.view.differences[c.topic].reload {
			if err := f.send(f.view.topics[c.topic], c.leaf, f.ts, c.old, c.new); err != nil {
				return err
			}
		}
	}
	return nil
}

// Row handles the change of one row, and implements logical.Handler. It skips the change if the same transaction has also altered the whole
// table or partition, as TRUNCATE does. The feed then sends all rows of that table or partition afresh (see feed.endWindow).
func (f *feed) Row(r logical.Row) error {
	for i, t := range f.view.topics {
		if t.leafOf[r.Table.ID] == nil || f.view.denied != nil {
			continue
		}
		d := &f.view.differences[i]
		if d.removed != nil {
			*d = difference{reload: true} // the row may have had its key in a removed partition
		}
		if d.reload || f.topics[i].leafOf[r.Table.ID] == nil {
			continue
		}
		if err := f.change(i, r); err != nil {
			return err
		}
	}
	return nil
}

// change sends the change of one row in the i-th watched table. A consumer expects at most one message for each primary key and
// transaction. But a transaction may delete the row with key 1, and insert another row with key 1. If the table stores its rows under
// hidden row IDs, these are two separate changes. In that case, this method buffers the first change, and combines it with the second
// (held.go).
func (f *feed) change(i int, r logical.Row) error {
	t, leaf := f.view.topics[i], r.Table
	clustered := keyOf(leaf) == &leaf.Primary
	if clustered && (r.Old == nil || r.New == nil) {
		return f.send(t, leaf, f.ts, r.Old, r.New)
	}
	was, is := f.enc.keyText(t, leaf, r.Old), f.enc.keyText(t, leaf, r.New)
	switch {
	case was == is:
		return f.send(t, leaf, f.ts, r.Old, r.New)
	case clustered:
		if err := f.send(t, leaf, f.ts, r.Old, nil); err != nil {
			return err
		}
		return f.send(t, leaf, f.ts, nil, r.New)
	case r.Old == nil: // inserts come last
		return f.send(t, leaf, f.ts, f.held.takeOld(heldKey{i, is}), r.New)
	}
	f.held.at(heldKey{i, was}, leaf).old = f.held.keep(r.Old)
	if r.New != nil {
		f.held.at(heldKey{i, is}, leaf).new = f.held.keep(r.New)
	}
	if r.Large && f.held.bytes > heldBytesMax {
		f.view.differences[i] = difference{reload: true} // the transaction ends its window
	}
	return nil
}

func (f *feed) send(t *topic, leaf *catalog.Table, ts hlc.Timestamp, old, new types.Row) error {
	message, err := f.enc.change(t, leaf, ts, old, new)
	if err != nil {
		return err
	}
	return f.out.add(f.ctx, ts, message)
}

// endWindow runs after the feed has received all changes up to ts. Its first argument is the catalog as of ts. A schema change at ts may
// have altered rows without writing them, as ADD COLUMN with a default does. endWindow sends these rows. It returns an error if a watched
// table was dropped or a privilege was lost.
func (f *feed) endWindow(coll *catalog.Collection, ts hlc.Timestamp) error {
	if coll != f.view.coll {
		f.view = f.viewOf(coll, ts)
	}
	if end := cmp.Or(checkExist(f.view.topics), f.view.denied); end != nil {
		// A table was dropped or a privilege was lost at ts, so the feed ends. Record that it is complete up to just before ts.
		if err := f.out.checkpoint(f.ctx, ts.Prev()); err != nil {
			return err
		}
		return end
	}
	for i, t := range f.view.topics {
		if err := f.sendDifference(f.topics[i], t, f.view.differences[i], ts); err != nil {
			return err
		}
	}
	f.topics = f.view.topics
	clear(f.view.differences)
	return f.out.endWindow(f.ctx)
}

func (f *feed) sendDifference(old, t *topic, d difference, ts hlc.Timestamp) error {
	if d.reload {
		if err := f.out.add(f.ctx, ts, f.enc.truncation(t, ts)); err != nil {
			return err
		}
		d.added = t.leaves
	}
	if err := f.scan(old, d.removed, ts, deletes); err != nil {
		return err
	}
	return f.scan(t, d.added, ts, inserts)
}

// scanKind says whether feed.scan sends the rows as inserts or as deletes.
type scanKind bool

const (
	inserts scanKind = true  // the rows that exist at the timestamp
	deletes scanKind = false // the rows that have existed until the timestamp
)

// scan sends all rows of the given tables or partitions as inserts or deletes, in messages with the timestamp ts.
func (f *feed) scan(t *topic, leaves []*catalog.Table, ts hlc.Timestamp, kind scanKind) error {
	for _, leaf := range leaves {
		at, send := ts, func(row types.Row) error { return f.send(t, leaf, ts, nil, row) }
		if kind == deletes {
			at, send = ts.Prev(), func(row types.Row) error { return f.send(t, leaf, ts, row, nil) }
		}
		if err := logical.Scan(f.ctx, f.past, leaf, at, send); err != nil {
			return err
		}
	}
	return nil
}
