package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) transaction() ast.Statement {
	pos := p.Pos()
	switch t := p.Peek(); t.Keyword {
	case token.BEGIN:
		p.Index++
		p.transactionWord()
		return &ast.Begin{Pos: pos, Modes: p.transactionModes(true)}
	case token.START:
		p.Index++
		p.Expect(token.TRANSACTION)
		return &ast.Begin{Pos: pos, Start: true, Modes: p.transactionModes(true)}
	case token.COMMIT, token.END:
		p.Index++
		if t.Keyword == token.COMMIT && p.Accept(token.PREPARED) {
			return &ast.CommitPrepared{Pos: pos, ID: p.g.StringConst()}
		}
		p.transactionWord()
		return &ast.Commit{Pos: pos, Chain: p.chain()}
	case token.ROLLBACK, token.ABORT:
		p.Index++
		if t.Keyword == token.ROLLBACK && p.Accept(token.PREPARED) {
			return &ast.RollbackPrepared{Pos: pos, ID: p.g.StringConst()}
		}
		p.transactionWord()
		if t.Keyword == token.ROLLBACK && p.Accept(token.TO) {
			p.savepointWord()
			return &ast.RollbackTo{Pos: pos, Name: p.g.ColID().Text}
		}
		return &ast.Rollback{Pos: pos, Chain: p.chain()}
	case token.SAVEPOINT:
		p.Index++
		return &ast.Savepoint{Pos: pos, Name: p.g.ColID().Text}
	}
	p.Expect(token.RELEASE)
	p.savepointWord()
	return &ast.ReleaseSavepoint{Pos: pos, Name: p.g.ColID().Text}
}

func (p *parser) transactionWord() {
	if !p.Accept(token.WORK) {
		p.Accept(token.TRANSACTION)
	}
}

// savepointWord consumes SAVEPOINT, unless it is the name of the savepoint.
func (p *parser) savepointWord() {
	if !p.PeekAt(1).Ends() {
		p.Accept(token.SAVEPOINT)
	}
}

func (p *parser) chain() bool {
	if !p.Accept(token.AND) {
		return false
	}
	no := p.Accept(token.NO)
	p.Expect(token.CHAIN)
	return !no
}

// transactionModes parses modes that are separated by commas or white space.
func (p *parser) transactionModes(optional bool) ast.TransactionModes {
	var m ast.TransactionModes
	for n := 0; ; n++ {
		comma := n > 0 && p.AcceptPunct(',')
		switch {
		case p.Accept(token.ISOLATION):
			p.Expect(token.LEVEL)
			switch {
			case p.Accept(token.READ):
				m.Isolation = ast.ReadCommitted
				if p.Accept(token.UNCOMMITTED) {
					m.Isolation = ast.ReadUncommitted
				} else {
					p.Expect(token.COMMITTED)
				}
			case p.Accept(token.REPEATABLE):
				p.Expect(token.READ)
				m.Isolation = ast.RepeatableRead
			default:
				p.Expect(token.SERIALIZABLE)
				m.Isolation = ast.Serializable
			}
		case p.Accept(token.READ):
			m.ReadOnly = new(p.Either(token.ONLY, token.WRITE))
		case p.Accept(token.DEFERRABLE):
			m.Deferrable = new(true)
		case p.Accept(token.NOT):
			p.Expect(token.DEFERRABLE)
			m.Deferrable = new(false)
		case p.g.IsAsOf():
			m.AsOf = p.g.AsOf()
		default:
			if comma || n == 0 && !optional {
				p.Fail()
			}
			return m
		}
	}
}

func (p *parser) lock() ast.Statement {
	s := &ast.Lock{Pos: p.Pos(), Mode: "ACCESS EXCLUSIVE"}
	p.Expect(token.LOCK)
	p.Accept(token.TABLE)
	s.Tables = token.CommaList(p.Cursor, p.g.Relation)
	if p.Accept(token.IN) {
		switch {
		case p.Accept2(token.ACCESS, token.SHARE):
			s.Mode = "ACCESS SHARE"
		case p.Accept2(token.ROW, token.SHARE):
			s.Mode = "ROW SHARE"
		case p.Accept2(token.ROW, token.EXCLUSIVE):
			s.Mode = "ROW EXCLUSIVE"
		case p.Accept2(token.SHARE, token.UPDATE):
			p.Expect(token.EXCLUSIVE)
			s.Mode = "SHARE UPDATE EXCLUSIVE"
		case p.Accept2(token.SHARE, token.ROW):
			p.Expect(token.EXCLUSIVE)
			s.Mode = "SHARE ROW EXCLUSIVE"
		case p.Accept(token.SHARE):
			s.Mode = "SHARE"
		case p.Accept(token.EXCLUSIVE):
			s.Mode = "EXCLUSIVE"
		default:
			p.Expect(token.ACCESS, token.EXCLUSIVE)
		}
		p.Expect(token.MODE)
	}
	s.NoWait = p.Accept(token.NOWAIT)
	return s
}
