package ispell

import (
	"errors"
	"slices"
	"strings"
	"unicode"
)

// ispellReader reads an affix file in the format of Ispell:
//
//	compoundwords controlled Z
//	suffixes
//	flag *S:                      * permits a prefix at the same time, and ~ restricts the rules to compounds
//	    [^AEIOU]Y  >  -Y,IES      the condition, the text to strip, and the text to add
type ispellReader struct {
	*affixFile
	// recognized says that a command of this format has been read, and inRules that a list of prefixes or suffixes has begun.
	recognized, inRules bool
	// next has the properties of the following rules.
	next affix
}

// errHunspell reports that the file has the other format.
var errHunspell = errors.New("ispell: format of Hunspell")

func (r *ispellReader) line(line string) error {
	lower := strings.ToLower(line)
	switch {
	case strings.HasPrefix(lower, "compoundwords") && strings.Contains(lower, "controlled"):
		if fields := strings.Fields(line); len(fields) > 2 {
			r.usages[fields[2]] = anyPart
		}
	case strings.HasPrefix(lower, "suffixes"), strings.HasPrefix(lower, "prefixes"):
		r.inRules, r.next.suffix = true, lower[0] == 's'
	case strings.HasPrefix(lower, "flag") && r.flag(line[len("flag"):]):
	case strings.HasPrefix(lower, "flag"), hasAnyPrefix(line, "COMPOUNDFLAG", "COMPOUNDMIN", "PFX", "SFX"):
		if r.recognized {
			return errFile("affix file contains both old-style and new-style commands")
		}
		return errHunspell
	case r.inRules:
		return r.rule(lower)
	default:
		return nil
	}
	r.recognized = true
	return nil
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(s, p) })
}

// flag reads the argument of the command flag. It returns false if the argument is not a single character.
func (r *ispellReader) flag(text string) bool {
	text, r.next.usage = strings.TrimSpace(text), 0
	if rest, ok := strings.CutPrefix(text, "*"); ok {
		text, r.next.usage = rest, crossProduct
	} else if rest, ok := strings.CutPrefix(text, "~"); ok {
		text, r.next.usage = rest, onlyInCompound
	}
	if text = strings.TrimPrefix(text, `\`); text == "" {
		return false
	}
	r.next.flag = text[:1]
	return len(text) == 1 || strings.ContainsRune("#: \t", rune(text[1]))
}

func (r *ispellReader) rule(line string) error {
	line, _, _ = strings.Cut(line, "#")
	condition, change, _ := strings.Cut(strings.Join(strings.Fields(line), ""), ">")
	a := r.next
	if rest, strips := strings.CutPrefix(change, "-"); !strips {
		a.add = change
	} else {
		a.strip, a.add, _ = strings.Cut(rest, ",")
		if strings.HasPrefix(a.add, "-") {
			a.add = ""
		}
	}
	if strings.ContainsFunc(a.strip+strings.TrimPrefix(a.add, "'"), func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsMark(c) }) {
		return errFile("syntax error")
	}
	if condition == "" || a.strip == "" && a.add == "" {
		return nil
	}
	return r.add(a, condition)
}
