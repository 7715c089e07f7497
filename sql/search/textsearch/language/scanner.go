package language

import (
	"slices"

	"github.com/spanlite/spanlite/sql/search/textsearch"
)

// scanner passes the tokens of a text through the dictionaries of a configuration.
type scanner struct {
	config *Config
	parser *Parser
	step   textsearch.Step

	// tokens, known and lexemes are the result of next. tokens has one token, or all tokens of a phrase. If a dictionary knows them,
	// known is set, and lexemes has their replacement.
	tokens  []Token
	known   bool
	lexemes []Lexeme

	// buffer has the tokens of the result, followed by the lookahead of a thesaurus.
	buffer []Token
}

// start begins a text. The scanner keeps its buffers.
func (s *scanner) start(text string) {
	s.parser, s.tokens, s.buffer = NewParser(text, s.step), nil, s.buffer[:0]
}

// next finds the next result. It returns false at the end of the text.
func (s *scanner) next() (bool, error) {
	s.buffer = s.buffer[:copy(s.buffer, s.buffer[len(s.tokens):])]
	if ok, err := s.fill(0); !ok {
		return false, err
	}
	s.tokens, s.known = s.buffer[:1], false
	original := s.buffer[0]
	word := original.Text
	for _, d := range s.config[original.Type] {
		if d.phrases != nil {
			lookedAhead, err := s.matchPhrase(d, word)
			if s.known || err != nil {
				return err == nil, err
			}
			if lookedAhead {
				word = original.Text // PostgreSQL also discards the changes of filtering dictionaries here
			}
			continue
		}
		var answer Answer
		var err error
		if s.lexemes, answer, err = d.Lookup(s.lexemes[:0], word, s.step); err != nil {
			return false, err
		}
		s.known = answer == Known
		if s.known {
			break
		} else if answer == Changed {
			word = s.lexemes[0].Word
		}
	}
	return true, nil
}

// fill reads tokens until s.buffer[i] exists. It returns false if the text ends first. It skips tokens that are too long.
func (s *scanner) fill(i int) (bool, error) {
	for len(s.buffer) <= i {
		t, err := s.parser.Next()
		if t.Type == 0 || err != nil {
			return false, err
		}
		if len(t.Text) <= textsearch.WordBytesMax {
			s.buffer = append(s.buffer, t)
		}
	}
	return true, nil
}

// phraseTokensMax is the maximum number of tokens in a phrase, including those between its words.
const phraseTokensMax = 1000

// matchPhrase looks for the longest phrase that begins with a word, and makes it the result. lookedAhead says that the word begins
// a longer phrase, so that the following tokens were examined.
func (s *scanner) matchPhrase(d Mapped, word string) (lookedAhead bool, err error) {
	m := phraseMatch{thesaurus: d.phrases}
	best, more, err := m.add(word, s.step)
	lookedAhead, length := more, 1
	for i := 1; more && err == nil && i < phraseTokensMax; i++ {
		var ok bool
		if ok, err = s.fill(i); !ok {
			break
		}
		dictionaries := s.config[s.buffer[i].Type]
		if len(dictionaries) == 0 {
			continue
		}
		if !slices.ContainsFunc(dictionaries, func(other Mapped) bool { return other.ID == d.ID }) {
			best = nil // PostgreSQL also discards a shorter match here
			break
		}
		var longer []Lexeme
		if longer, more, err = m.add(s.buffer[i].Text, s.step); longer != nil {
			best, length = longer, i+1
		}
	}
	if best != nil {
		s.tokens, s.known, s.lexemes = s.buffer[:length], true, append(s.lexemes[:0], best...)
	}
	return lookedAhead, err
}
