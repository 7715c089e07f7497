package language

import (
	"github.com/spanlite/spanlite/sql/textsearch"
)

// Config has the dictionaries for each type of tokens, in the order in which they are asked. The first element is not used.
type Config [len(TokenTypes) + 1][]*Dictionary

// Lookup returns the lexeme of a token.
func (c *Config) Lookup(t Token) (lexeme string, a Answer) {
	for _, d := range c[t.Type] {
		if lexeme, a = d.Lookup(t.Text); a == Changed {
			t.Text = lexeme
		} else if a != Unknown {
			return lexeme, a
		}
	}
	return "", Unknown
}

// Document collects the lexemes of one or more texts.
type Document struct {
	config  *Config
	step    textsearch.Step
	lexemes []textsearch.Lexeme
	// position is the number of the last word. Ignored words have a position, unknown ones do not.
	position int
}

// NewDocument returns a document without lexemes.
func (c *Config) NewDocument(step textsearch.Step) *Document { return &Document{config: c, step: step} }

// Add adds the lexemes of a text.
func (d *Document) Add(text string) error {
	for p := NewParser(text, d.step); ; {
		t, err := p.Next()
		if t.Type == 0 || err != nil {
			return err
		}
		if len(t.Text) > textsearch.WordBytesMax {
			continue
		}
		lexeme, answer := d.config.Lookup(t)
		if answer == Unknown {
			continue
		}
		d.position++
		if answer == Known {
			d.lexemes = append(d.lexemes, textsearch.Lexeme{Word: lexeme, Positions: []textsearch.Position{textsearch.NewPosition(d.position, textsearch.D)}})
		}
	}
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
		d := c.NewDocument(step)
		if err := d.Add(word.Word); err != nil {
			return nil, err
		}
		var q *textsearch.Query
		last := 0
		for _, l := range d.lexemes {
			operand := *word
			operand.Word = l.Word
			at := l.Positions[0].Number()
			q = textsearch.Join(op, q, &operand, at-last)
			last = at
		}
		return q, nil
	}
}
