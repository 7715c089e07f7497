package grammar

import (
	"slices"
	"strconv"
	"strings"

	gast "github.com/pingcap/tidb/pkg/parser/ast"
	"github.com/pingcap/tidb/pkg/parser/opcode"

	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// This file converts the grammar's expressions to package ast. It recurses to the depth of the tree, which rwLevel limits. Chains
// of AND and OR are not limited by rwLevel, so a loop converts them.

func (p *Parser) buildExpr(n gast.ExprNode) ast.Expr {
	switch n := n.(type) {
	case *gast.ParenthesesExpr:
		return p.buildExpr(n.Expr)
	case *gast.ColumnNameExpr:
		return p.buildRef(n.Name.Name.O)
	case *gast.BinaryOperationExpr:
		return p.buildBinary(n)
	case *gast.UnaryOperationExpr:
		at := p.frag.tokenAt(n.OriginTextPosition())
		pos := p.TokPos(at)
		if n.Op == opcode.Not {
			return &ast.Not{Pos: pos, X: p.operand(n.V)}
		}
		x := p.operand(n.V)
		name := p.Tokens[at].Text
		// As in PostgreSQL, a minus before a number is part of the number, even if the number is in brackets.
		if num, ok := x.(*ast.Number); ok && name == "-" {
			if digits, negative := strings.CutPrefix(num.Text, "-"); negative {
				return &ast.Number{Pos: pos, Text: digits}
			}
			return &ast.Number{Pos: pos, Text: "-" + num.Text}
		}
		return &ast.Unary{Pos: pos, Op: ast.Operator{Name: name}, X: x}
	case *gast.FuncCallExpr:
		kind, i, ok := decodeRef(n.FnName.O)
		if !ok {
			break
		}
		if kind == tokenRef {
			return p.buildCall(i, n.Args)
		}
		return p.buildCarrier(i, n.Args)
	case *gast.IsNullExpr:
		x := p.operand(n.Expr)
		return &ast.IsNull{Pos: x.Position(), X: x, Not: n.Not}
	case *gast.PatternInExpr:
		in := &ast.In{X: p.operand(n.Expr), Not: n.Not}
		in.Pos = in.X.Position()
		if n.Sel != nil {
			k := p.frag.tokenBefore(n.Sel.OriginTextPosition())
			for k > 0 && p.Tokens[k].Keyword != token.IN {
				k--
			}
			if in.Not {
				k--
			}
			in.OpPos = p.TokPos(k)
			in.Query = p.buildSubquery(n.Sel)
			return in
		}
		in.List = p.buildExprs(n.List)
		if len(in.List) == 1 {
			if sub, ok := in.List[0].(*ast.Subquery); ok { // IN ((SELECT ...))
				in.Query, in.List = sub.Query, nil
			}
		}
		return in
	case *gast.BetweenExpr:
		b := &ast.Between{X: p.operand(n.Expr), Low: p.operand(n.Left), High: p.operand(n.Right), Not: n.Not}
		b.Pos = b.X.Position()
		// The fragment has a bracket around the lower bound. The source token of this bracket is BETWEEN.
		at := p.frag.tokenAt(n.Left.OriginTextPosition())
		b.Symmetric = p.Tokens[at].Keyword == token.BETWEEN && p.Tokens[at+1].Keyword == token.SYMMETRIC
		if b.Not {
			at--
		}
		b.OpPos = p.TokPos(at)
		return expandBetween(b)
	case *gast.PatternLikeOrIlikeExpr:
		return p.buildMatch(n)
	case *gast.CaseExpr:
		c := &ast.Case{Pos: p.TokPos(p.frag.tokenAt(n.OriginTextPosition()))}
		c.Operand = p.operand(n.Value)
		c.Whens = make([]ast.When, len(n.WhenClauses))
		for i, w := range n.WhenClauses {
			c.Whens[i] = ast.When{Cond: p.operand(w.Expr), Result: p.operand(w.Result)}
			c.Whens[i].Pos = c.Whens[i].Cond.Position()
		}
		c.Else = p.operand(n.ElseClause)
		return c
	case *gast.SubqueryExpr:
		return &ast.Subquery{Pos: p.TokPos(p.frag.tokenAt(n.OriginTextPosition())), Query: p.buildSubquery(n)}
	case *gast.ExistsSubqueryExpr:
		sub := n.Sel.(*gast.SubqueryExpr)
		at := p.frag.tokenAt(n.OriginTextPosition())
		e := &ast.Exists{Pos: p.TokPos(at), Query: p.buildSubquery(sub)}
		if n.Not {
			// The grammar combines NOT and EXISTS into one node. The token before the query is EXISTS, or a bracket.
			if k := p.frag.tokenBefore(sub.OriginTextPosition()); p.Tokens[k].Keyword == token.EXISTS {
				e.Pos = p.TokPos(k)
			}
			return &ast.Not{Pos: p.TokPos(at), X: e}
		}
		return e
	case *gast.RowExpr:
		return &ast.Row{Pos: p.TokPos(p.frag.tokenAt(n.OriginTextPosition())), Elems: p.buildExprs(n.Values)}
	case *gast.WindowFuncExpr:
		call, ok := p.buildExpr(n.Args[0]).(*ast.FuncCall)
		if !ok {
			break
		}
		call.Over = p.buildWindow(&n.Spec)
		call.Over.Pos = p.windowPos(call.Pos)
		return call
	}
	// No fragment should lead to this kind of node.
	p.Fail()
	return nil
}

// operand builds an operand. The result for nil is nil. Carriers that are only valid in certain places are an error here.
func (p *Parser) operand(n gast.ExprNode) ast.Expr {
	if n == nil {
		return nil
	}
	if c := p.carrierOf(n); c != nil && (c.kind == cQuantified || c.kind == cTail) {
		p.FailAt(int(c.tok))
	}
	return p.buildExpr(n)
}

func (p *Parser) buildExprs(list []gast.ExprNode) []ast.Expr {
	if len(list) == 0 {
		return nil
	}
	return lists.Map(list, p.operand)
}

// carrierOf returns the carrier that n refers to, as a name or as a call, or nil.
func (p *Parser) carrierOf(n gast.ExprNode) *carrier {
	name := ""
	switch n := n.(type) {
	case *gast.ColumnNameExpr:
		name = n.Name.Name.O
	case *gast.FuncCallExpr:
		name = n.FnName.O
	default:
		return nil
	}
	if kind, i, ok := decodeRef(name); ok && kind == carrierRef && i < len(p.carriers) {
		return &p.carriers[i]
	}
	return nil
}

// carrierArgs returns the carrier that n refers to and its operands. It returns nil if the carrier has another kind.
func (p *Parser) carrierArgs(n gast.ExprNode, kind carrierKind) (*carrier, []gast.ExprNode) {
	c := p.carrierOf(n)
	if c == nil || c.kind != kind {
		return nil, nil
	}
	if call, ok := n.(*gast.FuncCallExpr); ok {
		return c, call.Args
	}
	return c, nil
}

func (p *Parser) buildRef(name string) ast.Expr {
	kind, i, ok := decodeRef(name)
	if !ok {
		p.Fail()
	}
	if kind == tokenRef {
		return p.leaf(i)
	}
	return p.buildCarrier(i, nil)
}

// leaf builds the expression that consists of token i alone.
func (p *Parser) leaf(i int) ast.Expr {
	t := &p.Tokens[i]
	pos := ast.Pos(t.Pos)
	switch t.Kind {
	case token.Integer, token.Float:
		return &ast.Number{Pos: pos, Text: t.Text}
	case token.String:
		return &ast.String{Pos: pos, Value: t.Text}
	case token.Bits:
		return &ast.BitString{Pos: pos, Digits: t.Text}
	case token.Hex:
		return &ast.BitString{Pos: pos, Digits: t.Text, Hex: true}
	case token.Param:
		n, _ := strconv.Atoi(t.Text)
		return &ast.Param{Pos: pos, Number: n}
	}
	dotted := p.Tokens[i+1].Kind == '.'
	if !dotted || t.Class() == token.Reserved {
		switch t.Keyword {
		case token.NULL:
			return &ast.Null{Pos: pos}
		case token.TRUE, token.FALSE:
			return &ast.Bool{Pos: pos, Value: t.Keyword == token.TRUE}
		case token.DEFAULT:
			return &ast.Default{Pos: pos}
		}
		if v, ok := sessionValue(t.Keyword); ok {
			s := &ast.SessionValue{Pos: pos, Kind: v, Precision: -1}
			if p.Tokens[i+1].Kind == '(' && v >= ast.CurrentTime && v <= ast.LocalTimestamp {
				s.Precision, _ = strconv.Atoi(p.Tokens[i+2].Text)
			}
			return s
		}
	}
	if !dotted {
		// Allocate the node and its only part together.
		ref := &struct {
			ast.ColumnRef
			part [1]string
		}{}
		ref.Pos, ref.part[0] = pos, t.Text
		ref.Parts = ref.part[:]
		return &ref.ColumnRef
	}
	parts := append(make([]string, 0, 2), t.Text)
	at := i
	for p.Tokens[i+1].Kind == '.' {
		i += 2
		if len(parts) == 4 {
			p.TooManyDots(at)
		}
		if p.Tokens[i].Kind == token.Op {
			return &ast.Star{Pos: pos, Parts: parts}
		}
		parts = append(parts, p.Tokens[i].Text)
	}
	return &ast.ColumnRef{Pos: pos, Parts: parts}
}

// sessionValues has the keyword of each function that is called without parentheses.
var sessionValues = []token.Keyword{
	ast.CurrentDate: token.CURRENT_DATE, ast.CurrentTime: token.CURRENT_TIME, ast.CurrentTimestamp: token.CURRENT_TIMESTAMP,
	ast.LocalTime: token.LOCALTIME, ast.LocalTimestamp: token.LOCALTIMESTAMP, ast.CurrentRole: token.CURRENT_ROLE,
	ast.CurrentUser: token.CURRENT_USER, ast.SessionUser: token.SESSION_USER, ast.User: token.USER,
	ast.CurrentCatalog: token.CURRENT_CATALOG, ast.CurrentSchema: token.CURRENT_SCHEMA, ast.SystemUser: token.SYSTEM_USER,
}

func sessionValue(k token.Keyword) (ast.SessionValueKind, bool) {
	if k == token.NoKeyword {
		return 0, false
	}
	i := slices.Index(sessionValues, k)
	return ast.SessionValueKind(i), i >= 0
}

func (p *Parser) buildBinary(n *gast.BinaryOperationExpr) ast.Expr {
	if n.Op == opcode.LogicAnd || n.Op == opcode.LogicOr {
		return p.buildLogical(n)
	}
	at := p.frag.tokenBefore(n.R.OriginTextPosition())
	pos := p.TokPos(at)
	l := p.operand(n.L)
	if n.Op == opcode.NullEQ {
		return p.buildIs(n, l)
	}
	if c, args := p.carrierArgs(n.R, cQuantified); c != nil {
		q := &ast.Quantified{Pos: pos, Op: p.operatorAt(at), X: l}
		p.quantify(q, c, args)
		return q
	}
	r := p.operand(n.R)
	if p.Tokens[at].Keyword == token.OVERLAPS {
		lr, ok1 := l.(*ast.Row)
		rr, ok2 := r.(*ast.Row)
		if !ok1 || !ok2 {
			p.FailAt(at)
		}
		if len(lr.Elems) != 2 {
			p.ErrorAt(lr.Pos, sqlstate.SyntaxError, "wrong number of parameters on left side of OVERLAPS expression")
		}
		if len(rr.Elems) != 2 {
			p.ErrorAt(rr.Pos, sqlstate.SyntaxError, "wrong number of parameters on right side of OVERLAPS expression")
		}
		return &ast.FuncCall{Pos: pos, Name: SystemFunc(pos, "overlaps"), Form: ast.FormOverlaps,
			Args: []ast.Expr{lr.Elems[0], lr.Elems[1], rr.Elems[0], rr.Elems[1]}}
	}
	return &ast.Binary{Pos: pos, Op: p.operatorAt(at), L: l, R: r}
}

// buildLogical builds AND and OR. Like PostgreSQL's grammar, it flattens a AND b AND c.
func (p *Parser) buildLogical(n *gast.BinaryOperationExpr) ast.Expr {
	count := 1
	var left gast.ExprNode = n
	for {
		if paren, ok := left.(*gast.ParenthesesExpr); ok {
			left = paren.Expr
			continue
		}
		b, ok := left.(*gast.BinaryOperationExpr)
		if !ok || b.Op != n.Op {
			break
		}
		count++
		left = b.L
	}
	args := make([]ast.Expr, count)
	left = n
	for i := count - 1; i > 0; {
		if paren, ok := left.(*gast.ParenthesesExpr); ok {
			left = paren.Expr
			continue
		}
		b := left.(*gast.BinaryOperationExpr)
		args[i] = p.operand(b.R)
		left = b.L
		i--
	}
	args[0] = p.operand(left)
	pos := p.TokPos(p.frag.tokenBefore(n.R.OriginTextPosition()))
	if n.Op == opcode.LogicAnd {
		return &ast.And{Pos: pos, Args: args}
	}
	return &ast.Or{Pos: pos, Args: args}
}

// buildIs builds the IS tests. Their form in the fragment is x <=> carrier.
func (p *Parser) buildIs(n *gast.BinaryOperationExpr, x ast.Expr) ast.Expr {
	c := p.carrierOf(n.R)
	if c == nil {
		p.Fail()
	}
	pos := p.TokPos(int(c.tok))
	switch c.kind {
	case cTruth:
		return &ast.IsBool{Pos: pos, X: x, Value: ast.TruthValue(c.n), Not: c.flag}
	case cDistinct:
		not := c.flag
		return &ast.IsDistinct{Pos: pos, L: x, R: p.operand(n.R.(*gast.FuncCallExpr).Args[0]), Not: not}
	case cJSON:
		call := ast.NewJSONCall(pos, c.node.(*ast.JSONClauses), x)
		if c.flag {
			return &ast.Not{Pos: pos, X: call}
		}
		return call
	case cNormalized:
		call := &ast.FuncCall{Pos: pos, Name: SystemFunc(pos, "is_normalized"), Form: ast.FormIsNormalized, Args: []ast.Expr{x}}
		if c.text != "" {
			call.Args = append(call.Args, &ast.String{Pos: pos, Value: strings.ToUpper(c.text)})
		}
		if c.flag {
			return &ast.Not{Pos: pos, X: call}
		}
		return call
	}
	p.Fail()
	return nil
}

func (p *Parser) quantify(q *ast.Quantified, c *carrier, args []gast.ExprNode) {
	q.All = p.Tokens[c.tok].Keyword == token.ALL
	if len(args) != 1 {
		p.FailAt(int(c.tok))
	}
	switch x := p.operand(args[0]).(type) {
	case *ast.Subquery:
		q.Query = x.Query
	case *ast.Row:
		p.FailAt(int(c.tok))
	default:
		q.Array = x
	}
}

func (p *Parser) buildMatch(n *gast.PatternLikeOrIlikeExpr) ast.Expr {
	c, args := p.carrierArgs(n.Pattern, cPattern)
	if c == nil {
		p.Fail()
	}
	kind := ast.Like
	switch p.Tokens[c.tok].Keyword {
	case token.ILIKE:
		kind = ast.ILike
	case token.SIMILAR:
		kind = ast.SimilarTo
	}
	pos := p.TokPos(int(c.tok))
	x := p.operand(n.Expr)
	if q, qargs := p.carrierArgs(args[0], cQuantified); q != nil {
		if kind == ast.SimilarTo || len(args) > 1 {
			p.FailAt(int(q.tok))
		}
		op := "~~"
		if kind == ast.ILike {
			op = "~~*"
		}
		if n.Not {
			op = "!" + op
		}
		m := &ast.Quantified{Pos: pos, Op: ast.Operator{Name: op}, X: x}
		p.quantify(m, q, qargs)
		return m
	}
	m := &ast.Match{Pos: pos, Kind: kind, X: x, Pattern: p.operand(args[0]), Not: n.Not}
	if len(args) > 1 {
		m.Escape = p.operand(args[1])
	}
	return m
}

// SystemFunc returns the name of a function of pg_catalog.
func SystemFunc(pos ast.Pos, name string) ast.ObjectName {
	return ast.ObjectName{Pos: pos, Schema: "pg_catalog", Name: name}
}

// buildCarrier builds the expression for carrier i and its operands.
func (p *Parser) buildCarrier(i int, args []gast.ExprNode) ast.Expr {
	c := p.carriers[i]
	pos := p.TokPos(int(c.tok))
	switch c.kind {
	case cLeaf:
		return c.node.(ast.Expr)
	case cCast:
		return &ast.Cast{Pos: pos, X: p.operand(args[0]), Type: c.node.(*ast.TypeName)}
	case cPrefix:
		return &ast.Unary{Pos: pos, Op: p.operatorAt(int(c.tok)), X: p.operand(args[0])}
	case cArray:
		return &ast.Array{Pos: pos, Elems: p.buildExprs(args)}
	case cArrayQuery:
		sub, ok := p.operand(args[0]).(*ast.Subquery)
		if !ok {
			break
		}
		return &ast.ArrayQuery{Pos: pos, Query: sub.Query}
	case cRow:
		return &ast.Row{Pos: pos, Elems: p.buildExprs(args), Explicit: true}
	case cSubscript:
		s := &ast.Subscript{Pos: pos, X: p.operand(args[0])}
		for _, a := range args[1:] {
			s.Indexes = append(s.Indexes, p.buildIndex(a))
		}
		return s
	case cField:
		return &ast.Field{Pos: pos, X: p.operand(args[0]), Name: p.Tokens[c.tok].Text}
	case cFieldStar:
		return &ast.FieldStar{Pos: pos, X: p.operand(args[0])}
	case cCollate:
		return &ast.Collate{Pos: pos, X: p.operand(args[0]), Collation: c.node.(ast.ObjectName)}
	case cAtZone:
		if len(args) == 1 {
			return &ast.FuncCall{Pos: pos, Name: SystemFunc(pos, "timezone"), Form: ast.FormAtTimeZone, Args: []ast.Expr{p.operand(args[0])}}
		}
		return &ast.FuncCall{Pos: pos, Name: SystemFunc(pos, "timezone"), Form: ast.FormAtTimeZone,
			Args: []ast.Expr{p.operand(args[1]), p.operand(args[0])}}
	case cNamedArg:
		return &ast.NamedArg{Pos: pos, Name: c.text, Value: p.operand(args[0])}
	case cSpecial:
		return p.buildSpecial(pos, c.node.(*special), args)
	case cJSON:
		call := c.node.(*ast.FuncCall)
		for _, item := range args {
			call.OrderBy = append(call.OrderBy, p.buildSort(item, false))
		}
		return call
	case cGroup:
		return &ast.GroupingSet{Pos: pos, Kind: ast.GroupingKind(c.n), Items: p.buildExprs(args)}
	}
	p.FailAt(int(c.tok))
	return nil
}

func (p *Parser) buildIndex(n gast.ExprNode) ast.Index {
	c, args := p.carrierArgs(n, cSlice)
	if c == nil {
		return ast.Index{Upper: p.operand(n)}
	}
	ix := ast.Index{Slice: true}
	given := c.n
	if given&1 != 0 {
		ix.Lower = p.operand(args[0])
		args = args[1:]
	}
	if given&2 != 0 {
		ix.Upper = p.operand(args[0])
	}
	return ix
}

func (p *Parser) buildSpecial(pos ast.Pos, s *special, args []gast.ExprNode) ast.Expr {
	call := &ast.FuncCall{Pos: pos, Name: SystemFunc(pos, s.name), Form: s.form}
	built := p.buildExprs(args)
	switch {
	case s.order == nil:
		call.Args = built
	case s.form == ast.FormTrim:
		call.Args = append(built[1:], built[0])
	default:
		for _, i := range s.order {
			if i < 0 {
				call.Args = append(call.Args, s.extra)
			} else {
				call.Args = append(call.Args, built[i])
			}
		}
	}
	return call
}

// buildCall builds a function call. at is the first token of the function's name.
func (p *Parser) buildCall(at int, args []gast.ExprNode) ast.Expr {
	t := &p.Tokens[at]
	pos := ast.Pos(t.Pos)
	open := at + 1
	for p.Tokens[open].Kind == '.' {
		open += 2
	}
	if open == at+1 {
		switch t.Keyword {
		case token.COALESCE:
			return &ast.Coalesce{Pos: pos, Args: p.plainArgs(at, args, 1, -1)}
		case token.GREATEST, token.LEAST:
			return &ast.MinMax{Pos: pos, Least: t.Keyword == token.LEAST, Args: p.plainArgs(at, args, 1, -1)}
		case token.NULLIF:
			a := p.plainArgs(at, args, 2, 2)
			return &ast.NullIf{Pos: pos, L: a[0], R: a[1]}
		case token.GROUPING:
			return &ast.Grouping{Pos: pos, Args: p.plainArgs(at, args, 1, -1)}
		}
	}
	call := &ast.FuncCall{Pos: pos, Name: p.nameFrom(at)}
	first := &p.Tokens[open+1]
	call.Star = first.Kind == token.Op && first.Text == "*"
	call.Distinct = first.Keyword == token.DISTINCT
	n := len(args)
	for n > 0 {
		c := p.carrierOf(args[n-1])
		if c == nil || c.kind != cAggOrder && c.kind != cFilter {
			break
		}
		within := c.flag
		inner := args[n-1].(*gast.FuncCallExpr).Args
		if c.kind == cFilter {
			call.Filter = p.operand(inner[0])
		} else {
			if call.OrderBy != nil {
				p.ErrorAt(pos, sqlstate.SyntaxError, "cannot use multiple ORDER BY clauses with WITHIN GROUP")
			}
			call.WithinGroup = call.WithinGroup || within
			for _, item := range inner {
				call.OrderBy = append(call.OrderBy, p.buildSort(item, false))
			}
		}
		n--
	}
	if n > 0 {
		call.Args = make([]ast.Expr, n)
	}
	for i, a := range args[:n] {
		if c, inner := p.carrierArgs(a, cVariadic); c != nil {
			call.Variadic = true
			a = inner[0]
		}
		call.Args[i] = p.operand(a)
	}
	if call.WithinGroup {
		switch {
		case call.Distinct:
			p.ErrorAt(pos, sqlstate.SyntaxError, "cannot use DISTINCT with WITHIN GROUP")
		case call.Variadic:
			p.ErrorAt(pos, sqlstate.SyntaxError, "cannot use VARIADIC with WITHIN GROUP")
		}
	}
	return call
}

// nameFrom returns the function name that begins at the given token.
func (p *Parser) nameFrom(at int) ast.ObjectName {
	name := ast.ObjectName{Pos: p.TokPos(at), Name: p.Tokens[at].Text}
	for n, i := 1, at+1; p.Tokens[i].Kind == '.'; n, i = n+1, i+2 {
		if n == 3 {
			p.TooManyDots(at)
		}
		name.Catalog, name.Schema, name.Name = name.Schema, name.Name, p.Tokens[i+1].Text
	}
	return name
}

// plainArgs builds the arguments of a call that accepts only expressions. It fails if there are fewer than low or more than high.
// A negative high means any number.
func (p *Parser) plainArgs(at int, args []gast.ExprNode, low, high int) []ast.Expr {
	open := at + 1
	if first := &p.Tokens[open+1]; first.Keyword == token.DISTINCT || first.Keyword == token.ALL || first.Kind == token.Op && first.Text == "*" {
		p.FailAt(open + 1)
	}
	for _, a := range args {
		if c := p.carrierOf(a); c != nil {
			switch c.kind {
			case cAggOrder, cFilter, cVariadic, cNamedArg:
				p.FailAt(int(c.tok))
			}
		}
	}
	if len(args) < low || high >= 0 && len(args) > high {
		p.FailAt(int(p.Tokens[open].Match))
	}
	return p.buildExprs(args)
}
