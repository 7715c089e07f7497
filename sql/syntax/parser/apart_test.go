package parser

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// TestLongBodies checks that the memory for the statements of a body does not grow with the square of their number.
func TestLongBodies(t *testing.T) {
	const statements = 5000
	for _, text := range []string{
		"create function f() returns int begin atomic " + strings.Repeat("select x; return x;", statements/2) + " end",
		"create rule r as on insert to t do (" + strings.Repeat("select x;", statements) + ")",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Parse(text)
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(statements*10_000))
	}
}

// TestNestedBodies hides the ends of inner bodies from the outer ones, with CASE as the name of a column.
func TestNestedBodies(t *testing.T) {
	const levels = 100
	_, err := Parse("create function f() returns int begin atomic " +
		strings.Repeat("create function f(a t.case%type) returns int begin atomic ", levels) + strings.Repeat("end ", levels+1))
	require.Equal(t, sqlstate.StatementTooComplex, sqlstate.CodeOf(err), "%v", err)
}
