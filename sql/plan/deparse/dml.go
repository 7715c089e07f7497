package deparse

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// change prints a command of a rule or a function.
func (p *printer) change(st ast.Statement) {
	defer func(indent int) { p.indent = indent }(p.indent)
	switch s := st.(type) {
	case *ast.Notify:
		p.line("NOTIFY ", 0, stepStd, 1)
		p.ident(s.Channel)
		if s.Payload != "" {
			p.w(", ", quote.Literal(s.Payload))
		}
	case *ast.Insert:
		defer p.beginChange("INSERT INTO ", s.With, s.Table, nil)()
		p.insert(s, p.notes.Relations[s.Table])
		p.changeReturning(s.Returning, s.Versions)
	case *ast.Update:
		defer p.beginChange("UPDATE ", s.With, s.Table, s.From)()
		p.assignments(s.Set, p.notes.Relations[s.Table])
		p.from(" FROM ", s.From)
		p.where(s.Where)
		p.changeReturning(s.Returning, s.Versions)
	case *ast.Delete:
		defer p.beginChange("DELETE FROM ", s.With, s.Table, s.Using)()
		p.from(" USING ", s.Using)
		p.where(s.Where)
		p.changeReturning(s.Returning, s.Versions)
	case *ast.Merge:
		defer p.beginChange("MERGE INTO ", s.With, s.Table, []ast.TableExpr{s.Source})()
		p.merge(s)
		p.changeReturning(s.Returning, s.Versions)
	case *ast.Select:
		p.query(s, queryForm{visible: true})
	default:
		p.fail("%T", st)
	}
}

// beginChange enters a statement that changes rows, and prints it up to its target. end leaves the statement.
func (p *printer) beginChange(verb string, with *ast.With, target *ast.TableRef, from []ast.TableExpr) (end func()) {
	p.pushScope(append([]ast.TableExpr{target}, from...))
	if with != nil {
		p.with(with)
	}
	p.indent += stepStd
	p.w(" ", verb)
	p.wIf(target.Only, "ONLY ")
	p.w(p.relationName(target))
	if name := p.printedName(target); target.Alias.Name != "" || name != target.Name.Name {
		p.wIf(verb == "INSERT INTO ", " AS")
		p.w(" ", quote.Ident(name))
	}
	return p.popScope
}

func (p *printer) merge(s *ast.Merge) {
	rel := p.notes.Relations[s.Table]
	p.from(" USING ", []ast.TableExpr{s.Source})
	p.clause(" ON ", 2, s.On, types.Bool)
	bySource := slices.ContainsFunc(s.Whens, func(w *ast.MergeWhen) bool { return w.BySource })
	for _, when := range s.Whens {
		p.line(" WHEN ", -stepStd, stepStd, 2)
		p.wIf(!when.Matched, "NOT ")
		p.w("MATCHED")
		p.wIf(when.BySource, " BY SOURCE")
		p.wIf(bySource && !when.Matched && !when.BySource, " BY TARGET")
		p.clause(" AND ", 3, when.Cond, types.Bool)
		p.line(" THEN ", -stepStd, stepStd, 3)
		switch action := when.Action.(type) {
		case *ast.Insert:
			p.w("INSERT")
			p.insertColumns(action)
			if action.Source == nil {
				p.w(" DEFAULT VALUES")
				break
			}
			p.overriding(action, " ", "")
			p.line(" VALUES (", -stepStd, stepStd, 4)
			p.insertRow(action, action.Source.Body.(*ast.Values).Rows[0], rel, ", ")
		case *ast.Update:
			p.w("UPDATE")
			p.assignments(action.Set, rel)
		case *ast.Delete:
			p.w("DELETE")
		default:
			p.w("DO NOTHING")
		}
	}
}

// assignments prints the SET clause of an UPDATE.
func (p *printer) assignments(set []*ast.Assignment, rel catalog.Relation) {
	p.w(" SET ")
	p.list(len(set), func(i int) {
		a := set[i]
		row, isRow := a.Value.(*ast.Row)
		switch {
		case !a.Multi:
			p.assignment(a.Columns[0], a.Value, rel)
		case isRow && len(row.Elems) == len(a.Columns) && !slices.ContainsFunc(row.Elems, ast.Is[*ast.Star]):
			p.list(len(a.Columns), func(j int) { p.assignment(a.Columns[j], row.Elems[j], rel) })
		default:
			p.w("(")
			p.list(len(a.Columns), func(j int) { p.targetColumn(a.Columns[j]) })
			p.w(") = ")
			if sub, ok := a.Value.(*ast.Subquery); ok {
				p.subquery("", sub.Query)
			} else if isRow {
				p.w("ROW(")
				p.list(len(row.Elems), func(j int) { p.expr(operand{e: row.Elems[j]}, nil) })
				p.w(")")
			}
		}
	})
}

func (p *printer) assignment(c *ast.InsertColumn, value ast.Expr, rel catalog.Relation) {
	p.targetColumn(c)
	p.w(" = ")
	p.assigned(value, rel, c)
}

// targetColumn prints a column, or the part of it, that a statement writes.
func (p *printer) targetColumn(c *ast.InsertColumn) {
	p.ident(c.Name)
	for _, part := range c.Indirection {
		if part.Field == "" {
			p.index(part.Index, nil)
			continue
		}
		p.w(".", quote.Ident(part.Field))
	}
}

// assigned prints a value that is assigned to a column, or to a part of it.
func (p *printer) assigned(e ast.Expr, rel catalog.Relation, column *ast.InsertColumn) {
	if _, ok := e.(*ast.Default); ok {
		p.w("DEFAULT")
		return
	}
	o := operand{e: e}
	if rel != nil {
		cols := rel.Cols()
		if i := slices.IndexFunc(cols, func(c catalog.Column) bool { return c.Name == column.Name && !c.Dropped }); i >= 0 {
			o.to = bind.PartType(cols[i].Type, column.Indirection).WithTypmod(-1)
		}
	}
	p.expr(o, nil)
}

func (p *printer) onConflict(c *ast.OnConflict, rel catalog.Relation) {
	p.w(" ON CONFLICT")
	if len(c.Elems) > 0 {
		qualify := p.qualify
		p.qualify = false // the elements and the predicate can only contain columns of the table
		p.w("(")
		p.list(len(c.Elems), func(i int) { p.arbiter(c.Elems[i]) })
		p.w(")")
		p.where(c.Where)
		p.qualify = qualify
	} else if c.Constraint != "" {
		p.w(" ON CONSTRAINT ", quote.Ident(c.Constraint))
	}
	if !c.DoUpdate {
		p.w(" DO NOTHING")
		return
	}
	p.w(" DO UPDATE")
	p.assignments(c.Set, rel)
	p.where(c.UpdateWhere)
}

// arbiter prints a column or expression of ON CONFLICT (...).
func (p *printer) arbiter(e *ast.IndexElem) {
	if e.Expr != nil {
		p.enclosed(!looksLikeCall(e.Expr), operand{e: e.Expr}, nil)
	} else {
		p.ident(e.Column)
	}
	if !e.Collation.IsZero() {
		p.w(" COLLATE ", p.Names.CollationName(e.Collation))
	}
	if !e.OpClass.IsZero() {
		p.w(" ", quote.Ident(e.OpClass.Name))
	}
}

// insertColumns prints the column list of an INSERT.
func (p *printer) insertColumns(s *ast.Insert) {
	if len(s.Columns) == 0 {
		return
	}
	p.w(" (")
	p.list(len(s.Columns), func(i int) { p.targetColumn(s.Columns[i]) })
	p.w(")")
}

// overriding prints the OVERRIDING clause of an INSERT between two texts, if there is one.
func (p *printer) overriding(s *ast.Insert, before, after string) {
	if s.Overriding != ast.OverridingNone {
		p.w(before, [...]string{ast.OverridingUser: "OVERRIDING USER VALUE", ast.OverridingSystem: "OVERRIDING SYSTEM VALUE"}[s.Overriding], after)
	}
}

// insertRow prints the values of a row and the closing parenthesis.
func (p *printer) insertRow(s *ast.Insert, row []ast.Expr, rel catalog.Relation, comma string) {
	for i, e := range row[:min(len(row), len(s.Columns))] {
		if i > 0 {
			p.w(comma)
		}
		p.assigned(e, rel, s.Columns[i])
	}
	p.w(")")
}

func (p *printer) insert(s *ast.Insert, rel catalog.Relation) {
	p.insertColumns(s)
	p.w(" ")
	p.overriding(s, "", " ")
	v := s.Values()
	switch {
	case s.Source == nil:
		p.w("DEFAULT VALUES")
	case v == nil:
		form := queryForm{}
		for range s.Columns {
			form.types = append(form.types, types.Any) // the target columns determine the types of literals
		}
		p.query(s.Source, form)
	case len(v.Rows) == 1:
		p.line("VALUES (", -stepStd, stepStd, 2)
		p.insertRow(s, v.Rows[0], rel, ", ")
	default:
		p.w("VALUES ")
		p.list(len(v.Rows), func(r int) {
			p.w("(")
			p.insertRow(s, v.Rows[r], rel, ",")
		})
	}
	if s.OnConflict != nil {
		p.onConflict(s.OnConflict, rel)
	}
}

// clause prints a keyword on a new line and the expression after it, which is converted to the type to. plus is as in line.
// clause prints nothing if e is nil.
func (p *printer) clause(keyword string, plus int, e ast.Expr, to *types.T) {
	if e != nil {
		p.line(keyword, -stepStd, stepStd, plus)
		p.expr(operand{e: e, to: to}, nil)
	}
}

func (p *printer) where(e ast.Expr) { p.clause(" WHERE ", 1, e, types.Bool) }

func (p *printer) changeReturning(list []*ast.Target, versions []*ast.RowVersion) {
	if len(list) == 0 {
		return
	}
	p.line(" RETURNING", -stepStd, stepStd, 1)
	var aliases []string
	for _, isNew := range []bool{false, true} {
		for _, v := range versions {
			if v.New == isNew && v.Renames() {
				aliases = append(aliases, strings.ToUpper(v.DefaultName())+" AS "+quote.Ident(v.Name))
			}
		}
	}
	p.wIf(aliases != nil, " WITH ("+strings.Join(aliases, ", ")+")")
	p.targets(&ast.SelectCore{Targets: list}, queryForm{visible: true})
}
