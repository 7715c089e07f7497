package main

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// This file limits the size of types. A type that outgrows a limit is several types.

// The limits. Another spelling does not lower a number:
//
//   - The fields and methods of embedded types count.
//   - A function counts as a method if its first parameter, after a context, has a type of the function's own package.
//   - A struct that has only interfaces counts as one interface with all their methods.
const (
	methodsMax          = 150
	fieldsMax           = 30
	interfaceMethodsMax = 12
)

// recordedSizes lists the numbers that exceed their limits. They may only fall. -record-sizes writes the file anew.
const recordedSizes = "testdata/sizes.txt"

var recordSizes = flag.Bool("record-sizes", false, "write the present sizes of large types to "+recordedSizes)

// TestTypesStaySmall checks the limits. It also refuses "type x Struct", because x looks like a boundary but has all fields of Struct.
func TestTypesStaySmall(t *testing.T) {
	d := declarations{types: map[string]ast.Expr{}, methods: map[string]int{}, imports: map[string]map[string]string{}}
	eachSource(t, func(name, text string) {
		generated := strings.HasPrefix(text, "// Code generated")
		if !generated && !slices.ContainsFunc(testTrees, func(tree string) bool { return strings.HasPrefix(name, tree+"/") }) {
			file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
			require.NoError(t, err)
			d.add(path.Dir(name), file)
		}
	})
	found := d.violations()
	if *recordSizes {
		var text []byte
		for _, what := range slices.Sorted(maps.Keys(found)) {
			text = fmt.Appendf(text, "%s: %d\n", what, found[what])
		}
		require.NoError(t, os.WriteFile(recordedSizes, text, 0o644))
	}
	text, err := os.ReadFile(recordedSizes)
	require.NoError(t, err)
	recorded := map[string]int{}
	for line := range strings.Lines(string(text)) {
		what, number, _ := strings.Cut(strings.TrimSpace(line), ": ")
		recorded[what], err = strconv.Atoi(number)
		require.NoError(t, err)
		if found[what] < recorded[what] {
			t.Errorf("there are fewer %s now; keep the gain with -record-sizes", what)
		}
	}
	for _, what := range slices.Sorted(maps.Keys(found)) {
		if found[what] > recorded[what] {
			t.Errorf("too many %s: %d; divide the type", what, found[what])
		}
	}
}

// TestLargeTypesAreFound shows that the check finds each kind of violation.
func TestLargeTypesAreFound(t *testing.T) {
	list := func(format string, n int) (text string) {
		for i := range n {
			text += fmt.Sprintf(format, i)
		}
		return text
	}
	text := "package p; type wide struct {" + list("f%d int;", fieldsMax+1) + "}; type host wide;" + list("func (*host) m%d() {};", methodsMax+1) +
		"type small interface {" + list("m%d();", interfaceMethodsMax) + "}; type large interface { small; more() }; type outer struct { *host };" +
		"type grouped struct { wide; one int }; type bundle struct { a, b small; c large }; type plain struct{};" +
		list("func f%d(*plain) {};", methodsMax) + "func g(ctx context.Context, p plain) {}; func h(n int, p plain) {}"
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", text, 0)
	require.NoError(t, err)
	d := declarations{types: map[string]ast.Expr{}, methods: map[string]int{}, imports: map[string]map[string]string{}}
	d.add("p", file)
	require.Equal(t, map[string]int{
		"fields of p.wide": fieldsMax + 1, "casts of p.wide": 1, "methods of p.host": methodsMax + 1, "methods of p.large": interfaceMethodsMax + 1,
		"methods of p.outer": methodsMax + 1, "fields of p.grouped": fieldsMax + 2, "methods of p.bundle": 2*interfaceMethodsMax + 1,
		"methods of p.plain": methodsMax + 1,
	}, d.violations())
}

// declarations has the types of the product by their full names, such as sql/run.Txn.
type declarations struct {
	types   map[string]ast.Expr
	methods map[string]int
	// imports has the folders of the packages that the file of each type imports, by package name.
	imports map[string]map[string]string
}

func (d declarations) add(folder string, file *ast.File) {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		imported := strings.Trim(spec.Path.Value, `"`)
		imports[path.Base(imported)] = relative(imported)
	}
	for _, declaration := range file.Decls {
		switch decl := declaration.(type) {
		case *ast.FuncDecl:
			d.methods[folder+"."+subject(decl)]++
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				if s, ok := spec.(*ast.TypeSpec); ok && !s.Assign.IsValid() {
					name := folder + "." + s.Name.Name
					d.types[name], d.imports[name] = s.Type, imports
				}
			}
		}
	}
}

// subject returns the name of the type of which a function is a method, or stands in for one.
func subject(f *ast.FuncDecl) string {
	for _, p := range cmp.Or(f.Recv, f.Type.Params).List {
		if types.ExprString(p.Type) != "context.Context" {
			return receiver(p.Type)
		}
	}
	return ""
}

// resolve returns the full name of the type to which the declaration of a type refers, or "".
func (d declarations) resolve(in string, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return strings.TrimSuffix(in, path.Ext(in)) + "." + e.Name
	case *ast.StarExpr:
		return d.resolve(in, e.X)
	case *ast.IndexExpr:
		return d.resolve(in, e.X)
	case *ast.SelectorExpr:
		return d.imports[in][e.X.(*ast.Ident).Name] + "." + e.Sel.Name
	}
	return ""
}

// interfaceMethods counts the methods of an interface. One from another module counts as one method.
func (d declarations) interfaceMethods(name string) (n int) {
	i, ok := d.types[name].(*ast.InterfaceType)
	if !ok {
		return 1
	}
	for _, m := range i.Methods.List {
		n += d.interfaceMethods(d.resolve(name, m.Type))
	}
	return n
}

// methodSet counts the methods of a type, and those that it gets from embedded types.
func (d declarations) methodSet(name string) int {
	n := d.methods[name]
	switch e := d.types[name].(type) {
	case *ast.InterfaceType:
		n = d.interfaceMethods(name)
	case *ast.StructType:
		for _, f := range e.Fields.List {
			if len(f.Names) == 0 {
				n += d.methodSet(d.resolve(name, f.Type))
			}
		}
	}
	return n
}

// fields counts the fields of a struct, with those of embedded structs. Any other type counts as one field.
func (d declarations) fields(name string) (n int) {
	s, ok := d.types[name].(*ast.StructType)
	if !ok {
		return 1
	}
	for _, f := range s.Fields.List {
		n += len(f.Names)
		if len(f.Names) == 0 {
			n += d.fields(d.resolve(name, f.Type))
		}
	}
	return n
}

// bundledMethods counts the methods of a struct's fields, if all are interfaces. Several fields of one type count once.
func (d declarations) bundledMethods(name string, s *ast.StructType) (n int) {
	seen := map[string]bool{}
	for _, f := range s.Fields.List {
		part := d.resolve(name, f.Type)
		if _, ok := d.types[part].(*ast.InterfaceType); !ok {
			return 0
		}
		if !seen[part] {
			seen[part] = true
			n += d.interfaceMethods(part)
		}
	}
	return n
}

// violations returns the counts that exceed their limits.
func (d declarations) violations() map[string]int {
	found := map[string]int{}
	for name, e := range d.types {
		check := func(what string, n, limit int) {
			if n > limit {
				found[what+" of "+name] = n
			}
		}
		check("methods", d.methodSet(name), methodsMax)
		switch e := e.(type) {
		case *ast.StructType:
			check("fields", d.fields(name), fieldsMax)
			check("methods", d.bundledMethods(name, e), interfaceMethodsMax)
		case *ast.InterfaceType:
			check("methods", d.interfaceMethods(name), interfaceMethodsMax)
		default:
			original := d.resolve(name, e)
			if _, isStruct := d.types[original].(*ast.StructType); isStruct {
				found["casts of "+original]++
			}
		}
	}
	return found
}
