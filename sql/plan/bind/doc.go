// Package bind turns syntax trees into logical plans (package plan).
//
// Statement looks up every name in the catalog and in the enclosing queries (scope.go). It determines the type of every expression
// and parameter by PostgreSQL's rules, and it checks grouping. It also expands views, adds the conditions of policies, and asks
// the caller to check privileges (access.go).
//
// There is a file for each clause or kind of statement, such as from.go, group.go and insert.go. Rewrite applies rules to a
// statement before it is bound (rules.go). Resolve and Tree convert the trees that the catalog stores (resolve.go, stored.go).
package bind
