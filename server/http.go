package server

import (
	"context"
	"crypto/tls"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/sql"
)

//go:embed console
var consoleFiles embed.FS

// healthTimeout limits the time for reading range 1 when /health is requested.
const healthTimeout = time.Second

// httpHandler serves the start pages until the node is ready, and then the console.
func (n *Node) httpHandler() http.Handler {
	mux := http.NewServeMux()
	for path, page := range n.startPages() {
		mux.Handle("GET "+path, page)
	}
	return n.restrict(n.ownPages(secureHeaders(mux)))
}

// startPages returns the pages that are served even before the node is ready, indexed by path.
func (n *Node) startPages() map[string]http.Handler {
	return map[string]http.Handler{
		"/health":       http.HandlerFunc(n.serveHealth),
		"/debug/pprof/": debugHandler(),
		"/": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if pages := n.pages.Load(); pages != nil {
				(*pages).ServeHTTP(w, r)
				return
			}
			http.Error(w, n.notReady().Error(), http.StatusServiceUnavailable)
		}),
	}
}

// consoleHandler serves the console's pages.
func (n *Node) consoleHandler() http.Handler {
	mux := http.NewServeMux()
	for path, page := range n.consolePages() {
		mux.Handle("GET "+path, page)
	}
	return mux
}

// consolePages returns /metrics, the console and its JSON data, indexed by path.
func (n *Node) consolePages() map[string]http.Handler {
	files, err := fs.Sub(consoleFiles, "console")
	if err != nil {
		panic(err) // cannot fail, because the folder is embedded
	}
	return map[string]http.Handler{
		"/":        http.FileServerFS(files),
		"/metrics": n.metricsHandler(),
		"/api/nodes": serveJSON(func(ctx context.Context) (any, error) {
			return (*cluster)(n).Nodes(ctx)
		}),
		"/api/ranges": serveJSON(func(ctx context.Context) (any, error) { return n.listRanges(ctx) }),
		"/api/sessions": serveJSON(func(context.Context) (any, error) {
			return n.sql.Activities(), nil
		}),
		"/api/self": serveJSON(func(context.Context) (any, error) {
			m := n.sql.Metrics()
			return map[string]any{
				"node": n.identity.Node, "cluster": n.ClusterID(), "version": Version(), "connections": n.wire.Connections(),
				"statements": m.Statements.Load(), "commits": m.Commits.Load(), "rollbacks": m.Rollbacks.Load(), "retries": m.Retries.Load(),
			}, nil
		}),
	}
}

// restrict refuses all clients except administrators, because the pages show statements and keys of all users. /health and
// /metrics are open to all.
func (n *Node) restrict(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isOpen(r.URL.Path) || n.isAdministrator(r):
			h.ServeHTTP(w, r)
		case n.cfg.CertsDir != "":
			http.Error(w, "the console needs the client certificate of root", http.StatusForbidden)
		default:
			http.Error(w, "the console needs certificates (--certs-dir), because hba_rules do not let root log in without a password", http.StatusForbidden)
		}
	})
}

// isAdministrator reports whether a request has the certificate of root or of a node. If the node has no certificates, it reports
// whether the client could log in as root without a password.
func (n *Node) isAdministrator(r *http.Request) bool {
	if n.cfg.CertsDir != "" {
		return hasAdministratorCert(r.TLS)
	}
	auth := n.auth.Load()
	if auth == nil { // the node is starting and has no sessions yet
		return true
	}
	addr, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	method, err := auth.Method(pgwire.Login{User: sql.RootUser, Database: sql.DefaultDatabase, Addr: net.TCPAddrFromAddrPort(addr)})
	return err == nil && method == pgwire.Trust
}

// isOpen reports whether a path is open to all. Monitoring uses these paths.
func isOpen(path string) bool { return path == "/health" || path == "/metrics" }

// ownPages protects the console from foreign web pages that a visitor's browser has open. It refuses requests from other sites.
// If no certificate protects the console, it also refuses requests to a host name that is not known to be this node's. This
// prevents DNS rebinding.
func (n *Node) ownPages(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		foreign := r.Header.Get("Sec-Fetch-Site") == "cross-site" && r.Header.Get("Sec-Fetch-Mode") != "navigate"
		if !isOpen(r.URL.Path) && (foreign || n.cfg.CertsDir == "" && !n.isOwnName(r.Host)) {
			http.Error(w, "the console does not answer other sites; use the node's address", http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// isOwnName reports whether a Host header is an IP address or a name of this node.
func (n *Node) isOwnName(hostport string) bool {
	name := func(s string) string {
		if host, _, err := net.SplitHostPort(s); err == nil {
			s = host
		}
		return strings.ToLower(strings.Trim(s, "[]"))
	}
	host := name(hostport)
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	machine, _ := os.Hostname()
	return host == name(n.cfg.HTTPAddr) || host == name(n.cfg.AdvertiseAddr) || host == strings.ToLower(machine)
}

func hasAdministratorCert(s *tls.ConnectionState) bool {
	if s == nil || len(s.VerifiedChains) == 0 {
		return false
	}
	name := s.VerifiedChains[0][0].Subject.CommonName
	return name == sql.RootUser || name == NodeCertName
}

// secureHeaders sets headers that prevent foreign pages from embedding the console or running scripts in it.
func secureHeaders(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "default-src 'self'; style-src 'self' 'unsafe-inline'; script-src 'self'; frame-ancestors 'none'")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		h.ServeHTTP(w, r)
	})
}

// serveHealth answers 200 if the node is ready and can read range 1. With ?live=1, it answers 200 as soon as the process runs.
func (n *Node) serveHealth(w http.ResponseWriter, r *http.Request) {
	if !r.URL.Query().Has("live") {
		if err := n.health(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
	}
	fmt.Fprintln(w, "ok")
}

// notReady returns the error for clients that connect before the node is ready.
func (n *Node) notReady() error {
	if what := n.starting(); what != "" {
		return fmt.Errorf("node is starting. %s", what)
	}
	return errors.New("node is starting")
}

// health returns nil if the node can serve clients, and otherwise the reason why not.
func (n *Node) health(ctx context.Context) error {
	switch {
	case !n.ready.Load():
		return n.notReady()
	case n.draining.Load():
		return errors.New("node is draining")
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	if _, err := liveness.Settings(ctx, n.dist); err != nil {
		return fmt.Errorf("range 1 cannot be read: %w", err)
	}
	return nil
}

// apiTimeout limits a request of the console.
const apiTimeout = 5 * time.Second

func serveJSON(f func(context.Context) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), apiTimeout)
		defer cancel()
		v, err := f(ctx)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(v) // ignore the error: the client may be gone
	}
}
