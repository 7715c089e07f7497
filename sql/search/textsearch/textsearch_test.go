package textsearch

import (
	"errors"
	"strings"
	"testing"
)

// TestVectorText shows how documents are read and printed.
func TestVectorText(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"", ""},
		{" b  a b ", "'a' 'b'"},
		{`'it''s' 'a\\b' c\ d`, `'a\\b' 'c d' 'it''s'`},
		{"a:3,1B,3c b:99999", "'a':1B,3C 'b':16383"},
		{"a:1a2", "'a':1A"},
		{":a", "':a'"},
		{"''", "syntax error"},
		{"'a", "syntax error"},
		{"a:", "syntax error"},
		{"a:0", "wrong position info"},
		{"a:1ab", "syntax error"},
		{`a\`, "no escaped character"},
		{strings.Repeat("a", 2047), "word is too long (2047 bytes, max 2046 bytes)"},
	} {
		v, err := ParseVector(test.text)
		if err != nil {
			if !strings.Contains(err.Error(), test.want) || test.want == "" {
				t.Errorf("%s: %v", test.text, err)
			}
			continue
		}
		if got := v.String(); got != test.want {
			t.Errorf("%s: got %s, want %s", test.text, got, test.want)
		}
	}
}

// TestQueryText shows how queries are read and printed.
func TestQueryText(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{" ", ""},
		{"a & b | c & !d", "'a' & 'b' | 'c' & !'d'"},
		{"a & (b | c)", "'a' & ( 'b' | 'c' )"},
		{"a <-> (b <3> c) <-> d", "'a' <-> ( 'b' <3> 'c' ) <-> 'd'"},
		{"!(a <-> !b):x", "syntax error"},
		{"!(a & b)", "!( 'a' & 'b' )"},
		{"a:*Db", "'a':*BD"},
		{"'a b' | c", "'a b' | 'c'"},
		{"a b", "syntax error"},
		{"a &", "no operand"},
		{"a <->", "syntax error"},
		{"a <99999> b", "distance in phrase operator"},
		{"(a", "syntax error"},
		{"a)", "syntax error"},
		{"()", "syntax error"},
		{strings.Repeat("!", 33) + "a", "stack too small"},
	} {
		q, err := ParseQuery(test.text)
		if err != nil {
			if !strings.Contains(err.Error(), test.want) || test.want == "" {
				t.Errorf("%s: %v", test.text, err)
			}
			continue
		}
		if got := q.String(); got != test.want {
			t.Errorf("%s: got %s, want %s", test.text, got, test.want)
		}
	}
}

// TestStops shows that the distances in phrases include ignored words.
func TestStops(t *testing.T) {
	for _, test := range []struct {
		syntax     Syntax
		text, want string
	}{
		{Standard, "b <-> the <-> c", "'b' <2> 'c'"},
		{Standard, "w <-> (((the <-> x) <2> (y <3> the)) <-> z)", "'w' <2> ( 'x' <2> 'y' <4> 'z' )"},
		{Standard, "the & !the | a", "'a'"},
		{Standard, "the", ""},
		{Web, `a "b" or -c the d`, "'a' & 'b' | !'c' & 'd'"},
		{Web, "a or", "'a' & 'or'"},
		{Web, `& ( a" or !b -`, "'a' & ' or !b -'"},
		{Web, "-", ""},
		{Web, `a "`, "'a'"},
	} {
		q, err := Parse(test.text, test.syntax, func(word *Query) (*Query, error) {
			if word.Word == "the" || word.Word == "" {
				return nil, nil
			}
			return word, nil
		})
		if err != nil {
			t.Errorf("%s: %v", test.text, err)
		} else if got := q.String(); got != test.want {
			t.Errorf("%s: got %s, want %s", test.text, got, test.want)
		}
	}
}

// TestMatches shows which documents match.
func TestMatches(t *testing.T) {
	for _, test := range []struct {
		document, query string
		want            bool
	}{
		{"a b:1C", "a & b", true},
		{"a b:1C", "a & !b", false},
		{"a b:1C", "b:AB", false},
		{"a b", "b:AB", true},
		{"ab:1 ac:5", "a:*", true},
		{"ab:1 ac:5 d:6", "a:* <-> d", true},
		{"ab:1 ac:5 d:7", "a:* <-> d", false},
		{"a b", "a <-> b", false},
		{"a b", "!(a <-> b)", true},
		{"a:1 b:2 c:3", "a <-> b <-> c", true},
		{"a:1 b:2 c:3", "a <-> (b <-> c)", true},
		{"a:1 b:2 c:3", "a <-> !c", true},
		{"a:1 b:2 c:3", "a <-> !b", false},
		{"a:1 b:2 c:3", "(a | c) <-> b", true},
		{"a:1 b:2 c:3", "a <2> (b | c)", true},
		{"a:1", "", false},
	} {
		v, err := ParseVector(test.document)
		q, err2 := ParseQuery(test.query)
		if err != nil || err2 != nil {
			t.Fatal(err, err2)
		}
		if got, _ := NewMatcher(q, func(int) error { return nil }).Matches(string(v.Append(nil))); got != test.want {
			t.Errorf("%s @@ %s is %t", test.document, test.query, got)
		}
	}
}

// FuzzText checks that each value survives all its forms.
func FuzzText(f *testing.F) {
	for _, text := range []string{"a:1,2B c", "a & (b:*A | !c) <3> d", "'a b' | !!c", `a\b`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "\x00") {
			return
		}
		if v, err := ParseVector(text); err == nil {
			want := v.String()
			again, err := ParseVector(want)
			if err != nil || again.String() != want {
				t.Errorf("%s was read as %v, %v", want, again, err)
			}
			encoded := string(v.Append(nil))
			if got := DecodeVector(encoded); got.String() != want {
				t.Errorf("%s was decoded as %s", want, got)
			}
			got, rest, err := ParseVectorBinary(v.AppendBinary(nil))
			if err != nil || len(rest) > 0 || got.String() != want {
				t.Errorf("%s was received as %v, %q, %v", want, got, rest, err)
			}
		}
		if q, err := ParseQuery(text); err == nil {
			want := q.String()
			again, err := ParseQuery(want)
			if err != nil || again.String() != want {
				t.Errorf("%s was read as %v, %v", want, again, err)
			}
			if got, err := DecodeQuery(string(q.Append(nil))); err != nil || got.String() != want {
				t.Errorf("%s was decoded as %v, %v", want, got, err)
			}
			got, rest, err := ParseQueryBinary(q.AppendBinary(nil))
			if err != nil || len(rest) > 0 || got.String() != want {
				t.Errorf("%s was received as %v, %q, %v", want, got, rest, err)
			}
		}
	})
}

// FuzzBinary sends arbitrary bytes.
func FuzzBinary(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x01a\x00\x00\x01\x00\x03"))
	f.Add([]byte("\x00\x00\x00\x02\x02\x01\x01\x03\x00a\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if v, _, err := ParseVectorBinary(b); err == nil {
			if got := DecodeVector(string(v.Append(nil))); got.String() != v.String() {
				t.Errorf("%s was decoded as %s", v, got)
			}
		}
		if q, _, err := ParseQueryBinary(b); err == nil {
			if got, err := DecodeQuery(string(q.Append(nil))); err != nil || got.String() != q.String() {
				t.Errorf("%s was decoded as %v, %v", q, got, err)
			}
		}
	})
}

// TestOrder checks that the bytes of documents have PostgreSQL's order: by size, number of lexemes, and then lexeme by lexeme.
func TestOrder(t *testing.T) {
	texts := []string{"", "a", "b", "ab", "a:2", "a:1A", "a:1", "ab:1", "b:1", "a b", "a:1,2", "a b:1"}
	var last string
	for _, text := range texts {
		v, err := ParseVector(text)
		if err != nil {
			t.Fatal(err)
		}
		b := string(v.Append(nil))
		if b <= last {
			t.Errorf("%s is not above its predecessor", text)
		}
		last = b
	}
}

// TestRewrite replaces parts of queries. The last one is long, so the work must not grow with the square of its length.
func TestRewrite(t *testing.T) {
	long := "a" + strings.Repeat(" & b", 20_000)
	for _, test := range []struct{ query, target, substitute, want string }{
		{"a & b | c", "b & a", "x", "'c' | 'x'"},
		{"a & b & c", "c & a", "", "'b'"},
		{"a", "a", "", ""},
		{"!(a | b)", "a", "", "!'b'"},
		{long, "a", "", long[4:]},
	} {
		q, _ := ParseQuery(test.query)
		target, _ := ParseQuery(test.target)
		substitute, _ := ParseQuery(test.substitute)
		want, _ := ParseQuery(test.want)
		r, _ := NewRewriter(q, room(1<<30))
		if err := r.Replace(target, substitute); err != nil {
			t.Fatal(err)
		}
		if got := r.Query().String(); got != want.String() {
			t.Errorf("%.20s: got %.40s, want %.40s", test.query, got, want)
		}
	}
}

// room limits the memory to a number of bytes.
type room int64

var errNoRoom = errors.New("no room")

func (room) Step(int) error { return nil }

func (r room) Room(n int64) error {
	if n > int64(r) {
		return errNoRoom
	}
	return nil
}

// TestRewriteMemory doubles a query with each replacement, until the memory is exhausted.
func TestRewriteMemory(t *testing.T) {
	a, _ := ParseQuery("a")
	twice, _ := ParseQuery("a <-> a")
	r, err := NewRewriter(a, room(1<<20))
	for i := 0; i < 20 && err == nil; i++ {
		err = r.Replace(a, twice)
		r.Continue()
	}
	if !errors.Is(err, errNoRoom) {
		t.Errorf("got %v, want %v", err, errNoRoom)
	}
}
