// Package storedtree converts between syntax trees and the form in which the catalog stores them. It never binds a tree itself.
//
// Defaults, constraints and index expressions are stored as syntax trees after name resolution, like PostgreSQL's pg_node_tree:
//
//   - A column is an attribute number (ast.RowColumn).
//   - User-defined functions, operators and types have their OIDs, and built-in functions have the schema pg_catalog.
//   - A literal is a value of the type to which the binder has converted it (ast.Const). Texts remain string literals.
//
// So an expression does not change its meaning with the search path, the settings of a session, or the names of objects. The binder
// takes Notes, from which Resolve makes such a tree. Decode is the inverse and inserts the present names.
//
// Queries, rules, policies and bodies in standard SQL are stored in the same way (see Statements and Query). Their FROM
// items have the OID of the relation and the numbers of its columns (see ast.Source).
//
// Decode also accepts SQL, for definitions that are built in or not stored yet.
package storedtree
