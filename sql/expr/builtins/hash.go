package builtins

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// hashFunctions returns PostgreSQL's hash functions. Applications mostly use them to compute keys of advisory locks. Each type has
// a function with a result of 32 bits, and one with 64 bits and a seed.
func hashFunctions() []*expr.Function {
	var out []*expr.Function
	for _, h := range []struct {
		name, extended string
		t              *types.T
	}{
		{"hashtext", "hashtextextended", text},
		{"hashname", "hashnameextended", name},
		{"hashbpchar", "hashbpcharextended", bpchar},
		{"hashchar", "hashcharextended", char},
		{"hashint2", "hashint2extended", int2},
		{"hashint4", "hashint4extended", int4},
		{"hashint8", "hashint8extended", int8},
		{"hashoid", "hashoidextended", oid},
		{"hashoidvector", "hashoidvectorextended", types.OidVector},
		{"hashfloat4", "hashfloat4extended", float4},
		{"hashfloat8", "hashfloat8extended", float8},
		{"hash_numeric", "hash_numeric_extended", numeric},
		{"hashmacaddr", "hashmacaddrextended", types.Macaddr},
		{"hashmacaddr8", "hashmacaddr8extended", types.Macaddr8},
		{"hashinet", "hashinetextended", inet},
		{"hashenum", "hashenumextended", anyenum},
		{"hash_array", "hash_array_extended", anyarray},
		{"hash_record", "hash_record_extended", record},
		{"hash_range", "hash_range_extended", types.AnyRange},
		{"hash_multirange", "hash_multirange_extended", types.AnyMultirange},
		{"time_hash", "time_hash_extended", time_},
		{"timetz_hash", "timetz_hash_extended", timetz},
		{"timestamp_hash", "timestamp_hash_extended", timestamp},
		{"interval_hash", "interval_hash_extended", interval},
		{"uuid_hash", "uuid_hash_extended", uuid},
		{"pg_lsn_hash", "pg_lsn_hash_extended", types.PgLSN},
		{"hashbool", "hashboolextended", boolean},
		{"hashbytea", "hashbyteaextended", bytea},
		{"hashdate", "hashdateextended", date},
		{"timestamptz_hash", "timestamptz_hash_extended", timestamptz},
		{"jsonb_hash", "jsonb_hash_extended", jsonb},
	} {
		out = append(out,
			fnC(h.name, int4, args(h.t), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
				hash, err := stableHash(ec, c.Args[0].Type(), a[0], 0, "a hash")
				return types.NewInt(int64(int32(hash))), err
			}),
			fnC(h.extended, int8, args(h.t, int8), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
				hash, err := stableHash(ec, c.Args[0].Type(), a[0], uint64(a[1].Int()), "an extended hash")
				return types.NewInt(int64(hash)), err
			}))
	}
	return out
}

// stableHash is types.StableHash with a check of the type. It can be cancelled for jsonb, whose elements each need a conversion.
func stableHash(ec *ctx, t *types.T, d datum, seed uint64, what string) (uint64, error) {
	if err := types.CheckStableHash(t, d, what); err != nil {
		return 0, err
	}
	if t.Family == types.FamJSONB {
		return types.HashJSON(d.JSON(), seed, ec.Settings.Meter)
	}
	return types.StableHash(t, d, seed), nil
}
