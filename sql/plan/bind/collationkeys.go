package bind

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

// ordered reports whether values of type t must be replaced by keys to order them by a collation. Records have keys only for the
// default collation, because their values do not show the collations of their fields.
func (c *collations) ordered(s collation, t *types.T) bool {
	if isJSONB(t) {
		return !c.byBytes(types.CollationDefault)
	}
	record := recordIn(t)
	if record == nil {
		return s.id != 0 && !c.byBytes(s.id)
	}
	texts := len(record.Fields) == 0
	for _, f := range record.Fields {
		id := f.Type.CollationOf()
		if id > types.CollationDefault && f.Type.OID != types.OIDName && !(c.byBytes(id) && c.byBytes(types.CollationDefault)) {
			c.unsupported(collation{id: id})
		}
		texts = texts || id == types.CollationDefault || recordIn(f.Type) != nil || isJSONB(f.Type)
	}
	if texts = texts && !c.byBytes(types.CollationDefault); texts {
		c.refuseAnonymous(record)
	}
	return texts
}

// hasLooseField reports whether t is a record with a field of a nondeterministic collation.
func (c *collations) hasLooseField(t *types.T) bool {
	record := recordIn(t)
	return record != nil && slices.ContainsFunc(record.Fields, func(f types.Field) bool { return c.loose(collation{id: f.Type.CollationOf()}) })
}

// refuseCollatedFields is for functions that compare the texts in records by bytes. t is a record, or nil.
func (c *collations) refuseCollatedFields(t *types.T) {
	if t == nil {
		return
	}
	if c.ordered(collation{}, t) {
		c.unsupported(collation{id: types.CollationDefault})
	}
	c.refuseAnonymous(t)
}

// refuseAnonymous refuses the order of an anonymous record whose fields may have collations, because its type does not show them.
func (c *collations) refuseAnonymous(t *types.T) {
	if c.b.collated && t.OID == types.OIDRecord && slices.ContainsFunc(t.Fields, func(f types.Field) bool { return f.Type.CollationOf() != 0 }) {
		c.fail(sqlstate.Unsupported("this order of records with texts in a statement with collations"), ast.NoPos)
	}
}

func (c *collations) unsupported(s collation) {
	c.fail(sqlstate.Unsupported("this order by collation %q", c.name(s.id)), ast.NoPos)
}

func (c *collations) keysOf(args []expr.Expr, s collation, weights bool) []expr.Expr {
	return plan.MapAll(args, func(a expr.Expr) expr.Expr { return c.key(a, s, weights) })
}

// key returns the key of a text, or of the texts in an array or record. If weights is true, texts that the collation does not
// distinguish have the same key, but the text cannot be decoded.
func (c *collations) key(e expr.Expr, s collation, weights bool) expr.Expr {
	locale := c.localeOf(s)
	if recordIn(e.Type()) != nil || isJSONB(e.Type()) {
		return c.function("spanlite_collation_keys", e, locale)
	}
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
	case recordIn(t) != nil || isJSONB(t):
		c.unsupported(collation{id: types.CollationDefault})
	case t.Family == types.FamCitext:
		e = c.cast(e, types.Text)
	case t.Family == types.FamBpchar:
		e = c.function("textin", c.function("bpcharout", e))
	}
	return c.key(e, s, false)
}

// decoded returns the value of type t for a reversible key.
func (c *collations) decoded(key expr.Expr, t *types.T) expr.Expr {
	return c.cast(c.function("spanlite_collated_text", key), t)
}

func (c *collations) cast(e expr.Expr, to *types.T) expr.Expr {
	if e.Type().Same(to) {
		return e
	}
	x, err := expr.NewCast(c.b.s, e, to)
	if err != nil {
		x = e
	}
	return c.built(x, err)
}

// localeOf returns the locale of a collation's order. A record has no collation, and uses the default.
func (c *collations) localeOf(s collation) expr.Expr {
	l := c.b.cat.CollationByID(catalog.ID(cmp.Or(s.id, types.CollationDefault)))
	return expr.NewConst(types.Text, types.NewString(l.Locale))
}
