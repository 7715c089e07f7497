package host

import (
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// SignalRequest is a call of pg_cancel_backend or pg_terminate_backend. It is sent to the node of the session.
type SignalRequest struct {
	PID       uint32 `json:"pid"`
	Terminate bool   `json:"terminate"`
	// User is the role that made the call.
	User catalog.ID `json:"user"`
	// Probe means that the request only asks whether the session exists.
	Probe bool `json:"probe,omitempty"`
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

// MaySignal returns SignalSent if user may signal the sessions of the role target, and otherwise the reason why not.
func MaySignal(coll *catalog.Collection, user, target catalog.ID) SignalResult {
	switch {
	case coll.Rights().IsSuperuser(user):
	case coll.Rights().IsSuperuser(target):
		return SignalNeedsSuperuser
	case !coll.Rights().HasRightsOf(user, target) && !coll.Rights().HasRightsOf(user, catalog.RoleSignalBackend):
		return SignalNeedsMember
	}
	return SignalSent
}

// signal sends the signal of pg_cancel_backend or pg_terminate_backend.
func (s *Session) signal(pid uint32, terminate bool) (types.Datum, error) {
	result := s.Node.SendSignal(s.State, pid, terminate)
	if result == SignalNoSession {
		s.State.Warning(sqlstate.Warning, "PID %d is not a PostgreSQL backend process", int32(pid))
	}
	return types.NewBool(result == SignalSent), result.Refusal(terminate)
}

// terminatePoll is the pause between two checks whether a terminated session has ended.
const terminatePoll = 20 * time.Millisecond

// terminate implements pg_terminate_backend. With a positive timeout, it waits for the end of the session.
func (s *Session) terminate(pid uint32, timeoutMillis int64) (types.Datum, error) {
	if timeoutMillis < 0 {
		return types.Null, sqlstate.New(sqlstate.NumericOutOfRange, `"timeout" must not be negative`)
	}
	sent, err := s.signal(pid, true)
	if err != nil || !sent.Bool() || timeoutMillis == 0 {
		return sent, err
	}
	for began := time.Now(); s.Node.deliver(s.State, SignalRequest{PID: pid, Probe: true}) != SignalNoSession; {
		if time.Since(began).Milliseconds() >= timeoutMillis {
			s.State.Warning(sqlstate.Warning, "backend with PID %d did not terminate within %d milliseconds", int32(pid), timeoutMillis)
			return types.NewBool(false), nil
		}
		if err := kv.Sleep(s.State.Ctx, terminatePoll); err != nil {
			return types.Null, err
		}
	}
	return sent, nil
}

// SendSignal cancels the statement of the session with a process ID, or ends that session. It can be on any node.
func (node *Node) SendSignal(from *session.State, pid uint32, terminate bool) SignalResult {
	return node.deliver(from, SignalRequest{PID: pid, Terminate: terminate})
}

func (node *Node) deliver(from *session.State, req SignalRequest) SignalResult {
	req.User = from.UserID
	if result := node.Local.Signal(req); result != SignalNoSession {
		return result
	}
	return node.Cluster.Signal(from.Ctx, req)
}

// Refusal returns the error for a lack of privileges, or nil.
func (r SignalResult) Refusal(terminate bool) error {
	verb, what, several, done := "cancel", "query", "queries", "canceled"
	if terminate {
		verb, what, several, done = "terminate", "process", "processes", "terminated"
	}
	denied := sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to %s %s", verb, what)
	switch r {
	case SignalNeedsSuperuser:
		return denied.WithDetail("Only roles with the SUPERUSER attribute may %s %s of roles with the SUPERUSER attribute.", verb, several)
	case SignalNeedsMember:
		return denied.WithDetail("Only roles with privileges of the role whose %s is being %s or with privileges of the \"pg_signal_backend\" role may %s this %[1]s.",
			what, done, verb)
	}
	return nil
}
