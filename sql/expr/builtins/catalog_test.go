package builtins_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
)

// declaredOtherwise has the functions whose definitions differ from pg_proc on purpose, with the reasons.
var declaredOtherwise = map[string]string{
	"anytextcat": "the volatility is that of the conversion to text", "textanycat": "like anytextcat",
	"json_to_record": "it runs only in FROM, like a set", "jsonb_to_record": "like json_to_record",
	"json_to_recordset": "NULL gives no rows either way", "jsonb_to_recordset": "like json_to_recordset",
	"tsvector_update_trigger": "it has no arguments that could be NULL", "tsvector_update_trigger_column": "like tsvector_update_trigger",
}

// TestSignatures compares the definitions with pg_proc of PostgreSQL 18. The columns of testdata/signatures.txt are signature,
// result OID, strict, volatility, kind, returns a set, variadic, and number of defaults.
func TestSignatures(t *testing.T) {
	b, err := os.ReadFile("testdata/signatures.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := make(map[string]string)
	for line := range strings.Lines(string(b)) {
		sig, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		want[sig] = rest
	}
	tf := map[bool]string{true: "t", false: "f"}
	names := make(map[string]bool)
	seen := make(map[string]bool)
	sql.Registry().EachFunction(func(f *expr.Function) {
		names[f.Name] = true
		sig := builtins.Signature(f)
		if seen[sig] {
			t.Errorf("%s is declared twice", sig)
		}
		seen[sig] = true
		w, ok := want[sig]
		if !ok || declaredOtherwise[f.Name] != "" {
			return
		}
		if f.OID == 0 {
			t.Errorf("%s has no OID", sig)
		}
		kind, strict, volatility := "f", tf[!f.NotStrict], string("isv"[f.Volatility])
		switch f.Kind {
		case expr.AggregateFunction, expr.WindowFunction:
			kind = map[expr.FunctionKind]string{expr.AggregateFunction: "a", expr.WindowFunction: "w"}[f.Kind]
			// The definitions do not say whether an aggregate is strict, as this depends on its transition function.
			fields := strings.Fields(w)
			strict, volatility = fields[1], fields[2]
		}
		got := fmt.Sprintf("%d %s %s %s %s %s %d", f.Ret.OID, strict, volatility, kind, tf[f.Kind == expr.SetFunction], tf[f.Variadic], len(f.Defaults))
		if got != w {
			t.Errorf("%s: %s, PostgreSQL has %s", sig, got, w)
		}
	})
	if len(names) < 400 {
		t.Errorf("only %d function names", len(names))
	}
}
