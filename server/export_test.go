package server

import (
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/logical"
)

// StreamConfig returns the configuration of a stream of the default database that starts now.
func (n *Node) StreamConfig() logical.Config {
	return logical.Config{DB: sql.CatalogDB(n.db), Catalog: n.catalog, Database: catalog.DatabaseDefault, After: n.clock.Now()}
}
