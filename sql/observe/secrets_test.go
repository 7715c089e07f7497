package observe

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHideSecrets(t *testing.T) {
	for query, want := range map[string]string{
		"create role x password 'it''s secret' login":             "create role x password '********' ...",
		"ALTER USER x WITH PASSWORD E'a\\'b'; select 1":           "ALTER USER x WITH PASSWORD '********' ...",
		"alter role x password $a$secret$a$":                      "alter role x password '********' ...",
		"alter role x password $ä$secret$ä$":                      "alter role x password '********' ...",
		"alter role x password 'cut of":                           "alter role x password '********' ...",
		"alter role x password'secret'":                           "alter role x password '********' ...",
		"alter role x password U&'secret'":                        "alter role x password '********' ...",
		"alter role x password /* new */ 'secret'":                "alter role x password '********' ...",
		"alter role x password -- new\n'secret'":                  "alter role x password '********' ...",
		"alter role x password 'sec'\n'ret'":                      "alter role x password '********' ...",
		`alter role x password 'a\''b'`:                           "alter role x password '********' ...",
		"alter subscription s connection 'postgres://u:secret@h'": "alter subscription s connection '********' ...",
		"CREATE ChangeFeed FOR t INTO 'https://h/secret'":         "CREATE ChangeFeed FOR t INTO '********' ...",
		"alter role x passWord 'secret'":                          "alter role x passWord '********' ...",
		"alter SubScription s connection 'password=secret'":       "alter SubScription s connection '********' ...",
		"create ChangeFeeD for t into 'https://h/secret'":         "create ChangeFeeD for t into '********' ...",
		"alter role x password null":                              "alter role x password null",
		"select password from users where id = 'x'":               "select password from users where id = 'x'",
	} {
		require.Equal(t, want, hideSecrets(query))
	}
}

func TestHideForLog(t *testing.T) {
	for query, want := range map[string]string{
		"alter role x password 'sec'\n'ret' login":              "alter role x password '********' login",
		"insert into users (id, Password) values (1, $$pw$$)":   "insert into users (id, Password) values (1, '********')",
		"/* password ' */ drop table t":                         "drop table t",
		"select 1; -- subscription connection\ndelete from t":   "select 1; delete from t",
		"backup into 's3://b?AWS_SECRET_ACCESS_KEY=' || E'k'":   "backup into '********' || '********'",
		`set app.url = "postgres://u:pw@h"`:                     "set app.url = '********'",
		"create changefeed for t into 'https://h/key' with a=1": "create changefeed for t into '********' with a=1",
		"alter role x password 'cut":                            "alter role x password ...",
	} {
		require.True(t, HasSecrets(query), query)
		require.Equal(t, want, hideStrings(query))
	}
	require.False(t, HasSecrets("select 'https://example.com/a:b@c' from t"))
	for query, want := range map[string]string{
		"alter role x password secret":           "alter role x password ...",
		"alter role x password 'a'b'":            "alter role x password ...",
		"backup into s3://key:secret@bucket/dir": "backup into s3 ...",
	} {
		require.Equal(t, want, hideMistyped(query))
	}
}
