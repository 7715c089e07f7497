package write

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// uniqueKey is a key that only one row may have.
type uniqueKey struct {
	key   []byte
	index *catalog.Index
	// holder is the key of the row that had it when it was read, or nil. unread says that it has not been read yet.
	holder []byte
	unread bool
}

// uniqueKeys appends the unique keys of first that second lacks. second may be missing.
func (w *writer) uniqueKeys(dst []uniqueKey, first, second rowImage) ([]uniqueKey, error) {
	row, other := first.row, second.row
	if !w.t.HasRowID() && (other == nil || !identicalIn(w.primaryOrds, row, other)) {
		key, err := w.codec.AppendRowKey(nil, row)
		var shared []byte
		if other != nil && err == nil {
			shared, err = w.codec.AppendRowKey(nil, other)
		}
		if err != nil {
			return nil, err
		}
		if !bytes.Equal(key, shared) {
			dst = append(dst, uniqueKey{key: key, index: &w.t.Primary})
		}
	}
	for i := range w.t.Indexes {
		x := &w.t.Indexes[i]
		if !x.Unique || !x.State.WritesInserts() || w.unaffected(i, row, other) {
			continue
		}
		own, err := w.entry(i, first)
		if err != nil {
			return nil, err
		}
		shared, err := w.entry(i, second)
		if err != nil {
			return nil, err
		}
		if own.exclusive && !bytes.Equal(own.key, shared.key) {
			dst = append(dst, uniqueKey{key: own.key, index: x})
		}
	}
	return dst, nil
}

// findNewKeys sets c.newKeys, unless the transaction checks the keys after their write (newkeys.go).
func (p *pipeline) findNewKeys(c *change) error {
	if p.r.keyCheck != checkFirst {
		return nil
	}
	all, err := c.to.w.uniqueKeys(p.keys, c.after(), c.replaced())
	if err == nil {
		c.newKeys, p.keys = all[len(p.keys):], all
	}
	return err
}

// oldKeys returns the unique keys that a change gives up.
func (c *change) oldKeys() ([]uniqueKey, error) {
	switch {
	case c.from == nil || c.vacated:
		return nil, nil
	case c.moves():
		return c.from.w.uniqueKeys(nil, c.before(), rowImage{})
	}
	return c.from.w.uniqueKeys(nil, c.before(), c.after())
}

// needsKeyLock reports whether an update must strengthen its lock. Other transactions could otherwise still add references to the old keys.
func (c *change) needsKeyLock() bool {
	return c.event() == catalog.TriggerUpdate && !c.keysLocked && (c.moves() || !identicalIn(c.to.w.keyOrds, c.old, c.row))
}

// setsKey reports whether assignments name a column of a key of t, whatever their values are.
func setsKey(t *catalog.Table, set []plan.Computed) bool {
	return slices.ContainsFunc(set, func(s plan.Computed) bool { return t.InKey(t.Columns[s.Ord].Num) })
}

// lockForTriggers locks a row FOR UPDATE if it has BEFORE triggers and the statement sets one of its keys, as PostgreSQL does. The triggers
// then see all references to the row, and no new ones can appear.
func (c *change) lockForTriggers() error {
	t := c.from.w.t
	if c.keysLocked || c.key == nil || !t.FiresBeforeRows(catalog.TriggerUpdate) || !setsKey(t, c.from.set) {
		return nil
	}
	c.keysLocked = true
	return c.from.w.r.lockForUpdate([][]byte{c.key}, ignoreValue)
}

// lockForUpdate locks rows or absent keys FOR UPDATE, and passes the values to f.
func (r *State) lockForUpdate(ks [][]byte, f func(i int, value []byte) error) error {
	return r.getMany(ks, txn.ForUpdate, func(i int, value []byte, _ hlc.Timestamp) error { return f(i, value) })
}

func ignoreValue(int, []byte) error { return nil }

// lockKeys locks the old rows whose keys change. It then locks the new keys that are absent, and finds the holders of the others.
// Each step takes one round. If another transaction writes one of the new keys, it leaves them all to firstTaken. The statement must not wait
// for this key if an earlier one is a duplicate.
func (r *State) lockKeys(changes []change) (ledger keyLedger, err error) {
	type wanted struct {
		*uniqueKey
		w *writer
	}
	var rows, ks [][]byte
	var all []wanted
	for i := range changes {
		c := &changes[i]
		if c.needsKeyLock() {
			rows, c.keysLocked = append(rows, c.key), true
		}
		for j := range c.newKeys {
			ks, all = append(ks, c.newKeys[j].key), append(all, wanted{&c.newKeys[j], c.to.w})
		}
		c.checkedAt = r.ForeignWrites()
	}
	if rows != nil {
		err = r.lockForUpdate(rows, ignoreValue)
	}
	if ks == nil || err != nil {
		return nil, err
	}
	if len(changes) > 1 {
		ledger = make(keyLedger, len(ks))
	}
	list, lock := all, reserveKey
	if len(ks) > 1 {
		lock.Wait = kv.WaitError
	}
	err = r.getMany(ks, lock, func(i int, value []byte, _ hlc.Timestamp) error { return list[i].setHolder(list[i].w, value) })
	if _, contended := errors.AsType[*kv.LockNotAvailableError](err); contended && len(ks) > 1 {
		for _, k := range all {
			k.unread = true
		}
		return ledger, nil
	}
	return ledger, err
}

// reserveKey is the lock for a new unique key. As in PostgreSQL, a key is taken even if its row is newer than the snapshot.
var reserveKey = txn.Locking{Strength: kv.LockUpdate, IfAbsent: true, AcceptNewer: true}

// setHolder takes the stored value of the key, which is nil if the key is absent.
func (k *uniqueKey) setHolder(w *writer, value []byte) (err error) {
	switch k.unread = false; {
	case value == nil:
		k.holder = nil
	case k.index == &w.t.Primary:
		k.holder = k.key
	default:
		k.holder, err = w.codec.RowKeyOfEntry(nil, k.index, k.key, value)
	}
	return err
}

// awaitHolder waits for the transaction that writes the row of an index entry, and reads the entry again. It may be free then, because
// a writer locks only the row, and changes the entries when it commits.
func (k *uniqueKey) awaitHolder(w *writer) error {
	r, t := w.r, w.r.WithWrites()
	if err := r.stopPrefetch(); err != nil || k.holder == nil || k.index == &w.t.Primary {
		return err
	}
	return t.AwaitRowWriter(r.Ctx, k.holder, func() ([]byte, error) {
		value, _, err := t.Get(r.Ctx, k.key, reserveKey)
		err = cmp.Or(err, k.setHolder(w, value))
		return k.holder, err
	})
}

// keyLedger has the keys that a batch has written since lockKeys: true for those that it has taken, and false for those that it has
// given up. A single change has a nil ledger.
type keyLedger map[string]bool

// firstTaken returns the first new key of a change that another row has, or nil.
func (l keyLedger) firstTaken(c *change) (*uniqueKey, error) {
	for i := range c.newKeys {
		k, w := &c.newKeys[i], c.to.w
		if k.unread {
			value, _, err := w.r.WithWrites().Get(w.r.Ctx, k.key, reserveKey)
			if err := cmp.Or(err, k.setHolder(w, value)); err != nil {
				return nil, err
			}
		}
		taken, written := l[string(k.key)]
		if written {
			k.holder = nil
		}
		if taken || k.holder != nil {
			return k, nil
		}
	}
	return nil, nil
}

// wrote records the keys of a written change.
func (l keyLedger) wrote(c *change) error {
	if l == nil {
		return nil
	}
	freed, err := c.oldKeys()
	for _, k := range freed {
		l[string(k.key)] = false
	}
	for _, k := range c.newKeys {
		l[string(k.key)] = true
	}
	return err
}

// stillAbsent reads the new keys again if a function of the statement has written since their check, because it may have taken one.
func (c *change) stillAbsent() error {
	if c.to == nil {
		return nil
	}
	w, row, s := c.to.w, c.row, c.to.w.r
	if s.ForeignWrites() == c.checkedAt || s.keyCheck == checkByClaim {
		return nil
	}
	unique, err := w.uniqueKeys(nil, c.after(), c.replaced())
	if unique == nil || err != nil {
		return err
	}
	ks := make([][]byte, len(unique))
	for i, k := range unique {
		ks[i] = k.key
	}
	return s.lockForUpdate(ks, func(i int, value []byte) error {
		if value == nil {
			return nil
		}
		return w.duplicate(unique[i].index, row)
	})
}

// duplicate returns the unique violation error (23505) for a row.
func (w *writer) duplicate(x *catalog.Index, row types.Row) error {
	key, err := w.keyText(x, row)
	if err != nil {
		return err
	}
	e := sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", x.Name)
	return w.tableError(w.r.withKey(e, w.t, keyColumns(x), key, "already exists.", ""), "", x.Name)
}

// keyColumns returns the table columns that the keys of an index reveal.
func keyColumns(x *catalog.Index) (nums []catalog.AttNum) {
	for _, c := range x.Columns {
		if c.Expr != nil {
			nums = append(nums, c.Expr.Columns...)
		} else {
			nums = append(nums, c.Num)
		}
	}
	return nums
}

// keyText prints the key of a row in an index as "(columns)=(values)". It shows the values of columns, and never their weights.
func (w *writer) keyText(x *catalog.Index, row types.Row) (string, error) {
	vals := make([]types.Datum, len(x.Columns))
	for i := range w.t.Indexes {
		if &w.t.Indexes[i] == x {
			var err error
			if vals, err = w.keyValues(i, row, vals[:0]); err != nil {
				return "", err
			}
		}
	}
	for i, c := range x.Columns {
		if c.Num != 0 {
			vals[i] = row[w.t.MustOrdinal(c.Num)]
		}
	}
	names, values := w.columnsText(x.AsDeclared(), x.ValuesAsDeclared(vals))
	return "(" + names + ")=(" + values + ")", nil
}

// columnsText prints the columns of an index or partition key, and values for them, as two lists.
func (w *writer) columnsText(x *catalog.Index, vals []types.Datum) (names, values string) {
	nameList, valueList := make([]string, len(vals)), make([]string, len(vals))
	for i, d := range vals {
		c := &x.Columns[i]
		if c.Num == 0 {
			nameList[i] = w.r.Host.IndexColumn(w.t, x, i+1)
		} else {
			nameList[i] = quote.Ident(w.t.Column(c.Num).Name)
		}
		if valueList[i] = "null"; !d.IsNull() {
			valueList[i] = types.ShownText(c.Source(w.t), d, w.r.Eval.Settings, types.LargeBytes)
		}
	}
	return strings.Join(nameList, ", "), strings.Join(valueList, ", ")
}
