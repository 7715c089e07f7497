package builtins

import (
	"encoding/binary"
	"hash/fnv"
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// sampleFunctions returns the conditions that implement TABLESAMPLE, for single rows and for blocks of integer keys. One more
// function checks the argument of SYSTEM_ROWS.
func sampleFunctions() []*expr.Function {
	row := func(ec *ctx, a []datum) (datum, error) { return sampled(ec, types.TidNumber(a[0]), a) }
	block := func(ec *ctx, a []datum) (datum, error) {
		if a[0].IsNull() {
			return null, nil
		}
		return sampled(ec, binary.BigEndian.AppendUint64(nil, uint64(a[0].Int()&-expr.SampleBlock)), a)
	}
	blocks := []*expr.Function{
		nullable(stable(fnN("spanlite_sampled_block", boolean, args(int8, types.Float4), block))),
		nullable(fnN("spanlite_sampled_block", boolean, args(int8, types.Float4, float8), block)),
	}
	for _, f := range blocks {
		f.SamplesBlocks = true
	}
	size := nullable(stable(fnN("spanlite_sample_size", int8, args(int8), func(_ *ctx, a []datum) (datum, error) {
		switch {
		case a[0].IsNull():
			return null, errf(sqlstate.InvalidSampleArgument, "TABLESAMPLE parameter cannot be null")
		case a[0].Int() < 0:
			return null, errf(sqlstate.InvalidSampleArgument, "sample size must not be negative")
		}
		return a[0], nil
	})))
	return append(blocks, size, nullable(stable(fnN("spanlite_sampled", boolean, args(types.Tid, types.Float4), row))),
		nullable(fnN("spanlite_sampled", boolean, args(types.Tid, types.Float4, float8), row)))
}

// sampled reports whether TABLESAMPLE selects the row or block with this id. a[1] is the percentage, and a[2] the seed of REPEATABLE.
// Without REPEATABLE, the seed is the start time of the statement, so that repeated scans return the same rows.
func sampled(ec *ctx, id []byte, a []datum) (datum, error) {
	if a[1].IsNull() {
		return null, errf(sqlstate.InvalidSampleArgument, "TABLESAMPLE parameter cannot be null")
	}
	percent := a[1].Float()
	if !(percent >= 0 && percent <= 100) {
		return null, errf(sqlstate.InvalidSampleArgument, "sample percentage must be between 0 and 100")
	}
	seed := uint64(ec.StmtTime)
	if len(a) > 2 {
		if a[2].IsNull() {
			return null, errf(sqlstate.InvalidSampleRepeat, "TABLESAMPLE REPEATABLE parameter cannot be null")
		}
		seed = math.Float64bits(a[2].Float())
	}
	h := fnv.New64a()
	h.Write(binary.BigEndian.AppendUint64(nil, seed))
	h.Write(id)
	// The last input bytes hardly affect the upper bits of the FNV hash. The finalizer of MurmurHash3 mixes them.
	x := h.Sum64()
	x = (x ^ x>>33) * 0xff51afd7ed558ccd
	x = (x ^ x>>33) * 0xc4ceb9fe1a85ec53
	x ^= x >> 33
	return types.NewBool(float64(x>>11)/(1<<53)*100 < percent), nil
}
