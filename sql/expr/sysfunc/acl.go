package sysfunc

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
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
	'c': {"", ""}, 'r': {"", "arwdDxt"}, 's': {"", "rwU"}, 'd': {"Tc", "CTc"}, 'f': {"X", "X"}, 'l': {"U", "U"},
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

// makeACLItem implements makeaclitem(grantee, grantor, privilege, grantable).
func (c *call) makeACLItem() (types.Datum, error) {
	name := strings.ToUpper(strings.TrimSpace(c.args[2].Str()))
	if name == "TEMP" {
		name = "TEMPORARY"
	}
	i := slices.Index(types.ACLPrivileges[:], name)
	if i < 0 {
		return null, sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized privilege type: \"%s\"", c.args[2].Str())
	}
	a := types.ACLItem{Grantor: roleNameOf(c.coll, c.id(1)), Privileges: 1 << i}
	if c.id(0) != 0 {
		a.Grantee = roleNameOf(c.coll, c.id(0))
	}
	if c.flag(3) {
		a.GrantOption = a.Privileges
	}
	return textDatum(a.String()), nil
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
