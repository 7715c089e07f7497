package session

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file implements SET ROLE and SET SESSION AUTHORIZATION. The roles are stored as settings, so that rollbacks restore them.
// UseRole then applies the settings.
//
// A name is resolved once, when it is set. From then on the session has the role with this OID, whatever its name becomes. It has
// the role's rights only while it could still assume the role.

// assignRole sets the current role. "none" means the session user.
func (vs *Variables) assignRole(name string, local bool) error {
	if err := vs.state.mayChangeRole("role"); err != nil {
		return err
	}
	role, err := vs.permittedRole(name)
	if err != nil {
		return err
	}
	return vs.assumeRole(role, local)
}

func (vs *Variables) assumeRole(role settings.Role, local bool) error {
	if err := vs.state.mayChangeRole("role"); err != nil {
		return err
	}
	if err := vs.state.Vars.Assign("role", role.Value(), local); err != nil {
		return err
	}
	vs.onRole("set role", role)
	vs.state.UseRole()
	return nil
}

// permittedRole returns the role for SET ROLE. It returns an error if the session may not assume the role.
func (vs *Variables) permittedRole(name string) (settings.Role, error) {
	if name == "none" {
		return settings.Role{Name: name}, nil
	}
	role, err := vs.namedRole(name)
	if err == nil && !vs.state.Catalog().Rights().MaySet(vs.state.SessionUserID, catalog.ID(role.OID)) {
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set role \"%s\"", name)
	}
	return role, err
}

func (vs *Variables) namedRole(name string) (settings.Role, error) {
	r, err := vs.state.Catalog().Role(vs.state.Ctx, name)
	if err != nil {
		return settings.Role{}, sqlstate.New(sqlstate.InvalidParameterValue, "role \"%s\" does not exist", name)
	}
	return settings.Role{Name: r.Name, OID: uint32(r.ID)}, nil
}

// assignSessionUser sets the session user, which also resets SET ROLE. Only a session that has authenticated as a superuser may
// choose another user. The current role does not matter.
func (vs *Variables) assignSessionUser(name string, local bool) error {
	if err := vs.state.mayChangeRole("session_authorization"); err != nil {
		return err
	}
	user, err := vs.permittedSessionUser(name)
	if err != nil {
		return err
	}
	return vs.assumeSessionUser(user, local)
}

func (vs *Variables) assumeSessionUser(user settings.Role, local bool) error {
	if err := vs.state.mayChangeRole("session_authorization"); err != nil {
		return err
	}
	if user != vs.state.Vars.SessionUser || vs.state.Vars.Role.OID != 0 { // connection pools run DISCARD ALL all the time
		vs.onRole("set session authorization", user)
	}
	for _, v := range []Setting{{"session_authorization", user.Value()}, {"role", "none"}} {
		if err := vs.state.Vars.Assign(v.Name, v.Value, local); err != nil {
			return err
		}
	}
	vs.state.UseRole()
	return nil
}

// permittedSessionUser returns the role for SET SESSION AUTHORIZATION. It returns an error if the session may not change to it.
func (vs *Variables) permittedSessionUser(name string) (settings.Role, error) {
	user, err := vs.namedRole(name)
	if err == nil && !vs.state.mayAuthorize(catalog.ID(user.OID)) {
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to set session authorization \"%s\"", name)
	}
	return user, err
}
