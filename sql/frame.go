package sql

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// frame contains the role and the limits of the code that a session currently runs. Functions, triggers and expressions stored in
// the catalog run in their own frames. Session.within is the only way to enter and leave a frame.
//
//	code                                                       role          limits
//	functions, triggers, views, policies, checks, defaults     caller's      caller's
//	queries of cursors                                         fetcher's     fetcher's
//	SECURITY DEFINER functions                                 owner         fixedRole
//	actions of foreign keys, elements of CREATE SCHEMA         owner         fixedRole
//	index expressions while an index is built, and REFRESH     owner         restricted
//	changes of a subscription                                  owner         restricted
//
// Limits add up: a function that is called in a restricted frame is restricted too.
type frame struct {
	// user and userID are the current role.
	user   string
	userID catalog.ID
	limits limits
	// ownSnapshots means that each statement of a volatile PL/pgSQL function takes a new snapshot, as READ COMMITTED requires. It
	// is false while a statement reads tables, because the statement would otherwise see rows of two snapshots.
	//
	// outerSnapshots is the value of ownSnapshots outside of the running statement. AFTER triggers use this value, because they
	// run when the statement has read all its rows.
	ownSnapshots, outerSnapshots bool
	// stable means that the innermost function is not volatile.
	stable bool
	// mayEndTransaction means that the code may execute COMMIT and ROLLBACK.
	mayEndTransaction bool
	// firing are the tables whose triggers are running. The innermost is last.
	firing []catalog.ID
	// event is the event of the innermost running event trigger, or nil.
	event *catalog.Event
}

// identity contains the session's database and roles.
type identity struct {
	// database is the database of the connection.
	database catalog.ID
	// loginUserID is the authenticated role, which never changes. sessionUserID is the role set by SET SESSION AUTHORIZATION.
	loginUserID, sessionUserID catalog.ID
	// clientRole and clientRoleID are the role that is current outside of SECURITY DEFINER functions.
	clientRole   string
	clientRoleID catalog.ID
	assumed      assumedRoles
	// frame contains the current role and its limits. Only within and useRole change it.
	frame
}

// limits are restrictions that apply to a frame in addition to the privileges of its role.
type limits uint8

const (
	// fixedRole forbids SET ROLE and SET SESSION AUTHORIZATION. The role comes from the frame, and not from the session's
	// settings.
	fixedRole limits = 1 << iota
	// restricted is PostgreSQL's security-restricted operation. The code must not leave anything in the session that could later
	// run, or be used, with the rights of the role that started the operation.
	restricted
)

// within runs fn in frame f. It restores the current frame afterwards, even if fn fails, is cancelled or panics. params are
// settings that apply while fn runs. At the end of a restricted operation, all changes to settings are undone. So are those
// of a part of it that runs as another role.
func (s *Session) within(f frame, params []catalog.Param, fn func() error) error {
	outer := s.frame
	operation := f.limits&restricted != 0 && (outer.limits&restricted == 0 || f.userID != outer.userID)
	var before, after int
	if operation || len(params) > 0 {
		before = s.vars.Mark()
		after = before
		defer func(readOnly, deferrable bool) {
			s.txn.readOnly, s.txn.deferrable = readOnly, deferrable
		}(s.txn.readOnly, s.txn.deferrable)
	}
	defer func() {
		switch {
		case operation:
			s.vars.RollbackTo(before)
		case len(params) > 0:
			s.vars.EndScope(before, after)
		}
		s.use(outer)
		s.useRole() // fn or EndScope may have changed the setting of the role
	}()
	s.use(f)
	for _, p := range params {
		_, err := (*sessionVariables)(s).SetSetting(p.Name, p.Value, true)
		after = s.vars.Mark()
		if err != nil {
			return err
		}
	}
	return fn()
}

// use makes f the current frame.
func (s *Session) use(f frame) {
	moved := f.userID != s.userID
	s.frame = f
	s.eval.ec.User = f.user
	if moved && s.txn.coll != nil {
		s.setPath(s.txn.coll)
	}
}

// updateNested copies the session's current roles and search path, and the start of its transaction, to the evaluation context of a
// nested statement.
func (s *Session) updateNested(ec *expr.EvalContext) {
	ec.User, ec.SessionUser, ec.SearchPath = s.user, s.eval.ec.SessionUser, s.vars.SearchPath
	ec.TxnTime = s.eval.ec.TxnTime
}

// withRole returns a copy of f with another role and additional limits. Role 0 stands for the superuser catalog.RoleRoot.
func (s *Session) withRole(role catalog.ID, more limits, f frame) frame {
	f.limits |= more
	if role = cmp.Or(role, catalog.RoleRoot); role == f.userID {
		return f
	}
	f.user, f.userID = "", noRole
	if r, ok := s.collection().ByID(role).(*catalog.Role); ok {
		f.user, f.userID = r.Name, r.ID
	}
	return f
}

// maintain runs the code of an object, such as an index expression, as the object's owner and in a security-restricted operation.
func (s *Session) maintain(owner catalog.ID, fn func() error) error {
	return s.within(s.withRole(owner, restricted, s.frame), nil, fn)
}

// keepSnapshot makes the functions that a statement calls use the statement's snapshot, until end is called. This applies only if
// the statement reads tables.
func (f *frame) keepSnapshot(reads bool) (end func()) {
	own, outer := f.ownSnapshots, f.outerSnapshots
	f.ownSnapshots, f.outerSnapshots = own && !reads, own
	return func() { f.ownSnapshots, f.outerSnapshots = own, outer }
}

// mayChangeRole returns an error if a setting determines the role and the current frame does not allow a change.
func (s *Session) mayChangeRole(setting string) error {
	switch {
	case s.limits&fixedRole != 0:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot set parameter %q within security-definer function", setting)
	case s.limits&restricted != 0:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot set parameter %q within security-restricted operation", setting)
	}
	return nil
}

// mayRun returns an error if a statement has effects on the session that would outlive a restricted operation.
func (s *Session) mayRun(st ast.Statement) error {
	if s.limits&restricted == 0 {
		return nil
	}
	what := ""
	switch st := st.(type) {
	case *ast.DeclareCursor:
		if st.Hold {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot create a cursor WITH HOLD within security-restricted operation")
		}
	case *ast.CloseCursor:
		what = "CLOSE"
	case *ast.Listen:
		what = "LISTEN"
	case *ast.Unlisten:
		what = "UNLISTEN"
	case *ast.Prepare:
		what = "PREPARE"
	case *ast.Deallocate:
		what = "DEALLOCATE"
	case *ast.Discard:
		what = "DISCARD"
	}
	if what == "" {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot execute %s within security-restricted operation", what)
}
