package system

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// methodProperties has the true properties of each access method, as PostgreSQL and pgvector report them.
var methodProperties = map[catalog.ID]string{
	amBtree: "can_order can_unique can_multi_col can_exclude can_include clusterable index_scan bitmap_scan backward_scan " +
		"orderable returnable search_array search_nulls",
	amHash:    "can_exclude index_scan bitmap_scan backward_scan",
	amGiST:    "can_multi_col can_exclude can_include clusterable index_scan bitmap_scan returnable search_nulls",
	amSPGiST:  "can_exclude can_include index_scan bitmap_scan returnable search_nulls",
	amGIN:     "can_multi_col bitmap_scan",
	amBRIN:    "can_multi_col bitmap_scan search_nulls",
	amBloom:   "can_multi_col bitmap_scan",
	amHNSW:    "can_exclude index_scan distance_orderable",
	amIVFFlat: "can_exclude index_scan distance_orderable",
}

func hasProperty(method catalog.ID, property string) bool {
	return slices.Contains(strings.Fields(methodProperties[method]), property)
}

// MethodProperty implements pg_indexam_has_property. It returns NULL if the method or the property is unknown.
func MethodProperty(method catalog.ID, property string) types.Datum {
	switch property = strings.ToLower(property); property {
	case "can_order", "can_unique", "can_multi_col", "can_exclude", "can_include":
		if methodProperties[method] != "" {
			return types.NewBool(hasProperty(method, property))
		}
	}
	return types.Null
}

// IndexProperty implements pg_index_has_property. It returns NULL if the property is unknown.
func IndexProperty(x *catalog.Index, property string) types.Datum {
	switch property = strings.ToLower(property); property {
	case "clusterable", "index_scan", "bitmap_scan", "backward_scan":
		return types.NewBool(hasProperty(methodID(x.Method), property))
	}
	return types.Null
}

// IndexColumnProperty implements pg_index_column_has_property for column n, counted from 1. It returns NULL if the column or the
// property is unknown, or if the property does not apply to a column of INCLUDE.
func IndexColumnProperty(x *catalog.Index, n int, property string) types.Datum {
	x, property = x.AsDeclared(), strings.ToLower(property)
	method := methodID(x.Method)
	switch {
	case n < 1 || n > len(x.Columns)+len(x.Include):
		return types.Null
	case n > len(x.Columns):
		if property == "orderable" || method == amBtree && (property == "distance_orderable" || property == "returnable") {
			return types.NewBool(property == "returnable")
		}
		return types.Null
	}
	col, ordered := &x.Columns[n-1], hasProperty(method, "orderable")
	switch property {
	case "asc", "desc":
		return types.NewBool(ordered && col.Desc == (property == "desc"))
	case "nulls_first", "nulls_last":
		return types.NewBool(ordered && col.NullsFirst == (property == "nulls_first"))
	case "returnable":
		return types.NewBool(hasProperty(method, property) && !x.Inverted())
	case "orderable", "distance_orderable", "search_array", "search_nulls":
		return types.NewBool(hasProperty(method, property))
	}
	return types.Null
}
