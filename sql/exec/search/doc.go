// Package search finds the rows that match a query in an inverted index.
//
// A finder (finder.go) merges and probes the lists of entries of several keys (entrylist.go). Their pages come packed from the leaseholder
// (entrypages.go). Each node caches long lists, and a search updates its copy with the keys that have changed since (entrycache.go).
//
// FoundKeys returns the primary keys in order. Package scan reads their rows, and tests the conditions that the index cannot decide.
package search
