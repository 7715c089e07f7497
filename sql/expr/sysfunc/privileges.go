package sysfunc

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements pg_has_role, has_table_privilege and similar functions.

// privilegesOf has the privileges that these functions accept, by the kind of object in the name of the function.
var privilegesOf = map[string]uint32{
	"table": catalog.AllPrivileges(catalog.KindTable), "column": catalog.ColumnRights,
	"sequence": catalog.AllPrivileges(catalog.KindSequence), "function": catalog.PrivExecute,
	"schema": catalog.AllPrivileges(catalog.KindSchema), "database": catalog.AllPrivileges(catalog.KindDatabase),
	"parameter": catalog.AllPrivileges(catalog.KindParameter), "largeobject": catalog.AllPrivileges(catalog.KindLargeObject),
	"type": catalog.PrivUsage, "language": catalog.PrivUsage, "foreign_data_wrapper": catalog.PrivUsage, "server": catalog.PrivUsage,
	"tablespace": catalog.PrivCreate,
}

func errPrivilegeType(word string) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized privilege type: \"%s\"", word)
}

// These are the types of parameters that the functions have in common. The parameter for the user is optional.
var users, objects = []string{"name", "oid", ""}, []string{"oid", "text"}

// privilegeSignature returns the signature of has_table_privilege([user,] object, privileges), or of the function for another kind.
func privilegeSignature(kind string) string {
	return "has_" + kind + "_privilege" + overloads(users, objects) + " returns bool"
}

// overloads returns a list of parameters for each combination of their types. Each list ends with a text for the privileges.
func overloads(choices ...[]string) string {
	lists := []string{"("}
	for _, choice := range choices {
		var longer []string
		for _, list := range lists {
			for _, t := range choice {
				if t != "" {
					t += ", "
				}
				longer = append(longer, list+t)
			}
		}
		lists = longer
	}
	slices.Sort(lists)
	return strings.Join(lists, "text) ") + "text)"
}

// thenAndNow implements a function that tests a privilege. Policies and views use these functions to choose rows. So in a read of
// the past, the privilege must also have existed at that time.
func thenAndNow(holds func(*call, *catalog.Collection) (types.Datum, error)) body {
	return func(c *call) (types.Datum, error) {
		now, err := holds(c, c.coll)
		if err != nil || now.IsNull() || !now.Bool() {
			return now, err
		}
		if past := c.host.PastRights(); past != nil {
			return holds(c, past)
		}
		return now, nil
	}
}

// hasPrivilege implements has_table_privilege, or the function for another kind of objects.
func hasPrivilege(kind string) body {
	return thenAndNow(func(c *call, coll *catalog.Collection) (types.Datum, error) { return c.holds(coll, kind, false) })
}

func (c *call) holdsOnColumn(coll *catalog.Collection) (types.Datum, error) {
	return c.holds(coll, "column", false)
}

func (c *call) holdsOnAnyColumn(coll *catalog.Collection) (types.Datum, error) {
	return c.holds(coll, "column", true)
}

// user returns the role about which a function asks, and the last n arguments. Without a further argument, it is the current role.
// If public is set, the name "public" stands for PUBLIC.
func (c *call) user(coll *catalog.Collection, n int, public bool) (catalog.ID, []types.Datum, error) {
	if len(c.args) == n {
		return c.host.Role(), c.args, nil
	}
	if arg := c.args[0]; public && arg.Family() != types.FamInt && arg.Str() == "public" {
		return 0, c.args[1:], nil
	}
	role, err := roleArgument(c.ec, coll, c.args[0])
	return role, c.args[1:], err
}

// holds tests the privileges for the arguments ([user,] object [, column], privileges). Everybody may use built-in objects without
// a descriptor, such as functions and languages.
func (c *call) holds(coll *catalog.Collection, kind string, anyColumn bool) (types.Datum, error) {
	n := 2
	if kind == "column" && !anyColumn {
		n = 3
	}
	role, args, err := c.user(coll, n, true)
	if err != nil {
		return null, err
	}
	d, builtin, err := c.privilegeObject(coll, kind, args[0])
	if err != nil || d == nil && !builtin {
		return null, err
	}
	var columnHave, columnGrantable uint32
	if rel, ok := d.(catalog.Relation); ok && kind == "column" {
		if anyColumn {
			for _, col := range rel.Cols() {
				h, g := coll.Rights().ColumnPrivileges(role, d, col.Num)
				columnHave, columnGrantable = columnHave|h, columnGrantable|g
			}
		} else {
			num, err := columnArgument(rel, args[1])
			if err != nil || num == 0 {
				return null, err
			}
			columnHave, columnGrantable = coll.Rights().ColumnPrivileges(role, d, num)
		}
	}
	result := false
	for word := range strings.SplitSeq(args[len(args)-1].Str(), ",") {
		word = strings.TrimSpace(word)
		name, grantOption := strings.CutSuffix(strings.ToLower(word), " with grant option")
		bit := catalog.PrivilegeNamed(name) & privilegesOf[kind]
		if bit == 0 {
			return null, errPrivilegeType(word)
		}
		if d == nil {
			result = result || !grantOption && kind != "tablespace" || coll.Rights().IsSuperuser(role)
			continue
		}
		have, grantable := coll.Rights().Privileges(role, d)
		if have |= columnHave; grantOption {
			have = grantable | columnGrantable
		}
		result = result || have&bit != 0 || kind == "largeobject" && c.opensLargeObjects()
	}
	return types.NewBool(result), nil
}

// opensLargeObjects reports whether lo_compat_privileges has turned off the privileges on large objects.
func (c *call) opensLargeObjects() bool {
	value, _ := c.ec.Session.Setting("lo_compat_privileges")
	return value == "on"
}

// privilegeObject returns the object whose name or OID is arg. builtin means that it is a built-in object without a descriptor.
// If there is no such object, d is nil and builtin is false.
func (c *call) privilegeObject(coll *catalog.Collection, kind string, arg types.Datum) (d catalog.Descriptor, builtin bool, err error) {
	var id types.OID
	byName := arg.Family() != types.FamInt
	if !byName {
		id = arg.OID()
	}
	switch kind {
	case "table", "column", "sequence":
		if byName {
			id, err = c.names().LookupReg(types.Regclass, arg.Str())
		}
	case "schema":
		if byName {
			sc, err := coll.Schema(c.ec.Ctx, arg.Str())
			if err != nil {
				return nil, false, err
			}
			return sc, false, nil
		}
	case "database":
		if byName {
			db, err := coll.Database(c.ec.Ctx, arg.Str())
			if err != nil {
				return nil, false, err
			}
			return db, false, nil
		}
	case "type":
		if byName {
			id, err = c.names().LookupReg(types.Regtype, arg.Str())
		}
		if types.ByOID(id) != nil {
			return nil, true, err
		}
	case "function":
		if byName {
			id, err = c.names().LookupReg(types.Regprocedure, arg.Str())
		}
		if id < types.OID(catalog.FirstUserID) {
			if callers := system.BuiltinCallers(id); callers != 0 {
				grants := builtinGrants(catalog.PrivExecute, callers, catalog.PrivExecute)
				return &catalog.Function{ID: catalog.ID(id), Owner: catalog.RoleRoot, Grants: grants}, false, err
			}
			return nil, true, err
		}
	case "parameter":
		return catalog.Parameter(coll, arg.Str()), false, nil
	case "largeobject":
		o, err := coll.LargeObjects().Lookup(c.ec.Ctx, catalog.ID(id), kv.LockNone)
		if o == nil {
			return nil, false, err
		}
		return o, false, nil
	case "language":
		name := catalog.LanguageName(catalog.ID(id))
		if byName {
			name = arg.Str()
		} else if name == "" {
			return nil, false, nil
		}
		l, _, err := coll.Language(name)
		if err != nil {
			return nil, false, err
		}
		return l, false, nil
	case "server", "foreign_data_wrapper":
		if byName {
			return nil, false, sqlstate.New(sqlstate.UndefinedObject, "%s \"%s\" does not exist", strings.ReplaceAll(strings.Replace(kind, "_", "-", 1), "_", " "), arg.Str())
		}
		return nil, false, nil
	default:
		return nil, true, nil
	}
	if err != nil {
		return nil, false, err
	}
	if d = coll.Object(c.ec.Ctx, catalog.ID(id)); d == nil || !privilegeKind(kind, d) {
		return nil, kind == "type" && coll.TypeByOID(id) != nil, nil // everybody may use row types
	}
	if _, isSequence := d.(*catalog.Sequence); kind == "sequence" && d != nil && !isSequence {
		return nil, false, sqlstate.New(sqlstate.WrongObjectType, "\"%s\" is not a sequence", d.Head().Name)
	}
	return d, false, nil
}

// privilegeKind reports whether an object has the kind that a function supports. kind comes from the function's name: it is
// "table" for has_table_privilege.
func privilegeKind(kind string, d catalog.Descriptor) bool {
	switch d.DescKind() {
	case catalog.KindSchema:
		return kind == "schema"
	case catalog.KindDatabase:
		return kind == "database"
	case catalog.KindType:
		return kind == "type"
	case catalog.KindFunction:
		return kind == "function"
	case catalog.KindRole, catalog.KindParameter, catalog.KindLanguage, catalog.KindOperator, catalog.KindCast, catalog.KindOperatorClass, catalog.KindOperatorFamily:
		return false
	}
	return kind == "table" || kind == "column" || kind == "sequence" // d is a relation
}

// columnArgument returns the number of the column with a name or number. It returns 0 for dropped columns, and if there is no column
// with the number.
func columnArgument(rel catalog.Relation, arg types.Datum) (catalog.AttNum, error) {
	cols := rel.Cols()
	if _, ok := rel.(*catalog.Table); ok {
		cols = slices.Concat(catalog.SystemColumns[:], cols)
	}
	for _, c := range cols {
		if arg.Family() == types.FamInt && int64(c.Num) == arg.Int() || arg.Family() != types.FamInt && c.Name == arg.Str() {
			if c.Dropped {
				return 0, nil
			}
			return c.Num, nil
		}
	}
	if arg.Family() == types.FamInt {
		return 0, nil
	}
	return 0, sqlstate.New(sqlstate.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", arg.Str(), rel.Head().Name)
}

// hasRole implements pg_has_role([user,] role, privilege).
func (c *call) hasRole(coll *catalog.Collection) (types.Datum, error) {
	role, args, err := c.user(coll, 2, false)
	if err != nil {
		return null, err
	}
	group, err := roleArgument(c.ec, coll, args[0])
	if err != nil {
		return null, err
	}
	result := false
	for word := range strings.SplitSeq(args[1].Str(), ",") {
		word = strings.TrimSpace(word)
		switch strings.ToLower(word) {
		case "usage":
			result = result || coll.Rights().HasRightsOf(role, group)
		case "member":
			result = result || coll.Rights().IsSuperuser(role) || coll.Rights().IsMember(role, group)
		case "set":
			result = result || coll.Rights().MaySet(role, group)
		case "usage with grant option", "usage with admin option", "member with grant option", "member with admin option",
			"set with grant option", "set with admin option":
			result = result || coll.Rights().IsAdminOf(role, group)
		default:
			return null, errPrivilegeType(word)
		}
	}
	return types.NewBool(result), nil
}

// roleArgument returns the role with a name or OID.
func roleArgument(ec *expr.EvalContext, coll *catalog.Collection, arg types.Datum) (catalog.ID, error) {
	if arg.Family() == types.FamInt {
		return catalog.ID(arg.OID()), nil
	}
	r, err := coll.Role(ec.Ctx, arg.Str())
	if err != nil {
		return 0, err
	}
	return r.ID, nil
}
