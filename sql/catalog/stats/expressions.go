package stats

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// expressionsMax limits the expressions of a table that get statistics.
const expressionsMax = 100

// fingerprint identifies an indexed expression by its tree and its types, and not by its index. So its statistics survive REINDEX,
// and never apply to another expression.
type fingerprint uint64

func fingerprintOf(t *catalog.Table, key *catalog.IndexColumn) fingerprint {
	b := binary.LittleEndian.AppendUint32([]byte(key.Expr.SQL), uint32(key.Type.OID))
	for _, num := range key.Expr.Columns {
		if c := t.Column(num); c != nil {
			b = binary.LittleEndian.AppendUint32(b, uint32(c.Type.OID))
		}
	}
	h := fnv.New64a()
	h.Write(b)
	return fingerprint(h.Sum64())
}

// Expressions returns the index keys of a table that get statistics: the distinct expressions of indexes that are not partial.
func Expressions(t *catalog.Table) (keys []*catalog.IndexColumn) {
	var seen []fingerprint
	for x := range t.AllIndexes {
		for i := range x.Columns {
			key := &x.Columns[i]
			if key.Num != 0 || x.Predicate != nil || !x.State.Readable() || len(keys) == expressionsMax {
				continue
			}
			if f := fingerprintOf(t, key); !slices.Contains(seen, f) {
				keys, seen = append(keys, key), append(seen, f)
			}
		}
	}
	return keys
}

// Expression returns the statistics of an index key of the table d. It returns nil if there are none, or if the key is a column.
func (t *Table) Expression(d *catalog.Table, key *catalog.IndexColumn) *Column {
	if t == nil || t.expressions == nil || key.Num != 0 {
		return nil
	}
	if c := t.expressions[fingerprintOf(d, key)]; c != nil && c.Type.SameShape(key.Type) {
		return c
	}
	return nil
}

func (t *Table) setExpression(f fingerprint, c *Column) {
	if t.expressions == nil {
		t.expressions = make(map[fingerprint]*Column)
	}
	t.expressions[f] = c
}

// ExpressionCollector computes the statistics of indexed expressions. It treats them as the columns of another table, whose rows
// are computed only for the sample.
type ExpressionCollector struct {
	c            *Collector
	fingerprints []fingerprint
	// Keys are the expressions, in the order in which AddComputed expects their values.
	Keys []*catalog.IndexColumn
}

// NewExpressionCollector is like NewCollector for the Expressions of a table.
func NewExpressionCollector(t *catalog.Table, target int, seed uint64) *ExpressionCollector {
	e, values := &ExpressionCollector{}, &catalog.Table{}
	for _, key := range Expressions(t) {
		if key.StatTarget == 1 { // SET STATISTICS 0
			continue
		}
		e.Keys, e.fingerprints = append(e.Keys, key), append(e.fingerprints, fingerprintOf(t, key))
		values.Columns = append(values.Columns, catalog.Column{Num: catalog.AttNum(len(e.Keys)), Type: key.Type, StatTarget: key.StatTarget})
	}
	e.c = NewCollector(values, target, seed)
	e.c.CountLexemes()
	return e
}

// AddComputed adds a row. It calls compute for the values only if the row enters the sample.
func (e *ExpressionCollector) AddComputed(compute func() types.Row) {
	c := e.c
	if at, ok := c.place(); ok {
		row := compute()
		c.addDocuments(row, max(float64(c.seen)/float64(c.rows), 1))
		c.keep(at, row)
	}
}

// Skip is like Collector.Skip.
func (e *ExpressionCollector) Skip(rows int64) { e.c.Skip(rows) }

// Thin halves the sample, so that fewer rows enter it from now on.
func (e *ExpressionCollector) Thin() { e.c.thin() }

// FinishInto adds the statistics to those of the table. It omits Keys[i] if failed[i] is set.
func (e *ExpressionCollector) FinishInto(t *Table, failed []bool) {
	for num, c := range e.c.Finish(t.CollectedAt).Columns {
		if !failed[num-1] {
			t.setExpression(e.fingerprints[num-1], c)
		}
	}
}

// oneColumn returns a table with one column of type t. The statistics of an expression are stored as those of such a table.
func oneColumn(t *types.T) *catalog.Table {
	return &catalog.Table{Columns: []catalog.Column{{Num: 1, Type: t}}}
}

// appendExpressions appends the stored form of the statistics of expressions.
func (t *Table) appendExpressions(dst []byte) []byte {
	for _, f := range slices.Sorted(maps.Keys(t.expressions)) {
		c := t.expressions[f]
		b := (&Table{Columns: map[catalog.AttNum]*Column{1: c}}).Encode(nil, oneColumn(c.Type))
		dst = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint16(dst, 0), uint64(f))
		dst = append(binary.AppendUvarint(dst, uint64(len(b))), b...)
	}
	return dst
}

// expression reads the statistics of one expression. It ignores them if the table no longer has the expression.
func (r *reader) expression(t *Table, table *catalog.Table) {
	f, b := fingerprint(r.u64()), r.Bytes()
	for _, key := range Expressions(table) {
		if fingerprintOf(table, key) != f {
			continue
		}
		if one, err := Decode(oneColumn(key.Type), b); err != nil {
			r.Fail(err)
		} else if c := one.Columns[1]; c != nil {
			t.setExpression(f, c)
		}
	}
}
