// Package btreegist is the extension btree_gist. It lets a GiST index or an exclusion constraint combine ordinary columns with
// ranges or documents. It also has the distance operator <-> for numbers and times.
package btreegist

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes btree_gist.
var Extension = &extension.Extension{
	Name: "btree_gist", Version: "1.8", Earlier: "1.7", Comment: "support for indexing common datatypes in GiST",
	Functions: distanceFunctions,
	Operators: distanceOperators,
	Classes: inverted.ScalarClasses(catalog.MethodGiST, map[string]*types.T{
		"gist_bit_ops": types.Bit, "gist_bool_ops": types.Bool, "gist_bpchar_ops": types.Bpchar, "gist_bytea_ops": types.Bytea,
		"gist_cash_ops": types.Money, "gist_cidr_ops": types.Cidr, "gist_date_ops": types.Date, "gist_enum_ops": types.AnyEnum,
		"gist_float4_ops": types.Float4, "gist_float8_ops": types.Float8, "gist_inet_ops": types.Inet, "gist_int2_ops": types.Int2,
		"gist_int4_ops": types.Int4, "gist_int8_ops": types.Int8, "gist_interval_ops": types.IntervalT,
		"gist_macaddr_ops": types.Macaddr, "gist_macaddr8_ops": types.Macaddr8, "gist_numeric_ops": types.NumericT,
		"gist_oid_ops": types.Oid, "gist_text_ops": types.Text, "gist_time_ops": types.Time, "gist_timestamp_ops": types.Timestamp,
		"gist_timestamptz_ops": types.TimestampTZ, "gist_timetz_ops": types.TimeTZT, "gist_uuid_ops": types.UUID,
		"gist_vbit_ops": types.Varbit,
	}),
}
