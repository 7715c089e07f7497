package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// Statement parses one statement. The grammar parses queries and DML. Recursive descent parses the other statements.
func (p *parser) Statement() ast.Statement {
	depth := p.Depth
	p.Deeper()
	s := p.anyStatement()
	p.Depth = depth
	return s
}

func (p *parser) anyStatement() ast.Statement {
	pos := p.Pos()
	t := p.Peek()
	if t.Kind == '(' {
		return p.g.Query()
	}
	if s := p.backupStatement(); s != nil {
		return s
	}
	switch t.Keyword {
	case token.SELECT, token.VALUES, token.TABLE:
		return p.g.Query()
	case token.WITH:
		if !p.g.IsDML(p.Index) {
			return p.g.Query()
		}
		return p.dml(pos, p.g.With())
	case token.INSERT, token.UPDATE, token.DELETE, token.MERGE:
		return p.dml(pos, nil)
	case token.BEGIN, token.START, token.COMMIT, token.END, token.ROLLBACK, token.ABORT, token.SAVEPOINT, token.RELEASE:
		return p.transaction()
	case token.SET:
		return p.set()
	case token.RESET:
		return p.reset()
	case token.SHOW:
		return p.show()
	case token.DISCARD:
		return p.discard()
	case token.PREPARE:
		return p.prepare()
	case token.EXECUTE:
		return p.execute()
	case token.DEALLOCATE:
		return p.deallocate()
	case token.DECLARE:
		return p.declareCursor()
	case token.FETCH, token.MOVE:
		return p.fetch()
	case token.CLOSE:
		return p.closeCursor()
	case token.LISTEN, token.UNLISTEN, token.NOTIFY:
		return p.notification()
	case token.COPY:
		return p.copyStatement()
	case token.EXPLAIN:
		return p.explain()
	case token.VACUUM, token.ANALYZE, token.ANALYSE:
		return p.vacuum()
	case token.CHECKPOINT:
		p.Index++
		return &ast.Checkpoint{Pos: pos}
	case token.REINDEX:
		return p.reindex()
	case token.CLUSTER:
		return p.cluster()
	case token.LOCK:
		return p.lock()
	case token.LOAD:
		p.Index++
		return &ast.Load{Pos: pos, File: p.g.StringConst()}
	case token.CREATE:
		return p.create()
	case token.ALTER:
		return p.alter()
	case token.DROP:
		return p.drop()
	case token.TRUNCATE:
		return p.truncate()
	case token.COMMENT:
		return p.comment()
	case token.GRANT, token.REVOKE:
		return p.grantOrRevoke()
	case token.REASSIGN:
		return p.reassign()
	case token.REFRESH:
		return p.refresh()
	case token.DO:
		return p.do()
	case token.CALL:
		p.Index++
		call, ok := p.g.FuncExpr().(*ast.FuncCall)
		if !ok {
			p.Fail()
		}
		return &ast.Call{Pos: pos, Func: call}
	case token.SECURITY:
		p.Unsupported(pos, "SECURITY LABEL")
	case token.IMPORT:
		p.Unsupported(pos, "IMPORT FOREIGN SCHEMA")
	}
	if s := p.restoration(); s != nil {
		return s
	}
	if s := p.controlJob(); s != nil {
		return s
	}
	p.Fail()
	return nil
}

func (p *parser) dml(pos ast.Pos, with *ast.With) ast.Statement {
	switch p.Peek().Keyword {
	case token.INSERT:
		return p.g.InsertStmt(pos, with)
	case token.UPDATE:
		return p.g.Update(pos, with)
	case token.DELETE:
		return p.g.DeleteStmt(pos, with)
	case token.MERGE:
		return p.g.Merge(pos, with)
	}
	p.Fail()
	return nil
}
