package pgwire

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"net"
	"strings"

	"github.com/jackc/pgproto3/v2"
	"github.com/xdg-go/scram"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Method is an authentication method.
type Method uint8

const (
	// Trust accepts the client without authentication.
	Trust Method = iota
	// Certificate means that the client has presented a certificate in the TLS handshake.
	Certificate
	// SCRAM requires a password with SCRAM-SHA-256 (RFC 5802, RFC 7677).
	SCRAM
	// LDAP requires a password in clear text, which a directory checks.
	LDAP
	// OAuth requires a bearer token (RFC 7628).
	OAuth
)

// String returns the method's name.
func (m Method) String() string {
	return [...]string{Trust: "trust", Certificate: "cert", SCRAM: "scram-sha-256", LDAP: "ldap", OAuth: "oauth"}[m]
}

// Peer describes the other end of a connection.
type Peer struct {
	Addr      net.Addr
	Encrypted bool
	// Certificate is the common name of the client's verified certificate, or "" if it has presented none.
	Certificate string
	// Subject is the distinguished name in this certificate.
	Subject string
	// Nonce is set only for a single sign-on in the console. The token is then an ID token with this nonce.
	Nonce string
}

// NewPeer returns the Peer at an address. state is nil if the connection is not encrypted.
func NewPeer(addr net.Addr, state *tls.ConnectionState) Peer {
	p := Peer{Addr: addr, Encrypted: state != nil}
	if state != nil && len(state.VerifiedChains) > 0 {
		p.Certificate = state.VerifiedChains[0][0].Subject.CommonName
		p.Subject = state.VerifiedChains[0][0].Subject.String()
	}
	return p
}

func (c *conn) peer() Peer {
	switch nc := c.nc.(type) {
	case *tls.Conn:
		return NewPeer(nc.RemoteAddr(), new(nc.ConnectionState()))
	case *Pipe:
		return nc.peer
	}
	return Peer{Addr: c.nc.RemoteAddr()}
}

// Login describes an attempt to log in.
type Login struct {
	User, Database string
	Peer
}

// Challenge says how a client must prove its identity.
type Challenge struct {
	Method Method
	// Check reports whether a password for LDAP or a token for OAuth permits the log-in, and returns the name of its user.
	Check func(ctx context.Context, secret string) (name string, ok bool)
	// Discovery and Scope tell a client of OAuth where to get a token, and which one.
	Discovery, Scope string
}

// Authenticator decides which clients may log in, and how. Its methods may wait for the catalog. They are safe for concurrent
// use.
type Authenticator interface {
	// Challenge returns what a client must do. If the client may not log in, it returns the error for the client.
	Challenge(l Login) (Challenge, error)
	// Credentials returns the stored SCRAM secret of a user. ok is false if there is no such user or if the user has no password.
	// The server then still completes the exchange, so that a client cannot find out whether the user exists.
	Credentials(user string) (secret scram.StoredCredentials, ok bool, err error)
}

var authenticationOK pgproto3.AuthenticationOk

// The SASL mechanisms. The second one binds the exchange to the server's certificate, which prevents man-in-the-middle attacks.
const (
	scramMechanism     = "SCRAM-SHA-256"
	scramMechanismPlus = "SCRAM-SHA-256-PLUS"
)

// The types of Authentication messages for SCRAM.
const (
	authSASL         = 10
	authSASLContinue = 11
	authSASLFinal    = 12
)

// authenticate performs the authentication that the Authenticator requires, and returns the value of SYSTEM_USER. startup then sends
// AuthenticationOk with other messages.
func (c *conn) authenticate(user, database string) (method Method, systemUser string, err error) {
	ch, err := c.backend.Auth.Challenge(Login{User: user, Database: database, Peer: c.peer()})
	if err != nil {
		return 0, "", err
	}
	name := user
	switch ch.Method {
	case Trust:
		return Trust, "", nil
	case Certificate:
		name = c.peer().Subject
	case LDAP:
		name, err = c.ldap(ch, user)
	case OAuth:
		name, err = c.oauth(ch, user)
	default:
		err = c.scram(user)
	}
	return ch.Method, ch.Method.String() + ":" + name, err
}

// endpointBinding returns the data to which SCRAM binds on a TLS connection: a hash of the server's certificate
// (tls-server-end-point, RFC 5929). Certificates whose signature has no hash, such as those with Ed25519, do not support it.
func endpointBinding(cert *x509.Certificate) scram.ChannelBinding {
	b, err := scram.NewTLSServerEndpointBinding(&tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}})
	if err != nil {
		return scram.ChannelBinding{}
	}
	return b
}

// scram runs SCRAM-SHA-256.
func (c *conn) scram(user string) error {
	g := guessing(c.nc.RemoteAddr(), user)
	if err := c.throttle(g); err != nil {
		return err
	}
	err := c.scramExchange(user)
	if e, ok := errors.AsType[*sqlstate.Error](err); ok && e.Code == sqlstate.InvalidPassword {
		c.srv.guessers.failed(g)
	} else if err == nil {
		c.srv.guessers.succeeded(g)
	}
	return err
}

// pipeIterationsMax limits the work of a client in the server's own process, such as the console. The client computes the
// iterations of SCRAM, and any role can choose their number with its password.
const pipeIterationsMax = 100_000

func (c *conn) scramExchange(user string) error {
	denied := fatal(sqlstate.InvalidPassword, "password authentication failed for user \"%s\"", user)
	known := false
	var storedKey []byte
	server, err := scram.SHA256.NewServer(func(string) (scram.StoredCredentials, error) {
		secret, ok, err := c.backend.Auth.Credentials(user)
		if err != nil {
			return scram.StoredCredentials{}, err
		}
		_, inProcess := c.nc.(*Pipe)
		if known = ok && (!inProcess || secret.Iters <= pipeIterationsMax); !known {
			return c.srv.decoyCredentials(user), nil
		}
		storedKey = secret.StoredKey
		return secret, nil
	})
	if err != nil {
		return err
	}
	offer, conversation := scramMechanism+"\x00", server.NewConversation()
	if c.binding.IsSupported() {
		// If a client supports channel binding but claims that the server did not offer it, somebody has modified the offer. The
		// conversation detects this.
		offer, conversation = scramMechanismPlus+"\x00"+offer, server.NewConversationWithChannelBinding(c.binding)
	}
	c.authRequest(authSASL, append([]byte(offer), 0))
	body, err := c.passwordMessage()
	if err != nil {
		return err
	}
	d := fields{b: body}
	mechanism := string(d.cstring())
	first := string(d.take(int(d.int32())))
	plus := mechanism == scramMechanismPlus && c.binding.IsSupported()
	if !d.ok() || mechanism != scramMechanism && !plus {
		return fatal(sqlstate.ProtocolViolation, "client selected an invalid SASL authentication mechanism")
	}
	if strings.HasPrefix(first, "p=") != plus {
		return fatal(sqlstate.ProtocolViolation, "malformed SCRAM message").
			WithDetail("The client's use of channel binding does not fit the mechanism that it has selected.")
	}
	reply, err := conversation.Step(first)
	if err != nil {
		return denied
	}
	c.authRequest(authSASLContinue, []byte(reply))
	if body, err = c.passwordMessage(); err != nil {
		return err
	}
	reply, err = conversation.Step(string(body))
	if err != nil || !conversation.Valid() || !known {
		return denied
	}
	// The client can delay its proof. The name may belong to another role by now, or the password may have changed.
	if now, ok, err := c.backend.Auth.Credentials(user); err != nil || !ok || !bytes.Equal(now.StoredKey, storedKey) {
		return denied
	}
	c.authRequest(authSASLFinal, []byte(reply))
	return nil
}

func (c *conn) authRequest(kind uint32, data []byte) {
	m := c.wr.begin('R')
	c.wr.out = binary.BigEndian.AppendUint32(c.wr.out, kind)
	c.wr.out = append(c.wr.out, data...)
	c.wr.end(m)
}

// passwordMessage flushes the request and returns the body of the client's answer.
func (c *conn) passwordMessage() ([]byte, error) {
	if err := c.wr.flush(); err != nil {
		return nil, errClientGone
	}
	typ, body, err := c.rd.next()
	if err != nil {
		return nil, err
	}
	if typ != 'p' {
		return nil, fatal(sqlstate.ProtocolViolation, "expected password response, got message type %d", typ)
	}
	if len(body) > c.rd.limit {
		return nil, fatal(sqlstate.ProtocolViolation, "invalid password packet size")
	}
	return body, nil
}
