package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPatchesFit fails if a new release of Go has changed a line that the overlay needs.
func TestPatchesFit(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, write(dir))
	require.FileExists(t, filepath.Join(dir, "overlay.json"))
}

func TestApply(t *testing.T) {
	p := patch{file: "f.go", old: "a()", new: "$0; b()"}
	text, err := p.apply("{ a() }")
	require.NoError(t, err)
	require.Equal(t, "{ a(); b() }", text)
	_, err = p.apply("{}")
	require.ErrorContains(t, err, `f.go has "a()" 0 times`)
	_, err = p.apply("a(); a()")
	require.ErrorContains(t, err, "2 times")
}
