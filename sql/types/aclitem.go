package types

import (
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// ACLItem is a value of type aclitem: the privileges that one role has granted to another. Its text is
// grantee=privileges/grantor, with a letter for each privilege, and "*" after those that the grantee may grant. The grantee is ""
// for PUBLIC.
type ACLItem struct {
	Grantee, Grantor string
	// Privileges and GrantOption have one bit for each letter in ACLLetters.
	Privileges, GrantOption uint32
}

// ACLLetters are the letters of privileges, in the order in which they are shown.
const ACLLetters = "arwdDxtXUCTcsAm"

// ACLPrivileges are the names of the privileges in the order of ACLLetters. The caller must not change them.
var ACLPrivileges = [len(ACLLetters)]string{
	"INSERT", "SELECT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", "EXECUTE", "USAGE", "CREATE", "TEMPORARY", "CONNECT", "SET", "ALTER SYSTEM",
	"MAINTAIN",
}

func invalidACL(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidTextRepresentation, format, args...)
}

// ParseACLItem parses the text of an aclitem.
func ParseACLItem(s string) (a ACLItem, err error) {
	if a.Grantee, s, err = aclName(s); err != nil {
		return a, err
	}
	if !strings.HasPrefix(s, "=") {
		if a.Grantee != "group" && a.Grantee != "user" {
			return a, invalidACL("unrecognized key word: \"%s\"", a.Grantee).WithHint("ACL key word must be \"group\" or \"user\".")
		}
		if a.Grantee, s, err = aclName(s); err != nil {
			return a, err
		}
		if a.Grantee == "" {
			return a, invalidACL("missing name").WithHint("A name must follow the \"group\" or \"user\" key word.")
		}
		if !strings.HasPrefix(s, "=") {
			return a, invalidACL("missing \"=\" sign")
		}
	}
	last := uint32(0)
	for s = s[1:]; s != "" && (s[0] == '*' || s[0] >= 'a' && s[0] <= 'z' || s[0] >= 'A' && s[0] <= 'Z'); s = s[1:] {
		if s[0] == '*' {
			a.GrantOption |= last
			continue
		}
		i := strings.IndexByte(ACLLetters, s[0])
		if i < 0 {
			return a, invalidACL("invalid mode character: must be one of \"%s\"", ACLLetters)
		}
		last = 1 << i
		a.Privileges |= last
	}
	if !strings.HasPrefix(s, "/") {
		return a, sqlstate.Unsupported("an aclitem without a grantor")
	}
	if a.Grantor, s, err = aclName(s[1:]); err != nil {
		return a, err
	}
	if a.Grantor == "" {
		return a, invalidACL("a name must follow the \"/\" sign")
	}
	if s != "" {
		return a, invalidACL("extra garbage at the end of the ACL specification")
	}
	return a, nil
}

// parseACLItem is the input function of aclitem. The roles must exist.
func (s *Settings) parseACLItem(text string) (Datum, error) {
	a, err := ParseACLItem(text)
	for _, role := range []string{a.Grantee, a.Grantor} {
		if err == nil && role != "" && s != nil && s.Names != nil {
			_, err = s.Names.LookupReg(Regrole, quote.Always(role))
		}
	}
	return NewString(a.String()), err
}

// aclName reads the name of a role, and returns the text that follows it.
func aclName(s string) (name, rest string, err error) {
	s = strings.TrimLeft(s, " \t\n\r\v\f")
	var b strings.Builder
	quoted := false
	for ; s != "" && (quoted || plainInACL(s[0]) || s[0] == '"'); s = s[1:] {
		switch {
		case s[0] != '"':
			b.WriteByte(s[0])
		case quoted && strings.HasPrefix(s, `""`):
			b.WriteByte('"')
			s = s[1:]
		default:
			quoted = !quoted
		}
	}
	if b.Len() > nameMax {
		return "", "", sqlstate.New(sqlstate.NameTooLong, "identifier too long").WithDetail("Identifier must be less than %d characters.", nameMax+1)
	}
	return b.String(), strings.TrimLeft(s, " \t\n\r\v\f"), nil
}

func plainInACL(c byte) bool {
	return c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

// String returns the text of the item.
func (a ACLItem) String() string {
	var b strings.Builder
	writeACLName(&b, a.Grantee)
	b.WriteByte('=')
	for i := range len(ACLLetters) {
		if a.Privileges&(1<<i) != 0 {
			b.WriteByte(ACLLetters[i])
		}
		if a.GrantOption&(1<<i) != 0 {
			b.WriteByte('*')
		}
	}
	b.WriteByte('/')
	writeACLName(&b, a.Grantor)
	return b.String()
}

func writeACLName(b *strings.Builder, name string) {
	for i := range len(name) {
		if !plainInACL(name[i]) {
			b.WriteString(quote.Always(name))
			return
		}
	}
	b.WriteString(name)
}
