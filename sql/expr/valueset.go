package expr

import (
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/spanlite/spanlite/sql/types"
)

// valueSet is a hash table over a list of values of one family. Each slot has a position in the list plus 1, or 0 if it is empty.
// At most half of the slots are used.
type valueSet []int32

// valueSetSeed keeps users from choosing values that collide.
var valueSetSeed = rand.Uint64()

// newValueSet returns the set of those values of list that are not NULL. It has room for n values.
func newValueSet(list []types.Datum, n int) valueSet {
	s := make(valueSet, 1<<bits.Len(uint(2*n)))
	for i, d := range list {
		if !d.IsNull() {
			*s.slot(list, d) = int32(i + 1)
		}
	}
	return s
}

// slot returns the slot that refers to a value equal to d. If there is none, it returns the empty slot in which d belongs.
func (s valueSet) slot(list []types.Datum, d types.Datum) *int32 {
	for h := types.Hash(valueSetSeed, d); ; h++ {
		if at := &s[h&uint64(len(s)-1)]; *at == 0 || types.Equal(list[*at-1], d) {
			return at
		}
	}
}

// An array gets a valueSet if it has at least hashArrayMin elements and has been searched hashArraySearches times. The set costs
// about as much as these searches.
const (
	hashArrayMin      = 16
	hashArraySearches = 4
)

// searchedArray is the array in which a ScalarArray has last searched. Arrays do not change, so the pointer identifies the values.
type searchedArray struct {
	array    types.Datum
	searches int
	set      valueSet
	hasNull  bool
}

// searchesValue reports whether e is x = ANY (array) or x <> ALL (array), and types.Equal decides it.
func (e *ScalarArray) searchesValue() bool {
	op := CmpEQ
	if e.All {
		op = CmpNE
	}
	if e.Op.Compare != op || e.Op.Fn.Routine != nil {
		return false
	}
	family, elem := e.Left.Type().Family, e.Right.Type().Elem
	return elem != nil && family == elem.Family && family != types.FamRecord
}

// search is like Datum.ArrayHas. It builds a hash set if it gets the same long array again and again.
func (e *ScalarArray) search(ec *EvalContext, x, array types.Datum) (found, hasNull bool, _ error) {
	if n := array.ArrayLen(); n >= hashArrayMin {
		if s := e.hashed(ec, array); s != nil {
			return *s.set.slot(array.Array().Elems, x) != 0, s.hasNull, nil
		}
		if err := ec.Step(n); err != nil {
			return false, false, err
		}
	}
	found, hasNull = array.ArrayHas(x)
	return found, hasNull, nil
}

// hashed counts a search of an array. It returns the set of its elements, or nil if that has not paid yet.
func (e *ScalarArray) hashed(ec *EvalContext, array types.Datum) *searchedArray {
	s := ec.arrays[e]
	if s == nil {
		if ec.arrays == nil {
			ec.arrays = make(map[*ScalarArray]*searchedArray)
		}
		s = &searchedArray{}
		ec.arrays[e] = s
	}
	if !s.array.SameArray(array) {
		*s = searchedArray{array: array}
	}
	s.searches++
	if s.searches == hashArraySearches {
		elems := array.Array().Elems
		s.set, s.hasNull = newValueSet(elems, len(elems)), slices.ContainsFunc(elems, types.Datum.IsNull)
	}
	if s.set == nil {
		return nil
	}
	return s
}

// ForgetArrays releases the arrays that the statement has searched.
func (ec *EvalContext) ForgetArrays() { ec.arrays = nil }
