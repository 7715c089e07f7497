package language

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestGrammar checks that the names in the grammar exist.
func TestGrammar(t *testing.T) {
	states := map[string]bool{}
	for line := range strings.Lines(strings.TrimSpace(grammar)) {
		if fields := strings.Fields(line); len(fields) > 0 {
			require.False(t, states[fields[0]], "two states %s", fields[0])
			states[fields[0]] = true
		}
	}
	for line := range strings.Lines(grammar) {
		fields := strings.Fields(line)
		for i := 1; i < len(fields); i += 2 {
			require.True(t, len(fields[i]) == 1 || classNames[fields[i]] != 0, "class %s", fields[i])
			action := strings.TrimLeft(fields[i+1], "?@")
			if kind, next, ok := strings.Cut(action, "/"); strings.ContainsAny(action[:1], "=+&") {
				require.True(t, kind == "=sign" || TypeNamed(kind[1:]) != 0, "type %s", kind)
				action = next
				if !ok {
					action = "start"
				}
			}
			require.True(t, states[action], "state %q", action)
		}
	}
}

func tokens(t testing.TB, text string) string {
	var b strings.Builder
	for p := NewParser(text, nil); ; {
		token, err := p.Next()
		require.NoError(t, err)
		if token.Type == 0 {
			return b.String()
		}
		if token.Type != typeBlank {
			b.WriteString(" " + TokenTypes[token.Type-1].Alias + "{" + token.Text + "}")
		}
	}
}

// TestParser has an example of each type of tokens. PostgreSQL gives the same answers.
func TestParser(t *testing.T) {
	for text, want := range map[string]string{
		"":                  "",
		"one été r2d2":      " asciiword{one} word{été} numword{r2d2}",
		"foo-bar é-a b2-c1": " asciihword{foo-bar} hword_asciipart{foo} hword_asciipart{bar} hword{é-a} hword_part{é} hword_asciipart{a} numhword{b2-c1} hword_numpart{b2} hword_numpart{c1}",
		"a.b@example.com":   " email{a.b@example.com}",
		"http://example.com/a?b=1 example.com:80": " protocol{http://} url{example.com/a?b=1} host{example.com} url_path{/a?b=1} host{example.com:80}",
		"1 -2 3.5 -4e-5 6.7.8 -1.2.3":             " uint{1} int{-2} float{3.5} sfloat{-4e-5} version{6.7.8} version{1.2.3}",
		"<a href='x>y'>&amp;&#x1F;<br/>":          " tag{<a href='x>y'>} entity{&amp;} entity{&#x1F;} tag{<br/>}",
		"<style>p { color }</style> q":            " tag{<style>} tag{</style>} asciiword{q}",
		"/usr/lib ../a ~/b.c d/e":                 " file{/usr/lib} file{/a} file{/b.c} file{d/e}",
	} {
		require.Equal(t, want, tokens(t, text), text)
	}
}

// FuzzParser checks that the parser reaches the end of every text.
func FuzzParser(f *testing.F) {
	for _, s := range []string{"", "a-b c", "http://x.yz/p", "a1@a1@a1.b", "<a '\\'>", "-1.2.3\x00", "\xff\xfe", "a\u0301"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p := NewParser(text, nil)
		for range 3*len(text) + 1 {
			token, err := p.Next()
			require.NoError(t, err)
			if token.Type == 0 {
				return
			}
			require.NotEmpty(t, token.Text)
			require.Contains(t, text, token.Text)
		}
		t.Fatal("too many tokens")
	})
}

// TestParserIsLinear parses texts in which each token begins a long attempt that fails.
func TestParserIsLinear(t *testing.T) {
	work := func(text string) (steps int) {
		p := NewParser(text, func(n int) error { steps += n; return nil })
		for {
			token, err := p.Next()
			if err != nil {
				t.Fatal(err)
			}
			if token.Type == 0 {
				return steps
			}
		}
	}
	for _, piece := range []string{"a_", "1-", "1_", "a1_", "a-1_", "<!-- ", "<a '", "<a \"é", "a_a@", "a.1_", "&a_", "/~", "../"} {
		if short, long := work(strings.Repeat(piece, 2000)), work(strings.Repeat(piece, 20_000)); long > 12*short {
			t.Errorf("%q: %d steps, but %d for a tenth of the text", piece, long, short)
		}
	}
}
