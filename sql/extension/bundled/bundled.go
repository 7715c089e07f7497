// Package bundled lists the extensions that are part of Spanlite. Importing it registers them.
package bundled

import (
	"sync"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/extension/amcheck"
	"github.com/spanlite/spanlite/sql/extension/bloom"
	"github.com/spanlite/spanlite/sql/extension/btreegin"
	"github.com/spanlite/spanlite/sql/extension/btreegist"
	"github.com/spanlite/spanlite/sql/extension/citext"
	"github.com/spanlite/spanlite/sql/extension/cube"
	"github.com/spanlite/spanlite/sql/extension/earthdistance"
	"github.com/spanlite/spanlite/sql/extension/fuzzystrmatch"
	"github.com/spanlite/spanlite/sql/extension/hstore"
	"github.com/spanlite/spanlite/sql/extension/intarray"
	"github.com/spanlite/spanlite/sql/extension/ltree"
	"github.com/spanlite/spanlite/sql/extension/pgcron"
	"github.com/spanlite/spanlite/sql/extension/pgcrypto"
	"github.com/spanlite/spanlite/sql/extension/statstatements"
	"github.com/spanlite/spanlite/sql/extension/systemrows"
	"github.com/spanlite/spanlite/sql/extension/tablefunc"
	"github.com/spanlite/spanlite/sql/extension/trgm"
	"github.com/spanlite/spanlite/sql/extension/unaccent"
	"github.com/spanlite/spanlite/sql/extension/uuidossp"
	"github.com/spanlite/spanlite/sql/extension/vector"
)

var all = []*extension.Extension{
	amcheck.Extension,
	bloom.Extension,
	btreegin.Extension,
	btreegist.Extension,
	citext.Extension,
	cube.Extension,
	earthdistance.Extension,
	fuzzystrmatch.Extension,
	hstore.Extension,
	intarray.Extension,
	ltree.Extension,
	pgcron.Extension,
	pgcrypto.Extension,
	statstatements.Extension,
	systemrows.Extension,
	tablefunc.Extension,
	trgm.Extension,
	unaccent.Extension,
	uuidossp.Extension,
	vector.Extension,
}

func init() { extension.Register(all...) }

// Registry returns all functions and operators: the built-in ones and those of the extensions. It is built once and immutable.
var Registry = sync.OnceValue(func() *expr.Registry { return extension.Registry(all...) })
