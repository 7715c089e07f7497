package partitioning

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// Support is the function of a user-defined operator class. For a range key it compares two values. For a hash key it hashes a value
// with a seed. The result is not NULL.
type Support = func(a, b types.Datum) (types.Datum, error)

// Functions finds the functions of user-defined operator classes.
type Functions interface {
	// Support returns the function with an OID for arguments of the types a and b.
	Support(id types.OID, a, b *types.T) (Support, error)
}

// Router returns a scheme for Route and InHash. It belongs to the goroutine that may call the functions.
func Router(t *catalog.Table, functions Functions) (*Scheme, error) {
	shared, err := Of(t)
	if err != nil || !shared.custom {
		return shared, err
	}
	s := *shared
	return &s, s.resolve(t, functions)
}

// Route is like Find but also returns the error of a user-defined operator class.
func (s *Scheme) Route(key []types.Datum) (int, error) {
	at := s.Find(key)
	return at, s.failure
}

// resolve sets s.support.
func (s *Scheme) resolve(t *catalog.Table, functions Functions) (err error) {
	s.support = make([]Support, len(s.Types))
	for i, k := range t.Partitioning.Keys {
		second := k.Type
		if t.Partitioning.Strategy == catalog.PartitionByHash {
			second = types.Int8
		}
		if k.Support != 0 && err == nil {
			s.support[i], err = functions.Support(types.OID(k.Support), k.Type, second)
		}
	}
	return err
}

// call calls the function of a key. After an error it returns 0.
func (s *Scheme) call(key int, a, b types.Datum) int64 {
	if s.failure != nil {
		return 0
	}
	d, err := s.support[key](a, b)
	s.failure = err
	return d.Int()
}

// compareValues compares two values of a range key.
func (s *Scheme) compareValues(key int, a, b types.Datum) int {
	if s.support != nil && s.support[key] != nil {
		return int(s.call(key, a, b))
	}
	return types.Compare(a, b)
}
