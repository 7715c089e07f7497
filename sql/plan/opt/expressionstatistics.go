package opt

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// Estimates treat an indexed expression with statistics like a column. It gets a ColID for this purpose, which no plan contains.

// analyzedExpr is an indexed expression with statistics.
type analyzedExpr struct {
	// parts has the statistics for each table or partition that has them. The expression is column 0.
	parts []stats.Part
	// ref stands for the expression. It is nil until an estimate needs it.
	ref *expr.ColumnRef
}

// keyStats returns the statistics of an expression in an index of a relation, or nil.
func (est *estimator) keyStats(rel *plan.Relation, key *catalog.IndexColumn) *stats.Column {
	if !est.applies(rule.ExpressionStatistics) {
		return nil
	}
	return est.table(rel.Table.ID).Expression(rel.Table, key)
}

// analyzedExprs returns the indexed expressions with statistics by their keys (expr.Key). Partitions share the ColIDs of their
// table, so their expressions have the same key.
func (est *estimator) analyzedExprs() map[string]*analyzedExpr {
	if est.analyzed != nil {
		return est.analyzed
	}
	est.analyzed, est.exprStats = map[string]*analyzedExpr{}, map[plan.ColID]*stats.Table{}
	for _, rel := range est.md.Relations {
		if rel.IndexExprs == nil || rel.Divided() {
			continue
		}
		seen := map[string]bool{}
		for x := range rel.Table.AllIndexes {
			for i, e := range rel.IndexExprs[x.ID] {
				st := est.keyStats(rel, &x.Columns[i])
				if st == nil || e == nil || expr.IsRowIndependent(e) {
					continue
				}
				key := expr.Key(stripRelabel(e))
				if seen[key] {
					continue
				}
				seen[key] = true
				if est.analyzed[key] == nil {
					est.analyzed[key] = &analyzedExpr{}
				}
				part := &stats.Table{Rows: est.rowsOf(rel.Table), Columns: map[catalog.AttNum]*stats.Column{0: st}}
				est.analyzed[key].parts = append(est.analyzed[key].parts, stats.Part{Table: part, Num: func(catalog.AttNum) catalog.AttNum { return 0 }})
			}
		}
	}
	return est.analyzed
}

// operand returns the column whose statistics describe e. It returns false if e is neither a column nor an indexed expression with
// statistics. Most functions are not leakproof, so expressions over guarded columns have no statistics.
func (est *estimator) operand(e expr.Expr) (*expr.ColumnRef, bool) {
	if local := localTimeOf(e); local != nil && local.Type().OID == types.OIDTimestamp {
		e = local // an estimate can ignore the time zone
	}
	switch e := stripRelabel(e).(type) {
	case *expr.ColumnRef:
		return e, true
	case *expr.Const, *expr.Param:
		return nil, false
	}
	if len(est.analyzedExprs()) == 0 || est.readsGuarded(e) {
		return nil, false
	}
	a := est.analyzed[expr.Key(stripRelabel(e))]
	if a == nil {
		return nil, false
	}
	if a.ref == nil {
		whole := a.parts[0].Table
		t := whole.Columns[0].Type
		if len(a.parts) > 1 {
			whole = stats.Merge(0, a.parts, []*catalog.Column{{Type: t}})
		}
		id := est.md.NewColumn(plan.Column{Name: "?column?", T: t})
		a.ref, est.exprStats[id] = est.md.Ref(id), whole
	}
	return a.ref, true
}
