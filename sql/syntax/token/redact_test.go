package token

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWithoutConstants(t *testing.T) {
	for sql, want := range map[string]string{
		"SELECT a, 1.5 /* secret */ FROM \"T\"\n  WHERE b = $1 -- secret": `SELECT a, ? FROM "T" WHERE b = $1`,
		`ALTER ROLE r PASSWORD E'sec\'ret'`:                               "ALTER ROLE r PASSWORD ?",
		"WITH t AS MATERIALIZED (VALUES (U&'secret', x'ab', 7)) TABLE t":  "WITH t AS MATERIALIZED (VALUES (?, ?, ?)) TABLE t",
		"DO $f$ BEGIN PERFORM 'secret'; END $f$":                          "DO ?",
		"SELECT 'sec'\n'ret', 'unterminated secret":                       "SELECT ?, ...",
	} {
		require.Equal(t, want, WithoutConstants(sql, 100))
	}
	require.Equal(t, "SELECT ...", WithoutConstants("SELECT äöü", 10))
}

func TestWithoutStrings(t *testing.T) {
	for sql, want := range map[string]string{
		"ALTER ROLE r PASSWORD $$secret$$":                                  "ALTER ROLE r PASSWORD ?",
		"DO $f$ BEGIN DELETE FROM t WHERE a = 'secret'; END $f$ /* x */":    "DO $$ BEGIN DELETE FROM t WHERE a = ?; END $$",
		"SELECT 1; do language plpgsql 'BEGIN PERFORM ''secret''; END'":     "SELECT 1; do language plpgsql $$ BEGIN PERFORM ?; END $$",
		"CREATE FUNCTION f(a text = 'secret') AS $$ SELECT $x$secret$x$ $$": "CREATE FUNCTION f(a text = ?) AS $$ SELECT ? $$",
		"DO ''; SELECT 'secret'":                                            "DO $$  $$; SELECT ?",
		"INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET a = 'secret'":   "INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET a = ?",
	} {
		require.Equal(t, want, WithoutStrings(sql, "?"))
	}
}

func TestCommentTag(t *testing.T) {
	for sql, want := range map[string]string{
		"SELECT 1 /*a='b',key='v'*/":        "v",
		"SELECT 1 /* key='v', z='b' */ ;\n": "v",
		"SELECT 1; /*key='v'*/":             "v",
		" /*key='v'*/ SELECT 1 /*a='b'*/":   "v",
		"SELECT '/*key=''v''*/'":            "",
		"SELECT 1 /*monkey='v'*/":           "",
		"/*/":                               "",
	} {
		require.Equal(t, want, CommentTag(sql, "key"), sql)
	}
}
