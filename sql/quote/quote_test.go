package quote

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuote(t *testing.T) {
	for name, want := range map[string]string{
		"a_1": "a_1", "": `""`, "1a": `"1a"`, "a$": `"a$"`, "User Id": `"User Id"`, "select": `"select"`, "abort": "abort", `a"b`: `"a""b"`, "é": `"é"`,
	} {
		require.Equal(t, want, Ident(name))
	}
	require.Equal(t, `"A".b`, Qualified("A", "b"))
	require.Equal(t, `'it''s \'`, Literal(`it's \`))
	require.Equal(t, `E'it''s \\'`, PortableLiteral(`it's \`))
}

func TestSplit(t *testing.T) {
	require.Equal(t, []string{`"a,""'"`, ` 'b,"'`, "", "c"}, Split(`"a,""'", 'b,"',,c`, ","))
	before, after, found := Cut(`"f("(int)`, "(")
	require.Equal(t, []any{`"f("`, "int)", true}, []any{before, after, found})
}
