package catalog

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/ast"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// TextSearchConfig chooses the dictionaries for the words of a text.
type TextSearchConfig struct {
	Header `d:"1"`
	// Mappings are in the order of their types. Tokens of other types are ignored.
	Mappings []TokenMapping `d:"2"`
}

// TokenMapping lists the dictionaries for one type of tokens. Each is asked only if the ones before do not know the token.
type TokenMapping struct {
	Type         uint8 `d:"1"`
	Dictionaries []ID  `d:"2"`
}

// TextSearchDict is a dictionary of full-text search.
type TextSearchDict struct {
	Header `d:"1"`
	// Template is a key of TextSearchTemplates.
	Template ID      `d:"2"`
	Options  []Param `d:"3"`
	// Extension is the extension that has created the dictionary, or 0.
	Extension ID `d:"4"`
}

// TextSearchTemplates are the supported kinds of dictionaries, by their OIDs.
var TextSearchTemplates = map[ID]string{textSearchSimple: "simple", textSearchSnowball: "snowball", TextSearchUnaccent: Unaccent}

// TextSearchUnaccent is the template of the extension unaccent. It has no fixed OID in PostgreSQL.
const TextSearchUnaccent = FirstUserID - 1

// The OIDs that initdb gives to the objects of full-text search. After textSearchSnowball come the dictionary and the configuration of
// the first language, then those of the next.
const (
	TextSearchParserDefault = ID(3722)
	TextSearchConfigSimple  = ID(3748)
	textSearchSimple        = ID(3727)
	textSearchDictSimple    = ID(3765)
	textSearchSnowball      = ID(13150)
)

// DescKind returns KindTextSearchConfig.
func (*TextSearchConfig) DescKind() Kind { return KindTextSearchConfig }

// Clone implements Descriptor.
func (c *TextSearchConfig) Clone() Descriptor { return clone(c) }

// UserDictionaries returns the user-defined dictionaries of the configuration.
func (c *TextSearchConfig) UserDictionaries() (ids []ID) {
	for _, m := range c.Mappings {
		for _, id := range m.Dictionaries {
			if id >= FirstUserID && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// DescKind returns KindTextSearchDict.
func (*TextSearchDict) DescKind() Kind { return KindTextSearchDict }

// Clone implements Descriptor.
func (d *TextSearchDict) Clone() Descriptor { return clone(d) }

// OptionText returns the options as CREATE TEXT SEARCH DICTIONARY accepts them.
func (d *TextSearchDict) OptionText() string {
	var b strings.Builder
	for i, o := range d.Options {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(types.QuoteIdent(o.Name) + " = ")
		if _, err := strconv.ParseFloat(o.Value, 64); err == nil {
			b.WriteString(o.Value)
		} else {
			b.WriteString(ast.QuoteString(o.Value))
		}
	}
	return b.String()
}

// searchLanguages are the languages that have a configuration in PostgreSQL 15, in the order of their OIDs. A star marks those
// with a list of ignored words.
const searchLanguages = `arabic armenian basque catalan danish* dutch* english* finnish* french* german* greek hindi hungarian*
	indonesian irish italian* lithuanian nepali* norwegian* portuguese* romanian russian* serbian spanish* swedish* tamil turkish*
	yiddish`

// BuiltinTextSearch returns the configurations and dictionaries that every database has, in the order of their OIDs.
var BuiltinTextSearch = sync.OnceValue(func() (list []Descriptor) {
	header := func(id ID, name string) Header {
		return Header{ID: id, Name: name, Version: 1, Schema: SchemaPgCatalog, Owner: RoleRoot}
	}
	// config adds a configuration with a dictionary for words, and one for words that have only ASCII letters.
	config := func(id ID, name string, words, asciiWords ID) {
		c := &TextSearchConfig{Header: header(id, name)}
		for t := uint8(1); t <= 22; t++ { // the types of tokens (language.TokenTypes), except XML entities
			dict := textSearchDictSimple
			switch t {
			case 12, 13, 14: // white space, tags and protocols
				continue
			case 1, 11, 16: // asciiword, hword_asciipart, asciihword
				dict = asciiWords
			case 2, 10, 17: // word, hword_part, hword
				dict = words
			}
			c.Mappings = append(c.Mappings, TokenMapping{t, []ID{dict}})
		}
		list = append(list, c)
	}
	config(TextSearchConfigSimple, "simple", textSearchDictSimple, textSearchDictSimple)
	list = append(list, &TextSearchDict{Header: header(textSearchDictSimple, "simple"), Template: textSearchSimple})
	id, english := textSearchSnowball, ID(0)
	for language := range strings.FieldsSeq(searchLanguages) {
		language, stops := strings.CutSuffix(language, "*")
		id++
		d := &TextSearchDict{Header: header(id, language+"_stem"), Template: textSearchSnowball, Options: []Param{{"language", language}}}
		if stops {
			d.Options = append(d.Options, Param{"stopwords", language})
		}
		list = append(list, d)
		asciiWords := id
		switch language {
		case "english":
			english = id
		case "hindi", "russian": // words with Latin letters in these languages are mostly English
			asciiWords = english
		}
		id++
		config(id, language, id-1, asciiWords)
	}
	return list
})

var builtinTextSearchByID = sync.OnceValue(func() map[ID]Descriptor {
	m := map[ID]Descriptor{}
	for _, d := range BuiltinTextSearch() {
		m[d.Head().ID] = d
	}
	return m
})

// TextSearch returns the configuration or dictionary with the ID. It returns nil if it does not exist.
func (c *Collection) TextSearch(id ID) Descriptor {
	if id < FirstUserID {
		return builtinTextSearchByID()[id]
	}
	switch d := c.ByID(id).(type) {
	case *TextSearchConfig, *TextSearchDict:
		return d
	}
	return nil
}

// LookupTextSearch returns the configuration or dictionary with a name.
func (c *Collection) LookupTextSearch(ctx context.Context, kind Kind, name Name) (Descriptor, error) {
	d, err := c.lookupInPath(ctx, name, textSearchClass(kind), func(name string) Descriptor {
		for _, d := range BuiltinTextSearch() {
			if d.Head().Name == name && d.DescKind() == kind {
				return d
			}
		}
		return nil
	})
	if err == nil && d == nil {
		err = sqlstate.New(sqlstate.UndefinedObject, "%s %q does not exist", kind, name.String())
	}
	return d, err
}

// LockTextSearchName locks the name of a configuration or dictionary in a schema. It returns the ID of the object, or 0 if the
// name is free.
func (c *Collection) LockTextSearchName(ctx context.Context, kind Kind, schema ID, name string) (ID, error) {
	return c.lockName(ctx, nameKey{schema, textSearchClass(kind), name})
}

func textSearchClass(kind Kind) nameClass {
	if kind == KindTextSearchConfig {
		return classTextSearchConfig
	}
	return classTextSearchDict
}
