package partitioning

import "github.com/spanlite/spanlite/sql/types"

// The hash function is PostgreSQL's. So the rows of a hash partition that was dumped from PostgreSQL belong to the same partition
// here. Enums and texts with a nondeterministic collation are exceptions.

const hashSeed = 0x7A5B22367996DCFD

// hash returns the hash of a partition key.
func (s *Scheme) hash(key []types.Datum) uint64 {
	var h uint64
	for i, d := range key {
		if !d.IsNull() {
			h ^= s.hashValue(i, d) + 0x49a0f4dd15e5a8e3 + h<<54 + h>>7
		}
	}
	return h
}

// InHash reports whether a key belongs to a hash partition of the table.
func (s *Scheme) InHash(key []types.Datum, modulus, remainder uint64) (bool, error) {
	h := s.hash(s.comparable(key))
	return h%modulus == remainder, s.failure
}

// Hashable reports whether a type with a hash function can be part of a hash partition key. The hashes of its values must never
// change. Those of rows change with the attributes of their type, and those of nested enums with the OIDs of their labels.
func Hashable(t *types.T) bool {
	switch t = t.Basic(); {
	case t.Elem != nil:
		return !t.Elem.Basic().IsEnum() && Hashable(t.Elem)
	case t.Ranges != nil:
		return !t.Ranges.Subtype.Basic().IsEnum() && Hashable(t.Ranges.Subtype)
	}
	return t.Family != types.FamRecord && t.Like == nil
}

func (s *Scheme) hashValue(key int, d types.Datum) uint64 {
	if s.support != nil && s.support[key] != nil {
		return uint64(s.call(key, d, types.NewInt(hashSeed)))
	}
	t := s.Types[key]
	if t.Basic().IsEnum() {
		t = types.Int8 // the order of a label, which is the same in a restored database, unlike its OID
	}
	return types.StableHash(t, d, hashSeed)
}
