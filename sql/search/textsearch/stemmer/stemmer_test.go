package stemmer

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// examples have a word of each language with its stem in PostgreSQL.
var examples = map[string]string{
	"arabic": "الكتاب كتاب", "danish": "husene hus", "dutch": "boeken boek", "english": "running run", "finnish": "talossa talo",
	"french": "ambiguïté ambigu", "german": "häuser haus", "hungarian": "házakat ház", "irish": "bhfuil fuil",
	"italian": "parlando parl", "norwegian": "husene hus", "porter": "running run", "portuguese": "falando fal", "romanian": "casele cas",
	"russian": "берёза берез", "spanish": "hablando habl", "swedish": "husen hus", "tamil": "மரங்கள் மரங்", "turkish": "evler ev",
	"armenian": "աղոթքներով աղոթ", "basque": "etxeetan etxe", "catalan": "cantàvem cant", "greek": "ανθρώπων ανθρωπ",
	"hindi": "लड़कियों लड़क", "indonesian": "membacakan baca", "lithuanian": "namuose nam", "nepali": "किताबहरू किताब",
	"serbian": "књигама knjig", "yiddish": "געגאנגען גײ",
}

func TestStem(t *testing.T) {
	for language, s := range stemmers {
		word, stem, _ := strings.Cut(examples[language], " ")
		require.NotEqual(t, word, stem, language)
		require.Equal(t, stem, s.Stem(word), language)
	}
}

// FuzzStem checks that no stemmer panics, also for the words of other languages.
func FuzzStem(f *testing.F) {
	for _, example := range slices.Sorted(maps.Values(examples)) {
		f.Add(strings.Fields(example)[0])
	}
	f.Add("ισαισα")
	f.Fuzz(func(_ *testing.T, word string) {
		for _, s := range stemmers {
			s.Stem(strings.ToLower(word))
		}
	})
}
