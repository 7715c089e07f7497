// Package bloom is the extension bloom. Its indexes are stored as B-trees, which give the same answers.
package bloom

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes bloom.
var Extension = &extension.Extension{
	Name: catalog.MethodBloom, Version: "1.0", Comment: "bloom access method - signature file based index", Untrusted: true,
	TreeClasses: []extension.TreeClass{
		{Method: catalog.MethodBloom, Name: "int4_ops", Type: types.Int4},
		{Method: catalog.MethodBloom, Name: "text_ops", Type: types.Text},
	},
}
