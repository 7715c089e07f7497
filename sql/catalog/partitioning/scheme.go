// Package partitioning finds the partition of a row, and the partitions that may contain rows for a condition.
//
// A Scheme describes the partitions of one table, with decoded bounds. INSERT uses Find, and scans use Select. A partition is
// identified by its position in catalog.Partitioning.Partitions. The list is in the order of the bounds. So range partitions can
// be found by binary search, and reading them one after the other returns rows in key order. With several levels of partitioning,
// each partitioned table has its own Scheme.
//
// A partitioned table stores no rows. Each partition is a table with its own descriptor and key space. So attaching and detaching
// a partition moves no rows, and dropping it only writes a range tombstone. The descriptor of the partitioned table contains the
// bounds (catalog.Partitioning).
package partitioning

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// Scheme describes the partitions of a table. It is immutable, unless it is the result of Router.
type Scheme struct {
	strategy byte
	// Types are the types of the partition key's columns.
	Types []*types.T
	// orders has an element for each column if one of them is not compared by bytes. The bounds then contain collation keys.
	orders []catalog.TextOrder
	// ranges are the bounds of range partitions by position.
	ranges []span
	// listed are the values of list partitions in order. null is the position of the partition for NULL.
	listed []listedValue
	null   int
	hashes []catalog.Partition
	// def is the position of the default partition. def and null are -1 if there is no such partition.
	def, count int
	// custom means that a key has a user-defined operator class. support has the functions of these classes by key. It is set only
	// in the result of Router.
	custom  bool
	support []Support
	// failure is the first error of a function in support.
	failure error
}

// span holds the bounds of a range partition. from is inclusive, and to is exclusive.
type span struct{ from, to []edge }

// edge is one value of a bound, or MINVALUE or MAXVALUE.
type edge struct {
	kind  catalog.BoundKind
	value types.Datum
}

type listedValue struct {
	value  types.Datum
	stored catalog.BoundValue
	at     int
}

// Of returns the scheme of a partitioned table. It decodes each version of the table once. An error means that the descriptor is
// corrupt.
func Of(t *catalog.Table) (*Scheme, error) {
	type made struct {
		s   *Scheme
		err error
	}
	m := t.Aux(catalog.AuxPartitions, func() any {
		s, err := decode(t)
		return &made{s, err}
	}).(*made)
	return m.s, m.err
}

// withoutBounds returns a scheme that has only the key of a partitioned table.
func withoutBounds(p *catalog.Partitioning) *Scheme {
	s := &Scheme{strategy: p.Strategy, null: -1, def: -1, count: len(p.Partitions)}
	collated := slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool { return k.Order.ICU })
	for i := range p.Keys {
		s.Types = append(s.Types, p.Keys[i].Type)
		if collated {
			s.orders = append(s.orders, p.Keys[i].Order)
		}
		s.custom = s.custom || p.Keys[i].Support != 0
	}
	return s
}

// collated reports whether column i of the key is not compared by bytes.
func (s *Scheme) collated(i int) bool { return s.orders != nil && s.orders[i].ICU }

// comparable converts the values of a key to the form that the bounds have.
func (s *Scheme) comparable(key []types.Datum) []types.Datum {
	if s.orders == nil {
		return key
	}
	out := make([]types.Datum, len(key))
	for i, d := range key {
		out[i] = s.orders[i].Key(d)
	}
	return out
}

// value decodes a value of a bound for column i of the key.
func (s *Scheme) value(i int, v catalog.BoundValue) (types.Datum, error) {
	d, err := rowenc.DecodeMissing(s.Types[i], v.Value)
	if err == nil && s.collated(i) {
		d = s.orders[i].Key(d)
	}
	return d, err
}

func decode(t *catalog.Table) (*Scheme, error) {
	p := t.Partitioning
	s := withoutBounds(p)
	for i := range p.Partitions {
		part := &p.Partitions[i]
		if part.Default {
			s.def = i
			continue
		}
		switch p.Strategy {
		case catalog.PartitionByRange:
			from, to, err := s.bounds(part)
			if err != nil {
				return nil, err
			}
			s.ranges = append(s.ranges, span{from, to})
		case catalog.PartitionByList:
			for _, v := range part.Values {
				d, err := s.value(0, v)
				if err != nil {
					return nil, err
				}
				if d.IsNull() {
					s.null = i
				} else {
					s.listed = append(s.listed, listedValue{d, v, i})
				}
			}
		default:
			s.hashes = append(s.hashes, *part)
		}
	}
	slices.SortFunc(s.listed, func(a, b listedValue) int { return types.Compare(a.value, b.value) })
	return s, nil
}

// bounds decodes the bounds of a range partition.
func (s *Scheme) bounds(p *catalog.Partition) (from, to []edge, err error) {
	if from, err = s.edges(p.From); err == nil {
		to, err = s.edges(p.To)
	}
	return from, to, err
}

func (s *Scheme) edges(values []catalog.BoundValue) ([]edge, error) {
	if len(values) != len(s.Types) {
		return nil, fmt.Errorf("partitioning: a bound has %d values for %d keys", len(values), len(s.Types))
	}
	out := make([]edge, len(values))
	for i, v := range values {
		d, err := s.value(i, v)
		if err != nil {
			return nil, err
		}
		out[i] = edge{v.Kind, d}
	}
	return out, nil
}

// compare compares a bound with key, which may have fewer values.
func (s *Scheme) compare(bound []edge, key []types.Datum) int {
	for i, d := range key {
		switch bound[i].kind {
		case catalog.BoundIsMin:
			return -1
		case catalog.BoundIsMax:
			return 1
		}
		if c := s.compareValues(i, bound[i].value, d); c != 0 {
			return c
		}
	}
	return 0
}

// Find returns the position of the partition for a key, or -1 if there is none. If the table may have user-defined operator
// classes, use Route instead.
func (s *Scheme) Find(key []types.Datum) int { return s.position(s.comparable(key)) }

// position is like Find for a key in the form that the bounds have.
func (s *Scheme) position(key []types.Datum) int {
	switch s.strategy {
	case catalog.PartitionByRange:
		if slices.ContainsFunc(key, types.Datum.IsNull) {
			return s.def
		}
		// Find the last partition that begins at or before the key.
		n, equal := slices.BinarySearchFunc(s.ranges, key, func(r span, key []types.Datum) int { return s.compare(r.from, key) })
		if !equal {
			n--
		}
		if n >= 0 && s.compare(s.ranges[n].to, key) > 0 {
			return n
		}
	case catalog.PartitionByList:
		if key[0].IsNull() {
			if s.null >= 0 {
				return s.null
			}
		} else if i, ok := s.find(key[0]); ok {
			return s.listed[i].at
		}
	default:
		h := s.hash(key)
		return slices.IndexFunc(s.hashes, func(p catalog.Partition) bool { return holds(&p, h) })
	}
	return s.def
}

func holds(p *catalog.Partition, hash uint64) bool {
	return hash%uint64(p.Modulus) == uint64(p.Remainder)
}

func (s *Scheme) find(d types.Datum) (int, bool) {
	return slices.BinarySearchFunc(s.listed, d, func(v listedValue, d types.Datum) int { return types.Compare(v.value, d) })
}

// Listed returns the values of all list partitions of a table, in order.
func Listed(t *catalog.Table) []catalog.BoundValue {
	s, err := Of(t)
	if err != nil {
		return nil
	}
	var out []catalog.BoundValue
	for _, v := range s.listed {
		out = append(out, v.stored)
	}
	if s.null >= 0 {
		out = append(out, catalog.BoundValue{})
	}
	return out
}

// InOrder reports whether reading the partitions at these ascending positions one after the other returns rows in key order.
// This order compares texts by bytes.
func (s *Scheme) InOrder(at []int) bool {
	return s.strategy == catalog.PartitionByRange && s.orders == nil && !s.custom && !slices.Contains(at, s.def)
}

// Clash says which existing partition overlaps with a new one.
type Clash struct {
	// With is the position of the existing partition.
	With int
	// Value is the index of the value in the new bound that causes the overlap. If Upper is set, it is an index in To.
	Value int
	Upper bool
}

// Place returns the position at which a new partition must be inserted, or the partition with which it overlaps. p must not be
// the default partition.
func Place(t *catalog.Table, p *catalog.Partition, functions Functions) (at int, clash *Clash, err error) {
	s, err := decode(t)
	if err == nil {
		err = s.resolve(t, functions)
	}
	if err != nil {
		return 0, nil, err
	}
	at, clash, err = s.place(p)
	return at, clash, cmp.Or(s.failure, err)
}

func (s *Scheme) place(p *catalog.Partition) (at int, clash *Clash, err error) {
	at = s.count
	if s.def >= 0 {
		at--
	}
	switch s.strategy {
	case catalog.PartitionByRange:
		from, to, err := s.bounds(p)
		if err != nil {
			return 0, nil, err
		}
		at = 0
		for at < len(s.ranges) && s.compareEdges(s.ranges[at].to, from) <= 0 {
			at++
		}
		if at < len(s.ranges) && s.compareEdges(s.ranges[at].from, to) < 0 {
			if s.compareEdges(s.ranges[at].from, from) > 0 {
				return 0, &Clash{With: at, Value: s.decides(s.ranges[at].from, to), Upper: true}, nil
			}
			return 0, &Clash{With: at, Value: s.decides(s.ranges[at].to, from)}, nil
		}
	case catalog.PartitionByList:
		least := types.Null
		for n, v := range p.Values {
			d, err := s.value(0, v)
			if err != nil {
				return 0, nil, err
			}
			if d.IsNull() {
				if s.null >= 0 {
					return 0, &Clash{With: s.null, Value: n}, nil
				}
				continue
			}
			if i, ok := s.find(d); ok {
				return 0, &Clash{With: s.listed[i].at, Value: n}, nil
			}
			if types.CompareNulls(d, least) < 0 {
				least = d
			}
		}
		// List partitions are ordered by their smallest value.
		seen := map[int]bool{}
		for _, v := range s.listed {
			if !seen[v.at] && types.CompareNulls(least, v.value) < 0 {
				at = min(at, v.at)
			}
			seen[v.at] = true
		}
	default:
		for i := range s.hashes {
			h := &s.hashes[i]
			if g := min(h.Modulus, p.Modulus); h.Remainder%g == p.Remainder%g {
				return 0, &Clash{With: i}, nil
			}
		}
		at, _ = slices.BinarySearchFunc(s.hashes, *p, func(a, b catalog.Partition) int {
			return cmp.Or(cmp.Compare(a.Modulus, b.Modulus), cmp.Compare(a.Remainder, b.Remainder))
		})
	}
	return at, nil, nil
}

// decides returns the index of the first value in which two bounds differ, or of the last value.
func (s *Scheme) decides(a, b []edge) int {
	n := 0
	for n < len(a)-1 && s.compareEdges(a[:n+1], b[:n+1]) == 0 && a[n].kind == catalog.BoundIsValue {
		n++
	}
	return n
}

// compareEdges compares two bounds. Values after MINVALUE or MAXVALUE are ignored.
func (s *Scheme) compareEdges(a, b []edge) int {
	rank := func(e edge) int {
		return map[catalog.BoundKind]int{catalog.BoundIsMin: -1, catalog.BoundIsMax: 1}[e.kind]
	}
	for i := range a {
		if c := cmp.Compare(rank(a[i]), rank(b[i])); c != 0 {
			return c
		}
		if a[i].kind != catalog.BoundIsValue {
			return 0
		}
		if c := s.compareValues(i, a[i].value, b[i].value); c != 0 {
			return c
		}
	}
	return 0
}

// Empty reports whether the bounds of a range partition exclude all rows. value is the index of the value in the lower bound that
// causes this.
func Empty(t *catalog.Table, p *catalog.Partition, functions Functions) (empty bool, value int, err error) {
	s := withoutBounds(t.Partitioning)
	if err := s.resolve(t, functions); err != nil {
		return false, 0, err
	}
	from, to, err := s.bounds(p)
	if err != nil || s.compareEdges(from, to) < 0 {
		return false, 0, cmp.Or(err, s.failure)
	}
	value = s.decides(from, to)
	return true, value, s.failure
}
