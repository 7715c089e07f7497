package language

import (
	"strings"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/search/textsearch/ispell"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The templates that every database has.
var (
	// Simple turns words into lower case.
	Simple = &Template{3727, "simple", newSimple}
	// Synonym replaces words by others.
	Synonym = &Template{3730, "synonym", newSynonym}
	// Ispell finds base forms with the files of a spelling checker.
	Ispell = &Template{3733, "ispell", newIspell}
	// Thesaurus replaces phrases by others.
	Thesaurus = &Template{3742, "thesaurus", newThesaurus}
	// Snowball removes the endings of a language.
	Snowball = &Template{13150, "snowball", newSnowball}

	// Templates lists all of them.
	Templates = []*Template{Simple, Synonym, Ispell, Thesaurus, Snowball}
)

func newSimple(in *Input) (*Dictionary, error) {
	values, err := in.Parameters("simple dictionary", nil, []string{"StopWords", "Accept"})
	if err != nil {
		return nil, err
	}
	accept, err := boolParameter(values, "accept", true)
	if err != nil {
		return nil, err
	}
	stopWords, err := in.stopWords(values["stopwords"])
	return &Dictionary{Lookup: func(dst []Lexeme, word string, _ textsearch.Step) ([]Lexeme, Answer, error) {
		switch word = strings.ToLower(word); {
		case word == "" || stopWords[word]:
			return dst, Known, nil
		case !accept:
			return dst, Unknown, nil
		}
		return append(dst, Lexeme{Word: word}), Known, nil
	}}, err
}

// stemBytesMax is the maximum length of a word that has a stem. Longer ones do not belong to a human language.
const stemBytesMax = 1000

func newSnowball(in *Input) (*Dictionary, error) {
	values, err := in.Parameters("Snowball", []string{"Language"}, []string{"StopWords"})
	if err != nil {
		return nil, err
	}
	s := stemmer.For(strings.ToLower(values["language"]))
	if s == nil {
		return nil, sqlstate.New(sqlstate.UndefinedObject, `no Snowball stemmer available for language %q and encoding "UTF8"`, values["language"])
	}
	stopWords, err := in.stopWords(values["stopwords"])
	return &Dictionary{Lookup: func(dst []Lexeme, word string, _ textsearch.Step) ([]Lexeme, Answer, error) {
		lower := strings.ToLower(word)
		switch {
		case lower == "" || stopWords[lower]:
			return dst, Known, nil
		case len(word) <= stemBytesMax:
			lower = s.Stem(lower)
		}
		return append(dst, Lexeme{Word: lower}), Known, nil
	}}, err
}

// newSynonym reads lines with a word and its replacement. A star after the replacement makes it a prefix.
func newSynonym(in *Input) (*Dictionary, error) {
	values, err := in.Parameters("synonym", []string{"Synonyms"}, []string{"CaseSensitive"})
	if err != nil {
		return nil, err
	}
	fold := strings.ToLower
	if sensitive, err := boolParameter(values, "casesensitive", false); err != nil {
		return nil, err
	} else if sensitive {
		fold = func(word string) string { return word }
	}
	file, err := in.File("synonym", values["synonyms"], ".syn")
	if err != nil {
		return nil, err
	}
	synonyms := map[string]string{}
	err = file.EachLine(in.Step, func(line string) error {
		if words := strings.FieldsFunc(fold(line), isSpace); len(words) >= 2 {
			synonyms[words[0]] = words[1]
		}
		return nil
	})
	return &Dictionary{Lookup: func(dst []Lexeme, word string, _ textsearch.Step) ([]Lexeme, Answer, error) {
		synonym, prefix := strings.CutSuffix(synonyms[fold(word)], "*")
		if synonym == "" {
			return dst, Unknown, nil
		}
		return append(dst, Lexeme{Word: synonym, Prefix: prefix}), Known, nil
	}}, err
}

func newIspell(in *Input) (*Dictionary, error) {
	values, err := in.Parameters("Ispell", []string{"AffFile", "DictFile"}, []string{"StopWords"})
	if err != nil {
		return nil, err
	}
	words, err := in.File("dictionary", values["dictfile"], ".dict")
	if err != nil {
		return nil, err
	}
	affixes, err := in.File("affix", values["afffile"], ".affix")
	if err != nil {
		return nil, err
	}
	stopWords, err := in.stopWords(values["stopwords"])
	if err != nil {
		return nil, err
	}
	d, err := ispell.New(words, affixes, in.Step)
	return &Dictionary{Lookup: func(dst []Lexeme, word string, step textsearch.Step) ([]Lexeme, Answer, error) {
		if word == "" {
			return dst, Unknown, nil
		}
		readings, err := d.Readings(strings.ToLower(word), step)
		if len(readings) == 0 || err != nil {
			return dst, Unknown, err
		}
		for i, reading := range readings {
			for _, form := range reading {
				if !stopWords[form] {
					dst = append(dst, Lexeme{Word: form, Reading: i + 1})
				}
			}
		}
		return dst, Known, nil
	}}, err
}
