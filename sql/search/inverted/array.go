package inverted

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// arrayOps indexes the elements of arrays. They are encoded as in other index keys.
var arrayOps = &Class{
	Name: "array_ops", Method: catalog.MethodGIN, Default: true,
	Operators: []string{"@>", "<@", "&&", "=", AnyElement},
	Takes:     func(t *types.T) bool { return t.Family == types.FamArray && t.Elem != nil && rowenc.Indexable(t.Elem) },
	Keys:      arrayKeys,
	Search:    arraySearch,
	// An extension may have operators such as ltree[] @> ltree.
	TakesArgument: func(op string, t *types.T) bool { return op == AnyElement || t.Family == types.FamArray },
}

// noElement is the key of an array that is empty or only contains NULLs. The key of an element differs, because it begins with a
// marker.
var noElement = []byte{0}

func arrayKeys(set *KeySet, t *types.T, d types.Datum) error {
	empty := true
	for _, e := range d.Array().Elems {
		if e.IsNull() {
			continue
		}
		empty = false
		if err := set.Add(elementKey(t, e)); err != nil {
			return err
		}
	}
	if empty {
		return set.Add(noElement)
	}
	return nil
}

func elementKeys(t *types.T, d types.Datum) [][]byte {
	var ks [][]byte
	for _, e := range d.Array().Elems {
		if !e.IsNull() {
			ks = append(ks, elementKey(t, e))
		}
	}
	return ks
}

func elementKey(t *types.T, e types.Datum) []byte { return scalarKey(t.Elem, e) }

func arraySearch(c Condition) Search {
	op, t, arg := c.Op, c.Column, c.Arg
	if op == AnyElement {
		return Key(elementKey(t, arg))
	}
	ks := elementKeys(t, arg)
	switch {
	case op == "&&":
		return AnyKey(ks)
	case op == "<@":
		return AnyKey(append(ks, noElement))
	case op == "@>" && len(ks) < len(arg.Array().Elems):
		return Nothing // no array contains NULL according to @>
	case op == "=" && len(ks) == 0:
		return Key(noElement)
	}
	return AllKeys(ks)
}
