// Package collation makes a bound statement compare texts by their collations.
//
// The optimizer, the executor and the indexes compare texts by bytes. So this package replaces each compared value by a key, whose
// bytes have the order of the collation:
//
//	ORDER BY name COLLATE "sv-x-icu"    ORDER BY spanlite_collation_key(name, 'sv')
//	WHERE mail = $1                     WHERE spanlite_collation_weights(mail, ...) = spanlite_collation_weights($1, ...)
//
// In a deterministic collation, only equal bytes are equal. An order then needs keys, but a test for equality does not. In a
// nondeterministic collation, both need them. The key then has only the weights of a text, and cannot be decoded. A secondary B-tree
// index can store the same keys (catalog.IndexColumn). The key of an array or a record has the keys of its parts.
//
// Apply takes three steps:
//
//  1. It derives the collation of each expression and column, by the rules of PostgreSQL's parse_collate.c (derive.go).
//  2. It rewrites the expressions (exprs.go) and the nodes (nodes.go). All of them ask one function for their keys (keys.go).
//  3. It checks each finished node (check.go). A node that compares a value without its key is refused. So is an unknown kind of
//     node over such values.
//
// The binder calls Apply if the database has a locale, or if any type in the statement has a collation. The type name has
// the collation "C".
package collation
