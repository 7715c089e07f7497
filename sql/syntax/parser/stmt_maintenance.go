package parser

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) explain() ast.Statement {
	s := &ast.Explain{Pos: p.Pos()}
	p.Expect(token.EXPLAIN)
	if p.IsPunct('(') && !p.g.IsQuery(p.Index) {
		s.Options = p.utilityOptions()
	} else {
		analyze := token.ANALYZE
		if p.Is(token.ANALYSE) {
			analyze = token.ANALYSE
		}
		s.Options = p.keywordOptions(analyze, token.VERBOSE)
	}
	at := p.Index
	s.Statement = p.Statement()
	if q, ok := s.Statement.(*ast.Select); ok && q.Into != nil {
		s.Statement = q.TableAs()
	}
	switch s.Statement.(type) {
	case *ast.Select, *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge, *ast.DeclareCursor, *ast.CreateTableAs,
		*ast.RefreshMaterializedView, *ast.Execute:
	default:
		p.FailAt(at)
	}
	return s
}

// keywordOptions parses options without parentheses. Each of the keywords may occur once, in the given order.
func (p *parser) keywordOptions(ks ...token.Keyword) (opts []ast.Option) {
	for _, k := range ks {
		if pos := p.Pos(); p.Accept(k) {
			if k == token.ANALYSE {
				k = token.ANALYZE
			}
			opts = append(opts, ast.Option{Pos: pos, Name: token.Keywords[k].Word})
		}
	}
	return opts
}

func (p *parser) vacuum() ast.Statement {
	s := &ast.Vacuum{Pos: p.Pos()}
	s.AnalyzeOnly = !p.Accept(token.VACUUM)
	if s.AnalyzeOnly {
		p.Index++
	}
	switch {
	case p.IsPunct('('):
		s.Options = p.utilityOptions()
	case s.AnalyzeOnly:
		s.Options = p.keywordOptions(token.VERBOSE)
	default:
		s.Options = p.keywordOptions(token.FULL, token.FREEZE, token.VERBOSE, token.ANALYZE, token.ANALYSE)
	}
	if p.AtEnd() {
		return s
	}
	for more := true; more; more = p.AcceptPunct(',') {
		t := ast.VacuumTable{Pos: p.Pos(), Only: p.Accept(token.ONLY), Name: p.g.ObjectName()}
		t.Columns = p.g.OptionalNameList()
		s.Tables = append(s.Tables, t)
	}
	return s
}

func (p *parser) reindex() ast.Statement {
	s := &ast.Reindex{Pos: p.Pos()}
	p.Expect(token.REINDEX)
	if p.IsPunct('(') {
		s.Options = p.utilityOptions()
	}
	s.Kind = strings.ToUpper(p.OneOf(token.INDEX, token.TABLE, token.SCHEMA, token.SYSTEM, token.DATABASE))
	s.Concurrently = p.Accept(token.CONCURRENTLY)
	if !p.AtEnd() || s.Kind != "DATABASE" && s.Kind != "SYSTEM" {
		s.Name = p.g.ObjectName()
	}
	return s
}

func (p *parser) cluster() ast.Statement {
	s := &ast.Cluster{Pos: p.Pos()}
	p.Expect(token.CLUSTER)
	if p.IsPunct('(') {
		s.Options = p.utilityOptions()
	} else {
		s.Options = p.keywordOptions(token.VERBOSE)
	}
	if p.AtEnd() {
		return s
	}
	s.Table = p.g.ObjectName()
	if p.Accept(token.USING) {
		s.Index = p.g.ColID().Text
	} else if p.Accept(token.ON) { // CLUSTER index ON table
		s.Index = s.Table.Name
		s.Table = p.g.ObjectName()
	}
	return s
}

func (p *parser) truncate() ast.Statement {
	s := &ast.Truncate{Pos: p.Pos()}
	p.Expect(token.TRUNCATE)
	p.Accept(token.TABLE)
	s.Tables = token.CommaList(p.Cursor, p.g.Relation)
	if p.Accept2(token.RESTART, token.IDENTITY) {
		s.RestartIdentity = true
	} else {
		p.Accept2(token.CONTINUE, token.IDENTITY)
	}
	s.Cascade = p.dropBehavior()
	return s
}

// dropBehavior parses CASCADE or RESTRICT.
func (p *parser) dropBehavior() bool {
	if p.Accept(token.CASCADE) {
		return true
	}
	p.Accept(token.RESTRICT)
	return false
}

func (p *parser) refresh() ast.Statement {
	s := &ast.RefreshMaterializedView{Pos: p.Pos()}
	p.Expect(token.REFRESH, token.MATERIALIZED, token.VIEW)
	s.Concurrently = p.Accept(token.CONCURRENTLY)
	s.Name = p.g.ObjectName()
	s.NoData = p.noData()
	return s
}

// noData parses [WITH [NO] DATA].
func (p *parser) noData() bool {
	if !p.Is(token.WITH) {
		return false
	}
	switch {
	case p.PeekAt(1).Keyword == token.DATA:
		p.Index += 2
	case p.PeekAt(1).Keyword == token.NO && p.PeekAt(2).Keyword == token.DATA:
		p.Index += 3
		return true
	}
	return false
}

func (p *parser) do() ast.Statement {
	s := &ast.Do{Pos: p.Pos(), Language: "plpgsql"}
	p.Expect(token.DO)
	code := false
	for !p.AtEnd() {
		if p.Accept(token.LANGUAGE) {
			s.Language = p.g.WordOrString()
			continue
		}
		pos := p.Pos()
		s.Code, s.CodePos = p.codeConst()
		if code {
			p.ErrorAt(pos, sqlstate.SyntaxError, "conflicting or redundant options")
		}
		code = true
	}
	if !code {
		p.Fail()
	}
	return s
}
