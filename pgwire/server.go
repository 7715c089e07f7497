package pgwire

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"encoding/binary"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/xdg-go/scram"

	"github.com/spanlite/spanlite/sql/observe/audit"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	DefaultMessageBytesMax = 256 << 20
	DefaultAuthTimeout     = 30 * time.Second
)

// Config configures a Server.
type Config struct {
	// TLS returns the TLS configuration, with one certificate. It is called for every client, because certificates can be
	// replaced. If it is nil, the server does not support TLS.
	TLS func() *tls.Config
	// Starting returns a sentence that describes what the server is waiting for before clients can log in, or "". It is called
	// until Open, and may be nil.
	Starting func() string
	// MessageBytesMax is the maximum size of a client's message in bytes.
	MessageBytesMax int
	// AuthTimeout limits the time from accepting a connection to a successful log-in.
	AuthTimeout time.Duration
	Logger      *slog.Logger
}

// Backend contains everything that a Server needs for log-ins.
type Backend struct {
	// NewSession opens the sessions of clients.
	NewSession NewSession
	// Auth decides who may log in.
	Auth Authenticator
	// Node is included in the process IDs of sessions.
	Node uint32
	// Audit receives successful and failed log-ins. It may be nil.
	Audit *audit.Log
}

// Server accepts and handles connections. Its methods are safe for concurrent use.
type Server struct {
	cfg Config
	// backend is nil until Open.
	backend atomic.Pointer[Backend]
	// decoyKey is used to derive the salts of users that do not exist.
	decoyKey [32]byte
	// guessers delays clients that guess passwords.
	guessers *throttle
	// stopping is closed when Drain or Close begins. Clients whose log-in is delayed then stop waiting.
	stopping chan struct{}
	stopOnce sync.Once

	connections atomic.Int64
	nextPID     atomic.Uint32
	wg          sync.WaitGroup

	mu struct {
		sync.Mutex
		draining  bool
		closed    bool
		listeners map[net.Listener]struct{}
		conns     map[*conn]struct{}
		// cancelKeys maps process IDs to connections, for CancelRequest.
		cancelKeys map[uint32]*conn
	}
}

// NewServer returns a Server. Call Serve with a listener to accept connections. Until Open is called, clients get the error that
// the database is starting up.
func NewServer(cfg Config) *Server {
	cfg.MessageBytesMax = cmp.Or(cfg.MessageBytesMax, DefaultMessageBytesMax)
	cfg.AuthTimeout = cmp.Or(cfg.AuthTimeout, DefaultAuthTimeout)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{cfg: cfg, guessers: newThrottle(), stopping: make(chan struct{})}
	rand.Read(s.decoyKey[:])
	s.nextPID.Store(randomUint32() >> 12)
	s.mu.listeners = map[net.Listener]struct{}{}
	s.mu.conns = map[*conn]struct{}{}
	s.mu.cancelKeys = map[uint32]*conn{}
	return s
}

// Open allows clients to log in.
func (s *Server) Open(b Backend) { s.backend.Store(&b) }

// notOpen returns the error for clients before Open. libpq and other drivers then try another host.
func (s *Server) notOpen() error {
	e := fatal(sqlstate.CannotConnectNow, "the database system is starting up")
	if s.cfg.Starting != nil {
		e.Detail = s.cfg.Starting()
	}
	return e
}

// Serve accepts connections on l until Close is called. It then returns nil.
func (s *Server) Serve(l net.Listener) error {
	s.mu.Lock()
	if s.mu.closed {
		s.mu.Unlock()
		return l.Close()
	}
	s.mu.listeners[l] = struct{}{}
	s.mu.Unlock()
	for {
		nc, err := l.Accept()
		if err != nil {
			s.mu.Lock()
			closed := s.mu.closed || s.mu.draining
			s.mu.Unlock()
			if closed {
				return nil
			}
			if isTimeout(err) {
				continue
			}
			return err
		}
		s.serveConn(nc)
	}
}

// serveConn handles one connection in a new goroutine.
func (s *Server) serveConn(nc net.Conn) {
	c := &conn{srv: s, nc: nc, raw: nc, log: s.cfg.Logger, keepAlive: settings.DefaultKeepAlive}
	s.mu.Lock()
	if s.mu.closed || s.mu.draining {
		s.mu.Unlock()
		nc.Close()
		return
	}
	s.mu.conns[c] = struct{}{}
	s.wg.Add(1)
	s.mu.Unlock()
	s.connections.Add(1)
	go func() {
		defer s.wg.Done()
		defer s.connections.Add(-1)
		defer s.forget(c)
		c.serve()
	}()
}

// Connections returns the number of open connections.
func (s *Server) Connections() int { return int(s.connections.Load()) }

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.conns, c)
	if s.mu.cancelKeys[c.pid] == c {
		delete(s.mu.cancelKeys, c.pid)
	}
}

// register assigns the process ID and the secret for BackendKeyData.
func (s *Server) register(c *conn, secretBytes int) {
	c.secret = make([]byte, secretBytes)
	rand.Read(c.secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		// Clients store the process ID as a signed integer, so it must be positive. It includes the node's slot (keys.NodeID.Slot),
		// which makes it unique in the cluster.
		pid := c.backend.Node&(1<<10-1)<<21 | s.nextPID.Add(1)&(1<<21-1)
		if _, taken := s.mu.cancelKeys[pid]; pid != 0 && !taken {
			c.pid = pid
			s.mu.cancelKeys[pid] = c
			return
		}
	}
}

// cancel handles a CancelRequest. It ignores unknown keys, as the protocol requires.
func (s *Server) cancel(pid uint32, secret []byte) {
	s.mu.Lock()
	c := s.mu.cancelKeys[pid]
	s.mu.Unlock()
	if c == nil || subtle.ConstantTimeCompare(c.secret, secret) != 1 {
		return
	}
	if s := c.session.Load(); s != nil {
		s.Cancel()
	}
}

// Drain refuses new connections and closes idle ones. Other connections are closed at the end of their transaction. It returns
// when no connection is left. If ctx ends first, Drain cancels the remaining sessions and returns without waiting for them.
func (s *Server) Drain(ctx context.Context) error {
	s.stopOnce.Do(func() { close(s.stopping) })
	s.mu.Lock()
	s.mu.draining = true
	for l := range s.mu.listeners {
		l.Close()
	}
	for c := range s.mu.conns {
		c.drain()
	}
	s.mu.Unlock()
	done := make(chan struct{})
	go func() {
		s.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.conns {
		c.kill()
	}
	return ctx.Err()
}

// Disconnect closes every connection and cancels its statement. No answer is sent afterwards. Clients can connect again.
func (s *Server) Disconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.conns {
		c.raw.Close()
		c.kill()
	}
}

// Close closes every connection, cancels the running statements, and waits for all goroutines. It may be called several times.
func (s *Server) Close() error {
	s.stopOnce.Do(func() { close(s.stopping) })
	s.mu.Lock()
	s.mu.closed = true
	for l := range s.mu.listeners {
		l.Close()
	}
	for c := range s.mu.conns {
		c.kill()
	}
	s.mu.Unlock()
	s.wg.Wait()
	return nil
}

func randomUint32() uint32 {
	var b [4]byte
	rand.Read(b[:])
	return binary.LittleEndian.Uint32(b[:])
}

// decoyCredentials returns credentials for a user that does not exist. The salt is always the same for a name, as for a real
// user.
func (s *Server) decoyCredentials(user string) scram.StoredCredentials {
	mac := hmac.New(sha256.New, s.decoyKey[:])
	mac.Write([]byte(user))
	sum := mac.Sum(nil)
	return scram.StoredCredentials{
		Salt: string(sum[:16]), Iters: 4096,
		StoredKey: sum,
		ServerKey: sum,
	}
}

var errShutdown = &sqlstate.Error{
	Code: sqlstate.AdminShutdown, Severity: "FATAL",
	Message: "terminating connection due to administrator command",
}

// errDrained ends a session between two transactions.
var errDrained = &sqlstate.Error{
	Code: sqlstate.AdminShutdown, Severity: "FATAL", Message: errShutdown.Message,
	Detail: "The node is draining. No transaction was open, and nothing that was sent after the last one has run.",
	Hint:   "Connect to another node.",
}
