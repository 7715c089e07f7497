package stemmer

import (
	"strings"
	"unicode/utf8"
)

const (
	finnishVowels     = "aeiouyäö"
	finnishLongVowels = "aa ee ii oo uu ää öö"
)

// stemFinnish follows the description at https://snowballstem.org/algorithms/finnish/stemmer.html.
func stemFinnish(word string) string {
	s := newStemming(word, finnishVowels)
	removeFinnishParticle(&s)
	removeFinnishPossessive(&s)
	hadCase := removeFinnishCase(&s)
	removeFinnishComparative(&s, "mpi mpa mpä mmi mma mmä impi impa impä immi imma immä eja ejä")
	if hadCase {
		s.remove(s.r1, "i j")
	} else if s.follows("t", finnishVowels) && s.before("t").longest(s.r1, "a e i o u y ä ö") != "" {
		s.remove(0, "t")
		removeFinnishComparative(&s, "mma imma")
	}
	tidyFinnish(&s)
	return s.word
}

func removeFinnishParticle(s *stemming) {
	if ending := s.longest(s.r1, "kin kaan kään ko kö han hän pa pä"); s.follows(ending, "nt"+finnishVowels) && s.remove(0, ending) {
		return
	}
	s.remove(s.r2, "sti")
}

// finnishPossessives has the possessive endings that need one of certain case endings before them.
var finnishPossessives = map[string]string{"an": "ta ssa sta lla lta na", "än": "tä ssä stä llä ltä nä", "en": "lle ine"}

func removeFinnishPossessive(s *stemming) {
	ending := s.longest(s.r1, "si ni nsa nsä mme nne an än en")
	if cases := finnishPossessives[ending]; cases != "" && s.before(ending).longest(0, cases) == "" || ending == "si" && s.follows("si", "k") {
		return
	}
	if s.remove(0, ending); ending == "ni" && strings.HasSuffix(s.word, "kse") {
		s.word = strings.TrimSuffix(s.word, "e") + "i"
	}
}

// removeFinnishCase removes the ending of a case, and reports whether there was one.
func removeFinnishCase(s *stemming) bool {
	// These endings count only if the letters before them fit and lie in R1. Otherwise their last letter is the ending.
	if ending := s.longest(s.r1, "siin den tten"); ending != "" && s.before(ending).longest(s.r1, "ai ei ii oi ui äi öi") != "" {
		return s.remove(0, ending)
	}
	if s.endsIn(s.r1, "seen") && s.before("seen").longest(s.r1, finnishLongVowels) != "" {
		return s.remove(0, "seen")
	}
	ending := s.longest(s.r1, "han hen hin hon hän hön n a ä tta ttä ta tä ssa ssä sta stä lla llä lta ltä lle na nä ksi ine")
	rest := s.before(ending)
	switch ending {
	case "han", "hen", "hin", "hon", "hän", "hön": // the illative repeats the vowel before it
		return s.follows(ending, strings.Trim(ending, "hn")) && s.remove(0, ending)
	case "a", "ä":
		return rest.follows(rest.longest(0, "a e i o u y ä ö"), consonants) && s.follows(ending, finnishVowels) && s.remove(0, ending)
	case "tta", "ttä":
		return s.follows(ending, "e") && s.remove(0, ending)
	case "n":
		if rest.longest(0, finnishLongVowels+" ie") != "" {
			s.word = withoutLast(rest.word)
			return true
		}
	}
	return s.remove(0, ending)
}

// removeFinnishComparative removes one of the endings in R2. An ending that begins with m stays after po.
func removeFinnishComparative(s *stemming, endings string) {
	if ending := s.longest(s.r2, endings); !strings.HasPrefix(ending, "m") || !strings.HasSuffix(s.word, "po"+ending) {
		s.remove(0, ending)
	}
}

// tidyFinnish removes the letters at the end of a stem that vary between the forms of a word.
func tidyFinnish(s *stemming) {
	if len(s.word) < s.r1 {
		return
	}
	if s.longest(s.r1, finnishLongVowels) != "" {
		s.word = withoutLast(s.word)
	}
	if vowel := s.longest(s.r1+1, "a ä e i"); s.follows(vowel, consonants) {
		s.remove(0, vowel)
	}
	if s.longest(s.r1, "oj uj") != "" {
		s.remove(0, "j")
	}
	if s.endsIn(s.r1, "jo") {
		s.remove(0, "o")
	}
	// A double consonant before the last vowels becomes single.
	head := strings.TrimRight(s.word, finnishVowels)
	if n := len(head); n >= 2 && head[n-1] == head[n-2] && strings.IndexByte(consonants, head[n-1]) >= 0 {
		s.word = head[:n-1] + s.word[n:]
	}
}

func withoutLast(word string) string {
	_, size := utf8.DecodeLastRuneInString(word)
	return word[:len(word)-size]
}
