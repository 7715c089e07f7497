package schemachange

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Vectors returns the node's store of vector indexes. The Executor runs its background work.
func (e *Executor) Vectors() *vectorindex.Store { return e.vectors }

func (e *Executor) newVectorStore() *vectorindex.Store {
	return vectorindex.New(vectorindex.Config{
		DB: e.cfg.DB, Clock: e.cfg.Clock, Run: e.runUsing, Logger: e.log,
		Bytes: e.cfg.VectorBytes, Memory: func() vectorindex.Account { return e.cfg.Memory() },
		Table: func(id catalog.ID) *catalog.Table {
			t, _ := e.cfg.Source.Snapshot().ByID(id).(*catalog.Table)
			return t
		},
	})
}

// CompactVectors moves the recent changes of a table into the graphs of its vector indexes, and merges these graphs.
func (e *Executor) CompactVectors(ctx context.Context, t *catalog.Table) error {
	for ix := range t.AllIndexes {
		if ix.Vector() && ix.State.Readable() {
			if err := e.vectors.Compact(ctx, vectorindex.Of(t, ix)); err != nil {
				return err
			}
		}
	}
	return nil
}

// vectorExtension returns the ID of the extension that provides an access method of vector indexes.
func (x *statement) vectorExtension(method string) (catalog.ID, error) {
	e, err := x.coll.LookupExtension(x.ctx, vectorindex.ExtensionOf(method))
	if err != nil {
		return 0, err
	}
	if e == nil {
		return 0, noMethod(method)
	}
	return e.ID, nil
}

// setVectorClass is like setOpClass for a vector index. The errors are those of pgvector.
func (x *statement) setVectorClass(method string, c *catalog.IndexColumn) (err error) {
	class, dimensions := vectorindex.ClassOf(method, c), vectorindex.Dimensions(c.Type)
	switch {
	case class == nil && c.OpClass == "":
		return noDefaultClass(method, c.Type)
	case class == nil:
		return noOpClass(method, c.OpClass)
	case !class.Takes(c.Type):
		return wrongOpClass(c)
	case dimensions < 1:
		return sqlstate.New(sqlstate.InvalidParameterValue, "column does not have dimensions")
	case dimensions > class.DimensionsMax:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "column cannot have more than %d dimensions for %s index", class.DimensionsMax, method)
	case class.Default:
		c.OpClass = ""
	}
	c.Extension, err = x.vectorExtension(method)
	return err
}
