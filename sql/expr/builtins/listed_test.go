package builtins_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestAllAreListed checks that each function and method has a user. It finds a family that Registry lacks, and a body that no table
// has.
func TestAllAreListed(t *testing.T) {
	for _, dir := range []string{".", "../sysfunc"} {
		files, err := filepath.Glob(dir + "/*.go")
		require.NoError(t, err)
		declared, mentioned := map[string]int{}, map[string]int{}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			for n := range ast.Preorder(f) {
				switch n := n.(type) {
				case *ast.FuncDecl:
					declared[n.Name.Name]++
				case *ast.Ident:
					mentioned[n.Name]++
				}
			}
		}
		for name, n := range declared {
			if !token.IsExported(name) && mentioned[name] == n {
				t.Errorf("%s: no table has %s, and nothing calls it", dir, name)
			}
		}
	}
}
