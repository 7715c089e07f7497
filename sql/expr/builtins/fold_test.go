package builtins_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// TestFoldLarge folds operations whose values are too large for a cached plan.
func TestFoldLarge(t *testing.T) {
	s := testSettings()
	literal := strings.Repeat("x", 5000)
	for _, c := range []struct {
		text   string
		folded bool
	}{
		{"length(repeat('x', 100000))", true},
		{"repeat('x', 10)", true},
		{"upper('" + literal + "')", true},
		{"repeat('x', 100000)", false},
		{"upper(repeat('x', 100000))", false},
		{"repeat(upper('x'), 100000) || 'y'", false},
	} {
		e, err := parseExpr(c.text, s, nil)
		require.NoError(t, err)
		want, err := e.Eval(testContext(s), nil)
		require.NoError(t, err)
		folded, failed, err := expr.Fold(testContext(s), e)
		require.NoError(t, err)
		require.False(t, failed)
		_, constant := folded.(*expr.Const)
		require.Equal(t, c.folded, constant, "%.40s", c.text)
		if !constant {
			expr.Walk(folded, func(e expr.Expr) bool {
				if c, ok := e.(*expr.Const); ok {
					require.Less(t, c.Value.Size(), int64(2000))
				}
				return true
			})
			again, _, _ := expr.Fold(testContext(s), folded)
			_, constant = again.(*expr.Const)
			require.False(t, constant)
		}
		got, err := folded.Eval(testContext(s), nil)
		require.NoError(t, err)
		require.Equal(t, types.TextOf(e.Type(), want, s), types.TextOf(e.Type(), got, s))
	}
}
