// Package token splits SQL into tokens by PostgreSQL's lexical rules.
//
// A Scanner returns one Token after the other. It folds names, decodes strings and recognizes keywords:
//
//	SELECT "A", E'x\n' FROM T  ->  SELECT  Quoted(A)  ','  String(x⏎)  FROM  Ident(t)  EOF
//
// A lexical error is a token too, because a syntax error before it must be reported first. A Cursor holds the tokens of one statement,
// with their brackets matched. Packages parser and grammar move it.
//
// Some work needs no syntax tree. It is cheaper with tokens alone, and also succeeds for a text that cannot be parsed:
//
//	normalize.go    finds the literals of a statement, for the cache of plans
//	fingerprint.go  identifies a statement for statistics
//	redact.go       removes strings and constants for logs
//	conform.go      converts a text that was written for standard_conforming_strings = off
//	treebytes.go    estimates the memory of the tree
package token
