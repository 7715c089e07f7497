package inverted

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/types"
)

// FuzzExcerpt checks that all entries of a document together give the document again, and that any payload gives a document.
func FuzzExcerpt(f *testing.F) {
	long := strings.Repeat("a", maxKeyBytes)
	for _, text := range []string{"", "a:1,2B c", long + "b:3 " + long + " " + long[1:] + ":7A z"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var e Excerpt
		e.Add(finish(0, []byte("short")), []byte(text))
		e.Add(finish(0, []byte(long)), []byte(text))
		types.NewBytes(e.Take(nil)).TSVector()

		v, err := textsearch.ParseVector(text)
		if err != nil || strings.Contains(text, "\x00") || strings.Contains(text, documentKey) {
			return
		}
		var last []byte
		for _, entry := range documentEntries(types.NewTSVector(v).Str()) {
			if bytes.Compare(last, entry.Key) >= 0 {
				t.Errorf("key %q follows %q", entry.Key, last)
			}
			last = entry.Key
			e.Add(entry.Key, []byte(entry.Payload))
		}
		if got := types.NewBytes(e.Take(nil)).TSVector(); got.String() != v.String() {
			t.Errorf("the entries of %s give %s", v, got)
		}
	})
}
