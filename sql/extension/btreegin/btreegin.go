// Package btreegin is the extension btree_gin. It lets a GIN index combine ordinary columns with arrays, JSON or documents.
package btreegin

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes btree_gin.
var Extension = &extension.Extension{
	Name: "btree_gin", Version: "1.3", Comment: "support for indexing common datatypes in GIN",
	Classes: inverted.ScalarClasses(catalog.MethodGIN, map[string]*types.T{
		"bit_ops": types.Bit, "bool_ops": types.Bool, "bpchar_ops": types.Bpchar, "bytea_ops": types.Bytea, "char_ops": types.Char,
		"cidr_ops": types.Cidr, "date_ops": types.Date, "enum_ops": types.AnyEnum, "float4_ops": types.Float4,
		"float8_ops": types.Float8, "inet_ops": types.Inet, "int2_ops": types.Int2, "int4_ops": types.Int4, "int8_ops": types.Int8,
		"interval_ops": types.IntervalT, "macaddr_ops": types.Macaddr, "macaddr8_ops": types.Macaddr8, "money_ops": types.Money,
		"name_ops": types.Name, "numeric_ops": types.NumericT, "oid_ops": types.Oid, "text_ops": types.Text, "time_ops": types.Time,
		"timestamp_ops": types.Timestamp, "timestamptz_ops": types.TimestampTZ, "timetz_ops": types.TimeTZT, "uuid_ops": types.UUID,
		"varbit_ops": types.Varbit, "varchar_ops": types.Varchar,
	}),
}
