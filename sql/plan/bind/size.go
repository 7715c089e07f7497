package bind

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// BETWEEN, IN, comparisons of rows and some other constructs contain an operand more than once. The bound expression shares the
// operand, but each later step visits it once for each use. So nested constructs would take exponential time and memory.
const (
	// A statement may have maxNodes nodes, and nodesPerWritten more for each expression in its text.
	maxNodes        = 250_000
	nodesPerWritten = 10
	// smallExpr is the size below which an expression is not worth measuring or remembering.
	smallExpr = 12
	// constBytesPerNode makes a large constant count as many nodes. One of 1 GB still fits.
	constBytesPerNode = 8 << 10
)

// sizeLimit limits the number of nodes in the expressions of a statement. A shared operand counts once for each use.
type sizeLimit struct {
	// written counts the expressions that have been entered, and depth those that have not been left yet.
	written, depth int
	// defaults counts the defaults of parameters that are being bound, and implied the written expressions that were in such defaults.
	// These do not raise the limit, because nested defaults grow exponentially.
	defaults, implied int
	// done is the size of the finished outermost expressions.
	done  int
	sizes map[expr.Expr]int
}

// enter begins an expression. Its result is the argument for leave.
func (l *sizeLimit) enter() (start int) {
	l.written++
	l.depth++
	if l.defaults > 0 {
		l.implied++
	}
	return l.written
}

// leave ends an expression, and reports whether the statement is still within the limit. x is nil after an error.
func (l *sizeLimit) leave(start int, x expr.Expr) bool {
	l.depth--
	limit := maxNodes + nodesPerWritten*(l.written-l.implied)
	if x == nil || l.written-start < smallExpr {
		return x == nil || l.implied <= limit
	}
	total := l.done + l.of(x)
	if l.depth == 0 {
		l.done = total
	}
	return max(total, l.implied) <= limit
}

// of returns the number of nodes in e and in its subqueries.
func (l *sizeLimit) of(e expr.Expr) int {
	if n, ok := l.sizes[e]; ok {
		return n
	}
	n := 1
	if c, ok := e.(*expr.Const); ok {
		n += int(c.Value.Size() / constBytesPerNode)
	}
	for _, c := range e.Children() {
		n += l.of(c)
	}
	if q, ok := e.(*expr.Subquery); ok {
		n += l.ofPlan(q.Plan.(*plan.Subplan).Root)
		if q.Test != nil {
			n += l.of(q.Test)
		}
	}
	if n >= smallExpr {
		if l.sizes == nil {
			l.sizes = make(map[expr.Expr]int)
		}
		l.sizes[e] = n
	}
	return n
}

func (l *sizeLimit) ofPlan(node plan.Node) int {
	n := 1
	plan.EachExpr(node, func(e expr.Expr) { n += l.of(e) })
	for _, in := range node.Inputs() {
		n += l.ofPlan(in)
	}
	return n
}

func errTooLarge(pos ast.Pos) error {
	return errorf(sqlstate.StatementTooComplex, pos, "the expressions of the statement are too large").
		WithDetail("BETWEEN, IN and comparisons of rows repeat their operands. Each repetition counts.")
}
