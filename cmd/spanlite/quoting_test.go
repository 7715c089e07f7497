package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOneQuoter checks that only package quote doubles the quotes in SQL.
func TestOneQuoter(t *testing.T) {
	doubles := regexp.MustCompile("ReplaceAll\\(.*(\"'\", \"''\"|`\"`, `\"\"`)\\)")
	require.NoError(t, filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		if found := doubles.Find(source); found != nil {
			t.Errorf("%s: use package sql/quote instead of %s", path, found)
		}
		return err
	}))
}
