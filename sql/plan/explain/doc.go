// Package explain prints physical plans in the formats of PostgreSQL's EXPLAIN: text, JSON, YAML and XML.
//
// Text prints each node as PostgreSQL prints the most similar one. The other formats are derived from these lines.
//
//	explain.go     the layout, and the titles and properties of most nodes
//	scans.go       scans of tables and indexes
//	joins.go       hash joins, nested loops and look-up joins
//	subqueries.go  subqueries and WITH queries
//	expr.go        expressions
//	tree.go        the tree of the structured formats, and JSON
//	formats.go     YAML and XML
package explain
