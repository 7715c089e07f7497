package backfill

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// indexEncoder computes the entries of one index, and finds rows that violate its constraint.
type indexEncoder struct {
	h     Host
	t     *catalog.Table
	codec *rowenc.Codec
	ix    *catalog.Index
	// exprs are the bound expressions of the key columns, with nil for plain columns.
	exprs []expr.Expr
	pred  expr.Expr
	// computes means that the entries depend on expressions, which run as the owner of the table.
	computes bool
	unique   uniqueKeys
	// exclusions are the rows so far. They are used only for exclusion constraints.
	exclusions exclusions
	values     []types.Datum
	column     [1]types.Datum // the key of an inverted index
	key        []byte
	value      []byte
	row        types.Row // the row of the last entry
	// exclusive means that no other row may have an entry with the same key.
	exclusive bool
	// auxiliary marks a side entry of a tree, or kept values. The ordinary entries of the same row come first.
	auxiliary bool
	// vector is set for a vector index. graphs is then set unless the index is built online.
	vector *vectorindex.Index
	graphs *vectorindex.Builder
}

func newIndexEncoder(h Host, t *catalog.Table, codec *rowenc.Codec, ix *catalog.Index) (*indexEncoder, error) {
	w := &indexEncoder{h: h, t: t, codec: codec, ix: ix, values: make([]types.Datum, len(ix.Columns)), exprs: make([]expr.Expr, len(ix.Columns))}
	if ix.Vector() {
		w.vector = vectorindex.Of(t, ix)
	}
	if ix.Excludes() {
		var err error
		if w.exclusions.operators, err = h.Exclusion(ix); err != nil {
			return nil, err
		}
	}
	w.computes = ix.Predicate != nil || slices.ContainsFunc(ix.Columns, func(c catalog.IndexColumn) bool { return c.Expr != nil })
	if !w.computes {
		return w, nil
	}
	return w, h.Maintain(t.OwnerID(), w.bind)
}

func (w *indexEncoder) bind() error {
	for i, c := range w.ix.Columns {
		if c.Expr == nil {
			continue
		}
		bound, err := w.h.Bind(w.t, "index expressions", c.Expr.SQL)
		if err != nil {
			return err
		}
		w.exprs[i], err = expr.NewAssignment(w.h.EvalContext().Settings, bound[0], c.Type, "index")
		if err != nil {
			return err
		}
	}
	if w.ix.Predicate != nil {
		bound, err := w.h.Bind(w.t, "index predicates", w.ix.Predicate.SQL)
		if err != nil {
			return err
		}
		w.pred = bound[0]
	}
	return nil
}

// compute computes w.values for a row. ok is false if the predicate of a partial index excludes the row.
func (w *indexEncoder) compute(row types.Row) (ok bool, err error) {
	ec := w.h.EvalContext()
	if w.pred != nil {
		d, err := w.pred.Eval(ec, row)
		if err != nil || d.IsNull() || !d.Bool() {
			return false, err
		}
	}
	for i, c := range w.ix.Columns {
		if e := w.exprs[i]; e != nil {
			if w.values[i], err = e.Eval(ec, row); err != nil {
				return false, err
			}
		} else {
			w.values[i] = row[w.t.MustOrdinal(c.Num)]
		}
	}
	return true, nil
}

// computeAsOwner is like compute, but expressions run as the owner of the table.
func (w *indexEncoder) computeAsOwner(row types.Row) (ok bool, err error) {
	if !w.computes {
		return w.compute(row)
	}
	err = w.h.Maintain(w.t.OwnerID(), func() (err error) {
		ok, err = w.compute(row)
		return err
	})
	return ok, err
}

// entries calls fn for each entry of a row, with the entry in w.key, w.value and w.exclusive. Most indexes have one entry for
// each row. An inverted index has one for each key, and a partial index may have none.
func (w *indexEncoder) entries(row types.Row, fn func() error) error {
	w.row = row
	if ok, err := w.computeAsOwner(row); !ok || err != nil {
		return err
	}
	if err := w.entriesOfValues(row, fn); err != nil {
		return err
	}
	return w.keptEntry(row, fn)
}

// keptEntry is like entries for the kept values of a row whose values have been computed.
func (w *indexEncoder) keptEntry(row types.Row, fn func() error) error {
	if !w.ix.KeepsValues {
		return nil
	}
	rowKey, err := w.codec.AppendRowKey(nil, row)
	if err != nil {
		return err
	}
	w.key, w.value, w.exclusive, w.auxiliary = w.codec.KeptKey(w.ix, rowKey), rowenc.EncodeKept(w.ix, w.values), false, true
	defer func() { w.auxiliary = false }()
	return fn()
}

// entriesOfValues is like entries for a row whose values have been computed. It omits the kept values.
func (w *indexEncoder) entriesOfValues(row types.Row, fn func() error) error {
	if w.vector != nil {
		return w.logEntries(row, fn)
	}
	entry := func(values []types.Datum, payload string) (err error) {
		w.key, w.value, w.exclusive, err = w.codec.Entry(w.key[:0], w.value[:0], w.ix, values, row)
		if err != nil {
			return err
		}
		w.value = append(w.value, payload...)
		return fn()
	}
	if !w.ix.Inverted() {
		if err := entry(w.values, ""); err != nil {
			return err
		}
		return w.sideEntries(fn)
	}
	entries, err := inverted.Entries(w.h.EvalContext().Meter, w.ix, w.values)
	if err != nil {
		return err
	}
	for _, e := range entries {
		w.column[0] = types.NewBytes(e.Key)
		if err := entry(w.column[:], e.Payload); err != nil {
			return err
		}
	}
	return nil
}

// sideEntries is like entries for the side entries of the last row.
func (w *indexEncoder) sideEntries(fn func() error) error {
	sides, value, err := w.codec.SideEntries(w.ix, w.values, w.row)
	for i := 0; i < len(sides) && err == nil; i++ {
		w.key, w.value, w.auxiliary = sides[i], value, true
		err = fn()
	}
	w.auxiliary = false
	return err
}

// add writes the entries of a row.
func (w *indexEncoder) add(ctx context.Context, out *Writer, row types.Row) error {
	if w.graphs != nil {
		return w.addToGraphs(ctx, out, row)
	}
	return w.entries(row, func() error {
		if w.exclusive && !w.auxiliary && !w.unique.add(w.key) {
			return w.duplicate(w.values)
		}
		if err := w.checkConstraint(); err != nil {
			return err
		}
		return out.Put(ctx, w.ix, w.key, w.value)
	})
}

// checkConstraint compares the row of the present entry with the earlier rows, for the constraints that keys alone do not enforce.
func (w *indexEncoder) checkConstraint() error {
	switch {
	case w.auxiliary:
		return nil
	case w.ix.Excludes():
		if err := w.ix.CheckPeriod(w.t, w.values); err != nil {
			return err
		}
		return w.exclusions.add(w)
	case w.ix.Deferrable:
		return w.deferrable()
	}
	return nil
}

// deferrable returns an error if an earlier row has the same values in a deferrable constraint. The keys of the index do not show
// this, because they also contain the primary key.
func (w *indexEncoder) deferrable() error {
	key := w.codec.AppendPrefix(nil, w.ix)
	for i, d := range w.values {
		if d.IsNull() && !w.ix.NullsNotDistinct {
			return nil
		}
		var err error
		if key, err = w.codec.AppendKeyColumn(key, w.ix, i, d); err != nil {
			return err
		}
	}
	if !w.unique.add(key) {
		return w.duplicate(w.values)
	}
	if w.unique.overflow {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "too many rows for deferrable unique constraint %q", w.ix.Name)
	}
	return nil
}

// duplicate returns the 23505 error for two rows with equal values.
func (w *indexEncoder) duplicate(values []types.Datum) error {
	return duplicateKey(w.h, w.t, w.ix, w.shown(values))
}

// shown returns the values of the present row's key as users know them.
func (w *indexEncoder) shown(values []types.Datum) []types.Datum {
	values = slices.Clone(values)
	for i, c := range w.ix.Columns {
		if c.Num != 0 {
			values[i] = w.row[w.t.MustOrdinal(c.Num)] // the key may have the weights of a text
		}
	}
	return values
}

func duplicateKey(h Host, t *catalog.Table, ix *catalog.Index, values []types.Datum) error {
	names, vals := indexKeyText(h, t, ix.Columns, values, h.EvalContext().Settings)
	return violation(h, t, ix.Name, sqlstate.New(sqlstate.UniqueViolation, "could not create unique index %q", ix.Name).
		WithDetail("Key (%s)=(%s) is duplicated.", names, vals))
}

// IndexExpressions returns the expressions that a build of an index evaluates.
func IndexExpressions(h Host, t *catalog.Table, ix *catalog.Index) ([]expr.Expr, error) {
	w, err := newIndexEncoder(h, t, rowenc.Of(t), ix)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(append(w.exprs, w.pred), func(e expr.Expr) bool { return e == nil }), nil
}
