package hstore

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// ginOps gives each pair two index keys: its key alone, and its key with its value. So @> finds only the rows in which the key
// and the value belong to the same pair.
//
//	key alone    key
//	NULL value   key 0
//	other value  key 0 1 value
var ginOps = &inverted.Class{
	Name: "gin_hstore_ops", Method: catalog.MethodGIN, Type: hstore, Default: true,
	Operators: []string{"@>", "?", "?|", "?&"},
	Takes:     func(t *types.T) bool { return t.Same(hstore) },
	Keys:      indexKeys,
	Search:    search,
}

func indexKeys(set *inverted.KeySet, _ *types.T, h types.Datum) error {
	for _, p := range read(h).all {
		both := p.indexKey()
		if err := set.Add(both[:len(p.key)], both); err != nil {
			return err
		}
	}
	return nil
}

func (p pair) indexKey() []byte {
	key := append(append(make([]byte, 0, len(p.key)+2+len(p.value)), p.key...), 0)
	if p.null {
		return key
	}
	return append(append(key, 1), p.value...)
}

func search(c inverted.Condition) inverted.Search {
	var keys [][]byte
	switch c.Op {
	case "?":
		return inverted.Key(c.Arg.Bytes())
	case "@>":
		for _, p := range read(c.Arg).all {
			keys = append(keys, p.indexKey())
		}
		return inverted.AllKeys(keys)
	}
	for _, key := range c.Arg.Array().Elems {
		if !key.IsNull() {
			keys = append(keys, key.Bytes())
		}
	}
	if c.Op == "?|" {
		return inverted.AnyKey(keys)
	}
	return inverted.AllKeys(keys)
}
