package ltree

import (
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension/boolquery"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// A path has two kinds of keys. An array has the keys of all its paths.
//
//	'p' label '.' label '.' ...   the whole path, with a dot after each label
//	'l' label                     each label, in lower case
//
// The keys of the first kind have the order of the paths, and the key of a path is a prefix of those of its descendants. The second kind
// serves queries that name a label at any level. An array with too many keys has only the key 'm', which all searches include.
const (
	pathKind  = 'p'
	labelKind = 'l'
	manyKind  = 'm'
)

var pathOps = &inverted.Class{
	Name:      "gist_ltree_ops",
	Method:    catalog.MethodGiST,
	Default:   true,
	Operators: []string{"=", "<", "<=", ">", ">=", "@>", "<@", "~", "?", "@"},
	Options:   []inverted.Option{{Name: "siglen", Min: 4, Max: inverted.SignatureLength.Max, MultipleOf: 4}},
	Type:      pathType,
	Takes:     func(t *types.T) bool { return t.OID == pathType.OID },
	Keys: func(set *inverted.KeySet, _ *types.T, d types.Datum) error {
		return set.Add(pathOf(d).appendKeys(nil)...)
	},
	Search: func(c inverted.Condition) inverted.Search { return search(c.Op, c.ArgType, c.Arg) },
}

var pathArrayOps = &inverted.Class{
	Name:      "gist__ltree_ops",
	Method:    catalog.MethodGiST,
	Default:   true,
	Operators: []string{"@>", "<@", "~", "?", "@"},
	Options:   []inverted.Option{inverted.SignatureLength},
	Type:      types.ArrayOf(pathType),
	Takes:     func(t *types.T) bool { return t.Elem != nil && t.Elem.OID == pathType.OID },
	Keys: func(set *inverted.KeySet, _ *types.T, d types.Datum) error {
		return set.Add(arrayKeys(d.Array().Elems)...)
	},
	// The class does not support the built-in operators for two arrays.
	TakesArgument: func(op string, t *types.T) bool { return op == "?" || !t.IsArray() },
	Search: func(c inverted.Condition) inverted.Search {
		return inverted.Any(search(c.Op, c.ArgType, c.Arg), inverted.Key([]byte{manyKind}))
	},
}

// arrayKeysMax is the maximum number of keys of an array. It limits the memory and the time that a row needs.
const arrayKeysMax = 1 << 17

func arrayKeys(paths []types.Datum) (keys [][]byte) {
	for _, d := range paths {
		if d.IsNull() {
			continue
		}
		keys = pathOf(d).appendKeys(keys)
		if len(keys) > arrayKeysMax {
			return [][]byte{{manyKind}}
		}
	}
	return keys
}

func (p path) key() []byte {
	key := append(append(make([]byte, 0, len(p)+2), pathKind), p...)
	if p != "" {
		key = append(key, '.')
	}
	return key
}

func labelKey(label string) []byte { return append([]byte{labelKind}, strings.ToLower(label)...) }

func (p path) appendKeys(keys [][]byte) [][]byte {
	keys = append(keys, p.key())
	for label := range p.labels() {
		keys = append(keys, labelKey(label))
	}
	return keys
}

// search returns the search for the paths p for which p op arg is true. t is the type of arg.
func search(op string, t *types.T, arg types.Datum) inverted.Search {
	switch {
	case t.IsArray():
		return searchAny(op, t.Elem.Basic(), arg.Array().Elems)
	case t.OID == pathType.OID:
		return pathOf(arg).search(op)
	case t.OID == patternType.OID:
		return pattern(arg.Str()).search()
	case t.OID == textQueryType.OID:
		return boolquery.Query(arg.Bytes()).Search(func(code []byte) inverted.Search { return wordOf(string(code)).search() })
	}
	return inverted.Everything // a built-in operator with the same name, such as <@ for a range
}

// search returns the search for the paths q for which q op p is true.
func (p path) search(op string) inverted.Search {
	key := p.key()
	switch op {
	case "=":
		return inverted.Key(key)
	case "<", "<=":
		return inverted.Between([]byte{pathKind}, append(key, 0))
	case ">", ">=":
		return inverted.Between(key, []byte{pathKind + 1})
	case "<@":
		return inverted.Prefix(key)
	}
	return p.searchAncestors()
}

// alternativeKeysMax limits the keys of a search for alternatives, because every two bytes of an argument can add a key. A larger
// search reads all rows.
const alternativeKeysMax = 1 << 16

// searchAny is like search for an array of arguments, of which at least one must satisfy the condition.
func searchAny(op string, t *types.T, elems []types.Datum) inverted.Search {
	parts, keys := make([]inverted.Search, len(elems)), 0
	for i, e := range elems {
		if e.IsNull() {
			return inverted.Everything // the operator reports the error
		}
		parts[i] = search(op, t, e)
		keys += parts[i].Keys()
		if keys > alternativeKeysMax {
			return inverted.Everything
		}
	}
	return inverted.Any(parts...)
}

// ancestorKeyBytesMax is the length of the longest key that searchAncestors looks up. Otherwise its work would be quadratic.
const ancestorKeyBytesMax = 100

// searchAncestors returns the search for p and its ancestors. The key of each is a prefix of the key of p.
func (p path) searchAncestors() inverted.Search {
	key := p.key()
	var parts []inverted.Search
	for i, c := range key {
		if i == ancestorKeyBytesMax {
			parts = append(parts, inverted.Prefix(key[:i]))
			break
		}
		if i == 0 || c == '.' {
			parts = append(parts, inverted.Key(key[:i+1]))
		}
	}
	return inverted.Any(parts...)
}

// patternKeysMax is the number of keys after which the search for a pattern ignores further items.
const patternKeysMax = 32

// search returns the search for the paths that begin with the fixed labels of the pattern, and contain the labels that it requires
// after them.
func (q pattern) search() inverted.Search {
	start, rest := q.cutFixed()
	if rest == "" {
		return inverted.Key(start.key())
	}
	found := inverted.Everything
	if start != "" {
		found = inverted.Prefix(start.key())
	}
	for it := range rest.items() {
		if it.words == "" || it.negated || it.low == 0 || strings.Count(it.words, "|") >= alternativeKeysMax {
			continue
		}
		var alternatives []inverted.Search
		for text := range fields(it.words, '|') {
			alternatives = append(alternatives, wordOf(text).search())
		}
		found = inverted.All(found, inverted.Any(alternatives...))
		if found.Keys() >= patternKeysMax {
			break
		}
	}
	return found
}

// cutFixed returns the leading items that are plain labels, and the remaining items.
func (q pattern) cutFixed() (path, pattern) {
	special := strings.IndexAny(string(q), "!|{"+modifiers)
	if special < 0 {
		return path(q), ""
	}
	dot := strings.LastIndexByte(string(q[:special]), '.')
	return path(q[:max(dot, 0)]), q[dot+1:]
}

func (w word) search() inverted.Search {
	switch {
	case w.byParts:
		return inverted.Everything
	case w.prefix:
		return inverted.Prefix(labelKey(w.label))
	}
	return inverted.Key(labelKey(w.label))
}
