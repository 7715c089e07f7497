package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) explain() ast.Statement {
	s := &ast.Explain{Pos: p.pos()}
	p.expect(kwExplain)
	if p.isPunct('(') && !p.isQuery(p.i) {
		s.Options = p.utilityOptions()
	} else {
		analyze := kwAnalyze
		if p.is(kwAnalyse) {
			analyze = kwAnalyse
		}
		s.Options = p.keywordOptions(analyze, kwVerbose)
	}
	at := p.i
	s.Statement = p.statement()
	if q, ok := s.Statement.(*ast.Select); ok && q.Into != nil {
		s.Statement = q.TableAs()
	}
	switch s.Statement.(type) {
	case *ast.Select, *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge, *ast.DeclareCursor, *ast.CreateTableAs,
		*ast.RefreshMaterializedView, *ast.Execute:
	default:
		p.failAt(at)
	}
	return s
}

// keywordOptions parses options without parentheses. Each of the keywords may occur once, in the given order.
func (p *parser) keywordOptions(ks ...keyword) (opts []ast.Option) {
	for _, k := range ks {
		if pos := p.pos(); p.accept(k) {
			if k == kwAnalyse {
				k = kwAnalyze
			}
			opts = append(opts, ast.Option{Pos: pos, Name: keywords[k].word})
		}
	}
	return opts
}

func (p *parser) vacuum() ast.Statement {
	s := &ast.Vacuum{Pos: p.pos()}
	s.AnalyzeOnly = !p.accept(kwVacuum)
	if s.AnalyzeOnly {
		p.i++
	}
	switch {
	case p.isPunct('('):
		s.Options = p.utilityOptions()
	case s.AnalyzeOnly:
		s.Options = p.keywordOptions(kwVerbose)
	default:
		s.Options = p.keywordOptions(kwFull, kwFreeze, kwVerbose, kwAnalyze, kwAnalyse)
	}
	if p.atEnd() {
		return s
	}
	for more := true; more; more = p.acceptPunct(',') {
		t := ast.VacuumTable{Pos: p.pos(), Only: p.accept(kwOnly), Name: p.objectName()}
		t.Columns = p.optionalNameList()
		s.Tables = append(s.Tables, t)
	}
	return s
}

func (p *parser) reindex() ast.Statement {
	s := &ast.Reindex{Pos: p.pos()}
	p.expect(kwReindex)
	if p.isPunct('(') {
		s.Options = p.utilityOptions()
	}
	s.Kind = upper(p.oneOf(kwIndex, kwTable, kwSchema, kwSystem, kwDatabase))
	s.Concurrently = p.accept(kwConcurrently)
	if !p.atEnd() || s.Kind != "DATABASE" && s.Kind != "SYSTEM" {
		s.Name = p.objectName()
	}
	return s
}

func (p *parser) cluster() ast.Statement {
	s := &ast.Cluster{Pos: p.pos()}
	p.expect(kwCluster)
	if p.isPunct('(') {
		s.Options = p.utilityOptions()
	} else {
		s.Options = p.keywordOptions(kwVerbose)
	}
	if p.atEnd() {
		return s
	}
	s.Table = p.objectName()
	if p.accept(kwUsing) {
		s.Index = p.colID().Text
	} else if p.accept(kwOn) { // CLUSTER index ON table
		s.Index = s.Table.Name
		s.Table = p.objectName()
	}
	return s
}

func (p *parser) truncate() ast.Statement {
	s := &ast.Truncate{Pos: p.pos()}
	p.expect(kwTruncate)
	p.accept(kwTable)
	s.Tables = commaList(p, p.relation)
	if p.accept2(kwRestart, kwIdentity) {
		s.RestartIdentity = true
	} else {
		p.accept2(kwContinue, kwIdentity)
	}
	s.Cascade = p.dropBehavior()
	return s
}

// dropBehavior parses CASCADE or RESTRICT.
func (p *parser) dropBehavior() bool {
	if p.accept(kwCascade) {
		return true
	}
	p.accept(kwRestrict)
	return false
}

func (p *parser) refresh() ast.Statement {
	s := &ast.RefreshMaterializedView{Pos: p.pos()}
	p.expect(kwRefresh, kwMaterialized, kwView)
	s.Concurrently = p.accept(kwConcurrently)
	s.Name = p.objectName()
	s.NoData = p.noData()
	return s
}

// noData parses [WITH [NO] DATA].
func (p *parser) noData() bool {
	if !p.is(kwWith) {
		return false
	}
	switch {
	case p.peekAt(1).kw == kwData:
		p.i += 2
	case p.peekAt(1).kw == kwNo && p.peekAt(2).kw == kwData:
		p.i += 3
		return true
	}
	return false
}

func (p *parser) do() ast.Statement {
	s := &ast.Do{Pos: p.pos(), Language: "plpgsql"}
	p.expect(kwDo)
	code := false
	for !p.atEnd() {
		if p.accept(kwLanguage) {
			s.Language = p.wordOrString()
			continue
		}
		pos := p.pos()
		s.Code, s.CodePos = p.codeConst()
		if code {
			p.errorAt(pos, sqlstate.SyntaxError, "conflicting or redundant options")
		}
		code = true
	}
	if !code {
		p.fail()
	}
	return s
}
