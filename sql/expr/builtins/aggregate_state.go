package builtins

import (
	"encoding/binary"
	"math"

	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Partial states are sent between processes as a sequence of
//
//	integer  8 bytes, big-endian
//	flag     1 byte, 0 or 1
//	text     4 bytes length, bytes
//	datum    as by types.AppendNullable
//
// Each aggregate defines the order. The bytes contain no types, because sender and receiver run the same plan.

func appendI64(dst []byte, n int64) []byte { return binary.BigEndian.AppendUint64(dst, uint64(n)) }

func appendFlag(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendText(dst []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(s))), s...)
}

var errPartial = sqlstate.New(sqlstate.DataCorrupted, "malformed partial aggregate state")

// partialReader reads a partial state. After an error, it returns zeros. A malformed state must not change the group.
type partialReader struct{ unpack.Reader }

func readPartial(src []byte) partialReader { return partialReader{unpack.NewReader(src, errPartial)} }

func (r *partialReader) integer() int64 { return int64(r.Uint(8)) }
func (r *partialReader) float() float64 { return math.Float64frombits(r.Uint(8)) }
func (r *partialReader) flag() bool     { return r.Uint(1) != 0 }

// numeric reads the text of a number.
func (r *partialReader) numeric(parse func(string) (types.Numeric, error)) types.Numeric {
	v, err := parse(string(r.Take(r.Int32())))
	r.Fail(err)
	return v
}

func (r *partialReader) datum(ec *ctx, t *types.T) datum {
	return types.ReadNullable(&r.Reader, t, ec.Settings)
}

// end returns the bytes after the state, or the first error.
func (r *partialReader) end() ([]byte, error) { return r.Rest(), r.Err() }

// accumulator is the state of one group, for aggregates without a batch kernel.
type accumulator[S any] interface {
	*S
	add(ec *ctx, a []datum) error
	result(ec *ctx) (datum, error)
	// partial appends the state, and merge reads it. If the state cannot be sent, ok is false.
	partial(dst []byte) ([]byte, bool)
	merge(ec *ctx, src []byte) ([]byte, error)
	size() int64
}

// states implements expr.AggState with one accumulator for each group.
type states[S any, P accumulator[S]] struct {
	groups []S
	fresh  S // state of an empty group
	row    []datum
	held   int64
}

// newStates returns the state of an aggregate. The accumulator of an empty group is the zero value of S.
func newStates[S any, P accumulator[S]]() *states[S, P] { return &states[S, P]{} }

// newStatesOf is like newStates, but each group starts with a copy of fresh.
func newStatesOf[S any, P accumulator[S]](fresh S) *states[S, P] { return &states[S, P]{fresh: fresh} }

func (s *states[S, P]) Grow(n int) {
	for len(s.groups) < n {
		s.groups = append(s.groups, s.fresh)
		s.held += P(&s.groups[len(s.groups)-1]).size()
	}
}

func (s *states[S, P]) Add(ec *ctx, g int, a []datum) error {
	p := P(&s.groups[g])
	s.held -= p.size()
	err := p.add(ec, a)
	s.held += p.size()
	return err
}

func (s *states[S, P]) AddBatch(ec *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	for _, row := range expr.Selected(sel, n) {
		i := int(row)
		s.row = s.row[:0]
		for _, v := range a {
			s.row = append(s.row, v.Get(i))
		}
		if err := s.Add(ec, groupOf(groups, i), s.row); err != nil {
			return err
		}
	}
	return nil
}

func (s *states[S, P]) Result(ec *ctx, g int) (datum, error) { return P(&s.groups[g]).result(ec) }

func (s *states[S, P]) AppendPartial(dst []byte, g int) ([]byte, bool) {
	return P(&s.groups[g]).partial(dst)
}

func (s *states[S, P]) MergePartial(ec *ctx, g int, src []byte) ([]byte, error) {
	return P(&s.groups[g]).merge(ec, src)
}

func (s *states[S, P]) Reset(g int) {
	s.held -= P(&s.groups[g]).size()
	s.groups[g] = s.fresh
	s.held += P(&s.groups[g]).size()
}

func (s *states[S, P]) Size() int64 { return s.held }

// noPartial is embedded by accumulators that have no partial states.
type noPartial struct{}

func (noPartial) partial(dst []byte) ([]byte, bool) { return dst, false }

func (noPartial) merge(*ctx, []byte) ([]byte, error) {
	return nil, sqlstate.New(sqlstate.InternalError, "this aggregate has no partial state")
}
