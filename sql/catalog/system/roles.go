package system

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
)

// eachRole calls f for all roles, the predefined ones first.
func eachRole(r *reader, f func(*catalog.Role)) {
	eachOf(r, slices.Values(catalog.PredefinedRoles), f)
	each(r, f)
}
