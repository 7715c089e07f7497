package stemmer

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const consonants = "bcdfghjklmnpqrstvwxz"

// stemming is a word whose endings are being removed.
//
// Most rules only remove an ending that lies in a region, which is the rest of the word from some byte offset. R1 begins after the
// first non-vowel that follows a vowel. R2 is the same within R1. In "beautiful", R1 is "iful" and R2 is "ul".
type stemming struct {
	word   string
	r1, r2 int
}

func newStemming(word, vowels string) stemming {
	r1 := regionAfter(word, 0, vowels)
	return stemming{word, r1, regionAfter(word, r1, vowels)}
}

// regionAfter returns the offset after the first non-vowel that follows a vowel in word[from:], or the length of word.
func regionAfter(word string, from int, vowels string) int {
	afterVowel := false
	for i, r := range word[from:] {
		isVowel := strings.ContainsRune(vowels, r)
		if afterVowel && !isVowel {
			return from + i + lettersEnd(word[from+i:], 1)
		}
		afterVowel = isVowel
	}
	return len(word)
}

// lettersEnd returns the offset after the first n letters, or the length of a shorter word.
func lettersEnd(word string, n int) int {
	for i := range word {
		if n--; n < 0 {
			return i
		}
	}
	return len(word)
}

// endsIn reports whether the word has an ending, and the ending lies in a region.
func (s *stemming) endsIn(region int, ending string) bool {
	return len(s.word)-len(ending) >= region && strings.HasSuffix(s.word, ending)
}

// longest returns the longest of the endings that the word has in a region, or "". Spaces separate the endings.
func (s *stemming) longest(region int, endings string) (found string) {
	for ending := range strings.FieldsSeq(endings) {
		if len(ending) > len(found) && s.endsIn(region, ending) {
			found = ending
		}
	}
	return found
}

// before returns the word without an ending that it has.
func (s *stemming) before(ending string) *stemming {
	return &stemming{strings.TrimSuffix(s.word, ending), s.r1, s.r2}
}

// follows reports whether the word has an ending, and one of the letters precedes the ending.
func (s *stemming) follows(ending, letters string) bool {
	rest, ok := strings.CutSuffix(s.word, ending)
	last, _ := utf8.DecodeLastRuneInString(rest)
	return ok && strings.ContainsRune(letters, last)
}

// remove removes the longest of the endings that the word has in a region, and reports whether there was one.
func (s *stemming) remove(region int, endings string) bool {
	ending := s.longest(region, endings)
	s.word = strings.TrimSuffix(s.word, ending)
	return ending != ""
}

type letters []rune

// has reports whether letter i exists and is one of a set.
func (w letters) has(i int, set string) bool {
	return i >= 0 && i < len(w) && strings.ContainsRune(set, w[i])
}

// markConsonants puts the vowels that act as consonants into upper case, from left to right. No rule takes a capital for a vowel.
func markConsonants(word string, actsAsConsonant func(w letters, i int) bool) string {
	w := letters(word)
	for i, r := range w {
		if actsAsConsonant(w, i) {
			w[i] = unicode.ToUpper(r)
		}
	}
	return string(w)
}
