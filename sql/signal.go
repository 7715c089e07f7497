package sql

import (
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// SignalRequest is a call of pg_cancel_backend or pg_terminate_backend. It is sent to the node of the session.
type SignalRequest struct {
	PID       uint32 `json:"pid"`
	Terminate bool   `json:"terminate"`
	// User is the role that made the call.
	User catalog.ID `json:"user"`
	// Reload means that the request is a call of pg_reload_conf instead. It concerns all sessions.
	Reload bool `json:"reload,omitempty"`
}

// SignalResult is the result of a SignalRequest.
type SignalResult uint8

// The results.
const (
	SignalNoSession SignalResult = iota
	SignalSent
	SignalNeedsSuperuser
	SignalNeedsMember
)

// Signal cancels the statement of a session on this node, or ends the session. It first checks the privileges of the user.
func (srv *Server) Signal(req SignalRequest) SignalResult {
	if req.Reload {
		srv.reloads.Add(1)
		return SignalSent
	}
	var target *Session
	srv.eachSession(func(s *Session) {
		if s.args.PID == req.PID {
			target = s
		}
	})
	if target == nil {
		return SignalNoSession
	}
	coll := catalog.NewCollection(srv.cfg.Catalog, srv.catalogDB(), nil)
	if result := maySignal(coll, req.User, target.loginUserID); result != SignalSent {
		return result
	}
	if req.Terminate {
		target.Terminate()
	} else {
		target.Cancel()
	}
	return SignalSent
}

// maySignal returns SignalSent if user may signal the sessions of the role target, and otherwise the reason why not.
func maySignal(coll *catalog.Collection, user, target catalog.ID) SignalResult {
	switch {
	case coll.IsSuperuser(user):
	case coll.IsSuperuser(target):
		return SignalNeedsSuperuser
	case !coll.HasRightsOf(user, target) && !coll.HasRightsOf(user, catalog.RoleSignalBackend):
		return SignalNeedsMember
	}
	return SignalSent
}

// connection contains the client and the means to interrupt the session.
type connection struct {
	client Client
	// wakeFunc wakes the connection while it waits for the client. See SetWake.
	wakeFunc atomic.Pointer[func()]
	// ended is the error with which the session must end.
	ended  atomic.Pointer[sqlstate.Error]
	closed bool
}

// SetWake sets the function that wakes the connection while it waits for its client. The connection then calls
// DeliverNotifications and Ended. Any goroutine may call f. SetWake must be called before the session is used.
func (s *Session) SetWake(f func()) {
	s.wakeFunc.Store(&f)
	s.ctx.onCancel = f
}

func (s *Session) wake() {
	if f := s.wakeFunc.Load(); f != nil {
		(*f)()
	}
}

// terminate ends the session with an error. If a statement is running, the session ends when the statement notices.
func (s *Session) terminate(err *sqlstate.Error) {
	s.ended.CompareAndSwap(nil, err)
	s.ctx.cancel(err)
	s.wake()
}

// Ended returns the error with which the session must end, or nil if it may continue.
func (s *Session) Ended() error {
	if e := s.ended.Load(); e != nil {
		return e
	}
	return nil
}

// signal implements pg_cancel_backend and pg_terminate_backend.
func (s *Session) signal(pid uint32, terminate bool) (types.Datum, error) {
	result := s.sendSignal(pid, terminate)
	if result == SignalNoSession {
		s.warning(sqlstate.Warning, "PID %d is not a PostgreSQL backend process", int32(pid))
	}
	return types.NewBool(result == SignalSent), result.refusal(terminate)
}

// sendSignal cancels the statement of the session with a process ID, or ends the session. The session can be on any node.
func (s *Session) sendSignal(pid uint32, terminate bool) SignalResult {
	req := SignalRequest{PID: pid, Terminate: terminate, User: s.userID}
	result := s.srv.Signal(req)
	if c := s.srv.cfg.Cluster; result == SignalNoSession && c != nil {
		result = c.Signal(&s.ctx, req)
	}
	return result
}

// refusal returns the error for a lack of privileges, or nil.
func (r SignalResult) refusal(terminate bool) error {
	switch r {
	case SignalNeedsSuperuser:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be a superuser to %s superuser %s", signalVerb(terminate), signalWhat(terminate))
	case SignalNeedsMember:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be a member of the role whose %s is being %s or member of pg_signal_backend", signalWhat(terminate), signalDone(terminate))
	}
	return nil
}

// These functions return the words for PostgreSQL's messages.

func signalVerb(terminate bool) string {
	if terminate {
		return "terminate"
	}
	return "cancel"
}

func signalWhat(terminate bool) string {
	if terminate {
		return "process"
	}
	return "query"
}

func signalDone(terminate bool) string {
	if terminate {
		return "terminated"
	}
	return "canceled"
}
