package deparse

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Rule prints CREATE RULE with a semicolon. name is the printed name of the relation.
func (p *Printer) Rule(ctx context.Context, rel catalog.Relation, name string, r *catalog.Rule) (string, error) {
	pc := *p.Plan
	pc.UseViewCatalog(nil)
	out := &printer{Printer: p}
	out.qualify, out.scopes = true, [][]scopeItem{{{printed: "old"}, {printed: "new"}}}
	event := ""
	for _, e := range catalog.TriggerEvents {
		if e.Type == r.Event {
			event = e.Name
		}
	}
	out.w("CREATE RULE ", quote.Ident(r.Name), " AS\n    ON ", event, " TO ", name)
	analyze := func(st ast.Statement) { out.bind(ctx, &pc, bind.WithRuleRows(&pc, st, rel, r.Event, false)...) }
	if r.When != nil {
		e, err := pc.Trees().Tree(ctx, nil, r.When.SQL)
		if err != nil {
			return "", err
		}
		analyze(&ast.Select{Body: &ast.SelectCore{Targets: []*ast.Target{{Pos: ast.NoPos, Expr: e}}}})
		out.indent = stepStd
		out.w("\n   WHERE ")
		out.expr(operand{e: e, to: types.Bool}, nil)
	}
	out.w(" DO ")
	out.wIf(r.Instead, "INSTEAD ")
	out.wIf(len(r.Actions) == 0, "NOTHING")
	out.wIf(len(r.Actions) > 1, "(")
	for _, text := range r.Actions {
		st, err := pc.Trees().Statements(ctx, text)
		if err != nil {
			return "", err
		}
		analyze(st[0])
		out.indent = 0
		out.change(st[0])
		out.wIf(len(r.Actions) > 1, ";\n")
	}
	out.wIf(len(r.Actions) > 1, ")")
	out.w(";")
	return string(out.buf), out.err
}
