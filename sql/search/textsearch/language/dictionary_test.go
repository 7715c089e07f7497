package language

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

func unlimited(int) error { return nil }

// newDictionary makes a dictionary with options such as "accept=off". All files whose names begin with x have the same text.
func newDictionary(t *Template, options, text string, base *Dictionary) (*Dictionary, error) {
	in := &Input{Base: base, Step: unlimited, Read: func(name string) (string, error) {
		if name[0] != 'x' {
			return "", fs.ErrNotExist
		}
		return text, nil
	}}
	for o := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(o, "=")
		in.Options = append(in.Options, Option{name, value})
	}
	return t.New(in)
}

func TestStopWords(t *testing.T) {
	for options, ignored := range map[string]string{"stopwords=english": "The", "stopwords=x": "dog"} {
		d, err := newDictionary(Simple, options+" accept=off", "Dog comment\n\n", nil)
		require.NoError(t, err)
		lexemes, answer, _ := d.Lookup(nil, ignored, unlimited)
		require.True(t, answer == Known && len(lexemes) == 0)
		_, answer, _ = d.Lookup(nil, "cat", unlimited)
		require.Equal(t, Unknown, answer)
	}
	for language := range builtinStopWords() {
		require.NotNil(t, stemmer.For(language))
	}
}

func TestDictionaryErrors(t *testing.T) {
	english, err := newDictionary(Snowball, "language=english stopwords=english", "", nil)
	require.NoError(t, err)
	for _, c := range []struct {
		template            *Template
		options, text, want string
	}{
		{Snowball, "", "", "missing Language parameter"},
		{Snowball, "language=klingon", "", "no Snowball stemmer"},
		{Snowball, "language=dutch accept=true", "", "unrecognized Snowball parameter"},
		{Simple, "accept=true accept=true", "", "multiple Accept parameters"},
		{Simple, "accept=maybe", "", "requires a Boolean value"},
		{Simple, "stopwords=klingon", "", "could not open stop-word file"},
		{Synonym, "synonyms=x/x", "", "invalid text search configuration file name"},
		{Thesaurus, "dictfile=x dictionary=d", ": cat", "unexpected delimiter"},
		{Thesaurus, "dictfile=x dictionary=d", "cat dog", "unexpected end of line"},
		{Thesaurus, "dictfile=x dictionary=d", "cat : *", "unexpected end of line or lexeme"},
		{Thesaurus, "dictfile=x dictionary=d", "cat : dog\nthe cat : dog", `sample word "the" is a stop word (rule 2)`},
		{Thesaurus, "dictfile=x dictionary=d", "cat : the dog", `substitute word "the" is a stop word (rule 1)`},
	} {
		_, err := newDictionary(c.template, c.options, c.text, english)
		require.ErrorContains(t, err, c.want)
	}
}

// phraseConfig returns a configuration with a thesaurus and the dictionary simple for words.
func phraseConfig(rules string) (*Config, error) {
	simple, _ := newDictionary(Simple, "stopwords=english", "", nil)
	phrases, err := newDictionary(Thesaurus, "dictfile=x dictionary=d", rules, simple)
	c := &Config{}
	c[TypeNamed("asciiword")] = []Mapped{{1, phrases}, {2, simple}}
	return c, err
}

func TestThesaurus(t *testing.T) {
	c, err := phraseConfig("new york : *NY\nnew york city hall : city hall\nlord ? ? rings : *lotr")
	require.NoError(t, err)
	for text, want := range map[string]string{
		"new new york, 1 york":   "new NY york",
		"New York city new york": "NY city NY",
		"new york city hall new": "city hall new",
		"lord of the rings":      "lotr",
		"lord of rings":          "lord rings",
	} {
		var words []string
		require.NoError(t, c.NewDocument(unlimited).each(text, func(l []Lexeme, _ textsearch.Position) { words = append(words, l[0].Word) }))
		require.Equal(t, want, strings.Join(words, " "))
	}
}

func TestTooManyLexemes(t *testing.T) {
	c, err := phraseConfig("x : " + strings.Repeat("y ", 1000))
	require.NoError(t, err)
	err = c.NewDocument(unlimited).Add(strings.Repeat("x ", 1000))
	require.Equal(t, sqlstate.ProgramLimitExceeded, sqlstate.CodeOf(err))
}

// FuzzThesaurus checks that the scanner returns each token once.
func FuzzThesaurus(f *testing.F) {
	f.Add("x y : *z w\nx ? y : v\nx : u", "x the x y x")
	f.Fuzz(func(t *testing.T, rules, text string) {
		c, err := phraseConfig(rules)
		if err != nil {
			return
		}
		scan := func(c *Config) (all []Token) {
			s := scanner{config: c, step: unlimited}
			for s.start(text); ; all = append(all, s.tokens...) {
				if ok, _ := s.next(); !ok {
					return all
				}
			}
		}
		require.Equal(t, scan(&Config{}), scan(c))
	})
}
