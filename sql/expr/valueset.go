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
	array    *types.Array
	searches int
	set      valueSet
	hasNull  bool
}

// hashed returns the set of an array for x = ANY (array) or x <> ALL (array). It returns nil if the caller must compare each element.
func (e *ScalarArray) hashed(ec *EvalContext, a *types.Array) *searchedArray {
	op := CmpEQ
	if e.All {
		op = CmpNE
	}
	if len(a.Elems) < hashArrayMin || e.Op.Compare != op || e.Op.Fn.Routine != nil {
		return nil
	}
	s := ec.arrays[e]
	if s == nil {
		if family := e.Left.Type().Family; family != e.Right.Type().Elem.Family || family == types.FamRecord {
			return nil
		}
		if ec.arrays == nil {
			ec.arrays = make(map[*ScalarArray]*searchedArray)
		}
		s = &searchedArray{}
		ec.arrays[e] = s
	}
	if s.array != a {
		*s = searchedArray{array: a}
	}
	s.searches++
	if s.searches == hashArraySearches {
		s.set = newValueSet(a.Elems, len(a.Elems))
		s.hasNull = slices.ContainsFunc(a.Elems, types.Datum.IsNull)
	}
	if s.set == nil {
		return nil
	}
	return s
}

// ForgetArrays releases the arrays that the statement has searched.
func (ec *EvalContext) ForgetArrays() { ec.arrays = nil }
