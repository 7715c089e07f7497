package ast

// Pos is a byte offset in the source text. A struct that embeds Pos is a Node.
type Pos int32

// NoPos is the position of a node that does not come from a source text.
const NoPos Pos = -1

// Position returns p.
func (p Pos) Position() Pos { return p }

// Offset returns the byte offset as an int, for sqlstate.Error.At.
func (p Pos) Offset() int { return int(p) }

// Node is a node of the syntax tree.
type Node interface {
	Position() Pos
}

// Statement is one SQL command.
type Statement interface {
	Node
	// Tag returns PostgreSQL's command tag without row counts, such as "SELECT", "CREATE TABLE" or "INSERT". Package pgwire adds
	// the counts.
	Tag() string
}

// Expr is a scalar expression.
type Expr interface {
	Node
	exprNode()
}

// Is reports whether an expression has the type T.
func Is[T Expr](e Expr) bool {
	_, ok := e.(T)
	return ok
}

// TableExpr is an item of a FROM list.
type TableExpr interface {
	Node
	tableExprNode()
}

// QueryBody is a query without its ORDER BY, LIMIT and locking clauses.
type QueryBody interface {
	Node
	queryBodyNode()
}

// Name is an identifier and its position.
type Name struct {
	Pos
	Text string `d:"1"`
}

// ObjectName is the name of a relation, function, type or other catalog object. Catalog and Schema are empty if the name is not
// qualified.
type ObjectName struct {
	Pos
	Catalog string `d:"1"`
	Schema  string `d:"2"`
	Name    string `d:"3"`
}

// IsZero reports whether the name is empty.
func (n ObjectName) IsZero() bool { return n.Name == "" }

// Option is an option in parentheses, such as WITH (fillfactor = 70), COPY (FORMAT csv) and EXPLAIN (ANALYZE), or a keyword
// option of a command.
type Option struct {
	Pos
	Namespace string `d:"1"` // prefix of a storage parameter, such as toast in toast.autovacuum_enabled
	Name      string `d:"2"` // in lower case
	// Value is nil if the option has no value. Otherwise it is a *String, a *Number, a *Star or a *Row of them. A word such as
	// csv or off is a *String.
	Value Expr `d:"3"`
}
