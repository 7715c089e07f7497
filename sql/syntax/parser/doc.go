// Package parser parses PostgreSQL's SQL. The result is a tree of package ast.
//
// Three packages share the work, and one token.Cursor:
//
//	token    PostgreSQL's lexical rules, and all that needs only tokens
//	grammar  queries, DML, expressions, types and names, with the grammar of the TiDB parser
//	parser   the entry points, and all other statements by recursive descent (statement.go, stmt_*.go)
//
// # Invariants
//
//   - TiDB's tree does not leave package grammar.
//   - Nesting is limited to DepthMax before any function recurses over it, because Go cannot recover from a stack
//     overflow. Chains of AND and OR are flat in our tree and have their own limit.
//   - Parse returns an error for invalid text and never panics. Inside the package, a syntax error is a panic, from
//     which Parse recovers. It reports any other panic as XX000.
//   - A syntax error has PostgreSQL's code 42601 and the byte offset of the unexpected token. Syntax that only
//     PostgreSQL supports gives 0A000.
//
// # Limitations
//
// The parser recognizes XML functions, and DDL for objects that Spanlite does not have (such as foreign tables),
// only to reject them. Keywords that are also operators cannot be column labels without AS, although PostgreSQL accepts SELECT a
// AND FROM t for a column named "and". If a statement has several errors, PostgreSQL may report another one first, because this
// package scans the clauses of a query before the grammar parses its expressions.
package parser
