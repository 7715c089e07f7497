package index

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// setVectorClass is like SetOpClass for a vector index. The errors are those of pgvector.
func setVectorClass(x *change.Txn, method string, c *catalog.IndexColumn) (err error) {
	class, dimensions := vectorindex.ClassOf(method, c), vectorindex.Dimensions(c.Type)
	switch {
	case class == nil && c.OpClass == "":
		return noDefaultClass(method, c.Type)
	case class == nil:
		return NoOpClass(method, c.OpClass)
	case !class.Takes(c.Type):
		return WrongOpClass(c)
	case dimensions < 1:
		return sqlstate.New(sqlstate.InvalidParameterValue, "column does not have dimensions")
	case dimensions > class.DimensionsMax:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "column cannot have more than %d dimensions for %s index", class.DimensionsMax, method)
	case class.Default:
		c.OpClass = ""
	}
	c.Extension, err = methodExtension(x, method)
	return err
}
