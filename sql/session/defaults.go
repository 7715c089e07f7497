package session

import (
	"net/netip"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Storable returns the canonical name of the variable that a statement stores in the catalog, and its value. It returns an error if
// the value is invalid or the role may not set it.
func (vs *Variables) Storable(stmt *ast.AlterSetting) (name, value string, err error) {
	if stmt.Reset != nil {
		name = stmt.Reset.Name
	} else {
		name = stmt.Set.Name
	}
	if stmt.System {
		err = vs.requireOnParameter(name, catalog.PrivAlterSystem)
	} else {
		err = vs.mayAssign(name)
	}
	if err != nil {
		return "", "", err
	}
	v, known := settings.Lookup(name)
	if known && v.NoReset && stmt.System {
		return "", "", sqlstate.New(sqlstate.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", name)
	}
	if known && v.Context == settings.Sighup && !stmt.System {
		err := sqlstate.New(sqlstate.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed now", v.Name)
		if !v.PerDatabase {
			return "", "", err.WithHint("Use ALTER SYSTEM.")
		}
		if stmt.Database == "" || stmt.Role != nil {
			return "", "", err.WithHint("Use ALTER DATABASE or ALTER SYSTEM.")
		}
	}
	if stmt.Reset != nil || stmt.Set.Default {
		if known {
			name = v.Name
		}
		return name, "", nil
	}
	if known && v.System && !stmt.System {
		return "", "", v.Writable()
	}
	if stmt.Set.FromCurrent {
		value, err = vs.Get(name)
	} else {
		value, err = settingText(stmt.Set)
	}
	if err != nil {
		return "", "", err
	}
	if name, err = settings.Check(name, value); err == nil && name == hba.Setting {
		err = vs.checkOwnAccess(value)
	}
	if err == nil {
		vs.warnOfRole(name, value)
	}
	return name, value, err
}

// This file sets the initial settings of a session. Those in the catalog for the cluster, the database and the role come first,
// followed by those of the client.

// initialSettings sets the session's settings. An invalid value in the catalog causes a warning. An invalid value from the client
// is an error.
func (vs *Variables) initialSettings() error {
	vs.reloads = vs.state.Node.reloads.Load()
	coll := vs.state.Catalog()
	role, _ := coll.ByID(vs.state.UserID).(*catalog.Role)
	db, _ := coll.ByID(vs.state.Database).(*catalog.Database)
	if role == nil || db == nil {
		return ErrSessionClosed // the role or database has just been dropped
	}
	if c, ok := coll.ByID(catalog.ClusterSettings).(*catalog.Cluster); ok {
		vs.storedSettings(c.System, settings.SystemSource)
		vs.storedSettings(c.Settings, "global")
	}
	vs.storedSettings(db.Settings, "database")
	vs.storedSettings(role.Settings, "user")
	for _, d := range role.DatabaseSettings {
		if d.Database == db.ID {
			vs.storedSettings(d.Settings, "database user")
		}
	}
	for _, v := range vs.state.Args.Settings {
		if err := vs.startWith(v.Name, v.Value, "client"); err != nil {
			return err
		}
	}
	vs.state.Vars.Preload()
	return nil
}

// ReloadSettings adopts the present values of ALTER SYSTEM if pg_reload_conf has asked for this, unless a transaction is open.
func (vs *Variables) ReloadSettings() {
	vs.reportStandby()
	if vs.reloads == vs.state.Node.reloads.Load() || vs.state.Txn.Block != BlockNone {
		return
	}
	vs.reloads = vs.state.Node.reloads.Load()
	system := map[string]string{}
	if c, ok := vs.state.Node.Catalog.Snapshot().ByID(catalog.ClusterSettings).(*catalog.Cluster); ok {
		for _, p := range c.System {
			system[p.Name] = p.Value
		}
	}
	vs.state.Vars.Reload(system)
}

func (vs *Variables) storedSettings(list []catalog.Param, source string) {
	if vs.state.Args.BuiltinSettings {
		return
	}
	for _, p := range list {
		if v, ok := settings.Lookup(p.Name); ok && v.Cluster {
			continue // a setting of the cluster, not of sessions
		}
		if err := vs.startWith(p.Name, p.Value, source); err != nil {
			vs.state.Notice(asWarning(err))
		}
	}
}

// startWith sets the initial value of a variable. The catalog may contain variables that only superusers can set, because a
// superuser has stored them there.
func (vs *Variables) startWith(name, value, source string) error {
	switch strings.ToLower(name) {
	case "role":
		role, err := vs.permittedRole(value)
		if err != nil {
			return err
		}
		value = role.Value()
	case "session_authorization":
		if value != vs.state.Args.User {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set session authorization \"%s\"", value)
		}
		value = vs.state.loginRole().Value()
	}
	if source == "client" {
		if err := vs.mayAssign(name); err != nil {
			return err
		}
	}
	if v, ok := settings.Lookup(name); ok && v.System && source != settings.SystemSource {
		if source != "client" || v.Context != settings.SuperuserBackend {
			return v.Writable()
		}
		if err := vs.requireOnParameter(v.Name, catalog.PrivSet); err != nil {
			return err
		}
	}
	return vs.state.Vars.AssignStartup(name, value, source)
}

func asWarning(err error) *sqlstate.Error {
	e := *sqlstate.From(err)
	e.Severity = "WARNING"
	return &e
}

// mayAssign returns an error if a variable needs the privilege SET, and the current role lacks it.
func (vs *Variables) mayAssign(name string) error {
	if v, ok := settings.Lookup(name); ok && v.Context == settings.Superuser {
		return vs.requireOnParameter(v.Name, catalog.PrivSet)
	}
	return nil
}

func (vs *Variables) requireOnParameter(name string, privilege uint32) error {
	if catalog.HoldsOnParameter(vs.state.Catalog(), vs.state.UserID, name, privilege) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set parameter \"%s\"", name)
}

// warnOfRole sends a notice if a stored setting names a role that the session's user may not assume at the moment. New sessions
// check the setting again.
func (vs *Variables) warnOfRole(setting, name string) {
	var err error
	switch setting {
	case "role":
		_, err = vs.permittedRole(name)
	case "session_authorization":
		_, err = vs.permittedSessionUser(name)
	default:
		return
	}
	if err == nil {
		return
	}
	e := *sqlstate.From(err)
	e.Severity = "NOTICE"
	if e.Code == sqlstate.InvalidParameterValue {
		e.Code = sqlstate.UndefinedObject
	}
	e.Message = strings.Replace(e.Message, "permission denied", "permission will be denied", 1)
	vs.state.Notice(&e)
}

// checkOwnAccess returns an error if new authentication rules would lock out the current session's role.
func (vs *Variables) checkOwnAccess(text string) error {
	rules, err := hba.Parse(text)
	from, addrErr := netip.ParseAddrPort(vs.state.Args.RemoteAddr)
	if err != nil || len(rules) == 0 || addrErr != nil { // without rules the built-in ones apply; without an address the client is in this process
		return err
	}
	coll := vs.state.Catalog()
	login := hba.Login{Database: vs.state.Args.Database, User: vs.state.Args.User, Addr: from.Addr(), Encrypted: vs.state.Args.Encrypted}
	if r := rules.Match(login, coll.MemberByName); r != nil && r.Method != hba.Reject {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidParameterValue, "the rules would keep you out").
		WithDetail("No rule lets user \"%s\" in to database \"%s\" from %s.", vs.state.Args.User, vs.state.Args.Database, from.Addr())
}

// ClusterSetting returns the value of a variable that is stored in the catalog, and not in the session.
func (vs *Variables) ClusterSetting(v *settings.Variable) string {
	coll := vs.state.Catalog()
	if db, ok := coll.ByID(vs.state.Database).(*catalog.Database); ok && v.PerDatabase {
		for _, p := range db.Settings {
			if p.Name == v.Name {
				return p.Value
			}
		}
	}
	return catalog.SystemSetting(coll.ByID(catalog.ClusterSettings), v.Name)
}

// ReadsAllSettings reports whether the session may see private settings.
func (vs *Variables) ReadsAllSettings() bool {
	return vs.state.Catalog().Rights().HasRightsOf(vs.state.UserID, catalog.RoleReadAllSettings)
}
