// Package hba parses and applies rules for host-based authentication: which clients may log in, and how they authenticate. The
// syntax is that of PostgreSQL's pg_hba.conf. The rules are a cluster setting, so all nodes have the same rules.
//
//	# type   database  user      address        method
//	hostssl  all       root      all            cert
//	host     app       app,+ops  10.0.0.0/8     scram-sha-256
//	host     all       all       all            reject
//
// The first rule that matches the connection type, database, user and address decides. If no rule matches, the login is rejected.
// "local" rules never match, because Spanlite has no Unix-domain sockets. Unsupported features are errors: other methods, GSSAPI,
// host names, unknown options, and files of names.
//
// Source: PostgreSQL 18 manual, chapter 20 "Client Authentication".
package hba

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Method is an authentication method.
type Method string

// Authentication methods.
const (
	Trust  Method = "trust"
	Reject Method = "reject"
	SCRAM  Method = "scram-sha-256"
	// Cert requires a client certificate whose name is that of the role, or is mapped to it.
	Cert Method = "cert"
	// CertOrSCRAM accepts such a certificate. Clients without a certificate need a password.
	CertOrSCRAM Method = "cert-or-scram-sha-256"
	// LDAP lets a directory check the password.
	LDAP Method = "ldap"
	// OAuth requires a token of an OpenID provider.
	OAuth Method = "oauth"
)

// Rule is one line.
type Rule struct {
	Line int
	// Type is "local", "host", "hostssl" or "hostnossl".
	Type             string
	Databases, Users []Name
	// Address is the text of the address. It is empty for "local".
	Address string
	Method  Method
	// Options are the options as they were written. The remaining fields have their meaning.
	Options []Option
	// Map names one of the Maps, or is empty. UsesDN means that the name of a certificate is its whole subject.
	Map    string
	UsesDN bool
	// Provider is set for OAuth, and Directory for LDAP.
	Provider  *Provider
	Directory *Directory

	from netip.Prefix // the zero Prefix if the rule applies to all addresses
}

// Name is a database or role name in a rule. A quoted name has no special meaning.
type Name struct {
	Text   string
	Quoted bool

	start, end int // the place in the line
}

func (n Name) isAll() bool   { return !n.Quoted && n.Text == "all" }
func (n Name) isGroup() bool { return !n.Quoted && strings.HasPrefix(n.Text, "+") }

func (n Name) matchesRole(role string, member func(role, group string) bool) bool {
	if n.isGroup() {
		return member(role, n.Text[1:])
	}
	return n.isAll() || n.Text == role
}

// Login describes a login attempt.
type Login struct {
	Database, User string
	Addr           netip.Addr
	Encrypted      bool
}

// Rules are the rules in the order in which they apply.
type Rules []Rule

// Setting is the name of the cluster setting that contains the rules.
const Setting = "hba_rules"

func invalid(line int, format string, args ...any) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "line %d: "+format, append([]any{line}, args...)...)
}

// Parse parses rules. An error contains the line number.
func Parse(text string) (Rules, error) { return parseLines(text, parseRule) }

// parseLines calls parse for each line that has fields.
func parseLines[T any](text string, parse func(line int, fields [][]Name) (T, error)) ([]T, error) {
	var rules []T
	for i, line := range strings.Split(text, "\n") {
		fields, err := split(i+1, line)
		if err != nil {
			return nil, err
		}
		if len(fields) == 0 {
			continue
		}
		r, err := parse(i+1, fields)
		if err != nil {
			return nil, err
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// split splits a line into fields, and each field into the names of its list.
func split(line int, text string) (fields [][]Name, err error) {
	var field []Name
	var word strings.Builder
	quoted, inQuotes, open := false, false, false
	start, i := 0, 0
	endWord := func() {
		if open {
			field = append(field, Name{word.String(), quoted, start, i})
		}
		word.Reset()
		quoted, open = false, false
	}
	endField := func() {
		endWord()
		if field != nil {
			fields, field = append(fields, field), nil
		}
	}
	for ; i < len(text); i++ {
		if !open {
			start = i
		}
		switch c := text[i]; {
		case inQuotes && strings.HasPrefix(text[i:], `""`):
			word.WriteByte(c)
			i++
		case c == '"':
			inQuotes, quoted, open = !inQuotes, true, true
		case inQuotes:
			word.WriteByte(c)
		case c == '#':
			endField()
			return fields, nil
		case c == ',':
			if !open {
				return nil, invalid(line, "a name is missing before a comma")
			}
			endWord()
		case c == ' ' || c == '\t' || c == '\r':
			if !open && field != nil { // the list continues after a comma
				continue
			}
			endField()
		default:
			word.WriteByte(c)
			open = true
		}
	}
	if inQuotes {
		return nil, invalid(line, "a quote is not closed")
	}
	endField()
	return fields, nil
}

func parseRule(line int, fields [][]Name) (r Rule, err error) {
	single := func(what string) (string, error) {
		if len(fields) == 0 {
			return "", invalid(line, "the %s is missing", what)
		}
		f := fields[0]
		fields = fields[1:]
		if len(f) != 1 {
			return "", invalid(line, "there can be one %s only", what)
		}
		return f[0].Text, nil
	}
	list := func(what string) ([]Name, error) {
		if len(fields) == 0 {
			return nil, invalid(line, "the %s is missing", what)
		}
		f := fields[0]
		fields = fields[1:]
		for _, n := range f {
			if strings.HasPrefix(n.Text, "/") || !n.Quoted && strings.HasPrefix(n.Text, "@") { // quotes do not escape a pattern
				return nil, invalid(line, "files of names and patterns are not supported: %s", n.Text)
			}
		}
		return f, nil
	}
	r.Line = line
	if r.Type, err = single("connection type"); err != nil {
		return r, err
	}
	if !slices.Contains([]string{"local", "host", "hostssl", "hostnossl"}, r.Type) {
		return r, invalid(line, "connection type \"%s\" is not supported (local, host, hostssl, hostnossl are)", r.Type)
	}
	if r.Databases, err = list("database"); err != nil {
		return r, err
	}
	if r.Users, err = list("role"); err != nil {
		return r, err
	}
	if r.Type != "local" {
		if r.Address, err = single("address"); err != nil {
			return r, err
		}
		if r.Address != "all" {
			if r.from, err = parseAddress(line, r.Address, &fields); err != nil {
				return r, err
			}
		}
	}
	method, err := single("method")
	if err != nil {
		return r, err
	}
	r.Method = Method(method)
	switch r.Method {
	case Trust, Reject, SCRAM, LDAP, OAuth:
	case Cert, CertOrSCRAM:
		if r.Type != "hostssl" {
			return r, invalid(line, "method \"%s\" needs the connection type hostssl", method)
		}
	default:
		return r, invalid(line, "method \"%s\" is not supported (trust, reject, scram-sha-256, cert, cert-or-scram-sha-256, ldap, oauth are)", method)
	}
	if err := r.setOptions(slices.Concat(fields...)); err != nil {
		return r, invalid(line, "%v", err)
	}
	return r, nil
}

// parseAddress parses ADDRESS/BITS, or an address and the mask in the next field.
func parseAddress(line int, address string, fields *[][]Name) (p netip.Prefix, err error) {
	if strings.Contains(address, "/") {
		if p, err = netip.ParsePrefix(address); err != nil {
			return p, invalid(line, "invalid address \"%s\"", address)
		}
		return p.Masked(), nil
	}
	addr, err := netip.ParseAddr(address)
	if err != nil {
		return p, invalid(line, "\"%s\" is no IP address; host names are not supported", address)
	}
	if len(*fields) < 2 {
		return p, invalid(line, "the mask or the method is missing")
	}
	mask := (*fields)[0][0].Text
	*fields = (*fields)[1:]
	m, err := netip.ParseAddr(mask)
	if err != nil || m.Is4() != addr.Is4() {
		return p, invalid(line, "invalid mask \"%s\"", mask)
	}
	bits, ended := 0, false
	for _, b := range m.AsSlice() {
		for i := 7; i >= 0; i-- {
			one := b>>i&1 == 1
			if one && ended {
				return p, invalid(line, "invalid mask \"%s\"", mask)
			}
			ended = !one
			if one {
				bits++
			}
		}
	}
	return netip.PrefixFrom(addr, bits).Masked(), nil
}

// Network returns the address and mask of a rule as the view pg_hba_file_rules shows them.
func (r *Rule) Network() (address, mask string) {
	if !r.from.IsValid() {
		return r.Address, ""
	}
	b := make([]byte, r.from.Addr().BitLen()/8)
	for i := range r.from.Bits() {
		b[i/8] |= 0x80 >> (i % 8)
	}
	m, _ := netip.AddrFromSlice(b)
	return r.from.Addr().String(), m.String()
}

// Match returns the first rule that matches a login, or nil. member reports whether a role is a member of a group.
func (rules Rules) Match(l Login, member func(role, group string) bool) *Rule {
	for i := range rules {
		if r := &rules[i]; r.MatchesConnection(l) && r.database(l, member) && r.user(l, member) {
			return r
		}
	}
	return nil
}

// Admit reports whether a role can log in to a database from somewhere. It tries one address of each rule, which is the loopback
// address for a rule with all addresses.
func (rules Rules) Admit(role, database string, member func(role, group string) bool) bool {
	return slices.ContainsFunc(rules, func(r Rule) bool {
		l := Login{Database: database, User: role, Addr: netip.AddrFrom4([4]byte{127, 0, 0, 1}), Encrypted: r.Type != "hostnossl"}
		if !r.MatchesConnection(l) {
			l.Addr = r.from.Addr()
		}
		first := rules.Match(l, member)
		return r.Type != "local" && first != nil && first.Method != Reject
	})
}

// MatchesConnection reports whether the rule applies to the type and the address of a connection.
func (r *Rule) MatchesConnection(l Login) bool {
	if r.Type == "local" || r.Type == "hostssl" && !l.Encrypted || r.Type == "hostnossl" && l.Encrypted {
		return false
	}
	return !r.from.IsValid() || r.from.Contains(l.Addr.Unmap())
}

func (r *Rule) database(l Login, member func(role, group string) bool) bool {
	return slices.ContainsFunc(r.Databases, func(n Name) bool {
		if !n.Quoted {
			switch n.Text {
			case "all":
				return true
			case "sameuser":
				return l.Database == l.User
			case "samerole", "samegroup":
				return member(l.User, l.Database)
			case "replication":
				return false // it stands for physical replication; logical replication matches by its database
			}
		}
		return n.Text == l.Database
	})
}

func (r *Rule) user(l Login, member func(role, group string) bool) bool {
	return slices.ContainsFunc(r.Users, func(n Name) bool { return n.matchesRole(l.User, member) })
}
