package language

import (
	_ "embed"
	"strings"
	"sync"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/irish"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/porter"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/tamil"
	"github.com/blevesearch/snowballstem/turkish"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Dictionary turns words into lexemes, the form in which they are searched.
type Dictionary struct {
	// ID is the OID of the dictionary.
	ID uint32
	// ignored has the words that are too common to be searched.
	ignored map[string]bool
	// open says that the dictionary leaves all other words to the next dictionary.
	open bool
	// unaccent says that the dictionary only removes accents.
	unaccent bool
	stem     func(*snowballstem.Env) bool
}

// Answer says what a dictionary makes of a word.
type Answer uint8

const (
	Unknown Answer = iota // The next dictionary decides.
	Ignored               // The word is not searched.
	Known                 // The word has become a lexeme.
	Changed               // The next dictionary decides about the changed word.
)

// Option is a parameter of a dictionary, such as stopwords = english. Names are in lower case.
type Option struct{ Name, Value string }

// stemBytesMax is the maximum length of a word that has a stem. Longer ones do not belong to a human language.
const stemBytesMax = 1000

// Lookup returns the lexeme of a word.
func (d *Dictionary) Lookup(word string) (lexeme string, a Answer) {
	if d.unaccent {
		if lexeme = Unaccent(word); lexeme == word {
			return "", Unknown
		}
		return lexeme, Changed
	}
	lexeme = strings.ToLower(word)
	switch {
	case lexeme == "" || d.ignored[lexeme]:
		return "", Ignored
	case d.open:
		return "", Unknown
	case d.stem != nil && len(word) <= stemBytesMax:
		env := snowballstem.NewEnv(lexeme)
		d.stem(env)
		if env.Current() != "" {
			lexeme = env.Current()
		}
	}
	return lexeme, Known
}

// NewDictionary returns a dictionary of the template "simple", "snowball" or "unaccent".
func NewDictionary(template string, options []Option) (*Dictionary, error) {
	d := &Dictionary{unaccent: template == "unaccent"}
	given := map[string]bool{}
	for _, o := range options {
		var err error
		name := o.Name
		switch {
		case d.unaccent && name == "rules":
			if name = "Rules"; o.Value != "unaccent" {
				err = sqlstate.New(sqlstate.ConfigFileError, "could not open unaccent file %q", o.Value+".rules")
			}
		case d.unaccent:
			err = sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized Unaccent parameter: %q", o.Name)
		case name == "stopwords":
			name = "StopWords"
			if d.ignored = stopWords()[o.Value]; d.ignored == nil {
				err = sqlstate.New(sqlstate.ConfigFileError, "could not open stop-word file %q", o.Value+".stop")
			}
		case name == "accept" && template == "simple":
			name = "Accept"
			var accept, ok bool
			if accept, ok = parseBool(o.Value); !ok {
				err = sqlstate.New(sqlstate.SyntaxError, "accept requires a Boolean value")
			}
			d.open = !accept
		case name == "language" && template == "snowball":
			name = "Language"
			d.stem, err = stemmer(o.Value)
		case template == "simple":
			err = sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized simple dictionary parameter: %q", o.Name)
		default:
			err = sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized Snowball parameter: %q", o.Name)
		}
		if given[name] {
			err = sqlstate.New(sqlstate.InvalidParameterValue, "multiple %s parameters", name)
		}
		if err != nil {
			return nil, err
		}
		given[name] = true
	}
	if template == "snowball" && d.stem == nil {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "missing Language parameter")
	}
	return d, nil
}

func parseBool(s string) (value, ok bool) {
	switch strings.ToLower(s) {
	case "true", "on", "1":
		return true, true
	case "false", "off", "0":
		return false, true
	}
	return false, false
}

// stemmers have the languages of the Snowball project that its Go library supports. A nil stemmer is missing in the library.
var stemmers = map[string]func(*snowballstem.Env) bool{
	"arabic": arabic.Stem, "armenian": nil, "basque": nil, "catalan": nil, "danish": danish.Stem, "dutch": dutch.Stem,
	"english": english.Stem, "finnish": finnish.Stem, "french": stemFrench, "german": german.Stem, "greek": nil, "hindi": nil,
	"hungarian": hungarian.Stem, "indonesian": nil, "irish": irish.Stem, "italian": italian.Stem, "lithuanian": nil, "nepali": nil,
	"norwegian": norwegian.Stem, "porter": porter.Stem, "portuguese": portuguese.Stem, "romanian": romanian.Stem,
	"russian": stemRussian, "serbian": nil, "spanish": spanish.Stem, "swedish": swedish.Stem, "tamil": tamil.Stem,
	"turkish": turkish.Stem, "yiddish": nil,
}

func stemmer(language string) (func(*snowballstem.Env) bool, error) {
	stem, ok := stemmers[strings.ToLower(language)]
	if !ok {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "no Snowball stemmer available for language %q and encoding \"UTF8\"", language)
	}
	if stem == nil {
		return nil, sqlstate.Unsupported("the Snowball stemmer for %s", language)
	}
	return stem, nil
}

// PostgreSQL 15 has Snowball 2.2, the library an older version. The following functions add what has changed since.

// The stemmer treats capital letters as consonants. So H keeps the diaeresis out of its rules.
var (
	hideDiaeresis    = strings.NewReplacer("ë", "He", "ï", "Hi")
	restoreDiaeresis = strings.NewReplacer("He", "ë", "Hi", "ï", "H", "")
)

func stemFrench(env *snowballstem.Env) bool {
	env.SetCurrent(hideDiaeresis.Replace(env.Current()))
	ok := french.Stem(env)
	env.SetCurrent(restoreDiaeresis.Replace(env.Current()))
	return ok
}

func stemRussian(env *snowballstem.Env) bool {
	env.SetCurrent(strings.ReplaceAll(env.Current(), "ё", "е"))
	return russian.Stem(env)
}

// stopWordsText has the lists of ignored words. A line with a colon begins the list of a language.
//
//go:embed stopwords.txt
var stopWordsText string

// stopWords returns the ignored words of each language.
var stopWords = sync.OnceValue(func() map[string]map[string]bool {
	lists := map[string]map[string]bool{}
	var list map[string]bool
	for line := range strings.Lines(stopWordsText) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		if language, ok := strings.CutSuffix(strings.TrimSpace(line), ":"); ok {
			list = map[string]bool{}
			lists[language] = list
			continue
		}
		for word := range strings.FieldsSeq(line) {
			list[word] = true
		}
	}
	return lists
})
