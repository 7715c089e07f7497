package ispell

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// affixFile is the content of an affix file of either format.
type affixFile struct {
	affixes  []*affix
	notation notation
	// usages has the flags that say where a word or an affix may occur in a compound.
	usages map[string]usage
	// aliases are the lists of flags that other lines refer to by number. The first is empty. A file without aliases has none.
	aliases []string

	// sets interns the flags of base forms, and conditions the compiled conditions. Both are keyed by their text.
	sets       map[string]*flagSet
	conditions map[string]*regexp.Regexp
}

// notation is a way to write a list of flags.
type notation uint8

const (
	charFlags notation = iota // ABC (the default)
	longFlags                 // AaBbCc (FLAG long)
	numFlags                  // 1,20,300 (FLAG num)
)

// flagMax is the highest flag in the notation numFlags.
const flagMax = 1 << 16

// flagSet has the flags of a base form.
type flagSet struct {
	flags []string
	usage usage
}

// union returns the flags of a word that has two entries.
func (s *flagSet) union(t *flagSet) *flagSet {
	if s == t {
		return s
	}
	flags := slices.Concat(s.flags, t.flags)
	slices.Sort(flags)
	return &flagSet{slices.Compact(flags), (s.usage|t.usage)&anyPart | s.usage&t.usage&onlyInCompound}
}

func errFile(format string, args ...any) error {
	return sqlstate.New(sqlstate.ConfigFileError, format, args...)
}

// readAffixes reads a file in the format of Ispell. If it finds a command of Hunspell, it starts again with that format.
func readAffixes(file textsearch.File, step textsearch.Step) (*affixFile, error) {
	f := &affixFile{usages: map[string]usage{}, sets: map[string]*flagSet{}, conditions: map[string]*regexp.Regexp{}}
	err := file.EachLine(step, (&ispellReader{affixFile: f}).line)
	if errors.Is(err, errHunspell) {
		if err = file.EachLine(step, f.hunspellSetting); err == nil {
			err = file.EachLine(step, (&hunspellReader{affixFile: f}).line)
		}
	}
	return f, err
}

// add adds a rule with the text of its condition.
func (f *affixFile) add(a affix, condition string) error {
	if a.usage&(onlyInCompound|permitInCompound) != 0 && a.usage&anyPart == 0 {
		a.usage |= anyPart
	}
	f.affixes = append(f.affixes, &a)
	if condition == "." || condition == "" {
		return nil
	}
	pattern := "^" + condition
	if a.suffix {
		pattern = condition + "$"
	}
	if f.conditions[pattern] == nil {
		re, err := regexp.Compile(pattern)
		if err != nil {
			return sqlstate.New(sqlstate.InvalidRegularExpression, "invalid regular expression: %s", condition)
		}
		f.conditions[pattern] = re
	}
	a.condition = f.conditions[pattern]
	return nil
}

// wordFlags returns the set for the text after the slash of a base form.
func (f *affixFile) wordFlags(text string) (*flagSet, error) {
	if set := f.sets[text]; set != nil {
		return set, nil
	}
	flags, u, err := f.parseFlags(text)
	if u&onlyInCompound != 0 && u&anyPart == 0 {
		u |= anyPart
	}
	f.sets[text] = &flagSet{flags, u}
	return f.sets[text], err
}

// parseFlags returns the flags of a list or an alias, and the usage that they declare.
func (f *affixFile) parseFlags(text string) (flags []string, u usage, err error) {
	if f.aliases != nil && text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n >= len(f.aliases) {
			return nil, 0, errFile("invalid affix alias %q", text)
		}
		text = f.aliases[n]
	}
	for text != "" {
		var flag string
		if flag, text, err = f.nextFlag(text); err != nil {
			break
		}
		flags, u = append(flags, flag), u|f.usages[flag]
	}
	if len(f.usages) == 0 {
		err = nil // PostgreSQL ignores bad flags in files without compounds, and some published files have them
	}
	return flags, u, err
}

// nextFlag removes the first flag from a list.
func (f *affixFile) nextFlag(list string) (flag, rest string, err error) {
	_, size := utf8.DecodeRuneInString(list)
	switch f.notation {
	case longFlags:
		if size == len(list) {
			return "", "", errFile(`invalid affix flag %q with "long" flag value`, list)
		}
		_, second := utf8.DecodeRuneInString(list[size:])
		size += second
	case numFlags:
		digits := prefixUntil(list, func(r rune) bool { return r < '0' || r > '9' })
		n, err := strconv.Atoi(digits)
		rest, comma := strings.CutPrefix(list[len(digits):], ",")
		switch {
		case err != nil:
			return "", "", errFile("invalid affix flag %q", list)
		case n > flagMax:
			return "", "", errFile("affix flag %q is out of range", list)
		case rest != "" && !comma:
			return "", "", errFile("invalid character in affix flag %q", rest)
		}
		return strconv.Itoa(n), rest, nil
	}
	return list[:size], list[size:], nil
}

// linkers returns the affixes that can join the parts of a compound. It omits an affix if its text ends with that of the previous one.
func (f *affixFile) linkers() (linkers []*affix) {
	used := map[string]bool{}
	for _, set := range f.sets {
		for _, flag := range set.flags {
			used[flag] = true
		}
	}
	for _, a := range f.affixes {
		if a.usage&anyPart != 0 && a.add != "" && used[a.flag] {
			linkers = append(linkers, a)
		}
	}
	slices.SortStableFunc(linkers, func(a, b *affix) int { return cmp.Compare(a.sortKey(), b.sortKey()) })
	kept := linkers[:0]
	for _, a := range linkers {
		if n := len(kept); n == 0 || kept[n-1].suffix != a.suffix || !strings.HasSuffix(a.add, kept[n-1].add) {
			kept = append(kept, a)
		}
	}
	return kept
}

// sortKey puts prefixes before suffixes, and orders suffixes by their last bytes.
func (a *affix) sortKey() string {
	if !a.suffix {
		return "p" + a.add
	}
	reversed := []byte(a.add)
	slices.Reverse(reversed)
	return "s" + string(reversed)
}
