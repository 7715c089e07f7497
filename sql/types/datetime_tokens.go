package types

import (
	"math"
	"strings"
)

// dtTokenKind is the form of a token. It determines which meanings the token can have.
type dtTokenKind uint8

const (
	dtTokenNumber dtTokenKind = iota // digits, perhaps with a decimal point
	dtTokenDate                      // numbers and words separated by -, / or .; also America/New_York and 040506-08
	dtTokenTime                      // digits and colons
	dtTokenOffset                    // a sign and digits
	dtTokenWord                      // lower-case letters, perhaps after a sign
)

type dtToken struct {
	kind dtTokenKind
	text string
}

// dtTokens appends the tokens of a date/time text. Punctuation that is not part of a token separates tokens.
func dtTokens(tokens []dtToken, s string) ([]dtToken, bool) {
	i := 0
	while := func(part func(byte) bool) {
		for i < len(s) && part(s[i]) {
			i++
		}
	}
	for i < len(s) {
		start, c, kind := i, s[i], dtTokenNumber
		switch {
		case isSpace(c):
			i++
			continue
		case isDigit(c):
			while(isDigit)
			if i == len(s) {
				break
			}
			switch delim := s[i]; delim {
			case ':':
				kind = dtTokenTime
				while(func(c byte) bool { return isDigit(c) || c == ':' || c == '.' })
			case '-', '/', '.':
				i++
				if i == len(s) || !isDigit(s[i]) {
					kind = dtTokenDate
					while(func(c byte) bool { return isDigit(c) || isAlpha(c) || c == delim })
					break
				}
				if delim != '.' {
					kind = dtTokenDate
				}
				while(isDigit)
				if i < len(s) && s[i] == delim {
					kind = dtTokenDate
					while(func(c byte) bool { return isDigit(c) || c == delim })
				}
			}
		case c == '.':
			i++
			while(isDigit)
		case isAlpha(c):
			kind = dtTokenWord
			while(isAlpha)
			if i < len(s) && (s[i] == '-' || s[i] == '/' || s[i] == '.' || (s[i] == '+' || isDigit(s[i])) && dtWords[strings.ToLower(s[start:i])].kind == wordUnknown) {
				kind = dtTokenDate
				while(func(c byte) bool { return isDigit(c) || isAlpha(c) || strings.IndexByte("+-/_.:", c) >= 0 })
			}
		case c == '+' || c == '-':
			i++
			while(isSpace)
			if i == len(s) || !isDigit(s[i]) && !isAlpha(s[i]) {
				return nil, false
			}
			sign, rest := s[start:start+1], i
			if isDigit(s[i]) {
				kind = dtTokenOffset
				while(func(c byte) bool { return isDigit(c) || c == ':' || c == '.' || c == '-' })
			} else {
				kind = dtTokenWord
				while(isAlpha)
			}
			if rest > start+1 {
				tokens = append(tokens, dtToken{kind, strings.ToLower(sign + s[rest:i])})
				continue
			}
		case c > ' ' && c < 0x7f:
			i++
			continue
		default:
			return nil, false
		}
		tokens = append(tokens, dtToken{kind, strings.ToLower(s[start:i])})
	}
	return tokens, true
}

// dtInt converts the leading digits of s to a number. As in PostgreSQL, ok is false if the number does not fit 32 bits.
func dtInt(s string) (int, bool) {
	n := 0
	for i := 0; i < len(s) && isDigit(s[i]); i++ {
		if n = n*10 + int(s[i]-'0'); n > math.MaxInt32 {
			return 0, false
		}
	}
	return n, true
}

// dtFraction reads .ffffff as microseconds and rounds further digits.
func dtFraction(s string) (int, bool) {
	us, half := 0, 0
	for i := 1; i < len(s); i++ {
		if !isDigit(s[i]) {
			return 0, false
		}
		d := int(s[i] - '0')
		switch {
		case i <= 6:
			us = us*10 + d
		case i == 7 && d >= 5:
			half = 1
		}
	}
	for i := len(s); i < 7; i++ {
		us *= 10
	}
	return us + half, true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
func isAlpha(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// dtWordKind is the kind of a word in date/time input.
type dtWordKind uint8

const (
	wordUnknown dtWordKind = iota
	wordIgnored
	wordMonth    // value: 1 to 12
	wordWeekday  // accepted, but not compared with the date
	wordMeridiem // value: a dtMeridiem
	wordEra      // value: 1 for BC
	wordSummer   // value: offset from standard time in seconds
	wordUnit     // value: a dtUnit
	wordRelative // value: days from today
	wordNow
	wordMidnight // 00:00:00 UTC
	wordSpecial  // value: a dtSpecial
)

type dtWord struct {
	kind  dtWordKind
	value int
}

type dtMeridiem uint8

const (
	meridiemNone dtMeridiem = iota
	meridiemAM
	meridiemPM
)

// dtUnit is the meaning that a word gives to the number after it.
type dtUnit uint8

const (
	unitNone dtUnit = iota
	unitJulian
	unitTime
	unitOther // reserved by PostgreSQL, but without a meaning
)

var dtWords = func() map[string]dtWord {
	words := map[string]dtWord{
		"at": {wordIgnored, 0}, "on": {wordIgnored, 0}, "dst": {wordSummer, 3600}, "ad": {wordEra, 0}, "bc": {wordEra, 1},
		"am": {wordMeridiem, int(meridiemAM)}, "pm": {wordMeridiem, int(meridiemPM)},
		"now": {wordNow, 0}, "today": {wordRelative, 0}, "tomorrow": {wordRelative, 1}, "yesterday": {wordRelative, -1}, "allballs": {wordMidnight, 0},
		"epoch":     {wordSpecial, int(dtEpoch)},
		"+infinity": {wordSpecial, int(dtInfinity)}, "infinity": {wordSpecial, int(dtInfinity)}, "-infinity": {wordSpecial, int(dtNegInfinity)},
		"j": {wordUnit, int(unitJulian)}, "jd": {wordUnit, int(unitJulian)}, "julian": {wordUnit, int(unitJulian)}, "t": {wordUnit, int(unitTime)},
	}
	for name := range strings.FieldsSeq("y m d h mm s dow doy isodow isoyear") {
		words[name] = dtWord{wordUnit, int(unitOther)}
	}
	for i, names := range []string{"jan january", "feb february", "mar march", "apr april", "may", "jun june", "jul july", "aug august",
		"sep sept september", "oct october", "nov november", "dec december"} {
		for _, name := range strings.Fields(names) {
			words[name] = dtWord{wordMonth, i + 1}
		}
	}
	for _, name := range strings.Fields("sun sunday mon monday tue tues tuesday wed weds wednesday thu thur thurs thursday fri friday sat saturday") {
		words[name] = dtWord{wordWeekday, 0}
	}
	return words
}()
