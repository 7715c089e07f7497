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
		"host all all all scram-sha-256 map=x":      "options are not supported",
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
	f.Fuzz(func(t *testing.T, text string) {
		rules, err := Parse(text)
		if err == nil {
			rules.Match(Login{Database: "d", User: "u", Addr: netip.MustParseAddr("::1")}, func(string, string) bool { return false })
		}
	})
}
