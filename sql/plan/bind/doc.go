// Package bind turns syntax trees into logical plans (package plan).
//
// Statement looks up every name in the catalog and in the enclosing queries (scope.go). It determines the type of every expression
// and parameter by PostgreSQL's rules, and it checks grouping. It also expands views, adds the conditions of policies, and asks
// the caller to check privileges (access.go).
//
// There is a file for each clause or kind of statement, such as from.go, group.go and insert.go. Rewrite applies rules to a
// statement before it is bound (rules.go).
//
// Two values say how to bind. The caller's Purpose holds for the whole statement. A clause (clause.go) says which calls a part of it
// permits.
//
// Work that needs no names is in other packages. Package collation rewrites the bound plan, and package storedtree converts the trees of
// the catalog. Writes through views, rules and policies stay here: they bind expressions in the scopes of the statement, so a package for
// them would need the whole binder.
package bind
