package pgwire

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Codes of requests in startup messages.
const (
	protocolMajor3 = 3
	codeCancel     = 80877102
	codeSSL        = 80877103
	codeGSSEnc     = 80877104
)

// latestMinor is the latest version of the protocol, 3.2. It differs from 3.0 only in the size of the secret for CancelRequest.
const latestMinor, shortSecretBytes, longSecretBytes = 2, 4, 32

// tlsHandshake is the first byte of a connection that begins with TLS. No startup message is so long that it begins with it.
const tlsHandshake = 0x16

// alpnProtocol names the protocol in a TLS handshake.
const alpnProtocol = "postgresql"

// errNoSession ends a connection that needs no session, such as one with a CancelRequest.
var errNoSession = errors.New("no session wanted")

// startup negotiates encryption and protocol version, authenticates the client and opens its session. If the error is
// errNoSession, the connection ends without a message.
func (c *conn) startup() (err error) {
	c.nc.SetDeadline(time.Now().Add(c.srv.cfg.AuthTimeout))
	// Allocate little memory before the client has logged in.
	c.rd.limit = startupBytesMax
	var args session.Args
	var method Method
	defer func() { c.auditLogin(&args, method, err) }()
	if err := c.acceptDirectTLS(); err != nil {
		return err
	}
	secretBytes := shortSecretBytes
	for tries := 0; ; tries++ {
		body, err := c.rd.nextStartup()
		if err != nil {
			// A client that sends an invalid length probably speaks another protocol. As in PostgreSQL, it gets no answer.
			if _, invalid := errors.AsType[*messageTooLargeError](err); invalid || err == io.EOF {
				return errNoSession
			}
			return err
		}
		code := binary.BigEndian.Uint32(body)
		switch {
		case code == codeSSL && tries < 2:
			if err := c.answerSSL(); err != nil {
				return err
			}
			continue
		case code == codeGSSEnc && tries < 2:
			if _, err := c.nc.Write([]byte{'N'}); err != nil {
				return err
			}
			continue
		case code == codeCancel:
			if len(body) > 8 {
				c.srv.cancel(binary.BigEndian.Uint32(body[4:]), body[8:])
			}
			return errNoSession
		case code>>16 != protocolMajor3:
			return fatal(sqlstate.FeatureNotSupported,
				"unsupported frontend protocol %d.%d: server supports 3.0 to 3.2", code>>16, code&0xffff)
		}
		unknown, err := parseStartupParameters(body[4:], &args)
		if err != nil {
			return err
		}
		minor := code & 0xffff
		if minor > latestMinor || len(unknown) > 0 {
			c.negotiateVersion(min(minor, latestMinor), unknown)
		}
		if minor >= latestMinor {
			secretBytes = longSecretBytes
		}
		break
	}
	if args.User == "" {
		return fatal(sqlstate.InvalidAuthorizationSpec, "no PostgreSQL user name specified in startup packet")
	}
	if args.Database == "" {
		args.Database = args.User
		if args.User == sql.RootUser {
			args.Database = sql.DefaultDatabase
		}
	}
	c.backend = c.srv.backend.Load()
	if c.backend == nil {
		return c.srv.notOpen()
	}
	if method, args.SystemUser, err = c.authenticate(args.User, args.Database); err != nil {
		return err
	}
	if err := c.backend.Audit.Admit(c.ctx, args.User); err != nil {
		return err
	}
	c.rd.limit = c.srv.cfg.MessageBytesMax
	c.srv.register(c, secretBytes)
	args.RemoteAddr, args.LocalAddr = c.nc.RemoteAddr().String(), c.nc.LocalAddr().String()
	args.Encrypted = c.peer().Encrypted
	args.PID = c.pid
	c.wr.message(&authenticationOK)
	s, err := c.backend.NewSession(c.ctx, args, session.Client{Results: c, Messages: c, CopyStream: c, OutputBuffer: c})
	if err != nil {
		return err
	}
	s.SetWake(c.wake)
	c.session.Store(s)
	for _, p := range s.ParameterStatuses() {
		c.ParameterStatus(p.Name, p.Value)
	}
	c.sendReports()
	m := c.wr.begin('K')
	c.wr.uint32(c.pid)
	c.wr.static(c.secret)
	c.wr.end(m)
	c.ready(s)
	if err := c.wr.flush(); err != nil {
		return err
	}
	return c.nc.SetDeadline(time.Time{})
}

// auditLogin logs the result of an attempt to log in. It ignores connections that have not sent a user name.
func (c *conn) auditLogin(args *session.Args, method Method, err error) {
	if c.backend == nil || c.backend.Audit == nil || errors.Is(err, errClientGone) || errors.Is(err, errDiscovery) {
		return
	}
	log := c.backend.Audit
	attrs := []slog.Attr{slog.String("user", args.User), slog.String("database", args.Database), slog.String("client", c.nc.RemoteAddr().String()), slog.Uint64("pid", uint64(c.pid))}
	if err != nil {
		attrs = append(attrs, slog.String("code", string(sqlstate.CodeOf(err))), slog.String("error", err.Error()))
		host, _, _ := net.SplitHostPort(c.nc.RemoteAddr().String()) // empty for a Unix socket
		log.Limited("host "+host, slog.LevelWarn, "login refused", attrs...)
		return
	}
	log.Record(args.User, "login", append(attrs, slog.String("method", method.String()))...)
}

// answerSSL accepts or refuses an SSLRequest. If it accepts, it performs the TLS handshake and replaces the connection.
func (c *conn) answerSSL() error {
	_, already := c.nc.(*tls.Conn)
	if c.srv.cfg.TLS == nil || already {
		_, err := c.nc.Write([]byte{'N'})
		return err
	}
	// Bytes sent before the handshake would be treated as encrypted ones (CVE-2021-23214).
	if c.rd.buffered() {
		return fatal(sqlstate.ProtocolViolation, "received unencrypted data after SSL request")
	}
	if _, err := c.nc.Write([]byte{'S'}); err != nil {
		return err
	}
	return c.handshake(c.nc, false)
}

// acceptDirectTLS performs the TLS handshake if the client begins with it (sslnegotiation=direct).
func (c *conn) acceptDirectTLS() error {
	if err := c.rd.fill(1); err != nil {
		return errNoSession
	}
	if c.rd.buf[c.rd.r] != tlsHandshake {
		return nil
	}
	if c.srv.cfg.TLS == nil {
		return errNoSession
	}
	read := bytes.Clone(c.rd.buf[c.rd.r:c.rd.w])
	c.rd.r = c.rd.w
	return c.handshake(prefixedConn{c.nc, io.MultiReader(bytes.NewReader(read), c.nc)}, true)
}

// prefixedConn is a connection whose first bytes have been read already. in returns them again.
type prefixedConn struct {
	net.Conn
	in io.Reader
}

func (p prefixedConn) Read(b []byte) (int, error) { return p.in.Read(b) }

// handshake starts TLS on nc, and replaces the connection. A direct handshake must name the protocol, so that an attacker cannot
// redirect a client of another protocol here.
func (c *conn) handshake(nc net.Conn, direct bool) error {
	cfg := c.srv.cfg.TLS().Clone()
	cfg.NextProtos = []string{alpnProtocol}
	t := tls.Server(nc, cfg)
	if err := t.HandshakeContext(c.ctx); err != nil || direct && t.ConnectionState().NegotiatedProtocol != alpnProtocol {
		return errNoSession
	}
	c.binding = endpointBinding(cfg.Certificates[0].Leaf)
	c.setConn(t)
	return nil
}

// negotiateVersion tells a client which version of the protocol is used, and which of its options ("_pq_.") are unknown.
func (c *conn) negotiateVersion(minor uint32, unknown []string) {
	m := c.wr.begin('v')
	c.wr.uint32(protocolMajor3<<16 | minor) // the message contains the full version number, as in PostgreSQL
	c.wr.int32(int32(len(unknown)))
	for _, name := range unknown {
		c.wr.cstring(name)
	}
	c.wr.end(m)
}

// parseStartupParameters sets args from a startup message. It returns the names of unknown protocol options.
func parseStartupParameters(b []byte, args *session.Args) (unknown []string, err error) {
	if err := sqlstate.CheckUTF8(bytes.ReplaceAll(b, []byte{0}, []byte{' '})); err != nil {
		return nil, err
	}
	d := fields{b: b}
	for {
		name := string(d.cstring())
		if d.bad {
			return nil, fatal(sqlstate.ProtocolViolation, "invalid startup packet layout: expected terminator as last byte")
		}
		if name == "" {
			break
		}
		value := string(d.cstring())
		if d.bad {
			return nil, fatal(sqlstate.ProtocolViolation, "invalid startup packet layout: expected terminator as last byte")
		}
		switch {
		case name == "user":
			args.User = value
		case name == "database":
			args.Database = value
		case name == "options":
			settings, err := parseOptions(value)
			if err != nil {
				return nil, err
			}
			args.Settings = append(args.Settings, settings...)
		case name == "replication":
			if args.Replication, err = wantsReplication(value); err != nil {
				return nil, err
			}
		case strings.HasPrefix(name, "_pq_."):
			unknown = append(unknown, name)
		default:
			args.Settings = append(args.Settings, session.Setting{Name: name, Value: value})
		}
	}
	return unknown, nil
}

// wantsReplication parses the parameter "replication". The value database asks for logical replication, and true for physical.
func wantsReplication(value string) (bool, error) {
	switch physical, ok := settings.ParseBool(value); {
	case physical:
		return false, fatal(sqlstate.FeatureNotSupported, "physical replication is not supported").
			WithHint("Use replication=database for logical replication, or a backup for a copy of the cluster.")
	case ok || value == "" || value == "database":
		return value == "database", nil
	}
	return false, fatal(sqlstate.InvalidParameterValue, "invalid value for parameter \"replication\": \"%s\"", value).
		WithHint("Valid values are: \"false\", 0, \"true\", 1, \"database\".")
}

// parseOptions parses the parameter "options". It contains words of the form "-c name=value" and "--name=value". A backslash
// quotes the next character.
func parseOptions(s string) ([]session.Setting, error) {
	var words []string
	var word strings.Builder
	inWord := false
	for i := 0; i < len(s); i++ {
		switch ch := s[i]; {
		case ch == '\\' && i+1 < len(s):
			i++
			word.WriteByte(s[i])
			inWord = true
		case ch == ' ' || ch == '\t' || ch == '\n' || ch == '\r' || ch == '\f' || ch == '\v':
			if inWord {
				words = append(words, word.String())
				word.Reset()
				inWord = false
			}
		default:
			word.WriteByte(ch)
			inWord = true
		}
	}
	if inWord {
		words = append(words, word.String())
	}
	var settings []session.Setting
	for i := 0; i < len(words); i++ {
		w := words[i]
		var assignment string
		switch {
		case w == "-c" && i+1 < len(words):
			i++
			assignment = words[i]
		case strings.HasPrefix(w, "--"):
			assignment = w[2:]
		case strings.HasPrefix(w, "-c") && len(w) > 2:
			assignment = w[2:]
		default:
			return nil, fatal(sqlstate.SyntaxError, "invalid command-line argument for server process: %s", w)
		}
		name, value, ok := strings.Cut(assignment, "=")
		if !ok {
			return nil, fatal(sqlstate.SyntaxError, "-c %s requires a value", assignment)
		}
		settings = append(settings, session.Setting{Name: strings.ReplaceAll(name, "-", "_"), Value: value})
	}
	return settings, nil
}

// fatal returns an error with severity FATAL, which ends the connection.
func fatal(code sqlstate.Code, format string, args ...any) *sqlstate.Error {
	e := sqlstate.New(code, format, args...)
	e.Severity = "FATAL"
	return e
}

// isTimeout reports whether err means that a deadline of the socket has passed.
func isTimeout(err error) bool {
	ne, ok := errors.AsType[net.Error](err)
	return ok && ne.Timeout()
}
