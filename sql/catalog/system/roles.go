package system

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// eachRole calls f for all roles, the predefined ones first.
func eachRole(r *reader, f func(*catalog.Role)) {
	eachOf(r, slices.Values(catalog.PredefinedRoles), f)
	each(r, f)
}

// pgGroup returns the roles that cannot log in, with their members.
func pgGroup(r *reader) {
	members := map[catalog.ID][]types.Datum{}
	eachRole(r, func(d *catalog.Role) {
		for _, m := range d.MemberOf {
			members[m.Role] = append(members[m.Role], oid(d.ID))
		}
	})
	eachRole(r, func(d *catalog.Role) {
		if !d.Login {
			pgGroupRow{groname: text(d.Name), grosysid: oid(d.ID), grolist: types.NewArrayDatum(types.NewArray(types.Oid, members[d.ID]))}.emit(r)
		}
	})
}
