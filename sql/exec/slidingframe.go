package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/types"
)

// An aggregate over a frame whose start moves takes constant time for each row, on average. When the start passes the first row of the
// state, slide stores a partial state for each suffix of the frame, and empties the state. Each result then merges one suffix with the rows
// that have come since. This is "Two-Stacks" in Tangwongsan et al., "Low-Latency Sliding-Window Aggregation in Worst-Case Constant
// Time", 2017.

// slidingRowsMin is the size of the smallest frame for which the merges cost less than to add all rows again.
const slidingRowsMin = 8

// maySlide reports whether the aggregate has small partial states, and has the same result for each order of its rows.
func (f *windowFunc) maySlide() bool {
	fn := f.n.Call.Call.Fn
	inexact := func(t *types.T) bool {
		if t.Family == types.FamNumeric || t.Family == types.FamInterval {
			return fn.Extreme != 0 // 1.0 and 1.00 are different extremes
		}
		return t.Family != types.FamInt && t.Family != types.FamBool
	}
	if fn.OrderMatters || fn.OrderedSet || !fn.Counts && slices.ContainsFunc(f.argT, inexact) {
		return false
	}
	_, ok := f.state.AppendPartial(nil, 0)
	return ok
}

// slide computes new suffixes if the frame has left the old ones. It computes none if memory is short.
func (f *windowFunc) slide(args []types.Datum) error {
	if f.start <= f.aggStart || f.end-f.start < slidingRowsMin || f.n.Frame.Exclude != 0 || !f.maySlide() {
		return nil
	}
	f.state.Reset(0)
	f.aggStart, f.aggEnd, f.suffixes = f.end, f.end, f.suffixes[:0]
	const sliceBytes = 24
	for i, size := f.end-1, int64(0); i >= f.start; i-- {
		if err := f.addRow(i, args); err != nil {
			return err
		}
		partial, _ := f.state.AppendPartial(nil, 0)
		if f.w.r.RoomForCopy(&size, sliceBytes+int64(cap(partial))) != nil {
			break
		}
		f.suffixes = append(f.suffixes, partial)
	}
	f.state.Reset(0)
	return nil
}

// resultWithSuffix returns the aggregate of a frame that begins before aggStart. It uses group 1 of the state.
func (f *windowFunc) resultWithSuffix() (types.Datum, error) {
	f.state.Grow(2)
	f.state.Reset(1)
	rest, _ := f.state.AppendPartial(nil, 0)
	for _, partial := range [...][]byte{f.suffixes[f.aggStart-f.start-1], rest} {
		if _, err := f.state.MergePartial(f.w.r.Eval, 1, partial); err != nil {
			return types.Null, err
		}
	}
	return f.state.Result(f.w.r.Eval, 1)
}
