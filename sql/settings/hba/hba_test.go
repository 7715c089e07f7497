package hba

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMatch checks that the first matching rule decides.
func TestMatch(t *testing.T) {
	rules, err := Parse(`# who      from where
hostssl all root all cert
host "all" app 10.1.0.0/16 trust
host app,stage app,+ops 10.0.0.0 255.0.0.0 scram-sha-256 # a comment
host sameuser all ::1/128 scram-sha-256
hostnossl all all all reject
local all all reject
`)
	require.NoError(t, err)
	require.Len(t, rules, 6)
	member := func(role, group string) bool { return role == group || role == "ann" && group == "ops" }
	for _, c := range []struct {
		login Login
		line  int // 0 means that no rule matches
	}{
		{Login{"x", "root", netip.MustParseAddr("1.2.3.4"), true}, 2},
		{Login{"x", "root", netip.MustParseAddr("1.2.3.4"), false}, 6},
		{Login{"app", "app", netip.MustParseAddr("10.1.2.3"), true}, 4},
		{Login{"all", "app", netip.MustParseAddr("10.1.2.3"), true}, 3},
		{Login{"stage", "ann", netip.MustParseAddr("::ffff:10.9.9.9"), true}, 4},
		{Login{"stage", "bob", netip.MustParseAddr("10.9.9.9"), true}, 0},
		{Login{"bob", "bob", netip.MustParseAddr("::1"), true}, 5},
		{Login{"x", "bob", netip.MustParseAddr("::1"), true}, 0},
	} {
		r := rules.Match(c.login, member)
		if c.line == 0 {
			require.Nil(t, r, "%+v", c.login)
			continue
		}
		require.NotNil(t, r, "%+v", c.login)
		require.Equal(t, c.line, r.Line, "%+v", c.login)
	}
}

// TestParseErrors checks that unsupported rules are errors, which contain the line number.
func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"host all all all md5":                      `line 1: method "md5" is not supported`,
		"\nhost all all all":                        "line 2: the method is missing",
		"hosts all all all trust":                   `line 1: connection type "hosts" is not supported`,
		"host all all example.com trust":            "no IP address",
		"host all all 10.0.0.0/33 trust":            "invalid address",
		"host all all 10.0.0.0 255.0.255.0 trust":   "invalid mask",
		"host all all all cert":                     "needs the connection type hostssl",
		"host all all all scram-sha-256 map=x":      `option "map" is not valid for authentication method scram-sha-256`,
		`host all "/^a" all reject`:                 "patterns are not supported",
		`host "/^a" all all reject`:                 "patterns are not supported",
		"host @names all all trust":                 "files of names",
		`host "all all all trust`:                   "a quote is not closed",
		"host all ,x all trust":                     "a name is missing",
		"host all all 10.0.0.0/8,11.0.0.0/8 reject": "one address only",
		"host all all all trust, reject":            "one method only",
		"hostgssenc all all all trust":              "not supported",
	} {
		_, err := Parse(text)
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("host all all 10.0.0.0 255.0.0.0 trust")
	f.Add(`host all all all ldap ldapurl=ldap://x/dc=x?uid?sub ldapbinddn=x ldapbindpasswd="y"`)
	f.Add(`m /(.*) \1`)
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ReplaceSecrets(text, func(s string) (string, error) { return s, nil })
		maps, _ := ParseMaps(text)
		maps.Roles("m", "u")
		rules, err := Parse(text)
		if err == nil {
			rules.Match(Login{Database: "d", User: "u", Addr: netip.MustParseAddr("::1")}, func(string, string) bool { return false })
		}
	})
}

func TestOptionErrors(t *testing.T) {
	const oauth, search = "oauth scope=s audience=a ", "ldap ldapserver=x ldapbasedn=dc=x "
	for method, want := range map[string]string{
		"oauth issuer=https://x scope=s":                      `requires argument "audience"`,
		"oauth issuer=https://x audience=a":                   `requires argument "scope"`,
		oauth + "issuer=http://example.com":                   "must be an https URL",
		oauth + "issuer=https://x delegate_ident_mapping=1":   "unrecognized authentication option",
		oauth + "issuer=https://x console_client_secret=hush": "needs console_client_id",
		"cert map=a map=b":                                    "repeated",
		"cert clientname=O":                                   "invalid value",
		"ldap ldapprefix=x":                                   `requires argument "ldapserver"`,
		"ldap ldapserver=x":                                   `requires argument "ldapbasedn"`,
		"ldap ldapurl=http://x":                               "could not parse",
		search + "ldapprefix=x":                               "cannot mix",
		search + "ldapport=x":                                 "invalid LDAP port",
		search + "ldapsearchfilter=(uid=ada)":                 "$username",
		search + "ldapbinddn=x ldapbindpasswd=a hush":         "not in name=value format",
		search + "ldapbinddn=x ldapbindpasswd=a,hush=b":       "after a secret",
	} {
		_, err := Parse("hostssl all all all " + method)
		require.ErrorContains(t, err, want, method)
		require.NotContains(t, err.Error(), "hush")
	}
}

func TestReplaceSecrets(t *testing.T) {
	const rule = "# first\nhost all all all ldap ldapurl=ldap://x/dc=x "
	got, err := ReplaceSecrets(rule+`ldapbindpasswd="a ""#b"c ldapbinddn=x # end`, func(s string) (string, error) { return "<" + s + ">", nil })
	require.NoError(t, err)
	require.Equal(t, rule+`ldapbindpasswd="<a ""#bc>" ldapbinddn=x # end`, got)
}

func TestMaps(t *testing.T) {
	maps, err := ParseMaps(`m /^(.*)@x$ \1
m ada +ops
m ada admin
m bob /^test_
m eve "all"
other zoe all`)
	require.NoError(t, err)
	member := func(role, group string) bool { return role == "ann" && group == "ops" }
	for c, want := range map[[3]string]bool{
		{"", "ada", "ada"}: true, {"", "ada", "admin"}: false, {"m", "ada", "ada"}: false, {"m", "ada", "ann"}: true,
		{"m", "ada@x", "ada"}: true, {"m", "ada@x\n", "ada"}: false, {"m", "all@x", "ada"}: false, {"m", "+ops@x", "ann"}: false,
		{"m", "/.@x", "ann"}: false, {"m", "bob", "test_1"}: true, {"m", "bob", "admin"}: false, {"m", "eve", "admin"}: false,
		{"m", "zoe", "admin"}: false, {"other", "zoe", "admin"}: true,
	} {
		require.Equal(t, want, maps.Permit(c[0], c[1], c[2], member), c)
	}
	require.Equal(t, []string{"admin"}, maps.Roles("m", "ada"))
	for _, text := range []string{"m a", "m a b c", "m a,b c", "m /( a", `m /a \1`} {
		_, err := ParseMaps(text)
		require.ErrorContains(t, err, "line 1", text)
	}
}
