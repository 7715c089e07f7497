package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/xdg-go/stringprep"
	"golang.org/x/text/unicode/norm"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/normalform"
)

// turnsOff reports whether the options set a flag to false.
func turnsOff(opts []ast.Option, name string) bool {
	return hasOption(opts, name, false) && !hasOption(opts, name, true)
}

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
	if !mayCreateRoles(x) {
		return deniedRole("create").WithDetail("Only roles with the CREATEROLE attribute may create roles.")
	}
	if a := lackedAttribute(x, stmt.Options, true); a != "" {
		return deniedRole("create").WithDetail("Only roles with the %s attribute may create roles with the %[1]s attribute.", a)
	}
	name := stmt.Name.Name
	if err := reservedRole(name); err != nil {
		return err
	}
	// Other transactions lock the name of an existing role (LockReferencedRoles), so do not wait for it.
	var id catalog.ID
	var err error
	if r, _ := x.Catalog.Role(x.Ctx, name); r != nil {
		id = r.ID
	} else if id, err = x.Catalog.RoleTaken(x.Ctx, name); err != nil {
		return err
	}
	if id != 0 {
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateObject, "role %q already exists", name))
	}
	r := &catalog.Role{Name: name, Inherit: true, ConnLimit: -1, Login: strings.EqualFold(stmt.Keyword, "user")}
	r.Creators = x.Catalog.ByID(x.Session.UserID()).(*catalog.Role).Descent()
	if r.ID, err = x.NewID(); err != nil {
		return err
	}
	if err := roleOptions(x, r, stmt.Options); err != nil {
		return err
	}
	return initialMemberships(x, r.ID, stmt.Options)
}

// mayCreateRoles reports whether the user has CREATEROLE.
func mayCreateRoles(x *change.Txn) bool {
	me, ok := x.Catalog.ByID(x.Session.UserID()).(*catalog.Role)
	return ok && (me.Superuser || me.CreateRole)
}

// manages reports whether the user may change and drop a role. It needs CREATEROLE and the option ADMIN. Only superusers manage
// superusers.
func manages(x *change.Txn, role catalog.ID) bool {
	rs := x.Catalog.Rights()
	return x.Superuser() || mayCreateRoles(x) && !rs.IsSuperuser(role) && rs.IsAdminOf(x.Session.UserID(), role)
}

// requireManager returns an error unless the user manages a role. verb is "alter", "rename" or "drop".
func requireManager(x *change.Txn, role catalog.ID, verb string) error {
	switch {
	case manages(x, role):
		x.MarkAuthorized()
		return nil
	case x.Catalog.Rights().IsSuperuser(role):
		return deniedRole(verb).WithDetail("Only roles with the SUPERUSER attribute may %s roles with the SUPERUSER attribute.", verb)
	}
	return deniedRole(verb).
		WithDetail("Only roles with the CREATEROLE attribute and the ADMIN option on role \"%s\" may %s this role.", x.RoleName(role), verb)
}

// RequireRoleComment returns an error if the user may not comment on a role.
func RequireRoleComment(x *change.Txn, role catalog.ID) error {
	need := fmt.Sprintf("ADMIN option on role \"%s\"", x.RoleName(role))
	switch {
	case manages(x, role):
		x.MarkAuthorized()
		return nil
	case x.Catalog.Rights().IsSuperuser(role):
		need = "SUPERUSER attribute"
	case !mayCreateRoles(x):
		need = "CREATEROLE attribute"
	}
	return change.Denied("permission denied").WithDetail("The current user must have the %s.", need)
}

func deniedRole(verb string) *sqlstate.Error {
	return change.Denied("permission denied to %s role", verb)
}

// lackedAttribute returns an attribute among the options that the user may not give or take, because it lacks the attribute itself.
// It returns "" if there is none. If on is set, only the options that give an attribute count.
func lackedAttribute(x *change.Txn, opts []ast.Option, on bool) string {
	me, ok := x.Catalog.ByID(x.Session.UserID()).(*catalog.Role)
	if !ok {
		me = new(catalog.Role)
	}
	for _, a := range []struct {
		name string
		has  bool
	}{{"superuser", me.Superuser}, {"createdb", me.CreateDB}, {"replication", me.Replication}, {"bypassrls", me.BypassRLS}} {
		if !a.has && !me.Superuser && hasOption(opts, a.name, on) {
			return strings.ToUpper(a.name)
		}
	}
	return ""
}

func reservedRole(name string) error {
	if !strings.HasPrefix(name, "pg_") {
		return nil
	}
	return sqlstate.New(sqlstate.ReservedName, "role name %q is reserved", name).
		WithDetail("Role names starting with \"pg_\" are reserved.")
}

// roleOptions applies the options to a role, except those for memberships, and writes the role.
func roleOptions(x *change.Txn, r *catalog.Role, opts []ast.Option) error {
	x.MarkAuthorized()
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
			if r.Login && !on {
				r.Lockouts++
			}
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
			if r.ValidUntil != d.Int() || d.Int() == 0 {
				r.Lockouts++
			}
			r.ValidUntil, r.ValidUntilZero = d.Int(), d.Int() == 0
		case "in_role", "role", "admin":
		case "sysid":
			x.Notice(sqlstate.SuccessfulCompletion, "SYSID can no longer be specified")
		default:
			return change.UnsupportedAt(o.Pos, "role option %q", o.Name)
		}
	}
	return x.Catalog.Put(x.Ctx, r)
}

// connectionLimit returns the value of CONNECTION LIMIT. -1 means no limit.
func connectionLimit(o ast.Option) (int32, error) {
	n, err := strconv.ParseInt(change.OptionText(o.Value), 10, 32)
	if err != nil || n < -1 {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "invalid connection limit: %s", change.OptionText(o.Value))
	}
	return int32(n), nil
}

// alterableRole returns the role of an ALTER ROLE. It returns an error for predefined roles, and for a superuser unless the user is one.
func alterableRole(x *change.Txn, spec ast.RoleSpec) (*catalog.Role, error) {
	errReserved := func(name string) error {
		return sqlstate.New(sqlstate.ReservedName, "role name %q is reserved", name).WithDetail("Cannot alter reserved roles.")
	}
	if reservedRole(spec.Name) != nil {
		return nil, errReserved(spec.Name)
	}
	r, err := x.Role(spec)
	switch {
	case err != nil:
		return nil, err
	case reservedRole(r.Name) != nil: // CURRENT_USER after SET ROLE
		return nil, errReserved(r.Name)
	case r.Superuser:
		return r, requireManager(x, r.ID, "alter")
	}
	return r, nil
}

// AlterRole runs ALTER ROLE and ALTER GROUP.
func AlterRole(x *change.Txn, stmt *ast.AlterRole) error {
	if err := checkRoleOptions(stmt.Options); err != nil {
		return err
	}
	old, err := alterableRole(x, stmt.Name)
	if err != nil {
		return err
	}
	add := append(optionRoles(stmt.Options, "role"), stmt.Add...)
	attributes := slices.DeleteFunc(slices.Clone(stmt.Options), func(o ast.Option) bool { return o.Name == "role" })
	if len(attributes) > 0 {
		if err := alterAttributes(x, old.ID, attributes); err != nil {
			return err
		}
	}
	if len(add)+len(stmt.Drop) == 0 {
		return nil
	}
	if !x.Catalog.Rights().IsAdminOf(x.Session.UserID(), old.ID) {
		return deniedRole("alter").WithDetail("Only roles with the ADMIN option on role \"%s\" may add or drop members.", old.Name)
	}
	members, err := x.RoleIDs(append(add, stmt.Drop...))
	if err != nil {
		return err
	}
	return membershipChange{group: old.ID, members: members, revoke: len(add) == 0}.run(x)
}

func alterAttributes(x *change.Txn, id catalog.ID, opts []ast.Option) error {
	if err := mayAlterAttributes(x, id, opts); err != nil {
		return err
	}
	d, err := x.Mutable(id)
	if err != nil {
		return err
	}
	if err := mayAlterAttributes(x, id, opts); err != nil { // the role may have become a superuser during the wait
		return err
	}
	return roleOptions(x, d.(*catalog.Role), opts)
}

func mayAlterAttributes(x *change.Txn, id catalog.ID, opts []ast.Option) error {
	lacked, onlyPassword := lackedAttribute(x, opts, false), len(opts) == 1 && opts[0].Name == "password"
	switch {
	case lacked == "SUPERUSER", lacked != "" && manages(x, id):
		return deniedRole("alter").WithDetail("Only roles with the %s attribute may change the %[1]s attribute.", lacked)
	case onlyPassword && id == x.Session.UserID():
		return nil
	case onlyPassword && !manages(x, id):
		return deniedRole("alter").
			WithDetail("To change another role's password, the current user must have the CREATEROLE attribute and the ADMIN option on the role.")
	case id == catalog.RoleRoot && turnsOff(opts, "superuser"):
		return sqlstate.New(sqlstate.FeatureNotSupported, "permission denied to alter role").
			WithDetail("The bootstrap superuser must have the SUPERUSER attribute.")
	}
	if err := requireManager(x, id, "alter"); err != nil {
		return err
	}
	if id == catalog.RoleRoot && turnsOff(opts, "login") {
		return errLocksOutRoot("alter")
	}
	return nil
}

// errLocksOutRoot refuses a change after which root could not log in. PostgreSQL permits it, because its single-user mode can undo it.
func errLocksOutRoot(verb string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "permission denied to %s role", verb).
		WithDetail("The role root must keep its name and the LOGIN attribute, because administrative commands use it.")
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
	}
	if err := requireManager(x, role.ID, "rename"); err != nil {
		return err
	}
	if role.ID == catalog.RoleRoot {
		return errLocksOutRoot("rename")
	}
	// Lock the old name now. The commit deletes it, and would otherwise wait for the transactions that refer to the role (LockReferencedRoles).
	if id, err = x.Catalog.RoleTaken(x.Ctx, role.Name); err != nil {
		return err
	} else if id != role.ID {
		return sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", role.Name)
	}
	return x.SetName(role.ID, stmt.New)
}

// DropRole runs DROP ROLE.
func DropRole(x *change.Txn, stmt *ast.DropRole) error {
	if !mayCreateRoles(x) {
		return deniedRole("drop").WithDetail("Only roles with the CREATEROLE attribute and the ADMIN option on the target roles may drop roles.")
	}
	// The memberships of all roles go first, because one of the roles may have granted them.
	var roles []catalog.ID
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
		switch id {
		case x.Session.UserID():
			return sqlstate.New(sqlstate.ObjectInUse, "current user cannot be dropped")
		case x.Session.SessionUserID():
			return sqlstate.New(sqlstate.ObjectInUse, "session user cannot be dropped")
		}
		if err := requireManager(x, id, "drop"); err != nil {
			return err
		}
		if id < catalog.FirstUserID {
			return change.ErrBuiltin("role %s", spec.Name)
		}
		if err := lockMembers(x, id); err != nil {
			return err
		}
		if err := removeMemberships(x, []catalog.ID{id}, func(g roleGrant) bool { return g.Role == id || g.member == id }); err != nil {
			return err
		}
		if !slices.Contains(roles, id) {
			roles = append(roles, id)
		}
	}
	for _, id := range roles {
		details, err := dependentOnRole(x, id)
		if err != nil {
			return err
		}
		if len(details) > 0 {
			return sqlstate.New(sqlstate.DependentObjectsStillExist, "role %q cannot be dropped because some objects depend on it", x.RoleName(id)).
				WithDetail("%s", strings.Join(details, "\n"))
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
	for _, g := range roleGrants(x, []catalog.ID{role}, func(g roleGrant) bool { return g.Grantor == role }) {
		details = append(details, "privileges for membership of role "+x.RoleName(g.member)+" in role "+x.RoleName(g.Role))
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

const verifierBytesMax = 512

// setPassword returns the stored form of the password in a statement, or "" for no password.
func setPassword(x *change.Txn, password string) (string, error) {
	switch {
	case password == "":
		x.Notice(sqlstate.SuccessfulCompletion, "empty string is not a valid password, clearing password")
		return "", nil
	case len(password) > verifierBytesMax && isVerifier(password):
		return "", sqlstate.New(sqlstate.ProgramLimitExceeded, "encrypted password is too long").
			WithDetail("Encrypted passwords must be no longer than %d bytes.", verifierBytesMax)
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

// normalizePassword applies SASLprep (RFC 4013) as libpq does. Unlike the RFC, libpq looks for prohibited characters before it normalizes
// the text. It uses a password unchanged if it finds one, or if nothing is left.
func normalizePassword(password string) string {
	profile := stringprep.SASLprep
	profile.Normalize = false
	profile.Mappings = append([]stringprep.Mapping{{0x200B: {' '}, 0x1806: {}}}, profile.Mappings...)
	if mapped, err := profile.Prepare(password); err == nil && mapped != "" {
		password, _ = normalform.String(norm.NFKC, mapped, func(int64) error { return nil }) // only the check can fail
	}
	return password
}

// scramVerifier returns a SCRAM-SHA-256 verifier for a password, in PostgreSQL's format (RFC 5803, RFC 7677). If the password is
// already a verifier, it is returned unchanged.
func scramVerifier(password string) (string, error) {
	if isVerifier(password) {
		return password, nil
	}
	var salt [16]byte
	rand.Read(salt[:]) // never fails
	salted, err := pbkdf2.Key(sha256.New, normalizePassword(password), salt[:], scramIterations, sha256.Size)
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
