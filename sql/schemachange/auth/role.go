package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/xdg-go/stringprep"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// hasOption reports whether a flag is among the options. If on is set, the flag must also be true.
func hasOption(opts []ast.Option, name string, on bool) bool {
	return slices.ContainsFunc(opts, func(o ast.Option) bool {
		b, _ := o.Value.(*ast.Bool)
		return o.Name == name && (!on || b != nil && b.Value)
	})
}

// checkRoleOptions returns an error if an option appears twice.
func checkRoleOptions(opts []ast.Option) error {
	for i, o := range opts {
		if slices.ContainsFunc(opts[:i], func(e ast.Option) bool { return e.Name == o.Name }) {
			return change.ErrRedundantOptions().At(int(o.Pos))
		}
	}
	return nil
}

// CreateRole runs CREATE ROLE.
func CreateRole(x *change.Txn, stmt *ast.CreateRole) error {
	if err := checkRoleOptions(stmt.Options); err != nil {
		return err
	}
	switch {
	case x.Superuser():
	case hasOption(stmt.Options, "superuser", true):
		return change.Denied("must be superuser to create superusers")
	case hasOption(stmt.Options, "replication", true):
		return change.Denied("must be superuser to create replication users")
	case hasOption(stmt.Options, "bypassrls", true):
		return change.Denied("must be superuser to create bypassrls users")
	case !x.MayCreateRoles():
		return change.Denied("permission denied to create role")
	}
	name := stmt.Name.Name
	if err := reservedRole(name); err != nil {
		return err
	}
	id, err := x.Catalog.RoleTaken(x.Ctx, name)
	if err != nil {
		return err
	}
	if id != 0 {
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateObject, "role %q already exists", name))
	}
	r := &catalog.Role{Header: catalog.Header{Name: name}, Inherit: true, ConnLimit: -1, Login: strings.EqualFold(stmt.Keyword, "user")}
	if r.ID, err = x.NewID(); err != nil {
		return err
	}
	return roleOptions(x, r, stmt.Options)
}

func reservedRole(name string) error {
	if !strings.HasPrefix(name, "pg_") {
		return nil
	}
	return sqlstate.New(sqlstate.ReservedName, "role name %q is reserved", name).
		WithDetail("Role names starting with \"pg_\" are reserved.")
}

// roleOptions applies the options to a role. It writes the role and the roles whose membership changes.
func roleOptions(x *change.Txn, r *catalog.Role, opts []ast.Option) error {
	x.MarkAuthorized()
	var groups, members, admins []catalog.ID
	for _, o := range opts {
		b, _ := o.Value.(*ast.Bool)
		on := b != nil && b.Value
		switch o.Name {
		case "superuser":
			r.Superuser = on
		case "createdb":
			r.CreateDB = on
		case "createrole":
			r.CreateRole = on
		case "inherit":
			r.Inherit = on
		case "login":
			r.Login = on
		case "replication":
			r.Replication = on
		case "bypassrls":
			r.BypassRLS = on
		case "password":
			s, ok := o.Value.(*ast.String)
			r.Password = ""
			if !ok {
				continue
			}
			var err error
			if r.Password, err = setPassword(x, s.Value); err != nil {
				return err
			}
		case "connection_limit":
			n, err := connectionLimit(o)
			if err != nil {
				return err
			}
			r.ConnLimit = n
		case "valid_until":
			d, err := types.ParseText(types.TimestampTZ, change.OptionText(o.Value), x.Session.EvalContext().Settings)
			if err != nil {
				return err
			}
			r.ValidUntil = d.Int()
			if r.ValidUntil == math.MaxInt64 {
				r.ValidUntil = 0
			}
		case "in_role", "role", "admin":
			row, _ := o.Value.(*ast.Row)
			for _, e := range row.Elems {
				role, err := x.Role(ast.RoleOf(e))
				if err != nil {
					return err
				}
				switch o.Name {
				case "in_role":
					groups = append(groups, role.ID)
				case "role":
					members = append(members, role.ID)
				default:
					admins = append(admins, role.ID)
				}
			}
		case "sysid":
			x.Notice(sqlstate.SuccessfulCompletion, "SYSID can no longer be specified")
		default:
			return change.UnsupportedAt(o.Pos, "role option %q", o.Name)
		}
	}
	if err := x.Catalog.Put(x.Ctx, r); err != nil {
		return err
	}
	for _, group := range groups {
		if err := requireRoleAdmin(x, group); err != nil {
			return err
		}
		if err := addMember(x, group, r.ID, false); err != nil {
			return err
		}
	}
	if err := changeMembers(x, addMember, r.ID, members, false); err != nil {
		return err
	}
	return changeMembers(x, addMember, r.ID, admins, true)
}

// connectionLimit returns the value of CONNECTION LIMIT. -1 means no limit.
func connectionLimit(o ast.Option) (int32, error) {
	n, err := strconv.ParseInt(change.OptionText(o.Value), 10, 32)
	if err != nil || n < -1 {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "invalid connection limit: %s", change.OptionText(o.Value))
	}
	return int32(n), nil
}

// AlterRole runs ALTER ROLE.
func AlterRole(x *change.Txn, stmt *ast.AlterRole) error {
	if err := checkRoleOptions(stmt.Options); err != nil {
		return err
	}
	id, err := x.RoleSpec(stmt.Name)
	if err != nil {
		return err
	}
	old, ok := x.Catalog.ByID(id).(*catalog.Role)
	if !ok {
		return sqlstate.New(sqlstate.UndefinedObject, "role \"public\" does not exist")
	}
	if len(stmt.Add)+len(stmt.Drop) > 0 {
		return alterGroup(x, id, stmt)
	}
	ownPassword := id == x.Session.UserID() && !slices.ContainsFunc(stmt.Options, func(o ast.Option) bool { return o.Name != "password" })
	switch {
	case strings.HasPrefix(old.Name, "pg_"):
		return sqlstate.New(sqlstate.ReservedName, "role name %q is reserved", old.Name).WithDetail("Cannot alter reserved roles.")
	case x.Superuser():
	case old.Superuser || hasOption(stmt.Options, "superuser", false):
		return change.Denied("must be superuser to alter superuser roles or change superuser attribute")
	case old.Replication || hasOption(stmt.Options, "replication", false):
		return change.Denied("must be superuser to alter replication roles or change replication attribute")
	case hasOption(stmt.Options, "bypassrls", false):
		return change.Denied("must be superuser to change bypassrls attribute")
	case !x.MayCreateRoles() && !ownPassword:
		return change.Denied("permission denied")
	}
	if len(stmt.Options) == 0 {
		return nil
	}
	d, err := x.Mutable(id)
	if err != nil {
		return err
	}
	return roleOptions(x, d.(*catalog.Role), stmt.Options)
}

// RenameRole runs ALTER ROLE ... RENAME.
func RenameRole(x *change.Txn, stmt *ast.Rename) error {
	role, err := x.Catalog.Role(x.Ctx, stmt.Object.Name)
	if err != nil {
		return err
	}
	switch role.ID {
	case x.Session.SessionUserID():
		return sqlstate.New(sqlstate.FeatureNotSupported, "session user cannot be renamed")
	case x.Session.UserID():
		return sqlstate.New(sqlstate.FeatureNotSupported, "current user cannot be renamed")
	}
	for _, name := range []string{role.Name, stmt.New} {
		if err := reservedRole(name); err != nil {
			return err
		}
	}
	id, err := x.Catalog.RoleTaken(x.Ctx, stmt.New)
	switch {
	case err != nil:
		return err
	case id != 0:
		return sqlstate.New(sqlstate.DuplicateObject, "role %q already exists", stmt.New)
	case role.Superuser && !x.Superuser():
		return change.Denied("must be superuser to rename superusers")
	case !x.MayCreateRoles():
		return change.Denied("permission denied to rename role")
	}
	x.MarkAuthorized()
	return x.SetName(role.ID, stmt.New)
}

// DropRole runs DROP ROLE.
func DropRole(x *change.Txn, stmt *ast.DropRole) error {
	if !x.MayCreateRoles() {
		return change.Denied("permission denied to drop role")
	}
	x.MarkAuthorized()
	for _, spec := range stmt.Roles {
		if spec.Keyword != "" {
			return sqlstate.New(sqlstate.InvalidParameterValue, "cannot use special role specifier in DROP ROLE")
		}
		id, err := x.Catalog.RoleTaken(x.Ctx, spec.Name)
		if err != nil {
			return err
		}
		if id == 0 {
			if stmt.IfExists {
				x.Notice(sqlstate.SuccessfulCompletion, "role %q does not exist, skipping", spec.Name)
				continue
			}
			return sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", spec.Name)
		}
		switch {
		case id == x.Session.UserID():
			return sqlstate.New(sqlstate.ObjectInUse, "current user cannot be dropped")
		case x.Catalog.Rights().IsSuperuser(id) && !x.Superuser():
			return change.Denied("must be superuser to drop superusers")
		case id < catalog.FirstUserID:
			return change.ErrBuiltin("role %s", spec.Name)
		}
		details, err := dependentOnRole(x, id)
		if err != nil {
			return err
		}
		if len(details) > 0 {
			return sqlstate.New(sqlstate.DependentObjectsStillExist, "role %q cannot be dropped because some objects depend on it", spec.Name).
				WithDetail("%s", strings.Join(details, "\n"))
		}
		if err := changeMembers(x, removeMember, id, membersOf(x, id), false); err != nil {
			return err
		}
		d, err := x.Mutable(id)
		if err != nil {
			return err
		}
		if err := x.Catalog.Remove(x.Ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// dependentOnRole returns descriptions, in PostgreSQL's words, of the objects that prevent a role from being dropped. Objects in
// other databases are only counted.
func dependentOnRole(x *change.Txn, role catalog.ID) (details []string, err error) {
	elsewhere := map[catalog.ID]int{}
	note := func(d catalog.Descriptor, text string) {
		db, _ := x.Catalog.ByID(d.Head().Database).(*catalog.Database)
		if db == nil || db.ID == x.Catalog.Path.Database {
			details = append(details, text)
		} else {
			elsewhere[db.ID]++
		}
	}
	visit := func(d catalog.Descriptor) {
		h := d.Head()
		if h.Owner == role {
			note(d, "owner of "+x.Describe(d))
		}
		var of []catalog.AttNum
		for _, g := range h.Grants {
			if h.Owner == role || g.Grantee != role && g.Grantor != role || slices.Contains(of, g.Column) {
				continue
			}
			of = append(of, g.Column)
			if e, ok := d.(*catalog.Extension); ok && g.Column > 0 {
				note(d, "privileges for "+x.Describe(e.Object(e.Altered[g.Column-1].Function)))
				continue
			}
			column := ""
			if rel, ok := d.(catalog.Relation); ok && g.Column < 0 {
				column = "column " + catalog.SystemColumns[-g.Column-1].Name + " of "
			} else if ok && g.Column > 0 {
				column = "column " + rel.Cols()[g.Column-1].Name + " of "
			}
			note(d, "privileges for "+column+x.Describe(d))
		}
		if t, ok := d.(*catalog.Table); ok {
			for _, p := range t.Policies {
				if slices.Contains(p.Roles, role) {
					note(d, "target of policy "+p.Name+" on "+x.Describe(d))
				}
			}
		}
		for _, def := range catalog.DefaultsOf(d) {
			if def.Role == role || slices.ContainsFunc(def.Grants, func(g catalog.Grant) bool { return g.Grantee == role }) {
				what := "owner of"
				if def.Role != role {
					what = "privileges for"
				}
				text := what + " default privileges on new " + defaultKindNames[def.Kind] + " belonging to role " + x.RoleName(def.Role)
				if _, ok := d.(*catalog.Schema); ok {
					text += " in schema " + h.Name
				}
				note(d, text)
			}
		}
	}
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, role) {
		visit(d)
	}
	if err := x.Catalog.LargeObjects().All(x.Ctx, 0, func(o *catalog.LargeObject) error {
		visit(o)
		return nil
	}); err != nil {
		return nil, err
	}
	for _, db := range slices.Sorted(maps.Keys(elsewhere)) {
		what := "objects"
		if elsewhere[db] == 1 {
			what = "object"
		}
		details = append(details, strconv.Itoa(elsewhere[db])+" "+what+" in database "+x.Catalog.ByID(db).Head().Name)
	}
	return details, nil
}

// setPassword returns the stored form of the password in a statement, or "" for no password.
func setPassword(x *change.Txn, password string) (string, error) {
	switch {
	case password == "":
		x.Notice(sqlstate.SuccessfulCompletion, "empty string is not a valid password, clearing password")
		return "", nil
	case isMD5(password):
		return "", sqlstate.Unsupported("a password stored as an MD5 hash").
			WithHint("Give the role its password again, or its SCRAM-SHA-256 verifier.")
	}
	return scramVerifier(password)
}

// isMD5 reports whether PostgreSQL would treat a password as an MD5 hash.
func isMD5(s string) bool {
	return len(s) == 35 && strings.HasPrefix(s, "md5") && strings.Trim(s[3:], "0123456789abcdef") == ""
}

// scramIterations is PostgreSQL's default of scram_iterations.
const scramIterations = 4096

// scramVerifier returns a SCRAM-SHA-256 verifier for a password, in PostgreSQL's format (RFC 5803, RFC 7677). If the password is
// already a verifier, it is returned unchanged.
func scramVerifier(password string) (string, error) {
	if isVerifier(password) {
		return password, nil
	}
	// Clients normalize passwords in the same way. A password that cannot be normalized is used unchanged.
	if prepared, err := stringprep.SASLprep.Prepare(password); err == nil {
		password = prepared
	}
	var salt [16]byte
	rand.Read(salt[:]) // never fails
	salted, err := pbkdf2.Key(sha256.New, password, salt[:], scramIterations, sha256.Size)
	if err != nil {
		return "", err
	}
	mac := func(text string) []byte {
		h := hmac.New(sha256.New, salted)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	stored := sha256.Sum256(mac("Client Key"))
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", scramIterations, b64(salt[:]), b64(stored[:]), b64(mac("Server Key"))), nil
}

func isVerifier(s string) bool {
	rest, ok := strings.CutPrefix(s, "SCRAM-SHA-256$")
	if !ok {
		return false
	}
	params, keys, ok := strings.Cut(rest, "$")
	if !ok || !strings.Contains(params, ":") {
		return false
	}
	for k := range strings.SplitSeq(keys, ":") {
		if b, err := base64.StdEncoding.DecodeString(k); err != nil || len(b) != sha256.Size {
			return false
		}
	}
	return strings.Count(keys, ":") == 1
}

// Memberships are stored in the descriptor of the member (Role.MemberOf).

// requireRoleAdmin returns an error if the user may not grant or revoke membership in a role.
func requireRoleAdmin(x *change.Txn, group catalog.ID) error {
	switch {
	case x.Catalog.Rights().IsSuperuser(group) && !x.Superuser():
		return change.Denied("must be superuser to alter superusers")
	case !x.MayCreateRoles() && !x.Catalog.Rights().IsAdminOf(x.Session.UserID(), group):
		return change.Denied("must have admin option on role %q", x.RoleName(group))
	}
	x.MarkAuthorized()
	return nil
}

// GrantRole executes GRANT and REVOKE of role memberships.
func GrantRole(x *change.Txn, stmt *ast.GrantRole) error {
	if stmt.GrantedBy != nil && !x.Superuser() {
		if err := checkGrantor(x, stmt.GrantedBy); err != nil {
			return err
		}
	}
	members, err := x.RoleIDs(stmt.Roles)
	if err != nil {
		return err
	}
	apply := addMember
	if stmt.Revoke {
		apply = removeMember
	}
	for _, g := range stmt.Granted {
		group, err := x.Catalog.Role(x.Ctx, g.Text)
		if err != nil {
			return err
		}
		if err := requireRoleAdmin(x, group.ID); err != nil {
			return err
		}
		if err := changeMembers(x, apply, group.ID, members, stmt.AdminOption); err != nil {
			return err
		}
	}
	return nil
}

// alterGroup executes ALTER GROUP ... ADD USER and DROP USER.
func alterGroup(x *change.Txn, group catalog.ID, stmt *ast.AlterRole) error {
	if err := requireRoleAdmin(x, group); err != nil {
		return err
	}
	add, err := x.RoleIDs(stmt.Add)
	if err != nil {
		return err
	}
	drop, err := x.RoleIDs(stmt.Drop)
	if err != nil {
		return err
	}
	if err := changeMembers(x, addMember, group, add, false); err != nil {
		return err
	}
	return changeMembers(x, removeMember, group, drop, false)
}

// changeMembers calls apply, which is addMember or removeMember, for each member.
func changeMembers(x *change.Txn, apply func(*change.Txn, catalog.ID, catalog.ID, bool) error, group catalog.ID, members []catalog.ID, admin bool) error {
	for _, m := range members {
		if err := apply(x, group, m, admin); err != nil {
			return err
		}
	}
	return nil
}

// addMember makes member a member of group.
func addMember(x *change.Txn, group, member catalog.ID, admin bool) error {
	switch {
	case group == catalog.RoleDatabaseOwner:
		return sqlstate.New(sqlstate.InternalError, "role %q cannot have explicit members", x.RoleName(group))
	case member == catalog.RoleDatabaseOwner:
		return sqlstate.New(sqlstate.InternalError, "role %q cannot be a member of any role", x.RoleName(member))
	case x.Catalog.Rights().IsMember(group, member):
		return catalog.CircularMembership(&catalog.Header{Name: x.RoleName(member)}, &catalog.Header{Name: x.RoleName(group)})
	case member < catalog.FirstUserID && x.Catalog.Original(member) == nil:
		return sqlstate.Unsupported("membership of the predefined role %q in another role", x.RoleName(member))
	}
	d, err := x.Mutable(member)
	if err != nil {
		return err
	}
	r := d.(*catalog.Role)
	i := slices.IndexFunc(r.MemberOf, func(m catalog.Membership) bool { return m.Role == group })
	switch {
	case i < 0:
		r.MemberOf = append(r.MemberOf, catalog.Membership{Role: group, Admin: admin, Grantor: x.Session.UserID()})
	case admin && !r.MemberOf[i].Admin:
		r.MemberOf[i].Admin, r.MemberOf[i].Grantor = true, x.Session.UserID()
	default:
		x.Notice(sqlstate.SuccessfulCompletion, "role %q is already a member of role %q", r.Name, x.RoleName(group))
		return nil
	}
	return x.Catalog.Put(x.Ctx, r)
}

// removeMember revokes a membership or, with adminOnly, only its admin option.
func removeMember(x *change.Txn, group, member catalog.ID, adminOnly bool) error {
	inGroup := func(m catalog.Membership) bool { return m.Role == group }
	if r, ok := x.Catalog.ByID(member).(*catalog.Role); !ok || !slices.ContainsFunc(r.MemberOf, inGroup) {
		x.Warning(sqlstate.Warning, "role %q is not a member of role %q", x.RoleName(member), x.RoleName(group))
		return nil
	}
	return change.Update(x, member, func(r *catalog.Role) {
		if !adminOnly {
			r.MemberOf = slices.DeleteFunc(r.MemberOf, inGroup)
		} else if i := slices.IndexFunc(r.MemberOf, inGroup); i >= 0 {
			r.MemberOf[i].Admin = false
		}
	})
}

// membersOf returns the direct members of a role.
func membersOf(x *change.Txn, group catalog.ID) (members []catalog.ID) {
	for r := range catalog.Referring[*catalog.Role](x.Catalog, group) {
		if slices.ContainsFunc(r.MemberOf, func(m catalog.Membership) bool { return m.Role == group }) {
			members = append(members, r.ID)
		}
	}
	return members
}
