package grammar

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// logicalMax is the maximum number of ANDs and ORs in a statement. Chains of them are flat in our tree, but not in the
// grammar's tree.
const logicalMax = 100_000

// Parser parses the parts of statements that need the grammar. Each method begins at the Cursor, and leaves it after its part.
type Parser struct {
	*token.Cursor
	outer   Outer
	grammar grammar

	logicals     int
	carriers     []carrier
	usedCarriers int       // maximum length of carriers for any statement of this text
	frag         *fragment // the fragment that is being written or built
	spare        []*fragment
}

// Outer parses what a query can contain although it belongs to other statements.
type Outer interface {
	// Statement parses the statement of a WITH query that writes.
	Statement() ast.Statement
	// IndexElem parses a column or an expression of ON CONFLICT.
	IndexElem() *ast.IndexElem
}

// New returns a Parser. This takes longer than parsing a statement, so callers keep it.
func New(c *token.Cursor, outer Outer) *Parser {
	return &Parser{Cursor: c, outer: outer, grammar: newGrammar()}
}

// NextStatement moves to the next statement of the text, and returns its position.
func (p *Parser) NextStatement() int {
	p.usedCarriers = max(p.usedCarriers, len(p.carriers))
	p.logicals, p.carriers, p.frag = 0, p.carriers[:0], nil
	return p.ScanStatement()
}

// Release forgets the text.
func (p *Parser) Release() {
	if cap(p.Tokens) > token.KeptMax || cap(p.carriers) > token.KeptMax {
		p.carriers, p.spare = nil, nil
	}
	clear(p.carriers[:min(max(p.usedCarriers, len(p.carriers)), cap(p.carriers))]) // they refer to the text
	p.usedCarriers, p.frag = 0, nil
	p.Cursor.Release()
}
