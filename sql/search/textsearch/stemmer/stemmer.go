// Package stemmer removes the endings of words, with the algorithms of the Snowball project (https://snowballstem.org).
//
// PostgreSQL 15 has the 29 algorithms of Snowball 2.2. The library snowballstem provides 19 of them. Its version is older, and gives
// other stems for a few French, Finnish and Danish words. No library in pure Go has the other ten, so generate.sh compiles them into
// the subpackages.
//
// The stems must never change, because indexes contain them.
package stemmer

//go:generate ./generate.sh $SNOWBALL

import (
	"strings"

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

	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/armenian"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/basque"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/catalan"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/greek"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/hindi"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/indonesian"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/lithuanian"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/nepali"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/serbian"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/yiddish"
)

// Stemmer is the algorithm for a language.
type Stemmer func(*snowballstem.Env) bool

// For returns the stemmer for a language, or nil if there is none.
func For(language string) Stemmer { return stemmers[language] }

// Stem returns the stem of a word in lower case. A word that consists only of endings is its own stem.
func (s Stemmer) Stem(word string) string {
	env := snowballstem.NewEnv(word)
	if s(env); env.Current() == "" {
		return word
	}
	return env.Current()
}

var stemmers = map[string]Stemmer{
	"arabic": arabic.Stem, "armenian": armenian.Stem, "basque": basque.Stem, "catalan": catalan.Stem, "danish": danish.Stem,
	"dutch": dutch.Stem, "english": english.Stem, "finnish": finnish.Stem, "french": stemFrench, "german": german.Stem,
	"greek": greek.Stem, "hindi": hindi.Stem, "hungarian": hungarian.Stem, "indonesian": indonesian.Stem, "irish": irish.Stem,
	"italian": italian.Stem, "lithuanian": lithuanian.Stem, "nepali": nepali.Stem, "norwegian": norwegian.Stem, "porter": porter.Stem,
	"portuguese": portuguese.Stem, "romanian": romanian.Stem, "russian": stemRussian, "serbian": serbian.Stem, "spanish": spanish.Stem,
	"swedish": swedish.Stem, "tamil": tamil.Stem, "turkish": turkish.Stem, "yiddish": yiddish.Stem,
}

// Snowball 2.2 marks a diaeresis with H. The French stemmer treats capital letters as consonants, so its rules skip the mark.
var (
	hideDiaeresis    = strings.NewReplacer("ë", "He", "ï", "Hi")
	restoreDiaeresis = strings.NewReplacer("He", "ë", "Hi", "ï", "H", "")
)

// stemFrench adds the handling of ë and ï from Snowball 2.2 to the older stemmer of the library.
func stemFrench(env *snowballstem.Env) bool {
	env.SetCurrent(hideDiaeresis.Replace(env.Current()))
	ok := french.Stem(env)
	env.SetCurrent(restoreDiaeresis.Replace(env.Current()))
	return ok
}

// stemRussian treats ё as е, like Snowball 2.2.
func stemRussian(env *snowballstem.Env) bool {
	env.SetCurrent(strings.ReplaceAll(env.Current(), "ё", "е"))
	return russian.Stem(env)
}
