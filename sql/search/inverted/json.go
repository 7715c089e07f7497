package inverted

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/jsonpath"
)

// A document has one key for each scalar in it:
//
//	+--------------------+-----+---------+-------------------------+
//	| 0x01 | name | 0xff | ... | kind u8 | string, or rowenc's key |
//	+--------------------+-----+---------+ of a number             |
//	  path of member names               +-------------------------+
//
// The byte 0xff does not occur in UTF-8. The kind is 0x10 plus the types.JSONKind. Arrays are not part of the path, so [1] and 1
// have the same key. This is necessary because an array contains a scalar according to @>, and because jsonpath unwraps arrays in
// lax mode.
//
// The second kind of key is 0x02 and a name or string for which the operator ? is true.
const (
	keyMember = 0x01
	keyExists = 0x02
	keyScalar = 0x10
)

var jsonbOps = &Class{
	Name: "jsonb_ops", Method: catalog.MethodGIN, Default: true,
	Operators: []string{"@>", "?", "?|", "?&", "@?", "@@"},
	Takes:     isJSONB,
	Keys: func(set *KeySet, _ *types.T, d types.Datum) error {
		if err := eachScalar(set.Meter, nil, d.JSON(), func(key []byte) error { return set.Add(key) }); err != nil {
			return err
		}
		return addExisting(set, d.JSON())
	},
	Search: func(c Condition) Search {
		op, arg := c.Op, c.Arg
		switch op {
		case "?":
			return Key(existsKey(arg.Bytes()))
		case "?|":
			return AnyKey(existsKeys(arg))
		case "?&":
			return AllKeys(existsKeys(arg))
		}
		s := jsonSearch(op, arg)
		if op == "@>" && arg.JSON().Kind() == types.JSONObject {
			// For a member whose value is an empty object or array, only its name can be searched for.
			parts := []Search{s}
			for i := range arg.JSON().Len() {
				name, value := arg.JSON().Member(i)
				if hasScalar := eachScalar(nil, nil, value, func([]byte) error { return errEnough }) != nil; !hasScalar {
					parts = append(parts, Key(existsKey(name)))
				}
			}
			return All(parts...)
		}
		return s
	},
}

var jsonbPathOps = &Class{
	Name: "jsonb_path_ops", Method: catalog.MethodGIN,
	Operators: []string{"@>", "@?", "@@"},
	Takes:     isJSONB,
	Keys: func(set *KeySet, _ *types.T, d types.Datum) error {
		return eachScalar(set.Meter, nil, d.JSON(), func(key []byte) error { return set.Add(hashed(key)) })
	},
	Search: func(c Condition) Search { return hashedSearch(jsonSearch(c.Op, c.Arg)) },
}

func isJSONB(t *types.T) bool { return t.OID == types.OIDJSONB }

func hashed(k []byte) []byte { return binary.BigEndian.AppendUint64(nil, hash(k)) }

func hashedSearch(s Search) Search {
	if s.Key != nil {
		return Key(hashed(s.Key))
	}
	for i := range s.Parts {
		s.Parts[i] = hashedSearch(s.Parts[i])
	}
	return s
}

// eachScalar calls fn with the key of each scalar in v, until it returns an error. The key is valid only during the call. way is the
// path to v.
func eachScalar(m *types.Meter, way []byte, v types.JSONValue, fn func(key []byte) error) (err error) {
	switch v.Kind() {
	case types.JSONObject:
		for i := 0; i < v.Len() && err == nil; i++ {
			name, value := v.Member(i)
			path := appendMember(way, name)
			way = path[:len(way)] // the next member reuses the memory
			err = eachScalar(m, path, value, fn)
		}
	case types.JSONArray:
		way = slices.Grow(way, maxKeyBytes) // so that short elements do not copy a long path
		for i := 0; i < v.Len() && err == nil; i++ {
			err = eachScalar(m, way, v.Elem(i), fn)
		}
	default:
		way = appendScalar(way, v)
		err = fn(way)
	}
	if err != nil {
		return err
	}
	return m.Step(1 + len(way))
}

// errEnough stops eachScalar.
var errEnough = errors.New("enough keys")

// Each key repeats its path, so the keys of a search could be far larger than its argument. A search may omit required keys. It
// omits those after searchBytesMax bytes, and those of a jsonpath filter at a path with more than filterPathMax bytes.
const (
	searchBytesMax = 1 << 20
	filterPathMax  = 4 * maxKeyBytes
)

// containsSearch finds the documents that have the scalars of v.
func containsSearch(v types.JSONValue) Search {
	var keys [][]byte
	size := 0
	_ = eachScalar(nil, nil, v, func(key []byte) error {
		keys = append(keys, bytes.Clone(key))
		if size += len(key); size > searchBytesMax {
			return errEnough
		}
		return nil
	})
	return AllKeys(keys)
}

func appendMember[S string | []byte](way []byte, name S) []byte {
	return append(append(append(way, keyMember), name...), 0xff)
}

func appendScalar(way []byte, v types.JSONValue) []byte {
	way = append(way, keyScalar+byte(v.Kind()))
	switch v.Kind() {
	case types.JSONString:
		way = append(way, v.Text()...)
	case types.JSONNumber:
		way, _ = rowenc.AppendKey(way, types.NumericT, types.NewNumeric(v.Numeric()), false, false)
	}
	return way
}

// addExisting adds the keys for the operator ?: the names of members, the elements that are strings, or v itself if it is a string.
func addExisting(set *KeySet, v types.JSONValue) (err error) {
	switch v.Kind() {
	case types.JSONObject:
		for i := 0; i < v.Len() && err == nil; i++ {
			name, _ := v.Member(i)
			err = set.Add(existsKey(name))
		}
	case types.JSONArray:
		for i := 0; i < v.Len() && err == nil; i++ {
			if e := v.Elem(i); e.Kind() == types.JSONString {
				err = set.Add(existsKey(e.Text()))
			}
		}
	case types.JSONString:
		err = set.Add(existsKey(v.Text()))
	}
	return err
}

func existsKey(name []byte) []byte { return append([]byte{keyExists}, name...) }

func existsKeys(names types.Datum) [][]byte {
	var ks [][]byte
	for _, n := range names.Array().Elems {
		if !n.IsNull() {
			ks = append(ks, existsKey(n.Bytes()))
		}
	}
	return ks
}

// jsonSearch returns the search for the operators that both classes support.
func jsonSearch(op string, arg types.Datum) Search {
	if op == "@>" {
		return containsSearch(arg.JSON())
	}
	path, err := types.ParseJSONPath(arg.Str(), nil)
	switch {
	case err != nil:
		return Everything // the executor returns the error when it tests the condition on a row
	case op == "@@":
		return conditionSearch(path.Root, nil)
	case path.Root.Op.IsCondition():
		return Everything // @? is true for any result of a condition, even false
	}
	return pathSearch(path.Root, nil, nil)
}

// pathSearch finds the documents in which a path selects at least one item. current is the path to @. If equal is set, the item
// must be equal to it.
func pathSearch(n *jsonpath.Node, current []byte, equal types.JSONValue) Search {
	way, known := []byte(nil), true
	switch n.Op {
	case jsonpath.Root:
	case jsonpath.Current:
		if current == nil {
			return Everything
		}
		way = current
	default:
		return Everything
	}
	way = append([]byte{}, way...)
	var filters []Search
	for n = n.Next; n != nil; n = n.Next {
		switch n.Op {
		case jsonpath.Key:
			way = appendMember(way, n.Text)
		case jsonpath.AnyArray, jsonpath.Index:
		case jsonpath.Filter:
			if known && len(way) <= filterPathMax {
				filters = append(filters, conditionSearch(n.Args[0], way))
			}
		default:
			known = false
		}
	}
	if known && equal != nil {
		filters = append(filters, Key(appendScalar(way, equal)))
	}
	return All(filters...)
}

// conditionSearch finds the documents for which a condition in a path may be true.
func conditionSearch(n *jsonpath.Node, current []byte) Search {
	switch n.Op {
	case jsonpath.And:
		return All(conditionSearch(n.Args[0], current), conditionSearch(n.Args[1], current))
	case jsonpath.Or:
		return Any(conditionSearch(n.Args[0], current), conditionSearch(n.Args[1], current))
	case jsonpath.Exists:
		return pathSearch(n.Args[0], current, nil)
	case jsonpath.Equal:
		for i, a := range n.Args {
			if v := literal(a); v != nil {
				return pathSearch(n.Args[1-i], current, v)
			}
		}
	}
	return Everything
}

// literal returns the value of a constant, or nil for other nodes.
func literal(n *jsonpath.Node) types.JSONValue {
	if n.Next != nil {
		return nil
	}
	switch n.Op {
	case jsonpath.Null:
		return types.JSONScalar(types.JSONNull)
	case jsonpath.True:
		return types.JSONScalar(types.JSONTrue)
	case jsonpath.False:
		return types.JSONScalar(types.JSONFalse)
	case jsonpath.String:
		return types.JSONFromString(n.Text)
	case jsonpath.Number:
		if v, err := types.ParseNumeric(n.Text); err == nil {
			return types.JSONFromNumeric(v)
		}
	}
	return nil
}
