package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

func (p *parser) transaction() ast.Statement {
	pos := p.pos()
	switch t := p.peek(); t.kw {
	case kwBegin:
		p.i++
		p.transactionWord()
		return &ast.Begin{Pos: pos, Modes: p.transactionModes(true)}
	case kwStart:
		p.i++
		p.expect(kwTransaction)
		return &ast.Begin{Pos: pos, Start: true, Modes: p.transactionModes(true)}
	case kwCommit, kwEnd:
		p.i++
		if t.kw == kwCommit && p.accept(kwPrepared) {
			return &ast.CommitPrepared{Pos: pos, ID: p.stringConst()}
		}
		p.transactionWord()
		return &ast.Commit{Pos: pos, Chain: p.chain()}
	case kwRollback, kwAbort:
		p.i++
		if t.kw == kwRollback && p.accept(kwPrepared) {
			return &ast.RollbackPrepared{Pos: pos, ID: p.stringConst()}
		}
		p.transactionWord()
		if t.kw == kwRollback && p.accept(kwTo) {
			p.savepointWord()
			return &ast.RollbackTo{Pos: pos, Name: p.colID().Text}
		}
		return &ast.Rollback{Pos: pos, Chain: p.chain()}
	case kwSavepoint:
		p.i++
		return &ast.Savepoint{Pos: pos, Name: p.colID().Text}
	}
	p.expect(kwRelease)
	p.savepointWord()
	return &ast.ReleaseSavepoint{Pos: pos, Name: p.colID().Text}
}

func (p *parser) transactionWord() {
	if !p.accept(kwWork) {
		p.accept(kwTransaction)
	}
}

// savepointWord consumes SAVEPOINT, unless it is the name of the savepoint.
func (p *parser) savepointWord() {
	if !p.peekAt(1).ends() {
		p.accept(kwSavepoint)
	}
}

func (p *parser) chain() bool {
	if !p.accept(kwAnd) {
		return false
	}
	no := p.accept(kwNo)
	p.expect(kwChain)
	return !no
}

// transactionModes parses modes that are separated by commas or white space.
func (p *parser) transactionModes(optional bool) ast.TransactionModes {
	var m ast.TransactionModes
	for n := 0; ; n++ {
		comma := n > 0 && p.acceptPunct(',')
		switch {
		case p.accept(kwIsolation):
			p.expect(kwLevel)
			switch {
			case p.accept(kwRead):
				m.Isolation = ast.ReadCommitted
				if p.accept(kwUncommitted) {
					m.Isolation = ast.ReadUncommitted
				} else {
					p.expect(kwCommitted)
				}
			case p.accept(kwRepeatable):
				p.expect(kwRead)
				m.Isolation = ast.RepeatableRead
			default:
				p.expect(kwSerializable)
				m.Isolation = ast.Serializable
			}
		case p.accept(kwRead):
			m.ReadOnly = new(p.either(kwOnly, kwWrite))
		case p.accept(kwDeferrable):
			m.Deferrable = new(true)
		case p.accept(kwNot):
			p.expect(kwDeferrable)
			m.Deferrable = new(false)
		case p.isAsOf():
			m.AsOf = p.asOf()
		default:
			if comma || n == 0 && !optional {
				p.fail()
			}
			return m
		}
	}
}

func (p *parser) lock() ast.Statement {
	s := &ast.Lock{Pos: p.pos(), Mode: "ACCESS EXCLUSIVE"}
	p.expect(kwLock)
	p.accept(kwTable)
	s.Tables = commaList(p, p.relation)
	if p.accept(kwIn) {
		switch {
		case p.accept2(kwAccess, kwShare):
			s.Mode = "ACCESS SHARE"
		case p.accept2(kwRow, kwShare):
			s.Mode = "ROW SHARE"
		case p.accept2(kwRow, kwExclusive):
			s.Mode = "ROW EXCLUSIVE"
		case p.accept2(kwShare, kwUpdate):
			p.expect(kwExclusive)
			s.Mode = "SHARE UPDATE EXCLUSIVE"
		case p.accept2(kwShare, kwRow):
			p.expect(kwExclusive)
			s.Mode = "SHARE ROW EXCLUSIVE"
		case p.accept(kwShare):
			s.Mode = "SHARE"
		case p.accept(kwExclusive):
			s.Mode = "EXCLUSIVE"
		default:
			p.expect(kwAccess, kwExclusive)
		}
		p.expect(kwMode)
	}
	s.NoWait = p.accept(kwNowait)
	return s
}
