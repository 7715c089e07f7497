package opt

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// indexedExpr is an expression that is a key of a B-tree index.
type indexedExpr struct {
	ord int
	t   *types.T
	// stats may be nil.
	stats *stats.Column
}

// indexedExprs returns the expressions in the B-tree indexes of a relation by their keys (expr.Key). They are numbered after the
// relation's columns. It returns nil if there are none.
func (est *estimator) indexedExprs(rel *plan.Relation) map[string]indexedExpr {
	if rel.IndexExprs == nil || !est.applies(rule.ExpressionIndexes) {
		return nil
	}
	if m, ok := est.exprKeys[rel]; ok {
		return m
	}
	var m map[string]indexedExpr
	for x := range rel.Table.AllIndexes {
		for i, e := range rel.IndexExprs[x.ID] {
			if e == nil || !x.StoredAsBTree() {
				continue
			}
			key := expr.Key(stripRelabel(e))
			if _, ok := m[key]; !ok {
				if m == nil {
					m = make(map[string]indexedExpr)
				}
				m[key] = indexedExpr{len(rel.Cols) + len(m), x.Columns[i].Type, est.keyStats(rel, &x.Columns[i])}
			}
		}
	}
	if est.exprKeys == nil {
		est.exprKeys = make(map[*plan.Relation]map[string]indexedExpr)
	}
	est.exprKeys[rel] = m
	return m
}

// keyOrd returns the number that equalities use for the i-th key of an index. It returns false if no condition can use the key.
func (im *indexMatcher) keyOrd(rel *plan.Relation, x *catalog.Index, i int) (int, bool) {
	if x.Columns[i].Expr == nil {
		return rel.Table.MustOrdinal(x.Columns[i].Num), true
	}
	return im.exprOrd(rel, x, i)
}

// orderOrd is like keyOrd, for ranges and sort keys. For a collated column, these use its collation key.
func (im *indexMatcher) orderOrd(rel *plan.Relation, x *catalog.Index, i int) (int, bool) {
	switch key := &x.Columns[i]; {
	case key.Tree:
		return 0, false
	case key.Collated():
		return im.exprOrd(rel, x, i)
	}
	return im.keyOrd(rel, x, i)
}

// boundOf returns the end of a range on an index column, for a search argument with the number of orderOrd. For a collated column,
// value is a collation key, and the result is its text. It is nil if the text is unknown.
func boundOf(key *catalog.IndexColumn, value expr.Expr) expr.Expr {
	if !key.Collated() {
		return value
	}
	switch v := value.(type) {
	case *expr.Const:
		if v.Value.IsNull() {
			return v
		}
		if text := key.Order.Text(v.Value); types.Equal(key.Order.Key(text), v.Value) {
			return expr.NewConst(types.Text, text)
		}
	case *expr.Call:
		if v.Fn.UsesCollation == expr.MakesKey {
			if locale, ok := constText(v.Args[1]); ok && locale == key.Order.Locale {
				return v.Args[0]
			}
		}
	}
	return nil
}

// equalsKey reports whether eq compares a collated column with a text, and key compares their collation keys.
func (im *indexMatcher) equalsKey(rel *plan.Relation, eq, key *sarg) bool {
	if key.ord < len(rel.Cols) {
		return false
	}
	for x := range rel.Table.AllIndexes {
		for i := range x.Columns {
			c := &x.Columns[i]
			if ord, ok := im.exprOrd(rel, x, i); ok && ord == key.ord && c.Collated() && rel.Table.MustOrdinal(c.Num) == eq.ord {
				text := boundOf(c, key.value)
				return text != nil && expr.Key(text) == expr.Key(eq.value)
			}
		}
	}
	return false
}

// exprOrd returns the number of the expression for the i-th key of an index.
func (im *indexMatcher) exprOrd(rel *plan.Relation, x *catalog.Index, i int) (int, bool) {
	exprs := rel.IndexExprs[x.ID]
	if exprs == nil || exprs[i] == nil {
		return 0, false
	}
	e, ok := im.est.indexedExprs(rel)[expr.Key(stripRelabel(exprs[i]))]
	return e.ord, ok
}

// isKey reports whether the column id has the values of the index key with the number ord.
func (im *indexMatcher) isKey(rel *plan.Relation, ord int, id plan.ColID) bool {
	if ord < len(rel.Cols) {
		return rel.Cols[ord] == id
	}
	e := im.computed[id]
	return e != nil && im.est.indexedExprs(rel)[expr.Key(stripRelabel(e))].ord == ord
}

// ordersBy reports whether n reads a table with an index that can be ordered by the expression e. The result of e is the column id
// above n.
func (im *indexMatcher) ordersBy(n plan.Node, id plan.ColID, e expr.Expr) bool {
	s, _ := scanOf(n)
	if s == nil || s.Rel.Table == nil || s.Rel.Divided() {
		return false
	}
	if _, ok := im.est.indexedExprs(s.Rel)[expr.Key(stripRelabel(e))]; !ok {
		return false
	}
	if im.computed == nil {
		im.computed = make(map[plan.ColID]expr.Expr)
	}
	im.computed[id] = e
	return true
}
