package ast

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEncodedTree checks that trees of earlier releases can still be read, and that unknown contents are refused. The tests of
// package parser encode and decode all queries and DML statements that they parse.
func TestEncodedTree(t *testing.T) {
	tree := &Binary{Op: Operator{Name: ">"}, L: &ColumnRef{Parts: []string{"price"}}, R: &Number{Text: "0"}}
	const stored = "{AQMWDQMDBQE+BQgKAwVwcmljZQcEAwMBMA"
	back, err := Decode(stored)
	require.NoError(t, err)
	require.Equal(t, tree, back)
	require.Equal(t, "{AgMWDQMDBQE+BQgKAwVwcmljZQcEAwMBMA", Encode(tree))
	require.Equal(t, stored, MapStored(stored, func(id OID) OID { return id }, nil), "a copy must keep the version")
	for text, want := range map[string]string{
		"{":            "empty",
		"{AQ":          "empty",
		"{Aw":          "version 3",
		"{AQMJAQ":      "malformed",
		"{AQMBfg":      "unknown node type",
		"{AQMDASgB":    "unknown field",
		"{not base64!": "base64",
	} {
		_, err := Decode(text)
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("{AQMWDQMDBQE+BQgKAwVwcmljZQcEAwMBMA")
	f.Fuzz(func(t *testing.T, text string) {
		n, err := Decode(text)
		if err != nil {
			return
		}
		again, err := Decode(Encode(n))
		require.NoError(t, err)
		require.Equal(t, n, again)
	})
}

// TestNestedTree checks that the encoder does not copy a value once for each level of the tree.
func TestNestedTree(t *testing.T) {
	const depth, size = 3000, 1 << 20
	var tree Expr = &String{Value: strings.Repeat("x", size)}
	for range depth {
		tree = &Not{X: tree}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	encoded := Encode(tree)
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(20*size))
	back, err := Decode(encoded)
	require.NoError(t, err)
	require.Equal(t, encoded, Encode(back))
}
