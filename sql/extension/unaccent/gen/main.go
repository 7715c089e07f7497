// Command gen writes the built-in rules of the extension unaccent. Its argument is the folder of Unicode's CLDR 41, as in the Debian
// package unicode-cldr-core. It derives the rules from the same data as PostgreSQL 18.
package main

import (
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/spanlite/spanlite/sql/quote"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Println("the rules of unaccent stay as they are, because CLDR is not set")
		return
	}
	transform, err := os.ReadFile(filepath.Join(os.Args[1], "common/transforms/Latin-ASCII.xml"))
	if err != nil {
		log.Fatal(err)
	}
	rules := map[rune]string{'Ё': "Е", 'ё': "е", '℃': "°C", '℉': "°F", '℗': "(P)"}
	addTransform(rules, string(transform))
	for r := range unicode.MaxRune {
		if letters := plainLetters(r); letters != "" || unicode.Is(accents, r) {
			rules[r] = letters
		}
	}
	var out []byte
	for _, r := range slices.Sorted(maps.Keys(rules)) {
		to := rules[r]
		if strings.ContainsAny(to, ` "`) {
			to = quote.Ident(to) // the format quotes as SQL does
		}
		out = fmt.Appendln(out, strings.TrimSpace(string(r)+" "+to))
	}
	if err := os.WriteFile("rules_gen.txt", out, 0o644); err != nil {
		log.Fatal(err)
	}
}

// accents are the combining marks that are removed.
var accents = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: 0x300, Hi: 0x362, Stride: 1}, {Lo: 0x20dd, Hi: 0x20e0, Stride: 1}, {Lo: 0x20e2, Hi: 0x20e4, Stride: 1},
}}

// plainLetters returns the basic Latin or Greek letters of a letter with marks, of a variant or of a ligature. It returns "" for other
// characters.
func plainLetters(r rune) string {
	parts := []rune(norm.NFKD.String(string(r)))
	if !unicode.IsLetter(r) || parts[0] == r || isGreekSymbol(r) {
		return ""
	}
	if s := string(r); !norm.NFD.IsNormalString(s) && norm.NFD.String(s) != string(parts) { // the base is a variant of a letter
		return ""
	}
	letters := string(slices.DeleteFunc(parts, unicode.IsMark))
	if !basicLetters.MatchString(letters) {
		return ""
	}
	return letters
}

// isGreekSymbol reports whether r is a mathematical variant of a symbol such as ϑ, which is itself only a variant of a letter.
func isGreekSymbol(r rune) bool {
	const first, last, alphabet = 0x1d6a8, 0x1d7c9, 58 // five alphabets in different styles
	i := (r - first) % alphabet
	return r >= first && r <= last && (i == 17 || i >= 52)
}

var basicLetters = regexp.MustCompile(`^[a-zA-Zα-ωΑ-Ω]+$`)

// transformRule matches a line such as "Æ → AE ;".
var transformRule = regexp.MustCompile(`(?m)^(.|\\u[[:xdigit:]]{4}) → (?:'(.+)'|(.+)) ;`)

// addTransform adds the rules of a transform that replace one character.
func addTransform(rules map[rune]string, transform string) {
	unescape := strings.NewReplacer(`\'`, `'`, `\"`, `"`)
	for _, m := range transformRule.FindAllStringSubmatch(transform, -1) {
		from, _, _, err := strconv.UnquoteChar(m[1], 0)
		if to := unescape.Replace(m[2] + m[3]); err == nil && strings.TrimSpace(to) != "" && !unicode.IsSpace(from) {
			rules[from] = to
		}
	}
}
