package fuzzystrmatch

// This file has Metaphone (Lawrence Philips, 1990) in the variant of PostgreSQL. In its codes, X is the sound of "sh" and 0 that of "th".

const (
	vowels     = "AEIOU"
	softVowels = "EIY" // make a preceding C or G soft
)

// metaphone returns at most limit letters of the code of a word.
func metaphone(w word, limit int) string {
	for w.remaining() > 0 && !w.isLetter(0) {
		w.pos++
	}
	code, n := initialSound(&w)
	for w.pos += n; w.remaining() > 0 && len(code) < limit; w.pos += n {
		var next string
		next, n = laterSound(&w)
		code += next
	}
	return code[:min(len(code), limit)]
}

// initialSound applies the rules that hold only for the first letter. It returns a code and the number of letters that it stands for.
func initialSound(w *word) (code string, letters int) {
	switch {
	case w.has(0, "AE", "GN", "KN", "PN", "WH", "WR"):
		return string(w.byteAt(1)), 2
	case w.isOneOf(0, vowels):
		return string(w.byteAt(0)), 1
	case w.has(0, "W") && w.isOneOf(1, vowels):
		return "W", 2
	case w.has(0, "X"):
		return "S", 1
	}
	return "", 0
}

// laterSound returns the code at the position and the number of letters that it stands for.
func laterSound(w *word) (code string, letters int) {
	c := w.byteAt(0)
	if c == w.byteAt(-1) && c != 'C' || isSilent(w) {
		return "", 1
	}
	switch {
	case w.has(0, "CIA", "SIA", "SIO", "TIA", "TIO"):
		return "X", 1
	case w.has(0, "CHR"), w.has(-1, "SCH"):
		return "K", 2
	case w.has(0, "SCHW"):
		return "X", 3
	case w.has(0, "CH", "SH"):
		return "X", 2
	case w.has(0, "TH"):
		return "0", 2
	case w.has(0, "GH"):
		return "F", 2
	case w.has(0, "DGE", "DGI", "DGY"):
		return "J", 2
	case c == 'G' && w.isOneOf(1, softVowels):
		return "J", 1
	case c == 'C' && w.isOneOf(1, softVowels), c == 'Z':
		return "S", 1
	case w.isOneOf(0, "CGQ"):
		return "K", 1
	case w.has(0, "PH", "V"):
		return "F", 1
	case c == 'D':
		return "T", 1
	case c == 'X':
		return "KS", 1
	}
	return string(c), 1
}

// isSilent reports whether the byte at the position has no code.
func isSilent(w *word) bool {
	switch w.byteAt(0) {
	case 'B':
		return w.has(-1, "M")
	case 'C':
		return w.has(-1, "S") && w.isOneOf(1, softVowels) && !w.has(1, "IA")
	case 'G':
		return w.has(1, "H") && (w.isOneOf(-3, "BDH") || w.has(-4, "H")) || w.has(1, "N") && !w.isLetter(2) || w.has(1, "NED")
	case 'H':
		return !w.isOneOf(1, vowels) || w.isOneOf(-1, "CGPST")
	case 'K':
		return w.has(-1, "C")
	case 'W', 'Y':
		return !w.isOneOf(1, vowels)
	}
	return !w.isLetter(0) || w.isOneOf(0, vowels)
}
