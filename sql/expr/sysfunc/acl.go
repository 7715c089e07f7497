package sysfunc

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements functions for access control lists in the form of aclitem arrays. An element is
// grantee=privileges/grantor, with one letter for each privilege.

// privilegesOfLetters returns the bits of privileges for ACLItem.
func privilegesOfLetters(letters string) (bits uint32) {
	for i := range len(letters) {
		bits |= 1 << strings.IndexByte(types.ACLLetters, letters[i])
	}
	return bits
}

// defaultACLs are the default privileges of PUBLIC and of the owner, by kind of object. The kinds are the letters of
// pg_default_acl.
var defaultACLs = map[byte][2]string{
	'c': {"", ""}, 'r': {"", "arwdDxtm"}, 's': {"", "rwU"}, 'd': {"Tc", "CTc"}, 'f': {"X", "X"}, 'l': {"U", "U"},
	'L': {"", "rw"}, 'n': {"", "UC"}, 't': {"", "C"}, 'F': {"", "U"}, 'S': {"", "U"}, 'T': {"U", "U"}, 'p': {"", "sA"},
}

// aclDefault implements acldefault(kind, owner).
func aclDefault(coll *catalog.Collection, kind byte, owner catalog.ID) (types.Datum, error) {
	acl, ok := defaultACLs[kind]
	if !ok {
		return null, sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized object type abbreviation: %c", kind)
	}
	name := roleNameOf(coll, owner)
	var items []types.Datum
	for i, grantee := range []string{"", name} {
		if acl[i] != "" {
			items = append(items, textDatum(types.ACLItem{Grantee: grantee, Grantor: name, Privileges: privilegesOfLetters(acl[i])}.String()))
		}
	}
	return types.NewArrayDatum(types.NewArray(types.Aclitem, items)), nil
}

// roleNameOf returns the name of a role, or its OID if there is no such role.
func roleNameOf(coll *catalog.Collection, id catalog.ID) string {
	if r, ok := coll.ByID(id).(*catalog.Role); ok {
		return r.Name
	}
	return strconv.FormatUint(uint64(id), 10)
}

// makeACLItem implements makeaclitem(grantee, grantor, privileges, grantable).
func (c *call) makeACLItem() (types.Datum, error) {
	a := types.ACLItem{Grantor: roleNameOf(c.coll, c.id(1))}
	for word := range strings.SplitSeq(c.args[2].Str(), ",") {
		word = strings.TrimSpace(word)
		bit := catalog.PrivilegeNamed(strings.ToLower(word))
		if bit == 0 {
			return null, errPrivilegeType(word)
		}
		a.Privileges |= bit
	}
	if c.id(0) != 0 {
		a.Grantee = roleNameOf(c.coll, c.id(0))
	}
	if c.flag(3) {
		a.GrantOption = a.Privileges
	}
	return textDatum(a.String()), nil
}

// builtinGrants returns the grants of a built-in object. Its owner has all privileges, and the role users has some. 0 is PUBLIC.
func builtinGrants(all uint32, users catalog.ID, some uint32) []catalog.Grant {
	grants := []catalog.Grant{{Grantee: catalog.RoleRoot, Grantor: catalog.RoleRoot, Privileges: all}}
	if users != catalog.RoleRoot {
		grants = append(grants, catalog.Grant{Grantee: users, Grantor: catalog.RoleRoot, Privileges: some})
	}
	return grants
}

// objectCatalogs are the classes of objects that pg_get_acl accepts.
var objectCatalogs = strings.Fields(`pg_am pg_amop pg_amproc pg_auth_members pg_authid pg_cast pg_class pg_collation pg_constraint
	pg_conversion pg_database pg_default_acl pg_event_trigger pg_extension pg_foreign_data_wrapper pg_foreign_server pg_language
	pg_largeobject pg_largeobject_metadata pg_namespace pg_opclass pg_operator pg_opfamily pg_policy pg_proc pg_publication pg_rewrite
	pg_statistic_ext pg_subscription pg_tablespace pg_transform pg_trigger pg_ts_config pg_ts_dict pg_ts_parser pg_ts_template pg_type
	pg_user_mapping`)

// getACL implements pg_get_acl(classid, objid, objsubid).
func (c *call) getACL() (types.Datum, error) {
	class, ok := c.coll.ByID(c.id(0)).(*catalog.Virtual)
	switch {
	case c.id(0) == 0 && c.id(1) == 0:
		return null, nil
	case !ok || !slices.Contains(objectCatalogs, class.Name):
		return null, sqlstate.New(sqlstate.InternalError, "unrecognized class ID: %d", c.id(0))
	}
	roleName := func(id catalog.ID) string { return roleNameOf(c.coll, id) }
	if callers := system.BuiltinCallers(c.args[1].OID()); callers != 0 && class.Name == "pg_proc" {
		return catalog.ACLArray(builtinGrants(catalog.PrivExecute, callers, catalog.PrivExecute), 0, roleName), nil
	}
	if v, ok := c.coll.ByID(c.id(1)).(*catalog.Virtual); ok && class.Name == "pg_class" {
		public := uint32(catalog.PrivSelect)
		if v.Name == "pg_settings" {
			public |= catalog.PrivUpdate
		}
		grants := builtinGrants(catalog.AllPrivileges(catalog.KindTable), v.Readers, public)
		return catalog.ACLArray(grants, catalog.AttNum(c.args[2].Int()), roleName), nil
	}
	var d catalog.Descriptor
	switch id := c.id(1); class.Name {
	case "pg_largeobject":
		o, err := c.coll.LargeObjects().Lookup(c.ec.Ctx, id, kv.LockNone)
		if o == nil {
			return null, err
		}
		d = o
	case "pg_language":
		if l, _, err := c.coll.Language(catalog.LanguageName(id)); err == nil {
			d = l
		}
	case "pg_extension": // its grants are those of its functions
	default:
		d = c.coll.Object(c.ec.Ctx, id)
	}
	if d == nil || catalog.CatalogOf(d) != class.Name {
		return null, nil
	}
	var column catalog.AttNum
	if class.Name == "pg_class" {
		column = catalog.AttNum(c.args[2].Int())
	}
	return catalog.ACLArray(d.Head().Grants, column, roleName), nil
}

// aclExplode implements aclexplode(acl). It returns a row (grantor, grantee, privilege_type, is_grantable) for every privilege.
func aclExplode(ctx context.Context, coll *catalog.Collection, acl types.Datum) (rows []types.Row) {
	if acl.IsNull() {
		return rows
	}
	byName := func(name string) types.Datum {
		r, err := coll.Role(ctx, name)
		if name == "" || err != nil {
			return types.NewOID(0) // PUBLIC
		}
		return types.NewOID(types.OID(r.ID))
	}
	for _, e := range acl.Array().Elems {
		a, err := types.ParseACLItem(e.Str())
		if err != nil {
			continue // the input function has accepted the value
		}
		for i, privilege := range types.ACLPrivileges {
			if a.Privileges&(1<<i) != 0 {
				rows = append(rows, types.Row{byName(a.Grantor), byName(a.Grantee), textDatum(privilege), types.NewBool(a.GrantOption&(1<<i) != 0)})
			}
		}
	}
	return rows
}
