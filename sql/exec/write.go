package exec

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// dmlOperator is an operator that writes. execute performs all writes, and Next returns the rows of RETURNING.
type dmlOperator interface {
	operator
	execute() error
	count() int64
}

// writeSet passes the writes of a statement to the transaction, and collects the work that follows from them.
type writeSet struct {
	r *run
	// hide means that the statement reads after it has begun to write, as it does with WITH queries that write. It must not see its
	// own writes, so it reads at a statement snapshot (txn.go). written then has the keys that it has written.
	hide    bool
	written map[string]bool
	fk      fkQueue
	// prefetch has the keys that are locked in advance for a batch of upserts or of actions of foreign keys.
	prefetch prefetch
	// events holds the pending AFTER triggers for rows, and ended holds those for statements.
	events, ended []TriggerEvent
	// rows holds the transition tables of the statement.
	rows    map[tableEvent]*ChangedRows
	writers map[catalog.ID]*writer
	// writesBefore is the number of writes of the transaction before the statement. ownWrites is the number of writes by the
	// statement itself, without those of the functions and triggers that it calls.
	writesBefore, ownWrites int
	// othersAtCheck is the number of writes by functions and triggers at the last check of keys.
	othersAtCheck int
	// deferred is the number of events that the transaction had deferred before the statement. It is set only if the context is
	// restricted.
	deferred int
	// keyCheck applies to the next inserted rows. claimed is set if the statement, or a trigger that it fires, may have claimed keys.
	keyCheck keyCheck
	claimed  bool
}

// init prepares the set for a statement. It keeps only the writers of an earlier execution of the same plan.
func (s *writeSet) init(r *run) {
	*s = writeSet{r: r, writers: s.writers}
	for _, w := range s.writers {
		w.vectors, w.following, w.used, w.xminEvents = nil, notAsked, false, xminEvents{}
	}
	n := 0
	if r.plan.Kind != plan.KindSelect {
		n++
	}
	for _, c := range r.plan.CTEs {
		if c.Modifies {
			n++
		}
	}
	// If a WITH query of a SELECT writes, the SELECT must not see these writes.
	s.hide = n > 1 || n == 1 && r.plan.Kind == plan.KindSelect
	s.fk.r = r
	if r.c.Restricted {
		s.deferred = r.c.Deferred.events()
	}
	s.writesBefore = r.c.Txn.Writes()
}

// wrote returns the number of writes of the transaction since the statement began.
func (s *writeSet) wrote() int { return s.r.c.Txn.Writes() - s.writesBefore }

// othersWrote reports whether functions or triggers called by the statement have written.
func (s *writeSet) othersWrote() bool { return s.wrote() > s.ownWrites }

func (s *writeSet) delete(key []byte) error {
	if err := s.note(key); err != nil {
		return err
	}
	return s.r.withWrites().Write(s.r.ctx, txn.Write{Key: key, Delete: true})
}

// note records that the statement itself writes a key.
func (s *writeSet) note(key []byte) error {
	s.ownWrites++
	if s.prefetch.active() {
		s.prefetch.wrote(key)
	}
	if s.r.mark == nil {
		return nil
	}
	if s.written == nil {
		s.written = make(map[string]bool)
	}
	s.written[string(key)] = true
	const mapEntryBytes = 32
	return s.r.c.Mem.Grow(mapEntryBytes + int64(len(key)))
}

// hasRow reports whether a part of the statement has already written or deleted the row with a key. It knows only hidden writes.
// That suffices, because a statement with several writing parts hides all of them.
func (s *writeSet) hasRow(rowKey []byte) bool { return s.written[string(rowKey)] }

// finish checks foreign keys and runs AFTER triggers.
func (s *writeSet) finish() error {
	if err := s.checkReferences(); err != nil {
		return err
	}
	if s.r.c.Restricted && s.r.c.Deferred.events() > s.deferred {
		return s.firstError(errDeferredInRestricted())
	}
	if err := s.fireAfter(); err != nil {
		return err
	}
	return s.finishClaims()
}

// writer writes the rows and index entries of one table. The values of a row are indexed by column ordinal.
type writer struct {
	r     *run
	w     *plan.TableWrite
	t     *catalog.Table
	codec *tableCodec
	key   []byte
	value []byte
	// indexOrds[i] lists the ordinals of the columns on which the entries of Table.Indexes[i] depend, including those of the
	// primary key. It is nil if the entries also depend on expressions.
	indexOrds [][]int
	// deferrable is set if the table has a deferrable unique constraint. excludes is set if it has an exclusion constraint.
	deferrable, excludes bool
	// incomplete is set if an index of the table is being built or dropped.
	incomplete bool
	// set lists the ordinals of the columns that UPDATE sets. Triggers need it.
	set []int
	// stamps is set if RETURNING or a trigger uses the xmin of the written rows.
	stamps     bool
	xminEvents xminEvents
	// vectors has the writers of the vector indexes by position in Table.Indexes. They last for one statement.
	vectors []*vectorindex.Writer
	// following caches the result of isFollowed for one statement.
	following following
	// used is set when usePartition has registered the table.
	used bool
}

// put writes a key of the table.
func (w *writer) put(key, value []byte) error {
	if err := cmp.Or(w.account(key, value), w.r.writes.note(key)); err != nil {
		return err
	}
	return w.r.withWrites().Write(w.r.ctx, txn.Write{Key: key, Value: value})
}

// add is like put, for a key that is absent.
func (w *writer) add(key, value []byte) error {
	if !w.writesBlindly() {
		return w.put(key, value)
	}
	if err := cmp.Or(w.account(key, value), w.r.writes.note(key)); err != nil {
		return err
	}
	return w.r.withWrites().Write(w.r.ctx, txn.Write{Key: key, Value: value, Blind: true})
}

// putEntry writes an index entry. replaces says that the row had an entry with the same key.
func (w *writer) putEntry(key, value []byte, replaces bool) error {
	if replaces {
		return w.put(key, value)
	}
	return w.add(key, value)
}

// ownRow returns an error if the key of a row that the statement has read is not one of the table. Only a bug can cause this. But the
// rows of a branch are read from the keys of its template, so such a bug would change another database.
func (w *writer) ownRow(key []byte) error {
	if id := tableOf(key); id != w.t.ID {
		return internalError("a change of table %d has the key of a row in table %d", w.t.ID, id)
	}
	return nil
}

// removeEntry deletes an index entry of a row that the statement has read.
func (w *writer) removeEntry(key []byte) error {
	if err := w.r.writes.note(key); err != nil {
		return err
	}
	if !w.writesBlindly() {
		return w.r.withWrites().Write(w.r.ctx, txn.Write{Key: key, Delete: true})
	}
	return w.r.withWrites().Write(w.r.ctx, txn.Write{Key: key, Delete: true, Blind: true})
}

// writesBlindly reports whether the writer tells the transaction which entries exist. It does not know this for an incomplete index.
func (w *writer) writesBlindly() bool { return w.r.c.BlindWrites && !w.incomplete }

// insertKey writes a key of a new row. unique says that the key must not exist.
func (w *writer) insertKey(key, value []byte, unique bool) error {
	s := &w.r.writes
	if s.keyCheck == checkFirst || !unique {
		return w.add(key, value)
	}
	if err := w.account(key, value); err != nil {
		return err
	}
	s.ownWrites++
	if s.keyCheck == checkByIntent {
		return w.r.withWrites().Write(w.r.ctx, txn.Write{Key: key, Value: value, Claimant: s, Bulk: true})
	}
	s.claimed = true
	return w.r.withWrites().Write(w.r.ctx, txn.Write{Key: key, Value: value, Claimant: w})
}

// account applies temp_file_limit to a write.
func (w *writer) account(key, value []byte) error {
	if w.t.Persistence != 't' {
		return nil
	}
	return w.r.ec.Meter.WriteTemporary(len(key) + len(value))
}

// dependencies computes the fields that describe the indexes.
func (w *writer) dependencies() {
	w.indexOrds = make([][]int, len(w.t.Indexes))
indexes:
	for i := range w.t.Indexes {
		x := &w.t.Indexes[i]
		w.deferrable, w.incomplete = w.deferrable || x.Deferrable, w.incomplete || !x.State.Readable()
		w.excludes = w.excludes || x.Excludes()
		if x.Predicate != nil {
			continue
		}
		var ords []int
		for _, c := range x.Columns {
			if c.Expr != nil {
				continue indexes
			}
			ords = append(ords, w.t.MustOrdinal(c.Num))
		}
		for _, n := range x.Include {
			ords = append(ords, w.t.MustOrdinal(n))
		}
		for _, c := range w.t.Primary.Columns {
			ords = append(ords, w.t.MustOrdinal(c.Num))
		}
		w.indexOrds[i] = ords
	}
}

// unaffected reports whether the entry of index i is the same for both versions of a row. It may return false even if they are
// the same.
func (w *writer) unaffected(i int, old, row types.Row) bool {
	if w.indexOrds[i] == nil {
		return false
	}
	for _, ord := range w.indexOrds[i] {
		if !types.Identical(old[ord], row[ord]) { // equal values such as 1.0 and 1.00 have the same key, but different entries
			return false
		}
	}
	return true
}

// writer returns the statement's writer for a table.
func (r *run) writer(w *plan.TableWrite) *writer {
	if r.writes.writers == nil {
		r.writes.writers = make(map[catalog.ID]*writer)
	}
	x := r.writes.writers[w.Table.ID]
	if x == nil || x.t != w.Table { // an action may have a newer version (see fkQueue.writerFor)
		x = &writer{r: r, w: w, t: w.Table, codec: codecOf(w.Table)}
		x.dependencies()
		r.writes.writers[w.Table.ID] = x
	}
	x.stamps = x.stamps || slices.Contains(w.System, plan.XminOrd) || slices.Contains(w.Versions.New, plan.XminOrd)
	return x
}

// complete computes generated columns and checks the constraints on a single row. It checks policies before that. They apply only
// to rows that the statement itself writes.
func (w *writer) complete(row types.Row, policies []plan.Check) error {
	if err := w.w.Refusals.Row.Of(w.r.owner); err != nil {
		return err
	}
	if len(w.w.Generated) > 0 {
		defer clearVirtual(w.t, row)
	}
	if err := assign(w.r.ec, row, w.w.Generated, row); err != nil {
		return err
	}
	if err := w.checkPolicies(policies, row, "new row", ""); err != nil {
		return err
	}
	for i := range w.t.Columns {
		if c := &w.t.Columns[i]; row[i].IsNull() && c.RejectsNull() {
			return w.tableError(w.withRow(sqlstate.New(sqlstate.NotNullViolation,
				"null value in column %q of relation %q violates not-null constraint", c.Name, w.t.Name), row), c.Name, "")
		}
	}
	for _, k := range w.w.Checks {
		d, err := k.Expr.Eval(w.r.ec, row)
		if err != nil {
			return err
		}
		if !d.IsNull() && !d.Bool() {
			return w.tableError(w.withRow(sqlstate.New(sqlstate.CheckViolation,
				"new row for relation %q violates check constraint %q", w.t.Name, k.Name), row), "", k.Name)
		}
	}
	return w.withinBounds(row)
}

// clearVirtual sets the virtual columns of a row to NULL, as they are stored.
func clearVirtual(t *catalog.Table, row types.Row) {
	for i := range t.Columns {
		if t.Columns[i].Virtual {
			row[i] = types.Null
		}
	}
}

// checkViews checks a row against the conditions of the views WITH CHECK OPTION through which the statement writes. As the SQL
// standard requires, this happens after the check of the keys. So a row that ON CONFLICT rejects is not checked.
func (w *writer) checkViews(checks []plan.Check, row types.Row) error {
	for _, k := range checks {
		d, err := k.Expr.Eval(w.r.ec, row)
		if err != nil {
			return err
		}
		if d.IsNull() || !d.Bool() {
			return w.withRow(sqlstate.New(sqlstate.WithCheckOptionViolation, "new row violates check option for view %q", k.Name), row)
		}
	}
	return nil
}

// checkPolicies checks a row against conditions of row-level security. rowName stands for the row in error messages, as in "new
// row". clause is " (USING expression)" for an existing row, and empty for a new one.
func (w *writer) checkPolicies(checks []plan.Check, row types.Row, rowName, clause string) error {
	violation, err := w.policyViolation(checks, row, rowName, clause)
	return cmp.Or(err, violation)
}

// policyViolation is like checkPolicies, but separates the violation from the errors of the evaluation.
func (w *writer) policyViolation(checks []plan.Check, row types.Row, rowName, clause string) (violation, err error) {
	for _, k := range checks {
		d, err := k.Expr.Eval(w.r.ec, row)
		if err != nil {
			return nil, err
		}
		if d.IsNull() || !d.Bool() {
			name := ""
			if k.Name != "" {
				name = " \"" + k.Name + "\""
			}
			t := w.t
			if w.w.Whole != nil {
				t = w.w.Whole // the policies belong to the table that the statement names
			}
			return sqlstate.New(sqlstate.InsufficientPrivilege, "%s violates row-level security policy%s%s for table %q", rowName, name, clause, t.Name), nil
		}
	}
	return nil, nil
}

// maxDetailBytes is the maximum length of a value in an error detail, as in PostgreSQL.
const maxDetailBytes = 64

// tableError sets the fields of an error that name the schema, table, column and constraint.
func (w *writer) tableError(e *sqlstate.Error, column, constraint string) error {
	return tableError(w.r, w.t, e, column, constraint)
}

func tableError(r *run, t *catalog.Table, e *sqlstate.Error, column, constraint string) error {
	e.Schema, e.Table, e.Column, e.Constraint = r.c.Host.SchemaName(t.Schema), t.Name, column, constraint
	return e
}

// entryWanted reports whether index i has an entry for a row. A partial index does not have entries for all rows.
func (w *writer) entryWanted(i int, row types.Row) (bool, error) {
	if w.t.Indexes[i].State == catalog.IndexInvalid {
		return false, nil
	}
	if i >= len(w.w.PartialPredicates) || w.w.PartialPredicates[i] == nil {
		return true, nil
	}
	d, err := w.evalIndexed(w.w.PartialPredicates[i], row)
	return d.Bool(), err
}

// evalIndexed evaluates an expression or the predicate of an index.
func (w *writer) evalIndexed(e expr.Expr, row types.Row) (types.Datum, error) {
	if err := w.w.Refusals.Indexes.Of(w.r.owner); err != nil {
		return types.Null, err
	}
	return e.Eval(w.r.ec, row)
}

// keyValues evaluates the key columns of secondary index i.
func (w *writer) keyValues(i int, row types.Row, dst []types.Datum) ([]types.Datum, error) {
	x := &w.t.Indexes[i]
	for j, c := range x.Columns {
		if c.Expr == nil {
			dst = append(dst, row[w.t.MustOrdinal(c.Num)])
			continue
		}
		d, err := w.evalIndexed(w.w.IndexExprs[i][j], row)
		if err != nil {
			return nil, err
		}
		dst = append(dst, d)
	}
	return dst, nil
}

// entry returns the entry of secondary index i for a row. ok is false if a partial index does not contain the row. exclusive is
// set if no other row may have an entry with the same key.
func (w *writer) entry(i int, row types.Row) (key, value []byte, exclusive, ok bool, err error) {
	if ok, err = w.entryWanted(i, row); !ok || err != nil {
		return nil, nil, false, false, err
	}
	var buf [8]types.Datum
	vals, err := w.keyValues(i, row, buf[:0])
	if err != nil {
		return nil, nil, false, false, err
	}
	key, value, exclusive, err = w.codec.Entry(nil, nil, &w.t.Indexes[i], vals, row)
	return key, value, exclusive, true, err
}

// indexedValues is like keyValues, but returns nil if row is nil or has no entries in index i.
func (w *writer) indexedValues(i int, row types.Row, buf []types.Datum) ([]types.Datum, error) {
	if row == nil {
		return nil, nil
	}
	if ok, err := w.entryWanted(i, row); !ok || err != nil {
		return nil, err
	}
	return w.keyValues(i, row, buf)
}

// uniqueKey is a key that must not exist, with the index that requires it.
type uniqueKey struct {
	key   []byte
	index *catalog.Index
	row   int
	w     *writer
}

// uniqueKeys appends the keys that must not exist before row is written. If old is not nil, row replaces it, and only changed
// keys are appended.
func (w *writer) uniqueKeys(dst []uniqueKey, n int, row, old types.Row) ([]uniqueKey, error) {
	key, err := w.codec.AppendRowKey(nil, row)
	if err != nil {
		return nil, err
	}
	if old != nil {
		oldKey, err := w.codec.AppendRowKey(nil, old)
		if err != nil {
			return nil, err
		}
		if bytes.Equal(key, oldKey) {
			key = nil
		}
	}
	if key != nil && !w.t.HasRowID() {
		dst = append(dst, uniqueKey{key, &w.t.Primary, n, w})
	}
	for i := range w.t.Indexes {
		x := &w.t.Indexes[i]
		if !x.Unique || !x.State.WritesInserts() {
			continue
		}
		key, _, exclusive, ok, err := w.entry(i, row)
		if err != nil {
			return nil, err
		}
		if !ok || !exclusive {
			continue
		}
		if old != nil {
			oldKey, _, oldExcl, oldOK, err := w.entry(i, old)
			if err != nil {
				return nil, err
			}
			if oldOK && oldExcl && bytes.Equal(key, oldKey) {
				continue
			}
		}
		dst = append(dst, uniqueKey{key, x, n, w})
	}
	return dst, nil
}

// checkAbsent verifies that none of the keys exists and that no two are equal. It locks the keys. The function rows returns the
// row of a uniqueKey for the error message.
func (w *writer) checkAbsent(ks []uniqueKey, rows func(i int) types.Row) error {
	if len(ks) == 0 {
		return nil
	}
	w.r.writes.othersAtCheck = w.r.writes.wrote() - w.r.writes.ownWrites
	list := make([][]byte, len(ks))
	var seen map[string]bool
	if len(ks) > 1 {
		seen = make(map[string]bool, len(ks))
	}
	for i, k := range ks {
		list[i] = k.key
	}
	return w.r.writes.getMany(list, txn.ForUpdate, func(i int, value []byte, _ hlc.Timestamp) error {
		exists := value != nil
		if seen != nil {
			exists = exists || seen[string(list[i])]
			seen[string(list[i])] = true
		}
		if exists {
			return ks[i].w.duplicate(ks[i].index, rows(ks[i].row))
		}
		return nil
	})
}

// checkNewKeys is checkAbsent for the keys of one row. old is as for uniqueKeys.
func (w *writer) checkNewKeys(row, old types.Row) error {
	ks, err := w.uniqueKeys(nil, 0, row, old)
	if err != nil {
		return err
	}
	return w.checkAbsent(ks, func(int) types.Row { return row })
}

// stillAbsent repeats the check of a row's new keys if a function of the statement has written since the first check. The function
// may have taken one of them. old is as for uniqueKeys.
func (w *writer) stillAbsent(row, old types.Row) error {
	s := &w.r.writes
	if s.wrote()-s.ownWrites == s.othersAtCheck || s.keyCheck == checkByClaim {
		return nil
	}
	defer func(first int) { s.othersAtCheck = first }(s.othersAtCheck) // the other rows of the chunk are not checked again
	return w.checkNewKeys(row, old)
}

// duplicate returns the unique violation error (23505) for a row.
func (w *writer) duplicate(x *catalog.Index, row types.Row) error {
	key, err := w.keyText(x, row)
	if err != nil {
		return err
	}
	e := sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", x.Name)
	return w.tableError(w.r.c.withKey(e, w.t, keyColumns(x), key, "already exists.", ""), "", x.Name)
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
			nameList[i] = w.r.c.Host.IndexColumn(w.t, x, i+1)
		} else {
			nameList[i] = quote.Ident(w.t.Column(c.Num).Name)
		}
		if valueList[i] = "null"; !d.IsNull() {
			valueList[i] = types.ShownText(c.Source(w.t), d, w.r.ec.Settings, types.LargeBytes)
		}
	}
	return strings.Join(nameList, ", "), strings.Join(valueList, ", ")
}

// insert writes a new row. The caller must have checked that its keys do not exist, unless they are checked late.
func (w *writer) insert(row types.Row) error {
	if err := w.stillAbsent(row, nil); err != nil {
		return err
	}
	if err := w.putRow(row); err != nil {
		return err
	}
	if err := w.record(nil, row); err != nil {
		return err
	}
	w.r.c.Changes.Insert(w.t.ID)
	if err := w.afterRow(catalog.TriggerInsert, nil, row); err != nil {
		return err
	}
	return w.r.writes.fk.inserted(w, row)
}

// encode sets w.value to the encoded row.
func (w *writer) encode(row types.Row) error {
	if err := w.r.ec.Meter.RoomForParts(row); err != nil {
		return err
	}
	w.value = w.codec.AppendRow(w.value[:0], row)
	if w.stamps {
		w.value = rowenc.AppendStamp(w.value, w.r.txn().XID())
	}
	return nil
}

// putRow writes a row and its index entries.
func (w *writer) putRow(row types.Row) error {
	var err error
	if w.key, err = w.codec.AppendRowKey(w.key[:0], row); err != nil {
		return err
	}
	if err := w.encode(row); err != nil {
		return err
	}
	if err := w.insertKey(w.key, w.value, !w.t.HasRowID()); err != nil {
		return err
	}
	for i := range w.t.Indexes {
		if !w.t.Indexes[i].State.WritesInserts() {
			continue
		}
		if !w.t.Indexes[i].StoredAsBTree() {
			if err := w.updateEntry(i, nil, row); err != nil {
				return err
			}
			continue
		}
		if err := w.updateSideEntries(i, nil, row); err != nil {
			return err
		}
		key, value, exclusive, ok, err := w.entry(i, row)
		if err != nil {
			return err
		}
		if ok && exclusive && !w.t.Indexes[i].State.Readable() {
			held, err := w.lockEntry(key)
			if err != nil {
				return err
			}
			if held != nil {
				return w.duplicate(&w.t.Indexes[i], row)
			}
		}
		if ok {
			if err := w.insertKey(key, value, exclusive && w.t.Indexes[i].Unique); err != nil {
				return err
			}
		}
	}
	return nil
}

// remove deletes a row and its index entries, and queues triggers and foreign key actions.
func (w *writer) remove(row types.Row, rowKey []byte) error {
	if err := w.w.Faults.Err(w.t, catalog.TriggerDelete); err != nil {
		return err
	}
	if err := w.deleteRow(row, rowKey); err != nil {
		return err
	}
	if err := w.record(row, nil); err != nil {
		return err
	}
	w.r.c.Changes.Delete(w.t.ID)
	w.r.writes.fk.deleted(w, row)
	return w.afterRow(catalog.TriggerDelete, row, nil)
}

func (w *writer) deleteRow(row types.Row, rowKey []byte) error {
	if err := w.ownRow(rowKey); err != nil {
		return err
	}
	if err := w.r.writes.delete(rowKey); err != nil {
		return err
	}
	for i := range w.t.Indexes {
		if !w.t.Indexes[i].StoredAsBTree() {
			if err := w.updateEntry(i, row, nil); err != nil {
				return err
			}
			continue
		}
		if err := w.updateSideEntries(i, row, nil); err != nil {
			return err
		}
		key, value, exclusive, ok, err := w.entry(i, row)
		if err != nil {
			return err
		}
		if ok && exclusive && !w.t.Indexes[i].State.Readable() {
			if ok, err = w.ownsEntry(i, key, value); err != nil {
				return err
			}
		}
		if ok {
			if err := w.removeEntry(key); err != nil {
				return err
			}
		}
	}
	return nil
}

// assignRowID sets the hidden row ID of a new row, if the table has one.
func (w *writer) assignRowID(row types.Row) error {
	if !w.t.HasRowID() {
		return nil
	}
	id, err := w.r.c.Host.RowID(w.r.ctx, w.t)
	row[len(w.t.Columns)-1] = types.NewInt(id)
	return err
}

// replace updates a single locked row. It runs the BEFORE triggers and all checks. Unlike in updateOp.move, the new keys must be
// free at this moment. ok is false if a trigger prevents the change.
func (w *writer) replace(old, row types.Row, oldKey []byte, policies, views []plan.Check) (ok bool, err error) {
	if ok, err := w.beforeRow(catalog.TriggerUpdate, old, row); !ok {
		return false, err
	}
	if err := w.lockKeys(old, row, oldKey); err != nil {
		return false, err
	}
	if err := w.complete(row, policies); err != nil {
		return false, err
	}
	if err := w.checkNewKeys(row, old); err != nil {
		return false, err
	}
	if err := w.checkViews(views, row); err != nil {
		return false, err
	}
	if err := w.unchanged(nil, old, oldKey); err != nil {
		return false, err
	}
	if err := w.stillAbsent(row, old); err != nil {
		return false, err
	}
	return true, w.update(old, row, oldKey)
}

// discard deletes a locked row and runs its triggers. The argument read has the same meaning as for the method unchanged. ok is
// false if a trigger prevents the deletion.
func (w *writer) discard(read []int, row types.Row, rowKey []byte) (ok bool, err error) {
	if ok, err := w.beforeRow(catalog.TriggerDelete, row, nil); !ok {
		return false, err
	}
	if err := w.unchanged(read, row, rowKey); err != nil {
		return false, err
	}
	return true, w.remove(row, rowKey)
}

// update replaces old by row. The caller must have checked that the new keys do not exist.
func (w *writer) update(old, row types.Row, oldKey []byte) error {
	err := cmp.Or(w.w.Faults.Err(w.t, catalog.TriggerUpdate), w.ownRow(oldKey))
	if err != nil {
		return err
	}
	if w.key, err = w.codec.AppendRowKey(w.key[:0], row); err != nil {
		return err
	}
	if err := w.encode(row); err != nil {
		return err
	}
	if !bytes.Equal(w.key, oldKey) {
		if err := w.r.writes.delete(oldKey); err != nil {
			return err
		}
		if err := w.markMoved(oldKey, w); err != nil {
			return err
		}
	}
	if err := w.put(w.key, w.value); err != nil {
		return err
	}
	for i := range w.t.Indexes {
		if w.unaffected(i, old, row) {
			continue
		}
		if err := w.updateEntry(i, old, row); err != nil {
			return err
		}
	}
	if err := w.record(old, row); err != nil {
		return err
	}
	w.r.c.Changes.Update(w.t.ID)
	if err := w.afterRow(catalog.TriggerUpdate, old, row); err != nil {
		return err
	}
	return w.r.writes.fk.updated(w, old, row)
}

// updateEntry replaces the entries of old in index i by those of row. In an inverted or a vector index, either row may be nil.
func (w *writer) updateEntry(i int, old, row types.Row) error {
	if w.t.Indexes[i].Vector() {
		return w.updateVector(i, old, row)
	}
	if w.t.Indexes[i].Inverted() {
		return w.updateKeys(i, old, row)
	}
	if err := w.updateSideEntries(i, old, row); err != nil {
		return err
	}
	oldKey, oldValue, exclusive, oldOK, err := w.entry(i, old)
	if err != nil {
		return err
	}
	key, value, _, ok, err := w.entry(i, row)
	if err != nil {
		return err
	}
	same := oldOK && ok && bytes.Equal(oldKey, key)
	if same && bytes.Equal(oldValue, value) {
		return nil
	}
	if oldOK && exclusive && !w.t.Indexes[i].State.Readable() {
		if oldOK, err = w.ownsEntry(i, oldKey, oldValue); err != nil {
			return err
		}
		if same && !oldOK {
			return nil // the index build will report the duplicate, if the other row still exists then
		}
	}
	inserts := w.t.Indexes[i].State.WritesInserts()
	if oldOK && !(same && inserts) {
		if err := w.removeEntry(oldKey); err != nil {
			return err
		}
	}
	if ok && inserts {
		return w.putEntry(key, value, same)
	}
	return nil
}

// ownsEntry reports whether a changing row must write the key of its index entry. While a unique index is being built, another
// row with the same values may have its entry at this key. That entry must stay, because otherwise the index would lack the other
// row. ownsEntry locks the key, so that the result remains valid.
//
// If there is no entry at the key, the result is true, and the caller writes an entry or a deletion. This write is necessary
// because the index build may have read the row before the change. Without it, the build could insert an entry for the old row at
// a timestamp before the change. Only SERIALIZABLE would detect that, because it checks at the commit that the key is still free.
func (w *writer) ownsEntry(i int, key, value []byte) (bool, error) {
	held, err := w.lockEntry(key)
	if held == nil || err != nil {
		return err == nil, err
	}
	x := &w.t.Indexes[i]
	has, err := w.codec.RowKeyOfEntry(nil, x, key, held)
	if err != nil {
		return false, err
	}
	own, err := w.codec.RowKeyOfEntry(nil, x, key, value)
	return bytes.Equal(has, own), err
}

// lockEntry locks a key and returns its value, or nil if there is none.
func (w *writer) lockEntry(key []byte) ([]byte, error) {
	value, ok, err := w.r.withWrites().Get(w.r.ctx, key, txn.ForUpdate)
	if err != nil || !ok {
		return nil, err
	}
	return value, nil
}

// lockFor returns the lock for changing a row. Deletions and changes of the key need a stronger lock than other updates.
func lockFor(keyChanged bool) txn.Locking {
	if keyChanged {
		return txn.Locking{Strength: kv.LockUpdate}
	}
	return txn.Locking{Strength: kv.LockNoKeyUpdate}
}
