package language

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Dictionary turns words into lexemes, the form in which they are searched. It is immutable and safe for concurrent use.
type Dictionary struct {
	// Lookup appends the lexemes of a word to dst. A known word without lexemes is a stop word.
	Lookup func(dst []Lexeme, word string, step textsearch.Step) ([]Lexeme, Answer, error)
	// phrases is set if the dictionary is a thesaurus, which also knows sequences of words.
	phrases *thesaurus
}

// GrowthMax is the maximum factor by which a dictionary makes a long text longer.
const GrowthMax = 4

// Answer is the outcome of Dictionary.Lookup.
type Answer uint8

const (
	Unknown Answer = iota // The next dictionary gets the word.
	Known                 // The lexemes replace the word.
	Changed               // The next dictionary gets the only lexeme instead of the word. Filtering dictionaries return this.
)

// Lexeme is a result of a dictionary.
type Lexeme struct {
	Word string
	// Reading numbers the alternative analyses of a word, which PostgreSQL calls variants. The parts of one compound have the same
	// number. A query needs all lexemes of one reading.
	Reading int
	// Prefix says that a query matches all lexemes that begin with this one.
	Prefix bool
	// Advances says that the lexeme gets the next position in the text, as if it were a separate word.
	Advances bool
}

// Template makes dictionaries of one kind, such as snowball.
type Template struct {
	// OID is stored in the catalog, so it must never change.
	OID  uint32
	Name string
	// New returns a dictionary. For the same input, it must give the same lexemes on all nodes and in all releases.
	New func(*Input) (*Dictionary, error)
}

// Input has the arguments of Template.New.
type Input struct {
	Options []Option
	// Read returns the text of a file. If there is no such file, the error matches fs.ErrNotExist.
	Read func(name string) (string, error)
	// Base is the dictionary that the option "dictionary" of a thesaurus names.
	Base *Dictionary
	Step textsearch.Step
}

// Option is a parameter of a dictionary, such as stopwords = english.
type Option struct{ Name, Value string }

// Parameters checks the options and returns their values, keyed by lower-case name. kind names the template in errors. The
// permitted names are spelled as in PostgreSQL's errors, such as "StopWords".
func (in *Input) Parameters(kind string, required, optional []string) (map[string]string, error) {
	names, values := slices.Concat(required, optional), map[string]string{}
	for _, o := range in.Options {
		i := slices.IndexFunc(names, func(name string) bool { return strings.ToLower(name) == o.Name })
		if i < 0 {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized %s parameter: %q", kind, o.Name)
		}
		if _, given := values[o.Name]; given {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "multiple %s parameters", names[i])
		}
		values[o.Name] = o.Value
	}
	for _, name := range required {
		if _, given := values[strings.ToLower(name)]; !given {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "missing %s parameter", name)
		}
	}
	return values, nil
}

// boolParameter returns a Boolean parameter, or its default if it is missing.
func boolParameter(values map[string]string, name string, byDefault bool) (bool, error) {
	text, given := values[name]
	if !given {
		return byDefault, nil
	}
	switch strings.ToLower(text) {
	case "true", "on", "1":
		return true, nil
	case "false", "off", "0":
		return false, nil
	}
	return false, sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", name)
}

// File reads the file that a parameter names. kind describes it in errors. It refuses names with dots or slashes, which could lead
// to another folder. If the file does not exist, the error matches fs.ErrNotExist.
func (in *Input) File(kind, name, extension string) (textsearch.File, error) {
	if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
		return textsearch.File{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid text search configuration file name %q", name)
	}
	name += extension
	text, err := in.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		missing := sqlstate.New(sqlstate.ConfigFileError, "could not open %s file %q: No such file or directory", kind, name).
			WithHint("Start this node with --dictionary-dir, and put the file into that folder.")
		missing.Cause, err = err, missing
	}
	return textsearch.File{Name: name, Text: text}, err
}
