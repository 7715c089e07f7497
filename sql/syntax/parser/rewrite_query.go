package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"slices"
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
	tiesPos  ast.Pos
	locking  []*ast.Locking
	asOf     ast.Expr
}

type tailPart uint8

const (
	tailLimit tailPart = iota
	tailOffset
)

// isQuery reports whether the parenthesis at token i contains a query. This is the case for ((SELECT 1) UNION SELECT 2), but not
// for ((SELECT 1) + 1).
func (p *parser) isQuery(i int) bool {
	for depth := 0; ; depth++ {
		t := &p.toks[i]
		if t.kind != '(' {
			return false
		}
		if depth > depthMax {
			p.tooDeep()
		}
		next := &p.toks[i+1]
		switch next.kw {
		case kwSelect, kwWith, kwTable:
			return true
		case kwValues:
			return p.toks[i+2].kind == '('
		}
		if next.kind != '(' {
			return false
		}
		after := &p.toks[min(int(next.match)+1, len(p.toks)-1)]
		switch {
		case after.kind == ')':
		case after.kw == kwUnion, after.kw == kwIntersect, after.kw == kwExcept, after.kw == kwOrder,
			after.kw == kwLimit, after.kw == kwOffset, after.kw == kwFetch, after.kw == kwFor:
		case after.kind == tEOF, after.kind == ';':
		default:
			return false
		}
		i++
	}
}

// rwQuery writes a query with all its clauses.
func (p *parser) rwQuery() {
	depth := p.depth
	p.deeper()
	if p.is(kwWith) {
		p.rwWith()
	}
	p.rwQueryBody()
	p.rwTails()
	p.depth = depth
}

// rwQueryBody writes SELECTs and the set operations between them.
func (p *parser) rwQueryBody() {
	for {
		p.rwQueryTerm()
		if !p.rwKeyword(kwUnion, "UNION") && !p.rwKeyword(kwIntersect, "INTERSECT") && !p.rwKeyword(kwExcept, "EXCEPT") {
			return
		}
		if !p.rwKeyword(kwAll, "ALL") {
			p.accept(kwDistinct)
		}
		p.deeper()
	}
}

func (p *parser) rwQueryTerm() {
	at := p.i
	switch t := p.peek(); {
	case t.kw == kwSelect:
		p.rwSelect()
	case p.rwKeyword(kwValues, "VALUES"):
		p.rwRows()
	case p.rwKeyword(kwTable, "SELECT"):
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: &ast.Star{Pos: ast.Pos(t.pos)}})
		p.emit("FROM", at)
		ref := p.relation()
		p.emitCarrier(carrier{kind: cTable, tok: int32(at), node: ref})
	case t.kind == '(':
		p.expectQuery()
		p.i++
		if p.isPunct('(') && p.peek().match+1 == t.match { // the grammar does not accept double parentheses everywhere
			p.deeper()
			p.rwQueryTerm()
			p.expectPunct(')')
			return
		}
		p.emit("(", at)
		p.rwQuery()
		p.rwClose()
	default:
		p.fail()
	}
}

// rwRows writes the rows of VALUES.
func (p *parser) rwRows() {
	for more := true; more; more = p.rwComma() {
		p.emit("ROW (", p.i)
		p.expectPunct('(')
		p.rwExprList()
		p.rwClose()
	}
}

func (p *parser) rwSelect() {
	at := p.i
	p.i++
	p.emit("SELECT", at)
	m := p.mark() // position for the carrier of selectExtra
	var extra selectExtra
	switch {
	case p.accept(kwAll):
	case p.rwKeyword(kwDistinct, "DISTINCT"):
		m = p.mark()
		if p.accept(kwOn) {
			extra.distinctOn = true
			p.expectPunct('(')
			p.rwExprList()
			p.expectPunct(')')
		}
	}
	targets := p.mark()
	some := p.rwTargets()
	if !some && p.toks[at+1].kw == kwDistinct {
		p.fail()
	}
	needed := extra.distinctOn
	if p.is(kwInto) {
		extra.into = p.into()
		needed = true
	}
	clauses := p.mark()
	from := p.rwKeyword(kwFrom, "FROM")
	if from {
		p.rwFrom()
		if p.isAsOf() {
			extra.asOf, needed = p.asOf(), true
		}
	}
	behind := p.mark()
	if p.rwKeyword(kwWhere, "WHERE") {
		p.rwExpr()
	}
	if p.rwKeyword(kwGroup, "GROUP BY") {
		p.expect(kwBy)
		if p.accept(kwDistinct) {
			extra.groupDistinct, needed = true, true
		} else {
			p.accept(kwAll)
		}
		p.rwGroupItems()
	}
	if p.rwKeyword(kwHaving, "HAVING") {
		p.rwExpr()
	}
	if p.rwKeyword(kwWindow, "WINDOW") {
		for more := true; more; more = p.rwComma() {
			n := p.i
			p.emitCarrier(carrier{kind: cWindow, tok: int32(n), text: p.colID().Text})
			p.emit("AS", p.i)
			p.expect(kwAs)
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

// isAsOf reports whether AS OF SYSTEM TIME is next, rather than the alias "of".
func (p *parser) isAsOf() bool {
	return p.is2(kwAs, kwOf) && p.peekAt(2).kw == kwSystem && p.peekAt(3).kw == kwTime
}

// acceptAs consumes the AS before an alias.
func (p *parser) acceptAs() bool { return !p.isAsOf() && p.accept(kwAs) }

func (p *parser) asOf() ast.Expr {
	p.i += 4
	return p.expr()
}

// rwTargets writes a select list. It returns false if the list is empty.
func (p *parser) rwTargets() bool {
	t := p.peek()
	if t.kind == ')' || t.ends() {
		return false
	}
	switch t.kw {
	case kwFrom, kwInto, kwWhere, kwGroup, kwHaving, kwWindow, kwUnion, kwIntersect, kwExcept,
		kwOrder, kwLimit, kwOffset, kwFetch, kwFor, kwWith, kwOn, kwReturning:
		return false
	}
	for more := true; more; more = p.rwComma() {
		p.rwTarget()
	}
	return true
}

func (p *parser) rwTarget() {
	if p.isOp("*") {
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(p.i), node: &ast.Star{Pos: p.pos()}})
		p.i++
		return
	}
	p.rwExpr()
	if p.acceptAs() {
		p.emit("AS", p.i-1)
		p.emitToken(p.i)
		p.label()
		return
	}
	if t := p.peek(); t.kind == tQuoted || t.kind == tIdent && (t.kw == noKeyword || keywords[t.kw].bare) && !p.isJSONFormat() {
		p.emit("AS", p.i)
		p.emitToken(p.i)
		p.i++
	}
}

// into parses INTO [TEMP | UNLOGGED] [TABLE] name.
func (p *parser) into() *ast.Into {
	into := &ast.Into{Pos: p.pos()}
	p.expect(kwInto)
	switch {
	case p.accept(kwTemporary), p.accept(kwTemp):
		into.Persistence = ast.Temporary
	case p.accept(kwUnlogged):
		into.Persistence = ast.Unlogged
	}
	p.accept(kwTable)
	into.Name = p.objectName()
	return into
}

// rwGroupItems writes the items of GROUP BY.
func (p *parser) rwGroupItems() {
	for more := true; more; more = p.rwComma() {
		p.rwGroupItem()
	}
}

func (p *parser) rwGroupItem() {
	at := p.i
	c := carrier{kind: cGroup, tok: int32(at)}
	switch t := p.peek(); {
	case p.acceptEmptyList():
		c.n = uint8(ast.GroupingEmpty)
		p.emitCarrier(c)
		return
	case t.kw == kwRollup && p.peekAt(1).kind == '(':
		c.n = uint8(ast.GroupingRollup)
		p.i++
	case t.kw == kwCube && p.peekAt(1).kind == '(':
		c.n = uint8(ast.GroupingCube)
		p.i++
	case t.kw == kwGrouping && p.peekAt(1).kw == kwSets:
		c.n = uint8(ast.GroupingSets)
		p.i += 2
	default:
		p.rwExpr()
		return
	}
	depth := p.depth
	p.deeper()
	p.emitCall(c)
	p.expectPunct('(')
	p.rwGroupItems()
	p.rwClose()
	p.depth = depth
}

// rwWindowSpec writes a window definition in parentheses.
func (p *parser) rwWindowSpec() {
	p.rwOpen()
	if t := p.peek(); isName(t, columnName) && t.kw != kwPartition && t.kw != kwRange && t.kw != kwRows && t.kw != kwGroups {
		p.emitCarrier(carrier{kind: cWindow, tok: int32(p.i), text: t.text})
		p.i++
	}
	if p.rwKeyword(kwPartition, "PARTITION BY") {
		p.expect(kwBy)
		p.rwExprList()
	}
	ordered := p.rwOrderBy()
	if p.is(kwRange) || p.is(kwRows) || p.is(kwGroups) {
		if ordered {
			p.emit(",", p.i)
		} else {
			p.emit("ORDER BY", p.i)
		}
		p.rwFrame()
	}
	p.rwClose()
}

// rwOrderBy writes the ORDER BY of a query or a window. It returns false if there is none.
func (p *parser) rwOrderBy() bool {
	if !p.rwKeyword(kwOrder, "ORDER BY") {
		return false
	}
	p.expect(kwBy)
	for more := true; more; more = p.rwComma() {
		p.rwSortItem(false)
	}
	return true
}

// rwFrame writes a frame clause as the last item of the window's ORDER BY.
func (p *parser) rwFrame() {
	at := p.i
	frame := &ast.Frame{Pos: p.pos(), End: ast.FrameBound{Kind: ast.CurrentRow}}
	switch {
	case p.accept(kwRows):
		frame.Mode = ast.FrameRows
	case p.accept(kwGroups):
		frame.Mode = ast.FrameGroups
	default:
		p.expect(kwRange)
	}
	c := p.newCarrier(carrier{kind: cFrame, tok: int32(at), node: frame})
	p.emitRef(carrierRef, c, at)
	p.emit("(", at)
	var n uint8
	startPos := p.pos()
	endPos := startPos
	if p.accept(kwBetween) {
		startPos = p.pos()
		if p.rwBound(&frame.Start) {
			n |= 1
		}
		p.expect(kwAnd)
		endPos = p.pos()
		m := p.mark()
		if p.rwBound(&frame.End) {
			if n != 0 {
				p.insert(m, []byte(", "), p.i)
			}
			n |= 2
		}
	} else {
		frame.Short = true
		if p.rwBound(&frame.Start) {
			n |= 1
		}
	}
	p.emit(")", p.i)
	p.carriers[c].n = n
	start, end := frame.Start.Kind, frame.End.Kind
	switch {
	case start == ast.UnboundedFollowing:
		p.errorAt(startPos, sqlstate.WindowingError, "frame start cannot be UNBOUNDED FOLLOWING")
	case end == ast.UnboundedPreceding:
		p.errorAt(endPos, sqlstate.WindowingError, "frame end cannot be UNBOUNDED PRECEDING")
	case start == ast.CurrentRow && end == ast.OffsetPreceding:
		p.errorAt(endPos, sqlstate.WindowingError, "frame starting from current row cannot have preceding rows")
	case start == ast.OffsetFollowing && (end == ast.OffsetPreceding || end == ast.CurrentRow):
		p.errorAt(endPos, sqlstate.WindowingError, "frame starting from following row cannot have preceding rows")
	}
	if p.accept(kwExclude) {
		switch {
		case p.accept2(kwCurrent, kwRow):
			frame.Exclude = ast.ExcludeCurrentRow
		case p.accept(kwGroup):
			frame.Exclude = ast.ExcludeGroup
		case p.accept(kwTies):
			frame.Exclude = ast.ExcludeTies
		default:
			p.expect(kwNo, kwOthers)
		}
	}
}

// rwBound parses one end of a frame. It returns whether it wrote an offset.
func (p *parser) rwBound(b *ast.FrameBound) bool {
	switch {
	case p.accept2(kwUnbounded, kwPreceding):
		b.Kind = ast.UnboundedPreceding
	case p.accept2(kwUnbounded, kwFollowing):
		b.Kind = ast.UnboundedFollowing
	case p.accept2(kwCurrent, kwRow):
		b.Kind = ast.CurrentRow
	default:
		p.rwExpr()
		switch {
		case p.accept(kwPreceding):
			b.Kind = ast.OffsetPreceding
		case p.accept(kwFollowing):
			b.Kind = ast.OffsetFollowing
		default:
			p.fail()
		}
		return true
	}
	return false
}

// rwTails writes ORDER BY. Its last item represents LIMIT, OFFSET, FETCH, the locking clauses and AS OF SYSTEM TIME.
func (p *parser) rwTails() {
	ordered := p.rwOrderBy()
	at := p.i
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
			p.emit(",", p.i)
		}
		t.operands = append(t.operands, part)
	}
	var limited, offset, locked, limitDone bool
	for {
		switch pos := p.pos(); {
		case p.is(kwLimit):
			if limited || limitDone {
				p.fail()
			}
			limited = true
			begin()
			p.i++
			if p.accept(kwAll) {
				break
			}
			operand(tailLimit)
			p.rwExpr()
			if p.isPunct(',') {
				p.bail(sqlstate.New(sqlstate.SyntaxError, "LIMIT #,# syntax is not supported").
					WithHint("Use separate LIMIT and OFFSET clauses.").At(int(pos)))
			}
		case p.is(kwOffset):
			if offset || limitDone {
				p.fail()
			}
			offset = true
			p.i++
			operand(tailOffset)
			p.rwExpr()
			if !p.accept(kwRow) {
				p.accept(kwRows)
			}
		case p.is(kwFetch):
			if limited || limitDone {
				p.fail()
			}
			limited = true
			begin()
			p.i++
			p.either(kwFirst, kwNext)
			if p.is(kwRow) || p.is(kwRows) {
				t.limit = &ast.Number{Pos: pos, Text: "1"}
			} else {
				operand(tailLimit)
				p.rwSigned()
			}
			p.either(kwRow, kwRows)
			if !p.accept(kwOnly) {
				at := p.pos()
				p.expect(kwWith, kwTies)
				t.withTies, t.tiesPos = true, at
				if !ordered {
					p.errorAt(at, sqlstate.SyntaxError, "WITH TIES cannot be specified without ORDER BY clause")
				}
			}
		case p.is(kwFor):
			// Locking clauses may come before or after the limits, but not between them.
			limits := limited || offset
			if locked && limits && !limitDone {
				p.fail()
			}
			locked, limitDone = true, limits
			begin()
			if p.peekAt(1).kw == kwRead {
				p.i += 2
				p.expect(kwOnly)
				break
			}
			t.locking = append(t.locking, p.locking())
		case p.isAsOf():
			if begin().asOf != nil {
				p.fail()
			}
			t.asOf = p.asOf()
		default:
			if t == nil {
				return
			}
			if t.withTies && slices.ContainsFunc(t.locking, func(l *ast.Locking) bool { return l.Wait == ast.LockSkipLocked }) {
				p.errorAt(t.tiesPos, sqlstate.SyntaxError, "SKIP LOCKED and WITH TIES options cannot be used together")
			}
			p.emit(")", p.i)
			return
		}
	}
}

func (p *parser) locking() *ast.Locking {
	l := &ast.Locking{Pos: p.pos()}
	p.expect(kwFor)
	switch {
	case p.accept(kwUpdate):
		l.Strength = ast.ForUpdate
	case p.accept(kwShare):
		l.Strength = ast.ForShare
	case p.accept(kwNo):
		p.expect(kwKey, kwUpdate)
		l.Strength = ast.ForNoKeyUpdate
	default:
		p.expect(kwKey, kwShare)
		l.Strength = ast.ForKeyShare
	}
	if p.accept(kwOf) {
		l.Of = p.objectNames()
	}
	switch {
	case p.accept(kwNowait):
		l.Wait = ast.LockNoWait
	case p.accept(kwSkip):
		p.expect(kwLocked)
		l.Wait = ast.LockSkipLocked
	}
	return l
}

// rwWith writes a WITH clause.
func (p *parser) rwWith() {
	at := p.i
	p.expect(kwWith)
	p.emit("WITH", at)
	p.rwKeyword(kwRecursive, "RECURSIVE")
	for more := true; more; more = p.rwComma() {
		p.rwCTE()
	}
}

func (p *parser) rwCTE() {
	at := p.i
	cte := &ast.CTE{Pos: p.pos(), Name: p.colID().Text}
	cte.Columns = p.optionalNameList()
	p.expect(kwAs)
	switch {
	case p.accept(kwMaterialized):
		cte.Materialize = ast.MaterializeAlways
	case p.accept(kwNot):
		p.expect(kwMaterialized)
		cte.Materialize = ast.MaterializeNever
	}
	p.emitCarrier(carrier{kind: cCTE, tok: int32(at), node: cte})
	p.emit("AS", at)
	if !p.isPunct('(') {
		p.fail()
	}
	if p.isDML(p.i + 1) {
		p.i++
		cte.Statement = p.statement()
		p.expectPunct(')')
		p.emit("( SELECT", at)
		p.emitToken(at)
		p.emit(")", at)
	} else {
		p.rwSubquery()
	}
	p.traversal(cte)
}

// traversal parses the SEARCH and CYCLE clauses of a WITH query.
func (p *parser) traversal(cte *ast.CTE) {
	if p.is(kwSearch) {
		s := &ast.Search{Pos: p.pos()}
		p.i++
		s.Breadth = p.either(kwBreadth, kwDepth)
		p.expect(kwFirst, kwBy)
		s.Columns = p.names()
		p.expect(kwSet)
		s.Sequence = p.colID().Text
		cte.Search = s
	}
	if p.is(kwCycle) {
		c := &ast.Cycle{Pos: p.pos()}
		p.i++
		c.Columns = p.names()
		p.expect(kwSet)
		c.Mark = p.colID().Text
		if p.accept(kwTo) {
			c.Found = p.funcExpr()
			p.expect(kwDefault)
			c.Other = p.funcExpr()
		}
		p.expect(kwUsing)
		c.Path = p.colID().Text
		cte.Cycle = c
	}
}

// behindTraversal returns the token after SEARCH ... SET name and CYCLE ... USING name. If there are none at token i, it returns
// i.
func (p *parser) behindTraversal(i int) int {
	for _, clause := range [][2]keyword{{kwSearch, kwSet}, {kwCycle, kwUsing}} {
		if i >= len(p.toks) || p.toks[i].kw != clause[0] {
			continue
		}
		for i < len(p.toks) && p.toks[i].kw != clause[1] {
			i++
		}
		i += 2
	}
	return i
}

// isDML reports whether an INSERT, UPDATE, DELETE or MERGE begins at token i. It may have a WITH clause.
func (p *parser) isDML(i int) bool {
	switch p.toks[i].kw {
	case kwInsert, kwUpdate, kwDelete, kwMerge:
		return true
	case kwWith:
		// Skip WITH name (columns) AS [NOT MATERIALIZED] (...), ...
		i++
		if p.toks[i].kw == kwRecursive {
			i++
		}
		for i < len(p.toks)-1 {
			for i < len(p.toks)-1 && p.toks[i].kw != kwAs {
				i++
			}
			for i < len(p.toks)-1 && p.toks[i].kind != '(' {
				i++
			}
			if i >= len(p.toks)-1 {
				return false
			}
			i = p.behindTraversal(int(p.toks[i].match) + 1)
			if i >= len(p.toks) {
				return false
			}
			if p.toks[i].kind != ',' {
				break
			}
			i++
		}
		return i < len(p.toks) && p.toks[i].kw != kwWith && p.isDML(i)
	}
	return false
}
