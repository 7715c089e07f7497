package builtins

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/types/collate"
	"github.com/spanlite/spanlite/sql/types/regex"
	"golang.org/x/text/cases"
	"golang.org/x/text/language"
)

// The functions of this file return the conversions of case for a locale of ICU or of the provider builtin. A conversion is not safe for
// concurrent use.

func casingLanguage(locale string) language.Tag {
	if locale == collate.UnicodeFast {
		return language.Und
	}
	return collate.Language(locale)
}

func lowerIn(locale string) func(string) string {
	if locale == collate.UnicodeSimple {
		return strings.ToLower
	}
	return cases.Lower(casingLanguage(locale)).String
}

func upperIn(locale string) func(string) string {
	if locale == collate.UnicodeSimple {
		return strings.ToUpper
	}
	return cases.Upper(casingLanguage(locale)).String
}

var foldTurkic = strings.NewReplacer("I", "ı", "İ", "i")

// upperCherokee converts a small letter of Cherokee. Unicode folds this script to its capitals, but package cases swaps the two cases.
func upperCherokee(r rune) rune {
	if r >= 'Ꭰ' && unicode.Is(unicode.Cherokee, r) {
		return unicode.ToUpper(r)
	}
	return r
}

func foldIn(locale string) func(string) string {
	caser := cases.Fold()
	full := func(s string) string { return strings.Map(upperCherokee, caser.String(s)) }
	if locale == collate.UnicodeSimple {
		simple := func(r rune) rune {
			if r < utf8.RuneSelf {
				return unicode.ToLower(r)
			}
			if folded := []rune(full(string(r))); len(folded) == 1 {
				return folded[0]
			}
			if r == 'İ' { // only Turkic languages fold it to one character
				return r
			}
			return unicode.ToLower(r)
		}
		return func(s string) string { return strings.Map(simple, s) }
	}
	if base, _ := casingLanguage(locale).Base(); base.String() == "tr" || base.String() == "az" {
		return func(s string) string { return full(foldTurkic.Replace(s)) }
	}
	return full
}

// numberWord matches a word of ICU that begins with a digit, after the character that precedes it.
var numberWord = regexp.MustCompile(`(?:^|[^\pL\pM\p{Nd}\p{Pc}])\p{Pc}*\p{Nd}(?:\pL['’.·]\pL|[\pL\pM\p{Nd}\p{Pc}])*`)

// initcapIn capitalises the first character of each word. So "1st" stays as it is, although cases.Title would make it "1St".
func initcapIn(locale string) func(string) string {
	lower := lowerIn(locale)
	if locale == collate.UnicodeSimple {
		return eachWord(func(r rune) bool { return regex.Alphabetic(r) || r >= '0' && r <= '9' }, func(first, word string) string {
			return strings.ToUpper(first) + lower(word[len(first):])
		})
	}
	title := cases.Title(casingLanguage(locale)).String
	if locale == collate.UnicodeFast {
		return eachWord(func(r rune) bool { return regex.Alphabetic(r) || unicode.IsDigit(r) }, func(first, word string) string {
			return title(first) + strings.TrimPrefix(lower(word), lower(first)) // the case of a sigma depends on the letter before it
		})
	}
	return func(s string) string {
		var out strings.Builder
		done := 0
		for _, m := range numberWord.FindAllStringIndex(s, -1) {
			out.WriteString(title(s[done:m[0]]))
			out.WriteString(lower(s[m[0]:m[1]]))
			done = m[1]
		}
		return out.String() + title(s[done:])
	}
}

// eachWord returns a function that converts each sequence of characters for which inWord is true. first is its first character.
func eachWord(inWord func(rune) bool, convert func(first, word string) string) func(string) string {
	return func(s string) string {
		var out strings.Builder
		for {
			start := strings.IndexFunc(s, inWord)
			if start < 0 {
				return out.String() + s
			}
			out.WriteString(s[:start])
			s = s[start:]
			end := strings.IndexFunc(s, func(r rune) bool { return !inWord(r) })
			if end < 0 {
				end = len(s)
			}
			_, size := utf8.DecodeRuneInString(s)
			out.WriteString(convert(s[:size], s[:end]))
			s = s[end:]
		}
	}
}
