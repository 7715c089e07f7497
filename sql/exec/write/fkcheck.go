package write

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sort"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// The checks of all rows and foreign keys of a statement share their round trips. A batch of several checks never waits for a row. If
// it meets a lock, it is divided, until a single check waits. So the rows are awaited in PostgreSQL's order, and the error is that of
// the first violating row. Only the tables of a batch are locked before its first row.

// fkBatchMax is the maximum number of checks or actions in a batch.
const fkBatchMax = 1024

func (q *constraintQueue) batchSize() int {
	if q.r.Batches {
		return fkBatchMax
	}
	return 1
}

// fkProbe is the search for the row to which a check refers.
type fkProbe struct {
	check *fkCheck
	// ref is the referenced table, or nil if a value is NULL. part is ref, or the partition that would have the row.
	ref, part *catalog.Table
	// x is the referenced index of part, and columns are the referenced columns. key is nil if the index cannot have the values.
	x       *catalog.Index
	columns []catalog.AttNum
	key     []byte
	// period has the values in the order of x, if the foreign key has a period.
	period []types.Datum
	// inSnapshot means that the snapshot must have the key, too. If only the snapshot has it, the error is a serialization failure.
	inSnapshot bool

	// searching is set while the row may still be found. next is the key that the next round reads, or nil.
	searching, found bool
	next             []byte
	// err replaces the violation if the row was not found.
	err error
}

// verify checks that the referenced rows exist, and locks them.
func (q *constraintQueue) verify(checks []fkCheck) error {
	live, err := q.findLive(checks)
	if err != nil {
		return err
	}
	probes := make([]fkProbe, 0, len(checks))
	var later error // it counts only if the earlier checks pass
	for i := 0; i < len(checks) && later == nil; i++ {
		c, void := &checks[i], false
		if c.late && !live[c] {
			if void, later = q.isVoid(c); void || later != nil {
				continue
			}
		}
		var p fkProbe
		if p, later = q.probeFor(c); later == nil {
			probes = append(probes, p)
		}
	}
	if _, own := errors.AsType[*sqlstate.Error](later); later != nil && !own {
		return later // the transaction may have ended
	}
	return cmp.Or(inHalves(probes, q.tryProbes), later)
}

// tryProbes completes the checks of all probes, or of none.
func (q *constraintQueue) tryProbes(probes []fkProbe) (done int, err error) {
	seq, search := q.r.WithWrites().Meta().Seq, q.search
	if slices.ContainsFunc(probes, func(p fkProbe) bool { return p.check.fk.Period }) {
		search = q.searchPeriod
	}
	if err := search(probes); err == txn.ErrContended {
		return 0, q.r.WithWrites().UnlockSince(q.r.Ctx, seq)
	} else if err != nil {
		return 0, err
	}
	for i := range probes {
		if p := &probes[i]; !p.found {
			if err := q.missing(p); err != nil {
				return 0, err
			}
		}
	}
	return len(probes), q.r.Canceled()
}

// rewrittenAt returns the sequence number of the last write of a check's row, or 0 if the row was not written after the check.
func (q *constraintQueue) rewrittenAt(c *fkCheck) (uint32, error) {
	if c.rowKeys == nil {
		return 0, nil
	}
	own, err := q.r.Txn.OwnWrites(q.r.Ctx, c.rowKeys[0], c.seq)
	if own.Changed <= c.seq {
		return 0, err
	}
	return own.Changed, err
}

// missing returns the error for a reference without a row, unless the check is void or will be repeated.
func (q *constraintQueue) missing(p *fkProbe) error {
	c, rows := p.check, len(p.check.rowKeys)
	if void, err := q.isVoid(c); void || err != nil {
		return err
	}
	switch rewritten, err := q.rewrittenAt(c); {
	case p.err != nil || err != nil || c.onlyLocks:
		return cmp.Or(p.err, err)
	case q.r.Load != nil:
		return q.r.Load.postpone(*c)
	case c.turn > q.due:
		c.failedEarly = true
		q.early = append(q.early, *c)
		return nil
	case q.due != lastTurn && (c.moved || len(c.rowKeys) < rows || rewritten != 0): // the check now belongs to a later change
		q.repeat(*c, rewritten)
		return nil
	}
	e := sqlstate.New(sqlstate.ForeignKeyViolation, "insert or update on table %q violates foreign key constraint %q", c.table.Name, c.fk.Name)
	if p.ref == nil {
		return tableError(q.r, c.table, e.WithDetail("MATCH FULL does not allow mixing of null and nonnull key values."), "", c.fk.Name)
	}
	what := "is not present in table \"" + p.ref.Name + "\"."
	return tableError(q.r, c.table, q.r.withKey(e, c.table, c.fk.Columns, q.keyText(c.table, c.fk.Columns, c.values), what, "Key "+what), "", c.fk.Name)
}

// repeat queues a check again whose row has been written since. As in PostgreSQL, a deferred check takes the turn of the row's last
// change, so it runs before the triggers of that change. Any other check runs last. rewritten is the result of rewrittenAt.
func (q *constraintQueue) repeat(c fkCheck, rewritten uint32) {
	c.turn = lastTurn
	if q.r.late {
		events := q.r.events[q.fired:]
		i := sort.Search(len(events), func(i int) bool { return rewritten <= events[i].seq })
		if i < len(events) && events[i].seq > c.seq {
			c.turn, c.seq = events[i].turn, events[i].seq
		}
	}
	q.repeated = slices.Insert(q.repeated, q.repeatedUpTo(c.turn), c)
}

// repeatedUpTo returns the number of repeated checks up to a turn.
func (q *constraintQueue) repeatedUpTo(turn int) int {
	return sort.Search(len(q.repeated), func(i int) bool { return q.repeated[i].turn > turn })
}

// probeFor locks the referenced table of a check, and returns the probe for its values.
func (q *constraintQueue) probeFor(c *fkCheck) (p fkProbe, err error) {
	planned := c.related[c.fk.RefTable]
	if planned == nil {
		return p, run.InternalError("no description of table %d, which %q references", c.fk.RefTable, c.fk.Name)
	}
	if slices.ContainsFunc(c.values, types.Datum.IsNull) { // MATCH FULL
		return fkProbe{check: c}, nil
	}
	ref, err := q.use(planned.Table, c.moved)
	if ref == nil || err != nil {
		return p, cmp.Or(err, run.InternalError("table %d, which %q references, does not exist", c.fk.RefTable, c.fk.Name))
	}
	// PostgreSQL also accepts a row of a partitioned table that is newer than the snapshot.
	p = fkProbe{check: c, ref: ref, inSnapshot: q.r.Txn.Isolation() == kv.RepeatableRead && !ref.Partitioned()}
	values := c.values
	for i, d := range c.values {
		if k := c.fk.Types(i, c.table, ref); !k.Direct() {
			var ok bool
			values = slices.Clone(values)
			if values[i], ok, err = k.Referenced(q.r.Eval.Settings, d); !ok {
				return p, err
			}
		}
	}
	err = q.locate(&p, values)
	return p, err
}

// use returns the version of a referenced table that a check must read. moved is as in fkCheck.
func (q *constraintQueue) use(t *catalog.Table, moved bool) (*catalog.Table, error) {
	if moved && !t.Superseded() {
		return t, nil
	}
	return q.r.Host.UseForCheck(t)
}

// locate sets the partition, index and key of a probe. values have the types of the referenced columns.
func (q *constraintQueue) locate(p *fkProbe, values []types.Datum) (err error) {
	c, fk := p.check, p.check.fk
	x := p.ref.IndexByOID(fk.RefIndex)
	if x == nil {
		return run.InternalError("foreign key %q refers to a missing index", fk.Name)
	}
	var useErr error
	p.part, p.x, p.columns, err = partitioning.Locate(p.ref, x, fk.RefColumns, values, func(id catalog.ID) (part *catalog.Table) {
		if w := c.related[id]; w != nil {
			part = w.Table
		} else if part = q.r.Virtual.Catalog.Table(id); part == nil { // the partition is newer than the plan
			return nil
		}
		part, useErr = q.use(part, c.moved)
		return part
	})
	if err = cmp.Or(useErr, err); p.part == nil || err != nil {
		return err
	}
	codec := run.CodecOf(p.part)
	k := []byte(keys.IndexPrefix(q.keyBuffer(), uint32(p.part.ID), p.x.ID))
	for i, ic := range p.x.Columns {
		if j := slices.Index(p.columns, ic.Num); j >= 0 {
			if run.OutOfRange(ic.Type, p.part, ic.Num, values[j]) != 0 {
				return nil
			}
			if k = codec.AppendKey(k, p.x, i, fk.Key(j, values[j])); fk.Period {
				p.period = append(p.period, values[j])
			}
		}
	}
	p.key, q.keyMem = slices.Clip(k), k
	return nil
}

// keyBuffer returns empty memory behind the key in keyMem. Each new block is twice as large, so many keys need few allocations.
func (q *constraintQueue) keyBuffer() []byte {
	const usualKeyBytes, blockBytesMax = 48, 8 << 10
	if cap(q.keyMem)-len(q.keyMem) < usualKeyBytes {
		q.keyBlockBytes = min(2*max(q.keyBlockBytes, usualKeyBytes), blockBytesMax)
		q.keyMem = make([]byte, 0, q.keyBlockBytes)
	}
	return q.keyMem[len(q.keyMem):]
}

// hasKey reports whether the newest version of a referenced table has a row with the values, and locks this row.
func (q *constraintQueue) hasKey(c *fkCheck, ref *catalog.Table) (bool, error) {
	probes := []fkProbe{{check: c, ref: ref}}
	if err := q.locate(&probes[0], c.values); err != nil {
		return false, err
	}
	err := q.search(probes)
	return probes[0].found, err
}

// search looks up the keys of the probes, and locks their rows FOR KEY SHARE. It uses the newest versions of the rows.
//
// For a secondary index, it first reads the entry without a lock, and then locks the row. The reverse order could cause a deadlock: a
// transaction that changes or deletes the key locks the row first, and writes the entry when it commits. If there is no entry, or if the
// row no longer has the key once it is locked, search tries again with a lock on the entry.
func (q *constraintQueue) search(probes []fkProbe) error {
	t := q.r.WithWrites()
	for i := range probes {
		p := &probes[i]
		if p.searching, p.found, p.next, p.err = p.key != nil, false, nil, nil; p.inSnapshot {
			p.next = p.key
		}
	}
	err := q.readNext(t.View, probes, txn.Locking{}, (*constraintQueue).readInSnapshot)
	for _, entryLock := range [...]txn.Locking{{}, keyShare} {
		if err == nil && slices.ContainsFunc(probes, func(p fkProbe) bool { return p.searching }) {
			err = q.searchNewest(t.AtNewest().View, probes, entryLock)
		}
	}
	return err
}

// keyShare locks an existing row or index entry FOR KEY SHARE. It does not wait for a transaction that inserts the key.
var keyShare = txn.Locking{Strength: kv.LockKeyShare, NoWrite: true, Present: true}

func (p *fkProbe) byPrimaryKey() bool { return p.x == &p.part.Primary }

// searchNewest is one attempt of search.
func (q *constraintQueue) searchNewest(t txn.View, probes []fkProbe, entryLock txn.Locking) error {
	for i := range probes {
		if p := &probes[i]; p.searching && !p.byPrimaryKey() {
			p.next = p.key
		}
	}
	if err := q.readNext(t, probes, entryLock, (*constraintQueue).readEntry); err != nil {
		return err
	}
	for i := range probes {
		if p := &probes[i]; p.searching && p.byPrimaryKey() {
			p.next = p.key
		}
	}
	return q.readNext(t, probes, keyShare, (*constraintQueue).readRow)
}

// probeReader takes the result of a probe's read of key.
type probeReader func(q *constraintQueue, p *fkProbe, key, value []byte, ok bool) error

func (q *constraintQueue) readInSnapshot(p *fkProbe, _, _ []byte, ok bool) error {
	if p.searching = ok; ok {
		p.err = &kv.RetryError{Reason: kv.RetryWriteTooOld, Conflict: kv.Conflict{Key: p.key}}
	} else if from := p.part.ReadableFrom(); from > q.r.WithWrites().ReadTimestamp() { // the index may be newer than the snapshot
		p.err = &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: from}
	}
	return nil
}

func (q *constraintQueue) readEntry(p *fkProbe, key, value []byte, ok bool) (err error) {
	if ok {
		p.next, err = run.CodecOf(p.part).RowKeyOfEntry(nil, p.x, key, bytes.Clone(value))
	}
	return err
}

func (q *constraintQueue) readRow(p *fkProbe, key, value []byte, ok bool) error {
	if p.byPrimaryKey() {
		p.found, p.searching = ok, false
		return nil
	}
	if !ok {
		return nil
	}
	codec, row := run.CodecOf(p.part), make(types.Row, len(p.part.Columns))
	if err := q.r.DecodeKeys(p.part, row, key, value, oneOf(p.columns)); err != nil {
		return err
	}
	now := []byte(keys.IndexPrefix(q.keyBuffer(), uint32(p.part.ID), p.x.ID))
	for i, c := range p.x.Columns {
		now = codec.AppendKey(now, p.x, i, p.check.fk.Key(slices.Index(p.columns, c.Num), row[p.part.MustOrdinal(c.Num)]))
	}
	p.found = bytes.Equal(now, p.key)
	p.searching = !p.found
	return nil
}

// readNext reads the next key of each probe that has one, and calls f with the result. f may set another key. Only a single probe waits
// for a lock; several return txn.ErrContended. A row that has moved to another key of its table counts as missing.
func (q *constraintQueue) readNext(t txn.View, probes []fkProbe, lock txn.Locking, f probeReader) error {
	var first *fkProbe
	n := 0
	for i := len(probes) - 1; i >= 0; i-- {
		if probes[i].next != nil {
			first, n = &probes[i], n+1
		}
	}
	if n == 0 {
		return nil
	}
	// A batch that locks can also verify the claims of the statement.
	if len(probes) == 1 && (!q.r.claimed || lock.Strength == kv.LockNone) {
		return q.readAlone(t, first, lock, f)
	}
	at := -1
	deliver := func(value []byte, ok bool) error {
		for at++; probes[at].next == nil; {
			at++
		}
		p, key := &probes[at], probes[at].next
		p.next = nil
		return f(q, p, key, value, ok)
	}
	if lock.Strength == kv.LockNone {
		ks := make([][]byte, 0, n)
		for i := range probes {
			if key := probes[i].next; key != nil {
				ks = append(ks, key)
			}
		}
		return t.GetMany(q.r.Ctx, ks, lock, func(_ int, value []byte, _ hlc.Timestamp) error { return deliver(value, value != nil) })
	}
	reads := make([]txn.Read, 0, n)
	for i := range probes {
		if p := &probes[i]; p.next != nil {
			reads = append(reads, txn.Read{Key: p.next, Lock: lock, NoValue: p.byPrimaryKey()})
		}
	}
	if err := t.From.ReadKeys(q.r.Ctx, t.At, reads, txn.KeyOptions{Try: true}); err == txn.ErrContended && len(probes) == 1 {
		return q.readAlone(t, first, lock, f)
	} else if err != nil {
		return err
	}
	for i := range reads {
		if err := deliver(reads[i].Value, reads[i].Found); err != nil {
			return err
		}
	}
	return nil
}

// readAlone is readNext for a probe that may wait.
func (q *constraintQueue) readAlone(t txn.View, p *fkProbe, lock txn.Locking, f probeReader) error {
	key := p.next
	value, ok, err := t.Get(q.r.Ctx, key, lock)
	if err != nil {
		return err
	}
	p.next = nil
	return f(q, p, key, value, ok)
}
