// Package stemmer removes the endings of words, with the algorithms of the Snowball project (https://snowballstem.org).
//
// The stems are those of PostgreSQL 18, so that a search finds a tsvector that PostgreSQL has computed. They must never change,
// because indexes contain them.
//
// No library in pure Go has that version of the algorithms. Most languages use the older library snowballstem, and generate.sh
// compiles ten more from Snowball 2.2 into the subpackages. adjust.go makes up for small changes of the algorithms since then.
// German and Finnish have changed more, and are written by hand.
package stemmer

//go:generate ./generate.sh $SNOWBALL

import (
	"cmp"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/irish"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/porter"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/tamil"

	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/armenian"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/basque"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/catalan"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/hindi"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/indonesian"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/lithuanian"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/nepali"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/serbian"
)

// Stemmer is the algorithm for a language. Its result can be empty.
type Stemmer func(word string) string

// For returns the stemmer for a language, or nil if there is none.
func For(language string) Stemmer { return stemmers[language] }

// Stem returns the stem of a word in lower case. A word that consists only of endings is its own stem.
func (s Stemmer) Stem(word string) string { return cmp.Or(s(word), word) }

var stemmers = map[string]Stemmer{
	"danish": stemDanish, "dutch": stemDutch, "english": stemEnglish, "finnish": stemFinnish, "french": stemFrench, "german": stemGerman,
	"greek": stemGreek, "italian": stemItalian, "romanian": stemRomanian, "russian": stemRussian, "swedish": stemSwedish,
	"turkish": stemTurkish, "yiddish": stemYiddish,

	"arabic": unchanged(arabic.Stem), "armenian": unchanged(armenian.Stem), "basque": unchanged(basque.Stem),
	"catalan": unchanged(catalan.Stem), "hindi": unchanged(hindi.Stem), "hungarian": unchanged(hungarian.Stem),
	"indonesian": unchanged(indonesian.Stem), "irish": unchanged(irish.Stem), "lithuanian": unchanged(lithuanian.Stem),
	"nepali": unchanged(nepali.Stem), "norwegian": unchanged(norwegian.Stem), "porter": unchanged(porter.Stem),
	"portuguese": unchanged(portuguese.Stem), "serbian": unchanged(serbian.Stem), "spanish": unchanged(spanish.Stem),
	"tamil": unchanged(tamil.Stem),
}

// algorithm is a stemmer that the compiler of Snowball has generated.
type algorithm func(*snowballstem.Env) bool

func run(a algorithm, word string) string {
	env := snowballstem.NewEnv(word)
	a(env)
	return env.Current()
}

func unchanged(a algorithm) Stemmer { return func(word string) string { return run(a, word) } }
