package sql

import (
	"cmp"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file implements SET ROLE and SET SESSION AUTHORIZATION. The roles are stored as settings, so that rollbacks restore them.
// useRole then applies the settings.
//
// A name is resolved once, when it is set. From then on the session has the role with this OID, whatever its name becomes. It has
// the role's rights only while it could still assume the role.

// assumedRoles are the inputs for which useRole has determined the session's roles.
type assumedRoles struct {
	sessionUser, role settings.Role
	generation        uint64
}

// setRole executes SET ROLE and SET SESSION AUTHORIZATION.
func (s *Session) setRole(st *ast.Set) error {
	sessionUser := strings.EqualFold(st.Name, "session_authorization")
	switch {
	case st.Default && sessionUser:
		return s.assumeSessionUser(s.loginRole(), st.Local)
	case st.Default:
		v, _ := settings.Lookup("role")
		_, initial := s.vars.Origin(v)
		return s.assumeRole(settings.ParseRole(initial), st.Local)
	}
	name, err := settingText(st)
	if err != nil {
		return err
	}
	if sessionUser {
		return s.assignSessionUser(name, st.Local)
	}
	return s.assignRole(name, st.Local)
}

// loginRole returns the role that has logged in.
func (s *Session) loginRole() settings.Role {
	return settings.Role{Name: s.args.User, OID: uint32(s.loginUserID)}
}

// assignRole sets the current role. "none" means the session user.
func (s *Session) assignRole(name string, local bool) error {
	if err := s.mayChangeRole("role"); err != nil {
		return err
	}
	role, err := s.permittedRole(name)
	if err != nil {
		return err
	}
	return s.assumeRole(role, local)
}

func (s *Session) assumeRole(role settings.Role, local bool) error {
	if err := s.mayChangeRole("role"); err != nil {
		return err
	}
	if err := s.vars.Assign("role", role.Value(), local); err != nil {
		return err
	}
	s.auditRole("set role", role)
	s.useRole()
	return nil
}

// permittedRole returns the role for SET ROLE. It returns an error if the session may not assume the role.
func (s *Session) permittedRole(name string) (settings.Role, error) {
	if name == "none" {
		return settings.Role{Name: name}, nil
	}
	role, err := s.namedRole(name)
	if err == nil && !mayAssume(s.collection(), s.sessionUserID, catalog.ID(role.OID)) {
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set role \"%s\"", name)
	}
	return role, err
}

func (s *Session) namedRole(name string) (settings.Role, error) {
	r, err := s.collection().Role(&s.ctx, name)
	if err != nil {
		return settings.Role{}, sqlstate.New(sqlstate.InvalidParameterValue, "role \"%s\" does not exist", name)
	}
	return settings.Role{Name: r.Name, OID: uint32(r.ID)}, nil
}

// mayAssume reports whether a session user may use a role with SET ROLE.
func mayAssume(coll *catalog.Collection, user, role catalog.ID) bool {
	return coll.IsSuperuser(user) || coll.IsMember(user, role)
}

// assignSessionUser sets the session user, which also resets SET ROLE. Only a session that has authenticated as a superuser may
// choose another user. The current role does not matter.
func (s *Session) assignSessionUser(name string, local bool) error {
	if err := s.mayChangeRole("session_authorization"); err != nil {
		return err
	}
	user, err := s.permittedSessionUser(name)
	if err != nil {
		return err
	}
	return s.assumeSessionUser(user, local)
}

func (s *Session) assumeSessionUser(user settings.Role, local bool) error {
	if err := s.mayChangeRole("session_authorization"); err != nil {
		return err
	}
	if user != s.vars.SessionUser || s.vars.Role.OID != 0 { // connection pools run DISCARD ALL all the time
		s.auditRole("set session authorization", user)
	}
	for _, v := range []Setting{{"session_authorization", user.Value()}, {"role", "none"}} {
		if err := s.vars.Assign(v.Name, v.Value, local); err != nil {
			return err
		}
	}
	s.useRole()
	return nil
}

// permittedSessionUser returns the role for SET SESSION AUTHORIZATION. It returns an error if the session may not change to it.
func (s *Session) permittedSessionUser(name string) (settings.Role, error) {
	user, err := s.namedRole(name)
	if err == nil && !s.mayAuthorize(catalog.ID(user.OID)) {
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set session authorization \"%s\"", name)
	}
	return user, err
}

func (s *Session) mayAuthorize(user catalog.ID) bool {
	return user == s.loginUserID || s.collection().IsSuperuser(s.loginUserID)
}

// useRole applies the settings "session_authorization" and "role" to the session. It does nothing in an execution frame with
// limits, which determines the role itself. It is called after each change of these settings and before each statement. Without a
// change of the settings or the catalog, it costs an atomic load.
func (s *Session) useRole() {
	if s.limits != 0 {
		return
	}
	now := assumedRoles{s.vars.SessionUser, s.vars.Role, s.srv.cfg.Catalog.Generation()}
	if now != s.assumed {
		s.assumed = now
		coll := s.collection()
		s.sessionUserID = catalog.ID(now.sessionUser.OID)
		if !s.mayAuthorize(s.sessionUserID) {
			s.sessionUserID = noRole
		}
		s.clientRoleID = cmp.Or(catalog.ID(now.role.OID), s.sessionUserID)
		if !mayAssume(coll, s.sessionUserID, s.clientRoleID) {
			s.clientRoleID = noRole // not the session user, which may have more rights than the client intends to use
		}
		s.eval.ec.SessionUser, s.clientRole = coll.RoleName(s.sessionUserID), coll.RoleName(s.clientRoleID)
		s.vars.AssignInternal("is_superuser", onOff(coll.IsSuperuser(s.clientRoleID)))
	}
	s.user, s.userID, s.eval.ec.User = s.clientRole, s.clientRoleID, s.clientRole
}
