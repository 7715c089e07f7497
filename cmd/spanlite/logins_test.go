package main

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/login/ldap"
	"github.com/spanlite/spanlite/server/login/openid"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings/hba"
)

// This file tests log-ins with tokens, directories and mapped certificates, and the choice of the version of TLS.

func rootsIn(t *testing.T, dir string) *x509.CertPool {
	pem, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return roots
}

// loginNode returns a node that trusts its own authority for directories and providers.
func loginNode(t *testing.T) *victim {
	v := newVictim(t, func(cfg *server.Config) {
		roots := rootsIn(t, cfg.CertsDir)
		cfg.Logins.LDAP, cfg.Logins.OpenID = ldap.Client{Roots: roots}, openid.New(roots)
	})
	v.ctx = t.Context()
	return v
}

func (v *victim) set(t *testing.T, name, value string) {
	v.must(t, v.root, "ALTER SYSTEM SET "+name+" = "+quote.Literal(value))
}

func (v *victim) url(user string) string {
	return "postgresql://" + url.User(user).String() + "@" + v.node.SQLAddr() + "/defaultdb?sslmode=verify-full&sslrootcert=" + filepath.Join(v.dir, "ca.crt")
}

// identity returns SYSTEM_USER of a new connection, or "" if the connection has failed.
func (v *victim) identity(t *testing.T) func(*pgconn.PgConn, error) string {
	return func(c *pgconn.PgConn, err error) string {
		if err != nil {
			t.Log(err)
			return ""
		}
		defer c.Close(v.ctx)
		return strings.TrimSpace(v.must(t, c, "SELECT system_user"))
	}
}

// requireHidden checks that a secret is in nothing that the node shows or logs.
func (v *victim) requireHidden(t *testing.T, secret string) {
	audit, err := os.ReadFile(v.auditFile)
	require.NoError(t, err)
	shown := v.must(t, v.root, "SHOW hba_rules; TABLE pg_hba_file_rules; TABLE pg_stat_activity; TABLE spanlite_statements; TABLE spanlite_events")
	require.NotContains(t, shown+string(audit)+v.log.String(), secret)
}

// forger is an OpenID provider that signs whatever a test wants. TestSingleSignOn uses a real one.
type forger struct {
	issuer string
	key    ed25519.PrivateKey
}

var base64URL = base64.RawURLEncoding.EncodeToString

func newForger(t *testing.T) *forger {
	public, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"issuer": "http://%s", "jwks_uri": "http://%[1]s/keys", "keys": [{"kty": "OKP", "crv": "Ed25519", "x": %q}]}`, r.Host, base64URL(public))
	}))
	t.Cleanup(s.Close)
	return &forger{s.URL, key}
}

type claims = map[string]any

// unsigned returns a token without its signature. It is valid for eve, except for the changes.
func (f *forger) unsigned(algorithm string, changes claims) string {
	all := claims{"iss": f.issuer, "aud": "spanlite", "exp": time.Now().Add(time.Hour).Unix(), "scope": "sql", "email": "eve@example.com"}
	maps.Copy(all, changes)
	payload, _ := json.Marshal(all)
	return base64URL([]byte(`{"alg":"`+algorithm+`"}`)) + "." + base64URL(payload)
}

func (f *forger) token(changes claims) string {
	text := f.unsigned("EdDSA", changes)
	return text + "." + base64URL(ed25519.Sign(f.key, []byte(text)))
}

func TestTokens(t *testing.T) {
	v, f, other := loginNode(t), newForger(t), newForger(t)
	v.must(t, v.root, "CREATE USER boss; CREATE ROLE admins ROLE boss")
	v.set(t, "ident_maps", `staff /^(.*)@example\.com$ \1`+"\nstaff ada@example.com +admins")
	v.set(t, "hba_rules", `hostssl all all all oauth scope="openid sql" audience=spanlite claim=email map=staff console_client_id=console `+
		"console_client_secret=hush-hush issuer="+f.issuer)
	mac := hmac.New(sha256.New, f.key.Public().(ed25519.PublicKey))
	mac.Write([]byte(f.unsigned("HS256", nil)))
	valid := f.token(nil)
	for _, c := range []struct{ name, role, token, want string }{
		{"valid", "eve", valid, "oauth:eve@example.com"},
		{"long", "eve", f.token(claims{"groups": strings.Repeat("x", 30_000)}), "oauth:eve@example.com"},
		{"lists", "eve", f.token(claims{"aud": []string{"x", "spanlite"}, "scope": nil, "scp": []string{"sql"}}), "oauth:eve@example.com"},
		{"group", "boss", f.token(claims{"email": "ada@example.com"}), "oauth:ada@example.com"},
		{"other role", "boss", valid, ""},
		{"user named all", "boss", f.token(claims{"email": "all@example.com"}), ""},
		{"root", "root", f.token(claims{"email": "root@example.com"}), ""},
		{"role without LOGIN", "ann", f.token(claims{"email": "ann@example.com"}), ""},
		{"expired", "eve", f.token(claims{"exp": time.Now().Add(-time.Minute).Unix()}), ""},
		{"no expiry", "eve", f.token(claims{"exp": nil}), ""},
		{"not yet valid", "eve", f.token(claims{"nbf": time.Now().Add(time.Hour).Unix()}), ""},
		{"other provider", "eve", other.token(nil), ""},
		{"other issuer", "eve", f.token(claims{"iss": other.issuer}), ""},
		{"other key", "eve", other.token(claims{"iss": f.issuer}), ""},
		{"other audience", "eve", f.token(claims{"aud": "mail"}), ""},
		{"token of the console", "eve", f.token(claims{"aud": "console", "nonce": ""}), ""},
		{"ID token with the audience", "eve", f.token(claims{"nonce": "n"}), ""},
		{"no scope", "eve", f.token(claims{"scope": "mail"}), ""},
		{"no name", "eve", f.token(claims{"email": nil}), ""},
		{"unverified name", "eve", f.token(claims{"email_verified": false}), ""},
		{"unsigned", "eve", f.unsigned("none", nil) + ".", ""},
		{"signature removed", "eve", f.unsigned("EdDSA", nil) + ".", ""},
		{"public key as a secret", "eve", f.unsigned("HS256", nil) + "." + base64URL(mac.Sum(nil)), ""},
		{"no JWT", "eve", "x", ""},
	} {
		cfg, err := pgconn.ParseConfig(v.url(c.role))
		require.NoError(t, err)
		cfg.OAuthTokenProvider = func(context.Context) (string, error) { return c.token, nil }
		require.Equal(t, c.want, v.identity(t)(pgconn.ConnectConfig(v.ctx, cfg)), c.name)
	}
	v.requireHidden(t, "hush-hush")
	v.requireHidden(t, valid)

	console := hba.Provider{Issuer: f.issuer, ClientID: "console", Claim: "email"}
	for nonce, ok := range map[string]bool{"mine": true, "other": false} {
		_, err := openid.New(nil).CheckIDToken(v.ctx, console, f.token(claims{"aud": "console", "nonce": nonce}), "mine")
		require.Equal(t, ok, err == nil, err)
	}

	// A client without a token learns where it gets one.
	v.set(t, "hba_rules", "host all all all oauth scope=sql audience=spanlite issuer="+f.issuer)
	conn, err := net.Dial("tcp", v.node.SQLAddr())
	require.NoError(t, err)
	defer conn.Close()
	client := pgproto3.NewFrontend(conn, conn)
	ask := func(m pgproto3.FrontendMessage) pgproto3.BackendMessage {
		client.Send(m)
		require.NoError(t, client.Flush())
		reply, err := client.Receive()
		require.NoError(t, err)
		return reply
	}
	ask(&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "eve"}})
	reply := ask(&pgproto3.SASLInitialResponse{AuthMechanism: "OAUTHBEARER", Data: []byte("n,,\x01auth=\x01\x01")})
	require.JSONEq(t, `{"status": "invalid_token", "scope": "sql", "openid-configuration": "`+f.issuer+`/.well-known/openid-configuration"}`,
		string(reply.(*pgproto3.AuthenticationSASLContinue).Data))
	require.Equal(t, "28000", ask(&pgproto3.SASLResponse{Data: []byte{1}}).(*pgproto3.ErrorResponse).Code)
}

func TestCertificateMapsAndTLSVersions(t *testing.T) {
	v := loginNode(t)
	v.must(t, v.root, "CREATE USER app")
	v.set(t, "ident_maps", "cn eve app\ncn eve root\n"+`dn "CN=eve,O=Spanlite" all`)
	require.Contains(t, v.must(t, v.root, "SELECT map_name, sys_name, pg_username FROM pg_ident_file_mappings"), "dn|CN=eve,O=Spanlite|all")
	for method, roles := range map[string][]string{
		"cert":                         {"eve"},
		"cert map=cn":                  {"app"},
		"cert-or-scram-sha-256 map=cn": {"app"},
		"cert map=dn":                  nil,
		"cert map=missing":             nil,
		"cert map=dn clientname=DN":    {"app", "eve"},
	} {
		v.set(t, "hba_rules", "hostssl all all all "+method)
		var admitted []string
		for _, role := range []string{"app", "eve", "root"} {
			if name := v.identity(t)(v.connect(role, "eve", "")); name != "" {
				require.Equal(t, "cert:CN=eve,O=Spanlite", name)
				admitted = append(admitted, role)
			}
		}
		require.Equal(t, roles, admitted, method)
		require.Empty(t, v.identity(t)(v.connect("app", "", "")), method)
	}

	console, err := url.Parse(v.node.ConsoleURL())
	require.NoError(t, err)
	requireVersions := func(want ...uint16) {
		for addr, protocol := range map[string]string{v.node.SQLAddr(): "postgresql", console.Host: "http/1.1"} {
			var accepted []uint16
			for version := uint16(tls.VersionTLS10); version <= tls.VersionTLS13; version++ {
				c, err := tls.Dial("tcp", addr, &tls.Config{RootCAs: rootsIn(t, v.dir), MinVersion: version, MaxVersion: version, NextProtos: []string{protocol}})
				if err == nil {
					accepted = append(accepted, version)
					c.Close()
				}
			}
			require.Equal(t, want, accepted, protocol)
		}
	}
	requireVersions(tls.VersionTLS12, tls.VersionTLS13)
	v.set(t, "ssl_min_protocol_version", "tlsv1.3")
	requireVersions(tls.VersionTLS13)
	require.ErrorContains(t, v.root.Exec(v.ctx, "ALTER SYSTEM SET ssl_max_protocol_version = 'TLSv1.2'").Close(), "22023")
	require.ErrorContains(t, v.root.Exec(v.ctx, "ALTER SYSTEM SET ssl_min_protocol_version = 'TLSv1.1'").Close(), "0A000")
	v.must(t, v.root, "ALTER SYSTEM RESET ssl_min_protocol_version")
	v.set(t, "ssl_max_protocol_version", "TLSv1.2")
	requireVersions(tls.VersionTLS12)
}

// startDirectory starts Debian's OpenLDAP, and returns its ports for ldap and ldaps. Only the user "search" can search, and a name
// without a password is an anonymous bind.
func startDirectory(t *testing.T, certs string) (plain, secure string) {
	dir := t.TempDir()
	entries := "dn: dc=example\nobjectClass: domain\ndc: example\n"
	for uid, host := range map[string]string{"search": "none", "eve": "alone", "root": "twin", "app": "twin"} {
		entries += fmt.Sprintf("\ndn: uid=%s,dc=example\nobjectClass: account\nobjectClass: simpleSecurityObject\nuid: %[1]s\nhost: %s\nuserPassword: ldap \"%[1]s\"\n", uid, host)
	}
	config := strings.NewReplacer("DIR", dir, "CERTS", certs).Replace(`include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
moduleload /usr/lib/ldap/back_mdb.so
allow bind_anon_dn
TLSCertificateFile CERTS/node.crt
TLSCertificateKeyFile CERTS/node.key
database mdb
dbnosync
suffix dc=example
directory DIR
access to * by dn.exact="uid=search,dc=example" read by * auth
`)
	file := filepath.Join(dir, "slapd.conf")
	require.NoError(t, os.WriteFile(file, []byte(config), 0o600))
	load := exec.Command(slapd, "-T", "add", "-f", file)
	load.Stdin = strings.NewReader(entries)
	out, err := load.CombinedOutput()
	require.NoError(t, err, "%s", out)
	for range 5 { // another process may take a port first
		ports := [2]string(freePorts(t, 2))
		cmd := exec.CommandContext(t.Context(), slapd, "-d", "none", "-f", file, "-h", "ldap://127.0.0.1:"+ports[0]+" ldaps://127.0.0.1:"+ports[1])
		log, ended := &lockedBuffer{}, make(chan struct{})
		cmd.Stderr = log
		require.NoError(t, cmd.Start())
		go func() { _ = cmd.Wait(); close(ended) }()
		t.Cleanup(func() { <-ended })
		require.Eventually(t, func() bool {
			c, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Second}, "tcp", "127.0.0.1:"+ports[1], &tls.Config{RootCAs: rootsIn(t, certs)})
			if err == nil {
				c.Close()
			}
			return err == nil || strings.Contains(log.String(), "slapd stopped")
		}, time.Minute, 20*time.Millisecond)
		if !strings.Contains(log.String(), "slapd stopped") {
			return ports[0], ports[1]
		}
		t.Log(log.String())
	}
	t.Fatal("slapd does not start")
	return "", ""
}

const slapd = "/usr/sbin/slapd"

// freePorts returns n different ports that are not in use.
func freePorts(t *testing.T, n int) (ports []string) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		ports = append(ports, fmt.Sprint(l.Addr().(*net.TCPAddr).Port))
	}
	return ports
}

func TestLDAP(t *testing.T) {
	if _, err := os.Stat(slapd); err != nil {
		t.Skip("slapd is not installed")
	}
	v := loginNode(t)
	plain, secure := startDirectory(t, v.dir)
	v.must(t, v.root, `CREATE USER "e*"; CREATE USER twin; CREATE USER alone`)
	expand := strings.NewReplacer(
		"SERVER", "ldapserver=127.0.0.1 ldapport="+plain, "PLAIN", plain, "SECURE", secure, "SIMPLE", `ldapprefix="uid=" ldapsuffix=",dc=example"`,
		"BASE", `ldapbasedn="dc=example"`, "BIND", `ldapbinddn="uid=search,dc=example" ldapbindpasswd="ldap ""search"""`).Replace
	const right, eve = `ldap "eve"`, "ldap:uid=eve,dc=example"
	logIn := func(v *victim, role, password string) string {
		cfg, err := pgconn.ParseConfig(v.url(role))
		require.NoError(t, err)
		cfg.Password = password
		return v.identity(t)(pgconn.ConnectConfig(v.ctx, cfg))
	}
	for _, c := range []struct{ options, role, password, want string }{
		{"SERVER SIMPLE", "eve", right, eve},
		{"SERVER SIMPLE", "eve", evesPassword, ""},
		{"SERVER SIMPLE", "eve", "", ""},
		{"SERVER SIMPLE", "root", `ldap "root"`, ""},
		{"SERVER SIMPLE ldaptls=1", "eve", right, eve},
		{"ldapserver=127.0.0.1 ldapport=SECURE ldapscheme=ldaps SIMPLE", "eve", right, eve},
		{`ldapserver="127.0.0.1:1 127.0.0.1:PLAIN" SIMPLE`, "eve", right, eve},
		{"SERVER BASE", "eve", right, ""},
		{"SERVER BASE BIND", "eve", right, eve},
		{"SERVER BASE BIND", "eve", "wrong", ""},
		{"SERVER BASE BIND", "e*", right, ""},
		{"SERVER BASE BIND ldapsearchattribute=host", "alone", right, eve},
		{"SERVER BASE BIND ldapsearchattribute=host", "twin", `ldap "app"`, ""},
		{`SERVER BASE BIND ldapsearchfilter="(&(uid=$username)(host=twin))"`, "eve", right, ""},
		{`ldapurl="ldaps://127.0.0.1:SECURE/dc=example??sub?(|(uid=$username)(host=$username))" BIND`, "alone", right, eve},
	} {
		v.set(t, "hba_rules", "hostssl all all all ldap "+expand(c.options))
		require.Equal(t, c.want, logIn(v, c.role, c.password), "%+v", c)
	}
	v.set(t, "hba_rules", strings.TrimSpace(v.must(t, v.root, "SHOW hba_rules")))
	require.Equal(t, eve, logIn(v, "eve", right), "the result of SHOW can be set again")
	v.must(t, v.root, "GRANT pg_monitor TO eve")
	browser := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: rootsIn(t, v.dir)}, DisableKeepAlives: true}}
	for password, want := range map[string]int{right: http.StatusOK, evesPassword: http.StatusUnauthorized} {
		reply, err := browser.Post(v.node.ConsoleURL()+"api/login", "", strings.NewReader(fmt.Sprintf(`{"role": "eve", "password": %q}`, password)))
		require.NoError(t, err)
		reply.Body.Close()
		require.Equal(t, want, reply.StatusCode, "in the console")
	}
	v.requireHidden(t, `search""`)
	v.requireHidden(t, `search\"`)

	stranger := loginNode(t) // has another authority
	for _, options := range []string{"SERVER SIMPLE ldaptls=1", "ldapurl=ldaps://127.0.0.1:SECURE SIMPLE"} {
		stranger.set(t, "hba_rules", "hostssl all all all ldap "+expand(options))
		require.Empty(t, logIn(stranger, "eve", right), options)
	}
	require.Contains(t, stranger.log.String(), "unknown authority")
}

// TestSingleSignOn runs server/console/web/test/signon.js. SPANLITE_OAUTH_PSQL names a psql whose libpq has the device flow.
func TestSingleSignOn(t *testing.T) {
	const web = "../../server/console/web"
	if testing.Short() {
		t.Skip("-short: starts a browser")
	}
	browser, err := exec.LookPath("chromium")
	if _, noClient := exec.LookPath("psql"); err != nil || noClient != nil {
		t.Skip("chromium or psql is not installed")
	}
	if _, err := os.Stat(web + "/node_modules/oidc-provider"); err != nil {
		t.Skip("'make console' has not installed the packages of the test")
	}
	v := loginNode(t)
	root := filepath.Join(v.dir, "client.root")
	setup, err := json.Marshal(map[string]string{
		"browser": browser, "console": v.node.ConsoleURL(), "certs": v.dir, "psql": os.Getenv("SPANLITE_OAUTH_PSQL"),
		"root": v.url("root") + "&sslcert=" + root + ".crt&sslkey=" + root + ".key", "ada": v.url("ada"),
	})
	require.NoError(t, err)
	script := exec.CommandContext(t.Context(), "node", "--test-reporter=spec", "test/signon.js")
	script.Dir, script.Env = web, append(os.Environ(), "SIGNON_TEST="+string(setup))
	script.Stdout, script.Stderr = t.Output(), t.Output()
	require.NoError(t, script.Run())
	v.requireHidden(t, "secret-of-the-console")
}
