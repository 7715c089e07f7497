package write

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// upserter implements ON CONFLICT. It takes the place of pipeline.writeAll for the inserts, and writes each of them, skips it, or turns it
// into an update.
type upserter struct {
	r *State
	p *pipeline
	// clauses has the clause for each table, with its indexes and columns.
	clauses map[*plan.TableWrite]*plan.Conflict
	// touched has the keys of the rows that DO UPDATE has inserted or updated.
	touched map[string]bool
	// awaited is the key of the row for which the current upsert has waited last.
	awaited []byte
	// spare has the locks of the last prefetch that no row has used, if the commit can release them. A further batch releases them first.
	spare []txn.Read
}

// resolveConflicts adds the ON CONFLICT clause of n to a pipeline.
func (p *pipeline) resolveConflicts(n *plan.PInsert) {
	p.upserts = &upserter{r: p.r, p: p, clauses: map[*plan.TableWrite]*plan.Conflict{&n.TableWrite: n.Conflict}}
	for _, part := range n.Parts {
		p.upserts.clauses[&part.TableWrite] = part.Conflict
	}
	p.returning.updatedXmax = updatedXmax
	p.router = func() (*target, error) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "invalid ON UPDATE specification").
			WithDetail("The result tuple would appear in a different partition than the original tuple.")
	}
	// A batch holds the locks of later rows, so its expressions must not wait for other transactions.
	p.batches = p.batches && p.r.Batches && !plan.OwnPhysTraits(n).Any(p.r.Plan.Effects())
}

// upsertTarget is a table with its ON CONFLICT clause.
type upsertTarget struct {
	*target
	clause *plan.Conflict
}

func (o *upserter) into(c *change) upsertTarget { return upsertTarget{c.to, o.clauses[c.to.w.plan]} }

// updatedXmax is the xmax of a row that ON CONFLICT has updated. PostgreSQL returns the ID of the locking transaction there.
// Clients only test whether it is zero.
const updatedXmax = 3

// upsertSome prefetches the keys of rows, and upserts them as long as the prefetch lasts. A single row can do without it.
func (o *upserter) upsertSome(rows []change) (done int, err error) {
	if err := o.r.WithWrites().UnlockReads(o.r.Ctx, o.spare); err != nil {
		return 0, err
	}
	o.spare = nil
	if err = o.prefetch(rows); len(rows) == 1 || !o.r.prefetch.stopped {
		for ; done < len(rows) && err == nil && (done == 0 || !o.r.prefetch.stopped); done++ {
			err = o.upsert(&rows[done])
		}
	}
	if w := o.p.root.w; o.r.Last && o.r.mayReadEarly(w.plan) && len(w.t.ForeignKeys) == 0 { // only a further batch could wait before the commit
		o.spare = o.r.prefetch.takeUnused()
	}
	return done, o.r.endPrefetch(err)
}

// mayPrefetch reports whether upsert can wait for no other locks than those of unique keys and conflicting rows.
func (o *upserter) mayPrefetch(w *writer) bool {
	for i := range w.t.Indexes {
		if !w.t.Indexes[i].State.Readable() {
			return false
		}
	}
	return !w.excludes && o.p.batches
}

// prefetch makes the reads of tryUpsert for several rows. One round reads the unique keys. A second one reads the rows that conflict in
// a secondary index.
func (o *upserter) prefetch(rows []change) error {
	update := o.into(&rows[0]).clause.DoUpdate
	p := &o.r.prefetch
	if len(rows) == 1 && len(rows[0].newKeys) < 2 {
		return nil
	}
	for i := range rows {
		if (i == 0 || rows[i].to.w != rows[i-1].to.w) && !o.mayPrefetch(rows[i].to.w) {
			return nil
		}
	}
	p.Reads = slices.Grow(p.Reads, len(rows)*len(rows[0].newKeys))
	for _, u := range rows {
		for _, k := range u.newKeys {
			p.want(txn.Read{Key: k.key, Lock: o.into(&u).keyLock(k.index), NoValue: !update && k.index == &u.to.w.t.Primary})
		}
	}
	if ok, err := o.r.fetch(); !ok {
		return err
	}
	var conflicting []txn.Read
	for _, u := range rows {
		at := slices.IndexFunc(u.newKeys, func(k uniqueKey) bool { return o.into(&u).isArbiter(k.index) && p.Reads[p.Find(k.key)].Found })
		if at < 0 || u.newKeys[at].index == &u.to.w.t.Primary {
			continue
		}
		hit := &u.newKeys[at]
		rowKey, err := u.to.w.codec.RowKeyOfEntry(nil, hit.index, hit.key, p.Reads[p.Find(hit.key)].Value)
		if err != nil {
			return err
		}
		conflicting = append(conflicting, txn.Read{Key: rowKey, Lock: o.into(&u).rowLock(), NoValue: !update})
	}
	if conflicting == nil {
		return nil
	}
	for _, r := range conflicting {
		p.want(r)
	}
	if ok, err := o.r.fetch(); !ok || update {
		return err
	}
	// DO NOTHING has not locked the entries, and skip reads each again after its row. The first read is as good if the row is
	// not newer than the snapshot: a transaction that removes the entry after that read also writes the row, above the snapshot.
	for _, c := range conflicting {
		if r := &p.Reads[p.Find(c.Key)]; !r.Found || r.TS > o.r.WithWrites().ReadTimestamp() {
			return o.r.stopPrefetch()
		}
	}
	return nil
}

// upsert inserts one row under ON CONFLICT. If DO NOTHING skips the row, no lock remains.
//
// It locks an index entry before the entry's row. Other writers lock the row first, and need the entry when they commit a deletion
// or a new key. So upsert releases its locks before it waits for a row, and looks for conflicts again afterwards.
//
// It does not wait with Txn.AwaitRowWriter, which passes the transactions that only lock the row, and keeps no lock. DO UPDATE must wait
// for these too, and keeps the lock so that it does not lose its turn. Above READ COMMITTED, both actions must also fail if the row is newer
// than the snapshot, which AwaitRowWriter does not test.
func (o *upserter) upsert(u *change) error {
	t, to, p := o.r.AtSnapshot(), o.into(u), &o.r.prefetch
	for o.awaited = nil; ; {
		seq := t.Meta().Seq
		p.beginRow()
		outcome := o.tryUpsert(to, u)
		if outcome != errSkipped && outcome != errRowIsLocked && outcome != errNotPrefetched {
			return outcome
		}
		if p.abandonRow(); p.active() && outcome != errSkipped {
			if err := o.r.stopPrefetch(); err != nil {
				return err
			}
			o.awaited = nil
			continue
		}
		if err := t.UnlockSince(o.r.Ctx, seq); err != nil || outcome == errSkipped {
			return err
		}
		_, exists, err := o.get(o.awaited, to.rowLock())
		if err == nil && !exists {
			o.awaited, err = nil, t.UnlockSince(o.r.Ctx, seq)
		}
		if err != nil {
			return err
		}
	}
}

var (
	// errRowIsLocked means that another transaction has locked or just changed the conflicting row. upserter.awaited is its key.
	errRowIsLocked = errors.New("exec: the conflicting row is locked")
	// errSkipped means that DO NOTHING applies.
	errSkipped = errors.New("exec: the row is skipped")
	// errNotPrefetched means that the row needs a request of its own, so it must start over without the prefetch.
	errNotPrefetched = errors.New("exec: the key is not prefetched")
)

// lockIfAbsent reserves a key for a new row. It leaves an existing key unlocked, and waits only for the key's writer.
var lockIfAbsent = txn.Locking{Strength: kv.LockUpdate, IfAbsent: true}

// rowLock returns the lock for a conflicting row. As in PostgreSQL, it depends on the columns that DO UPDATE sets, not on their
// values.
func (to upsertTarget) rowLock() txn.Locking {
	c, t := to.clause, to.w.t
	if !c.DoUpdate {
		return lockIfAbsent
	}
	return lockFor(setsKey(t, c.Set) || setsKey(t, to.w.plan.Generated))
}

// keyLock returns the lock for a new row's key in the unique index x. Each of these locks excludes other inserters of an absent key.
func (to upsertTarget) keyLock(x *catalog.Index) txn.Locking {
	switch {
	case !to.isArbiter(x):
		return reserveKey
	case !to.clause.DoUpdate:
		return lockIfAbsent
	case x == &to.w.t.Primary:
		return to.rowLock()
	}
	return txn.ForUpdate
}

// arbitersFirst yields the keys of a new row, those of the arbiters first. An upsert must not reserve another key while it waits for an
// arbiter's. The transaction for which it waits might insert the same row, and they would deadlock.
func (to upsertTarget) arbitersFirst(ks []uniqueKey) iter.Seq[*uniqueKey] {
	return func(yield func(*uniqueKey) bool) {
		for _, arbiters := range [...]bool{true, false} {
			for i := range ks {
				if to.isArbiter(ks[i].index) == arbiters && !yield(&ks[i]) {
					return
				}
			}
		}
	}
}

func (o *upserter) tryUpsert(to upsertTarget, u *change) error {
	c, row, ks := to.clause, u.row, u.newKeys
	u.checkedAt = o.r.ForeignWrites()
	deferrable := to.deferrableArbiter()
	var taken []*uniqueKey // existing keys of other constraints than that of ON CONFLICT
	for k := range to.arbitersFirst(ks) {
		value, ok, err := o.get(k.key, to.keyLock(k.index))
		switch {
		case err != nil:
			return err
		case !ok:
		case !to.isArbiter(k.index):
			taken = append(taken, k)
		case deferrable != nil && deferrable.OID < k.index.OID: // PostgreSQL examines the arbiters by age, and fails before this one
		case c.DoUpdate:
			return o.conflict(to, k, longbytes.Clone(value), row)
		default:
			return o.skip(to, k, value)
		}
	}
	if deferrable != nil {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters")
	}
	// These keys are not locked, so read them again. Their row may have been the conflicting one, and another transaction may
	// have deleted it between the two reads above.
	if len(taken) > 0 && o.r.prefetch.active() {
		return errNotPrefetched
	}
	for _, k := range taken {
		value, _, err := o.get(k.key, reserveKey)
		if err := cmp.Or(err, k.setHolder(to.w, value)); err != nil {
			return err
		}
		if err := k.awaitHolder(to.w); err != nil {
			return err
		} else if k.holder != nil {
			return to.w.duplicate(k.index, row)
		}
	}
	if c.DoUpdate {
		o.touch(to, row)
	} else if excluded, err := to.excluded(u.after()); err != nil {
		return err
	} else if excluded {
		return errSkipped
	}
	return o.p.write(u)
}

// deferrableArbiter returns the oldest arbiter that is deferrable, or nil.
func (to upsertTarget) deferrableArbiter() (oldest *catalog.Index) {
	for i := range to.w.t.Indexes {
		if x := &to.w.t.Indexes[i]; x.Deferrable && to.isArbiter(x) && (oldest == nil || x.OID < oldest.OID) {
			oldest = x
		}
	}
	return oldest
}

// skip decides DO NOTHING for the existing key hit, which has the given value. It returns errSkipped if the key still exists
// after the present writer of its row has ended. It cannot use awaitHolder, because upsert must release its locks before it waits.
func (o *upserter) skip(to upsertTarget, hit *uniqueKey, value []byte) error {
	if hit.index == &to.w.t.Primary {
		return errSkipped
	}
	k := *hit
	if err := k.setHolder(to.w, value); err != nil {
		return err
	}
	row := k.holder
	if bytes.Equal(row, o.awaited) {
		return errSkipped // the entry was read after the wait for the writer
	}
	if _, _, err := o.rowOfEntry(to, row); err != nil {
		return err
	}
	value, _, err := o.get(k.key, lockIfAbsent)
	if err := cmp.Or(err, k.setHolder(to.w, value)); err != nil {
		return err
	}
	if bytes.Equal(k.holder, row) {
		return errSkipped
	}
	o.awaited = row
	return errRowIsLocked
}

func (o *upserter) get(key []byte, lock txn.Locking) ([]byte, bool, error) {
	if !o.r.prefetch.active() {
		if n, ok := o.r.Plan.Root.(*plan.PInsert); ok && o.r.Last && lock.Strength == kv.LockNoKeyUpdate && o.r.mayReadEarly(&n.TableWrite) {
			lock.Early, o.r.claimed = true, true
		}
		return o.r.WithWrites().Get(o.r.Ctx, key, lock)
	}
	if !o.r.prefetched(lock, key) {
		return nil, false, errNotPrefetched
	}
	value, ok, _, err := o.r.usePrefetched(key)
	return value, ok, err
}

// rowOfEntry reads a conflicting row. It returns errRowIsLocked instead of waiting for a row for the first time.
func (o *upserter) rowOfEntry(to upsertTarget, key []byte) ([]byte, bool, error) {
	lock := to.rowLock()
	if bytes.Equal(key, o.awaited) {
		return o.get(key, lock)
	}
	lock.Wait = kv.WaitError
	value, ok, err := o.get(key, lock)
	if _, taken := errors.AsType[*kv.LockNotAvailableError](err); taken {
		o.awaited, err = key, errRowIsLocked
	}
	return value, ok, err
}

// excluded reports whether ON CONFLICT DO NOTHING must skip a row because of an exclusion constraint.
func (to upsertTarget) excluded(row rowImage) (bool, error) {
	for i := range to.w.t.Indexes {
		x := &to.w.t.Indexes[i]
		if !x.Excludes() || !to.isArbiter(x) || !x.State.WritesInserts() {
			continue
		}
		values, err := to.w.excluding(i, row)
		if err != nil {
			return false, err
		}
		if values == nil {
			continue
		}
		key, err := to.w.codec.ExclusionLock(x, values)
		if err != nil {
			return false, err
		}
		c, err := to.w.findConflict(i, key, func(s conflictSearch) (*clash, error) {
			return s.conflicting(values, func([]byte) bool { return false })
		})
		if t := to.w.r.WithWrites(); c != nil && t.Isolation() != kv.ReadCommitted {
			// As in PostgreSQL, the statement fails if its snapshot does not have the row that makes it skip.
			_, _, err = t.Get(to.w.r.Ctx, c.other.key, txn.Locking{Strength: kv.LockUpdate, IfAbsent: true})
		}
		if c != nil || err != nil {
			return c != nil, err
		}
	}
	return false, nil
}

// isArbiter reports whether ON CONFLICT applies to a conflict in x. An unfinished index is no arbiter: if its build failed, the
// skipped rows would be lost without an error.
func (to upsertTarget) isArbiter(x *catalog.Index) bool {
	arbiters := to.clause.Arbiters
	return arbiters == nil && x.State.Readable() || slices.ContainsFunc(arbiters, func(a *catalog.Index) bool { return a.ID == x.ID })
}

func (o *upserter) touch(to upsertTarget, row types.Row) {
	if o.touched == nil {
		o.touched = make(map[string]bool)
	}
	if k, err := to.w.codec.AppendRowKey(nil, row); err == nil {
		o.touched[string(k)] = true
	}
}

// conflict updates the existing row that conflicts with the new one.
func (o *upserter) conflict(to upsertTarget, hit *uniqueKey, value []byte, row types.Row) error {
	rowKey := hit.key
	if hit.index != &to.w.t.Primary {
		var err error
		if rowKey, err = to.w.codec.RowKeyOfEntry(nil, hit.index, hit.key, value); err != nil {
			return err
		}
		v, ok, err := o.rowOfEntry(to, rowKey)
		if err != nil {
			return err
		}
		if !ok {
			return run.InternalError("index %q points to a missing row", hit.index.Name)
		}
		value = longbytes.Clone(v)
	}
	if written, err := o.r.WrittenByFunction(rowKey, o.p.began.seq); err != nil {
		return err
	} else if written || o.touched[string(rowKey)] || o.r.HasRow(rowKey) {
		return sqlstate.New(sqlstate.CardinalityViolation, "ON CONFLICT DO UPDATE command cannot affect row a second time").
			WithHint("Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")
	}
	width := len(to.w.t.Columns)
	update := []change{{from: to.target, key: rowKey, keysLocked: to.rowLock().Strength == kv.LockUpdate, to: to.target}}
	c, clause := &update[0], to.clause
	if err := c.setOld(make(types.Row, width), value); err != nil {
		return err
	}
	used := func(ord int) bool {
		return plan.ReadsColumn(clause.Where, ord) || setReads(clause.Set, ord) || checksRead(ord, clause.Using, clause.Visible)
	}
	if err := o.p.load(c, used); err != nil {
		return err
	}
	both := slices.Concat(c.old, row)
	violation, err := to.w.policyViolation(to.clause.Using, both, "new row", " (USING expression)")
	if err != nil {
		return err
	}
	if violation != nil {
		if hidden, err := to.w.policyViolation(to.clause.Visible, both, "", ""); err != nil {
			return err
		} else if hidden != nil {
			clear(both[:width]) // the result of WHERE, or its error, would reveal the row
		}
	}
	if to.clause.Where != nil {
		d, err := to.clause.Where.Eval(o.r.Eval, both)
		if err != nil || d.IsNull() || !d.Bool() {
			return err
		}
	}
	if violation != nil {
		return violation
	}
	c.row = slices.Clone(c.old)
	if err := assign(o.r.Eval, c.row, clause.Set, both); err != nil {
		return err
	}
	if ok, err := o.p.prepare(c); !ok || err != nil {
		return err
	}
	o.touch(to, c.row)
	return o.p.writeAll(update)
}
