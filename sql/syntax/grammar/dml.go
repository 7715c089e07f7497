package grammar

import (
	"slices"

	gast "github.com/pingcap/tidb/pkg/parser/ast"

	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// This file parses the clauses of INSERT, UPDATE and DELETE by recursive descent. The grammar parses their expressions and joins
// together, as one SELECT:
//
//	UPDATE t SET a = x, (b, c) = (y, z) FROM f WHERE w RETURNING r
//	SELECT x, (y, z), r FROM f WHERE w

// With parses an optional WITH clause.
func (p *Parser) With() *ast.With {
	if !p.Is(token.WITH) {
		return nil
	}
	at := p.Index
	outer := p.pushFragment()
	p.rwWith()
	p.emit("SELECT", at)
	p.emitToken(at)
	w := p.buildWith(p.runSelect().With)
	p.popFragment(outer)
	return w
}

// target parses the table of a DML statement and its alias.
func (p *Parser) target(asOnly bool) *ast.TableRef {
	ref := p.Relation()
	pos := p.Pos()
	if p.Accept(token.AS) || !asOnly && p.isAlias() && !p.Is(token.SET) {
		ref.Alias = ast.Alias{Pos: pos, Name: p.ColID().Text}
	}
	return ref
}

// InsertStmt parses INSERT.
func (p *Parser) InsertStmt(pos ast.Pos, with *ast.With) *ast.Insert {
	p.Expect(token.INSERT, token.INTO)
	s := &ast.Insert{Pos: pos, With: with, Table: p.target(true)}
	p.insertColumns(s)
	if !p.defaultValues(s) {
		s.Source = p.simpleValues()
		if s.Source == nil {
			s.Source = p.Query()
		}
	}
	if p.Accept2(token.ON, token.CONFLICT) {
		s.OnConflict = p.onConflict()
	}
	if p.Accept(token.RETURNING) {
		s.Versions = p.rowVersions()
		s.Returning = p.targetFragment()
	}
	return s
}

// defaultValues parses DEFAULT VALUES, if it is next. It must not follow a column list or OVERRIDING.
func (p *Parser) defaultValues(s *ast.Insert) bool {
	if p.Is2(token.DEFAULT, token.VALUES) && (s.Columns != nil || s.Overriding != ast.OverridingNone) {
		p.Fail()
	}
	return p.Accept2(token.DEFAULT, token.VALUES)
}

// insertColumns parses the column list and OVERRIDING.
func (p *Parser) insertColumns(s *ast.Insert) {
	if p.IsPunct('(') && !p.IsQuery(p.Index) {
		s.Columns = token.ParenList(p.Cursor, p.insertColumn)
	}
	if p.Accept(token.OVERRIDING) {
		if p.Accept(token.USER) {
			s.Overriding = ast.OverridingUser
		} else {
			p.Expect(token.SYSTEM)
			s.Overriding = ast.OverridingSystem
		}
		p.Expect(token.VALUE)
	}
}

// simpleValues parses a VALUES list that consists of constants, parameters and DEFAULT. It does not use the grammar, because a
// bulk INSERT would spend most of its time there. It returns nil and consumes nothing if the list contains other expressions.
func (p *Parser) simpleValues() *ast.Select {
	at := p.Index
	if !p.Accept(token.VALUES) {
		return nil
	}
	rows := p.simpleRows()
	if t := p.Peek(); rows != nil && (t.Ends() || t.Kind == ')' || t.Keyword == token.ON || t.Keyword == token.RETURNING) {
		return &ast.Select{Pos: p.TokPos(at), Body: &ast.Values{Pos: p.TokPos(at), Rows: rows}}
	}
	p.Index = at
	return nil
}

// simpleRows parses the rows for simpleValues. It returns nil at the first token that does not fit.
func (p *Parser) simpleRows() (rows [][]ast.Expr) {
	var cells []ast.Expr // the values of all rows share one array
	for more := true; more; more = p.AcceptPunct(',') {
		if !p.AcceptPunct('(') {
			return nil
		}
		from := len(cells)
		for more := true; more; more = p.AcceptPunct(',') {
			e := p.simpleCell()
			if e == nil {
				return nil
			}
			cells = append(cells, e)
		}
		if !p.AcceptPunct(')') {
			return nil
		}
		rows = append(rows, slices.Clip(cells[from:]))
	}
	return rows
}

// simpleCell parses one value for simpleValues. It returns nil for other expressions.
func (p *Parser) simpleCell() ast.Expr {
	if t := p.Peek(); t.Kind == token.Op && t.Text == "-" {
		if k := p.PeekAt(1).Kind; k == token.Integer || k == token.Float {
			if k := p.PeekAt(2).Kind; k == ',' || k == ')' {
				return p.Number()
			}
		}
		return nil
	}
	return p.simpleExpr()
}

// insertColumn parses a column name and the .field and [index] after it.
func (p *Parser) insertColumn() *ast.InsertColumn {
	n := p.ColID()
	c := &ast.InsertColumn{Pos: n.Pos, Name: n.Text}
	for {
		switch {
		case p.AcceptPunct('.'):
			c.Indirection = append(c.Indirection, ast.Indirection{Field: p.Label().Text})
		case p.AcceptPunct('['):
			var ix ast.Index
			if !p.IsPunct(':') {
				ix.Upper = p.Expr()
			}
			if p.AcceptPunct(':') {
				ix.Slice, ix.Lower, ix.Upper = true, ix.Upper, nil
				if !p.IsPunct(']') {
					ix.Upper = p.Expr()
				}
			}
			p.ExpectPunct(']')
			c.Indirection = append(c.Indirection, ast.Indirection{Index: ix})
		default:
			return c
		}
	}
}

// rowVersions parses the optional WITH (OLD AS name, NEW AS name) after RETURNING.
func (p *Parser) rowVersions() []*ast.RowVersion {
	if !p.Accept(token.WITH) {
		return nil
	}
	return token.ParenList(p.Cursor, func() *ast.RowVersion {
		v := &ast.RowVersion{Pos: p.Pos()}
		v.New = p.Either(token.NEW, token.OLD)
		p.Expect(token.AS)
		v.Name = p.ColID().Text
		return v
	})
}

// targetFragment parses a RETURNING list in its own fragment.
func (p *Parser) targetFragment() []*ast.Target {
	outer := p.beginSelect()
	if !p.rwTargets() {
		p.Fail()
	}
	targets := p.buildTargets(p.runSelect().Fields.Fields)
	p.popFragment(outer)
	return targets
}

func (p *Parser) onConflict() *ast.OnConflict {
	c := &ast.OnConflict{Pos: p.TokPos(p.Index - 2)}
	switch {
	case p.IsPunct('('):
		c.Elems = token.ParenList(p.Cursor, p.outer.IndexElem)
		if p.Accept(token.WHERE) {
			c.Where = p.Expr()
		}
	case p.Accept2(token.ON, token.CONSTRAINT):
		c.Constraint = p.ColID().Text
	}
	p.Expect(token.DO)
	if p.Accept(token.NOTHING) {
		return c
	}
	p.Expect(token.UPDATE)
	p.Expect(token.SET)
	c.DoUpdate = true
	outer := p.beginSelect()
	c.Set = p.rwAssignments()
	if at := p.Index; p.Accept(token.WHERE) {
		p.rwCondition(at, false)
	}
	c.UpdateWhere = p.operand(p.finishDML(c.Set).Where)
	p.popFragment(outer)
	return c
}

// rwAssignments parses a SET list and writes the values to the fragment.
func (p *Parser) rwAssignments() (set []*ast.Assignment) {
	for more := true; more; more = p.rwComma() {
		a := &ast.Assignment{Pos: p.Pos()}
		if p.IsPunct('(') {
			a.Multi, a.Columns = true, token.ParenList(p.Cursor, p.insertColumn)
		} else {
			a.Columns = []*ast.InsertColumn{p.insertColumn()}
		}
		p.ExpectOp("=")
		p.rwExpr()
		set = append(set, a)
	}
	return set
}

// finishDML parses the fragment and builds the values of set, which are the first items of its select list.
func (p *Parser) finishDML(set []*ast.Assignment) *gast.SelectStmt {
	sel := p.runSelect()
	for i, a := range set {
		a.Value = p.operand(sel.Fields.Fields[i].Expr)
	}
	return sel
}

// Update parses UPDATE.
func (p *Parser) Update(pos ast.Pos, with *ast.With) *ast.Update {
	p.Expect(token.UPDATE)
	s := &ast.Update{Pos: pos, With: with, Table: p.target(false)}
	p.Expect(token.SET)
	outer := p.beginSelect()
	s.Set = p.rwAssignments()
	s.From, s.Where, s.Returning = p.dmlClauses(token.FROM, s.Set, &s.Versions)
	p.popFragment(outer)
	return s
}

// DeleteStmt parses DELETE.
func (p *Parser) DeleteStmt(pos ast.Pos, with *ast.With) *ast.Delete {
	p.Expect(token.DELETE, token.FROM)
	s := &ast.Delete{Pos: pos, With: with, Table: p.target(false)}
	outer := p.beginSelect()
	s.Using, s.Where, s.Returning = p.dmlClauses(token.USING, nil, &s.Versions)
	p.popFragment(outer)
	return s
}

// dmlClauses parses the tables after the keyword from, WHERE and RETURNING of an UPDATE or DELETE. The fragment has the values of
// set so far. versions receives the aliases of RETURNING.
func (p *Parser) dmlClauses(from token.Keyword, set []*ast.Assignment, versions *[]*ast.RowVersion) (tables []ast.TableExpr, where ast.Expr, returning []*ast.Target) {
	end, returns := p.rwReturning(len(set) > 0, versions)
	if len(set) == 0 && !returns {
		p.emitToken(0) // the grammar needs a select list
	}
	joins := p.rwKeyword(from, "FROM")
	if joins {
		p.rwFrom()
	}
	if at := p.Index; p.Accept(token.WHERE) {
		if pos := p.Pos(); p.Accept2(token.CURRENT, token.OF) {
			where = &ast.CurrentOf{Pos: pos, Cursor: p.ColID().Text}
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
		p.Expect(token.RETURNING)
		p.Index = end
	}
	return tables, where, returning
}

// rwReturning searches for RETURNING and writes its list to the fragment, because a SELECT has its list before FROM. It consumes
// nothing. end is the token after the list.
func (p *Parser) rwReturning(comma bool, versions *[]*ast.RowVersion) (end int, found bool) {
	at := p.Index
	for i := at; i < len(p.Tokens); i++ {
		t := &p.Tokens[i]
		if t.Match > int32(i) {
			i = int(t.Match)
			continue
		}
		if t.Kind == ')' {
			break
		}
		if t.Keyword == token.RETURNING && p.Tokens[i-1].Kind != '.' && p.Tokens[i-1].Keyword != token.AS {
			p.Index = i + 1
			*versions = p.rowVersions()
			if comma {
				p.emit(",", i)
			}
			if !p.rwTargets() {
				p.Fail()
			}
			end = p.Index
			p.Index = at
			return end, true
		}
	}
	return 0, false
}

// rwCondition writes the condition after the WHERE at token at. It adds a FROM unless the fragment has one.
func (p *Parser) rwCondition(at int, hasFrom bool) {
	if !hasFrom {
		p.emit("FROM", at)
		p.emitCarrier(carrier{kind: cTable, tok: int32(at)})
	}
	p.emit("WHERE", at)
	p.rwExpr()
}
