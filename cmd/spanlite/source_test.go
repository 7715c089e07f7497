package main

import (
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// This file checks rules that no compiler enforces.

// eachSource calls fn for the Go files of the product, with their paths from the root of the repository.
func eachSource(t *testing.T, fn func(path, text string)) {
	root := os.DirFS("../..")
	require.NoError(t, fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && (strings.HasPrefix(d.Name(), ".") || slices.Contains([]string{"testdata", "node_modules", "bin", "data"}, d.Name())):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(root, path)
		fn(path, string(text))
		return err
	}))
}

// TestUnsafeIsListed checks that privileges-model.md lists exactly the files that use package unsafe, each with the functions that it
// uses. unsafe.Sizeof is a constant, and needs no reason.
func TestUnsafeIsListed(t *testing.T) {
	use := regexp.MustCompile(`\bunsafe\.([A-Z]\w*)`)
	namesIn := func(text string) []string {
		var names []string
		for _, m := range use.FindAllStringSubmatch(text, -1) {
			if m[1] != "Sizeof" {
				names = append(names, m[1])
			}
		}
		slices.Sort(names)
		return slices.Compact(names)
	}
	used, listed := map[string][]string{}, map[string][]string{}
	eachSource(t, func(path, text string) {
		if names := namesIn(text); names != nil && strings.Contains(text, `"unsafe"`) {
			used[path] = names
		}
	})
	doc, err := os.ReadFile("../../docs/contributing/privileges-model.md")
	require.NoError(t, err)
	for _, m := range regexp.MustCompile("(?m)^\\| `(\\S+\\.go)` \\| ([^|]*unsafe\\.[^|]*) \\|").FindAllStringSubmatch(string(doc), -1) {
		listed[m[1]] = namesIn(m[2])
	}
	require.Equal(t, used, listed)
}

// TestPanicsAreGuarded checks that only package guard stops the panic of a bug. The other files recover panics of their own types, with
// which they leave deep recursions. Package invariant recovers only to panic again on a new goroutine.
func TestPanicsAreGuarded(t *testing.T) {
	var files []string
	call := regexp.MustCompile(`[ (]recover\(\)[^ ]|= recover\(\)`)
	eachSource(t, func(path, text string) {
		if call.MatchString(text) {
			files = append(files, path)
		}
	})
	require.ElementsMatch(t, []string{"sql/guard/guard.go", "sql/exec/run/paging.go", "sql/types/geometry/shape.go", "sql/types/jsonpath/parse.go",
		"sql/plan/opt/optimize.go", "sql/syntax/parser/parse.go", "sql/syntax/plpgsql/parse.go", "sql/types/regex/regex.go",
		"kv/invariant/invariant.go"}, files)
}

// TestPlanNodesAreComplete checks that each kind of physical node has a case wherever all kinds need one. The compiler does not check
// that a type switch is complete.
func TestPlanNodesAreComplete(t *testing.T) {
	// The keys are a package and a pattern for the names of its functions.
	code := map[[2]string]string{
		{"sql/plan", "EachPhysExpr"}:          "",
		{"sql/plan/explain", "node|describe"}: "",
		{"sql/plan/verify", "compute|write"}:  "",
		{"sql/exec", "buildNode"}:             "",
	}
	var kinds []string
	kids := regexp.MustCompile(`\*(\w+)\) Kids\(\)`)
	eachSource(t, func(path, text string) {
		dir := filepath.ToSlash(filepath.Dir(path))
		if dir == "sql/plan" {
			for _, m := range kids.FindAllStringSubmatch(text, -1) {
				kinds = append(kinds, m[1])
			}
		}
		for place := range code {
			if place[0] == dir {
				body := regexp.MustCompile(`(?ms)^func (\([^)]*\) )?(` + place[1] + `)\(.*?^}`)
				code[place] += strings.Join(body.FindAllString(text, -1), "\n")
			}
		}
	})
	require.Contains(t, kinds, "PLimit")
	for place, text := range code {
		for _, kind := range kinds {
			if !regexp.MustCompile(`\*(plan\.)?` + kind + `\b`).MatchString(text) {
				t.Errorf("%s: %s has no case for plan.%s", place[0], place[1], kind)
			}
		}
	}
}

// mayKnowNames are the prefixes of the files that may read the name of a function or operator for any purpose.
var mayKnowNames = []string{
	// These define functions, find them by name, or print them.
	"sql/expr/builtins/", "sql/extension/", "sql/expr/function.go", "sql/expr/codec.go", "sql/expr/properties.go", "sql/plan/explain/",
	"sql/expr/format.go", "sql/expr/key.go", "sql/plan/deparse/expr.go", "sql/expr/sysfunc/names.go",
}

// TestNoFunctionIsKnownByName checks that all other code only puts the name of an expr.Function or expr.Operator into a message or
// into a field of a struct. It must use expr.Properties for decisions.
func TestNoFunctionIsKnownByName(t *testing.T) {
	out, err := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Dir,GoFiles,Imports,Export", module+"/server").Output()
	require.NoError(t, err)
	type pkg struct {
		ImportPath, Dir, Export string
		GoFiles, Imports        []string
	}
	packages := map[string]pkg{}
	for d := json.NewDecoder(strings.NewReader(string(out))); d.More(); {
		var p pkg
		require.NoError(t, d.Decode(&p))
		packages[p.ImportPath] = p
	}
	const expr = module + "/sql/expr"
	fset := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) })}
	harmless := 0
	for _, p := range packages {
		if p.ImportPath != expr && !slices.Contains(p.Imports, expr) {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			text, err := os.ReadFile(filepath.Join(p.Dir, name))
			require.NoError(t, err)
			f, err := parser.ParseFile(fset, strings.TrimPrefix(p.ImportPath, module+"/")+"/"+name, text, parser.SkipObjectResolution)
			require.NoError(t, err)
			files = append(files, f)
		}
		info := &types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
		_, err := config.Check(p.ImportPath, fset, files, info)
		require.NoError(t, err)
		for _, f := range files {
			ast.PreorderStack(f, nil, func(n ast.Node, stack []ast.Node) bool {
				sel, ok := n.(*ast.SelectorExpr)
				if !ok || sel.Sel.Name != "Name" || info.Selections[sel] == nil {
					return true
				}
				if of := strings.TrimPrefix(info.Selections[sel].Recv().String(), "*"); of != expr+".Function" && of != expr+".Operator" {
					return true
				}
				at := fset.Position(n.Pos())
				if isOnlyShown(stack[len(stack)-1]) {
					harmless++
				} else if !slices.ContainsFunc(mayKnowNames, func(prefix string) bool { return strings.HasPrefix(at.Filename, prefix) }) {
					t.Errorf("%s: the name of a function or operator must not decide anything; use expr.Properties", at)
				}
				return true
			})
		}
	}
	require.Positive(t, harmless, "the test finds no name at all")
}

var printers = regexp.MustCompile(`^(sqlstate\.\w+|fmt\.\w+|errorf|err[A-Z]\w+)$`)

// isOnlyShown reports whether the node around a name prints it or stores it in a struct.
func isOnlyShown(parent ast.Node) bool {
	switch n := parent.(type) {
	case *ast.KeyValueExpr:
		return true
	case *ast.CallExpr:
		return printers.MatchString(types.ExprString(n.Fun))
	}
	return false
}

// TestNotice checks that NOTICE has each licence of the tree, and that the files that it names exist.
func TestNotice(t *testing.T) {
	repository := repositoryOnce()
	notice := repository.read("NOTICE")
	for _, m := range regexp.MustCompile(`(?m)^    ((?:sql|server)/\S+)$`).FindAllStringSubmatch(notice, -1) {
		require.True(t, repository.exists(m[1]), m[1])
	}
	licences := []string{"server/console/static/licenses.txt"}
	require.NoError(t, fs.WalkDir(repository.files, "sql", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "LICENSE" {
			licences = append(licences, path)
		}
		return err
	}))
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	for _, name := range licences {
		require.True(t, strings.Contains(words(notice), words(repository.read(name))), "NOTICE lacks the text of %s", name)
	}
}
