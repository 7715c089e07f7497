package config

import (
	"os"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func newFlags() *pflag.FlagSet {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, name := range []string{"config", "store", "sql-addr", "join", "join-token", "locality"} {
		f.String(name, "default", "")
	}
	f.Bool("insecure", false, "")
	f.Duration("gc-ttl", 0, "")
	return f
}

// read sets flags from a file "f" with the given text.
func read(t *testing.T, flags *pflag.FlagSet, text string) error {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("f", []byte(text), 0o600))
	return FromFile(flags, "f")
}

func TestPriority(t *testing.T) {
	f := newFlags()
	t.Setenv("SPANLITE_STORE", "environment")
	t.Setenv("SPANLITE_SQL_ADDR", "environment")
	t.Setenv("SPANLITE_JOIN", "")
	require.NoError(t, f.Parse([]string{"--store=flag"}))
	require.NoError(t, FromEnvironment(f, Names(f)...))
	require.NoError(t, read(t, f, "store: file\nsql-addr: file\njoin: [a:1, b:2]\n"))
	for name, want := range map[string][2]string{
		"store":    {"flag", "command line"},
		"sql-addr": {"environment", "SPANLITE_SQL_ADDR"},
		"join":     {"a:1,b:2", "f:3"},
		"locality": {"default", ""},
	} {
		require.Equal(t, want, [2]string{Values(f)[name], Source(f.Lookup(name))})
	}
	require.Equal(t, []string{"join", "sql-addr", "store"}, Changes(newFlags(), f))
}

func TestFiles(t *testing.T) {
	for text, want := range map[string]string{
		"":                        "",
		"# only a comment\n":      "",
		"---\n":                   "",
		"store: \"\"":             "",
		"insecure: true":          "",
		"\nsql_address: x":        `f:2: unknown key "sql_address"; did you mean "sql-addr"?`,
		"stroe: x":                `did you mean "store"?`,
		"shared_buffers: 1":       "spanlite start --help",
		"store: a\nstore: b":      "f:2: store is set twice",
		"store:":                  "store needs a value",
		"locality: {a: b}":        "locality needs a value",
		"gc-ttl: 5":               `f:1: invalid value "5" for gc-ttl: must be a duration`,
		"config: other":           "cannot have",
		"store=data":              "name: value",
		"store: [":                "f: yaml: line 1",
		"store: a\n---\njoin: b ": "single YAML document",
	} {
		if err := read(t, newFlags(), text); want == "" {
			require.NoError(t, err, text)
		} else {
			require.ErrorContains(t, err, want, text)
		}
	}
}

func TestEnvironment(t *testing.T) {
	for _, name := range []string{"SQL_ADRR", "GC_TTL", "PORT", "SERVICE_HOST", "URL", "HOST", "STARVE"} {
		t.Setenv(prefix+name, "x")
	}
	f := newFlags()
	require.Equal(t, map[string]string{"SPANLITE_SQL_ADRR": "SPANLITE_SQL_ADDR"}, Misspelled(f))
	require.ErrorContains(t, FromEnvironment(f, Names(f)...), `SPANLITE_GC_TTL: invalid value "x"`)
}

func TestSecretsAreHidden(t *testing.T) {
	for _, c := range [][3]string{
		{"join-token", "abc", "<hidden>"},
		{"join-token", "", ""},
		{"key-file", "/etc/key", "/etc/key"},
		{"sink", "https://ann:p@ss@host/path?key=abc", "https://<hidden>@host/path?<hidden>"},
	} {
		require.Equal(t, c[2], redact(c[0], c[1]))
	}
}
