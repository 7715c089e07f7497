package bind

import (
	"context"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/collation"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// DomainValue is the name for the value in a domain's CHECK constraint.
const DomainValue = "value"

// BindDomainCheck binds a CHECK constraint of a domain over base. The result expects the value in column 0 of its input row.
func BindDomainCheck(ctx context.Context, pc *Context, base *types.T, e ast.Expr) (expr.Expr, error) {
	b := newBinder(ctx, pc)
	id := b.newColumn(plan.Column{Name: DomainValue, T: base})
	b.level = &level{clause: inCheck, aggPos: ast.NoPos, items: []*nsItem{
		{colsVisible: true, cols: []nsCol{{name: DomainValue, id: id}}},
	}}
	x, err := b.expr(e)
	if err != nil {
		return nil, err
	}
	if plan.HasSubquery(x) {
		return nil, errorf(sqlstate.FeatureNotSupported, e.Position(), "cannot use subquery in check constraint")
	}
	cond, err := expr.ToBool(b.s, x, "CHECK")
	if err == nil && b.checksTypeFunctions() {
		err = b.mayEvaluate(cond)
	}
	if err != nil {
		return nil, err
	}
	return collation.ApplyToExpr(b.collations(), cond)
}

// postponeDomains is for binding the views, functions and expressions in the catalog. Until restore is called, a literal that needs
// the checks of a domain is only read when it is evaluated. These checks may run the code of another role, which must not happen in
// a statement that merely inspects the object.
func (b *binder) postponeDomains() (restore func()) {
	outer := b.s
	if outer.Domains != nil && outer.Domains != (postponedDomains{}) {
		s := *outer
		s.Domains, b.s = postponedDomains{}, &s
	}
	return func() { b.s = outer }
}

// postponedDomains implements types.Domains with the error after which expr.Coerce leaves a literal to the execution.
type postponedDomains struct{}

func (postponedDomains) CheckDomain(t *types.T, _ types.Datum) error {
	return sqlstate.New(sqlstate.NoActiveSQLTransaction, "domain %s cannot be checked before the execution", t.Name)
}
