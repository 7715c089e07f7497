package hba

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// Option is a name=value after the method of a rule.
type Option struct {
	Name, Value string

	start, end int // the place in the line
}

// Secret reports whether the value is a credential.
func (o Option) Secret() bool { return optionKinds[o.Name].secret }

var (
	withNames = []Method{Cert, CertOrSCRAM}
	onlyLDAP  = []Method{LDAP}
	onlyOAuth = []Method{OAuth}
)

// optionKinds has the supported options. PostgreSQL leaves audience and claim to its validator library, and has no console.
var optionKinds = map[string]struct {
	methods []Method
	// values are the permitted values, or nil for any.
	values []string
	secret bool
}{
	"map":        {methods: []Method{Cert, CertOrSCRAM, OAuth}},
	"clientname": {methods: withNames, values: []string{"CN", "DN"}},

	"issuer":                {methods: onlyOAuth},
	"scope":                 {methods: onlyOAuth},
	"audience":              {methods: onlyOAuth},
	"claim":                 {methods: onlyOAuth},
	"console_client_id":     {methods: onlyOAuth},
	"console_client_secret": {methods: onlyOAuth, secret: true},

	"ldapserver":          {methods: onlyLDAP},
	"ldapport":            {methods: onlyLDAP},
	"ldapscheme":          {methods: onlyLDAP, values: []string{"ldap", "ldaps"}},
	"ldaptls":             {methods: onlyLDAP, values: []string{"0", "1"}},
	"ldapprefix":          {methods: onlyLDAP},
	"ldapsuffix":          {methods: onlyLDAP},
	"ldapbasedn":          {methods: onlyLDAP},
	"ldapbinddn":          {methods: onlyLDAP},
	"ldapbindpasswd":      {methods: onlyLDAP, secret: true},
	"ldapsearchattribute": {methods: onlyLDAP},
	"ldapsearchfilter":    {methods: onlyLDAP},
	"ldapurl":             {methods: onlyLDAP},
}

// Provider has the options of the method OAuth.
type Provider struct {
	// Issuer identifies the OpenID provider. Scope has the scopes that a client must ask for, separated by spaces.
	Issuer, Scope string
	// Audience must be in the claim "aud" of a token. Claim names the claim with the name of the user.
	Audience, Claim string
	// ClientID and ClientSecret identify the console to the provider. Both may be empty. The secret may be sealed.
	ClientID, ClientSecret string
}

const discoveryPath = "/.well-known/openid-configuration"

// Discovery returns the URL of the document that describes the provider. libpq derives the issuer from it, so a final slash stays.
func (p *Provider) Discovery() string { return p.Issuer + discoveryPath }

// Directory has the options of the method LDAP.
type Directory struct {
	// Servers are URLs without a path, in the order in which they are tried.
	Servers  []string
	StartTLS bool
	// Without a BaseDN, the user binds as Prefix + name + Suffix.
	Prefix, Suffix string
	// With a BaseDN, the node binds as BindDN, and searches for the entry as which the user binds. BindPassword may be sealed.
	BaseDN, BindDN, BindPassword string
	// Filter has $username in place of the name. Scope is "base", "one" or "sub".
	Filter, Scope string
}

// options has the values of a rule's options by their names.
type options map[string]string

func (o options) hasAny(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { _, ok := o[name]; return ok })
}

// setOptions parses the fields after the method. Its errors quote no value that could be a part of a secret.
func (r *Rule) setOptions(words []Name) (err error) {
	values := options{}
	for _, w := range words {
		name, value, ok := strings.Cut(w.Text, "=")
		kind, known := optionKinds[name]
		switch {
		case !ok:
			return errors.New("authentication option not in name=value format")
		case !known && len(r.Options) > 0 && r.Options[len(r.Options)-1].Secret():
			return errors.New("unrecognized authentication option name after a secret")
		case !known:
			return fmt.Errorf("unrecognized authentication option name: %q", name)
		case !slices.Contains(kind.methods, r.Method):
			return fmt.Errorf("authentication option %q is not valid for authentication method %s", name, r.Method)
		case kind.values != nil && !slices.Contains(kind.values, value):
			return fmt.Errorf("invalid value for %s: %q", name, value)
		case values.hasAny(name):
			return fmt.Errorf("authentication option %q is repeated", name)
		}
		values[name] = value
		r.Options = append(r.Options, Option{name, value, w.start, w.end})
	}
	if r.Map = values["map"]; r.Map == "" && values.hasAny("map") {
		return errors.New("the name of the map is empty")
	}
	r.UsesDN = values["clientname"] == "DN"
	switch r.Method {
	case OAuth:
		r.Provider, err = values.provider()
	case LDAP:
		r.Directory, err = values.directory()
	}
	return err
}

func (o options) provider() (*Provider, error) {
	for _, name := range []string{"issuer", "scope", "audience"} {
		if o[name] == "" && (name != "scope" || !o.hasAny(name)) {
			return nil, fmt.Errorf("authentication method \"oauth\" requires argument %q to be set", name)
		}
	}
	p := &Provider{
		Issuer: strings.TrimSuffix(o["issuer"], discoveryPath), Scope: o["scope"], Audience: o["audience"], Claim: cmp.Or(o["claim"], "sub"),
		ClientID: o["console_client_id"], ClientSecret: o["console_client_secret"],
	}
	if !IsSecureURL(p.Issuer) || strings.ContainsAny(p.Issuer, "?#@") || strings.Contains(p.Issuer, "/.well-known/") {
		return nil, errors.New("the issuer must be an https URL without parameters; http is permitted only for loopback addresses")
	}
	if p.ClientID == "" && p.ClientSecret != "" {
		return nil, errors.New("console_client_secret needs console_client_id")
	}
	return p, nil
}

// IsSecureURL reports whether a URL uses HTTPS, or HTTP within this machine.
func IsSecureURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return false
	}
	return u.Scheme == "https" || u.Scheme == "http" && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

func (o options) directory() (*Directory, error) {
	scope, err := o.expandURL()
	if err != nil {
		return nil, err
	}
	d := &Directory{
		StartTLS: o["ldaptls"] == "1", Prefix: o["ldapprefix"], Suffix: o["ldapsuffix"],
		BaseDN: o["ldapbasedn"], BindDN: o["ldapbinddn"], BindPassword: o["ldapbindpasswd"], Scope: scope,
		Filter: cmp.Or(o["ldapsearchfilter"], "("+cmp.Or(o["ldapsearchattribute"], "uid")+"=$username)"),
	}
	scheme := cmp.Or(o["ldapscheme"], "ldap")
	port := cmp.Or(o["ldapport"], map[string]string{"ldap": "389", "ldaps": "636"}[scheme])
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return nil, fmt.Errorf("invalid LDAP port number: %q", port)
	}
	for server := range strings.FieldsSeq(o["ldapserver"]) {
		if _, _, err := net.SplitHostPort(server); err != nil {
			server = net.JoinHostPort(strings.Trim(server, "[]"), port)
		}
		d.Servers = append(d.Servers, scheme+"://"+server)
	}
	simple := o.hasAny("ldapprefix", "ldapsuffix")
	switch {
	case d.Servers == nil:
		return nil, errors.New(`authentication method "ldap" requires argument "ldapserver" to be set`)
	case simple && o.hasAny("ldapbasedn", "ldapbinddn", "ldapbindpasswd", "ldapsearchattribute", "ldapsearchfilter"):
		return nil, errors.New("cannot mix options for simple bind and search+bind modes")
	case !simple && d.BaseDN == "":
		return nil, errors.New(`authentication method "ldap" requires argument "ldapbasedn", "ldapprefix", or "ldapsuffix" to be set`)
	case o.hasAny("ldapsearchattribute") && o.hasAny("ldapsearchfilter"):
		return nil, errors.New("cannot use ldapsearchattribute together with ldapsearchfilter")
	case !strings.Contains(d.Filter, "$username"): // one password would be valid for all roles
		return nil, errors.New("the search filter must contain $username")
	case (d.BindDN == "") != (d.BindPassword == ""):
		return nil, errors.New("ldapbinddn and ldapbindpasswd need each other")
	case d.StartTLS && scheme == "ldaps":
		return nil, errors.New("cannot use ldaptls together with ldaps")
	}
	return d, nil
}

// expandURL sets the options for which ldapurl stands, and returns the scope of the search:
//
//	ldap[s]://host[:port]/basedn[?[attribute][?[scope][?[filter]]]]
func (o options) expandURL() (scope string, err error) {
	if !o.hasAny("ldapurl") {
		return "sub", nil
	}
	malformed := errors.New("could not parse LDAP URL")
	u, err := url.Parse(o["ldapurl"])
	if err != nil || u.Scheme != "ldap" && u.Scheme != "ldaps" || u.User != nil {
		return "", malformed
	}
	var query [3]string
	for i, part := range strings.Split(u.RawQuery, "?") {
		if i >= len(query) {
			return "", malformed
		}
		if query[i], err = url.PathUnescape(part); err != nil {
			return "", malformed
		}
	}
	attribute, _, _ := strings.Cut(query[0], ",")
	for name, value := range map[string]string{
		"ldapscheme": u.Scheme, "ldapserver": u.Hostname(), "ldapport": u.Port(), "ldapbasedn": strings.TrimPrefix(u.Path, "/"),
		"ldapsearchattribute": attribute, "ldapsearchfilter": query[2],
	} {
		if value == "" {
			continue
		}
		if o.hasAny(name) {
			return "", fmt.Errorf("cannot use %s together with an ldapurl that sets it", name)
		}
		o[name] = value
	}
	if scope = cmp.Or(query[1], "base"); !slices.Contains([]string{"base", "one", "sub"}, scope) {
		return "", malformed
	}
	return scope, nil
}

// ReplaceSecrets returns the text of rules, with the result of replace in place of each secret.
func ReplaceSecrets(text string, replace func(string) (string, error)) (string, error) {
	rules, err := Parse(text)
	if err != nil {
		return "", err
	}
	lines := strings.Split(text, "\n")
	for _, r := range rules {
		line := &lines[r.Line-1]
		for _, o := range slices.Backward(r.Options) {
			if !o.Secret() || o.Value == "" {
				continue
			}
			value, err := replace(o.Value)
			if err != nil {
				return "", err
			}
			*line = (*line)[:o.start] + o.Name + "=" + quote.Always(value) + (*line)[o.end:]
		}
	}
	return strings.Join(lines, "\n"), nil
}
