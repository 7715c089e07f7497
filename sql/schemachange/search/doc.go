// Package search executes the DDL for collations, text search configurations and dictionaries.
package search
