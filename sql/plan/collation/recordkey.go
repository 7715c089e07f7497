package collation

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// recordKey is the expression for the key of a record or a jsonb, or of an array of them. The key has the type of the value, with keys
// in the place of its texts.
type recordKey struct {
	arg   expr.Expr
	rules rules
	// standard is the order of the texts for which rules has no entry.
	standard catalog.TextOrder
}

// rules has the order of a text, or the rules for the fields of a record.
type rules struct {
	order  catalog.TextOrder
	fields []rules
}

// IndexKey returns the key by which a unique index compares the records of a column. It is also the key of a test for equality, so
// such a test can use the index.
func IndexKey(cat Catalog, column expr.Expr) expr.Expr {
	c := collations{Catalog: cat}
	return c.key(column, implicitOf(column.Type()), equality)
}

// rulesOf returns the rules for values with the collation s. A test for equality ignores deterministic collations.
func (c *collations) rulesOf(s collation, use comparison) (r rules) {
	if order := c.order(cmp.Or(s.id, types.CollationDefault)); use == ordering || order.Nondeterministic {
		r.order = order
	}
	for _, f := range s.fields {
		r.fields = append(r.fields, c.rulesOf(f, use))
	}
	return r
}

func (e *recordKey) Type() *types.T         { return e.arg.Type() }
func (e *recordKey) Children() []expr.Expr  { return []expr.Expr{e.arg} }
func (e *recordKey) OwnTraits() expr.Traits { return 0 }

func (e *recordKey) WithChildren(c []expr.Expr) expr.Expr {
	return &recordKey{c[0], e.rules, e.standard}
}

func (e *recordKey) WriteOwnKey(b *strings.Builder) { fmt.Fprint(b, "recordKey", e.rules, e.standard) }

func (e *recordKey) Format(p expr.Printer) string {
	return "spanlite_collation_keys(" + p.Expr(e.arg) + ")"
}

func (e *recordKey) EvalBatch(ec *expr.EvalContext, in *types.Batch, out *types.Vec) error {
	return expr.EachRow(ec, e, in, out)
}

func (e *recordKey) Eval(ec *expr.EvalContext, row types.Row) (types.Datum, error) {
	d, err := e.arg.Eval(ec, row)
	if err != nil {
		return d, err
	}
	const growth = 16 // from a text to its key
	if err := ec.Room(growth * d.Size()); err != nil {
		return d, err
	}
	return e.convert(ec, e.rules, e.Type(), d)
}

// convert returns the key of d, which has the type t.
func (e *recordKey) convert(ec *expr.EvalContext, r rules, t *types.T, d types.Datum) (_ types.Datum, err error) {
	if err := ec.Canceled(); err != nil || d.IsNull() {
		return d, err
	}
	switch family := d.Family(); {
	case family == types.FamArray:
		out := *d.Array()
		out.Elems = slices.Clone(out.Elems)
		for i := 0; i < len(out.Elems) && err == nil; i++ {
			out.Elems[i], err = e.convert(ec, r, out.Elem, out.Elems[i])
		}
		return types.NewArrayDatum(&out), err
	case family == types.FamRecord:
		out := *d.Record()
		out.Fields = slices.Clone(out.Fields)
		for i := 0; i < len(out.Fields) && err == nil; i++ {
			field, own := out.FieldType(t.Basic(), i), rules{}
			if i < len(r.fields) {
				own = r.fields[i]
			} else if field.CollationOf() <= types.CollationDefault {
				own.order = e.standard
			}
			out.Fields[i], err = e.convert(ec, own, field, out.Fields[i])
		}
		return types.NewRecordDatum(&out), err
	case !r.order.ICU:
	case isJSONB(t) && d.JSON().Kind() == types.JSONString:
		return types.NewJSONB(types.JSONFromString(r.order.Key(types.NewBytes(d.JSON().Text())).Str()))
	case family == types.FamBpchar, family == types.FamCitext:
		if family == types.FamCitext {
			d = types.NewString(strings.ToLower(d.Str()))
		}
		// The comparisons of these types would ignore blanks and case in the bytes of a key.
		return types.NewBytesOf(family, hex.AppendEncode(nil, r.order.Key(d).Bytes())), nil
	case t.CollationOf() != 0 || t.OID == types.OIDUnknown:
		return r.order.Key(d), nil
	}
	return d, nil
}
