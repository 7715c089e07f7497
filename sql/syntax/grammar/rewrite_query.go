package grammar

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// selectExtra holds the parts of a SELECT that the grammar lacks. Its carrier is the first item of the select list. The DISTINCT
// ON expressions are the operands.
type selectExtra struct {
	distinctOn    bool
	groupDistinct bool
	into          *ast.Into
	asOf          ast.Expr // FROM t AS OF SYSTEM TIME x
}

// tail holds LIMIT, OFFSET, FETCH and the locking clauses of a query. Its carrier is the last item of ORDER BY. The expressions
// in these clauses are the operands.
type tail struct {
	// operands has the meaning of each operand, in the order of the source.
	operands []tailPart
	// limit is set for FETCH FIRST ROW ONLY, which has no expression.
	limit    ast.Expr
	withTies bool
	// The positions are those of the keywords, for errors.
	limitPos, offsetPos, tiesPos ast.Pos
	locking                      []*ast.Locking
	asOf                         ast.Expr
}

type tailPart uint8

const (
	tailLimit tailPart = iota
	tailOffset
)

// IsQuery reports whether the parenthesis at token i contains a query. This is the case for ((SELECT 1) UNION SELECT 2), but not
// for ((SELECT 1) + 1).
func (p *Parser) IsQuery(i int) bool {
	for depth := 0; ; depth++ {
		t := &p.Tokens[i]
		if t.Kind != '(' {
			return false
		}
		if depth > token.DepthMax {
			p.TooDeep()
		}
		next := &p.Tokens[i+1]
		switch next.Keyword {
		case token.SELECT, token.WITH, token.TABLE:
			return true
		case token.VALUES:
			return p.Tokens[i+2].Kind == '('
		}
		if next.Kind != '(' {
			return false
		}
		after := &p.Tokens[min(int(next.Match)+1, len(p.Tokens)-1)]
		switch {
		case after.Kind == ')':
		case after.Keyword == token.UNION, after.Keyword == token.INTERSECT, after.Keyword == token.EXCEPT, after.Keyword == token.ORDER,
			after.Keyword == token.LIMIT, after.Keyword == token.OFFSET, after.Keyword == token.FETCH, after.Keyword == token.FOR:
		case after.Kind == token.EOF, after.Kind == ';':
		default:
			return false
		}
		i++
	}
}

// rwQuery writes a query with all its clauses.
func (p *Parser) rwQuery() {
	depth := p.Depth
	p.Deeper()
	if p.Is(token.WITH) {
		at := p.Pos()
		p.rwWith()
		if wrapsWith(p.Tokens, p.Index) { // the grammar would drop the inner clause
			p.ErrorAt(at, sqlstate.SyntaxError, "multiple WITH clauses not allowed")
		}
	}
	p.rwQueryBody()
	p.rwTails()
	p.Depth = depth
}

// rwQueryBody writes SELECTs and the set operations between them.
func (p *Parser) rwQueryBody() {
	for {
		p.rwQueryTerm()
		if !p.rwKeyword(token.UNION, "UNION") && !p.rwKeyword(token.INTERSECT, "INTERSECT") && !p.rwKeyword(token.EXCEPT, "EXCEPT") {
			return
		}
		if !p.rwKeyword(token.ALL, "ALL") {
			p.Accept(token.DISTINCT)
		}
		p.Deeper()
	}
}

func (p *Parser) rwQueryTerm() {
	at := p.Index
	switch t := p.Peek(); {
	case t.Keyword == token.SELECT:
		p.rwSelect()
	case p.rwKeyword(token.VALUES, "VALUES"):
		p.rwRows()
	case p.rwKeyword(token.TABLE, "SELECT"):
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: &ast.Star{Pos: ast.Pos(t.Pos)}})
		p.emit("FROM", at)
		ref := p.Relation()
		p.emitCarrier(carrier{kind: cTable, tok: int32(at), node: ref})
	case t.Kind == '(':
		p.expectQuery()
		p.Index++
		if p.IsPunct('(') && p.Peek().Match+1 == t.Match { // the grammar does not accept double parentheses everywhere
			p.Deeper()
			p.rwQueryTerm()
			p.ExpectPunct(')')
			return
		}
		p.emit("(", at)
		p.rwQuery()
		p.rwClose()
	default:
		p.Fail()
	}
}

// rwRows writes the rows of VALUES.
func (p *Parser) rwRows() {
	for more := true; more; more = p.rwComma() {
		p.emit("ROW (", p.Index)
		p.ExpectPunct('(')
		p.rwExprList()
		p.rwClose()
	}
}

func (p *Parser) rwSelect() {
	at := p.Index
	p.Index++
	p.emit("SELECT", at)
	m := p.mark() // position for the carrier of selectExtra
	var extra selectExtra
	switch {
	case p.Accept(token.ALL):
	case p.rwKeyword(token.DISTINCT, "DISTINCT"):
		m = p.mark()
		if p.Accept(token.ON) {
			extra.distinctOn = true
			p.ExpectPunct('(')
			p.rwExprList()
			p.ExpectPunct(')')
		}
	}
	targets := p.mark()
	some := p.rwTargets()
	if !some && p.Tokens[at+1].Keyword == token.DISTINCT {
		p.Fail()
	}
	needed := extra.distinctOn
	if p.Is(token.INTO) {
		extra.into = p.into()
		needed = true
	}
	clauses := p.mark()
	from := p.rwKeyword(token.FROM, "FROM")
	if from {
		p.rwFrom()
		if p.IsAsOf() {
			extra.asOf, needed = p.AsOf(), true
		}
	}
	behind := p.mark()
	if p.rwKeyword(token.WHERE, "WHERE") {
		p.rwExpr()
	}
	if p.rwKeyword(token.GROUP, "GROUP BY") {
		p.Expect(token.BY)
		if p.Accept(token.DISTINCT) {
			extra.groupDistinct, needed = true, true
		} else {
			p.Accept(token.ALL)
		}
		p.rwGroupItems()
	}
	if p.rwKeyword(token.HAVING, "HAVING") {
		p.rwExpr()
	}
	if p.rwKeyword(token.WINDOW, "WINDOW") {
		for more := true; more; more = p.rwComma() {
			n := p.Index
			p.emitCarrier(carrier{kind: cWindow, tok: int32(n), text: p.ColID().Text})
			p.emit("AS", p.Index)
			p.Expect(token.AS)
			p.rwWindowSpec()
		}
	}
	if !from && behind != p.mark() {
		// The grammar only accepts WHERE and later clauses after FROM.
		var buf [32]byte
		head := append(buf[:0], "FROM "...)
		head = appendRef(head, carrierRef, p.newCarrier(carrier{kind: cTable, tok: int32(at)}))
		p.insert(clauses, append(head, ' '), at)
	}
	if !needed && some {
		return
	}
	e := extra
	if extra.distinctOn {
		// The expressions of DISTINCT ON are between m and the select list. Put them into a call.
		closing := ") "
		if some {
			closing = ") , "
		}
		p.insert(targets, []byte(closing), at)
		p.insertCall(m, carrier{kind: cSelect, tok: int32(at), node: &e})
		return
	}
	var buf [32]byte
	head := appendRef(buf[:0], carrierRef, p.newCarrier(carrier{kind: cSelect, tok: int32(at), node: &e}))
	head = append(head, "() "...)
	if some {
		head = append(head, ", "...)
	}
	p.insert(m, head, at)
}

// IsAsOf reports whether AS OF SYSTEM TIME is next, rather than the alias "of".
func (p *Parser) IsAsOf() bool {
	return p.Is2(token.AS, token.OF) && p.PeekAt(2).Keyword == token.SYSTEM && p.PeekAt(3).Keyword == token.TIME
}

// acceptAs consumes the AS before an alias.
func (p *Parser) acceptAs() bool { return !p.IsAsOf() && p.Accept(token.AS) }

// AsOf parses AS OF SYSTEM TIME, which must be next.
func (p *Parser) AsOf() ast.Expr {
	p.Index += 4
	return p.Expr()
}

// rwTargets writes a select list. It returns false if the list is empty.
func (p *Parser) rwTargets() bool {
	t := p.Peek()
	if t.Kind == ')' || t.Ends() {
		return false
	}
	switch t.Keyword {
	case token.FROM, token.INTO, token.WHERE, token.GROUP, token.HAVING, token.WINDOW, token.UNION, token.INTERSECT, token.EXCEPT,
		token.ORDER, token.LIMIT, token.OFFSET, token.FETCH, token.FOR, token.WITH, token.ON, token.RETURNING:
		return false
	}
	for more := true; more; more = p.rwComma() {
		if !p.rwColumnTargets() {
			p.rwTarget()
		}
	}
	return true
}

// rwColumnTargets writes one carrier for a run of targets such as t.a or b AS c, and reports whether there is one. An ORM lists all
// columns of its tables, and the grammar would need about half a microsecond for each of their tokens.
func (p *Parser) rwColumnTargets() bool {
	isName := func(i int) bool {
		t := &p.Tokens[i]
		return t.Kind == token.Quoted || t.Kind == token.Ident && t.Keyword == token.NoKeyword
	}
	var run []*ast.Target
	at := p.Index
	for first := at; isName(first); first = p.Index + 1 {
		end, label := first+1, ""
		if p.Tokens[end].Kind == '.' && isName(end+1) {
			end += 2
		}
		if p.Tokens[end].Keyword == token.AS && isName(end+1) {
			end, label = end+2, p.Tokens[end+1].Text
		}
		if next := &p.Tokens[end]; next.Kind != ',' && next.Keyword != token.FROM {
			break
		}
		p.Step(1)
		run, p.Index = append(run, &ast.Target{Pos: p.TokPos(first), Expr: p.leaf(first), As: label}), end
		if !p.IsPunct(',') {
			break
		}
	}
	if run != nil {
		p.emitCarrier(carrier{kind: cTargets, tok: int32(at), node: run})
	}
	return run != nil
}

func (p *Parser) rwTarget() {
	if p.IsOp("*") {
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(p.Index), node: &ast.Star{Pos: p.Pos()}})
		p.Index++
		return
	}
	p.rwExpr()
	if p.acceptAs() {
		p.emit("AS", p.Index-1)
		p.emitToken(p.Index)
		p.Label()
		return
	}
	if t := p.Peek(); t.Kind == token.Quoted || t.Kind == token.Ident && (t.Keyword == token.NoKeyword || token.Keywords[t.Keyword].Bare) && !p.isJSONFormat() {
		p.emit("AS", p.Index)
		p.emitToken(p.Index)
		p.Index++
	}
}

// into parses INTO [TEMP | UNLOGGED] [TABLE] name.
func (p *Parser) into() *ast.Into {
	into := &ast.Into{Pos: p.Pos()}
	p.Expect(token.INTO)
	switch {
	case p.Accept(token.TEMPORARY), p.Accept(token.TEMP):
		into.Persistence = ast.Temporary
	case p.Accept(token.UNLOGGED):
		into.Persistence = ast.Unlogged
	}
	p.Accept(token.TABLE)
	into.Name = p.ObjectName()
	return into
}

// rwGroupItems writes the items of GROUP BY.
func (p *Parser) rwGroupItems() {
	for more := true; more; more = p.rwComma() {
		p.rwGroupItem()
	}
}

func (p *Parser) rwGroupItem() {
	at := p.Index
	c := carrier{kind: cGroup, tok: int32(at)}
	switch t := p.Peek(); {
	case p.AcceptEmptyList():
		c.n = uint8(ast.GroupingEmpty)
		p.emitCarrier(c)
		return
	case t.Keyword == token.ROLLUP && p.PeekAt(1).Kind == '(':
		c.n = uint8(ast.GroupingRollup)
		p.Index++
	case t.Keyword == token.CUBE && p.PeekAt(1).Kind == '(':
		c.n = uint8(ast.GroupingCube)
		p.Index++
	case t.Keyword == token.GROUPING && p.PeekAt(1).Keyword == token.SETS:
		c.n = uint8(ast.GroupingSets)
		p.Index += 2
	default:
		p.rwExpr()
		return
	}
	depth := p.Depth
	p.Deeper()
	p.emitCall(c)
	p.ExpectPunct('(')
	p.rwGroupItems()
	p.rwClose()
	p.Depth = depth
}

// rwWindowSpec writes a window definition in parentheses.
func (p *Parser) rwWindowSpec() {
	p.rwOpen()
	if t := p.Peek(); token.IsName(t, token.ColumnName) && t.Keyword != token.PARTITION && t.Keyword != token.RANGE && t.Keyword != token.ROWS && t.Keyword != token.GROUPS {
		p.emitCarrier(carrier{kind: cWindow, tok: int32(p.Index), text: t.Text})
		p.Index++
	}
	if p.rwKeyword(token.PARTITION, "PARTITION BY") {
		p.Expect(token.BY)
		p.rwExprList()
	}
	ordered := p.rwOrderBy()
	if p.Is(token.RANGE) || p.Is(token.ROWS) || p.Is(token.GROUPS) {
		if ordered {
			p.emit(",", p.Index)
		} else {
			p.emit("ORDER BY", p.Index)
		}
		p.rwFrame()
	}
	p.rwClose()
}

// rwOrderBy writes the ORDER BY of a query or a window. It returns false if there is none.
func (p *Parser) rwOrderBy() bool {
	if !p.rwKeyword(token.ORDER, "ORDER BY") {
		return false
	}
	p.Expect(token.BY)
	for more := true; more; more = p.rwComma() {
		p.rwSortItem(false)
	}
	return true
}

// rwFrame writes a frame clause as the last item of the window's ORDER BY.
func (p *Parser) rwFrame() {
	at := p.Index
	frame := &ast.Frame{Pos: p.Pos(), End: ast.FrameBound{Kind: ast.CurrentRow}}
	switch {
	case p.Accept(token.ROWS):
		frame.Mode = ast.FrameRows
	case p.Accept(token.GROUPS):
		frame.Mode = ast.FrameGroups
	default:
		p.Expect(token.RANGE)
	}
	c := p.newCarrier(carrier{kind: cFrame, tok: int32(at), node: frame})
	p.emitRef(carrierRef, c, at)
	p.emit("(", at)
	var n uint8
	startPos := p.Pos()
	endPos := startPos
	if p.Accept(token.BETWEEN) {
		startPos = p.Pos()
		if p.rwBound(&frame.Start) {
			n |= 1
		}
		p.Expect(token.AND)
		endPos = p.Pos()
		m := p.mark()
		if p.rwBound(&frame.End) {
			if n != 0 {
				p.insert(m, []byte(", "), p.Index)
			}
			n |= 2
		}
	} else {
		frame.Short = true
		if p.rwBound(&frame.Start) {
			n |= 1
		}
	}
	p.emit(")", p.Index)
	p.carriers[c].n = n
	start, end := frame.Start.Kind, frame.End.Kind
	switch {
	case start == ast.UnboundedFollowing:
		p.ErrorAt(startPos, sqlstate.WindowingError, "frame start cannot be UNBOUNDED FOLLOWING")
	case end == ast.UnboundedPreceding:
		p.ErrorAt(endPos, sqlstate.WindowingError, "frame end cannot be UNBOUNDED PRECEDING")
	case start == ast.CurrentRow && end == ast.OffsetPreceding:
		p.ErrorAt(endPos, sqlstate.WindowingError, "frame starting from current row cannot have preceding rows")
	case start == ast.OffsetFollowing && (end == ast.OffsetPreceding || end == ast.CurrentRow):
		p.ErrorAt(endPos, sqlstate.WindowingError, "frame starting from following row cannot have preceding rows")
	}
	if p.Accept(token.EXCLUDE) {
		switch {
		case p.Accept2(token.CURRENT, token.ROW):
			frame.Exclude = ast.ExcludeCurrentRow
		case p.Accept(token.GROUP):
			frame.Exclude = ast.ExcludeGroup
		case p.Accept(token.TIES):
			frame.Exclude = ast.ExcludeTies
		default:
			p.Expect(token.NO, token.OTHERS)
		}
	}
}

// rwBound parses one end of a frame. It returns whether it wrote an offset.
func (p *Parser) rwBound(b *ast.FrameBound) bool {
	switch {
	case p.Accept2(token.UNBOUNDED, token.PRECEDING):
		b.Kind = ast.UnboundedPreceding
	case p.Accept2(token.UNBOUNDED, token.FOLLOWING):
		b.Kind = ast.UnboundedFollowing
	case p.Accept2(token.CURRENT, token.ROW):
		b.Kind = ast.CurrentRow
	default:
		p.rwExpr()
		switch {
		case p.Accept(token.PRECEDING):
			b.Kind = ast.OffsetPreceding
		case p.Accept(token.FOLLOWING):
			b.Kind = ast.OffsetFollowing
		default:
			p.Fail()
		}
		return true
	}
	return false
}

// rwTails writes ORDER BY. Its last item represents LIMIT, OFFSET, FETCH, the locking clauses and AS OF SYSTEM TIME.
func (p *Parser) rwTails() {
	ordered := p.rwOrderBy()
	at := p.Index
	var t *tail
	begin := func() *tail {
		if t == nil {
			t = &tail{}
			if ordered {
				p.emit(",", at)
			} else {
				p.emit("ORDER BY", at)
			}
			p.emitCall(carrier{kind: cTail, tok: int32(at), node: t})
		}
		return t
	}
	operand := func(part tailPart) {
		if len(begin().operands) > 0 {
			p.emit(",", p.Index)
		}
		t.operands = append(t.operands, part)
	}
	var limited, offset, locked, limitDone bool
	for {
		switch pos := p.Pos(); {
		case p.Is(token.LIMIT):
			if limited || limitDone {
				p.Fail()
			}
			limited, begin().limitPos = true, pos
			p.Index++
			if p.Accept(token.ALL) {
				break
			}
			operand(tailLimit)
			p.rwExpr()
			if p.IsPunct(',') {
				p.Bail(sqlstate.New(sqlstate.SyntaxError, "LIMIT #,# syntax is not supported").
					WithHint("Use separate LIMIT and OFFSET clauses.").At(int(pos)))
			}
		case p.Is(token.OFFSET):
			if offset || limitDone {
				p.Fail()
			}
			offset, begin().offsetPos = true, pos
			p.Index++
			operand(tailOffset)
			p.rwExpr()
			if !p.Accept(token.ROW) {
				p.Accept(token.ROWS)
			}
		case p.Is(token.FETCH):
			if limited || limitDone {
				p.Fail()
			}
			limited, begin().limitPos = true, pos
			p.Index++
			p.Either(token.FIRST, token.NEXT)
			if p.Is(token.ROW) || p.Is(token.ROWS) {
				t.limit = &ast.Number{Pos: pos, Text: "1"}
			} else {
				operand(tailLimit)
				p.rwSigned()
			}
			p.Either(token.ROW, token.ROWS)
			if !p.Accept(token.ONLY) {
				at := p.Pos()
				p.Expect(token.WITH, token.TIES)
				t.withTies, t.tiesPos = true, at
			}
		case p.Is(token.FOR):
			// Locking clauses may come before or after the limits, but not between them.
			limits := limited || offset
			if locked && limits && !limitDone {
				p.Fail()
			}
			locked, limitDone = true, limits
			begin()
			if p.PeekAt(1).Keyword == token.READ {
				p.Index += 2
				p.Expect(token.ONLY)
				break
			}
			t.locking = append(t.locking, p.locking())
		case p.IsAsOf():
			if begin().asOf != nil {
				p.Fail()
			}
			t.asOf = p.AsOf()
		default:
			if t == nil {
				return
			}
			p.emit(")", p.Index)
			return
		}
	}
}

func (p *Parser) locking() *ast.Locking {
	l := &ast.Locking{Pos: p.Pos()}
	p.Expect(token.FOR)
	switch {
	case p.Accept(token.UPDATE):
		l.Strength = ast.ForUpdate
	case p.Accept(token.SHARE):
		l.Strength = ast.ForShare
	case p.Accept(token.NO):
		p.Expect(token.KEY, token.UPDATE)
		l.Strength = ast.ForNoKeyUpdate
	default:
		p.Expect(token.KEY, token.SHARE)
		l.Strength = ast.ForKeyShare
	}
	if p.Accept(token.OF) {
		l.Of = p.ObjectNames()
	}
	switch {
	case p.Accept(token.NOWAIT):
		l.Wait = ast.LockNoWait
	case p.Accept(token.SKIP):
		p.Expect(token.LOCKED)
		l.Wait = ast.LockSkipLocked
	}
	return l
}

// rwWith writes a WITH clause.
func (p *Parser) rwWith() {
	at := p.Index
	p.Expect(token.WITH)
	p.emit("WITH", at)
	p.rwKeyword(token.RECURSIVE, "RECURSIVE")
	for more := true; more; more = p.rwComma() {
		p.rwCTE()
	}
}

func (p *Parser) rwCTE() {
	at := p.Index
	cte := &ast.CTE{Pos: p.Pos(), Name: p.ColID().Text}
	cte.Columns = p.OptionalNameList()
	p.Expect(token.AS)
	switch {
	case p.Accept(token.MATERIALIZED):
		cte.Materialize = ast.MaterializeAlways
	case p.Accept(token.NOT):
		p.Expect(token.MATERIALIZED)
		cte.Materialize = ast.MaterializeNever
	}
	p.emitCarrier(carrier{kind: cCTE, tok: int32(at), node: cte})
	p.emit("AS", at)
	if !p.IsPunct('(') {
		p.Fail()
	}
	if p.IsDML(p.Index + 1) {
		p.Index++
		cte.Statement = p.outer.Statement()
		p.ExpectPunct(')')
		p.emit("( SELECT", at)
		p.emitToken(at)
		p.emit(")", at)
	} else {
		p.rwSubquery()
	}
	p.traversal(cte)
}

// traversal parses the SEARCH and CYCLE clauses of a WITH query.
func (p *Parser) traversal(cte *ast.CTE) {
	if p.Is(token.SEARCH) {
		s := &ast.Search{Pos: p.Pos()}
		p.Index++
		s.Breadth = p.Either(token.BREADTH, token.DEPTH)
		p.Expect(token.FIRST, token.BY)
		s.Columns = p.Names()
		p.Expect(token.SET)
		s.Sequence = p.ColID().Text
		cte.Search = s
	}
	if p.Is(token.CYCLE) {
		c := &ast.Cycle{Pos: p.Pos()}
		p.Index++
		c.Columns = p.Names()
		p.Expect(token.SET)
		c.Mark = p.ColID().Text
		if p.Accept(token.TO) {
			c.Found = p.FuncExpr()
			p.Expect(token.DEFAULT)
			c.Other = p.FuncExpr()
		}
		p.Expect(token.USING)
		c.Path = p.ColID().Text
		cte.Cycle = c
	}
}

// behindTraversal returns the token after SEARCH ... SET name and CYCLE ... USING name. If there are none at token i, it returns
// i.
func (p *Parser) behindTraversal(i int) int {
	for _, clause := range [][2]token.Keyword{{token.SEARCH, token.SET}, {token.CYCLE, token.USING}} {
		if i >= len(p.Tokens) || p.Tokens[i].Keyword != clause[0] {
			continue
		}
		for i < len(p.Tokens) && p.Tokens[i].Keyword != clause[1] {
			i++
		}
		i += 2
	}
	return i
}

// IsDML reports whether an INSERT, UPDATE, DELETE or MERGE begins at token i. It may have a WITH clause.
func (p *Parser) IsDML(i int) bool {
	switch p.Tokens[i].Keyword {
	case token.INSERT, token.UPDATE, token.DELETE, token.MERGE:
		return true
	case token.WITH:
		// Skip WITH name (columns) AS [NOT MATERIALIZED] (...), ...
		i++
		if p.Tokens[i].Keyword == token.RECURSIVE {
			i++
		}
		for i < len(p.Tokens)-1 {
			for i < len(p.Tokens)-1 && p.Tokens[i].Keyword != token.AS {
				i++
			}
			for i < len(p.Tokens)-1 && p.Tokens[i].Kind != '(' {
				i++
			}
			if i >= len(p.Tokens)-1 {
				return false
			}
			i = p.behindTraversal(int(p.Tokens[i].Match) + 1)
			if i >= len(p.Tokens) {
				return false
			}
			if p.Tokens[i].Kind != ',' {
				break
			}
			i++
		}
		return i < len(p.Tokens) && p.Tokens[i].Keyword != token.WITH && p.IsDML(i)
	}
	return false
}
