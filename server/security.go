package server

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/xdg-go/scram"

	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// These rules apply while the setting hba_rules is empty.
const (
	secureRules   = "hostssl all all all cert-or-scram-sha-256"
	insecureRules = "host all all all trust"
)

// authenticator applies the cluster's authentication rules. Root can always log in with its certificate, whatever the rules say,
// so that it can correct them. It has no password. Connections within the process need no authentication, because the process
// controls the node anyway.
type authenticator struct {
	time    *tick.Clock
	catalog catalog.Source
	builtin string
	// parsed caches the current rules, so that they are parsed only after a change.
	parsed atomic.Pointer[parsedRules]
}

type parsedRules struct {
	text  string
	rules hba.Rules
}

func (a *authenticator) rules() (hba.Rules, error) {
	text := catalog.SystemSetting(a.catalog.Snapshot().ByID(catalog.ClusterSettings), hba.Setting)
	if strings.TrimSpace(text) == "" {
		text = a.builtin
	}
	if p := a.parsed.Load(); p != nil && p.text == text {
		return p.rules, nil
	}
	rules, err := hba.Parse(text)
	if err == nil {
		a.parsed.Store(&parsedRules{text, rules})
	}
	return rules, err
}

// Method implements pgwire.Authenticator.
func (a *authenticator) Method(l pgwire.Login) (pgwire.Method, error) {
	tcp, ok := l.Addr.(*net.TCPAddr)
	if !ok {
		return pgwire.Trust, nil
	}
	if l.User == sql.RootUser && l.Certificate == sql.RootUser {
		return pgwire.Certificate, nil
	}
	rules, err := a.rules()
	if err != nil {
		return 0, err
	}
	refuse := func(format string, args ...any) (pgwire.Method, error) {
		e := sqlstate.New(sqlstate.InvalidAuthorizationSpec, format, args...)
		e.Severity = "FATAL"
		return 0, e
	}
	encryption := "no encryption"
	if l.Encrypted {
		encryption = "SSL encryption"
	}
	addr, _ := netip.AddrFromSlice(tcp.IP)
	roles := catalog.NewCollection(a.catalog, nil, nil)
	rule := rules.Match(hba.Login{Database: l.Database, User: l.User, Addr: addr.Unmap(), Encrypted: l.Encrypted}, roles.MemberByName)
	if rule == nil {
		return refuse("no pg_hba.conf entry for host \"%s\", user \"%s\", database \"%s\", %s", addr.Unmap(), l.User, l.Database, encryption)
	}
	switch rule.Method {
	case hba.Trust:
		return pgwire.Trust, nil
	case hba.SCRAM:
		return pgwire.SCRAM, nil
	case hba.CertOrSCRAM:
		if l.Certificate == l.User {
			return pgwire.Certificate, nil
		}
		return pgwire.SCRAM, nil
	case hba.Cert:
		if l.Certificate == l.User {
			return pgwire.Certificate, nil
		}
		if l.Certificate == "" {
			return refuse("connection requires a valid client certificate")
		}
		return refuse("certificate authentication failed for user \"%s\"", l.User)
	}
	return refuse("pg_hba.conf rejects connection for host \"%s\", user \"%s\", database \"%s\", %s", addr.Unmap(), l.User, l.Database, encryption)
}

// authTimeout limits the read of the catalog for a log-in.
const authTimeout = 10 * time.Second

// Credentials implements pgwire.Authenticator.
func (a *authenticator) Credentials(user string) (scram.StoredCredentials, bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), authTimeout)
	defer cancel()
	role, err := a.role(ctx, user)
	if err != nil || role == nil || user == sql.RootUser || !role.Login || role.Password == "" || expired(role, a.time.Now()) {
		return scram.StoredCredentials{}, false, err
	}
	secret, err := parseVerifier(role.Password)
	if err != nil {
		return scram.StoredCredentials{}, false, fmt.Errorf("role %q: %w", user, err)
	}
	return secret, true, nil
}

func expired(r *catalog.Role, now time.Time) bool {
	until, ok := r.Expiry()
	return ok && types.TimestampFromTime(now) > until
}

// role returns the role with a name, or nil if there is none. A role that was just created may be missing in the node's catalog
// snapshot. Then the catalog is read again.
func (a *authenticator) role(ctx context.Context, name string) (*catalog.Role, error) {
	roles := catalog.NewCollection(a.catalog, nil, nil)
	if r, err := roles.Role(ctx, name); err == nil {
		return r, nil
	}
	if err := a.catalog.Refresh(ctx); err != nil {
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
