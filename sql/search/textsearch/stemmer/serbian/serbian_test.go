package serbian

import (
	"testing"

	"github.com/blevesearch/snowballstem"
)

// TestStem has the answers of ts_lexize('serbian_stem', word) in PostgreSQL 15.
func TestStem(t *testing.T) {
	for word, want := range map[string]string{
		"knjigama":  "knjig",
		"gradovima": "gradov",
		"ljubavi":   "ljubav",
		"књигама":   "knjig",
		"najlepši":  "najlepš",
	} {
		env := snowballstem.NewEnv(word)
		Stem(env)
		if got := env.Current(); got != want {
			t.Errorf("the stem of %s is %s, want %s", word, got, want)
		}
	}
}
