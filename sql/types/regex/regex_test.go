package regex

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFind compares matches with those of PostgreSQL 15 (regexp_match, with parentheses around the whole expression). The cases
// with groups show differences from Perl's rules.
func TestFind(t *testing.T) {
	for _, c := range []struct{ pattern, text, want string }{
		{`(a|ab)(c|bcd)(d*)`, "abcd", "abcd|ab|c|d"},
		{`a*?`, "aaa", ""},
		{`(a+)\1`, "aaaaa", "aaaa|aa"},
		{`b(?=c)`, "abbc", "b"},
		{`b(?!c)`, "abcb", "b"},
		{`(?<=a)b+`, "bbabb", "bb"},
		{`(?<!a)b`, "abb", "b"},
		{`(ab|a|b)*`, "ab", "ab|ab"},
		{`(ab|a|b)+`, "ab", "ab|b"},
		{`(?:(a)|b)*`, "ab", "ab|-"},
		{`.*?(\d+)`, "xx123", "xx1|1"},
		{`(.*?)(\d+)$`, "xx123", "xx123|xx|123"},
		{`(\w+) \1`, "one two two", "two two|two"},
		{`((a))`, "a", "a|a|a"},
		{`^`, "abc", ""},
		{`x|$`, "abc", ""},
		{`(?i)straße`, "STRAßE", "STRAßE"},
		{`[^a-c]+`, "abcäöü", "äöü"},
		{`\mb\w*`, "ab bc", "bc"},
		{`[a-c0-9-]+`, "x a-1", "a-1"},
	} {
		re, err := Compile(c.pattern, Flags{}, nil)
		require.NoError(t, err, c.pattern)
		m, err := re.Find(c.text, 0, nil)
		require.NoError(t, err)
		require.NotNil(t, m, c.pattern)
		var got []string
		for i := 0; i < len(m); i += 2 {
			if m[i] < 0 {
				got = append(got, "-")
			} else {
				got = append(got, c.text[m[i]:m[i+1]])
			}
		}
		require.Equal(t, c.want, strings.Join(got, "|"), c.pattern)
	}
}

// TestInterrupt checks that Interrupt can stop a match that would take almost forever.
func TestInterrupt(t *testing.T) {
	re, err := Compile(`^(a*)*(\1b)*$`, Flags{}, nil)
	require.NoError(t, err)
	stop := errors.New("stop")
	_, err = re.Match(strings.Repeat("a", 3000)+"bbbc"+strings.Repeat("b", 100), func(int64) error { return stop })
	require.True(t, err == nil || errors.Is(err, stop))
	re, err = Compile(`(a+)(a+)(a+)(a+)\1\2\3\4c`, Flags{}, nil)
	require.NoError(t, err)
	_, err = re.Match(strings.Repeat("a", 500)+"c", func(int64) error { return stop })
	require.ErrorIs(t, err, stop)
}

// FuzzCompile checks that nothing panics, and that Match and Find agree.
func FuzzCompile(f *testing.F) {
	for _, s := range []string{`(a|b)*c`, `[[:alpha:]]{2,3}?`, `\1(a)`, `(?=a)(?<!b)c`, `***=x`, `(?x) a # b`, `[a-\w]`, `(()|a)+?\1*`} {
		f.Add(s, "abcabc")
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if len(pattern) > 40 || len(text) > 40 {
			t.Skip()
		}
		re, err := Compile(pattern, Flags{}, nil)
		if err != nil {
			return
		}
		asked := 0
		m, err := re.Find(text, 0, func(int64) error {
			if asked++; asked > 3 {
				return errors.New("enough")
			}
			return nil
		})
		if err != nil {
			return
		}
		found, err := re.Match(text, nil)
		require.NoError(t, err)
		require.Equal(t, m != nil, found, fmt.Sprintf("%q on %q", pattern, text))
	})
}

func BenchmarkMatch(b *testing.B) {
	text := strings.Repeat("the quick brown fox jumps over ", 4) + "order 1234-5678"
	for _, pattern := range []string{`\d+-\d+`, `^the .*8$`, `fox`, `(?i)ORDER`, `(\w+) (\d+)`} {
		re, err := Compile(pattern, Flags{}, nil)
		require.NoError(b, err)
		b.Run(pattern, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if found, _ := re.Match(text, nil); !found {
					b.Fatal("no match")
				}
			}
		})
	}
}

// TestSize compares the stated size of expressions with the memory that they hold. The cache of compiled expressions relies on it.
func TestSize(t *testing.T) {
	const expressions = 5
	for _, pattern := range []string{strings.Repeat("ab", 20_000), strings.Repeat("(a|b)", 300), strings.Repeat("a{100}", 300)} {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		held := make([]*Regexp, expressions)
		stated := 0
		for i := range held {
			re, err := Compile(pattern, Flags{}, nil)
			require.NoError(t, err)
			held[i], stated = re, stated+re.Size()
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		real := int(after.HeapAlloc - before.HeapAlloc)
		require.Less(t, real, 2*stated, "%.20s", pattern)
		runtime.KeepAlive(held)
	}
}

// TestNoAtoms checks that the parser gives up on expressions that have many tokens, but no atoms.
func TestNoAtoms(t *testing.T) {
	for _, token := range []string{"|", "^"} {
		p := &parser{s: strings.Repeat(token, 1<<20), meter: &meter{}}
		require.PanicsWithValue(t, errTooBig, func() {
			p.advance()
			p.alternatives()
		})
	}
}

func TestCompileIsInterrupted(t *testing.T) {
	stop := errors.New("stop")
	for _, pattern := range []string{strings.Repeat("(a|b)", 5000), "((a{200}){200})"} { // long to parse, and long to compile
		if _, err := Compile(pattern, Flags{}, func(int64) error { return stop }); !errors.Is(err, stop) {
			t.Errorf("%.20s: got the error %v", pattern, err)
		}
	}
}
