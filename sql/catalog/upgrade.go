package catalog

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
)

// This file converts the privileges in the descriptors of earlier releases when they are decoded. No other code sees the old forms.
// A node of such a release drops the fields that it does not know when it changes a descriptor, so the result is an old form again.

func upgradePrivileges(d Descriptor) {
	upgradeGrants(d)
	if r, ok := d.(*Role); ok {
		upgradeMemberships(r)
	}
}

// upgradeMemberships gives options to the memberships that lack them. Such a member may use SET ROLE, and inherits if its role has
// INHERIT. The grantor becomes root, as in pg_upgrade, because the recorded one may be gone or lack the option ADMIN.
func upgradeMemberships(r *Role) {
	for i := range r.MemberOf {
		if m := &r.MemberOf[i]; m.OID == 0 {
			h := fnv.New32a()
			h.Write(binary.BigEndian.AppendUint64(nil, uint64(r.ID)<<32|uint64(m.Role)))
			m.OID = firstExtensionObject + ID(h.Sum32()%extensionObjectIDs) // the counter of IDs never returns it
			m.Grantor, m.Inherit, m.Set = RoleRoot, r.Inherit, true
		}
	}
}

// HasPlainMemberships reports whether the previous release understands all memberships of the role.
func (r *Role) HasPlainMemberships() bool {
	for i, m := range r.MemberOf {
		if !m.Set || m.Inherit != r.Inherit || slices.ContainsFunc(r.MemberOf[:i], func(o Membership) bool { return o.Role == m.Role }) {
			return false
		}
	}
	return true
}

// upgradeGrants gives MAINTAIN to the owner of a relation, and to nobody else, unless the descriptor knows this privilege.
func upgradeGrants(d Descriptor) {
	h := d.Head()
	if h.KnowsMaintain {
		return
	}
	eachRelationACL(d, func(list *[]Grant, owner ID) {
		h.KnowsMaintain = true
		for i := range *list {
			(*list)[i].Privileges &^= PrivMaintain
			(*list)[i].GrantOption &^= PrivMaintain
		}
		if owner == 0 {
			return
		}
		if own := first(*list, func(g *Grant) bool { return g.Grantee == owner && g.Grantor == owner && g.Column == 0 }); own != nil {
			own.Privileges |= PrivMaintain
		} else {
			*list = slices.Insert(*list, 0, Grant{Grantee: owner, Grantor: owner, Privileges: PrivMaintain})
		}
	})
}

// eachRelationACL calls f for the stored lists that apply to tables and views. owner is 0 for the default privileges of a schema,
// which are only added to another list.
func eachRelationACL(d Descriptor, f func(list *[]Grant, owner ID)) {
	if h := d.Head(); DefaultKind(d.DescKind()) == 'r' && h.HasOwnGrants() {
		f(&h.Grants, h.OwnerID())
	}
	defaults := DefaultsOf(d)
	for i := range defaults {
		switch g := &defaults[i]; {
		case g.Kind != 'r':
		case d.DescKind() == KindDatabase:
			f(&g.Grants, g.Role)
		default:
			f(&g.Grants, 0)
		}
	}
}
