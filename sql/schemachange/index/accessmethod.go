package index

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// MethodBtree is the default access method. catalog.Index.Method is empty for it.
const MethodBtree = "btree"

// MethodName returns the name of an access method as stored in catalog.Index.
func MethodName(method string) string {
	return cmp.Or(method, MethodBtree)
}

// CheckMethod returns an error if the access method does not support a clause of the statement.
func CheckMethod(x *change.Txn, stmt *ast.CreateIndex) error {
	if stmt.Method == "rtree" { // the name in old versions of PostgreSQL
		x.Notice(sqlstate.SuccessfulCompletion, "substituting access method \"gist\" for obsolete method \"rtree\"")
		stmt.Method = catalog.MethodGiST
	}
	cannot := func(what string) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method %q does not support %s", stmt.Method, what)
	}
	switch stmt.Method {
	case "", MethodBtree:
		return CheckOptions(Options[""], change.Params(stmt.With))
	case catalog.MethodHash, catalog.MethodBRIN, catalog.MethodGIN, catalog.MethodGiST, catalog.MethodSPGiST:
	case catalog.MethodHNSW, catalog.MethodIVFFlat, catalog.MethodBloom:
		if _, err := methodExtension(x, stmt.Method); err != nil {
			return err
		}
	default:
		return noMethod(stmt.Method)
	}
	switch {
	case stmt.Unique:
		return cannot("unique indexes")
	case len(stmt.Include) > 0 && stmt.Method != catalog.MethodGiST && stmt.Method != catalog.MethodSPGiST:
		return cannot("included columns")
	case len(stmt.Elems) > 1 && !slices.Contains([]string{catalog.MethodBRIN, catalog.MethodGIN, catalog.MethodGiST, catalog.MethodBloom}, stmt.Method):
		return cannot("multicolumn indexes")
	}
	return CheckIndexOptions(stmt.Method, change.Params(stmt.With))
}

// methodExtension returns the ID of the extension that provides an access method.
func methodExtension(x *change.Txn, method string) (catalog.ID, error) {
	e, err := x.Catalog.LookupExtension(x.Ctx, system.MethodExtension(method))
	if err != nil {
		return 0, err
	}
	if e == nil {
		return 0, noMethod(method)
	}
	return e.ID, nil
}

// setTreeClass is like SetOpClass for the access method of an extension whose indexes are stored as B-trees.
func setTreeClass(x *change.Txn, method string, c *catalog.IndexColumn) (err error) {
	has := func(name string) bool {
		return catalog.ExtensionWith(catalog.ExtensionGroupID(catalog.KindOperatorClass, method, name)) != ""
	}
	switch std := system.DefaultOpClass("", c.Type); {
	case c.OpClass == "" && (std == nil || !has(std.Name)):
		return noDefaultClass(method, c.Type)
	case c.OpClass != "" && !has(c.OpClass):
		return NoOpClass(method, c.OpClass)
	case c.OpClass != "" && (std == nil || std.Name != c.OpClass):
		return WrongOpClass(c)
	}
	c.OpClass = ""
	c.Extension, err = methodExtension(x, method)
	return err
}

func noMethod(method string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "access method %q does not exist", method)
}

// checkOrdering returns an error if a column has an order but the access method does not support one.
func checkOrdering(method string, el *ast.IndexElem) error {
	switch {
	case method == "":
	case el.Direction != ast.SortDefault:
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method %q does not support ASC/DESC options", method)
	case el.Nulls != ast.NullsDefault:
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method %q does not support NULLS FIRST/LAST options", method)
	}
	return nil
}

// ResolveOpClass checks the operator class of an index column. If the column names the default class of its type, SetOpClass clears
// c.OpClass.
func ResolveOpClass(x *change.Txn, method string, c *catalog.IndexColumn) error {
	if vectorindex.ExtensionOf(method) != "" {
		return setVectorClass(x, method, c)
	}
	if system.MethodExtension(method) != "" {
		return setTreeClass(x, method, c)
	}
	c.Extension = 0
	class, extension, err := invertedClass(x, method, c)
	switch {
	case err != nil:
		return err
	case class == nil && method != catalog.MethodGIN:
		return SetOpClass(method, c)
	case class == nil && c.OpClass == "":
		return noDefaultClass(method, c.Type)
	case class == nil:
		return NoOpClass(method, c.OpClass)
	case !class.Takes(c.Type.Basic()):
		return WrongOpClass(c)
	case class.Default && len(c.Options) == 0:
		c.OpClass = ""
	}
	c.Extension = extension
	return nil
}

// invertedClass returns the class of package inverted for a column, and the ID of its extension. The class is nil if the database
// does not have one.
func invertedClass(x *change.Txn, method string, c *catalog.IndexColumn) (*inverted.Class, catalog.ID, error) {
	class := inverted.ClassOf(method, c)
	if class == nil || class.Extension() == "" {
		return class, 0, nil
	}
	e, err := x.Catalog.LookupExtension(x.Ctx, class.Extension())
	if e == nil || err != nil {
		return nil, 0, err
	}
	return class, e.ID, nil
}

// ChooseLayout decides whether a GiST index is inverted. This requires a class of package inverted for each column, and at least
// one class that is not Scalar. Otherwise the index is stored as a B-tree.
func ChooseLayout(ix *catalog.Index) {
	ix.InvertedGiST = false
	if ix.Method != catalog.MethodGiST || ix.Inverted() || ix.Excludes() {
		return
	}
	scalars := true
	for i := range ix.Columns {
		class := inverted.ClassOf(ix.Method, &ix.Columns[i])
		if class == nil {
			return
		}
		scalars = scalars && class.Scalar
	}
	ix.InvertedGiST = !scalars
}

// SetFormat enables the positions of lexemes, the interval trees and the collations of an index of t. The index must not have entries
// yet.
func SetFormat(x *change.Txn, t *catalog.Table, ix *catalog.Index) {
	ix.Positions = inverted.CanHavePositions(ix)
	ix.SetTrees()
	if ix != &t.Primary {
		SetOrders(x, t, ix)
	}
}

// SetOrders makes a new secondary B-tree index order its text columns by their collations.
func SetOrders(x *change.Txn, t *catalog.Table, ix *catalog.Index) {
	if ix.Method != "" || ix.Excludes() {
		return
	}
	ix.Columns = slices.Clone(ix.Columns)
	for i := range ix.Columns {
		k := &ix.Columns[i]
		if k.Expr != nil {
			continue
		}
		k.Order = catalog.TextOrder{}
		typ := k.ValueType(t)
		if oid := typ.Basic().OID; (oid == types.OIDText || oid == types.OIDVarchar) && !strings.HasSuffix(k.OpClass, "_pattern_ops") {
			k.Order = x.Catalog.CollationByID(catalog.ID(typ.CollationOf())).Order()
		}
	}
}

// ImageClass is the operator class that distinguishes equal records, such as (1.0) and (1.00). Keys cannot distinguish them.
const ImageClass = "record_image_ops"

// HasOpClass reports whether an access method has a default operator class for a type.
func HasOpClass(method string, t *types.T) bool {
	return SetOpClass(method, &catalog.IndexColumn{Type: t}) == nil
}

// SetOpClass is like ResolveOpClass for the access methods whose operator classes belong to no extension.
func SetOpClass(method string, c *catalog.IndexColumn) error {
	std := ""
	if class := system.DefaultOpClass(method, c.Type); class != nil && rowenc.Indexable(c.Type) {
		std = class.Name
	} else if method == "" || method == catalog.MethodHash {
		std = c.Type.DefinedClass(method == catalog.MethodHash)
	}
	switch class := system.OpClassNamed(method, c.OpClass); {
	case c.OpClass == "" && std == "":
		return noDefaultClass(method, c.Type)
	case c.OpClass == "" || c.OpClass == std:
		c.OpClass = ""
	case class == nil:
		return NoOpClass(method, c.OpClass)
	case class.Takes != catalog.IndexedAs(c.Type):
		return WrongOpClass(c)
	}
	return nil
}

func noDefaultClass(method string, t *types.T) error {
	return sqlstate.New(sqlstate.UndefinedObject, "data type %s has no default operator class for access method %q", t.Plain(), MethodName(method)).
		WithHint("You must specify an operator class for the index or define a default operator class for the data type.")
}

// WrongOpClass is the error for an operator class that does not accept the type of c.
func WrongOpClass(c *catalog.IndexColumn) error {
	return sqlstate.New(sqlstate.DatatypeMismatch, "operator class %q does not accept data type %s", c.OpClass, c.Type.Plain())
}

// NoOpClass is the error for an unknown operator class.
func NoOpClass(method, name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "operator class %q does not exist for access method %q", name, MethodName(method))
}
