package session

import (
	"cmp"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Frame contains the role and the limits of the code that a session currently runs. Functions, triggers and expressions stored in
// the catalog run in their own frames. State.Within is the only way to enter and leave a frame.
//
//	code                                                       role          limits
//	functions, triggers, views, policies, checks, defaults     caller's      caller's
//	queries of cursors                                         fetcher's     fetcher's
//	SECURITY DEFINER functions                                 owner         FixedRole
//	actions of foreign keys, elements of CREATE SCHEMA         owner         FixedRole
//	AFTER triggers, if another role has made the change        that role     FixedRole
//	scripts of trusted extensions                              root          FixedRole
//	index expressions while an index is built, and REFRESH     owner         Restricted
//	changes of a subscription                                  owner         Restricted
//
// Limits add up: a function that is called in a restricted frame is restricted too.
type Frame struct {
	// User and UserID are the current role.
	User   string
	UserID catalog.ID
	Limits Limits
	// Stable means that the innermost function is not volatile.
	Stable bool
	// MayEndTransaction means that the code may execute COMMIT and ROLLBACK.
	MayEndTransaction bool
	// Applying means that the running statement is that of a subscription, and not one of a function that it calls.
	Applying bool
	// Firing are the tables whose triggers are running. The innermost is last.
	Firing []catalog.ID
	// Event is the event of the innermost running event trigger, or nil.
	Event *catalog.Event
	// Installing is the extension whose script is running, or 0. New objects become its members.
	Installing catalog.ID
}

// Identity contains the session's database and roles.
type Identity struct {
	// Database is the database of the connection.
	Database catalog.ID
	// LoginUserID is the authenticated role, which never changes. SessionUserID is the role set by SET SESSION AUTHORIZATION.
	LoginUserID, SessionUserID catalog.ID
	// clientRole and ClientRoleID are the role that is current outside of SECURITY DEFINER functions.
	clientRole   string
	ClientRoleID catalog.ID
	assumed      assumedRoles
	// Frame contains the current role and its limits. Only Within and UseRole change it.
	Frame
}

// Limits are restrictions that apply to a frame in addition to the privileges of its role.
type Limits uint8

const (
	// FixedRole forbids SET ROLE and SET SESSION AUTHORIZATION. The role comes from the frame, and not from the session's
	// settings.
	FixedRole Limits = 1 << iota
	// Restricted is PostgreSQL's security-restricted operation. The code must not leave anything in the session that could later
	// run, or be used, with the rights of the role that started the operation.
	Restricted
)

// Within runs fn in frame f. It restores the current frame afterwards, even if fn fails, is cancelled or panics. params are
// settings that apply while fn runs. At the end of a restricted operation, all changes to settings are undone. So are those
// of a part of it that runs as another role.
func (s *State) Within(f Frame, params []catalog.Param, fn func() error) error {
	outer := s.Frame
	operation := f.Limits&Restricted != 0 && (outer.Limits&Restricted == 0 || f.UserID != outer.UserID)
	var before, after int
	if operation || len(params) > 0 {
		before = s.Vars.Mark()
		after = before
		defer func(readOnly, deferrable bool) {
			s.Txn.ReadOnly, s.Txn.Deferrable = readOnly, deferrable
		}(s.Txn.ReadOnly, s.Txn.Deferrable)
	}
	defer func() {
		switch {
		case operation:
			s.Vars.RollbackTo(before)
		case len(params) > 0:
			s.Vars.EndScope(before, after)
		}
		s.use(outer)
		s.UseRole() // fn or EndScope may have changed the setting of the role
	}()
	s.use(f)
	for _, p := range params {
		if IsTransactionVariable(p.Name) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "parameter %q cannot be set locally in functions", p.Name)
		}
		set := s.Eval.Session.SetSetting
		vs, ok := s.Eval.Session.(*Variables)
		if ok && !strings.EqualFold(p.Name, "role") && !strings.EqualFold(p.Name, "session_authorization") { // the audit log needs the client for these
			set = vs.setForCall
		}
		_, err := set(p.Name, p.Value, true)
		after = s.Vars.Mark()
		if err != nil {
			return err
		}
	}
	return fn()
}

// use makes f the current frame.
func (s *State) use(f Frame) {
	moved := f.UserID != s.UserID
	s.Frame = f
	s.Eval.User = f.User
	if moved && s.Txn.Catalog != nil {
		s.SetPath(s.Txn.Catalog)
	}
}

// UpdateNested copies the session's current roles, and the start of its transaction, to the evaluation context of a nested statement.
func (s *State) UpdateNested(ec *expr.EvalContext) {
	ec.User, ec.SessionUser = s.User, s.Eval.SessionUser
	ec.TxnTime = s.Eval.TxnTime
}

// WithRole returns a copy of f with another role and additional limits. Role 0 stands for the superuser catalog.RoleRoot.
func (s *State) WithRole(role catalog.ID, more Limits, f Frame) Frame {
	f.Limits |= more
	role = cmp.Or(role, catalog.RoleRoot)
	if role == f.UserID {
		return f
	}
	f.User, f.UserID = "", catalog.NoRole
	if r, ok := s.Catalog().ByID(role).(*catalog.Role); ok {
		f.User, f.UserID = r.Name, r.ID
	}
	return f
}

// Maintain runs the code of an object, such as an index expression, as the object's owner and in a security-restricted operation.
func (s *State) Maintain(owner catalog.ID, fn func() error) error {
	return s.Within(s.WithRole(owner, Restricted, s.Frame), nil, fn)
}

// RunsUserCode reports whether user-defined functions and the CHECK constraints of domains may run. A superuser turns them off to load
// the definitions of other roles. The scripts of extensions are exempt, because only an administrator can install their files.
func (s *State) RunsUserCode() bool { return !s.Vars.NoUserCode || s.Installing != 0 }

// mayChangeRole returns an error if a setting determines the role and the current frame does not allow a change.
func (s *State) mayChangeRole(setting string) error {
	switch {
	case s.Limits&FixedRole != 0:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot set parameter %q within security-definer function", setting)
	case s.Limits&Restricted != 0:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot set parameter %q within security-restricted operation", setting)
	}
	return nil
}

// IsSuperuser reports whether the session's current role is a superuser.
func (s *State) IsSuperuser() bool { return s.Catalog().Rights().IsSuperuser(s.UserID) }

// UseRole applies the settings "session_authorization" and "role" to the session. It does nothing in an execution frame with
// limits, which determines the role itself. It is called after each change of these settings and before each statement. Without a
// change of the settings or the catalog, it costs an atomic load.
func (s *State) UseRole() {
	if s.Limits != 0 {
		return
	}
	now := assumedRoles{s.Vars.SessionUser, s.Vars.Role, s.Node.Catalog.Generation()}
	if now != s.assumed {
		s.assumed = now
		coll := s.Catalog()
		s.SessionUserID = catalog.ID(now.sessionUser.OID)
		if !s.mayAuthorize(s.SessionUserID) {
			s.SessionUserID = catalog.NoRole
		}
		s.ClientRoleID = cmp.Or(catalog.ID(now.role.OID), s.SessionUserID)
		if !coll.Rights().MaySet(s.SessionUserID, s.ClientRoleID) {
			s.ClientRoleID = catalog.NoRole // not the session user, which may have more rights than the client intends to use
		}
		s.Eval.SessionUser, s.clientRole = coll.Rights().RoleName(s.SessionUserID), coll.Rights().RoleName(s.ClientRoleID)
		s.Vars.AssignInternal("is_superuser", settings.OnOff(coll.Rights().IsSuperuser(s.ClientRoleID)))
	}
	s.User, s.UserID, s.Eval.User = s.clientRole, s.ClientRoleID, s.clientRole
}

// assumedRoles are the inputs for which UseRole has determined the session's roles.
type assumedRoles struct {
	sessionUser, role settings.Role
	generation        uint64
}

func (s *State) mayAuthorize(user catalog.ID) bool {
	return user == s.LoginUserID || s.Catalog().Rights().IsSuperuser(s.LoginUserID)
}

// loginRole returns the role that has logged in.
func (s *State) loginRole() settings.Role {
	return settings.Role{Name: s.Args.User, OID: uint32(s.LoginUserID)}
}

// MayWatch reports whether the current role may see the activity of a user's sessions.
func (s *State) MayWatch(coll *catalog.Collection, user catalog.ID) bool {
	return coll.Rights().HasRightsOf(s.UserID, user) || coll.Rights().HasRightsOf(s.UserID, catalog.RoleReadAllStats)
}
