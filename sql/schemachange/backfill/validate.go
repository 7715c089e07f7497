package backfill

import (
	"cmp"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Conditions are the NOT NULL and CHECK constraints that the rows of a table must satisfy.
type Conditions struct {
	NotNull []catalog.AttNum
	Checks  []Check
	// NameRow adds the primary key of the row to the errors of Validate. PostgreSQL's errors lack it.
	NameRow bool
	// virtual has the expressions of the virtual columns in NotNull. They are bound for the first row.
	virtual map[catalog.AttNum]expr.Expr
}

// Check is a CHECK constraint, bound over a row of its table.
type Check struct {
	Name string
	Cond expr.Expr
}

// uses reports whether Validate needs a column of t.
func (c *Conditions) uses(t *catalog.Table, n catalog.AttNum) bool {
	used := c.NameRow && t.Primary.Uses(n) ||
		slices.ContainsFunc(c.NotNull, func(other catalog.AttNum) bool { return other == n || t.Column(other).Virtual })
	for _, k := range c.Checks {
		expr.Walk(k.Cond, func(e expr.Expr) bool {
			ref, ok := e.(*expr.ColumnRef)
			used = used || ok && ref.Ordinal == t.MustOrdinal(n)
			return !used
		})
	}
	return used
}

// row checks one row of t.
func (c *Conditions) row(h Host, t *catalog.Table, row types.Row) error {
	for _, n := range c.NotNull {
		d, err := c.value(h, t, n, row)
		if err != nil {
			return err
		}
		if d.IsNull() {
			e := sqlstate.New(sqlstate.NotNullViolation, "column %q of relation %q contains null values", t.Column(n).Name, t.Name)
			e.Schema, e.Table, e.Column = h.SchemaName(t.Schema), t.Name, t.Column(n).Name
			return e
		}
	}
	for _, k := range c.Checks {
		d, err := k.Cond.Eval(h.EvalContext(), row)
		if err != nil {
			return err
		}
		if !d.IsNull() && !d.Bool() {
			return violation(h, t, k.Name, sqlstate.New(sqlstate.CheckViolation, "check constraint %q of relation %q is violated by some row", k.Name, t.Name))
		}
	}
	return nil
}

// value returns a column of a row. It computes a virtual column.
func (c *Conditions) value(h Host, t *catalog.Table, num catalog.AttNum, row types.Row) (types.Datum, error) {
	if ord := t.MustOrdinal(num); !t.Columns[ord].Virtual {
		return row[ord], nil
	}
	if c.virtual[num] == nil {
		bound, err := h.Bind(t, "column generation expressions", t.Column(num).Generated.SQL)
		if err != nil {
			return types.Null, err
		}
		if c.virtual == nil {
			c.virtual = map[catalog.AttNum]expr.Expr{}
		}
		if c.virtual[num], err = expr.NewAssignment(h.EvalContext().Settings, bound[0], t.Column(num).Type, t.Column(num).Name); err != nil {
			return types.Null, err
		}
	}
	return c.virtual[num].Eval(h.EvalContext(), row)
}

// violation adds the table and the name of the violated constraint to an error.
func violation(h Host, t *catalog.Table, constraint string, e *sqlstate.Error) error {
	e.Schema, e.Table, e.Constraint = h.SchemaName(t.Schema), t.Name, constraint
	return e
}

// Validate checks all rows of t.
func Validate(ctx context.Context, h Host, t *catalog.Table, c *Conditions) error {
	if len(c.NotNull) == 0 && len(c.Checks) == 0 {
		return nil
	}
	return Scan(ctx, h.Txn(), t, func(n catalog.AttNum) bool { return c.uses(t, n) }, func(row types.Row) error {
		err := c.row(h, t, row)
		if err != nil && c.NameRow {
			own := *sqlstate.From(err) // the error may be shared
			return withRowKey(&own, h, t, row)
		}
		return err
	})
}

// maxKnownKeys is the maximum number of keys that are cached while a foreign key is validated.
const maxKnownKeys = 1 << 20

// ValidateForeignKey checks that the key of every row exists in the referenced table.
func ValidateForeignKey(ctx context.Context, h Host, t *catalog.Table, fk *catalog.ForeignKey) error {
	ref := t
	if fk.RefTable != t.ID {
		if ref = h.Table(fk.RefTable); ref == nil {
			return sqlstate.New(sqlstate.InternalError, "foreign key %q refers to a missing table", fk.Name)
		}
	}
	ix := ref.IndexByOID(fk.RefIndex)
	codec := rowenc.Of(ref)
	type part struct {
		at, ord int // the positions in the foreign key and in the table
		types   catalog.KeyTypes
	}
	parts := make([]part, len(ix.Columns))
	for i, c := range ix.Columns {
		j := slices.Index(fk.RefColumns, c.Num)
		parts[i] = part{at: j, ord: t.MustOrdinal(fk.Columns[j]), types: fk.Types(j, t, ref)}
	}
	s := h.EvalContext().Settings
	known := map[string]struct{}{}
	var periods map[string][]types.Range
	if fk.Period && !t.Partitioned() {
		var err error
		if periods, err = periodsOf(ctx, h, ref, ix); err != nil {
			return err
		}
	}
	var key keys.Key
	values := make([]types.Datum, len(fk.Columns)) // converted to the referenced types, in the order of fk.RefColumns
	sought := &references{h: h, t: t, ref: ref, fk: fk}
	err := Scan(ctx, h.Txn(), t, func(n catalog.AttNum) bool { return slices.Contains(fk.Columns, n) }, func(row types.Row) error {
		nulls, possible := 0, true
		key = codec.AppendPrefix(key[:0], ix)
		for i, p := range parts {
			d := row[p.ord]
			if d.IsNull() {
				nulls++
				continue
			}
			if i == fk.Equalities() {
				want := types.RangesOf(d)
				possible = possible && len(want) > 0 && len(types.DifferenceOf(want, periods[string(key)])) == 0
				continue
			}
			d, ok, err := p.types.Referenced(s, d)
			if err != nil {
				return err
			}
			possible = possible && ok
			if key, err = codec.AppendKeyColumn(key, ix, i, fk.Key(p.at, d)); err != nil {
				return err
			}
			values[p.at] = d
		}
		if nulls > 0 && (!fk.MatchFull || nulls == len(parts)) {
			return nil
		}
		if nulls > 0 || !possible {
			return sought.add(ctx, nil, row)
		}
		if _, ok := known[string(key)]; ok || fk.Period {
			return nil
		}
		if len(known) >= maxKnownKeys {
			clear(known)
		}
		known[string(key)] = struct{}{}
		stored, err := storedKey(h, ref, ix, fk, key, values)
		if err != nil {
			return err
		}
		return sought.add(ctx, stored, row)
	})
	if err != nil {
		return err
	}
	return sought.verify(ctx)
}

// references collects the keys to which rows of t refer, so that they share a round trip.
type references struct {
	h      Host
	t, ref *catalog.Table
	fk     *catalog.ForeignKey
	// values has the referencing columns for each of the keys. bytes is the size of the keys.
	keys   [][]byte
	values [][]types.Datum
	bytes  int
}

// referenceBytes is the size of the keys in a round trip.
const referenceBytes = 32 << 10

// add adds the reference of a row. key is nil if no row can match.
func (r *references) add(ctx context.Context, key []byte, row types.Row) error {
	values := make([]types.Datum, len(r.fk.Columns))
	for i, n := range r.fk.Columns {
		values[i] = row[r.t.MustOrdinal(n)].Clone()
	}
	if key == nil {
		return cmp.Or(r.verify(ctx), r.missing(values))
	}
	r.keys, r.values = append(r.keys, key), append(r.values, values)
	if r.bytes += len(key); r.bytes < referenceBytes {
		return nil
	}
	return r.verify(ctx)
}

// verify empties r. It returns the error for the first key that does not exist.
func (r *references) verify(ctx context.Context) error {
	if len(r.keys) == 0 {
		return nil
	}
	defer func() { r.keys, r.values, r.bytes = r.keys[:0], r.values[:0], 0 }()
	return r.h.Txn().GetMany(ctx, r.keys, kv.LockNone, func(i int, value []byte) error {
		if value == nil {
			return r.missing(r.values[i])
		}
		return nil
	})
}

func (r *references) missing(values []types.Datum) error {
	names, text := KeyText(r.t, r.fk.Columns, values, r.h.EvalContext().Settings)
	e := sqlstate.New(sqlstate.ForeignKeyViolation, "insert or update on table %q violates foreign key constraint %q", r.t.Name, r.fk.Name)
	return violation(r.h, r.t, r.fk.Name, e.WithDetail("Key (%s)=(%s) is not present in table %q.", names, text, r.ref.Name))
}

// periodsOf returns the periods that the rows of a table or its partitions cover. ix is a key WITHOUT OVERLAPS. The result is by the
// prefix of the keys in ix before the period.
func periodsOf(ctx context.Context, h Host, t *catalog.Table, ix *catalog.Index) (map[string][]types.Range, error) {
	periods, codec, values := map[string][]types.Range{}, rowenc.Of(t), make([]types.Datum, len(ix.Columns))
	rows := 0
	for tables := []*catalog.Table{t}; len(tables) > 0; tables = tables[1:] {
		part := tables[0]
		if part == nil {
			return nil, sqlstate.New(sqlstate.DataCorrupted, "a partition of table %q cannot be read", t.Name)
		}
		if part.Partitioned() {
			for _, p := range part.Partitioning.Partitions {
				if !p.Detaching {
					tables = append(tables, h.Table(p.Table))
				}
			}
			continue
		}
		ords := part.ColumnsIn(t)
		indexed := func(n catalog.AttNum) bool {
			return slices.ContainsFunc(ix.Columns, func(c catalog.IndexColumn) bool { return ords[t.MustOrdinal(c.Num)] == part.MustOrdinal(n) })
		}
		err := Scan(ctx, h.Txn(), part, indexed, func(row types.Row) error {
			for i, c := range ix.Columns {
				if values[i] = row[ords[t.MustOrdinal(c.Num)]]; values[i].IsNull() {
					return nil
				}
			}
			if rows++; rows > exclusionsMax {
				return sqlstate.New(sqlstate.ProgramLimitExceeded, "too many rows to validate a foreign key with PERIOD against table %q", t.Name)
			}
			key, err := codec.ExclusionLock(ix, values)
			periods[string(key)] = append(periods[string(key)], types.RangesOf(values[len(values)-1].Clone())...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	for key, ranges := range periods {
		periods[key] = types.UnionOf(ranges)
	}
	return periods, nil
}

// storedKey returns a copy of a key in an index of a table. If the table is partitioned, it returns the key for values in the index of
// their partition instead, or nil if there is no such partition.
func storedKey(h Host, t *catalog.Table, ix *catalog.Index, fk *catalog.ForeignKey, key keys.Key, values []types.Datum) (keys.Key, error) {
	if !t.Partitioned() {
		return slices.Clone(key), nil
	}
	part, px, columns, err := partitioning.Locate(t, ix, fk.RefColumns, values, h.Table)
	if part == nil || err != nil {
		return nil, err
	}
	return ReferencedKey(part, px, columns, fk, values)
}

// ReferencedKey returns the key in the index px of a partition to which the values of a foreign key refer. part, px and columns are
// results of partitioning.Locate.
func ReferencedKey(part *catalog.Table, px *catalog.Index, columns []catalog.AttNum, fk *catalog.ForeignKey, values []types.Datum) (key keys.Key, err error) {
	codec := rowenc.Of(part)
	key = codec.AppendPrefix(nil, px)
	for i, c := range px.Columns {
		at := slices.Index(columns, c.Num)
		if key, err = codec.AppendKeyColumn(key, px, i, fk.Key(at, values[at])); err != nil {
			return nil, err
		}
	}
	return key, nil
}

// KeyText returns the names of columns and their values, for error messages.
func KeyText(t *catalog.Table, nums []catalog.AttNum, values []types.Datum, s *types.Settings) (names, vals string) {
	columns := make([]catalog.IndexColumn, len(nums))
	for i, n := range nums {
		columns[i].Num = n
	}
	return indexKeyText(nil, t, columns, values, s)
}

// indexKeyText is like KeyText, for the columns of an index. Some of them may be expressions, for which it needs h.
func indexKeyText(h Host, t *catalog.Table, columns []catalog.IndexColumn, values []types.Datum, s *types.Settings) (names, vals string) {
	for i, c := range columns {
		if i > 0 {
			names, vals = names+", ", vals+", "
		}
		typ := c.Type
		if c.Num != 0 {
			col := t.Column(c.Num)
			typ = col.Type
			names += quote.Ident(col.Name)
		} else {
			names += h.Text(t, c.Expr)
		}
		if values[i].IsNull() {
			vals += "null"
		} else {
			vals += types.ShownText(typ, values[i], s, types.LargeBytes)
		}
	}
	return names, vals
}
