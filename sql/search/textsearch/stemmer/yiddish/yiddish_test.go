package yiddish

import (
	"testing"

	"github.com/blevesearch/snowballstem"
)

// TestStem has the answers of ts_lexize('yiddish_stem', word) in PostgreSQL 15.
func TestStem(t *testing.T) {
	for word, want := range map[string]string{
		"קינדער":  "קינד",
		"געזאָגט": "זאג",
		"ביכער":   "ביכ",
		"אַרבעטן": "ארב",
		"שענסטע":  "שענ",
	} {
		env := snowballstem.NewEnv(word)
		Stem(env)
		if got := env.Current(); got != want {
			t.Errorf("the stem of %s is %s, want %s", word, got, want)
		}
	}
}
