package grammar

import (
	"slices"

	gast "github.com/pingcap/tidb/pkg/parser/ast"

	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// buildQuery builds a query. at is the source token where it begins, if known.
func (p *Parser) buildQuery(n gast.Node, at int) *ast.Select {
	q := &ast.Select{Pos: p.TokPos(at)}
	var t *tail
	switch n := n.(type) {
	case *gast.SelectStmt:
		q.With = p.buildWith(n.With)
		t = p.buildTails(q, n.OrderBy)
		q.Body = p.buildSelect(n, q)
	case *gast.SetOprStmt:
		q.With = p.buildWith(n.With)
		t = p.buildTails(q, n.OrderBy)
		q.Body = p.buildSetOps(n.SelectList.Selects)
		hoistInto(q)
	default:
		p.Fail()
	}
	return finishQuery(q, t, p.ErrorAt)
}

func (p *Parser) buildSubquery(n gast.ExprNode) *ast.Select {
	sub, ok := n.(*gast.SubqueryExpr)
	if !ok {
		p.Fail()
	}
	return p.buildQuery(sub.Query, p.queryToken(p.frag.tokenAt(sub.OriginTextPosition())))
}

// queryToken returns the first token of a query in parentheses. open is the token of the opening parenthesis.
func (p *Parser) queryToken(open int) int {
	for p.Tokens[open].Kind == '(' {
		open++
	}
	return open
}

func (p *Parser) buildSetOps(list []gast.Node) ast.QueryBody {
	// The grammar returns the queries and operators as a flat list. INTERSECT binds more tightly than the other operators. All
	// are left-associative.
	body := p.buildMember(list[0])
	type pending struct {
		left ast.QueryBody
		op   gast.SetOprType
	}
	var outer *pending
	for _, n := range list[1:] {
		op := memberOp(n)
		if op == nil {
			p.Fail()
		}
		right := p.buildMember(n)
		if *op == gast.Intersect || *op == gast.IntersectAll {
			body = setOp(*op, body, right)
			continue
		}
		if outer != nil {
			body = setOp(outer.op, outer.left, body)
		}
		outer = &pending{body, *op}
		body = right
	}
	if outer != nil {
		body = setOp(outer.op, outer.left, body)
	}
	return body
}

// hoistInto moves INTO from the first SELECT of a set operation to the query, as in PostgreSQL's grammar.
func hoistInto(q *ast.Select) {
	op, ok := q.Body.(*ast.SetOp)
	for ok {
		switch left := op.Left.(type) {
		case *ast.SetOp:
			op = left
		case *ast.Select:
			if left.Into != nil {
				first := *left
				q.Into, first.Into = left.Into, nil
				op.Left = &first
			}
			return
		default:
			return
		}
	}
}

func memberOp(n gast.Node) *gast.SetOprType {
	switch n := n.(type) {
	case *gast.SelectStmt:
		return n.AfterSetOperator
	case *gast.SetOprSelectList:
		return n.AfterSetOperator
	}
	return nil
}

func setOp(op gast.SetOprType, l, r ast.QueryBody) ast.QueryBody {
	s := &ast.SetOp{Pos: l.Position(), Left: l, Right: r}
	switch op {
	case gast.UnionAll:
		s.All = true
	case gast.Except:
		s.Kind = ast.Except
	case gast.ExceptAll:
		s.Kind, s.All = ast.Except, true
	case gast.Intersect:
		s.Kind = ast.Intersect
	case gast.IntersectAll:
		s.Kind, s.All = ast.Intersect, true
	}
	return s
}

// buildMember builds one operand of a set operation.
func (p *Parser) buildMember(n gast.Node) ast.QueryBody {
	switch n := n.(type) {
	case *gast.SelectStmt:
		return p.simplify(p.buildQuery(n, p.selectToken(n)))
	case *gast.SetOprSelectList:
		if len(n.Selects) == 1 {
			if s, ok := n.Selects[0].(*gast.SelectStmt); ok {
				return p.simplify(p.buildQuery(s, p.selectToken(s)))
			}
		}
		q := &ast.Select{With: p.buildWith(n.With)}
		t := p.buildTails(q, n.OrderBy)
		q.Body = p.buildSetOps(n.Selects)
		hoistInto(q)
		q.Pos = q.Body.Position()
		return p.simplify(finishQuery(q, t, p.ErrorAt))
	}
	p.Fail()
	return nil
}

// simplify returns the body of a Select that has no other clauses.
func (p *Parser) simplify(q *ast.Select) ast.QueryBody {
	if q.IsBare() {
		return q.Body
	}
	return q
}

// selectToken returns the source token of SELECT or VALUES.
func (p *Parser) selectToken(n *gast.SelectStmt) int {
	if n.Kind == gast.SelectStmtKindValues {
		i := p.frag.tokenAt(n.Lists[0].Values[0].OriginTextPosition())
		for i > 0 && p.Tokens[i].Keyword != token.VALUES {
			i--
		}
		return i
	}
	i := p.frag.tokenBefore(n.Fields.Fields[0].Offset)
	if i > 0 && p.Tokens[i].Keyword == token.DISTINCT {
		i--
	}
	return i
}

// buildSelect builds the body of a SELECT or VALUES. It stores the clauses that belong to the enclosing query in q.
func (p *Parser) buildSelect(n *gast.SelectStmt, q *ast.Select) ast.QueryBody {
	pos := p.TokPos(p.selectToken(n))
	if n.Kind == gast.SelectStmtKindValues {
		v := &ast.Values{Pos: pos, Rows: make([][]ast.Expr, len(n.Lists))}
		for i, row := range n.Lists {
			v.Rows[i] = p.buildExprs(row.Values)
		}
		return v
	}
	s := &ast.SelectCore{Pos: pos, Distinct: n.Distinct}
	fields := n.Fields.Fields
	if c, args := p.carrierArgs(fields[0].Expr, cSelect); c != nil {
		fields = fields[1:]
		extra := c.node.(*selectExtra)
		if extra.distinctOn {
			s.DistinctOn = p.buildExprs(args)
		}
		s.GroupDistinct = extra.groupDistinct
		q.Into = extra.into
		if extra.asOf != nil {
			q.AsOf = extra.asOf
		}
	}
	s.Targets = p.buildTargets(fields)
	if n.From != nil {
		s.From = p.buildFrom(n.From.TableRefs)
	}
	s.Where = p.operand(n.Where)
	if n.GroupBy != nil {
		s.GroupBy = lists.Map(n.GroupBy.Items, func(item *gast.ByItem) ast.Expr { return p.operand(item.Expr) })
	}
	if n.Having != nil {
		s.Having = p.operand(n.Having.Expr)
	}
	for i := range n.WindowSpecs {
		w := p.buildWindow(&n.WindowSpecs[i])
		_, name, _ := decodeRef(n.WindowSpecs[i].Name.O)
		w.Pos = p.TokPos(int(p.carriers[name].tok) + 2) // the parenthesis after AS
		s.Windows = append(s.Windows, w)
	}
	return s
}

func (p *Parser) buildTargets(fields []*gast.SelectField) []*ast.Target {
	if len(fields) == 0 {
		return nil
	}
	targets := make([]*ast.Target, 0, len(fields))
	for _, f := range fields {
		if c, _ := p.carrierArgs(f.Expr, cTargets); c != nil {
			targets = append(targets, c.node.([]*ast.Target)...)
			continue
		}
		t := new(ast.Target)
		targets = append(targets, t)
		t.Expr = p.operand(f.Expr)
		t.Pos = p.TokPos(p.frag.tokenAt(f.Expr.OriginTextPosition()))
		if f.AsName.O != "" {
			_, n, _ := decodeRef(f.AsName.O)
			t.As = p.Tokens[n].Text
		}
	}
	return targets
}

// buildTails sets ORDER BY, LIMIT and the other final clauses of q. It returns nil if there are none after ORDER BY.
func (p *Parser) buildTails(q *ast.Select, by *gast.OrderByClause) (t *tail) {
	if by == nil {
		return nil
	}
	for _, item := range by.Items {
		c, args := p.carrierArgs(item.Expr, cTail)
		if c == nil {
			q.OrderBy = append(q.OrderBy, p.buildSort(item.Expr, item.Desc))
			continue
		}
		t = c.node.(*tail)
		q.Limit, q.WithTies, q.Locking, q.AsOf = t.limit, t.withTies, t.locking, t.asOf
		for i, part := range t.operands {
			if part == tailLimit {
				q.Limit = p.operand(args[i])
			} else {
				q.Offset = p.operand(args[i])
			}
		}
	}
	return t
}

func (p *Parser) buildSort(n gast.ExprNode, desc bool) *ast.SortBy {
	if c, args := p.carrierArgs(n, cSort); c != nil {
		by := c.node.(ast.SortBy)
		by.Expr = p.operand(args[0])
		return &by
	}
	by := &ast.SortBy{Expr: p.operand(n)}
	by.Pos = by.Expr.Position()
	if desc {
		by.Direction = ast.SortDesc
	}
	return by
}

func (p *Parser) buildWith(n *gast.WithClause) *ast.With {
	if n == nil {
		return nil
	}
	w := &ast.With{Recursive: n.IsRecursive}
	seen := make(map[string]bool, len(n.CTEs))
	for i, c := range n.CTEs {
		_, k, _ := decodeRef(c.Name.O)
		carrier := p.carriers[k]
		cte := carrier.node.(*ast.CTE)
		if cte.Statement == nil {
			cte.Statement = p.buildSubquery(c.Query)
		}
		if i == 0 {
			w.Pos = cte.Pos
			for t := int(carrier.tok); t >= 0; t-- {
				if p.Tokens[t].Keyword == token.WITH {
					w.Pos = p.TokPos(t)
					break
				}
			}
		}
		if seen[cte.Name] {
			p.ErrorAt(cte.Pos, sqlstate.DuplicateAlias, "WITH query name \"%s\" specified more than once", cte.Name)
		}
		seen[cte.Name] = true
		w.CTEs = append(w.CTEs, cte)
	}
	return w
}

func (p *Parser) buildWindow(n *gast.WindowSpec) *ast.Window {
	w := &ast.Window{Pos: ast.NoPos}
	if name := n.Name.O; name != "" {
		if n.OnlyAlias {
			w.Ref, w.Bare = p.windowName(name), true
			return w
		}
		w.Name = p.windowName(name)
	}
	if n.Ref.O != "" {
		w.Ref = p.windowName(n.Ref.O)
	}
	if n.PartitionBy != nil {
		for _, item := range n.PartitionBy.Items {
			w.PartitionBy = append(w.PartitionBy, p.operand(item.Expr))
		}
	}
	if n.OrderBy != nil {
		for _, item := range n.OrderBy.Items {
			c, args := p.carrierArgs(item.Expr, cFrame)
			if c == nil {
				w.OrderBy = append(w.OrderBy, p.buildSort(item.Expr, item.Desc))
				continue
			}
			given := c.n
			w.Frame = c.node.(*ast.Frame)
			if given&1 != 0 {
				w.Frame.Start.Offset = p.operand(args[0])
				args = args[1:]
			}
			if given&2 != 0 {
				w.Frame.End.Offset = p.operand(args[0])
			}
		}
	}
	return w
}

// windowPos returns the position of the window in a call at pos: the token after OVER.
func (p *Parser) windowPos(pos ast.Pos) ast.Pos {
	i, _ := slices.BinarySearchFunc(p.Tokens, pos, func(t token.Token, pos ast.Pos) int { return int(t.Pos) - int(pos) })
	for depth := 0; i < len(p.Tokens)-1; i++ {
		switch t := &p.Tokens[i]; {
		case t.Kind == '(':
			depth++
		case t.Kind == ')':
			depth--
		case depth == 0 && t.Keyword == token.OVER:
			return p.TokPos(i + 1)
		}
	}
	return pos
}

func (p *Parser) windowName(ref string) string {
	_, n, _ := decodeRef(ref)
	return p.carriers[n].text
}

func (p *Parser) buildFrom(j *gast.Join) []ast.TableExpr {
	// The grammar returns a list with commas as a left-deep tree of joins without conditions.
	count := 1
	for n := j; ; count++ {
		l, ok := commaLeft(n)
		if !ok {
			break
		}
		n = l
	}
	items := make([]ast.TableExpr, count)
	n := j
	for i := count - 1; i > 0; i-- {
		items[i] = p.buildTable(n.Right)
		n, _ = commaLeft(n)
	}
	items[0] = p.buildTable(n)
	if items[0] == nil {
		return nil
	}
	return items
}

// commaLeft returns the items before the last comma of a FROM list.
func commaLeft(n *gast.Join) (*gast.Join, bool) {
	if n.Right == nil || n.On != nil || n.ExplicitParens {
		return nil, false
	}
	l, ok := n.Left.(*gast.Join)
	return l, ok
}

// buildTable builds an item of FROM. It returns nil for the placeholder in a query without FROM.
func (p *Parser) buildTable(n gast.ResultSetNode) ast.TableExpr {
	switch n := n.(type) {
	case *gast.TableSource:
		if name, ok := n.Source.(*gast.TableName); ok {
			_, i, _ := decodeRef(name.Name.O)
			if p.carriers[i].node == nil {
				return nil
			}
			return p.carriers[i].node.(*ast.TableRef)
		}
		return p.buildDerived(n)
	case *gast.Join:
		if n.Right == nil {
			return p.buildTable(n.Left)
		}
		if n.On == nil {
			break
		}
		join := &ast.Join{Left: p.buildTable(n.Left), Right: p.buildTable(n.Right)}
		join.Pos = join.Left.Position()
		switch {
		case n.StraightJoin:
			join.Kind = ast.FullJoin
		case n.Tp == gast.LeftJoin:
			join.Kind = ast.LeftJoin
		case n.Tp == gast.RightJoin:
			join.Kind = ast.RightJoin
		}
		switch c := p.carrierOf(n.On.Expr); {
		case c != nil && c.kind == cCross:
			join.Kind = ast.CrossJoin
		case c != nil && c.kind == cNatural:
			join.Natural = true
		case c != nil && c.kind == cUsing:
			using := c.node.(*ast.Join)
			join.Using, join.UsingAlias = using.Using, using.UsingAlias
		default:
			join.On = p.operand(n.On.Expr)
		}
		return join
	}
	p.Fail()
	return nil
}

// buildDerived builds a subquery or function in FROM, or a join with an alias.
func (p *Parser) buildDerived(n *gast.TableSource) ast.TableExpr {
	_, i, _ := decodeRef(n.AsName.O)
	c := p.carriers[i]
	switch t := c.node.(type) {
	case *ast.SubqueryTable:
		at := int(c.tok)
		if p.Tokens[at].Keyword == token.LATERAL {
			at++
		}
		t.Query = p.buildQuery(n.Source, p.queryToken(at))
		return t
	case *ast.FuncTable:
		sel := n.Source.(*gast.SelectStmt)
		for i, f := range sel.Fields.Fields {
			t.Funcs[i].Func = p.operand(f.Expr)
		}
		return t
	case *ast.Join:
		sel := n.Source.(*gast.SelectStmt)
		join, ok := p.buildTable(sel.From.TableRefs).(*ast.Join)
		if !ok {
			p.FailAt(int(c.tok))
		}
		join.Alias = t.Alias
		return join
	}
	p.Fail()
	return nil
}
