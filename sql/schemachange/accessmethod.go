package schemachange

import (
	"cmp"
	"strings"

	"github.com/spanlite/spanlite/sql/ast"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/inverted"
	"github.com/spanlite/spanlite/sql/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// methodBtree is the default access method. catalog.Index.Method is empty for it.
const methodBtree = "btree"

// methodName returns the name of an access method as stored in catalog.Index.
func methodName(method string) string {
	if method == "" {
		return methodBtree
	}
	return method
}

// checkMethod returns an error if the access method does not support a clause of the statement.
func (x *statement) checkMethod(stmt *ast.CreateIndex) error {
	if stmt.Method == "rtree" { // the name in old versions of PostgreSQL
		x.notice(sqlstate.SuccessfulCompletion, "substituting access method \"gist\" for obsolete method \"rtree\"")
		stmt.Method = catalog.MethodGiST
	}
	cannot := func(what string) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method %q does not support %s", stmt.Method, what)
	}
	switch stmt.Method {
	case "", methodBtree:
		return checkOptions(indexOptions[""], params(stmt.With))
	case catalog.MethodHash, catalog.MethodBRIN, catalog.MethodGIN, catalog.MethodGiST, catalog.MethodSPGiST:
	default:
		return sqlstate.New(sqlstate.UndefinedObject, "access method %q does not exist", stmt.Method)
	}
	switch {
	case stmt.Unique:
		return cannot("unique indexes")
	case len(stmt.Include) > 0 && stmt.Method != catalog.MethodGiST && stmt.Method != catalog.MethodSPGiST:
		return cannot("included columns")
	case (stmt.Method == catalog.MethodHash || stmt.Method == catalog.MethodSPGiST) && len(stmt.Elems) > 1:
		return cannot("multicolumn indexes")
	}
	return checkOptions(indexOptions[stmt.Method], params(stmt.With))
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

// setOpClass checks the operator class of an index column. If the column names the default class of its type, setOpClass clears
// c.OpClass.
func (x *statement) setOpClass(method string, c *catalog.IndexColumn) error {
	switch method {
	case catalog.MethodGIN:
		if c.OpClass == catalog.GiSTTrigrams {
			return noOpClass(method, c.OpClass)
		}
		return x.setInvertedClass(method, c)
	case catalog.MethodGiST:
		return x.setGiSTClass(c)
	}
	return setOpClass(method, c)
}

// hasOpClass reports whether an access method has a default operator class for a type.
func hasOpClass(method string, t *types.T) bool {
	return setOpClass(method, &catalog.IndexColumn{Type: t}) == nil
}

// setOpClass is like statement.setOpClass for the access methods whose operator classes belong to no extension.
func setOpClass(method string, c *catalog.IndexColumn) error {
	std := ""
	if class := system.DefaultOpClass(method, c.Type); class != nil && rowenc.Indexable(c.Type) {
		std = class.Name
	} else if t := c.Type.Basic(); types.OfExtension(t) != "" && t.Elem == nil && (method == "" || method == catalog.MethodHash) {
		std = c.Type.Basic().Name + "_ops"
	}
	switch class := system.OpClassNamed(method, c.OpClass); {
	case c.OpClass == "" && std == "":
		return noDefaultClass(method, c.Type)
	case c.OpClass == "" || c.OpClass == std:
		c.OpClass = ""
	case class == nil:
		return noOpClass(method, c.OpClass)
	case class.Takes != catalog.IndexedAs(c.Type):
		return wrongOpClass(c)
	}
	return nil
}

func noDefaultClass(method string, t *types.T) error {
	return sqlstate.New(sqlstate.UndefinedObject, "data type %s has no default operator class for access method %q", t.Plain(), methodName(method)).
		WithHint("You must specify an operator class for the index or define a default operator class for the data type.")
}

func wrongOpClass(c *catalog.IndexColumn) error {
	return sqlstate.New(sqlstate.DatatypeMismatch, "operator class %q does not accept data type %s", c.OpClass, c.Type.Plain())
}

func noOpClass(method, name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "operator class %q does not exist for access method %q", name, methodName(method))
}

// setGiSTClass also finds the operator classes of the extensions btree_gist and pg_trgm.
func (x *statement) setGiSTClass(c *catalog.IndexColumn) error {
	if c.OpClass == catalog.GiSTTrigrams {
		return x.setInvertedClass(catalog.MethodGiST, c)
	}
	err := setOpClass(catalog.MethodGiST, c)
	scalar := inverted.TakesScalar(c.Type) && c.Type.Basic().OID != types.OIDChar && c.Type.Basic().OID != types.OIDName
	if err == nil || !scalar || c.OpClass != "" && !strings.HasPrefix(c.OpClass, "gist_") {
		return err
	}
	e, lookupErr := x.coll.LookupExtension(x.ctx, "btree_gist")
	if e == nil || lookupErr != nil {
		return cmp.Or(lookupErr, err)
	}
	c.OpClass, c.Extension = "", e.ID
	return nil
}

// setInvertedClass sets the operator class in an inverted index. It also finds those of the extensions btree_gin and pg_trgm.
func (x *statement) setInvertedClass(method string, c *catalog.IndexColumn) error {
	class, std := inverted.ClassNamed(c.OpClass), inverted.Default(c.Type)
	scalar := system.OpClassNamed(methodBtree, c.OpClass) // btree_gin uses the names of the B-tree's classes
	extension := ""
	if class != nil {
		extension = class.Extension
	} else if inverted.TakesScalar(c.Type) && (c.OpClass == "" || scalar != nil) {
		extension = "btree_gin"
	}
	if extension != "" {
		e, err := x.coll.LookupExtension(x.ctx, extension)
		switch {
		case err != nil:
			return err
		case e != nil:
			c.Extension = e.ID
		case c.OpClass != "":
			return noOpClass(method, c.OpClass)
		}
	}
	switch {
	case c.Extension != 0 && extension == "btree_gin":
		if c.OpClass != "" && scalar.Takes != catalog.IndexedAs(c.Type) {
			return wrongOpClass(c)
		}
		c.OpClass = ""
	case c.OpClass == "" && std == nil:
		return noDefaultClass(method, c.Type)
	case c.OpClass == "":
	case class == nil:
		return noOpClass(method, c.OpClass)
	case !class.Takes(c.Type):
		return wrongOpClass(c)
	case class == std:
		c.OpClass = ""
	}
	return nil
}
