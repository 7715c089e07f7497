package token

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScanner(t *testing.T) {
	type result struct {
		kind Kind
		text string
	}
	for source, want := range map[string]result{
		`Price`:                 {Ident, "price"},
		`"A""b"`:                {Quoted, `A"b`},
		`E'a\tb'`:               {String, "a\tb"},
		"'a'\n'b'":              {String, "ab"},
		`$x$it's$x$`:            {String, "it's"},
		`/* a /* b */ */ 1.5e3`: {Float, "1.5e3"},
		`$12`:                   {Param, "12"},
		`->>-- comment`:         {Op, "->>"},
		`'open`:                 {Error, ""},
	} {
		s := Scanner{Src: source}
		got := s.Next()
		require.Equal(t, want, result{got.Kind, got.Text}, source)
		require.Equal(t, EOF, s.Next().Kind, source)
	}
}

func TestCursor(t *testing.T) {
	var c Cursor
	c.Begin("values ($2, (1)); drop 5")
	c.ScanStatement()
	require.True(t, c.Accept(VALUES))
	require.EqualValues(t, 7, c.Peek().Match, "the index of the closing bracket")
	require.Equal(t, 2, c.MaxParam)

	require.Equal(t, 18, c.ScanStatement())
	defer func() {
		err, expected := Recovered(recover())
		require.True(t, expected)
		require.Equal(t, `syntax error at or near "5"`, err.Message)
	}()
	c.Expect(DROP, TABLE)
}
