package language

import (
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Config has the dictionaries for each type of tokens, in the order in which they are asked. The first element is not used.
type Config [len(TokenTypes) + 1][]Mapped

// Mapped is a dictionary of a configuration.
type Mapped struct {
	// ID is the OID of the dictionary.
	ID uint32
	*Dictionary
}

// Document collects the lexemes of one or more texts.
type Document struct {
	scanner scanner
	lexemes []textsearch.Lexeme
	// position is the number of the last word. Stop words have a position, unknown ones do not.
	position int
	// lexemesLeft is the number of lexemes that may still be added. See extraLexemesMax.
	lexemesLeft int
}

// NewDocument returns a document without lexemes.
func (c *Config) NewDocument(step textsearch.Step) *Document {
	return &Document{scanner: scanner{config: c, step: step}, lexemesLeft: extraLexemesMax}
}

// extraLexemesMax limits the lexemes of a document: it may have one for each byte of its texts, plus this number. Callers reserve
// memory by the length of the text, but a dictionary can return a thousand lexemes for one word.
const extraLexemesMax = 1 << 14

// each calls f for the lexemes at each position of a text.
func (d *Document) each(text string, f func(lexemes []Lexeme, at textsearch.Position)) error {
	s := &d.scanner
	d.lexemesLeft += len(text)
	for s.start(text); ; {
		if ok, err := s.next(); !ok {
			return err
		}
		if !s.known {
			continue
		}
		d.lexemesLeft -= len(s.lexemes)
		if d.lexemesLeft < 0 {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "text has too many lexemes for text search")
		}
		if len(s.lexemes) == 0 {
			d.position++
		}
		for lexemes := range splitBefore(s.lexemes, func(_, l Lexeme) bool { return l.Advances }) {
			d.position++
			f(lexemes, textsearch.NewPosition(d.position, textsearch.D))
		}
	}
}

// Add adds the lexemes of a text.
func (d *Document) Add(text string) error {
	return d.each(text, func(lexemes []Lexeme, at textsearch.Position) {
		for _, l := range lexemes {
			d.lexemes = append(d.lexemes, textsearch.Lexeme{Word: l.Word, Positions: []textsearch.Position{at}})
		}
	})
}

// AddPart is like Add for a part of a document, such as a value in a JSON object. No phrase extends over several parts.
func (d *Document) AddPart(text string) error {
	before := len(d.lexemes)
	err := d.Add(text)
	if len(d.lexemes) > before {
		d.position++
	}
	return err
}

// positionsMax is the maximum number of positions of a lexeme. It is one less than in a tsvector that a user enters.
const positionsMax = 255

// Vector returns the document as a value of the type tsvector.
func (d *Document) Vector() (textsearch.Vector, error) {
	v, err := textsearch.NewVector(d.lexemes)
	for i := range v {
		if l := &v[i]; len(l.Positions) > positionsMax {
			l.Positions = l.Positions[:positionsMax]
		}
	}
	return v, err
}

// Interpreter returns a function that turns the words of a query into lexemes. If a word consists of several, such as "foo-bar" or
// a text in quotes, op combines them: it is And, or Phrase for words in this order.
func (c *Config) Interpreter(op textsearch.Op, step textsearch.Step) textsearch.Interpreter {
	return func(word *textsearch.Query) (*textsearch.Query, error) {
		var q *textsearch.Query
		last := 0
		err := c.NewDocument(step).each(word.Word, func(lexemes []Lexeme, at textsearch.Position) {
			q = textsearch.Join(op, q, anyReading(lexemes, word), at.Number()-last)
			last = at.Number()
		})
		return q, err
	}
}

// anyReading returns the query for the lexemes of one position. They get the weights of the word that they come from.
func anyReading(lexemes []Lexeme, word *textsearch.Query) (q *textsearch.Query) {
	for reading := range readings(lexemes) {
		var all *textsearch.Query
		for _, l := range reading {
			operand := *word
			operand.Word, operand.Prefix = l.Word, word.Prefix || l.Prefix
			all = textsearch.Join(textsearch.And, all, &operand, 0)
		}
		q = textsearch.Join(textsearch.Or, q, all, 0)
	}
	return q
}
