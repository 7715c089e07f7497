// Package ltree is the extension ltree: paths in a tree, such as Top.Science.Astronomy, and two languages to search them.
//
//	ltree      a path of labels (path.go)
//	lquery     a pattern for a whole path, such as Top.*.Astro* (pattern.go)
//	ltxtquery  a condition on the labels of a path in any order, such as Astro* & !Pictures (word.go, package boolquery)
//
// A value of the first two types is its canonical text. The operators work on this text directly, so a row needs no decoding.
//
// PostgreSQL's GiST indexes keep a range of paths and a signature of the labels in each node. Here they are inverted indexes with a key
// for the path and one for each label (index.go).
package ltree

import (
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/extension/boolquery"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes ltree.
var Extension = &extension.Extension{
	Name:      "ltree",
	Version:   "1.3",
	Earlier:   "1.2",
	Comment:   "data type for hierarchical tree-like structures",
	Types:     []*types.T{pathType, patternType, textQueryType},
	Functions: functions,
	Operators: operators,
	Classes:   []*inverted.Class{pathOps, pathArrayOps},
}

var (
	pathType      = define(20, "ltree", &types.Definition{Parse: parsePath, Format: appendText, Ordered: true})
	patternType   = define(22, "lquery", &types.Definition{Parse: parsePattern, Format: appendText})
	textQueryType = define(24, "ltxtquery", &types.Definition{Parse: textQuerySyntax.Parse, Format: boolquery.Format})
)

// binaryVersion is the first byte of the binary form of all types. The text follows it.
const binaryVersion = 1

// define adds the binary form to a definition and returns the type.
func define(offset types.OID, name string, d *types.Definition) *types.T {
	d.Send = func(dst, value []byte) []byte { return d.Format(append(dst, binaryVersion), value) }
	d.Receive = func(b []byte, m *types.Meter) ([]byte, error) {
		switch {
		case len(b) == 0:
			return nil, types.ErrShort
		case b[0] != binaryVersion:
			return nil, sqlstate.New(sqlstate.InternalError, "unsupported %s version number %d", name, b[0])
		}
		if err := sqlstate.CheckUTF8(b[1:]); err != nil {
			return nil, err
		}
		return d.Parse(string(b[1:]), m)
	}
	return types.Define(types.OIDExtensions+offset, name, d)
}
