package scan

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/plan"
)

// keySet is the set of index keys that the bounds of a scan permit. It has a condition for each leading column, so its size is the sum
// of the lengths of its lists, and not their product. It does not depend on the prefix of the index, which differs in a branch.
type keySet struct {
	columns []keyColumn
	// distinct is plan.Bounds.Distinct.
	distinct int
	reverse  bool
}

// keyColumn has the permitted values of a column, in the encoding and the order of keys. It is never empty.
type keyColumn struct {
	// values ascend strictly. If there are none, the rest of a key from this column on must be in [from, to).
	values   [][]byte
	from, to []byte
	shape    rowenc.KeyShape
}

// spanCount returns the number of spans of the set. It returns false if they depend on the stored keys, or if there are far more of
// them than values.
func (s *keySet) spanCount() (int, bool) {
	product, sum := 1.0, 0
	for i, c := range s.columns {
		if c.values == nil && i < len(s.columns)-1 {
			return 0, false
		}
		product, sum = product*float64(max(len(c.values), 1)), sum+len(c.values)
	}
	return int(product), s.distinct == 0 && product <= float64(max(plan.ListedSpans, 2*sum))
}

// appendSpans appends the spans that begin with head, which has the columns before col. single says that they are single keys.
func (s *keySet) appendSpans(dst []span, head []byte, col int, single bool) []span {
	switch {
	case col == len(s.columns) && single:
		return append(dst, span{start: bytes.Clone(head)})
	case col == len(s.columns):
		return append(dst, span{bytes.Clone(head), keys.PrefixEnd(head)})
	case s.columns[col].values == nil:
		return append(dst, span{slices.Concat(head, s.columns[col].from), slices.Concat(head, s.columns[col].to)})
	}
	for _, v := range s.columns[col].values {
		dst = s.appendSpans(dst, append(head, v...), col+1, single)
	}
	return dst
}

// edge returns the start or the end of the permitted keys that begin with head, which has the columns before col. It appends to head.
func (s *keySet) edge(head []byte, col int, end bool) []byte {
	for _, c := range s.columns[col:] {
		switch {
		case c.values == nil && end:
			return append(head, c.to...)
		case c.values == nil:
			return append(head, c.from...)
		case end:
			head = append(head, c.values[len(c.values)-1]...)
		default:
			head = append(head, c.values[0]...)
		}
	}
	if end {
		return keys.PrefixEnd(head)
	}
	return head
}

// locate reports whether the set has a stored key, and where the scan must continue. next is nil if the adjacent key may be wanted.
// Otherwise it is the new start of the scan, or the new end of a reverse scan.
func (s *keySet) locate(key []byte) (member bool, next []byte, err error) {
	// starts has the offset of each column in the key, and found the position of its value in the list.
	var startsBuf, foundBuf [8]int
	starts, found := append(startsBuf[:0], keys.IndexPrefixLen), foundBuf[:0]
	for col := range s.columns {
		c, at := &s.columns[col], starts[col]
		head, rest := key[:at:at], key[at:]
		i, n := 0, 0
		if c.values != nil {
			var ok bool
			i, ok = slices.BinarySearchFunc(c.values, rest, func(v, rest []byte) int { return bytes.Compare(v, rest[:min(len(v), len(rest))]) })
			if !ok {
				if !s.reverse {
					i-- // the last value that the scan has passed
				}
				return false, s.leave(key, starts, append(found, i)), nil
			}
			n = len(c.values[i])
		} else if below, above := bytes.Compare(rest, c.from) < 0, bytes.Compare(rest, c.to) >= 0; below || above {
			if above == s.reverse {
				return false, s.edge(head, col, s.reverse), nil
			}
			return false, s.leave(key, starts, found), nil
		} else if n, err = c.shape.Len(rest); err != nil {
			return false, nil, err
		}
		starts, found = append(starts, at+n), append(found, i)
	}
	if s.distinct > 0 {
		next = s.leave(key, starts, found[:s.distinct])
	}
	return true, next, nil
}

// leave returns the next position after all keys that share the first len(found) columns with a key. The arguments are those of locate.
func (s *keySet) leave(key []byte, starts, found []int) []byte {
	col := len(found) - 1
	for ; col >= 0 && s.columns[col].values != nil; col-- {
		i, values := found[col]+1, s.columns[col].values
		if s.reverse {
			i -= 2
		}
		if i >= 0 && i < len(values) {
			return s.edge(append(extensible(key[:starts[col]]), values[i]...), col+1, s.reverse)
		}
	}
	if s.reverse {
		return bytes.Clone(key[:starts[col+1]])
	}
	return keys.PrefixEnd(key[:starts[col+1]])
}
