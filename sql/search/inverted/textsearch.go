package inverted

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/types"
)

// tsvectorOps indexes the lexemes of a document. Unless the index has positions, these and the weights are tested on the rows.
var tsvectorOps = &Class{
	Name: "tsvector_ops", Method: catalog.MethodGIN, Default: true,
	Operators: []string{"@@", "@@@"},
	Takes:     func(t *types.T) bool { return t.OID == types.OIDTSVector },
	Keys: func(set *KeySet, _ *types.T, d types.Datum) error {
		for l := range textsearch.EncodedLexemes(d.Str()) {
			if err := set.Add([]byte(l.Word)); err != nil {
				return err
			}
		}
		return nil
	},
	Search: func(c Condition) Search {
		q, err := c.Arg.TSQuery()
		switch {
		case err != nil:
			return Everything // the executor returns the error when it tests the condition on a row
		case q == nil:
			return Nothing
		}
		return lexemeSearch(q)
	},
}

func lexemeSearch(q *textsearch.Query) Search {
	switch q.Op {
	case textsearch.Operand:
		if q.Prefix {
			return Prefix([]byte(q.Word))
		}
		return Key([]byte(q.Word))
	case textsearch.Not:
		return Everything
	}
	// Collect a chain of equal operators at once, because All and Any copy their parts.
	anyOf := q.Op == textsearch.Or
	var parts []Search
	for todo := []*textsearch.Query{q}; len(todo) > 0; {
		q, todo = todo[len(todo)-1], todo[:len(todo)-1]
		if q.Left != nil && anyOf == (q.Op == textsearch.Or) {
			todo = append(todo, q.Right, q.Left)
		} else {
			parts = append(parts, lexemeSearch(q))
		}
	}
	if anyOf {
		return Any(parts...)
	}
	return All(parts...)
}
