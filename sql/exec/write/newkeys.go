package write

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// keyCheck says when an INSERT learns that a unique key of a new row exists. Each way reports the first such key, before the errors of
// later rows.
type keyCheck uint8

const (
	// checkFirst reads and locks the keys before it writes them. It is necessary if code with effects runs between the rows.
	checkFirst keyCheck = iota
	// checkByClaim writes the keys as claims (txn.Write). Their reads share the round trip of the foreign keys, or of the commit.
	checkByClaim
	// checkBySpill writes the keys as bulk claims, which need no reads. For many rows, the reads are half of the cost.
	checkBySpill
)

// mayClaim reports whether an INSERT may use checkByClaim. The statement then goes on after a duplicate before it fails. So computing a
// row must have no effects that survive the failure. COPY cannot claim keys, because its error names the line of the duplicate.
func (r *State) mayClaim(n *plan.PInsert) bool {
	ok := r.LateChecks && r.Load == nil && n.Conflict == nil && n.ViewChecks == nil && !r.Hide && !r.Plan.Traits.Any(expr.MayWrite)
	return ok && !plan.OwnPhysTraits(n).Any(r.Plan.Effects())
}

// mayReadEarly reports whether the statement, which updates the table of w, may lock rows with txn.Locking.Early. Nothing that it
// computes may survive a rollback. The caller also makes sure that the result waits for the commit, or does not depend on the values.
func (r *State) mayReadEarly(w *plan.TableWrite) bool {
	const reveals = expr.HasEffects | expr.MayWrite | expr.MayRunUserCode | expr.ReadsTables
	return r.LateChecks && !r.Plan.Traits.Any(reveals) && len(r.Plan.CTEs) == 0 && len(w.Table.Triggers) == 0 && !w.Table.Partitioned()
}

// ReadEarly reports whether the statement is an UPDATE that may read its rows with txn.Locking.Early, and prepares it for this. Inside a
// block, the answer to the client must not depend on the values of the rows.
func (r *State) ReadEarly() bool {
	n, ok := r.Plan.Root.(*plan.PUpdate)
	if !ok || n.Parts != nil || n.KeyChanged || len(*r.Active) > 1 || !r.mayReadEarly(&n.TableWrite) {
		return false
	}
	silent := n.Returning == nil && len(n.Checks)+len(n.RowChecks)+len(n.ViewChecks)+len(n.Exclusions) == 0
	r.claimed = r.claimed || r.Last || silent
	return r.Last || silent
}

// maybeCheckBySpill is called before each batch. It changes the check once the statement has filled the write buffer. The plan must have
// no other writes, because they could depend on a row that turns out to be a duplicate.
func (o *insertOp) maybeCheckBySpill() {
	r, rows := o.r, o.inserted
	if r.Load != nil {
		rows += r.Load.inserted
	}
	if r.LateChecks && rows >= r.Portions.BufferKeys && o.n.Conflict == nil && !r.Hide && !r.Plan.CallsMayWrite && !o.anyTable(hasTriggers) {
		r.keyCheck = checkBySpill
		if r.Load != nil {
			r.Load.checksLate = true
		}
	}
}

// finishKeys is called after the last row of an execution, or with its error.
func (o *insertOp) finishKeys(err error) error {
	check := o.r.keyCheck
	o.r.keyCheck = checkFirst // for the actions of foreign keys
	switch {
	case err != nil:
		o.r.claimed = o.r.claimed || check == checkBySpill
		return o.r.firstError(err)
	case o.r.Load != nil:
		o.r.Load.inserted += o.inserted
	case check == checkBySpill:
		return o.r.WithWrites().VerifyClaims(o.r.Ctx)
	}
	return nil
}

// verifyClaims checks the keys that the statement has claimed, and the commit dependencies of its early reads.
func (r *State) verifyClaims() error {
	if !r.claimed {
		return nil
	}
	return r.WithWrites().VerifyClaims(r.Ctx)
}

// firstError returns the unique violation of a claimed key if there is one, and err otherwise. With checkFirst, the statement would have
// failed at that key before it reached the cause of err. Likewise, err must not reveal a commit dependency that is lost.
func (r *State) firstError(err error) error {
	if _, own := errors.AsType[*sqlstate.Error](err); !own {
		return err
	}
	return cmp.Or(r.verifyClaims(), err)
}

// survives reports whether the transaction can still read after an error.
func (r *State) survives(err error) bool {
	_, own := errors.AsType[*sqlstate.Error](err)
	return own && r.Ctx.Err() == nil
}

// finishClaims is called at the end of a statement. It verifies the claims, unless a caller will.
func (r *State) finishClaims() error {
	switch {
	case !r.claimed:
	case r.Last && !r.Deferred.Pending(): // the commit verifies them
	case r.firing && !r.CatchesErrors && r.mayLeaveClaims(): // runQueues of the outermost statement does
	case !r.Deferred.Pending():
		return r.WithWrites().VerifyKeys(r.Ctx)
	default:
		return r.verifyClaims()
	}
	return nil
}

// mayLeaveClaims reports whether the INSERT of a trigger may leave its claims to the statement that fires the trigger. This saves a
// round trip for each of that statement's rows. But further triggers run after a duplicate, and its error lacks their context. So the
// table must be on another node, and each of its unique keys must have a generated value, such as that of a serial column.
func (r *State) mayLeaveClaims() bool {
	n, ok := r.Plan.Root.(*plan.PInsert)
	if !ok || n.Parts != nil {
		return false
	}
	values, ok := n.Input.(*plan.PValues)
	if !ok || len(values.Rows) != 1 {
		return false
	}
	generated := func(c catalog.IndexColumn) bool {
		if c.Expr != nil {
			return false
		}
		from := n.From[n.Table.MustOrdinal(c.Num)]
		return from >= 0 && expr.Has(values.Rows[0][from], expr.Immovable)
	}
	for x := range n.Table.AllIndexes {
		if x.Unique && !(x == &n.Table.Primary && n.Table.HasRowID()) && !slices.ContainsFunc(x.Columns, generated) {
			return false
		}
	}
	return r.remote(n.Table)
}

// remote reports whether the reads of a table may need round trips.
func (r *State) remote(t *catalog.Table) bool {
	table := keys.TablePrefix(nil, uint32(t.ID))
	return r.ForceParallel || !r.Txn.Local(table, keys.PrefixEnd(table), false)
}

// Duplicate implements txn.Claimant for bulk claims, which may belong to any partition.
func (r *State) Duplicate(ctx context.Context, entry, value []byte) error {
	for _, w := range r.writers {
		if w.t.ID == run.TableOf(entry) {
			return w.Duplicate(ctx, entry, value)
		}
	}
	return run.InternalError("key %x exists, but the statement has not written its table", entry)
}

// RowKeyOf implements txn.Claimant.
func (r *State) RowKeyOf(entry, value []byte) ([]byte, error) {
	for _, w := range r.writers {
		if w.t.ID == run.TableOf(entry) {
			return w.RowKeyOf(entry, value)
		}
	}
	return nil, nil
}

// RowKeyOf implements txn.Claimant.
func (w *writer) RowKeyOf(entry, value []byte) ([]byte, error) {
	if x := w.indexWith(entry); x != nil && x != &w.t.Primary {
		return w.codec.RowKeyOfEntry(nil, x, entry, value)
	}
	return nil, nil
}

// indexWith returns the index that contains a key, or nil.
func (w *writer) indexWith(key []byte) *catalog.Index {
	for x := range w.t.AllIndexes {
		if w.t.IndexSpan(x).Contains(key) {
			return x
		}
	}
	return nil
}

// Duplicate implements txn.Claimant. It returns the unique violation for an entry of a row that the statement has written.
func (w *writer) Duplicate(ctx context.Context, entry, value []byte) (err error) {
	x := w.indexWith(entry)
	if x == nil {
		return run.InternalError("key %x exists, but is in no index of %q", entry, w.t.Name)
	}
	key := entry
	if x != &w.t.Primary && value != nil {
		if key, err = w.codec.RowKeyOfEntry(nil, x, entry, value); err != nil {
			return err
		}
		if value, _, err = w.r.WithWrites().Get(ctx, key, txn.Locking{}); err != nil {
			return err
		}
	}
	if value == nil { // the check of a domain has deleted the row
		return w.tableError(sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", x.Name), "", x.Name)
	}
	row := make(types.Row, len(w.t.Columns))
	if x == &w.t.Primary { // the external values may not have been written yet
		return cmp.Or(w.codec.DecodeRow(row, key, value), w.duplicate(x, row))
	}
	if err := w.r.DecodeKeys(w.t, row, key, value, func(num catalog.AttNum) bool { return inConstraint(w.t, num) }); err != nil {
		return err
	}
	stored := change{from: &target{w: w}, old: row, key: key}
	if err := w.r.readKept(&stored); err != nil {
		return err
	}
	ks, err := w.uniqueKeys(nil, stored.before(), rowImage{})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(ks, func(k uniqueKey) bool { return bytes.Equal(k.key, entry) }) {
		x = &w.t.Primary // a later row with the same primary key has replaced the row
	}
	return w.duplicate(x, row)
}
