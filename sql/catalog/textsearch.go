package catalog

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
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
	// Template is the OID of the template (see TextSearchTemplate).
	Template ID      `d:"2"`
	Options  []Param `d:"3"`
	// Extension is the extension that has created the dictionary, or 0.
	Extension ID `d:"4"`
	// Files are the files that the options name, as they were when the dictionary was created or last altered.
	Files []DictionaryFile `d:"55"`
	// Base is the dictionary that the option BaseOption of a thesaurus names.
	Base ID `d:"56"`
	// TemplateExtension is the extension that has the template of a user's dictionary, or 0.
	TemplateExtension ID `d:"57"`
}

// BaseOption is the option of a thesaurus that names another dictionary.
const BaseOption = "dictionary"

// TextSearchTemplate returns the template with an OID, or nil. It may belong to an extension.
func TextSearchTemplate(id ID) *language.Template {
	lists := [][]*language.Template{language.Templates}
	for i := range available {
		lists = append(lists, available[i].Templates)
	}
	for _, t := range slices.Concat(lists...) {
		if ID(t.OID) == id {
			return t
		}
	}
	return nil
}

// LookupTemplate returns the text search template with a name. If it belongs to an extension, from is the ID of the extension.
func (c *Collection) LookupTemplate(ctx context.Context, name Name) (t *language.Template, from ID, err error) {
	named := func(t *language.Template) bool { return t.Name == name.Name }
	if i := slices.IndexFunc(language.Templates, named); i >= 0 && (name.Schema == "" || name.Schema == PgCatalogName) {
		return language.Templates[i], 0, nil
	}
	for _, a := range available {
		if i := slices.IndexFunc(a.Templates, named); i >= 0 {
			if e, err := c.ExtensionIn(ctx, name.Schema, a.Name); err != nil {
				return nil, 0, err
			} else if e != nil {
				return a.Templates[i], e.ID, nil
			}
		}
	}
	return nil, 0, sqlstate.New(sqlstate.UndefinedObject, "text search template %q does not exist", name.String())
}

// DictionaryInSchemaOf returns the dictionary with a name in the schema of an extension. It checks no privileges.
func (c *Collection) DictionaryInSchemaOf(ctx context.Context, extension, name string) (ID, error) {
	e, err := c.LookupExtension(ctx, extension)
	if err != nil {
		return 0, err
	} else if e == nil {
		return 0, sqlstate.New(sqlstate.UndefinedObject, "extension %q does not exist", extension)
	}
	t, ok, err := c.lookup(ctx, nameKey{e.Schema, classTextSearchDict, name})
	if !ok && err == nil {
		err = sqlstate.New(sqlstate.UndefinedObject, "text search dictionary %q does not exist", c.SchemaName(e.Schema)+"."+name)
	}
	return t.id, err
}

// The OIDs that initdb gives to the objects of full-text search. After the template snowball come the dictionary and the configuration
// of the first language, then those of the next.
const (
	TextSearchParserDefault = ID(3722)
	TextSearchConfigSimple  = ID(3748)
	textSearchDictSimple    = ID(3765)
)

// DescKind returns KindTextSearchConfig.
func (*TextSearchConfig) DescKind() Kind { return KindTextSearchConfig }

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

// OptionText returns the options of a dictionary as CREATE TEXT SEARCH DICTIONARY accepts them. A user-defined base has its
// present name and its schema, because dumps are restored without a search path.
func (c *Collection) OptionText(d *TextSearchDict) string {
	var b strings.Builder
	for i, o := range d.Options {
		if i > 0 {
			b.WriteString(", ")
		}
		if base := c.ByID(d.Base); base != nil && o.Name == BaseOption {
			o.Value = c.FullName(base.Head())
		}
		b.WriteString(quote.Ident(o.Name) + " = ")
		if _, err := strconv.ParseFloat(o.Value, 64); err == nil {
			b.WriteString(o.Value)
		} else {
			b.WriteString(quote.Literal(o.Value))
		}
	}
	return b.String()
}

// searchLanguages are the languages that have a configuration in PostgreSQL 15, in the order of their OIDs. A star marks those
// with a list of ignored words. PostgreSQL also has one for Nepali, which Snowball does not publish.
const searchLanguages = `arabic armenian basque catalan danish* dutch* english* finnish* french* german* greek hindi hungarian*
	indonesian irish italian* lithuanian nepali norwegian* portuguese* romanian russian* serbian spanish* swedish* tamil turkish*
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
	list = append(list, &TextSearchDict{Header: header(textSearchDictSimple, "simple"), Template: ID(language.Simple.OID)})
	snowball := ID(language.Snowball.OID)
	id, english := snowball, ID(0)
	for language := range strings.FieldsSeq(searchLanguages) {
		language, stops := strings.CutSuffix(language, "*")
		id++
		d := &TextSearchDict{Header: header(id, language+"_stem"), Template: snowball, Options: []Param{{"language", language}}}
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
	d, err := c.lookupInPath(ctx, name, TextSearchClass(kind), func(name string) Descriptor {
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

// TextSearchClass returns the name space of configurations or dictionaries.
func TextSearchClass(kind Kind) NameClass {
	if kind == KindTextSearchConfig {
		return classTextSearchConfig
	}
	return classTextSearchDict
}
