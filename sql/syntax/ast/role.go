package ast

// RoleSpec is the name of a role, or a keyword such as CURRENT_USER.
type RoleSpec struct {
	Pos
	Name string // empty if Keyword is set
	// Keyword is "", "public", "current_user", "current_role" or "session_user".
	Keyword string
}

// Given reports whether r is not the zero value, which stands for an omitted role.
func (r RoleSpec) Given() bool { return r.Name != "" || r.Keyword != "" }

// CreateRole is CREATE ROLE, USER or GROUP. The names of Options are superuser, createdb, createrole, inherit, login, replication
// and bypassrls (with a *Bool), password (with a *String or *Null), connection_limit, valid_until, in_role, role and admin.
type CreateRole struct {
	Pos
	Keyword string // ROLE, USER or GROUP; USER implies LOGIN
	Name    RoleSpec
	// IfNotExists is set for IF NOT EXISTS, which PostgreSQL does not support here.
	IfNotExists bool
	Options     []Option
}

// AlterRole is ALTER ROLE name with options, or ALTER GROUP name ADD | DROP USER.
type AlterRole struct {
	Pos
	Name    RoleSpec
	Options []Option
	// Add and Drop are the members in ALTER GROUP.
	Add  []RoleSpec
	Drop []RoleSpec
}

// AlterSetting is ALTER ROLE | DATABASE | SYSTEM ... SET variable, or a SET clause of CREATE or ALTER FUNCTION.
type AlterSetting struct {
	Pos
	Role     *RoleSpec // nil for ALTER DATABASE, ALTER SYSTEM and ALTER ROLE ALL
	AllRoles bool
	Database string
	System   bool
	Set      *Set // exactly one of Set and Reset is not nil
	Reset    *Reset
}

// DropRole is DROP ROLE, USER or GROUP.
type DropRole struct {
	Pos
	Roles    []RoleSpec
	IfExists bool
}

// ReassignOwned is REASSIGN OWNED BY ... TO.
type ReassignOwned struct {
	Pos
	From []RoleSpec
	To   RoleSpec
}

// DropOwned is DROP OWNED BY.
type DropOwned struct {
	Pos
	Roles   []RoleSpec
	Cascade bool
}

// Privilege is a privilege with an optional list of columns.
type Privilege struct {
	Pos
	Name    string // in lower case: select, usage, all ...
	Columns []Name
}

// GrantTarget has the objects of a GRANT or REVOKE.
type GrantTarget struct {
	Kind ObjectKind
	// AllInSchema is set for ALL TABLES IN SCHEMA and similar. Names are then schemas.
	AllInSchema bool
	Names       []ObjectName
	Args        []FuncArgs // arguments of functions, one for each of Names
}

// Grant is GRANT or, if Revoke is set, REVOKE of privileges on objects.
type Grant struct {
	Pos
	Revoke bool
	// Privileges is empty for ALL PRIVILEGES.
	Privileges []Privilege
	On         GrantTarget
	Roles      []RoleSpec
	// GrantOption is WITH GRANT OPTION in GRANT, or GRANT OPTION FOR in REVOKE.
	GrantOption bool
	GrantedBy   *RoleSpec
	Cascade     bool
}

// GrantRole is GRANT role TO role, or REVOKE role FROM role.
type GrantRole struct {
	Pos
	Revoke  bool
	Granted []Name
	Roles   []RoleSpec
	// Options are those after WITH in GRANT. In REVOKE ... OPTION FOR, the named option is false.
	Options   []Option
	GrantedBy *RoleSpec
	Cascade   bool
}

// AlterDefaultPrivileges is ALTER DEFAULT PRIVILEGES.
type AlterDefaultPrivileges struct {
	Pos
	ForRoles []RoleSpec
	Schemas  []Name
	Grant    *Grant
}

// sessionRoles are the keywords that stand for a role of the session.
var sessionRoles = []SessionValueKind{CurrentUser, CurrentRole, SessionUser}

// Expr returns the role as an element of an option's value. PUBLIC becomes a name, which no role can have.
func (r RoleSpec) Expr() Expr {
	for _, k := range sessionRoles {
		if r.Keyword == k.String() {
			return &SessionValue{Pos: r.Pos, Kind: k, Precision: -1}
		}
	}
	return &String{Pos: r.Pos, Value: r.Name + r.Keyword}
}

// RoleOf is the inverse of RoleSpec.Expr.
func RoleOf(e Expr) RoleSpec {
	if v, ok := e.(*SessionValue); ok {
		return RoleSpec{Pos: v.Pos, Keyword: v.Kind.String()}
	}
	return RoleSpec{Pos: e.Position(), Name: e.(*String).Value}
}
