package ispell

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/search/textsearch"
)

func unlimited(int) error { return nil }

func open(words, affixes string) (*Dictionary, error) {
	return New(textsearch.File{Name: "x.dict", Text: words}, textsearch.File{Name: "x.affix", Text: affixes}, unlimited)
}

// formats have the same dictionary in each notation.
var formats = map[string]struct{ words, affixes string }{
	"ispell": {"tie/UZ\nTie/S\nberry/SZ\nblue/Z\nsea/ZJ\n",
		"compoundwords controlled Z\nprefixes\nflag *U:\n . > UN\nsuffixes\nflag *S:\n [^AEIOU] Y > -Y, IES # comment\n [^Y] > S\nflag ~J:\n . > N\n"},
	"characters": {"tie/UZ\nTie/S\nberry/SZ\nblue/Z\nsea/ZJ po:noun\n",
		"COMPOUNDFLAG Z\nONLYINCOMPOUND O\nPFX U Y 1\nPFX U 0 un .\nSFX S Y 2\nSFX S y ies [^aeiou]y\nSFX S 0 s [^y]\nSFX J N 1\nSFX J 0 n/O .\n"},
	"numbers": {"tie/1,9\nTie/20\nberry/20,9\nblue/9\nsea/9,3\n",
		"FLAG num\nCOMPOUNDFLAG 9\nONLYINCOMPOUND 8\nPFX 1 Y 1\nPFX 1 0 un .\nSFX 20 Y 2\nSFX 20 y ies [^aeiou]y\nSFX 20 0 s [^y]\nSFX 3 N 1\nSFX 3 0 n/8 .\n"},
	"aliases of pairs": {"tie/1\nTie/2\nberry/2\nblue/3\nsea/4\n",
		"FLAG long\nAF 5\nAF UuZz\nAF SsZz\nAF Zz\nAF ZzJj\nAF Oo # 5\nCOMPOUNDFLAG Zz\nONLYINCOMPOUND Oo\nPFX Uu Y 1\nPFX Uu 0 un .\n" +
			"SFX Ss Y 2\nSFX Ss y ies [^aeiou]y\nSFX Ss 0 s [^y]\nSFX Jj N 1\nSFX Jj 0 n/5 .\n"},
}

func TestReadings(t *testing.T) {
	for name, f := range formats {
		d, err := open(f.words, f.affixes)
		require.NoError(t, err, name)
		for word, want := range map[string]string{
			"tie": "[[tie]]", "unties": "[[tie]]", "berries": "[[berry]]", "berrys": "[]", "blues": "[]", "unblue": "[]",
			"blueberries": "[[blue berry]]", "sean": "[]", "seanblueties": "[[sea blue tie]]", "bluecat": "[]",
		} {
			readings, err := d.Readings(word, unlimited)
			require.NoError(t, err)
			require.Equal(t, want, fmt.Sprint(readings), "%s: %s", name, word)
		}
	}
}

func TestErrors(t *testing.T) {
	for affixes, want := range map[string]string{
		"suffixes\nSFX S Y 1":          "both old-style and new-style",
		"suffixes\nflag S:\n. > 1":     "syntax error",
		"FLAG UTF-8":                   "supports only",
		"FLAG num\nCOMPOUNDFLAG 1":     `invalid affix flag "ABC"`,
		"FLAG long\nCOMPOUNDFLAG Zz":   `with "long" flag value`,
		"FLAG long\nAF 1\nAF Aa":       `invalid affix alias "ABC"`,
		"FLAG long\nAF 1\nAF Aa\nAF B": "number of aliases exceeds",
		"SFX S 0 s [a":                 "invalid regular expression",
	} {
		_, err := open("word/ABC", affixes)
		require.ErrorContains(t, err, want)
	}
}

// TestManySegmentations uses words with an exponential number of segmentations.
func TestManySegmentations(t *testing.T) {
	d, err := open("a/Z\naa/Z\n", "COMPOUNDFLAG Z")
	require.NoError(t, err)
	readings, err := d.Readings(strings.Repeat("a", 200), unlimited)
	require.NoError(t, err)
	require.Less(t, len(readings), formsMax/50)
	_, err = d.Readings(strings.Repeat("a", 200)+"b", limited())
	require.ErrorIs(t, err, errLimit)
}

var errLimit = errors.New("too many steps")

func limited() textsearch.Step {
	steps := 0
	return func(n int) error {
		if steps += n; steps > 1e6 {
			return errLimit
		}
		return nil
	}
}

func FuzzDictionary(f *testing.F) {
	for _, format := range formats {
		f.Add(format.words, format.affixes, "seanblueunties")
	}
	f.Fuzz(func(_ *testing.T, words, affixes, word string) {
		if d, err := open(words, affixes); err == nil {
			_, _ = d.Readings(word, limited())
		}
	})
}
