package sql

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog/largeobject"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/extension/bundled"
)

// refused are functions that return the error 0A000 when they are called. They can be parsed and bound, so that tools can explain
// queries that contain them.
var refused = []string{
	"inet_client_addr", "inet_client_port", "inet_server_addr", "inet_server_port", "pg_collation_actual_version",
	"pg_database_collation_actual_version",
	"pg_jit_available", "pg_relation_filenode", "pg_relation_filepath",
	"pg_safe_snapshot_blocking_pids", "pg_sequence_last_value", "pg_stat_get_dead_tuples", "pg_stat_get_live_tuples",
	"pg_stat_get_numscans", "pg_stat_reset",
}

// TestSystemFunctions checks that each function that asks the session is implemented once, and that no implementation is unused.
func TestSystemFunctions(t *testing.T) {
	asks := map[string]bool{}
	bundled.Registry().EachFunction(func(f *expr.Function) {
		if !f.AsksSession || f.Kind == expr.SetFunction {
			return
		}
		asks[f.Name] = true
		_, inSession := sessionFunctions[f.Name]
		_, largeObject := largeobject.Functions[f.Name]
		_, isAdvisory := advisory.Functions[f.Name]
		n := 0
		for _, has := range []bool{inSession, largeObject, isAdvisory, sysfunc.Has(f.Name), slices.Contains(refused, f.Name)} {
			if has {
				n++
			}
		}
		assert.Equal(t, 1, n, f.Name)
	})
	for name := range sessionFunctions {
		assert.True(t, asks[name], name)
	}
	for name := range largeobject.Functions {
		assert.True(t, asks[name], name)
	}
	for _, name := range sysfunc.All() {
		assert.True(t, asks[name], name)
	}
}
