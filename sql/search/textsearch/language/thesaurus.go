package language

import (
	"iter"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// thesaurus replaces phrases. Each line of its file is a rule:
//
//	booking ? tickets : order *invitation Cards
//
// The base dictionary turns the words of the rules and of the text into lexemes. ? matches any stop word. A word with a star is used
// unchanged. The longest phrase wins. Among phrases of the same length, the last rule wins.
type thesaurus struct {
	base  *Dictionary
	rules []phraseRule
	// matching maps each word to the indexes of the rules whose phrases contain it, in ascending order.
	matching map[phraseWord][]int
}

type phraseRule struct {
	words       int // in the phrase
	replacement []Lexeme
}

// phraseWord is one reading of a word, and the index of the word in its phrase. The reading of a stop word is empty.
type phraseWord struct {
	index   int
	reading string
}

func newThesaurus(in *Input) (*Dictionary, error) {
	values, err := in.Parameters("Thesaurus", []string{"DictFile", "Dictionary"}, nil)
	if err != nil {
		return nil, err
	}
	file, err := in.File("thesaurus", values["dictfile"], ".ths")
	if err != nil {
		return nil, err
	}
	t := &thesaurus{base: in.Base, matching: map[phraseWord][]int{}}
	err = file.EachLine(in.Step, func(line string) error {
		if line = strings.TrimLeftFunc(line, isSpace); line == "" || line[0] == '#' {
			return nil
		}
		left, right, _ := strings.Cut(line, ":")
		phrase, replacement := strings.FieldsFunc(left, isSpace), strings.FieldsFunc(right, isSpace)
		switch {
		case len(phrase) == 0:
			return errThesaurus("unexpected delimiter")
		case len(replacement) == 0:
			return errThesaurus("unexpected end of line")
		}
		t.rules = append(t.rules, phraseRule{words: len(phrase)})
		if err := t.setPhrase(phrase, in.Step); err != nil {
			return err
		}
		return t.setReplacement(replacement, in.Step)
	})
	return &Dictionary{Lookup: t.lookup, phrases: t}, err
}

func errThesaurus(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.ConfigFileError, format, args...)
}

// setPhrase sets the left side of the last rule.
func (t *thesaurus) setPhrase(words []string, step textsearch.Step) error {
	for index, word := range words {
		var lexemes []Lexeme
		if word != "?" {
			var answer Answer
			var err error
			switch lexemes, answer, err = t.base.Lookup(nil, word, step); {
			case err != nil:
				return err
			case answer == Unknown:
				return errThesaurus("thesaurus sample word %q isn't recognized by subdictionary (rule %d)", word, len(t.rules))
			case len(lexemes) == 0:
				return errThesaurus("thesaurus sample word %q is a stop word (rule %d)", word, len(t.rules)).
					WithHint(`Use "?" to represent a stop word within a sample phrase.`)
			}
		}
		for key := range phraseWords(index, lexemes) {
			t.matching[key] = append(t.matching[key], len(t.rules)-1)
		}
	}
	return nil
}

// setReplacement sets the right side of the last rule.
func (t *thesaurus) setReplacement(words []string, step textsearch.Step) error {
	var all []Lexeme
	for _, word := range words {
		literal := word[0] == '*'
		if literal || word[0] == '\\' {
			word = word[1:]
		}
		start, answer := len(all), Known
		var err error
		if literal {
			all = append(all, Lexeme{Word: word})
		} else {
			all, answer, err = t.base.Lookup(all, word, step)
		}
		switch {
		case err != nil:
			return err
		case word == "":
			return errThesaurus("unexpected end of line or lexeme")
		case answer == Unknown:
			return errThesaurus("thesaurus substitute word %q isn't recognized by subdictionary (rule %d)", word, len(t.rules))
		case len(all) == start:
			return errThesaurus("thesaurus substitute word %q is a stop word (rule %d)", word, len(t.rules))
		}
		all[start].Advances = start > 0
	}
	t.rules[len(t.rules)-1].replacement = all
	return nil
}

// phraseWords returns the keys for the lexemes of a word.
func phraseWords(index int, lexemes []Lexeme) iter.Seq[phraseWord] {
	return func(yield func(phraseWord) bool) {
		if len(lexemes) == 0 {
			yield(phraseWord{index: index})
		}
		for reading := range readings(lexemes) {
			key := phraseWord{index, reading[0].Word}
			for _, l := range reading[1:] {
				key.reading += " " + l.Word
			}
			if !yield(key) {
				return
			}
		}
	}
}

// readings divides the lexemes of one position into their readings.
func readings(lexemes []Lexeme) iter.Seq[[]Lexeme] {
	return splitBefore(lexemes, func(previous, l Lexeme) bool { return l.Reading != previous.Reading })
}

// splitBefore divides lexemes into groups. A new group starts at each lexeme for which begins returns true.
func splitBefore(lexemes []Lexeme, begins func(previous, l Lexeme) bool) iter.Seq[[]Lexeme] {
	return func(yield func([]Lexeme) bool) {
		start := 0
		for i := 1; i <= len(lexemes); i++ {
			if i < len(lexemes) && !begins(lexemes[i-1], lexemes[i]) {
				continue
			}
			if !yield(lexemes[start:i]) {
				return
			}
			start = i
		}
	}
}

// phraseMatch compares the words of a text with the phrases of a thesaurus.
type phraseMatch struct {
	*thesaurus
	// candidates are the rules whose phrases begin with the words so far, in ascending order.
	candidates []int
	words      int
}

// add adds a word. It returns the replacement if the words so far are a phrase. more says that a longer phrase may follow.
func (m *phraseMatch) add(word string, step textsearch.Step) (replacement []Lexeme, more bool, err error) {
	lexemes, answer, err := m.base.Lookup(nil, word, step)
	if answer == Unknown || err != nil {
		return nil, false, err
	}
	var remaining []int
	for key := range phraseWords(m.words, lexemes) {
		if err := step(1 + len(m.matching[key])); err != nil {
			return nil, false, err
		}
		for _, rule := range m.matching[key] {
			if _, candidate := slices.BinarySearch(m.candidates, rule); candidate || m.words == 0 {
				remaining = append(remaining, rule)
			}
		}
	}
	slices.Sort(remaining)
	m.candidates, m.words = slices.Compact(remaining), m.words+1
	for _, rule := range slices.Backward(m.candidates) {
		if m.rules[rule].words == m.words {
			return m.rules[rule].replacement, len(m.candidates) > 1, nil
		}
	}
	return nil, len(m.candidates) > 0, nil
}

// lookup finds phrases of one word.
func (t *thesaurus) lookup(dst []Lexeme, word string, step textsearch.Step) ([]Lexeme, Answer, error) {
	replacement, _, err := (&phraseMatch{thesaurus: t}).add(word, step)
	if replacement == nil {
		return dst, Unknown, err
	}
	return append(dst, replacement...), Known, nil
}
