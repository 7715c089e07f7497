// Package index turns the definition of an index into its descriptor. It resolves access methods, operator classes, expressions and
// storage parameters. It writes no data; package table builds indexes.
package index
