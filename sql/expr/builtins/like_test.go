package builtins

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

func TestLikeIsInterrupted(t *testing.T) {
	ec := expr.NewEvalContext(t.Context(), types.DefaultSettings())
	ec.Meter = &types.Meter{Interrupted: func() error { return context.Canceled }}
	if _, err := like(ec, strings.Repeat("a", 3000), "%"+strings.Repeat("a_", 500)+"b", false); !errors.Is(err, context.Canceled) {
		t.Errorf("a match that backtracks much returns %v", err)
	}
}
