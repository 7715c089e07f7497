// Package language finds the words in a text and reduces them to lexemes, the form in which full-text search stores and compares
// them. The words "cats" and "cat" have the same lexeme.
//
//	token.go       Parser, which divides a text into tokens, such as words, numbers and URLs
//	grammar.go     the types of tokens, as rules for the Parser
//	dictionary.go  Dictionary, which turns a word into lexemes or ignores it, and Template, which makes dictionaries
//	templates.go   the templates simple, snowball, synonym and ispell
//	thesaurus.go   the template for phrases
//	scanner.go     scanner, which passes each token through the dictionaries
//	config.go      Config, the dictionaries for each type of tokens, and the documents and queries that it makes
//	headline.go    the parts of a text that match a query
//	stopwords.go   stop words, which dictionaries ignore, such as "the"; stopwords.txt has the built-in lists
//
// Everything has PostgreSQL's names and gives the same answers. This package opens no files. Package lexicon provides their texts.
package language
