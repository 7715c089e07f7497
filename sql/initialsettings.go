package sql

import (
	"net/netip"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file sets the initial settings of a session. Those in the catalog for the cluster, the database and the role come first,
// followed by those of the client.

// initialSettings sets the session's settings. An invalid value in the catalog causes a warning. An invalid value from the client
// is an error.
func (s *Session) initialSettings() error {
	s.reloads = s.srv.reloads.Load()
	coll := s.collection()
	role, _ := coll.ByID(s.userID).(*catalog.Role)
	db, _ := coll.ByID(s.database).(*catalog.Database)
	if role == nil || db == nil {
		return errSessionClosed // the role or database has just been dropped
	}
	if c, ok := coll.ByID(catalog.ClusterSettings).(*catalog.Cluster); ok {
		s.storedSettings(c.System, settings.SystemSource)
		s.storedSettings(c.Settings, "global")
	}
	s.storedSettings(db.Settings, "database")
	s.storedSettings(role.Settings, "user")
	for _, d := range role.DatabaseSettings {
		if d.Database == db.ID {
			s.storedSettings(d.Settings, "database user")
		}
	}
	for _, v := range s.args.Settings {
		if err := s.startWith(v.Name, v.Value, "client"); err != nil {
			return err
		}
	}
	s.vars.Preload()
	return nil
}

// requestReload implements pg_reload_conf. The sessions of all nodes that answer then adopt the values of ALTER SYSTEM.
func (s *Session) requestReload(ec *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
	switch {
	case !s.isSuperuser():
		return types.Null, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function pg_reload_conf")
	case s.collection().HasChanges():
		return types.Null, sqlstate.New(sqlstate.ActiveSQLTransaction, "pg_reload_conf cannot run in a transaction that has changed the catalog").
			WithHint("Commit ALTER SYSTEM first.")
	}
	req := SignalRequest{Reload: true}
	s.srv.Signal(req)
	if c := s.srv.cfg.Cluster; c != nil {
		c.Signal(ec.Ctx, req)
	}
	return types.True, nil
}

// reloadSettings adopts the present values of ALTER SYSTEM. No transaction may be open.
func (s *Session) reloadSettings() {
	s.reloads = s.srv.reloads.Load()
	system := map[string]string{}
	if c, ok := s.srv.cfg.Catalog.Snapshot().ByID(catalog.ClusterSettings).(*catalog.Cluster); ok {
		for _, p := range c.System {
			system[p.Name] = p.Value
		}
	}
	s.vars.Reload(system)
}

func (s *Session) storedSettings(list []catalog.Param, source string) {
	for _, p := range list {
		if v, ok := settings.Lookup(p.Name); ok && v.Cluster {
			continue // a setting of the cluster, not of sessions
		}
		if err := s.startWith(p.Name, p.Value, source); err != nil {
			s.notice(asWarning(err))
		}
	}
}

// startWith sets the initial value of a variable. The catalog may contain variables that only superusers can set, because a
// superuser has stored them there.
func (s *Session) startWith(name, value, source string) error {
	switch strings.ToLower(name) {
	case "role":
		role, err := s.permittedRole(value)
		if err != nil {
			return err
		}
		value = role.Value()
	case "session_authorization":
		if value != s.args.User {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set session authorization \"%s\"", value)
		}
		value = s.loginRole().Value()
	}
	if source == "client" {
		if err := s.mayAssign(name); err != nil {
			return err
		}
	}
	if v, ok := settings.Lookup(name); ok && v.System && source != settings.SystemSource {
		if source != "client" || v.Context != settings.SuperuserBackend {
			return v.Writable()
		}
		if !s.isSuperuser() {
			return deniedParameter(v)
		}
	}
	return s.vars.AssignStartup(name, value, source)
}

func asWarning(err error) *sqlstate.Error {
	e := *sqlstate.From(err)
	e.Severity = "WARNING"
	return &e
}

// mayAssign returns an error if only superusers may set a variable.
func (s *Session) mayAssign(name string) error {
	if v, ok := settings.Lookup(name); ok && v.Context == settings.Superuser && !s.isSuperuser() {
		return deniedParameter(v)
	}
	return nil
}

func deniedParameter(v *settings.Variable) error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set parameter \"%s\"", v.Name)
}

// Setting implements schemachange.Session.
func (s *schemaSession) Setting(stmt *ast.AlterSetting) (name, value string, err error) {
	session := (*Session)(s)
	if stmt.Reset != nil {
		name = stmt.Reset.Name
	} else {
		name = stmt.Set.Name
	}
	if err := session.mayAssign(name); err != nil {
		return "", "", err
	}
	if v, ok := settings.Lookup(name); ok && v.Context == settings.Sighup && !stmt.System {
		err := sqlstate.New(sqlstate.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed now", v.Name)
		if !v.PerDatabase {
			return "", "", err.WithHint("Use ALTER SYSTEM.")
		}
		if stmt.Database == "" || stmt.Role != nil {
			return "", "", err.WithHint("Use ALTER DATABASE or ALTER SYSTEM.")
		}
	}
	if stmt.Reset != nil || stmt.Set.Default {
		if v, ok := settings.Lookup(name); ok {
			name = v.Name
		}
		return name, "", nil
	}
	if v, ok := settings.Lookup(name); ok && v.System && !stmt.System {
		return "", "", v.Writable()
	}
	if stmt.Set.FromCurrent {
		value, err = session.setting(name)
	} else {
		value, err = settingText(stmt.Set)
	}
	if err != nil {
		return "", "", err
	}
	if name, err = settings.Check(name, value); err == nil && name == hba.Setting {
		err = session.checkOwnAccess(value)
	}
	if err == nil {
		session.warnOfRole(name, value)
	}
	return name, value, err
}

// warnOfRole sends a notice if a stored setting names a role that the session's user may not assume at the moment. New sessions
// check the setting again.
func (s *Session) warnOfRole(setting, name string) {
	var err error
	switch setting {
	case "role":
		_, err = s.permittedRole(name)
	case "session_authorization":
		_, err = s.permittedSessionUser(name)
	default:
		return
	}
	if err == nil {
		return
	}
	e := *sqlstate.From(err)
	if e.Severity = "NOTICE"; e.Code == sqlstate.InvalidParameterValue {
		e.Code = sqlstate.UndefinedObject
	}
	e.Message = strings.Replace(e.Message, "permission denied", "permission will be denied", 1)
	s.notice(&e)
}

// checkOwnAccess returns an error if new authentication rules would lock out the current session's role.
func (s *Session) checkOwnAccess(text string) error {
	rules, err := hba.Parse(text)
	from, addrErr := netip.ParseAddrPort(s.args.RemoteAddr)
	if err != nil || len(rules) == 0 || addrErr != nil { // without rules the built-in ones apply; without an address the client is in this process
		return err
	}
	coll := s.collection()
	login := hba.Login{Database: s.args.Database, User: s.args.User, Addr: from.Addr(), Encrypted: s.args.Encrypted}
	if r := rules.Match(login, coll.MemberByName); r != nil && r.Method != hba.Reject {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidParameterValue, "the rules would keep you out").
		WithDetail("No rule lets user \"%s\" in to database \"%s\" from %s.", s.args.User, s.args.Database, from.Addr())
}

// clusterSetting returns the value of a variable that is stored in the catalog, and not in the session.
func (s *Session) clusterSetting(v *settings.Variable) string {
	coll := s.collection()
	if db, ok := coll.ByID(s.database).(*catalog.Database); ok && v.PerDatabase {
		for _, p := range db.Settings {
			if p.Name == v.Name {
				return p.Value
			}
		}
	}
	return catalog.SystemSetting(coll.ByID(catalog.ClusterSettings), v.Name)
}

// readsAllSettings reports whether the session may see private settings.
func (s *Session) readsAllSettings() bool {
	return s.collection().HasRightsOf(s.userID, catalog.RoleReadAllSettings)
}
