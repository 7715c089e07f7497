// Package openid validates the tokens of OpenID providers, and performs the authorization code flow for the console.
//
// A token is a signed JWT. The node checks it with the public keys of the provider, so it does not learn of a revoked token before
// this expires.
package openid

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/sync/singleflight"

	"github.com/spanlite/spanlite/server/login"
	"github.com/spanlite/spanlite/sql/settings/hba"
)

const (
	requestTimeout = 10 * time.Second
	// providerTTL is how long the keys of a provider are trusted without a new look. A withdrawn key is valid until then.
	providerTTL = 10 * time.Minute
	// keysInterval is the least time between two requests for the keys of a provider. Each forged token asks for them.
	keysInterval = 500 * time.Millisecond
)

// algorithms are those with public keys. "none" and HMAC are missing on purpose.
var algorithms = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA}

// Client implements login.OpenID. It is safe for concurrent use.
type Client struct {
	transport http.RoundTripper
	// providers maps an issuer to its *provider. discoveries joins concurrent requests to one issuer.
	providers   sync.Map
	discoveries singleflight.Group
}

// provider is the result of a discovery. It is immutable.
type provider struct {
	endpoint oauth2.Endpoint
	keys     oidc.KeySet
	expires  time.Time
}

// New returns a Client. roots are the authorities for the certificates of providers, or nil for those of the system.
func New(roots *x509.CertPool) *Client {
	// Requests are rare, and the Client has no Close for idle connections.
	return &Client{transport: secureOnly{&http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
	}}}
}

// secureOnly refuses unprotected URLs, to which a discovery document or a redirection could lead.
type secureOnly struct{ next http.RoundTripper }

func (t secureOnly) RoundTrip(r *http.Request) (*http.Response, error) {
	if !hba.IsSecureURL(r.URL.String()) {
		return nil, errors.New("the URL does not use https")
	}
	return t.next.RoundTrip(r)
}

// paced delays requests that follow each other too soon. oidc.RemoteKeySet makes one request at a time.
type paced struct {
	next http.RoundTripper
	last time.Time
}

func (t *paced) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(keysInterval - time.Since(t.last))
	t.last = time.Now()
	return t.next.RoundTrip(r)
}

func using(ctx context.Context, transport http.RoundTripper) context.Context {
	return oidc.ClientContext(ctx, &http.Client{Transport: transport, Timeout: requestTimeout})
}

func (c *Client) discover(ctx context.Context, issuer string) (*provider, error) {
	if p, ok := c.providers.Load(issuer); ok && time.Now().Before(p.(*provider).expires) {
		return p.(*provider), nil
	}
	p, err, _ := c.discoveries.Do(issuer, func() (any, error) {
		found, err := oidc.NewProvider(using(context.WithoutCancel(ctx), c.transport), issuer)
		if err != nil {
			return nil, err
		}
		var document struct {
			Keys string `json:"jwks_uri"`
		}
		if err := found.Claims(&document); err != nil {
			return nil, err
		}
		keys := oidc.NewRemoteKeySet(using(context.Background(), &paced{next: c.transport}), document.Keys)
		p := &provider{found.Endpoint(), keys, time.Now().Add(providerTTL)}
		c.providers.Store(issuer, p)
		return p, nil
	})
	if err != nil {
		return nil, fmt.Errorf("discover the OpenID provider %s: %w", issuer, err)
	}
	return p.(*provider), nil
}

// verify checks the signature, the issuer, the audience and the times of a token, and returns its claims.
func (c *Client) verify(ctx context.Context, p hba.Provider, audience, token string) (claims, error) {
	found, err := c.discover(ctx, p.Issuer)
	if err != nil {
		return nil, err
	}
	valid, err := oidc.NewVerifier(p.Issuer, found.keys, &oidc.Config{ClientID: audience, SupportedSigningAlgs: algorithms}).Verify(ctx, token)
	if err != nil {
		return nil, err
	}
	var all claims
	err = valid.Claims(&all)
	return all, err
}

type claims map[string]any

// user returns the name of the user.
func (c claims) user(claim string) (string, error) {
	name, _ := c[claim].(string)
	if name == "" {
		return "", fmt.Errorf("the token has no claim %q", claim)
	}
	if verified := c["email_verified"]; claim == "email" && (verified == false || verified == "false") {
		return "", errors.New("the provider has not verified the user's email address")
	}
	return name, nil
}

// requestScopes only ask for claims or for a kind of token. Providers need not repeat them in an access token.
var requestScopes = []string{"openid", "profile", "email", "address", "phone", "offline_access"}

// defaultScope, alone or after the name of an API, asks for all scopes that an administrator has granted to the client.
const defaultScope = ".default"

// checkScopes returns an error unless the token grants all required scopes. For api://shop/read, some providers grant "read".
func (c claims) checkScopes(required string) error {
	var granted []string
	for _, claim := range []string{"scope", "scp"} {
		values, isList := c[claim].([]any)
		if !isList {
			values = []any{c[claim]}
		}
		for _, v := range values {
			text, _ := v.(string)
			granted = append(granted, strings.Fields(text)...)
		}
	}
	for scope := range strings.FieldsSeq(required) {
		short := scope[strings.LastIndexByte(scope, '/')+1:]
		if slices.Contains(requestScopes, scope) || short == defaultScope {
			continue
		}
		// A short name that is also a scope of OpenID Connect, such as "profile", may have been granted as that.
		if !slices.Contains(granted, scope) && (!slices.Contains(granted, short) || slices.Contains(requestScopes, short)) {
			return fmt.Errorf("the token lacks the scope %q", scope)
		}
	}
	return nil
}

// No standard names the claim with the type of a token. typeClaims has the names that providers use, in lower case and without
// underscores. otherTokens matches the types that must not log in.
var (
	typeClaims  = []string{"typ", "type", "use", "tokenuse", "tokenusage", "tokentype", "tokenname"}
	otherTokens = regexp.MustCompile(`^(refresh|offline|logout|id)[-_ ]?(token)?$`)
)

// checkAccessType returns an error if a verified token says that it is no access token. A provider signs its ID tokens, refresh
// tokens and logout tokens with the same keys (RFC 8725, section 3.11). Many providers give access tokens no type, so none is required.
func (c claims) checkAccessType(token string) error {
	var header struct {
		Type string `json:"typ"`
	}
	encoded, _, _ := strings.Cut(token, ".")
	if text, err := base64.RawURLEncoding.DecodeString(encoded); err != nil || json.Unmarshal(text, &header) != nil {
		return errors.New("the token has no compact form")
	}
	kind := strings.TrimPrefix(strings.ToLower(header.Type), "application/")
	declared := kind == "at+jwt" // RFC 9068
	if !declared && kind != "" && kind != "jwt" {
		return fmt.Errorf("the token has the type %q, and is no access token", header.Type)
	}
	for claim, value := range c {
		name := strings.ToLower(strings.ReplaceAll(claim, "_", ""))
		text, _ := value.(string)
		switch kind := strings.ToLower(text); {
		case kind == "" || !slices.Contains(typeClaims, name):
		case kind == "bearer" || strings.HasPrefix(kind, "access"):
			declared = declared || name != "tokentype" // OAuth calls all tokens "Bearer"
		case name == "typ" || name == "tokenuse" || otherTokens.MatchString(kind): // the other claims can also describe the user
			return fmt.Errorf("the token has the type %q, and is no access token", text)
		}
	}
	if declared {
		return nil
	}
	for _, claim := range []string{"nonce", "at_hash", "c_hash", "events"} {
		if _, ok := c[claim]; ok {
			return fmt.Errorf("the token has the claim %q, and so is no access token", claim)
		}
	}
	return nil
}

// CheckAccessToken implements login.OpenID.
func (c *Client) CheckAccessToken(ctx context.Context, p hba.Provider, token string) (string, error) {
	all, err := c.verify(ctx, p, p.Audience, token)
	if err == nil {
		err = cmp.Or(all.checkAccessType(token), all.checkScopes(p.Scope))
	}
	if err != nil {
		return "", err
	}
	return all.user(p.Claim)
}

// CheckIDToken implements login.OpenID.
func (c *Client) CheckIDToken(ctx context.Context, p hba.Provider, token, nonce string) (string, error) {
	all, err := c.verify(ctx, p, p.ClientID, token)
	if err != nil {
		return "", err
	}
	if all["nonce"] != nonce {
		return "", errors.New("the ID token belongs to another attempt to log in")
	}
	if party, ok := all["azp"]; ok && party != p.ClientID {
		return "", errors.New("the ID token was issued to another client")
	}
	return all.user(p.Claim)
}

func (c *Client) config(ctx context.Context, p hba.Provider, f login.Flow) (*oauth2.Config, error) {
	found, err := c.discover(ctx, p.Issuer)
	if err != nil {
		return nil, err
	}
	scopes := strings.Fields(p.Scope)
	if !slices.Contains(scopes, oidc.ScopeOpenID) {
		scopes = append(scopes, oidc.ScopeOpenID)
	}
	return &oauth2.Config{ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: found.endpoint, RedirectURL: f.Redirect, Scopes: scopes}, nil
}

// AuthorizationURL implements login.OpenID.
func (c *Client) AuthorizationURL(ctx context.Context, p hba.Provider, f login.Flow) (string, error) {
	cfg, err := c.config(ctx, p, f)
	if err != nil {
		return "", err
	}
	if !hba.IsSecureURL(cfg.Endpoint.AuthURL) { // the browser would also follow javascript:
		return "", errors.New("the authorization endpoint of the provider does not use https")
	}
	return cfg.AuthCodeURL(f.State(), oidc.Nonce(f.Nonce()), oauth2.S256ChallengeOption(f.Verifier)), nil
}

// Redeem implements login.OpenID.
func (c *Client) Redeem(ctx context.Context, p hba.Provider, f login.Flow, code string) (string, error) {
	cfg, err := c.config(ctx, p, f)
	if err != nil {
		return "", err
	}
	tokens, err := cfg.Exchange(using(ctx, c.transport), code, oauth2.VerifierOption(f.Verifier))
	if err != nil {
		return "", err
	}
	token, _ := tokens.Extra("id_token").(string)
	if token == "" {
		return "", errors.New("the provider has sent no ID token")
	}
	return token, nil
}
