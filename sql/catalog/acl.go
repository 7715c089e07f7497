package catalog

import (
	"math/bits"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements PostgreSQL's access control lists (acl.c, aclchk.c). An object's list is Header.Grants. While it has no
// entry for the object itself, the built-in privileges of the kind apply (BuiltinGrants). The first GRANT or REVOKE stores the
// built-in privileges in the list. If all privileges have been revoked, an entry without privileges remains.

// ColumnRights are the privileges that can be granted on single columns.
const ColumnRights = PrivSelect | PrivInsert | PrivUpdate | PrivReferences

// PrivilegeNamed returns the bit of the privilege with a name in lower case, or 0 if there is none.
func PrivilegeNamed(name string) uint32 {
	if name == "temp" {
		return PrivTemporary
	}
	for i, known := range types.ACLPrivileges {
		if name == strings.ToLower(known) {
			return 1 << i
		}
	}
	return 0
}

// AllPrivileges returns all privileges that objects of a kind support.
func AllPrivileges(k Kind) uint32 {
	switch k {
	case KindTable, KindView, KindVirtual:
		return PrivInsert | PrivSelect | PrivUpdate | PrivDelete | PrivTruncate | PrivReferences | PrivTrigger | PrivMaintain
	case KindSequence:
		return PrivSelect | PrivUpdate | PrivUsage
	case KindSchema:
		return PrivUsage | PrivCreate
	case KindDatabase:
		return PrivCreate | PrivTemporary | PrivConnect
	case KindType, KindLanguage:
		return PrivUsage
	case KindFunction:
		return PrivExecute
	case KindLargeObject:
		return PrivSelect | PrivUpdate
	case KindParameter:
		return PrivSet | PrivAlterSystem
	}
	return 0
}

// publicPrivileges returns the privileges of PUBLIC on a new object.
func publicPrivileges(k Kind) uint32 {
	switch k {
	case KindDatabase:
		return PrivTemporary | PrivConnect
	case KindType, KindLanguage:
		return PrivUsage
	case KindFunction:
		return PrivExecute
	}
	return 0
}

// BuiltinGrants returns the access control list of an object without grants (PostgreSQL's acldefault).
func BuiltinGrants(k Kind, owner ID) []Grant {
	var list []Grant
	if p := publicPrivileges(k); p != 0 {
		list = append(list, Grant{Grantor: owner, Privileges: p})
	}
	return append(list, Grant{Grantee: owner, Grantor: owner, Privileges: AllPrivileges(k)})
}

// ACLArray returns the entries of a list that apply to a column, or to the object itself if column is 0, as an array of aclitem. It
// returns NULL if there are none.
func ACLArray(grants []Grant, column AttNum, roleName func(ID) string) types.Datum {
	items, listed := []types.Datum{}, false
	for _, g := range grants {
		if g.Column != column {
			continue
		}
		listed = true
		if g.Privileges == 0 {
			continue
		}
		item := types.ACLItem{Grantor: roleName(g.Grantor), Privileges: g.Privileges, GrantOption: g.GrantOption}
		if g.Grantee != 0 {
			item.Grantee = roleName(g.Grantee)
		}
		items = append(items, types.NewString(item.String()))
	}
	if !listed {
		return types.Null
	}
	return types.NewArrayDatum(types.NewArray(types.Aclitem, items))
}

// OwnerID returns the object's owner. System objects belong to root.
func (h *Header) OwnerID() ID {
	if h.Owner == 0 {
		return RoleRoot
	}
	return h.Owner
}

// HasOwnGrants reports whether the object has its own access control list.
func (h *Header) HasOwnGrants() bool {
	for i := range h.Grants {
		if h.Grants[i].Column == 0 {
			return true
		}
	}
	return false
}

// Owns reports whether a role has the rights of an object's owner.
func (rs Rights) Owns(role ID, h *Header) bool { return rs.HasRightsOf(role, h.OwnerID()) }

// Privileges returns the privileges that a role has on an object, and the subset that it may grant.
func (rs Rights) Privileges(role ID, d Descriptor) (have, grantable uint32) {
	d = rs.latest(d)
	h, kind := d.Head(), d.DescKind()
	all := AllPrivileges(kind)
	if rs.IsSuperuser(role) {
		return all, all
	}
	if v, ok := d.(*Virtual); ok {
		if v.Readers == 0 || rs.HasRightsOf(role, v.Readers) {
			have = PrivSelect
		}
		return have | rs.everywhere(role, KindTable)&PrivMaintain, 0
	}
	if c, ok := rs.objects.(*Collection); ok && kind == KindSchema && h.ID == c.Path.TempSchema {
		// Each role may use the temporary schema of its session. The database says who may create objects in it.
		if db := c.CurrentDatabase(); db != nil {
			if onDatabase, _ := rs.Privileges(role, db); onDatabase&PrivTemporary != 0 {
				return all, 0
			}
		}
		return PrivUsage, 0
	}
	if h.HasOwnGrants() {
		have, grantable = rs.granted(role, h.Grants, 0)
	} else {
		have = publicPrivileges(kind)
		if rs.HasRightsOf(role, h.OwnerID()) {
			have = all
		}
	}
	if rs.HasRightsOf(role, h.OwnerID()) {
		grantable = all // an owner can always grant
	}
	return have | rs.everywhere(role, kind), grantable
}

// granted returns the privileges that a list gives to a role, on the object or on one column.
func (rs Rights) granted(role ID, list []Grant, column AttNum) (have, grantable uint32) {
	for _, g := range list {
		if g.Column == column && (g.Grantee == 0 || rs.HasRightsOf(role, g.Grantee)) {
			have |= g.Privileges
			grantable |= g.GrantOption
		}
	}
	return have, grantable
}

// everywhere returns the privileges that a role has on all objects of a kind, as a member of predefined roles.
func (rs Rights) everywhere(role ID, k Kind) (have uint32) {
	switch k {
	case KindTable, KindView, KindSequence, KindSchema:
	default:
		return 0
	}
	if rs.HasRightsOf(role, RoleReadAllData) {
		have |= PrivSelect
	}
	if rs.HasRightsOf(role, RoleWriteAllData) {
		have |= PrivInsert | PrivUpdate | PrivDelete
	}
	if k == KindSchema && have != 0 {
		return PrivUsage
	}
	if rs.HasRightsOf(role, RoleMaintain) {
		have |= PrivMaintain
	}
	return have & AllPrivileges(k)
}

// ColumnPrivileges returns the privileges that a role has on a column through grants on that column, and the subset that it may
// grant.
func (rs Rights) ColumnPrivileges(role ID, d Descriptor, column AttNum) (have, grantable uint32) {
	if v, ok := d.(*Virtual); ok && v.Secret != 0 && column > 0 && column != v.Secret {
		return PrivSelect, 0
	}
	return rs.granted(role, d.Head().Grants, column)
}

// AnyColumnPrivileges returns the privileges that a role has on at least one column through grants on columns.
func (rs Rights) AnyColumnPrivileges(role ID, d Descriptor) (have uint32) {
	if v, ok := d.(*Virtual); ok && v.Secret != 0 {
		return PrivSelect
	}
	for _, g := range d.Head().Grants {
		if g.Column > 0 && (g.Grantee == 0 || rs.HasRightsOf(role, g.Grantee)) {
			have |= g.Privileges
		}
	}
	return have
}

// Grantor returns the role in whose name a role grants or revokes privileges. This is the owner, if the role has the owner's
// rights. Otherwise, it is the role itself or a role of which it is a member: the one that may grant most of the privileges.
// options are the privileges that the grantor may grant.
func (rs Rights) Grantor(role ID, h *Header, list []Grant, column AttNum, privileges uint32) (grantor ID, options uint32) {
	owner := h.OwnerID()
	if rs.HasRightsOf(role, owner) {
		return owner, privileges
	}
	grantor = role
	for _, id := range rs.groupsOf(role, inherits) {
		var may uint32
		for _, g := range list {
			if g.Grantee == id && (g.Column == column || g.Column == 0) {
				may |= g.GrantOption & privileges
			}
		}
		if bits.OnesCount32(may) > bits.OnesCount32(options) {
			grantor, options = id, may
		}
	}
	return grantor, options
}

// KindName returns the name of an object's kind for messages, such as "table" or "materialized view".
func KindName(d Descriptor) string {
	if t, ok := d.(*Table); ok && t.Materialized() {
		return "materialized view"
	}
	if v, ok := d.(*Virtual); ok && v.Kind == 'v' {
		return "view"
	}
	if f, ok := d.(*Function); ok && f.Aggregate != nil {
		return f.RoutineKind()
	}
	return d.DescKind().String()
}

// PermissionDenied returns the error for a missing privilege on an object.
func PermissionDenied(d Descriptor) *sqlstate.Error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for %s %s", KindName(d), d.Head().Name)
}

// MustOwn returns the error for a change that requires ownership.
func MustOwn(d Descriptor) *sqlstate.Error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "must be owner of %s %s", KindName(d), d.Head().Name)
}
