package stemmer

import "strings"

const germanVowels = "aeiouyäöü"

var (
	// The pair qu replaces itself, so that Quelle gets no umlaut.
	germanSpelling = strings.NewReplacer("ß", "ss", "ae", "ä", "oe", "ö", "ue", "ü", "qu", "qu")
	germanPlain    = strings.NewReplacer("U", "u", "Y", "y", "ä", "a", "ö", "o", "ü", "u")
)

// stemGerman follows the description at https://snowballstem.org/algorithms/german/stemmer.html, as far as PostgreSQL does.
func stemGerman(word string) string {
	word = germanSpelling.Replace(markConsonants(word, func(w letters, i int) bool {
		return w.has(i, "uy") && w.has(i-1, germanVowels) && w.has(i+1, germanVowels)
	}))
	s := newStemming(word, germanVowels)
	s.r1 = max(s.r1, lettersEnd(word, 3))
	removeGermanCase(&s)
	removeGermanDegree(&s)
	removeGermanDerivation(&s)
	return germanPlain.Replace(s.word)
}

// removeGermanCase removes the endings of case, number and gender. As in all German steps, only the longest ending counts, even if it
// begins before the region.
func removeGermanCase(s *stemming) {
	ending := s.longest(0, "e em en er ern es erin erinnen s ln lns")
	switch {
	case !s.endsIn(s.r1, ending), strings.HasSuffix(s.word, "system"), ending == "s" && !s.follows("s", "bdfghklmnrt"):
	case ending == "ln" || ending == "lns":
		s.remove(0, "n ns")
	case s.remove(0, ending) && strings.HasSuffix(s.word, "niss") && (ending == "e" || ending == "en" || ending == "es"):
		s.remove(0, "s")
	}
}

// removeGermanDegree removes the endings of comparatives and superlatives.
func removeGermanDegree(s *stemming) {
	ending := s.longest(0, "en er est st")
	if ending != "st" || s.follows("st", "bdfghklmnt") && s.endsIn(lettersEnd(s.word, 4), "st") {
		s.remove(s.r1, ending)
	}
}

// removeGermanDerivation removes up to two endings that derive a word from another.
func removeGermanDerivation(s *stemming) {
	switch {
	case s.remove(s.r2, "end ung"):
		if !s.follows("ig", "e") {
			s.remove(s.r2, "ig")
		}
	case s.remove(s.r2, "lich heit"):
		s.remove(s.r1, "er en")
	case s.remove(s.r2, "keit"):
		s.remove(s.r2, "lich ig")
	case s.longest(0, "eig eik eisch") == "":
		s.remove(s.r2, "ig ik isch")
	}
}
