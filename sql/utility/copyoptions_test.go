package utility

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

func TestCopyOptions(t *testing.T) {
	options := func(text string) (copySettings, error) {
		st, err := parser.ParseOne("copy t " + text)
		require.NoError(t, err)
		return copyOptions(st.AST.(*ast.Copy), nil, nil, []string{"a", "b"})
	}
	csv, err := options("to stdout (format csv, quote '~', force_quote (b), header)")
	require.NoError(t, err)
	require.Equal(t, byte('~'), csv.Escape, "the escape follows the quote")
	require.Equal(t, []bool{false, true}, csv.ForceQuote)
	require.True(t, csv.Header)

	for text, want := range map[string]sqlstate.Code{
		"to stdout (format xml)":                   sqlstate.InvalidParameterValue,
		"to stdout (format csv, format csv)":       sqlstate.SyntaxError,
		"to stdout (format binary, delimiter ',')": sqlstate.SyntaxError,
		"to stdout (quote '~')":                    sqlstate.FeatureNotSupported,
		"to stdout (delimiter 'ab')":               sqlstate.FeatureNotSupported,
		"to stdout (header match)":                 sqlstate.FeatureNotSupported,
		"from stdin (encoding 'euc_tw')":           sqlstate.FeatureNotSupported,
		"from stdin (colour 'red')":                sqlstate.SyntaxError,
	} {
		_, err := options(text)
		require.Equal(t, want, sqlstate.CodeOf(err), text)
	}
}
