// Package ast defines the syntax tree for PostgreSQL's SQL.
//
// Package parser creates the trees. The binder in sql/plan/bind, sql/schemachange and sessions read them. The structure follows
// PostgreSQL's grammar. PostgreSQL's parser turns some syntax into ordinary function calls, such as EXTRACT, TRIM, AT TIME ZONE
// and OVERLAPS. Here these are also a *FuncCall, whose Form records the original syntax.
//
// # Nodes
//
//	Statement      an SQL command; *Select is both a statement and a query
//	QueryBody      a query without ORDER BY and LIMIT: *SelectCore, *SetOp, *Values,
//	               or *Select for a parenthesized query with its own clauses
//	TableExpr      an item of FROM
//	Expr           a scalar expression
//	TypeName       the name of a type, which has not been resolved
//
// Names have their final form: unquoted identifiers are in lower case, and quoted identifiers have no quotes. Numbers are kept as
// text, so that they stay exact until the binder has chosen a type. The tree has no parentheses.
// Chains of AND and OR are flat.
//
// Every node embeds Pos, the byte offset of its first character in the parsed text. For an operator expression, it is the offset
// of the operator. A node that was not created by the parser has NoPos.
//
// A tree is immutable once the parser has returned it, because sessions share it through cached plans. Nodes contain no types,
// resolved objects or values. These belong to the trees of the binder.
//
// This package does not print statements. Logs show their source text, and sql/plan/deparse prints the trees of the catalog.
package ast
