// Package ispell finds the base forms of words with the files of a spelling checker.
//
// Such a dictionary has two files. The word file lists base forms, each with the flags of the affixes that it accepts. The affix
// file has the rules for each flag, in the format of Ispell (ispellformat.go) or of Hunspell (hunspellformat.go):
//
//	sky/S                       the word "sky" accepts the affixes with the flag S
//	SFX S  y  ies  [^aeiou]y    S replaces y by ies, if the base form ends with a consonant and y
//
// A look-up applies the rules backwards. It removes at most one suffix and one prefix, and searches the rest in the word file. Further
// flags permit a word as the first, a middle or the last part of a compound, such as "football" (compound.go).
//
// The package understands the same part of the formats as PostgreSQL, and ignores other commands. All words are in lower case.
package ispell

import (
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spanlite/spanlite/sql/search/textsearch"
)

// wordBytesMax is the maximum length of a word that has a base form.
const wordBytesMax = 256

// Dictionary is immutable and safe for concurrent use.
type Dictionary struct {
	// words are sorted, without duplicates.
	words []entry
	// prefixes and suffixes have the rules by the text that they add. affixBytesMax is the length of the longest such text.
	prefixes, suffixes map[string][]*affix
	affixBytesMax      int
	// compounds says that the affix file permits compounds. linkers are the affixes that can join their parts, such as the s in
	// "statesman".
	compounds bool
	linkers   []*affix
}

// entry is a base form.
type entry struct {
	word string
	*flagSet
}

// affix is a rule that makes another form of a word.
type affix struct {
	flag   string
	suffix bool
	// The rule replaces strip by add, if the base form matches the condition. A nil condition matches all words.
	strip, add string
	condition  *regexp.Regexp
	usage      usage
}

// usage is a set of flags that say where a word or an affix may occur. A "place" is standalone or one of the flags in anyPart.
type usage uint8

const (
	// The first six flags stand for the commands of Hunspell in usageCommands.
	onlyInCompound usage = 1 << iota
	compoundBegin
	compoundMiddle
	compoundEnd
	permitInCompound
	forbidInCompound
	// crossProduct marks prefixes and suffixes that can be combined.
	crossProduct

	// standalone is the place of a word that is not part of a compound.
	standalone usage = 0
	anyPart          = compoundBegin | compoundMiddle | compoundEnd
)

// New returns the dictionary for the contents of a word file and an affix file.
func New(words, affixes textsearch.File, step textsearch.Step) (*Dictionary, error) {
	rules, err := readAffixes(affixes, step)
	if err != nil {
		return nil, err
	}
	d := &Dictionary{prefixes: map[string][]*affix{}, suffixes: map[string][]*affix{}, compounds: len(rules.usages) > 0}
	if err := d.readWords(words, rules, step); err != nil {
		return nil, err
	}
	for _, a := range rules.affixes {
		byText := d.prefixes
		if a.suffix {
			byText = d.suffixes
		}
		byText[a.add] = append(byText[a.add], a)
		d.affixBytesMax = max(d.affixBytesMax, len(a.add))
	}
	d.linkers = rules.linkers()
	return d, nil
}

// readWords reads lines such as "sky/S".
func (d *Dictionary) readWords(file textsearch.File, rules *affixFile, step textsearch.Step) error {
	d.words = make([]entry, 0, strings.Count(file.Text, "\n")+1)
	if err := file.EachLine(step, func(line string) error {
		word, flags, _ := strings.Cut(line, "/")
		word = prefixUntil(word, unicode.IsSpace)
		set, err := rules.wordFlags(prefixUntil(flags, func(r rune) bool { return r <= ' ' || r > '~' }))
		if word != "" {
			d.words = append(d.words, entry{strings.ToLower(word), set})
		}
		return err
	}); err != nil {
		return err
	}
	slices.SortFunc(d.words, func(a, b entry) int { return strings.Compare(a.word, b.word) })
	unique := d.words[:0]
	for _, e := range d.words {
		if n := len(unique); n > 0 && unique[n-1].word == e.word {
			unique[n-1].flagSet = unique[n-1].union(e.flagSet)
		} else {
			unique = append(unique, e)
		}
	}
	d.words = unique
	return nil
}

// prefixUntil returns the text up to the first character for which end is true.
func prefixUntil(text string, end func(rune) bool) string {
	if i := strings.IndexFunc(text, end); i >= 0 {
		return text[:i]
	}
	return text
}

// find returns the flags of a base form, or nil if there is none. continues reports whether longer base forms begin with the text.
func (d *Dictionary) find(text string) (flags *flagSet, continues bool) {
	i, found := slices.BinarySearchFunc(d.words, text, func(e entry, text string) int { return strings.Compare(e.word, text) })
	if found {
		flags = d.words[i].flagSet
		i++
	}
	return flags, i < len(d.words) && strings.HasPrefix(d.words[i].word, text)
}

// accepts reports whether a base form exists, may occur at a place, and has a flag. If flag is empty, no flag is required.
func (d *Dictionary) accepts(word string, place usage, flag string) bool {
	set, _ := d.find(word)
	if set == nil || place == standalone && set.usage&onlyInCompound != 0 || place != standalone && set.usage&place == 0 {
		return false
	}
	return flag == "" || slices.Contains(set.flags, flag)
}

// baseForms returns the base forms of a word or of the part of a compound.
func (d *Dictionary) baseForms(word string, place usage) (forms []string) {
	try := func(base, flag string) {
		if (len(forms) == 0 || forms[len(forms)-1] != base) && d.accepts(base, place, flag) {
			forms = append(forms, base)
		}
	}
	try(word, "")
	for prefix, base := range d.stripAffixes(word, false, place) {
		try(base, prefix.flag)
	}
	for suffix, base := range d.stripAffixes(word, true, place) {
		try(base, suffix.flag)
		for prefix, root := range d.stripAffixes(base, false, place) {
			switch kept := len(word) - len(suffix.add); {
			case kept+len(prefix.strip) <= len(prefix.add): // the two affixes overlap
			case prefix.usage&suffix.usage&crossProduct != 0:
				try(root, "") // like PostgreSQL, which checks neither flag
			default:
				try(root, prefix.flag)
			}
		}
	}
	return forms
}

// stripAffixes iterates over the suffixes or prefixes that a word may have, shortest first. It yields each rule with the result of undo.
func (d *Dictionary) stripAffixes(word string, suffix bool, place usage) iter.Seq2[*affix, string] {
	return func(yield func(*affix, string) bool) {
		for n := range min(len(word), d.affixBytesMax) + 1 {
			rules := d.prefixes[word[:n]]
			if suffix {
				rules = d.suffixes[word[len(word)-n:]]
			}
			for _, a := range rules {
				if !a.fits(place) {
					continue
				}
				if base := a.undo(word); (a.condition == nil || a.condition.MatchString(base)) && !yield(a, base) {
					return
				}
			}
		}
	}
}

// undo reverses the rule for a word that has the affix.
func (a *affix) undo(word string) string {
	if a.suffix {
		return word[:len(word)-len(a.add)] + a.strip
	}
	return a.strip + word[len(a.add):]
}

// fits reports whether a word at a place may have the affix. Inside of a compound, an affix must be permitted for the place. The
// last part may also have any suffix that is not forbidden.
func (a *affix) fits(place usage) bool {
	if place == standalone {
		return a.usage&onlyInCompound == 0
	}
	return a.usage&forbidInCompound == 0 && (a.usage&place != 0 || place == compoundEnd && a.suffix)
}

// Readings returns the possible analyses of a word in lower case. A reading is one base form, or the base forms of the parts of a
// compound. An unknown word has no readings.
func (d *Dictionary) Readings(word string, step textsearch.Step) ([][]string, error) {
	if len(word) > wordBytesMax {
		return nil, nil
	}
	s := &splitter{Dictionary: d, word: word, step: step}
	for _, form := range d.baseForms(word, standalone) {
		s.add(nil, form)
	}
	err := step(lookupSteps)
	if err == nil && d.compounds {
		err = s.split(segmentation{mustPass: -1})
	}
	return s.readings, err
}

// lookupSteps estimates the work of baseForms.
const lookupSteps = 100
