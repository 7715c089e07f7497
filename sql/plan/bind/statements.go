package bind

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Handles reports whether a statement has a plan.
func Handles(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Select, *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge, *ast.Call:
		return true
	}
	return false
}

// ObjectName converts a name of the syntax tree to one of the catalog.
func ObjectName(n ast.ObjectName) catalog.Name {
	return catalog.Name{Database: n.Catalog, Schema: n.Schema, Name: n.Name, Offset: int(n.Pos)}
}
