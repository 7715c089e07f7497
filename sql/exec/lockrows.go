package exec

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// lockRowsOp locks the rows of its input by their keys. It locks only as many rows as its reader asks for. It drops rows that
// have been deleted. With SKIP LOCKED it also drops rows that other transactions have locked.
//
// A row may change between the snapshot and the lock. At READ COMMITTED the query is then evaluated again for the newest version
// (PLockRows.Recheck), as in PostgreSQL. The row is dropped if it no longer satisfies the conditions. At the other levels the
// transaction layer refuses the lock (40001). A row that has got another primary key is followed (txn/moved.go).
type lockRowsOp struct {
	run.NoHints
	r *execution
	n *plan.PLockRows
	// planned is the input. in replaces it if the input locks its rows.
	planned, in run.Operator
	wanted      run.Demand
	// locks is set if the input locks the rows as it reads them.
	locks bool
	b     *types.Batch // the current input batch
	rows  []uint16     // rows of b that are not locked yet
	held  []heldRow    // rows of b that are locked and not returned yet
	out   types.Batch
	row   types.Row // memory for changesKey
	// snapshot is a timestamp at which b is valid. lastWrite is the sequence number of the transaction's last write when the input
	// was opened. Only UPDATE and DELETE use it, which often have no write mark.
	snapshot  hlc.Timestamp
	lastWrite uint32
	// moved has the present keys of the held rows that have moved, by their keys in b.
	moved    map[string][]byte
	recheck  run.Operator
	decoders map[*plan.PLockTable]*run.Decoder
}

// heldRow is a locked row of the input batch. changed is set if the row has a newer version, and gone if it was deleted or skipped.
type heldRow struct {
	at            uint16
	changed, gone bool
}

func newLockRows(r *execution, in run.Operator, n *plan.PLockRows) *lockRowsOp {
	return &lockRowsOp{r: r, planned: in, in: in, n: n}
}

func (l *lockRowsOp) Open() error {
	l.b, l.rows, l.held = nil, nil, nil
	// A locking scan with SKIP LOCKED notices only the rows that it returns. But REPEATABLE READ must fail at a row that was deleted since
	// the snapshot, and SERIALIZABLE must record the whole span as read. A buffered write would bring a skipped row back.
	missesRows := l.n.Targets[0].Wait == kv.WaitSkipLocked && (l.r.Txn.Isolation() != kv.ReadCommitted || l.r.Txn.Writes() > 0)
	if l.n.AsRead && l.wanted.All && !l.locks && !missesRows {
		in, err := l.r.build(lockAsRead(l.n.Input, &l.n.Targets[0].RowLock))
		if err != nil {
			return err
		}
		l.in.Close()
		l.in, l.locks = in, true
	}
	l.snapshot, l.lastWrite = l.r.Txn.ReadTimestamp(), l.r.Txn.Meta().Seq
	return l.in.Open()
}

// lockAsRead copies a plan whose scans return every row that they read. In the copy the scans lock the rows.
func lockAsRead(n plan.PhysNode, lock *plan.RowLock) plan.PhysNode {
	switch n := n.(type) {
	case *plan.PProject:
		c := *n
		c.Input = lockAsRead(n.Input, lock)
		return &c
	case *plan.PFilter: // a one-time filter
		c := *n
		c.Input = lockAsRead(n.Input, lock)
		return &c
	case *plan.PSort:
		c := *n
		c.Input = lockAsRead(n.Input, lock)
		return &c
	case *plan.PAppend:
		c := *n
		c.Inputs = make([]plan.PhysNode, len(n.Inputs))
		for i, in := range n.Inputs {
			c.Inputs[i] = lockAsRead(in, lock)
		}
		return &c
	case *plan.PTableScan:
		c := *n
		c.Lock = lock
		return &c
	}
	panic(run.InternalError("rows of %T cannot be locked as they are read", n))
}

func (l *lockRowsOp) Close() {
	l.in.Close()
	if l.recheck != nil {
		l.recheck.Close()
	}
	*l = *newLockRows(l.r, l.planned, l.n)
}

func (l *lockRowsOp) Want(d run.Demand) { l.wanted.Update(d) }

func (l *lockRowsOp) Next() (*types.Batch, error) {
	if l.locks {
		return l.in.Next()
	}
	for {
		if len(l.held) > 0 {
			if b, err := l.take(); b != nil || err != nil {
				return b, err
			}
			continue
		}
		if len(l.rows) == 0 {
			b, err := l.in.Next()
			if b == nil || err != nil {
				return nil, err
			}
			l.b, l.rows = b, append(l.rows[:0], expr.Selected(b.Sel, b.N)...)
			l.snapshot = l.r.Txn.ReadTimestamp()
		}
		n := int(min(int64(len(l.rows)), run.LockBatchRows, l.wanted.Certain()))
		if !l.n.ForChange && l.r.Plan.Traits.Any(expr.MayWrite) {
			n = 1 // a call for this row may change the next one
		}
		l.held, l.moved = l.held[:0], nil
		for _, at := range l.rows[:n] {
			l.held = append(l.held, heldRow{at: at})
		}
		l.rows = l.rows[n:]
		for i := range l.n.Targets {
			if err := l.lock(&l.n.Targets[i]); err != nil {
				return nil, err
			}
		}
		if err := l.r.Canceled(); err != nil {
			return nil, err
		}
	}
}

// take returns the next held rows, either a batch of unchanged rows or a single changed one. It returns nil for a changed row
// that no longer satisfies the conditions.
func (l *lockRowsOp) take() (*types.Batch, error) {
	if h := l.held[0]; h.changed {
		l.held = l.held[1:]
		return l.recheckRow(int(h.at))
	}
	l.out.Cols, l.out.N, l.out.Sel = l.b.Cols, l.b.N, l.out.SelBuffer()
	for len(l.held) > 0 && !l.held[0].changed {
		l.out.Sel = append(l.out.Sel, l.held[0].at)
		l.held = l.held[1:]
	}
	return &l.out, nil
}

// lock locks the held rows of one table. It drops the rows that have been deleted or are skipped. As in PostgreSQL, it also drops
// those that the transaction has changed since the snapshot. UPDATE and DELETE get such a row as it was read,
// and report the error.
func (l *lockRowsOp) lock(t *plan.PLockTarget) error {
	v := l.b.Cols[t.KeyOrd]
	ks, held := make([][]byte, 0, len(l.held)), l.held[:0]
	var asRead []int // positions in ks
	for _, h := range l.held {
		switch changed, err := l.changedByTransaction(v.Bytes[h.at]); {
		case err != nil:
			return err
		case changed && !l.n.ForChange:
			if moved, err := l.hasMoved(v.Bytes[h.at]); err != nil {
				return err
			} else if !moved { // otherwise the change belongs to another row
				continue
			}
		case changed:
			asRead = append(asRead, len(ks))
		}
		ks, held = append(ks, bytes.Clone(v.Bytes[h.at])), append(held, h)
	}
	if l.held = held; len(ks) == 0 {
		return nil
	}
	lock := txn.Locking{Strength: t.Strength, Wait: t.Wait, NoWrite: t.NoWrite, Since: l.snapshot, Early: l.n.ForChange && l.r.writes.ReadEarly()}
	var open []int // positions in l.held of the rows that remain to be locked
	if l.keepsVersion(t) {
		var err error
		if open, err = l.shareKeys(ks, lock); err != nil {
			return err
		}
		for i, at := range open {
			ks[i] = ks[at]
		}
		ks = ks[:len(open)]
	}
	lockOf := func(i int) txn.Locking {
		lock := lock
		if t.NewKeys != nil && l.changesKey(t, int(l.held[i].at)) {
			lock.Strength = kv.LockUpdate
		}
		return lock
	}
	err := l.r.AtSnapshot().GetEach(l.r.Ctx, ks, lockOf, l.r.AcceptMovedRow, func(i int, value []byte, ts hlc.Timestamp) error {
		if slices.Contains(asRead, i) {
			return nil
		}
		h := &l.held[i]
		if open != nil {
			h = &l.held[open[i]]
		}
		h.changed = h.changed || ts > l.snapshot
		if was := v.Bytes[h.at]; !bytes.Equal(was, ks[i]) {
			if err := l.follow(h, was, ks[i]); err != nil {
				return err
			}
		}
		h.gone = h.gone || value == nil || t.ByCtid && ts > l.snapshot
		return nil
	})
	l.held = slices.DeleteFunc(l.held, func(h heldRow) bool { return h.gone })
	return err
}

// changesKey reports whether the UPDATE will give a row of the input batch another key. It ignores an error, which the UPDATE reports
// when it comes to the row.
func (l *lockRowsOp) changesKey(t *plan.PLockTarget, at int) bool {
	l.row = l.b.ReadRow(l.row[:0], at)
	return slices.ContainsFunc(t.NewKeys, func(k plan.NewKey) bool {
		value, err := k.Value.Eval(l.r.Eval, l.row)
		return err == nil && !types.Identical(value, l.row[k.OldOrd])
	})
}

// hasMoved reports whether another transaction has moved a row away from a key that this one has written since. It takes the weakest lock.
func (l *lockRowsOp) hasMoved(key []byte) (moved bool, err error) {
	ks, lock := [][]byte{bytes.Clone(key)}, txn.Locking{Strength: kv.LockKeyShare, NoWrite: true, Since: l.snapshot}
	err = l.r.AtSnapshot().GetFollowing(l.r.Ctx, ks, lock, l.r.AcceptMovedRow, func(int, []byte, hlc.Timestamp) error { return nil })
	return !bytes.Equal(ks[0], key), err
}

// follow notes that another transaction has moved a held row to a new key. The row is gone if this transaction has changed it there. But
// UPDATE and DELETE get a row that one of their functions has updated, and report the error.
func (l *lockRowsOp) follow(h *heldRow, from, to []byte) error {
	if l.moved == nil {
		l.moved = make(map[string][]byte)
	}
	l.moved[string(from)], h.changed = to, true
	own, err := l.r.Txn.OwnWrites(l.r.Ctx, to, 0)
	if h.gone = own.Changed != 0; h.gone && !own.Deleted && l.n.ForChange && err == nil {
		var byFunction bool
		byFunction, err = l.changedByTransaction(to)
		h.gone = !byFunction
	}
	return err
}

// changedByTransaction reports whether the transaction has changed a row of the input. For UPDATE and DELETE, the changes by the statement
// itself do not count, because package write finds them.
func (l *lockRowsOp) changedByTransaction(key []byte) (bool, error) {
	switch {
	case !l.n.ForChange:
		return l.r.ChangedBeforeLock(key, &l.n.Targets[0].RowLock)
	case l.r.writes.HasRow(key):
		return false, nil
	}
	return l.r.writes.WrittenByFunction(key, l.lastWrite)
}

// keepsVersion reports whether the lock of a target can leave the query with the version of its snapshot (shareKeys).
func (l *lockRowsOp) keepsVersion(t *plan.PLockTarget) bool {
	return t.Strength == kv.LockKeyShare && l.r.Txn.Isolation() != kv.Serializable
}

// shareKeys locks rows FOR KEY SHARE. As in PostgreSQL, an update that could have run beside this lock does not count as a change: the query
// returns the version of its snapshot, and REPEATABLE READ does not fail. shareKeys returns the ascending positions in ks of the other rows.
// These are gone, or a transaction has updated them under the lock FOR UPDATE. Each change of a referenced key takes that lock.
func (l *lockRowsOp) shareKeys(ks [][]byte, lock txn.Locking) (changed []int, err error) {
	reads := make([]txn.Read, len(ks))
	for i, key := range ks {
		reads[i] = txn.Read{Key: key, Lock: lock, NoValue: true}
	}
	t := l.r.AtSnapshot().AtNewest()
	if err := t.From.ReadKeys(l.r.Ctx, t.At, reads, txn.KeyOptions{}); err != nil {
		return nil, err
	}
	for i := range reads {
		if !reads[i].Found || reads[i].Exclusive {
			changed = append(changed, i)
		}
	}
	return changed, nil
}

// recheckRow evaluates the query for the newest version of row i of the input batch. It returns nil if that version does not
// satisfy the conditions.
func (l *lockRowsOp) recheckRow(i int) (*types.Batch, error) {
	for k := range l.n.Sources {
		s := &l.n.Sources[k]
		state := l.r.cte(s.Row)
		state.work.Reset()
		state.work = l.r.NewStore(s.Row.Types)
		row, err := l.source(s, i)
		if err != nil {
			return nil, err
		}
		if row != nil {
			if err := state.work.Add(row); err != nil {
				return nil, err
			}
		}
	}
	if l.recheck == nil {
		var err error
		if l.recheck, err = l.r.build(l.n.Recheck); err != nil {
			return nil, err
		}
	}
	if err := l.recheck.Open(); err != nil {
		return nil, err
	}
	return l.recheck.Next()
}

// source returns the row of one FROM item that is part of row i of the input batch. It returns nil if there is none.
func (l *lockRowsOp) source(s *plan.PLockSource, i int) (*types.Batch, error) {
	if s.Target < 0 {
		b := &types.Batch{N: l.b.N, Sel: []uint16{uint16(i)}}
		for _, c := range s.Cols {
			b.Cols = append(b.Cols, l.b.Cols[c])
		}
		if s.Optional && !slices.ContainsFunc(b.Cols, func(v *types.Vec) bool { return !v.IsNull(i) }) {
			return nil, nil
		}
		return b, nil
	}
	t := &l.n.Targets[s.Target]
	key := bytes.Clone(l.b.Cols[t.KeyOrd].Bytes[i])
	if to := l.moved[string(key)]; to != nil {
		key = to
	}
	at := slices.IndexFunc(s.Tables, func(t plan.PLockTable) bool { return t.Table.ID == run.TableOf(key) })
	d := l.decoders[&s.Tables[at]]
	if d == nil {
		from := &s.Tables[at]
		d = run.NewDecoder(from.Table, &from.Table.Primary, from.Ords, s.Row.Types, nil)
		d.Xmin = l.r.Xmin
		if l.decoders == nil {
			l.decoders = make(map[*plan.PLockTable]*run.Decoder)
		}
		l.decoders[from] = d
	}
	// The row is already locked, so this reads its newest version.
	var b *types.Batch
	lock := txn.Locking{Strength: t.Strength, NoWrite: t.NoWrite, Early: l.n.ForChange && l.r.writes.ReadEarly()}
	if l.keepsVersion(t) && l.moved[string(l.b.Cols[t.KeyOrd].Bytes[i])] == nil { // in a join, this row may be unchanged
		lock.Since = l.snapshot
		if changed, err := l.shareKeys([][]byte{key}, lock); err != nil {
			return nil, err
		} else if lock.Since = 0; len(changed) == 0 {
			lock = txn.Locking{}
		}
	}
	err := l.r.AtSnapshot().GetMany(l.r.Ctx, [][]byte{key}, lock, func(_ int, value []byte, ts hlc.Timestamp) (err error) {
		if value != nil {
			d.Begin()
			d.Add(key, longbytes.Clone(value), ts)
			b, err = d.Decode(&l.r.State)
		}
		return err
	})
	return b, err
}
