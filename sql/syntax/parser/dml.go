package parser

import (
	"slices"

	gast "github.com/pingcap/tidb/pkg/parser/ast"

	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file parses the clauses of INSERT, UPDATE and DELETE by recursive descent. The grammar parses their expressions and joins
// together, as one SELECT:
//
//	UPDATE t SET a = x, (b, c) = (y, z) FROM f WHERE w RETURNING r
//	SELECT x, (y, z), r FROM f WHERE w

// with parses an optional WITH clause.
func (p *parser) with() *ast.With {
	if !p.is(kwWith) {
		return nil
	}
	at := p.i
	outer := p.pushFragment()
	p.rwWith()
	p.emit("SELECT", at)
	p.emitToken(at)
	w := p.buildWith(p.runSelect().With)
	p.popFragment(outer)
	return w
}

// target parses the table of a DML statement and its alias.
func (p *parser) target(asOnly bool) *ast.TableRef {
	ref := p.relation()
	pos := p.pos()
	if p.accept(kwAs) || !asOnly && p.isAlias() && !p.is(kwSet) {
		ref.Alias = ast.Alias{Pos: pos, Name: p.colID().Text}
	}
	return ref
}

func (p *parser) insertStmt(pos ast.Pos, with *ast.With) *ast.Insert {
	p.expect(kwInsert, kwInto)
	s := &ast.Insert{Pos: pos, With: with, Table: p.target(true)}
	p.insertColumns(s)
	if !p.defaultValues(s) {
		s.Source = p.simpleValues()
		if s.Source == nil {
			s.Source = p.query()
		}
	}
	if p.accept2(kwOn, kwConflict) {
		s.OnConflict = p.onConflict()
	}
	if p.accept(kwReturning) {
		s.Versions = p.rowVersions()
		s.Returning = p.targetFragment()
	}
	return s
}

// defaultValues parses DEFAULT VALUES, if it is next. It must not follow a column list or OVERRIDING.
func (p *parser) defaultValues(s *ast.Insert) bool {
	if p.is2(kwDefault, kwValues) && (s.Columns != nil || s.Overriding != ast.OverridingNone) {
		p.fail()
	}
	return p.accept2(kwDefault, kwValues)
}

// insertColumns parses the column list and OVERRIDING.
func (p *parser) insertColumns(s *ast.Insert) {
	if p.isPunct('(') && !p.isQuery(p.i) {
		s.Columns = parenList(p, p.insertColumn)
	}
	if p.accept(kwOverriding) {
		if p.accept(kwUser) {
			s.Overriding = ast.OverridingUser
		} else {
			p.expect(kwSystem)
			s.Overriding = ast.OverridingSystem
		}
		p.expect(kwValue)
	}
}

// simpleValues parses a VALUES list that consists of constants, parameters and DEFAULT. It does not use the grammar, because a
// bulk INSERT would spend most of its time there. It returns nil and consumes nothing if the list contains other expressions.
func (p *parser) simpleValues() *ast.Select {
	at := p.i
	if !p.accept(kwValues) {
		return nil
	}
	rows := p.simpleRows()
	if t := p.peek(); rows != nil && (t.ends() || t.kind == ')' || t.kw == kwOn || t.kw == kwReturning) {
		return &ast.Select{Pos: p.tokPos(at), Body: &ast.Values{Pos: p.tokPos(at), Rows: rows}}
	}
	p.i = at
	return nil
}

// simpleRows parses the rows for simpleValues. It returns nil at the first token that does not fit.
func (p *parser) simpleRows() (rows [][]ast.Expr) {
	var cells []ast.Expr // the values of all rows share one array
	for more := true; more; more = p.acceptPunct(',') {
		if !p.acceptPunct('(') {
			return nil
		}
		from := len(cells)
		for more := true; more; more = p.acceptPunct(',') {
			e := p.simpleCell()
			if e == nil {
				return nil
			}
			cells = append(cells, e)
		}
		if !p.acceptPunct(')') {
			return nil
		}
		rows = append(rows, slices.Clip(cells[from:]))
	}
	return rows
}

// simpleCell parses one value for simpleValues. It returns nil for other expressions.
func (p *parser) simpleCell() ast.Expr {
	if t := p.peek(); t.kind == tOp && t.text == "-" {
		if k := p.peekAt(1).kind; k == tInteger || k == tFloat {
			if k := p.peekAt(2).kind; k == ',' || k == ')' {
				return p.number()
			}
		}
		return nil
	}
	return p.simpleExpr()
}

// insertColumn parses a column name and the .field and [index] after it.
func (p *parser) insertColumn() *ast.InsertColumn {
	n := p.colID()
	c := &ast.InsertColumn{Pos: n.Pos, Name: n.Text}
	for {
		switch {
		case p.acceptPunct('.'):
			c.Indirection = append(c.Indirection, ast.Indirection{Field: p.label().Text})
		case p.acceptPunct('['):
			var ix ast.Index
			if !p.isPunct(':') {
				ix.Upper = p.expr()
			}
			if p.acceptPunct(':') {
				ix.Slice, ix.Lower, ix.Upper = true, ix.Upper, nil
				if !p.isPunct(']') {
					ix.Upper = p.expr()
				}
			}
			p.expectPunct(']')
			c.Indirection = append(c.Indirection, ast.Indirection{Index: ix})
		default:
			return c
		}
	}
}

// rowVersions parses the optional WITH (OLD AS name, NEW AS name) after RETURNING.
func (p *parser) rowVersions() []*ast.RowVersion {
	if !p.accept(kwWith) {
		return nil
	}
	return parenList(p, func() *ast.RowVersion {
		v := &ast.RowVersion{Pos: p.pos()}
		v.New = p.either(kwNew, kwOld)
		p.expect(kwAs)
		v.Name = p.colID().Text
		return v
	})
}

// targetFragment parses a RETURNING list in its own fragment.
func (p *parser) targetFragment() []*ast.Target {
	outer := p.beginSelect()
	if !p.rwTargets() {
		p.fail()
	}
	targets := p.buildTargets(p.runSelect().Fields.Fields)
	p.popFragment(outer)
	return targets
}

func (p *parser) onConflict() *ast.OnConflict {
	c := &ast.OnConflict{Pos: p.tokPos(p.i - 2)}
	switch {
	case p.isPunct('('):
		c.Elems = parenList(p, p.indexElem)
		if p.accept(kwWhere) {
			c.Where = p.expr()
		}
	case p.accept2(kwOn, kwConstraint):
		c.Constraint = p.colID().Text
	}
	p.expect(kwDo)
	if p.accept(kwNothing) {
		return c
	}
	p.expect(kwUpdate)
	p.expect(kwSet)
	c.DoUpdate = true
	outer := p.beginSelect()
	c.Set = p.rwAssignments()
	if at := p.i; p.accept(kwWhere) {
		p.rwCondition(at, false)
	}
	c.UpdateWhere = p.operand(p.finishDML(c.Set).Where)
	p.popFragment(outer)
	return c
}

// rwAssignments parses a SET list and writes the values to the fragment.
func (p *parser) rwAssignments() (set []*ast.Assignment) {
	for more := true; more; more = p.rwComma() {
		a := &ast.Assignment{Pos: p.pos()}
		if p.isPunct('(') {
			a.Multi, a.Columns = true, parenList(p, p.insertColumn)
		} else {
			a.Columns = []*ast.InsertColumn{p.insertColumn()}
		}
		p.expectOp("=")
		p.rwExpr()
		set = append(set, a)
	}
	return set
}

// finishDML parses the fragment and builds the values of set, which are the first items of its select list.
func (p *parser) finishDML(set []*ast.Assignment) *gast.SelectStmt {
	sel := p.runSelect()
	for i, a := range set {
		a.Value = p.operand(sel.Fields.Fields[i].Expr)
	}
	return sel
}

func (p *parser) update(pos ast.Pos, with *ast.With) *ast.Update {
	p.expect(kwUpdate)
	s := &ast.Update{Pos: pos, With: with, Table: p.target(false)}
	p.expect(kwSet)
	outer := p.beginSelect()
	s.Set = p.rwAssignments()
	s.From, s.Where, s.Returning = p.dmlClauses(kwFrom, s.Set, &s.Versions)
	p.popFragment(outer)
	return s
}

func (p *parser) deleteStmt(pos ast.Pos, with *ast.With) *ast.Delete {
	p.expect(kwDelete, kwFrom)
	s := &ast.Delete{Pos: pos, With: with, Table: p.target(false)}
	outer := p.beginSelect()
	s.Using, s.Where, s.Returning = p.dmlClauses(kwUsing, nil, &s.Versions)
	p.popFragment(outer)
	return s
}

// dmlClauses parses the tables after the keyword from, WHERE and RETURNING of an UPDATE or DELETE. The fragment has the values of
// set so far. versions receives the aliases of RETURNING.
func (p *parser) dmlClauses(from keyword, set []*ast.Assignment, versions *[]*ast.RowVersion) (tables []ast.TableExpr, where ast.Expr, returning []*ast.Target) {
	end, returns := p.rwReturning(len(set) > 0, versions)
	if len(set) == 0 && !returns {
		p.emitToken(0) // the grammar needs a select list
	}
	joins := p.rwKeyword(from, "FROM")
	if joins {
		p.rwFrom()
	}
	if at := p.i; p.accept(kwWhere) {
		if pos := p.pos(); p.accept2(kwCurrent, kwOf) {
			where = &ast.CurrentOf{Pos: pos, Cursor: p.colID().Text}
		} else {
			p.rwCondition(at, joins)
		}
	}
	sel := p.finishDML(set)
	if joins {
		tables = p.buildFrom(sel.From.TableRefs)
	}
	if where == nil {
		where = p.operand(sel.Where)
	}
	if returns {
		returning = p.buildTargets(sel.Fields.Fields[len(set):])
		p.expect(kwReturning)
		p.i = end
	}
	return tables, where, returning
}

// rwReturning searches for RETURNING and writes its list to the fragment, because a SELECT has its list before FROM. It consumes
// nothing. end is the token after the list.
func (p *parser) rwReturning(comma bool, versions *[]*ast.RowVersion) (end int, found bool) {
	at := p.i
	for i := at; i < len(p.toks); i++ {
		t := &p.toks[i]
		if t.match > int32(i) {
			i = int(t.match)
			continue
		}
		if t.kind == ')' {
			break
		}
		if t.kw == kwReturning && p.toks[i-1].kind != '.' && p.toks[i-1].kw != kwAs {
			p.i = i + 1
			*versions = p.rowVersions()
			if comma {
				p.emit(",", i)
			}
			if !p.rwTargets() {
				p.fail()
			}
			end = p.i
			p.i = at
			return end, true
		}
	}
	return 0, false
}

// rwCondition writes the condition after the WHERE at token at. It adds a FROM unless the fragment has one.
func (p *parser) rwCondition(at int, hasFrom bool) {
	if !hasFrom {
		p.emit("FROM", at)
		p.emitCarrier(carrier{kind: cTable, tok: int32(at)})
	}
	p.emit("WHERE", at)
	p.rwExpr()
}
