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

// The limits. Interfaces include the methods that they embed.
const (
	methodsMax          = 150
	fieldsMax           = 30
	interfaceMethodsMax = 12
)

// exempt has the types that may exceed the limits, with the reason.
var exempt = map[string]string{
	"sql/syntax/parser.parser": "one method for each rule of the grammar",
}

// toDivide has the violations that are left from before the limits. Each may only shrink, and no row may be added.
var toDivide = map[string]int{
	"casts of raftgroup/transport.pipe":              1,
	"casts of server.Node":                           10,
	"casts of sql.Server":                            1,
	"casts of sql.Session":                           9,
	"fields of kv.Op":                                36,
	"fields of kv/store.Store":                       31,
	"fields of raftgroup.Config":                     36,
	"fields of raftgroup.Group":                      33,
	"fields of server.Config":                        37,
	"fields of sql/catalog.Table":                    34,
	"fields of sql/exec.scanOp":                      46,
	"fields of sql/expr.Function":                    32,
	"fields of sql/plan/bind.binder":                 42,
	"fields of sql/settings.Values":                  34,
	"fields of txn.Txn":                              41,
	"fields of txn/participant.request":              32,
	"methods of kv/store.Host":                       17,
	"methods of pgwire.Session":                      25,
	"methods of server.Node":                         217,
	"methods of sql.Client":                          20,
	"methods of sql.Cluster":                         13,
	"methods of sql.Session":                         448,
	"methods of sql/catalog.Collection":              209,
	"methods of sql/catalog/system.Host":             14,
	"methods of sql/exec.Txn":                        30,
	"methods of sql/plan/bind.Catalog":               23,
	"methods of sql/plan/bind.binder":                293,
	"methods of sql/plan/opt.optimizer":              191,
	"methods of sql/routine.Host":                    29,
	"methods of sql/schemachange.Session":            22,
	"methods of sql/schemachange.statement":          566,
	"methods of sql/schemachange/backfill.BuildHost": 14,
	"methods of txn.Txn":                             161,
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
		if n := found[what]; n > toDivide[what] {
			t.Errorf("too many: %q: %d,", what, n)
		}
	}
	for what, n := range toDivide {
		if found[what] < n {
			t.Errorf("toDivide has %d %s, but there are only %d above the limit: lower or delete the row", n, what, found[what])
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
		"type small interface {" + list("m%d();", interfaceMethodsMax) + "}; type large interface { small; more() }"
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", text, 0)
	require.NoError(t, err)
	d := declarations{types: map[string]ast.Expr{}, methods: map[string]int{}, imports: map[string]map[string]string{}}
	d.add("p", file)
	require.Equal(t, map[string]int{
		"fields of p.wide": fieldsMax + 1, "casts of p.wide": 1, "methods of p.host": methodsMax + 1, "methods of p.large": interfaceMethodsMax + 1,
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

// violations returns the counts that exceed their limits.
func (d declarations) violations() map[string]int {
	found := map[string]int{}
	for name, e := range d.types {
		check := func(what string, n, limit int) {
			if n > limit && exempt[name] == "" {
				found[what+" of "+name] = n
			}
		}
		check("methods", d.methods[name], methodsMax)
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
