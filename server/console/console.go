package console

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/spanlite/spanlite/server/console/backend"
)

//go:embed static queries
var files embed.FS

// console serves the pages and their data. It is safe for concurrent use, and has no goroutines of its own.
type console struct {
	node     backend.Node
	sessions sessions
}

// Routes returns the handlers of a new console, indexed by the pattern of http.ServeMux. The static files are open to all, and contain no data.
func Routes(node backend.Node) map[string]http.Handler {
	c := &console{node: node}
	static, err := fs.Sub(files, "static")
	if err != nil {
		panic(err) // cannot fail, because the folder is embedded
	}
	return map[string]http.Handler{
		"GET /":                         http.FileServerFS(static),
		"GET /api/login":                serveJSON(c.loginOptions),
		"POST /api/login":               serveJSON(c.login),
		"POST /api/signon":              serveJSON(c.beginSignOn),
		"POST /api/logout":              serveJSON(c.needs(backend.None, c.logout)),
		"GET /api/status":               serveJSON(c.status),
		"GET /api/queries/{name}":       serveJSON(c.needs(backend.Look, query)),
		"POST /api/actions/{name}/{id}": serveJSON(c.needs(backend.Act, c.act)),
	}
}

// handler handles an HTTP request, and returns a value that serveJSON encodes as the response.
type handler func(*http.Request) (any, error)

// httpError is an error with an HTTP status code. serveJSON answers all other errors with 503.
type httpError struct {
	code    int
	message string
}

func (e *httpError) Error() string { return e.message }

var (
	errLoggedOut      = &httpError{http.StatusUnauthorized, "the session has ended"}
	errMalformedLogin = &httpError{http.StatusBadRequest, "the log-in is malformed"}
	errNotFound       = &httpError{http.StatusNotFound, "there is no such query or action"}
	// errDenied holds the errors for a role that lacks the rights for a request. The index is the required level of rights
	// (backend.Rights).
	errDenied = [...]error{
		backend.Look: &httpError{http.StatusForbidden, "the console is for superusers and members of pg_monitor"},
		backend.Act:  &httpError{http.StatusForbidden, "only superusers may do this, and only root while the node is cut off"},
	}
)

func serveJSON(h handler) http.Handler {
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		reply, err := h(r)
		if err != nil {
			code := http.StatusServiceUnavailable
			if e, ok := errors.AsType[*httpError](err); ok {
				code = e.code
			}
			w.WriteHeader(code)
			reply = map[string]string{"error": message(err)}
		}
		_ = json.NewEncoder(w).Encode(reply) // ignore the error: the client may be gone
	}))
}

// message returns the text of an error without the details of the connection.
func message(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Message
	}
	return err.Error()
}

// needs returns a handler that calls h if the request belongs to a session with the given rights.
func (c *console) needs(rights backend.Rights, h func(*http.Request, *session) (any, error)) handler {
	return func(r *http.Request) (any, error) {
		s := c.sessions.find(r)
		switch {
		case s == nil:
			return nil, errLoggedOut
		case s.rights() < rights:
			return nil, errDenied[rights]
		}
		result, err := h(r, s)
		if rights == backend.Look && s.rights() < rights { // a query waits for the catalog lease, so the node may know more now
			return nil, errDenied[rights]
		}
		return result, err
	}
}

// status returns the state of the cluster for the console. Operators need it most when the cluster has no quorum, but no SQL log-in is
// possible then. So status also answers a browser without a session, under two conditions: the access rules would let it log in without a
// password, and that role may view the console.
func (c *console) status(r *http.Request) (any, error) {
	role := c.node.RoleWithoutPassword(backend.PeerOf(r))
	if role != "" && c.node.Rights(r.Context(), role)() >= backend.Look {
		return c.node.Status(r.Context())
	}
	return c.needs(backend.Look, func(r *http.Request, _ *session) (any, error) { return c.node.Status(r.Context()) })(r)
}

// query runs one of the console's predefined SQL queries, and returns its rows as JSON. The URL names a file in the folder "queries". The
// values of the URL parameter "p" are the arguments of the query.
func query(r *http.Request, s *session) (any, error) {
	text, err := files.ReadFile("queries/" + r.PathValue("name") + ".sql")
	if err != nil {
		return nil, errNotFound
	}
	rows, err := s.run(r.Context(), fmt.Sprintf("SELECT coalesce(json_agg(console_row), '[]') FROM (\n%s) console_row", text), r.URL.Query()["p"])
	if err != nil {
		return nil, err
	}
	return json.RawMessage(rows[0][0]), nil
}

// sqlActions has the statements of the actions on sessions and jobs.
var sqlActions = map[string]string{
	"cancel":     "SELECT pg_cancel_backend(%d)",
	"terminate":  "SELECT pg_terminate_backend(%d)",
	"pause-job":  "PAUSE JOB %d",
	"resume-job": "RESUME JOB %d",
	"cancel-job": "CANCEL JOB %d",
}

var nodeActions = map[string]func(backend.Node, context.Context, uint32) error{
	"drain":        backend.Node.Drain,
	"decommission": backend.Node.Decommission,
	"recommission": backend.Node.Recommission,
}

// act performs an action on the session, job or node with the given ID.
func (c *console) act(r *http.Request, s *session) (any, error) {
	name := r.PathValue("name")
	if action, ok := nodeActions[name]; ok {
		node, err := parseID(r, 32)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		c.node.Audit(s.role, backend.PeerOf(r), name, uint32(node))
		return nil, action(c.node, ctx, uint32(node))
	}
	statement, ok := sqlActions[name]
	if !ok {
		return nil, errNotFound
	}
	id, err := parseID(r, 63)
	if err == nil {
		_, err = s.run(r.Context(), fmt.Sprintf(statement, id), nil)
	}
	return nil, err
}

func parseID(r *http.Request, bits int) (uint64, error) {
	id, err := strconv.ParseUint(r.PathValue("id"), 10, bits)
	if err != nil || id == 0 {
		return 0, &httpError{http.StatusBadRequest, "the ID must be a positive number"}
	}
	return id, nil
}
