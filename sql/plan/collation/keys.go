package collation

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file replaces values by keys whose bytes have the order of a collation.

// recordIn returns t or the type of its elements if this is a record, and nil otherwise.
func recordIn(t *types.T) *types.T {
	if t = t.Basic(); t.Elem != nil {
		t = t.Elem.Basic()
	}
	if t.Family != types.FamRecord {
		return nil
	}
	return t
}

// isJSONB reports whether t is jsonb, whose strings have the default collation.
func isJSONB(t *types.T) bool { return t.Basic().OID == types.OIDJSONB }

// isAnonymous reports whether t is an anonymous record or an array of them. Such a type does not show the collations of its fields.
func isAnonymous(t *types.T) bool { return t.OID == types.OIDRecord || t.OID == types.OIDRecordArray }

// comparison is what a plan does with values.
type comparison bool

const (
	equality comparison = false
	ordering comparison = true
)

func comparisonOf(op expr.CompareOp) comparison { return op != expr.CmpEQ && op != expr.CmpNE }

// keyFor returns the expression that the plan must compare in the place of e, which has the collation s.
func (c *collations) keyFor(e expr.Expr, s collation, use comparison) expr.Expr {
	if c.needsKey(s, e.Type(), use) {
		e = c.key(e, s, use)
	}
	c.comparable[e] = true
	return e
}

// compared is like keyFor for an expression to which the collations have not been applied yet.
func (c *collations) compared(e expr.Expr, use comparison) expr.Expr {
	return c.keyFor(c.expr(e), c.of(e), use)
}

// needsKey reports whether a comparison of the bytes of values would give a wrong result.
func (c *collations) needsKey(s collation, t *types.T, use comparison) bool {
	record := recordIn(t)
	switch {
	case c.err != nil || record == nil && t.CollationOf() == 0 && !isJSONB(t):
		return false
	case use == equality:
		return c.nondeterministic(s)
	case t.CollationOf() != 0:
		return c.order(s.id).ICU
	}
	hasTexts := record == nil || len(record.Fields) == 0 || slices.ContainsFunc(record.Fields, func(f types.Field) bool {
		return f.Type.CollationOf() == types.CollationDefault || recordIn(f.Type) != nil || isJSONB(f.Type)
	})
	return hasTexts && c.order(types.CollationDefault).ICU || c.language(s) != 0
}

// anyNeedsKey reports whether a test of columns for equality needs keys.
func (c *collations) anyNeedsKey(ids []plan.ColID) bool {
	return slices.ContainsFunc(ids, func(id plan.ColID) bool { return c.needsKey(c.column(id), c.Meta.Columns[id].T, equality) })
}

// language returns the first collation in s that does not order by bytes, or 0.
func (c *collations) language(s collation) (id types.OID) {
	if c.order(s.id).ICU {
		return s.id
	}
	for _, f := range s.fields {
		id = cmp.Or(id, c.language(f))
	}
	return id
}

// requireBytes is for an operation that can only compare the bytes of values.
func (c *collations) requireBytes(s collation, t *types.T, use comparison) {
	if c.needsKey(s, t, use) {
		c.unsupported(s)
	}
}

func (c *collations) unsupported(s collation) {
	c.fail(sqlstate.Unsupported("this order by collation %q", c.name(cmp.Or(c.language(s), types.CollationDefault))), ast.NoPos)
}

// key returns the key of a value that needs one.
func (c *collations) key(e expr.Expr, s collation, use comparison) expr.Expr {
	if e.Type().CollationOf() == 0 {
		return &recordKey{e, c.rulesOf(s, use), c.rulesOf(collation{}, use).order}
	}
	return c.textKey(e, s, c.nondeterministic(s))
}

// textKey returns the key of a text, or of the texts in an array. If weights is true, texts that the collation does not distinguish
// have the same key, but the text cannot be decoded.
func (c *collations) textKey(e expr.Expr, s collation, weights bool) expr.Expr {
	locale := c.localeOf(s)
	if e.Type().Basic().Family == types.FamCitext {
		e = c.function("lower", c.cast(e, types.Text))
	}
	t := e.Type().Basic()
	if t.Elem != nil {
		t = t.Elem.Basic()
	}
	if t.Family != types.FamString && t.Family != types.FamBpchar || t.CollationOf() == 0 {
		c.unsupported(s)
		return e
	}
	if weights {
		return c.function("spanlite_collation_weights", e, locale)
	}
	return c.function("spanlite_collation_key", e, locale)
}

// reversibleKey returns a key from which decoded computes the value.
func (c *collations) reversibleKey(e expr.Expr, s collation) expr.Expr {
	// Case and trailing blanks matter only between texts that are otherwise equal.
	switch t := e.Type().Basic(); {
	case t.Family == types.FamCitext:
		e = c.cast(e, types.Text)
	case t.Family == types.FamBpchar:
		e = c.function("textin", c.function("bpcharout", e))
	}
	return c.textKey(e, s, false)
}

// decoded returns the value of type t for a reversible key.
func (c *collations) decoded(key expr.Expr, t *types.T) expr.Expr {
	return c.cast(c.function("spanlite_collated_text", key), t)
}

func (c *collations) cast(e expr.Expr, to *types.T) expr.Expr {
	if e.Type().Same(to) {
		return e
	}
	x, err := expr.NewCast(c.Settings, e, to)
	if err != nil {
		x = e
	}
	return c.built(x, err)
}

// localeOf returns the locale of a collation's order.
func (c *collations) localeOf(s collation) expr.Expr {
	l := c.Catalog.CollationByID(catalog.ID(cmp.Or(s.id, types.CollationDefault)))
	return expr.NewConst(types.Text, types.NewString(l.Locale))
}
