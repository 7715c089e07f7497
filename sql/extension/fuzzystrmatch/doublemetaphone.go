package fuzzystrmatch

import (
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// This file has Double Metaphone (Lawrence Philips, 2000). It gives a name two codes, because names from languages other than
// English often have two pronunciations. Each consonant has a list of rules, of which the first matching one applies.

// doubleCodeLen is the maximal length of both codes.
const doubleCodeLen = 4

// A sound is the result of a rule: two codes, and the number of letters that they replace.
type sound struct {
	primary, alternate string
	letters            int
}

// both returns a sound with only one pronunciation.
func both(code string, letters int) sound { return sound{code, code, letters} }

// A name is a word with a guess at its origin.
type name struct {
	word
	slavoGermanic bool
}

// doubleMetaphone returns the two codes of a text.
func doubleMetaphone(s string, m *types.Meter) (primary, alternate string, err error) {
	w, err := newWord(s, m)
	if err != nil {
		return "", "", err
	}
	n := name{w, strings.Contains(w.text, "K") || strings.Contains(w.text, "W") || strings.Contains(w.text, "CZ")}
	for n.remaining() > 0 && min(len(primary), len(alternate)) < doubleCodeLen && err == nil {
		next := n.sound()
		primary, alternate = appendCode(primary, next.primary), appendCode(alternate, next.alternate)
		n.pos += next.letters
		err = m.Step(next.letters)
	}
	return primary, alternate, err
}

func appendCode(code, more string) string {
	return code + more[:min(len(more), doubleCodeLen-len(code))]
}

func (n *name) isFirst() bool           { return n.pos == 0 }
func (n *name) isLast() bool            { return n.remaining() == 1 }
func (n *name) isVowel(offset int) bool { return n.isOneOf(offset, vowels+"Y") }
func (n *name) isGermanic() bool        { return n.begins("VAN ", "VON ", "SCH") }

// PostgreSQL reads these bytes as letters of Latin-1, whatever the encoding is. The rules do the same, so that the codes are equal.
const (
	cedillaC = 0xc7
	tildeN   = 0xd1
)

// sound returns the sound at the position.
func (n *name) sound() sound {
	switch {
	case !n.isFirst():
	case n.has(0, "GN", "KN", "PN", "PS", "WR"):
		return both("", 1)
	case n.isVowel(0):
		return both("A", 1)
	case n.has(0, "X"):
		return both("S", 1)
	}
	switch c := n.byteAt(0); c {
	case 'B':
		return both("P", n.lengthWith("B"))
	case 'C':
		return n.soundOfC()
	case 'D':
		return n.soundOfD()
	case 'F', 'K', 'N':
		return both(string(c), n.lengthWith(string(c)))
	case 'G':
		return n.soundOfG()
	case 'H':
		if (n.isFirst() || n.isVowel(-1)) && n.isVowel(1) {
			return both("H", 2)
		}
	case 'J':
		return n.soundOfJ()
	case 'L':
		return n.soundOfL()
	case 'M':
		if n.has(-1, "UMB") && (n.remaining() == 2 || n.has(2, "ER")) {
			return both("M", 2)
		}
		return both("M", n.lengthWith("M"))
	case 'P':
		if n.has(1, "H") {
			return both("F", 2)
		}
		return both("P", n.lengthWith("BP"))
	case 'Q':
		return both("K", n.lengthWith("Q"))
	case 'R':
		if n.isLast() && !n.slavoGermanic && n.has(-2, "IE") && !n.has(-4, "MA", "ME") { // French
			return sound{"", "R", 1}
		}
		return both("R", n.lengthWith("R"))
	case 'S':
		return n.soundOfS()
	case 'T':
		return n.soundOfT()
	case 'V':
		return both("F", n.lengthWith("V"))
	case 'W':
		return n.soundOfW()
	case 'X':
		if !n.isLast() || !n.has(-2, "AU", "OU") { // not French
			return both("KS", n.lengthWith("CX"))
		}
	case 'Z':
		return n.soundOfZ()
	case cedillaC:
		return both("S", 1)
	case tildeN:
		return both("N", 1)
	}
	return both("", 1)
}

func (n *name) soundOfC() sound {
	double := n.has(1, "C") && !(n.pos == 1 && n.begins("M"))
	switch {
	case n.has(1, "H"):
		return n.soundOfCH()
	case n.isFirst() && n.has(0, "CAESAR"):
		return both("S", 2)
	case n.has(1, "Z") && !n.has(-2, "WI"):
		return sound{"S", "X", 2}
	case n.has(1, "CIA"):
		return both("X", 3)
	case double && (!n.isOneOf(2, "EHI") || n.has(2, "HU")), n.isOneOf(1, "GKQ"):
		return both("K", 2)
	case double && (n.pos == 1 && n.begins("A") || n.has(-1, "UCCEE", "UCCES")):
		return both("KS", 3)
	case double: // Italian
		return both("X", 3)
	case n.has(1, "IA", "IE", "IO"):
		return sound{"S", "X", 2}
	case n.isOneOf(1, softVowels):
		return both("S", 2)
	case n.has(1, " C", " G", " Q"): // after Mac
		return both("K", 3)
	case n.has(1, "CE", "CI"):
		return both("K", 1)
	}
	return both("K", n.lengthWith("C"))
}

func (n *name) soundOfCH() sound {
	german := n.pos > 1 && !n.isVowel(-2) && n.has(-1, "A") && (!n.isOneOf(2, "EI") || n.has(-2, "BACHER", "MACHER"))
	greek := n.isFirst() && n.has(2, "ARAC", "ARIS", "EM", "OR", "YM") && !n.has(2, "ORE") || n.has(-2, "ARCHIT", "ORCHES", "ORCHID")
	beforeConsonant := n.isOneOf(2, "ST") || (n.isFirst() || n.isOneOf(-1, "AEOU")) && n.isOneOf(2, "BFHLMNRVW ")
	switch {
	case german, n.has(2, "IA"):
		return both("K", 2)
	case !n.isFirst() && n.has(2, "AE"):
		return sound{"K", "X", 2}
	case greek, beforeConsonant, n.isGermanic(), n.begins("MC"):
		return both("K", 2)
	case n.isFirst():
		return both("X", 2)
	}
	return sound{"X", "K", 2}
}

func (n *name) soundOfD() sound {
	switch {
	case !n.has(1, "G"):
		return both("T", n.lengthWith("DT"))
	case n.isOneOf(2, softVowels):
		return both("J", 3)
	}
	return both("TK", 2)
}

func (n *name) soundOfG() sound {
	switch {
	case n.has(1, "H"):
		return both(n.codeOfGH(), 2)
	case n.has(1, "N"):
		return n.soundOfGN()
	case n.has(1, "LI") && !n.slavoGermanic:
		return sound{"KL", "L", 2}
	case n.isFirst() && n.has(1, "EB", "EI", "EL", "EP", "ES", "EY", "IB", "IE", "IL", "IN"),
		n.has(1, "ER", "Y") && !n.isOneOf(-1, "EI") && !n.has(-1, "OGY", "RGY") && !n.begins("DANGER", "MANGER", "RANGER"):
		return sound{"K", "J", 2}
	case !n.isOneOf(1, softVowels) && !n.has(-1, "AGGI", "OGGI"):
		return both("K", n.lengthWith("G"))
	case n.isGermanic(), n.has(1, "ET"):
		return both("K", 2)
	case n.has(1, "IER "): // French
		return both("J", 2)
	}
	return sound{"J", "K", 2}
}

func (n *name) codeOfGH() string {
	switch {
	case n.isFirst() && n.has(2, "I"):
		return "J"
	case !n.isVowel(-1):
		return "K"
	case n.isOneOf(-2, "BDH"), n.isOneOf(-3, "BDH"), n.isOneOf(-4, "BH"), n.has(-1, "I"):
		return ""
	case n.has(-1, "U") && n.isOneOf(-3, "CGLRT"):
		return "F"
	}
	return "K"
}

func (n *name) soundOfGN() sound {
	switch {
	case n.slavoGermanic:
	case n.pos == 1 && n.isVowel(-1):
		return sound{"KN", "N", 2}
	case !n.has(2, "EY"):
		return sound{"N", "KN", 2}
	}
	return both("KN", 2)
}

func (n *name) soundOfJ() sound {
	letters := n.lengthWith("J")
	switch {
	case n.begins("SAN "), n.isFirst() && n.has(0, "JOSE "):
		return both("H", 1)
	case n.has(0, "JOSE"), n.isVowel(-1) && n.isOneOf(1, "AO") && !n.slavoGermanic: // Spanish
		return sound{"J", "H", 1}
	case n.isFirst():
		return sound{"J", "A", letters}
	case n.isLast():
		return sound{"J", "", 1}
	case n.isOneOf(1, "BKLMNSTZ"), n.isOneOf(-1, "KLS"):
		return both("", letters)
	}
	return both("J", letters)
}

func (n *name) soundOfL() sound {
	spanishEnd := n.has(n.remaining()-2, "AS", "OS") || n.isOneOf(n.remaining()-1, "AO")
	if n.remaining() == 3 && n.has(-1, "ALLE", "ILLA", "ILLO") || spanishEnd && n.has(-1, "ALLE") {
		return sound{"L", "", 2}
	}
	return both("L", n.lengthWith("L"))
}

func (n *name) soundOfS() sound {
	switch {
	case n.has(-1, "ISL", "YSL"):
		return both("", 1)
	case n.isFirst() && n.has(0, "SUGAR"):
		return sound{"X", "S", 1}
	case n.has(1, "HEIM", "HOEK", "HOLM", "HOLZ"):
		return both("S", 2)
	case n.has(1, "H"):
		return both("X", 2)
	case n.has(1, "IA", "IO") && !n.slavoGermanic:
		return sound{"S", "X", 3}
	case n.has(1, "IA", "IO", "CE", "CI", "CY"):
		return both("S", 3)
	case n.isFirst() && n.isOneOf(1, "LMNW"), n.has(1, "Z"):
		return sound{"S", "X", n.lengthWith("Z")}
	case n.has(1, "CH"):
		return n.soundOfSCH()
	case n.has(1, "C"):
		return both("SK", 3)
	case n.isLast() && n.has(-2, "AI", "OI"): // French
		return sound{"", "S", 1}
	}
	return both("S", n.lengthWith("S"))
}

func (n *name) soundOfSCH() sound {
	switch {
	case n.has(3, "EN", "ER"):
		return sound{"X", "SK", 3}
	case n.has(3, "ED", "EM", "OO", "UY"): // Dutch
		return both("SK", 3)
	case n.isFirst() && !n.isVowel(3) && !n.has(3, "W"):
		return sound{"X", "S", 3}
	}
	return both("X", 3)
}

func (n *name) soundOfT() sound {
	switch {
	case n.has(1, "CH", "IA", "ION"):
		return both("X", 3)
	case !n.has(1, "H", "TH"):
		return both("T", n.lengthWith("DT"))
	case n.has(2, "AM", "OM"), n.isGermanic():
		return both("T", 2)
	}
	return sound{"0", "T", 2}
}

func (n *name) soundOfW() sound {
	polish := n.has(1, "ICZ", "ITZ")
	switch {
	case n.has(1, "R"):
		return both("R", 2)
	case n.isFirst() && polish:
		return sound{"ATS", "FFX", 4}
	case n.isFirst() && n.isVowel(1):
		return sound{"A", "F", 1}
	case n.isFirst() && n.has(1, "H"):
		return both("A", 1)
	case n.isLast() && n.isVowel(-1), n.isOneOf(-1, "EO") && n.has(1, "SKI", "SKY"), n.begins("SCH"):
		return sound{"", "F", 1}
	case polish:
		return sound{"TS", "FX", 4}
	}
	return both("", 1)
}

func (n *name) soundOfZ() sound {
	switch {
	case n.has(1, "H"): // Chinese
		return both("J", 2)
	case n.has(1, "ZA", "ZI", "ZO"), n.slavoGermanic && !n.isFirst() && !n.has(-1, "T"):
		return sound{"S", "TS", n.lengthWith("Z")}
	}
	return both("S", n.lengthWith("Z"))
}
