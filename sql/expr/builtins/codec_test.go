package builtins_test

import (
	"testing"

	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/types"
)

// TestEncodeNoCatalog checks that calls that need the session or its catalog are never sent to another node.
func TestEncodeNoCatalog(t *testing.T) {
	encoded := map[string]bool{}
	sql.Registry().EachFunction(func(f *expr.Function) {
		if f.Kind != expr.ScalarFunction {
			return
		}
		asks := f.AsksSession
		c := &expr.Call{Fn: f, T: f.Ret}
		if f.Ret.IsPolymorphic() {
			c.T = types.Text
		}
		for i, a := range f.Args {
			asks = asks || a.IsReg()
			if a.IsPolymorphic() || a == types.Any {
				a = types.Text
			}
			c.Args = append(c.Args, &expr.ColumnRef{Ordinal: i, T: a})
		}
		w := expr.NewEncoder(sql.Registry())
		w.Expr(c)
		if asks && w.OK {
			t.Errorf("%s can be encoded", builtins.Signature(f))
		}
		encoded[f.Name] = encoded[f.Name] || w.OK
	})
	for _, name := range []string{"to_tsvector", "json_to_tsvector", "to_tsquery", "websearch_to_tsquery", "ts_headline", "ts_lexize", "satisfies_hash_partition"} {
		if encoded[name] {
			t.Errorf("%s can be encoded", name)
		}
	}
	if !encoded["length"] || !encoded["ts_rank"] {
		t.Error("length or ts_rank cannot be encoded")
	}
}
