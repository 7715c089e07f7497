package unaccent

import (
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// firstEditionRules are the built-in rules of dictionaries that an earlier release has created. They keep rare characters, such as
// phonetic letters and signs for units.
var firstEditionRules = sync.OnceValue(func() *rules {
	r := &rules{replacements: map[string]string{}}
	for entry := range strings.FieldsSeq(spellings) {
		chars := []rune(entry)
		r.add(string(chars[0]), string(chars[1:]))
	}
	for _, span := range decomposed {
		for c := span.Lo; c <= span.Hi; c += span.Stride {
			s := string(rune(c))
			if plain := strings.Map(withoutMark, norm.NFKD.String(s)); plain != s {
				r.add(s, plain)
			}
		}
	}
	return r
})

// decomposed are the characters that are replaced by their decomposition without marks.
var decomposed = []unicode.Range16{
	{Lo: '¼', Hi: 'ǜ', Stride: 1}, // with Latin-1, Latin Extended-A and the vowels of pinyin
	{Lo: 'Ȁ', Hi: 'ȳ', Stride: 1},
	{Lo: 0x300, Hi: 0x34e, Stride: 1}, // combining marks
	{Lo: 'Ά', Hi: 'Ά', Stride: 1},
	{Lo: 'Έ', Hi: 'ώ', Stride: 1},
	{Lo: 'Ё', Hi: 'ё', Stride: 'ё' - 'Ё'},
	{Lo: 'Ḁ', Hi: 'ẙ', Stride: 1},
	{Lo: 'Ạ', Hi: 'ỹ', Stride: 1}, // Vietnamese
	{Lo: '…', Hi: '…', Stride: 1},
	{Lo: 'ﬀ', Hi: 'ﬆ', Stride: 1},
	{Lo: '！', Hi: '～', Stride: 1}, // ASCII in full width
}

func withoutMark(r rune) rune {
	switch {
	case unicode.Is(unicode.Mn, r):
		return -1
	case r == '⁄':
		return '/'
	}
	return r
}

// spellings has characters without a useful decomposition, each followed by its spelling in ASCII.
const spellings = `ÆAE æae ŒOE œoe ßss ẞSS ØO øo ÐD ðd ĐD đd ÞTH þth ĦH ħh ıi ĸq ŁL łl ĿL ŀl ŉ'n ŊN ŋn ŦT ŧt
	¡! ¿? «<< »>> ‹< ›> ‘' ’' ‚, “" ”" „,, ‐- ‑- –- —- −- ©(C) ®(R) ±+/- ×* ÷/` + " \u00ad-"
