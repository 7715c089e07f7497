package bind

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// In INSERT ... SELECT ... AS OF SYSTEM TIME, the query and the INSERT use different catalogs and transactions. So the query has
// its own binder and plan. The INSERT reads its result as a virtual relation.

// PastQuery is a query with AS OF SYSTEM TIME whose rows a statement writes.
type PastQuery struct {
	// Time is the expression of AS OF SYSTEM TIME, and Pos is its position. Time is nil if it depends on parameters whose values
	// are not known yet. The plan then only describes the statement.
	Time expr.Expr
	Pos  ast.Pos
	// Bind binds the query with the catalog of that time. pc is a modified copy of the statement's context.
	Bind func(pc *Context) (*plan.Logical, error)
	// Targets are the types of the columns that receive the result, as far as they are known. Bind updates them.
	Targets []*types.T
}

// pastQuery prepares a query for Context.Past. Its Bind leaves out untyped literals in the select list if literals is not nil. It
// then sets *literals to a list with an element for each column, which is nil for other columns.
func (b *binder) pastQuery(q *ast.Select, targets []*types.T, literals *[]expr.Expr) (*PastQuery, error) {
	past := &PastQuery{Pos: q.AsOf.Position()}
	simple := true
	ast.EachNode(q.AsOf, func(n any) {
		_, subquery := n.(*ast.Select)
		simple = simple && !subquery
	})
	if !simple {
		return nil, errorf(sqlstate.FeatureNotSupported, past.Pos, "AS OF SYSTEM TIME must be a simple expression")
	}
	at, err := b.exprAlone(q.AsOf)
	if err != nil {
		return nil, err
	}
	if !plan.Contains(at, plan.Is[*expr.Param]) {
		past.Time = at
	}
	query := *q
	query.AsOf = nil
	past.Bind = func(pc *Context) (*plan.Logical, error) {
		inner := newBinder(b.ctx, pc)
		inner.params, inner.sharesParams = b.params, true
		bq, err := inner.query(&query, queryOptions{keepUnknown: literals != nil})
		if err != nil {
			return nil, err
		}
		if literals != nil {
			*literals, past.Targets = takeLiterals(bq, targets)
		}
		out := &plan.Logical{Meta: inner.md, ReadOnly: true}
		inner.finish(out, bq)
		if err := inner.complete(out); err != nil {
			return nil, err
		}
		if !out.ReadOnly {
			return nil, errorf(sqlstate.ReadOnlySQLTransaction, q.Pos, "a query with AS OF SYSTEM TIME cannot change or lock rows")
		}
		return out, nil
	}
	return past, nil
}

// takeLiterals removes the untyped literals from the result of a query. kept are the targets of the remaining columns.
func takeLiterals(bq *boundQuery, targets []*types.T) (literals []expr.Expr, kept []*types.T) {
	var cols []outCol
	for i, c := range bq.cols {
		literal := unknownSource(bq.node, c.id)
		literals = append(literals, literal)
		if literal == nil {
			cols = append(cols, c)
			if i < len(targets) {
				kept = append(kept, targets[i])
			}
		}
	}
	bq.cols = cols
	return literals, kept
}

// pastSource binds the source of an INSERT that has AS OF SYSTEM TIME. targets are the ordinals of the inserted columns in t.
func (b *binder) pastSource(q *ast.Select, t *catalog.Table, targets []int) (*boundQuery, error) {
	var want []*types.T
	for _, ord := range targets {
		if ord >= 0 {
			want = append(want, t.Columns[ord].Type)
		}
	}
	var literals []expr.Expr
	past, err := b.pastQuery(q, want, &literals)
	if err != nil {
		return nil, err
	}
	rel, _, err := b.pc.Past(b.pc, past)
	if err != nil {
		return nil, err
	}
	b.addRelation(rel)
	r, _ := b.newRelation(rel, &ast.TableRef{Pos: q.Pos})
	p, read := &plan.Project{Input: &plan.Scan{Rel: r}}, r.Cols
	source := &boundQuery{node: p}
	for _, x := range literals {
		if x == nil {
			x, read = b.md.Ref(read[0]), read[1:]
		}
		id := b.newColumn(plan.Column{T: x.Type()})
		p.Items, source.cols = append(p.Items, plan.Item{ID: id, Expr: x}), append(source.cols, outCol{id: id})
	}
	return source, nil
}

// PastResult returns the columns of a new table for the result of a query with AS OF SYSTEM TIME.
func PastResult(ctx context.Context, pc *Context, q *ast.Select) ([]plan.ResultColumn, error) {
	b := newBinder(ctx, pc)
	past, err := b.pastQuery(q, nil, nil)
	if err != nil {
		return nil, err
	}
	_, result, err := pc.Past(pc, past)
	if err == nil && len(b.params.Types) > len(pc.ParamTypes) {
		err = sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", len(pc.ParamTypes)+1)
	}
	return result, err
}
