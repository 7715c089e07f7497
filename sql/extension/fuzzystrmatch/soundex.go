package fuzzystrmatch

const soundexLen = 4

// soundex returns the first ASCII letter of a text, and digits for the sounds of the following consonants.
func soundex(s string) string {
	const sounds = "01230120022455012623010202" // of A to Z
	var code []byte
	previous := byte(0)
	for i := 0; i < len(s) && len(code) < soundexLen; i++ {
		letter := upper(s[i])
		sound := s[i] // as in PostgreSQL, a digit counts as the sound with its number
		if 'A' <= letter && letter <= 'Z' {
			sound = sounds[letter-'A']
			if code == nil {
				code = append(code, letter)
			} else if sound != previous && sound != '0' {
				code = append(code, sound)
			}
		}
		previous = sound
	}
	if code == nil {
		return ""
	}
	return (string(code) + "000")[:soundexLen]
}

// difference returns the number of positions at which the Soundex codes of two texts are the same.
func difference(a, b string) (same int64) {
	var x, y [soundexLen]byte
	copy(x[:], soundex(a))
	copy(y[:], soundex(b))
	for i := range x {
		if x[i] == y[i] {
			same++
		}
	}
	return same
}
