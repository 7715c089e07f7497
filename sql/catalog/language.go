package catalog

import "github.com/spanlite/spanlite/sql/sqlstate"

// LanguageGrants are the privileges on a language for functions. The languages are built in, so a database has such a descriptor
// only after a GRANT or REVOKE.
type LanguageGrants struct {
	Header `d:"1"`
}

// DescKind returns KindLanguage.
func (*LanguageGrants) DescKind() Kind { return KindLanguage }

// languages are the built-in languages. Only superusers can use the untrusted ones.
var languages = []struct {
	oid     ID
	name    string
	trusted bool
}{{12, "internal", false}, {13, "c", false}, {14, "sql", true}, {13563, "plpgsql", true}}

// OID returns the OID of the language.
func (l Language) OID() ID { return languageOID(l.String()) }

// OID returns the OID of the language.
func (l *LanguageGrants) OID() ID { return languageOID(l.Name) }

func languageOID(name string) ID {
	for _, l := range languages {
		if l.name == name {
			return l.oid
		}
	}
	return 0
}

// LanguageName returns the name of the language with the OID, or "" if there is none.
func LanguageName(oid ID) string {
	for _, l := range languages {
		if l.oid == oid {
			return l.name
		}
	}
	return ""
}

// Language returns the privileges on a language, and whether roles other than superusers can use it. Without a GRANT or REVOKE, the
// result is not stored and has no ID.
func (c *Collection) Language(name string) (grants *LanguageGrants, trusted bool, err error) {
	for _, l := range languages {
		if l.name != name {
			continue
		}
		if g, ok := c.known(nameKey{c.Path.Database, ClassLanguage, name}).(*LanguageGrants); ok {
			return g, l.trusted, nil
		}
		return &LanguageGrants{Header{Name: name, Database: c.Path.Database}}, l.trusted, nil
	}
	return nil, false, sqlstate.New(sqlstate.UndefinedObject, "language %q does not exist", name)
}

// CheckLanguage returns an error if the role may not create functions in a language.
func (c *Collection) CheckLanguage(role ID, name string) error {
	l, trusted, err := c.Language(name)
	if err != nil {
		return err
	}
	if have, _ := c.Rights().Privileges(role, l); have == 0 || !trusted && !c.Rights().IsSuperuser(role) {
		return PermissionDenied(l)
	}
	return nil
}
