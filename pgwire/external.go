package pgwire

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file has the methods in which the client sends a secret that another server has issued or checks.

const (
	authCleartextPassword = 3
	oauthMechanism        = "OAUTHBEARER"
	// oauthSeparator ends each field of an OAUTHBEARER message.
	oauthSeparator = "\x01"
	// tokenBytesMax is PostgreSQL's limit for a message with a token.
	tokenBytesMax = 65535
)

// errDiscovery ends a connection whose client has only asked where to get a token.
var errDiscovery = errors.New("the client has no token yet")

// ldap asks for a password in clear text, and returns the name of the user in the directory.
func (c *conn) ldap(ch Challenge, user string) (string, error) {
	// A directory ignores the case of a name and its spaces, so all these forms guess at the same password.
	g := guessing(c.nc.RemoteAddr(), strings.ToLower(strings.Join(strings.Fields(user), "")))
	if err := c.throttle(g); err != nil {
		return "", err
	}
	c.authRequest(authCleartextPassword, nil)
	body, err := c.passwordMessage()
	if err != nil {
		return "", err
	}
	d := fields{b: body}
	password := string(d.cstring())
	switch {
	case !d.ok():
		return "", fatal(sqlstate.ProtocolViolation, "invalid password packet size")
	case password == "":
		return "", fatal(sqlstate.InvalidPassword, "empty password returned by client")
	}
	name, ok := ch.Check(c.ctx, password)
	if !ok {
		c.srv.guessers.failed(g)
		return "", fatal(sqlstate.InvalidAuthorizationSpec, "LDAP authentication failed for user \"%s\"", user)
	}
	c.srv.guessers.succeeded(g)
	return name, nil
}

// oauth runs OAUTHBEARER (RFC 7628), and returns the name of the user in the token. A client without a valid token learns where it
// gets one, and then connects again.
func (c *conn) oauth(ch Challenge, user string) (string, error) {
	c.rd.limit = tokenBytesMax
	c.authRequest(authSASL, []byte(oauthMechanism+"\x00\x00"))
	body, err := c.passwordMessage()
	if err != nil {
		return "", err
	}
	d := fields{b: body}
	mechanism := string(d.cstring())
	message := string(d.take(int(d.int32())))
	if !d.ok() || mechanism != oauthMechanism {
		return "", fatal(sqlstate.ProtocolViolation, "client selected an invalid SASL authentication mechanism")
	}
	token, err := bearerToken(message)
	if err != nil {
		return "", err
	}
	denied := error(fatal(sqlstate.InvalidAuthorizationSpec, "OAuth bearer authentication failed for user \"%s\"", user))
	if token == "" {
		denied = errors.Join(denied, errDiscovery)
	} else if name, ok := ch.Check(c.ctx, token); ok {
		return name, nil
	}
	reply, _ := json.Marshal(map[string]string{"status": "invalid_token", "openid-configuration": ch.Discovery, "scope": ch.Scope}) // cannot fail
	c.authRequest(authSASLContinue, reply)
	if body, err = c.passwordMessage(); err == nil && string(body) != oauthSeparator {
		return "", malformedOAuth("Client did not send a kvsep response.")
	}
	return "", denied // also if the client has left, because the audit log needs the refusal
}

func malformedOAuth(detail string) error {
	return fatal(sqlstate.ProtocolViolation, "malformed OAUTHBEARER message").WithDetail("%s", detail)
}

// bearerToken returns the token in the first message of a client, or "" if it has none:
//
//	"n,," 0x01 { key "=" value 0x01 } 0x01
func bearerToken(message string) (token string, err error) {
	header, rest, _ := strings.Cut(message, oauthSeparator)
	if header != "n,," && header != "y,," {
		return "", malformedOAuth("The header must ask for neither channel binding nor an authorization identity.")
	}
	rest, ok := strings.CutSuffix(rest, oauthSeparator+oauthSeparator)
	if !ok {
		return "", malformedOAuth("Message did not contain a final terminator.")
	}
	found := false
	for pair := range strings.SplitSeq(rest, oauthSeparator) {
		key, value, ok := strings.Cut(pair, "=")
		switch {
		case !ok || key == "":
			return "", malformedOAuth("Message contains a key without a value.")
		case key != "auth":
			continue
		case found:
			return "", malformedOAuth("Message contains multiple auth values.")
		}
		found = true
		if scheme, credentials, _ := strings.Cut(value, " "); strings.EqualFold(scheme, "Bearer") {
			token = strings.TrimLeft(credentials, " ")
		}
	}
	if !found {
		return "", malformedOAuth("Message does not contain an auth value.")
	}
	return token, nil
}
