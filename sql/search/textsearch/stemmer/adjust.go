package stemmer

import (
	"cmp"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/turkish"

	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/greek"
	"github.com/spanlite/spanlite/sql/search/textsearch/stemmer/yiddish"
)

// Each function of this file changes the input or the result of an older algorithm, so that the stem is PostgreSQL's.

// stemDanish keeps a double character at the end unless it is a consonant. The older algorithm shortens 0x0e00 to 0x0e0.
func stemDanish(word string) string {
	stem := run(danish.Stem, word)
	last, _ := utf8.DecodeLastRuneInString(stem)
	if doubled := stem + string(last); !strings.ContainsRune(consonants+"aeiouyæåø", last) && strings.HasPrefix(word, doubled) {
		return doubled
	}
	return stem
}

// stemDutch keeps the first three letters out of R1, as in ère. The older algorithm counts three bytes. So letters of one byte, for
// which it has no rule, stand in for the first two.
func stemDutch(word string) string {
	runes := []rune(word)
	var replaced [2]rune
	for i, r := range runes[:min(2, len(runes))] {
		switch {
		case r < utf8.RuneSelf || strings.ContainsRune("äëïöüáéíóú", r): // the algorithm begins by removing these accents
		case r != 'è':
			replaced[i], runes[i] = r, 'Q'
		case i == 0:
			replaced[i], runes[i] = r, 'o'
		}
	}
	runes = []rune(run(dutch.Stem, string(runes)))
	for i, r := range replaced {
		if r != 0 {
			runes[i] = r
		}
	}
	return string(runes)
}

var shortEnglishVerb = regexp.MustCompile(`^'?([aeo](?:bb|dd|ff|gg|mm|nn|pp|rr|tt))(?:ed|ing)`)

// stemEnglish keeps the double consonant of add, egg and off. The older algorithm shortens it as in hopped.
func stemEnglish(word string) string {
	stem := run(english.Stem, word)
	if len(stem) == 2 {
		if m := shortEnglishVerb.FindStringSubmatch(word); m != nil {
			return m[1]
		}
	}
	return stem
}

var (
	frenchElision = regexp.MustCompile(`^(?:[cdjlmnst]|qu)'`)
	// endingWithDiaeresis matches ï at the start of an ending that does not belong to the verbs in -ir.
	endingWithDiaeresis = regexp.MustCompile(`ï(c|f|v|qU|s[mt]|té|ssement|on|e[rz]|èr)`)
	hideDiaeresis       = strings.NewReplacer("ë", "He", "ï", "Hô")
	restoreDiaeresis    = strings.NewReplacer("He", "ë", "Hi", "ï", "Hô", "ï", "H", "")
)

// stemFrench removes an elided word such as l', and treats ë and ï as a consonant followed by e or i.
//
// H stands for that consonant. The endings of the verbs in -ir never begin with ï, so haïr stays. To hide them from the older
// algorithm, the vowel ô stands in for the i, since no rule mentions it.
func stemFrench(word string) string {
	word = word[len(frenchElision.FindString(word)):]
	if !strings.ContainsAny(word, "ëï") {
		return run(french.Stem, word)
	}
	// The neighbours of ë and ï must still see a vowel.
	word = markConsonants(word, actsAsFrenchConsonant)
	word = hideDiaeresis.Replace(endingWithDiaeresis.ReplaceAllString(word, "Hi$1"))
	return restoreDiaeresis.Replace(run(french.Stem, word))
}

func actsAsFrenchConsonant(w letters, i int) bool {
	vowel := func(i int) bool { return w.has(i, "aeiouyâàëéêèïîôûù") }
	glides := func(i int) bool { return w.has(i, "y") || w.has(i, "ui") && vowel(i+1) } // if it follows a vowel
	return vowel(i-1) && glides(i) || w.has(i, "y") && vowel(i+1) && !glides(i+1) || w.has(i, "u") && w.has(i-1, "q")
}

var greekEqual = regexp.MustCompile(`^[ιί][σς][αά](?:([ιί][σς])|[ιί]ζ|[ωώ]θ|$)`)

// stemGreek handles the words that begin with ίσα, which is also an ending of the aorist. The older algorithm removes it even if
// nothing is left. It panics if another such ending follows, so Q then stands in for the first letter.
func stemGreek(word string) string {
	switch m := greekEqual.FindStringSubmatch(word); {
	case m == nil:
		return run(greek.Stem, word)
	case m[1] == "":
		return cmp.Or(run(greek.Stem, word), "ισ")
	}
	return strings.Replace(run(greek.Stem, "Q"+word[lettersEnd(word, 1):]), "Q", "ι", 1)
}

// stemItalian keeps divano apart from diva.
func stemItalian(word string) string {
	if word == "divano" {
		return "divan"
	}
	return run(italian.Stem, word)
}

var (
	toCedilla = strings.NewReplacer("ș", "ş", "ț", "ţ")
	toComma   = strings.NewReplacer("ş", "ș", "ţ", "ț")
)

// stemRomanian accepts s and t with a comma or a cedilla below, and returns them with a comma. The older algorithm only knows the cedilla.
func stemRomanian(word string) string {
	return toComma.Replace(run(romanian.Stem, toCedilla.Replace(word)))
}

// stemRussian treats ё as е.
func stemRussian(word string) string { return run(russian.Stem, strings.ReplaceAll(word, "ё", "е")) }

// stemSwedish shortens -öst to -ös after more letters than l, as in seriöst. This rule is an alternative to the removal of -lig, -ig and -els.
func stemSwedish(word string) string {
	stem := run(swedish.Stem, word)
	s := stemming{word: stem}
	if !s.follows("öst", "iklnprtuv") || !s.endsIn(max(regionAfter(stem, 0, "aeiouyäåö"), lettersEnd(stem, 3)), "öst") {
		return stem
	}
	for _, alternative := range []string{"lig", "ig", "els"} {
		if strings.HasPrefix(word, stem+alternative) {
			return stem
		}
	}
	return strings.TrimSuffix(stem, "t")
}

// stemTurkish removes the endings of a name, which follow an apostrophe.
func stemTurkish(word string) string {
	name, _, _ := strings.Cut(word, "'")
	return run(turkish.Stem, name)
}

var yiddishPrefix = regexp.MustCompile(`^\pM*ג\pM*ע\pM*$`)

// stemYiddish keeps the prefix ge- if it is the whole word, without its vowel points. The older algorithm removes it.
func stemYiddish(word string) string {
	stem := run(yiddish.Stem, word)
	if stem == "" && yiddishPrefix.MatchString(word) {
		return "גע"
	}
	return stem
}
