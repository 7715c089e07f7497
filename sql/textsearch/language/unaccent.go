package language

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Unaccent removes the accents from Latin and Greek letters, by their decompositions in Unicode. It also replaces the special
// letters of European languages, ligatures and common typographic signs by ASCII. PostgreSQL's extension unaccent replaces more
// rare characters, such as phonetic letters and signs for units.
func Unaccent(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for _, r := range s {
		switch {
		case r <= unicode.MaxASCII:
			b.WriteByte(byte(r))
		case spellings[r] != "":
			b.WriteString(spellings[r])
		case unicode.Is(decomposed, r):
			b.WriteString(strings.Map(withoutMark, norm.NFKD.String(string(r))))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// decomposed are the characters that are replaced by their decomposition without marks.
var decomposed = &unicode.RangeTable{R16: []unicode.Range16{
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
}}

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
var spellings = func() map[rune]string {
	const list = `ÆAE æae ŒOE œoe ßss ẞSS ØO øo ÐD ðd ĐD đd ÞTH þth ĦH ħh ıi ĸq ŁL łl ĿL ŀl ŉ'n ŊN ŋn ŦT ŧt
		¡! ¿? «<< »>> ‹< ›> ‘' ’' ‚, “" ”" „,, ‐- ‑- –- —- −- ©(C) ®(R) ±+/- ×* ÷/`
	m := map[rune]string{'\u00ad': "-"}
	for entry := range strings.FieldsSeq(list) {
		chars := []rune(entry)
		m[chars[0]] = string(chars[1:])
	}
	return m
}()
