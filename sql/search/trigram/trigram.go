// Package trigram compares texts by their trigrams (groups of three characters), as PostgreSQL's extension pg_trgm does. It also
// finds the trigrams that a text must contain to match a pattern.
//
// Only letters and digits count, in lower case. Each word gets two blanks before and one after it. So "cat" has these trigrams:
//
//	"  c", " ca", "cat", "at "
//
// The similarity of two texts is the number of their common trigrams divided by the number of all distinct trigrams (the Jaccard
// index).
package trigram

import (
	"hash/crc32"
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Meter limits the work on long texts. If one of its methods returns an error, the work stops with that error.
type Meter interface {
	// Step reports progress.
	Step(n int) error
	// Room asks for n bytes of memory.
	Room(n int64) error
}

// unlimited is the Meter for short texts.
type unlimited struct{}

func (unlimited) Step(int) error   { return nil }
func (unlimited) Room(int64) error { return nil }

// distinctBytes is about the memory of one distinct trigram, in the sets and lists of a comparison.
const distinctBytes = 128

// Of returns the distinct trigrams of a text in order. Each has three bytes: the characters, or their hash if they are longer.
func Of(text string) []string {
	list, _ := OfLong(text, unlimited{})
	return list
}

// OfLong is like Of, but within the limits of a Meter.
func OfLong(text string, m Meter) (list []string, err error) {
	err = Each(text, m, func(t string) error {
		list = append(list, t)
		return nil
	})
	slices.Sort(list)
	return list, err
}

// Each calls f for each distinct trigram of a text, until it returns an error.
func Each(text string, m Meter, f func(trigram string) error) error {
	seen := map[string]bool{}
	return eachWord(text, m, func(w string) error {
		n := 0
		for t := range ofWord("  " + w + " ") {
			if n++; n%stepChars == 0 {
				if err := m.Step(20 * stepChars); err != nil {
					return err
				}
			}
			if seen[t] {
				continue
			}
			seen[t] = true
			if len(seen)%stepChars == 0 {
				if err := m.Room(int64(len(seen)) * distinctBytes); err != nil {
					return err
				}
			}
			if err := f(t); err != nil {
				return err
			}
		}
		return nil
	})
}

// stepChars is the number of characters of a long word between two calls of Step.
const stepChars = 1024

// eachWord calls f for each word of a text, in lower case.
func eachWord(text string, m Meter, f func(w string) error) error {
	for w := range strings.FieldsFuncSeq(text, func(r rune) bool { return !isWord(r) }) {
		err := f(strings.ToLower(w))
		if err == nil {
			err = m.Step(20 * (len(w) + 3))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// ofWord returns the trigrams of a word that already has its blanks.
func ofWord(word string) iter.Seq[string] {
	return func(yield func(string) bool) {
		first, second, chars := 0, 0, 0 // the offsets of the two previous characters
		for i, r := range word {
			if chars++; chars >= 3 && !yield(pack(word[first:i+utf8.RuneLen(r)])) {
				return
			}
			first, second = second, i
		}
	}
}

// pack converts three characters to three bytes. The hash must be PostgreSQL's, because show_trgm shows it. It is a faulty
// CRC-32, which combines the table for one bit order with the shift for the other.
func pack(chars string) string {
	if len(chars) == 3 {
		return chars
	}
	crc := ^uint32(0)
	for i := range len(chars) {
		crc = crc32.IEEETable[byte(crc>>24)^chars[i]] ^ crc<<8
	}
	crc = ^crc
	return string([]byte{byte(crc), byte(crc >> 8), byte(crc >> 16)})
}

// Similarity returns the similarity of two texts, from 0 to 1.
func Similarity(a, b string, m Meter) (float32, error) {
	x, err := OfLong(a, m)
	if err != nil {
		return 0, err
	}
	y, err := OfLong(b, m)
	common := 0
	for _, t := range x {
		if _, ok := slices.BinarySearch(y, t); ok {
			common++
		}
	}
	return share(common, len(x), len(y)), err
}

func share(common, a, b int) float32 {
	if common == 0 {
		return 0
	}
	return float32(common) / float32(a+b-common)
}

// WordSimilarity returns the maximum similarity between a word and any contiguous part of text. If whole is set, the part must
// begin and end at word boundaries.
func WordSimilarity(word, text string, whole bool, m Meter) (float32, error) {
	wanted := map[[3]byte]bool{}
	err := Each(word, m, func(t string) error {
		wanted[[3]byte{t[0], t[1], t[2]}] = true
		return nil
	})
	if err != nil {
		return 0, err
	}
	all, err := occurrences(text, m)
	if err != nil {
		return 0, err
	}
	best := float32(0)
	seen := make(map[[3]byte]bool)
	for from := range all {
		if whole && !all[from].beginsWord || !whole && !wanted[all[from].trigram] {
			continue
		}
		clear(seen)
		common := 0
		for to := from; to < len(all); to++ {
			if to&63 == 63 {
				if err := m.Step(64 * 20); err != nil {
					return 0, err
				}
			}
			if t := all[to].trigram; !seen[t] {
				seen[t] = true
				if wanted[t] {
					common++
				}
			}
			if !whole || all[to].endsWord {
				best = max(best, share(common, len(wanted), len(seen)))
			}
			// The similarity is at most len(wanted) / len(seen), and seen only grows. So no longer part can exceed the best one.
			if float32(len(wanted)) <= best*float32(len(seen)) {
				break
			}
		}
	}
	return best, nil
}

// occurrence is a trigram at its place in a text.
type occurrence struct {
	trigram              [3]byte
	beginsWord, endsWord bool
}

// occurrenceBytes is about the memory that WordSimilarity needs for each byte of its text.
const occurrenceBytes = 16

// occurrences returns all trigrams of a text in their order.
func occurrences(text string, m Meter) ([]occurrence, error) {
	if err := m.Room(int64(len(text)) * occurrenceBytes); err != nil {
		return nil, err
	}
	all := make([]occurrence, 0, len(text)+1) // a word has one trigram more than characters
	err := eachWord(text, m, func(w string) error {
		first := len(all)
		for t := range ofWord("  " + w + " ") {
			if all = append(all, occurrence{trigram: [3]byte{t[0], t[1], t[2]}}); len(all)%stepChars == 0 {
				if err := m.Step(stepChars); err != nil {
					return err
				}
			}
		}
		all[first].beginsWord, all[len(all)-1].endsWord = true, true
		return nil
	})
	return all, err
}

// OfLike returns the trigrams that a text must contain to match a LIKE or ILIKE pattern. It may return nil.
func OfLike(pattern string) []string {
	// Wildcards split the pattern into pieces of words. A word may continue beyond a piece on the side of a wildcard, so that
	// side gets no blanks.
	var out []string
	var piece strings.Builder
	open := false // a wildcard precedes the piece
	end := func(wildcard bool) {
		if w := piece.String(); w != "" {
			if !open {
				w = "  " + w
			}
			if !wildcard {
				w += " "
			}
			out = slices.AppendSeq(out, ofWord(w))
		}
		piece.Reset()
		open = wildcard
	}
	escaped := false
	for _, r := range strings.ToLower(pattern) {
		switch {
		case !escaped && r == '\\':
			escaped = true
			continue
		case !escaped && (r == '%' || r == '_'):
			end(true)
		case isWord(r):
			piece.WriteRune(r)
		default:
			end(false)
		}
		escaped = false
	}
	end(false)
	slices.Sort(out)
	return slices.Compact(out)
}
