package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// mergeProjections combines a projection with those directly below it, unless an expression would then be evaluated more often.
func (nz *normalizer) mergeProjections(p *plan.Project) plan.Node {
	if !nz.applies(rule.MergeProjections) {
		return p
	}
	for {
		in, ok := p.Input.(*plan.Project)
		if !ok {
			break
		}
		uses := make(map[plan.ColID]int)
		for _, it := range p.Items {
			plan.FreeOf(it.Expr, func(id plan.ColID) { uses[id]++ })
		}
		items := make(map[plan.ColID]expr.Expr)
		for _, it := range in.Items {
			items[it.ID] = it.Expr
			switch it.Expr.(type) {
			case *expr.ColumnRef, *expr.Const, *expr.Param:
				continue
			}
			if uses[it.ID] > 1 || expr.Has(it.Expr, expr.Immovable) {
				return p
			}
		}
		p = &plan.Project{Input: in.Input, Items: plan.MapItems(p.Items, func(e expr.Expr) expr.Expr {
			return plan.Substitute(e, func(id plan.ColID) expr.Expr { return items[id] })
		})}
	}
	return p
}
