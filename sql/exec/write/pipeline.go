package write

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// pipeline applies the changes of one INSERT, UPDATE, DELETE or MERGE, or of one action of a foreign key. Its owner calls begin, then
// apply for each row, and then end.
type pipeline struct {
	r *State
	// root is the table that the statement names. parts has its partitions or its inheriting tables, or is nil.
	root  *target
	parts map[catalog.ID]*target
	// router replaces root when an updated row leaves its partition. It may be nil.
	router func() (*target, error)
	// instead says that root is a view with INSTEAD OF triggers.
	instead bool
	// batches permits changes to wait in the queue, so that the checks of their keys share a round trip.
	batches bool
	// upserts implements ON CONFLICT, or is nil.
	upserts *upserter
	// postponed is set if a row may take a key that a later row gives up.
	postponed *postponed
	returning returning

	began beginning
	// readAt is the result of State.ForeignWrites when the old rows were read, or 0.
	readAt int
	// ended has the AFTER STATEMENT triggers.
	ended []TriggerEvent
	// inserted, updated and deleted count the written changes.
	inserted, updated, deleted int64

	// queue has the changes that are prepared but not written. queuedBytes is the size of their copied values.
	queue       []change
	queuedBytes int64
	// rows and keys are memory for the new rows and keys of the queue.
	rows []types.Row
	keys []uniqueKey
}

// beginning describes the transaction before a statement or an action of a foreign key.
type beginning struct {
	// seq is the number of its last write.
	seq uint32
	// ts is the timestamp of the statement's snapshot. An action does not set it.
	ts hlc.Timestamp
	// writes gets an entry for a table when it is first needed. It is sorted by table.
	writes []earlierWrites
}

// queueRows is the number of changes whose keys are checked in one round.
const queueRows = 256

// begin starts the statement for each of its events.
func (p *pipeline) begin(events ...catalog.TriggerType) (err error) {
	p.queue, p.began.writes = p.queue[:0], p.began.writes[:0] // a point statement reuses its pipeline, also after a panic
	p.began.ts = p.r.Txn.ReadTimestamp()
	if p.r.first == nil {
		p.r.first, p.began.seq = p, p.r.Txn.Meta().Seq
	} else {
		p.began.seq = p.r.first.began.seq
	}
	p.ended, err = p.root.aroundStatement(events...)
	return err
}

// apply passes a change through the pipeline. It returns false if a trigger skips the change.
func (p *pipeline) apply(c change) (ok bool, err error) {
	if err := p.postponed.err(); err != nil {
		return false, err
	}
	if p.instead {
		return p.fireInstead(&c)
	}
	if ok, err = p.prepare(&c); !ok || err != nil {
		return false, err
	}
	// COPY can repeat an execution after ErrPartitionChanged only if it has routed all rows before it writes the first.
	routesFirst := p.r.Load != nil && p.parts != nil
	reads := len(c.newKeys) > 0 || c.needsKeyLock() || c.needsKept()
	waits := p.batches && (len(p.queue) > 0 || reads || routesFirst || p.r.mayProve(&c))
	if waits && c.input != nil { // an INSERT flushes the queue while its values are valid
		p.queuedBytes += c.copyValues()
	}
	if !waits && len(p.queue) == 0 && p.upserts == nil && !reads {
		c.checkedAt = p.r.ForeignWrites()
		return true, p.write(&c)
	}
	p.queue = append(p.queue, c)
	if waits && len(p.queue) < queueRows && p.queuedBytes < run.BatchBytes {
		return true, nil
	}
	return true, p.flush()
}

// prepare computes the final row and its table, and checks all that concerns this row alone. It returns false if a trigger skips
// the change.
func (p *pipeline) prepare(c *change) (ok bool, err error) {
	if err := p.loadUsed(c); err != nil {
		return false, err
	}
	switch c.event() {
	case catalog.TriggerInsert:
		ok, err = p.beforeInsert(c)
	case catalog.TriggerUpdate:
		ok, err = p.beforeUpdate(c)
	case catalog.TriggerDelete:
		ok, err = p.beforeRow(c, catalog.TriggerDelete)
	}
	if !ok || err != nil {
		return false, err
	}
	if c.to == nil {
		return true, p.loadIndexed(c)
	}
	if err := c.complete(); err != nil {
		return false, err
	}
	if err := p.loadIndexed(c); err != nil {
		return false, err
	}
	return true, p.findNewKeys(c)
}

// beforeInsert routes a new row to its partition, and fires the BEFORE triggers there.
func (p *pipeline) beforeInsert(c *change) (ok bool, err error) {
	if c.to.w.t.Partitioned() {
		if err := p.route(c); err != nil {
			return false, err
		}
	}
	if err := c.to.w.assignRowID(c.row); err != nil {
		return false, err
	}
	// The triggers between the two halves of a move see neither row.
	if c.from != nil && (c.to.w.t.FiresBeforeRows(catalog.TriggerInsert) || hasConditions(c.from.w.t)) {
		if err := p.vacate(c); err != nil {
			return false, err
		}
		if err := p.r.queueDelete(c); err != nil {
			return false, err
		}
	}
	return p.beforeRow(c, catalog.TriggerInsert)
}

// beforeUpdate fires the BEFORE triggers of an update. If the row then belongs to another partition, it also fires those of a delete
// and an insert.
func (p *pipeline) beforeUpdate(c *change) (ok bool, err error) {
	if err := c.lockForTriggers(); err != nil {
		return false, err
	}
	if ok, err = p.beforeRow(c, catalog.TriggerUpdate); !ok {
		return false, err
	}
	if leaves, err := p.leave(c); !leaves || err != nil {
		return true, err
	}
	if !invariant.Mutated(invariant.SkipMoveTriggers) {
		if ok, err = p.beforeRow(c, catalog.TriggerDelete); !ok {
			return false, err
		}
	}
	written, err := p.r.WrittenByFunction(c.key, p.began.seq)
	if written { // the error of the delete comes before those of the insert
		err = p.checkOld(c)
	}
	if err != nil {
		return false, err
	}
	if ok, err = p.beforeInsert(c); ok || err != nil {
		return ok, err
	}
	c.row = nil
	if p.r.Plan.Kind != plan.KindMerge { // the transition table of an UPDATE has the old row; for MERGE, store collects the delete
		if err := c.collectInAncestors(); err != nil {
			return false, err
		}
	}
	c.to = nil // as in PostgreSQL, the trigger prevents only the insert, and the statement does not count the row
	if err := p.r.readKept(c); err != nil {
		return false, err
	}
	return false, p.store(c)
}

// flush writes the queue.
func (p *pipeline) flush() (err error) {
	if p.upserts != nil {
		err = inHalves(p.queue, p.upserts.upsertSome)
	} else {
		err = p.writeAll(p.queue)
	}
	clear(p.queue)
	p.queue, p.keys, p.queuedBytes = p.queue[:0], p.keys[:0], 0
	return err
}

// writeAll checks the keys of prepared changes together, and writes the changes in order.
func (p *pipeline) writeAll(changes []change) error {
	if err := p.r.readKeptOfBatch(changes); err != nil {
		return err
	}
	ledger, err := p.r.lockKeys(changes)
	if q := &p.r.constraints; err == nil {
		q.exclusionsProven, err = p.r.conflictFree(changes)
		defer func() { q.exclusionsProven = false }()
	}
	for i := 0; i < len(changes) && err == nil; i++ {
		c := &changes[i]
		k, failure := ledger.firstTaken(c)
		if failure != nil {
			return failure
		}
		if k != nil {
			if err = p.checkOld(c); err == nil { // its error comes before that of the key
				err = p.postponeOrFail(c, k)
			}
			if err == errKeyFreed {
				i, err = i-1, nil // the change may have further keys
			}
		} else if err = p.write(c); err == nil {
			err = ledger.wrote(c)
		}
	}
	return err
}

// write completes a change whose new keys are free.
func (p *pipeline) write(c *change) error {
	if err := p.store(c); err != nil {
		return err
	}
	return p.report(c)
}

// store passes a change to the transaction. It is the only place where a row changes, except for the first half of a vacated one.
func (p *pipeline) store(c *change) error {
	if err := c.computeKept(); err != nil {
		return err
	}
	if err := p.checkOld(c); err != nil {
		return err
	}
	if err := c.stillAbsent(); err != nil {
		return err
	}
	if c.from != nil && !c.vacated && (c.from != c.to || !identicalIn(c.from.w.primaryOrds, c.old, c.row)) {
		if err := p.noteDeparture(c, c.to != nil); err != nil {
			return err
		}
	}
	if err := c.writeRows(); err != nil {
		return err
	}
	c.count(p.r.Changes)
	return p.r.queueWork(c)
}

// report checks a written change against the views, counts it for the command tag, and evaluates RETURNING.
func (p *pipeline) report(c *change) error {
	if err := c.checkViews(); err != nil {
		return err
	}
	count, action := &p.inserted, "INSERT"
	switch c.event() {
	case catalog.TriggerUpdate:
		count, action = &p.updated, "UPDATE"
	case catalog.TriggerDelete:
		count, action = &p.deleted, "DELETE"
	}
	*count++
	return p.returning.add(c, action)
}

// end writes the changes that still wait. cause is nil, or the error that has stopped the owner. The errors of earlier rows come first.
func (p *pipeline) end(cause error) error {
	if cause != nil && !p.r.survives(cause) {
		return cause
	}
	if err := cmp.Or(p.postponed.err(), p.flush(), cause); err != nil {
		return err
	}
	err := p.writePostponed()
	if l := p.r.Load; l != nil {
		l.ended = append(l.ended, p.ended...)
	} else {
		p.r.queueEvents(p.ended...)
	}
	return err
}

// affected returns the number of rows for the command tag.
func (p *pipeline) affected() int64 { return p.inserted + p.updated + p.deleted }

// targetOf returns the target that has the row with a key.
func (p *pipeline) targetOf(key []byte) *target {
	if p.parts == nil {
		return p.root
	}
	return p.parts[run.TableOf(key)]
}

// addPart adds a partition or an inheriting table.
func (p *pipeline) addPart(t *target) {
	if p.parts == nil {
		p.parts = make(map[catalog.ID]*target)
	}
	p.parts[t.w.t.ID] = t
}

// newRow returns a row of NULLs for the next change. It is valid until that change is written.
func (p *pipeline) newRow(t *target) types.Row {
	i := len(p.queue)
	for i >= len(p.rows) {
		p.rows = append(p.rows, nil)
	}
	p.rows[i] = run.SizedRow(p.rows[i], len(t.w.t.Columns))
	return p.rows[i]
}

// applyEvent computes the new row of a change from assignments over c.input, and applies the change. It may return errRowGone.
func (p *pipeline) applyEvent(event catalog.TriggerType, c change, set []plan.Computed) (ok bool, err error) {
	if event == catalog.TriggerInsert {
		c = change{input: c.input}
	}
	if event != catalog.TriggerDelete {
		c.to = cmp.Or(c.from, p.root)
		c.row = p.newRow(c.to)
		copy(c.row, c.old)
		if err := assign(p.r.Eval, c.row, set, c.input); err != nil {
			return false, err
		}
	}
	if err := p.checkNotGone(c.key); err != nil {
		return false, err
	}
	return p.apply(c)
}

// assign evaluates the expressions of set over the row in, and stores their values in dst.
func assign(ec *expr.EvalContext, dst types.Row, set []plan.Computed, in types.Row) error {
	for _, s := range set {
		if s.Shared != nil {
			d, err := s.Shared.Eval(ec, in)
			if err != nil {
				return err
			}
			in = append(slices.Clip(in), d)
		}
		d, err := s.Expr.Eval(ec, in)
		if err != nil {
			return err
		}
		dst[s.Ord] = d
	}
	return nil
}

// anyTable reports whether f is true for the table of a target.
func (p *pipeline) anyTable(f func(*catalog.Table) bool) bool {
	for _, t := range p.parts {
		if f(t.w.t) {
			return true
		}
	}
	return f(p.root.w.t)
}
