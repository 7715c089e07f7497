package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// This file limits the size of types. A type that outgrows a limit is several types.

// The limits. The methods of embedded types count too. An embedded struct is one field.
const (
	methodsMax          = 150
	fieldsMax           = 30
	interfaceMethodsMax = 12
)

// exempt has the types that may exceed the limits, with the reason.
var exempt = map[string]string{
	"sql/syntax/parser.parser": "one method for each rule of the grammar",
	"sql/plan/bind.binder":     "one method for each kind of syntax node, which all share the scopes of the statement",
}

// TestTypesStaySmall checks the limits. It also refuses "type x Struct", because x looks like a boundary but has all fields of Struct.
func TestTypesStaySmall(t *testing.T) {
	d := declarations{types: map[string]ast.Expr{}, methods: map[string]int{}, imports: map[string]map[string]string{}}
	eachSource(t, func(name, text string) {
		if !slices.ContainsFunc(testTrees, func(tree string) bool { return strings.HasPrefix(name, tree+"/") }) {
			file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
			require.NoError(t, err)
			d.add(path.Dir(name), file)
		}
	})
	found := d.violations()
	for _, what := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("too many %s: %d", what, found[what])
	}
	require.LessOrEqual(t, len(exempt), 3)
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
		"type small interface {" + list("m%d();", interfaceMethodsMax) + "}; type large interface { small; more() }; type outer struct { *host }"
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", text, 0)
	require.NoError(t, err)
	d := declarations{types: map[string]ast.Expr{}, methods: map[string]int{}, imports: map[string]map[string]string{}}
	d.add("p", file)
	require.Equal(t, map[string]int{
		"fields of p.wide": fieldsMax + 1, "casts of p.wide": 1, "methods of p.host": methodsMax + 1, "methods of p.large": interfaceMethodsMax + 1,
		"methods of p.outer": methodsMax + 1,
	}, d.violations())
}

// declarations has the types of the product by their full names, such as sql/exec.Txn.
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
			if decl.Recv != nil {
				d.methods[folder+"."+receiver(decl.Recv.List[0].Type)]++
			}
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

// resolve returns the full name of the type to which the declaration of a type refers, or "".
func (d declarations) resolve(in string, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return strings.TrimSuffix(in, path.Ext(in)) + "." + e.Name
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
			embedded := f.Type
			if pointer, ok := embedded.(*ast.StarExpr); ok {
				embedded = pointer.X
			}
			if len(f.Names) == 0 {
				n += d.methodSet(d.resolve(name, embedded))
			}
		}
	}
	return n
}

// violations returns the counts that exceed their limits.
func (d declarations) violations() map[string]int {
	found := map[string]int{}
	for name, e := range d.types {
		check := func(what string, n, limit int) {
			if n > limit && exempt[name] == "" {
				found[what+" of "+name] = n
			}
		}
		check("methods", d.methodSet(name), methodsMax)
		switch e := e.(type) {
		case *ast.StructType:
			check("fields", e.Fields.NumFields(), fieldsMax)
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
