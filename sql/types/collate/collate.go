// Package collate orders texts by the rules of a language, as the collations of ICU do. It uses golang.org/x/text/collate, whose
// tables are those of CLDR 23. ICU has newer ones. They differ in rare characters only.
//
// Texts are compared by keys (AppendKey), or by weights if the collation is nondeterministic (AppendWeights). Operators and indexes
// know only the order of bytes.
package collate

import (
	"encoding/binary"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"
)

// Supports reports whether the order of a locale is known. ICU accepts every text as a locale, and uses the root order for unknown
// languages. Only texts with options that have no effect here are refused.
func Supports(locale string) bool {
	_, ok := parse(locale)
	return ok
}

// Language returns the language of a locale.
func Language(locale string) language.Tag {
	tag, _ := parse(locale)
	return tag
}

// The locales of PostgreSQL's provider builtin that know all letters. They belong to no language.
const (
	// UnicodeSimple converts each character to one character of the other case.
	UnicodeSimple = "C.UTF-8"
	// UnicodeFast has Unicode's full rules for upper and lower case.
	UnicodeFast = "PG_UNICODE_FAST"
)

// HasOwnCases reports whether the language of a locale has its own pairs of upper-case and lower-case letters, as Turkish has.
func HasOwnCases(locale string) bool {
	base, _ := Language(locale).Base()
	return slices.Contains([]string{"tr", "az", "lt"}, base.String())
}

// Standard returns the language tag of a locale, such as de-AT for de_AT. It returns other texts unchanged.
func Standard(locale string) string {
	name, _, _ := strings.Cut(locale, "@")
	name, _, _ = strings.Cut(name, ".")
	if _, err := language.Parse(name); err != nil && name != "" {
		return locale
	}
	_, options, hasOptions := strings.Cut(locale, "@")
	if hasOptions {
		name += "@" + options
	}
	tag, ok := parse(name)
	if !ok {
		return locale
	}
	return strings.ReplaceAll(tag.String(), "-true", "")
}

var libcName = regexp.MustCompile(`^([a-z]{2,3}_[A-Z]{2})(?i:\.utf-?8)?$`)

// OfLibc returns the locale here that is closest to a locale of the GNU C library, such as de_DE.UTF-8. Like that library, it
// ignores spaces and punctuation unless the texts are otherwise equal. The result is empty for the order of bytes. ok is false if
// the name is invalid.
func OfLibc(name string) (locale string, ok bool) {
	switch strings.ToLower(strings.ReplaceAll(name, "-", "")) {
	case "", "c", "posix", "c.utf8":
		return "", true
	}
	m := libcName.FindStringSubmatch(name)
	if m == nil {
		return "", false
	}
	tag, err := language.Parse(m[1])
	return tag.String() + "-u-ka-shifted", err == nil
}

// options are the keys of language tags that have an effect here, by the names that ICU gives them after an @.
var options = map[string]string{
	"colstrength": "ks", "colalternate": "ka", "colbackwards": "kb", "colcaselevel": "kc", "colnumeric": "kn",
	"colcasefirst": "kf", "collation": "co",
}

// optionTypes has the values of the options in language tags. An empty value means true.
var optionTypes = map[string][]string{
	"ks": {"level1", "level2", "level3", "level4", "identic"},
	"ka": {"noignore", "shifted"},
	"kb": {"true", "false", ""},
	"kc": {"true", "false", ""},
	"kn": {"true", "false", ""},
	"kf": {"upper", "lower", "false"},
}

// optionValues translates the values of options after an @.
var optionValues = map[string]string{
	"yes": "true", "no": "false", "primary": "level1", "secondary": "level2", "tertiary": "level3", "quaternary": "level4",
	"identical": "identic", "non-ignorable": "noignore", "phonebook": "phonebk", "traditional": "trad",
}

// parse reads a locale such as de-AT, de_AT, und-u-ks-level2 or @colStrength=secondary. It returns the root locale if the text is
// not a language tag, and false if the locale has options that have no effect here.
func parse(locale string) (language.Tag, bool) {
	locale, old, _ := strings.Cut(locale, "@")
	tag, err := language.Parse(strings.ReplaceAll(locale, "_", "-"))
	if err != nil {
		tag = language.Und
	}
	for _, o := range strings.FieldsFunc(old, func(r rune) bool { return r == ';' }) {
		name, value, _ := strings.Cut(strings.ToLower(o), "=")
		if v := optionValues[value]; v != "" {
			value = v
		}
		if tag, err = tag.SetTypeForKey(options[name], value); err != nil || options[name] == "" {
			return tag, false
		}
	}
	for _, e := range tag.Extensions() {
		if e.Type() != 'u' {
			continue
		}
		for _, key := range strings.Split(e.String(), "-")[1:] {
			if len(key) != 2 || key == "va" || key == "co" && hasVariant(tag) {
				continue
			}
			if !slices.Contains(optionTypes[key], tag.TypeForKey(key)) {
				return tag, false
			}
			if tag.TypeForKey(key) == "" { // x/text ignores an option without a value
				if tag, err = tag.SetTypeForKey(key, "true"); err != nil {
					return tag, false
				}
			}
		}
	}
	return tag, true
}

// hasVariant reports whether the tables have the variant of a language's order that the key co names, such as phonebk for German.
func hasVariant(tag language.Tag) bool {
	base, _ := tag.Base()
	return slices.ContainsFunc(collate.Supported(), func(known language.Tag) bool {
		b, _ := known.Base()
		return b == base && known.TypeForKey("co") == tag.TypeForKey("co")
	})
}

// otherCase converts a lower-case letter to upper case, and the reverse. It leaves letters whose conversion is not reversible.
func otherCase(r rune) rune {
	if lower := unicode.ToLower(r); lower != r && unicode.ToUpper(lower) == r {
		return lower
	}
	if upper := unicode.ToUpper(r); unicode.ToLower(upper) == r {
		return upper
	}
	return r
}

// collator computes the keys of one locale. It is not safe for concurrent use.
type collator struct {
	collator *collate.Collator
	buffer   collate.Buffer
	// baseLetters removes accents from texts before they are compared. golang.org/x/text/collate cannot ignore them if it
	// distinguishes upper and lower case.
	baseLetters bool
	// upperFirst swaps the case of letters before texts are compared, because x/text always puts lower case first.
	upperFirst bool
}

// keptTextBytes is the length of the longest text after which a collator is used again. It keeps its memory.
const keptTextBytes = 64 << 10

// maxLocales is the number of locales whose tables are kept.
const maxLocales = 1000

// collators has a *sync.Pool for each locale.
var collators struct {
	sync.Mutex
	pools map[string]*sync.Pool
}

func poolOf(locale string) *sync.Pool {
	collators.Lock()
	defer collators.Unlock()
	p := collators.pools[locale]
	if p == nil {
		if collators.pools == nil || len(collators.pools) >= maxLocales {
			collators.pools = map[string]*sync.Pool{}
		}
		tag, _ := parse(locale)
		baseLetters := tag.TypeForKey("ks") == "level1" && tag.TypeForKey("kc") == "true"
		p = &sync.Pool{New: func() any {
			return &collator{collator: collate.New(tag), baseLetters: baseLetters, upperFirst: tag.TypeForKey("kf") == "upper"}
		}}
		collators.pools[locale] = p
	}
	return p
}

// AppendKey appends the key of a text to dst. The order of keys as bytes is that of the texts in the locale. Texts that the locale
// does not distinguish are in the order of their bytes, so different texts have different keys.
//
//	+-------------------+-----+------+---+---------------------+
//	| weights of ICU    | 0 0 | text | 0 | length of text, u32 |
//	+-------------------+-----+------+---+---------------------+
//
// The weights do not contain two zero bytes where a longer text could continue.
func AppendKey(dst []byte, locale, text string) []byte {
	dst = append(append(AppendWeights(dst, locale, text), 0, 0), text...)
	return binary.BigEndian.AppendUint32(append(dst, 0), uint32(len(text)))
}

// AppendWeights appends the weights of a text to dst. Texts that the locale does not distinguish have equal weights.
func AppendWeights(dst []byte, locale, text string) []byte {
	pool := poolOf(locale)
	c := pool.Get().(*collator)
	from := text
	if c.baseLetters {
		from = strings.Map(func(r rune) rune {
			if unicode.Is(unicode.Mn, r) {
				return -1
			}
			return r
		}, norm.NFD.String(text))
	}
	if c.upperFirst {
		from = strings.Map(otherCase, from)
	}
	dst = append(dst, c.collator.KeyFromString(&c.buffer, from)...)
	if len(text) <= keptTextBytes {
		c.buffer.Reset()
		pool.Put(c)
	}
	return dst
}

// Text returns the text of a key. It returns nil if key is not valid.
func Text(key []byte) []byte {
	end := len(key) - 5
	if end < 2 {
		return nil
	}
	start := end - int(binary.BigEndian.Uint32(key[end+1:]))
	if start < 2 {
		return nil
	}
	return key[start:end]
}
