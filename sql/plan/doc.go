// Package plan defines query plans. The packages below it create and print them:
//
//	ast.Statement --bind.Statement--> *Logical --opt.Optimize--> *Physical --exec.Run--> rows
//
// A logical plan says what a statement computes, and a physical plan says how. Package explain prints physical plans, and package
// deparse prints stored queries as SQL.
//
// # Columns
//
// Each column that a node of a logical plan produces has a ColID, which is an index into Metadata.Columns. An expression refers
// to a column by an *expr.ColumnRef whose Ordinal is the ColID. The reference stays valid when an optimizer rule moves the
// expression to another node. If a statement uses a table twice, the columns of each use have different ColIDs.
//
// A reference to a column that no input of the node produces is correlated: it is a free variable of the subquery or LATERAL
// item. FreeColumns finds these references.
//
// In a physical plan (physical.go), a reference is a position in the input row. A correlated reference is an *expr.OuterRef.
// Physical plans are immutable, and sessions share them. The state of an execution is in the operators of package exec.
//
// # Subqueries
//
// A subquery in an expression is an *expr.Subquery whose Plan is a *Subplan. The optimizer turns most subqueries into joins. The
// executor runs the others: once if the subquery has no free variables, else for each row. Package verify checks that
// no two operators share the state of a subquery.
//
// # Utility statements
//
// Statements such as CREATE TABLE, SET and SHOW have no plan. Packages sql and sql/schemachange execute them from the syntax
// tree.
package plan
