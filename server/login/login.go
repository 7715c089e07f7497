// Package login decides which clients may log in. It applies the cluster's access rules and user name maps (package hba) for pgwire.
//
// Root can always log in with its certificate, whatever the rules say, so that it can correct them. No password, token or mapped
// certificate is valid for root. Connections within the process need no authentication, because the process controls the node anyway.
//
// If an LDAP server, the check of a token or a user name map refuses a client, the client is not told why. The reason goes to the log.
//
// The clients for LDAP and OpenID Connect are in the subpackages ldap and openid. A program links them only if it imports them.
package login

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/xdg-go/scram"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// These rules apply while the setting hba_rules is empty.
const (
	secureRules   = "hostssl all all all cert-or-scram-sha-256"
	insecureRules = "host all all all trust"
)

// LDAP is a client that checks passwords against an LDAP directory.
type LDAP interface {
	// Bind checks the password of a user, and returns the distinguished name.
	Bind(ctx context.Context, d hba.Directory, user, password string) (dn string, err error)
}

// OpenID is a client of OpenID providers.
type OpenID interface {
	// CheckAccessToken validates the token of an SQL client, and returns the name of its user.
	CheckAccessToken(ctx context.Context, p hba.Provider, token string) (name string, err error)
	// CheckIDToken validates an ID token that was issued to the console with the given nonce, and returns the name of its user.
	CheckIDToken(ctx context.Context, p hba.Provider, token, nonce string) (name string, err error)
	// AuthorizationURL returns the page at which a user signs on.
	AuthorizationURL(ctx context.Context, p hba.Provider, f Flow) (string, error)
	// Redeem exchanges an authorization code for an ID token at the provider. It does not validate the token.
	Redeem(ctx context.Context, p hba.Provider, f Flow, code string) (token string, err error)
}

var errNoPart = errors.New("this program has no client for the method; embedded nodes support neither ldap nor oauth")

// LeasedCatalog is the catalog of a node.
type LeasedCatalog interface {
	catalog.Source
	// Await waits until the node has a catalog lease.
	Await(ctx context.Context) (deadline hlc.Timestamp, err error)
}

// Authenticator implements pgwire.Authenticator. It is safe for concurrent use.
type Authenticator struct {
	Clock   *hlc.Clock
	Catalog LeasedCatalog
	Secrets *secret.Keyring
	Log     *slog.Logger
	// Insecure makes the built-in rules trust all clients.
	Insecure bool
	// LDAP and OpenID may be nil. Access rules with the method ldap or oauth, respectively, then refuse all clients.
	LDAP   LDAP
	OpenID OpenID

	parsedRules parsed[hba.Rules]
	parsedMaps  parsed[hba.Maps]
}

// parsed caches the parsed value of a setting together with its text, so that the text is parsed again only after it has changed.
type parsed[T any] struct{ last atomic.Pointer[meaning[T]] }

type meaning[T any] struct {
	text  string
	value T
}

func (p *parsed[T]) of(text string, parse func(string) (T, error)) (T, error) {
	if m := p.last.Load(); m != nil && m.text == text {
		return m.value, nil
	}
	value, err := parse(text)
	if err == nil {
		p.last.Store(&meaning[T]{text, value})
	}
	return value, err
}

func (a *Authenticator) setting(name string) string {
	return catalog.SystemSetting(a.Catalog.Snapshot().ByID(catalog.ClusterSettings), name)
}

func (a *Authenticator) rules() (hba.Rules, error) {
	text := a.setting(hba.Setting)
	if strings.TrimSpace(text) == "" {
		text = secureRules
		if a.Insecure {
			text = insecureRules
		}
	}
	return a.parsedRules.of(text, hba.Parse)
}

func (a *Authenticator) maps() (hba.Maps, error) {
	return a.parsedMaps.of(a.setting(hba.MapsSetting), hba.ParseMaps)
}

func (a *Authenticator) member(role, group string) bool {
	return catalog.NewCollection(a.Catalog, nil, nil).MemberByName(role, group)
}

// TLSVersions returns the lowest and the highest version of TLS for clients.
func (a *Authenticator) TLSVersions() (lowest, highest uint16) {
	return settings.TLSVersions(a.setting(settings.MinTLS), a.setting(settings.MaxTLS))
}

func loginOf(l pgwire.Login) hba.Login {
	tcp, _ := l.Addr.(*net.TCPAddr)
	return hba.Login{Database: l.Database, User: l.User, Addr: tcp.AddrPort().Addr().Unmap().WithZone(""), Encrypted: l.Encrypted}
}

func refuse(format string, args ...any) (pgwire.Challenge, error) {
	e := sqlstate.New(sqlstate.InvalidAuthorizationSpec, format, args...)
	e.Severity = "FATAL"
	return pgwire.Challenge{}, e
}

// Challenge implements pgwire.Authenticator. It waits for the catalog lease, because a node without one may have missed new rules, memberships
// or passwords. Root does not wait if it has its certificate or the cluster is insecure, so an operator can log in without a quorum.
func (a *Authenticator) Challenge(l pgwire.Login) (pgwire.Challenge, error) {
	if _, tcp := l.Addr.(*net.TCPAddr); tcp && (l.User != sql.RootUser || l.Certificate != sql.RootUser && !a.Insecure) {
		if _, err := a.Catalog.Await(context.Background()); err != nil {
			return pgwire.Challenge{}, err
		}
	}
	return a.KnownChallenge(l)
}

// KnownChallenge is like Challenge, but needs no quorum. It uses the rules that the node knows, which may be outdated.
func (a *Authenticator) KnownChallenge(l pgwire.Login) (pgwire.Challenge, error) {
	if _, ok := l.Addr.(*net.TCPAddr); !ok {
		return pgwire.Challenge{Method: pgwire.Trust}, nil
	}
	if l.User == sql.RootUser && l.Certificate == sql.RootUser {
		return pgwire.Challenge{Method: pgwire.Certificate}, nil
	}
	rules, err := a.rules()
	if err != nil {
		return pgwire.Challenge{}, err
	}
	encryption := "no encryption"
	if l.Encrypted {
		encryption = "SSL encryption"
	}
	from := loginOf(l)
	rule := rules.Match(from, a.member)
	if rule == nil {
		return refuse("no pg_hba.conf entry for host \"%s\", user \"%s\", database \"%s\", %s", from.Addr, l.User, l.Database, encryption)
	}
	switch rule.Method {
	case hba.Trust:
		return pgwire.Challenge{Method: pgwire.Trust}, nil
	case hba.SCRAM:
		return pgwire.Challenge{Method: pgwire.SCRAM}, nil
	case hba.Cert, hba.CertOrSCRAM:
		return a.certificate(l, rule)
	case hba.LDAP:
		return pgwire.Challenge{Method: pgwire.LDAP, Check: a.checking(l, rule, a.checkPassword)}, nil
	case hba.OAuth:
		p := rule.Provider
		return pgwire.Challenge{Method: pgwire.OAuth, Check: a.checking(l, rule, a.checkToken), Discovery: p.Discovery(), Scope: p.Scope}, nil
	}
	return refuse("pg_hba.conf rejects connection for host \"%s\", user \"%s\", database \"%s\", %s", from.Addr, l.User, l.Database, encryption)
}

func (a *Authenticator) certificate(l pgwire.Login, rule *hba.Rule) (pgwire.Challenge, error) {
	name := l.Certificate
	if rule.UsesDN {
		name = l.Subject
	}
	switch {
	case name != "" && l.User != sql.RootUser && a.checkMap(rule, name, l.User) == nil:
		return pgwire.Challenge{Method: pgwire.Certificate}, nil
	case rule.Method == hba.CertOrSCRAM:
		return pgwire.Challenge{Method: pgwire.SCRAM}, nil
	case name == "":
		return refuse("connection requires a valid client certificate")
	}
	return refuse("certificate authentication failed for user \"%s\"", l.User)
}

func (a *Authenticator) checkMap(rule *hba.Rule, name, role string) error {
	maps, err := a.maps()
	if err == nil && !maps.Permit(rule.Map, name, role, a.member) {
		return fmt.Errorf("no match in map %q for role %q and the name %q", rule.Map, role, name)
	}
	return err
}

// checker checks the password or the token of a client, and returns the name of its user.
type checker func(ctx context.Context, l pgwire.Login, rule *hba.Rule, proof string) (string, error)

// checking wraps a function that verifies a client's password or token, for use as pgwire.Challenge.Check. The wrapper applies
// externalTimeout, and logs the reason for a refusal. It always refuses root, who can log in only with a certificate.
func (a *Authenticator) checking(l pgwire.Login, rule *hba.Rule, check checker) func(context.Context, string) (string, bool) {
	return func(ctx context.Context, proof string) (name string, ok bool) {
		ctx, cancel := context.WithTimeout(ctx, externalTimeout)
		defer cancel()
		err := errors.New("root logs in only with its certificate")
		if l.User != sql.RootUser {
			name, err = check(ctx, l, rule, proof)
		}
		if err != nil {
			a.logRefusal(ctx, l, rule, err)
		}
		return name, err == nil
	}
}

// logRefusal logs why a log-in was refused. Repeated refusals under the same access rule are suppressed, even if the user names differ, so
// an attacker cannot flood the log. If debug logging is enabled, logRefusal logs every refusal, at the debug level.
func (a *Authenticator) logRefusal(ctx context.Context, l pgwire.Login, rule *hba.Rule, reason error) {
	level := slog.LevelInfo
	if a.Log.Enabled(ctx, slog.LevelDebug) {
		level = slog.LevelDebug
	}
	a.Log.Log(ctx, level, "a log-in was refused", "subject", fmt.Sprintf("%s rule in line %d", rule.Method, rule.Line),
		"role", fmt.Sprintf("%.63s", l.User), "client", l.Addr, "reason", fmt.Sprintf("%.500s", reason))
}

func (a *Authenticator) checkPassword(ctx context.Context, l pgwire.Login, rule *hba.Rule, password string) (dn string, err error) {
	if a.LDAP == nil {
		return "", errNoPart
	}
	d := *rule.Directory
	if d.BindPassword, err = a.Secrets.Open(ctx, secret.Login, d.BindPassword); err != nil {
		return "", err
	}
	return a.LDAP.Bind(ctx, d, l.User, password)
}

func (a *Authenticator) checkToken(ctx context.Context, l pgwire.Login, rule *hba.Rule, token string) (name string, err error) {
	switch {
	case a.OpenID == nil:
		err = errNoPart
	case l.Nonce == "":
		name, err = a.OpenID.CheckAccessToken(ctx, *rule.Provider, token)
	case rule.Provider.ClientID == "":
		err = errors.New("the rule has no console_client_id")
	default:
		name, err = a.OpenID.CheckIDToken(ctx, *rule.Provider, token, l.Nonce)
	}
	if err != nil {
		return "", err
	}
	return name, a.checkMap(rule, name, l.User)
}

// externalTimeout is the timeout for the calls to an LDAP server or an OpenID provider during one log-in.
const externalTimeout = 15 * time.Second

// authTimeout limits the read of the catalog for a log-in.
const authTimeout = 10 * time.Second

// Credentials implements pgwire.Authenticator.
func (a *Authenticator) Credentials(user string) (scram.StoredCredentials, bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), authTimeout)
	defer cancel()
	if _, err := a.Catalog.Await(ctx); err != nil { // the lease may have expired since Challenge
		return scram.StoredCredentials{}, false, err
	}
	role, err := a.role(ctx, user)
	if err != nil || role == nil || user == sql.RootUser || !role.Login || role.Password == "" || Expired(role, a.Clock.Date()) {
		return scram.StoredCredentials{}, false, err
	}
	verifier, err := parseVerifier(role.Password)
	if err != nil {
		return scram.StoredCredentials{}, false, fmt.Errorf("role %q: %w", user, err)
	}
	return verifier, true, nil
}

// Expired reports whether the password of a role is no longer valid.
func Expired(r *catalog.Role, now time.Time) bool {
	until, ok := r.Expiry()
	return ok && types.TimestampFromTime(now) > until
}

// role returns the role with a name, or nil if there is none. A role that was just created may be missing in the node's catalog
// snapshot. Then the catalog is read again.
func (a *Authenticator) role(ctx context.Context, name string) (*catalog.Role, error) {
	roles := catalog.NewCollection(a.Catalog, nil, nil)
	if r, err := roles.Role(ctx, name); err == nil {
		return r, nil
	}
	if err := a.Catalog.Refresh(ctx); err != nil {
		return nil, err
	}
	r, err := roles.Role(ctx, name)
	if err != nil {
		return nil, nil
	}
	return r, nil
}

// parseVerifier parses PostgreSQL's form of a SCRAM secret: SCRAM-SHA-256$<iterations>:<salt>$<StoredKey>:<ServerKey>, in base64.
func parseVerifier(s string) (c scram.StoredCredentials, err error) {
	malformed := errors.New("the stored password is not a SCRAM-SHA-256 verifier")
	parts := strings.Split(s, "$")
	if len(parts) != 3 || parts[0] != "SCRAM-SHA-256" {
		return c, malformed
	}
	iterations, salt, ok := strings.Cut(parts[1], ":")
	stored, server, ok2 := strings.Cut(parts[2], ":")
	if !ok || !ok2 {
		return c, malformed
	}
	if c.Iters, err = strconv.Atoi(iterations); err != nil || c.Iters < 1 {
		return c, malformed
	}
	rawSalt, err := base64.StdEncoding.DecodeString(salt)
	if err != nil {
		return c, malformed
	}
	c.Salt = string(rawSalt)
	if c.StoredKey, err = base64.StdEncoding.DecodeString(stored); err != nil || len(c.StoredKey) != sha256.Size {
		return c, malformed
	}
	if c.ServerKey, err = base64.StdEncoding.DecodeString(server); err != nil || len(c.ServerKey) != sha256.Size {
		return c, malformed
	}
	return c, nil
}
